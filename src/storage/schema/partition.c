/* Partition transforms. */
#include "storage/schema/partition.h"

#include "sql/runtime/native/calendar.h"
#include "sql/runtime/native/murmur.h"

const char *ei_transform_name(enum ei_transform t) {
    static const char *const NAMES[] = {"identity", "bucket", "truncate", "year",   "month",
                                        "day",      "hour",   "void",     "unknown"};
    return NAMES[t];
}

bool ei_transform_accepts(const struct ei_partition_field *p, const struct ei_field *source) {
    enum ei_field_type t = source->type;
    bool integer = t >= EI_FIELD_BYTE && t <= EI_FIELD_LONG;
    bool timestamp = t >= EI_FIELD_TIMESTAMP && t <= EI_FIELD_TIMESTAMPTZ_NS;
    switch (p->transform) {
    case EI_TRANSFORM_IDENTITY:
        return t < EI_FIELD_VARIANT;
    case EI_TRANSFORM_BUCKET:
        return p->parameter > 0 && (integer || (t >= EI_FIELD_DECIMAL && t <= EI_FIELD_UUID));
    case EI_TRANSFORM_TRUNCATE:
        return p->parameter > 0 &&
               (integer || t == EI_FIELD_DECIMAL || t == EI_FIELD_STRING || t == EI_FIELD_BINARY);
    case EI_TRANSFORM_YEAR ... EI_TRANSFORM_DAY:
        return timestamp || t == EI_FIELD_DATE;
    case EI_TRANSFORM_HOUR:
        return timestamp;
    default:
        return p->transform == EI_TRANSFORM_VOID;
    }
}

struct ei_field ei_transform_result(const struct ei_partition_field *p,
                                    const struct ei_field *source) {
    switch (p->transform) {
    case EI_TRANSFORM_IDENTITY:
    case EI_TRANSFORM_TRUNCATE:
    case EI_TRANSFORM_VOID:
        return (struct ei_field){p->name,        source->type,      p->id,
                                 false,          source->precision, source->scale,
                                 source->length, source->children};
    case EI_TRANSFORM_DAY:
        return (struct ei_field){p->name, EI_FIELD_DATE, p->id};
    case EI_TRANSFORM_UNKNOWN:
        return (struct ei_field){p->name, EI_FIELD_STRING, p->id};
    default:
        return (struct ei_field){p->name, EI_FIELD_INT, p->id};
    }
}

static uint32_t murmur(const void *data, uint32_t len) {
    const uint8_t *p = data;
    uint32_t hash = 0, word = 0;
    for (uint32_t i = 0; i < len; i++) {
        word |= (uint32_t)p[i] << 8 * (i % 4);
        if (i % 4 == 3) {
            hash = ei_murmur_word(hash, word);
            word = 0;
        }
    }
    return ei_murmur_end(hash ^ ei_murmur_turn(word * 0xcc9e2d51U, 15) * 0x1b873593U, len);
}

static uint32_t hash_of(struct ei_value v) {
    if (v.kind == EI_VALUE_BYTES)
        return murmur(v.bytes, v.count);
    if (v.kind == EI_VALUE_INTEGER)
        return murmur(&v.integer, sizeof v.integer);
    /* A decimal is hashed in its shortest big-endian form. */
    uint8_t bytes[sizeof v.decimal];
    uint32_t n = 0;
    for (__int128 rest = v.decimal;; rest >>= 8) {
        bytes[sizeof bytes - ++n] = (uint8_t)rest;
        if (rest >= INT8_MIN && rest <= INT8_MAX)
            return murmur(bytes + sizeof bytes - n, n);
    }
}

static struct ei_value truncated(const struct ei_field *source, struct ei_value v, int64_t width) {
    if (v.kind == EI_VALUE_DECIMAL)
        return ei_value_decimal(v.decimal - (v.decimal % width + width) % width);
    if (v.kind == EI_VALUE_INTEGER) { /* it wraps around, as in Java */
        uint64_t n = (uint64_t)v.integer - (uint64_t)((v.integer % width + width) % width);
        return ei_value_integer(source->type == EI_FIELD_LONG ? (int64_t)n : (int32_t)n);
    }
    size_t len = 0;
    for (; len < v.count; len++)
        if ((source->type != EI_FIELD_STRING || (v.bytes[len] & 0xc0) != 0x80) && width-- == 0)
            break;
    return ei_value_bytes(v.bytes, len);
}

struct ei_value ei_transform_apply(const struct ei_partition_field *p,
                                   const struct ei_field *source, struct ei_value v) {
    if (v.kind == EI_VALUE_NULL || p->transform >= EI_TRANSFORM_VOID)
        return EI_NULL_VALUE;
    if (p->transform == EI_TRANSFORM_IDENTITY)
        return v;
    if (p->transform == EI_TRANSFORM_TRUNCATE)
        return truncated(source, v, p->parameter);
    if (source->type == EI_FIELD_TIMESTAMP_NS || source->type == EI_FIELD_TIMESTAMPTZ_NS)
        v.integer = ei_floor_div(v.integer, 1000);
    if (p->transform == EI_TRANSFORM_BUCKET)
        return ei_value_integer((int32_t)(hash_of(v) & INT32_MAX) % p->parameter);
    if (p->transform == EI_TRANSFORM_HOUR)
        return ei_value_integer(ei_floor_div(v.integer, EI_DAY_MICROS / 24));
    int64_t days =
        source->type == EI_FIELD_DATE ? v.integer : ei_floor_div(v.integer, EI_DAY_MICROS);
    if (p->transform == EI_TRANSFORM_DAY)
        return ei_value_integer(days);
    struct ei_date date = ei_date_of(days);
    int64_t years = date.year - 1970;
    return ei_value_integer(p->transform == EI_TRANSFORM_YEAR ? years
                                                              : years * 12 + date.month - 1);
}
