/* ALTER TABLE, COMMENT ON and TRUNCATE. A change of columns writes the table anew, as CREATE OR
 * REPLACE does, so all files of a table always have its columns. */
#include "sql/query/prepare/columns.h"

#include "foundation/base/condition.h"
#include "foundation/base/mem.h"
#include "sql/query/prepare/transaction.h"

#include <string.h>

struct change {
    const struct ei_prepare_input *in;
    struct ei_binder *b;
    const struct ei_statement *s;
    const struct ei_table_definition *table;
    struct ei_table_definition *definition; /* as it will be */
    struct ei_prepared *out;
    struct ei_error *e;
};

/* ---- the entry alone ---- */

static int store(const struct change *c) {
    c->out->change.alters = true;
    return ei_definition_check(c->b, c->table->key, c->definition, c->e) == 0
               ? ei_change_alter(c->in, c->definition, c->out, c->e)
               : -1;
}

static int set_comment(const struct change *c) {
    struct ei_table_definition d = *c->table;
    d.comment = c->s->definition.comment;
    d.spark.layout_is_comment = false;
    c->out->change.alters = c->out->change.keeps_columns = true;
    return ei_change_alter(c->in, &d, c->out, c->e);
}

static int redefine(struct change *c) {
    const struct ei_table_definition *old = c->definition;
    struct ei_arena *a = c->in->arena;
    struct ei_options columns = {0};
    c->definition = ei_definition_copy(a, &c->s->definition);
    memcpy(c->definition, old,
           offsetof(struct ei_table_definition, fingerprint)); /* the catalog's part */
    c->definition->last_column_id = old->last_column_id;
    for (size_t i = 0; i < old->columns.count; i++)
        EI_LIST_ADD(a, &columns,
                    ((struct ei_option){old->columns.items[i].name, old->columns.items[i].type}));
    if (ei_table_is_own(old))
        ei_definition_fit(a, c->definition, columns);
    return store(c);
}

/* ---- columns ---- */

/* `star` is the select list, and `rest` what follows the table. */
static int write_anew(const struct change *c, const char *star, const char *rest) {
    struct ei_arena *a = c->in->arena;
    const struct ei_statement s = {.kind = EI_STATEMENT_CREATE_TABLE,
                                   .or_replace = true,
                                   .name = c->table->key,
                                   .definition = *c->definition,
                                   .query =
                                       ei_arena_printf(a, "SELECT %s FROM main.%s%s", star,
                                                       ei_quoted_name(a, c->table->key), rest)};
    return ei_define(c->in, c->b, &s, c->out, c->e);
}

/* `value` counts where the statement has no USING. */
static const char *converted(const struct change *c, const char *value, const char *name) {
    return ei_arena_printf(c->in->arena, "CAST((%s) AS %s) AS %s",
                           c->s->value != NULL ? c->s->value : value, c->s->alter.column.type,
                           ei_quoted_name(c->in->arena, name));
}

static int add_column(const struct change *c) {
    const struct ei_table_column *column = &c->s->alter.column;
    const char *value =
        converted(c, column->default_sql != NULL ? column->default_sql : "NULL", column->name);
    EI_LIST_ADD(c->in->arena, &c->definition->columns, *column);
    return write_anew(c, ei_arena_printf(c->in->arena, "*, %s", value), "");
}

static const char **partition_key(const struct change *c, const struct ei_table_column *column) {
    const struct ei_strings keys = c->definition->partition_by;
    for (size_t i = 0; i < keys.count; i++)
        if (ei_definition_column(c->definition, keys.items[i]) == column)
            return &c->definition->partition_by.items[i];
    return NULL;
}

static int exists_already(const struct change *c, const char *column) {
    return ei_fail_as(c->e, EI_EXISTS, EI_CONDITION_COLUMN_TWICE,
                      "table %s has a column \"%s\" already", c->table->key, column);
}

