/* A statement as people see it in the list of jobs and in EXPLAIN. */
#include "sql/statement/statement.h"

static void put(struct ei_buf *b, const char *before, const char *text) {
    if (text != NULL)
        ei_buf_printf(b, "%s%s", before, text);
}

static void put_list(struct ei_buf *b, struct ei_strings list,
                     void (*put_item)(struct ei_buf *b, const char *item)) {
    for (size_t i = 0; i < list.count; i++) {
        ei_buf_puts(b, i == 0 ? " (" : ", ");
        put_item(b, list.items[i] != NULL ? list.items[i] : "DEFAULT");
    }
    ei_buf_puts(b, list.count > 0 ? ")" : "");
}

static void put_copy(struct ei_buf *b, const struct ei_statement *s) {
    const struct ei_statement_copy *c = &s->copy;
    ei_buf_printf(b, "COPY (%s) TO ", s->query);
    ei_buf_sql_string(b, c->target);
    size_t options = b->len;
    put(b, ", FORMAT ", c->format);
    if (c->spark_options != NULL) {
        ei_buf_puts(b, ", SPARK ");
        ei_buf_sql_string(b, c->spark_options);
    }
    if (c->mode != EI_COPY_CREATE)
        ei_buf_puts(b, c->mode == EI_COPY_APPEND ? ", APPEND" : ", OVERWRITE");
    ei_buf_puts(b, c->partition_by.count > 0 ? ", PARTITION_BY" : "");
    put_list(b, c->partition_by, ei_buf_sql_ident);
    for (size_t i = 0; i < c->options.count; i++) {
        ei_buf_puts(b, ", ");
        ei_buf_sql_ident(b, c->options.items[i].name);
        put_list(b, c->options.items[i].values, ei_buf_sql_string);
    }
    if (b->len > options) { /* the first separator opens the list */
        b->data[options] = ' ';
        b->data[options + 1] = '(';
        ei_buf_putc(b, ')');
    }
}

static void put_assignments(struct ei_buf *b, const struct ei_when_clause *w) {
    ei_buf_puts(b, w->by_name ? " BY NAME" : "");
    if (w->side == EI_DML_ONLY_SOURCE) {
        put_list(b, w->columns, ei_buf_sql_ident);
        ei_buf_puts(b, w->values.count > 0 ? " VALUES" : "");
        put_list(b, w->values, ei_buf_puts);
        return;
    }
    for (size_t i = 0; i < w->columns.count; i++) {
        ei_buf_puts(b, i == 0 ? " SET " : ", ");
        ei_buf_sql_ident(b, w->columns.items[i]);
        put(b, " = ", w->values.items[i] != NULL ? w->values.items[i] : "DEFAULT");
    }
}

static void put_merge(struct ei_buf *b, const struct ei_statement *s) {
    static const char *const SIDES[] = {"MATCHED", "NOT MATCHED", "NOT MATCHED BY SOURCE"};
    const struct ei_statement_merge *m = &s->merge;
    put(b, " AS ", m->alias);
    put_list(b, m->column_aliases, ei_buf_puts);
    if (s->kind != EI_STATEMENT_MERGE) {
        put_assignments(b, &m->clauses.items[0]);
        put(b, s->kind == EI_STATEMENT_UPDATE ? " FROM " : " USING ", m->source);
        put(b, " WHERE ", m->source != NULL ? m->on : m->clauses.items[0].condition);
        return;
    }
    ei_buf_printf(b, " USING %s ON %s", m->source, m->on);
    for (size_t i = 0; i < m->clauses.count; i++) {
        const struct ei_when_clause *w = &m->clauses.items[i];
        const char *const effects[] = {w->side == EI_DML_ONLY_SOURCE ? "INSERT" : "UPDATE",
                                       "DELETE", "DO NOTHING"};
        put(b, " WHEN ", SIDES[w->side]);
        put(b, " AND ", w->condition);
        put(b, " THEN ", effects[w->effect]);
        put_assignments(b, w);
    }
}

static void put_command(struct ei_arena *a, struct ei_buf *b, const struct ei_statement *s) {
    const char *words = ei_statement_words(s->kind);
    if (s->or_replace)
        put(b, "CREATE OR REPLACE ", words + sizeof "CREATE");
    else if (s->insert.mode != EI_INSERT_APPEND)
        ei_buf_puts(b, s->insert.mode == EI_INSERT_UPSERT ? "INSERT OR REPLACE INTO"
                                                          : "INSERT OVERWRITE");
    else
        ei_buf_puts(b, words);
    put(b, " ", s->call.procedure);
    ei_buf_puts(b, s->if_exists ? " IF EXISTS" : s->if_not_exists ? " IF NOT EXISTS" : "");
    put(b, " ", s->name != NULL ? s->name : ei_table_name_sql(a, s->table));
    ei_buf_puts(b, s->insert.by_name ? " BY NAME" : s->cascade ? " CASCADE" : "");
    put_list(b, s->insert.columns, ei_buf_sql_ident);
    if (s->merge.clauses.count > 0)
        put_merge(b, s);
    put(b,
        s->kind == EI_STATEMENT_INSERT            ? " "
        : s->kind == EI_STATEMENT_CREATE_EXTERNAL ? " AS FROM "
                                                  : " AS ",
        s->query);
}

const char *ei_statement_show(struct ei_arena *a, const struct ei_statement *s) {
    struct ei_buf b = {0};
    ei_buf_puts(&b, s->analyze ? "EXPLAIN ANALYZE " : s->explain ? "EXPLAIN " : "");
    if (s->text != NULL)
        ei_buf_puts(&b, s->text);
    else if (s->kind == EI_STATEMENT_SELECT || s->kind == EI_STATEMENT_DESCRIBE)
        put(&b, s->kind == EI_STATEMENT_SELECT ? "" : "DESCRIBE ", s->query);
    else if (s->kind == EI_STATEMENT_COPY)
        put_copy(&b, s);
    else
        put_command(a, &b, s);
    return ei_arena_adopt(a, ei_buf_steal(&b));
}
