/* UPDATE, DELETE and MERGE bound to their table. Expressions stay text, which DuckDB parses later.
 */
#ifndef EIDER_QUERY_PREPARE_DML_H
#define EIDER_QUERY_PREPARE_DML_H

#include "sql/query/prepare/transaction.h"

struct ei_dml_action {
    enum ei_dml_side side;
    const char *condition; /* NULL: always */
    enum ei_dml_effect what;
    const char **values; /* for each column of the table; NULL: it is not named */
    bool *given;         /* likewise: by the statement, and not as a default */
};

struct ei_dml {
    const char *statement; /* "UPDATE", "DELETE" or "MERGE" */
    const struct ei_table_definition *table;
    const struct ei_transaction *t; /* of a Delta or Iceberg table; else NULL */
    size_t old_columns;             /* the others come with this statement */
    bool has_files;                 /* else EI_REWRITE_TABLE does not exist */
    bool joins_once;    /* for the rows of the source that match, and those that do not */
    const char *alias;  /* quoted */
    const char **names; /* of the columns under that alias, quoted */
    const char *source; /* as it stands in FROM; or NULL */
    const char *source_alias, *on;
    struct ei_dml_action actions[EI_WHEN_CLAUSES_MAX];
    size_t count;
};

const char *ei_dml_words(const struct ei_statement *s);
/* To w->table. w->t may be NULL. */
int ei_dml_bind(const struct ei_table_write *w, const struct ei_statement *s, struct ei_dml *out);

/* ---- dml_queries.c ---- */

bool ei_dml_has(const struct ei_dml *m, enum ei_dml_side side);
bool ei_dml_only_inserts(const struct ei_dml *m);
/* Does it leave the files as they are, and so need no search for them? */
bool ei_dml_has_one_job(const struct ei_dml *m);
bool ei_dml_may_join_once(const struct ei_dml *m);
/* A query that uses only the rows of the table that the statement depends on; NULL: all. */
const char *ei_dml_reach(struct ei_arena *a, const struct ei_dml *m);
const char *ei_dml_search(struct ei_arena *a, const struct ei_dml *m); /* for ei_rewrite_take */
const char *ei_dml_result(struct ei_arena *a, const struct ei_dml *m);
/* What the columns of that result mean. */
void ei_dml_describe(struct ei_arena *a, const struct ei_dml *m, struct ei_row_source *rows);

#endif
