/* Decodes manifests and manifest lists by the schema that they were written with. Its fields are
 * matched by id, because their names differ between writers. */
#include "storage/table/iceberg/manifest.h"

#include "foundation/base/mem.h"
#include "storage/source/avro/container.h"
#include "storage/text/avro/schema.h"

/* For each field of a record: where it goes, or NULL. */
struct binding {
    const struct ei_iceberg_member *member;
    const struct binding *inner;
};

struct reader {
    struct ei_avro_header header;
    struct ei_avro_node schema;
    const struct binding *bindings;
    struct ei_avro_bytes file;
    struct ei_avro_block block; /* what is left of it */
    struct ei_buf room;
    struct ei_arena memory;
    struct ei_arena *values; /* for what a record points to */
    const struct ei_iceberg_spec *spec;
};

/* ---- the writer's schema ---- */

static bool is_number(const struct ei_avro_node *n) {
    return n->kind == EI_AVRO_INT || n->kind == EI_AVRO_LONG;
}

static bool has_shape(const struct ei_avro_node *n, enum ei_iceberg_shape shape) {
    if (shape == EI_SHAPE_BOOLEAN)
        return n->kind == EI_AVRO_BOOLEAN;
    if (shape <= EI_SHAPE_LONG)
        return is_number(n);
    if (shape <= EI_SHAPE_BYTES)
        return n->kind == EI_AVRO_STRING || n->kind == EI_AVRO_BYTES;
    if (shape >= EI_SHAPE_PARTITION)
        return n->kind == EI_AVRO_RECORD;
    if (n->kind != EI_AVRO_ARRAY)
        return false;
    const struct ei_avro_node *item = &n->children[0];
    if (shape <= EI_SHAPE_LONGS)
        return is_number(item);
    return item->kind == EI_AVRO_RECORD &&
           (shape == EI_SHAPE_RANGES ||
            (item->count == 2 && is_number(&item->children[0]) &&
             strcmp(item->children[0].name, "key") == 0 &&
             has_shape(&item->children[1],
                       shape == EI_SHAPE_COUNTS ? EI_SHAPE_LONG : EI_SHAPE_BYTES)));
}

static const struct binding *bind(struct ei_arena *a, const struct ei_avro_node *record,
                                  const struct ei_iceberg_member *layout) {
    struct binding *bindings = ei_arena_calloc(a, record->count + 1, sizeof *bindings);
    for (size_t i = 0; i < record->count; i++) {
        const struct ei_avro_node *field = &record->children[i], *type = ei_avro_essence(field);
        const struct ei_iceberg_member *m = layout;
        while (m->name != NULL && (field->field_id >= 0 ? field->field_id != m->id
                                                        : strcmp(field->name, m->name) != 0))
            m++;
        if (m->name == NULL || !has_shape(type, m->shape))
            continue;
        bindings[i].member = m;
        if (m->shape == EI_SHAPE_FILE)
            bindings[i].inner = bind(a, type, EI_ICEBERG_FILE_LAYOUT);
        if (m->shape == EI_SHAPE_RANGES)
            bindings[i].inner = bind(a, &type->children[0], EI_ICEBERG_RANGE_LAYOUT);
    }
    return bindings;
}

/* ---- values. Each returns false or NULL for damaged bytes. ---- */

static const struct ei_avro_node *branch(const struct ei_avro_node *n, struct ei_avro_bytes *in) {
    int64_t i;
    if (n->kind != EI_AVRO_UNION)
        return n;
    return ei_avro_long(in, &i) && (uint64_t)i < n->count ? &n->children[i] : NULL;
}

/* A number goes to *number, and anything else to *bytes. */
static bool read_scalar(const struct ei_avro_node *n, struct ei_avro_bytes *in, int64_t *number,
                        struct ei_avro_bytes *bytes) {
    if (is_number(n) || n->kind == EI_AVRO_ENUM)
        return ei_avro_long(in, number);
    if (n->kind == EI_AVRO_BYTES || n->kind == EI_AVRO_STRING)
        return ei_avro_string(in, bytes);
    size_t size = n->kind == EI_AVRO_BOOLEAN  ? 1
                  : n->kind == EI_AVRO_FLOAT  ? 4
                  : n->kind == EI_AVRO_DOUBLE ? 8
                                              : n->size;
    if (n->kind >= EI_AVRO_RECORD || !ei_avro_take(in, size, bytes))
        return false;
    *number = size > 0 && bytes->at[0] != 0;
    return true;
}

