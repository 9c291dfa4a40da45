#include "sql/duck/file_columns.h"

#include "foundation/base/mem.h"
#include "sql/duck/api_v2.h"

#define HEAP_STEP_BYTES (16u << 20)

static void put_validity(const uint8_t *valid, size_t count, duckdb_vector v) {
    if (memchr(valid, 0, count) == NULL)
        return;
    duckdb_vector_ensure_validity_writable(v);
    uint64_t *bits = duckdb_vector_get_validity(v);
    for (size_t i = 0; i < count; i++)
        bits[i / 64] &= ~((uint64_t)!valid[i] << i % 64);
}

/* The readers have checked that text is UTF-8. */
static int put_strings(const struct ei_file_column *c, size_t first, size_t count,
                       duckdb_vector v) {
    const union ei_string *from = (const union ei_string *)c->data + first;
    union ei_string *to = duckdb_vector_get_data(v);
    const uint8_t *valid = c->valid + first;
    struct ei_v2_arena *arena = NULL;
    uint8_t *heap = NULL;
    size_t bytes = 0, room = 0;
    for (size_t i = 0; i < count; i++) {
        to[i] = valid[i] ? from[i] : (union ei_string){0};
        bytes += to[i].far.length > EI_STRING_INLINE_MAX ? to[i].far.length : 0;
    }
    for (; bytes > 0; to++) {
        size_t len = to->far.length;
        if (len <= EI_STRING_INLINE_MAX)
            continue;
        if (room < len) {
            room = EI_MAX(len, EI_MIN(bytes, (size_t)HEAP_STEP_BYTES));
            if (duckdb_v2_vector_get_arena(v, &arena, NULL) != 0 ||
                duckdb_v2_arena_allocate(arena, room, &heap, NULL) != 0)
                return -1;
        }
        memcpy(to->far.prefix, to->far.ptr, sizeof to->far.prefix);
        to->far.ptr = memcpy(heap, to->far.ptr, len);
        heap += len;
        room -= len;
        bytes -= len;
    }
    return 0;
}

static int put_lists(const struct ei_file_column *c, size_t first, size_t count, duckdb_vector v) {
    const struct ei_list_entry *from = (const struct ei_list_entry *)c->data + first;
    struct ei_list_entry *to = duckdb_vector_get_data(v);
    uint64_t begin = UINT64_MAX, end = 0;
    for (size_t i = 0; i < count; i++)
        if (c->valid[first + i]) {
            begin = EI_MIN(begin, from[i].offset);
            end = EI_MAX(end, from[i].offset + from[i].length);
        }
    begin = EI_MIN(begin, end);
    for (size_t i = 0; i < count; i++)
        to[i] = c->valid[first + i] ? (struct ei_list_entry){from[i].offset - begin, from[i].length}
                                    : (struct ei_list_entry){0};
    if (duckdb_list_vector_reserve(v, end - begin) != DuckDBSuccess ||
        duckdb_list_vector_set_size(v, end - begin) != DuckDBSuccess)
        return -1;
    return ei_duck_put_file_column(c->children, begin, end - begin,
                                   duckdb_list_vector_get_child(v));
}

int ei_duck_put_file_column(const struct ei_file_column *c, size_t first, size_t count,
                            duckdb_vector v) {
    int rc = 0;
    if (count == 0)
        return 0;
    put_validity(c->valid + first, count, v);
    if (c->kind == EI_SPARK_STRUCT)
        for (size_t i = 0; rc == 0 && i < c->child_count; i++)
            rc = ei_duck_put_file_column(&c->children[i], first, count,
                                         duckdb_struct_vector_get_child(v, i));
    else if (c->kind >= EI_SPARK_ARRAY)
        rc = put_lists(c, first, count, v);
    else if (c->kind == EI_SPARK_STRING || c->kind == EI_SPARK_BINARY)
        rc = put_strings(c, first, count, v);
    else
        memcpy(duckdb_vector_get_data(v), (const char *)c->data + first * c->width,
               count * c->width);
    return rc;
}

/* ---- Avro ---- */

static int put_avro_list(const struct ei_avro_column *c, duckdb_vector v) {
    size_t items = c->children[0].rows;
    if (duckdb_list_vector_reserve(v, items) != DuckDBSuccess ||
        duckdb_list_vector_set_size(v, items) != DuckDBSuccess)
        return -1;
    duckdb_vector child = duckdb_list_vector_get_child(v);
    if (c->type->kind == EI_AVRO_ARRAY)
        return ei_duck_put_avro_column(&c->children[0], child);
    if (ei_duck_put_avro_column(&c->children[0], duckdb_struct_vector_get_child(child, 0)) != 0)
        return -1;
    return ei_duck_put_avro_column(&c->children[1], duckdb_struct_vector_get_child(child, 1));
}

int ei_duck_put_avro_column(const struct ei_avro_column *c, duckdb_vector v) {
    _Static_assert(sizeof(struct ei_avro_span) == sizeof(duckdb_list_entry), "they are copied");
    if (c->rows == 0)
        return 0;
    if (c->shape == EI_AVRO_SCALAR || c->shape == EI_AVRO_LIST)
        memcpy(duckdb_vector_get_data(v), c->values, c->rows * c->width);
    union ei_string *strings = c->shape == EI_AVRO_SPANS ? duckdb_vector_get_data(v) : NULL;
    const char *heap = c->heap.data != NULL ? c->heap.data : "";
    for (size_t i = 0; strings != NULL && i < c->rows; i++) {
        struct ei_avro_span span;
        memcpy(&span, c->values + i * sizeof span, sizeof span);
        if (span.length > EI_STRING_INLINE_MAX) {
            duckdb_vector_assign_string_element_len(v, i, heap + span.offset, span.length);
        } else {
            strings[i] = (union ei_string){.inlined.length = (uint32_t)span.length};
            memcpy(strings[i].inlined.bytes, heap + span.offset, span.length);
        }
    }
    if (c->has_nulls)
        duckdb_vector_ensure_validity_writable(v);
    for (size_t i = 0; c->has_nulls && i < c->rows; i++)
        if (c->nulls[i])
            duckdb_validity_set_row_invalid(duckdb_vector_get_validity(v), i);
    for (size_t i = 0; c->shape == EI_AVRO_STRUCT && i < c->count; i++)
        if (ei_duck_put_avro_column(&c->children[i], duckdb_struct_vector_get_child(v, i)) != 0)
            return -1;
    return c->shape == EI_AVRO_LIST ? put_avro_list(c, v) : 0;
}
