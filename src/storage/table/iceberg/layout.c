/* The fields of manifests and manifest lists, and what can be read from one entry. */
#include "storage/table/iceberg/manifest.h"

#include <math.h>

#define AT(member) offsetof(struct ei_iceberg_manifest, member)
const struct ei_iceberg_member EI_ICEBERG_MANIFEST_LAYOUT[] = {
    {500, "manifest_path", EI_SHAPE_TEXT, "rrr", AT(path)},
    {501, "manifest_length", EI_SHAPE_LONG, "rrr", AT(bytes)},
    {502, "partition_spec_id", EI_SHAPE_INT, "rrr", AT(spec_id)},
    {517, "content", EI_SHAPE_INT, "-rr", AT(content)},
    {515, "sequence_number", EI_SHAPE_LONG, "-rr", AT(sequence)},
    {516, "min_sequence_number", EI_SHAPE_LONG, "-rr", AT(min_sequence)},
    {503, "added_snapshot_id", EI_SHAPE_LONG, "rrr", AT(snapshot_id)},
    {504, "added_files_count", EI_SHAPE_INT, "orr", AT(files[EI_ICEBERG_ADDED])},
    {505, "existing_files_count", EI_SHAPE_INT, "orr", AT(files[EI_ICEBERG_EXISTING])},
    {506, "deleted_files_count", EI_SHAPE_INT, "orr", AT(files[EI_ICEBERG_DELETED])},
    {512, "added_rows_count", EI_SHAPE_LONG, "orr", AT(rows[EI_ICEBERG_ADDED])},
    {513, "existing_rows_count", EI_SHAPE_LONG, "orr", AT(rows[EI_ICEBERG_EXISTING])},
    {514, "deleted_rows_count", EI_SHAPE_LONG, "orr", AT(rows[EI_ICEBERG_DELETED])},
    {507, "partitions", EI_SHAPE_RANGES, "ooo", AT(ranges), 508},
    {519, "key_metadata", EI_SHAPE_BYTES, "ooo", AT(key)},
    {520, "first_row_id", EI_SHAPE_LONG, "--o", AT(first_row_id)},
    {0}};
#undef AT

#define AT(member) offsetof(struct ei_iceberg_range, member)
const struct ei_iceberg_member EI_ICEBERG_RANGE_LAYOUT[] = {
    {509, "contains_null", EI_SHAPE_BOOLEAN, "rrr", AT(has_null)},
    {518, "contains_nan", EI_SHAPE_BOOLEAN, "ooo", AT(has_nan)},
    {510, "lower_bound", EI_SHAPE_BYTES, "ooo", AT(lower)},
    {511, "upper_bound", EI_SHAPE_BYTES, "ooo", AT(upper)},
    {0}};
#undef AT

#define AT(member) offsetof(struct ei_iceberg_entry, member)
const struct ei_iceberg_member EI_ICEBERG_ENTRY_LAYOUT[] = {
    {0, "status", EI_SHAPE_INT, "rrr", AT(status)},
    {1, "snapshot_id", EI_SHAPE_LONG, "roo", AT(snapshot_id)},
    {3, "sequence_number", EI_SHAPE_LONG, "-oo", AT(sequence)},
    {4, "file_sequence_number", EI_SHAPE_LONG, "-oo", AT(file_sequence)},
    {2, "data_file", EI_SHAPE_FILE, "rrr", 0},
    {0}};

