/* What DuckDB relies on in the columns that readers fill, and a clock for those readers. */
#ifndef EIDER_TESTS_FUZZ_FILE_COLUMNS_H
#define EIDER_TESTS_FUZZ_FILE_COLUMNS_H

#include "foundation/base/mem.h"
#include "foundation/base/utf8.h"
#include "sql/runtime/files/values.h"

static const struct ei_zone *no_zone(const char *name, size_t len) {
    return NULL;
}

static const struct ei_file_clock CLOCK = {.zone.offset = 3600, .find = no_zone};

static void check(const struct ei_file_column *c, size_t row) {
    if (c->kind == EI_SPARK_STRUCT) {
        for (size_t i = 0; i < c->child_count; i++) {
            EI_ASSERT(c->valid[row] || !c->children[i].valid[row]);
            check(&c->children[i], row);
        }
    } else if (c->valid[row] && c->kind >= EI_SPARK_ARRAY) {
        const struct ei_list_entry *list = (const struct ei_list_entry *)c->data + row;
        EI_ASSERT(list->offset + list->length <= c->children->rows);
        for (size_t i = 0; i < list->length; i++)
            check(c->children, list->offset + i);
    } else if (c->valid[row] && c->kind == EI_SPARK_STRING) {
        const union ei_string *s = (const union ei_string *)c->data + row;
        EI_ASSERT(ei_utf8_valid(ei_string_bytes(s), s->inlined.length));
    }
}

#endif
