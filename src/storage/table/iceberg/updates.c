/* Builds the requirements and updates of a commit, and applies them to a table's metadata. */
#include "storage/table/iceberg/metadata.h"

#include "foundation/base/mem.h"

#include <inttypes.h>
#include <strings.h>

#define PREVIOUS_VERSIONS 100

/* Schemas, specs and sort orders are all lists of numbered items, of which one is current. */
static const struct part {
    const char *list, *id, *current;       /* in the metadata */
    const char *add, *item, *set, *set_id; /* in updates */
    const char *last_field;
} PARTS[] = {
    {"schemas", "schema-id", "current-schema-id", "add-schema", "schema", "set-current-schema",
     "schema-id", "last-column-id"},
    {"partition-specs", "spec-id", "default-spec-id", "add-spec", "spec", "set-default-spec",
     "spec-id", "last-partition-id"},
    {"sort-orders", "order-id", "default-sort-order-id", "add-sort-order", "sort-order",
     "set-default-sort-order", "sort-order-id", NULL},
};

/* The requirement "assert-NAME" has the member NAME. */
static const struct {
    const char *type, *member;
} ASSERTED[] = {
    {"assert-last-assigned-field-id", "last-column-id"},
    {"assert-current-schema-id", "current-schema-id"},
    {"assert-last-assigned-partition-id", "last-partition-id"},
    {"assert-default-spec-id", "default-spec-id"},
    {"assert-default-sort-order-id", "default-sort-order-id"},
};
#define ASSERTED_NAME(i) (ASSERTED[i].type + strlen("assert-"))

static const char *const RETENTION[] = {"max-ref-age-ms", "max-snapshot-age-ms",
                                        "min-snapshots-to-keep"};

/* The id of an equal item, or else the next free one. Only the empty sort order has the id 0. */
static int64_t id_for(json_object *metadata, const struct part *part, json_object *item) {
    const char *keys = "identifier-field-ids";
    int64_t next = part == &PARTS[EI_ICEBERG_SORT_ORDER];
    if (next == 1 && ei_doc_count(item, "fields") == 0)
        return 0;
    EI_DOC_EACH(old, metadata, part->list) {
        int64_t id = (int32_t)ei_doc_int(old, part->id, 0);
        if (ei_doc_same(old, item, "fields") &&
            (ei_doc_same(old, item, keys) ||
             ei_doc_count(old, keys) + ei_doc_count(item, keys) == 0))
            return id;
        next = EI_MAX(next, id + 1);
    }
    return next;
}

/* ---- building ---- */

static json_object *add_to(json_object *request, const char *list, const char *key,
                           const char *name) {
    json_object *item = json_object_new_object();
    ei_doc_set_text(item, key, name);
    ei_doc_append(request, list, item);
    return item;
}

json_object *ei_iceberg_request(const struct ei_iceberg_metadata *base) {
    json_object *request = json_tokener_parse("{\"requirements\":[],\"updates\":[]}");
    if (base->json == NULL)
        (void)add_to(request, "requirements", "type", "assert-create");
    else if (base->uuid[0] != '\0')
        ei_doc_set_text(add_to(request, "requirements", "type", "assert-table-uuid"), "uuid",
                        base->uuid);
    return request;
}

json_object *ei_iceberg_update(json_object *request, const char *action) {
    return add_to(request, "updates", "action", action);
}

void ei_iceberg_require(json_object *request, const struct ei_iceberg_metadata *base,
                        const char *member) {
    for (size_t i = 0; base->json != NULL && i < EI_ARRAY_LEN(ASSERTED); i++)
        if (strcmp(ASSERTED[i].member, member) == 0 &&
            ei_doc_find(request, "requirements", "type", ASSERTED[i].type) == NULL)
            ei_doc_set_int(add_to(request, "requirements", "type", ASSERTED[i].type),
                           ASSERTED_NAME(i), ei_doc_int(base->json, member, 0));
}

void ei_iceberg_require_ref(json_object *request, const struct ei_iceberg_metadata *base,
                            const char *name) {
    if (ei_doc_find(request, "requirements", "type", "assert-create") != NULL ||
        ei_doc_find(request, "requirements", "ref", name) != NULL)
        return;
    json_object *item = add_to(request, "requirements", "type", "assert-ref-snapshot-id");
    ei_doc_set_text(item, "ref", name);
    (void)json_object_object_add(
        item, "snapshot-id", ei_doc_copy(ei_doc_get(ei_iceberg_ref(base, name), "snapshot-id")));
}

