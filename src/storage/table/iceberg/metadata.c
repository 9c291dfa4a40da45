/* Checks a table's metadata, and looks things up in it. */
#include "storage/table/iceberg/metadata.h"

#include "foundation/base/mem.h"

#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

/* Version 1 may leave out what later versions require. */
static void fill_in(json_object *json) {
    if (ei_doc_get(json, "schemas") == NULL && ei_doc_get(json, "schema.fields") != NULL) {
        ei_doc_default(json, "schema.schema-id", json_object_new_int(0));
        ei_doc_append(json, "schemas", ei_doc_copy(ei_doc_get(json, "schema")));
        ei_doc_set_int(json, "current-schema-id", ei_doc_int(json, "schema.schema-id", 0));
    }
    if (ei_doc_get(json, "partition-specs") == NULL && ei_doc_get(json, "partition-spec") != NULL) {
        json_object *spec = json_object_new_object();
        ei_doc_set_int(spec, "spec-id", 0);
        ei_doc_set(spec, "fields", ei_doc_copy(ei_doc_get(json, "partition-spec")));
        ei_doc_append(json, "partition-specs", spec);
        ei_doc_set_int(json, "default-spec-id", 0);
    }
    if (ei_doc_count(json, "sort-orders") == 0) {
        ei_doc_append(json, "sort-orders", json_tokener_parse("{\"order-id\":0,\"fields\":[]}"));
        ei_doc_set_int(json, "default-sort-order-id", 0);
    }
    int64_t current = ei_doc_int(json, "current-snapshot-id", EI_ICEBERG_NONE);
    if (current != EI_ICEBERG_NONE && ei_doc_get(json, "refs.main") == NULL) {
        ei_doc_set_int(json, "refs.main.snapshot-id", current);
        ei_doc_set_text(json, "refs.main.type", "branch");
    }
}

static int read_schemas(struct ei_iceberg_metadata *m, struct ei_error *e) {
    EI_DOC_EACH(json, m->json, "schemas") {
        struct ei_iceberg_schema schema = {.id = ei_doc_int(json, "schema-id", 0), .json = json};
        if (ei_iceberg_schema_parse(&m->memory, json, &schema.root, e) != 0)
            return -1;
        EI_LIST_ADD(&m->memory, &m->schemas, schema);
    }
    m->schema = ei_iceberg_schema(m, ei_doc_int(m->json, "current-schema-id", EI_ICEBERG_NONE));
    return m->schema != NULL ? 0 : ei_fail(e, EI_INVALID, "the current schema is missing");
}

static void read_partition_field(struct ei_iceberg_metadata *m, json_object *json,
                                 struct ei_iceberg_spec *spec) {
    ei_doc_default(json, "field-id",
                   json_object_new_int(EI_ICEBERG_FIRST_PARTITION_ID + (int)spec->fields.count));
    struct ei_partition_field p = ei_iceberg_transform_parse(json);
    const struct ei_field *source = ei_iceberg_field(m, p.source_id);
    struct ei_field type = {.name = p.name, .id = p.id};
    if (source != NULL && ei_field_value_kind(source) != EI_VALUE_ITEMS &&
        p.transform != EI_TRANSFORM_UNKNOWN && ei_transform_accepts(&p, source))
        type = ei_transform_result(&p, source);
    else if (p.transform != EI_TRANSFORM_VOID)
        p.transform = EI_TRANSFORM_UNKNOWN;
    type.required = false;
    if (p.id > ei_doc_int(m->json, "last-partition-id", 0))
        ei_doc_set_int(m->json, "last-partition-id", p.id);
    EI_LIST_ADD(&m->memory, &spec->fields, p);
    EI_LIST_ADD(&m->memory, &spec->types, type);
}

static int read_specs(struct ei_iceberg_metadata *m, struct ei_error *e) {
    ei_doc_default(m->json, "last-partition-id",
                   json_object_new_int(EI_ICEBERG_FIRST_PARTITION_ID - 1));
    EI_DOC_EACH(json, m->json, "partition-specs") {
        struct ei_iceberg_spec spec = {.fields.id = (int32_t)ei_doc_int(json, "spec-id", 0),
                                       .json = json};
        EI_DOC_EACH(field, json, "fields") {
            if (ei_doc_is(field, "name", ""))
                return ei_fail(e, EI_INVALID, "a partition field has no name");
            read_partition_field(m, field, &spec);
        }
        EI_LIST_ADD(&m->memory, &m->specs, spec);
    }
    m->spec = ei_iceberg_spec(m, ei_doc_int(m->json, "default-spec-id", EI_ICEBERG_NONE));
    return m->spec != NULL ? 0 : ei_fail(e, EI_INVALID, "the default partition spec is missing");
}