static bool skip(const struct ei_avro_node *n, struct ei_avro_bytes *in);

static bool skip_children(const struct ei_avro_node *n, struct ei_avro_bytes *in) {
    for (size_t i = 0; i < n->count; i++)
        if (!skip(&n->children[i], in))
            return false;
    return true;
}

static bool skip(const struct ei_avro_node *n, struct ei_avro_bytes *in) {
    uint64_t count = 0;
    if ((n = branch(n, in)) == NULL)
        return false;
    if (n->kind < EI_AVRO_RECORD)
        return read_scalar(n, in, &(int64_t){0}, &(struct ei_avro_bytes){0});
    if (n->kind == EI_AVRO_RECORD)
        return skip_children(n, in);
    while (count > 0 || ei_avro_items(in, &count)) {
        const uint8_t *before = in->at;
        if (count-- == 0)
            return true;
        if (!skip_children(n, in) || in->at == before)
            return false;
    }
    return false;
}

/* Most of a manifest is such maps, so they have a loop of their own. */
static bool take_items(enum ei_iceberg_shape shape, struct ei_avro_bytes *in,
                       struct ei_avro_bytes *out) {
    struct ei_avro_bytes rest = *in, bytes;
    uint64_t count = 0, number;
    while (count > 0 || ei_avro_items(&rest, &count)) {
        if (count-- == 0)
            return ei_avro_take(in, (uint64_t)(rest.at - in->at), out);
        if (!ei_avro_varint(&rest, &number) ||
            (shape == EI_SHAPE_COUNTS && !ei_avro_varint(&rest, &number)) ||
            (shape == EI_SHAPE_BOUNDS && !ei_avro_string(&rest, &bytes)))
            return false;
    }
    return false;
}

static bool read_partition_value(struct reader *r, const struct ei_avro_node *n,
                                 const struct ei_field *type, struct ei_value *out) {
    struct ei_avro_bytes bytes = {0};
    int64_t number = 0;
    if ((n = branch(n, &r->block.data)) == NULL || !read_scalar(n, &r->block.data, &number, &bytes))
        return false;
    if (n->kind == EI_AVRO_NULL)
        return true;
    if (type->type == EI_FIELD_UUID && n->kind == EI_AVRO_STRING)
        return ei_value_parse(r->values, type, (const char *)bytes.at, ei_avro_left(&bytes), out);
    /* A value of an unknown transform still tells partitions apart. */
    *out = bytes.at == NULL              ? ei_value_integer(number)
           : type->type == EI_FIELD_VOID ? ei_value_bytes(bytes.at, ei_avro_left(&bytes))
                                         : ei_iceberg_value_decode(type, bytes);
    return type->type == EI_FIELD_VOID || out->kind == ei_field_value_kind(type);
}

static bool read_partition(struct reader *r, const struct ei_avro_node *n,
                           const struct ei_value **out) {
    struct ei_field_list types = r->spec->types;
    struct ei_value *values = ei_arena_calloc(r->values, types.count + 1, sizeof *values);
    *out = values;
    for (size_t i = 0; i < n->count; i++) {
        size_t k = 0;
        while (k < types.count && types.items[k].id != n->children[i].field_id)
            k++;
        k = n->count == types.count ? i : k; /* version 1 did not track these ids */
        if (k < types.count ? !read_partition_value(r, &n->children[i], &types.items[k], &values[k])
                            : !skip(&n->children[i], &r->block.data))
            return false;
    }
    return true;
}

static bool read_record(struct reader *r, const struct ei_avro_node *n, const struct binding *b,
                        void *record);

