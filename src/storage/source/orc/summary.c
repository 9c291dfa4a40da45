/* Statistics for row groups, stripes and files that are written. */
#include "storage/source/orc/summary.h"

#include "sql/runtime/cell.h"
#include "storage/text/avro/encode.h"

#include <math.h>

#define TEXT_BYTES_MAX 1024

static void widen_reals(struct ei_orc_summary *s, double least, double most) {
    s->least_real = s->has_bounds ? EI_MIN(s->least_real, least) : least;
    s->most_real = s->has_bounds ? EI_MAX(s->most_real, most) : most;
    s->has_bounds = true;
}

/* Readers see from the sum that there is a NaN. */
void ei_orc_summary_real(struct ei_orc_summary *s, double value) {
    s->sum += value;
    if (!isnan(value))
        widen_reals(s, value, value);
}

static struct ei_chars text_of(const struct ei_buf *b) {
    return (struct ei_chars){b->len > 0 ? b->data : "", b->len};
}

static bool is_before(struct ei_chars a, struct ei_chars b) {
    size_t len = EI_MIN(a.len, b.len);
    if (len > 0 && *a.data != *b.data)
        return (uint8_t)*a.data < (uint8_t)*b.data;
    int order = memcmp(a.data, b.data, len);
    return order != 0 ? order < 0 : a.len < b.len;
}

void ei_orc_summary_text(struct ei_orc_summary *s, struct ei_chars text) {
    if (!s->has_bounds || is_before(text, text_of(&s->least_text))) {
        ei_buf_clear(&s->least_text);
        ei_buf_append(&s->least_text, text.data, text.len);
    }
    if (!s->has_bounds || is_before(text_of(&s->most_text), text)) {
        ei_buf_clear(&s->most_text);
        ei_buf_append(&s->most_text, text.data, text.len);
    }
    s->has_bounds = true;
}

static void merge(struct ei_orc_summary *s, enum ei_orc_kind kind,
                  const struct ei_orc_summary *part) {
    s->values += part->values;
    s->total += part->total;
    s->sum += part->sum;
    s->has_null |= part->has_null;
    if (!part->has_bounds)
        return;
    if (kind == EI_ORC_STRING) {
        ei_orc_summary_text(s, text_of(&part->least_text));
        ei_orc_summary_text(s, text_of(&part->most_text));
    } else if (kind == EI_ORC_FLOAT || kind == EI_ORC_DOUBLE) {
        widen_reals(s, part->least_real, part->most_real);
    } else {
        ei_orc_summary_range(s, part->least, part->most);
    }
}

static void put_real(struct ei_buf *out, uint32_t field, double value) {
    ei_buf_putc(out, (char)(field << 3 | 1));
    ei_buf_append(out, &value, sizeof value);
}

/* A long text becomes a bound: a prefix, whose last character is raised in an upper one. */
static void put_text(struct ei_buf *out, struct ei_chars text, bool upper) {
    const uint8_t *bytes = (const uint8_t *)text.data;
    size_t len = text.len > TEXT_BYTES_MAX ? TEXT_BYTES_MAX : 0;
    while (len > 0 && ((bytes[len] & 0xC0) == 0x80 || (bytes[len - 1] & 0x3F) == 0x3F))
        len--;
    if (len == 0) {
        ei_pb_put_bytes(out, upper ? ORC_MAXIMUM : ORC_MINIMUM, bytes, text.len);
        return;
    }
    ei_pb_put_bytes(out, upper ? ORC_UPPER_BOUND : ORC_LOWER_BOUND, bytes, len);
    out->data[out->len - 1] = (char)(bytes[len - 1] + upper);
}

static void put_decimal(struct ei_buf *out, uint32_t field, __int128 value, uint8_t scale) {
    const struct ei_spark_type type = {EI_SPARK_DECIMAL, EI_SPARK_PRECISION_MAX, scale};
    struct ei_buf text = {0};
    (void)ei_spark_show_value(&text, &type, &(struct ei_vector){&value}, 0, "");
    ei_pb_put_message(out, field, &text);
}

/* Returns the field that *out is for. */
static uint32_t put_details(const struct ei_orc_summary *s, enum ei_orc_kind kind, uint8_t scale,
                            struct ei_buf *out) {
    bool timestamp = kind == EI_ORC_TIMESTAMP || kind == EI_ORC_INSTANT;
    bool real = kind == EI_ORC_FLOAT || kind == EI_ORC_DOUBLE;
    if (kind == EI_ORC_BOOLEAN || kind == EI_ORC_BINARY) {
        struct ei_buf packed = {0};
        if (kind == EI_ORC_BINARY) {
            ei_pb_put_number(out, ORC_ITEM, ei_orc_zigzag((int64_t)s->total));
            return ORC_STATS_BINARY;
        }
        ei_avro_put_varint(&packed, s->total);
        ei_pb_put_message(out, ORC_ITEM, &packed);
        return ORC_STATS_BOOLEAN;
    }
    for (uint32_t upper = 0; s->values > 0 && upper < 2; upper++) {
        __int128 n = upper ? s->most : s->least;
        if (real)
            put_real(out, ORC_MINIMUM + upper,
                     !s->has_bounds ? (double)NAN
                     : upper        ? s->most_real
                                    : s->least_real);
        else if (kind == EI_ORC_STRING)
            put_text(out, text_of(upper ? &s->most_text : &s->least_text), upper);
        else if (kind == EI_ORC_DECIMAL)
            put_decimal(out, ORC_MINIMUM + upper, n, scale);
        else
            ei_pb_put_number(out, timestamp ? ORC_MINIMUM_UTC + upper : ORC_MINIMUM + upper,
                             ei_orc_zigzag((int64_t)n));
    }
    if (real)
        put_real(out, ORC_SUM, s->sum);
    if (kind == EI_ORC_STRING)
        ei_pb_put_number(out, ORC_SUM, ei_orc_zigzag((int64_t)s->total));
    return real                     ? ORC_STATS_REAL
           : timestamp              ? ORC_STATS_TIMESTAMP
           : kind == EI_ORC_STRING  ? ORC_STATS_STRING
           : kind == EI_ORC_DECIMAL ? ORC_STATS_DECIMAL
           : kind == EI_ORC_DATE    ? ORC_STATS_DATE
                                    : ORC_STATS_INTEGER;
}

void ei_orc_summary_put(struct ei_orc_summary *s, enum ei_orc_kind kind, uint8_t scale,
                        struct ei_orc_summary *whole, struct ei_buf *out, uint32_t field) {
    struct ei_buf message = {0}, details = {0};
    ei_pb_put_number(&message, ORC_STATS_VALUES, s->values);
    if (kind < EI_ORC_LIST || kind > EI_ORC_STRUCT)
        ei_pb_put_message(&message, put_details(s, kind, scale, &details), &details);
    ei_pb_put_number(&message, ORC_STATS_HAS_NULL, s->has_null);
    ei_pb_put_message(out, field, &message);
    if (whole != NULL)
        merge(whole, kind, s);
    ei_orc_summary_release(s);
}

void ei_orc_summary_release(struct ei_orc_summary *s) {
    ei_buf_release(&s->least_text);
    ei_buf_release(&s->most_text);
    *s = (struct ei_orc_summary){0};
}
