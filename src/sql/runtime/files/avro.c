/* Values in Avro's binary encoding, whose fields are matched by name, and schemas for them. */
#include "sql/runtime/files/avro.h"

#include "foundation/base/condition.h"
#include "foundation/base/mem.h"
#include "sql/runtime/files/column.h"
#include "storage/text/avro/encode.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

struct value {
    const struct ei_spark_type *type;
    const struct ei_vector *vector; /* NULL: the struct lacks the field */
    uint64_t row;
    const char *name; /* of the nearest field */
};

struct encoder {
    struct ei_buf *out;
    struct ei_error *e;
};

static int encode(struct encoder *w, const struct ei_avro_node *n, struct value v);

static int mismatch(struct encoder *w, struct value v, const char *why) {
    return ei_fail_as(w->e, EI_INVALID, EI_CONDITION_ILLEGAL, "cannot write %.100s: %s", v.name,
                      why);
}

static __int128 integer_of(struct value v) {
    return ei_integer_at(v.vector->data, ei_file_column_width(v.type), v.row);
}

/* Is a value of the type written as this node, which is no union? */
static bool fits(const struct ei_avro_node *n, const struct ei_spark_type *t) {
    if (n->meaning == EI_AVRO_DECIMAL && t->kind != EI_SPARK_BINARY)
        return t->kind == EI_SPARK_DECIMAL && t->precision == n->precision && t->scale == n->scale;
    switch (n->kind) {
    case EI_AVRO_BOOLEAN:
        return t->kind == EI_SPARK_BOOLEAN;
    case EI_AVRO_INT:
        return (t->kind >= EI_SPARK_BYTE && t->kind <= EI_SPARK_INTEGER) ||
               t->kind == EI_SPARK_DATE;
    case EI_AVRO_LONG:
        return t->kind == EI_SPARK_LONG ||
               t->kind == (n->meaning == EI_AVRO_TIME    ? EI_SPARK_TIME
                           : n->meaning == EI_AVRO_LOCAL ? EI_SPARK_TIMESTAMP_NTZ
                                                         : EI_SPARK_TIMESTAMP) ||
               (n->meaning == EI_AVRO_PLAIN && t->kind == EI_SPARK_TIMESTAMP_NTZ);
    case EI_AVRO_FLOAT:
    case EI_AVRO_DOUBLE:
        return t->kind == (n->kind == EI_AVRO_FLOAT ? EI_SPARK_FLOAT : EI_SPARK_DOUBLE);
    case EI_AVRO_BYTES:
    case EI_AVRO_FIXED:
        return t->kind == EI_SPARK_BINARY;
    case EI_AVRO_STRING:
    case EI_AVRO_ENUM:
        return t->kind == EI_SPARK_STRING;
    case EI_AVRO_RECORD:
        return t->kind == EI_SPARK_STRUCT;
    case EI_AVRO_ARRAY:
    case EI_AVRO_MAP:
        return t->kind == (n->kind == EI_AVRO_MAP ? EI_SPARK_MAP : EI_SPARK_ARRAY);
    default:
        return false;
    }
}

/* ---- flat values ---- */

/* A timestamp is in milliseconds unless the schema says otherwise. */
static void encode_integer(struct encoder *w, const struct ei_avro_node *n, struct value v) {
    int64_t value = (int64_t)integer_of(v);
    bool is_time = v.type->kind == EI_SPARK_TIMESTAMP || v.type->kind == EI_SPARK_TIMESTAMP_NTZ;
    if (is_time && (n->millis || n->meaning == EI_AVRO_PLAIN))
        value = value / 1000 - (value % 1000 < 0);
    ei_avro_put_long(w->out, value);
}

/* Two's complement, the highest byte first. */
static int encode_decimal(struct encoder *w, const struct ei_avro_node *n, struct value v) {
    __int128 value = integer_of(v);
    size_t len = ei_avro_decimal_bytes(value);
    if (n->kind == EI_AVRO_BYTES)
        ei_avro_put_long(w->out, (int64_t)len);
    else if (n->size < len)
        return mismatch(w, v, "it does not fit the size of its fixed type");
    ei_avro_put_decimal(w->out, value, n->kind == EI_AVRO_BYTES ? len : n->size);
    return 0;
}

