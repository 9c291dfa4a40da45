/* One interface to everything that holds rows: directories of files, Eider's own tables, and remote
 * systems. README.md describes the contract. Every call may block. */
#ifndef EIDER_TABLE_TABLE_H
#define EIDER_TABLE_TABLE_H

#include "foundation/base/condition.h"
#include "foundation/base/map.h"
#include "sql/plan/plan.h"
#include "storage/files/storage.h"
#include "storage/schema/file.h"

struct ei_memo;
struct ei_table_writer; /* write.h */
struct ei_write;

/* Where a table is, and with whose privileges it is read. It borrows everything. */
struct ei_table_ref {
    const struct ei_table_format *format;
    const char *name;     /* for messages */
    const char *location; /* a directory or pattern, or the metadata file that a catalog names */
    struct ei_storage storage;
    struct ei_memo *memo; /* caches metadata files, which never change; or NULL */
    unsigned listing;     /* of a directory: flags of enum ei_table_listing */
    const char *metadata; /* the text of that file if the catalog has sent it; or NULL */
};
enum ei_table_listing {
    EI_TABLE_RECURSIVE = 1,      /* all subdirectories count, not only those named key=value */
    EI_TABLE_SPARK_PATTERNS = 2, /* as in Spark, a pattern bypasses the log of a file sink */
};

/* Which version is wanted. Zeroed: the current one. */
struct ei_table_version {
    const char *id; /* a version number or snapshot id, or the name of a branch or tag */
    bool by_time;   /* the last one that was committed at or before time_ms */
    int64_t time_ms;
};

/* One version of a table. All of it lives in `memory` or `state`. It may be moved, so nothing may
 * point into the struct itself. */
struct ei_table_snapshot {
    struct ei_table_ref table;
    const char *id;                /* "" if the format keeps no versions, or there is none yet */
    const char *directory;         /* the table's root; data files may also lie elsewhere */
    struct ei_plan_schema columns; /* none if only the files can tell; derived from `schema` */
    void *state;                   /* the format's */
    struct ei_arena memory;

    /* Of formats with a typed schema: */
    struct ei_field schema;
    struct ei_file_mapping mapping;
    struct ei_partition_spec spec; /* for new files */
    struct ei_options properties;
    const char *uuid;    /* tells it from another table that was at this place */
    const char *comment; /* or NULL */
    const char *metadata_directory;
    int64_t version, time_ms; /* `id` as a number, or -1; and when it was committed */
    int64_t rows, bytes;      /* of its data files, for the planner; 0 unless they are at hand */
};

/* Which files are wanted. Zeroed: all, without statistics. */
struct ei_table_scan {
    const struct ei_predicate *filter; /* files in which no row can match are left out */
    const int32_t *stats_ids;          /* the fields whose statistics the caller needs */
    size_t stats_count;
    bool all_stats;
};
/* Does the filter or the caller need this field's statistics? A format need not decode others. */
bool ei_table_scan_needs(const struct ei_table_scan *scan, int32_t field_id);

struct ei_table_files {
    struct ei_table_file *items;
    size_t count, capacity;
    struct ei_arena memory;
};

/* Neighbouring files, by their places in the plan of a snapshot. */
struct ei_table_span {
    size_t first, count;
};

/* A position is a JSON text that stands for the rows of a snapshot up to some row. It stays valid
 * in later snapshots while rows are only appended or compacted. */
struct ei_table_range {
    const char *from; /* "": the beginning */
    const char *to;   /* NULL: the end of the snapshot */
    int64_t max_rows; /* 0: no limit */
    /* A format without versions has no positions, and asks the reader about each file instead. */
    bool (*is_new)(void *data, const struct ei_table_file *file);
    void *data;
};
struct ei_table_changes {
    struct ei_table_files files; /* that hold the new rows */
    /* The rest is set by formats with versions. */
    struct ei_table_span span;
    int64_t skipped_rows, rows; /* of those files: the rows before the range, and those in it */
    bool partial;               /* the files also have rows outside the range */
    const char *end, *latest;   /* positions: after these rows, and after all of the snapshot */
    int64_t remaining_rows;     /* between the two */
};

/* The commits that led to a snapshot, oldest first and ending with its own. Streams, incremental
 * reads and change feeds are built on `log` and `diff`, for all formats that have them. */
struct ei_table_log_entry {
    int64_t version, time_ms;
};
struct ei_table_log {
    struct ei_table_log_entry *items;
    size_t count;
    struct ei_arena memory;
};

