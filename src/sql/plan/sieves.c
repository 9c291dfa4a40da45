/* Keys of a stage as a filter on the scan of a later one. Where a stage's text lets a row of its
 * split table count only if it has a partner in an exchange that every task reads, the task may
 * leave out the others while it scans (duck/functions/sieve.h). Found in the finished text, whoever
 * wrote it.
 */
#include "sql/plan/internal.h"

#include <string.h>
#include <strings.h>

struct origin {
    const struct ei_plan_input *input; /* NULL: not known */
    size_t column;
};

struct search {
    struct ei_plan_ctx *ctx;
    Eider__V1__StageSpec *spec;
    size_t scans; /* of the split table */
};

/* The items that a condition sees: a FROM, or the two sides of a join. */
struct sides {
    struct json_object *left, *right;
};

static bool is_plain_join(struct json_object *node) {
    return ei_tree_is(node, "type", "JOIN") && ei_tree_get(node, "sample") == NULL &&
           (ei_tree_is(node, "ref_type", "REGULAR") || ei_tree_is(node, "ref_type", "CROSS"));
}

/* Among the items whose rows come out of the joins as they are, or not at all. */
static struct json_object *item_named(struct json_object *from, const char *name) {
    if (!ei_tree_is(from, "type", "JOIN")) {
        const char *alias = ei_tree_str(from, "alias");
        return strcasecmp(alias[0] != '\0' ? alias : ei_tree_str(from, "table_name"), name) == 0
                   ? from
                   : NULL;
    }
    bool inner = ei_tree_is(from, "join_type", "INNER");
    if (!is_plain_join(from) ||
        !(inner || ei_tree_is(from, "join_type", "LEFT") || ei_tree_is(from, "join_type", "SEMI") ||
          ei_tree_is(from, "join_type", "ANTI")))
        return NULL;
    struct json_object *found = item_named(ei_tree_get(from, "left"), name);
    return found == NULL && inner ? item_named(ei_tree_get(from, "right"), name) : found;
}

static struct origin origin_of(const struct search *s, struct sides in, struct json_object *ref);

static bool note_expansion(void *arg, struct json_object *node) {
    bool *found = arg;
    *found |= ei_tree_is(node, "class", "STAR") || ei_tree_is(node, "function_name", "unnest") ||
              ei_tree_is(node, "function_name", "unlist");
    return !*found;
}

/* Of a query that treats each row by itself, and has one column for each item of its list. */
static struct origin origin_at(const struct search *s, struct json_object *query, size_t at) {
    struct json_object *list = ei_tree_get(query, "select_list");
    bool expands = false;
    ei_tree_walk_block(list, note_expansion, &expands);
    if (expands || at >= ei_tree_len(list) || ei_tree_get(query, "sample") != NULL ||
        !ei_plan_is_streaming(s->ctx, query))
        return (struct origin){0};
    return origin_of(s, (struct sides){ei_tree_get(query, "from_table"), NULL},
                     ei_tree_at(list, at));
}

static const char *name_at(struct json_object *names, struct json_object *list, size_t at) {
    const char *alias = at < ei_tree_len(names) ? json_object_get_string(ei_tree_at(names, at))
                                                : ei_tree_str(ei_tree_at(list, at), "alias");
    return alias[0] != '\0' ? alias : ei_plan_item_name(ei_tree_at(list, at), "");
}

static struct origin origin_in(const struct search *s, struct json_object *item, const char *name) {
    struct json_object *names = ei_tree_get(item, "column_name_alias");
    if (ei_tree_get(item, "sample") != NULL)
        return (struct origin){0};
    if (ei_tree_is(item, "type", "SUBQUERY")) {
        struct json_object *query = ei_plan_query_of(item),
                           *list = ei_tree_get(query, "select_list");
        for (size_t i = 0; i < ei_tree_len(list); i++)
            if (strcasecmp(name, name_at(names, list, i)) == 0)
                return origin_at(s, query, i);
    } else if (ei_tree_is(item, "type", "BASE_TABLE") && ei_tree_len(names) == 0) {
        const struct ei_plan_input *in =
            ei_plan_input_find(s->ctx, ei_tree_str(item, "table_name"));
        for (size_t i = 0; in != NULL && i < in->schema->count; i++)
            if (strcasecmp(in->schema->columns[i].name, name) == 0)
                return (struct origin){in, i};
    }
    return (struct origin){0};
}

