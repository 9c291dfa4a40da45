/* What names a table without being one: query_table('t'), query('SELECT ...'), the macros of DuckDB
 * that take a table's name, and FROM (SHOW TABLES). All become subqueries, for only the gateway
 * knows the catalogue. */
#include "sql/query/engine.h"
#include "sql/plan/tree.h"
#include "foundation/base/mem.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

static struct json_object *unnamed_argument(struct json_object *arguments, size_t i) {
    struct json_object *argument = ei_tree_at(arguments, i);
    bool named =
        ei_tree_str(argument, "alias")[0] != '\0' || ei_tree_is(argument, "type", "COMPARE_EQUAL");
    return named ? NULL : argument;
}

/* A text or a name, as DuckDB takes either; "" for anything else. */
static const char *text_of(struct json_object *e) {
    while (ei_tree_is(e, "class", "CAST"))
        e = ei_tree_get(e, "child");
    if (ei_tree_is_ref(e))
        return ei_tree_ref_part(e, ei_tree_ref_parts(e) - 1);
    return ei_tree_str(ei_tree_get(e, "literal"), "text");
}

static bool is_open(void *found, struct json_object *node) {
    if (ei_tree_is(node, "class", "PARAMETER") || ei_tree_is(node, "class", "SUBQUERY") ||
        ei_tree_is(node, "class", "COLUMN_REF"))
        *(bool *)found = true;
    return true;
}

char *ei_named_text(struct ei_binder *b, struct json_object *e) {
    bool open = e == NULL;
    char *sql = NULL, *text = NULL;
    struct ei_error ignored;
    if (text_of(e)[0] != '\0')
        return ei_strdup(text_of(e));
    ei_tree_walk(e, is_open, &open);
    if (!open && ei_binder_expression_sql(b, e, &sql, &ignored) == 0) {
        char *ask = ei_asprintf("SELECT CAST((%s) AS VARCHAR)", sql);
        if (ei_host_text(ei_binder_connection(b), ask, &text, &ignored) != 0)
            text = NULL;
        free(ask);
    }
    free(sql);
    return text;
}

/* query_table(t), query_table(['t', 'u'], by_name) */
static char *tables_sql(struct ei_binder *b, struct json_object *arguments) {
    struct json_object *first = unnamed_argument(arguments, 0);
    bool list = ei_tree_is(first, "function_name", "list_value");
    struct json_object *names = ei_tree_get(first, "children");
    const char *by_name = text_of(ei_tree_at(arguments, 1));
    struct ei_buf sql = {0};
    for (size_t i = 0; i < (list ? ei_tree_len(names) : 1); i++) {
        char *text = ei_named_text(b, list ? ei_tree_at(names, i) : first);
        const char *name = text;
        if (text == NULL || text[0] == '\0') {
            free(text);
            ei_buf_release(&sql);
            return NULL;
        }
        if (i > 0)
            ei_buf_puts(&sql, by_name[0] == 't' ? " UNION ALL BY NAME " : " UNION ALL ");
        name += strncasecmp(name, "main.", 5) == 0 ? 5 : 0;
        ei_buf_puts(&sql, "SELECT * FROM ");
        ei_buf_sql_ident(&sql, name);
        free(text);
    }
    return ei_buf_steal(&sql);
}

/* ---- macros ---- */

struct parameter {
    const char *name, *otherwise; /* as SQL */
};
static const struct parameter HISTOGRAM[] = {
    {"source", NULL}, {"col_name", NULL}, {"bin_count", "10"}, {"technique", "'auto'"}};
static const struct {
    const char *name;
    const struct parameter *parameters;
    size_t count;
} MACROS[] = {
    {"histogram", HISTOGRAM, EI_ARRAY_LEN(HISTOGRAM)},
    {"histogram_values", HISTOGRAM, EI_ARRAY_LEN(HISTOGRAM)},
};

struct binding {
    const struct parameter *parameters;
    struct json_object *values; /* for each parameter */
};

/* By place, or by name := x, which is an alias, or name = x. */
static struct json_object *argument_of(struct json_object *arguments, const char *name, size_t i) {
    for (size_t k = 0; k < ei_tree_len(arguments); k++) {
        struct json_object *a = ei_tree_at(arguments, k);
        if (strcasecmp(ei_tree_str(a, "alias"), name) == 0)
            return a;
        const char *left = ei_tree_ref_part(ei_tree_get(a, "left"), 0);
        if (ei_tree_is(a, "type", "COMPARE_EQUAL") && left != NULL && strcasecmp(left, name) == 0)
            return ei_tree_get(a, "right");
    }
    return unnamed_argument(arguments, i);
}

static bool put_arguments(void *arg, struct json_object *node) {
    const struct binding *b = arg;
    if (!ei_tree_is_ref(node) || ei_tree_ref_parts(node) != 1)
        return true;
    for (size_t i = 0; i < ei_tree_len(b->values); i++)
        if (strcasecmp(ei_tree_ref_part(node, 0), b->parameters[i].name) == 0) {
            ei_tree_replace(node, ei_tree_copy(ei_tree_at(b->values, i)));
            return false;
        }
    return true;
}

static struct json_object *query_node(struct json_object *tree) {
    return ei_tree_get(ei_tree_at(ei_tree_get(tree, "statements"), 0), "node");
}