json_object *ei_iceberg_move_ref(json_object *request, const struct ei_iceberg_metadata *base,
                                 const char *name, int64_t snapshot) {
    json_object *old = ei_iceberg_ref(base, name);
    json_object *update = ei_iceberg_update(request, "set-snapshot-ref");
    ei_iceberg_require_ref(request, base, name);
    ei_doc_set_text(update, "ref-name", name);
    ei_doc_set_int(update, "snapshot-id", snapshot);
    ei_doc_set_text(update, "type", old != NULL ? ei_doc_text(old, "type") : "branch");
    for (size_t i = 0; i < EI_ARRAY_LEN(RETENTION); i++)
        ei_doc_carry(update, old, RETENTION[i]);
    return update;
}

void ei_iceberg_set_part(json_object *request, const struct ei_iceberg_metadata *base,
                         enum ei_iceberg_part part, json_object *json) {
    const struct part *p = &PARTS[part];
    int64_t id = id_for(base->json, p, json);
    bool known = ei_iceberg_element(base->json, p->list, p->id, id) != NULL;
    ei_doc_set_int(json, p->id, id);
    if (known)
        json_object_put(json);
    else
        ei_doc_set(ei_iceberg_update(request, p->add), p->item, json);
    if (id == ei_doc_int(base->json, p->current, EI_ICEBERG_NONE))
        return;
    ei_doc_set_int(ei_iceberg_update(request, p->set), p->set_id, known ? id : EI_ICEBERG_NONE);
    ei_iceberg_require(request, base, p->current);
    if (p->last_field != NULL)
        ei_iceberg_require(request, base, p->last_field);
}

/* ---- requirements ---- */

static int check_ref(const struct ei_iceberg_metadata *base, json_object *requirement,
                     struct ei_error *e) {
    const char *name = ei_doc_text(requirement, "ref");
    int64_t expected = ei_doc_int(requirement, "snapshot-id", EI_ICEBERG_NONE);
    int64_t found = ei_iceberg_id(ei_iceberg_head(base, name));
    return expected == found ? 0
                             : ei_fail(e, EI_STALE,
                                       "Requirement failed: branch %.100s has changed: expected id "
                                       "%" PRId64 " != %" PRId64,
                                       name, expected, found);
}

static int check(const struct ei_iceberg_metadata *base, json_object *requirement,
                 struct ei_error *e) {
    const char *type = ei_doc_text(requirement, "type");
    if (strcmp(type, "assert-create") == 0)
        return base->json == NULL
                   ? 0
                   : ei_fail(e, EI_STALE, "Requirement failed: table already exists");
    if (strcmp(type, "assert-ref-snapshot-id") == 0)
        return check_ref(base, requirement, e);
    if (strcmp(type, "assert-table-uuid") == 0)
        return base->json != NULL && strcasecmp(base->uuid, ei_doc_text(requirement, "uuid")) == 0
                   ? 0
                   : ei_fail(e, EI_STALE, "Requirement failed: the table has another UUID");
    for (size_t i = 0; i < EI_ARRAY_LEN(ASSERTED); i++)
        if (strcmp(type, ASSERTED[i].type) == 0)
            return json_object_equal(ei_doc_get(requirement, ASSERTED_NAME(i)),
                                     ei_doc_get(base->json, ASSERTED[i].member))
                       ? 0
                       : ei_fail(e, EI_STALE, "Requirement failed: %s has changed",
                                 ASSERTED_NAME(i));
    return ei_fail(e, EI_UNSUPPORTED, "the requirement \"%.60s\" is not supported", type);
}

/* ---- updates ---- */

struct change {
    const struct ei_iceberg_metadata *base;
    json_object *json; /* its lists and maps are its own; their items are shared with `base` */
    int64_t last_added[EI_ARRAY_LEN(PARTS)], now_ms;
    bool logged; /* the last entry of the snapshot log is of this commit */
    struct ei_error *e;
};

