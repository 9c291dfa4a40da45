/* Copies of statements, and small questions about them. */
#include "sql/statement/statement.h"

#include "foundation/base/mem.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

const char *ei_statement_words(enum ei_statement_kind kind) {
    static const char *const WORDS[] = {
#define X(kind, words) words,
        EI_STATEMENT_KINDS(X)
#undef X
    };
    return WORDS[kind];
}

bool ei_statement_is_remote_copy(const struct ei_statement *s) {
    return s->kind == EI_STATEMENT_COPY && s->copy.format != NULL &&
           (strcmp(s->copy.format, "kafka") == 0 || strcmp(s->copy.format, "jdbc") == 0);
}

const char *ei_statement_rows(struct ei_arena *a, const struct ei_statement *s) {
    struct ei_buf sql = {0};
    if (s->query != NULL)
        return s->query;
    for (size_t i = 0; i < s->definition.columns.count; i++) {
        const struct ei_table_column *column = &s->definition.columns.items[i];
        ei_buf_printf(&sql, "%sCAST(NULL AS %s) AS ", i == 0 ? "SELECT " : ", ", column->type);
        ei_buf_sql_ident(&sql, column->name);
    }
    ei_buf_puts(&sql, " WHERE false");
    return ei_arena_adopt(a, ei_buf_steal(&sql));
}

bool ei_copy_option_is_on(const struct ei_copy_option *o) {
    return o != NULL && (o->values.count == 0 || strcasecmp(o->values.items[0], "true") == 0 ||
                         strcmp(o->values.items[0], "1") == 0);
}

void ei_copy_add_option(struct ei_arena *a, struct ei_statement_copy *copy, const char *name,
                        const char *value) {
    char *lower = ei_arena_strdup(a, name);
    for (char *c = lower; *c != '\0'; c++)
        *c = (char)tolower((unsigned char)*c);
    struct ei_copy_option option = {.name = lower};
    EI_LIST_ADD(a, &option.values, value);
    EI_LIST_ADD(a, &copy->options, option);
}

struct ei_statement *ei_statement_clone(struct ei_arena *a, const struct ei_statement *from) {
    struct ei_statement *s = ei_arena_alloc(a, sizeof *s);
    *s = *from;
    const char **const texts[] = {&s->name,
                                  &s->value,
                                  &s->query,
                                  &s->text,
                                  &s->copy.target,
                                  &s->copy.format,
                                  &s->copy.spark_options,
                                  &s->merge.alias,
                                  &s->merge.source,
                                  &s->merge.source_alias,
                                  &s->merge.on,
                                  &s->commit.branch,
                                  &s->commit.application,
                                  &s->commit.where,
                                  &s->commit.condition,
                                  &s->commit.save_mode,
                                  &s->call.procedure,
                                  &s->connection.url,
                                  &s->connection.password,
                                  &s->grant.object_kind,
                                  &s->grant.object,
                                  &s->grant.grantee};
    struct ei_strings *const lists[] = {&s->insert.columns, &s->copy.partition_by,
                                        &s->merge.column_aliases, &s->grant.privileges};
    for (size_t i = 0; i < EI_ARRAY_LEN(texts); i++)
        *texts[i] = ei_arena_strdup(a, *texts[i]);
    for (size_t i = 0; i < EI_ARRAY_LEN(lists); i++)
        *lists[i] = ei_strings_copy(a, *lists[i]);
    s->table = ei_table_name_copy(a, from->table);
    s->definition = *ei_definition_copy(a, &from->definition);
    s->alter.column = ei_table_column_copy(a, from->alter.column);
    s->alter.to = ei_table_name_copy(a, from->alter.to);
    s->commit.changes = ei_metadata_changes_copy(a, from->commit.changes);
    s->commit.options = ei_options_copy(a, from->commit.options);
    s->commit.settings = ei_options_copy(a, from->commit.settings);
    s->call.source = ei_table_name_copy(a, from->call.source);
    s->call.arguments = ei_arguments_copy(a, from->call.arguments);
    s->stream.options = ei_options_copy(a, from->stream.options);
    if (from->stream.write != NULL)
        s->stream.write = ei_statement_clone(a, from->stream.write);
    s->copy.options.count = s->merge.clauses.count = 0;
    for (size_t i = 0; i < from->copy.options.count; i++) {
        struct ei_copy_option option = from->copy.options.items[i];
        option.name = ei_arena_strdup(a, option.name);
        option.values = ei_strings_copy(a, option.values);
        EI_LIST_ADD(a, &s->copy.options, option);
    }
    for (size_t i = 0; i < from->merge.clauses.count; i++) {
        struct ei_when_clause clause = from->merge.clauses.items[i];
        clause.condition = ei_arena_strdup(a, clause.condition);
        clause.columns = ei_strings_copy(a, clause.columns);
        clause.values = ei_strings_copy(a, clause.values);
        EI_LIST_ADD(a, &s->merge.clauses, clause);
    }
    return s;
}