static struct origin origin_of(const struct search *s, struct sides in, struct json_object *ref) {
    size_t parts = ei_tree_is_ref(ref) ? ei_tree_ref_parts(ref) : 0;
    struct json_object *item = parts == 1 && in.right == NULL ? in.left : NULL;
    if (parts == 2)
        item = item_named(in.left, ei_tree_ref_part(ref, 0));
    if (parts == 2 && item == NULL && in.right != NULL)
        item = item_named(in.right, ei_tree_ref_part(ref, 0));
    if (item == NULL)
        return (struct origin){0};
    return origin_in(s, item, ei_tree_ref_part(ref, parts - 1));
}

bool ei_plan_is_sieve_type(const char *type) {
    return strcmp(type, "INTEGER") == 0 || strcmp(type, "BIGINT") == 0;
}

static bool is_key(struct origin o) {
    return o.input != NULL && ei_plan_is_sieve_type(o.input->schema->columns[o.column].type);
}

/* False: there can be none. */
static bool add_sieve(const struct search *s, struct origin row, struct origin key) {
    if (!is_key(row) || !is_key(key) || strcmp(row.input->name, s->spec->split_table) != 0 ||
        key.input->relation != NULL)
        return false;
    const char *column = row.input->schema->columns[row.column].name;
    for (size_t i = 0; i < s->spec->n_exchanges; i++) {
        Eider__V1__ExchangeInput *x = s->spec->exchanges[i];
        bool is_new = strcmp(x->name, key.input->name) == 0;
        for (size_t k = 0; is_new && k < x->n_sieves; k++)
            is_new = x->sieves[k]->key != key.column || strcmp(x->sieves[k]->column, column) != 0;
        if (!is_new)
            continue;
        Eider__V1__Sieve *sieve = ei_malloc(sizeof *sieve);
        eider__v1__sieve__init(sieve);
        sieve->key = (uint32_t)key.column;
        sieve->column = ei_strdup(column);
        x->sieves = ei_realloc(x->sieves, (x->n_sieves + 1) * sizeof(Eider__V1__Sieve *));
        x->sieves[x->n_sieves++] = sieve;
    }
    return true;
}

static void search_condition(const struct search *s, struct sides in, struct json_object *e) {
    if (ei_tree_is(e, "type", "CONJUNCTION_AND")) {
        for (size_t i = 0; i < ei_tree_len(ei_tree_get(e, "children")); i++)
            search_condition(s, in, ei_tree_at(ei_tree_get(e, "children"), i));
    } else if (ei_tree_is(e, "type", "COMPARE_EQUAL")) {
        struct origin a = origin_of(s, in, ei_tree_get(e, "left"));
        struct origin b = origin_of(s, in, ei_tree_get(e, "right"));
        (void)add_sieve(s, a, b);
        (void)add_sieve(s, b, a);
    } else if (ei_tree_is(e, "subquery_type", "ANY") &&
               ei_tree_is(e, "comparison_type", "COMPARE_EQUAL")) {
        bool added = add_sieve(s, origin_of(s, in, ei_tree_get(e, "child")),
                               origin_at(s, ei_plan_query_of(e), 0));
        if (added && ei_tree_get(e, EI_PLAN_OPTIONAL) != NULL)
            ei_tree_overwrite(e, ei_tree_equal(ei_tree_int(1), ei_tree_int(1)));
    }
}

static bool search_node(void *arg, struct json_object *node) {
    if (ei_tree_is(node, "type", "SELECT_NODE") && ei_tree_get(node, "sample") == NULL)
        search_condition(arg, (struct sides){ei_tree_get(node, "from_table"), NULL},
                         ei_tree_get(node, "where_clause"));
    else if (is_plain_join(node) &&
             (ei_tree_is(node, "join_type", "INNER") || ei_tree_is(node, "join_type", "SEMI")))
        search_condition(arg, (struct sides){ei_tree_get(node, "left"), ei_tree_get(node, "right")},
                         ei_tree_get(node, "condition"));
    return true;
}

static bool count_scans(void *arg, struct json_object *node) {
    struct search *s = arg;
    s->scans += strcasecmp(ei_tree_str(node, "table_name"), s->spec->split_table) == 0;
    /* A CTE may have the name of an input, and the task puts one of its own before the text. */
    s->scans += 2 * ei_tree_len(ei_tree_get(ei_tree_get(node, "cte_map"), "map"));
    return true;
}

void ei_plan_find_sieves(struct ei_plan_ctx *ctx, struct json_object *tree,
                         Eider__V1__StageSpec *spec) {
    struct search s = {ctx, spec, 0};
    if (spec->n_exchanges > 0 && ei_tree_is(tree, "type", "SELECT_NODE"))
        ei_tree_walk(tree, count_scans, &s);
    if (s.scans == 1)
        ei_tree_walk(tree, search_node, &s);
}