static json_object *copy_levels(json_object *json, int levels) {
    bool array = json_object_is_type(json, json_type_array);
    if (levels == 0 || (!array && !json_object_is_type(json, json_type_object)))
        return json_object_get(json);
    json_object *copy = array ? json_object_new_array() : json_object_new_object();
    EI_DOC_EACH(item, json, "") {
        (void)json_object_array_add(copy, copy_levels(item, levels - 1));
    }
    EI_DOC_MEMBERS(member, json, "") {
        (void)json_object_object_add(copy, member.key, copy_levels(member.val, levels - 1));
    }
    return copy;
}

static int malformed(const struct change *c, json_object *update, const char *member) {
    return ei_fail(c->e, EI_INVALID, "the update %s has no valid \"%s\"",
                   ei_doc_text(update, "action"), member);
}

static int add_part(struct change *c, const struct part *part, json_object *update) {
    json_object *item = ei_doc_get(update, part->item);
    if (!json_object_is_type(ei_doc_get(item, "fields"), json_type_array))
        return malformed(c, update, part->item);
    int64_t id = c->last_added[part - PARTS] = id_for(c->json, part, item);
    if (ei_iceberg_element(c->json, part->list, part->id, id) == NULL) {
        item = ei_doc_copy(item);
        ei_doc_set_int(item, part->id, id);
        ei_doc_append(c->json, part->list, item);
    }
    return 0;
}

static int choose_part(struct change *c, const struct part *part, json_object *update) {
    int64_t id = ei_doc_int(update, part->set_id, INT64_MIN);
    id = id == EI_ICEBERG_NONE ? c->last_added[part - PARTS] : id;
    if (ei_iceberg_element(c->json, part->list, part->id, id) == NULL)
        return malformed(c, update, part->set_id);
    ei_doc_set_int(c->json, part->current, id);
    return 0;
}

/* `ids` is an array of numbers, or one. */
static struct ei_map id_set(json_object *ids) {
    struct ei_map set = {0};
    if (json_object_is_type(ids, json_type_int))
        (void)ei_map_put_u64(&set, (uint64_t)json_object_get_int64(ids), ids);
    EI_DOC_EACH(id, ids, "") {
        (void)ei_map_put_u64(&set, (uint64_t)ei_doc_int(id, "", EI_ICEBERG_NONE), id);
    }
    return set;
}

static bool is_among(const struct ei_map *ids, json_object *item, const char *key) {
    return ei_map_get_u64(ids, (uint64_t)ei_doc_int(item, key, INT64_MIN)) != NULL;
}

static int remove_items(struct change *c, const char *list, const char *key, json_object *ids) {
    struct ei_map set = id_set(ids);
    json_object *kept = json_object_new_array();
    EI_DOC_EACH(item, c->json, list) {
        if (!is_among(&set, item, key))
            (void)json_object_array_add(kept, json_object_get(item));
    }
    ei_doc_set(c->json, list, kept);
    ei_map_release(&set);
    return 0;
}

static int remove_schemas(struct change *c, json_object *update) {
    return remove_items(c, "schemas", "schema-id", ei_doc_get(update, "schema-ids"));
}

static int remove_specs(struct change *c, json_object *update) {
    return remove_items(c, "partition-specs", "spec-id", ei_doc_get(update, "spec-ids"));
}

static int assign_uuid(struct change *c, json_object *update) {
    const char *uuid = ei_doc_text(update, "uuid");
    if (uuid[0] == '\0' ||
        (!ei_doc_is(c->json, "table-uuid", "") && !ei_doc_is(c->json, "table-uuid", uuid)))
        return malformed(c, update, "uuid");
    ei_doc_set_text(c->json, "table-uuid", uuid);
    return 0;
}

static int upgrade(struct change *c, json_object *update) {
    int64_t version = ei_doc_int(update, "format-version", 0);
    if (version < 1)
        return malformed(c, update, "format-version");
    if (version < c->base->version)
        return ei_fail(c->e, EI_INVALID, "Cannot downgrade v%d table to v%" PRId64,
                       c->base->version, version);
    ei_doc_set_int(c->json, "format-version", version);
    return 0;
}

static int set_location(struct change *c, json_object *update) {
    ei_doc_carry(c->json, update, "location");
    return 0;
}

static int set_properties(struct change *c, json_object *update) {
    EI_DOC_MEMBERS(member, update, "updates") {
        if (!json_object_is_type(member.val, json_type_string))
            return malformed(c, update, "updates");
        (void)json_object_object_add(ei_doc_object(c->json, "properties"), member.key,
                                     ei_doc_copy(member.val));
    }
    return 0;
}

