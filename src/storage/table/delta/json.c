/* JSON from and to typed values. */
#include "storage/table/delta/json.h"

#include "sql/runtime/native/calendar.h"

#include <math.h>

/* ---- reading ---- */

bool ei_delta_json_begin(struct ei_delta_reader *r, const char *text, size_t len) {
    static const struct ei_file_options SYNTAX = {.allow_non_numbers = true};
    r->lexer.options = &SYNTAX;
    return ei_json_lex_begin(&r->lexer, (struct ei_chars){text, len});
}

const struct ei_field *ei_delta_json_member(const struct ei_delta_reader *r,
                                            const struct ei_field *type, size_t guess) {
    struct ei_chars name = r->lexer.text;
    for (size_t left = type->children.count; left > 0 && name.len > 0; left--, guess++) {
        guess = guess < type->children.count ? guess : 0;
        const struct ei_field *f = &type->children.items[guess];
        if (f->name[0] == name.data[0] && ei_chars_equal(name, ei_chars_of(f->name)))
            return f;
    }
    return NULL;
}

static struct ei_value read_struct(struct ei_delta_reader *r, const struct ei_field *type) {
    struct ei_value *items = ei_arena_calloc(r->memory, type->children.count, sizeof *items);
    size_t next = 0;
    for (bool first = true; ei_json_lex_name(&r->lexer, first); first = false) {
        const struct ei_field *f = ei_delta_json_member(r, type, next);
        if (f == NULL) {
            ei_json_lex_skip(&r->lexer, ei_json_lex_value(&r->lexer));
            continue;
        }
        next = (size_t)(f - type->children.items) + 1;
        items[next - 1] = ei_delta_json_read(r, f);
    }
    return ei_value_items(items, type->children.count);
}

static struct ei_value copy_text(struct ei_delta_reader *r, const char *text, size_t len) {
    return ei_value_bytes(ei_arena_strndup(r->memory, text, len), len);
}

static struct ei_value read_collection(struct ei_delta_reader *r, const struct ei_field *type) {
    struct ei_json_lexer *l = &r->lexer;
    struct {
        struct ei_value *items;
        size_t count;
    } list = {0};
    bool map = type->type == EI_FIELD_MAP;
    while (map ? ei_json_lex_name(l, list.count == 0) : ei_json_lex_item(l, list.count == 0)) {
        if (map)
            EI_LIST_ADD(r->memory, &list, copy_text(r, l->text.data, l->text.len));
        EI_LIST_ADD(r->memory, &list, ei_delta_json_read(r, &type->children.items[map]));
    }
    return ei_value_items(list.items, list.count);
}

struct ei_value ei_delta_json_read(struct ei_delta_reader *r, const struct ei_field *type) {
    struct ei_json_lexer *l = &r->lexer;
    enum ei_json_token token = ei_json_lex_value(l);
    struct ei_value v = EI_NULL_VALUE;
    const char *begin = l->token;
    if (token == EI_JSON_NULL || token == EI_JSON_BROKEN)
        return v;
    if (token == EI_JSON_OBJECT && type->type == EI_FIELD_STRUCT)
        return read_struct(r, type);
    if ((token == EI_JSON_OBJECT && type->type == EI_FIELD_MAP) ||
        (token == EI_JSON_ARRAY && type->type == EI_FIELD_LIST))
        return read_collection(r, type);
    ei_json_lex_skip(l, token);
    if (token >= EI_JSON_OBJECT && type->type == EI_FIELD_STRING)
        return copy_text(r, begin, (size_t)(l->at - begin));
    if (token >= EI_JSON_OBJECT || !ei_value_parse(r->memory, type, l->text.data, l->text.len, &v))
        r->mismatch = type;
    return v;
}

