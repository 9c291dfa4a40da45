/* Predicate pushdown through aggregates, windows, set operations and CTEs. Within a task DuckDB
 * does this itself, but no filter of a later stage reaches the scan of an earlier one.
 *
 * Only comparisons of columns with constants move, and only onto plain columns, so that nothing is
 * computed for a row that it was not computed for before. A CTE that is used several times gets the
 * OR of its uses' filters, and is still computed once. Works on a query that is spelled out. */
#include "sql/plan/internal.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

struct cte {
    const char *name;
    struct json_object *query;
    size_t uses, filtered_uses;
    struct json_object *filters; /* the different ones; columns are written name.column */
};

struct pushdown {
    struct ei_plan_ctx *ctx;
    struct cte *ctes;
    size_t cte_count;
    bool gained; /* a filter has passed something that may end a stage */
};

/* ---- names ---- */

static bool is_join(struct json_object *node) {
    return ei_tree_is(node, "type", "JOIN");
}

static bool is_setop(struct json_object *node) {
    return ei_tree_is(node, "type", "SET_OPERATION_NODE");
}

static const char *alias_of(struct json_object *leaf) {
    const char *alias = ei_tree_str(leaf, "alias");
    return alias[0] != '\0' ? alias : ei_tree_str(leaf, "table_name");
}

/* With `kept`, only among the items whose rows can be filtered before the joins. */
static struct json_object *find_leaf(struct json_object *from, const char *alias, bool kept) {
    if (!is_join(from))
        return from != NULL && strcasecmp(alias_of(from), alias) == 0 ? from : NULL;
    struct json_object *found = NULL;
    for (int left = 0; left < 2 && found == NULL; left++)
        if (!kept || ei_plan_join_divides(from, left))
            found = find_leaf(ei_tree_get(from, left ? "left" : "right"), alias, kept);
    return found;
}

static struct cte *cte_of(const struct pushdown *p, struct json_object *leaf) {
    for (size_t i = 0; ei_tree_is(leaf, "type", "BASE_TABLE") && i < p->cte_count; i++)
        if (strcasecmp(ei_tree_str(leaf, "table_name"), p->ctes[i].name) == 0)
            return &p->ctes[i];
    return NULL;
}

/* NULL: it is a table, or renames its columns. */
static struct json_object *query_behind(const struct pushdown *p, struct json_object *leaf) {
    const struct cte *cte = cte_of(p, leaf);
    if (leaf == NULL || ei_tree_len(ei_tree_get(leaf, "column_name_alias")) > 0)
        return NULL;
    if (cte != NULL)
        return cte->query;
    return ei_tree_is(leaf, "type", "SUBQUERY") ? ei_plan_query_of(leaf) : NULL;
}

/* SIZE_MAX if the query has no column of that name. */
static size_t position_of(struct json_object *query, const char *name) {
    while (is_setop(query))
        query = ei_tree_get(query, "left");
    struct json_object *list = ei_tree_get(query, "select_list");
    for (size_t i = 0; name != NULL && i < ei_tree_len(list); i++)
        if (strcasecmp(ei_tree_str(ei_tree_at(list, i), "alias"), name) == 0)
            return i;
    return SIZE_MAX;
}

static struct json_object *item_at(struct json_object *query, size_t at) {
    struct json_object *list = ei_tree_get(query, "select_list");
    return at < ei_tree_len(list) ? ei_tree_at(list, at) : NULL;
}

/* ---- types, as far as they can be told without DuckDB; NULL otherwise ---- */

static const char *type_at(const struct pushdown *p, struct json_object *query, size_t at);

static const char *type_of(const struct pushdown *p, struct json_object *from,
                           struct json_object *e) {
    int64_t number;
    if (ei_tree_string(e) != NULL)
        return "VARCHAR";
    if (ei_tree_int_value(e, &number))
        return number > INT32_MIN && number <= INT32_MAX ? "INTEGER" : NULL;
    if (!ei_tree_is_ref(e) || ei_tree_ref_parts(e) != 2)
        return NULL;
    const char *name = ei_tree_ref_part(e, 1);
    struct json_object *leaf = find_leaf(from, ei_tree_ref_part(e, 0), false);
    struct json_object *query = query_behind(p, leaf);
    if (query != NULL)
        return type_at(p, query, position_of(query, name));
    const struct ei_plan_input *in = ei_plan_input_find(p->ctx, ei_tree_str(leaf, "table_name"));
    if (in == NULL || ei_tree_len(ei_tree_get(leaf, "column_name_alias")) > 0)
        return NULL;
    for (size_t i = 0; i < in->schema->count; i++)
        if (strcasecmp(in->schema->columns[i].name, name) == 0)
            return in->schema->columns[i].type;
    return NULL;
}

