/* Iceberg's JSON for schemas, name mappings and transforms. */
#include "storage/table/iceberg/types.h"

#include "foundation/base/map.h"
#include "foundation/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

static const struct {
    const char *name;
    enum ei_field_type type;
    int since;
} PRIMITIVES[] = {
    {"boolean", EI_FIELD_BOOLEAN, 1},
    {"int", EI_FIELD_INT, 1},
    {"int", EI_FIELD_SHORT, 1},
    {"int", EI_FIELD_BYTE, 1},
    {"long", EI_FIELD_LONG, 1},
    {"float", EI_FIELD_FLOAT, 1},
    {"double", EI_FIELD_DOUBLE, 1},
    {"date", EI_FIELD_DATE, 1},
    {"time", EI_FIELD_TIME, 1},
    {"timestamp", EI_FIELD_TIMESTAMP, 1},
    {"timestamptz", EI_FIELD_TIMESTAMPTZ, 1},
    {"string", EI_FIELD_STRING, 1},
    {"uuid", EI_FIELD_UUID, 1},
    {"binary", EI_FIELD_BINARY, 1},
    {"timestamp_ns", EI_FIELD_TIMESTAMP_NS, 3},
    {"timestamptz_ns", EI_FIELD_TIMESTAMPTZ_NS, 3},
    {"variant", EI_FIELD_VARIANT, 3},
    {"unknown", EI_FIELD_VOID, 3},
};

/* The members that describe a child: of a struct, of a list, and the two of a map. */
static const struct child_keys {
    const char *type, *id, *required;
} IN_STRUCT = {"type", "id", "required"}, IN_LIST = {"element", "element-id", "element-required"},
  IN_MAP[] = {{"key", "key-id", NULL}, {"value", "value-id", "value-required"}};

static const struct child_keys *keys_of(const struct ei_field *parent, size_t i) {
    return parent->type == EI_FIELD_STRUCT ? &IN_STRUCT
           : parent->type == EI_FIELD_LIST ? &IN_LIST
                                           : &IN_MAP[i > 0];
}

struct parser {
    struct ei_arena *arena;
    struct ei_map ids;
    struct ei_error *e;
};

static int parse_primitive(const char *name, struct ei_field *f, struct ei_error *e) {
    unsigned first = 0, second = 0;
    for (size_t i = 0; i < EI_ARRAY_LEN(PRIMITIVES); i++)
        if (strcasecmp(PRIMITIVES[i].name, name) == 0) {
            f->type = PRIMITIVES[i].type;
            return 0;
        }
    if (sscanf(name, "decimal(%2u ,%2u )", &first, &second) == 2 && first >= 1 && first <= 38 &&
        second <= first) {
        f->type = EI_FIELD_DECIMAL;
        f->precision = (uint8_t)first;
        f->scale = (uint8_t)second;
    } else if (sscanf(name, "fixed[%9u ]", &first) == 1 && first <= INT32_MAX) {
        f->type = EI_FIELD_FIXED;
        f->length = first;
    } else {
        return ei_fail(e, EI_UNSUPPORTED,
                       "column %.100s has the type \"%.60s\", which is not supported", f->name,
                       name);
    }
    return 0;
}

static int parse_type(struct parser *p, json_object *json, struct ei_field *f, int depth);

static int parse_child(struct parser *p, json_object *json, const struct child_keys *keys,
                       struct ei_field *f, int depth) {
    int64_t id = ei_doc_int(json, keys->id, -1);
    f->name = keys == &IN_STRUCT ? ei_doc_text(json, "name") : keys->type;
    if (id < 0 || id > INT32_MAX || ei_map_put_u64(&p->ids, (uint64_t)id, f) != NULL)
        return ei_fail(p->e, EI_INVALID, "column %.100s has no id of its own", f->name);
    f->id = (int32_t)id;
    f->required = keys->required == NULL || ei_doc_flag(json, keys->required);
    f->comment = ei_doc_is(json, "doc", "") ? NULL : ei_doc_text(json, "doc");
    if (parse_type(p, ei_doc_get(json, keys->type), f, depth) != 0)
        return -1;
    if (!ei_iceberg_value_parse(p->arena, f, ei_doc_get(json, "initial-default"),
                                &f->initial_default) ||
        !ei_iceberg_value_parse(p->arena, f, ei_doc_get(json, "write-default"), &f->write_default))
        return ei_fail(p->e, EI_INVALID, "the default of column %.100s is not of its type",
                       f->name);
    return 0;
}

