/* What Delta Lake adds to Spark: statements, and the messages of its class DeltaTable. Both become
 * ordinary commands, most of them calls of a table's procedures. */
#ifndef EIDER_SPARK_DELTA_DELTA_H
#define EIDER_SPARK_DELTA_DELTA_H

#include "spark/commands/open.h"

struct ei_parser;

/* ---- grammar.c ---- */

/* False: none of Delta's statements comes next. */
bool ei_parse_delta(struct ei_parser *p, struct ei_spark_command *out);

/* ---- connect.c ---- */

bool ei_is_delta_message(struct ei_compiler *c, struct ei_pb any);
const struct ei_rel *ei_decode_delta(struct ei_compiler *c, struct ei_pb any);

/* ---- commands.c ---- */

void ei_delta_limit(struct ei_compiler *c, struct ei_spark_command *describe, int64_t rows);
/* The input of a LIMIT. history(n) arrives as one, and must not read every commit. */
const struct ei_rel *ei_delta_below_limit(struct ei_compiler *c, const struct ei_rel *rel,
                                          int64_t rows);
struct ei_strings ei_delta_path_name(struct ei_compiler *c, const char *path); /* delta.`path` */
void ei_delta_call(struct ei_spark_command *out, const char *procedure);
void ei_delta_pass(struct ei_compiler *c, struct ei_spark_command *out, const char *parameter,
                   const struct ei_expr *value);
void *ei_not_delta(struct ei_compiler *c, struct ei_strings name);

ei_action_command ei_delta_clone_table, ei_delta_convert_table;
ei_query_command ei_delta_describe;

#endif
