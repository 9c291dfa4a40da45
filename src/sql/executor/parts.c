/* A stage that writes to a Delta or Iceberg table. Its rows have up to three uses: data files,
 * change data files, and the positions of the rows that they replace. */
#include "sql/executor/parts.h"

#include "foundation/base/list.h"
#include "foundation/base/map.h"
#include "foundation/base/mem.h"
#include "foundation/os/os.h"
#include "sql/duck/errors.h"
#include "storage/source/deletion_vector.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ACTIONS_MAX 16

/* The columns of COPY with RETURN_STATS. */
enum { COPY_PATH, COPY_ROWS, COPY_STATISTICS = 4, COPY_KEYS };

struct writing {
    const struct ei_parts_task *task;
    const Eider__V1__FilePart *part;
    struct ei_map positions; /* by data file and action */
    struct ei_arena arena;
    struct ei_error *e;
};

/* ---- DuckDB's maps of strings ---- */

struct entries {
    duckdb_vector keys, values;
    idx_t first, end;
};

static bool is_null(duckdb_vector v, idx_t row) {
    uint64_t *validity = duckdb_vector_get_validity(v);
    return validity != NULL && !duckdb_validity_row_is_valid(validity, row);
}

static struct entries entries_at(duckdb_vector map, idx_t row) {
    if (is_null(map, row))
        return (struct entries){0};
    const duckdb_list_entry *list = (duckdb_list_entry *)duckdb_vector_get_data(map) + row;
    duckdb_vector pairs = duckdb_list_vector_get_child(map);
    return (struct entries){duckdb_struct_vector_get_child(pairs, 0),
                            duckdb_struct_vector_get_child(pairs, 1), list->offset,
                            list->offset + list->length};
}

/* It ends with a NUL. NULL has no data. */
static ProtobufCBinaryData text_at(struct ei_arena *a, duckdb_vector v, idx_t row) {
    if (is_null(v, row))
        return (ProtobufCBinaryData){0};
    duckdb_string_t *s = (duckdb_string_t *)duckdb_vector_get_data(v) + row;
    size_t len = duckdb_string_t_length(*s);
    return (ProtobufCBinaryData){
        len, memcpy(ei_arena_calloc(a, len + 1, 1), duckdb_string_t_data(s), len)};
}

static ProtobufCBinaryData value_of(struct ei_arena *a, struct entries map, const char *key) {
    for (idx_t i = map.first; i < map.end; i++) {
        duckdb_string_t *s = (duckdb_string_t *)duckdb_vector_get_data(map.keys) + i;
        if (duckdb_string_t_length(*s) == strlen(key) &&
            memcmp(duckdb_string_t_data(s), key, strlen(key)) == 0)
            return text_at(a, map.values, i);
    }
    return (ProtobufCBinaryData){0};
}

static int64_t number_of(struct ei_arena *a, struct entries map, const char *key) {
    const char *text = (const char *)value_of(a, map, key).data;
    return text != NULL ? strtoll(text, NULL, 10) : -1;
}

/* ---- files ---- */

static Eider__V1__WrittenColumn *column_at(struct ei_arena *a, struct entries columns, idx_t i) {
    const struct entries stats = entries_at(columns.values, i);
    Eider__V1__WrittenColumn *c = ei_arena_alloc(a, sizeof *c);
    eider__v1__written_column__init(c);
    c->path = (char *)text_at(a, columns.keys, i).data;
    c->bounds = ei_arena_calloc(a, 2, sizeof *c->bounds);
    c->bounds[0] = value_of(a, stats, "min");
    c->bounds[1] = value_of(a, stats, "max");
    c->n_bounds = c->bounds[0].data != NULL && c->bounds[1].data != NULL ? 2 : 0;
    c->values = number_of(a, stats, "num_values");
    c->nulls = number_of(a, stats, "null_count");
    c->nans = number_of(a, stats, "nan_count");
    c->bytes = number_of(a, stats, "column_size_bytes");
    return c;
}

static int list_file(struct writing *w, duckdb_data_chunk chunk, idx_t row) {
    struct ei_arena a = {0};
    Eider__V1__WrittenFile m = EIDER__V1__WRITTEN_FILE__INIT;
    const uint64_t *rows = duckdb_vector_get_data(duckdb_data_chunk_get_vector(chunk, COPY_ROWS));
    const char *path =
        (char *)text_at(&a, duckdb_data_chunk_get_vector(chunk, COPY_PATH), row).data;
    const struct entries keys = entries_at(duckdb_data_chunk_get_vector(chunk, COPY_KEYS), row);
    const struct entries columns =
        entries_at(duckdb_data_chunk_get_vector(chunk, COPY_STATISTICS), row);
    EI_ASSERT(path != NULL);
    m.kind = w->part->kind;
    m.partition = ei_arena_calloc(&a, keys.end - keys.first, sizeof *m.partition);
    for (; m.n_partition < keys.end - keys.first; m.n_partition++)
        m.partition[m.n_partition] =
            value_of(&a, keys, ei_arena_printf(&a, "eider_key_%zu", m.n_partition));
    m.columns = ei_arena_calloc(&a, columns.end - columns.first, sizeof *m.columns);
    for (idx_t i = columns.first; i < columns.end; i++)
        m.columns[m.n_columns++] = column_at(&a, columns, i);
    int rc = rows[row] > 0
                 ? w->task->list(w->task->data, strrchr(path, '/') + 1, rows[row], &m, w->e)
                 : 0;
    if (rows[row] == 0)
        (void)unlink(path);
    ei_arena_release(&a);
    return rc;
}

