/* A user's tree becomes text again, and means the same: DuckDB's printer changes the types of some
 * constants and the order of some joins, and its optimizer gets one condition wrong. */
#include "plan/tree.h"

#include "base/error.h"

#include <stdlib.h>
#include <string.h>

/* The DOUBLE 1e3 is printed as 1000.0, which is a DECIMAL, and the DECIMAL 5. as 5, an INTEGER. */
static bool changes_type(struct json_object *node) {
    struct json_object *constant = ei_tree_get(node, "value");
    struct json_object *type = ei_tree_get(constant, "type"),
                       *value = ei_tree_get(constant, "value");
    if (!ei_tree_is(node, "class", "CONSTANT"))
        return false;
    if (ei_tree_is(type, "id", "DOUBLE"))
        return value != NULL;
    struct json_object *scale = ei_tree_get(ei_tree_get(type, "type_info"), "scale");
    return ei_tree_is(type, "id", "DECIMAL") && json_object_is_type(value, json_type_int) &&
           scale != NULL && json_object_get_int(scale) == 0;
}

static void keep_type(struct json_object *node) {
    struct json_object *text = ei_tree_copy(node), *value = ei_tree_get(text, "value");
    struct json_object *type = json_object_get(ei_tree_get(value, "type"));
    struct json_object *text_type = json_object_new_object();
    ei_tree_set_str(text_type, "id", "VARCHAR");
    ei_tree_set(text_type, "type_info", NULL);
    ei_tree_set_str(value, "value", json_object_get_string(ei_tree_get(value, "value")));
    ei_tree_set(value, "type", text_type);
    ei_tree_set_str(text, "alias", "");
    ei_tree_replace(node, ei_tree_cast(text, type));
}

/* x BETWEEN (a COLLATE c) AND b is printed without its brackets, and is no SQL then. */
static bool loses_brackets(struct json_object *node) {
    return ei_tree_is(node, "class", "BETWEEN") &&
           ei_tree_is(ei_tree_get(node, "lower"), "class", "COLLATE");
}

/* COALESCE of one value stands for the brackets: the collation still holds for both bounds. */
static void keep_between(struct json_object *node) {
    struct json_object *lower = json_object_new_object(), *children = json_object_new_array();
    json_object_array_add(children, ei_tree_copy(ei_tree_get(node, "lower")));
    ei_tree_set_str(lower, "class", "OPERATOR");
    ei_tree_set_str(lower, "type", "OPERATOR_COALESCE");
    ei_tree_set(lower, "children", children);
    ei_tree_set(node, "lower", lower);
}

static bool find_ref(void *arg, struct json_object *node) {
    bool *found = arg;
    *found = *found || ei_tree_is_ref(node);
    return !*found;
}

static bool has_ref(struct json_object *node) {
    bool found = false;
    ei_tree_walk(node, find_ref, &found);
    return found;
}

/* For x > 0 OR x IS DISTINCT FROM 4, DuckDB 1.5.6 skips row groups in which all x are NULL, though
 * each of their rows fits. For x > 0 OR (x IS DISTINCT FROM 4) IS TRUE it does not. */
static bool skips_nulls(struct json_object *node) {
    return ei_tree_is(node, "type", "COMPARE_DISTINCT_FROM") &&
           has_ref(ei_tree_get(node, "left")) != has_ref(ei_tree_get(node, "right"));
}

static void keep_nulls(struct json_object *node) {
    struct json_object *boolean = json_object_new_object(), *compared = ei_tree_copy(node);
    ei_tree_set_str(boolean, "id", "BOOLEAN");
    ei_tree_set(boolean, "type_info", NULL);
    ei_tree_set_str(compared, "alias", "");
    struct json_object *is = ei_tree_equal(compared, ei_tree_cast(ei_tree_int(1), boolean));
    ei_tree_set_str(is, "type", "COMPARE_NOT_DISTINCT_FROM");
    ei_tree_replace(node, is);
}

static bool settle(void *arg, struct json_object *node) {
    if (ei_tree_is(node, "type", "LIMIT_PERCENT_MODIFIER"))
        return false;
    if (loses_brackets(node))
        keep_between(node);
    if (changes_type(node)) {
        keep_type(node);
        return false;
    }
    if (!skips_nulls(node))
        return true;
    ei_tree_walk(ei_tree_get(node, "left"), settle, arg);
    ei_tree_walk(ei_tree_get(node, "right"), settle, arg);
    keep_nulls(node);
    return false;
}

static bool find_change(void *arg, struct json_object *node) {
    bool *found = arg;
    if (ei_tree_is(node, "type", "LIMIT_PERCENT_MODIFIER"))
        return false;
    *found = *found || loses_brackets(node) || changes_type(node) || skips_nulls(node);
    return !*found;
}

struct naming {
    ei_tree_to_sql to_sql;
    void *ctx;
    struct ei_error *e;
    int rc;
};

/* A column without a name has that of its text, which is about to change: it gets the old one. */
static int keep_name(struct naming *n, struct json_object *item) {
    static const char SELECT[] = "SELECT ";
    bool changes = false;
    ei_tree_walk(item, find_change, &changes);
    /* 1e1000 is printed only after the change */
    if (!changes || strstr(json_object_to_json_string(item), "Infinity }") != NULL)
        return 0;
    char *text = NULL;
    struct json_object *document = ei_tree_select(item);
    int rc = n->to_sql(n->ctx, document, &text, n->e);
    if (rc == 0)
        ei_tree_set_str(item, "alias",
                        text + (strncmp(text, SELECT, strlen(SELECT)) == 0 ? strlen(SELECT) : 0));
    free(text);
    json_object_put(document);
    return rc;
}

static bool keep_names(void *arg, struct json_object *node) {
    struct naming *n = arg;
    struct json_object *list = ei_tree_get(node, "select_list");
    for (size_t i = 0; i < ei_tree_len(list) && n->rc == 0; i++)
        if (ei_tree_str(ei_tree_at(list, i), "alias")[0] == '\0' &&
            !ei_tree_is(ei_tree_at(list, i), "class", "STAR"))
            n->rc = keep_name(n, ei_tree_at(list, i));
    return n->rc == 0;
}

/* CROSS JOIN is printed as a comma, which binds less than JOIN: those inside other joins become
 * JOIN ON 1 = 1. */
static bool keep_join(void *arg, struct json_object *node) {
    (void)arg;
    if (!ei_tree_is(node, "type", "JOIN") || ei_tree_is(node, "ref_type", "CROSS"))
        return true;
    struct json_object *sides[2] = {ei_tree_get(node, "left"), ei_tree_get(node, "right")};
    for (size_t i = 0; i < 2; i++)
        if (ei_tree_is(sides[i], "type", "JOIN") && ei_tree_is(sides[i], "ref_type", "CROSS")) {
            ei_tree_set_str(sides[i], "ref_type", "REGULAR");
            ei_tree_set(sides[i], "condition", ei_tree_equal(ei_tree_int(1), ei_tree_int(1)));
        }
    return true;
}

int ei_tree_settle(struct json_object *tree, ei_tree_to_sql to_sql, void *ctx, struct ei_error *e) {
    struct naming n = {to_sql, ctx, e, 0};
    ei_tree_walk(tree, keep_names, &n);
    if (n.rc != 0)
        return -1;
    ei_tree_walk(tree, settle, NULL);
    ei_tree_walk(tree, keep_join, NULL);
    return 0;
}