static int parse_type(struct parser *p, json_object *json, struct ei_field *f, int depth) {
    bool list = ei_doc_is(json, "type", "list"), map = ei_doc_is(json, "type", "map");
    if (!list && !map && ei_doc_get(json, "fields") == NULL)
        return parse_primitive(ei_doc_text(json, ""), f, p->e);
    if (depth + 1 >= EI_FIELD_DEPTH_MAX)
        return ei_fail(p->e, EI_LIMIT, "a schema has more than %d levels", EI_FIELD_DEPTH_MAX);
    f->type = list ? EI_FIELD_LIST : map ? EI_FIELD_MAP : EI_FIELD_STRUCT;
    size_t count = list ? 1 : map ? 2 : ei_doc_count(json, "fields");
    for (size_t i = 0; i < count; i++) {
        EI_LIST_ADD(p->arena, &f->children, (struct ei_field){0});
        if (parse_child(p, list || map ? json : ei_doc_at(json, "fields", i), keys_of(f, i),
                        &f->children.items[i], depth + 1) != 0)
            return -1;
    }
    return 0;
}

int ei_iceberg_schema_parse(struct ei_arena *a, json_object *json, struct ei_field *out,
                            struct ei_error *e) {
    struct parser p = {.arena = a, .e = e};
    *out = (struct ei_field){.name = ""};
    int rc = ei_doc_get(json, "fields") != NULL ? parse_type(&p, json, out, 0) : 0;
    ei_map_release(&p.ids);
    return rc != 0 || out->type == EI_FIELD_STRUCT
               ? rc
               : ei_fail(e, EI_INVALID, "a schema has no list of fields");
}

static json_object *nested_json(const struct ei_field *f) {
    json_object *json = json_object_new_object();
    bool named = f->type == EI_FIELD_STRUCT;
    ei_doc_set_text(json, "type", named ? "struct" : f->type == EI_FIELD_LIST ? "list" : "map");
    if (named)
        ei_doc_set(json, "fields", json_object_new_array());
    for (size_t i = 0; i < f->children.count; i++) {
        const struct ei_field *c = &f->children.items[i];
        const struct child_keys *keys = keys_of(f, i);
        json_object *child = named ? json_object_new_object() : json;
        ei_doc_set_int(child, keys->id, c->id);
        ei_doc_set_text(child, "name", named ? c->name : NULL);
        if (keys->required != NULL)
            ei_doc_set_flag(child, keys->required, c->required);
        ei_doc_set(child, keys->type, ei_iceberg_type_json(c));
        if (!named)
            continue;
        ei_doc_set_text(child, "doc", c->comment);
        ei_doc_set(child, "initial-default", ei_iceberg_value_json(c, c->initial_default));
        ei_doc_set(child, "write-default", ei_iceberg_value_json(c, c->write_default));
        ei_doc_append(json, "fields", child);
    }
    return json;
}

json_object *ei_iceberg_type_json(const struct ei_field *f) {
    char name[32];
    for (size_t i = 0; i < EI_ARRAY_LEN(PRIMITIVES); i++)
        if (PRIMITIVES[i].type == f->type)
            return json_object_new_string(PRIMITIVES[i].name);
    if (f->type == EI_FIELD_DECIMAL)
        (void)snprintf(name, sizeof name, "decimal(%d, %d)", f->precision, f->scale);
    else if (f->type == EI_FIELD_FIXED)
        (void)snprintf(name, sizeof name, "fixed[%u]", f->length);
    else
        return nested_json(f);
    return json_object_new_string(name);
}

int ei_iceberg_schema_check(const struct ei_field *f, int version, struct ei_error *e) {
    for (size_t i = 0; i < EI_ARRAY_LEN(PRIMITIVES); i++)
        if (PRIMITIVES[i].type == f->type && PRIMITIVES[i].since > version)
            return ei_fail(e, EI_INVALID,
                           "the type %s of column %s needs the table property 'format-version'='3'",
                           PRIMITIVES[i].name, f->name);
    if (version < 3 && f->initial_default.kind != EI_VALUE_NULL)
        return ei_fail(e, EI_INVALID,
                       "the default of column %s needs the table property 'format-version'='3'",
                       f->name);
    for (size_t i = 0; i < f->children.count; i++)
        if (ei_iceberg_schema_check(&f->children.items[i], version, e) != 0)
            return -1;
    return 0;
}

void ei_iceberg_clear_ids(struct ei_field *f) {
    f->id = 0;
    for (size_t i = 0; i < f->children.count; i++)
        ei_iceberg_clear_ids(&f->children.items[i]);
}

