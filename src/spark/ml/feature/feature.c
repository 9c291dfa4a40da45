/* What the feature transformers share. */
#include "spark/ml/feature/feature.h"

#include "foundation/base/hash.h"
#include "spark/show.h"

#include <stdlib.h>

/* ---- in row functions ---- */

static int by_index(const void *a, const void *b) {
    const struct ei_entry *x = a, *y = b;
    return (x->index > y->index) - (x->index < y->index);
}

struct ei_datum ei_feature_sparse(struct ei_arena *a, size_t size, struct ei_entry *entries,
                                  size_t count) {
    int32_t *indices = ei_arena_calloc(a, count + 1, sizeof *indices);
    double *values = ei_doubles(a, count + 1);
    size_t kept = 0;
    if (count > 1)
        qsort(entries, count, sizeof *entries, by_index);
    for (size_t i = 0; i < count; i++) {
        kept += kept == 0 || indices[kept - 1] != entries[i].index;
        indices[kept - 1] = entries[i].index;
        values[kept - 1] += entries[i].value;
    }
    return ei_datum_sparse(size, indices, values, kept);
}

int ei_feature_vector(struct ei_ml_call *call) {
    return ei_ml_call_vector(call, call->args[0].size);
}

size_t ei_feature_search(const double *values, size_t count, double x) {
    size_t low = 0;
    while (low < count) {
        size_t middle = low + (count - low) / 2;
        if (values[middle] < x)
            low = middle + 1;
        else
            count = middle;
    }
    return low;
}

/* The slot that has the term, or the empty one where it belongs. */
static size_t slot_of(const struct ei_term_index *t, struct ei_datum term) {
    bool text = term.kind == EI_DATUM_TEXT;
    size_t at =
        (text ? ei_hash_bytes(term.text, term.count) : ei_mix64((uint64_t)term.integer)) & t->mask;
    for (; t->slots[at] != 0; at = (at + 1) & t->mask) {
        const struct ei_datum other = ei_item(t->list, t->slots[at] - 1);
        if (text != (other.kind == EI_DATUM_TEXT) ||
            (term.kind == EI_DATUM_NULL) != (other.kind == EI_DATUM_NULL))
            continue;
        if (text ? other.count == term.count && memcmp(other.text, term.text, term.count) == 0
                 : other.integer == term.integer)
            break;
    }
    return at;
}

struct ei_term_index *ei_terms_of(struct ei_arena *a, struct ei_datum list) {
    struct ei_term_index *t = ei_arena_alloc(a, sizeof *t);
    *t = (struct ei_term_index){.list = list};
    while (t->mask < 2 * ei_datum_length(list))
        t->mask = 2 * t->mask + 1;
    t->slots = ei_arena_calloc(a, t->mask + 1, sizeof *t->slots);
    for (size_t i = 0; i < ei_datum_length(list); i++)
        t->slots[slot_of(t, ei_item(list, i))] = (uint32_t)i + 1;
    return t;
}

size_t ei_terms_find(const struct ei_term_index *t, struct ei_datum term) {
    return (size_t)t->slots[slot_of(t, term)] - 1;
}

/* ---- in plans ---- */

const struct ei_expr *ei_feature_input(struct ei_ml *m, const struct ei_rel *rel) {
    return ei_ml_column(m, rel, ei_ml_text(m, "inputCol"), EI_ML_VECTOR);
}

const struct ei_rel *ei_feature_map(struct ei_ml *m, const struct ei_rel *rel, const char *function,
                                    struct ei_datum parameters, size_t size) {
    const struct ei_expr *e = ei_ml_apply(m, function, EI_ML_TO_VECTOR, parameters,
                                          EI_EXPRS(m->c, ei_feature_input(m, rel)));
    return ei_ml_add(m, rel, ei_ml_text(m, "outputCol"), e, ei_ml_size_metadata(m, size));
}

const struct ei_rel *ei_feature_replace(struct ei_ml *m, const struct ei_rel *rel, const char *name,
                                        const struct ei_expr *e, const char *metadata) {
    if (rel == NULL || e == NULL)
        return NULL;
    struct ei_exprs items = ei_all_columns(m->c, rel);
    struct ei_expr *named = ei_expr_copy(m->c, ei_named(m->c, e, name));
    named->metadata = metadata;
    for (size_t i = 0; i < items.count; i++)
        if (ei_same_name(m->c, items.items[i]->name, name))
            items.items[i] = named;
    return ei_project(m->c, rel, items);
}

