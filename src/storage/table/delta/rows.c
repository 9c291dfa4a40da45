/* The actions for the rows that a transaction has written and deleted. */
#include "storage/table/delta/commit.h"

#include "foundation/base/mem.h"
#include "foundation/base/utf8.h"
#include "storage/source/deletion_vector.h"
#include "storage/table/delta/paths.h"

#include <stdlib.h>

#define HIGH_WATER_MARK EI_DELTA_IDENTITY "highWaterMark"
#define VECTOR_FILE_VERSION 1

/* ---- identity columns ---- */

struct ei_delta_identity ei_delta_identity(const struct ei_field *column) {
    if (column->metadata == NULL)
        return (struct ei_delta_identity){0};
    json_object *keys = ei_delta_field_keys(column), *mark = ei_doc_member(keys, HIGH_WATER_MARK);
    struct ei_delta_identity id = {
        ei_doc_int(ei_doc_member(keys, EI_DELTA_IDENTITY "start"), "", 1),
        ei_doc_int(ei_doc_member(keys, EI_DELTA_IDENTITY "step"), "", 0),
        .allows_values =
            ei_doc_flag(ei_doc_member(keys, EI_DELTA_IDENTITY "allowExplicitInsert"), "")};
    id.next = id.start;
    if (mark != NULL)
        id.exhausted = __builtin_add_overflow(ei_doc_int(mark, "", 0), id.step, &id.next);
    json_object_put(keys);
    return id;
}

int ei_delta_advance_identity(struct ei_delta_commit *c, struct ei_field *column,
                              const struct ei_table_file *file, struct ei_error *e) {
    struct ei_delta_identity id = ei_delta_identity(column);
    const struct ei_column_stats *s = file->stats.items, *end = s + file->stats.count;
    while (s < end && s->field_id != column->id)
        s++;
    if (id.step == 0 || id.exhausted || file->rows == 0 ||
        (s < end && s->nulls > 0 && s->nulls == file->rows))
        return 0;
    struct ei_value last = s == end ? EI_NULL_VALUE : id.step > 0 ? s->upper : s->lower;
    if (last.kind != EI_VALUE_INTEGER)
        return EI_DELTA_REFUSE(e, "%s has no statistics of the identity column %s", file->path,
                               column->name);
    if (id.step > 0 ? last.integer < id.next : last.integer > id.next)
        return 0;
    __int128 beyond = ((__int128)last.integer - id.start) % id.step,
             mark = last.integer - beyond + (beyond != 0 ? id.step : 0);
    ei_field_set_metadata(c->memory, column, HIGH_WATER_MARK,
                          ei_arena_printf(c->memory, "%" PRId64,
                                          (int64_t)mark == mark ? (int64_t)mark : last.integer));
    return 0;
}

static int advance_identities(struct ei_delta_commit *c, struct ei_error *e) {
    const struct ei_transaction *t = c->t;
    for (size_t i = 0; t->metrics.inserted > 0 && i < c->table.schema.children.count; i++) {
        struct ei_field *column = &c->table.schema.children.items[i];
        for (size_t j = 0; j < t->added.count && ei_delta_identity(column).step != 0; j++)
            if (ei_delta_advance_identity(c, column, &t->added.items[j].file, e) != 0)
                return -1;
    }
    return 0;
}

/* ---- deletion vectors ---- */

/* `files` keeps what was read: the vectors of one commit share a file. */
static int read_vector(const struct ei_storage *s, const struct ei_table_delete *d,
                       struct ei_map *files, struct ei_row_set *into, struct ei_error *e) {
    if (d->path == NULL) {
        struct ei_buf framed = {0};
        ei_deletion_vector_frame(d->data, (size_t)d->length, &framed);
        int rc = ei_deletion_vector_decode(framed.data, framed.len, into, e);
        ei_buf_release(&framed);
        return rc;
    }
    struct ei_buf *bytes = ei_map_get(files, d->path);
    if (bytes == NULL) {
        (void)ei_map_put(files, d->path, bytes = ei_calloc(1, sizeof *bytes));
        if (ei_storage_read(s, d->path, bytes, e) < 0)
            return -1;
    }
    if ((size_t)(d->offset + d->length) > bytes->len)
        return ei_fail(e, EI_INVALID, "%s is missing or cut short", d->path);
    return ei_deletion_vector_decode(bytes->data + d->offset, (size_t)d->length, into, e) == 0
               ? 0
               : ei_wrap(e, "%s", d->path);
}

