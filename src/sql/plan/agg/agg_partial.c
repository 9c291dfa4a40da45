/* Aggregation in two steps by the rules of agg_rules.c. A call with DISTINCT has no partial result:
 * what it reads becomes a further group key of the first step, so that its values stay apart, and
 * the call itself runs in the last step. The others merge partial results of smaller groups. */
#include "sql/plan/internal.h"

#include "foundation/model/splits.h"

#include <stdlib.h>
#include <string.h>

struct filling {
    struct ei_plan_ctx *ctx;
    const struct ei_plan_template *t;
};

static struct json_object *letter(const struct ei_plan_template *t, const char *name) {
    if (strcmp(name, "x") == 0 && t->x != NULL)
        return ei_tree_copy(t->x);
    if (strcmp(name, "y") == 0 && t->y != NULL)
        return ei_tree_copy(t->y);
    if (name[0] == 'p' && name[1] >= '0' && name[1] <= '2' && name[2] == '\0' && t->table != NULL)
        return ei_tree_column(t->table, t->columns[name[1] - '0']);
    return NULL;
}

static bool fill(void *arg, struct json_object *node) {
    struct filling *f = arg;
    if (ei_tree_is_ref(node)) {
        struct json_object *value =
            ei_tree_ref_parts(node) == 1 ? letter(f->t, ei_tree_ref_part(node, 0)) : NULL;
        if (value != NULL)
            ei_tree_replace(node, value);
        return false; /* what was put in has no letters of ours */
    }
    if (f->t->table == NULL && ei_plan_is_aggregate(f->ctx, node)) {
        if (f->t->distinct)
            ei_tree_set(node, "distinct", json_object_new_boolean(true));
        ei_tree_walk(ei_tree_get(node, "children"), fill, arg);
        ei_tree_walk(ei_tree_get(node, "filter"), fill, arg);
        if (f->t->filter != NULL) {
            struct json_object *own = ei_tree_copy(ei_tree_get(node, "filter"));
            ei_tree_set(node, "filter", ei_tree_and(own, ei_tree_copy(f->t->filter)));
        }
        return false;
    }
    return true;
}

/* Ninety sums have one template. */
static int parse_once(struct ei_plan_ctx *ctx, const char *sql, struct json_object **out) {
    for (size_t i = 0; i < ctx->template_count; i++)
        if (strcmp(ctx->templates[i].sql, sql) == 0) {
            *out = ctx->templates[i].expression;
            return EI_PLAN_OK;
        }
    int status = ei_plan_parse_expression(ctx, sql, out);
    if (status != EI_PLAN_OK)
        return status;
    EI_GROW(ctx->templates, ctx->template_count, ctx->template_capacity);
    ctx->templates[ctx->template_count].sql = ei_plan_own_string(ctx, ei_strdup(sql));
    ctx->templates[ctx->template_count++].expression = *out;
    return EI_PLAN_OK;
}

int ei_plan_instantiate(struct ei_plan_ctx *ctx, const char *sql, const struct ei_plan_template *t,
                        struct json_object **out_owned) {
    struct json_object *parsed = NULL;
    int status = parse_once(ctx, sql, &parsed);
    if (status != EI_PLAN_OK)
        return status;
    *out_owned = ei_tree_copy(parsed);
    struct filling f = {.ctx = ctx, .t = t};
    ei_tree_walk(*out_owned, fill, &f);
    return EI_PLAN_OK;
}

/* Their names have the aggregate's number, so only the keys at the head of the list can have them,
 * too. */
int ei_plan_add_partials(struct ei_plan_ctx *ctx, const struct ei_plan_agg *a, size_t i,
                         const char *const *partials, const struct ei_plan_template *t,
                         struct json_object *list, size_t keys, struct ei_plan_template *sent) {
    const char *name = ei_tree_str(ei_tree_at(a->aggregates, i), "function_name");
    *sent = (struct ei_plan_template){.table = ei_plan_next_input(ctx)};
    for (size_t k = 0; k < EI_ARRAY_LEN(sent->columns) && partials[k] != NULL; k++) {
        struct json_object *item;
        int status = ei_plan_instantiate(ctx, partials[k], t, &item);
        if (status != EI_PLAN_OK)
            return status;
        char *column = ei_asprintf("%s_%zu%s", name, i + 1, k == 0 ? "" : k == 1 ? "b" : "c");
        sent->columns[k] = ei_plan_add_beside(ctx, list, keys, item, column);
        free(column);
    }
    return EI_PLAN_OK;
}

int ei_plan_add_aggregate(struct ei_plan_ctx *ctx, struct ei_plan_agg *a, size_t i,
                          const char *const *partials, const struct ei_plan_template *t,
                          struct json_object *list, size_t keys) {
    struct ei_plan_template sent;
    struct json_object *final;
    const char *sql = ei_plan_agg_final(ctx, a->rules[i], a->types->columns[i].type);
    int status = ei_plan_add_partials(ctx, a, i, partials, t, list, keys, &sent);
    if (status == EI_PLAN_OK)
        status = ei_plan_instantiate(ctx, sql, &sent, &final);
    if (status != EI_PLAN_OK)
        return status;
    json_object_array_add(a->map.from, json_object_get(ei_tree_at(a->aggregates, i)));
    json_object_array_add(a->map.to, final);
    return EI_PLAN_OK;
}