static int remove_properties(struct change *c, json_object *update) {
    EI_DOC_EACH(key, update, "removals") {
        json_object_object_del(ei_doc_object(c->json, "properties"), ei_doc_text(key, ""));
    }
    return 0;
}

static int add_snapshot(struct change *c, json_object *update) {
    json_object *snapshot = ei_doc_get(update, "snapshot");
    int64_t version = ei_doc_int(c->json, "format-version", 0), next_row = 0;
    int64_t sequence = ei_doc_int(snapshot, "sequence-number", 0);
    int64_t first_row = ei_doc_int(snapshot, "first-row-id", EI_ICEBERG_NONE);
    int64_t rows = ei_doc_int(snapshot, "added-rows", EI_ICEBERG_NONE);
    if (ei_doc_get(snapshot, "snapshot-id") == NULL ||
        (version >= 3 &&
         (first_row < 0 || rows < 0 || __builtin_add_overflow(first_row, rows, &next_row))))
        return malformed(c, update, "snapshot");
    /* Another branch may have taken these numbers. */
    if ((version >= 2 && sequence <= ei_doc_int(c->json, "last-sequence-number", 0)) ||
        (version >= 3 && first_row < ei_doc_int(c->json, "next-row-id", 0)))
        return ei_fail(c->e, EI_STALE, "the snapshot's sequence number or row ids are taken");
    if (version >= 2)
        ei_doc_set_int(c->json, "last-sequence-number", sequence);
    if (version >= 3)
        ei_doc_set_int(c->json, "next-row-id", next_row);
    c->now_ms = ei_doc_int(snapshot, "timestamp-ms", c->now_ms);
    ei_doc_append(c->json, "snapshots", ei_doc_copy(snapshot));
    return 0;
}

static void drop_entries(json_object *json, const char *list, size_t first, size_t count) {
    if (count > 0 && ei_doc_at(json, list, first) != NULL)
        (void)json_object_array_del_idx(ei_doc_get(json, list), first, count);
}

/* A snapshot that a later one of the same commit follows was never current. */
static void make_current(struct change *c, int64_t id) {
    json_object *entry = json_object_new_object();
    if (c->logged)
        drop_entries(c->json, "snapshot-log", ei_doc_count(c->json, "snapshot-log") - 1, 1);
    c->logged = true;
    ei_doc_set_int(entry, "timestamp-ms", c->now_ms);
    ei_doc_set_int(entry, "snapshot-id", id);
    ei_doc_append(c->json, "snapshot-log", entry);
    ei_doc_set_int(c->json, "current-snapshot-id", id);
}

static int set_ref(struct change *c, json_object *update) {
    const char *name = ei_doc_text(update, "ref-name");
    int64_t id = ei_doc_int(update, "snapshot-id", EI_ICEBERG_NONE);
    bool is_main = strcmp(name, EI_ICEBERG_MAIN) == 0;
    if (name[0] == '\0')
        return malformed(c, update, "ref-name");
    if (!ei_doc_is(update, "type", "branch") && (is_main || !ei_doc_is(update, "type", "tag")))
        return malformed(c, update, "type");
    json_object *ref = json_object_new_object();
    ei_doc_set_int(ref, "snapshot-id", id);
    ei_doc_carry(ref, update, "type");
    (void)json_object_object_add(ei_doc_object(c->json, "refs"), name, ref);
    for (size_t i = 0; i < EI_ARRAY_LEN(RETENTION); i++) {
        if (ei_doc_get(update, RETENTION[i]) != NULL && ei_doc_int(update, RETENTION[i], 0) <= 0)
            return malformed(c, update, RETENTION[i]);
        ei_doc_carry(ref, update, RETENTION[i]);
    }
    if (is_main && id != ei_doc_int(c->json, "current-snapshot-id", EI_ICEBERG_NONE))
        make_current(c, id);
    return 0;
}

static void drop_ref(struct change *c, const char *name) {
    if (strcmp(name, EI_ICEBERG_MAIN) == 0)
        ei_doc_set(c->json, "current-snapshot-id", NULL);
    json_object_object_del(ei_doc_object(c->json, "refs"), name);
}

static int remove_ref(struct change *c, json_object *update) {
    drop_ref(c, ei_doc_text(update, "ref-name"));
    return 0;
}

/* The log loses all that lies before a gap, since it would name the wrong snapshot for that time.
 */
