/* Tables and views as Hive, Spark, Delta and Iceberg record them in a metastore. A record is JSON
 * with the names of Glue's API, also if it comes from Hive. */
#ifndef EIDER_CATALOG_HIVE_TABLE_H
#define EIDER_CATALOG_HIVE_TABLE_H

#include "sql/catalog/documents.h"

#define EI_HIVE_TEXT                                                                               \
    "textfile" /* the format of LazySimpleSerDe, whose parameters are its options */

/* Fills a definition that has its names. What Eider lacks is noted in d->metastore. */
void ei_hive_table_read(struct ei_arena *a, json_object *record, struct ei_table_definition *d);
/* The record of a new table or view. */
json_object *ei_hive_table_create(struct ei_arena *a, const struct ei_table_definition *d);
/* Gives a record the columns, comment and properties of `d`, and Iceberg's its metadata file. */
void ei_hive_table_update(struct ei_arena *a, const struct ei_table_definition *d,
                          json_object *record);
const char *ei_hive_format_of(json_object *record); /* of a table or partition; "hive" if unknown */
bool ei_hive_can_store(const char *format);         /* with STORED AS */

#endif