/* ---- positions ---- */

struct positions {
    struct ei_row_set *set;
    uint64_t count; /* with repetitions */
};

static void add_positions(struct writing *w, duckdb_data_chunk chunk) {
    const uint64_t *files = duckdb_vector_get_data(duckdb_data_chunk_get_vector(chunk, 0));
    const uint64_t *actions = duckdb_vector_get_data(duckdb_data_chunk_get_vector(chunk, 1));
    const uint64_t *rows = duckdb_vector_get_data(duckdb_data_chunk_get_vector(chunk, 2));
    for (idx_t first = 0, end = 0, n = duckdb_data_chunk_get_size(chunk); first < n; first = end) {
        uint64_t key = files[first] * ACTIONS_MAX + actions[first];
        struct positions *p = ei_map_get_u64(&w->positions, key);
        while (end < n && files[end] == files[first] && actions[end] == actions[first])
            end++;
        if (p == NULL) {
            p = ei_arena_calloc(&w->arena, 1, sizeof *p);
            p->set = ei_row_set_create();
            (void)ei_map_put_u64(&w->positions, key, p);
        }
        ei_row_set_add(p->set, rows + first, end - first);
        p->count += end - first;
    }
}

static int list_positions(struct writing *w, int rc) {
    for (size_t i = 0; i < w->positions.count; i++) {
        struct positions *p = w->positions.entries[i].value;
        Eider__V1__WrittenFile m = EIDER__V1__WRITTEN_FILE__INIT;
        struct ei_buf vector = {0};
        ei_deletion_vector_encode(p->set, &vector);
        m.kind = EIDER__V1__FILE_PART_KIND__FILE_PART_POSITIONS;
        m.data_file = w->positions.entries[i].key / ACTIONS_MAX;
        m.action = (int64_t)(w->positions.entries[i].key % ACTIONS_MAX);
        m.positions = (ProtobufCBinaryData){vector.len, (uint8_t *)vector.data};
        if (rc == 0)
            rc = w->task->list(w->task->data, NULL, p->count, &m, w->e);
        ei_buf_release(&vector);
        ei_row_set_destroy(p->set);
    }
    ei_map_release(&w->positions);
    return rc;
}

/* ---- parts ---- */

static int write_part(struct writing *w, size_t number, const char *with) {
    struct ei_arena *a = &w->arena;
    bool copies = w->part->kind != EIDER__V1__FILE_PART_KIND__FILE_PART_POSITIONS;
    const char *sql = ei_arena_printf(a, "%s%s", with, w->part->sql);
    duckdb_result result;
    if (copies)
        sql =
            ei_arena_printf(a,
                            "COPY (%s) TO %s (%s, FILENAME_PATTERN '%zu_{i}', FILE_EXTENSION "
                            "'tmp', OVERWRITE_OR_IGNORE, RETURN_STATS)",
                            sql, ei_quoted_string(a, w->task->directory), w->part->options, number);
    int rc = duckdb_query(w->task->connection, sql, &result) == DuckDBSuccess
                 ? 0
                 : ei_duck_result_error(&result, w->e);
    for (duckdb_data_chunk chunk; rc == 0 && (chunk = duckdb_fetch_chunk(result)) != NULL;) {
        for (idx_t i = 0; copies && rc == 0 && i < duckdb_data_chunk_get_size(chunk); i++)
            rc = list_file(w, chunk, i);
        if (!copies)
            add_positions(w, chunk);
        duckdb_destroy_data_chunk(&chunk);
    }
    duckdb_destroy_result(&result);
    return rc;
}

int ei_parts_write(const struct ei_parts_task *task, struct ei_error *e) {
    const Eider__V1__FileOutput *f = task->m->spec->files;
    struct writing w = {.task = task, .e = e};
    struct ei_buf rows = {0};
    const char *with = "";
    int rc = 0;
    ei_buf_printf(
        &rows,
        "WITH eider_input AS (SELECT *, %u AS eider_task, %u AS eider_tasks FROM (%s\n) AS "
        "eider_stage(",
        task->m->id->task, task->m->spec->tasks, task->select);
    for (uint32_t i = 0; i < f->width; i++)
        ei_buf_printf(&rows, "%sc%u", i == 0 ? "" : ", ", i);
    ei_buf_printf(&rows, ")) %s", f->rows_sql);
    if (f->n_parts == 1)
        with = ei_arena_printf(&w.arena, "WITH eider_rows AS (%s) ", rows.data);
    else /* the table goes with the task's connection */
        rc = ei_duck_run(task->connection,
                         ei_arena_printf(&w.arena, "CREATE TEMP TABLE eider_rows AS %s", rows.data),
                         e);
    for (size_t i = 0; rc == 0 && i < f->n_parts; i++) {
        w.part = f->parts[i];
        rc = write_part(&w, i, with);
    }
    rc = list_positions(&w, rc);
    ei_buf_release(&rows);
    ei_arena_release(&w.arena);
    return rc;
}
