/* From the definition that a statement wants to the updates of schema, partition spec, sort order
 * and properties, under Iceberg's rules of evolution. */
#include "storage/table/iceberg/commit.h"

#include "foundation/base/mem.h"
#include "storage/text/sql.h"

#include <strings.h>

struct definer {
    struct ei_transaction *t;
    struct ei_arena *arena;
    struct ei_field *schema;
    const struct ei_iceberg_metadata *base;
    json_object *request;
    int64_t version;
    struct ei_error *e;
};

#define REFUSE(d, ...) ei_fail_as((d)->e, EI_INVALID, EI_CONDITION_ANALYSIS, __VA_ARGS__)

static const struct ei_metadata_change *last_change(const struct definer *d,
                                                    enum ei_metadata_change_kind kind) {
    for (size_t i = d->t->changes.count; i-- > 0;)
        if (d->t->changes.items[i].kind == kind)
            return &d->t->changes.items[i];
    return NULL;
}

/* ---- the schema ---- */

/* 12.5, true, 'text' or DATE '2024-02-29'. Escapes differ between the dialects of SQL. */
static bool parse_literal(struct ei_arena *a, const char *sql, struct ei_field *f) {
    if (!ei_sql_take(&sql, "DATE") && !ei_sql_take(&sql, "TIMESTAMP_NTZ"))
        (void)ei_sql_take(&sql, "TIMESTAMP");
    bool quoted = *ei_sql_space(sql) == '\'';
    const char *text = ei_arena_adopt(a, quoted ? ei_sql_string(&sql) : ei_sql_bare(&sql));
    return text != NULL && ei_sql_end(sql) && strchr(text, '\\') == NULL &&
           f->type <= (quoted ? EI_FIELD_UUID : EI_FIELD_DECIMAL) &&
           ei_value_parse(a, f, text, strlen(text), &f->write_default);
}

static int take_annotations(const struct definer *d, struct ei_field *f) {
    json_object *all = f->metadata != NULL ? ei_doc_parse(f->metadata, strlen(f->metadata)) : NULL;
    const char *value = ei_doc_text(all, EI_KEY_DEFAULT);
    bool has_default = value[0] != '\0' && strcasecmp(value, "NULL") != 0;
    int rc = 0;
    if (ei_doc_member(all, EI_KEY_GENERATED) != NULL ||
        ei_doc_member(all, EI_KEY_IDENTITY "start") != NULL)
        rc = REFUSE(d, "column %s: Iceberg has no generated or identity columns", f->name);
    else if (has_default && d->version < 3)
        rc = REFUSE(d, "the default of column %s needs the table property 'format-version'='3'",
                    f->name);
    else if (has_default && f->write_default.kind == EI_VALUE_NULL &&
             !parse_literal(d->arena, value, f))
        rc = REFUSE(d, "the default of column %s must be a literal in an Iceberg table", f->name);
    json_object_put(all);
    return rc;
}

static bool can_become(const struct ei_field *from, const struct ei_field *to) {
    if (from->type == to->type)
        return from->scale == to->scale && from->precision <= to->precision &&
               (from->type != EI_FIELD_FIXED || from->length == to->length);
    return from->type == EI_FIELD_VOID ||
           (from->type == EI_FIELD_INT && to->type == EI_FIELD_LONG) ||
           (from->type == EI_FIELD_FLOAT && to->type == EI_FIELD_DOUBLE);
}

/* Existing files must stay readable. `old` is NULL for a new field. */
static int evolve(const struct definer *d, const struct ei_field *old, struct ei_field *f) {
    if (old == NULL)
        f->initial_default = f->write_default;
    if (f->required && (old != NULL ? !old->required : f->initial_default.kind == EI_VALUE_NULL))
        return REFUSE(d, "column %s cannot be NOT NULL, since existing rows may lack a value",
                      f->name);
    if (old != NULL && !can_become(old, f))
        return REFUSE(d,
                      "Cannot change column type: %s: %s -> %s. Iceberg only widens int, float and "
                      "the precision of decimals",
                      f->name, ei_field_duck_type(d->arena, old), ei_field_duck_type(d->arena, f));
    return 0;
}

