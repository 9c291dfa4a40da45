/* The metadata tables, such as t.snapshots and t.files, with the columns that Spark shows. */
#include "storage/table/iceberg/table.h"

#include "foundation/base/mem.h"
#include "storage/schema/keys.h"
#include "storage/source/deletion_vector.h"

#include <stdlib.h>

enum { DATA = 1, DELETES = 2, HISTORY = 4 /* of all snapshots */ };

struct values {
    struct ei_value *items;
    size_t count;
};

struct inspector {
    const struct ei_iceberg_table *table;
    const struct ei_iceberg_metadata *m;
    unsigned scope;
    struct ei_table_rows *out;
    struct ei_field partition; /* the fields of all specs; without any, it is no column */
    struct ei_field metrics;   /* a struct for each primitive field, with that field's id */
    struct ei_map partitions;
    struct ei_iceberg_positions positions;
    struct values row;
    struct ei_arena scratch; /* of the row */
};

/* ---- columns and rows ---- */

static void add_field(struct inspector *x, struct ei_field *parent, struct ei_field f) {
    if (f.type != EI_FIELD_STRUCT || f.children.count > 0)
        EI_LIST_ADD(&x->out->memory, &parent->children, ei_field_copy(&x->out->memory, &f));
}

static void add_fields(struct inspector *x, struct ei_field *parent, const char *ddl) {
    struct ei_field_list fields = ei_schema_of_ddl(&x->out->memory, ddl).children;
    for (size_t i = 0; i < fields.count; i++)
        add_field(x, parent, fields.items[i]);
}

static void add_columns(struct inspector *x, const char *ddl) {
    add_fields(x, &x->out->schema, ddl);
}

static struct ei_field typed_as(const char *name, const struct ei_field *f) {
    return (struct ei_field){.name = name,
                             .type = f->type,
                             .id = f->id,
                             .precision = f->precision,
                             .scale = f->scale,
                             .length = f->length};
}

static void put(struct inspector *x, struct ei_value v) {
    EI_LIST_ADD(&x->scratch, &x->row, v);
}

static void put_number(struct inspector *x, int64_t n) {
    put(x, n != EI_ICEBERG_NONE ? ei_value_integer(n) : EI_NULL_VALUE);
}

static void put_time(struct inspector *x, int64_t ms) {
    put_number(x, ms != EI_ICEBERG_NONE ? ei_iceberg_micros(ms) : ms);
}

static void put_text(struct inspector *x, const char *text) {
    put(x, ei_value_string(text != NULL && text[0] != '\0' ? text : NULL));
}

static void put_bytes(struct inspector *x, struct ei_avro_bytes b) {
    put(x, b.at != NULL ? ei_value_bytes(b.at, ei_avro_left(&b)) : EI_NULL_VALUE);
}

/* What is put between these two becomes one struct, list or map. */
static struct values open_items(struct inspector *x) {
    struct values outer = x->row;
    x->row = (struct values){0};
    return outer;
}

static void close_items(struct inspector *x, struct values outer) {
    struct ei_value v = ei_value_items(x->row.items, x->row.count);
    x->row = outer;
    put(x, v);
}

static int end_row(struct inspector *x) {
    EI_ASSERT(x->row.count == x->out->schema.children.count);
    ei_table_rows_add(x->out, x->row.items);
    x->row = (struct values){0};
    ei_arena_release(&x->scratch);
    return 0;
}

/* ---- from the metadata file ---- */

static int history(struct inspector *x, struct ei_error *e) {
    struct ei_map current = {0};
    add_columns(x, "made_current_at TIMESTAMP NOT NULL, snapshot_id BIGINT NOT NULL, "
                   "parent_id BIGINT, is_current_ancestor BOOLEAN NOT NULL");
    EI_ICEBERG_ANCESTORS(s, x->m, ei_iceberg_head(x->m, EI_ICEBERG_MAIN)) {
        (void)ei_map_put_u64(&current, (uint64_t)s->id, x);
    }
    EI_DOC_EACH(entry, x->m->json, "snapshot-log") {
        int64_t id = ei_doc_int(entry, "snapshot-id", 0);
        const struct ei_iceberg_snapshot *s = ei_iceberg_snapshot(x->m, id);
        put_time(x, ei_doc_int(entry, "timestamp-ms", 0));
        put_number(x, id);
        put_number(x, s != NULL ? s->parent : EI_ICEBERG_NONE);
        put_number(x, ei_map_get_u64(&current, (uint64_t)id) != NULL);
        (void)end_row(x);
    }
    ei_map_release(&current);
    return 0;
}

