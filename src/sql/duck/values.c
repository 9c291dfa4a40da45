/* Vectors are converted column by column, since each call of DuckDB's API has its price. */
#include "sql/duck/values.h"

#include "foundation/base/mem.h"
#include "sql/duck/errors.h"

#include <stdlib.h>

#define UUID_BYTES 16

size_t ei_duck_value_bytes(const struct ei_field *type) {
    switch (type->type) {
    case EI_FIELD_BOOLEAN:
    case EI_FIELD_BYTE:
        return 1;
    case EI_FIELD_SHORT:
        return 2;
    case EI_FIELD_VOID:
    case EI_FIELD_INT:
    case EI_FIELD_FLOAT:
    case EI_FIELD_DATE:
        return 4;
    case EI_FIELD_DECIMAL:
        return type->precision <= 4 ? 2 : type->precision <= 9 ? 4 : type->precision <= 18 ? 8 : 16;
    default:
        return ei_field_value_kind(type) == EI_VALUE_BYTES ? sizeof(duckdb_string_t) : 8;
    }
}

/* A map is a list of structs. */
static duckdb_vector child_of(const struct ei_field *type, duckdb_vector v, size_t i) {
    v = type->type == EI_FIELD_STRUCT ? v : duckdb_list_vector_get_child(v);
    return type->type == EI_FIELD_LIST ? v : duckdb_struct_vector_get_child(v, i);
}

/* ---- from vectors ---- */

static struct ei_value get_primitive(struct ei_arena *a, const struct ei_field *type, const void *p,
                                     size_t width) {
    enum ei_value_kind kind = ei_field_value_kind(type);
    if (type->type == EI_FIELD_UUID) { /* a little-endian number with its top bit flipped */
        uint8_t bytes[UUID_BYTES];
        for (size_t i = 0; i < UUID_BYTES; i++)
            bytes[i] = ((const uint8_t *)p)[UUID_BYTES - 1 - i] ^ (i == 0 ? 0x80 : 0);
        return ei_value_copy(a, ei_value_bytes(bytes, UUID_BYTES));
    }
    if (kind == EI_VALUE_BYTES) {
        const duckdb_string_t *s = p;
        size_t len = s->value.inlined.length;
        bool inlined = len <= sizeof s->value.inlined.inlined;
        return ei_value_copy(
            a, ei_value_bytes(inlined ? s->value.inlined.inlined : s->value.pointer.ptr, len));
    }
    if (kind == EI_VALUE_REAL)
        return ei_value_real(width == sizeof(float) ? (double)*(const float *)p
                                                    : *(const double *)p);
    __int128 n = ((const int8_t *)p)[width - 1] < 0 ? -1 : 0;
    memcpy(&n, p, width);
    return kind == EI_VALUE_DECIMAL ? ei_value_decimal(n) : ei_value_integer((int64_t)n);
}

static void get_marked(struct ei_arena *a, const struct ei_field *type, duckdb_vector v,
                       size_t rows, struct ei_value *out, size_t stride);

static void get_nested(struct ei_arena *a, const struct ei_field *type, duckdb_vector v,
                       size_t rows, struct ei_value *out, size_t stride) {
    const duckdb_list_entry *lists =
        type->type != EI_FIELD_STRUCT ? duckdb_vector_get_data(v) : NULL;
    size_t width = type->children.count, count = 0;
    for (size_t i = 0; i < rows; i++)
        if (out[i * stride].kind != EI_VALUE_NULL && (lists == NULL || lists[i].length > 0))
            count = EI_MAX(count, lists != NULL ? lists[i].offset + lists[i].length : i + 1);
    struct ei_value *items = ei_arena_calloc(a, count * width, sizeof *items);
    for (size_t i = 0; i < rows; i++) {
        if (out[i * stride].kind == EI_VALUE_NULL)
            continue;
        size_t n = (lists != NULL ? lists[i].length : 1) * width;
        struct ei_value *own =
            n == 0 ? items : items + (lists != NULL ? lists[i].offset : i) * width;
        out[i * stride] = ei_value_items(own, n);
        while (n > 0)
            own[--n].kind = EI_VALUE_ITEMS;
    }
    for (size_t k = 0; count > 0 && k < width; k++)
        get_marked(a, &type->children.items[k], child_of(type, v, k), count, items + k, width);
}

/* Reads only the rows that are not NULL in `out`: those that no parent refers to hold anything. */
static void get_marked(struct ei_arena *a, const struct ei_field *type, duckdb_vector v,
                       size_t rows, struct ei_value *out, size_t stride) {
    const uint64_t *valid = duckdb_vector_get_validity(v);
    for (size_t i = 0; i < rows; i++)
        if (type->type == EI_FIELD_VOID || (valid != NULL && (valid[i / 64] >> i % 64 & 1) == 0))
            out[i * stride] = EI_NULL_VALUE;
    if (ei_field_value_kind(type) == EI_VALUE_ITEMS) {
        get_nested(a, type, v, rows, out, stride);
        return;
    }
    const char *data = duckdb_vector_get_data(v);
    for (size_t i = 0, width = ei_duck_value_bytes(type); i < rows; i++)
        if (out[i * stride].kind != EI_VALUE_NULL)
            out[i * stride] = get_primitive(a, type, data + i * width, width);
}

