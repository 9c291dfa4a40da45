/* Reading Delta and Iceberg tables. Spark's options and names become a call of read_table(). */
#ifndef EIDER_SPARK_IO_SNAPSHOTS_H
#define EIDER_SPARK_IO_SNAPSHOTS_H

#include "spark/commands/commands.h"

static inline const char *ei_io_format(struct ei_compiler *c, const char *given) {
    return given != NULL && given[0] != '\0' ? given
                                             : ei_compiler_setting(c, "spark.sql.sources.default");
}

/* lookup.c: the rows, which may be NULL, under the name of their table. */
const struct ei_rel *ei_qualify_rows(struct ei_compiler *c, const struct ei_object *o,
                                     const struct ei_rel *rows);

/* ---- snapshot_names.c ---- */

void *ei_no_time_travel(struct ei_compiler *c, struct ei_strings name);
/* An EI_REL_TABLE, resolved, if it names such a table, a version of one, or its metadata. Else it
 * returns 1, and *found is what the name stands for. */
int ei_read_snapshot_name(struct ei_compiler *c, const struct ei_rel *table,
                          struct ei_object **found, const struct ei_rel **out);
/* format("delta").load() and format("iceberg").load(), as a batch or a stream. */
const struct ei_rel *ei_read_snapshot_path(struct ei_compiler *c, const struct ei_rel_read *read);
/* table_changes() and table_changes_by_path(), with resolved arguments. 1: it is another function.
 */
int ei_read_table_changes(struct ei_compiler *c, const struct ei_expr *call,
                          const struct ei_rel **out);

/* ---- snapshots.c ---- */

/* `metadata` names a metadata table, or is NULL. */
const struct ei_rel *ei_read_snapshot(struct ei_compiler *c, const struct ei_object *o,
                                      const char *metadata, struct ei_options options,
                                      bool streaming);
/* The branch of spark.wap.branch, if the table has write.wap.enabled; else NULL. */
const char *ei_io_audit_branch(struct ei_compiler *c, const struct ei_object *o);
const char *ei_io_time_text(struct ei_compiler *c, int64_t ms); /* with its offset */

#endif
