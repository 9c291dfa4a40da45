/* Runtime filters for whole files. A task first asks the other side of a join for its keys, and
 * does not open the files whose partition or bounds exclude all of them. */
#include "storage/source/data_files/layout.h"

#include "foundation/base/mem.h"
#include "sql/duck/values.h"
#include "storage/source/slice.h"

#include <stdlib.h>

#define KEYS_MAX 4096 /* of more, only the least and the greatest are used */

/* FileSlice.summary is a series of values with these items: a range of transformed values. */
enum { FIELD_ID, TRANSFORM, PARAMETER, LOWER, UPPER, ITEMS };

static void put_range(struct ei_buf *out, const struct ei_partition_field *by,
                      struct ei_value lower, struct ei_value upper) {
    const struct ei_value items[ITEMS] = {ei_value_integer(by->source_id),
                                          ei_value_integer(by->transform),
                                          ei_value_integer(by->parameter), lower, upper};
    ei_value_encode(out, 1, ei_value_items(items, ITEMS));
}

void ei_slice_summarize(Eider__V1__FileSlice *slice, const struct ei_table_file *file,
                        int32_t field_id) {
    const struct ei_column_stats stats = ei_table_file_stats(file, field_id);
    struct ei_buf out = {0};
    if (slice->summary.len > 0)
        ei_buf_append(&out, slice->summary.data, slice->summary.len);
    put_range(&out, &(struct ei_partition_field){.source_id = field_id}, stats.lower, stats.upper);
    for (size_t i = 0; file->spec != NULL && i < file->spec->count; i++) {
        const struct ei_partition_field *by = &file->spec->items[i];
        if (by->source_id == field_id && by->transform != EI_TRANSFORM_IDENTITY)
            put_range(&out, by, file->partition[i], file->partition[i]);
    }
    free(slice->summary.data);
    slice->summary = ei_binary_steal(&out);
}

static bool may_match(struct ei_arena *a, const struct ei_predicate *p,
                      const Eider__V1__FileSlice *slice) {
    struct ei_pb m = ei_pb_of(slice->summary);
    for (struct ei_pb_field f; ei_pb_next(&m, &f);) {
        const struct ei_value range = ei_value_decode(a, f.body), *v = range.items;
        if (range.kind != EI_VALUE_ITEMS || range.count != ITEMS)
            continue;
        struct ei_partition_field by = {"", (int32_t)v[FIELD_ID].integer,
                                        (enum ei_transform)v[TRANSFORM].integer,
                                        (int32_t)v[PARAMETER].integer};
        const struct ei_column_stats bounds = {0, EI_COUNT_UNKNOWN, EI_COUNT_UNKNOWN, v[LOWER],
                                               v[UPPER]};
        const struct ei_row_summary rows = {EI_COUNT_UNKNOWN,
                                            .spec = &(struct ei_partition_spec){&by, 1},
                                            .partition_ranges = &bounds};
        if (ei_predicate_match(p, &rows) == EI_MATCH_NONE)
            return false;
    }
    return true;
}

/* A query that fails skips nothing: the statement meets the error itself. */
static void narrow(duckdb_connection c, struct ei_field field, const char *query,
                   Eider__V1__Split *split) {
    struct ei_field list = {.type = EI_FIELD_LIST, .children = {&field, 1}};
    struct ei_table_rows found = {.schema.children = {&list, 1}};
    struct ei_arena *a = &found.memory;
    struct ei_error ignored;
    const char *keys = ei_arena_printf(
        a, "(SELECT TRY_CAST(k AS %s) FROM (%s) AS q(k)) AS q(k) WHERE k IS NOT NULL",
        ei_field_duck_type(a, &field), query);
    int rc = ei_duck_query_rows(
        c, ei_arena_printf(a, "SELECT list(k) FROM (FROM %s LIMIT %d)", keys, KEYS_MAX + 1), &found,
        &ignored);
    if (rc == 0 && found.items[0].items[0].count > KEYS_MAX)
        rc = ei_duck_query_rows(c, ei_arena_printf(a, "SELECT [min(k), max(k)] FROM %s", keys),
                                &found, &ignored);
    for (size_t i = split->n_slices; rc == 0 && i-- > 0;) {
        const struct ei_value v = found.items[found.count - 1].items[0];
        const Eider__V1__FileSlice *s = split->slices[i];
        bool kept =
            found.count == 1
                ? may_match(
                      a, &(struct ei_predicate){EI_PREDICATE_IN, &field, v.items, .count = v.count},
                      s)
                : may_match(a, &(struct ei_predicate){EI_PREDICATE_GE, &field, v.items, .count = 1},
                            s) &&
                      may_match(
                          a,
                          &(struct ei_predicate){EI_PREDICATE_LE, &field, v.items + 1, .count = 1},
                          s);
        if (!kept)
            ei_slice_remove(split, i);
    }
    ei_table_rows_release(&found);
}

Eider__V1__Split *ei_split_narrow(duckdb_connection c, const Eider__V1__TableInput *in,
                                  const Eider__V1__Split *split) {
    struct ei_arena arena = {0};
    const struct ei_data_scan scan = ei_data_scan_decode(&arena, in, NULL);
    Eider__V1__Split *out = ei_message_copy(&split->base);
    for (size_t i = 0; i < in->n_join_keys && out->n_slices > 0; i++) {
        const struct ei_field *field = ei_field_child(&scan.columns, in->join_keys[i]->key);
        if (field != NULL)
            narrow(c, *field, in->join_keys[i]->value, out);
    }
    ei_arena_release(&arena);
    return out;
}