void ei_duck_get_values(struct ei_arena *a, const struct ei_field *type, duckdb_vector v,
                        size_t rows, struct ei_value *out, size_t stride) {
    for (size_t i = 0; i < rows; i++)
        out[i * stride].kind = EI_VALUE_ITEMS;
    get_marked(a, type, v, rows, out, stride);
}

/* ---- to vectors ---- */

static bool is_of(const struct ei_field *type, struct ei_value v) {
    return v.kind != EI_VALUE_NULL && v.kind == ei_field_value_kind(type) &&
           (type->type != EI_FIELD_UUID || v.count == UUID_BYTES) &&
           (type->type != EI_FIELD_STRUCT || v.count == type->children.count);
}

static bool put_nested(const struct ei_field *type, const struct ei_value *values, size_t rows,
                       duckdb_vector v) {
    duckdb_list_entry *lists = type->type != EI_FIELD_STRUCT ? duckdb_vector_get_data(v) : NULL;
    size_t width = type->children.count, count = lists != NULL ? 0 : rows;
    for (size_t i = 0; lists != NULL && i < rows; count += lists[i++].length)
        lists[i] = (duckdb_list_entry){count, is_of(type, values[i]) ? values[i].count / width : 0};
    bool ok = lists == NULL || (duckdb_list_vector_reserve(v, count) == DuckDBSuccess &&
                                duckdb_list_vector_set_size(v, count) == DuckDBSuccess);
    struct ei_value *column = ei_calloc(count + 1, sizeof *column);
    for (size_t k = 0; ok && k < width; k++) {
        for (size_t i = 0; i < rows; i++)
            for (size_t n = 0; is_of(type, values[i]) && n < values[i].count / width; n++)
                column[lists != NULL ? lists[i].offset + n : i] = values[i].items[n * width + k];
        ok = ei_duck_put_values(&type->children.items[k], column, count, child_of(type, v, k));
    }
    free(column);
    return ok;
}

bool ei_duck_put_values(const struct ei_field *type, const struct ei_value *values, size_t rows,
                        duckdb_vector v) {
    bool nested = ei_field_value_kind(type) == EI_VALUE_ITEMS;
    uint8_t *data = nested ? NULL : duckdb_vector_get_data(v);
    duckdb_vector_ensure_validity_writable(v);
    uint64_t *valid = duckdb_vector_get_validity(v);
    for (size_t i = 0, width = ei_duck_value_bytes(type); i < rows; i++) {
        const struct ei_value *x = &values[i];
        if (!is_of(type, *x))
            duckdb_validity_set_row_invalid(valid, i);
        else if (nested)
            continue;
        else if (type->type == EI_FIELD_UUID)
            for (size_t k = 0; k < UUID_BYTES; k++)
                data[i * width + UUID_BYTES - 1 - k] = (uint8_t)x->bytes[k] ^ (k == 0 ? 0x80 : 0);
        else if (x->kind == EI_VALUE_BYTES)
            duckdb_vector_assign_string_element_len(v, i, x->count > 0 ? x->bytes : "", x->count);
        else if (type->type == EI_FIELD_FLOAT)
            ((float *)(void *)data)[i] = (float)x->real;
        else
            memcpy(data + i * width, &x->decimal, width); /* the low bytes of any number */
    }
    return !nested || put_nested(type, values, rows, v);
}

/* ---- queries ---- */

int ei_duck_each_row(duckdb_connection c, const char *sql, const struct ei_field *schema,
                     int (*each)(void *data, const struct ei_value *row, struct ei_error *e),
                     void *data, struct ei_error *e) {
    size_t width = schema->children.count;
    duckdb_result result;
    duckdb_data_chunk chunk;
    if (ei_duck_start_stream(c, sql, &result, e) != 0)
        return -1;
    int rc = 0;
    while (rc == 0 && (rc = ei_duck_next_chunk(&result, &chunk, e)) == 0 && chunk != NULL) {
        struct ei_arena arena = {0};
        size_t rows = duckdb_data_chunk_get_size(chunk);
        struct ei_value *values = ei_arena_calloc(&arena, rows * width, sizeof *values);
        for (size_t k = 0; k < width; k++)
            ei_duck_get_values(&arena, &schema->children.items[k],
                               duckdb_data_chunk_get_vector(chunk, k), rows, values + k, width);
        for (size_t i = 0; rc == 0 && i < rows; i++)
            rc = each(data, values + i * width, e);
        ei_arena_release(&arena);
        duckdb_destroy_data_chunk(&chunk);
    }
    duckdb_destroy_result(&result);
    return rc;
}

static int add_row(void *rows, const struct ei_value *row, struct ei_error *e) {
    ei_table_rows_add(rows, row);
    return 0;
}

int ei_duck_query_rows(duckdb_connection c, const char *sql, struct ei_table_rows *out,
                       struct ei_error *e) {
    return ei_duck_each_row(c, sql, &out->schema, add_row, out, e);
}
