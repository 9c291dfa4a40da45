/* UNION, INTERSECT, EXCEPT: both sides are planned; equal rows meet in one partition. UNION ALL
 * puts one behind the other where that is the result, and spreads the rows in a FROM. */
#include "sql/plan/internal.h"

#include <stdlib.h>
#include <string.h>

int ei_plan_convert(struct ei_plan_ctx *ctx, struct json_object **tree,
                    const struct ei_plan_schema *own, const struct ei_plan_schema *wanted) {
    struct json_object *derived = ei_tree_derived(ei_tree_copy(*tree), "side");
    int status = EI_PLAN_OK;
    *tree = ei_plan_own(ctx, ei_tree_select_node());
    ei_tree_set(*tree, "from_table", derived);
    for (size_t i = 0; i < wanted->count && status == EI_PLAN_OK; i++) {
        const char *name = ei_plan_own_string(ctx, ei_asprintf("c%zu", i + 1));
        const char *type = wanted->columns[i].type;
        struct json_object *item = ei_tree_column("side", name);
        json_object_array_add(ei_tree_get(derived, "column_name_alias"),
                              json_object_new_string(name));
        if (i >= own->count || strcmp(own->columns[i].type, type) != 0) {
            const struct ei_plan_template t = {.x = ei_plan_own(ctx, item)};
            const char *sql = ei_plan_own_string(ctx, ei_asprintf("CAST(x AS %s)", type));
            status = ei_plan_instantiate(ctx, sql, &t, &item);
        }
        if (status != EI_PLAN_OK)
            break;
        ei_tree_set_str(item, "alias", wanted->columns[i].name);
        json_object_array_add(ei_tree_get(*tree, "select_list"), item);
    }
    return status;
}

bool ei_plan_same_types(const struct ei_plan_schema *a, const struct ei_plan_schema *b) {
    bool same = a->count == b->count;
    for (size_t i = 0; same && i < a->count; i++)
        same = strcmp(a->columns[i].type, b->columns[i].type) == 0;
    return same;
}

int ei_plan_close_side(struct ei_plan_ctx *ctx, struct ei_plan_frag *f,
                       const struct ei_plan_schema *out, bool gather, uint32_t partitions,
                       struct json_object **reader) {
    int status = EI_PLAN_OK;
    uint32_t *keys = ei_calloc(out->count + 1, sizeof *keys);
    size_t key_count = 0;
    for (size_t i = 0; i < out->count; i++)
        if (ei_plan_hashable(out->columns[i].type))
            keys[key_count++] = (uint32_t)i;
    if (!gather && !ei_plan_same_types(&f->out, out)) /* equal values must have equal hashes */
        status = ei_plan_convert(ctx, &f->tree, &f->out, out);
    const char *input = NULL;
    if (status == EI_PLAN_OK)
        status = ei_plan_close(ctx, f,
                               gather ? EIDER__V1__DISTRIBUTION__DISTRIBUTION_GATHER
                                      : EIDER__V1__DISTRIBUTION__DISTRIBUTION_HASH,
                               keys, key_count, partitions, &input);
    free(keys);
    if (status != EI_PLAN_OK)
        return status;
    struct ei_plan_frag read = {0};
    ei_plan_reader(ctx, input, &read);
    const struct ei_plan_schema *schema = ei_plan_input_find(ctx, input)->schema;
    struct json_object *list = json_object_new_array();
    for (size_t i = 0; i < schema->count; i++) {
        struct json_object *item = ei_tree_column(input, schema->columns[i].name);
        const char *name = gather ? f->out.columns[i].name : out->columns[i].name;
        if (strcmp(name, schema->columns[i].name) != 0)
            ei_tree_set_str(item, "alias", name);
        json_object_array_add(list, item);
    }
    ei_tree_set(read.tree, "select_list", list);
    *reader = read.tree;
    ei_plan_schema_release(&read.out);
    return EI_PLAN_OK;
}

bool ei_plan_can_hash(const struct ei_plan_schema *out) {
    for (size_t i = 0; i < out->count; i++)
        if (ei_plan_hashable(out->columns[i].type))
            return true;
    return false;
}

/* A set operation without ALL does not count how often a row comes, so a task sends it once. */
static void drop_duplicates(struct ei_plan_ctx *ctx, struct ei_plan_frag *f) {
    if (f->spread != EI_PLAN_SPLIT || !ei_plan_is_streaming(ctx, f->tree))
        return;
    for (size_t i = 0; i < f->out.count; i++)
        if (!ei_plan_hashable(f->out.columns[i].type))
            return;
    ei_plan_add_distinct(f->tree);
}

