/* Brings a fresh parse tree into the one form that the planner reads. DuckDB writes some things in
 * two ways (a name in parts and as a path) and others in wrappers (arguments); it reads the plainer
 * forms back with the same meaning. */
#include "sql/plan/internal.h"

#include "foundation/base/error.h"
#include "foundation/base/mem.h"
#include "foundation/base/buf.h"

#include <string.h>

enum { NAME_PARTS_MAX = 3 }; /* catalog, schema and name have members of their own */

/* {name, expression} becomes the expression, with the name as its alias. */
static void unwrap_arguments(struct json_object *call, struct json_object *arguments) {
    size_t n = ei_tree_len(arguments);
    struct json_object *children = json_object_new_array_ext((int)EI_MAX(n, 1u));
    for (size_t i = 0; i < n; i++) {
        struct json_object *argument = ei_tree_at(arguments, i);
        struct json_object *child = json_object_get(ei_tree_get(argument, "expression"));
        ei_tree_set(child, "alias", json_object_get(ei_tree_get(argument, "name")));
        json_object_array_add(children, child);
    }
    json_object_object_del(call, "arguments");
    ei_tree_set(call, "children", children);
}

static struct json_object *join_branches(struct json_object *setop, struct json_object *branches,
                                         size_t begin, size_t end);

/* Only UNION has more than two branches. A balanced tree keeps thousands of them shallow. */
static void set_sides(struct json_object *node, struct json_object *setop,
                      struct json_object *branches, size_t begin, size_t end) {
    size_t middle = begin + (end - begin + 1) / 2;
    ei_tree_set(node, "left", join_branches(setop, branches, begin, middle));
    ei_tree_set(node, "right", join_branches(setop, branches, middle, end));
}

static struct json_object *join_branches(struct json_object *setop, struct json_object *branches,
                                         size_t begin, size_t end) {
    if (end - begin == 1)
        return json_object_get(ei_tree_at(branches, begin));
    struct json_object *node = json_object_new_object(), *ctes = json_object_new_object();
    ei_tree_set(ctes, "map", json_object_new_array());
    ei_tree_set_str(node, "type", "SET_OPERATION_NODE");
    ei_tree_set(node, "modifiers", json_object_new_array());
    ei_tree_set(node, "cte_map", ctes);
    ei_tree_set_str(node, "setop_type", ei_tree_str(setop, "setop_type"));
    ei_tree_set(node, "setop_all", json_object_new_boolean(ei_tree_flag(setop, "setop_all")));
    ei_tree_set(node, EI_PLAN_PART, json_object_new_boolean(true));
    set_sides(node, setop, branches, begin, end);
    return node;
}

/* A CTE gets a statement around its query, as subqueries have. */
static void wrap_query(struct json_object *cte, struct json_object *query_node) {
    struct json_object *statement = json_object_new_object();
    ei_tree_set(statement, "node", json_object_get(query_node));
    ei_tree_set(statement, "named_param_map", json_object_new_array());
    json_object_object_del(cte, "query_node");
    ei_tree_set(cte, "query", statement);
}

/* Without is_implicit a join is printed without brackets, as the planner's own are. */
static void trim_join(struct json_object *join) {
    static const char *const NEAREST[] = {"ranking_expression", "nearest_count",
                                          "nearest_order_type", "nearest_approx"};
    json_object_object_del(join, "is_implicit");
    for (size_t i = 0; !ei_tree_is(join, "ref_type", "NEAREST") && i < EI_ARRAY_LEN(NEAREST); i++)
        json_object_object_del(join, NEAREST[i]);
}

struct normalizing {
    struct ei_error *e;
    int rc;
};

/* The schema of catalog.a.b.table is "a.b". */
static void join_namespace(struct json_object *node, struct json_object *path) {
    struct ei_buf schema = {0};
    for (size_t i = 1; i + 1 < ei_tree_len(path); i++)
        ei_buf_printf(&schema, "%s%s", i > 1 ? "." : "",
                      json_object_get_string(ei_tree_at(path, i)));
    ei_tree_set_str(node, "catalog_name", json_object_get_string(ei_tree_at(path, 0)));
    ei_tree_set_str(node, "schema_name", schema.data);
    ei_buf_release(&schema);
}

static bool normalize(void *arg, struct json_object *node) {
    struct normalizing *n = arg;
    const char *type = ei_tree_str(node, "type"), *writes = strstr(type, "_QUERY_NODE");
    struct json_object *member = ei_tree_get(ei_tree_get(node, "qualified_name"), "path");
    if (writes != NULL)
        n->rc = ei_fail(n->e, EI_UNSUPPORTED,
                        "%.*s cannot be part of a query: run it as a statement of its own",
                        (int)(writes - type), type);
    if (ei_tree_len(member) > NAME_PARTS_MAX && strcmp(type, "BASE_TABLE") == 0)
        join_namespace(node, member);
    else if (ei_tree_len(member) > NAME_PARTS_MAX)
        n->rc = ei_fail(n->e, EI_UNSUPPORTED,
                        "the name that ends with %s has more than three parts: nested schemas are "
                        "not supported",
                        json_object_get_string(ei_tree_at(member, ei_tree_len(member) - 1)));
    if (n->rc != 0)
        return false;
    if (member != NULL)
        json_object_object_del(node, "qualified_name");
    if (ei_tree_get(node, "query_location_length") != NULL)
        json_object_object_del(node, "query_location_length");
    if ((member = ei_tree_get(node, "type_expr")) != NULL) /* which walks leave out */
        ei_tree_walk(member, normalize, n);
    if ((member = ei_tree_get(node, "arguments")) != NULL)
        unwrap_arguments(node, member);
    if ((member = ei_tree_get(node, "query_node")) != NULL)
        wrap_query(node, member);
    if (strcmp(type, "SET_OPERATION_NODE") == 0 &&
        (member = ei_tree_get(node, "children")) != NULL) {
        set_sides(node, node, member, 0, ei_tree_len(member));
        json_object_object_del(node, "children");
    }
    if (strcmp(type, "JOIN") == 0)
        trim_join(node);
    return true;
}

int ei_tree_normalize(struct json_object *document, struct ei_error *e) {
    struct normalizing n = {e, 0};
    ei_tree_walk(document, normalize, &n);
    return n.rc;
}
