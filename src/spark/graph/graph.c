/* The message GraphFramesAPI, and the methods that are a few joins. */
#include "spark/graph/graph.h"

#include "spark/decode/decode.h"
#include "spark/settings/settings.h"

#include <stdio.h>

#define API "type.googleapis.com/org.graphframes.connect.proto.GraphFramesAPI"

void *ei_graph_illegal(struct ei_graph *g, const char *fmt, ...) {
    char text[EI_ERROR_TEXT_MAX];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    (void)ei_spark_fail(g->c->fail, EI_SPARK_FAIL_ILLEGAL, "%s", text);
    return NULL;
}

/* Plans and expressions arrive as bytes, which the gateway has not checked. */
static const struct ei_expr *column_or_text(struct ei_compiler *c, struct ei_pb m) {
    struct ei_pb_field column;
    if (!ei_pb_find(m, 1, &column))
        return ei_parse_expression(c, ei_decode_text(c, m, 2));
    return ei_spark_message_check("Expression", column.body, c->fail) == 0
               ? ei_decode_expression(c, column.body)
               : NULL;
}

static const struct ei_rel *plan_of(struct ei_compiler *c, struct ei_pb plan) {
    struct ei_pb root = ei_pb_message(plan, 1);
    return ei_spark_message_check("Relation", root, c->fail) == 0
               ? ei_analyze(c, ei_decode_relation(c, root))
               : NULL;
}

const struct ei_expr *ei_graph_expression(struct ei_graph *g, uint32_t field) {
    return column_or_text(g->c, ei_pb_message(g->call, field));
}

int ei_graph_expressions(struct ei_graph *g, uint32_t field, struct ei_exprs *out) {
    return ei_decode_list(g->c, g->call, field, column_or_text, out);
}

/* ---- building blocks ---- */

/* The keys are columns of their own, so that joins on them are planned as any other. */
static const struct ei_rel *nested(struct ei_graph *g, const struct ei_rel *rel, const char *name,
                                   struct ei_exprs keys) {
    struct ei_exprs items = {0};
    if (rel == NULL)
        return NULL;
    EI_APPEND(g->c, &items,
              ei_named(g->c, ei_apply(g->c, "struct", ei_all_columns(g->c, rel)), name));
    for (size_t i = 0; i < keys.count; i++)
        EI_APPEND(g->c, &items, ei_named(g->c, keys.items[i], ""));
    return ei_project(g->c, rel, items);
}

struct ei_graph_side ei_graph_vertex(struct ei_graph *g, const struct ei_rel *vertices,
                                     const char *name) {
    const struct ei_rel *rel = nested(g, vertices, name, EI_EXPRS(g->c, g->id));
    if (rel == NULL)
        return (struct ei_graph_side){0};
    const struct ei_exprs all = ei_all_columns(g->c, rel);
    return (struct ei_graph_side){.rel = rel, .row = all.items[0], .id = all.items[1]};
}

struct ei_graph_side ei_graph_edge(struct ei_graph *g, const struct ei_rel *edges,
                                   const char *name) {
    const struct ei_rel *rel = nested(g, edges, name, EI_EXPRS(g->c, g->src, g->dst));
    if (rel == NULL)
        return (struct ei_graph_side){0};
    const struct ei_exprs all = ei_all_columns(g->c, rel);
    return (struct ei_graph_side){
        .rel = rel, .row = all.items[0], .src = all.items[1], .dst = all.items[2]};
}

const struct ei_rel *ei_graph_join(struct ei_graph *g, enum ei_join_kind kind,
                                   const struct ei_rel *left, const struct ei_rel *right,
                                   const struct ei_expr *condition) {
    if (left == NULL || right == NULL || condition == NULL)
        return NULL;
    struct ei_rel *join = ei_rel_new(g->c, EI_REL_JOIN, left);
    join->right = right;
    join->join.kind = kind;
    join->join.condition = condition->kind == EI_EXPR_LITERAL ? NULL : condition;
    return ei_analyze(g->c, join);
}

const struct ei_rel *ei_graph_union(struct ei_graph *g, const struct ei_rel *a,
                                    const struct ei_rel *b) {
    if (a == NULL || b == NULL)
        return NULL;
    struct ei_rel *both = ei_rel_new(g->c, EI_REL_SET, a);
    both->right = b;
    both->set.kind = EI_SET_UNION;
    both->set.all = both->set.by_name = both->set.allow_missing = true;
    return ei_analyze(g->c, both);
}

