/* Between the metaData action and a typed definition. */
#include "storage/table/delta/definition.h"

#include "sql/runtime/types/type.h"
#include "storage/table/delta/json.h"

#include <strings.h>

/* ---- the metadata of fields ---- */

json_object *ei_delta_field_keys(const struct ei_field *f) {
    json_object *keys = f->metadata != NULL ? ei_doc_parse(f->metadata, strlen(f->metadata)) : NULL;
    if (json_object_is_type(keys, json_type_object))
        return keys;
    json_object_put(keys);
    return json_object_new_object();
}

void ei_delta_field_keep(struct ei_arena *a, struct ei_field *f, json_object *keys) {
    struct ei_buf text = {0};
    if (ei_doc_count(keys, "") > 0)
        ei_doc_write(keys, &text);
    f->metadata = ei_arena_adopt(a, text.data);
    json_object_put(keys);
}

const char *ei_delta_field_key(struct ei_arena *a, const struct ei_field *f, const char *key) {
    if (f->metadata == NULL || strstr(f->metadata, key) == NULL)
        return NULL;
    json_object *keys = ei_delta_field_keys(f);
    const char *value = ei_arena_strdup(a, json_object_get_string(ei_doc_member(keys, key)));
    json_object_put(keys);
    return value;
}

static void hide_own_keys(struct ei_arena *a, struct ei_field *f) {
    for (size_t i = 0; i < f->children.count; i++)
        hide_own_keys(a, &f->children.items[i]);
    if (f->metadata == NULL)
        return;
    json_object *keys = ei_delta_field_keys(f), *shown = json_object_new_object();
    EI_DOC_MEMBERS(member, keys, "") {
        if (strncmp(member.key, "delta.", 6) != 0)
            (void)json_object_object_add(shown, member.key, json_object_get(member.val));
    }
    json_object_put(keys);
    ei_delta_field_keep(a, f, shown);
}

struct ei_field ei_delta_schema_shown(struct ei_arena *a, const struct ei_field *schema) {
    struct ei_field shown = ei_field_copy(a, schema);
    hide_own_keys(a, &shown);
    return shown;
}

/* ---- types ---- */

static bool is_integer(const struct ei_field *f) {
    return f->type >= EI_FIELD_BYTE && f->type <= EI_FIELD_LONG;
}

bool ei_delta_widens(const struct ei_field *from, const struct ei_field *to) {
    int digits = from->type == EI_FIELD_LONG ? 20
                 : is_integer(from)          ? 10
                                             : from->precision - from->scale;
    switch (to->type) {
    case EI_FIELD_DECIMAL:
        return digits <= to->precision - to->scale && from->scale <= to->scale &&
               (is_integer(from) || from->type == EI_FIELD_DECIMAL);
    case EI_FIELD_DOUBLE:
        return from->type == EI_FIELD_FLOAT || (is_integer(from) && from->type != EI_FIELD_LONG);
    case EI_FIELD_TIMESTAMP:
        return from->type == EI_FIELD_DATE;
    default:
        return is_integer(from) && is_integer(to) && from->type < to->type;
    }
}

static const struct ei_field *physical_child(const struct ei_field *parent, const char *name) {
    for (size_t i = 0; parent != NULL && i < parent->children.count; i++)
        if (strcasecmp(ei_field_physical_name(&parent->children.items[i]), name) == 0)
            return &parent->children.items[i];
    return NULL;
}

static bool reads_field(const struct ei_field *f, const struct ei_field *old) {
    if (f == NULL || old->children.count == 0)
        return f != NULL && (old->type == EI_FIELD_VOID || ei_field_same_type(f, old) ||
                             ei_delta_widens(old, f));
    bool reads = f->type == old->type;
    for (size_t i = 0; reads && i < old->children.count; i++) {
        const struct ei_field *child = &old->children.items[i];
        reads = reads_field(physical_child(f, ei_field_physical_name(child)), child);
    }
    return reads;
}

bool ei_delta_reads_files_of(const struct ei_delta_definition *d,
                             const struct ei_delta_definition *old) {
    bool reads = d->spec.count == old->spec.count && reads_field(&d->schema, &old->schema);
    for (size_t i = 0; reads && i < d->spec.count; i++)
        reads = strcasecmp(d->spec.items[i].name, old->spec.items[i].name) == 0;
    return reads;
}

/* ---- reading ---- */

bool ei_delta_is_mapped(const struct ei_delta_definition *d) {
    return (d->features & EI_DELTA_FEATURE(MAPPING)) != 0 &&
           ei_property(d->properties, EI_DELTA_MAPPING_MODE) != NULL &&
           !ei_delta_property_is(d->properties, EI_DELTA_MAPPING_MODE, "none");
}

