/* The manifest entries of new files: data files with their metrics, and deleted positions. */
#include "storage/table/iceberg/commit.h"

#include "foundation/base/mem.h"
#include "storage/source/deletion_vector.h"
#include "storage/text/avro/encode.h"

#include <math.h>
#include <stdio.h>
#include <strings.h>

#define MEASURED_COLUMNS 100 /* unless a property names a mode */
#define METRICS_PREFIX "write.metadata.metrics."

/* ---- metrics ---- */

struct encoded_map {
    struct ei_buf pairs;
    int64_t count;
};
struct metrics {
    struct encoded_map sizes, values, nulls, nans, lower, upper;
};

static void add_count(struct encoded_map *map, int32_t id, int64_t n) {
    if (n < 0)
        return;
    ei_avro_put_long(&map->pairs, id);
    ei_avro_put_long(&map->pairs, n);
    map->count++;
}

static void add_bound(struct ei_arena *a, struct encoded_map *map, const struct ei_field *f,
                      struct ei_value v) {
    if (v.kind == EI_VALUE_NULL || (v.kind == EI_VALUE_REAL && isnan(v.real)))
        return;
    struct ei_avro_bytes bytes = ei_iceberg_value_encode(a, f, v);
    add_count(map, f->id, (int64_t)ei_avro_left(&bytes));
    ei_buf_append(&map->pairs, bytes.at, ei_avro_left(&bytes));
}

static struct ei_avro_bytes finish_map(struct ei_arena *a, struct encoded_map *map) {
    struct ei_buf b = {0};
    if (map->count > 0) {
        ei_avro_put_long(&b, map->count);
        ei_buf_append(&b, map->pairs.data, map->pairs.len);
    }
    ei_avro_put_long(&b, 0);
    struct ei_avro_bytes out = ei_iceberg_bytes_copy(a, b.data, b.len);
    ei_buf_release(&b);
    ei_buf_release(&map->pairs);
    return out;
}

static void finish_metrics(struct ei_arena *a, struct metrics *m, struct ei_iceberg_entry *f) {
    f->sizes = finish_map(a, &m->sizes);
    f->values = finish_map(a, &m->values);
    f->nulls = finish_map(a, &m->nulls);
    f->nans = finish_map(a, &m->nans);
    f->lower = finish_map(a, &m->lower);
    f->upper = finish_map(a, &m->upper);
}

struct measured {
    const struct ei_field *field;
    unsigned bound_length; /* 0: only counts */
};

/* Field ids -> struct measured. As in Spark, a mode that makes no sense is the default one. */
static void choose_metrics(struct ei_iceberg_commit *c, const struct ei_field *f,
                           struct ei_map *out) {
    const struct ei_iceberg_metadata *m = &c->table.metadata;
    for (size_t i = 0; f->type == EI_FIELD_STRUCT && i < f->children.count; i++)
        choose_metrics(c, &f->children.items[i], out);
    if (f->type >= EI_FIELD_VARIANT || f->type == EI_FIELD_VOID)
        return;
    bool inferred =
        (int64_t)out->count <
        ei_iceberg_number(m, METRICS_PREFIX "max-inferred-column-defaults", MEASURED_COLUMNS);
    const char *key = ei_arena_printf(&c->memory, METRICS_PREFIX "column.%s",
                                      ei_iceberg_field_path(&c->memory, &m->schema->root, f->id));
    const char *mode = ei_iceberg_property(
        m, key, ei_iceberg_property(m, METRICS_PREFIX "default", inferred ? "" : "none"));
    if (strcasecmp(mode, "none") == 0)
        return;
    struct measured *column = ei_arena_alloc(&c->memory, sizeof *column);
    column->field = f;
    if (sscanf(mode, "truncate(%9u)", &column->bound_length) != 1)
        column->bound_length = strcasecmp(mode, "counts") == 0 ? 0
                               : strcasecmp(mode, "full") == 0 ? UINT32_MAX
                                                               : 16;
    (void)ei_map_put_u64(out, (uint64_t)f->id, column);
}

static void measure(struct ei_arena *a, const struct measured *column, struct ei_column_stats s,
                    struct ei_column_size size, struct metrics *m) {
    const struct ei_field *f = column->field;
    add_count(&m->sizes, f->id, size.bytes);
    add_count(&m->values, f->id, size.values);
    add_count(&m->nulls, f->id, s.nulls);
    if (ei_field_value_kind(f) == EI_VALUE_REAL)
        add_count(&m->nans, f->id, s.nans);
    if (column->bound_length == 0 ||
        f->type == EI_FIELD_UUID) /* readers disagree about its order */
        return;
    add_bound(a, &m->lower, f,
              ei_iceberg_bound_shorten(a, f, s.lower, column->bound_length, false));
    add_bound(a, &m->upper, f, ei_iceberg_bound_shorten(a, f, s.upper, column->bound_length, true));
}

