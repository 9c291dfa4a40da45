/* Star joins. A small table that is filtered becomes a stage of its own: it is read once and not by
 * every task, and its keys filter the scan of the large table before any other column is decoded
 * (sieves.c). */
#include "sql/plan/join/graph.h"

#include <string.h>

/* With fewer rows, one more stage costs more than the filter saves. */
#define TABLE_ROWS_MIN 400000
#define ROWS_LEFT_MIN 50000 /* behind the filters that the scan has already */
#define KEPT_PART_MAX 0.6

static bool is_large(const struct ei_plan_ctx *ctx, double table_rows) {
    return table_rows >= TABLE_ROWS_MIN || ctx->env->partition_rows > 0;
}

static void add_conditions(struct json_object *from, struct json_object *conjuncts) {
    if (!ei_tree_is(from, "type", "JOIN"))
        return;
    ei_tree_conjuncts(ei_tree_get(from, "condition"), conjuncts);
    add_conditions(ei_tree_get(from, "left"), conjuncts);
    add_conditions(ei_tree_get(from, "right"), conjuncts);
}

struct owners {
    const struct ei_plan_scope *s;
    size_t leaf, own, other; /* references to the leaf, and to anything else */
};

static bool count_owner(void *arg, struct json_object *node) {
    struct owners *o = arg;
    struct ei_plan_column_at at;
    if (ei_tree_is_ref(node))
        *(ei_plan_scope_find(o->s, node, &at) == 1 && at.leaf == o->leaf ? &o->own : &o->other) +=
            1;
    return true;
}

static bool is_filtered(const struct ei_plan_scope *s, size_t leaf, struct json_object *conjuncts) {
    bool filtered = ei_tree_get(ei_plan_query_of(s->leaves[leaf].node), "where_clause") != NULL;
    for (size_t i = 0; !filtered && i < ei_tree_len(conjuncts); i++) {
        struct owners o = {.s = s, .leaf = leaf};
        ei_tree_walk_block(ei_tree_at(conjuncts, i), count_owner, &o);
        filtered = o.own > 0 && o.other == 0;
    }
    return filtered;
}

bool ei_plan_is_star_join(struct ei_plan_ctx *ctx, const struct ei_plan_block *b) {
    struct json_object *conjuncts = ei_plan_own(ctx, json_object_new_array());
    bool fact = false, dimension = false;
    ei_tree_conjuncts(ei_tree_get(b->node, "where_clause"), conjuncts);
    add_conditions(ei_tree_get(b->node, "from_table"), conjuncts);
    for (size_t i = 0; i < b->scope.count; i++) {
        const struct ei_plan_leaf *leaf = &b->scope.leaves[i];
        if (leaf->has_frag)
            fact |= leaf->frag.spread == EI_PLAN_SPLIT && is_large(ctx, (double)leaf->table_rows);
        else if (leaf->heavy)
            fact |= leaf->input != NULL && is_large(ctx, (double)leaf->rows);
        else
            dimension = dimension || is_filtered(&b->scope, i, conjuncts);
    }
    return fact && dimension;
}

/* Is it a column that the tasks of the unit scan, of a type that a runtime filter takes? */
static bool is_scanned_key(const struct ei_plan_graph *g, const struct ei_plan_unit *u,
                           size_t class) {
    struct ei_plan_column_at at;
    for (size_t l = 0; l < g->b->scope.count; l++) {
        const struct ei_plan_leaf *leaf = &g->b->scope.leaves[l];
        const char *input = leaf->has_frag ? leaf->frag.split_input : leaf->input;
        if ((u->mask >> l & 1) != 0 && input != NULL && strcmp(input, u->base.split_input) == 0)
            return ei_plan_graph_column(g, 1ULL << l, class, &at) &&
                   ei_plan_is_sieve_type(ei_plan_graph_type(g, &at));
    }
    return false;
}

static bool is_stage(const struct ei_plan_graph *g, const struct ei_plan_unit *u) {
    const struct ei_plan_input *in = ei_plan_input_find(g->ctx, ei_tree_str(u->from, "table_name"));
    return in != NULL && in->relation == NULL && ei_tree_len(u->where) == 0;
}

bool ei_plan_pays_as_stage(const struct ei_plan_graph *g, const struct ei_plan_unit *small,
                           const struct ei_plan_unit *large, double joined_rows) {
    struct ei_plan_column_at at;
    if (!small->reduced || large->base.spread != EI_PLAN_SPLIT || is_stage(g, small) ||
        !is_large(g->ctx, large->table_rows) || joined_rows > KEPT_PART_MAX * large->rows ||
        (large->rows < ROWS_LEFT_MIN && g->ctx->env->partition_rows == 0))
        return false;
    for (size_t class = 0; class < g->columns; class ++)
        if (g->class_of[class] == class && ei_plan_graph_column(g, small->mask, class, &at) &&
            is_scanned_key(g, large, class))
            return true;
    return false;
}