static int encode_bytes(struct encoder *w, const struct ei_avro_node *n, struct value v) {
    const union ei_string *s = (const union ei_string *)v.vector->data + v.row;
    size_t len = s->inlined.length;
    if (n->kind == EI_AVRO_ENUM) {
        for (size_t i = 0; i < n->count; i++)
            if (strlen(n->symbols[i]) == len &&
                memcmp(n->symbols[i], ei_string_bytes(s), len) == 0) {
                ei_avro_put_long(w->out, (int64_t)i);
                return 0;
            }
        return mismatch(w, v, "its value is no symbol of the enum");
    }
    if (n->kind != EI_AVRO_FIXED)
        ei_avro_put_long(w->out, (int64_t)len);
    else if (n->size != len)
        return mismatch(w, v, "it does not have the size of its fixed type");
    ei_buf_append(w->out, ei_string_bytes(s), len);
    return 0;
}

/* ---- nested values ---- */

static struct value field_of(struct value v, const char *name) {
    const struct ei_vector *at = v.vector + 1;
    for (const struct ei_spark_type *m = v.type->child; m != NULL;
         at += ei_spark_type_nodes(m), m = m->next)
        if (strcasecmp(m->name, name) == 0)
            return (struct value){m, at, v.row, name};
    return (struct value){v.type, NULL, v.row, name};
}

static int encode_record(struct encoder *w, const struct ei_avro_node *n, struct value v) {
    size_t found = 0;
    struct value next = {v.type->child, v.vector + 1, v.row};
    for (size_t i = 0; i < n->count; i++) {
        next.name = n->children[i].name;
        bool in_order = next.type != NULL && strcmp(next.type->name, next.name) == 0;
        const struct value field = in_order ? next : field_of(v, next.name);
        if (in_order)
            next = (struct value){next.type->next, next.vector + ei_spark_type_nodes(next.type),
                                  v.row};
        found += field.vector != NULL;
        if (encode(w, &n->children[i], field) != 0)
            return -1;
    }
    for (const struct ei_spark_type *m = v.type->child; m != NULL; m = m->next)
        if (found-- == 0)
            return mismatch(w, v, "it has a field that its Avro record lacks");
    return 0;
}

static int encode_list(struct encoder *w, const struct ei_avro_node *n, struct value v) {
    const struct ei_list_entry *list = (const struct ei_list_entry *)v.vector->data + v.row;
    if (list->length > 0)
        ei_avro_put_long(w->out, (int64_t)list->length);
    for (uint64_t row = list->offset; row < list->offset + list->length; row++) {
        struct value part = {v.type->child, v.vector + n->count, row, v.name};
        for (size_t i = 0; i < n->count; i++) { /* the item, or the key and the value */
            if (encode(w, &n->children[i], part) != 0)
                return -1;
            part.vector += ei_spark_type_nodes(part.type);
            part.type = part.type->next;
        }
    }
    ei_avro_put_long(w->out, 0);
    return 0;
}

static bool is_null(struct value v) {
    return v.vector == NULL || v.type->kind == EI_SPARK_NULL ||
           !ei_is_valid(v.vector->validity, v.row);
}

/* Several types besides null are the members of a struct, of which one has a value. */
static int encode_union(struct encoder *w, const struct ei_avro_node *n, struct value v) {
    const struct ei_avro_node *essence = ei_avro_essence(n);
    struct value member = v;
    if (essence == n && !is_null(v)) {
        if (v.type->kind != EI_SPARK_STRUCT)
            return mismatch(w, v, "a union of several types needs a struct with a field for each");
        member = (struct value){v.type->child, v.vector + 1, v.row, v.name};
        const struct ei_avro_node *branch = n->children;
        for (essence = NULL;
             essence == NULL && member.type != NULL && branch < n->children + n->count; branch++) {
            if (branch->kind == EI_AVRO_NULL)
                continue;
            if (!is_null(member))
                essence = branch;
            else
                member =
                    (struct value){member.type->next,
                                   member.vector + ei_spark_type_nodes(member.type), v.row, v.name};
        }
    }
    for (size_t i = 0; i < n->count; i++)
        if (is_null(v) || essence == NULL ? n->children[i].kind == EI_AVRO_NULL
                                          : &n->children[i] == essence) {
            ei_avro_put_long(w->out, (int64_t)i);
            return n->children[i].kind == EI_AVRO_NULL ? 0 : encode(w, essence, member);
        }
    return mismatch(w, v, "it is null or missing, which its Avro type does not allow");
}