/* In a replaced table, a field of the same name and type keeps its id. */
static int prepare_fields(const struct definer *d, const struct ei_field *before,
                          struct ei_field *parent) {
    for (size_t i = 0; i < parent->children.count; i++) {
        struct ei_field *f = &parent->children.items[i];
        const struct ei_field *old = NULL;
        if (f->type == EI_FIELD_BYTE || f->type == EI_FIELD_SHORT)
            f->type = EI_FIELD_INT;
        if (take_annotations(d, f) != 0)
            return -1;
        if (before != NULL && d->t->replaces_schema) {
            old = ei_field_child(before, f->name);
            old = old != NULL && can_become(old, f) ? old : NULL;
            f->id = old != NULL ? old->id : 0;
        } else if (before != NULL) {
            old = f->id != 0 ? ei_schema_find(before, f->id) : NULL;
            if (evolve(d, old, f) != 0)
                return -1;
        }
        if (prepare_fields(d, old, f) != 0)
            return -1;
    }
    return 0;
}

static int32_t id_at(const struct definer *d, struct ei_strings path) {
    const struct ei_field *f = ei_schema_at(d->schema, path);
    return f != NULL ? f->id : EI_ICEBERG_NONE;
}

static int set_identifiers(const struct definer *d, json_object *schema) {
    const struct ei_metadata_change *set = last_change(d, EI_CHANGE_SET_IDENTIFIERS);
    const struct ei_metadata_change *drop = last_change(d, EI_CHANGE_DROP_IDENTIFIERS);
    const char *key = "identifier-field-ids";
    if (set == NULL && d->base->schema != NULL && !d->t->replaces_schema)
        ei_doc_carry(schema, d->base->schema->json, key);
    for (size_t i = 0; set != NULL && i < set->terms.count; i++)
        ei_doc_append(schema, key, json_object_new_int(id_at(d, set->terms.items[i].path)));
    for (size_t i = 0; drop != NULL && i < drop->terms.count; i++) {
        struct ei_strings path = drop->terms.items[i].path;
        size_t k = 0;
        while (ei_doc_at(schema, key, k) != NULL &&
               ei_doc_int(ei_doc_at(schema, key, k), "", 0) != id_at(d, path))
            k++;
        if (ei_doc_at(schema, key, k) == NULL)
            return REFUSE(d, "%s is not an identifier field", ei_path_dotted(d->arena, path));
        (void)json_object_array_del_idx(ei_doc_get(schema, key), k, 1);
    }
    return 0;
}

static void update_name_mapping(const struct definer *d) {
    const char *text = ei_property(d->t->metadata.properties, EI_ICEBERG_NAME_MAPPING);
    json_object *mapping = text != NULL ? ei_doc_parse(text, strlen(text)) : NULL;
    struct ei_buf updated = {0};
    if (mapping == NULL)
        return;
    ei_iceberg_mapping_update(mapping, d->schema);
    ei_doc_write(mapping, &updated);
    ei_property_set(d->arena, &d->t->metadata.properties, EI_ICEBERG_NAME_MAPPING,
                    ei_arena_adopt(d->arena, updated.data));
    json_object_put(mapping);
}

static int define_schema(const struct definer *d) {
    const struct ei_iceberg_schema *old = d->base->schema;
    if (old != NULL && ei_schema_find(&old->root, 0) != NULL)
        return REFUSE(d, "a table in which a field has the id 0 cannot be altered");
    if (prepare_fields(d, old != NULL ? &old->root : NULL, d->schema) != 0)
        return -1;
    (void)ei_schema_number(d->schema, (int32_t)ei_doc_int(d->base->json, "last-column-id", 0));
    json_object *json = ei_iceberg_type_json(d->schema);
    /* Others spell the same schema differently. */
    json_object *before = old != NULL ? ei_iceberg_type_json(&old->root) : NULL;
    if (old != NULL && ei_doc_same(before, json, "fields"))
        ei_doc_carry(json, old->json, "fields");
    else if (old != NULL)
        update_name_mapping(d);
    json_object_put(before);
    int rc = set_identifiers(d, json);
    ei_iceberg_set_part(d->request, d->base, EI_ICEBERG_SCHEMA, json);
    return rc;
}

/* ---- the partition spec ---- */

