/* Encodes manifests and manifest lists, with the Avro schemas of the table's format version. */
#include "storage/table/iceberg/manifest.h"

#include "foundation/base/hash.h"
#include "foundation/base/mem.h"
#include "storage/source/avro/writer.h"

#include <ctype.h>
#include <inttypes.h>
#include <math.h>

struct writer {
    int version;
    const struct ei_iceberg_spec *spec;
    struct ei_buf schema;
    struct ei_options header;
    struct ei_avro_writer avro;
    struct ei_arena memory;
};

/* 0 for a type that is no fixed in Avro. */
static size_t fixed_bytes(const struct ei_field *f) {
    __int128 greatest = 0;
    for (int i = 0; f->type == EI_FIELD_DECIMAL && i < f->precision; i++)
        greatest = greatest * 10 + 9;
    return f->type == EI_FIELD_DECIMAL ? ei_avro_decimal_bytes(greatest)
           : f->type == EI_FIELD_UUID  ? 16
           : f->type == EI_FIELD_FIXED ? f->length
                                       : 0;
}

/* ---- schemas. They are written with ' for ", which none of their names has. ---- */

static void put_value_type(struct ei_buf *b, const struct ei_field *f) {
#define MOMENT(unit, utc)                                                                          \
    "{'type':'long','logicalType':'timestamp-" unit "','adjust-to-utc':" utc "}"
    static const char *const TYPES[EI_FIELD_MAP + 1] = {
        [EI_FIELD_BOOLEAN] = "'boolean'",
        [EI_FIELD_LONG] = "'long'",
        [EI_FIELD_FLOAT] = "'float'",
        [EI_FIELD_DOUBLE] = "'double'",
        [EI_FIELD_DATE] = "{'type':'int','logicalType':'date'}",
        [EI_FIELD_TIME] = "{'type':'long','logicalType':'time-micros'}",
        [EI_FIELD_TIMESTAMP] = MOMENT("micros", "false"),
        [EI_FIELD_TIMESTAMPTZ] = MOMENT("micros", "true"),
        [EI_FIELD_TIMESTAMP_NS] = MOMENT("nanos", "false"),
        [EI_FIELD_TIMESTAMPTZ_NS] = MOMENT("nanos", "true"),
        [EI_FIELD_STRING] = "'string'",
        [EI_FIELD_BINARY] = "'bytes'"};
#undef MOMENT
    if (fixed_bytes(f) == 0) {
        ei_buf_puts(b, TYPES[f->type] != NULL ? TYPES[f->type] : "'int'");
        return;
    }
    ei_buf_printf(b, "{'type':'fixed','name':'fixed_%d','size':%zu", f->id, fixed_bytes(f));
    if (f->type == EI_FIELD_DECIMAL)
        ei_buf_printf(b, ",'logicalType':'decimal','precision':%d,'scale':%d", f->precision,
                      f->scale);
    ei_buf_puts(b, f->type == EI_FIELD_UUID ? ",'logicalType':'uuid'}" : "}");
}

static void put_partition_type(struct ei_buf *b, struct ei_field_list types) {
    ei_buf_puts(b, "{'type':'record','name':'r102','fields':[");
    for (size_t i = 0; i < types.count; i++) {
        const unsigned char *name = (const unsigned char *)types.items[i].name;
        ei_buf_printf(b, "%s{'name':'%s", i > 0 ? "," : "", isdigit(*name) ? "_" : "");
        for (; *name != '\0'; name++)
            ei_buf_printf(b, *name < 0x80 && (isalnum(*name) || *name == '_') ? "%c" : "_x%X",
                          *name);
        ei_buf_puts(b, "','type':['null',");
        put_value_type(b, &types.items[i]);
        ei_buf_printf(b, "],'default':null,'field-id':%d}", types.items[i].id);
    }
    ei_buf_puts(b, "]}");
}

static void put_record_type(struct writer *w, const char *name,
                            const struct ei_iceberg_member *layout);

