/* Partition values and Z-order, as tasks compute them in SQL. */
#ifndef EIDER_SCHEMA_KEYS_H
#define EIDER_SCHEMA_KEYS_H

#include "sql/runtime/native/native.h"
#include "storage/schema/partition.h"

extern const struct ei_native EI_NATIVES_KEYS[];

/* An expression whose value stands for the transform of `value`, whatever the session's zone. */
const char *ei_key_sql(struct ei_arena *a, const struct ei_partition_field *p,
                       const struct ei_field *source, const char *value);
/* The partition value, from that expression's value as text. False: it is no such text. */
bool ei_key_parse(struct ei_arena *a, const struct ei_field *result, const char *text, size_t len,
                  struct ei_value *out);
/* Appends "name=value/" for each field. */
void ei_partition_folder(const struct ei_field *schema, const struct ei_partition_spec *spec,
                         const struct ei_value *values, bool as_hive, struct ei_buf *out);
/* A number whose order is the Z-order of these expressions, by their ranks among a task's rows. */
const char *ei_z_order_sql(struct ei_arena *a, struct ei_strings values);
bool ei_bytes_of_hex(struct ei_arena *a, const char *text, size_t len, struct ei_value *out);
/* A partition value of this type as Iceberg shows it, such as 2024-02 for a month. */
void ei_partition_print(const struct ei_partition_field *p, const struct ei_field *type,
                        struct ei_value v, struct ei_buf *out);

#endif