/* ---- names ---- */

static json_object *mapped_field(json_object *mapping, int32_t id) {
    EI_DOC_EACH(item, mapping, "") {
        if (ei_doc_int(item, "field-id", -1) == id)
            return item;
    }
    return NULL;
}

static void map_names(struct ei_arena *a, json_object *mapping, bool own, struct ei_field *parent) {
    for (size_t i = 0; i < parent->children.count; i++) {
        struct ei_field *f = &parent->children.items[i];
        json_object *mapped = mapped_field(mapping, f->id);
        if (own)
            EI_LIST_ADD(a, &f->mapped_names, f->name);
        EI_DOC_EACH(name, mapped, "names") {
            EI_LIST_ADD(a, &f->mapped_names, ei_arena_strdup(a, ei_doc_text(name, "")));
        }
        map_names(a, ei_doc_get(mapped, "fields"), own, f);
    }
}

void ei_iceberg_map_names(struct ei_arena *a, json_object *mapping, struct ei_field *parent) {
    map_names(a, mapping, mapping == NULL, parent);
}

/* A name that another field has had stays with that one, whose values the old files hold. */
void ei_iceberg_mapping_update(json_object *mapping, const struct ei_field *parent) {
    if (!json_object_is_type(mapping, json_type_array))
        return;
    for (size_t i = 0; i < parent->children.count; i++) {
        const struct ei_field *f = &parent->children.items[i];
        json_object *mapped = mapped_field(mapping, f->id);
        bool taken = false;
        EI_DOC_EACH(item, mapping, "") {
            taken |= ei_doc_has_text(item, "names", f->name);
        }
        if (mapped == NULL) {
            mapped = json_object_new_object();
            ei_doc_set_int(mapped, "field-id", f->id);
            ei_doc_set(mapped, "names", json_object_new_array());
            (void)json_object_array_add(mapping, mapped);
        }
        if (!taken)
            ei_doc_append(mapped, "names", json_object_new_string(f->name));
        if (f->children.count > 0)
            ei_doc_default(mapped, "fields", json_object_new_array());
        ei_iceberg_mapping_update(ei_doc_get(mapped, "fields"), f);
    }
}

const char *ei_iceberg_field_path(struct ei_arena *a, const struct ei_field *root, int32_t id) {
    const struct ei_field *path[EI_FIELD_DEPTH_MAX];
    struct ei_buf text = {0};
    size_t depth = ei_schema_path(root, id, path);
    for (size_t i = 0; i < depth; i++)
        ei_buf_printf(&text, "%s%s", i > 0 ? "." : "", path[i]->name);
    return ei_arena_adopt(a, ei_buf_steal(&text));
}

/* ---- transforms ---- */

static bool has_parameter(enum ei_transform t) {
    return t == EI_TRANSFORM_BUCKET || t == EI_TRANSFORM_TRUNCATE;
}

struct ei_partition_field ei_iceberg_transform_parse(json_object *field) {
    const char *text = ei_doc_text(field, "transform");
    size_t len = strcspn(text, "[");
    long parameter = text[len] == '[' ? strtol(text + len + 1, NULL, 10) : 0;
    int64_t first_source = ei_doc_int(ei_doc_at(field, "source-ids", 0), "", -1);
    struct ei_partition_field p = {
        ei_doc_text(field, "name"), (int32_t)ei_doc_int(field, "source-id", first_source),
        EI_TRANSFORM_UNKNOWN, (int32_t)parameter, (int32_t)ei_doc_int(field, "field-id", -1)};
    for (enum ei_transform t = 0; t < EI_TRANSFORM_UNKNOWN; t++)
        if (strlen(ei_transform_name(t)) == len &&
            strncasecmp(ei_transform_name(t), text, len) == 0 &&
            has_parameter(t) == (parameter > 0 && parameter <= INT32_MAX) &&
            ei_doc_count(field, "source-ids") <= 1)
            p.transform = t;
    return p;
}

json_object *ei_iceberg_transform_json(const struct ei_partition_field *p) {
    json_object *json = json_object_new_object();
    const char *name = ei_transform_name(p->transform);
    char text[32];
    (void)snprintf(text, sizeof text, "%s[%d]", name, p->parameter);
    ei_doc_set_text(json, "name", p->name);
    ei_doc_set_text(json, "transform", has_parameter(p->transform) ? text : name);
    ei_doc_set_int(json, "source-id", p->source_id);
    if (p->name != NULL)
        ei_doc_set_int(json, "field-id", p->id);
    return json;
}