static void put_member_type(struct writer *w, const struct ei_iceberg_member *m) {
    static const char *const NAMES[] = {"'boolean'", "'int'",  "'long'", "'string'", "'bytes'",
                                        "'int'",     "'long'", "'long'", "'bytes'"};
    struct ei_buf *b = &w->schema;
    int id = m->inner_id;
    if (m->shape <= EI_SHAPE_BYTES) {
        ei_buf_puts(b, NAMES[m->shape]);
    } else if (m->shape <= EI_SHAPE_LONGS) {
        ei_buf_printf(b, "{'type':'array','items':%s,'element-id':%d}", NAMES[m->shape], id);
    } else if (m->shape <= EI_SHAPE_BOUNDS) {
        ei_buf_printf(b,
                      "{'type':'array','logicalType':'map','items':{'type':'record',"
                      "'name':'k%d_v%d','fields':[{'name':'key','type':'int','field-id':%d},"
                      "{'name':'value','type':%s,'field-id':%d}]}}",
                      id, id + 1, id, NAMES[m->shape], id + 1);
    } else if (m->shape == EI_SHAPE_RANGES) {
        ei_buf_printf(b, "{'type':'array','element-id':%d,'items':", id);
        put_record_type(w, "r508", EI_ICEBERG_RANGE_LAYOUT);
        ei_buf_putc(b, '}');
    } else if (m->shape == EI_SHAPE_FILE) {
        put_record_type(w, "r2", EI_ICEBERG_FILE_LAYOUT);
    } else {
        put_partition_type(b, w->spec->types);
    }
}

static void put_record_type(struct writer *w, const char *name,
                            const struct ei_iceberg_member *layout) {
    const char *comma = "";
    ei_buf_printf(&w->schema, "{'type':'record','name':'%s','fields':[", name);
    for (const struct ei_iceberg_member *m = layout; m->name != NULL; m++) {
        char use = m->versions[w->version - 1];
        if (use == '-')
            continue;
        ei_buf_printf(&w->schema, "%s{'name':'%s','field-id':%d,'type':%s", comma, m->name, m->id,
                      use == 'o' ? "['null'," : "");
        put_member_type(w, m);
        ei_buf_puts(&w->schema, use == 'o' ? "],'default':null}" : "}");
        comma = ",";
    }
    ei_buf_puts(&w->schema, "]}");
}

/* ---- records ---- */

static void put_partition(struct writer *w, const struct ei_value *values) {
    struct ei_buf *b = &w->avro.block;
    for (size_t i = 0; i < w->spec->types.count; i++) {
        const struct ei_field *type = &w->spec->types.items[i];
        struct ei_value v = values[i];
        ei_avro_put_long(b, v.kind != EI_VALUE_NULL);
        if (v.kind == EI_VALUE_INTEGER && type->type != EI_FIELD_BOOLEAN) {
            ei_avro_put_long(b, v.integer);
        } else if (v.kind == EI_VALUE_DECIMAL) {
            ei_avro_put_decimal(b, v.decimal, fixed_bytes(type));
        } else if (v.kind == EI_VALUE_BYTES && fixed_bytes(type) == 0) {
            ei_avro_put_bytes(b, v.bytes, v.count);
        } else if (v.kind != EI_VALUE_NULL) {
            struct ei_avro_bytes bytes = ei_iceberg_value_encode(&w->memory, type, v);
            ei_buf_append(b, bytes.at, ei_avro_left(&bytes));
        }
    }
}

static void put_record(struct writer *w, const struct ei_iceberg_member *layout,
                       const void *record);

static void put_member(struct writer *w, enum ei_iceberg_shape shape, const void *at) {
    struct ei_buf *b = &w->avro.block;
    const struct ei_avro_bytes *bytes = at;
    const struct ei_iceberg_ranges *ranges = at;
    if (shape == EI_SHAPE_BOOLEAN) {
        ei_buf_putc(b, (char)(*(const int64_t *)at != 0));
    } else if (shape <= EI_SHAPE_LONG) {
        ei_avro_put_long(b, *(const int64_t *)at);
    } else if (shape == EI_SHAPE_TEXT) {
        ei_avro_put_string(b, *(const char *const *)at);
    } else if (shape == EI_SHAPE_BYTES) {
        ei_avro_put_bytes(b, bytes->at, ei_avro_left(bytes));
    } else if (shape <= EI_SHAPE_BOUNDS) {
        ei_buf_append(b, bytes->at, ei_avro_left(bytes));
    } else if (shape == EI_SHAPE_RANGES) {
        if (ranges->count > 0)
            ei_avro_put_long(b, (int64_t)ranges->count);
        for (size_t i = 0; i < ranges->count; i++)
            put_record(w, EI_ICEBERG_RANGE_LAYOUT, &ranges->items[i]);
        ei_avro_put_long(b, 0);
    } else if (shape == EI_SHAPE_FILE) {
        put_record(w, EI_ICEBERG_FILE_LAYOUT, at);
    } else {
        put_partition(w, *(const struct ei_value *const *)at);
    }
}

