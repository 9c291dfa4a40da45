/* Opens a split of data files in a task. */
#include "storage/source/data_files/layout.h"

#include "foundation/base/mem.h"
#include "sql/duck/handles.h"
#include "storage/source/slice.h"

#include <stdlib.h>

struct state {
    struct ei_arena arena;
    struct ei_data_scan scan;
    struct ei_field_list wanted;
    struct ei_data_readers readers;
};

static void explain(const struct ei_duck_table *t, struct ei_error *e) {
    const struct state *state = t->state;
    ei_data_name_damaged(t->c, &state->scan, state->wanted, e);
}

static int open_files(struct ei_duck_table *t, struct ei_error *e) {
    struct state *state = t->state = ei_calloc(1, sizeof *state);
    struct ei_data_scan *s = &state->scan;
    struct ei_field_list wanted = {0};
    *s = ei_data_scan_decode(&state->arena, t->in, t->split);
    s->readers = &state->readers;
    s->readers->c = t->c;
    if (ei_data_apply_deletes(t->c, s, e) != 0)
        return -1;
    for (size_t i = 0; s->handle == 0 && i < s->count; i++)
        if (s->items[i].deleted != NULL)
            s->handle = ei_handle_add(EI_HANDLE_DATA_FILES, s);
    for (size_t i = 0; i < EI_MIN(s->columns.children.count, t->in->n_columns); i++)
        if (t->wanted == NULL || t->wanted[i])
            EI_LIST_ADD(s->arena, &wanted, s->columns.children.items[i]);
    /* DuckDB counts rows by the footers alone, unless some are deleted. */
    bool native = t->wanted != NULL && (wanted.count > 0 || s->handle != 0);
    if (wanted.count == 0)
        EI_LIST_ADD(s->arena, &wanted, ei_hidden_field(EI_HIDDEN_POSITION));
    native = native && ei_data_open_native(t, s, wanted);
    if (!native && ei_data_select(s, wanted, &t->sql, e) != 0)
        return -1;
    state->wanted = wanted;
    t->explain = native ? NULL : explain;
    for (size_t i = 0; i < s->count; i++) {
        t->rows += native ? 0 : s->items[i].end_row - s->items[i].first_row;
        t->bytes += t->split->slices[i]->bytes;
        if (!native)
            ei_parquet_cache_footers(t, t->split->slices[i]);
    }
    return 0;
}

static void close_files(struct ei_duck_table *t) {
    struct state *state = t->state;
    if (state == NULL)
        return;
    if (state->scan.handle != 0)
        ei_handle_remove(state->scan.handle);
    ei_data_readers_release(&state->readers);
    ei_arena_release(&state->arena);
    free(state);
}

const struct ei_source ei_source_data_files = {
    .name = "data_files",
    .input = EI_SOURCE_FOOTERS,
    .traits = EI_INPUT_COLUMNAR | EI_INPUT_CACHEABLE | EI_INPUT_TYPED | EI_INPUT_REREADABLE,
    .open = open_files,
    .close = close_files,
    .identity = ei_slices_identity,
};