static const char *common_type(const char *a, const char *b) {
    return a != NULL && b != NULL && strcmp(a, b) == 0 ? a : NULL;
}

static const char *type_at(const struct pushdown *p, struct json_object *query, size_t at) {
    if (is_setop(query))
        return common_type(type_at(p, ei_tree_get(query, "left"), at),
                           type_at(p, ei_tree_get(query, "right"), at));
    return type_of(p, ei_tree_get(query, "from_table"), item_at(query, at));
}

/* ---- which filters move ---- */

/* Eider's own functions may call Python, raise an error or tell one task from another. */
static bool note_variable(void *arg, struct json_object *node) {
    bool *constant = arg;
    *constant &= !ei_tree_is_ref(node) && !ei_tree_is_subquery(node) &&
                 strncmp(ei_tree_str(node, "function_name"), "eider_", strlen("eider_")) != 0;
    return *constant;
}

struct reading {
    struct json_object *refs; /* array */
    bool simple;
};

static bool note_part(void *arg, struct json_object *node) {
    static const char *const OPERATORS[] = {"COMPARE_IN", "COMPARE_NOT_IN", "OPERATOR_NOT",
                                            "OPERATOR_IS_NULL", "OPERATOR_IS_NOT_NULL"};
    struct reading *r = arg;
    bool compares = ei_tree_is(node, "class", "COMPARISON") ||
                    ei_tree_is(node, "class", "BETWEEN") ||
                    ei_tree_is(node, "class", "CONJUNCTION");
    for (size_t i = 0; i < EI_ARRAY_LEN(OPERATORS); i++)
        compares |= ei_tree_is(node, "type", OPERATORS[i]);
    if (ei_tree_is_ref(node))
        json_object_array_add(r->refs, json_object_get(node));
    else if (!compares)
        ei_tree_walk(node, note_variable, &r->simple);
    return compares && r->simple;
}

/* The column references of a simple filter on one FROM item, in the context; otherwise NULL. */
static struct json_object *columns_of(const struct pushdown *p, struct json_object *filter) {
    struct reading r = {ei_plan_own(p->ctx, json_object_new_array()), true};
    ei_tree_walk(filter, note_part, &r);
    for (size_t i = 0; r.simple && i < ei_tree_len(r.refs); i++)
        r.simple = ei_tree_ref_parts(ei_tree_at(r.refs, i)) == 2 &&
                   strcasecmp(ei_tree_ref_part(ei_tree_at(r.refs, i), 0),
                              ei_tree_ref_part(ei_tree_at(r.refs, 0), 0)) == 0;
    return r.simple && ei_tree_len(r.refs) > 0 ? r.refs : NULL;
}

struct partitioning {
    struct json_object *column;
    bool in_all;
};

static bool check_window(void *arg, struct json_object *node) {
    struct partitioning *w = arg;
    struct json_object *keys = ei_tree_get(node, "partitions");
    bool found = !ei_tree_is_window(node);
    for (size_t i = 0; i < ei_tree_len(keys); i++)
        found |= ei_tree_same(ei_tree_at(keys, i), w->column, NULL, NULL);
    w->in_all &= found;
    return w->in_all;
}

struct search {
    const struct ei_plan_ctx *ctx;
    bool found;
};

static bool note_aggregate(void *arg, struct json_object *node) {
    struct search *s = arg;
    s->found |= ei_plan_is_aggregate(s->ctx, node);
    return !s->found;
}

/* Without GROUP BY an aggregate gives a row even for none, and so does a ROLLUP. */
static bool groups_follow_rows(const struct pushdown *p, struct json_object *select, bool column) {
    struct json_object *sets = ei_tree_get(select, "group_sets");
    size_t keys = ei_tree_len(ei_tree_get(select, "group_expressions"));
    if (ei_tree_is(select, "aggregate_handling", "FORCE_AGGREGATES"))
        return column;
    if (keys > 0 || ei_tree_len(sets) > 0)
        return keys > 0 && ei_tree_len(sets) == 1 && ei_tree_len(ei_tree_at(sets, 0)) == keys;
    struct search aggregates = {p->ctx, false};
    ei_tree_walk_block(select, note_aggregate, &aggregates);
    return !aggregates.found && ei_tree_get(select, "having") == NULL;
}