static int change_column(const struct change *c, struct ei_table_column *column) {
    const struct ei_statement_alter *alter = &c->s->alter;
    struct ei_arena *a = c->in->arena;
    const char *name = ei_quoted_name(a, column->name), **key = partition_key(c, column);
    switch (alter->action) {
    case EI_ALTER_DROP_COLUMN:
        if (key != NULL)
            return ei_fail(c->e, EI_UNSUPPORTED, "the partition column %s of %s cannot be dropped",
                           name, c->table->key);
        return write_anew(c, ei_arena_printf(a, "* EXCLUDE (%s)", name), "");
    case EI_ALTER_RENAME_COLUMN:
        if (ei_definition_column(c->definition, alter->to.name) != NULL)
            return exists_already(c, alter->to.name);
        column->name = alter->to.name;
        if (key != NULL)
            *key = column->name;
        return write_anew(
            c, ei_arena_printf(a, "* RENAME (%s AS %s)", name, ei_quoted_name(a, column->name)),
            "");
    case EI_ALTER_COLUMN_TYPE:
        column->type = column->spark_type = NULL;
        column->spark_default = column->default_sql != NULL ? NULL : column->spark_default;
        return write_anew(c, ei_arena_printf(a, "* REPLACE (%s)", converted(c, name, column->name)),
                          "");
    case EI_ALTER_COLUMN_DEFAULT:
        column->default_sql = alter->column.default_sql;
        column->spark_default = NULL;
        return store(c);
    default:
        EI_ASSERT(alter->action == EI_ALTER_COLUMN_NOT_NULL);
        /* The rewrite checks the rows, and stops writes that were planned without the check. */
        column->not_null = alter->column.not_null;
        return column->not_null ? write_anew(c, "*", "") : store(c);
    }
}

static int change_columns(const struct change *c) {
    const struct ei_statement_alter *alter = &c->s->alter;
    struct ei_table_column *column = ei_definition_column(c->definition, alter->column.name);
    bool adds = alter->action == EI_ALTER_ADD_COLUMN;
    if (!ei_table_is_own(c->definition))
        return ei_fail(c->e, EI_UNSUPPORTED,
                       "the columns of %s cannot be changed, because it is no managed table",
                       c->table->key);
    if (adds == (column == NULL))
        return column == NULL ? add_column(c) : change_column(c, column);
    c->out->has_rows = alter->optional;
    if (alter->optional)
        return 0;
    return adds ? exists_already(c, alter->column.name)
                : ei_fail(c->e, EI_NOT_FOUND, "table %s has no column \"%s\"", c->table->key,
                          alter->column.name);
}

int ei_alter(const struct ei_prepare_input *in, struct ei_binder *b, const struct ei_statement *s,
             struct ei_prepared *out, struct ei_error *e) {
    struct change c = {.in = in, .b = b, .s = s, .out = out, .e = e};
    bool truncates = s->kind == EI_STATEMENT_TRUNCATE;
    c.table = ei_table_to_change(in, s->name, ei_statement_words(s->kind), truncates, e);
    out->has_rows = c.table == NULL && s->if_exists && e->code == EI_NOT_FOUND;
    if (c.table == NULL || ei_may_use(in, c.table, EI_MAY_CHANGE, e) != 0)
        return out->has_rows ? 0 : -1;
    if (!truncates && s->alter.action == EI_ALTER_RENAME)
        return ei_table_rename(in, c.table, s->alter.to, out, e);
    if (ei_format_is_open(c.table->format))
        return ei_table_write_alter(&(struct ei_table_write){in, b, s, out, e}, c.table);
    if (s->alter.action == EI_ALTER_CHANGES)
        return ei_fail(e, EI_UNSUPPORTED,
                       "this change needs a Delta or Iceberg table, and %s is none", c.table->key);
    if (s->alter.action == EI_ALTER_COMMENT)
        return set_comment(&c);
    if ((c.definition = ei_definition_load(in, c.table, e)) == NULL)
        return -1;
    if (truncates)
        return write_anew(&c, "*", " WHERE false");
    return s->alter.action == EI_ALTER_DEFINITION ? redefine(&c) : change_columns(&c);
}