static int remove_snapshots(struct change *c, json_object *update) {
    json_object *ids = ei_doc_get(update, "snapshot-ids");
    json_object *refs = copy_levels(ei_doc_get(c->json, "refs"), 1);
    struct ei_map set = id_set(ids);
    size_t gap = 0;
    EI_DOC_EACH(entry, c->json, "snapshot-log") {
        if (is_among(&set, entry, "snapshot-id"))
            gap = entry_index + 1;
    }
    drop_entries(c->json, "snapshot-log", 0, gap);
    EI_DOC_MEMBERS(ref, refs, "") {
        if (is_among(&set, ref.val, "snapshot-id"))
            drop_ref(c, ref.key);
    }
    json_object_put(refs);
    ei_map_release(&set);
    (void)remove_items(c, "statistics", "snapshot-id", ids);
    (void)remove_items(c, "partition-statistics", "snapshot-id", ids);
    return remove_items(c, "snapshots", "snapshot-id", ids);
}

/* The list has the name of the action, without its verb. */
static int change_statistics(struct change *c, json_object *update) {
    const char *list = strchr(ei_doc_text(update, "action"), '-') + 1;
    json_object *file = ei_doc_get(update, list);
    (void)remove_items(c, list, "snapshot-id",
                       ei_doc_get(file != NULL ? file : update, "snapshot-id"));
    if (file != NULL)
        ei_doc_append(c->json, list, ei_doc_copy(file));
    return 0;
}

static const struct {
    const char *action;
    int (*apply)(struct change *c, json_object *update);
} UPDATES[] = {
    {"assign-uuid", assign_uuid},
    {"upgrade-format-version", upgrade},
    {"set-location", set_location},
    {"set-properties", set_properties},
    {"remove-properties", remove_properties},
    {"add-snapshot", add_snapshot},
    {"set-snapshot-ref", set_ref},
    {"remove-snapshot-ref", remove_ref},
    {"remove-snapshots", remove_snapshots},
    {"remove-schemas", remove_schemas},
    {"remove-partition-specs", remove_specs},
    {"set-statistics", change_statistics},
    {"remove-statistics", change_statistics},
    {"set-partition-statistics", change_statistics},
    {"remove-partition-statistics", change_statistics},
};

static int apply_one(struct change *c, json_object *update) {
    const char *action = ei_doc_text(update, "action");
    for (const struct part *part = PARTS; part < PARTS + EI_ARRAY_LEN(PARTS); part++) {
        if (strcmp(action, part->add) == 0)
            return add_part(c, part, update);
        if (strcmp(action, part->set) == 0)
            return choose_part(c, part, update);
    }
    for (size_t i = 0; i < EI_ARRAY_LEN(UPDATES); i++)
        if (strcmp(action, UPDATES[i].action) == 0)
            return UPDATES[i].apply(c, update);
    return ei_fail(c->e, EI_UNSUPPORTED, "the update \"%.60s\" is not supported", action);
}

/* ---- the result ---- */

static int check_sources(const struct ei_iceberg_metadata *m, json_object *part, const char *what,
                         struct ei_error *e) {
    EI_DOC_EACH(field, part, "fields") {
        struct ei_partition_field p = ei_iceberg_transform_parse(field);
        const struct ei_field *source = ei_schema_find(&m->schema->root, p.source_id);
        const struct ei_field *old = ei_iceberg_field(m, p.source_id);
        if (p.transform >= EI_TRANSFORM_VOID)
            continue;
        if (source == NULL)
            return ei_fail(e, EI_INVALID, "the %s needs the column %s: change the %s first", what,
                           old != NULL ? old->name : p.name, what);
        if (!ei_transform_accepts(&p, source))
            return ei_fail(e, EI_INVALID, "the transform %s does not take the type of column %s",
                           ei_transform_name(p.transform), source->name);
    }
    return 0;
}