static int encode(struct encoder *w, const struct ei_avro_node *n, struct value v) {
    if (n->kind == EI_AVRO_UNION)
        return encode_union(w, n, v);
    if (v.vector == NULL || is_null(v))
        return n->kind == EI_AVRO_NULL
                   ? 0
                   : mismatch(w, v, "it is null or missing, which its Avro type does not allow");
    if (!fits(n, v.type))
        return mismatch(w, v, "its type is not that of the Avro schema");
    if (v.type->kind == EI_SPARK_DECIMAL)
        return encode_decimal(w, n, v);
    if (n->kind == EI_AVRO_RECORD)
        return encode_record(w, n, v);
    if (n->kind >= EI_AVRO_ARRAY)
        return encode_list(w, n, v);
    if (n->kind >= EI_AVRO_BYTES)
        return encode_bytes(w, n, v);
    if (n->kind == EI_AVRO_INT || n->kind == EI_AVRO_LONG) {
        encode_integer(w, n, v);
        return 0;
    }
    size_t width = n->kind == EI_AVRO_BOOLEAN ? 1
                   : n->kind == EI_AVRO_FLOAT ? sizeof(float)
                                              : sizeof(double);
    ei_buf_append(w->out, (const char *)v.vector->data + v.row * width, width);
    return 0;
}

int ei_avro_put_value(const struct ei_avro_node *schema, const struct ei_spark_type *t,
                      const struct ei_vector *v, uint64_t row, struct ei_buf *out,
                      struct ei_error *e) {
    return encode(&(struct encoder){out, e}, schema, (struct value){t, v, row, "the value"});
}

/* ---- schemas ---- */

bool ei_avro_is_name(const char *name) {
    for (const unsigned char *p = (const unsigned char *)name; *p != '\0'; p++)
        if (!isalnum(*p) && *p != '_' && *p < 0x80)
            return false;
    return name[0] != '\0' && !isdigit((unsigned char)name[0]);
}

/* The least that hold so many digits and a sign. */
static unsigned decimal_bytes(unsigned precision) {
    unsigned __int128 limit = 1;
    unsigned bytes = 1;
    while (precision-- > 0)
        limit *= 10;
    while ((unsigned __int128)1 << (8 * bytes - 1) < limit)
        bytes++;
    return bytes;
}

static void put_text(struct ei_buf *out, const char *before, const char *text) {
    ei_buf_puts(out, before);
    ei_buf_json_string(out, text, strlen(text));
}

/* Records and fixeds need names that differ, so their namespace is the path to them. */
static bool put_named(const struct ei_spark_type *t, const char *name, const char *space,
                      struct ei_buf *out) {
    char *path = ei_asprintf("%s%s%s", space, space[0] != '\0' ? "." : "", name);
    bool known = true;
    if (t->kind == EI_SPARK_DECIMAL) {
        put_text(out, "{\"type\":\"fixed\",\"name\":\"fixed\",\"namespace\":", path);
        ei_buf_printf(out,
                      ",\"size\":%u,\"logicalType\":\"decimal\",\"precision\":%u,\"scale\":%u}",
                      decimal_bytes(t->precision), t->precision, t->scale);
    } else {
        put_text(out, "{\"type\":\"record\",\"name\":", name);
        if (space[0] != '\0')
            put_text(out, ",\"namespace\":", space);
        ei_buf_puts(out, ",\"fields\":[");
        for (const struct ei_spark_type *m = t->child; m != NULL; m = m->next) {
            put_text(out, "{\"name\":", m->name);
            ei_buf_puts(out, ",\"type\":");
            known &= ei_avro_put_schema(m, !m->required, m->name, path, out);
            ei_buf_puts(out, m->next != NULL ? "}," : "}");
        }
        ei_buf_puts(out, "]}");
    }
    free(path);
    return known;
}

