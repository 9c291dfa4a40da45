/* Single values: as bytes in bounds, and as JSON in defaults. */
#include "storage/table/iceberg/types.h"

#include "foundation/base/bytes.h"
#include "foundation/base/utf8.h"
#include "sql/runtime/native/calendar.h"
#include "storage/schema/keys.h"
#include "storage/text/avro/encode.h"

#include <stdlib.h>

static bool is_timestamp(const struct ei_field *f) {
    return f->type >= EI_FIELD_TIMESTAMP && f->type <= EI_FIELD_TIMESTAMPTZ_NS;
}

static bool is_binary(const struct ei_field *f) {
    return f->type == EI_FIELD_BINARY || f->type == EI_FIELD_FIXED;
}

/* ---- bytes. A bound keeps its width when its column is widened. ---- */

static struct ei_value decode_integer(const struct ei_field *type, const uint8_t *at, size_t len) {
    if (type->type == EI_FIELD_BOOLEAN)
        return len == 1 ? ei_value_integer(at[0] != 0) : EI_NULL_VALUE;
    if (len == 8)
        return ei_value_integer((int64_t)ei_load64(at));
    int64_t n, unit = !is_timestamp(type)                   ? 1
                      : type->type >= EI_FIELD_TIMESTAMP_NS ? EI_DAY_MICROS * 1000
                                                            : EI_DAY_MICROS;
    return len == 4 && !__builtin_mul_overflow((int64_t)(int32_t)ei_load32(at), unit, &n)
               ? ei_value_integer(n)
               : EI_NULL_VALUE;
}

struct ei_value ei_iceberg_value_decode(const struct ei_field *type, struct ei_avro_bytes bytes) {
    if (bytes.at == NULL || type->type == EI_FIELD_VARIANT)
        return EI_NULL_VALUE;
    size_t len = ei_avro_left(&bytes);
    enum ei_value_kind kind = ei_field_value_kind(type);
    if (kind == EI_VALUE_INTEGER)
        return decode_integer(type, bytes.at, len);
    if (kind == EI_VALUE_REAL && (len == 4 || len == 8)) {
        float narrow = 0;
        double wide = 0;
        memcpy(len == 4 ? (void *)&narrow : (void *)&wide, bytes.at, len);
        return ei_value_real(len == 4 ? (double)narrow : wide);
    }
    if (kind == EI_VALUE_DECIMAL && len >= 1 && len <= 16) {
        unsigned __int128 n = bytes.at[0] >= 0x80 ? ~(unsigned __int128)0 : 0;
        for (size_t i = 0; i < len; i++)
            n = n << 8 | bytes.at[i];
        return ei_value_decimal((__int128)n);
    }
    return kind == EI_VALUE_BYTES && (type->type != EI_FIELD_UUID || len == 16)
               ? ei_value_bytes(bytes.at, len)
               : EI_NULL_VALUE;
}

struct ei_avro_bytes ei_iceberg_value_encode(struct ei_arena *a, const struct ei_field *type,
                                             struct ei_value v) {
    struct ei_buf b = {0};
    if (v.kind == EI_VALUE_NULL)
        return (struct ei_avro_bytes){0};
    float narrow = v.kind == EI_VALUE_REAL && type->type == EI_FIELD_FLOAT ? (float)v.real : 0;
    ei_buf_append(&b, "", 0);
    if (v.kind == EI_VALUE_INTEGER)
        ei_put_int(&b, (uint64_t)v.integer,
                   type->type == EI_FIELD_BOOLEAN                              ? 1
                   : type->type <= EI_FIELD_INT || type->type == EI_FIELD_DATE ? 4
                                                                               : 8);
    else if (v.kind == EI_VALUE_REAL && type->type == EI_FIELD_FLOAT)
        ei_buf_append(&b, &narrow, sizeof narrow);
    else if (v.kind == EI_VALUE_REAL)
        ei_buf_append(&b, &v.real, sizeof v.real);
    else if (v.kind == EI_VALUE_DECIMAL)
        ei_avro_put_decimal(&b, v.decimal, ei_avro_decimal_bytes(v.decimal));
    else if (v.count > 0)
        ei_buf_append(&b, v.bytes, v.count);
    const uint8_t *copy = memcpy(ei_arena_alloc(a, b.len + 1), b.data, b.len);
    struct ei_avro_bytes out = {copy, copy + b.len};
    ei_buf_release(&b);
    return out;
}

static bool continues(char byte) {
    return (byte & 0xc0) == 0x80;
}

