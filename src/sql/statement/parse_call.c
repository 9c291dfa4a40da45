/* CALL [catalog.]system.procedure([name =>] literal, ...). Each literal is passed as a string,
 * which the table's format casts to the type of its parameter. */
#include "sql/statement/parser.h"

#include "sql/statement/call.h"

#include <strings.h>

enum ei_argument_role ei_argument_role(const char *procedure, const char *name, size_t place) {
    bool source_first = strcasecmp(procedure, EI_PROCEDURE_SNAPSHOT) == 0;
    if (name != NULL ? strcasecmp(name, "table") == 0 : place == source_first)
        return EI_ARGUMENT_TABLE;
    if ((source_first || strcasecmp(procedure, EI_PROCEDURE_ADD_FILES) == 0) &&
        (name != NULL ? strcasecmp(name, "source_table") == 0 : place < 2))
        return EI_ARGUMENT_SOURCE;
    size_t filter = strcasecmp(procedure, "rewrite_data_files") == 0              ? 4
                    : strcasecmp(procedure, "rewrite_position_delete_files") == 0 ? 2
                                                                                  : 0;
    return filter > 0 && (name != NULL ? strcasecmp(name, "where") == 0 : place == filter)
               ? EI_ARGUMENT_FILTER
               : EI_ARGUMENT_VALUE;
}

static struct ei_value scalar(struct ei_sql_parser *p) {
    const char *typed = ei_lex_sees_any(p, EI_ANY_OF("TIMESTAMP", "TIMESTAMPTZ", "DATE"));
    if (*p->at == '\'' || (typed != NULL && ei_lex_takes(p, typed)))
        return ei_value_string(ei_lex_string(p, "a text in quotes"));
    if (ei_lex_takes(p, "NULL"))
        return EI_NULL_VALUE;
    const char *text = ei_lex_fragment(p, EI_ANY_OF(","), "a value");
    if (strcasecmp(text, "true") != 0 && strcasecmp(text, "false") != 0 &&
        text[strspn(text, "-.0123456789")] != '\0')
        ei_lex_reject(p, EI_UNSUPPORTED, "CALL takes only literals, and %.60s is none", text);
    return ei_value_string(text);
}

/* scalar | [scalar, ...] | array(scalar, ...) | map(key, value, ...) | MAP {key: value, ...} */
static struct ei_argument literal(struct ei_sql_parser *p) {
    const char *opening = ei_lex_sees_any(p, EI_ANY_OF("[", "ARRAY (", "MAP (", "MAP {"));
    struct {
        struct ei_value *items;
        size_t count;
    } all = {0};
    if (opening == NULL)
        return (struct ei_argument){.type.type = EI_FIELD_STRING, .value = scalar(p)};
    const char *closing = opening[0] == '[' ? "]" : strchr(opening, '{') != NULL ? "}" : ")";
    bool map = opening[0] == 'M';
    ei_lex_needs(p, opening);
    while (!p->failed && ((map && all.count % 2 == 1) || !ei_lex_takes(p, closing))) {
        if (all.count > 0)
            ei_lex_needs(p, closing[0] == '}' && all.count % 2 == 1 ? ":" : ",");
        EI_LIST_ADD(p->arena, &all, scalar(p));
    }
    const struct ei_field row =
        ei_schema_of_ddl(p->arena, map ? "x MAP<STRING,STRING>" : "x ARRAY<STRING>");
    return (struct ei_argument){.type = row.children.items[0],
                                .value = ei_value_items(all.items, all.count)};
}

static struct ei_table_name table_of(struct ei_sql_parser *p, const char *catalog) {
    const char *text = ei_lex_string(p, "a table's name in quotes");
    struct ei_sql_parser inner = {p->arena, text, p->what};
    struct ei_table_name table = ei_lex_table(&inner);
    if (inner.failed || *inner.at != '\0')
        ei_lex_reject(p, EI_INVALID, "CALL: '%.200s' is not the name of a table", text);
    if (table.catalog == NULL)
        table.catalog = catalog;
    return table;
}

/* Any other CALL is DuckDB's. */
void ei_rule_call(struct ei_sql_parser *p, struct ei_statement *s) {
    const struct ei_table_name procedure = ei_lex_table(p);
    if (procedure.database == NULL || strcasecmp(procedure.database, "system") != 0) {
        s->kind = EI_STATEMENT_SELECT;
        return;
    }
    s->call.procedure = procedure.name;
    ei_lex_needs(p, "(");
    for (size_t place = 0; !p->failed && !ei_lex_takes(p, ")"); place++) {
        if (place > 0)
            ei_lex_needs(p, ",");
        struct ei_sql_parser ahead = {p->arena, p->at, p->what};
        const char *name = ei_lex_name(&ahead, "a name");
        if (ei_lex_takes(&ahead, "=>") || ei_lex_takes(&ahead, ":="))
            p->at = ahead.at;
        else
            name = NULL;
        enum ei_argument_role role = ei_argument_role(procedure.name, name, place);
        if (role == EI_ARGUMENT_TABLE && s->table.name == NULL) {
            s->table = table_of(p, procedure.catalog);
        } else if (role == EI_ARGUMENT_SOURCE) {
            s->call.source = table_of(p, NULL);
        } else if (role == EI_ARGUMENT_FILTER) {
            s->commit.where = s->commit.condition = ei_lex_string(p, "a condition in quotes");
        } else {
            struct ei_argument argument = literal(p);
            argument.name = name;
            EI_LIST_ADD(p->arena, &s->call.arguments, argument);
        }
    }
    if (s->table.name == NULL)
        ei_lex_reject(p, EI_INVALID, "CALL: %s needs the argument table", procedure.name);
}