/* Is a filter on this column of the result the same as one on the rows that the query reads? */
static bool takes_column(const struct pushdown *p, struct json_object *query, size_t at) {
    struct json_object *modifiers = ei_tree_get(query, "modifiers");
    for (size_t i = 0; i < ei_tree_len(modifiers); i++)
        if (!ei_tree_is(ei_tree_at(modifiers, i), "type", "DISTINCT_MODIFIER") ||
            ei_tree_len(ei_tree_get(ei_tree_at(modifiers, i), "distinct_on_targets")) > 0)
            return false;
    if (is_setop(query))
        return type_at(p, query, at) != NULL && takes_column(p, ei_tree_get(query, "left"), at) &&
               takes_column(p, ei_tree_get(query, "right"), at);
    struct json_object *from = ei_tree_get(query, "from_table");
    struct partitioning w = {item_at(query, at), true};
    if (!ei_tree_is_ref(w.column))
        return type_of(p, from, w.column) != NULL && groups_follow_rows(p, query, false);
    ei_tree_walk_block(query, check_window, &w);
    return w.in_all && find_leaf(from, ei_tree_ref_part(w.column, 0), false) != NULL &&
           groups_follow_rows(p, query, true);
}

static bool takes_filter(const struct pushdown *p, struct json_object *query,
                         struct json_object *columns) {
    bool takes = query != NULL;
    for (size_t i = 0; takes && i < ei_tree_len(columns); i++)
        takes =
            takes_column(p, query, position_of(query, ei_tree_ref_part(ei_tree_at(columns, i), 1)));
    return takes;
}

/* What a filter implies of the columns that the query takes, fresh; NULL if nothing. */
static struct json_object *weakened(const struct pushdown *p, struct json_object *query,
                                    struct json_object *filter) {
    struct json_object *parts = ei_tree_get(filter, "children"), *result = NULL;
    bool any = ei_tree_is(filter, "type", "CONJUNCTION_OR");
    if (!ei_tree_is(filter, "class", "CONJUNCTION"))
        return takes_filter(p, query, columns_of(p, filter)) ? ei_tree_copy(filter) : NULL;
    for (size_t i = 0; i < ei_tree_len(parts); i++) {
        struct json_object *part = weakened(p, query, ei_tree_at(parts, i));
        if (part == NULL && any) {
            json_object_put(result);
            return NULL;
        }
        if (part != NULL)
            result = any ? ei_tree_or(result, part) : ei_tree_and(result, part);
    }
    return result;
}

/* ---- moving ---- */

static void add_conjunct(struct json_object *owner, const char *clause, struct json_object *owned) {
    ei_tree_set(owner, clause, ei_tree_and(json_object_get(ei_tree_get(owner, clause)), owned));
}

/* `named` gives the filter's columns their names: the query itself, or a set operation around it.
 */
static void place(struct pushdown *p, struct json_object *query, struct json_object *named,
                  struct json_object *filter) {
    p->gained |= !ei_plan_is_streaming(p->ctx, query);
    if (is_setop(query)) {
        place(p, ei_tree_get(query, "left"), named, filter);
        place(p, ei_tree_get(query, "right"), named, filter);
        return;
    }
    struct json_object *copy = ei_tree_copy(filter), *columns = columns_of(p, copy);
    for (size_t i = 0; i < ei_tree_len(columns); i++) {
        struct json_object *ref = ei_tree_at(columns, i);
        size_t at = position_of(named, ei_tree_ref_part(ref, 1));
        ei_tree_replace(ref, ei_tree_copy(item_at(query, at)));
    }
    add_conjunct(query, "where_clause", copy);
}

static const char USE_FILTER[] = "eider_filter"; /* of one use of a CTE, until it is collected */

/* True if the filter has moved, and is not needed where it stands. */
static bool push_filter(struct pushdown *p, struct json_object *from, struct json_object *filter) {
    struct json_object *columns = columns_of(p, filter);
    if (columns == NULL)
        return false;
    struct json_object *leaf = find_leaf(from, ei_tree_ref_part(ei_tree_at(columns, 0), 0), true);
    struct json_object *query = query_behind(p, leaf);
    const struct cte *cte = cte_of(p, leaf);
    if (!takes_filter(p, query, columns)) {
        (void)push_filter(p, from, ei_plan_own(p->ctx, weakened(p, query, filter)));
        return false;
    }
    if (cte == NULL || cte->uses == 1) {
        place(p, query, query, filter);
        return true;
    }
    struct json_object *copy = ei_tree_copy(filter);
    columns = columns_of(p, copy);
    for (size_t i = 0; i < ei_tree_len(columns); i++) {
        struct json_object *ref = ei_tree_at(columns, i);
        ei_tree_replace(ref, ei_tree_column(cte->name, ei_tree_ref_part(ref, 1)));
    }
    add_conjunct(leaf, USE_FILTER, copy);
    return false;
}

