/* Data files that become part of a table where they lie. */
#ifndef EIDER_TABLE_IMPORT_H
#define EIDER_TABLE_IMPORT_H

#include "storage/files/find.h"
#include "storage/schema/file.h"

/* The data files below a directory, by Spark's rules. Release *out in any case. Returns as
 * ei_find_files does. */
int ei_import_find(const struct ei_storage *s, const char *directory, struct ei_found *out,
                   struct ei_error *e);
/* Sets out->rows for a file in "parquet", "orc" or "avro". A Parquet file also gives the bounds of
 * the columns that it has under their names and with their types. */
int ei_import_measure(struct ei_arena *a, const struct ei_storage *s, const struct ei_found_file *f,
                      const char *format, const struct ei_field *columns, struct ei_table_file *out,
                      struct ei_error *e);

#endif
