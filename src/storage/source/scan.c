/* The table function eider_scan. SQL names a scan by a handle: SELECT ip FROM eider_scan(17). */
#include "storage/source/scan.h"

#include "foundation/base/condition.h"
#include "foundation/base/mem.h"
#include "sql/duck/handles.h"
#include "sql/duck/types.h"
#include "storage/source/data_files/layout.h"

#include <stdlib.h>

struct reading {
    struct reading *next;
    const struct ei_scan_reader *reader;
    void *state;
    size_t columns[];
};

struct ei_scan {
    uint64_t number, rows;
    struct ei_duck_table *table;
    const struct ei_scan_reader *reader;
    const char **names;
    duckdb_logical_type *types;
    size_t count;
    struct reading *readings;
};

static int parse_types(struct ei_scan *s, const char *const *texts, struct ei_error *e) {
    struct ei_layout layout = {0};
    int rc = ei_duck_types_plain(texts, s->count, &s->types, &layout)
                 ? 0
                 : ei_duck_types_parse(s->table->c, texts, s->count, &s->types, &layout, e);
    if (rc == 0)
        ei_layout_release(&layout);
    else
        s->types = NULL;
    return rc;
}

int ei_scan_open(struct ei_duck_table *t, const struct ei_scan_reader *reader,
                 const struct ei_scan_column *columns, size_t count, uint64_t rows,
                 struct ei_error *e) {
    struct ei_scan *s = t->scan = ei_malloc(sizeof *s);
    count = columns != NULL ? count : t->in->n_columns;
    *s = (struct ei_scan){.rows = rows, .table = t, .reader = reader, .count = count};
    s->names = ei_calloc(count + 1, sizeof *s->names);
    const char **types = ei_calloc(count + 1, sizeof *types);
    for (size_t i = 0; i < count; i++) {
        s->names[i] = columns != NULL ? columns[i].name : t->in->columns[i]->name;
        types[i] = columns != NULL ? columns[i].type : t->in->columns[i]->type;
    }
    int rc = parse_types(s, types, e);
    free(types);
    if (rc != 0)
        return -1;
    s->number = ei_handle_add(EI_HANDLE_SCAN, s);
    ei_table_begin_select(t);
    ei_buf_printf(&t->sql, "eider_scan(%llu::UBIGINT)", (unsigned long long)s->number);
    return 0;
}

int ei_scan_check(const struct ei_scan *s, struct ei_error *e) {
    if (s == NULL || s->reader->check == NULL)
        return 0;
    for (const struct reading *r = s->readings; r != NULL; r = r->next)
        if (s->reader->check(r->state, e) != 0)
            return -1;
    return 0;
}

void ei_scan_destroy(struct ei_scan *s) {
    if (s == NULL)
        return;
    if (s->number != 0)
        ei_handle_remove(s->number);
    while (s->readings != NULL) {
        struct reading *r = s->readings;
        s->readings = r->next;
        s->reader->end(r->state);
        free(r);
    }
    if (s->types != NULL)
        ei_duck_types_free(s->types, s->count);
    free(s->names);
    free(s);
}

static void bind_scan(duckdb_bind_info info) {
    struct ei_scan *s = ei_handle_of_call(info, EI_HANDLE_SCAN);
    if (s == NULL) {
        duckdb_bind_set_error(info, "eider_scan reads only what a task was given");
        return;
    }
    for (size_t i = 0; i < s->count; i++)
        duckdb_bind_add_result_column(info, s->names[i], s->types[i]);
    duckdb_bind_set_bind_data(info, s, NULL);
    duckdb_bind_set_cardinality(info, s->rows + 1, false);
}

static void init_scan(duckdb_init_info info) {
    struct ei_scan *s = duckdb_init_get_bind_data(info);
    size_t count = duckdb_init_get_column_count(info);
    if (count > s->count) {
        duckdb_init_set_error(info, "eider_scan: a column was asked for twice");
        return;
    }
    struct reading *r = ei_calloc(1, sizeof *r + count * sizeof r->columns[0]);
    for (size_t i = 0; i < count; i++) {
        r->columns[i] = duckdb_init_get_column_index(info, i);
        EI_ASSERT(r->columns[i] < s->count);
    }
    r->reader = s->reader;
    (void)pthread_mutex_lock(&s->table->lock);
    r->next = s->readings;
    s->readings = r;
    (void)pthread_mutex_unlock(&s->table->lock);
    r->state = s->reader->begin(s->table, r->columns, count, r->next == NULL);
    duckdb_init_set_max_threads(info, 1);
    duckdb_init_set_init_data(info, r, NULL);
}

static void scan_chunk(duckdb_function_info info, duckdb_data_chunk chunk) {
    const struct reading *r = duckdb_function_get_init_data(info);
    const struct ei_scan *s = duckdb_function_get_bind_data(info);
    struct ei_error e;
    int rows = r->reader->next(r->state, chunk, &e);
    if (rows < 0) {
        duckdb_function_set_error(info, ei_error_tag(&e));
        return;
    }
    duckdb_data_chunk_set_size(chunk, (idx_t)rows);
    atomic_fetch_add_explicit(&s->table->rows, (uint64_t)rows, memory_order_relaxed);
}

int ei_duck_register_sources(duckdb_connection c, struct ei_error *e) {
    if (ei_data_register(c, e) != 0)
        return -1;
    return ei_handle_register_table(c, "eider_scan", bind_scan, init_scan, NULL, scan_chunk, e);
}
