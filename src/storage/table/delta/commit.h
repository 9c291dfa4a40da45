/* Writing to a Delta log. */
#ifndef EIDER_TABLE_DELTA_COMMIT_H
#define EIDER_TABLE_DELTA_COMMIT_H

#include "storage/table/delta/log.h"
#include "storage/table/transaction.h"

extern const struct ei_table_writer ei_delta_writer;

struct ei_delta_write { /* the `state` of a transaction */
    struct ei_delta_log log;
    struct ei_delta_definition table; /* as the commit leaves it */
    const struct ei_delta_procedure *procedure;
    struct ei_table_files files;     /* that a procedure has looked at */
    struct ei_table_snapshot source; /* of RESTORE and CLONE */
    const char *vector_file;         /* once it is written */
    struct ei_value *vectors;        /* in it, one for each of t->marked */
    int64_t partitions;              /* that OPTIMIZE rewrites */
};

/* One attempt to commit. */
struct ei_delta_commit {
    struct ei_arena *memory;
    struct ei_transaction *t;
    struct ei_delta_write *w;
    const struct ei_table_snapshot *current; /* NULL: there is no table yet */
    const struct ei_delta_state *state;      /* of `current`, or NULL */
    struct ei_delta_definition table;        /* a copy of w->table */
    int64_t now_ms;

    const char *id, *operation;
    struct ei_options parameters, metrics;
    struct ei_delta_actions actions; /* metadata, protocol and commitInfo follow from the rest */
    bool data_change;
    struct ei_value tags, clustering; /* of new files */
};

/* ---- commit.c ---- */

struct ei_delta_commit ei_delta_commit_on(struct ei_arena *a, struct ei_transaction *t,
                                          const struct ei_table_snapshot *current);
void ei_delta_put(struct ei_delta_commit *c, enum ei_delta_kind kind, struct ei_value action);
void ei_delta_put_add(struct ei_delta_commit *c, struct ei_delta_file f);
void ei_delta_put_remove(struct ei_delta_commit *c, struct ei_delta_file f);
void ei_delta_put_domain(struct ei_delta_commit *c, const char *name, const char *configuration);
void ei_delta_parameter(struct ei_delta_commit *c, const char *name, const char *value);
void ei_delta_metric(struct ei_delta_commit *c, const char *name, int64_t value);
/* Creates the next file of the log. It fails as ei_table_writer's `commit` does. */
int ei_delta_commit(struct ei_delta_commit *c, struct ei_error *e);

/* ---- writer.c ---- */

const char *ei_delta_uuid(struct ei_arena *a);
void ei_delta_uuid_bytes(uint64_t out[2]);
/* Of the session, by its name after spark.databricks.delta; or NULL. */
const char *ei_delta_setting(struct ei_transaction *t, const char *name);
bool ei_delta_setting_is(struct ei_transaction *t, const char *name, const char *value);
int ei_delta_refuse_removal(const struct ei_transaction *t, struct ei_error *e);
/* Fills t->metadata and t->layout for w->table. */
int ei_delta_lay_out(struct ei_transaction *t, struct ei_error *e);

/* ---- evolve.c ---- */

json_object *ei_delta_type_json(struct ei_arena *a, const struct ei_field *f); /* to be put */
/* Turns w->table into what t->metadata and t->changes ask for. */
int ei_delta_evolve(struct ei_transaction *t, struct ei_error *e);

/* ---- rows.c ---- */

/* The actions for the files that the transaction has added, removed and marked. */
int ei_delta_put_files(struct ei_delta_commit *c, struct ei_error *e);
void ei_delta_put_new(struct ei_delta_commit *c, enum ei_delta_kind kind,
                      struct ei_new_files files);
/* Moves the high water mark of an identity column past the values in the statistics. */
int ei_delta_advance_identity(struct ei_delta_commit *c, struct ei_field *column,
                              const struct ei_table_file *file, struct ei_error *e);
struct ei_delta_identity {
    int64_t start, step, next; /* step 0: it is no identity column */
    bool allows_values, exhausted;
};
struct ei_delta_identity ei_delta_identity(const struct ei_field *column);

/* ---- operation.c ---- */

struct ei_delta_totals {
    int64_t files, bytes, vectors, vector_rows, smallest, largest;
};
struct ei_delta_totals ei_delta_totals(const struct ei_delta_commit *c, enum ei_delta_kind kind);
const char *ei_delta_predicate(struct ei_delta_commit *c);
/* Names a statement in the history, with its parameters and metrics. */
void ei_delta_describe_operation(struct ei_delta_commit *c);

/* ---- upkeep.c: the files that follow from a version ---- */

struct ei_delta_version {
    struct ei_delta_log log;
    const struct ei_delta_state *state;
    const struct ei_delta_definition *table;
};
int ei_delta_write_checksum(struct ei_arena *a, struct ei_delta_version v, const char *id,
                            struct ei_error *e);
/* Also removes the files of the log that have expired. */
int ei_delta_write_checkpoint(struct ei_arena *a, struct ei_delta_version v, struct ei_error *e);
/* These two also remove the checksum file that Hadoop keeps beside a local file. */
int ei_delta_replace_file(const struct ei_storage *s, const char *path, const struct ei_buf *bytes,
                          struct ei_error *e);
void ei_delta_remove_file(const struct ei_storage *s, const char *path);

/* ---- procedures.c, and a file for each large one ---- */

struct ei_delta_procedure {
    const char *name;
    const char *parameters; /* in DDL; those that are NOT NULL must be given */
    int (*begin)(struct ei_transaction *t, struct ei_error *e); /* may be NULL */
    int (*commit)(struct ei_delta_commit *c, struct ei_error *e);
    bool creates, filters; /* it can make a table; it takes a WHERE */
};
/* Sets w->procedure, and gives t->arguments their names and types. */
int ei_delta_procedure_bind(struct ei_transaction *t, struct ei_error *e);
/* A timestamp without an offset is in the session's zone. */
bool ei_delta_parse(struct ei_transaction *t, const struct ei_field *type, const char *text,
                    struct ei_value *out);
struct ei_value ei_delta_argument(const struct ei_transaction *t, const char *name);
/* Sets the columns of the result if it has none, and adds the row unless that is NULL. */
void ei_delta_result(struct ei_delta_commit *c, const char *ddl, const struct ei_value *row);
int ei_delta_write_manifests(struct ei_arena *a, struct ei_delta_version v, struct ei_error *e);

int ei_delta_optimize_begin(struct ei_transaction *t, struct ei_error *e);
int ei_delta_optimize(struct ei_delta_commit *c, struct ei_error *e);
int ei_delta_vacuum(struct ei_delta_commit *c, struct ei_error *e);
int ei_delta_restore_begin(struct ei_transaction *t, struct ei_error *e);
int ei_delta_restore(struct ei_delta_commit *c, struct ei_error *e);
int ei_delta_clone_begin(struct ei_transaction *t, struct ei_error *e);
int ei_delta_clone(struct ei_delta_commit *c, struct ei_error *e);
int ei_delta_convert_begin(struct ei_transaction *t, struct ei_error *e);
int ei_delta_convert(struct ei_delta_commit *c, struct ei_error *e);

#endif
