/* Conditions on a table's rows, and what bounds and counts say about them. All formats skip files
 * and manifests with this one evaluator. */
#ifndef EIDER_SCHEMA_PREDICATE_H
#define EIDER_SCHEMA_PREDICATE_H

#include "storage/schema/partition.h"

/* There is no NOT: whoever builds a predicate moves it down to the comparisons. */
enum ei_predicate_op {
    EI_PREDICATE_UNKNOWN, /* a condition that cannot be expressed: any row may match or not */
    EI_PREDICATE_AND,     /* without parts: true */
    EI_PREDICATE_OR,      /* without parts: false */
    EI_PREDICATE_IS_NULL,
    EI_PREDICATE_NOT_NULL,
    EI_PREDICATE_IN, /* with one value: = */
    EI_PREDICATE_NOT_IN,
    EI_PREDICATE_LT,
    EI_PREDICATE_LE,
    EI_PREDICATE_GT,
    EI_PREDICATE_GE,
    EI_PREDICATE_STARTS_WITH,
};

/* Wherever one is passed, NULL stands for true. */
struct ei_predicate {
    enum ei_predicate_op op;
    const struct ei_field *field;  /* primitive, and in no list or map */
    const struct ei_value *values; /* of the field's type; none is NULL */
    const struct ei_predicate *parts;
    size_t count; /* of values or parts */
};

#define EI_COUNT_UNKNOWN (-1)

/* The bounds have the field's current type, and hold for all values but NULL and NaN. They need not
 * be tight, but a format must widen or drop one that was cut short. */
struct ei_column_stats {
    int32_t field_id;
    int64_t nulls, nans;          /* or EI_COUNT_UNKNOWN; `nans` counts only for floats */
    struct ei_value lower, upper; /* NULL: unknown */
};
struct ei_stats_list {
    struct ei_column_stats *items;
    size_t count;
};

/* What is known about the rows of a file or of many files. Any part may be missing. */
struct ei_row_summary {
    int64_t rows; /* or EI_COUNT_UNKNOWN */
    struct ei_stats_list columns;
    const struct ei_partition_spec *spec;
    /* One for each field of the spec: a file has values, and a manifest has ranges of them. */
    const struct ei_value *partition;
    const struct ei_column_stats *partition_ranges;
    bool local_times; /* instants in `partition` are off by an unknown time zone */
};

enum ei_match { EI_MATCH_NONE, EI_MATCH_SOME /* or it is not known */, EI_MATCH_ALL };

/* For which of the rows is it true? It is projected through the spec's transforms here. */
enum ei_match ei_predicate_match(const struct ei_predicate *p, const struct ei_row_summary *rows);
bool ei_predicate_uses(const struct ei_predicate *p, int32_t field_id);
const struct ei_predicate *ei_predicate_copy(struct ei_arena *a, const struct ei_predicate *p);

#endif
