/* GROUP BY and aggregates over spread rows: which of three ways, and what they share.
 *
 *   partial   every aggregate has a rule: partial results by group, sent by group, merged; also
 *             beside count(DISTINCT x) and the like, by group and x
 *   one       count(DISTINCT x) and the like, of no or few groups: rows sent by x, counted, summed;
 *             also beside sums
 *   raw       anything else (median, count(DISTINCT x) of many groups): the needed columns, sent
 *             by group, and the user's own aggregates over them */
#include "sql/plan/internal.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define MOST_LISTED (16u << 20) /* rows: about 400 MB in lists at the worst */

struct collecting {
    struct ei_plan_ctx *ctx;
    struct ei_plan_block *b;
    struct ei_plan_agg *a;
    struct ei_plan_prints known; /* of a->aggregates */
};

static bool collect(void *arg, struct json_object *node) {
    struct collecting *c = arg;
    if (!ei_plan_is_aggregate(c->ctx, node))
        return true;
    if (ei_plan_find_fast(&c->b->scope, c->a->aggregates, &c->known, node) < 0)
        json_object_array_add(c->a->aggregates, ei_tree_copy(node));
    return false;
}

/* list(x) and the like without ORDER BY take rows as they come. From a scan they come in the order
 * of the files also behind an exchange; an order that a subquery asks for would be lost. */
static int check_order(struct ei_plan_ctx *ctx, struct ei_plan_agg *a) {
    for (size_t i = 0; i < ei_tree_len(a->aggregates); i++) {
        struct json_object *aggregate = ei_tree_at(a->aggregates, i);
        const char *name = ei_tree_str(aggregate, "function_name");
        if (ctx->sorted_inside && ei_plan_agg_order_dependent(name) &&
            !ei_plan_agg_has_orders(aggregate))
            return ei_plan_whole(ctx, "%s() may rely on the ORDER BY of a subquery", name);
    }
    return EI_PLAN_OK;
}

static void set_groups(struct ei_plan_ctx *ctx, struct ei_plan_block *b, struct ei_plan_agg *a) {
    struct json_object *sets = ei_tree_get(b->node, "group_sets");
    struct json_object *groups = ei_tree_get(b->node, "group_expressions");
    a->groups = ei_plan_own(ctx, ei_tree_copy(groups));
    a->sets = ei_tree_len(sets) > 1 ||
              (ei_tree_len(sets) == 1 && ei_tree_len(ei_tree_at(sets, 0)) != ei_tree_len(groups));
}

/* The rule of each aggregate, by the type of its first argument. */
static int set_rules(struct ei_plan_ctx *ctx, struct ei_plan_block *b, struct ei_plan_agg *a) {
    size_t count = ei_tree_len(a->aggregates);
    struct json_object *arguments = ei_plan_own(ctx, json_object_new_array());
    for (size_t i = 0; i < count; i++) {
        struct json_object *children = ei_tree_get(ei_tree_at(a->aggregates, i), "children");
        json_object_array_add(arguments, ei_tree_len(children) == 0
                                             ? ei_tree_int(1)
                                             : json_object_get(ei_tree_at(children, 0)));
    }
    a->rules = ei_calloc(count + 1, sizeof(void *));
    a->types = ei_calloc(1, sizeof *a->types);
    int status = ei_plan_block_types(ctx, b, arguments, a->types);
    for (size_t i = 0; i < count && status == EI_PLAN_OK; i++) {
        struct json_object *aggregate = ei_tree_at(a->aggregates, i);
        a->rules[i] = ei_plan_agg_rule(ei_tree_str(aggregate, "function_name"),
                                       ei_tree_len(ei_tree_get(aggregate, "children")),
                                       a->types->columns[i].type);
    }
    return status;
}

static bool all_partial(struct ei_plan_agg *a) {
    for (size_t i = 0; i < ei_tree_len(a->aggregates); i++) {
        struct json_object *aggregate = ei_tree_at(a->aggregates, i);
        if (a->rules[i] == NULL || ei_plan_agg_has_orders(aggregate) ||
            ei_plan_agg_counts_once(aggregate))
            return false;
    }
    return true;
}

/* Is that nearly as many values as the block has rows, as far as ANALYZE counted them? */
static bool many_values(struct ei_plan_ctx *ctx, struct ei_plan_block *b,
                        struct json_object *expression) {
    struct ei_plan_column_at at;
    if (!ei_tree_is_ref(expression) || ei_plan_scope_find(&b->scope, expression, &at) != 1)
        return false;
    const char *name = b->scope.leaves[at.leaf].input;
    const struct ei_plan_input *in = name == NULL ? NULL : ei_plan_input_find(ctx, name);
    if (in == NULL || in->relation == NULL || in->relation->distinct == NULL)
        return false;
    return in->relation->distinct[at.column] > b->base.rows / 4;
}

