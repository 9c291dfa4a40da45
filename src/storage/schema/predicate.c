/* Evaluates a predicate over bounds. Each piece of evidence is a range of transformed values; a
 * column's statistics are those under the identity. */
#include "storage/schema/predicate.h"

#include "foundation/base/mem.h"

#include <math.h>

#define ZONE_MICROS_MAX (INT64_C(18) * 3600 * 1000000)

static const struct ei_partition_field IDENTITY = {.transform = EI_TRANSFORM_IDENTITY};

struct range {
    const struct ei_partition_field *by;
    struct ei_value lower, upper;
};

static enum ei_match verdict(bool none, bool all) {
    return none ? EI_MATCH_NONE : all ? EI_MATCH_ALL : EI_MATCH_SOME;
}

static enum ei_match negated(enum ei_match m) {
    return verdict(m == EI_MATCH_ALL, m == EI_MATCH_NONE);
}

/* Both are false for a bound that is unknown. */
static bool less(struct ei_value a, struct ei_value b) {
    return a.kind == b.kind && ei_value_compare(a, b) < 0;
}

static bool at_most(struct ei_value a, struct ei_value b) {
    return a.kind == b.kind && ei_value_compare(a, b) <= 0;
}

static enum ei_match match_in(const struct ei_predicate *p, const struct range *r) {
    for (size_t i = 0; i < p->count; i++) {
        struct ei_value v = ei_transform_apply(r->by, p->field, p->values[i]);
        if (!less(v, r->lower) && !less(r->upper, v))
            return verdict(false, r->by->transform == EI_TRANSFORM_IDENTITY &&
                                      at_most(v, r->lower) && at_most(r->upper, v));
    }
    return EI_MATCH_NONE;
}

static enum ei_match match_below(const struct ei_predicate *p, const struct range *r,
                                 bool or_equal) {
    struct ei_value v = p->values[0], inside = v, outside = v;
    if (r->by->transform == EI_TRANSFORM_IDENTITY)
        return or_equal ? verdict(less(v, r->lower), at_most(r->upper, v))
                        : verdict(at_most(v, r->lower), less(r->upper, v));
    if (r->by->transform == EI_TRANSFORM_BUCKET)
        return EI_MATCH_SOME;
    if (v.kind == EI_VALUE_INTEGER) {
        int64_t max = p->field->type <= EI_FIELD_INT ? INT32_MAX : INT64_MAX;
        if (v.integer >= max || v.integer <= r->by->parameter - max)
            return EI_MATCH_SOME; /* the transform might wrap around */
        inside.integer -= !or_equal;
        outside.integer += or_equal;
    }
    return verdict(less(ei_transform_apply(r->by, p->field, inside), r->lower),
                   less(r->upper, ei_transform_apply(r->by, p->field, outside)));
}

static enum ei_match match_prefix(const struct ei_predicate *p, struct range r) {
    struct ei_value prefix = ei_transform_apply(r.by, p->field, p->values[0]);
    if (prefix.kind != EI_VALUE_BYTES)
        return EI_MATCH_SOME;
    r.lower.count = EI_MIN(r.lower.count, prefix.count);
    r.upper.count = EI_MIN(r.upper.count, prefix.count);
    return verdict(less(prefix, r.lower) || less(r.upper, prefix),
                   prefix.count == p->values[0].count && at_most(prefix, r.lower) &&
                       at_most(r.upper, prefix));
}

/* Iceberg before 0.11 put times before 1970 into the next partition. The lowest integers wrap
 * around when they are truncated, also in a column that was widened since. */
static struct range with_strays(struct range r) {
    if (r.lower.kind != EI_VALUE_INTEGER || r.upper.kind != EI_VALUE_INTEGER)
        return r;
    int64_t max = r.lower.integer <= INT32_MAX ? INT32_MAX : INT64_MAX;
    if (r.by->transform >= EI_TRANSFORM_YEAR && r.lower.integer <= 0 && r.lower.integer > INT32_MIN)
        r.lower.integer--;
    if (r.by->transform == EI_TRANSFORM_TRUNCATE && r.upper.integer > max - r.by->parameter)
        r.lower = EI_NULL_VALUE;
    return r;
}

/* For values in the range, none of which is NULL. */
static enum ei_match match_range(const struct ei_predicate *p, const struct range *stored) {
    const struct range wide = with_strays(*stored), *r = &wide;
    switch (p->op) {
    case EI_PREDICATE_IS_NULL:
        return EI_MATCH_NONE;
    case EI_PREDICATE_NOT_NULL:
        return EI_MATCH_ALL;
    case EI_PREDICATE_IN:
        return match_in(p, r);
    case EI_PREDICATE_NOT_IN:
        return negated(match_in(p, r));
    case EI_PREDICATE_LT:
    case EI_PREDICATE_LE:
        return match_below(p, r, p->op == EI_PREDICATE_LE);
    case EI_PREDICATE_GT:
    case EI_PREDICATE_GE:
        return negated(match_below(p, r, p->op == EI_PREDICATE_GT));
    default:
        return match_prefix(p, *r);
    }
}

