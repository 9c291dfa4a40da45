/* The source for the data files of Delta Lake and Iceberg tables. It knows no format: the gateway
 * gives it a typed schema and a list of files, and reads none of them. */
#ifndef EIDER_SOURCE_DATA_FILES_DATA_FILES_H
#define EIDER_SOURCE_DATA_FILES_DATA_FILES_H

#include "foundation/base/map.h"
#include "storage/schema/file.h"
#include "storage/source/table_facts.h"

struct ei_source;

/* A table with these columns, and no rows yet. */
struct ei_table_facts *ei_typed_facts(const struct ei_source *source,
                                      const struct ei_field *columns);

struct ei_data_plan {
    const struct ei_field *columns; /* the table's, then hidden ones */
    const struct ei_file_mapping *mapping;
    const struct ei_table_file *files;
    size_t count;
    const struct ei_predicate *filter; /* files that cannot match it are left out */
    uint32_t slots;
    uint64_t split_bytes; /* 0: the usual size */
    /* The path under which tasks open a file, if the user may read it; else NULL and *e. */
    const char *(*locate)(void *data, const char *path, int64_t bytes, struct ei_error *e);
    void *data;
};
/* Gives the facts of ei_typed_facts their files. *by_path gets those by the paths of their slices.
 */
int ei_data_files_plan(const struct ei_data_plan *plan, struct ei_table_facts *facts,
                       struct ei_map *by_path, struct ei_error *e);

/* ---- runtime filters (join_keys.c) ---- */

/* Adds to the slice's summary what the file's partition and statistics say about a column. */
void ei_slice_summarize(Eider__V1__FileSlice *slice, const struct ei_table_file *file,
                        int32_t field_id);
/* Runs in->join_keys, and returns a copy of the split without the files that have none of the keys.
 */
Eider__V1__Split *ei_split_narrow(duckdb_connection c, const Eider__V1__TableInput *in,
                                  const Eider__V1__Split *split);

#endif