/* Each walk marks its way, and ends at the first mark. */
static bool has_cycle(struct ei_iceberg_metadata *m) {
    size_t *marks = ei_arena_calloc(&m->memory, m->snapshots.count + 1, sizeof *marks);
    for (size_t i = 0; i < m->snapshots.count; i++) {
        EI_ICEBERG_ANCESTORS(s, m, &m->snapshots.items[i]) {
            size_t *mark = &marks[s - m->snapshots.items];
            if (*mark == i + 1)
                return true;
            if (*mark != 0)
                break;
            *mark = i + 1;
        }
    }
    return false;
}

static int read_snapshots(struct ei_iceberg_metadata *m, struct ei_error *e) {
    m->snapshots.items = ei_arena_calloc(&m->memory, ei_doc_count(m->json, "snapshots") + 1,
                                         sizeof *m->snapshots.items);
    EI_DOC_EACH(json, m->json, "snapshots") {
        struct ei_iceberg_snapshot *s = &m->snapshots.items[m->snapshots.count++];
        *s = (struct ei_iceberg_snapshot){
            .id = ei_doc_int(json, "snapshot-id", EI_ICEBERG_NONE),
            .parent = ei_doc_int(json, "parent-snapshot-id", EI_ICEBERG_NONE),
            .sequence = ei_doc_int(json, "sequence-number", 0),
            .time_ms = ei_doc_int(json, "timestamp-ms", EI_ICEBERG_NONE),
            .schema_id = ei_doc_int(json, "schema-id", EI_ICEBERG_NONE),
            .manifest_list = ei_doc_text(json, "manifest-list"),
            .operation = ei_doc_text(json, "summary.operation"),
            .json = json,
            .summary = ei_doc_get(json, "summary")};
        if (s->id == EI_ICEBERG_NONE || s->time_ms < 0 ||
            (s->manifest_list[0] == '\0' && ei_doc_get(json, "manifests") == NULL))
            return ei_fail(e, EI_INVALID, "a snapshot lacks its id, time or manifest list");
        if (ei_map_put_u64(&m->snapshot_ids, (uint64_t)s->id, s) != NULL)
            return ei_fail(e, EI_INVALID, "there are two snapshots with the id %" PRId64, s->id);
    }
    EI_DOC_MEMBERS(ref, m->json, "refs") {
        if (ei_iceberg_head(m, ref.key) == NULL)
            return ei_fail(e, EI_INVALID, "the snapshot of the reference %.100s is missing",
                           ref.key);
    }
    return has_cycle(m) ? ei_fail(e, EI_INVALID, "a snapshot is its own ancestor") : 0;
}

int ei_iceberg_metadata_init(struct ei_iceberg_metadata *m, json_object *json, struct ei_error *e) {
    int64_t version = ei_doc_int(json, "format-version", 0);
    *m = (struct ei_iceberg_metadata){.json = json,
                                      .version = (int)version,
                                      .uuid = ei_doc_text(json, "table-uuid"),
                                      .location = ei_doc_text(json, "location")};
    if (version > EI_ICEBERG_VERSION_MAX)
        return ei_fail(e, EI_UNSUPPORTED,
                       "Iceberg's format version %" PRId64 " is not supported, only 1 to %d",
                       version, EI_ICEBERG_VERSION_MAX);
    if (version < 1 || m->location[0] == '\0')
        return ei_fail(e, EI_INVALID, "it is not JSON with a format version and a location");
    size_t len = strlen(m->location);
    m->location = ei_arena_strndup(&m->memory, m->location, len - (m->location[len - 1] == '/'));
    fill_in(json);
    m->properties = ei_iceberg_pairs(&m->memory, ei_doc_get(json, "properties"));
    m->sort_order = ei_iceberg_element(json, "sort-orders", "order-id",
                                       ei_doc_int(json, "default-sort-order-id", 0));
    if (ei_iceberg_property(m, "encryption.key-id", NULL) != NULL)
        return ei_fail(e, EI_UNSUPPORTED, "encrypted tables (encryption.key-id) are not supported");
    return read_schemas(m, e) != 0 || read_specs(m, e) != 0 ? -1 : read_snapshots(m, e);
}

void ei_iceberg_metadata_release(struct ei_iceberg_metadata *m) {
    json_object_put(m->json);
    ei_map_release(&m->snapshot_ids);
    ei_arena_release(&m->memory);
    *m = (struct ei_iceberg_metadata){0};
}

/* ---- schemas and specs ---- */