static void put_record(struct writer *w, const struct ei_iceberg_member *layout,
                       const void *record) {
    for (const struct ei_iceberg_member *m = layout; m->name != NULL; m++) {
        const void *at = (const char *)record + m->offset;
        char use = m->versions[w->version - 1];
        /* Every member that is no number begins with a pointer. */
        bool present = m->shape <= EI_SHAPE_LONG ? *(const int64_t *)at != EI_ICEBERG_NONE
                                                 : *(const void *const *)at != NULL;
        if (use == 'o')
            ei_avro_put_long(&w->avro.block, present);
        if (use == 'r' || (use == 'o' && present))
            put_member(w, m->shape, at);
    }
}

/* ---- files ---- */

static void note(struct writer *w, const char *key, const char *value) {
    EI_LIST_ADD(&w->memory, &w->header, ((struct ei_option){key, value}));
}

static void note_json(struct writer *w, const char *key, json_object *value) {
    struct ei_buf text = {0};
    ei_doc_write(value, &text);
    note(w, key, ei_arena_adopt(&w->memory, ei_buf_steal(&text)));
}

static int begin(struct writer *w, const char *name, const struct ei_iceberg_member *layout,
                 const char *seed, struct ei_error *e) {
    note(w, "format-version", ei_arena_printf(&w->memory, "%d", w->version));
    put_record_type(w, name, layout);
    for (size_t i = 0; i < w->schema.len; i++)
        if (w->schema.data[i] == '\'')
            w->schema.data[i] = '"';
    int rc = ei_avro_writer_init(&w->avro, w->schema.data, "deflate", w->header,
                                 ei_hash_bytes(seed, strlen(seed)), e);
    w->avro.level = 1;
    return rc;
}

static void finish(struct writer *w, struct ei_buf *file) {
    ei_avro_writer_flush(&w->avro);
    *file = w->avro.file;
    w->avro.file = (struct ei_buf){0};
    ei_avro_writer_release(&w->avro);
    ei_buf_release(&w->schema);
    ei_arena_release(&w->memory);
}

static int find_range(struct ei_arena *a, struct ei_iceberg_entries entries, size_t field,
                      struct ei_iceberg_range *out, struct ei_error *e) {
    const struct ei_field *type = &entries.items[0].spec->types.items[field];
    struct ei_value lower = EI_NULL_VALUE, upper = EI_NULL_VALUE;
    for (size_t i = 0; i < entries.count; i++) {
        struct ei_value v = entries.items[i].partition[field];
        if (v.kind == EI_VALUE_NULL) {
            out->has_null = true;
        } else if (v.kind != ei_field_value_kind(type) ||
                   (type->type == EI_FIELD_FIXED && v.count != type->length)) {
            return ei_fail(e, EI_UNSUPPORTED,
                           "the partition field %s has an unknown transform, or a value that does "
                           "not fit its type",
                           type->name);
        } else if (v.kind == EI_VALUE_REAL && isnan(v.real)) {
            out->has_nan = true;
        } else {
            lower = lower.kind == EI_VALUE_NULL || ei_value_compare(v, lower) < 0 ? v : lower;
            upper = ei_value_compare(v, upper) > 0 ? v : upper;
        }
    }
    out->lower = ei_iceberg_value_encode(a, type, lower);
    out->upper = ei_iceberg_value_encode(a, type, upper);
    return 0;
}

