/* Edits of the user's tree before planning: views become subqueries in FROM, parameters become
 * literals. WITH hides views of the same name, as it hides tables. */
#include "sql/query/internal.h"
#include "sql/plan/tree.h"
#include "foundation/base/mem.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define VIEW_DEPTH_MAX 32
#define LONG_REF_PARTS 4 /* catalogue, schema, table, column */

/* ---- views ---- */

struct scope { /* a name that WITH defines */
    const char *name;
    bool outer; /* outside of the view that is being expanded */
    const struct scope *next;
};

struct expander {
    struct ei_binder *b;
    bool changed;
    struct ei_error *e;
};

static int expand(struct expander *x, struct json_object *node, const struct scope *scope,
                  int depth);

/* The tree of a view's SELECT; a fresh reference to its query node. */
static struct json_object *view_node(struct expander *x, const struct ei_table_definition *view) {
    struct json_object *tree = NULL;
    if (ei_binder_parse(x->b, view->source, &tree, x->e) != 0) {
        (void)ei_wrap(x->e, "view %s", view->key);
        return NULL;
    }
    struct json_object *statement = ei_tree_at(ei_tree_get(tree, "statements"), 0);
    struct json_object *node = json_object_get(ei_tree_get(statement, "node"));
    json_object_put(tree);
    return node;
}

/* Inside of the view, names that the query around it defines mean nothing. */
static const struct scope *outer_scope(const struct scope *scope, struct scope *copies) {
    size_t n = 0;
    for (const struct scope *s = scope; s != NULL; s = s->next, n++)
        copies[n] = (struct scope){s->name, true, s->next == NULL ? NULL : &copies[n + 1]};
    return n == 0 ? NULL : copies;
}

static int expand_view(struct expander *x, struct json_object *node,
                       const struct ei_table_definition *view, const struct scope *scope,
                       int depth) {
    if (view->name.catalog != NULL)
        return ei_fail(x->e, EI_UNSUPPORTED,
                       "the view %s is written in Spark SQL: read it from a Spark session",
                       view->key);
    if (depth >= VIEW_DEPTH_MAX)
        return ei_fail(x->e, EI_INVALID,
                       "view %s: views are nested deeper than %d, or form a cycle", view->key,
                       VIEW_DEPTH_MAX);
    struct json_object *query = view_node(x, view);
    if (query == NULL)
        return -1;
    size_t n = 1;
    for (const struct scope *s = scope; s != NULL; s = s->next)
        n++;
    struct scope *copies = ei_calloc(n, sizeof *copies);
    int rc = expand(x, query, outer_scope(scope, copies), depth + 1);
    free(copies);
    if (rc != 0) {
        json_object_put(query);
        return -1;
    }
    const char *alias = ei_tree_str(node, "alias");
    struct json_object *derived = ei_tree_derived(query, alias[0] == '\0' ? view->key : alias);
    ei_tree_set(derived, "column_name_alias", ei_tree_copy(ei_tree_get(node, "column_name_alias")));
    ei_tree_set(derived, "sample", ei_tree_copy(ei_tree_get(node, "sample")));
    ei_tree_overwrite(node, derived);
    x->changed = true;
    return 0;
}

static int expand_table(struct expander *x, struct json_object *node, const struct scope *scope,
                        int depth) {
    const char *name = ei_tree_str(node, "table_name"), *schema = ei_tree_str(node, "schema_name");
    const struct ei_table_definition *entry;
    if (ei_binder_find(x->b, name, &entry, x->e) != 0)
        return -1;
    bool in_main = strcasecmp(schema, "main") == 0 && entry != NULL;
    if (schema[0] != '\0' && !in_main)
        return 0;
    const struct scope *with = scope;
    while (with != NULL && strcasecmp(with->name, name) != 0)
        with = with->next;
    if (with != NULL && !with->outer && !in_main)
        return 0;
    if (entry != NULL && entry->kind == EI_DEFINITION_VIEW)
        return expand_view(x, node, entry, scope, depth);
    if (with != NULL)
        return ei_fail(x->e, EI_UNSUPPORTED,
                       "WITH %s has the name of a table that %s: give it another name", name,
                       in_main ? "this query reads, too" : "a view in this query reads");
    if (in_main) { /* DuckDB's name for the one schema that there is */
        ei_tree_set_str(node, "schema_name", "");
        ei_tree_set_str(node, "catalog_name", "");
        x->changed = true;
    }
    return 0;
}

