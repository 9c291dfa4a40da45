/* Trees of fields, and their types in DuckDB and Spark. */
#include "storage/schema/schema.h"

#include "foundation/base/mem.h"
#include "sql/runtime/types/type.h"

#include <json-c/json.h>
#include <strings.h>

static const struct {
    const char *duck;
    enum ei_value_kind value;
    enum ei_spark_kind spark;
} TYPES[] = {
#define X(name, value, duck, spark) {duck, EI_VALUE_##value, EI_SPARK_##spark},
    EI_FIELD_TYPES(X)
#undef X
};

enum ei_value_kind ei_field_value_kind(const struct ei_field *f) {
    return TYPES[f->type].value;
}

const struct ei_field *ei_field_child(const struct ei_field *parent, const char *name) {
    const struct ei_field *found = NULL;
    for (size_t i = 0; i < parent->children.count; i++) {
        const struct ei_field *f = &parent->children.items[i];
        if (strcmp(f->name, name) == 0)
            return f;
        if (found == NULL && strcasecmp(f->name, name) == 0)
            found = f;
    }
    return found;
}

static size_t find_path(const struct ei_field *parent, int32_t id, const struct ei_field **path,
                        size_t depth) {
    size_t found = 0;
    for (size_t i = 0; found == 0 && depth < EI_FIELD_DEPTH_MAX && i < parent->children.count;
         i++) {
        path[depth] = &parent->children.items[i];
        found = path[depth]->id == id ? depth + 1 : find_path(path[depth], id, path, depth + 1);
    }
    return found;
}

size_t ei_schema_path(const struct ei_field *root, int32_t id,
                      const struct ei_field *path[EI_FIELD_DEPTH_MAX]) {
    return find_path(root, id, path, 0);
}

const struct ei_field *ei_schema_find(const struct ei_field *root, int32_t id) {
    const struct ei_field *path[EI_FIELD_DEPTH_MAX];
    size_t depth = ei_schema_path(root, id, path);
    return depth > 0 ? path[depth - 1] : NULL;
}

int32_t ei_schema_max_id(const struct ei_field *root) {
    int32_t max = root->id;
    for (size_t i = 0; i < root->children.count; i++) {
        int32_t below = ei_schema_max_id(&root->children.items[i]);
        max = EI_MAX(max, below);
    }
    return max;
}

int32_t ei_schema_number(struct ei_field *root, int32_t last_id) {
    for (size_t i = 0; i < root->children.count; i++)
        if (root->children.items[i].id == 0 && last_id < INT32_MAX)
            root->children.items[i].id = ++last_id;
    for (size_t i = 0; i < root->children.count; i++)
        last_id = ei_schema_number(&root->children.items[i], last_id);
    return last_id;
}

struct ei_field ei_field_copy(struct ei_arena *a, const struct ei_field *f) {
    struct ei_field copy = *f;
    copy.name = ei_arena_strdup(a, f->name);
    copy.physical_name = ei_arena_strdup(a, f->physical_name);
    copy.comment = ei_arena_strdup(a, f->comment);
    copy.metadata = ei_arena_strdup(a, f->metadata);
    copy.udt = ei_arena_strdup(a, f->udt);
    copy.mapped_names = ei_strings_copy(a, f->mapped_names);
    copy.initial_default = ei_value_copy(a, f->initial_default);
    copy.write_default = ei_value_copy(a, f->write_default);
    copy.children = (struct ei_field_list){0};
    for (size_t i = 0; i < f->children.count; i++)
        EI_LIST_ADD(a, &copy.children, ei_field_copy(a, &f->children.items[i]));
    return copy;
}

bool ei_field_same_type(const struct ei_field *a, const struct ei_field *b) {
    bool same = a->type == b->type && a->precision == b->precision && a->scale == b->scale &&
                a->length == b->length && a->children.count == b->children.count;
    for (size_t i = 0; same && i < a->children.count; i++) {
        const struct ei_field *x = &a->children.items[i], *y = &b->children.items[i];
        same = ei_field_same_type(x, y) &&
               (a->type != EI_FIELD_STRUCT || strcasecmp(x->name, y->name) == 0);
    }
    return same;
}

/* ---- to other type systems ---- */

void ei_field_put_duck_type(const struct ei_field *f, struct ei_buf *out) {
    bool list = f->type == EI_FIELD_LIST;
    ei_buf_puts(out, TYPES[f->type].duck);
    if (f->type == EI_FIELD_DECIMAL)
        ei_buf_printf(out, "(%u,%u)", f->precision, f->scale);
    for (size_t i = 0; i < f->children.count; i++) {
        ei_buf_puts(out, list ? "" : i == 0 ? "(" : ", ");
        if (f->type == EI_FIELD_STRUCT) {
            ei_buf_sql_ident(out, f->children.items[i].name);
            ei_buf_putc(out, ' ');
        }
        ei_field_put_duck_type(&f->children.items[i], out);
    }
    if (f->children.count > 0)
        ei_buf_puts(out, list ? "[]" : ")");
}

const char *ei_field_duck_type(struct ei_arena *a, const struct ei_field *f) {
    struct ei_buf text = {0};
    ei_field_put_duck_type(f, &text);
    return ei_arena_adopt(a, ei_buf_steal(&text));
}