static struct json_object *conjuncts_of(const struct pushdown *p, struct json_object *e) {
    struct json_object *conjuncts = ei_plan_own(p->ctx, json_object_new_array());
    ei_tree_conjuncts(e, conjuncts);
    return conjuncts;
}

/* `from` is what the clause filters. */
static void push_clause(struct pushdown *p, struct json_object *owner, const char *clause,
                        struct json_object *from) {
    struct json_object *conjuncts = conjuncts_of(p, ei_tree_get(owner, clause)), *rest = NULL;
    bool moved = false;
    for (size_t i = 0; i < ei_tree_len(conjuncts); i++) {
        if (push_filter(p, from, ei_tree_at(conjuncts, i)))
            moved = true;
        else
            rest = ei_tree_and(rest, json_object_get(ei_tree_at(conjuncts, i)));
    }
    if (rest == NULL && is_join(owner))
        rest = ei_tree_equal(ei_tree_int(1), ei_tree_int(1));
    if (moved)
        ei_tree_set(owner, clause, rest);
    else
        json_object_put(rest);
}

/* The part of a join whose rows its condition filters; NULL if there is none. */
static struct json_object *filtered_by(struct json_object *join) {
    bool left = ei_plan_join_divides(join, true), right = ei_plan_join_divides(join, false);
    if (left == right)
        return left ? join : NULL;
    return ei_tree_get(join, left ? "right" : "left");
}

static void push_conditions(struct pushdown *p, struct json_object *from) {
    if (!is_join(from))
        return;
    push_clause(p, from, "condition", filtered_by(from));
    push_conditions(p, ei_tree_get(from, "left"));
    push_conditions(p, ei_tree_get(from, "right"));
}

/* ---- a.x = 1 AND a.x = b.x gives b.x = 1 ---- */

struct inference {
    struct pushdown *p;
    struct json_object *from, *filters; /* of the block: its FROM, the conjuncts of its WHERE */
};

/* The filter with `to` in the place of `column`, fresh; NULL if it reads another one, too. */
static struct json_object *transferred(const struct pushdown *p, struct json_object *filter,
                                       struct json_object *column, struct json_object *to) {
    struct json_object *columns = columns_of(p, filter);
    for (size_t i = 0; i < ei_tree_len(columns); i++)
        if (!ei_tree_same(ei_tree_at(columns, i), column, NULL, NULL))
            return NULL;
    struct json_object *copy = columns == NULL ? NULL : ei_tree_copy(filter);
    columns = columns == NULL ? NULL : columns_of(p, copy);
    for (size_t i = 0; i < ei_tree_len(columns); i++)
        ei_tree_replace(ei_tree_at(columns, i), ei_tree_copy(to));
    return copy;
}

static void infer_for(const struct inference *n, struct json_object *filtered,
                      struct json_object *column, struct json_object *to) {
    if (!ei_tree_is_ref(column) || !ei_tree_is_ref(to) ||
        query_behind(n->p, find_leaf(filtered, ei_tree_ref_part(to, 0), true)) == NULL ||
        find_leaf(n->from, ei_tree_ref_part(column, 0), true) == NULL ||
        common_type(type_of(n->p, n->from, column), type_of(n->p, n->from, to)) == NULL)
        return;
    for (size_t i = 0; i < ei_tree_len(n->filters); i++) {
        struct json_object *implied = transferred(n->p, ei_tree_at(n->filters, i), column, to);
        if (implied != NULL)
            (void)push_filter(n->p, filtered, implied);
        json_object_put(implied);
    }
}

static void infer_from(const struct inference *n, struct json_object *condition,
                       struct json_object *filtered) {
    struct json_object *conjuncts = conjuncts_of(n->p, condition);
    for (size_t i = 0; i < ei_tree_len(conjuncts); i++) {
        struct json_object *e = ei_tree_at(conjuncts, i);
        if (!ei_tree_is(e, "type", "COMPARE_EQUAL"))
            continue;
        infer_for(n, filtered, ei_tree_get(e, "left"), ei_tree_get(e, "right"));
        infer_for(n, filtered, ei_tree_get(e, "right"), ei_tree_get(e, "left"));
    }
}