void ei_iceberg_add_data_files(struct ei_iceberg_commit *c, struct ei_new_files files,
                               struct ei_iceberg_delta *d) {
    struct ei_map columns = {0};
    choose_metrics(c, &c->table.metadata.schema->root, &columns);
    for (size_t i = 0; i < files.count; i++) {
        const struct ei_table_file *file = &files.items[i].file;
        struct ei_iceberg_entry f = ei_iceberg_blank_entry();
        struct metrics metrics = {0};
        f.path = ei_iceberg_spell(&c->memory, &c->table, file->path);
        f.format = "PARQUET";
        f.rows = file->rows;
        f.bytes = file->bytes;
        f.spec = c->table.metadata.spec;
        f.partition = file->partition;
        f.sort_order_id = 0;
        for (size_t k = 0; k < file->stats.count; k++) {
            struct ei_column_stats stats = file->stats.items[k];
            const struct measured *column = ei_map_get_u64(&columns, (uint64_t)stats.field_id);
            if (column != NULL)
                measure(&c->memory, column, stats,
                        files.items[i].sizes != NULL ? files.items[i].sizes[k]
                                                     : (struct ei_column_size){-1, -1},
                        &metrics);
        }
        finish_metrics(&c->memory, &metrics, &f);
        EI_LIST_ADD(&c->memory, &d->added, f);
    }
    ei_map_release(&columns);
}

/* ---- deleted positions ---- */

struct marker {
    struct ei_iceberg_commit *c;
    struct ei_iceberg_delta *d;
    struct ei_iceberg_positions earlier;
    struct ei_iceberg_puffin puffin;
    struct ei_buf room;
};

/* A delete file of a whole partition stays for the other files, as does one that is not Parquet.
 * A vector hides it. */
static int absorb(struct marker *k, const struct ei_marked_file *marked, struct ei_row_set *rows,
                  struct ei_iceberg_entry *f, struct ei_error *e) {
    bool all = marked->rows == NULL;
    for (size_t i = 0; i < marked->file->deletes.count; i++) {
        const struct ei_iceberg_entry *old = marked->file->deletes.items[i]->origin;
        bool replaced =
            all || (ei_iceberg_delete_target(old, &k->room) != NULL && ei_iceberg_can_merge(old));
        if (old->content != EI_ICEBERG_POSITIONS || (!replaced && k->c->table.metadata.version < 3))
            continue;
        const struct ei_map *targets = ei_iceberg_positions_read(&k->earlier, old, e);
        if (targets == NULL)
            return -1;
        if (ei_map_get(targets, f->referenced) != NULL)
            ei_row_set_union(rows, ei_map_get(targets, f->referenced));
        if (replaced)
            (void)ei_map_put(&k->d->removed_deletes, ei_iceberg_delete_key(&k->c->memory, old),
                             k->d);
        if (all)
            f->sequence = EI_MAX(f->sequence, old->sequence);
    }
    if (!all)
        ei_row_set_union(rows, marked->rows);
    return 0;
}

/* Older readers find the data file by the bounds of file_path. */
static int write_positions(struct marker *k, const struct ei_row_set *rows,
                           struct ei_iceberg_entry *f, struct ei_error *e) {
    const struct ei_field column = {.type = EI_FIELD_STRING, .id = EI_ICEBERG_DELETE_PATH_ID};
    struct metrics metrics = {0};
    ei_buf_clear(&k->room);
    if (ei_iceberg_positions_encode(f->referenced, rows, &k->room, e) != 0 ||
        (f->path = ei_iceberg_commit_file(k->c, "data", "", "-deletes.parquet", &k->room, e)) ==
            NULL)
        return -1;
    f->format = "PARQUET";
    f->bytes = (int64_t)k->room.len;
    add_bound(&k->c->memory, &metrics.lower, &column, ei_value_string(f->referenced));
    add_bound(&k->c->memory, &metrics.upper, &column, ei_value_string(f->referenced));
    finish_metrics(&k->c->memory, &metrics, f);
    return 0;
}

static int mark(struct marker *k, const struct ei_marked_file *marked, struct ei_error *e) {
    const struct ei_iceberg_metadata *m = &k->c->table.metadata;
    struct ei_iceberg_entry f = ei_iceberg_blank_entry();
    struct ei_row_set *rows = ei_row_set_create();
    f.content = EI_ICEBERG_POSITIONS;
    f.referenced = marked->file->stored_path;
    f.spec = ei_iceberg_spec(m, marked->file->spec->id);
    f.partition = marked->file->partition;
    int rc = absorb(k, marked, rows, &f, e);
    f.rows = (int64_t)ei_row_set_count(rows);
    if (rc == 0 && f.rows > 0) {
        if (m->version >= 3)
            ei_iceberg_puffin_add(&k->puffin, rows, &f);
        else
            rc = write_positions(k, rows, &f, e);
        EI_LIST_ADD(&k->c->memory, &k->d->added, f);
    }
    ei_row_set_destroy(rows);
    return rc;
}

int ei_iceberg_add_deletes(struct ei_iceberg_commit *c, const struct ei_marked_file *files,
                           size_t count, struct ei_iceberg_delta *d, struct ei_error *e) {
    struct marker k = {c, d, .earlier.table = c->base};
    size_t first = d->added.count;
    const char *path = NULL;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < count; i++)
        rc = mark(&k, &files[i], e);
    ei_iceberg_puffin_finish(&k.puffin);
    if (rc == 0 && k.puffin.file.len > 0 &&
        (path = ei_iceberg_commit_file(c, "data", "", "-deletes.puffin", &k.puffin.file, e)) ==
            NULL)
        rc = -1;
    for (size_t i = first; path != NULL && i < d->added.count; i++) {
        d->added.items[i].path = path;
        d->added.items[i].format = "PUFFIN";
        d->added.items[i].bytes = (int64_t)k.puffin.file.len;
    }
    ei_iceberg_positions_release(&k.earlier);
    ei_buf_release(&k.puffin.file);
    ei_buf_release(&k.room);
    return rc;
}
