/* Deleted row positions in their two forms: Parquet files, and deletion vectors in Puffin files.
 * Scans read them in their tasks; this is for commits, which merge them. */
#include "storage/table/iceberg/table.h"

#include "foundation/base/bytes.h"
#include "foundation/base/mem.h"
#include "storage/connector/pairs.h"
#include "storage/source/deletion_vector.h"
#include "storage/source/parquet/records.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define PUFFIN_MAGIC "PFA1"

struct delete_file {
    struct ei_buf bytes; /* of a Puffin file */
    struct ei_map rows;
};

static struct ei_field parquet_schema(struct ei_arena *a) {
    struct ei_field root = ei_schema_of_ddl(a, "file_path STRING NOT NULL, pos BIGINT NOT NULL");
    root.children.items[0].id = EI_ICEBERG_DELETE_PATH_ID;
    root.children.items[1].id = EI_ICEBERG_DELETE_POS_ID;
    return root;
}

/* ---- reading ---- */

static struct ei_row_set *rows_of(struct delete_file *file, const char *data_file) {
    struct ei_row_set *rows = ei_map_get(&file->rows, data_file);
    if (rows == NULL)
        (void)ei_map_put(&file->rows, data_file, rows = ei_row_set_create());
    return rows;
}

static void forget_rows(struct delete_file *file) {
    for (size_t i = 0; i < file->rows.count; i++)
        ei_row_set_destroy(file->rows.entries[i].value);
    ei_map_release(&file->rows);
    ei_map_init(&file->rows);
}

static int add_position(void *data, const struct ei_value *row, struct ei_error *e) {
    if (row[0].kind == EI_VALUE_NULL || row[1].kind == EI_VALUE_NULL || row[1].integer < 0)
        return ei_fail(e, EI_INVALID, "a row lacks its file_path or pos");
    ei_row_set_add(rows_of(data, row[0].bytes), &(uint64_t){(uint64_t)row[1].integer}, 1);
    return 0;
}

static int decode_parquet(struct delete_file *file, const char *path, struct ei_error *e) {
    struct ei_arena a = {0};
    struct ei_field schema = parquet_schema(&a);
    int rc = ei_parquet_read_records(path, &file->bytes, &schema, add_position, file, e);
    ei_buf_release(&file->bytes);
    ei_arena_release(&a);
    return rc;
}

static int decode_vector(struct delete_file *file, const struct ei_iceberg_entry *f,
                         struct ei_error *e) {
    forget_rows(file);
    if (f->vector_bytes > (int64_t)file->bytes.len - f->vector_offset)
        return ei_fail(e, EI_INVALID, "it is cut off");
    return ei_deletion_vector_decode(file->bytes.data + f->vector_offset, (size_t)f->vector_bytes,
                                     rows_of(file, f->referenced), e);
}

bool ei_iceberg_can_merge(const struct ei_iceberg_entry *f) {
    return ei_word_in(f->format, "parquet puffin");
}

const struct ei_map *ei_iceberg_positions_read(struct ei_iceberg_positions *p,
                                               const struct ei_iceberg_entry *f,
                                               struct ei_error *e) {
    struct delete_file *file = ei_map_get(&p->files, f->path);
    bool known = file != NULL;
    if (!ei_iceberg_can_merge(f)) {
        (void)ei_fail_as(e, EI_UNSUPPORTED, EI_CONDITION_UNSUPPORTED,
                         "the delete file %s is not Parquet, so it cannot be merged or listed: "
                         "apply it with rewrite_data_files and the option rewrite-all",
                         f->path);
        return NULL;
    }
    if (!known) {
        (void)ei_map_put(&p->files, f->path, file = ei_calloc(1, sizeof *file));
        if (ei_iceberg_read(p->table, "delete file", f->path, &file->bytes, e) != 0)
            return NULL;
    }
    if (ei_iceberg_is_vector(f) ? decode_vector(file, f, e) == 0
                                : known || decode_parquet(file, f->path, e) == 0)
        return &file->rows;
    (void)ei_iceberg_unreadable("delete file", f->path, e);
    return NULL;
}

void ei_iceberg_positions_release(struct ei_iceberg_positions *p) {
    for (size_t i = 0; i < p->files.count; i++) {
        struct delete_file *file = p->files.entries[i].value;
        forget_rows(file);
        ei_buf_release(&file->bytes);
        free(file);
    }
    ei_map_release(&p->files);
}

/* ---- writing ---- */

int ei_iceberg_positions_encode(const char *data_file, const struct ei_row_set *rows,
                                struct ei_buf *file, struct ei_error *e) {
    struct ei_table_rows table = {.count = ei_row_set_count(rows)};
    uint64_t *positions = ei_arena_calloc(&table.memory, table.count, sizeof *positions);
    struct ei_value *cells = ei_arena_calloc(&table.memory, 2 * table.count, sizeof *cells);
    const struct ei_value path = ei_value_string(data_file);
    table.schema = parquet_schema(&table.memory);
    table.items = ei_arena_calloc(&table.memory, table.count, sizeof *table.items);
    (void)ei_row_set_read(rows, 0, UINT64_MAX, positions, table.count);
    for (size_t i = 0; i < table.count; i++) {
        cells[2 * i] = path;
        cells[2 * i + 1] = ei_value_integer((int64_t)positions[i]);
        table.items[i] = ei_value_items(&cells[2 * i], 2);
    }
    int rc = ei_parquet_write_records(&table, file, e);
    ei_table_rows_release(&table);
    return rc;
}

void ei_iceberg_puffin_add(struct ei_iceberg_puffin *p, struct ei_row_set *rows,
                           struct ei_iceberg_entry *f) {
    json_object *blob = json_object_new_object();
    char cardinality[24];
    if (p->footer == NULL) {
        p->footer = json_object_new_object();
        ei_buf_puts(&p->file, PUFFIN_MAGIC);
    }
    f->vector_offset = (int64_t)p->file.len;
    ei_deletion_vector_encode(rows, &p->file);
    f->vector_bytes = (int64_t)p->file.len - f->vector_offset;
    (void)snprintf(cardinality, sizeof cardinality, "%" PRIu64, ei_row_set_count(rows));
    ei_doc_set_text(blob, "type", "deletion-vector-v1");
    ei_doc_append(blob, "fields", json_object_new_int(EI_ICEBERG_ROW_POSITION_ID));
    ei_doc_set_int(blob, "snapshot-id", EI_ICEBERG_NONE);
    ei_doc_set_int(blob, "sequence-number", EI_ICEBERG_NONE);
    ei_doc_set_int(blob, "offset", f->vector_offset);
    ei_doc_set_int(blob, "length", f->vector_bytes);
    ei_doc_set_text(blob, "properties.referenced-data-file", f->referenced);
    ei_doc_set_text(blob, "properties.cardinality", cardinality);
    ei_doc_append(p->footer, "blobs", blob);
}

void ei_iceberg_puffin_finish(struct ei_iceberg_puffin *p) {
    if (p->footer == NULL)
        return;
    ei_doc_set_text(p->footer, "properties.created-by", "Eider " EIDER_VERSION);
    ei_buf_puts(&p->file, PUFFIN_MAGIC);
    size_t begin = p->file.len;
    ei_doc_write(p->footer, &p->file);
    ei_put_int(&p->file, p->file.len - begin, 4);
    ei_put_int(&p->file, 0, 4); /* flags: the footer is not compressed */
    ei_buf_puts(&p->file, PUFFIN_MAGIC);
    json_object_put(p->footer);
    p->footer = NULL;
}
