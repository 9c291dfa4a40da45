/* The statistics of a stripe or row group as bounds for the filter. Those that old writers got
 * wrong are not used. */
#include "storage/source/orc/internal.h"

#include "foundation/base/mem.h"
#include "sql/runtime/native/calendar.h"

#include <math.h>

#define MILLIS_MAX (INT64_MAX / 2000)

static double real_of(uint64_t bits) {
    double value;
    memcpy(&value, &bits, sizeof value);
    return value;
}

static bool find(const struct ei_orc_column *c, uint32_t kind, uint32_t field,
                 struct ei_pb_field *out) {
    return ei_pb_find(ei_pb_message(c->statistics, kind), field, out);
}

/* They are whole milliseconds on the writer's clock. Some C++ writers applied its offset twice. */
static struct ei_value timestamp_bound(const struct ei_orc_reader *r, int64_t millis, bool upper) {
    const struct ei_zone *zone = &r->request.clock->zone;
    bool exact = zone->count == 0 && zone->offset == 0 && r->file->writer != EI_ORC_CPP_WRITER;
    int64_t margin = exact && millis > 0 ? 1000 : 2 * EI_DAY_MICROS;
    if (r->file->writer_version < EI_ORC_TIMESTAMPS_FIXED || millis > MILLIS_MAX ||
        millis < EI_STANDARD_TIME_SECONDS * 1000)
        return EI_NULL_VALUE;
    return ei_value_integer(millis * 1000 + (upper ? margin : -margin));
}

static struct ei_value decimal_bound(const struct ei_orc_reader *r, const struct ei_orc_column *c,
                                     struct ei_pb text, struct ei_arena *a) {
    const struct ei_field type = {
        .type = EI_FIELD_DECIMAL, .precision = c->type->precision, .scale = c->type->scale};
    struct ei_value value;
    bool trusted =
        r->file->writer != EI_ORC_JAVA_WRITER || r->file->writer_version >= EI_ORC_DECIMALS_FIXED;
    return trusted && ei_pb_len(text) > 0 &&
                   ei_value_parse(a, &type, (const char *)text.at, ei_pb_len(text), &value)
               ? value
               : EI_NULL_VALUE;
}

static struct ei_value bound(const struct ei_orc_reader *r, const struct ei_orc_column *c,
                             bool upper, struct ei_arena *a) {
    enum ei_orc_kind kind = c->type->kind;
    uint32_t field = upper ? ORC_MAXIMUM : ORC_MINIMUM;
    struct ei_pb_field f;
    if (kind >= EI_ORC_BYTE && kind <= EI_ORC_LONG && c->stored->kind != EI_SPARK_TIME &&
        find(c, ORC_STATS_INTEGER, field, &f))
        return ei_value_integer(ei_orc_unzigzag(f.value));
    if (kind == EI_ORC_DATE && find(c, ORC_STATS_DATE, field, &f)) {
        int32_t days = (int32_t)ei_orc_unzigzag(f.value);
        return ei_value_integer(r->julian ? ei_days_from_julian(days) : days);
    }
    if (ei_type_is_floating(c->stored) && find(c, ORC_STATS_REAL, field, &f) &&
        !isnan(real_of(f.value)))
        return ei_value_real(kind == EI_ORC_FLOAT ? (double)(float)real_of(f.value)
                                                  : real_of(f.value));
    if ((kind == EI_ORC_STRING || kind == EI_ORC_VARCHAR) &&
        r->file->writer_version >= EI_ORC_STRINGS_FIXED &&
        (find(c, ORC_STATS_STRING, field, &f) ||
         find(c, ORC_STATS_STRING, upper ? ORC_UPPER_BOUND : ORC_LOWER_BOUND, &f)) &&
        f.body.at != NULL)
        return ei_value_bytes(f.body.at, ei_pb_len(f.body));
    if ((kind == EI_ORC_TIMESTAMP || kind == EI_ORC_INSTANT) &&
        find(c, ORC_STATS_TIMESTAMP, upper ? ORC_MAXIMUM_UTC : ORC_MINIMUM_UTC, &f))
        return timestamp_bound(r, ei_orc_unzigzag(f.value), upper);
    if (kind == EI_ORC_DECIMAL && find(c, ORC_STATS_DECIMAL, field, &f))
        return decimal_bound(r, c, f.body, a);
    return EI_NULL_VALUE;
}

static struct ei_column_stats statistics_of(const struct ei_orc_reader *r,
                                            const struct ei_orc_column *c, uint64_t rows,
                                            struct ei_arena *a) {
    struct ei_column_stats s = {c->field_id, EI_COUNT_UNKNOWN, EI_COUNT_UNKNOWN};
    uint64_t values = ei_pb_number(c->statistics, ORC_STATS_VALUES, UINT64_MAX);
    uint64_t has_null = ei_pb_number(c->statistics, ORC_STATS_HAS_NULL, UINT64_MAX);
    struct ei_pb_field sum;
    if (values <= rows && has_null == (values < rows))
        s.nulls = (int64_t)(rows - values);
    if (values == 0)
        return s;
    if (find(c, ORC_STATS_REAL, ORC_SUM, &sum) && !isnan(real_of(sum.value)))
        s.nans = 0;
    s.lower = bound(r, c, false, a);
    s.upper = bound(r, c, true, a);
    return s;
}

static bool keeps_values(const struct ei_orc_column *c) {
    const struct ei_file_column *to = c->target;
    if (ei_type_is_integral(c->stored))
        return to->kind >= c->stored->kind && to->kind <= EI_SPARK_LONG;
    return to->kind == c->stored->kind && to->scale == c->stored->scale &&
           to->precision >= c->stored->precision;
}

bool ei_orc_may_match(const struct ei_orc_reader *r, uint64_t rows) {
    struct ei_arena arena = {0};
    struct ei_row_summary summary = {(int64_t)rows};
    struct ei_stats_list *list = &summary.columns;
    list->items = ei_arena_calloc(&arena, r->request.rows->child_count + 1, sizeof *list->items);
    for (size_t id = 0; id < r->file->type_count; id++) {
        const struct ei_orc_column *c = r->columns[id];
        if (c != NULL && c->field_id != 0 && keeps_values(c))
            list->items[list->count++] = statistics_of(r, c, rows, &arena);
    }
    bool may = ei_predicate_match(r->request.filter, &summary) != EI_MATCH_NONE;
    ei_arena_release(&arena);
    return may;
}
