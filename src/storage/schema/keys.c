/* An integer, date or time is its own key, as a number. The key of any other value is "x" and its
 * bytes or text in hexadecimal digits, so that it cannot be taken for NULL. */
#include "storage/schema/keys.h"

#include "foundation/base/base64.h"
#include "foundation/base/mem.h"
#include "sql/runtime/files/layout.h"
#include "sql/runtime/native/calendar.h"

#include <ctype.h>
#include <inttypes.h>

#define FOLDER_BYTES_MAX 200 /* the metadata has the values, so a long name can be cut */
#define RANK_BITS_MAX 20

static const char DIGITS[] = "0123456789ABCDEF";

/* ---- in tasks. The arguments: transform, its parameter, field type, scale, value ---- */

static int read_transform(const struct ei_native_value *args, struct ei_partition_field *p,
                          struct ei_field *source, struct ei_native_error *e) {
    *p = (struct ei_partition_field){.transform = (enum ei_transform)args[0].whole,
                                     .parameter = (int32_t)args[1].whole};
    *source = (struct ei_field){.type = (enum ei_field_type)args[2].whole,
                                .precision = 38,
                                .scale = (uint8_t)args[3].whole};
    return source->type < EI_FIELD_VARIANT && source->scale <= 38 && ei_transform_accepts(p, source)
               ? 0
               : ei_native_fail(e,
                                "[INVALID_PARAMETER_VALUE] There is no such partition transform");
}

static int integer_key(const struct ei_native_value *args, size_t count,
                       struct ei_native_result *out, struct ei_native_error *e) {
    struct ei_partition_field p;
    struct ei_field source;
    if (read_transform(args, &p, &source, e) != 0)
        return -1;
    out->whole = ei_transform_apply(&p, &source, ei_value_integer(args[4].whole)).integer;
    return 0;
}

static int bytes_key(const struct ei_native_value *args, size_t count, struct ei_native_result *out,
                     struct ei_native_error *e) {
    struct ei_partition_field p;
    struct ei_field source;
    struct ei_arena arena = {0};
    struct ei_buf text = {0};
    struct ei_value v = ei_value_bytes(args[4].text, args[4].len);
    if (read_transform(args, &p, &source, e) != 0)
        return -1;
    out->null = ei_field_value_kind(&source) == EI_VALUE_INTEGER ||
                (source.type == EI_FIELD_DECIMAL &&
                 !ei_value_parse(&arena, &source, args[4].text, args[4].len, &v));
    v = out->null ? EI_NULL_VALUE : ei_transform_apply(&p, &source, v);
    if (v.kind == EI_VALUE_DECIMAL) {
        ei_value_print(&source, v, &text);
        v = ei_value_bytes(text.data, text.len);
    }
    if (v.kind == EI_VALUE_INTEGER)
        ei_buf_printf(&out->text, "%" PRId64, v.integer);
    else
        ei_buf_putc(&out->text, 'x');
    for (size_t i = 0; v.kind == EI_VALUE_BYTES && i < v.count; i++) {
        ei_buf_putc(&out->text, DIGITS[(uint8_t)v.bytes[i] >> 4]);
        ei_buf_putc(&out->text, DIGITS[v.bytes[i] & 15]);
    }
    ei_buf_release(&text);
    ei_arena_release(&arena);
    return 0;
}

/* (value, distance): bit i moves to i * distance. */
static int spread_bits(const struct ei_native_value *args, size_t count,
                       struct ei_native_result *out, struct ei_native_error *e) {
    out->whole = 0;
    for (int64_t from = 0, to = 0; from < RANK_BITS_MAX && to >= 0 && to < 63; to += args[1].whole)
        out->whole |= (args[0].whole >> from++ & 1) << to;
    return 0;
}

const struct ei_native EI_NATIVES_KEYS[] = {
    {"eider_integer_key", "l:iiiil", integer_key, NULL, false},
    {"eider_bytes_key", "s:iiiib", bytes_key, NULL, false},
    {"eider_spread_bits", "l:li", spread_bits, NULL, false},
    {0},
};

/* ---- in the gateway ---- */

static const char *plain_sql(struct ei_arena *a, enum ei_field_type type, const char *value) {
    switch (type) {
    case EI_FIELD_BOOLEAN ... EI_FIELD_LONG:
        return ei_arena_printf(a, "CAST(%s AS BIGINT)", value);
    case EI_FIELD_DATE:
        return ei_arena_printf(a, "(%s - DATE '1970-01-01')", value);
    case EI_FIELD_TIME ... EI_FIELD_TIMESTAMPTZ:
        return ei_arena_printf(a, "epoch_us(%s)", value);
    case EI_FIELD_TIMESTAMP_NS ... EI_FIELD_TIMESTAMPTZ_NS:
        return ei_arena_printf(a, "epoch_ns(%s)", value);
    case EI_FIELD_BINARY ... EI_FIELD_UUID:
        return ei_arena_printf(a, "CAST(%s AS BLOB)", value);
    default:
        return ei_arena_printf(a, "encode(CAST(%s AS VARCHAR))", value);
    }
}

const char *ei_key_sql(struct ei_arena *a, const struct ei_partition_field *p,
                       const struct ei_field *source, const char *value) {
    if (p->transform == EI_TRANSFORM_VOID)
        return "CAST(NULL AS BIGINT)";
    bool integer = ei_field_value_kind(source) == EI_VALUE_INTEGER;
    value = plain_sql(a, source->type, value);
    if (integer && p->transform == EI_TRANSFORM_IDENTITY)
        return value;
    return ei_arena_printf(a, "eider_%s_key(%d, %d, %d, %d, %s)", integer ? "integer" : "bytes",
                           (int)p->transform, p->parameter, (int)source->type, source->scale,
                           value);
}