bool ei_avro_put_schema(const struct ei_spark_type *t, bool nullable, const char *name,
                        const char *space, struct ei_buf *out) {
    static const char *const FLAT[EI_SPARK_MAP + 1] = {
        [EI_SPARK_NULL] = "\"null\"",
        [EI_SPARK_BINARY] = "\"bytes\"",
        [EI_SPARK_BOOLEAN] = "\"boolean\"",
        [EI_SPARK_BYTE] = "\"int\"",
        [EI_SPARK_SHORT] = "\"int\"",
        [EI_SPARK_INTEGER] = "\"int\"",
        [EI_SPARK_LONG] = "\"long\"",
        [EI_SPARK_FLOAT] = "\"float\"",
        [EI_SPARK_DOUBLE] = "\"double\"",
        [EI_SPARK_STRING] = "\"string\"",
        [EI_SPARK_DATE] = "{\"type\":\"int\",\"logicalType\":\"date\"}",
        [EI_SPARK_TIMESTAMP] = "{\"type\":\"long\",\"logicalType\":\"timestamp-micros\"}",
        [EI_SPARK_TIMESTAMP_NTZ] = "{\"type\":\"long\",\"logicalType\":\"local-timestamp-micros\"}",
        [EI_SPARK_TIME] = "{\"type\":\"long\",\"logicalType\":\"time-micros\"}"};
    bool known = true;
    nullable &= t->kind != EI_SPARK_NULL;
    ei_buf_puts(out, nullable ? "[" : "");
    if (FLAT[t->kind] != NULL) {
        ei_buf_puts(out, FLAT[t->kind]);
    } else if (ei_type_is_interval(t)) {
        ei_buf_printf(out, "{\"type\":\"%s\",\"spark.sql.catalyst.type\":\"",
                      t->kind == EI_SPARK_YEAR_MONTH ? "int" : "long");
        ei_spark_type_print(t, out);
        ei_buf_puts(out, "\"}");
    } else if (t->kind == EI_SPARK_DECIMAL || t->kind == EI_SPARK_STRUCT) {
        known = put_named(t, name, space, out);
    } else if (ei_type_is_nested(t)) {
        bool map = t->kind == EI_SPARK_MAP;
        const struct ei_spark_type *item = map ? t->child->next : t->child;
        ei_buf_puts(out, map ? "{\"type\":\"map\",\"values\":" : "{\"type\":\"array\",\"items\":");
        known = ei_avro_put_schema(item, !item->required, name, space, out) &&
                (!map || t->child->kind == EI_SPARK_STRING);
        ei_buf_putc(out, '}');
    } else {
        known = false;
    }
    ei_buf_puts(out, nullable ? ",\"null\"]" : "");
    return known;
}

static bool allows_null(const struct ei_avro_node *n) {
    for (size_t i = 0; n->kind == EI_AVRO_UNION && i < n->count; i++)
        if (n->children[i].kind == EI_AVRO_NULL)
            return true;
    return n->kind == EI_AVRO_NULL;
}

/* The type, which is that of the node, with the intervals and the required members of the schema.
 */
static struct ei_spark_type strict(struct ei_arena *a, const struct ei_spark_type *t,
                                   const struct ei_avro_node *n) {
    struct ei_spark_type out = *t;
    const struct ei_spark_type **link = &out.child;
    const struct ei_avro_node *essence = ei_avro_essence(n), *child = essence->children;
    const struct ei_spark_type named =
        essence->spark_type != NULL ? ei_spark_type_parse(a, essence->spark_type) : out;
    if (ei_type_is_interval(&named) && ei_type_stored_alike(&named, t))
        out = (struct ei_spark_type){named.kind, .start = named.start, .end = named.end,
                                     .name = t->name};
    for (const struct ei_spark_type *m = t->child; m != NULL; m = m->next, child++) {
        struct ei_spark_type *copy = ei_arena_alloc(a, sizeof *copy);
        while (essence->kind == EI_AVRO_UNION && child->kind == EI_AVRO_NULL)
            child++;
        *copy = strict(a, m, child);
        copy->required = essence->kind != EI_AVRO_UNION && !allows_null(child);
        *link = copy;
        link = &copy->next;
    }
    return out;
}

struct ei_spark_type ei_avro_spark_type(struct ei_arena *a, const struct ei_avro_node *n) {
    struct ei_buf duck = {0};
    ei_avro_type_print(n, &duck);
    const struct ei_spark_type t = ei_spark_type_read(a, duck.data);
    ei_buf_release(&duck);
    return strict(a, &t, n);
}
