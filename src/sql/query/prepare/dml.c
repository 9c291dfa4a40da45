/* Binds the clauses of UPDATE, DELETE and MERGE to the columns of their table. */
#include "sql/query/prepare/dml.h"

#include "sql/query/prepare/columns.h"

struct binding {
    struct ei_arena *arena;
    struct ei_dml *m;
    const struct ei_table_definition *table;
    struct ei_strings defaults;
    struct ei_error *e;
};

static const char *operand(struct ei_arena *a, const char *expression) {
    return expression != NULL ? ei_arena_printf(a, "(%s)", expression) : NULL;
}

static int bind_values(const struct binding *x, const struct ei_when_clause *w, const char **values,
                       bool *given) {
    const struct ei_table_columns columns = x->table->columns;
    size_t wanted = w->columns.count > 0 ? w->columns.count : columns.count;
    if (w->values.count != wanted)
        return ei_fail(x->e, EI_INVALID, "MERGE: INSERT needs %zu values", wanted);
    for (size_t i = 0; i < wanted; i++) {
        const char *name = w->columns.count > 0 ? w->columns.items[i] : columns.items[i].name;
        const struct ei_table_column *column = ei_definition_column(x->table, name);
        if (column == NULL)
            return ei_fail(x->e, EI_INVALID, "%s: table %s has no column %s", x->m->statement,
                           x->m->table->key, name);
        size_t at = (size_t)(column - columns.items);
        if (values[at] != NULL)
            return ei_fail(x->e, EI_INVALID, "%s: column %s is named twice", x->m->statement, name);
        given[at] = w->values.items[i] != NULL;
        values[at] = w->values.items[i] != NULL ? operand(x->arena, w->values.items[i])
                                                : x->defaults.items[at];
    }
    return 0;
}

static bool is_computed(const struct ei_transaction *t, size_t column, bool always) {
    for (size_t i = 0; t != NULL && i < t->layout.rules.count; i++)
        if (t->layout.rules.items[i].kind >= EI_RULE_GENERATED &&
            !(always && t->layout.rules.items[i].allows_values) &&
            t->layout.rules.items[i].field_id == t->metadata.schema.children.items[column].id)
            return true;
    return false;
}

/* A clause by name that has values has found them in the source; it must lack only computed ones.
 */
static int bind_clause(const struct binding *x, const struct ei_when_clause *w) {
    const struct ei_table_columns columns = x->table->columns;
    const char **values = ei_arena_calloc(x->arena, columns.count, sizeof *values);
    bool *given = ei_arena_calloc(x->arena, columns.count, sizeof *given);
    x->m->actions[x->m->count++] =
        (struct ei_dml_action){w->side, operand(x->arena, w->condition), w->effect, values, given};
    if (w->effect != EI_DML_WRITE)
        return 0;
    if ((!w->by_name || w->values.count > 0) && bind_values(x, w, values, given) != 0)
        return -1;
    for (size_t i = 0; i < columns.count; i++) {
        bool from_source =
            w->by_name && !given[i] && !is_computed(x->m->t, i, w->values.count == 0);
        if (from_source && w->values.count > 0)
            return ei_fail_as(x->e, EI_INVALID, EI_CONDITION_COLUMN,
                              "MERGE: the source has no column %s, which * needs",
                              columns.items[i].name);
        given[i] |= from_source;
        if (from_source)
            values[i] = ei_arena_printf(x->arena, "%s.%s", x->m->source_alias,
                                        ei_quoted_name(x->arena, columns.items[i].name));
        if (values[i] == NULL && w->side == EI_DML_ONLY_SOURCE)
            values[i] = x->defaults.items[i];
        if (values[i] != NULL)
            values[i] = ei_column_checked(x->arena, x->m->table->key, &columns.items[i], values[i]);
    }
    return 0;
}

const char *ei_dml_words(const struct ei_statement *s) {
    return s->kind == EI_STATEMENT_UPDATE   ? "UPDATE"
           : s->kind == EI_STATEMENT_DELETE ? "DELETE"
                                            : "MERGE";
}

int ei_dml_bind(const struct ei_table_write *w, const struct ei_statement *s, struct ei_dml *out) {
    const struct ei_statement_merge *merge = &s->merge;
    struct ei_error *e = w->e;
    struct binding x = {.arena = w->in->arena, .m = out, .table = w->table, .e = e};
    *out = (struct ei_dml){.statement = ei_dml_words(s),
                           .table = w->table,
                           .t = w->t,
                           .old_columns = w->t != NULL ? w->t->base->schema.children.count
                                                       : w->table->columns.count,
                           .has_files = true,
                           .source = merge->source,
                           .source_alias = ei_quoted_name(x.arena, merge->source_alias),
                           .on = operand(x.arena, merge->on)};
    if (merge->clauses.count > EI_WHEN_CLAUSES_MAX)
        return ei_fail(e, EI_LIMIT, "MERGE takes at most %d WHEN clauses", EI_WHEN_CLAUSES_MAX);
    if (ei_column_defaults(w->b, x.table->columns, &x.defaults, e) != 0)
        return -1;
    const struct ei_strings aliases = merge->column_aliases;
    if (aliases.count > x.table->columns.count)
        return ei_fail(e, EI_INVALID, "%s: the alias names %zu columns, but table %s has %zu",
                       out->statement, aliases.count, s->name, x.table->columns.count);
    out->alias = ei_quoted_name(x.arena, merge->alias != NULL ? merge->alias : x.table->name.name);
    out->names = ei_arena_calloc(x.arena, x.table->columns.count, sizeof *out->names);
    for (size_t i = 0; i < x.table->columns.count; i++)
        out->names[i] = ei_quoted_name(x.arena, i < aliases.count ? aliases.items[i]
                                                                  : x.table->columns.items[i].name);
    for (size_t i = 0; i < merge->clauses.count; i++)
        if (bind_clause(&x, &merge->clauses.items[i]) != 0)
            return -1;
    return 0;
}