static bool find_changing(void *arg, struct json_object *node) {
    bool *found = arg;
    *found = *found || ei_tree_is_subquery(node) || ei_tree_ref_parts(node) >= LONG_REF_PARTS;
    return !*found;
}

/* A column without a name has that of its text: the view's name stays in it. */
static int expand_item(struct expander *x, struct json_object *item, const struct scope *scope,
                       int depth) {
    bool changed = x->changed, may_change = false;
    ei_tree_walk(item, find_changing, &may_change);
    if (!may_change)
        return 0;
    struct json_object *own = ei_tree_copy(item);
    char *name = NULL;
    x->changed = false;
    int rc = expand(x, item, scope, depth);
    if (rc == 0 && x->changed && !ei_tree_is_ref(item) && ei_tree_str(item, "alias")[0] == '\0')
        rc = ei_binder_expression_sql(x->b, own, &name, x->e);
    if (name != NULL)
        ei_tree_set_str(item, "alias", name);
    x->changed |= changed;
    free(name);
    json_object_put(own);
    return rc;
}

static int expand_member(struct expander *x, const char *key, struct json_object *member,
                         const struct scope *scope, int depth) {
    int rc = 0;
    if (strcmp(key, "select_list") != 0)
        return strcmp(key, "cte_map") == 0 ? 0 : expand(x, member, scope, depth);
    for (size_t i = 0; i < ei_tree_len(member) && rc == 0; i++)
        rc = expand_item(x, ei_tree_at(member, i), scope, depth);
    return rc;
}

/* WITH a AS (...), b AS (...): each sees those before it, and itself if it is recursive. */
static int expand_with(struct expander *x, struct json_object *node, struct json_object *list,
                       size_t at, const struct scope *scope, int depth) {
    if (at == ei_tree_len(list)) {
        json_object_object_foreach(node, key, child) {
            if (expand_member(x, key, child, scope, depth) != 0)
                return -1;
        }
        return 0;
    }
    struct json_object *entry = ei_tree_at(list, at);
    struct scope with = {ei_tree_str(entry, "key"), false, scope};
    struct json_object *value = ei_tree_get(entry, "value");
    struct json_object *body = ei_tree_get(ei_tree_get(value, "query"), "node");
    bool recursive = ei_tree_is(body, "type", "RECURSIVE_CTE_NODE");
    if (expand(x, value, recursive ? &with : scope, depth) != 0)
        return -1;
    return expand_with(x, node, list, at + 1, &with, depth);
}

/* memory.main.t.x, where DuckDB alone has its tables */
static void shorten_ref(struct expander *x, struct json_object *ref) {
    if (ei_tree_ref_parts(ref) < LONG_REF_PARTS ||
        strcasecmp(ei_tree_ref_part(ref, 0), "memory") != 0 ||
        strcasecmp(ei_tree_ref_part(ref, 1), "main") != 0)
        return;
    (void)json_object_array_del_idx(ei_tree_get(ref, "column_names"), 0, 2);
    x->changed = true;
}

static int expand(struct expander *x, struct json_object *node, const struct scope *scope,
                  int depth) {
    if (json_object_is_type(node, json_type_array)) {
        for (size_t i = 0; i < json_object_array_length(node); i++)
            if (expand(x, json_object_array_get_idx(node, i), scope, depth) != 0)
                return -1;
        return 0;
    }
    if (!json_object_is_type(node, json_type_object))
        return 0;
    if (ei_tree_is_ref(node))
        shorten_ref(x, node);
    if (ei_tree_is(node, "type", "BASE_TABLE")) {
        x->changed |= ei_relative_home(x->b, node);
        return expand_table(x, node, scope, depth);
    }
    if ((ei_tree_is(node, "type", "TABLE_FUNCTION") || ei_tree_is(node, "type", "SHOW_REF")) &&
        (ei_named_expand(x->b, node, &x->changed, x->e) != 0 ||
         ei_relative_expand(x->b, node, &x->changed, x->e) != 0))
        return -1;
    struct json_object *list = ei_tree_get(ei_tree_get(node, "cte_map"), "map");
    return expand_with(x, node, list, 0, scope, depth);
}

