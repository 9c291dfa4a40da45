#include "sql/runtime/files/column.h"
#include "foundation/base/mem.h"

#include <stdlib.h>

size_t ei_file_column_width(const struct ei_spark_type *t) {
    switch (t->kind) {
    case EI_SPARK_STRUCT:
        return 0;
    case EI_SPARK_BOOLEAN:
    case EI_SPARK_BYTE:
        return 1;
    case EI_SPARK_SHORT:
        return 2;
    case EI_SPARK_INTEGER:
    case EI_SPARK_FLOAT:
    case EI_SPARK_DATE:
    case EI_SPARK_YEAR_MONTH:
        return 4;
    case EI_SPARK_DECIMAL:
        return t->precision > 18 ? 16 : t->precision > 9 ? 8 : t->precision > 4 ? 4 : 2;
    case EI_SPARK_STRING:
    case EI_SPARK_BINARY:
    case EI_SPARK_ARRAY:
    case EI_SPARK_MAP:
        return 16;
    default:
        return 8;
    }
}

void ei_file_column_init(struct ei_file_column *c, const struct ei_spark_type *t) {
    const struct ei_spark_type entry = {.kind = EI_SPARK_STRUCT, .child = t->child};
    const struct ei_spark_type *first = t->kind == EI_SPARK_MAP ? &entry : t->child;
    *c = (struct ei_file_column){.kind = t->kind,
                                 .precision = t->precision,
                                 .scale = t->scale,
                                 .name = t->name,
                                 .name_len = t->name != NULL ? strlen(t->name) : 0,
                                 .width = ei_file_column_width(t)};
    for (const struct ei_spark_type *child = first; child != NULL; child = child->next)
        c->child_count++;
    c->children = ei_calloc(c->child_count, sizeof *c->children);
    for (size_t i = 0; first != NULL; first = first->next, i++) {
        ei_file_column_init(&c->children[i], first);
        if (first->name != NULL)
            (void)ei_map_put(&c->by_name, first->name, &c->children[i]);
    }
}

void ei_file_column_release(struct ei_file_column *c) {
    for (size_t i = 0; i < c->child_count; i++)
        ei_file_column_release(&c->children[i]);
    ei_map_release(&c->by_name);
    free(c->children);
    free(c->valid);
    free(c->data);
    *c = (struct ei_file_column){0};
}

void ei_file_column_grow(struct ei_file_column *c) {
    size_t before = c->capacity;
    c->capacity = EI_MAX(2 * before, 16);
    c->valid = ei_realloc(c->valid, c->capacity);
    memset(c->valid + before, 0, c->capacity - before);
    if (c->width > 0) {
        c->data = ei_realloc(c->data, c->capacity * c->width);
        memset((char *)c->data + before * c->width, 0, (c->capacity - before) * c->width);
    }
    for (size_t i = 0; c->kind == EI_SPARK_STRUCT && i < c->child_count; i++)
        ei_file_column_grow(&c->children[i]);
}

void ei_file_column_clear(struct ei_file_column *c, size_t row) {
    c->valid[row] = 0;
    for (size_t i = 0; c->kind == EI_SPARK_STRUCT && i < c->child_count; i++)
        ei_file_column_clear(&c->children[i], row);
}

static void clear_rows(struct ei_file_column *c, size_t from, size_t to) {
    if (to > from)
        memset(c->valid + from, 0, to - from);
    for (size_t i = 0; i < c->child_count; i++)
        if (c->kind == EI_SPARK_STRUCT)
            clear_rows(&c->children[i], from, to);
        else if (from == 0)
            ei_file_column_truncate(&c->children[i], 0);
}

void ei_file_column_truncate(struct ei_file_column *c, size_t rows) {
    clear_rows(c, rows, c->rows);
    c->rows = rows;
}