static int log_entry(struct inspector *x, int64_t time_ms, const char *file) {
    const struct ei_iceberg_snapshot *s = ei_iceberg_snapshot_at(x->m, time_ms);
    put_time(x, time_ms);
    put(x, ei_value_string(file));
    put_number(x, ei_iceberg_id(s));
    put_number(x, s != NULL ? s->schema_id : EI_ICEBERG_NONE);
    put_number(x, s != NULL ? s->sequence : EI_ICEBERG_NONE);
    return end_row(x);
}

static int metadata_log(struct inspector *x, struct ei_error *e) {
    add_columns(x, "`timestamp` TIMESTAMP NOT NULL, file STRING NOT NULL, latest_snapshot_id "
                   "BIGINT, latest_schema_id INT, latest_sequence_number BIGINT");
    EI_DOC_EACH(entry, x->m->json, "metadata-log") {
        (void)log_entry(x, ei_doc_int(entry, "timestamp-ms", 0),
                        ei_doc_text(entry, "metadata-file"));
    }
    return log_entry(x, ei_doc_int(x->m->json, "last-updated-ms", 0),
                     ei_iceberg_spell(&x->scratch, x->table, x->table->file));
}

static int snapshots(struct inspector *x, struct ei_error *e) {
    add_columns(x, "committed_at TIMESTAMP NOT NULL, snapshot_id BIGINT NOT NULL, parent_id "
                   "BIGINT, operation STRING, manifest_list STRING, summary MAP<STRING,STRING>");
    for (size_t i = 0; i < x->m->snapshots.count; i++) {
        const struct ei_iceberg_snapshot *s = &x->m->snapshots.items[i];
        put_time(x, s->time_ms);
        put_number(x, s->id);
        put_number(x, s->parent);
        put_text(x, s->operation);
        put_text(x, s->manifest_list);
        struct values outer = open_items(x);
        EI_DOC_MEMBERS(member, s->summary, "") {
            if (strcmp(member.key, "operation") == 0)
                continue;
            put(x, ei_value_string(member.key));
            put(x, ei_value_string(json_object_get_string(member.val)));
        }
        close_items(x, outer);
        (void)end_row(x);
    }
    return 0;
}

static int refs(struct inspector *x, struct ei_error *e) {
    add_columns(x, "name STRING NOT NULL, type STRING NOT NULL, snapshot_id BIGINT NOT NULL, "
                   "max_reference_age_in_ms BIGINT, min_snapshots_to_keep INT, "
                   "max_snapshot_age_in_ms BIGINT");
    EI_DOC_MEMBERS(ref, x->m->json, "refs") {
        put(x, ei_value_string(ref.key));
        put_text(x, ei_doc_is(ref.val, "type", "tag") ? "TAG" : "BRANCH");
        put_number(x, ei_doc_int(ref.val, "snapshot-id", 0));
        put_number(x, ei_doc_int(ref.val, "max-ref-age-ms", EI_ICEBERG_NONE));
        put_number(x, ei_doc_int(ref.val, "min-snapshots-to-keep", EI_ICEBERG_NONE));
        put_number(x, ei_doc_int(ref.val, "max-snapshot-age-ms", EI_ICEBERG_NONE));
        (void)end_row(x);
    }
    return 0;
}

/* ---- from manifest lists ---- */

static void put_range_bound(struct inspector *x, const struct ei_iceberg_spec *spec, size_t i,
                            struct ei_avro_bytes bytes) {
    const struct ei_field *type = &spec->types.items[i];
    struct ei_buf text = {0};
    ei_partition_print(&spec->fields.items[i], type, ei_iceberg_value_decode(type, bytes), &text);
    put(x, ei_value_string(ei_arena_adopt(&x->scratch, ei_buf_steal(&text))));
}

