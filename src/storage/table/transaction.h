/* One commit to a table whose format keeps a log of its own, such as Delta Lake and Iceberg.
 *
 * The format only handles metadata. The query layer writes the rows, and this layer moves the files
 * into place, detects conflicts, retries, and looks up a commit whose answer was lost. */
#ifndef EIDER_TABLE_TRANSACTION_H
#define EIDER_TABLE_TRANSACTION_H

#include "storage/schema/change.h"
#include "storage/table/write.h"

struct ei_row_set;

enum ei_operation {
    EI_OPERATION_CREATE,
    EI_OPERATION_REPLACE, /* new metadata without ids, and new rows; the history stays */
    EI_OPERATION_APPEND,
    EI_OPERATION_OVERWRITE,            /* all rows, or those of `condition` */
    EI_OPERATION_OVERWRITE_PARTITIONS, /* those that get rows */
    EI_OPERATION_TRUNCATE,
    EI_OPERATION_DELETE,
    EI_OPERATION_UPDATE,
    EI_OPERATION_MERGE,
    EI_OPERATION_ALTER,
    EI_OPERATION_PROCEDURE,
};

/* Every format has these two, without arguments, for automatic maintenance. */
#define EI_PROCEDURE_COMPACT "compact"
#define EI_PROCEDURE_EXPIRE "expire"

/* ---- how to write: the format fills this in `begin` ---- */

struct ei_column_rule {
    enum {
        EI_RULE_CHECK,     /* name, expression; NULL violates it, as in Delta */
        EI_RULE_DEFAULT,   /* field_id, expression; without one, the field's write_default counts */
        EI_RULE_GENERATED, /* field_id, expression */
        EI_RULE_IDENTITY,  /* field_id, next, step, allows_values */
    } kind;
    const char *name;
    const char *expression; /* in Spark SQL, as the table stores it */
    int32_t field_id;
    int64_t next, step; /* the statistics of the added files tell the new high water mark */
    bool allows_values;
};

struct ei_file_group { /* files whose live rows are rewritten together */
    const struct ei_table_file **items;
    size_t count;
};

struct ei_write_layout {
    struct ei_partition_spec spec; /* over the ids of metadata.schema */
    bool omits_partition_columns;
    bool field_ids;               /* the files get them, besides the physical names */
    bool partition_folders;       /* name=value */
    const char *data_directory;   /* absolute; NULL: the table's */
    const char *change_directory; /* absolute; NULL: no change data files are written */
    const char *compression;      /* of Parquet; NULL: zstd */
    int64_t file_bytes;           /* the target size; 0: the default */
    bool marks_rows;              /* rows are deleted by position, not by rewriting their files */
    struct ei_terms order;        /* of the rows in new files */
    bool z_order;
    bool distributes; /* one task gets all rows of a partition, for fewer files */
    /* The columns in which rewritten rows keep their lineage; without a name: there are none. */
    struct ei_field row_id, row_version;
    struct {
        struct ei_column_rule *items;
        size_t count;
    } rules; /* NOT NULL is in the schema */
    struct {
        struct ei_file_group *items;
        size_t count;
    } groups; /* of a procedure: a job rewrites them, and they arrive in `removed` */
};

/* ---- what was written: the format reads this in `commit` ---- */

struct ei_column_size {
    int64_t values, bytes;
};
struct ei_new_file {
    /* With spec, partition, and statistics for the primitive fields outside lists and maps. Bounds
     * of strings may be missing, and the format cuts long ones. */
    struct ei_table_file file;
    const struct ei_column_size *sizes; /* one for each of file.stats */
};
struct ei_new_files {
    struct ei_new_file *items;
    size_t count;
};

/* The format adds the file's earlier deletes, and writes a vector or a position delete file. */
struct ei_marked_file {
    const struct ei_table_file *file;
    struct ei_row_set *rows; /* newly deleted; a file that loses all its rows is `removed` */
};

struct ei_write_metrics {
    int64_t output_rows; /* in the added files */
    int64_t inserted, updated, deleted, copied;
    int64_t updated_unmatched, deleted_unmatched; /* of those: by WHEN NOT MATCHED BY SOURCE */
    int64_t started_ms;
};

/* All of it lives in `memory`, which the format may use too. */
struct ei_transaction {
    struct ei_arena memory;
    struct ei_table_ref table;
    const char *directory;                /* the table's root */
    const struct ei_table_snapshot *base; /* what it was planned with; NULL: there is no table */
    const char *id;                       /* a UUID that the commit stores, for `find` */
    const char *user;

