/* The parts of definitions in the JSON of other catalogs. */
#ifndef EIDER_CATALOG_DOCUMENTS_H
#define EIDER_CATALOG_DOCUMENTS_H

#include "sql/catalog/table_catalog.h"
#include "sql/runtime/types/type.h"
#include "storage/text/document.h"

/* Copies. A text that is absent or empty is NULL. */
const char *ei_doc_optional(struct ei_arena *a, json_object *doc, const char *path);
struct ei_strings ei_doc_strings(struct ei_arena *a, json_object *doc, const char *path);
struct ei_options ei_doc_options(struct ei_arena *a, json_object *doc, const char *path);
/* NULL and "" leave the document as it is. */
void ei_doc_set_optional(json_object *doc, const char *path, const char *text);
/* The key may contain dots. NULL removes it. */
void ei_doc_put(json_object *object, const char *key, const char *text);
void ei_doc_add_options(json_object *object, struct ei_options options);

/* `type` is as Spark and Hive write it: array<int>. */
int ei_catalog_add_column(struct ei_arena *a, struct ei_table_definition *d, const char *name,
                          const char *type, const char *comment, struct ei_error *e);
const struct ei_spark_type *ei_catalog_column_type(struct ei_arena *a,
                                                   const struct ei_table_column *c);
json_object *ei_catalog_column_json(struct ei_arena *a,
                                    const struct ei_table_column *c); /* a StructField */
/* Its place among the partition columns, or -1. */
int ei_catalog_key_index(const struct ei_table_definition *d, const struct ei_table_column *c);

#endif