static int manifest_row(struct inspector *x, const struct ei_iceberg_snapshot *s,
                        const struct ei_iceberg_manifest *m) {
    static const int ORDER[] = {EI_ICEBERG_ADDED, EI_ICEBERG_EXISTING, EI_ICEBERG_DELETED};
    const struct ei_iceberg_spec *spec = ei_iceberg_spec(x->m, m->spec_id);
    put_number(x, m->content);
    put_text(x, m->path);
    put_number(x, m->bytes);
    put_number(x, m->spec_id);
    put_number(x, m->snapshot_id);
    for (int i = 0; i < 6; i++)
        put_number(x, i / 3 == m->content ? m->files[ORDER[i % 3]] : 0);
    struct values row = open_items(x);
    for (size_t i = 0; i < EI_MIN(m->ranges.count, spec->types.count); i++) {
        struct values list = open_items(x);
        put_number(x, m->ranges.items[i].has_null);
        put_number(x, m->ranges.items[i].has_nan);
        put_range_bound(x, spec, i, m->ranges.items[i].lower);
        put_range_bound(x, spec, i, m->ranges.items[i].upper);
        close_items(x, list);
    }
    close_items(x, row);
    if (x->scope & HISTORY) {
        put_number(x, s->id);
        put_bytes(x, m->key);
    }
    return end_row(x);
}

/* Without `each`, the manifests themselves become rows. */
static int walk(struct inspector *x, ei_iceberg_entry_fn *each, struct ei_error *e) {
    bool all = (x->scope & HISTORY) != 0;
    struct ei_map seen = {0};
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < (all ? x->m->snapshots.count : 1); i++) {
        const struct ei_iceberg_snapshot *s = all ? &x->m->snapshots.items[i] : x->table->snapshot;
        struct ei_iceberg_manifests list = {0};
        struct ei_arena a = {0};
        rc = ei_iceberg_manifests(&a, x->table, s, &list, e);
        for (size_t k = 0; rc == 0 && k < list.count; k++) {
            const struct ei_iceberg_manifest *m = &list.items[k];
            if (each == NULL)
                rc = manifest_row(x, s, m);
            else if ((x->scope & (m->content == EI_ICEBERG_DATA ? DATA : DELETES)) &&
                     ei_map_put(&seen, m->path, x) == NULL)
                rc = ei_iceberg_each_entry(x->table, m, each, x, e);
        }
        ei_arena_release(&a);
    }
    ei_map_release(&seen);
    return rc;
}

static int manifests(struct inspector *x, struct ei_error *e) {
    add_columns(x, "content INT, path STRING, length BIGINT, partition_spec_id INT, "
                   "added_snapshot_id BIGINT, added_data_files_count INT, "
                   "existing_data_files_count INT, deleted_data_files_count INT, "
                   "added_delete_files_count INT, existing_delete_files_count INT, "
                   "deleted_delete_files_count INT, partition_summaries ARRAY<STRUCT<"
                   "contains_null: BOOLEAN, contains_nan: BOOLEAN, lower_bound: STRING, "
                   "upper_bound: STRING>>");
    if (x->scope & HISTORY)
        add_columns(x, "reference_snapshot_id BIGINT, key_metadata BINARY");
    return walk(x, NULL, e);
}

/* ---- from manifests ---- */

static int by_id(const void *a, const void *b) {
    int32_t left = ((const struct ei_field *)a)->id, right = ((const struct ei_field *)b)->id;
    return (left > right) - (left < right);
}

static int by_name(const void *a, const void *b) {
    return strcmp(((const struct ei_field *)a)->name, ((const struct ei_field *)b)->name);
}

static void sort_fields(struct ei_field *parent, int (*compare)(const void *, const void *)) {
    if (parent->children.count > 1)
        qsort(parent->children.items, parent->children.count, sizeof *parent, compare);
}

/* A field that version 1 has made void keeps the type that it had. */
static void describe_partition(struct inspector *x) {
    x->partition = (struct ei_field){.name = "partition", .type = EI_FIELD_STRUCT};
    for (int voids = 0; voids < 2; voids++)
        for (size_t i = x->m->specs.count; i-- > 0;) {
            const struct ei_iceberg_spec *spec = &x->m->specs.items[i];
            for (size_t k = 0; k < spec->types.count; k++) {
                const struct ei_partition_field *p = &spec->fields.items[k];
                const char *name = p->name;
                if ((p->transform == EI_TRANSFORM_VOID) != voids ||
                    ei_schema_find(&x->partition, p->id) != NULL ||
                    ei_schema_find(&x->m->schema->root, p->source_id) == NULL)
                    continue;
                if (ei_field_child(&x->partition, name) != NULL)
                    name = ei_arena_printf(&x->out->memory, "%s_%d", name, p->id);
                add_field(x, &x->partition, typed_as(name, &spec->types.items[k]));
            }
        }
    sort_fields(&x->partition, by_id);
}