static int plan_sides(struct ei_plan_ctx *ctx, struct json_object *node, bool gather,
                      struct ei_plan_frag sides[2], struct ei_plan_frag *out) {
    static const char *const KEYS[2] = {"left", "right"};
    int status = EI_PLAN_OK;
    uint32_t partitions = ei_plan_partitions(ctx, sides[0].rows + sides[1].rows);
    gather = gather || partitions == 1 || !ei_plan_can_hash(&out->out);
    bool single = sides[0].spread == EI_PLAN_SINGLE && sides[1].spread == EI_PLAN_SINGLE;
    for (size_t i = 0; i < 2 && status == EI_PLAN_OK; i++) {
        struct json_object *reader = sides[i].tree;
        if (!single && !ei_tree_flag(node, "setop_all"))
            drop_duplicates(ctx, &sides[i]);
        if (!single)
            status = ei_plan_close_side(ctx, &sides[i], &out->out, gather, partitions, &reader);
        if (status == EI_PLAN_OK)
            ei_tree_set(node, KEYS[i], ei_tree_copy(reader));
    }
    out->tree = node;
    out->spread = gather || single ? EI_PLAN_SINGLE : EI_PLAN_HASH;
    out->partitions = partitions;
    out->rows = sides[0].rows + sides[1].rows;
    out->what = ei_strdup(single ? "finish" : "combine");
    return status;
}

static int plan_setop(struct ei_plan_ctx *ctx, struct json_object *node, struct ei_plan_frag *out);

/* Each branch of a longer UNION is cast once, to the types of all: twice can give another value. */
static int plan_side(struct ei_plan_ctx *ctx, struct json_object *node, const char *key,
                     const struct ei_plan_schema *all, struct ei_plan_frag *out) {
    struct json_object *side = ei_tree_get(node, key);
    if (!ei_tree_is(node, "setop_type", "UNION"))
        return ei_plan_node(ctx, side, out);
    if (ei_tree_flag(side, EI_PLAN_PART)) {
        ei_plan_schema_copy(&out->out, all);
        return plan_setop(ctx, side, out);
    }
    int status = ei_plan_node(ctx, side, out);
    if (status != EI_PLAN_OK || !ei_tree_flag(node, EI_PLAN_PART) ||
        ei_plan_same_types(&out->out, all))
        return status;
    status = ei_plan_convert(ctx, &out->tree, &out->out, all);
    ei_plan_schema_release(&out->out);
    ei_plan_schema_copy(&out->out, all);
    return status;
}

/* out->out has its columns. */
static int plan_setop(struct ei_plan_ctx *ctx, struct json_object *node, struct ei_plan_frag *out) {
    struct ei_plan_modifiers m = {0};
    struct ei_plan_frag sides[2] = {{0}, {0}};
    int status = EI_PLAN_OK;
    struct json_object *modifiers = ei_plan_own(ctx, ei_tree_copy(ei_tree_get(node, "modifiers")));
    ei_plan_modifiers_take(ctx, node, &m);
    m.of_result = node == ctx->root;
    const char *type = ei_tree_str(node, "setop_type");
    bool all = strcmp(type, "UNION") == 0 && ei_tree_flag(node, "setop_all");
    if (m.distinct)
        status = ei_plan_whole(ctx, "DISTINCT over a set operation");
    if (status == EI_PLAN_OK)
        status = plan_side(ctx, node, "left", &out->out, &sides[0]);
    if (status == EI_PLAN_OK)
        status = plan_side(ctx, node, "right", &out->out, &sides[1]);
    bool by_name = strcmp(type, "UNION_BY_NAME") == 0;
    if (status == EI_PLAN_OK)
        status = plan_sides(ctx, node, by_name || (all && (!ctx->in_from || m.limit != NULL)),
                            sides, out);
    ei_plan_frag_release(&sides[0]);
    ei_plan_frag_release(&sides[1]);
    if (status != EI_PLAN_OK || (m.orders == NULL && m.limit == NULL))
        return status;
    if (out->spread == EI_PLAN_SINGLE) {
        ei_tree_set(node, "modifiers", ei_tree_copy(modifiers));
        return status;
    }
    status = ei_plan_modifiers_bind(ctx, NULL, node, &out->out, &m);
    if (status == EI_PLAN_OK)
        status = ei_plan_order_limit(ctx, &m, out);
    ei_plan_modifiers_release(&m);
    return status;
}

int ei_plan_setop(struct ei_plan_ctx *ctx, struct json_object *node, struct ei_plan_frag *out) {
    int status = ei_plan_describe(ctx, node, &out->out);
    return status == EI_PLAN_OK ? plan_setop(ctx, node, out) : status;
}
