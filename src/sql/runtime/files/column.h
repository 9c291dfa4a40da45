/* The columns that readers fill, laid out as DuckDB's vectors are. A new row is NULL. */
#ifndef EIDER_SPARK_FILES_COLUMN_H
#define EIDER_SPARK_FILES_COLUMN_H

#include "foundation/base/map.h"
#include "sql/exchange/block.h"
#include "sql/runtime/types/type.h"

#include <string.h>

struct ei_file_column {
    enum ei_spark_kind kind;
    uint8_t precision, scale;
    const char *name;
    size_t name_len;
    size_t width;    /* bytes of a value in `data`; 0 for a struct */
    size_t rows;     /* the fields of a struct have those of the struct, and leave this at 0 */
    size_t capacity; /* rows */
    uint8_t *valid;  /* a byte for each row */
    void *data;      /* strings point into the text that is read, or into the reader's arena */
    /* Of a struct its fields; of an array its elements; of a map one struct of key and value. */
    struct ei_file_column *children;
    size_t child_count;
    struct ei_map by_name; /* of a struct: its fields */
};

size_t ei_file_column_width(const struct ei_spark_type *t);
/* Of a column or vector of integers, dates, timestamps, booleans or decimals. */
static inline __int128 ei_integer_at(const void *data, size_t width, size_t row) {
    __int128 wide;
    if (width == 8 || width == 4)
        return width == 8 ? ((const int64_t *)data)[row] : ((const int32_t *)data)[row];
    if (width < 4)
        return width == 2 ? ((const int16_t *)data)[row] : ((const int8_t *)data)[row];
    memcpy(&wide, (const char *)data + row * sizeof wide, sizeof wide);
    return wide;
}

/* The type must outlive the column. */
void ei_file_column_init(struct ei_file_column *c, const struct ei_spark_type *t);
void ei_file_column_release(struct ei_file_column *c);
void ei_file_column_grow(struct ei_file_column *c);
/* Makes a row NULL again, with its fields. */
void ei_file_column_clear(struct ei_file_column *c, size_t row);
/* Drops all rows from `rows` on; the elements of their arrays only if no row is left. */
void ei_file_column_truncate(struct ei_file_column *c, size_t rows);

static inline size_t ei_file_column_add(struct ei_file_column *c) {
    if (c->rows == c->capacity)
        ei_file_column_grow(c);
    return c->rows++;
}

static inline void ei_file_column_resize(struct ei_file_column *c, size_t rows) {
    while (c->capacity < rows || c->capacity == 0)
        ei_file_column_grow(c);
    c->rows = rows;
}

static inline void ei_file_column_set_text(struct ei_file_column *c, size_t row, const char *text,
                                           size_t len) {
    union ei_string *s = (union ei_string *)c->data + row;
    *s = (union ei_string){.inlined.length = (uint32_t)len};
    if (len > EI_STRING_INLINE_MAX)
        s->far.ptr = text;
    else if (len > 0)
        memcpy(s->inlined.bytes, text, len);
    c->valid[row] = 1;
}

/* Of any column of integers, dates, timestamps, booleans or decimals. */
static inline void ei_file_column_set_integer(struct ei_file_column *c, size_t row, __int128 n) {
    if (c->width == 8)
        ((int64_t *)c->data)[row] = (int64_t)n;
    else if (c->width == 4)
        ((int32_t *)c->data)[row] = (int32_t)n;
    else
        memcpy((char *)c->data + row * c->width, &n, c->width);
    c->valid[row] = 1;
}

static inline void ei_file_column_set_real(struct ei_file_column *c, size_t row, double v) {
    if (c->kind == EI_SPARK_FLOAT)
        ((float *)c->data)[row] = (float)v;
    else
        ((double *)c->data)[row] = v;
    c->valid[row] = 1;
}

/* The elements of this row are those from `first` to the last one that was added. */
static inline void ei_file_column_set_list(struct ei_file_column *c, size_t row, size_t first) {
    ((struct ei_list_entry *)c->data)[row] =
        (struct ei_list_entry){first, c->children->rows - first};
    c->valid[row] = 1;
}

#endif
