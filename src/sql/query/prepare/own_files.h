/* Eider's own tables whose files are ORC, Avro, CSV, JSON or XML. They have the same manifests as
 * those in Parquet, and use the readers and writers of Spark's formats. */
#ifndef EIDER_QUERY_PREPARE_OWN_FILES_H
#define EIDER_QUERY_PREPARE_OWN_FILES_H

#include "sql/query/internal.h"

bool ei_own_files_is_format(const char *name); /* false for NULL and Parquet */

/* Sets the extension and the options of the write, and checks its columns. Not for Parquet. */
int ei_own_files_write(struct ei_arena *a, const struct ei_table_definition *d, struct ei_write *w,
                       struct ei_error *e);
/* `paths` is a list in SQL. `places` adds the columns eider_file and file_row_number. */
struct ei_table_call ei_own_files_call(struct ei_arena *a, const struct ei_table_definition *d,
                                       const struct ei_plan_schema *columns, const char *paths,
                                       bool places);

#endif
