/* The statistics and partition values of data files. No I/O. */
#ifndef EIDER_TABLE_DELTA_STATS_H
#define EIDER_TABLE_DELTA_STATS_H

#include "storage/table/delta/definition.h"
#include "storage/table/table.h"

/* The statistics of some columns as a struct, with physical names and the columns' ids. */
struct ei_delta_stats_type {
    struct ei_field type;
    int64_t prefix; /* strings are cut to so many characters */
    size_t columns;
};
/* For the columns that a scan needs, or without one for those that the table indexes. */
struct ei_delta_stats_type ei_delta_stats_type(struct ei_arena *a,
                                               const struct ei_delta_definition *d,
                                               const struct ei_table_scan *scan);
bool ei_delta_has_bounds(const struct ei_field *f);

int64_t ei_delta_stats_rows(struct ei_value text); /* -1: unknown */
/* What cannot be understood is unknown, and bounds that may have been cut short are widened. */
struct ei_stats_list ei_delta_stats_read(struct ei_arena *a, const struct ei_delta_stats_type *t,
                                         struct ei_value text);
struct ei_value ei_delta_stats_write(struct ei_arena *a, const struct ei_delta_stats_type *t,
                                     const struct ei_table_file *f, bool says_tight);
/* For a file that gets a deletion vector. */
struct ei_value ei_delta_stats_loosen(struct ei_arena *a, struct ei_value text, int64_t rows);

bool ei_delta_is_local_time(const struct ei_field *type, const char *text); /* it has no offset */
struct ei_field ei_delta_partition_type(struct ei_arena *a, const struct ei_delta_definition *d);
/* Sets `partition` and `local_times`. */
int ei_delta_partition_read(struct ei_arena *a, const struct ei_field *type,
                            const struct ei_delta_file *f, struct ei_table_file *out,
                            struct ei_error *e);
struct ei_value ei_delta_partition_write(struct ei_arena *a, const struct ei_field *type,
                                         const struct ei_value *values);

#endif