struct ei_plan_template ei_plan_template_of(struct json_object *aggregate) {
    struct json_object *children = ei_tree_get(aggregate, "children");
    return (struct ei_plan_template){.x = ei_tree_at(children, 0),
                                     .y = ei_tree_at(children, 1),
                                     .filter = ei_tree_get(aggregate, "filter")};
}

void ei_plan_add_groups(struct ei_plan_ctx *ctx, struct ei_plan_agg *a, struct json_object *values,
                        struct json_object *list) {
    const char *input = ei_plan_next_input(ctx);
    for (size_t i = 0; i < ei_tree_len(a->groups); i++) {
        struct json_object *group = ei_tree_at(a->groups, i);
        const char *name = ei_plan_add_item(ctx, list, ei_tree_copy(ei_tree_at(values, i)),
                                            ei_plan_item_name(group, "group_key"));
        json_object_array_add(a->map.from, ei_tree_copy(group));
        json_object_array_add(a->map.to, ei_tree_column(input, name));
    }
}

void ei_plan_group_by_first(struct json_object *node, size_t count) {
    struct json_object *groups = json_object_new_array(), *set = json_object_new_array();
    ei_tree_set(node, "group_expressions", groups);
    ei_tree_set(node, "group_sets", json_object_new_array());
    for (size_t i = 0; i < count; i++) {
        json_object_array_add(groups, ei_tree_int((int64_t)i + 1));
        json_object_array_add(set, json_object_new_int64((int64_t)i));
    }
    if (count > 0)
        json_object_array_add(ei_tree_get(node, "group_sets"), set);
    else
        json_object_put(set);
}

/* The calls with DISTINCT: their arguments become keys in the list. Constants alone are none: a key
 * of nothing keeps a task without rows from sending one. */
static void keep_values(struct ei_plan_ctx *ctx, struct ei_plan_block *b, struct ei_plan_agg *a,
                        struct json_object *list) {
    struct ei_plan_sending s = {
        .ctx = ctx, .b = b, .a = a, .list = list, .input = ei_plan_next_input(ctx)};
    struct json_object *from = ei_plan_own(ctx, json_object_new_array());
    struct json_object *to = ei_plan_own(ctx, json_object_new_array());
    for (size_t i = 0; i < ei_tree_len(a->aggregates); i++) {
        struct json_object *aggregate = ei_tree_at(a->aggregates, i);
        if (!ei_plan_agg_counts_once(aggregate))
            continue;
        json_object_array_add(from, ei_tree_copy(aggregate));
        json_object_array_add(to, ei_plan_send_arguments(&s, aggregate));
    }
    if (ei_tree_len(from) > 0 && ei_tree_len(list) == 0)
        (void)ei_plan_add_item(ctx, list, ei_tree_int(1), "one");
    for (size_t i = 0; i < ei_tree_len(from); i++) {
        json_object_array_add(a->map.from, ei_tree_copy(ei_tree_at(from, i)));
        json_object_array_add(a->map.to, ei_tree_copy(ei_tree_at(to, i)));
    }
}

/* Few go to one task, which can order them, too: that spares a stage. */
uint64_t ei_plan_partial_rows(const struct ei_plan_ctx *ctx, const struct ei_plan_block *b,
                              struct json_object *list, size_t keys) {
    uint64_t guess = b->base.rows / 8 + 1;
    double most =
        ei_plan_groups_of(ctx, &b->scope, list, keys) * EI_SPLITS_A_SLOT * ctx->env->slots;
    return most > 0 && most < (double)guess ? (uint64_t)most : guess;
}

int ei_plan_aggregate_partial(struct ei_plan_ctx *ctx, struct ei_plan_block *b,
                              struct ei_plan_agg *a, struct ei_plan_frag *out) {
    struct json_object *list = json_object_new_array();
    struct json_object *node = ei_plan_own(ctx, ei_plan_block_select(b, list));
    ei_plan_add_groups(ctx, a, a->groups, list);
    keep_values(ctx, b, a, list);
    size_t keys = ei_tree_len(list);
    int status = EI_PLAN_OK;
    for (size_t i = 0; i < ei_tree_len(a->aggregates) && status == EI_PLAN_OK; i++) {
        struct ei_plan_template t = ei_plan_template_of(ei_tree_at(a->aggregates, i));
        if (!ei_plan_agg_counts_once(ei_tree_at(a->aggregates, i)))
            status = ei_plan_add_aggregate(ctx, a, i, a->rules[i]->partials, &t, list, keys);
    }
    if (status != EI_PLAN_OK)
        return status;
    if (ei_tree_len(list) == 0) /* SELECT 1 … HAVING true: a row a task is all that is needed */
        (void)ei_plan_add_item(ctx, list, ei_tree_int(1), "one");
    ei_plan_group_by_first(node, keys);
    struct ei_plan_frag first;
    ei_plan_frag_like(&first, &b->base);
    free(first.what);
    first.what = ei_asprintf("%s, partial aggregate", b->base.what);
    first.tree = node;
    first.again = true;
    first.rows = keys == 0 ? 1 : ei_plan_partial_rows(ctx, b, list, keys);
    const char *input = NULL;
    status = ei_plan_aggregate_send(ctx, b, a, &first, out, &input);
    if (status == EI_PLAN_OK && b->branch_count == 0) {
        ei_plan_offer_ungrouped(ctx, b, keys);
        ei_plan_sums_beside(ctx, b, a, keys);
    }
    ei_plan_frag_release(&first);
    return status != EI_PLAN_OK ? status : ei_plan_aggregate_finish(ctx, b, a, input, out);
}
