/* Schemas, transforms and single values in the forms that Iceberg stores. No I/O. */
#ifndef EIDER_ICEBERG_TYPES_H
#define EIDER_ICEBERG_TYPES_H

#include "storage/schema/partition.h"
#include "storage/text/avro/bytes.h"
#include "storage/text/document.h"

/* Reserved field ids. */
#define EI_ICEBERG_DELETE_PATH_ID 2147483546
#define EI_ICEBERG_DELETE_POS_ID 2147483545
#define EI_ICEBERG_ROW_POSITION_ID 2147483645
#define EI_ICEBERG_ROW_ID_ID 2147483540
#define EI_ICEBERG_ROW_VERSION_ID 2147483539
#define EI_ICEBERG_ROW_ID "_row_id"
#define EI_ICEBERG_ROW_VERSION "_last_updated_sequence_number"

/* A time in a damaged file must not overflow. */
static inline int64_t ei_iceberg_micros(int64_t ms) {
    return ms % (INT64_MAX / 2000) * 1000;
}

/* ---- types.c. Fields borrow their texts from the JSON. ---- */

int ei_iceberg_schema_parse(struct ei_arena *a, json_object *json, struct ei_field *out,
                            struct ei_error *e);
json_object *ei_iceberg_type_json(const struct ei_field *f); /* of a root: a schema without id */
/* Refuses types and defaults that need a later format version. */
int ei_iceberg_schema_check(const struct ei_field *f, int version, struct ei_error *e);
/* Sets the fields' mapped_names. Without a mapping, each field has its own name. */
void ei_iceberg_map_names(struct ei_arena *a, json_object *mapping, struct ei_field *parent);
/* Adds the names that the fields have now to a mapping. */
void ei_iceberg_mapping_update(json_object *mapping, const struct ei_field *parent);
void ei_iceberg_clear_ids(struct ei_field *f); /* at every depth */
const char *ei_iceberg_field_path(struct ei_arena *a, const struct ei_field *root, int32_t id);

/* A field of a partition spec, or without name and id one of a sort order. */
struct ei_partition_field ei_iceberg_transform_parse(json_object *field);
json_object *ei_iceberg_transform_json(const struct ei_partition_field *p);

/* ---- values.c ---- */

/* NULL if the bytes are no value of the type. The result may point into them. */
struct ei_value ei_iceberg_value_decode(const struct ei_field *type, struct ei_avro_bytes bytes);
struct ei_avro_bytes ei_iceberg_value_encode(struct ei_arena *a, const struct ei_field *type,
                                             struct ei_value v);
bool ei_iceberg_value_parse(struct ei_arena *a, const struct ei_field *type, json_object *json,
                            struct ei_value *out);
json_object *ei_iceberg_value_json(const struct ei_field *type, struct ei_value v);
/* A bound of at most `length` characters or bytes. NULL if there is none such. */
struct ei_value ei_iceberg_bound_shorten(struct ei_arena *a, const struct ei_field *type,
                                         struct ei_value v, size_t length, bool upper);

#endif