const struct ei_rel *ei_graph_with(struct ei_graph *g, const struct ei_rel *rel, const char *name,
                                   const struct ei_expr *e) {
    if (rel == NULL || e == NULL)
        return NULL;
    struct ei_rel *with = ei_rel_new(g->c, EI_REL_WITH_COLUMNS, rel);
    with->exprs = EI_EXPRS(g->c, ei_expr_alias(g->c, e, name));
    return ei_analyze(g->c, with);
}

const struct ei_rel *ei_graph_ends(struct ei_graph *g) {
    struct ei_compiler *c = g->c;
    return ei_graph_union(g, ei_project(c, g->edges, EI_EXPRS(c, ei_named(c, g->src, "id"))),
                          ei_project(c, g->edges, EI_EXPRS(c, ei_named(c, g->dst, "id"))));
}

const struct ei_rel *ei_graph_by_id(struct ei_graph *g, const struct ei_rel *rel,
                                    struct ei_exprs aggregates) {
    struct ei_compiler *c = g->c;
    struct ei_grouping by_id = {.kind = EI_GROUP_KEYS};
    struct ei_rel *select = ei_rel_select(c, rel, aggregates);
    EI_APPEND(c, &by_id.lists, EI_EXPRS(c, ei_expr_name(c, "id")));
    EI_APPEND(c, &select->select.grouping, by_id);
    select->select.grouped = select->select.keys_first = true;
    return ei_analyze(c, select);
}

/* ---- methods ---- */

static const struct ei_rel *triplets(struct ei_graph *g) {
    struct ei_compiler *c = g->c;
    const struct ei_graph_side src = ei_graph_vertex(g, g->vertices, "src");
    const struct ei_graph_side edge = ei_graph_edge(g, g->edges, "edge");
    const struct ei_graph_side dst = ei_graph_vertex(g, g->vertices, "dst");
    const struct ei_rel *rel = ei_graph_join(g, EI_JOIN_KIND_INNER, edge.rel, src.rel,
                                             EI_APPLY(c, "==", edge.src, src.id));
    rel = ei_graph_join(g, EI_JOIN_KIND_INNER, rel, dst.rel, EI_APPLY(c, "==", edge.dst, dst.id));
    return rel != NULL ? ei_project(c, rel, EI_EXPRS(c, src.row, edge.row, dst.row)) : NULL;
}

/* Appends to *all the columns id and MSG, which is a struct if there are several messages. */
static int add_messages(struct ei_graph *g, uint32_t field, const char *to,
                        const struct ei_rel **all) {
    struct ei_compiler *c = g->c;
    struct ei_exprs sent = {0};
    if (ei_graph_expressions(g, field, &sent) != 0)
        return -1;
    const struct ei_rel *rel = sent.count > 0 ? triplets(g) : NULL;
    if (rel == NULL)
        return sent.count > 0 ? -1 : 0;
    const struct ei_expr *id = ei_column_named(c, rel, ei_format(c, "%s.id", to));
    const struct ei_expr *message =
        sent.count == 1 ? sent.items[0] : ei_expr_call(c, "struct", sent);
    if (id == NULL)
        return -1;
    rel = ei_analyze(
        c, ei_rel_select(
               c, rel, EI_EXPRS(c, ei_expr_alias(c, id, "id"), ei_expr_alias(c, message, "MSG"))));
    *all = *all != NULL ? ei_graph_union(g, *all, rel) : rel;
    return *all != NULL ? 0 : -1;
}

static const struct ei_rel *aggregate_messages(struct ei_graph *g) {
    const struct ei_rel *messages = NULL;
    struct ei_exprs aggregates = {0};
    if (add_messages(g, 2, "src", &messages) != 0 || add_messages(g, 3, "dst", &messages) != 0 ||
        ei_graph_expressions(g, 1, &aggregates) != 0)
        return NULL;
    if (messages == NULL || aggregates.count == 0)
        return ei_graph_illegal(g, "aggregateMessages needs aggCol, and sendToSrc or sendToDst");
    return ei_graph_by_id(g, messages, aggregates);
}

