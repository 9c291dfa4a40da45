/* Values, partition transforms and the evaluator of predicates. */
#include "foundation/base/hash.h"
#include "foundation/base/mem.h"
#include "storage/schema/predicate.h"

#include <math.h>
#include <setjmp.h>

#include <cmocka.h>

static struct ei_arena arena;

static struct ei_field type_of(const char *duck) {
    struct ei_field f;
    assert_int_equal(ei_field_of_duck(&arena, "x", duck, &f, NULL), 0);
    return f;
}

static void values_are_read_exactly_or_not_at_all(void **state) {
    static const char *const CASES[][3] = {
        {"TINYINT", "-128", "-128"},
        {"TINYINT", "128"},
        {"INTEGER", "1.5"},
        {"INTEGER", "1e3", "1000"},
        {"BIGINT", "-9223372036854775808", "-9223372036854775808"},
        {"BIGINT", "9223372036854775808"},
        {"DECIMAL(4,2)", "-.050", "-0.05"},
        {"DECIMAL(4,2)", "100"},
        {"DECIMAL(4,2)", "0.001"},
        {"FLOAT", "0.1", "0.1"},
        {"DOUBLE", "-inf", "-Infinity"},
        {"DATE", "2023-02-29"},
        {"DATE", "0002-01-01 (BC)", "-0001-01-01"},
        {"TIMESTAMP", "1970-01-01T05:29:59.5+05:30", "1969-12-31 23:59:59.500000"},
        {"TIMESTAMP", "1970-01-01 00:00:00.0000001"},
        {"TIMESTAMP_NS", "2300-01-01"}};
    for (size_t i = 0; i < EI_ARRAY_LEN(CASES); i++) {
        const struct ei_field type = type_of(CASES[i][0]);
        struct ei_buf text = {0};
        struct ei_value v;
        assert_int_equal(ei_value_parse(&arena, &type, CASES[i][1], strlen(CASES[i][1]), &v),
                         CASES[i][2] != NULL);
        ei_value_print(&type, v, &text);
        assert_string_equal(text.data, CASES[i][2] != NULL ? CASES[i][2] : "");
        ei_buf_release(&text);
    }
}

static void buckets_have_the_hashes_of_icebergs_specification(void **state) {
    static const struct {
        const char *type, *text;
        int32_t hash;
    } CASES[] = {{"INTEGER", "34", 2017239379},
                 {"DECIMAL(9,2)", "14.20", -500754589},
                 {"DATE", "2017-11-16", -653330422},
                 {"TIME", "22:31:08", -662762989},
                 {"TIMESTAMP_NS", "2017-11-16T22:31:08.000001001", -1207196810},
                 {"VARCHAR", "iceberg", 1210000089},
                 {"UUID", "f79c3e09-677c-4bbd-a479-3f349cb785e7", 1488055340}};
    const struct ei_partition_field by = {.transform = EI_TRANSFORM_BUCKET, .parameter = INT32_MAX};
    for (size_t i = 0; i < EI_ARRAY_LEN(CASES); i++) {
        const struct ei_field type = type_of(CASES[i].type);
        struct ei_value v;
        assert_true(ei_value_parse(&arena, &type, CASES[i].text, strlen(CASES[i].text), &v));
        assert_int_equal(ei_transform_apply(&by, &type, v).integer, CASES[i].hash & INT32_MAX);
    }
}

static struct ei_value random_value(struct ei_rng *rng, const struct ei_field *f) {
    static const char *const TEXTS[] = {"", "a", "aa", "aab", "ab", "abc", "b", "é", "ééa"};
    int64_t n = (int64_t)ei_rng_below(rng, EI_ARRAY_LEN(TEXTS)) - 4;
    return f->type == EI_FIELD_STRING    ? ei_value_string(TEXTS[n + 4])
           : f->type == EI_FIELD_DOUBLE  ? ei_value_real(n == 4 ? (double)NAN : (double)n)
           : f->type == EI_FIELD_DECIMAL ? ei_value_decimal(n)
                                         : ei_value_integer(n);
}

