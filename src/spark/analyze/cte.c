/* WITH. A CTE is analyzed once, and each use reads it under new ids. */
#include "spark/analyze/internal.h"
#include "spark/io/snapshots.h"

#include <inttypes.h>
#include <stdlib.h>

struct ei_bound_cte {
    struct ei_bound_cte *next;
    const char *name;
    const struct ei_rel *rel; /* NULL: it is recursive, and its first part is being analyzed */
    unsigned uses;
    bool recursing;               /* `rel` is the rows of the round before */
    const struct ei_frame *frame; /* of the WITH */
};

static struct ei_bound_cte *bind(struct ei_compiler *c, const char *name) {
    struct ei_bound_cte *bound = ei_arena_calloc(c->arena, 1, sizeof *bound);
    bound->next = c->analysis->ctes;
    bound->name = name;
    bound->frame = c->analysis->frame;
    c->analysis->ctes = bound;
    return bound;
}

static struct ei_bound_cte *find(const struct ei_compiler *c, const char *name) {
    struct ei_bound_cte *bound = c->analysis->ctes;
    while (bound != NULL && !ei_same_name(c, bound->name, name))
        bound = bound->next;
    return bound;
}

static const struct ei_rel *with_names(struct ei_compiler *c, const struct ei_cte *cte,
                                       const struct ei_rel *rel) {
    return rel != NULL ? ei_alias_columns(c, ei_rel_alias(c, NULL, cte->name, cte->columns), rel, 0)
                       : NULL;
}

/* ---- recursion ---- */

static const struct ei_rel *rows_so_far(struct ei_compiler *c, const struct ei_rel *anchor,
                                        uint32_t id) {
    struct ei_attributes columns = ei_attributes_copy(c, anchor->columns);
    struct ei_strings sql = {0};
    for (size_t i = 0; i < columns.count; i++) {
        columns.items[i].nullable = true;
        EI_APPEND(c, &sql, ei_format(c, "r%" PRIu32 "_%zu", id, i));
    }
    return ei_rel_scan_as(c, ei_format(c, "r%" PRIu32, id), columns, sql);
}

static const struct ei_rel *recursion(struct ei_compiler *c, const struct ei_cte *cte,
                                      const struct ei_rel *written, struct ei_rel *out) {

    struct ei_exprs step = ei_all_columns(c, out->right);
    if (!written->set.all)
        return ei_analysis_error(c, "UNION_NOT_SUPPORTED_IN_RECURSIVE_CTE",
                                 "The recursive CTE `%s` needs UNION ALL, not UNION", cte->name);
    if (step.count != out->columns.count)
        return ei_analysis_error(c, "NUM_COLUMNS_MISMATCH",
                                 "The parts of the recursive CTE `%s` have %zu and %zu columns",
                                 cte->name, out->columns.count, step.count);
    out->columns = ei_project_anew(c, out->input)->columns;
    out->hidden = (struct ei_attributes){0};
    for (size_t i = 0; i < step.count; i++) {
        struct ei_attribute *column = &out->columns.items[i];
        const struct ei_spark_type *type = ei_wider_type(c, column->type, step.items[i]->type);
        if (type == NULL || !ei_type_same(type, column->type))
            return ei_analysis_error(c, "CANNOT_MERGE_INCOMPATIBLE_DATA_TYPE",
                                     "Column `%s` of the recursive CTE `%s` is \"%s\" at first and "
                                     "then \"%s\": cast it in the first part",
                                     column->name, cte->name, ei_sql_type(c, column->type),
                                     ei_sql_type(c, step.items[i]->type));
        column->type = type;
        column->nullable |= step.items[i]->nullable;
        step.items[i] = ei_coerce(c, step.items[i], type);
    }
    out->recursion.max_levels = cte->max_levels != 0
                                    ? cte->max_levels
                                    : ei_compiler_number(c, "spark.sql.cteRecursionLevelLimit");
    return (out->right = ei_project(c, out->right, step)) != NULL ? out : NULL;
}

/* The body of a CTE that may refer to itself: on the right of its UNION, below any WITH. */
static const struct ei_rel *recursive_body(struct ei_compiler *c, const struct ei_cte *cte,
                                           const struct ei_rel *body, struct ei_bound_cte *bound);

static int bind_all(struct ei_compiler *c, const struct ei_rel *with);

static const struct ei_rel *below_with(struct ei_compiler *c, const struct ei_cte *cte,
                                       const struct ei_rel *body, struct ei_bound_cte *bound) {
    if (ei_compiler_enter(c) != 0)
        return NULL;
    const struct ei_rel *rel =
        bind_all(c, body) == 0 ? recursive_body(c, cte, body->input, bound) : NULL;
    ei_compiler_leave(c);
    return rel;
}