struct ei_value ei_iceberg_bound_shorten(struct ei_arena *a, const struct ei_field *type,
                                         struct ei_value v, size_t length, bool upper) {
    bool text = type->type == EI_FIELD_STRING;
    size_t end = 0;
    if (v.kind != EI_VALUE_BYTES || (!text && type->type != EI_FIELD_BINARY))
        return v;
    for (size_t n = 0; n < length && end < v.count; n++)
        for (end++; text && end < v.count && continues(v.bytes[end]);)
            end++;
    if (end == v.count || !upper)
        return ei_value_bytes(v.bytes, end);
    /* Raise the last character that stays a character when it is raised. */
    char *raised = memcpy(ei_arena_alloc(a, end + 1), v.bytes, end);
    for (; end > 0; end--) {
        raised[end - 1] = (char)((unsigned char)raised[end - 1] + 1);
        if (raised[end - 1] != 0 && (!text || ei_utf8_valid(raised, end)))
            return ei_value_bytes(raised, end);
    }
    return EI_NULL_VALUE;
}

/* ---- JSON ---- */

static bool parse_hex(struct ei_arena *a, const char *text, struct ei_value *out) {
    size_t len = strlen(text) / 2;
    char *bytes = ei_arena_calloc(a, len + 1, 1);
    for (size_t i = 0; i < len; i++)
        bytes[i] = (char)strtol((char[]){text[2 * i], text[2 * i + 1], '\0'}, NULL, 16);
    *out = ei_value_bytes(bytes, len);
    return strspn(text, "0123456789abcdefABCDEF") == 2 * len && text[2 * len] == '\0';
}

static bool parse_items(struct ei_arena *a, const struct ei_field *type, json_object *json,
                        struct ei_value *out) {
    bool list = type->type == EI_FIELD_LIST, map = type->type == EI_FIELD_MAP;
    size_t count = list  ? ei_doc_count(json, "")
                   : map ? 2 * ei_doc_count(json, "keys")
                         : type->children.count;
    struct ei_value *items = ei_arena_calloc(a, count + 1, sizeof *items);
    *out = ei_value_items(items, count);
    for (size_t i = 0; i < count; i++) {
        const struct ei_field *child = &type->children.items[list ? 0 : map ? i % 2 : i];
        json_object *item = list  ? ei_doc_at(json, "", i)
                            : map ? ei_doc_at(json, i % 2 == 0 ? "keys" : "values", i / 2)
                                  : ei_doc_member(json, ei_arena_printf(a, "%d", child->id));
        if (item == NULL) /* the default of a struct is made of those of its fields */
            items[i] = out == &type->write_default ? child->write_default : child->initial_default;
        else if (!ei_iceberg_value_parse(a, child, item, &items[i]))
            return false;
    }
    return json_object_is_type(json, list ? json_type_array : json_type_object);
}

bool ei_iceberg_value_parse(struct ei_arena *a, const struct ei_field *type, json_object *json,
                            struct ei_value *out) {
    *out = EI_NULL_VALUE;
    if (json == NULL)
        return true;
    if (ei_field_value_kind(type) == EI_VALUE_ITEMS)
        return parse_items(a, type, json, out);
    const char *text = json_object_get_string(json);
    return is_binary(type) ? parse_hex(a, text, out)
                           : ei_value_parse(a, type, text, strlen(text), out);
}

static json_object *items_json(const struct ei_field *type, struct ei_value v) {
    bool list = type->type == EI_FIELD_LIST;
    json_object *json = list ? json_object_new_array() : json_object_new_object();
    if (type->type == EI_FIELD_STRUCT) /* its fields have the defaults */
        return json;
    if (!list) {
        ei_doc_set(json, "keys", json_object_new_array());
        ei_doc_set(json, "values", json_object_new_array());
    }
    for (size_t i = 0; i < v.count; i++)
        ei_doc_append(json,
                      list         ? ""
                      : i % 2 == 0 ? "keys"
                                   : "values",
                      ei_iceberg_value_json(&type->children.items[list ? 0 : i % 2], v.items[i]));
    return json;
}

json_object *ei_iceberg_value_json(const struct ei_field *type, struct ei_value v) {
    struct ei_buf text = {0};
    if (v.kind == EI_VALUE_NULL)
        return NULL;
    if (v.kind == EI_VALUE_ITEMS)
        return items_json(type, v);
    if (v.kind == EI_VALUE_REAL)
        return json_object_new_double(v.real);
    if (type->type == EI_FIELD_BOOLEAN)
        return json_object_new_boolean(v.integer != 0);
    if (type->type <= EI_FIELD_LONG)
        return json_object_new_int64(v.integer);
    ei_buf_append(&text, "", 0);
    for (size_t i = 0; is_binary(type) && i < v.count; i++)
        ei_buf_printf(&text, "%02X", (unsigned char)v.bytes[i]);
    if (!is_binary(type))
        ei_partition_print(&(struct ei_partition_field){.transform = EI_TRANSFORM_IDENTITY}, type,
                           v, &text);
    json_object *json = json_object_new_string_len(text.data, (int)text.len);
    ei_buf_release(&text);
    return json;
}
