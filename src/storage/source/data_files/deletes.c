/* Every kind of delete becomes a bitmap over the rows of its data file before the scan begins, so
 * both readers apply them alike. Each delete file is read once for the whole split. */
#include "storage/source/data_files/layout.h"

#include "foundation/base/condition.h"
#include "foundation/base/mem.h"
#include "foundation/model/shelf.h"
#include "sql/duck/handles.h"
#include "sql/duck/scalar.h"
#include "sql/duck/values.h"
#include "storage/source/deletion_vector.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define BATCH_ROWS 1024

static void mark(const struct ei_data_file *f, uint64_t row) {
    if (row >= f->first_row && row < f->end_row)
        f->deleted[(row - f->first_row) / 64] |= UINT64_C(1) << (row - f->first_row) % 64;
}

/* ---- vectors ---- */

static int read_vector(const struct ei_table_delete *d, struct ei_buf *out, struct ei_error *e) {
    struct stat st;
    if (d->path == NULL) {
        ei_deletion_vector_frame(d->data, (size_t)d->length, out);
        return 0;
    }
    int fd = open(d->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return ei_fail_errno(e, EI_INPUT_MISSING, errno, "cannot open it");
    bool whole = fstat(fd, &st) == 0 && d->length >= 0 && d->length <= st.st_size &&
                 pread(fd, ei_buf_reserve(out, (size_t)d->length), (size_t)d->length, d->offset) ==
                     d->length;
    out->len = whole ? (size_t)d->length : 0;
    (void)close(fd);
    return whole ? 0 : ei_fail(e, EI_INVALID, "the file is too short");
}

static int apply_vector(const struct ei_data_file *f, const struct ei_table_delete *d,
                        struct ei_error *e) {
    struct ei_row_set *set = ei_row_set_create();
    struct ei_buf bytes = {0};
    uint64_t rows[BATCH_ROWS];
    int rc = read_vector(d, &bytes, e) == 0
                 ? ei_deletion_vector_decode(bytes.data, bytes.len, set, e)
                 : -1;
    if (d == f->only)
        ei_row_set_invert(set, f->end_row);
    for (uint64_t at = f->first_row, n;
         (n = ei_row_set_read(set, at, f->end_row, rows, BATCH_ROWS)) > 0; at = rows[n - 1] + 1)
        for (size_t i = 0; i < n; i++)
            mark(f, rows[i]);
    ei_row_set_destroy(set);
    ei_buf_release(&bytes);
    return rc == 0 ? 0
                   : ei_wrap_as(e, EI_CONDITION_FILE, "the deletion vector %s %s",
                                d->path != NULL ? "in" : "of",
                                ei_unshelved(d->path != NULL ? d->path : f->path));
}

static int apply_vectors(struct ei_arena *a, struct ei_data_file *f, struct ei_error *e) {
    struct ei_pq_footer footer;
    if (ei_data_footer(f, &footer, e) != 0)
        return -1;
    ei_pq_footer_release(&footer);
    if (f->end_row == 0) { /* its row groups belong to other tasks */
        f->deletes.count = 0;
        return 0;
    }
    f->deleted = ei_arena_calloc(a, (f->end_row - f->first_row) / 64 + 1, sizeof *f->deleted);
    for (size_t i = 0; i < f->deletes.count; i++)
        if (f->deletes.items[i]->kind == EI_DELETE_VECTOR &&
            apply_vector(f, f->deletes.items[i], e) != 0)
            return -1;
    return f->only != NULL ? apply_vector(f, f->only, e) : 0;
}

/* ---- delete files: a join gives (data file, position, delete file) ---- */

/* The delete files of one kind and key, and the data files that they apply to. */
struct join {
    const struct ei_table_delete *kind;
    struct ei_data_scan data, deletes;
    struct ei_field_list columns; /* that are read */
    struct ei_map numbers;        /* of the delete files, by path */
    struct ei_map pairs;          /* that apply: the data file's number << 32 | the delete file's */
};

static const struct ei_field ORDINAL = {"eider_ordinal", EI_FIELD_LONG, EI_ORDINAL_ID};

static bool is_alike(const struct ei_table_delete *a, const struct ei_table_delete *b) {
    return a->kind == b->kind && a->equality_count == b->equality_count &&
           (a->equality_count == 0 ||
            memcmp(a->equality_ids, b->equality_ids, a->equality_count * sizeof(int32_t)) == 0);
}

/* Moves the file's deletes of that kind into the join. */
static void take_deletes(struct join *j, struct ei_data_file *f) {
    struct ei_arena *a = j->data.arena;
    size_t kept = 0;
    for (size_t i = 0; i < f->deletes.count; i++) {
        const struct ei_table_delete *d = f->deletes.items[i];
        if (!is_alike(d, j->kind)) {
            f->deletes.items[kept++] = d;
            continue;
        }
        size_t *number = ei_map_get(&j->numbers, d->path);
        if (number == NULL) {
            number = memcpy(ei_arena_alloc(a, sizeof *number), &j->deletes.count, sizeof *number);
            (void)ei_map_put(&j->numbers, d->path, number);
            EI_LIST_ADD(a, &j->deletes, (struct ei_data_file){d->path});
        }
        (void)ei_map_put_u64(&j->pairs, (uint64_t)j->data.count << 32 | *number, j);
    }
    if (kept < f->deletes.count)
        EI_LIST_ADD(a, &j->data, *f);
    f->deletes.count = kept;
}

/* "" if the files have no rows; NULL: it failed. */
static const char *select_of(const struct ei_data_scan *s, struct ei_field_list columns,
                             struct ei_error *e) {
    struct ei_buf sql = {0};
    int rc = ei_data_select(s, columns, &sql, e);
    const char *text = ei_arena_adopt(s->arena, ei_buf_steal(&sql));
    return rc == 0 ? text : NULL;
}

static const char *position_query(struct join *j, struct ei_error *e) {
    struct ei_field columns[] = {ORDINAL, {"file_path", EI_FIELD_STRING}, {"pos", EI_FIELD_LONG}};
    struct ei_buf sql = {0};
    j->deletes.mapping.by_id = false;
    for (size_t i = 0; i < EI_ARRAY_LEN(columns); i++)
        EI_LIST_ADD(j->data.arena, &j->columns, columns[i]);
    const char *deletes = select_of(&j->deletes, j->columns, e);
    if (deletes == NULL || deletes[0] == '\0')
        return deletes;
    ei_buf_printf(&sql, "SELECT CAST(n AS BIGINT), pos, eider_ordinal FROM (%s) JOIN (VALUES ",
                  deletes);
    for (size_t i = 0; i < j->data.count; i++)
        ei_buf_printf(&sql, "%s(%zu, %s)", i > 0 ? ", " : "", i,
                      ei_quoted_string(j->data.arena, j->data.items[i].stored_path));
    ei_buf_puts(&sql, ") AS d(n, file_path) USING (file_path) WHERE pos >= 0");
    return ei_arena_adopt(j->data.arena, ei_buf_steal(&sql));
}

static const char *equality_query(struct join *j, struct ei_error *e) {
    struct ei_arena *a = j->data.arena;
    const struct ei_field dropped = {.children = j->data.mapping.dropped},
                          *path[EI_FIELD_DEPTH_MAX];
    const char *names = "n, pos", *on = "true";
    EI_LIST_ADD(a, &j->columns, ORDINAL);
    EI_LIST_ADD(a, &j->columns, ei_hidden_field(EI_HIDDEN_POSITION));
    for (size_t i = 0; i < j->kind->equality_count; i++) {
        int32_t id = j->kind->equality_ids[i];
        size_t depth = ei_schema_path(&j->data.columns, id, path);
        if (depth == 0 && (depth = ei_schema_path(&dropped, id, path)) == 0) {
            (void)ei_fail(e, EI_INVALID,
                          "the delete file %s compares the field %d, which the table never had",
                          ei_unshelved(j->kind->path), id);
            return NULL;
        }
        const char *key = ei_arena_printf(a, "k%zu", i);
        names = ei_arena_printf(a, "%s, %s", names, key);
        for (size_t k = 1; k < depth; k++)
            key = ei_arena_printf(a, "%s.%s", key, ei_quoted_name(a, path[k]->name));
        on = ei_arena_printf(a, "%s AND d.%s IS NOT DISTINCT FROM x.%s", on, key, key);
        EI_LIST_ADD(a, &j->columns, *path[0]);
    }
    const char *data = select_of(&j->data, j->columns, e);
    const char *deletes = data != NULL ? select_of(&j->deletes, j->columns, e) : NULL;
    if (deletes == NULL || deletes[0] == '\0')
        return deletes;
    return ei_arena_printf(a, "SELECT d.n, d.pos, x.n FROM (%s) AS d(%s) JOIN (%s) AS x(%s) ON %s",
                           data, names, deletes, names, on);
}

static int mark_match(void *join, const struct ei_value *row, struct ei_error *e) {
    const struct join *j = join;
    if (ei_map_get_u64(&j->pairs, (uint64_t)row[0].integer << 32 | (uint64_t)row[2].integer) !=
        NULL)
        mark(&j->data.items[row[0].integer], (uint64_t)row[1].integer);
    return 0;
}

static int apply_files(duckdb_connection c, const struct ei_data_scan *s,
                       const struct ei_table_delete *kind, struct ei_error *e) {
    const struct ei_data_scan empty = {s->arena, s->columns, s->mapping, .readers = s->readers};
    struct join j = {kind, empty, empty};
    struct ei_field numbers[] = {ORDINAL, ORDINAL, ORDINAL};
    const struct ei_field result = {.children = {numbers, EI_ARRAY_LEN(numbers)}};
    for (size_t i = 0; i < s->count; i++)
        take_deletes(&j, &s->items[i]);
    const char *sql =
        kind->kind == EI_DELETE_POSITIONS ? position_query(&j, e) : equality_query(&j, e);
    int rc = sql == NULL      ? -1
             : sql[0] == '\0' ? 0
                              : ei_duck_each_row(c, sql, &result, mark_match, &j, e);
    if (rc != 0) {
        ei_data_name_damaged(c, &j.deletes, j.columns, e);
        ei_data_name_damaged(c, &j.data, j.columns, e);
    }
    ei_map_release(&j.numbers);
    ei_map_release(&j.pairs);
    return rc;
}

int ei_data_apply_deletes(duckdb_connection c, struct ei_data_scan *s, struct ei_error *e) {
    for (size_t i = 0; i < s->count; i++)
        if ((s->items[i].deletes.count > 0 || s->items[i].only != NULL) &&
            apply_vectors(s->arena, &s->items[i], e) != 0)
            return -1;
    for (size_t i = 0; i < s->count; i++) {
        const struct ei_table_deletes *left = &s->items[i].deletes;
        for (size_t k = 0; k < left->count;) {
            if (left->items[k]->kind == EI_DELETE_VECTOR)
                k++;
            else if (apply_files(c, s, left->items[k], e) != 0)
                return -1;
        }
    }
    return 0;
}

/* ---- for DuckDB's reader ---- */

static void is_live(duckdb_function_info info, duckdb_data_chunk input, duckdb_vector output) {
    size_t count = duckdb_data_chunk_get_size(input);
    const uint64_t *handle = duckdb_vector_get_data(duckdb_data_chunk_get_vector(input, 0));
    const uint64_t *files = duckdb_vector_get_data(duckdb_data_chunk_get_vector(input, 1));
    const uint64_t *rows = duckdb_vector_get_data(duckdb_data_chunk_get_vector(input, 2));
    const struct ei_data_scan *s =
        count > 0 ? ei_handle_get(EI_HANDLE_DATA_FILES, handle[0]) : NULL;
    bool *live = duckdb_vector_get_data(output);
    for (size_t i = 0; i < count; i++) {
        if (s == NULL || files[i] >= s->count) {
            duckdb_scalar_function_set_error(info, "eider_is_live is not for use in SQL");
            return;
        }
        const struct ei_data_file *f = &s->items[files[i]];
        uint64_t bit = rows[i] - f->first_row;
        live[i] = f->deleted == NULL || bit >= f->end_row - f->first_row ||
                  (f->deleted[bit / 64] >> bit % 64 & 1) == 0;
    }
}

int ei_data_register(duckdb_connection c, struct ei_error *e) {
    static const struct ei_scalar IS_LIVE = {
        .name = "eider_is_live",
        .function = is_live,
        .result = DUCKDB_TYPE_BOOLEAN,
        .parameters = {DUCKDB_TYPE_UBIGINT, DUCKDB_TYPE_BIGINT, DUCKDB_TYPE_BIGINT}};
    return ei_scalar_register(c, &IS_LIVE, e);
}