/* What stands in the macro's definition, with the arguments in it; a fresh tree. */
static int macro_tree(struct ei_binder *b, size_t macro, struct json_object *arguments,
                      struct json_object **tree, struct ei_error *e) {
    struct binding x = {MACROS[macro].parameters, json_object_new_array()};
    int rc = 0;
    for (size_t i = 0; i < MACROS[macro].count && rc == 0; i++) {
        struct json_object *value = argument_of(arguments, x.parameters[i].name, i), *other = NULL;
        char *sql = ei_asprintf("SELECT %s", x.parameters[i].otherwise);
        if (value == NULL && x.parameters[i].otherwise != NULL)
            rc = ei_binder_parse(b, sql, &other, e);
        else if (value == NULL)
            rc = ei_fail(e, EI_INVALID, "%s() needs a table and a column: FROM %s(t, x)",
                         MACROS[macro].name, MACROS[macro].name);
        if (other != NULL)
            value = ei_tree_at(ei_tree_get(query_node(other), "select_list"), 0);
        json_object_array_add(x.values, ei_tree_copy(value));
        json_object_put(other);
        free(sql);
    }
    char *ask = ei_asprintf("SELECT macro_definition FROM duckdb_functions() WHERE function_type = "
                            "'table_macro' AND function_name = '%s'",
                            MACROS[macro].name);
    char *definition = NULL;
    if (rc == 0)
        rc = ei_host_text(ei_binder_connection(b), ask, &definition, e);
    if (rc == 0)
        rc = ei_binder_parse(b, definition, tree, e);
    if (rc == 0)
        ei_tree_walk(query_node(*tree), put_arguments, &x);
    free(definition);
    free(ask);
    json_object_put(x.values);
    return rc;
}

/* ---- SHOW TABLES ---- */

static char *catalogue_sql(const struct ei_prepare_input *in) {
    struct ei_local_rows rows = {0};
    struct ei_buf sql = {0};
    ei_catalog_rows(in, NULL, &rows);
    size_t width = rows.schema.count;
    for (size_t column = 0; column < width; column++) { /* one constant each, however many rows */
        struct json_object *cells = json_object_new_array();
        for (size_t i = column; i < rows.count; i += width)
            (void)json_object_array_add(cells, json_object_new_string(rows.cells[i]));
        ei_buf_puts(&sql, column == 0 ? "SELECT unnest(from_json(" : ", unnest(from_json(");
        ei_buf_sql_string(&sql,
                          json_object_to_json_string_ext(
                              cells, JSON_C_TO_STRING_PLAIN | JSON_C_TO_STRING_NOSLASHESCAPE));
        ei_buf_printf(&sql, ", '[\"%s\"]')) AS ", rows.schema.columns[column].type);
        ei_buf_sql_ident(&sql, rows.schema.columns[column].name);
        json_object_put(cells);
    }
    ei_local_rows_release(&rows);
    return ei_buf_steal(&sql);
}

/* ---- */

/* A tree as JSON. */
static char *deserialized(struct ei_binder *b, struct json_object *argument) {
    char *json = ei_named_text(b, argument), *text = NULL;
    struct ei_buf ask = {0};
    struct ei_error ignored;
    ei_buf_puts(&ask, "SELECT json_deserialize_sql(CAST(");
    ei_buf_sql_string(&ask, json != NULL ? json : "");
    ei_buf_puts(&ask, " AS JSON))");
    if (json == NULL || ei_host_text(ei_binder_connection(b), ask.data, &text, &ignored) != 0)
        text = NULL;
    ei_buf_release(&ask);
    free(json);
    return text;
}

static char *sql_of(struct ei_binder *b, struct json_object *node) {
    static const char *const SHOWN[] = {"\"tables\"", "__show_tables_expanded"};
    struct json_object *function = ei_tree_get(node, "function");
    struct json_object *arguments = ei_tree_get(function, "children");
    for (size_t i = 0; ei_tree_is(node, "type", "SHOW_REF") && i < EI_ARRAY_LEN(SHOWN); i++)
        if (ei_tree_is(node, "table_name", SHOWN[i]))
            return catalogue_sql(ei_binder_input(b));
    const char *name = ei_tree_str(function, "function_name");
    if (strcasecmp(name, "query_table") == 0)
        return tables_sql(b, arguments);
    struct json_object *text = ei_tree_at(arguments, 0);
    if (strcasecmp(name, "json_execute_serialized_sql") == 0 &&
        ei_tree_is(text, "function_name", "json_serialize_sql"))
        text = ei_tree_at(ei_tree_get(text, "children"), 0);
    else if (strcasecmp(name, "json_execute_serialized_sql") == 0)
        return deserialized(b, text);
    else if (strcasecmp(name, "query") != 0)
        return NULL;
    return ei_named_text(b, text);
}

int ei_named_expand(struct ei_binder *b, struct json_object *node, bool *changed,
                    struct ei_error *e) {
    struct json_object *tree = NULL, *function = ei_tree_get(node, "function");
    char *sql = sql_of(b, node);
    int rc = sql == NULL ? 0 : ei_binder_parse(b, sql, &tree, e);
    free(sql);
    for (size_t i = 0; i < EI_ARRAY_LEN(MACROS) && function != NULL && rc == 0 && tree == NULL; i++)
        if (strcasecmp(ei_tree_str(function, "function_name"), MACROS[i].name) == 0)
            rc = macro_tree(b, i, ei_tree_get(function, "children"), &tree, e);
    if (rc == 0 && tree != NULL) {
        struct json_object *derived =
            ei_tree_derived(json_object_get(query_node(tree)), ei_tree_str(node, "alias"));
        struct json_object *aliases = ei_tree_get(node, "column_name_alias");
        if (aliases != NULL)
            ei_tree_set(derived, "column_name_alias", ei_tree_copy(aliases));
        ei_tree_overwrite(node, derived);
        *changed = true;
    }
    json_object_put(tree);
    return rc;
}