static bool read_ranges(struct reader *r, const struct ei_avro_node *item, const struct binding *b,
                        struct ei_iceberg_ranges *out) {
    uint64_t count = 0;
    while (count > 0 || ei_avro_items(&r->block.data, &count)) {
        struct ei_iceberg_range range = {EI_ICEBERG_NONE, EI_ICEBERG_NONE};
        if (count-- == 0)
            return true;
        if (!read_record(r, item, b, &range) || range.has_null == EI_ICEBERG_NONE)
            return false;
        EI_LIST_ADD(r->values, out, range);
    }
    return false;
}

static bool read_member(struct reader *r, const struct ei_avro_node *n, const struct binding *b,
                        void *to) {
    struct ei_avro_bytes *in = &r->block.data, bytes;
    enum ei_iceberg_shape shape = b->member->shape;
    if (shape <= EI_SHAPE_LONG)
        return read_scalar(n, in, to, &bytes);
    if (shape == EI_SHAPE_FILE)
        return read_record(r, n, b->inner, to);
    if (shape == EI_SHAPE_PARTITION)
        return read_partition(r, n, to);
    if (shape == EI_SHAPE_RANGES)
        return read_ranges(r, &n->children[0], b->inner, to);
    if (shape > EI_SHAPE_BYTES)
        return take_items(shape, in, to);
    if (!ei_avro_string(in, &bytes))
        return false;
    size_t len = ei_avro_left(&bytes);
    if (shape == EI_SHAPE_TEXT)
        *(const char **)to = ei_arena_strndup(r->values, (const char *)bytes.at, len);
    else
        *(struct ei_avro_bytes *)to = ei_iceberg_bytes_copy(r->values, bytes.at, len);
    return true;
}

static bool read_record(struct reader *r, const struct ei_avro_node *n, const struct binding *b,
                        void *record) {
    for (size_t i = 0; i < n->count; i++) {
        const struct ei_avro_node *type = branch(&n->children[i], &r->block.data);
        if (type == NULL ||
            (b[i].member == NULL || type->kind == EI_AVRO_NULL
                 ? !skip(type, &r->block.data)
                 : !read_member(r, type, &b[i], (char *)record + b[i].member->offset)))
            return false;
    }
    return true;
}

/* ---- files ---- */

static int open_reader(struct reader *r, const struct ei_buf *file,
                       const struct ei_iceberg_member *layout, struct ei_error *e) {
    const uint8_t *data = (const uint8_t *)file->data;
    if (ei_avro_header_parse(data, file->len, &r->header, e) != 0 ||
        ei_avro_schema_parse_any((const char *)r->header.schema.at, ei_avro_left(&r->header.schema),
                                 &r->schema, e) != 0)
        return -1;
    r->file = (struct ei_avro_bytes){r->header.sync + EI_AVRO_SYNC_BYTES, data + file->len};
    r->bindings = bind(&r->memory, &r->schema, layout);
    return 0;
}

static void close_reader(struct reader *r) {
    ei_avro_schema_release(&r->schema);
    ei_buf_release(&r->room);
    ei_arena_release(&r->memory);
}

/* 1, 0 at the end, or -1. */
static int next_record(struct reader *r, void *record, struct ei_error *e) {
    while (r->block.records == 0) {
        if (r->block.data.at != r->block.data.end)
            return ei_fail(e, EI_INVALID, "a block is longer than its records");
        if (ei_avro_left(&r->file) == 0)
            return 0;
        if (!ei_avro_block_next(&r->header, &r->file, &r->block))
            return ei_fail(e, EI_INVALID, "it is cut off or damaged");
        if (ei_avro_block_unpack(&r->header, &r->block, &r->room, e) != 0)
            return -1;
    }
    r->block.records--;
    return read_record(r, &r->schema, r->bindings, record)
               ? 1
               : ei_fail(e, EI_INVALID, "a record is damaged");
}

int ei_iceberg_list_decode(struct ei_arena *a, const struct ei_buf *file,
                           struct ei_iceberg_manifests *out, struct ei_error *e) {
    struct reader r = {.values = a};
    int rc = open_reader(&r, file, EI_ICEBERG_MANIFEST_LAYOUT, e) == 0 ? 1 : -1;
    while (rc > 0) {
        struct ei_iceberg_manifest m = ei_iceberg_blank_manifest();
        rc = next_record(&r, &m, e);
        if (rc > 0 && (m.path == NULL || m.spec_id < 0 || (uint64_t)m.content > 1))
            rc = ei_fail(e, EI_INVALID, "an entry lacks its path, partition spec or content type");
        if (rc > 0)
            EI_LIST_ADD(a, out, m);
    }
    close_reader(&r);
    return rc;
}

