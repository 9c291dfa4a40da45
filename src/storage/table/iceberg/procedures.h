/* Iceberg's procedures, with the parameters and results that they have in Spark. */
#ifndef EIDER_ICEBERG_PROCEDURES_H
#define EIDER_ICEBERG_PROCEDURES_H

#include "storage/table/iceberg/commit.h"

struct ei_iceberg_call;
/* Adds to the commit, and to the result. It runs again if another commit comes first. */
typedef int ei_iceberg_run(struct ei_iceberg_call *call, struct ei_iceberg_commit *c,
                           struct ei_error *e);

struct ei_iceberg_procedure {
    const char *name;
    const char *parameters; /* after the table, in Spark's DDL; NOT NULL: it is required */
    const char *result;
    ei_iceberg_run *run;
    /* Chooses the files that a job rewrites first; or NULL. */
    int (*plan)(struct ei_iceberg_call *call, const struct ei_iceberg_table *base,
                struct ei_error *e);
};

struct ei_iceberg_call {
    const struct ei_iceberg_procedure *procedure;
    struct ei_transaction *t;
    struct ei_field parameters;
    struct ei_value *values;     /* one for each, of its type */
    struct ei_table_files files; /* that `plan` has chosen from */
};

/* ---- procedures.c ---- */

int ei_iceberg_call_init(struct ei_iceberg_call *call, struct ei_transaction *t,
                         struct ei_error *e);
ei_iceberg_run ei_iceberg_call_run;
struct ei_value ei_iceberg_argument(const struct ei_iceberg_call *call, const char *name);
const char *ei_iceberg_text_argument(const struct ei_iceberg_call *call,
                                     const char *name); /* or NULL */
int64_t ei_iceberg_number_argument(const struct ei_iceberg_call *call, const char *name,
                                   int64_t otherwise);
/* Adds a row of one number for each column. Returns 0. */
int ei_iceberg_return(struct ei_iceberg_call *call, const int64_t *numbers);

#define EI_ICEBERG_ILLEGAL(e, ...) ei_fail_as(e, EI_INVALID, EI_CONDITION_ILLEGAL, __VA_ARGS__)

/* ---- refs.c ---- */

ei_iceberg_run ei_iceberg_set_ref, ei_iceberg_drop_ref, ei_iceberg_rollback, ei_iceberg_set_current,
    ei_iceberg_fast_forward, ei_iceberg_ancestors;

/* ---- cherry_pick.c, add_files.c ---- */

ei_iceberg_run ei_iceberg_cherry_pick, ei_iceberg_add_files;

/* ---- rewrite.c ---- */

int ei_iceberg_choose_files(struct ei_iceberg_call *call, const struct ei_iceberg_table *base,
                            struct ei_error *e);
ei_iceberg_run ei_iceberg_rewrite_data, ei_iceberg_rewrite_deletes, ei_iceberg_rewrite_manifests;

/* ---- expire.c ---- */

ei_iceberg_run ei_iceberg_expire, ei_iceberg_remove_orphans;
/* Deletes all files that the metadata of a dropped table reaches. */
int ei_iceberg_purge(const struct ei_table_ref *table, struct ei_error *e);

#endif
