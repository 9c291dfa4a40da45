/* Applies typed changes to a table's metadata. */
#include "storage/schema/change.h"

#include "foundation/base/condition.h"
#include "foundation/base/mem.h"
#include "storage/text/document.h"

#include <strings.h>

/* ---- copies ---- */

struct ei_terms ei_terms_copy(struct ei_arena *a, struct ei_terms terms) {
    struct ei_terms out = {0};
    for (size_t i = 0; i < terms.count; i++) {
        struct ei_term term = terms.items[i];
        term.path = ei_strings_copy(a, term.path);
        term.name = ei_arena_strdup(a, term.name);
        EI_LIST_ADD(a, &out, term);
    }
    return out;
}

struct ei_metadata_changes ei_metadata_changes_copy(struct ei_arena *a,
                                                    struct ei_metadata_changes changes) {
    struct ei_metadata_changes out = {0};
    for (size_t i = 0; i < changes.count; i++) {
        struct ei_metadata_change c = changes.items[i];
        c.path = ei_strings_copy(a, c.path);
        c.field = ei_field_copy(a, &c.field);
        c.name = ei_arena_strdup(a, c.name);
        c.value = ei_arena_strdup(a, c.value);
        c.after = ei_arena_strdup(a, c.after);
        c.terms = ei_terms_copy(a, c.terms);
        EI_LIST_ADD(a, &out, c);
    }
    return out;
}

struct ei_arguments ei_arguments_copy(struct ei_arena *a, struct ei_arguments arguments) {
    struct ei_arguments out = {0};
    for (size_t i = 0; i < arguments.count; i++) {
        const struct ei_argument *from = &arguments.items[i];
        const struct ei_argument copy = {ei_arena_strdup(a, from->name),
                                         ei_field_copy(a, &from->type),
                                         ei_value_copy(a, from->value)};
        EI_LIST_ADD(a, &out, copy);
    }
    return out;
}

const struct ei_argument *ei_argument_find(struct ei_arguments arguments, const char *name) {
    for (size_t i = 0; i < arguments.count; i++)
        if (arguments.items[i].name != NULL && strcasecmp(arguments.items[i].name, name) == 0)
            return arguments.items[i].value.kind != EI_VALUE_NULL ? &arguments.items[i] : NULL;
    return NULL;
}

/* ---- paths, metadata and properties ---- */

const struct ei_field *ei_schema_at(const struct ei_field *root, struct ei_strings path) {
    for (size_t i = 0; root != NULL && i < path.count; i++)
        root = ei_field_child(root, path.items[i]);
    return root;
}

struct ei_strings ei_schema_names(struct ei_arena *a, const struct ei_field *root, int32_t id) {
    const struct ei_field *path[EI_FIELD_DEPTH_MAX];
    struct ei_strings names = {0};
    for (size_t i = 0, depth = ei_schema_path(root, id, path); i < depth; i++)
        EI_LIST_ADD(a, &names, path[i]->name);
    return names;
}

const char *ei_path_dotted(struct ei_arena *a, struct ei_strings path) {
    const char *text = "";
    for (size_t i = 0; i < path.count; i++)
        text = i == 0 ? path.items[0] : ei_arena_printf(a, "%s.%s", text, path.items[i]);
    return text;
}

void ei_field_set_metadata(struct ei_arena *a, struct ei_field *f, const char *key,
                           const char *json) {
    json_object *all = f->metadata != NULL ? ei_doc_parse(f->metadata, strlen(f->metadata)) : NULL;
    struct ei_buf text = {0};
    if (!json_object_is_type(all, json_type_object)) {
        json_object_put(all);
        all = json_object_new_object();
    }
    if (json != NULL)
        json_object_object_add(all, key, json_tokener_parse(json));
    else
        json_object_object_del(all, key);
    if (json_object_object_length(all) > 0)
        ei_doc_write(all, &text);
    f->metadata = ei_arena_adopt(a, text.data);
    json_object_put(all);
}

void ei_field_set_metadata_text(struct ei_arena *a, struct ei_field *f, const char *key,
                                const char *text) {
    json_object *value = text != NULL ? json_object_new_string(text) : NULL;
    ei_field_set_metadata(a, f, key, value != NULL ? json_object_to_json_string(value) : NULL);
    json_object_put(value);
}

void ei_property_set(struct ei_arena *a, struct ei_options *properties, const char *key,
                     const char *value) {
    struct ei_options out = {0};
    for (size_t i = 0; i < properties->count; i++)
        if (strcmp(properties->items[i].key, key) != 0)
            EI_LIST_ADD(a, &out, properties->items[i]);
    if (value != NULL)
        EI_LIST_ADD(a, &out, ((struct ei_option){key, value}));
    *properties = out;
}

