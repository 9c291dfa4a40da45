/* What a table's definition means for the rows that are written to it: DEFAULT and NOT NULL.
 * Results live in the statement's arena. */
#ifndef EIDER_QUERY_PREPARE_COLUMNS_H
#define EIDER_QUERY_PREPARE_COLUMNS_H

#include "sql/query/internal.h"
#include "sql/statement/entry.h"

void ei_definition_fit_schema(struct ei_arena *a, struct ei_table_definition *d,
                              const struct ei_plan_schema *schema);
/* Before it is stored: checks the defaults, and gives new columns their ids. */
int ei_definition_check(struct ei_binder *b, const char *name, struct ei_table_definition *d,
                        struct ei_error *e);

/* An expression for each column: its default, or NULL. now() is the same in all of them. */
int ei_column_defaults(struct ei_binder *b, struct ei_table_columns columns, struct ei_strings *out,
                       struct ei_error *e);
/* The value, failing where it is NULL and the column is NOT NULL. */
const char *ei_column_checked(struct ei_arena *a, const char *table,
                              const struct ei_table_column *column, const char *value);

#endif
