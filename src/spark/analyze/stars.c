/* Expressions that stand for several columns: *, t.*, s.*, df["*"] and colRegex(). */
#include "spark/analyze/internal.h"

#include <string.h>

/* ---- EXCEPT ---- */

/* Is `e` the value `of`, or a field of it at any depth? Appends the names of the fields. */
static bool is_inside(struct ei_compiler *c, const struct ei_expr *e, const struct ei_expr *of,
                      struct ei_strings *path) {
    if (ei_expr_equal(e, of))
        return true;
    if (e->args.count != 2 || e->name == NULL || !is_inside(c, e->args.items[0], of, path))
        return false;
    EI_APPEND(c, path, e->name);
    return true;
}

static int leave_out(struct ei_compiler *c, const struct ei_expr *star, struct ei_strings name,
                     const struct ei_expr **items, const struct ei_expr *const *all, size_t count) {
    const struct ei_rel *input = c->analysis->scope->input;
    struct ei_expr *ref = ei_expr_name(c, "");
    const struct ei_expr *left_out = NULL;
    ref->ref.parts = (struct ei_strings){0};
    for (size_t i = 0; i < star->ref.parts.count + name.count; i++)
        EI_APPEND(c, &ref->ref.parts,
                  i < star->ref.parts.count ? star->ref.parts.items[i]
                                            : name.items[i - star->ref.parts.count]);
    int rc = input != NULL ? ei_match_column(c, input, ref->ref.parts, &left_out) : 1;
    if (rc == 1) {
        ref->ref.parts = name;
        left_out = ei_resolve_name(c, ref);
    }
    if (left_out == NULL)
        return -1;
    bool found = false;
    for (size_t i = 0; i < count; i++) {
        struct ei_strings path = {0};
        if (!is_inside(c, left_out, all[i], &path))
            continue;
        if (items[i] == NULL || (path.count == 0 && items[i] != all[i])) {
            (void)ei_analysis_error(c, "EXCEPT_OVERLAPPING_COLUMNS",
                                    "Columns in an EXCEPT list must be distinct and "
                                    "non-overlapping, but %s is there twice",
                                    ei_quote_parts(c, name));
            return -1;
        }
        found = true;
        const struct ei_expr *fields = ei_literal_string(c, ei_quote_parts(c, path));
        items[i] = path.count == 0
                       ? NULL
                       : ei_named(c, EI_APPLY(c, "drop_field", items[i], fields), all[i]->name);
        if (path.count > 0 && items[i] == NULL)
            return -1;
    }
    if (!found)
        (void)ei_unresolved_column(c, input, name);
    return found ? 0 : -1;
}

/* ---- stars ---- */

static void append_columns(struct ei_compiler *c, struct ei_attributes list,
                           struct ei_strings qualifier, struct ei_exprs *out) {
    for (size_t i = 0; i < list.count; i++)
        if (ei_has_qualifier(c, &list.items[i], qualifier.items, qualifier.count))
            EI_APPEND(c, out, ei_expr_column(c, &list.items[i]));
}

static int name_matches(struct ei_compiler *c, const char *pattern, const char *name) {
    pattern = ei_format(c, "%s\\A(?:%s)\\z", c->case_sensitive ? "" : "(?i)", pattern);
    return c->ask->finds != NULL ? c->ask->finds(pattern, name) : -1;
}

static int columns_of_plan(struct ei_compiler *c, const struct ei_rel *input,
                           const struct ei_expr *star, struct ei_exprs *out) {
    const struct ei_rel *own = ei_find_plan(input, star->ref.plan_id);
    for (size_t i = 0; own != NULL && i < own->columns.count; i++) {
        const struct ei_attribute *column = ei_find_column(input, own->columns.items[i].id);
        if (column != NULL)
            EI_APPEND(c, out, ei_expr_column(c, column));
        else if (star->kind != EI_EXPR_REGEX ||
                 name_matches(c, star->name, own->columns.items[i].name) != 0)
            own = NULL;
    }
    if (own == NULL)
        (void)ei_analysis_error(c, "CANNOT_RESOLVE_DATAFRAME_COLUMN",
                                "Cannot resolve dataframe column \"*\": its DataFrame, or one of "
                                "its columns, is not in this one");
    return own != NULL ? 0 : -1;
}