/* DISTINCT calls beside others that have a rule: partial results by group and value. Not if that
 * is hardly less than the rows; a spread keeps a list of all its partial results in memory. */
static bool partial_by_value(struct ei_plan_ctx *ctx, struct ei_plan_block *b,
                             struct ei_plan_agg *a) {
    size_t partials = 0;
    for (size_t i = 0; i < ei_tree_len(a->aggregates); i++) {
        struct json_object *aggregate = ei_tree_at(a->aggregates, i);
        struct json_object *children = ei_tree_get(aggregate, "children");
        bool once = ei_plan_agg_counts_once(aggregate);
        if (!once && (a->rules[i] == NULL || ei_plan_agg_has_orders(aggregate) ||
                      (ei_plan_agg_keeps_lists(a->rules[i]) && b->base.rows > MOST_LISTED)))
            return false;
        for (size_t k = 0; once && k < ei_tree_len(children); k++)
            if (many_values(ctx, b, ei_tree_at(children, k)))
                return false;
        partials += !once;
    }
    return partials > 0;
}

/* Are the rows of a group in one task already? */
static bool is_grouped(struct ei_plan_block *b, struct ei_plan_agg *a) {
    for (size_t i = 0; !a->sets && !b->has_window && i < ei_tree_len(b->keys); i++)
        if (ei_plan_find(&b->scope, a->groups, ei_tree_at(b->keys, i)) >= 0)
            return true;
    return false;
}

/* How many groups are left of the rows: a guess. */
static uint64_t count_groups(const struct ei_plan_ctx *ctx, const struct ei_plan_block *b,
                             const struct ei_plan_agg *a) {
    double most = ei_plan_groups_of(ctx, &b->scope, a->groups, ei_tree_len(a->groups));
    uint64_t groups = b->base.rows / 8;
    if (most > 0 && most < (double)groups && !a->sets)
        groups = (uint64_t)most;
    return groups / (ei_tree_get(b->node, "having") == NULL ? 1 : 10) + 1;
}

static void aggregate_in_place(const struct ei_plan_ctx *ctx, struct ei_plan_block *b,
                               const struct ei_plan_agg *a, struct ei_plan_frag *out) {
    ei_plan_frag_like(out, &b->base);
    free(out->what);
    out->what = ei_asprintf("%s, aggregate", b->base.what);
    out->rows = count_groups(ctx, b, a);
    out->tree = b->node;
    ei_plan_schema_copy(&out->out, &b->out);
}

static int aggregate_in_stages(struct ei_plan_ctx *ctx, struct ei_plan_block *b,
                               struct ei_plan_agg *a, struct ei_plan_frag *out) {
    bool one_distinct = ei_plan_aggregate_is_one_distinct(ctx, b, a);
    if (!one_distinct && (all_partial(a) || partial_by_value(ctx, b, a)))
        return ei_plan_aggregate_partial(ctx, b, a, out);
    int status = ei_plan_branches_meet(ctx, b);
    if (status != EI_PLAN_OK)
        return status;
    return one_distinct ? ei_plan_aggregate_one_distinct(ctx, b, a, out)
                        : ei_plan_aggregate_raw(ctx, b, a, out);
}

int ei_plan_aggregate(struct ei_plan_ctx *ctx, struct ei_plan_block *b, struct ei_plan_frag *out) {
    int status = ei_plan_resolve_aliases(ctx, b);
    if (status != EI_PLAN_OK)
        return status;
    struct ei_plan_agg a = {.aggregates = ei_plan_own(ctx, json_object_new_array())};
    set_groups(ctx, b, &a);
    struct collecting c = {.ctx = ctx, .b = b, .a = &a};
    ei_tree_walk_block(ei_tree_get(b->node, "select_list"), collect, &c);
    ei_tree_walk_block(ei_tree_get(b->node, "having"), collect, &c);
    ei_tree_walk_block(ei_tree_get(b->node, "qualify"), collect, &c);
    free(c.known.items);
    a.map.from = ei_plan_own(ctx, json_object_new_array());
    a.map.to = ei_plan_own(ctx, json_object_new_array());
    status = check_order(ctx, &a);
    if (status == EI_PLAN_OK && is_grouped(b, &a)) {
        aggregate_in_place(ctx, b, &a, out);
        return status;
    }
    if (status == EI_PLAN_OK)
        status = set_rules(ctx, b, &a);
    if (status == EI_PLAN_OK)
        status = aggregate_in_stages(ctx, b, &a, out);
    if (a.types != NULL)
        ei_plan_schema_release(a.types);
    free(a.types);
    free(a.rules);
    return status;
}