static const struct ei_rel *filtered(struct ei_graph *g, const struct ei_rel *rel, uint32_t field) {
    const struct ei_expr *condition = ei_graph_expression(g, field);
    return condition != NULL ? ei_analyze(g->c, ei_rel_filter(g->c, rel, condition)) : NULL;
}

static const struct ei_rel *filter_edges(struct ei_graph *g) {
    return filtered(g, g->edges, 1);
}

static const struct ei_rel *filter_vertices(struct ei_graph *g) {
    return filtered(g, g->vertices, 2);
}

static const struct ei_rel *drop_isolated(struct ei_graph *g) {
    struct ei_compiler *c = g->c;
    const struct ei_rel *ends = ei_graph_ends(g);
    if (ends == NULL)
        return NULL;
    return ei_graph_join(g, EI_JOIN_KIND_SEMI, g->vertices, ends,
                         EI_APPLY(c, "==", g->id, ei_expr_column(c, &ends->columns.items[0])));
}

static const struct {
    const char *name;
    ei_graph_method *analyze; /* NULL: it is refused */
} METHODS[] = {[3] = {"aggregateMessages", aggregate_messages},
               [4] = {"bfs", ei_graph_bfs},
               [5] = {"connectedComponents", ei_graph_components},
               [6] = {"dropIsolatedVertices", drop_isolated},
               [7] = {"detectingCycles"},
               [8] = {"filterEdges", filter_edges},
               [9] = {"filterVertices", filter_vertices},
               [10] = {"find", ei_graph_find_motif},
               [11] = {"labelPropagation", ei_graph_labels},
               [12] = {"pageRank", ei_graph_page_rank},
               [13] = {"parallelPersonalizedPageRank", ei_graph_page_ranks},
               [14] = {"powerIterationClustering", ei_graph_power_iteration},
               [15] = {"pregel", ei_graph_pregel},
               [16] = {"shortestPaths", ei_graph_shortest_paths},
               [17] = {"stronglyConnectedComponents", ei_graph_strong_components},
               [18] = {"svdPlusPlus"},
               [19] = {"triangleCount", ei_graph_triangles},
               [20] = {"triplets", triplets},
               [21] = {"k_core", ei_graph_cores},
               [22] = {"maximal_independent_set", ei_graph_independent_set},
               [23] = {"random walk embeddings"},
               [24] = {"aggregate_neighbors"},
               [25] = {"neighborhood_aware_cdlp"},
               [26] = {"all_paths"},
               [27] = {"hyper_anf"}};

const struct ei_rel *ei_analyze_extension(struct ei_compiler *c, const struct ei_rel *rel,
                                          const struct ei_rel *input) {
    const char *type = ei_decode_text(c, rel->message, 1);
    const struct ei_pb api = ei_pb_message(rel->message, 2);
    struct ei_pb_field method = {0};
    (void)input;
    if (strcmp(type, API) != 0)
        return ei_unsupported(
            c, "The extension %.200s is not supported, only GraphFrames and Delta Lake are", type);
    for (struct ei_pb rest = api; method.number < 3 && ei_pb_next(&rest, &method);)
        continue;
    bool known = method.number >= 3 && method.number < EI_ARRAY_LEN(METHODS);
    if (!known || METHODS[method.number].analyze == NULL)
        return ei_unsupported(c, "GraphFrames' %s is not supported: see docs/reference/graphs.md",
                              known ? METHODS[method.number].name
                                    : ei_format(c, "method number %u", method.number));
    struct ei_graph g = {
        .c = c, .m = {.c = c, .a = c->arena}, .call = method.body, .key = rel->source};
    if ((g.vertices = plan_of(c, ei_pb_message(api, 1))) == NULL ||
        (g.edges = plan_of(c, ei_pb_message(api, 2))) == NULL ||
        (g.id = ei_column_named(c, g.vertices, "id")) == NULL ||
        (g.src = ei_column_named(c, g.edges, "src")) == NULL ||
        (g.dst = ei_column_named(c, g.edges, "dst")) == NULL)
        return NULL;
    if (g.vertices->streaming || g.edges->streaming)
        return ei_unsupported(c, "A graph cannot be made of a stream");
    // cppcheck-suppress returnDanglingLifetime ; the result lives in the arena
    return METHODS[method.number].analyze(&g);
}
