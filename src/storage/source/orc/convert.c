/* Schema evolution: a column that a file stores as another type than the table has. As in Spark, a
 * value that does not fit becomes NULL. */
#include "storage/source/orc/internal.h"

#include "sql/runtime/cell.h"
#include "sql/runtime/native/calendar.h"

static bool is_integer(enum ei_spark_kind kind) {
    return kind >= EI_SPARK_BOOLEAN && kind <= EI_SPARK_LONG;
}

static bool is_number(enum ei_spark_kind kind) {
    return kind >= EI_SPARK_BOOLEAN && kind <= EI_SPARK_DECIMAL;
}

static bool is_time(enum ei_spark_kind kind) {
    return kind >= EI_SPARK_DATE && kind <= EI_SPARK_TIMESTAMP_NTZ;
}

bool ei_orc_can_convert(enum ei_spark_kind from, enum ei_spark_kind to) {
    if (from == to || (is_number(from) && is_number(to)))
        return true;
    if (from == EI_SPARK_STRING)
        return is_number(to) || is_time(to) || to == EI_SPARK_BINARY;
    if (to == EI_SPARK_STRING)
        return is_number(from) || is_time(from);
    return is_time(from) && is_time(to) && (from == EI_SPARK_DATE || to == EI_SPARK_DATE);
}

static void set_number(struct ei_file_column *to, size_t row, __int128 n) {
    if (to->kind == EI_SPARK_BOOLEAN)
        ei_file_column_set_integer(to, row, n != 0);
    else if (to->kind == EI_SPARK_FLOAT || to->kind == EI_SPARK_DOUBLE)
        ei_file_column_set_real(to, row, (double)(int64_t)n);
    else if ((n < 0 ? ~n : n) >> (8 * to->width - 1) == 0)
        ei_file_column_set_integer(to, row, n);
}

static void from_text(struct ei_orc_reader *r, struct ei_chars text, struct ei_file_column *to,
                      size_t row) {
    int64_t n;
    if (!is_integer(to->kind))
        (void)ei_file_column_parse(to, row, text, r->request.options, r->request.clock);
    else if (ei_parse_long(text, &n))
        set_number(to, row, n);
}

static void through_text(struct ei_orc_reader *r, const struct ei_spark_type *type,
                         const void *value, struct ei_file_column *to, size_t row) {
    struct ei_buf text = {0};
    (void)ei_spark_show_value(&text, type, &(struct ei_vector){value}, 0, "");
    while (type->scale > 0 && text.data[text.len - 1] == '0')
        text.len--;
    text.len -= text.data[text.len - 1] == '.';
    size_t len = is_integer(to->kind) ? strcspn(text.data, ".") : text.len;
    from_text(r, (struct ei_chars){ei_arena_strndup(&r->batch_memory, text.data, len), len}, to,
              row);
    ei_buf_release(&text);
}

static void from_real(struct ei_orc_reader *r, double value, struct ei_file_column *to,
                      size_t row) {
    if (to->kind == EI_SPARK_FLOAT || to->kind == EI_SPARK_DOUBLE)
        ei_file_column_set_real(to, row, value);
    else if (!is_integer(to->kind))
        through_text(r, EI_TYPE(DOUBLE), &value, to, row);
    else if (value >= (double)INT64_MIN && value < (double)INT64_MAX)
        set_number(to, row, (int64_t)value);
}

static void from_time(struct ei_orc_reader *r, enum ei_spark_kind kind, int64_t value,
                      struct ei_file_column *to, size_t row) {
    const struct ei_zone *zone = &r->request.clock->zone;
    int64_t local = kind == EI_SPARK_TIMESTAMP ? ei_zone_local(zone, value) : value;
    const int32_t days = (int32_t)value;
    if (to->kind == EI_SPARK_STRING && kind == EI_SPARK_DATE)
        through_text(r, EI_TYPE(DATE), &days, to, row);
    else if (to->kind == EI_SPARK_STRING)
        through_text(r, EI_TYPE(TIMESTAMP_NTZ), &local, to, row);
    else if (to->kind == EI_SPARK_DATE)
        ei_file_column_set_integer(to, row, ei_floor_div(local, EI_DAY_MICROS));
    else if (!__builtin_mul_overflow(value, EI_DAY_MICROS, &local))
        ei_file_column_set_integer(
            to, row, to->kind == EI_SPARK_TIMESTAMP ? ei_zone_instant(zone, local) : local);
}

void ei_orc_convert(struct ei_orc_reader *r, struct ei_orc_column *c, size_t count) {
    const struct ei_file_column *from = &c->unconverted;
    struct ei_file_column *to = c->target;
    for (size_t row = 0; row < count; row++) {
        if (!from->valid[row])
            continue;
        const void *value = (const char *)from->data + row * from->width;
        const union ei_string *s = value;
        int64_t n = (int64_t)ei_integer_at(from->data, from->width, row);
        if (from->kind == EI_SPARK_STRING)
            from_text(r, (struct ei_chars){ei_string_bytes(s), s->inlined.length}, to, row);
        else if (is_time(from->kind))
            from_time(r, from->kind, n, to, row);
        else if (from->kind == EI_SPARK_DECIMAL && to->kind == EI_SPARK_BOOLEAN)
            set_number(to, row, ei_integer_at(from->data, from->width, row));
        else if (from->kind == EI_SPARK_DECIMAL)
            through_text(r, c->stored, value, to, row);
        else if (!is_integer(from->kind))
            from_real(r, from->width == 4 ? (double)*(const float *)value : *(const double *)value,
                      to, row);
        else if (from->kind == EI_SPARK_BOOLEAN && to->kind == EI_SPARK_STRING)
            from_text(r, ei_chars_of(n != 0 ? "TRUE" : "FALSE"), to, row);
        else if (to->kind >= EI_SPARK_DECIMAL)
            through_text(r, EI_TYPE(LONG), &n, to, row);
        else
            set_number(to, row, n);
    }
}