static struct ei_value partition_of(struct inspector *x, const struct ei_iceberg_entry *f) {
    struct ei_field_list fields = x->partition.children;
    struct ei_value *values = ei_arena_calloc(&x->scratch, fields.count, sizeof *values);
    for (size_t i = 0; i < fields.count; i++)
        for (size_t k = 0; k < f->spec->types.count; k++)
            if (f->spec->types.items[k].id == fields.items[i].id &&
                f->partition[k].kind == ei_field_value_kind(&fields.items[i]))
                values[i] = f->partition[k];
    return ei_value_items(values, fields.count);
}

static void describe_metrics(struct inspector *x, const struct ei_field *f) {
    for (size_t i = 0; i < f->children.count; i++)
        describe_metrics(x, &f->children.items[i]);
    if (f->type >= EI_FIELD_VARIANT)
        return;
    struct ei_field column = {
        .name = ei_iceberg_field_path(&x->out->memory, &x->m->schema->root, f->id),
        .type = EI_FIELD_STRUCT,
        .id = f->id};
    add_fields(x, &column,
               "column_size BIGINT, value_count BIGINT, null_value_count BIGINT, "
               "nan_value_count BIGINT");
    add_field(x, &column, typed_as("lower_bound", f));
    add_field(x, &column, typed_as("upper_bound", f));
    add_field(x, &x->metrics, column);
}

static void put_metrics(struct inspector *x, const struct ei_iceberg_entry *f) {
    const struct ei_avro_bytes counts[] = {f->sizes, f->values, f->nulls, f->nans};
    if (x->metrics.children.count == 0)
        return;
    struct values row = open_items(x);
    for (size_t i = 0; i < x->metrics.children.count; i++) {
        const struct ei_field *column = &x->metrics.children.items[i];
        const struct ei_field *type = &column->children.items[EI_ARRAY_LEN(counts)];
        struct values columns = open_items(x);
        for (size_t k = 0; k < EI_ARRAY_LEN(counts); k++)
            put_number(x, ei_iceberg_count_of(counts[k], column->id));
        put(x, ei_iceberg_value_decode(type, ei_iceberg_bound_of(f->lower, column->id)));
        put(x, ei_iceberg_value_decode(type, ei_iceberg_bound_of(f->upper, column->id)));
        close_items(x, columns);
    }
    close_items(x, row);
}

static bool is_obsolete(const struct ei_iceberg_member *m) {
    return m->versions[EI_ICEBERG_VERSION_MAX - 1] == '-';
}

static void describe_record(struct inspector *x, struct ei_field *parent,
                            const struct ei_iceberg_member *layout) {
    static const char *const TYPES[] = {
        "BOOLEAN",    "INT",           "BIGINT",          "STRING",         "BINARY",
        "ARRAY<INT>", "ARRAY<BIGINT>", "MAP<INT,BIGINT>", "MAP<INT,BINARY>"};
    for (const struct ei_iceberg_member *m = layout; m->name != NULL; m++)
        if (m->shape == EI_SHAPE_PARTITION) {
            add_fields(x, parent, "spec_id INT");
            add_field(x, parent, x->partition);
        } else if (m->shape == EI_SHAPE_FILE) {
            struct ei_field file = {.name = m->name, .type = EI_FIELD_STRUCT};
            describe_record(x, &file, EI_ICEBERG_FILE_LAYOUT);
            add_field(x, parent, file);
        } else if (!is_obsolete(m)) {
            add_fields(x, parent, ei_arena_printf(&x->scratch, "%s %s", m->name, TYPES[m->shape]));
        }
}

static void put_encoded(struct inspector *x, struct ei_iceberg_cursor c) {
    if (c.rest.at == NULL || c.shape == EI_SHAPE_BYTES) {
        put_bytes(x, c.rest);
        return;
    }
    struct values outer = open_items(x);
    while (ei_iceberg_next(&c)) {
        if (c.shape >= EI_SHAPE_COUNTS)
            put(x, ei_value_integer(c.key));
        if (c.shape == EI_SHAPE_BOUNDS)
            put_bytes(x, c.bytes);
        else
            put(x, ei_value_integer(c.number));
    }
    close_items(x, outer);
}