static enum ei_match match_value(const struct ei_predicate *p, const struct ei_partition_field *by,
                                 struct ei_value v) {
    return v.kind == EI_VALUE_NULL ? verdict(p->op != EI_PREDICATE_IS_NULL, true)
                                   : match_range(p, &(struct range){by, v, v});
}

static enum ei_match match_local_time(const struct ei_predicate *p,
                                      const struct ei_partition_field *by, struct ei_value v) {
    struct range r = {by, v, v};
    if (v.kind == EI_VALUE_NULL)
        return match_value(p, by, v);
    if (__builtin_sub_overflow(v.integer, ZONE_MICROS_MAX, &r.lower.integer) ||
        __builtin_add_overflow(v.integer, ZONE_MICROS_MAX, &r.upper.integer))
        return EI_MATCH_SOME;
    return match_range(p, &r);
}

static bool is_nan(struct ei_value v) {
    return v.kind == EI_VALUE_REAL && isnan(v.real);
}

static enum ei_match match_stats(const struct ei_predicate *p, const struct ei_partition_field *by,
                                 const struct ei_column_stats *s, int64_t rows) {
    enum ei_match of_null = match_value(p, by, EI_NULL_VALUE);
    if (rows > 0 && s->nulls == rows)
        return of_null;
    struct range r = {by, s->lower, s->upper};
    if (is_nan(s->lower) || is_nan(s->upper)) /* old writers let NaN spoil both bounds */
        r.lower = r.upper = EI_NULL_VALUE;
    enum ei_match m = match_range(p, &r);
    if (s->nans != 0 && ei_field_value_kind(p->field) == EI_VALUE_REAL &&
        match_value(p, by, ei_value_real((double)NAN)) != m)
        return EI_MATCH_SOME;
    return s->nulls != 0 && of_null != m ? EI_MATCH_SOME : m;
}

static enum ei_match match_field(const struct ei_predicate *p, const struct ei_row_summary *rows) {
    enum ei_match m = EI_MATCH_SOME;
    for (size_t i = 0; m == EI_MATCH_SOME && rows->spec != NULL && i < rows->spec->count; i++) {
        const struct ei_partition_field *by = &rows->spec->items[i];
        if (by->source_id != p->field->id || by->transform == EI_TRANSFORM_VOID ||
            !ei_transform_accepts(by, p->field))
            continue;
        if (rows->partition != NULL && rows->local_times && p->field->type == EI_FIELD_TIMESTAMPTZ)
            m = match_local_time(p, by, rows->partition[i]);
        else if (rows->partition != NULL)
            m = match_value(p, by, rows->partition[i]);
        else if (rows->partition_ranges != NULL)
            m = match_stats(p, by, &rows->partition_ranges[i], EI_COUNT_UNKNOWN);
    }
    for (size_t i = 0; m == EI_MATCH_SOME && i < rows->columns.count; i++)
        if (rows->columns.items[i].field_id == p->field->id)
            m = match_stats(p, &IDENTITY, &rows->columns.items[i], rows->rows);
    return m;
}

static bool has_parts(const struct ei_predicate *p) {
    return p->op == EI_PREDICATE_AND || p->op == EI_PREDICATE_OR;
}

enum ei_match ei_predicate_match(const struct ei_predicate *p, const struct ei_row_summary *rows) {
    if (p == NULL || p->op == EI_PREDICATE_UNKNOWN)
        return verdict(false, p == NULL);
    if (!has_parts(p))
        return match_field(p, rows);
    enum ei_match decisive = verdict(p->op == EI_PREDICATE_AND, true), m = negated(decisive);
    for (size_t i = 0; m != decisive && i < p->count; i++) {
        enum ei_match part = ei_predicate_match(&p->parts[i], rows);
        m = part == negated(decisive) ? m : part;
    }
    return m;
}

bool ei_predicate_uses(const struct ei_predicate *p, int32_t field_id) {
    for (size_t i = 0; p != NULL && has_parts(p) && i < p->count; i++)
        if (ei_predicate_uses(&p->parts[i], field_id))
            return true;
    return p != NULL && p->field != NULL && p->field->id == field_id;
}

static struct ei_predicate copy_of(struct ei_arena *a, struct ei_predicate p) {
    if (has_parts(&p)) {
        struct ei_predicate *parts = ei_arena_calloc(a, p.count, sizeof *parts);
        for (size_t i = 0; i < p.count; i++)
            parts[i] = copy_of(a, p.parts[i]);
        p.parts = parts;
    } else if (p.field != NULL) {
        struct ei_field *field = ei_arena_alloc(a, sizeof *field);
        *field = ei_field_copy(a, p.field);
        p.field = field;
        p.values = ei_value_copy(a, ei_value_items(p.values, p.count)).items;
    }
    return p;
}

const struct ei_predicate *ei_predicate_copy(struct ei_arena *a, const struct ei_predicate *p) {
    if (p == NULL)
        return NULL;
    struct ei_predicate *copy = ei_arena_alloc(a, sizeof *copy);
    *copy = copy_of(a, *p);
    return copy;
}
