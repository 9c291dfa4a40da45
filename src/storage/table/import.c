/* Reads from a file only what a table's metadata says about it. */
#include "storage/table/import.h"

#include "foundation/base/bytes.h"
#include "foundation/base/mem.h"
#include "foundation/base/utf8.h"
#include "sql/runtime/files/layout.h"
#include "storage/source/avro/container.h"
#include "storage/source/spark/parquet_types.h"
#include "storage/text/orc/file.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define TRAILER_BYTES 8 /* the footer's length, and PAR1 */
#define RANGE_BYTES_MAX (256 << 20)
#define WINDOW_BYTES (64 << 10) /* so that most footers take one request */
#define AVRO_WINDOW_BYTES (8 << 20)
#define BLOCK_HEAD_BYTES 20 /* at most: the records and the bytes of an Avro block */

static bool is_hidden(const char *name, bool directory) {
    return ei_layout_is_hidden(ei_chars_of(name));
}

int ei_import_find(const struct ei_storage *s, const char *directory, struct ei_found *out,
                   struct ei_error *e) {
    const struct ei_find_rules rules = {true, is_hidden, EI_SINK_LOG_NAMED, .readable = true};
    return ei_find_files(s, directory, &rules, out, e);
}

/* ---- bytes ---- */

struct window {
    const struct ei_storage *storage;
    const struct ei_found_file *file;
    int64_t offset, least_bytes;
    struct ei_buf bytes;
    struct ei_error failure; /* of a read, as opposed to a range that the file lacks */
};

static int fill(struct window *w, int64_t bytes, struct ei_error *e) {
    const struct ei_storage *s = w->storage;
    const struct ei_found_file *f = w->file;
    ei_buf_clear(&w->bytes);
    if (f->remote != NULL) {
        struct ei_far *far = ei_agent_take(s->agent, s->user);
        return ei_agent_give(far, ei_far_read(far, f->remote, (uint64_t)w->offset, (uint64_t)bytes,
                                              ei_files_to_buf, &w->bytes, e));
    }
    ei_rights_take(&s->rights);
    int fd = open(f->path, O_RDONLY | O_CLOEXEC);
    int rc = fd >= 0 && pread(fd, ei_buf_reserve(&w->bytes, (size_t)bytes), (size_t)bytes,
                              w->offset) == bytes
                 ? 0
                 : ei_fail_errno(e, EI_IO, errno, "cannot read %s", f->path);
    w->bytes.len = rc == 0 ? (size_t)bytes : 0;
    if (fd >= 0)
        (void)close(fd);
    ei_rights_return(&s->rights);
    return rc;
}

/* Valid until the next call. NULL: the file lacks them, or cannot be read. */
static const uint8_t *bytes_at(struct window *w, int64_t offset, int64_t bytes) {
    int64_t size = w->file->bytes;
    if (offset < 0 || bytes <= 0 || bytes > RANGE_BYTES_MAX || bytes > size - offset)
        return NULL;
    if (offset < w->offset || offset + bytes > w->offset + (int64_t)w->bytes.len) {
        int64_t wanted = EI_MIN(EI_MAX(bytes, w->least_bytes), size);
        w->offset = EI_MIN(offset, size - wanted);
        if (fill(w, wanted, &w->failure) != 0 || (int64_t)w->bytes.len != wanted)
            return NULL;
    }
    return (const uint8_t *)w->bytes.data + (offset - w->offset);
}

/* ---- Parquet ---- */

/* Only where the stored value is plainly the column's. Footers do not count NaNs. */
static struct ei_value bound_of(const struct ei_pq_field *f, struct ei_pq_bytes b) {
    if (b.data != NULL && f->kind == EI_PQ_TEXT && ei_utf8_valid((const char *)b.data, b.len))
        return ei_value_bytes(b.data, b.len);
    if (b.data == NULL || f->kind != EI_PQ_INTEGER || f->in_millis || b.len != f->stored_bytes)
        return EI_NULL_VALUE;
    return f->physical == EI_PQ_INT32   ? ei_value_integer((int32_t)ei_load32(b.data))
           : f->physical == EI_PQ_INT64 ? ei_value_integer((int64_t)ei_load64(b.data))
                                        : EI_NULL_VALUE;
}

