/* The SQL that reads and writes a catalog's table of plain files: a table of Hive, or a data source
 * table of Spark. `settings` are options of files that come from the session. */
#ifndef EIDER_CATALOG_PLAIN_TABLE_H
#define EIDER_CATALOG_PLAIN_TABLE_H

#include "sql/catalog/table_catalog.h"

const char *ei_partition_name(struct ei_arena *a, const struct ei_table_definition *d,
                              struct ei_strings values); /* a=1/b=2 */
/* The values in the first directories of a relative path. False: they are not those of a partition.
 */
bool ei_partition_parse(struct ei_arena *a, const struct ei_table_definition *d, const char *path,
                        struct ei_strings *out);
/* Does it have the value that `spec` gives to each of some partition columns? */
bool ei_partition_matches(const struct ei_table_definition *d, struct ei_strings values,
                          struct ei_options spec);

/* A query for its rows. `partitions` count if d->metastore says so. */
const char *ei_plain_read_sql(struct ei_arena *a, const struct ei_table_definition *d,
                              struct ei_partitions partitions, struct ei_options settings,
                              bool with_filename);
/* The select list that a COPY writes, from an expression for each column; and the options of that
 * COPY. */
const char *ei_plain_write_sql(struct ei_arena *a, const struct ei_table_definition *d,
                               const char *const *values);
const char *ei_plain_write_options(struct ei_arena *a, const struct ei_table_definition *d,
                                   struct ei_options settings);

#endif