static void put_record(struct inspector *x, const struct ei_iceberg_member *layout,
                       const struct ei_iceberg_entry *f) {
    for (const struct ei_iceberg_member *m = layout; m->name != NULL; m++) {
        const void *at = (const char *)f + m->offset;
        if (m->shape == EI_SHAPE_PARTITION) {
            put_number(x, f->spec->fields.id);
            if (x->partition.children.count > 0)
                put(x, partition_of(x, f));
        } else if (m->shape == EI_SHAPE_FILE) {
            struct values outer = open_items(x);
            put_record(x, EI_ICEBERG_FILE_LAYOUT, f);
            close_items(x, outer);
        } else if (m->shape >= EI_SHAPE_BYTES) {
            put_encoded(x, (struct ei_iceberg_cursor){*(const struct ei_avro_bytes *)at, m->shape});
        } else if (m->shape == EI_SHAPE_TEXT) {
            put_text(x, *(const char *const *)at);
        } else if (!is_obsolete(m)) {
            put_number(x, *(const int64_t *)at);
        }
    }
}

static int entry_row(void *data, const struct ei_iceberg_entry *f, struct ei_error *e) {
    put_record(data, EI_ICEBERG_ENTRY_LAYOUT, f);
    put_metrics(data, f);
    return end_row(data);
}

static int file_row(void *data, const struct ei_iceberg_entry *f, struct ei_error *e) {
    if (f->status == EI_ICEBERG_DELETED)
        return 0;
    put_record(data, EI_ICEBERG_FILE_LAYOUT, f);
    put_metrics(data, f);
    return end_row(data);
}

static void describe_files(struct inspector *x, const struct ei_iceberg_member *layout) {
    x->metrics = (struct ei_field){.name = "readable_metrics", .type = EI_FIELD_STRUCT};
    describe_metrics(x, &x->m->schema->root);
    sort_fields(&x->metrics, by_name);
    describe_record(x, &x->out->schema, layout);
    add_field(x, &x->out->schema, x->metrics);
}

static int entries(struct inspector *x, struct ei_error *e) {
    describe_files(x, EI_ICEBERG_ENTRY_LAYOUT);
    return walk(x, entry_row, e);
}

static int files(struct inspector *x, struct ei_error *e) {
    describe_files(x, EI_ICEBERG_FILE_LAYOUT);
    return walk(x, file_row, e);
}

struct partition {
    struct ei_value values;
    int64_t spec_id, bytes, rows[3], files[3]; /* by content */
    const struct ei_iceberg_snapshot *updated;
};

static int count_file(void *data, const struct ei_iceberg_entry *f, struct ei_error *e) {
    struct inspector *x = data;
    struct ei_buf key = {0};
    if (f->status == EI_ICEBERG_DELETED)
        return 0;
    const struct ei_iceberg_snapshot *s = ei_iceberg_snapshot(x->m, f->snapshot_id);
    struct ei_value values = partition_of(x, f);
    (void)ei_iceberg_partition_key(&(struct ei_partition_spec){.count = values.count}, values.items,
                                   &key);
    struct partition *p = ei_map_get(&x->partitions, key.data);
    if (p == NULL) {
        p = ei_arena_alloc(&x->out->memory, sizeof *p);
        *p = (struct partition){ei_value_copy(&x->out->memory, values), f->spec->fields.id};
        (void)ei_map_put(&x->partitions, key.data, p);
    }
    if (s != NULL && (p->updated == NULL || s->time_ms > p->updated->time_ms)) {
        p->updated = s;
        p->spec_id = f->spec->fields.id;
    }
    p->rows[f->content] += f->rows;
    p->files[f->content]++;
    p->bytes += f->content == EI_ICEBERG_DATA ? f->bytes : 0;
    ei_buf_release(&key);
    return 0;
}

static int partitions(struct inspector *x, struct ei_error *e) {
    bool partitioned = x->partition.children.count > 0;
    add_field(x, &x->out->schema, x->partition);
    if (partitioned)
        add_columns(x, "spec_id INT");
    add_columns(x, "record_count BIGINT, file_count INT, total_data_file_size_in_bytes BIGINT, "
                   "position_delete_record_count BIGINT, position_delete_file_count INT, "
                   "equality_delete_record_count BIGINT, equality_delete_file_count INT, "
                   "last_updated_at TIMESTAMP, last_updated_snapshot_id BIGINT");
    int rc = walk(x, count_file, e);
    for (size_t i = 0; rc == 0 && i < x->partitions.count; i++) {
        const struct partition *p = x->partitions.entries[i].value;
        if (partitioned) {
            put(x, p->values);
            put_number(x, p->spec_id);
        }
        for (int content = EI_ICEBERG_DATA; content <= EI_ICEBERG_EQUALITY; content++) {
            put_number(x, p->rows[content]);
            put_number(x, p->files[content]);
            if (content == EI_ICEBERG_DATA)
                put_number(x, p->bytes);
        }
        put_time(x, p->updated != NULL ? p->updated->time_ms : EI_ICEBERG_NONE);
        put_number(x, ei_iceberg_id(p->updated));
        rc = end_row(x);
    }
    return rc;
}