    /* What is asked. */
    enum ei_operation operation;
    bool has_query;              /* CREATE and REPLACE: AS SELECT */
    const char *save_mode;       /* of df.write.save(): "Append", "ErrorIfExists", ...; or NULL */
    const char *condition;       /* WHERE, ON or replaceWhere, for the history; or NULL */
    const char *branch;          /* `base` and `current` are then its heads; or NULL */
    struct ei_options options;   /* of the writer, less those that the query layer has honoured */
    struct ei_options settings;  /* of a Spark session: the keys with "delta", "iceberg" or "wap" */
    struct ei_write_batch batch; /* of a stream, or txnAppId and txnVersion */
    bool streaming;
    const char *procedure;
    struct ei_arguments arguments;
    const char *time_zone;      /* of the session; NULL: UTC */
    struct ei_table_ref source; /* of a clone, during `begin`, which sets the version */
    int64_t source_version;
    /* The table after the commit: a copy of the base's, with `changes` applied. Any operation may
     * change it. `begin` gives the new fields their ids and physical names. */
    struct ei_metadata metadata;
    struct ei_metadata_changes changes;
    bool changes_metadata;
    bool replaces_schema; /* CREATE, REPLACE and overwriteSchema: no field has an id */
    /* Its result depends on the files that match the filter; otherwise it is a blind append. A
     * procedure gets its WHERE here. */
    bool reads;
    const struct ei_predicate *filter;

    struct ei_write_layout layout;
    void *state; /* the format's */

    /* What was done. Removed and marked files are from plan_files of `base`, with all statistics,
     * and `current` still has them with the same deletes. */
    struct ei_new_files added, change_files;
    struct ei_file_group removed;
    struct {
        struct ei_marked_file *items;
        size_t count;
    } marked;
    struct ei_write_metrics metrics;
    struct ei_table_pointer pointer; /* set for `commit`; zero: no catalog names its metadata */
    struct ei_table_rows result;     /* of a procedure; `commit` fills it */
    const char *warning;             /* about work that failed after the commit; or NULL */

    /* Not for the format. */
    const struct ei_table_files *files; /* of `base`, that match the filter; or NULL */
    struct ei_file_group scanned;       /* tasks name a file by its place in this list */
    bool begun;
    int64_t doubted_version; /* that the last attempt built on */
};

/* A format that has this needs no begin, commit and abort of its own. */
struct ei_table_writer {
    /* Refuses by name what it cannot honour: features, changes, options and procedures. Completes
     * t->metadata and fills t->layout. It changes nothing in storage. */
    int (*begin)(struct ei_transaction *t, struct ei_error *e);
    /* One attempt on top of `current`, which does not conflict with it; NULL: there is no table.
     * A procedure does its work here, and need not make a version. Failures:
     *
     *   EI_STALE                      another commit came first; it is called again
     *   EI_CONDITION_COMMIT_CONFLICT  the statement is planned again
     *   EI_OUTCOME_UNKNOWN            it may have taken effect: delete nothing */
    int (*commit)(struct ei_transaction *t, const struct ei_table_snapshot *current,
                  struct ei_error *e);
    /* Has a commit after t->base, up to `current`, stored t->id? 1, 0, or -1 if it cannot tell. */
    int (*find)(struct ei_transaction *t, const struct ei_table_snapshot *current,
                struct ei_error *e);
    /* The last batch that this stream or application has committed, or -1. */
    int (*last_batch)(const struct ei_table_snapshot *s, const char *stream, int64_t *out,
                      struct ei_error *e);
    /* May be NULL. Frees t->state. With `failed`, no commit has or will have the metadata files
     * that it wrote. */
    void (*end)(struct ei_transaction *t, bool failed);
};

/* ---- for the query layer ---- */

/* What a statement does to a row. */
enum ei_row_action {
    EI_ROW_UNCHANGED,
    EI_ROW_INSERTED,
    EI_ROW_UPDATED,
    EI_ROW_UPDATED_UNMATCHED,
    EI_ROW_DELETED,
    EI_ROW_DELETED_UNMATCHED,
};
/* Before the job, either `copied` is known, or it is EI_COUNT_UNKNOWN and inserts are counted. */
void ei_metrics_count(struct ei_write_metrics *m, enum ei_row_action action, int64_t rows);
int ei_merge_ambiguous(const char *statement, const char *table, struct ei_error *e);
int64_t ei_table_file_live_rows(const struct ei_table_file *file); /* or -1 */

/* The head of a branch; with NULL, or for a new branch, the current snapshot. Returns 1, 0 if there
 * is no table, or -1. */
int ei_table_branch(const struct ei_table_ref *table, const char *branch,
                    struct ei_table_snapshot *out, struct ei_error *e);
/* A write with a transaction, which borrows `base`. Say what is asked, call ei_transaction_begin,
 * and go on with ei_write_begin. */
struct ei_write *ei_transaction_create(const struct ei_table_ref *table, const char *directory,
                                       const struct ei_table_snapshot *base);
int ei_transaction_begin(struct ei_transaction *t, struct ei_error *e);
const char *ei_transaction_root(const struct ei_transaction *t); /* of all its new data files */
const char *ei_transaction_id(struct ei_arena *a);               /* a new one */

#endif