static int fields_of(struct ei_compiler *c, const struct ei_expr *star, struct ei_exprs *out) {
    const struct ei_rel *input = c->analysis->scope->input;
    const struct ei_expr *of = NULL;
    int rc = input != NULL ? ei_match_column(c, input, star->ref.parts, &of) : 1;
    struct ei_attribute metadata;
    size_t place;
    if (rc == 1 && (rc = ei_find_metadata_column(c, c->analysis->scope, star->ref.parts, &metadata,
                                                 &place)) == 0) {
        of = ei_expr_column(c, &metadata);
        rc = place + 1 < star->ref.parts.count;
    }
    if (rc == 1)
        (void)ei_analysis_error(c, "CANNOT_RESOLVE_STAR_EXPAND",
                                "Cannot resolve %s.*: it is neither a table nor a struct here",
                                ei_quote_parts(c, star->ref.parts));
    else if (rc == 0 && of->type->kind != EI_SPARK_STRUCT)
        (void)ei_analysis_error(c, "CANNOT_RESOLVE_STAR_EXPAND",
                                "Can only star expand struct data types, but %s is \"%s\"",
                                ei_quote_parts(c, star->ref.parts), ei_sql_type(c, of->type));
    if (rc != 0 || of->type->kind != EI_SPARK_STRUCT)
        return -1;
    for (size_t i = 0; i < ei_type_count(of->type); i++) {
        /* By name, so that it equals the same field elsewhere; unless the name is there twice. */
        const char *name = ei_type_member(of->type, i)->name;
        size_t namesakes = 0;
        for (const struct ei_spark_type *m = of->type->child; m != NULL; m = m->next)
            namesakes += ei_same_name(c, m->name, name);
        const struct ei_expr *field =
            namesakes == 1 ? ei_field(c, of, name) : ei_field_at(c, of, i);
        if (field == NULL)
            return -1;
        EI_APPEND(c, out, field);
    }
    return 0;
}

static int columns_of(struct ei_compiler *c, const struct ei_expr *star, struct ei_exprs *out) {
    const struct ei_rel *input = c->analysis->scope->input;
    struct ei_frame *frame = c->analysis->frame;
    const struct ei_strings qualifier = star->ref.parts;
    if (star->ref.has_plan_id && qualifier.count == 0)
        return columns_of_plan(c, input, star, out);
    if (input != NULL && qualifier.count > 0)
        append_columns(c, input->hidden, qualifier, out);
    if (input != NULL)
        append_columns(c, input->columns, qualifier, out);
    if (out->count > 0 || qualifier.count == 0)
        return 0;
    if (frame != NULL && frame->outside != NULL && frame->outside->input != NULL)
        append_columns(c, frame->outside->input->columns, qualifier, out);
    for (size_t i = 0; i < out->count; i++)
        out->items[i] = ei_correlate(c, frame, out->items[i]);
    return out->count > 0 ? 0 : fields_of(c, star, out);
}

int ei_expand_star(struct ei_compiler *c, const struct ei_expr *star, struct ei_exprs *out) {
    struct ei_exprs all = {0};
    if (columns_of(c, star, &all) != 0)
        return -1;
    struct ei_exprs kept = ei_exprs_of(c, all.count, all.items);
    for (size_t i = 0; i < star->args.count; i++)
        if (leave_out(c, star, star->args.items[i]->ref.parts, kept.items, all.items, all.count) !=
            0)
            return -1;
    for (size_t i = 0; i < all.count; i++) {
        int matches = star->kind == EI_EXPR_REGEX ? name_matches(c, star->name, all.items[i]->name)
                                                  : kept.items[i] != NULL;
        if (matches < 0)
            return ei_spark_fail(c->fail, EI_SPARK_FAIL_PATTERN,
                                 "The pattern %s of colRegex() is no regular expression",
                                 star->name);
        if (matches > 0)
            EI_APPEND(c, out, kept.items[i]);
    }
    return 0;
}