static int summarize(struct ei_arena *a, struct ei_iceberg_entries entries,
                     struct ei_iceberg_manifest *out, struct ei_error *e) {
    const struct ei_partition_spec *spec = &entries.items[0].spec->fields;
    *out = (struct ei_iceberg_manifest){
        .spec_id = spec->id,
        .content = entries.items[0].content != EI_ICEBERG_DATA,
        .min_sequence = INT64_MAX,
        .first_row_id = EI_ICEBERG_NONE,
        .ranges = {ei_arena_calloc(a, spec->count + 1, sizeof *out->ranges.items), spec->count}};
    for (const struct ei_iceberg_entry *f = entries.items; f < entries.items + entries.count; f++) {
        out->files[f->status]++;
        (void)__builtin_add_overflow(out->rows[f->status], f->rows, &out->rows[f->status]);
        if (f->status != EI_ICEBERG_DELETED && f->sequence != EI_ICEBERG_NONE)
            out->min_sequence = EI_MIN(out->min_sequence, f->sequence);
    }
    for (size_t i = 0; i < spec->count; i++)
        if (find_range(a, entries, i, &out->ranges.items[i], e) != 0)
            return -1;
    /* Readers disagree about the order of UUIDs, and take a range without bounds for all NULLs. */
    for (size_t i = 0; i < spec->count; i++)
        if (entries.items[0].spec->types.items[i].type == EI_FIELD_UUID)
            out->ranges = (struct ei_iceberg_ranges){0};
    return 0;
}

/* Readers bind the header's spec to its schema, which therefore needs the spec's columns. */
static const struct ei_iceberg_schema *schema_for(const struct ei_iceberg_metadata *m,
                                                  const struct ei_partition_spec *spec) {
    for (size_t i = m->schemas.count + 1; i-- > 0;) {
        const struct ei_iceberg_schema *s = i < m->schemas.count ? &m->schemas.items[i] : m->schema;
        size_t k = 0;
        while (k < spec->count && ei_schema_find(&s->root, spec->items[k].source_id) != NULL)
            k++;
        if (k == spec->count)
            return s;
    }
    return m->schema;
}

int ei_iceberg_manifest_encode(struct ei_arena *a, const struct ei_iceberg_metadata *m,
                               struct ei_iceberg_entries entries, struct ei_iceberg_manifest *out,
                               struct ei_buf *file, struct ei_error *e) {
    EI_ASSERT(entries.count > 0);
    struct writer w = {.version = m->version, .spec = entries.items[0].spec};
    const struct ei_iceberg_schema *schema = schema_for(m, &w.spec->fields);
    if (summarize(a, entries, out, e) != 0)
        return -1;
    note_json(&w, "schema", schema->json);
    note(&w, "schema-id", ei_arena_printf(&w.memory, "%" PRId64, schema->id));
    note_json(&w, "partition-spec", ei_doc_get(w.spec->json, "fields"));
    note(&w, "partition-spec-id", ei_arena_printf(&w.memory, "%d", w.spec->fields.id));
    note(&w, "content", out->content == EI_ICEBERG_DATA ? "data" : "deletes");
    int rc = begin(&w, "manifest_entry", EI_ICEBERG_ENTRY_LAYOUT, entries.items[0].path, e);
    for (size_t i = 0; rc == 0 && i < entries.count; i++) {
        put_record(&w, EI_ICEBERG_ENTRY_LAYOUT, &entries.items[i]);
        ei_avro_writer_end_record(&w.avro);
    }
    finish(&w, file);
    out->bytes = (int64_t)file->len;
    return rc;
}

int ei_iceberg_list_encode(const struct ei_iceberg_metadata *m, json_object *snapshot,
                           struct ei_iceberg_manifests manifests, struct ei_buf *file,
                           struct ei_error *e) {
    static const char *const KEYS[] = {"snapshot-id", "parent-snapshot-id", "sequence-number",
                                       "first-row-id"};
    struct writer w = {.version = m->version, .spec = m->spec};
    for (int i = 0; i <= m->version; i++)
        note_json(&w, KEYS[i], ei_doc_get(snapshot, KEYS[i]));
    int rc =
        begin(&w, "manifest_file", EI_ICEBERG_MANIFEST_LAYOUT, json_object_get_string(snapshot), e);
    for (size_t i = 0; rc == 0 && i < manifests.count; i++) {
        struct ei_iceberg_manifest item = manifests.items[i];
        const struct ei_iceberg_spec *spec = ei_iceberg_spec(m, item.spec_id);
        struct ei_iceberg_range none;
        if (spec != NULL && spec->fields.count == 0) /* an empty list, and not an unknown one */
            item.ranges = (struct ei_iceberg_ranges){&none, 0};
        put_record(&w, EI_ICEBERG_MANIFEST_LAYOUT, &item);
        ei_avro_writer_end_record(&w.avro);
    }
    finish(&w, file);
    return rc;
}
