/* Reads and writes Thrift's binary protocol. */
#include "foundation/thrift/thrift.h"

#include "foundation/base/mem.h"

#include <string.h>

#define VERSION UINT32_C(0x80010000)

/* The bytes of a number; 0 for other types. */
static size_t width_of(unsigned type) {
    static const uint8_t WIDTHS[] = {
        [EI_TBINARY_BOOL] = 1, [EI_TBINARY_BYTE] = 1, [EI_TBINARY_DOUBLE] = 8,
        [EI_TBINARY_I16] = 2,  [EI_TBINARY_I32] = 4,  [EI_TBINARY_I64] = 8};
    return type < EI_ARRAY_LEN(WIDTHS) ? WIDTHS[type] : 0;
}

const struct ei_tbinary *ei_tbinary_member(const struct ei_tbinary *value, int16_t id,
                                           enum ei_tbinary_type type) {
    for (size_t i = 0; value != NULL && value->type == EI_TBINARY_STRUCT && i < value->count; i++)
        if (value->items[i].id == id && value->items[i].type == type)
            return &value->items[i];
    return NULL;
}

struct ei_tbinary ei_tbinary_text(int16_t id, const char *text) {
    return (struct ei_tbinary){
        .type = EI_TBINARY_STRING, .id = id, .number = (int64_t)strlen(text), .text = text};
}

/* ---- reading ---- */

struct reader {
    struct ei_arena *arena;
    struct ei_tbinary_input *in;
    struct ei_error *e;
    int state; /* what the call will return; once it is not 1, everything reads as zero */
    size_t used, values;
};

static void reject(struct reader *r, const char *why) {
    if (r->state == 1)
        r->state = ei_fail(r->e, EI_INVALID, "the Thrift message %s", why);
}

static const char *take(struct reader *r, size_t n) {
    struct ei_tbinary_input *in = r->in;
    if (n > EI_TBINARY_BYTES_MAX - r->used)
        reject(r, "is too long");
    while (r->state == 1 && in->bytes.len - in->at - r->used < n)
        r->state = in->more == NULL ? 0 : in->more(in->data, &in->bytes, r->e) == 0 ? 1 : -1;
    if (r->state != 1)
        return NULL;
    r->used += n;
    return in->bytes.data + in->at + r->used - n;
}

static int64_t read_number(struct reader *r, size_t width) {
    const uint8_t *bytes = (const uint8_t *)take(r, width);
    uint64_t bits = bytes != NULL && bytes[0] >= 0x80 ? UINT64_MAX : 0;
    for (size_t i = 0; bytes != NULL && i < width; i++)
        bits = bits << 8 | bytes[i];
    return (int64_t)bits;
}

static size_t read_size(struct reader *r) {
    int64_t size = read_number(r, 4);
    if (size < 0)
        reject(r, "has a negative size");
    return size < 0 ? 0 : (size_t)size;
}

static struct ei_tbinary read_value(struct reader *r, uint8_t type, int depth) {
    struct ei_tbinary v = {.type = type};
    if (depth > EI_TBINARY_DEPTH_MAX || ++r->values > EI_TBINARY_VALUES_MAX) {
        reject(r, "has too many values or levels");
    } else if (width_of(type) > 0) {
        v.number = read_number(r, width_of(type));
    } else if (type == EI_TBINARY_STRING) {
        size_t len = read_size(r);
        const char *bytes = take(r, len);
        v.number = (int64_t)len;
        v.text = bytes != NULL ? memcpy(ei_arena_calloc(r->arena, len + 1, 1), bytes, len) : "";
    } else if (type == EI_TBINARY_STRUCT) {
        for (uint8_t next; (next = (uint8_t)read_number(r, 1)) != EI_TBINARY_NONE;) {
            int16_t id = (int16_t)read_number(r, 2);
            EI_LIST_ADD(r->arena, &v, read_value(r, next, depth + 1));
            v.items[v.count - 1].id = id;
        }
    } else if (type >= EI_TBINARY_MAP && type <= EI_TBINARY_LIST) {
        bool map = type == EI_TBINARY_MAP;
        v.key_type = map ? (uint8_t)read_number(r, 1) : 0;
        v.item_type = (uint8_t)read_number(r, 1);
        for (size_t n = read_size(r) * (map ? 2 : 1); r->state == 1 && v.count < n;)
            EI_LIST_ADD(
                r->arena, &v,
                read_value(r, map && v.count % 2 == 0 ? v.key_type : v.item_type, depth + 1));
    } else {
        reject(r, "has a value of an unknown type");
    }
    return v;
}

static int read_body(struct reader *r, struct ei_tbinary *out) {
    *out = read_value(r, EI_TBINARY_STRUCT, 0);
    r->in->at += r->state == 1 ? r->used : 0;
    return r->state;
}

int ei_tbinary_read_struct(struct ei_arena *a, struct ei_tbinary_input *in, struct ei_tbinary *out,
                           struct ei_error *e) {
    return read_body(&(struct reader){a, in, e, 1}, out);
}

int ei_tbinary_read_message(struct ei_arena *a, struct ei_tbinary_input *in,
                            struct ei_tbinary_message *out, struct ei_error *e) {
    struct reader r = {a, in, e, 1};
    uint32_t kind = (uint32_t)read_number(&r, 4) ^ VERSION;
    if (kind < EI_TBINARY_CALL || kind > EI_TBINARY_ONEWAY)
        reject(&r, "does not begin like one of the binary protocol");
    const struct ei_tbinary name = read_value(&r, EI_TBINARY_STRING, 0);
    if (strlen(name.text) != (size_t)name.number)
        reject(&r, "has a NUL in its name");
    *out = (struct ei_tbinary_message){(enum ei_tbinary_kind)kind, name.text,
                                       (int32_t)read_number(&r, 4)};
    return read_body(&r, &out->body);
}

/* ---- writing ---- */

static void put_number(int64_t number, size_t width, struct ei_buf *out) {
    while (width-- > 0)
        ei_buf_putc(out, (char)((uint64_t)number >> 8 * width));
}

void ei_tbinary_write(const struct ei_tbinary *v, struct ei_buf *out) {
    put_number(v->number, v->type == EI_TBINARY_STRING ? 4 : width_of(v->type), out);
    if (v->type == EI_TBINARY_STRING)
        ei_buf_append(out, v->text, (size_t)v->number);
    if (v->type == EI_TBINARY_MAP)
        put_number(v->key_type, 1, out);
    if (v->type >= EI_TBINARY_MAP) {
        put_number(v->item_type, 1, out);
        put_number((int64_t)v->count / (v->type == EI_TBINARY_MAP ? 2 : 1), 4, out);
    }
    for (size_t i = 0; i < v->count; i++) {
        if (v->type == EI_TBINARY_STRUCT) {
            put_number(v->items[i].type, 1, out);
            put_number(v->items[i].id, 2, out);
        }
        ei_tbinary_write(&v->items[i], out);
    }
    if (v->type == EI_TBINARY_STRUCT)
        put_number(EI_TBINARY_NONE, 1, out);
}

void ei_tbinary_write_message(const struct ei_tbinary_message *m, struct ei_buf *out) {
    const struct ei_tbinary name = ei_tbinary_text(0, m->name);
    put_number(VERSION | m->kind, 4, out);
    ei_tbinary_write(&name, out);
    put_number(m->sequence, 4, out);
    ei_tbinary_write(&m->body, out);
}