static int no_column(struct ei_arena *a, struct ei_strings path, struct ei_error *e) {
    return ei_fail_as(e, EI_INVALID, EI_CONDITION_COLUMN, "the table has no column or field \"%s\"",
                      ei_path_dotted(a, path));
}

static bool begins_with(struct ei_strings path, struct ei_strings prefix) {
    for (size_t i = 0; i < prefix.count; i++)
        if (i == path.count || strcasecmp(path.items[i], prefix.items[i]) != 0)
            return false;
    return true;
}

/* ---- partitions ---- */

enum ei_transform ei_transform_named(const char *name) {
    size_t len = strlen(name);
    if (strcasecmp(name, "date") == 0 || strcasecmp(name, "date_hour") == 0)
        return len == strlen("date") ? EI_TRANSFORM_DAY : EI_TRANSFORM_HOUR;
    len -= len > 0 && (name[len - 1] == 's' || name[len - 1] == 'S');
    for (enum ei_transform t = EI_TRANSFORM_IDENTITY; t < EI_TRANSFORM_VOID; t++)
        if (strlen(ei_transform_name(t)) == len &&
            strncasecmp(ei_transform_name(t), name, len) == 0)
            return t;
    return EI_TRANSFORM_UNKNOWN;
}

struct ei_terms ei_terms_of_spec(struct ei_arena *a, const struct ei_field *schema,
                                 const struct ei_partition_spec *spec) {
    struct ei_terms terms = {0};
    for (size_t i = 0; i < spec->count; i++) {
        const struct ei_partition_field *p = &spec->items[i];
        const struct ei_term term = {ei_schema_names(a, schema, p->source_id), p->transform,
                                     p->parameter, p->name};
        if (p->transform != EI_TRANSFORM_VOID && term.path.count > 0)
            EI_LIST_ADD(a, &terms, term);
    }
    return terms;
}

static const char *default_name(struct ei_arena *a, struct ei_strings path, enum ei_transform t) {
    const char *source = ei_path_dotted(a, path);
    return t == EI_TRANSFORM_IDENTITY
               ? source
               : ei_arena_printf(a, "%s_%s", source,
                                 t == EI_TRANSFORM_TRUNCATE ? "trunc" : ei_transform_name(t));
}

int ei_spec_of_terms(struct ei_arena *a, const struct ei_field *schema, struct ei_terms terms,
                     struct ei_partition_spec *out, struct ei_error *e) {
    *out = (struct ei_partition_spec){0};
    for (size_t i = 0; i < terms.count; i++) {
        const struct ei_term *t = &terms.items[i];
        const struct ei_field *source = ei_schema_at(schema, t->path);
        if (source == NULL)
            return no_column(a, t->path, e);
        struct ei_partition_field p = {t->name, source->id, t->transform, t->parameter};
        if (p.name == NULL)
            p.name = default_name(a, ei_schema_names(a, schema, source->id), t->transform);
        if (!ei_transform_accepts(&p, source))
            return ei_fail_as(e, EI_INVALID, EI_CONDITION_ANALYSIS,
                              "the transform %s cannot be applied to \"%s\", which has the type %s",
                              ei_transform_name(p.transform), source->name,
                              ei_field_duck_type(a, source));
        EI_LIST_ADD(a, out, p);
    }
    return 0;
}

bool ei_term_same(const struct ei_term *a, const struct ei_term *b) {
    return a->transform == b->transform && a->parameter == b->parameter &&
           a->path.count == b->path.count && begins_with(a->path, b->path);
}

static int change_partitioning(struct ei_arena *a, struct ei_metadata *m,
                               const struct ei_term *term, bool adds, struct ei_error *e) {
    struct ei_terms kept = {0};
    const char *name = default_name(a, term->path, term->transform);
    for (size_t i = 0; i < m->partitioning.count; i++) {
        const struct ei_term *old = &m->partitioning.items[i];
        bool named = !adds && term->transform == EI_TRANSFORM_IDENTITY && old->name != NULL &&
                     strcasecmp(old->name, name) == 0;
        if (!named && !ei_term_same(old, term))
            EI_LIST_ADD(a, &kept, *old);
    }
    if (adds != (kept.count == m->partitioning.count))
        return ei_fail_as(e, EI_INVALID, EI_CONDITION_ANALYSIS, "the table is %s partitioned by %s",
                          adds ? "already" : "not", name);
    if (adds && ei_schema_at(&m->schema, term->path) == NULL)
        return no_column(a, term->path, e);
    if (adds)
        EI_LIST_ADD(a, &kept, *term);
    m->partitioning = kept;
    return 0;
}