const struct ei_iceberg_member EI_ICEBERG_FILE_LAYOUT[] = {
    {134, "content", EI_SHAPE_INT, "-rr", AT(content)},
    {100, "file_path", EI_SHAPE_TEXT, "rrr", AT(path)},
    {101, "file_format", EI_SHAPE_TEXT, "rrr", AT(format)},
    {102, "partition", EI_SHAPE_PARTITION, "rrr", AT(partition)},
    {103, "record_count", EI_SHAPE_LONG, "rrr", AT(rows)},
    {104, "file_size_in_bytes", EI_SHAPE_LONG, "rrr", AT(bytes)},
    {105, "block_size_in_bytes", EI_SHAPE_LONG, "r--", AT(block_bytes)},
    {108, "column_sizes", EI_SHAPE_COUNTS, "ooo", AT(sizes), 117},
    {109, "value_counts", EI_SHAPE_COUNTS, "ooo", AT(values), 119},
    {110, "null_value_counts", EI_SHAPE_COUNTS, "ooo", AT(nulls), 121},
    {137, "nan_value_counts", EI_SHAPE_COUNTS, "ooo", AT(nans), 138},
    {125, "lower_bounds", EI_SHAPE_BOUNDS, "ooo", AT(lower), 126},
    {128, "upper_bounds", EI_SHAPE_BOUNDS, "ooo", AT(upper), 129},
    {131, "key_metadata", EI_SHAPE_BYTES, "ooo", AT(key)},
    {132, "split_offsets", EI_SHAPE_LONGS, "ooo", AT(split_offsets), 133},
    {135, "equality_ids", EI_SHAPE_INTS, "-oo", AT(equality_ids), 136},
    {140, "sort_order_id", EI_SHAPE_INT, "ooo", AT(sort_order_id)},
    {142, "first_row_id", EI_SHAPE_LONG, "--o", AT(first_row_id)},
    {143, "referenced_data_file", EI_SHAPE_TEXT, "-oo", AT(referenced)},
    {144, "content_offset", EI_SHAPE_LONG, "--o", AT(vector_offset)},
    {145, "content_size_in_bytes", EI_SHAPE_LONG, "--o", AT(vector_bytes)},
    {0}};
#undef AT

static void clear_numbers(const struct ei_iceberg_member *layout, void *record) {
    for (const struct ei_iceberg_member *m = layout; m->name != NULL; m++)
        if (m->shape <= EI_SHAPE_LONG)
            *(int64_t *)((char *)record + m->offset) = EI_ICEBERG_NONE;
}

struct ei_iceberg_manifest ei_iceberg_blank_manifest(void) {
    struct ei_iceberg_manifest m = {0};
    clear_numbers(EI_ICEBERG_MANIFEST_LAYOUT, &m);
    m.content = m.sequence = m.min_sequence = 0; /* as in version 1 */
    return m;
}

struct ei_iceberg_entry ei_iceberg_blank_entry(void) {
    struct ei_iceberg_entry f = {0};
    clear_numbers(EI_ICEBERG_ENTRY_LAYOUT, &f);
    clear_numbers(EI_ICEBERG_FILE_LAYOUT, &f);
    f.content = EI_ICEBERG_DATA;
    f.block_bytes = 64 << 20; /* version 1 requires it, and nobody reads it */
    return f;
}

struct ei_avro_bytes ei_iceberg_bytes_copy(struct ei_arena *a, const void *data, size_t len) {
    const uint8_t *copy = memcpy(ei_arena_alloc(a, len + 1), data, len);
    return (struct ei_avro_bytes){copy, copy + len};
}

struct ei_iceberg_entry ei_iceberg_entry_copy(struct ei_arena *a,
                                              const struct ei_iceberg_entry *f) {
    struct ei_iceberg_entry copy = *f;
    for (const struct ei_iceberg_member *m = EI_ICEBERG_FILE_LAYOUT; m->name != NULL; m++) {
        void *at = (char *)&copy + m->offset;
        struct ei_avro_bytes *bytes = at;
        if (m->shape == EI_SHAPE_TEXT)
            *(const char **)at = ei_arena_strdup(a, *(const char **)at);
        else if (m->shape >= EI_SHAPE_BYTES && m->shape <= EI_SHAPE_BOUNDS && bytes->at != NULL)
            *bytes = ei_iceberg_bytes_copy(a, bytes->at, ei_avro_left(bytes));
    }
    copy.partition = ei_value_copy(a, ei_value_items(f->partition, f->spec->fields.count)).items;
    return copy;
}