static void infer_in_joins(const struct inference *n, struct json_object *from) {
    if (!is_join(from))
        return;
    infer_from(n, ei_tree_get(from, "condition"), filtered_by(from));
    for (int left = 0; left < 2; left++)
        if (ei_plan_join_divides(from, left))
            infer_in_joins(n, ei_tree_get(from, left ? "left" : "right"));
}

/* ---- the query ---- */

static void collect_use(struct pushdown *p, struct json_object *leaf) {
    struct cte *cte = cte_of(p, leaf);
    struct json_object *filter = ei_tree_get(leaf, USE_FILTER);
    if (cte == NULL || filter == NULL)
        return;
    bool known = false;
    for (size_t i = 0; i < ei_tree_len(cte->filters); i++)
        known |= ei_tree_same(ei_tree_at(cte->filters, i), filter, NULL, NULL);
    if (!known)
        json_object_array_add(cte->filters, json_object_get(filter));
    cte->filtered_uses++;
    json_object_object_del(leaf, USE_FILTER);
}

/* Outer blocks come first, so a filter moves on from where it has arrived. */
static bool push_in(void *arg, struct json_object *node) {
    struct pushdown *p = arg;
    struct json_object *from = ei_tree_get(node, "from_table");
    collect_use(p, node);
    if (ei_tree_is(node, "type", "SELECT_NODE")) {
        struct json_object *where = ei_tree_get(node, "where_clause");
        const struct inference n = {p, from, conjuncts_of(p, where)};
        infer_from(&n, where, from);
        infer_in_joins(&n, from);
        push_clause(p, node, "where_clause", from);
        push_conditions(p, from);
    }
    return ei_plan_is_spelled(node);
}

static void push_in_cte(struct pushdown *p, const struct cte *cte) {
    struct json_object *any = NULL;
    for (size_t i = 0; cte->filtered_uses == cte->uses && i < ei_tree_len(cte->filters); i++)
        any = ei_tree_or(any, ei_tree_copy(ei_tree_at(cte->filters, i)));
    if (any != NULL)
        place(p, cte->query, cte->query, any);
    json_object_put(any);
    ei_tree_walk(cte->query, push_in, p);
}

static bool count_use(void *arg, struct json_object *node) {
    struct cte *cte = cte_of(arg, node);
    if (cte != NULL)
        cte->uses++;
    return true;
}

struct survey {
    struct ei_plan_ctx *ctx;
    struct json_object *root;
    bool filters, reduces;
};

static bool survey(void *arg, struct json_object *node) {
    struct survey *s = arg;
    s->filters |= ei_tree_get(node, "where_clause") != NULL || is_join(node);
    s->reduces |= node != s->root && (is_setop(node) || ei_tree_is(node, "type", "SELECT_NODE")) &&
                  !ei_plan_is_streaming(s->ctx, node);
    return !(s->filters && s->reduces);
}

struct json_object *ei_plan_push_filters(struct ei_plan_ctx *ctx, struct json_object *tree) {
    struct survey s = {.ctx = ctx, .root = tree};
    ei_tree_walk(tree, survey, &s);
    if (!s.filters || !s.reduces || ei_plan_has_spread_mark(ctx, tree))
        return tree;
    struct json_object *copy = ei_plan_own(ctx, ei_tree_copy(tree));
    if (!ei_plan_spell(ctx, copy))
        return tree;
    struct json_object *with = ei_tree_get(copy, "cte_map");
    struct json_object *map = json_object_get(ei_tree_get(with, "map"));
    struct pushdown p = {ctx, ei_calloc(ei_tree_len(map) + 1, sizeof *p.ctes), ei_tree_len(map)};
    for (size_t i = 0; i < p.cte_count; i++)
        p.ctes[i] = (struct cte){.name = ei_tree_str(ei_tree_at(map, i), "key"),
                                 .query = ei_plan_cte_query(ei_tree_at(map, i)),
                                 .filters = ei_plan_own(ctx, json_object_new_array())};
    ei_tree_walk(copy, count_use, &p);
    ei_tree_set(with, "map", NULL); /* a CTE comes after all of its uses */
    ei_tree_walk(copy, push_in, &p);
    for (size_t i = p.cte_count; i-- > 0;)
        push_in_cte(&p, &p.ctes[i]);
    ei_tree_set(with, "map", map);
    free(p.ctes);
    return p.gained ? copy : tree;
}