struct ei_value ei_delta_json_parse(struct ei_arena *a, const struct ei_field *type,
                                    struct ei_value text) {
    struct ei_delta_reader r = {a};
    if (text.count == 0 || !ei_delta_json_begin(&r, text.bytes, text.count))
        return EI_NULL_VALUE;
    struct ei_value v = ei_delta_json_read(&r, type);
    ei_buf_release(&r.lexer.unescaped);
    return r.lexer.broken ? EI_NULL_VALUE : v;
}

/* ---- writing ---- */

static void write_items(const struct ei_field *type, struct ei_value v, struct ei_buf *out) {
    ei_buf_putc(out, type->type == EI_FIELD_LIST ? '[' : '{');
    for (size_t i = 0, begin = out->len; type->children.count > 0 && i < v.count; i++) {
        const struct ei_field *f = &type->children.items[i % type->children.count];
        if (type->type == EI_FIELD_STRUCT && v.items[i].kind == EI_VALUE_NULL)
            continue;
        if (out->len > begin)
            ei_buf_putc(out, type->type == EI_FIELD_MAP && i % 2 == 1 ? ':' : ',');
        if (type->type == EI_FIELD_STRUCT) {
            ei_buf_json_string(out, f->name, strlen(f->name));
            ei_buf_putc(out, ':');
        }
        ei_delta_json_write(f, v.items[i], out);
    }
    ei_buf_putc(out, type->type == EI_FIELD_LIST ? ']' : '}');
}

static void write_timestamp(int64_t micros, bool utc, struct ei_buf *out) {
    int64_t days = ei_floor_div(micros, EI_DAY_MICROS);
    int ms = (int)((micros % EI_DAY_MICROS + EI_DAY_MICROS) % EI_DAY_MICROS / 1000);
    struct ei_date d = ei_date_of(days);
    ei_buf_printf(out, "\"%.4d-%02d-%02dT%02d:%02d:%02d.%03d%s\"", (int)d.year, (int)d.month,
                  (int)d.day, ms / 3600000, ms / 60000 % 60, ms / 1000 % 60, ms % 1000,
                  utc ? "Z" : "");
}

void ei_delta_json_write(const struct ei_field *type, struct ei_value v, struct ei_buf *out) {
    if (v.kind == EI_VALUE_NULL) {
        ei_buf_puts(out, "null");
    } else if (v.kind == EI_VALUE_ITEMS) {
        write_items(type, v, out);
    } else if (v.kind == EI_VALUE_BYTES) {
        ei_buf_json_string(out, v.bytes, v.count);
    } else if (type->type == EI_FIELD_TIMESTAMP || type->type == EI_FIELD_TIMESTAMPTZ) {
        write_timestamp(v.integer, type->type == EI_FIELD_TIMESTAMPTZ, out);
    } else {
        bool quoted = type->type == EI_FIELD_DATE || (v.kind == EI_VALUE_REAL && !isfinite(v.real));
        ei_buf_puts(out, quoted ? "\"" : "");
        ei_value_print(type, v, out);
        ei_buf_puts(out, quoted ? "\"" : "");
    }
}

const char *ei_delta_json_text(struct ei_arena *a, const struct ei_field *type, struct ei_value v) {
    struct ei_buf text = {0};
    ei_delta_json_write(type, v, &text);
    return ei_arena_adopt(a, ei_buf_steal(&text));
}

const char *ei_delta_json_list(struct ei_arena *a, struct ei_strings list) {
    struct ei_field text = {.type = EI_FIELD_STRING};
    struct ei_value *items = ei_arena_calloc(a, list.count, sizeof *items);
    for (size_t i = 0; i < list.count; i++)
        items[i] = ei_value_string(list.items[i]);
    return ei_delta_json_text(a, &(struct ei_field){.type = EI_FIELD_LIST, .children = {&text, 1}},
                              ei_value_items(items, list.count));
}

const char *ei_delta_json_map(struct ei_arena *a, struct ei_options pairs) {
    struct ei_field text = {.type = EI_FIELD_STRING};
    return ei_delta_json_text(a, &(struct ei_field){.type = EI_FIELD_MAP, .children = {&text, 1}},
                              ei_value_map(a, pairs));
}
