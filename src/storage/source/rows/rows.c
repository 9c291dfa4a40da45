/* Each part of the split is one chunk of rows, encoded and compressed with zstd. */
#include "storage/source/rows/rows.h"

#include "foundation/base/mem.h"
#include "sql/duck/values.h"
#include "storage/source/data_files/layout.h"

#include <stdlib.h>
#include <zstd.h>

#define CHUNK_ROWS 2048
#define CHUNK_BYTES (16U << 20) /* no further row is added */

static ProtobufCBinaryData compress(const struct ei_buf *plain) {
    size_t room = ZSTD_compressBound(plain->len);
    void *data = ei_malloc(room);
    size_t len = ZSTD_compress(data, room, plain->data, plain->len, 1);
    EI_ASSERT(!ZSTD_isError(len));
    return (ProtobufCBinaryData){len, ei_realloc(data, len)};
}

struct ei_table_facts *ei_rows_facts(const struct ei_table_rows *rows) {
    struct ei_table_facts *out = ei_typed_facts(&ei_source_rows, &rows->schema);
    Eider__V1__Split *all = out->whole;
    ei_data_layout_encode(out->input, &rows->schema, &(struct ei_file_mapping){0});
    for (size_t i = 0, capacity = 0; i < rows->count;) {
        struct ei_buf chunk = {0};
        for (size_t n = 0; n < CHUNK_ROWS && i < rows->count && chunk.len < CHUNK_BYTES; n++)
            ei_value_encode(&chunk, 1, rows->items[i++]);
        EI_GROW(all->parts, all->n_parts, capacity);
        all->parts[all->n_parts++] = compress(&chunk);
        out->bytes += chunk.len;
        ei_buf_release(&chunk);
    }
    out->rows = rows->count;
    out->whole_reason = ei_strdup("it is a metadata table");
    return out;
}

struct reading {
    const struct ei_duck_table *table;
    const size_t *columns;
    size_t count, part;
};

static void *begin(struct ei_duck_table *t, const size_t *columns, size_t count, bool first) {
    struct reading *r = ei_malloc(sizeof *r);
    *r = (struct reading){t, columns, count};
    return r;
}

static bool decode(ProtobufCBinaryData part, struct ei_table_rows *out) {
    unsigned long long len = ZSTD_getFrameContentSize(part.data, part.len);
    uint8_t *plain = len <= INT32_MAX ? ei_arena_alloc(&out->memory, len) : NULL;
    if (plain == NULL || ZSTD_decompress(plain, len, part.data, part.len) != len)
        return false;
    struct ei_pb m = {plain, plain + len};
    for (struct ei_pb_field f; ei_pb_next(&m, &f);) {
        struct ei_value row = ei_value_decode(&out->memory, f.body);
        if (row.kind != EI_VALUE_ITEMS || row.count != out->schema.children.count)
            return false;
        EI_LIST_ADD(&out->memory, out, row);
    }
    return out->count <= CHUNK_ROWS;
}

static int next(void *reading, duckdb_data_chunk chunk, struct ei_error *e) {
    struct reading *r = reading;
    struct ei_table_rows rows = {0};
    if (r->part == r->table->split->n_parts)
        return 0;
    rows.schema = ei_data_scan_decode(&rows.memory, r->table->in, NULL).columns;
    bool ok = rows.schema.children.count == r->table->in->n_columns &&
              decode(r->table->split->parts[r->part++], &rows);
    struct ei_value *column = ei_arena_calloc(&rows.memory, rows.count, sizeof *column);
    for (size_t k = 0; ok && k < r->count; k++) {
        for (size_t i = 0; i < rows.count; i++)
            column[i] = rows.items[i].items[r->columns[k]];
        ok = ei_duck_put_values(&rows.schema.children.items[r->columns[k]], column, rows.count,
                                duckdb_data_chunk_get_vector(chunk, k));
    }
    int count = (int)rows.count;
    ei_table_rows_release(&rows);
    return ok ? count
              : ei_fail(e, EI_INTERNAL, "the rows of %s cannot be unpacked", r->table->in->name);
}

static int open_rows(struct ei_duck_table *t, struct ei_error *e) {
    static const struct ei_scan_reader READER = {.begin = begin, .next = next, .end = free};
    return ei_scan_open(t, &READER, NULL, 0, t->split->n_parts * CHUNK_ROWS, e);
}

const struct ei_source ei_source_rows = {
    .name = "rows", .traits = EI_INPUT_TYPED, .open = open_rows};
