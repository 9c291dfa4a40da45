/* A statement that commits to a Delta or Iceberg table, while it is planned. The steps are open,
 * begin, perhaps read and scan, and then rows or no_rows. Texts live in the statement's arena. */
#ifndef EIDER_QUERY_PREPARE_TRANSACTION_H
#define EIDER_QUERY_PREPARE_TRANSACTION_H

#include "sql/query/internal.h"
#include "storage/table/transaction.h"

struct ei_table_write {
    const struct ei_prepare_input *in;
    struct ei_binder *b;
    const struct ei_statement *s;
    struct ei_prepared *out;
    struct ei_error *e;
    struct ei_transaction *t;
    /* After `begin` it has the columns that the table will have, with their defaults. */
    struct ei_table_definition *table;
    const char **rules; /* DuckDB's SQL for each of t->layout.rules */
    bool exact;         /* t->filter says all of the statement's condition */
};

/* What the rows of a query mean. Each text is an expression over its columns c0, c1, ... */
struct ei_row_source {
    const struct ei_plan_schema *query;
    const char **values; /* for each column of the table */
    const char **given;  /* likewise: has the statement set it in this row? */
    const char *action;  /* enum ei_row_action */
    /* The rest may be NULL. */
    const char **before; /* the old values, for change data files */
    const char *file, *position, *row_id, *row_version;
    const char *group, *group_files; /* of a compaction, and how many files it should become */
    bool counts_inserts;
    unsigned unions; /* the query is so many UNION ALL of plain SELECTs, in any order of rows */
};

/* ---- transaction.c ---- */

/* Before the query of a CREATE is bound, which may read the table that it replaces. */
int ei_table_write_pin(struct ei_table_write *x, const struct ei_table_definition *there);
/* A new table is in x->table instead of `there`. */
int ei_table_write_open(struct ei_table_write *x, const struct ei_table_definition *there,
                        enum ei_operation operation);
int ei_table_write_begin(struct ei_table_write *x);
/* The commit depends on the rows of EI_REWRITE_TABLE that this query uses; with NULL, on those of
 * s->commit.where, or all. */
int ei_table_write_filter(struct ei_table_write *x, const char *query);
/* Lists the files that match. With `deletes`, those that match whole are removed without a scan. */
int ei_table_write_read(struct ei_table_write *x, bool deletes);
void ei_table_write_scan(struct ei_table_write *x); /* EI_REWRITE_TABLE has t->scanned */
int ei_table_write_stage(struct ei_table_write *x); /* without a job, this is the last step */
struct ei_row_source ei_row_source_of(const struct ei_table_write *x,
                                      const struct ei_plan_schema *query,
                                      enum ei_row_action action);
/* For a column as a statement declares it. */
int ei_field_of_column(struct ei_arena *a, const struct ei_table_column *column,
                       struct ei_field *out, struct ei_error *e);

/* ---- table_rows.c ---- */

/* Makes the planned job write the rows. */
int ei_table_write_rows(struct ei_table_write *x, const struct ei_row_source *rows);
/* For a row of the table that breaks a constraint, a tagged error message; else NULL. */
const char *ei_violation_sql(const struct ei_table_write *x);

/* ---- table_statements.c, rewrite.c: whole statements ---- */

int ei_table_write_alter(struct ei_table_write *x, const struct ei_table_definition *there);
int ei_table_write_call(struct ei_table_write *x);
/* Of an overwrite that has read its files: a MERGE that changes only some rows of them. */
int ei_rewrite_overwrite(struct ei_table_write *x, const struct ei_statement *merge);

/* ---- clone.c ---- */

/* A CREATE TABLE with a procedure: CLONE or CONVERT TO DELTA. */
int ei_table_write_import(struct ei_table_write *x, const struct ei_table_definition *there);

/* ---- write/output.c ---- */

/* The last stage gets `files`, or each branch of rows->unions does. With a `key` over its columns,
 * or with one task, a new stage does. */
void ei_output_attach_parts(Eider__V1__JobSpec *spec, const struct ei_write *w,
                            const struct ei_row_source *rows, const char *key, uint32_t tasks,
                            const Eider__V1__FileOutput *files);

#endif