static bool holds(const struct ei_predicate *p, struct ei_value v) {
    if (v.kind == EI_VALUE_NULL || p->op == EI_PREDICATE_IS_NULL)
        return v.kind == EI_VALUE_NULL && p->op == EI_PREDICATE_IS_NULL;
    if (p->op == EI_PREDICATE_STARTS_WITH)
        return strncmp(v.bytes, p->values->bytes, p->values->count) == 0;
    int order = ei_value_compare(v, *p->values);
    const bool by_op[] = {true,       order == 0,  order != 0, order < 0,
                          order <= 0, (order > 0), order >= 0};
    return by_op[p->op - EI_PREDICATE_NOT_NULL];
}

static void widen(struct ei_column_stats *s, struct ei_value v) {
    if (v.kind == EI_VALUE_NULL || (v.kind == EI_VALUE_REAL && isnan(v.real))) {
        ++*(v.kind == EI_VALUE_NULL ? &s->nulls : &s->nans);
        return;
    }
    if (s->lower.kind == EI_VALUE_NULL || ei_value_compare(v, s->lower) < 0)
        s->lower = v;
    if (ei_value_compare(v, s->upper) > 0)
        s->upper = v;
}

static void a_verdict_holds_for_every_row(void **state) {
    static const enum ei_field_type TYPES[] = {EI_FIELD_INT,  EI_FIELD_DOUBLE,    EI_FIELD_DECIMAL,
                                               EI_FIELD_DATE, EI_FIELD_TIMESTAMP, EI_FIELD_STRING};
    struct ei_rng rng = {1};
    size_t verdicts[EI_MATCH_ALL + 1] = {0};
    for (int round = 0; round < 200000; round++) {
        const struct ei_field f = {"x", TYPES[ei_rng_below(&rng, EI_ARRAY_LEN(TYPES))], 1};
        struct ei_partition_field by = {
            "p", 1, (enum ei_transform)ei_rng_below(&rng, EI_TRANSFORM_UNKNOWN), 2};
        const struct ei_value constant = random_value(&rng, &f);
        uint64_t op = EI_PREDICATE_IS_NULL + ei_rng_below(&rng, f.type == EI_FIELD_STRING ? 9 : 8);
        const struct ei_predicate p = {(enum ei_predicate_op)op, &f, &constant, .count = 1};
        struct ei_column_stats stats = {1};
        int64_t rows = 1 + round % 3, matching = 0;
        if (!ei_transform_accepts(&by, &f))
            continue;
        for (int64_t i = 0; i < rows; i++) {
            struct ei_value v = ei_rng_below(&rng, 6) == 0 ? EI_NULL_VALUE : random_value(&rng, &f);
            matching += holds(&p, v);
            widen(&stats, ei_transform_apply(&by, &f, v));
        }
        const struct ei_row_summary summary = {rows,
                                               {&stats, by.transform == EI_TRANSFORM_IDENTITY},
                                               &(struct ei_partition_spec){&by, 1},
                                               rows == 1 && stats.nans == 0 ? &stats.lower : NULL,
                                               &stats};
        enum ei_match m = ei_predicate_match(&p, &summary);
        if (m != EI_MATCH_SOME)
            assert_int_equal(matching, m == EI_MATCH_ALL ? rows : 0);
        else
            assert_false(rows == 1 && by.transform == EI_TRANSFORM_IDENTITY && stats.nans == 0);
        verdicts[m]++;
    }
    assert_true(verdicts[EI_MATCH_NONE] > 10000 && verdicts[EI_MATCH_ALL] > 10000);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(values_are_read_exactly_or_not_at_all),
        cmocka_unit_test(buckets_have_the_hashes_of_icebergs_specification),
        cmocka_unit_test(a_verdict_holds_for_every_row)};
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    ei_arena_release(&arena);
    return failed;
}