static int position_rows(void *data, const struct ei_iceberg_entry *f, struct ei_error *e) {
    struct inspector *x = data;
    if (f->status == EI_ICEBERG_DELETED || f->content != EI_ICEBERG_POSITIONS)
        return 0;
    const struct ei_map *targets = ei_iceberg_positions_read(&x->positions, f, e);
    for (size_t i = 0; targets != NULL && i < targets->count; i++)
        for (uint64_t at = 0; ei_row_set_read(targets->entries[i].value, at, INT64_MAX, &at, 1) > 0;
             at++) {
            put_text(x, targets->entries[i].name);
            put_number(x, (int64_t)at);
            if (x->m->schema->root.children.count > 0)
                put(x, EI_NULL_VALUE);
            if (x->partition.children.count > 0)
                put(x, partition_of(x, f));
            put_number(x, f->spec->fields.id);
            put_text(x, f->path);
            if (x->m->version >= 3) {
                put_number(x, f->vector_offset);
                put_number(x, f->vector_bytes);
            }
            (void)end_row(x);
        }
    return targets != NULL ? 0 : -1;
}

static int position_deletes(struct inspector *x, struct ei_error *e) {
    struct ei_field row = x->m->schema->root;
    row.name = "row";
    add_columns(x, "file_path STRING, pos BIGINT");
    add_field(x, &x->out->schema, row);
    add_field(x, &x->out->schema, x->partition);
    add_columns(x, "spec_id INT, delete_file_path STRING");
    if (x->m->version >= 3)
        add_columns(x, "content_offset BIGINT, content_size_in_bytes BIGINT");
    return walk(x, position_rows, e);
}

/* ---- the tables: X(name, function, scope) ---- */

#define TABLES(X)                                                                                  \
    X("history", history, 0)                                                                       \
    X("metadata_log_entries", metadata_log, 0)                                                     \
    X("snapshots", snapshots, 0)                                                                   \
    X("refs", refs, 0)                                                                             \
    X("manifests", manifests, 0)                                                                   \
    X("all_manifests", manifests, HISTORY)                                                         \
    X("entries", entries, DATA | DELETES)                                                          \
    X("all_entries", entries, DATA | DELETES | HISTORY)                                            \
    X("files", files, DATA | DELETES)                                                              \
    X("data_files", files, DATA)                                                                   \
    X("delete_files", files, DELETES)                                                              \
    X("all_files", files, DATA | DELETES | HISTORY)                                                \
    X("all_data_files", files, DATA | HISTORY)                                                     \
    X("all_delete_files", files, DELETES | HISTORY)                                                \
    X("partitions", partitions, DATA | DELETES)                                                    \
    X("position_deletes", position_deletes, DELETES)

#define X(name, function, scope) name,
const char *const EI_ICEBERG_METADATA_TABLES[] = {TABLES(X) NULL};
#undef X

int ei_iceberg_inspect(const struct ei_table_snapshot *s, const char *name, size_t limit,
                       struct ei_table_rows *out, struct ei_error *e) {
#define X(name, function, scope) {function, scope},
    static const struct {
        int (*fill)(struct inspector *x, struct ei_error *e);
        unsigned scope;
    } KINDS[] = {TABLES(X)};
#undef X
    (void)limit;
    const struct ei_iceberg_table *t = s->state;
    size_t i = 0;
    while (i + 1 < EI_ARRAY_LEN(KINDS) && strcmp(EI_ICEBERG_METADATA_TABLES[i], name) != 0)
        i++;
    struct inspector x = {t, &t->metadata, KINDS[i].scope, out, .positions.table = t};
    out->schema.type = EI_FIELD_STRUCT;
    describe_partition(&x);
    int rc = KINDS[i].fill(&x, e);
    ei_iceberg_clear_ids(&out->schema);
    ei_iceberg_positions_release(&x.positions);
    ei_map_release(&x.partitions);
    ei_arena_release(&x.scratch);
    return rc;
}
