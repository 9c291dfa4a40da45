/* DEFAULT and NOT NULL, for the statements of every client. */
#include "sql/query/prepare/columns.h"

#include "foundation/base/condition.h"
#include "sql/plan/tree.h"
#include "sql/duck/errors.h"

#include <stdlib.h>

/* ---- values ---- */

static const char *failing(struct ei_arena *a, struct ei_error *why) {
    return ei_arena_printf(a, "error(%s)", ei_quoted_string(a, ei_error_tag(why)));
}

const char *ei_column_checked(struct ei_arena *a, const char *table,
                              const struct ei_table_column *column, const char *value) {
    struct ei_error why;
    if (!column->not_null)
        return value;
    (void)ei_fail_as(&why, EI_INVALID, EI_CONDITION_NOT_NULL,
                     "NULL cannot be stored in the NOT NULL column %s of table %s", column->name,
                     table);
    return ei_arena_printf(a, "coalesce(CAST(%s AS %s), %s)", value, column->type,
                           failing(a, &why));
}

static const char *default_of(struct ei_arena *a, const struct ei_table_column *column) {
    struct ei_error why;
    if (column->default_sql != NULL)
        return ei_arena_printf(a, "CAST((%s) AS %s)", column->default_sql, column->type);
    if (column->spark_default == NULL)
        return "NULL";
    (void)ei_fail_as(&why, EI_UNSUPPORTED, EI_CONDITION_UNSUPPORTED,
                     "only Spark can compute the default of column %s, %.200s: give the column a "
                     "value, or change the default with ALTER TABLE ... SET DEFAULT",
                     column->name, column->spark_default);
    return failing(a, &why);
}

/* Each task would read its own clock, so now() becomes a literal here. */
static int fix_moment(struct ei_binder *b, const char *select, struct ei_table_columns columns,
                      struct ei_strings *defaults, struct ei_error *e) {
    struct json_object *tree = NULL;
    int rc = ei_binder_parse(b, select, &tree, e);
    if (rc == 0 && ei_literals_any(b, tree)) {
        struct json_object *statement = ei_tree_at(ei_tree_get(tree, "statements"), 0);
        struct json_object *list = ei_tree_get(ei_tree_get(statement, "node"), "select_list");
        struct json_object *before = ei_tree_copy(list);
        rc = ei_literals_fix(b, tree, e);
        for (size_t i = 0, item = 0; rc == 0 && i < columns.count; i++) {
            char *sql = NULL;
            if (columns.items[i].default_sql == NULL)
                continue;
            if (!json_object_equal(ei_tree_at(before, item), ei_tree_at(list, item)) &&
                (rc = ei_binder_expression_sql(b, ei_tree_at(list, item), &sql, e)) == 0)
                defaults->items[i] = ei_arena_adopt(ei_binder_input(b)->arena, sql);
            item++;
        }
        json_object_put(before);
    }
    json_object_put(tree);
    return rc;
}

int ei_column_defaults(struct ei_binder *b, struct ei_table_columns columns, struct ei_strings *out,
                       struct ei_error *e) {
    struct ei_arena *a = ei_binder_input(b)->arena;
    struct ei_buf select = {0};
    *out = (struct ei_strings){0};
    for (size_t i = 0; i < columns.count; i++) {
        EI_LIST_ADD(a, out, default_of(a, &columns.items[i]));
        if (columns.items[i].default_sql != NULL)
            ei_buf_printf(&select, "%s%s", select.len == 0 ? "SELECT " : ", ", out->items[i]);
    }
    int rc = select.len > 0 ? fix_moment(b, select.data, columns, out, e) : 0;
    ei_buf_release(&select);
    return rc;
}

/* ---- definitions ---- */

void ei_definition_fit_schema(struct ei_arena *a, struct ei_table_definition *d,
                              const struct ei_plan_schema *schema) {
    struct ei_options columns = {0};
    for (size_t i = 0; i < schema->count; i++)
        EI_LIST_ADD(a, &columns,
                    ((struct ei_option){schema->columns[i].name, schema->columns[i].type}));
    ei_definition_fit(a, d, columns);
}

static bool find_outside(void *found, struct json_object *node) {
    *(bool *)found |= ei_tree_is_subquery(node) || ei_tree_is(node, "class", "PARAMETER");
    return !*(bool *)found;
}

static bool find_call(void *found, struct json_object *node) {
    *(bool *)found |= ei_tree_is(node, "class", "FUNCTION");
    return !*(bool *)found;
}

/* A default runs with the privileges of whoever inserts, so it may not read anything. In WHERE,
 * DuckDB refuses columns, aggregates, windows and unnest. */
static int check_default(struct ei_binder *b, const struct ei_table_column *column,
                         struct ei_error *e) {
    struct ei_arena *a = ei_binder_input(b)->arena;
    const char *sql = ei_arena_printf(a, "SELECT 1 WHERE %s IS NULL", default_of(a, column));
    struct ei_plan_schema schema = {0};
    struct json_object *tree = NULL;
    bool reads = false, calls = false;
    int rc = ei_binder_parse(b, sql, &tree, e);
    if (rc == 0) {
        ei_tree_walk(tree, find_outside, &reads);
        rc = reads ? ei_fail(e, EI_INVALID, "it cannot contain a subquery or a parameter")
                   : ei_binder_describe(b, sql, &schema, e);
    }
    if (rc == 0)
        ei_tree_walk(tree, find_call, &calls);
    if (rc == 0 &&
        !calls) /* a literal must fit the type; the gateway runs no function for a user */
        rc = ei_duck_run(ei_binder_connection(b),
                         ei_arena_printf(a, "SELECT %s", default_of(a, column)), e);
    ei_plan_schema_release(&schema);
    json_object_put(tree);
    return rc == 0 ? 0 : ei_wrap(e, "the DEFAULT of column %s", column->name);
}

int ei_definition_check(struct ei_binder *b, const char *name, struct ei_table_definition *d,
                        struct ei_error *e) {
    bool declares = d->spark.declared;
    for (size_t i = 0; i < d->columns.count; i++) {
        struct ei_table_column *column = &d->columns.items[i];
        declares |= column->not_null || column->default_sql != NULL || column->comment != NULL;
        if (column->default_sql != NULL && column->type != NULL && check_default(b, column, e) != 0)
            return -1;
    }
    if (declares && !ei_binder_input(b)->host->stores_definitions)
        return ei_fail(e, EI_UNSUPPORTED,
                       "the leading master runs an older version, which cannot store the "
                       "definition of %s: restart the masters with this version first",
                       name);
    ei_definition_number(d);
    return 0;
}