static const struct ei_partition_field *equivalent(const struct ei_partition_spec *spec,
                                                   const struct ei_partition_field *p) {
    for (size_t i = 0; i < spec->count; i++)
        if (spec->items[i].source_id == p->source_id && spec->items[i].transform == p->transform &&
            spec->items[i].parameter == p->parameter)
            return &spec->items[i];
    return NULL;
}

static const struct ei_partition_field *named(const struct ei_partition_spec *spec,
                                              const char *name) {
    for (size_t i = 0; i < spec->count; i++)
        if (strcmp(spec->items[i].name, name) == 0)
            return &spec->items[i];
    return NULL;
}

/* Version 1 knows fields by their place, so a dropped one stays as a void one. */
static struct ei_partition_spec keep_places(const struct definer *d,
                                            const struct ei_partition_spec *wanted) {
    const struct ei_partition_spec *old = &d->base->spec->fields;
    struct ei_partition_spec out = {0};
    for (size_t i = 0; i < old->count; i++) {
        struct ei_partition_field p = old->items[i];
        const struct ei_partition_field *kept = equivalent(wanted, &p);
        if (kept == NULL && named(wanted, p.name) != NULL)
            p.name = ei_arena_printf(d->arena, "%s_%d", p.name, p.id);
        p.transform = EI_TRANSFORM_VOID;
        EI_LIST_ADD(d->arena, &out, kept != NULL ? *kept : p);
    }
    for (size_t i = 0; i < wanted->count; i++)
        if (equivalent(old, &wanted->items[i]) == NULL)
            EI_LIST_ADD(d->arena, &out, wanted->items[i]);
    return out;
}

/* A field that an earlier spec has had gets its id and name back. */
static void identify(const struct definer *d, struct ei_partition_field *p, bool has_name,
                     int32_t *last_id) {
    const struct ei_iceberg_metadata *m = d->base;
    const struct ei_partition_field *old = m->spec != NULL ? equivalent(&m->spec->fields, p) : NULL;
    for (size_t i = 0; old == NULL && d->version > 1 && i < m->specs.count; i++)
        old = equivalent(&m->specs.items[i].fields, p);
    p->id = old != NULL ? old->id : ++*last_id;
    if (has_name || d->t->replaces_schema || p->transform == EI_TRANSFORM_IDENTITY)
        return;
    if (old != NULL)
        p->name = old->name;
    else if (p->parameter > 0)
        p->name = ei_arena_printf(d->arena, "%s_%d", p->name, p->parameter);
}

static int check_partition_field(const struct definer *d, const struct ei_partition_spec *spec,
                                 const struct ei_partition_field *p) {
    const struct ei_field *column = ei_field_child(d->schema, p->name), *path[EI_FIELD_DEPTH_MAX];
    if (equivalent(spec, p) != p || named(spec, p->name) != p)
        return REFUSE(d, "the partition field %s is given twice", p->name);
    if (column != NULL && (column->id != p->source_id || p->transform != EI_TRANSFORM_IDENTITY))
        return REFUSE(d, "the partition field %s has the name of a column", p->name);
    for (size_t depth = ei_schema_path(d->schema, p->source_id, path); depth > 1; depth--)
        if (path[depth - 2]->type != EI_FIELD_STRUCT)
            return REFUSE(d, "the partition field %s lies in a list or map", p->name);
    return 0;
}

static json_object *without_fields(void) {
    return json_tokener_parse("{\"fields\":[]}");
}

static int define_spec(const struct definer *d) {
    struct ei_terms terms = d->t->metadata.partitioning;
    struct ei_partition_spec spec;
    int32_t last_id =
        (int32_t)ei_doc_int(d->base->json, "last-partition-id", EI_ICEBERG_FIRST_PARTITION_ID - 1);
    if (!d->t->replaces_schema && last_change(d, EI_CHANGE_ADD_PARTITION) == NULL &&
        last_change(d, EI_CHANGE_DROP_PARTITION) == NULL)
        return 0;
    if (ei_spec_of_terms(d->arena, d->schema, terms, &spec, d->e) != 0)
        return -1;
    for (size_t i = 0; i < spec.count; i++)
        identify(d, &spec.items[i], terms.items[i].name != NULL, &last_id);
    for (size_t i = 0; i < spec.count; i++)
        if (check_partition_field(d, &spec, &spec.items[i]) != 0)
            return -1;
    if (d->version == 1 && d->base->spec != NULL)
        spec = keep_places(d, &spec);
    json_object *json = without_fields();
    for (size_t i = 0; i < spec.count; i++)
        ei_doc_append(json, "fields", ei_iceberg_transform_json(&spec.items[i]));
    ei_iceberg_set_part(d->request, d->base, EI_ICEBERG_SPEC, json);
    return 0;
}