bool ei_bytes_of_hex(struct ei_arena *a, const char *text, size_t len, struct ei_value *out) {
    char *bytes = ei_arena_calloc(a, len / 2 + 1, 1);
    for (size_t i = 0; i < len; i++) {
        const char *digit = memchr(DIGITS, text[i], sizeof DIGITS - 1);
        if (digit == NULL)
            return false;
        bytes[i / 2] = (char)(bytes[i / 2] << 4 | (digit - DIGITS));
    }
    *out = ei_value_bytes(bytes, len / 2);
    return len % 2 == 0;
}

bool ei_key_parse(struct ei_arena *a, const struct ei_field *result, const char *text, size_t len,
                  struct ei_value *out) {
    enum ei_value_kind kind = ei_field_value_kind(result);
    *out = EI_NULL_VALUE;
    if (len == 0)
        return true;
    if (kind == EI_VALUE_INTEGER)
        return ei_value_parse(a, &(struct ei_field){.type = EI_FIELD_LONG}, text, len, out);
    return text[0] == 'x' && ei_bytes_of_hex(a, text + 1, len - 1, out) &&
           (kind == EI_VALUE_BYTES || ei_value_parse(a, result, out->bytes, out->count, out));
}

static void print_iso(const struct ei_field *type, struct ei_value v, struct ei_buf *out) {
    size_t begin = out->len;
    ei_value_print(type, v, out);
    bool timestamp = type->type >= EI_FIELD_TIMESTAMP && type->type <= EI_FIELD_TIMESTAMPTZ_NS;
    char *blank = timestamp && out->len > begin ? strchr(out->data + begin, ' ') : NULL;
    if (blank != NULL)
        *blank = 'T';
    if (type->type == EI_FIELD_TIMESTAMPTZ || type->type == EI_FIELD_TIMESTAMPTZ_NS)
        ei_buf_puts(out, "+00:00");
}

void ei_partition_print(const struct ei_partition_field *p, const struct ei_field *type,
                        struct ei_value v, struct ei_buf *out) {
    int64_t n = v.kind == EI_VALUE_INTEGER ? (int32_t)v.integer : 0;
    if (v.kind == EI_VALUE_NULL || v.kind != ei_field_value_kind(type)) {
        ei_buf_puts(out, "null");
    } else if (p->transform == EI_TRANSFORM_YEAR) {
        ei_buf_printf(out, "%04" PRId64, 1970 + n);
    } else if (p->transform == EI_TRANSFORM_MONTH) {
        int64_t years = ei_floor_div(n, 12);
        ei_buf_printf(out, "%04" PRId64 "-%02" PRId64, 1970 + years, n - 12 * years + 1);
    } else if (p->transform == EI_TRANSFORM_HOUR) {
        int64_t days = ei_floor_div(n, 24);
        ei_value_print(&(struct ei_field){.type = EI_FIELD_DATE}, ei_value_integer(days), out);
        ei_buf_printf(out, "-%02" PRId64, n - 24 * days);
    } else if (type->type == EI_FIELD_BINARY || type->type == EI_FIELD_FIXED) {
        ei_base64_encode(out, v.bytes, v.count);
    } else {
        print_iso(type, v, out);
    }
}

static void put_escaped(const char *text, bool as_hive, struct ei_buf *out) {
    if (as_hive) {
        ei_layout_escape(text, out);
        return;
    }
    for (; *text != '\0'; text++)
        if (isalnum((unsigned char)*text) || strchr("-_. ", *text) != NULL)
            ei_buf_putc(out, (char)(*text == ' ' ? '+' : *text));
        else
            ei_buf_printf(out, "%%%02X", (unsigned char)*text);
}

void ei_partition_folder(const struct ei_field *schema, const struct ei_partition_spec *spec,
                         const struct ei_value *values, bool as_hive, struct ei_buf *out) {
    for (size_t i = 0; i < spec->count; i++) {
        const struct ei_field *source = ei_schema_find(schema, spec->items[i].source_id);
        struct ei_buf text = {0};
        size_t limit = out->len + FOLDER_BYTES_MAX;
        bool is_null = source == NULL || values[i].kind == EI_VALUE_NULL;
        ei_buf_puts(&text, !is_null ? "" : as_hive ? EI_NULL_PARTITION : "null");
        if (!is_null && as_hive) {
            ei_value_print(source, values[i], &text);
        } else if (!is_null) {
            const struct ei_field result = ei_transform_result(&spec->items[i], source);
            ei_partition_print(&spec->items[i], &result, values[i], &text);
        }
        put_escaped(spec->items[i].name, as_hive, out);
        ei_buf_putc(out, '=');
        put_escaped(text.data, as_hive && !is_null && source->type != EI_FIELD_BINARY, out);
        while (out->len > limit || (out->data[out->len] & 0xc0) == 0x80)
            out->len--;
        ei_buf_putc(out, '/');
        ei_buf_release(&text);
    }
}

const char *ei_z_order_sql(struct ei_arena *a, struct ei_strings values) {
    const char *sql = "0";
    size_t count = EI_MIN(values.count, (size_t)63);
    for (size_t i = 0; i < count; i++)
        sql = ei_arena_printf(
            a,
            "%s | (eider_spread_bits(CAST(percent_rank() OVER (ORDER BY %s) * %u AS "
            "BIGINT), %zu) << %zu)",
            sql, values.items[i], (1U << EI_MIN(63 / count, (size_t)RANK_BITS_MAX)) - 1, count,
            count - 1 - i);
    return sql;
}