int ei_views_expand(struct ei_binder *b, struct json_object *tree, bool *changed,
                    struct ei_error *e) {
    struct expander x = {b, false, e};
    int rc = expand(&x, ei_tree_get(tree, "statements"), NULL, 0);
    *changed |= x.changed;
    return rc;
}

/* ---- parameters ---- */

struct binding {
    struct ei_binder *b;
    const struct ei_values *values;
    bool changed;
    struct ei_error *e;
};

/* By its name, or $1 as the first of those without one. */
static const struct ei_parameter *find_value(const struct binding *x, const char *name) {
    char *end;
    unsigned long place = strtoul(name, &end, 10);
    for (size_t i = 0; i < x->values->count; i++) {
        const struct ei_parameter *v = &x->values->items[i];
        if (v->name != NULL ? strcasecmp(v->name, name) == 0 : *end == '\0' && place == i + 1)
            return v;
    }
    return NULL;
}

static int literal_sql(const char *name, const struct ei_parameter *v, struct ei_buf *sql,
                       struct ei_error *e) {
    if (v->kind == EI_PARAMETER_OTHER)
        return ei_fail(e, EI_UNSUPPORTED,
                       "parameter $%s must be a string, a number, true, false or null", name);
    if (v->kind == EI_PARAMETER_TEXT && strlen(v->text) != v->length)
        return ei_fail(e, EI_INVALID, "parameter $%s contains a NUL character", name);
    ei_buf_puts(sql, v->type != NULL ? "SELECT CAST(" : "SELECT ");
    if (v->kind == EI_PARAMETER_TEXT)
        ei_buf_sql_string(sql, v->text);
    else
        ei_buf_puts(sql, v->kind == EI_PARAMETER_NULL ? "NULL" : v->text);
    if (v->type != NULL)
        ei_buf_printf(sql, " AS %s)", v->type);
    return 0;
}

/* The value becomes a constant of the tree: it is never read as SQL of the user's. */
static int put_value(struct binding *x, struct json_object *node) {
    char *name = ei_strdup(ei_tree_str(node, "identifier"));
    const struct ei_parameter *value = find_value(x, name);
    struct json_object *tree = NULL;
    struct ei_buf sql = {0};
    int rc = value != NULL
                 ? literal_sql(name, value, &sql, x->e)
                 : ei_fail(x->e, EI_INVALID,
                           "the query has the parameter $%s, but no value for it was given", name);
    if (rc == 0)
        rc = ei_binder_parse(x->b, sql.data, &tree, x->e);
    if (rc == 0) {
        struct json_object *statement = ei_tree_at(ei_tree_get(tree, "statements"), 0);
        struct json_object *list = ei_tree_get(ei_tree_get(statement, "node"), "select_list");
        ei_tree_replace(node, ei_tree_copy(ei_tree_at(list, 0)));
        x->changed = true;
    }
    json_object_put(tree);
    ei_buf_release(&sql);
    free(name);
    return rc;
}

static int bind_all(struct binding *x, struct json_object *node) {
    if (json_object_is_type(node, json_type_array)) {
        for (size_t i = 0; i < json_object_array_length(node); i++)
            if (bind_all(x, json_object_array_get_idx(node, i)) != 0)
                return -1;
        return 0;
    }
    if (!json_object_is_type(node, json_type_object))
        return 0;
    if (ei_tree_is(node, "class", "PARAMETER"))
        return put_value(x, node);
    json_object_object_foreach(node, key, child) {
        (void)key;
        if (bind_all(x, child) != 0)
            return -1;
    }
    return 0;
}

int ei_parameters_apply(struct ei_binder *b, struct json_object *tree,
                        const struct ei_values *values, bool *changed, struct ei_error *e) {
    struct binding x = {b, values, false, e};
    struct json_object *statement = ei_tree_at(ei_tree_get(tree, "statements"), 0);
    int rc = bind_all(&x, statement);
    if (x.changed)
        ei_tree_set(statement, "named_param_map", json_object_new_array());
    *changed |= x.changed;
    return rc;
}