/* ---- the sort order ---- */

static void define_order(const struct definer *d) {
    const struct ei_metadata_change *c = last_change(d, EI_CHANGE_SORT_ORDER);
    if (c == NULL && !d->t->replaces_schema)
        return;
    json_object *json = without_fields();
    for (size_t i = 0; c != NULL && i < c->terms.count; i++) {
        const struct ei_term *term = &c->terms.items[i];
        json_object *field = ei_iceberg_transform_json(&(struct ei_partition_field){
            NULL, id_at(d, term->path), term->transform, term->parameter});
        ei_doc_set_text(field, "direction", term->descending ? "desc" : "asc");
        ei_doc_set_text(field, "null-order", term->nulls_last ? "nulls-last" : "nulls-first");
        ei_doc_append(json, "fields", field);
    }
    ei_iceberg_set_part(d->request, d->base, EI_ICEBERG_SORT_ORDER, json);
}

struct ei_terms ei_iceberg_sort_terms(struct ei_arena *a, const struct ei_field *schema,
                                      json_object *order) {
    struct ei_terms terms = {0};
    EI_DOC_EACH(field, order, "fields") {
        struct ei_partition_field p = ei_iceberg_transform_parse(field);
        const struct ei_term term = {ei_schema_names(a, schema, p.source_id), p.transform,
                                     p.parameter,
                                     .descending = ei_doc_is(field, "direction", "desc"),
                                     .nulls_last = ei_doc_is(field, "null-order", "nulls-last")};
        if (p.transform < EI_TRANSFORM_VOID)
            EI_LIST_ADD(a, &terms, term);
    }
    return terms;
}

/* ---- properties ---- */

static int check_properties(const struct definer *d, json_object *changed) {
    static const char *const RESERVED[] = {"current-snapshot-id", "cherry-pick-snapshot-id",
                                           "sort-order", "identifier-fields", "uuid"};
    const char *names = json_object_get_string(ei_doc_member(changed, EI_ICEBERG_NAME_MAPPING));
    json_object *mapping = names != NULL ? ei_doc_parse(names, strlen(names)) : NULL;
    bool valid = names == NULL || json_object_is_type(mapping, json_type_array);
    json_object_put(mapping);
    for (size_t i = 0; i < EI_ARRAY_LEN(RESERVED); i++)
        if (ei_doc_member(changed, RESERVED[i]) != NULL)
            return REFUSE(d, "the table property %s is reserved, and cannot be set", RESERVED[i]);
    return valid ? 0
                 : REFUSE(d, "the table property %s must be a JSON array", EI_ICEBERG_NAME_MAPPING);
}

/* A replaced table keeps the properties that are not set anew. */
static int define_properties(const struct definer *d) {
    struct ei_options wanted = d->t->metadata.properties;
    json_object *old = ei_doc_get(d->base->json, "properties"), *set = NULL, *remove = NULL;
    const char *codec = "write.parquet.compression-codec";
    ei_property_set(d->arena, &wanted, "format-version", NULL);
    if (ei_property(wanted, "comment") == NULL)
        ei_property_set(d->arena, &wanted, "comment", d->t->metadata.comment);
    if (d->base->json == NULL && ei_property(wanted, codec) == NULL)
        ei_property_set(d->arena, &wanted, codec, "zstd");
    for (size_t i = 0; i < wanted.count; i++) {
        json_object *was = ei_doc_member(old, wanted.items[i].key);
        if (was != NULL && ei_doc_is(was, "", wanted.items[i].value))
            continue;
        set = set != NULL ? set : ei_iceberg_update(d->request, "set-properties");
        (void)json_object_object_add(ei_doc_object(set, "updates"), wanted.items[i].key,
                                     json_object_new_string(wanted.items[i].value));
    }
    EI_DOC_MEMBERS(was, old, "") {
        if (d->t->operation == EI_OPERATION_REPLACE || ei_property(wanted, was.key) != NULL)
            continue;
        remove = remove != NULL ? remove : ei_iceberg_update(d->request, "remove-properties");
        ei_doc_append(remove, "removals", json_object_new_string(was.key));
    }
    return check_properties(d, ei_doc_get(set, "updates"));
}