bool ei_delta_is_partition(const struct ei_delta_definition *d, const struct ei_field *f) {
    for (size_t i = 0; i < d->spec.count; i++)
        if (d->spec.items[i].source_id == f->id)
            return true;
    return false;
}

static struct ei_field type_named(struct ei_arena *a, const char *name) {
    struct ei_spark_type type = ei_spark_type_parse(a, name);
    struct ei_field f;
    return ei_field_of_spark(a, "", &type, &f, NULL) == 0 ? f : (struct ei_field){0};
}

/* Before the protocol was final, small integers could become any decimal that holds them. */
static bool widened_in_preview(const struct ei_field *from, const struct ei_field *to) {
    int digits = from->type == EI_FIELD_BYTE ? 3 : 5;
    return is_integer(from) && from->type < EI_FIELD_INT && to->type == EI_FIELD_DECIMAL &&
           to->precision - to->scale >= digits;
}

static int read_keys(struct ei_arena *a, struct ei_field *f, json_object *keys, bool mapped,
                     struct ei_error *e) {
    EI_DOC_EACH(change, ei_doc_member(keys, EI_DELTA_TYPE_CHANGES), "") {
        const char *from = ei_doc_text(change, "fromType"), *to = ei_doc_text(change, "toType");
        struct ei_field narrow = type_named(a, from), wide = type_named(a, to);
        if (!ei_delta_widens(&narrow, &wide) && !ei_field_same_type(&narrow, &wide) &&
            !widened_in_preview(&narrow, &wide))
            return ei_fail(e, EI_UNSUPPORTED,
                           "the column %s was changed from %s to %s, which Eider cannot read",
                           f->name, from, to);
    }
    if (!mapped)
        return 0;
    int64_t id = ei_doc_int(ei_doc_member(keys, EI_DELTA_COLUMN_ID), "", -1);
    f->physical_name =
        ei_arena_strdup(a, ei_doc_text(ei_doc_member(keys, EI_DELTA_PHYSICAL_NAME), ""));
    if (id < 0 || id >= EI_DELTA_LOCAL_IDS || f->physical_name[0] == '\0')
        return ei_fail(e, EI_INVALID, "the column %s has no valid column mapping", f->name);
    f->id = (int32_t)id;
    return 0;
}

static int read_fields(struct ei_arena *a, struct ei_field *parent, bool mapped,
                       struct ei_error *e) {
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < parent->children.count; i++) {
        struct ei_field *f = &parent->children.items[i];
        if (parent->type == EI_FIELD_STRUCT && (mapped || f->metadata != NULL)) {
            json_object *keys = ei_delta_field_keys(f);
            rc = read_keys(a, f, keys, mapped, e);
            ei_delta_field_keep(a, f, keys);
        }
        rc = rc == 0 ? read_fields(a, f, mapped, e) : rc;
    }
    return rc;
}

static int read_schema(struct ei_arena *a, struct ei_delta_definition *d, struct ei_error *e) {
    const char *text = ei_delta_text(d->stored.schema);
    struct ei_spark_type type = {EI_SPARK_STRUCT};
    if (text != NULL)
        type = ei_spark_schema_read(a, text);
    if (type.kind != EI_SPARK_STRUCT)
        return ei_fail(e, EI_INVALID, "its schema is damaged or has an unknown type: %.500s", text);
    if (ei_field_of_spark(a, "", &type, &d->schema, e) != 0 ||
        read_fields(a, &d->schema, ei_delta_is_mapped(d), e) != 0)
        return -1;
    (void)ei_schema_number(&d->schema, EI_DELTA_LOCAL_IDS);
    struct ei_strings names = ei_delta_strings(a, d->stored.partition_columns);
    for (size_t i = 0; i < names.count; i++) {
        const struct ei_field *f = ei_field_child(&d->schema, names.items[i]);
        if (f == NULL || f->type >= EI_FIELD_VARIANT)
            return ei_fail(e, EI_INVALID, "its partition column %s is no primitive column",
                           names.items[i]);
        EI_LIST_ADD(a, &d->spec, ((struct ei_partition_field){ei_field_physical_name(f), f->id}));
    }
    return 0;
}