const char *ei_plan_item_name(struct json_object *expression, const char *otherwise) {
    if (ei_tree_is_ref(expression))
        return ei_tree_ref_part(expression, ei_tree_ref_parts(expression) - 1);
    return otherwise;
}

static bool is_taken(struct json_object *list, size_t rivals, const char *name) {
    for (size_t i = 0; i < rivals; i++) {
        struct json_object *item = ei_tree_at(list, i);
        const char *alias = ei_tree_str(item, "alias");
        if (strcasecmp(alias[0] != '\0' ? alias : ei_plan_item_name(item, ""), name) == 0)
            return true;
    }
    return false;
}

const char *ei_plan_add_item(struct ei_plan_ctx *ctx, struct json_object *list,
                             struct json_object *item_owned, const char *name) {
    return ei_plan_add_beside(ctx, list, ei_tree_len(list), item_owned, name);
}

const char *ei_plan_add_beside(struct ei_plan_ctx *ctx, struct json_object *list, size_t rivals,
                               struct json_object *item_owned, const char *name) {
    char *unique = ei_strdup(name);
    for (unsigned n = 2; is_taken(list, rivals, unique); n++) {
        free(unique);
        unique = ei_asprintf("%s_%u", name, n);
    }
    ei_tree_set_str(item_owned, "alias", unique);
    json_object_array_add(list, item_owned);
    return ei_plan_own_string(ctx, unique);
}

int ei_plan_aggregate_send(struct ei_plan_ctx *ctx, struct ei_plan_block *b, struct ei_plan_agg *a,
                           struct ei_plan_frag *first, struct ei_plan_frag *last,
                           const char **input) {
    size_t groups = ei_tree_len(a->groups), key_count = 0;
    struct ei_plan_schema schema;
    int status = ei_plan_describe(ctx, first->tree, &schema);
    if (status != EI_PLAN_OK)
        return status;
    uint32_t *keys = ei_calloc(groups + 1, sizeof *keys);
    for (size_t i = 0; i < groups; i++)
        if (ei_plan_hashable(schema.columns[i].type))
            keys[key_count++] = (uint32_t)i;
    ei_plan_schema_release(&schema);
    uint32_t partitions = ei_plan_partitions_up_to(ctx, first->rows, b->base.rows);
    partitions = EI_MAX(partitions, b->least_partitions);
    bool gather = key_count == 0 || a->sets || b->has_window || partitions == 1;
    Eider__V1__Distribution how = gather ? EIDER__V1__DISTRIBUTION__DISTRIBUTION_GATHER
                                         : EIDER__V1__DISTRIBUTION__DISTRIBUTION_HASH;
    if (b->branch_count == 0)
        status = ei_plan_close(ctx, first, how, keys, key_count, partitions, input);
    for (size_t i = 0; i < b->branch_count && status == EI_PLAN_OK; i++) {
        struct ei_plan_frag branch;
        ei_plan_branch_frag(ctx, b, i, first, &branch);
        status =
            ei_plan_close(ctx, &branch, how, keys, key_count, partitions, i == 0 ? input : NULL);
        ei_plan_frag_release(&branch);
    }
    free(keys);
    if (status == EI_PLAN_OK)
        ctx->stages[ctx->stage_count - 1]->keeps_partitions = b->least_partitions > 0;
    last->spread = gather ? EI_PLAN_SINGLE : EI_PLAN_HASH;
    last->partitions = gather ? 1 : partitions;
    return status;
}

int ei_plan_aggregate_finish(struct ei_plan_ctx *ctx, struct ei_plan_block *b,
                             struct ei_plan_agg *a, const char *input, struct ei_plan_frag *out) {
    out->rows = ei_tree_len(a->groups) == 0 ? 1 : count_groups(ctx, b, a);
    out->what = ei_strdup("final aggregate");
    int status = ei_plan_rewrite_block(ctx, b, &a->map, input, out);
    if (status == EI_PLAN_OK && b->branch_count > 0)
        ei_tree_set(out->tree, "from_table", ei_plan_last_stages(ctx, b->branch_count, input));
    return status;
}