const struct ei_rel *ei_feature_skip(struct ei_ml *m, const struct ei_rel *rel,
                                     const struct ei_expr *result, bool skips) {
    if (result == NULL || !skips)
        return result != NULL ? rel : NULL;
    return ei_where(
        m->c, rel,
        ei_expr_sql(m->c, "($1 IS NOT NULL)", EI_EXPRS(m->c, result), EI_TYPE(BOOLEAN), false));
}

const struct ei_rel *ei_feature_statement(struct ei_ml *m, const struct ei_rel *rel,
                                          const char *name, const char *sql) {
    const struct ei_rel *query =
        rel != NULL ? ei_parse_statement(m->c, sql, (struct ei_exprs){0}) : NULL;
    if (query == NULL)
        return NULL;
    struct ei_rel *with = ei_rel_new(m->c, EI_REL_WITH, query);
    EI_APPEND(m->c, &with->with, ((struct ei_cte){.name = name, .rel = rel}));
    return ei_analyze(m->c, with);
}

const struct ei_rel *ei_feature_sql(struct ei_ml *m, const struct ei_rel *rel,
                                    struct ei_exprs columns, const char *sql) {
    struct ei_exprs named = {0};
    for (size_t i = 0; i < columns.count; i++)
        EI_APPEND(m->c, &named, ei_named(m->c, columns.items[i], ei_format(m->c, "x%zu", i)));
    return rel != NULL ? ei_feature_statement(m, ei_project(m->c, rel, named), "data", sql) : NULL;
}

const char *ei_feature_number_text(struct ei_ml *m, double value) {
    struct ei_buf text = {0};
    ei_spark_show_double(&text, value, false);
    return ei_keep_text(m->c, &text);
}

/* ---- in driver functions ---- */

int ei_feature_query(struct ei_ml *m, const struct ei_rel *rel, struct ei_exprs columns,
                     const char *sql, struct ei_datum *rows) {
    const struct ei_rel *query = ei_feature_sql(m, rel, columns, sql);
    return query != NULL ? ei_ml_query(m, query, rows) : -1;
}

size_t ei_feature_size(struct ei_ml *m, const struct ei_rel *rel, const struct ei_expr *vectors) {
    struct ei_datum rows;
    if (ei_feature_query(m, rel, EI_EXPRS(m->c, vectors), "SELECT x0 FROM data LIMIT 1", &rows) !=
        0)
        return 0;
    size_t size = ei_item(ei_item(rows, 0), 0).size;
    if (size == 0 || size > EI_FEATURES_MAX)
        (void)ei_ml_fail(m, "The data must have rows, and vectors of 1 to %u features",
                         EI_FEATURES_MAX);
    return size <= EI_FEATURES_MAX ? size : 0;
}

int ei_feature_counts(struct ei_ml *m, const struct ei_rel *rel, const struct ei_expr *vectors,
                      const struct ei_expr *label, size_t most, struct ei_datum *rows) {
    const char *from = ei_ml_subquery(m, rel, EI_EXPRS(m->c, vectors, label));
    if (from == NULL)
        return -1;
    const char *sql = ei_format(
        m->c,
        "SELECT j, v, y, n FROM (SELECT j, v, y, n, dense_rank() OVER (PARTITION BY j ORDER BY v) "
        "AS r "
        "FROM (SELECT j, v, y, count(*) AS n FROM (SELECT unnest(CASE WHEN x0.\"type\" = 0 THEN "
        "x0.indices ELSE CAST(range(len(x0.\"values\")) AS INTEGER[]) END) AS j, "
        "unnest(x0.\"values\") AS v, x1 AS y FROM %s AS a) AS b WHERE v != 0 GROUP BY j, v, y) AS "
        "c) "
        "AS d WHERE r <= %zu ORDER BY j, v, y",
        from, most);
    return ei_ml_query_sql(m, sql, rows);
}
