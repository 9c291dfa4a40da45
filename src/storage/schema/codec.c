/* A value is a message with one field, whose number is its kind. */
#include "storage/schema/codec.h"

enum { NAME = 1, TYPE, ID, PRECISION, SCALE, CHILD, PHYSICAL_NAME, MAPPED_NAME, DEFAULT };
enum { OP = 1, FIELD, OPERAND };

#define DEPTH_MAX (EI_FIELD_DEPTH_MAX + 2)

void ei_value_encode(struct ei_buf *out, uint32_t number, struct ei_value v) {
    struct ei_buf body = {0}, items = {0};
    for (size_t i = 0; v.kind == EI_VALUE_ITEMS && i < v.count; i++)
        ei_value_encode(&items, 1, v.items[i]);
    if (v.kind == EI_VALUE_INTEGER || v.kind == EI_VALUE_REAL)
        ei_pb_put_number(&body, v.kind, (uint64_t)v.integer);
    else if (v.kind == EI_VALUE_DECIMAL)
        ei_pb_put_bytes(&body, v.kind, &v.decimal, sizeof v.decimal);
    else if (v.kind == EI_VALUE_BYTES)
        ei_pb_put_bytes(&body, v.kind, v.bytes, v.count);
    else if (v.kind == EI_VALUE_ITEMS)
        ei_pb_put_message(&body, v.kind, &items);
    ei_pb_put_message(out, number, &body);
}

static struct ei_value decode_value(struct ei_arena *a, struct ei_pb body, unsigned depth) {
    struct ei_pb_field f, item;
    if (depth > DEPTH_MAX || !ei_pb_next(&body, &f) || f.number > EI_VALUE_ITEMS)
        return EI_NULL_VALUE;
    struct ei_value v = {(enum ei_value_kind)f.number, .integer = (int64_t)f.value};
    if (v.kind == EI_VALUE_DECIMAL && ei_pb_len(f.body) != sizeof v.decimal)
        return EI_NULL_VALUE;
    if (v.kind == EI_VALUE_DECIMAL)
        memcpy(&v.decimal, f.body.at, sizeof v.decimal);
    if (v.kind == EI_VALUE_BYTES)
        return ei_value_copy(a, ei_value_bytes(f.body.at, ei_pb_len(f.body)));
    if (v.kind != EI_VALUE_ITEMS)
        return v;
    struct {
        struct ei_value *items;
        size_t count;
    } list = {0};
    while (ei_pb_next(&f.body, &item))
        EI_LIST_ADD(a, &list, decode_value(a, item.body, depth + 1));
    return ei_value_items(list.items, list.count);
}

struct ei_value ei_value_decode(struct ei_arena *a, struct ei_pb body) {
    return decode_value(a, body, 0);
}

void ei_field_encode(struct ei_buf *out, uint32_t number, const struct ei_field *f) {
    struct ei_buf body = {0};
    ei_pb_put_text(&body, NAME, f->name != NULL ? f->name : "");
    ei_pb_put_number(&body, TYPE, f->type);
    ei_pb_put_number(&body, ID, (uint32_t)f->id);
    ei_pb_put_number(&body, PRECISION, f->precision);
    ei_pb_put_number(&body, SCALE, f->scale);
    for (size_t i = 0; i < f->children.count; i++)
        ei_field_encode(&body, CHILD, &f->children.items[i]);
    if (f->physical_name != NULL)
        ei_pb_put_text(&body, PHYSICAL_NAME, f->physical_name);
    for (size_t i = 0; i < f->mapped_names.count; i++)
        ei_pb_put_text(&body, MAPPED_NAME, f->mapped_names.items[i]);
    if (f->initial_default.kind != EI_VALUE_NULL)
        ei_value_encode(&body, DEFAULT, f->initial_default);
    ei_pb_put_message(out, number, &body);
}

static const char *text_of(struct ei_arena *a, struct ei_pb body) {
    return ei_value_copy(a, ei_value_bytes(body.at, ei_pb_len(body))).bytes;
}

static struct ei_field decode_field(struct ei_arena *a, struct ei_pb body, unsigned depth) {
    struct ei_field out = {""};
    for (struct ei_pb_field f; depth <= DEPTH_MAX && ei_pb_next(&body, &f);) {
        if (f.number == NAME || f.number == PHYSICAL_NAME)
            *(f.number == NAME ? &out.name : &out.physical_name) = text_of(a, f.body);
        else if (f.number == TYPE && f.value <= EI_FIELD_MAP)
            out.type = (enum ei_field_type)f.value;
        else if (f.number == ID)
            out.id = (int32_t)f.value;
        else if ((f.number == PRECISION || f.number == SCALE) && f.value <= 38)
            *(f.number == SCALE ? &out.scale : &out.precision) = (uint8_t)f.value;
        else if (f.number == CHILD)
            EI_LIST_ADD(a, &out.children, decode_field(a, f.body, depth + 1));
        else if (f.number == MAPPED_NAME)
            EI_LIST_ADD(a, &out.mapped_names, text_of(a, f.body));
        else if (f.number == DEFAULT)
            out.initial_default = ei_value_decode(a, f.body);
    }
    size_t children = out.type == EI_FIELD_MAP ? 2 : out.type == EI_FIELD_LIST;
    return out.type == EI_FIELD_STRUCT || out.children.count == children
               ? out
               : (struct ei_field){out.name};
}

struct ei_field ei_field_decode(struct ei_arena *a, struct ei_pb body) {
    return decode_field(a, body, 0);
}

void ei_predicate_encode(struct ei_buf *out, const struct ei_predicate *p) {
    ei_pb_put_number(out, OP, p->op);
    if (p->op > EI_PREDICATE_OR)
        ei_field_encode(out, FIELD, p->field);
    for (size_t i = 0; p->op != EI_PREDICATE_UNKNOWN && i < p->count; i++) {
        struct ei_buf part = {0};
        if (p->op > EI_PREDICATE_OR) {
            ei_value_encode(out, OPERAND, p->values[i]);
        } else {
            ei_predicate_encode(&part, &p->parts[i]);
            ei_pb_put_message(out, OPERAND, &part);
        }
    }
}

static struct ei_predicate decode_predicate(struct ei_arena *a, struct ei_pb m, unsigned depth) {
    uint64_t op = ei_pb_number(m, OP, EI_PREDICATE_UNKNOWN);
    struct ei_pb_field f;
    size_t count = 0;
    for (struct ei_pb rest = m; ei_pb_next(&rest, &f);)
        count += f.number == OPERAND;
    if (depth > DEPTH_MAX || op > EI_PREDICATE_STARTS_WITH || (op >= EI_PREDICATE_LT && count != 1))
        return (struct ei_predicate){EI_PREDICATE_UNKNOWN};
    struct ei_field *field = ei_arena_alloc(a, sizeof *field);
    struct ei_value *values = ei_arena_calloc(a, count + 1, sizeof *values);
    struct ei_predicate *parts = ei_arena_calloc(a, count + 1, sizeof *parts);
    *field = ei_field_decode(a, ei_pb_message(m, FIELD));
    for (size_t i = 0; ei_pb_next(&m, &f);)
        if (f.number == OPERAND && op > EI_PREDICATE_OR)
            values[i++] = ei_value_decode(a, f.body);
        else if (f.number == OPERAND)
            parts[i++] = decode_predicate(a, f.body, depth + 1);
    return (struct ei_predicate){(enum ei_predicate_op)op, field, values, parts, count};
}

struct ei_predicate ei_predicate_decode(struct ei_arena *a, struct ei_pb message) {
    return decode_predicate(a, message, 0);
}