/* What one commit did to the rows. One that only compacts has no files and removes nothing. */
struct ei_table_diff {
    struct ei_table_files files; /* in an order that never changes */
    bool removes_rows;           /* without files it is a delete, with files an overwrite */
    bool changes_schema;         /* so that its files cannot be read with the snapshot's schema */
};
enum ei_diff_kind {
    EI_DIFF_ADDED, /* the data files that it added */
    EI_DIFF_FEED,  /* all changed rows, by `change` and `only`; fails if they were not recorded */
};

/* A format leaves out what it does not have. Call these through the functions below. */
struct ei_table_format {
    const char *name;
    bool managed; /* a managed table can have it, under this name in its definition */
    int (*snapshot)(struct ei_table_snapshot *s, const struct ei_table_version *at,
                    struct ei_error *e);
    void (*release)(void *state);
    int (*plan_files)(const struct ei_table_snapshot *s, const struct ei_table_scan *scan,
                      struct ei_table_files *out, struct ei_error *e);
    int (*changes)(const struct ei_table_snapshot *s, const struct ei_table_range *range,
                   struct ei_table_changes *out, struct ei_error *e);
    /* The commits after the version `after`; with -1, all that are kept. EI_NOT_FOUND: some have
     * expired, or `after` is no ancestor. */
    int (*log)(const struct ei_table_snapshot *s, int64_t after, struct ei_table_log *out,
               struct ei_error *e);
    int (*diff)(const struct ei_table_snapshot *s, int64_t version, enum ei_diff_kind kind,
                struct ei_table_diff *out, struct ei_error *e);
    const char *const *metadata_tables; /* "history", "detail", "files", ...; ends with NULL */
    int (*metadata_table)(const struct ei_table_snapshot *s, const char *name, size_t limit,
                          struct ei_table_rows *out, struct ei_error *e);

    /* Writing: see write.h. */
    const struct ei_table_writer *writer;
    int (*begin)(struct ei_write *w, struct ei_error *e);
    int (*commit)(struct ei_write *w, struct ei_error *e);
    void (*abort)(struct ei_write *w);
    struct ei_table_span (*compact)(const struct ei_table_snapshot *s);
    int (*expire)(const struct ei_write *committed, struct ei_error *e);
};

/* The formats: X(name). Each defines ei_format_NAME in its folder. */
#define EI_TABLE_FORMATS(X)                                                                        \
    X(delta)                                                                                       \
    X(directory)                                                                                   \
    X(iceberg)                                                                                     \
    X(manifest)                                                                                    \
    X(model)                                                                                       \
    X(remote)

#define X(name) extern const struct ei_table_format ei_format_##name;
EI_TABLE_FORMATS(X)
#undef X

const struct ei_table_format *ei_table_format_named(const char *name); /* or NULL */

/* `at` may be NULL. EI_NOT_FOUND: there is no such table or version, or it has expired. */
int ei_table_snapshot(const struct ei_table_ref *table, const struct ei_table_version *at,
                      struct ei_table_snapshot *out, struct ei_error *e);
void ei_table_snapshot_release(struct ei_table_snapshot *s);

/* The files to read, in the order of their rows. `scan` may be NULL. Release *out in any case. */
int ei_table_plan_files(const struct ei_table_snapshot *s, const struct ei_table_scan *scan,
                        struct ei_table_files *out, struct ei_error *e);
void ei_table_files_add(struct ei_table_files *l, struct ei_table_file file); /* copies the path */
void ei_table_files_release(struct ei_table_files *l);

/* What was appended in a range. Fails if rows were changed since. Release out->files in any case.
 */
int ei_table_changes(const struct ei_table_snapshot *s, const struct ei_table_range *range,
                     struct ei_table_changes *out, struct ei_error *e);

/* The format's own spelling of the name of a metadata table, or NULL if it has none such. */
const char *ei_table_metadata_name(const struct ei_table_format *format, const char *name);
/* The first `limit` rows. Release *out in any case. */
int ei_table_metadata(const struct ei_table_snapshot *s, const char *name, size_t limit,
                      struct ei_table_rows *out, struct ei_error *e);

/* The small files that are worth merging now, by a write that `compacts`; often none. */
struct ei_table_span ei_table_compact(const struct ei_table_snapshot *s);

/* Marks the directory of a managed table of any format. It is deleted when no job reads it. */
int ei_table_drop(const struct ei_storage *s, const char *directory, struct ei_error *e);

#endif