/* A column is a list of physical names, or one name. */
static void read_clustering(struct ei_arena *a, const char *text, struct ei_delta_definition *d) {
    json_object *doc = ei_doc_parse(text, strlen(text));
    EI_DOC_EACH(column, doc, "clusteringColumns") {
        const struct ei_field *f = &d->schema;
        if (ei_doc_at(column, "", 0) == NULL)
            f = physical_child(f, ei_doc_text(column, ""));
        EI_DOC_EACH(part, column, "") {
            f = physical_child(f, ei_doc_text(part, ""));
        }
        if (f != NULL)
            EI_LIST_ADD(a, &d->clustering, (struct ei_term){ei_schema_names(a, &d->schema, f->id)});
    }
    json_object_put(doc);
    d->clustered = true;
}

int ei_delta_definition_read(struct ei_arena *a, const struct ei_delta_state *s,
                             struct ei_delta_definition *out, struct ei_error *e) {
    *out = (struct ei_delta_definition){ei_delta_features_of(s->protocol), *s->metadata};
    struct ei_value format = out->stored.format, pairs = out->stored.properties;
    for (size_t i = 0; i + 1 < pairs.count; i += 2)
        if (pairs.items[i + 1].kind != EI_VALUE_NULL)
            EI_LIST_ADD(a, &out->properties,
                        ((struct ei_option){pairs.items[i].bytes, pairs.items[i + 1].bytes}));
    if (format.count > 0 && strcasecmp(format.items[0].bytes, "parquet") != 0)
        return ei_fail(e, EI_UNSUPPORTED, "its files have the format %s, not Parquet",
                       format.items[0].bytes);
    if (ei_delta_is_mapped(out) && ei_delta_property(out, EI_DELTA_MAPPING_MODE) < 0)
        return ei_fail(e, EI_UNSUPPORTED, "Eider lacks its column mapping mode %s",
                       ei_property(out->properties, EI_DELTA_MAPPING_MODE));
    if (read_schema(a, out, e) != 0)
        return -1;
    if (ei_delta_domain(s, EI_DELTA_CLUSTERING) != NULL)
        read_clustering(a, ei_delta_domain(s, EI_DELTA_CLUSTERING), out);
    return 0;
}

/* ---- writing ---- */

struct ei_delta_definition ei_delta_definition_copy(struct ei_arena *a,
                                                    const struct ei_delta_definition *d) {
    struct ei_delta_definition copy = *d;
    copy.schema = ei_field_copy(a, &d->schema);
    copy.properties = ei_options_copy(a, d->properties);
    copy.clustering = ei_terms_copy(a, d->clustering);
    return copy;
}

struct ei_strings ei_delta_partition_names(struct ei_arena *a,
                                           const struct ei_delta_definition *d) {
    struct ei_strings names = {0};
    for (size_t i = 0; i < d->spec.count; i++)
        EI_LIST_ADD(a, &names, ei_schema_find(&d->schema, d->spec.items[i].source_id)->name);
    return names;
}

struct ei_strings ei_delta_term_names(struct ei_arena *a, struct ei_terms terms) {
    struct ei_strings names = {0};
    for (size_t i = 0; i < terms.count; i++)
        EI_LIST_ADD(a, &names, ei_path_dotted(a, terms.items[i].path));
    return names;
}

struct ei_delta_metadata ei_delta_definition_write(struct ei_arena *a,
                                                   const struct ei_delta_definition *d) {
    struct ei_delta_metadata m = d->stored;
    struct ei_value format[] = {ei_value_string("parquet"), ei_value_items(NULL, 0)};
    struct ei_buf schema = {0};
    ei_type_json(ei_field_spark_type(a, &d->schema), &schema);
    m.schema = ei_value_string(ei_arena_adopt(a, ei_buf_steal(&schema)));
    m.partition_columns = ei_delta_list(a, ei_delta_partition_names(a, d));
    m.properties = ei_value_map(a, d->properties);
    if (m.format.kind == EI_VALUE_NULL)
        m.format = ei_value_copy(a, ei_value_items(format, 2));
    return m;
}

const char *ei_delta_clustering_write(struct ei_arena *a, const struct ei_delta_definition *d) {
    struct ei_buf text = {0};
    ei_buf_puts(&text, "{\"clusteringColumns\":[");
    for (size_t i = 0; i < d->clustering.count; i++) {
        struct ei_strings path = ei_strings_copy(a, d->clustering.items[i].path);
        const struct ei_field *f = &d->schema;
        for (size_t j = 0; j < path.count && (f = ei_field_child(f, path.items[j])) != NULL; j++)
            path.items[j] = ei_field_physical_name(f);
        ei_buf_printf(&text, "%s%s", i > 0 ? "," : "", ei_delta_json_list(a, path));
    }
    ei_buf_puts(&text, "],\"domainName\":\"" EI_DELTA_CLUSTERING "\"}");
    return ei_arena_adopt(a, ei_buf_steal(&text));
}
