/* The terminals of the grammar: keywords, names, strings, and texts that are left to DuckDB. */
#include "sql/statement/parser.h"

#include "foundation/base/condition.h"
#include "storage/text/sql.h"

#include <ctype.h>
#include <string.h>

void ei_lex_reject(struct ei_sql_parser *p, enum ei_code code, const char *fmt, ...) {
    if (!p->failed) {
        va_list ap;
        va_start(ap, fmt);
        (void)ei_vfail(p->error, code, fmt, ap);
        va_end(ap);
        if (code == EI_INVALID)
            (void)ei_error_classify(p->error, EI_CONDITION_SYNTAX);
    }
    p->failed = true;
    p->at += strlen(p->at);
}

void ei_lex_missing(struct ei_sql_parser *p, const char *wanted) {
    if (*p->at == '\0')
        ei_lex_reject(p, EI_INVALID, "%s: %s is missing at the end", p->what, wanted);
    else
        ei_lex_reject(p, EI_INVALID, "%s: %s is missing before \"%.40s\"", p->what, wanted, p->at);
}

/* ---- keywords ---- */

bool ei_lex_sees(const struct ei_sql_parser *p, const char *words) {
    const char *at = p->at;
    return ei_sql_take(&at, words);
}

bool ei_lex_takes(struct ei_sql_parser *p, const char *words) {
    return ei_sql_take(&p->at, words);
}

void ei_lex_needs(struct ei_sql_parser *p, const char *words) {
    if (!ei_lex_takes(p, words))
        ei_lex_missing(
            p, isalpha((unsigned char)*words) ? words : ei_arena_printf(p->arena, "\"%s\"", words));
}

const char *ei_lex_sees_any(const struct ei_sql_parser *p, const char *const *alternatives) {
    while (*alternatives != NULL && !ei_lex_sees(p, *alternatives))
        alternatives++;
    return *alternatives;
}

/* ---- names and values ---- */

static const char *required(struct ei_sql_parser *p, char *text, const char *wanted) {
    if (text != NULL)
        return ei_arena_adopt(p->arena, text);
    ei_lex_missing(p, wanted);
    return "";
}

const char *ei_lex_name(struct ei_sql_parser *p, const char *wanted) {
    return required(p, ei_sql_name(&p->at), wanted);
}

const char *ei_lex_string(struct ei_sql_parser *p, const char *wanted) {
    return required(p, ei_sql_string(&p->at), wanted);
}

const char *ei_lex_value(struct ei_sql_parser *p, const char *wanted) {
    if (*p->at == '\'')
        return ei_lex_string(p, wanted);
    return *p->at == '"' ? ei_lex_name(p, wanted) : required(p, ei_sql_bare(&p->at), wanted);
}

struct ei_table_name ei_lex_table(struct ei_sql_parser *p) {
    struct ei_table_name name = {0};
    do
        name = (struct ei_table_name){name.database, name.name, ei_lex_name(p, "a name")};
    while (name.catalog == NULL && ei_lex_takes(p, "."));
    while (name.catalog != NULL && ei_lex_takes(p, ".")) { /* a nested namespace */
        name.database = ei_arena_printf(p->arena, "%s.%s", name.database, name.name);
        name.name = ei_lex_name(p, "a name");
    }
    return name;
}

struct ei_strings ei_lex_columns(struct ei_sql_parser *p) {
    struct ei_strings names = {0};
    ei_lex_needs(p, "(");
    do
        EI_LIST_ADD(p->arena, &names, ei_lex_name(p, "a column name"));
    while (ei_lex_takes(p, ","));
    ei_lex_needs(p, ")");
    return names;
}

/* ---- texts for DuckDB ---- */

/* Must more of the expression follow this token? A keyword there belongs to it, as in t.comment,
 * IS NOT NULL and IS DISTINCT FROM. */
static bool continues(const struct ei_sql_parser *p) {
    return strchr(".+-/%<>=|&^~:", *p->at) != NULL ||
           ei_lex_sees_any(p, EI_ANY_OF("IS", "NOT", "DISTINCT", "AS", "AND", "OR")) != NULL;
}

const char *ei_lex_fragment(struct ei_sql_parser *p, const char *const *ends, const char *wanted) {
    const char *begin = p->at, *last = begin, *end = begin;
    size_t brackets = 0, cases = 0;
    for (bool open = true, is_text; *p->at != '\0'; p->at = ei_sql_space(end)) {
        bool closes = strchr(")]}", *p->at) != NULL;
        if (brackets == 0) {
            bool may_end = cases == 0 && (!open || *p->at == ',');
            if (closes || (may_end && ei_lex_sees_any(p, ends) != NULL))
                break;
            cases += *last != '.' && ei_lex_sees(p, "CASE");
            cases -= *last != '.' && cases > 0 && ei_lex_sees(p, "END");
            open = continues(p);
        }
        brackets += strchr("([{", *p->at) != NULL;
        brackets -= closes;
        last = p->at;
        end = ei_sql_token(last, &is_text);
        end += isdigit((unsigned char)*last) && *end == '.'; /* the point of a number */
    }
    if (brackets > 0)
        ei_lex_reject(p, EI_INVALID, "%s: the parentheses do not match", p->what);
    if (end == begin)
        ei_lex_missing(p, wanted);
    return ei_arena_strndup(p->arena, begin, (size_t)(end - begin));
}

const char *ei_lex_inside(struct ei_sql_parser *p) {
    char *text = *p->at == '(' ? ei_sql_inside(&p->at) : NULL;
    if (text == NULL && *p->at == '(')
        ei_lex_reject(p, EI_INVALID, "%s: the parentheses do not match", p->what);
    return required(p, text, "\"(\"");
}

const char *ei_lex_rest(struct ei_sql_parser *p, const char *wanted) {
    const char *rest = p->at;
    if (*rest == '\0')
        ei_lex_missing(p, wanted);
    p->at += strlen(rest);
    return rest;
}

bool ei_lex_sees_query(const struct ei_sql_parser *p) {
    return ei_lex_sees_any(p, EI_ANY_OF("SELECT", "FROM", "WITH", "VALUES", "TABLE", "PIVOT",
                                        "UNPIVOT", "SUMMARIZE", "(")) != NULL;
}
