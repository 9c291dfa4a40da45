/* The recursive descent parser of Eider's commands. After the first error it is at the end of the
 * text, so rules go on without checking. Texts that a rule requires are "" then. */
#ifndef EIDER_STATEMENT_PARSER_H
#define EIDER_STATEMENT_PARSER_H

#include "sql/statement/statement.h"

struct ei_sql_parser {
    struct ei_arena *arena;
    const char *at;   /* the next token */
    const char *what; /* the command, for errors */
    bool failed;
    struct ei_error *error;
};

/* ---- tokens.c ---- */

void ei_lex_reject(struct ei_sql_parser *p, enum ei_code code, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
void ei_lex_missing(struct ei_sql_parser *p, const char *wanted);
/* `words` are keywords and signs, with spaces between them. */
bool ei_lex_sees(const struct ei_sql_parser *p, const char *words);
bool ei_lex_takes(struct ei_sql_parser *p, const char *words);
void ei_lex_needs(struct ei_sql_parser *p, const char *words);
/* Lists of alternatives end with NULL. This returns the one that comes next, or NULL. */
const char *ei_lex_sees_any(const struct ei_sql_parser *p, const char *const *alternatives);
#define EI_ANY_OF(...) ((const char *const[]){__VA_ARGS__, NULL})

const char *ei_lex_name(struct ei_sql_parser *p, const char *wanted);
const char *ei_lex_string(struct ei_sql_parser *p, const char *wanted);
const char *ei_lex_value(struct ei_sql_parser *p, const char *wanted); /* quoted or not */
struct ei_table_name ei_lex_table(struct ei_sql_parser *p);
struct ei_strings ei_lex_columns(struct ei_sql_parser *p); /* (a, b) */

/* Texts that are left to DuckDB. An expression or a type goes up to one of `ends`, or to the
 * bracket around it. */
const char *ei_lex_fragment(struct ei_sql_parser *p, const char *const *ends, const char *wanted);
const char *ei_lex_inside(struct ei_sql_parser *p); /* of parentheses */
const char *ei_lex_rest(struct ei_sql_parser *p, const char *wanted);
bool ei_lex_sees_query(const struct ei_sql_parser *p);

/* ---- The rules of commands. Each begins behind the command's first words. ---- */

typedef void ei_sql_rule(struct ei_sql_parser *p, struct ei_statement *s);
/* parse_call.c */
ei_sql_rule ei_rule_call;
/* parse_tables.c */
ei_sql_rule ei_rule_create_table, ei_rule_create_external, ei_rule_create_view, ei_rule_cache;
ei_sql_rule ei_rule_alter, ei_rule_comment, ei_rule_comment_clause;
/* parse_delta.c */
ei_sql_rule ei_rule_optimize, ei_rule_reorg, ei_rule_vacuum, ei_rule_restore, ei_rule_generate;
ei_sql_rule ei_rule_convert, ei_rule_clone, ei_rule_describe_delta;
/* parse_writes.c */
ei_sql_rule ei_rule_insert, ei_rule_with, ei_rule_copy;
ei_sql_rule ei_rule_update, ei_rule_delete, ei_rule_merge;
/* parse_partitions.c. The last one follows ALTER TABLE name, and says whether it has taken a
 * clause. */
ei_sql_rule ei_rule_repair, ei_rule_show_partitions;
bool ei_rule_partition_clause(struct ei_sql_parser *p, struct ei_statement *s);

#endif
