/* The metadata columns of a table, such as _metadata and _pos. A scan only offers them: one becomes
 * a hidden column of the scan and of the relations above it when it is first named. */
#include "spark/analyze/internal.h"

struct search {
    struct ei_strings parts;
    size_t place; /* of the column's name, after its qualifier */
    struct ei_attribute column;
    unsigned found;
};

static const struct ei_rel *with_hidden(struct ei_compiler *c, struct ei_rel *rel,
                                        struct ei_attribute column) {
    if (ei_find_column(rel, column.id) != NULL)
        return rel;
    rel->hidden = ei_attributes_copy(c, rel->hidden);
    EI_APPEND(c, &rel->hidden, column);
    if (rel->kind == EI_REL_WINDOW) { /* its own stays the last one */
        rel->hidden.items[rel->hidden.count - 1] = rel->hidden.items[rel->hidden.count - 2];
        rel->hidden.items[rel->hidden.count - 2] = column;
    }
    return rel;
}

/* NULL if no scan below has it. `qualified`: an alias above has had the qualifier, or there is
 * none. */
static const struct ei_rel *expose(struct ei_compiler *c, const struct ei_rel *rel, bool qualified,
                                   struct search *s) {
    if (rel == NULL)
        return NULL;
    bool renames =
        rel->kind == EI_REL_ALIAS && rel->columns.count > 0 &&
        rel->columns.items->qualifier.items != rel->input->columns.items->qualifier.items;
    if (renames && !qualified && !ei_has_qualifier(c, rel->columns.items, s->parts.items, s->place))
        return NULL;
    for (size_t i = 0; rel->kind == EI_REL_SCAN && qualified && i < rel->scan.metadata.count; i++)
        if (ei_same_name(c, rel->scan.metadata.items[i].name, s->parts.items[s->place])) {
            s->found++;
            s->column = rel->scan.metadata.items[i];
            return with_hidden(c, ei_rel_copy(c, rel), s->column);
        }
    bool join = rel->kind == EI_REL_JOIN;
    if (!join && rel->kind != EI_REL_ALIAS &&
        (!ei_is_transparent(rel) || rel->kind == EI_REL_CACHED))
        return NULL;
    const struct ei_rel *left = expose(c, rel->input, qualified || renames, s);
    bool has_right = join && rel->columns.count > rel->input->columns.count;
    const struct ei_rel *right = has_right ? expose(c, rel->right, qualified, s) : NULL;
    if (left == NULL && right == NULL)
        return NULL;
    struct ei_rel *copy = ei_rel_copy(c, rel);
    *(left != NULL ? &copy->input : &copy->right) = left != NULL ? left : right;
    s->column.nullable |= join;
    return with_hidden(c, copy, s->column);
}

int ei_find_metadata_column(struct ei_compiler *c, struct ei_scope *scope, struct ei_strings parts,
                            struct ei_attribute *column, size_t *place) {
    for (*place = 0; scope != NULL && *place < parts.count; ++*place) {
        struct search s = {parts, *place};
        const struct ei_rel *input =
            parts.items[*place][0] == '_' ? expose(c, scope->input, *place == 0, &s) : NULL;
        if (s.found > 1) {
            (void)ei_analysis_error(
                c, "AMBIGUOUS_REFERENCE",
                "Reference %s is ambiguous: put the name of its table before it.",
                ei_quote_parts(c, parts));
            return -1;
        }
        if (input != NULL) {
            scope->input = input;
            *column = s.column;
            return 0;
        }
    }
    return 1;
}