int ei_iceberg_define(struct ei_transaction *t, const struct ei_iceberg_metadata *base,
                      json_object *request, struct ei_error *e) {
    struct definer d = {t,    &t->memory, &t->metadata.schema,
                        base, request,    base->json != NULL ? base->version : 2,
                        e};
    const char *version = ei_property(t->metadata.properties, "format-version");
    if (!t->changes_metadata && !t->replaces_schema)
        return 0;
    if (last_change(&d, EI_CHANGE_ADD_CONSTRAINT) != NULL ||
        last_change(&d, EI_CHANGE_DROP_CONSTRAINT) != NULL)
        return REFUSE(&d, "Iceberg tables have no CHECK constraints");
    if (last_change(&d, EI_CHANGE_CLUSTERING) != NULL)
        return REFUSE(&d,
                      "Iceberg tables have no CLUSTER BY: use ALTER TABLE ... WRITE ORDERED BY");
    if (version != NULL && (!ei_iceberg_parse_number(version, &d.version) || d.version < 1))
        return REFUSE(&d, "the table property format-version must be 1, 2 or 3, not \"%.40s\"",
                      version);
    if (base->json == NULL) {
        ei_doc_set_text(ei_iceberg_update(request, "assign-uuid"), "uuid", t->id);
        ei_doc_set_text(ei_iceberg_update(request, "set-location"), "location", t->directory);
    }
    if (d.version != base->version)
        ei_doc_set_int(ei_iceberg_update(request, "upgrade-format-version"), "format-version",
                       d.version);
    if (define_schema(&d) != 0 || define_spec(&d) != 0)
        return -1;
    define_order(&d);
    return define_properties(&d);
}

/* ---- for a client of the REST catalog ---- */

static int read_body(json_object *body, struct ei_transaction *t, struct ei_error *e) {
    struct ei_arena *a = &t->memory;
    struct ei_metadata *m = &t->metadata;
    struct ei_metadata_change order = {EI_CHANGE_SORT_ORDER}, keys = {EI_CHANGE_SET_IDENTIFIERS};
    if (ei_iceberg_schema_parse(a, ei_doc_get(body, "schema"), &m->schema, e) != 0)
        return -1;
    EI_DOC_EACH(field, body, "partition-spec.fields") {
        struct ei_partition_field p = ei_iceberg_transform_parse(field);
        const struct ei_term term = {ei_schema_names(a, &m->schema, p.source_id), p.transform,
                                     p.parameter, p.name};
        if (term.path.count == 0 || p.transform == EI_TRANSFORM_UNKNOWN)
            return ei_fail(e, EI_INVALID,
                           "the partition field \"%s\" has an unknown source or transform", p.name);
        EI_LIST_ADD(a, &m->partitioning, term);
    }
    EI_DOC_EACH(id, body, "schema.identifier-field-ids") {
        EI_LIST_ADD(a, &keys.terms,
                    (struct ei_term){ei_schema_names(a, &m->schema, json_object_get_int(id))});
    }
    order.terms = ei_iceberg_sort_terms(a, &m->schema, ei_doc_get(body, "write-order"));
    EI_LIST_ADD(a, &t->changes, order);
    EI_LIST_ADD(a, &t->changes, keys);
    m->properties = ei_iceberg_pairs(a, ei_doc_get(body, "properties"));
    ei_iceberg_clear_ids(&m->schema);
    return 0;
}

int ei_iceberg_define_new(json_object *body, const char *location, const char *uuid,
                          json_object *request, struct ei_error *e) {
    struct ei_transaction t = {.directory = location, .id = uuid, .replaces_schema = true};
    int rc = read_body(body, &t, e) == 0
                 ? ei_iceberg_define(&t, &(struct ei_iceberg_metadata){0}, request, e)
                 : -1;
    ei_arena_release(&t.memory);
    return rc;
}