static int check_identifiers(const struct ei_iceberg_metadata *m, struct ei_error *e) {
    EI_DOC_EACH(json, m->schema->json, "identifier-field-ids") {
        const struct ei_field *path[EI_FIELD_DEPTH_MAX];
        int32_t id = (int32_t)ei_doc_int(json, "", EI_ICEBERG_NONE);
        size_t depth = ei_schema_path(&m->schema->root, id, path);
        const struct ei_field *f = ei_iceberg_field(m, id);
        bool valid = depth > 0 && f != NULL && ei_field_value_kind(f) != EI_VALUE_REAL &&
                     ei_field_value_kind(f) != EI_VALUE_ITEMS;
        for (size_t i = 0; i < depth; i++)
            valid &= path[i]->required && (i + 1 == depth || path[i]->type == EI_FIELD_STRUCT);
        if (!valid)
            return ei_fail(e, EI_INVALID,
                           "the identifier field %s must be a NOT NULL column of a primitive type "
                           "other than float and double",
                           f != NULL ? f->name : json_object_get_string(json));
    }
    return 0;
}

static void log_previous(struct ei_iceberg_metadata *m, const struct ei_iceberg_metadata *base,
                         const char *base_file) {
    json_object *entry = add_to(m->json, "metadata-log", "metadata-file", base_file);
    int64_t keep = ei_iceberg_number(m, "write.metadata.previous-versions-max", PREVIOUS_VERSIONS);
    int64_t excess = (int64_t)ei_doc_count(m->json, "metadata-log") - EI_MAX(keep, 1);
    ei_doc_set_int(entry, "timestamp-ms", ei_doc_int(base->json, "last-updated-ms", 0));
    drop_entries(m->json, "metadata-log", 0, (size_t)EI_MAX(excess, 0));
}

/* Sets the members that follow from others. */
static void derive(struct ei_iceberg_metadata *m) {
    int64_t last_column = ei_doc_int(m->json, "last-column-id", 0);
    for (size_t i = 0; i < m->schemas.count; i++)
        last_column = EI_MAX(last_column, ei_schema_max_id(&m->schemas.items[i].root));
    ei_doc_set_int(m->json, "last-column-id", last_column);
    ei_doc_set(m->json, "schema", m->version == 1 ? ei_doc_copy(m->schema->json) : NULL);
    ei_doc_set(m->json, "partition-spec",
               m->version == 1 ? ei_doc_copy(ei_doc_get(m->spec->json, "fields")) : NULL);
    if (m->version >= 2)
        ei_doc_default(m->json, "last-sequence-number", json_object_new_int(0));
    if (m->version >= 3)
        ei_doc_default(m->json, "next-row-id", json_object_new_int(0));
    if (ei_iceberg_head(m, EI_ICEBERG_MAIN) == NULL)
        ei_doc_set(m->json, "current-snapshot-id", m->version < 3 ? json_object_new_int(-1) : NULL);
}

int ei_iceberg_apply(const struct ei_iceberg_metadata *base, const char *base_file,
                     json_object *request, int64_t now_ms, struct ei_iceberg_metadata *out,
                     struct ei_error *e) {
    struct change c = {.base = base,
                       .last_added = {EI_ICEBERG_NONE, EI_ICEBERG_NONE, EI_ICEBERG_NONE},
                       .now_ms = EI_MAX(now_ms, ei_doc_int(base->json, "last-updated-ms", 0)),
                       .e = e};
    c.json = base->json != NULL
                 ? copy_levels(base->json, 2)
                 : json_tokener_parse("{\"format-version\":2,\"properties\":{},\"refs\":{},"
                                      "\"snapshots\":[],\"snapshot-log\":[],\"metadata-log\":[]}");
    *out = (struct ei_iceberg_metadata){.json = c.json};
    for (size_t i = 0; i < ei_doc_count(request, "requirements"); i++)
        if (check(base, ei_doc_at(request, "requirements", i), e) != 0)
            return -1;
    for (size_t i = 0; i < ei_doc_count(request, "updates"); i++)
        if (apply_one(&c, ei_doc_at(request, "updates", i)) != 0)
            return -1;
    ei_doc_set_int(c.json, "last-updated-ms",
                   EI_MAX(c.now_ms, ei_doc_int(base->json, "last-updated-ms", 0)));
    if (ei_iceberg_metadata_init(out, c.json, e) != 0 ||
        check_sources(out, out->spec->json, "partition spec", e) != 0 ||
        check_sources(out, out->sort_order, "sort order", e) != 0 || check_identifiers(out, e) != 0)
        return -1;
    if (c.last_added[EI_ICEBERG_SCHEMA] != EI_ICEBERG_NONE &&
        ei_iceberg_schema_check(&out->schema->root, out->version, e) != 0)
        return -1;
    derive(out);
    if (base_file != NULL)
        log_previous(out, base, base_file);
    return 0;
}
