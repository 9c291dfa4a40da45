/* A TRowSet has a list of values and a bitmap of NULLs for each column. Booleans, integers and
 * floating-point numbers travel as such, and all else as text. */
#include "sql/hive2/rows.h"

#include "foundation/base/mem.h"
#include "sql/hive2/wire.h"
#include "sql/runtime/cell.h"

#include <math.h>
#include <stdlib.h>

struct wire_type {
    int field; /* of the union TColumn */
    enum ei_tbinary_type type;
    size_t width; /* 0: a length and bytes */
};

static struct wire_type wire_type_of(enum ei_spark_kind kind) {
    switch (kind) {
    case EI_SPARK_BOOLEAN:
        return (struct wire_type){1, EI_TBINARY_BOOL, 1};
    case EI_SPARK_BYTE:
        return (struct wire_type){2, EI_TBINARY_BYTE, 1};
    case EI_SPARK_SHORT:
        return (struct wire_type){3, EI_TBINARY_I16, 2};
    case EI_SPARK_INTEGER:
        return (struct wire_type){4, EI_TBINARY_I32, 4};
    case EI_SPARK_LONG:
        return (struct wire_type){5, EI_TBINARY_I64, 8};
    case EI_SPARK_FLOAT:
    case EI_SPARK_DOUBLE:
        return (struct wire_type){6, EI_TBINARY_DOUBLE, 8};
    default:
        return (struct wire_type){kind == EI_SPARK_BINARY ? 8 : 7, EI_TBINARY_STRING, 0};
    }
}

void ei_hive_rows_init(struct ei_hive_rows *r, const struct ei_spark_field *fields, size_t count) {
    *r = (struct ei_hive_rows){ei_calloc(count + 1, sizeof *r->columns), count};
    for (size_t i = 0; i < count; i++) {
        r->columns[i].kind = fields[i].type.kind;
        ei_buf_puts(&r->columns[i].values, "");
        ei_buf_puts(&r->columns[i].nulls, "");
    }
}

void ei_hive_rows_release(struct ei_hive_rows *r) {
    for (size_t i = 0; i < r->column_count; i++) {
        ei_buf_release(&r->columns[i].values);
        ei_buf_release(&r->columns[i].nulls);
    }
    free(r->columns);
    *r = (struct ei_hive_rows){0};
}

size_t ei_hive_rows_bytes(const struct ei_hive_rows *r) {
    size_t bytes = 0;
    for (size_t i = 0; i < r->column_count; i++)
        bytes += r->columns[i].values.len + r->columns[i].nulls.len;
    return bytes;
}

size_t ei_hive_rows_unread_bytes(const struct ei_hive_rows *r) {
    size_t bytes = 0;
    for (size_t i = 0; i < r->column_count; i++)
        bytes += r->columns[i].values.len - r->columns[i].at + (size_t)(r->end - r->next);
    return bytes;
}

/* ---- adding ---- */

static void add_numbers(struct ei_buf *out, const struct ei_vector *v, uint64_t count,
                        size_t width) {
    const char *from = v->data;
    char *to = ei_buf_reserve(out, count * width + sizeof(uint64_t));
    for (uint64_t row = 0; row < count; row++) {
        uint64_t bits = 0;
        if (ei_is_valid(v->validity, row))
            memcpy(&bits, from + row * width, width);
        bits = __builtin_bswap64(bits << (64 - 8 * width));
        memcpy(to + row * width, &bits, sizeof bits);
    }
    out->len += count * width;
}

/* As in Spark, 1.1F becomes the double 1.1, and not 1.100000023841858. */
static void add_floats(struct ei_buf *out, const struct ei_vector *v, uint64_t count) {
    struct ei_buf text = {0};
    for (uint64_t row = 0; row < count; row++) {
        double value = ei_is_valid(v->validity, row) ? (double)((const float *)v->data)[row] : 0;
        uint64_t bits;
        if (isfinite(value)) {
            ei_buf_clear(&text);
            ei_spark_show_double(&text, value, true);
            value = strtod(text.data, NULL);
        }
        memcpy(&bits, &value, sizeof bits);
        put_number(out, bits, sizeof bits);
    }
    ei_buf_release(&text);
}

static bool add_texts(struct ei_hive_column *c, const struct ei_spark_type *t,
                      const struct ei_vector *v, uint64_t count, const struct ei_zone *zone) {
    const char *nulls = c->nulls.data + c->nulls.len - count;
    for (uint64_t row = 0; row < count; row++) {
        size_t start = c->values.len;
        put_number(&c->values, 0, 4);
        if (nulls[row] == 0 && !ei_hive_value_text(&c->values, t, v, row, zone))
            return false;
        uint32_t big = __builtin_bswap32((uint32_t)(c->values.len - start - 4));
        memcpy(c->values.data + start, &big, sizeof big);
    }
    return true;
}