const struct ei_iceberg_schema *ei_iceberg_schema(const struct ei_iceberg_metadata *m, int64_t id) {
    for (size_t i = 0; i < m->schemas.count; i++)
        if (m->schemas.items[i].id == id)
            return &m->schemas.items[i];
    return NULL;
}

const struct ei_iceberg_spec *ei_iceberg_spec(const struct ei_iceberg_metadata *m, int64_t id) {
    for (size_t i = 0; i < m->specs.count; i++)
        if (m->specs.items[i].fields.id == id)
            return &m->specs.items[i];
    return NULL;
}

const struct ei_field *ei_iceberg_field(const struct ei_iceberg_metadata *m, int32_t id) {
    const struct ei_field *f = ei_schema_find(&m->schema->root, id);
    for (size_t i = m->schemas.count; f == NULL && i > 0; i--)
        f = ei_schema_find(&m->schemas.items[i - 1].root, id);
    return f;
}

bool ei_iceberg_is_partitioned(const struct ei_iceberg_spec *spec) {
    for (size_t i = 0; i < spec->fields.count; i++)
        if (spec->fields.items[i].transform != EI_TRANSFORM_VOID)
            return true;
    return false;
}

/* ---- snapshots ---- */

const struct ei_iceberg_snapshot *ei_iceberg_snapshot(const struct ei_iceberg_metadata *m,
                                                      int64_t id) {
    return ei_map_get_u64(&m->snapshot_ids, (uint64_t)id);
}

json_object *ei_iceberg_ref(const struct ei_iceberg_metadata *m, const char *name) {
    return ei_doc_member(ei_doc_get(m->json, "refs"), name);
}

const struct ei_iceberg_snapshot *ei_iceberg_head(const struct ei_iceberg_metadata *m,
                                                  const char *ref) {
    return ei_iceberg_snapshot(m,
                               ei_doc_int(ei_iceberg_ref(m, ref), "snapshot-id", EI_ICEBERG_NONE));
}

const struct ei_iceberg_snapshot *ei_iceberg_snapshot_at(const struct ei_iceberg_metadata *m,
                                                         int64_t time_ms) {
    int64_t id = EI_ICEBERG_NONE;
    EI_DOC_EACH(entry, m->json, "snapshot-log") {
        if (ei_doc_int(entry, "timestamp-ms", INT64_MAX) <= time_ms)
            id = ei_doc_int(entry, "snapshot-id", EI_ICEBERG_NONE);
    }
    return ei_iceberg_snapshot(m, id);
}

bool ei_iceberg_descends(const struct ei_iceberg_metadata *m, const struct ei_iceberg_snapshot *s,
                         int64_t ancestor) {
    EI_ICEBERG_ANCESTORS(at, m, s) {
        if (at->id == ancestor)
            return true;
    }
    return false;
}

int64_t ei_iceberg_summary_number(const struct ei_iceberg_snapshot *s, const char *key) {
    int64_t n;
    return s != NULL && ei_iceberg_parse_number(ei_doc_text(ei_doc_member(s->summary, key), ""), &n)
               ? n
               : EI_ICEBERG_NONE;
}

/* ---- properties ---- */

bool ei_iceberg_parse_number(const char *text, int64_t *out) {
    char *end = NULL;
    *out = strtoll(text, &end, 10);
    return end != text && *end == '\0';
}

const char *ei_iceberg_property(const struct ei_iceberg_metadata *m, const char *key,
                                const char *otherwise) {
    const char *value = ei_property(m->properties, key);
    return value != NULL ? value : otherwise;
}

int64_t ei_iceberg_number(const struct ei_iceberg_metadata *m, const char *key, int64_t otherwise) {
    int64_t n;
    return ei_iceberg_parse_number(ei_iceberg_property(m, key, ""), &n) ? n : otherwise;
}

bool ei_iceberg_flag(const struct ei_iceberg_metadata *m, const char *key, bool otherwise) {
    return strcasecmp(ei_iceberg_property(m, key, otherwise ? "true" : ""), "true") == 0;
}

struct ei_options ei_iceberg_pairs(struct ei_arena *a, json_object *object) {
    struct ei_options pairs = {0};
    EI_DOC_MEMBERS(member, object, "") {
        if (member.val != NULL)
            EI_LIST_ADD(a, &pairs,
                        ((struct ei_option){member.key, json_object_get_string(member.val)}));
    }
    return pairs;
}

json_object *ei_iceberg_element(json_object *doc, const char *list, const char *key, int64_t id) {
    EI_DOC_EACH(item, doc, list) {
        if (ei_doc_get(item, key) != NULL && ei_doc_int(item, key, EI_ICEBERG_NONE) == id)
            return item;
    }
    return NULL;
}