/* A file that gives the name to a field of another id may be read by that id. */
static void add_bounds(struct ei_arena *a, const struct ei_field *columns,
                       const struct ei_pq_footer *footer, const struct ei_pq_field *f,
                       struct ei_stats_list *out) {
    const char *name = ei_arena_strndup(a, (const char *)f->name.data, f->name.len);
    const struct ei_field *column = ei_field_child(columns, name);
    const struct ei_pq_node *node = ei_pq_column_named(footer, name);
    if (column == NULL || strcmp(ei_field_duck_type(a, column), f->type) != 0 ||
        footer->origin.legacy_datetime || f->leaf >= footer->leaf_count ||
        (footer->has_ids && (node == NULL || node->field_id != column->id)))
        return;
    struct ei_column_stats s = {column->id, EI_COUNT_UNKNOWN, EI_COUNT_UNKNOWN};
    for (size_t i = 0; i < footer->group_count; i++) {
        struct ei_value lower = bound_of(f, footer->groups[i].chunks[f->leaf].least),
                        upper = bound_of(f, footer->groups[i].chunks[f->leaf].most);
        if (lower.kind != ei_field_value_kind(column) || upper.kind != lower.kind)
            return;
        s.lower = i == 0 || ei_value_compare(lower, s.lower) < 0 ? lower : s.lower;
        s.upper = ei_value_compare(upper, s.upper) > 0 ? upper : s.upper;
    }
    s.lower = ei_value_copy(a, s.lower);
    s.upper = ei_value_copy(a, s.upper);
    EI_LIST_ADD(a, out, s);
}

static bool measure_parquet(struct ei_arena *a, struct window *w, const struct ei_field *columns,
                            struct ei_table_file *out) {
    struct ei_pq_footer footer = {0};
    int64_t end = w->file->bytes - TRAILER_BYTES;
    const uint8_t *at = bytes_at(w, end, TRAILER_BYTES);
    uint32_t len = at != NULL ? ei_load32(at) : 0;
    at = bytes_at(w, end - len, len);
    bool valid = at != NULL && ei_pq_footer_read(at, len, 0, UINT64_MAX, &footer);
    for (size_t i = 0; valid && i < footer.group_count; i++)
        out->rows += (int64_t)footer.groups[i].rows;
    for (size_t i = 0; valid && i < footer.field_count; i++)
        add_bounds(a, columns, &footer, &footer.fields[i], &out->stats);
    ei_pq_footer_release(&footer);
    return valid;
}

/* ---- ORC and Avro ---- */

static bool copy_bytes(void *window, uint64_t offset, void *to, size_t len) {
    const uint8_t *at = bytes_at(window, (int64_t)offset, (int64_t)len);
    return at != NULL && memcpy(to, at, len) != NULL;
}

static bool count_orc(struct window *w, int64_t *rows) {
    struct ei_orc_file f;
    const struct ei_orc_input input = {copy_bytes, w, (uint64_t)w->file->bytes};
    bool valid = ei_orc_file_open(input, &f, &(struct ei_error){0}) == 0;
    *rows = (int64_t)f.rows;
    ei_orc_file_release(&f);
    return valid;
}

/* Only the blocks know their records. */
static bool count_avro(struct window *w, int64_t *rows) {
    int64_t size = w->file->bytes, len = EI_MIN(size, (int64_t)EI_AVRO_HEADER_MAX);
    struct ei_avro_header header;
    w->least_bytes = AVRO_WINDOW_BYTES;
    const uint8_t *at = bytes_at(w, 0, len);
    if (at == NULL || ei_avro_header_parse(at, (size_t)len, &header, &(struct ei_error){0}) != 0)
        return false;
    int64_t offset = header.sync - at + EI_AVRO_SYNC_BYTES, records, bytes;
    while (offset < size) {
        len = EI_MIN(size - offset, (int64_t)BLOCK_HEAD_BYTES);
        if ((at = bytes_at(w, offset, len)) == NULL)
            return false;
        struct ei_avro_bytes head = {at, at + len};
        if (!ei_avro_long(&head, &records) || !ei_avro_long(&head, &bytes) || records < 0 ||
            records > EI_AVRO_BLOCK_MAX || bytes < 0 || bytes > size)
            return false;
        *rows += records;
        offset += head.at - at + bytes + EI_AVRO_SYNC_BYTES;
    }
    return offset == size;
}

int ei_import_measure(struct ei_arena *a, const struct ei_storage *s, const struct ei_found_file *f,
                      const char *format, const struct ei_field *columns, struct ei_table_file *out,
                      struct ei_error *e) {
    struct window w = {s, f, .least_bytes = WINDOW_BYTES};
    bool orc = strcmp(format, "orc") == 0, avro = strcmp(format, "avro") == 0;
    out->rows = 0;
    bool valid = orc    ? count_orc(&w, &out->rows)
                 : avro ? count_avro(&w, &out->rows)
                        : measure_parquet(a, &w, columns, out);
    ei_buf_release(&w.bytes);
    if (w.failure.code != EI_OK) {
        *e = w.failure;
        return -1;
    }
    return valid ? 0
                 : ei_fail(e, EI_INVALID, "%s is no %s file", f->path,
                           orc    ? "ORC"
                           : avro ? "Avro"
                                  : "Parquet");
}
