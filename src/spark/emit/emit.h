/* The emitter: a resolved tree becomes DuckDB's SQL. A column with the id 17 is called c17. */
#ifndef EIDER_SPARK_EMIT_EMIT_H
#define EIDER_SPARK_EMIT_EMIT_H

#include "spark/tree/rel.h"

/* The file of a row, in a scan with `of_files`. A last item of its `sql` that belongs to no column
 * takes the place of `filename`. */
const char *ei_emit_scan_file(const struct ei_rel *scan);

/* One SELECT. With `named`, its columns have Spark's names instead of their ids. */
const char *ei_emit_query(struct ei_compiler *c, const struct ei_rel *rel, bool named);
/* Fills out->sql, out->fields and out->field_count. */
int ei_emit_answer(struct ei_compiler *c, const struct ei_rel *rel, bool named,
                   struct ei_spark_answer *out);
/* Fills only the fields. */
void ei_describe_answer(struct ei_compiler *c, const struct ei_rel *rel,
                        struct ei_spark_answer *out);
/* An expression outside of any query: each of `columns` is the text that `sql` has for it. */
const char *ei_emit_expr_over(struct ei_compiler *c, const struct ei_expr *e,
                              struct ei_attributes columns, struct ei_strings sql);

/* ---- for the SQL of functions ---- */

/* SQL that can be an operand as it is. A VARIABLE is v<id>; a LAMBDA is "lambda v1, v2: body". */
const char *ei_emit_expr(struct ei_compiler *c, const struct ei_expr *e);
/* "a ASC NULLS FIRST, b DESC NULLS LAST" of SORT_KEYs. */
const char *ei_emit_sort_keys(struct ei_compiler *c, struct ei_exprs keys);
/* For a call with EI_HAS_ROW_POSITION: the row's partition, and its number there from 0. */
int ei_emit_row_position(struct ei_compiler *c, const char **partition, const char **row);
/* For a call with EI_HAS_FILE_NAME: the file that the row came from, or ''. */
const char *ei_emit_file_name(struct ei_compiler *c);

#endif
