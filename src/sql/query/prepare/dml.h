/* UPDATE, DELETE and MERGE bound to their table. Expressions stay text, which DuckDB parses later.
 */
#ifndef EIDER_QUERY_PREPARE_DML_H
#define EIDER_QUERY_PREPARE_DML_H

#include "sql/query/internal.h"

struct ei_dml_action {
    enum ei_dml_side side;
    const char *condition; /* NULL: always */
    enum ei_dml_effect what;
    const char **values; /* for each column of the table; NULL: it is not named */
};

struct ei_dml {
    const char *statement; /* "UPDATE", "DELETE" or "MERGE" */
    const struct ei_table_definition *table;
    const struct ei_table_definition *definition;
    struct ei_table_snapshot manifest;
    const char *alias;  /* quoted */
    const char **names; /* of the columns under that alias, quoted */
    const char *source; /* as it stands in FROM; or NULL */
    const char *source_alias, *on;
    struct ei_dml_action actions[EI_WHEN_CLAUSES_MAX];
    size_t count;
};

/* *out is to be released after a failure, too. */
int ei_dml_bind(const struct ei_prepare_input *in, struct ei_binder *b,
                const struct ei_statement *s, struct ei_dml *out, struct ei_error *e);
void ei_dml_release(struct ei_dml *m);

#endif