static bool is_complete(const struct ei_iceberg_entry *f, const struct ei_iceberg_manifest *m) {
    return (uint64_t)f->status <= EI_ICEBERG_DELETED &&
           (uint64_t)f->content <= EI_ICEBERG_EQUALITY &&
           (f->content == EI_ICEBERG_DATA) == (m->content == EI_ICEBERG_DATA) && f->path != NULL &&
           f->format != NULL && f->bytes >= 0 && f->rows >= EI_ICEBERG_NONE &&
           (f->partition != NULL || f->spec->fields.count == 0) &&
           (f->content != EI_ICEBERG_EQUALITY || ei_avro_left(&f->equality_ids) > 1) &&
           (!ei_iceberg_is_vector(f) ||
            (f->referenced != NULL && f->vector_offset >= 0 && f->vector_bytes > 0));
}

static void inherit(struct ei_iceberg_entry *f, const struct ei_iceberg_manifest *m,
                    int64_t *next_row_id) {
    if (f->snapshot_id == EI_ICEBERG_NONE)
        f->snapshot_id = m->snapshot_id;
    if (f->sequence == EI_ICEBERG_NONE)
        f->sequence = m->sequence;
    if (f->file_sequence == EI_ICEBERG_NONE && (f->status == EI_ICEBERG_ADDED || m->sequence == 0))
        f->file_sequence = m->sequence;
    if (*next_row_id >= 0 && f->first_row_id == EI_ICEBERG_NONE &&
        f->status != EI_ICEBERG_DELETED && f->content == EI_ICEBERG_DATA) {
        f->first_row_id = *next_row_id;
        (void)__builtin_add_overflow(f->first_row_id, f->rows, next_row_id);
    }
}

int ei_iceberg_manifest_decode(const struct ei_buf *file, const struct ei_iceberg_manifest *m,
                               const struct ei_iceberg_spec *spec, ei_iceberg_entry_fn *each,
                               void *data, struct ei_error *e) {
    struct ei_arena values = {0};
    struct reader r = {.values = &values, .spec = spec};
    struct ei_iceberg_entry blank = ei_iceberg_blank_entry();
    int64_t next_row_id = m->first_row_id, count = 0;
    int rc = open_reader(&r, file, EI_ICEBERG_ENTRY_LAYOUT, e), found = 0;
    blank.spec = spec;
    for (struct ei_iceberg_entry f = blank; rc == 0 && (found = next_record(&r, &f, e)) > 0;
         f = blank) {
        inherit(&f, m, &next_row_id);
        rc = is_complete(&f, m) ? each(data, &f, e) != 0
                                : ei_fail(e, EI_INVALID, "an entry lacks a required field");
        count++;
        if (r.block.records == 0)
            ei_arena_release(&values);
    }
    /* A file that ends between two blocks is valid Avro. */
    if (rc == 0 && found == 0 && (int64_t)file->len < m->bytes &&
        count < (__int128)m->files[0] + m->files[1] + m->files[2])
        rc = ei_fail(e, EI_INVALID, "it is cut off");
    ei_arena_release(&values);
    close_reader(&r);
    return found < 0 ? -1 : rc;
}

int64_t ei_iceberg_manifest_spec_id(const struct ei_buf *file) {
    static const char KEY[] = "\x22partition-spec-id"; /* with its length */
    const char *at = memmem(file->data, file->len, KEY, sizeof KEY - 1);
    int64_t id = 0;
    if (at == NULL)
        return 0;
    struct ei_avro_bytes digits,
        rest = {(const uint8_t *)at + sizeof KEY - 1, (const uint8_t *)file->data + file->len};
    if (!ei_avro_string(&rest, &digits) || ei_avro_left(&digits) > 9)
        return EI_ICEBERG_NONE;
    while (digits.at < digits.end)
        id = 10 * id + *digits.at++ - '0';
    return id;
}