static int encode_vectors(struct ei_transaction *t, const char *place, struct ei_value *vectors,
                          struct ei_buf *out, struct ei_error *e) {
    struct ei_map files = {0};
    int rc = 0;
    ei_buf_putc(out, VECTOR_FILE_VERSION);
    for (size_t i = 0; rc == 0 && i < t->marked.count; i++) {
        struct ei_marked_file m = t->marked.items[i];
        int64_t offset = (int64_t)out->len;
        if (m.file->deletes.count > 0)
            rc = read_vector(&t->table.storage, m.file->deletes.items[0], &files, m.rows, e);
        ei_deletion_vector_encode(m.rows, out);
        struct ei_delta_vector v = {
            ei_value_string("u"), ei_value_string(place), ei_value_integer(offset),
            ei_value_integer((int64_t)out->len - offset - EI_DELETION_VECTOR_FRAME_BYTES),
            ei_value_integer((int64_t)ei_row_set_count(m.rows))};
        vectors[i] = ei_value_copy(&t->memory, EI_DELTA_VALUE(&v));
        if (out->len > INT32_MAX / 2)
            rc = ei_fail(e, EI_LIMIT, "the deletion vectors of one commit to %s exceed 1 GiB",
                         t->table.name);
    }
    for (size_t i = 0; i < files.count; i++) {
        ei_buf_release(files.entries[i].value);
        free(files.entries[i].value);
    }
    ei_map_release(&files);
    return rc;
}

static int write_vectors(struct ei_transaction *t, struct ei_delta_write *w, struct ei_error *e) {
    struct ei_value *vectors = ei_arena_calloc(&t->memory, t->marked.count, sizeof *vectors);
    struct ei_buf bytes = {0};
    uint64_t uuid[2];
    ei_delta_uuid_bytes(uuid);
    w->vector_file = ei_delta_vector_path(&t->memory, t->directory, uuid);
    int rc = encode_vectors(t, ei_delta_vector_place(&t->memory, uuid), vectors, &bytes, e);
    if (rc == 0)
        rc = ei_storage_write_bytes(&t->table.storage, w->vector_file, bytes.data, bytes.len, true,
                                    e);
    w->vectors = rc == 0 ? vectors : NULL;
    ei_buf_release(&bytes);
    return rc;
}

/* ---- files ---- */

void ei_delta_put_new(struct ei_delta_commit *c, enum ei_delta_kind kind,
                      struct ei_new_files files) {
    struct ei_arena *a = c->memory;
    struct ei_delta_stats_type stats = ei_delta_stats_type(a, &c->table, NULL);
    struct ei_field partition = ei_delta_partition_type(a, &c->table);
    bool has_vectors = (c->table.features & EI_DELTA_FEATURE(VECTORS)) != 0;
    for (size_t i = 0; i < files.count; i++) {
        const struct ei_table_file *file = &files.items[i].file;
        struct ei_delta_file f = {
            .path = ei_value_string(ei_delta_path_store(a, c->t->directory, file->path)),
            .partition = ei_delta_partition_write(a, &partition, file->partition),
            .bytes = ei_value_integer(file->bytes),
            .data_change = ei_value_integer(kind == EI_DELTA_ADD && c->data_change),
            .clustering = c->clustering,
            .tags = c->tags};
        if (kind == EI_DELTA_ADD) {
            f.time_ms = ei_value_integer(file->modified_ms);
            f.stats = ei_delta_stats_write(a, &stats, file, has_vectors);
        }
        ei_delta_put(c, kind, EI_DELTA_VALUE(&f));
    }
}

/* The log holds partition values as text, in which an empty one is NULL. */
static int check_partition(const struct ei_delta_commit *c, const struct ei_table_file *file,
                           struct ei_error *e) {
    for (size_t i = 0; i < c->table.spec.count; i++) {
        struct ei_value v = file->partition[i];
        if (v.kind != EI_VALUE_BYTES || (v.count > 0 && ei_utf8_valid(v.bytes, v.count)))
            continue;
        const struct ei_field *f =
            ei_schema_find(&c->table.schema, c->table.spec.items[i].source_id);
        if (v.count > 0 || f->required)
            return ei_fail(e, EI_INVALID, "the partition column %s of %s cannot hold %s", f->name,
                           c->t->table.name,
                           v.count > 0 ? "bytes that are not UTF-8"
                                       : "an empty string, which Delta stores as NULL");
    }
    return 0;
}

static struct ei_delta_file origin_of(const struct ei_table_file *file) {
    return *((const struct ei_delta_entry *)file->origin)->action.file;
}

int ei_delta_put_files(struct ei_delta_commit *c, struct ei_error *e) {
    struct ei_transaction *t = c->t;
    for (size_t i = 0; i < t->added.count; i++)
        if (check_partition(c, &t->added.items[i].file, e) != 0)
            return -1;
    if (t->marked.count > 0 && c->w->vectors == NULL && write_vectors(t, c->w, e) != 0)
        return -1;
    for (size_t i = 0; i < t->removed.count; i++)
        ei_delta_put_remove(c, origin_of(t->removed.items[i]));
    for (size_t i = 0; c->w->vectors != NULL && i < t->marked.count; i++) {
        struct ei_delta_file f = origin_of(t->marked.items[i].file);
        ei_delta_put_remove(c, f);
        f.vector = c->w->vectors[i];
        f.stats = ei_delta_stats_loosen(c->memory, f.stats, t->marked.items[i].file->rows);
        ei_delta_put_add(c, f);
    }
    ei_delta_put_new(c, EI_DELTA_ADD, t->added);
    ei_delta_put_new(c, EI_DELTA_CDC, t->change_files);
    return c->data_change ? advance_identities(c, e) : 0;
}