static const struct ei_rel *recursive_body(struct ei_compiler *c, const struct ei_cte *cte,
                                           const struct ei_rel *body, struct ei_bound_cte *bound) {
    if (body->kind == EI_REL_WITH)
        return below_with(c, cte, body, bound);
    if (body->kind != EI_REL_SET || body->set.kind != EI_SET_UNION)
        return ei_analyze(c, body);
    const struct ei_rel *anchor = with_names(c, cte, ei_analyze(c, body->input));
    if (anchor == NULL)
        return NULL;
    struct ei_rel *out = ei_resolved(c, EI_REL_RECURSION, anchor);
    out->recursion.id = ei_compiler_id(c);
    bound->rel = rows_so_far(c, anchor, out->recursion.id);
    bound->recursing = true;
    out->right = ei_analyze(c, body->right);
    bound->recursing = false;
    if (out->right == NULL)
        return NULL;
    if (bound->uses > 0)
        return recursion(c, cte, body, out);
    struct ei_rel *plain = ei_rel_copy(c, body);
    plain->right = out->right;
    return ei_analyze_set(c, plain, anchor);
}

/* ---- WITH ---- */

/* Can it be computed apart from the query around it? */
static bool stands_alone(const struct ei_compiler *c, const struct ei_rel *rel) {
    for (const struct ei_bound_cte *b = c->analysis->ctes; b != NULL; b = b->next)
        if (b->recursing)
            return false;
    return c->analysis->frame == NULL && c->analysis->arguments.count == 0 && !rel->streaming;
}

static int bind_all(struct ei_compiler *c, const struct ei_rel *with) {
    for (size_t i = 0; i < with->with.count; i++) {
        const struct ei_cte *cte = &with->with.items[i];
        if (find(c, cte->name) != NULL &&
            ei_compiler_setting_is(c, "spark.sql.legacy.ctePrecedencePolicy", "EXCEPTION")) {
            (void)ei_analysis_error(c, "AMBIGUOUS_ALIAS_IN_NESTED_CTE",
                                    "Name `%s` is ambiguous in nested CTE. Rename it, or set "
                                    "spark.sql.legacy.ctePrecedencePolicy to CORRECTED.",
                                    cte->name);
            return -1;
        }
        struct ei_bound_cte *bound = with->with.recursive ? bind(c, cte->name) : NULL;
        const struct ei_rel *rel = with_names(
            c, cte,
            bound != NULL ? recursive_body(c, cte, cte->rel, bound) : ei_analyze(c, cte->rel));
        if (rel == NULL)
            return -1;
        if (bound != NULL)
            c->analysis->ctes = bound;
        else
            bound = bind(c, cte->name);
        struct ei_rel *shared = ei_resolved(c, EI_REL_SHARED, rel);
        shared->hidden = (struct ei_attributes){0};
        shared->uses = stands_alone(c, rel) ? &bound->uses : NULL;
        bound->rel = shared;
        bound->uses = 0;
    }
    return 0;
}

const struct ei_rel *ei_analyze_with(struct ei_compiler *c, const struct ei_rel *rel,
                                     const struct ei_rel *input) {
    struct ei_bound_cte *outer = c->analysis->ctes;
    input = bind_all(c, rel) == 0 ? ei_analyze(c, rel->input) : NULL;
    c->analysis->ctes = outer;
    return input;
}

const struct ei_rel *ei_analyze_table(struct ei_compiler *c, const struct ei_rel *rel,
                                      const struct ei_rel *input) {
    struct ei_bound_cte *bound =
        rel->table.name.count == 1 ? find(c, rel->table.name.items[0]) : NULL;
    (void)input;
    if (bound == NULL)
        return ei_lookup_table(c, rel);
    if (rel->table.version != NULL || rel->table.time != NULL)
        return ei_no_time_travel(c, rel->table.name);
    if (bound->rel == NULL)
        return ei_analysis_error(c, "INVALID_RECURSIVE_CTE",
                                 "The recursive CTE `%s` must be a UNION ALL whose first part does "
                                 "not refer to it",
                                 bound->name);
    if (bound->recursing && bound->frame != c->analysis->frame)
        return ei_analysis_error(c, "INVALID_RECURSIVE_REFERENCE.PLACE",
                                 "The recursive CTE `%s` cannot refer to itself in a subquery",
                                 bound->name);
    bound->uses++;
    return ei_resolved(c, EI_REL_ALIAS, ei_project_anew(c, bound->rel));
}