/* ---- columns ---- */

static struct ei_field *child(struct ei_field *parent, const char *name) {
    const struct ei_field *found = ei_field_child(parent, name);
    return found != NULL ? &parent->children.items[found - parent->children.items] : NULL;
}

static void move_field(struct ei_field_list fields, size_t from, size_t to) {
    const struct ei_field moved = fields.items[from];
    if (from < to)
        memmove(fields.items + from, fields.items + from + 1, (to - from) * sizeof moved);
    else
        memmove(fields.items + to + 1, fields.items + to, (from - to) * sizeof moved);
    fields.items[to] = moved;
}

static int place_field(struct ei_arena *a, struct ei_field *parent, size_t at,
                       const struct ei_metadata_change *c, struct ei_error *e) {
    const char *name = c->after;
    const struct ei_field *after = name != NULL ? child(parent, name) : NULL;
    if (name != NULL && after == NULL)
        return no_column(a, (struct ei_strings){&name, 1}, e);
    size_t place = after != NULL ? (size_t)(after - parent->children.items) : at;
    move_field(parent->children, at, c->first ? 0 : place + (place < at));
    return 0;
}

static int exists_already(const char *name, struct ei_error *e) {
    return ei_fail_as(e, EI_EXISTS, EI_CONDITION_COLUMN_TWICE,
                      "the table has a column or field \"%s\" already", name);
}

static size_t depth_of(const struct ei_field *f) {
    size_t deepest = 0;
    for (size_t i = 0; i < f->children.count; i++) {
        size_t depth = 1 + depth_of(&f->children.items[i]);
        deepest = EI_MAX(deepest, depth);
    }
    return deepest;
}

static int add_field(struct ei_arena *a, struct ei_field *parent,
                     const struct ei_metadata_change *c, struct ei_error *e) {
    struct ei_field added = ei_field_copy(a, &c->field);
    added.name = c->path.items[c->path.count - 1];
    if (c->path.count + depth_of(&added) > EI_FIELD_DEPTH_MAX)
        return ei_fail(e, EI_LIMIT, "the field \"%s\" is nested more than %d levels deep",
                       added.name, EI_FIELD_DEPTH_MAX);
    EI_LIST_ADD(a, &parent->children, added);
    return place_field(a, parent, parent->children.count - 1, c, e);
}

static int drop_field(const struct ei_metadata *m, struct ei_field *parent,
                      const struct ei_field *f, struct ei_strings path, struct ei_error *e) {
    for (size_t i = 0; i < m->partitioning.count; i++)
        if (begins_with(m->partitioning.items[i].path, path))
            return ei_fail_as(e, EI_INVALID, EI_CONDITION_ANALYSIS,
                              "\"%s\" cannot be dropped, because the table is partitioned by it",
                              f->name);
    if (parent->children.count == 1)
        return ei_fail_as(e, EI_INVALID, EI_CONDITION_ANALYSIS,
                          "\"%s\" cannot be dropped, because no other field would be left",
                          f->name);
    move_field(parent->children, (size_t)(f - parent->children.items), parent->children.count - 1);
    parent->children.count--;
    return 0;
}

static int rename_field(struct ei_metadata *m, struct ei_field *parent, struct ei_field *f,
                        const struct ei_metadata_change *c, struct ei_error *e) {
    const struct ei_field *other = child(parent, c->name);
    if (other != NULL && other != f)
        return exists_already(c->name, e);
    for (size_t i = 0; i < m->partitioning.count; i++)
        if (begins_with(m->partitioning.items[i].path, c->path))
            m->partitioning.items[i].path.items[c->path.count - 1] = c->name;
    f->name = c->name;
    return 0;
}

static int change_type(struct ei_field *f, const struct ei_field *to, struct ei_error *e) {
    if (ei_field_same_type(f, to))
        return 0;
    if (f->type >= EI_FIELD_STRUCT || to->type >= EI_FIELD_STRUCT)
        return ei_fail_as(e, EI_INVALID, EI_CONDITION_ANALYSIS,
                          "the type of \"%s\" cannot be changed from or to a nested one: change "
                          "its fields one by one",
                          f->name);
    f->type = to->type;
    f->precision = to->precision;
    f->scale = to->scale;
    f->length = to->length;
    return 0;
}

