/* Columns whose values stand in the paths, dir/key=value/file, for readers of our own; and leaving
 * out the files whose paths contradict a statement's filters, for all. */
#ifndef EIDER_SOURCE_PATH_COLUMNS_H
#define EIDER_SOURCE_PATH_COLUMNS_H

#include "storage/source/facts.h"

/* Without its %XX escapes, for the caller to free. NULL: there is none, or it stands for NULL. */
char *ei_path_value(const char *path, const char *key);
/* The keys of the first path, unless the files have such columns: BIGINT or DATE if all values are,
 * else VARCHAR. */
void ei_facts_add_path_columns(struct ei_facts *f);
/* A metastore may put a partition anywhere: the directory of this file stands for `name`, a=1/b=2.
 */
void ei_input_name_partition(Eider__V1__TableInput *in, const char *path, const char *name);
/* A path that has the file's partition values: its own, or "/a=1/b=2/". */
const char *ei_partition_path(const Eider__V1__TableInput *in, const char *path);
/* A `plan_splits` for tables all of whose paths' keys are columns. */
int ei_prune_by_path(const struct ei_scan_request *request, Eider__V1__Split *const *splits,
                     size_t count, struct ei_error *e);

#endif