static const char *metadata_with_comment(struct ei_arena *a, const struct ei_field *f) {
    if (f->comment == NULL)
        return f->metadata != NULL && strcmp(f->metadata, "{}") != 0 ? f->metadata : NULL;
    json_object *o = json_tokener_parse(f->metadata != NULL ? f->metadata : "{}");
    const char *text = f->metadata;
    if (json_object_is_type(o, json_type_object)) {
        (void)json_object_object_add(o, "comment", json_object_new_string(f->comment));
        text =
            ei_arena_strdup(a, json_object_to_json_string_ext(o, JSON_C_TO_STRING_NOSLASHESCAPE));
    }
    json_object_put(o);
    return text;
}

static struct ei_spark_type *spark_type(struct ei_arena *a, const struct ei_field *f) {
    struct ei_spark_type *t = ei_arena_alloc(a, sizeof *t);
    if (f->udt != NULL && (*t = ei_spark_schema_read(a, f->udt)).kind != EI_SPARK_UNKNOWN) {
        t->required = f->required;
        return t;
    }
    *t = (struct ei_spark_type){TYPES[f->type].spark, f->type == EI_FIELD_TIME ? 6 : f->precision,
                                f->scale, .required = f->required};
    const struct ei_spark_type **link = &t->child;
    for (size_t i = 0; i < f->children.count; i++) {
        const struct ei_field *child = &f->children.items[i];
        struct ei_spark_type *member = spark_type(a, child);
        if (f->type == EI_FIELD_STRUCT) {
            member->name = child->name;
            member->metadata = metadata_with_comment(a, child);
        }
        *link = member;
        link = &member->next;
    }
    return t;
}

const struct ei_spark_type *ei_field_spark_type(struct ei_arena *a, const struct ei_field *f) {
    return spark_type(a, f);
}

/* ---- from them ---- */

static void take_metadata(struct ei_arena *a, const char *metadata, struct ei_field *f) {
    json_object *o = metadata != NULL ? json_tokener_parse(metadata) : NULL, *comment;
    f->metadata = ei_arena_strdup(a, metadata);
    if (json_object_object_get_ex(o, "comment", &comment))
        f->comment = ei_arena_strdup(a, json_object_get_string(comment));
    json_object_put(o);
}

static int refuse_type(const char *name, const char *type, struct ei_error *e) {
    return ei_fail(e, EI_UNSUPPORTED,
                   "the column %s has the type %s, which this table cannot hold: cast it", name,
                   type);
}

int ei_field_of_spark(struct ei_arena *a, const char *name, const struct ei_spark_type *type,
                      struct ei_field *out, struct ei_error *e) {
    size_t i = 0;
    while (i < EI_ARRAY_LEN(TYPES) && TYPES[i].spark != type->kind)
        i++;
    *out = (struct ei_field){ei_arena_strdup(a, name)};
    if (i == EI_ARRAY_LEN(TYPES))
        return refuse_type(name, ei_type_name(a, type), e);
    out->type = (enum ei_field_type)i;
    if (type->vector || type->udt.at != type->udt.end) {
        struct ei_buf json = {0};
        ei_type_json(type, &json);
        out->udt = ei_arena_adopt(a, ei_buf_steal(&json));
    }
    if (out->type == EI_FIELD_DECIMAL) {
        out->precision = type->precision;
        out->scale = type->scale;
    }
    for (const struct ei_spark_type *c = type->child; c != NULL; c = c->next) {
        struct ei_field child;
        bool key = out->type == EI_FIELD_MAP && c == type->child;
        const char *part = out->type == EI_FIELD_LIST ? "element" : key ? "key" : "value";
        if (ei_field_of_spark(a, out->type == EI_FIELD_STRUCT ? c->name : part, c, &child, e) != 0)
            return -1;
        child.required = c->required || key;
        take_metadata(a, c->metadata, &child);
        EI_LIST_ADD(a, &out->children, child);
    }
    return 0;
}

int ei_field_of_duck(struct ei_arena *a, const char *name, const char *type, struct ei_field *out,
                     struct ei_error *e) {
    for (enum ei_field_type t = EI_FIELD_DATE; t < EI_FIELD_STRUCT; t++)
        if (strcmp(TYPES[t].duck, type) == 0) {
            *out = (struct ei_field){ei_arena_strdup(a, name), t};
            return 0;
        }
    const char *seen = ei_spark_type_seen(a, type);
    if (seen == NULL)
        return refuse_type(name, type, e);
    struct ei_spark_type spark = ei_spark_type_read(a, seen);
    return ei_field_of_spark(a, name, &spark, out, e);
}

struct ei_field ei_schema_of_ddl(struct ei_arena *a, const char *ddl) {
    struct ei_spark_type type = ei_spark_ddl_parse(a, ddl);
    struct ei_field schema;
    EI_ASSERT(type.kind == EI_SPARK_STRUCT);
    int rc = ei_field_of_spark(a, "", &type, &schema, NULL);
    EI_ASSERT(rc == 0);
    return schema;
}

/* ---- rows and properties ---- */

void ei_table_rows_add(struct ei_table_rows *rows, const struct ei_value *values) {
    EI_LIST_ADD(&rows->memory, rows,
                ei_value_copy(&rows->memory, ei_value_items(values, rows->schema.children.count)));
}

void ei_table_rows_release(struct ei_table_rows *rows) {
    ei_arena_release(&rows->memory);
    *rows = (struct ei_table_rows){0};
}

const char *ei_property(struct ei_options properties, const char *key) {
    for (size_t i = properties.count; i-- > 0;)
        if (strcasecmp(properties.items[i].key, key) == 0)
            return properties.items[i].value;
    return NULL;
}
