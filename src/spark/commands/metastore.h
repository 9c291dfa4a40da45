/* Tables of plain files in an external catalog. The query layer knows their partitions and files.
 */
#ifndef EIDER_SPARK_COMMANDS_METASTORE_H
#define EIDER_SPARK_COMMANDS_METASTORE_H

#include "spark/commands/commands.h"

/* Is it such a table, or would a new one be? */
bool ei_in_metastore(const struct ei_object *o);
/* `rows` may be NULL. */
int ei_metastore_create(struct ei_compiler *c, struct ei_object *o, bool replace,
                        const struct ei_rel *rows, struct ei_spark_deed *deed);
/* `rows` have the table's columns. */
int ei_metastore_insert(struct ei_compiler *c, const struct ei_object *o,
                        const struct ei_save *save, bool dynamic, const struct ei_rel *rows,
                        struct ei_spark_deed *deed);
/* The values of PARTITION (...), as the metastore has them. */
int ei_partition_values(struct ei_compiler *c, const struct ei_object *o,
                        struct ei_assignments partition, struct ei_options *out);
/* ADD and DROP PARTITION, REPAIR TABLE and TRUNCATE. 1: the command is not for such a table. */
ei_action_command ei_run_in_metastore;
const struct ei_rel *ei_metastore_partitions(struct ei_compiler *c, const struct ei_object *o,
                                             struct ei_assignments partition);

#endif
