/* Texts, maps and columns, to and from JSON. */
#include "sql/catalog/documents.h"

#include <strings.h>

const char *ei_doc_optional(struct ei_arena *a, json_object *doc, const char *path) {
    const char *text = ei_doc_text(doc, path);
    return text[0] != '\0' ? ei_arena_strdup(a, text) : NULL;
}

struct ei_strings ei_doc_strings(struct ei_arena *a, json_object *doc, const char *path) {
    struct ei_strings out = {0};
    EI_DOC_EACH(item, doc, path)
        EI_LIST_ADD(a, &out, ei_arena_strdup(a, ei_doc_text(item, "")));
    return out;
}

struct ei_options ei_doc_options(struct ei_arena *a, json_object *doc, const char *path) {
    struct ei_options out = {0};
    EI_DOC_MEMBERS(member, doc, path)
        if (member.val != NULL)
            EI_LIST_ADD(
                a, &out,
                ((struct ei_option){ei_arena_strdup(a, member.key),
                                    ei_arena_strdup(a, json_object_get_string(member.val))}));
    return out;
}

void ei_doc_set_optional(json_object *doc, const char *path, const char *text) {
    if (text != NULL && text[0] != '\0')
        ei_doc_set_text(doc, path, text);
}

void ei_doc_put(json_object *object, const char *key, const char *text) {
    if (text != NULL)
        (void)json_object_object_add(object, key, json_object_new_string(text));
    else
        json_object_object_del(object, key);
}

void ei_doc_add_options(json_object *object, struct ei_options options) {
    for (size_t i = 0; i < options.count; i++)
        ei_doc_put(object, options.items[i].key, options.items[i].value);
}

static const char *type_json(struct ei_arena *a, const struct ei_spark_type *t) {
    struct ei_buf json = {0};
    ei_type_json(t, &json);
    return ei_arena_adopt(a, ei_buf_steal(&json));
}

int ei_catalog_add_column(struct ei_arena *a, struct ei_table_definition *d, const char *name,
                          const char *type, const char *comment, struct ei_error *e) {
    const struct ei_spark_type t = ei_spark_schema_read(a, type);
    if (t.kind == EI_SPARK_UNKNOWN)
        return ei_fail(e, EI_UNSUPPORTED, "the type %.100s of the column %.100s is not supported",
                       type, name);
    const struct ei_table_column column = {
        .id = ++d->last_column_id,
        .name = ei_arena_strdup(a, name),
        .type = ei_type_duck(a, &t),
        .comment = comment[0] != '\0' ? ei_arena_strdup(a, comment) : NULL,
        .spark_type = type_json(a, &t)};
    EI_LIST_ADD(a, &d->columns, column);
    return 0;
}

const struct ei_spark_type *ei_catalog_column_type(struct ei_arena *a,
                                                   const struct ei_table_column *c) {
    if (c->spark_type != NULL)
        return ei_type_keep(a, ei_spark_schema_read(a, c->spark_type));
    const char *type = c->type != NULL ? c->type : "", *seen = ei_spark_type_seen(a, type);
    return ei_type_keep(a, ei_spark_type_read(a, seen != NULL ? seen : type));
}

json_object *ei_catalog_column_json(struct ei_arena *a, const struct ei_table_column *c) {
    json_object *field = json_object_new_object();
    ei_doc_set_text(field, "name", c->name);
    ei_doc_set(field, "type", json_tokener_parse(type_json(a, ei_catalog_column_type(a, c))));
    ei_doc_set_flag(field, "nullable", !c->not_null);
    ei_doc_set(field, "metadata",
               json_tokener_parse(c->spark_metadata != NULL ? c->spark_metadata : "{}"));
    ei_doc_set_optional(field, "metadata.comment", c->comment);
    return field;
}

int ei_catalog_key_index(const struct ei_table_definition *d, const struct ei_table_column *c) {
    for (size_t i = 0; i < d->partition_by.count; i++)
        if (strcasecmp(d->partition_by.items[i], c->name) == 0)
            return (int)i;
    return -1;
}
