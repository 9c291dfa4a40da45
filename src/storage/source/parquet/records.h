/* Parquet files of metadata, such as Delta's checkpoints, as typed rows. From any thread. */
#ifndef EIDER_SOURCE_PARQUET_RECORDS_H
#define EIDER_SOURCE_PARQUET_RECORDS_H

#include "storage/schema/schema.h"

/* `row` has one value for each column, and is valid during the call. Strings end with a NUL. */
typedef int (*ei_record_fn)(void *data, const struct ei_value *row, struct ei_error *e);

/* Reads only the fields of `schema`, by name at every depth, and casts them to its types. Those
 * that the file lacks are NULL. `name` is for messages. */
int ei_parquet_read_records(const char *name, const struct ei_buf *file,
                            const struct ei_field *schema, ei_record_fn each, void *data,
                            struct ei_error *e);
int ei_parquet_write_records(const struct ei_table_rows *rows, struct ei_buf *file,
                             struct ei_error *e);

#endif