static int change_column(struct ei_arena *a, struct ei_metadata *m,
                         const struct ei_metadata_change *c, struct ei_error *e) {
    struct ei_field *parent = NULL, *f = &m->schema;
    EI_ASSERT(c->path.count > 0);
    for (size_t i = 0; i < c->path.count; i++) {
        parent = f;
        f = parent != NULL ? child(parent, c->path.items[i]) : NULL;
    }
    if (parent == NULL || (f == NULL && c->kind != EI_CHANGE_ADD_COLUMN))
        return c->optional && c->kind == EI_CHANGE_DROP_COLUMN ? 0 : no_column(a, c->path, e);
    if (parent->type != EI_FIELD_STRUCT && c->kind != EI_CHANGE_COLUMN_TYPE &&
        c->kind != EI_CHANGE_COLUMN_REQUIRED)
        return ei_fail_as(e, EI_INVALID, EI_CONDITION_ANALYSIS,
                          "\"%s\" is not a struct: the structs in lists and maps are named "
                          "element, key and value",
                          parent->name);
    switch (c->kind) {
    case EI_CHANGE_ADD_COLUMN:
        return f == NULL     ? add_field(a, parent, c, e)
               : c->optional ? 0
                             : exists_already(f->name, e);
    case EI_CHANGE_DROP_COLUMN:
        return drop_field(m, parent, f, c->path, e);
    case EI_CHANGE_RENAME_COLUMN:
        return rename_field(m, parent, f, c, e);
    case EI_CHANGE_COLUMN_TYPE:
        return change_type(f, &c->field, e);
    case EI_CHANGE_COLUMN_REQUIRED:
        f->required = c->field.required;
        return 0;
    case EI_CHANGE_COLUMN_COMMENT:
        f->comment = c->value;
        ei_field_set_metadata(a, f, "comment", NULL);
        return 0;
    case EI_CHANGE_COLUMN_DEFAULT:
        f->write_default = c->field.write_default;
        ei_field_set_metadata_text(a, f, EI_KEY_DEFAULT, c->value);
        return 0;
    default:
        return place_field(a, parent, (size_t)(f - parent->children.items), c, e);
    }
}

int ei_metadata_apply(struct ei_arena *a, struct ei_metadata *m, const struct ei_metadata_change *c,
                      struct ei_error *e) {
    if (c->kind <= EI_CHANGE_MOVE_COLUMN)
        return change_column(a, m, c, e);
    if (c->kind == EI_CHANGE_ADD_PARTITION || c->kind == EI_CHANGE_DROP_PARTITION)
        return change_partitioning(a, m, c->terms.items, c->kind == EI_CHANGE_ADD_PARTITION, e);
    if (c->kind == EI_CHANGE_PROPERTY)
        ei_property_set(a, &m->properties, c->name, c->value);
    if (c->kind == EI_CHANGE_COMMENT)
        m->comment = c->value;
    for (size_t i = 0; i < c->terms.count; i++)
        if (ei_schema_at(&m->schema, c->terms.items[i].path) == NULL)
            return no_column(a, c->terms.items[i].path, e);
    return 0;
}

/* ---- schema evolution ---- */

void ei_field_make_optional(struct ei_field *f) {
    f->required = false;
    for (size_t i = 0; i < f->children.count; i++)
        ei_field_make_optional(&f->children.items[i]);
    if (f->type == EI_FIELD_MAP)
        f->children.items[0].required = true;
}

static bool is_widening(const struct ei_field *from, const struct ei_field *to) {
    if (from->type == EI_FIELD_DECIMAL && to->type == EI_FIELD_DECIMAL)
        return to->precision > from->precision && to->scale >= from->scale &&
               to->precision - to->scale >= from->precision - from->scale;
    return (from->type >= EI_FIELD_BYTE && to->type <= EI_FIELD_LONG && from->type < to->type) ||
           (from->type == EI_FIELD_FLOAT && to->type == EI_FIELD_DOUBLE);
}

void ei_schema_evolve(struct ei_arena *a, struct ei_strings path, const struct ei_field *table,
                      const struct ei_field *data, bool widens, struct ei_metadata_changes *out) {
    if (table == NULL || (widens && is_widening(table, data))) {
        struct ei_metadata_change c = {table == NULL ? EI_CHANGE_ADD_COLUMN : EI_CHANGE_COLUMN_TYPE,
                                       path, ei_field_copy(a, data), .optional = true};
        ei_field_make_optional(&c.field);
        EI_LIST_ADD(a, out, c);
        return;
    }
    for (size_t i = 0; table->type == data->type && i < data->children.count; i++) {
        const struct ei_field *field = &data->children.items[i];
        struct ei_strings longer = ei_strings_copy(a, path);
        EI_LIST_ADD(a, &longer, field->name);
        ei_schema_evolve(a, longer, ei_field_child(table, field->name), field, widens, out);
    }
}