/* ---- maps and lists ---- */

bool ei_iceberg_next(struct ei_iceberg_cursor *c) {
    if (c->left == 0 && (!ei_avro_items(&c->rest, &c->left) || c->left == 0))
        return false;
    c->left--;
    return (c->shape < EI_SHAPE_COUNTS || ei_avro_long(&c->rest, &c->key)) &&
           (c->shape == EI_SHAPE_BOUNDS ? ei_avro_string(&c->rest, &c->bytes)
                                        : ei_avro_long(&c->rest, &c->number));
}

int64_t ei_iceberg_count_of(struct ei_avro_bytes counts, int32_t id) {
    for (struct ei_iceberg_cursor c = {counts, EI_SHAPE_COUNTS}; ei_iceberg_next(&c);)
        if (c.key == id && c.number >= 0)
            return c.number;
    return EI_ICEBERG_NONE;
}

struct ei_avro_bytes ei_iceberg_bound_of(struct ei_avro_bytes bounds, int32_t id) {
    for (struct ei_iceberg_cursor c = {bounds, EI_SHAPE_BOUNDS}; ei_iceberg_next(&c);)
        if (c.key == id)
            return c.bytes;
    return (struct ei_avro_bytes){0};
}

/* ---- the scope of deletes ---- */

const char *ei_iceberg_partition_key(const struct ei_partition_spec *spec,
                                     const struct ei_value *partition, struct ei_buf *room) {
    ei_buf_clear(room);
    ei_buf_printf(room, "%d", spec->id);
    for (size_t i = 0; i < spec->count; i++) {
        struct ei_value v = partition[i];
        if (v.kind == EI_VALUE_REAL && isnan(v.real))
            v.real = NAN;
        const char *bytes = v.kind == EI_VALUE_BYTES ? v.bytes : (const char *)&v.decimal;
        size_t len = v.kind == EI_VALUE_BYTES     ? v.count
                     : v.kind == EI_VALUE_DECIMAL ? sizeof v.decimal
                                                  : sizeof v.integer;
        ei_buf_putc(room, v.kind == EI_VALUE_NULL ? '!' : '/');
        for (size_t k = 0; v.kind != EI_VALUE_NULL && k < len; k++) {
            ei_buf_putc(room, (char)('a' + (bytes[k] >> 4 & 15)));
            ei_buf_putc(room, (char)('a' + (bytes[k] & 15)));
        }
    }
    return room->data;
}

static struct ei_value path_bound(struct ei_avro_bytes bounds) {
    return ei_iceberg_value_decode(&(struct ei_field){.type = EI_FIELD_STRING},
                                   ei_iceberg_bound_of(bounds, EI_ICEBERG_DELETE_PATH_ID));
}

const char *ei_iceberg_delete_target(const struct ei_iceberg_entry *f, struct ei_buf *room) {
    if (f->content != EI_ICEBERG_POSITIONS)
        return NULL;
    if (f->referenced != NULL)
        return f->referenced;
    struct ei_value lower = path_bound(f->lower);
    if (lower.kind == EI_VALUE_NULL || ei_value_compare(lower, path_bound(f->upper)) != 0)
        return NULL;
    ei_buf_clear(room);
    ei_buf_append(room, lower.bytes, lower.count);
    return room->data;
}

bool ei_iceberg_delete_applies(const struct ei_iceberg_entry *f, const char *path,
                               int64_t sequence) {
    if (f->content == EI_ICEBERG_EQUALITY || sequence > f->sequence)
        return sequence < f->sequence;
    if (f->referenced != NULL)
        return strcmp(f->referenced, path) == 0;
    struct ei_value name = ei_value_string(path), upper = path_bound(f->upper);
    return ei_value_compare(path_bound(f->lower), name) <= 0 &&
           (upper.kind == EI_VALUE_NULL || ei_value_compare(name, upper) <= 0);
}