int ei_hive_rows_add(struct ei_hive_rows *r, const struct ei_spark_field *fields,
                     const struct ei_vector *const *vectors, uint64_t count,
                     const struct ei_zone *zone, struct ei_error *e) {
    for (size_t i = 0; i < r->column_count; i++) {
        struct ei_hive_column *c = &r->columns[i];
        size_t width = wire_type_of(c->kind).width;
        char *nulls = ei_buf_reserve(&c->nulls, count);
        for (uint64_t row = 0; row < count; row++)
            nulls[row] =
                (char)(c->kind == EI_SPARK_NULL || !ei_is_valid(vectors[i]->validity, row));
        c->nulls.len += count;
        if (c->kind == EI_SPARK_FLOAT)
            add_floats(&c->values, vectors[i], count);
        else if (width > 0)
            add_numbers(&c->values, vectors[i], count, width);
        else if (!add_texts(c, &fields[i].type, vectors[i], count, zone))
            return ei_fail(e, EI_UNSUPPORTED,
                           "The type of the column `%.200s` cannot be sent over Thrift: cast it",
                           fields[i].name);
    }
    r->end += count;
    return 0;
}

void ei_hive_rows_add_cells(struct ei_hive_rows *r, const struct ei_hive_cell *cells) {
    for (size_t i = 0; i < r->column_count; i++) {
        struct ei_hive_column *c = &r->columns[i];
        size_t width = wire_type_of(c->kind).width;
        const char *text = cells[i].text != NULL ? cells[i].text : "";
        ei_buf_putc(&c->nulls, (char)(cells[i].text == NULL));
        if (width > 0)
            put_number(&c->values, (uint64_t)cells[i].number, width);
        else
            put_bytes(&c->values, text, strlen(text));
    }
    r->end++;
}

void ei_hive_rows_move(struct ei_hive_rows *r, struct ei_hive_rows *from) {
    EI_ASSERT(r->column_count == from->column_count && from->first == 0 && from->next == 0);
    for (size_t i = 0; i < r->column_count; i++) {
        struct ei_hive_column *c = &from->columns[i];
        ei_buf_append(&r->columns[i].values, c->values.data, c->values.len);
        ei_buf_append(&r->columns[i].nulls, c->nulls.data, c->nulls.len);
        ei_buf_clear(&c->values);
        ei_buf_clear(&c->nulls);
    }
    r->end += from->end;
    from->end = 0;
}

/* ---- reading ---- */

void ei_hive_rows_drop_read(struct ei_hive_rows *r) {
    for (size_t i = 0; i < r->column_count; i++) {
        ei_buf_consume(&r->columns[i].values, r->columns[i].at);
        ei_buf_consume(&r->columns[i].nulls, (size_t)(r->next - r->first));
        r->columns[i].at = 0;
    }
    r->first = r->next;
}

static void skip(struct ei_hive_column *c, uint64_t count) {
    size_t width = wire_type_of(c->kind).width;
    c->at += count * width;
    for (uint64_t i = 0; width == 0 && i < count; i++)
        c->at += 4 + (size_t)load_length(c->values.data + c->at);
}

void ei_hive_rows_seek(struct ei_hive_rows *r, uint64_t row) {
    EI_ASSERT(r->first <= row && row <= r->end);
    for (size_t i = 0; i < r->column_count; i++) {
        r->columns[i].at = 0;
        skip(&r->columns[i], row - r->first);
    }
    r->next = row;
}

/* As Java's BitSet, the bitmap ends with its last set bit. */
static void put_nulls(const char *nulls, uint64_t count, struct ei_buf *out) {
    const char *last = memrchr(nulls, 1, count);
    size_t rows = last != NULL ? (size_t)(last - nulls) + 1 : 0, len = (rows + 7) / 8;
    put_field(out, 2, EI_TBINARY_STRING);
    put_number(out, len, 4);
    uint8_t *bits = memset(ei_buf_reserve(out, len), 0, len);
    for (size_t row = 0; row < rows; row++)
        bits[row / 8] |= (uint8_t)(nulls[row] << row % 8);
    out->len += len;
}

void ei_hive_rows_put(struct ei_hive_rows *r, uint64_t count, struct ei_buf *out) {
    count = EI_MIN(count, r->end - r->next);
    put_field(out, 1, EI_TBINARY_I64);
    put_number(out, r->next, 8);
    put_list(out, 2, EI_TBINARY_STRUCT, 0);
    put_list(out, 3, EI_TBINARY_STRUCT, r->column_count);
    for (size_t i = 0; i < r->column_count; i++) {
        struct ei_hive_column *c = &r->columns[i];
        const struct wire_type wire = wire_type_of(c->kind);
        size_t start = c->at;
        skip(c, count);
        put_field(out, wire.field, EI_TBINARY_STRUCT);
        put_list(out, 1, wire.type, count);
        ei_buf_append(out, c->values.data + start, c->at - start);
        put_nulls(c->nulls.data + (r->next - r->first), count, out);
        put_ends(out, 2);
    }
    put_ends(out, 1);
    r->next += count;
}
