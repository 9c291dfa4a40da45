/* Table definitions as entries of the masters' catalog, and the conversion of earlier entries. */
#include "sql/statement/entry.h"

#include "foundation/base/hash.h"
#include "foundation/base/mem.h"
#include "sql/runtime/files/options.h"
#include "storage/text/sql.h"

#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

/* ---- Earlier releases kept Spark's definition as a JSON text under this key of `stats`. ---- */

#define EARLIER "properties"

static const char *text_of(struct ei_arena *a, struct json_object *object, const char *key) {
    return ei_arena_strdup(a, json_object_get_string(json_object_object_get(object, key)));
}

static struct json_object *item_of(struct json_object *object, const char *key, size_t i) {
    struct json_object *list = json_object_object_get(object, key);
    return json_object_is_type(list, json_type_array) ? json_object_array_get_idx(list, i) : NULL;
}

static struct ei_strings strings_of(struct ei_arena *a, struct json_object *object,
                                    const char *key) {
    struct ei_strings out = {0};
    for (struct json_object *item; (item = item_of(object, key, out.count)) != NULL;)
        EI_LIST_ADD(a, &out, ei_arena_strdup(a, json_object_get_string(item)));
    return out;
}

static struct ei_options options_of(struct ei_arena *a, struct json_object *map) {
    struct ei_options out = {0};
    if (!json_object_is_type(map, json_type_object))
        return out;
    json_object_object_foreach(map, key, value) {
        const struct ei_option option = {ei_arena_strdup(a, key), text_of(a, map, key)};
        if (value != NULL)
            EI_LIST_ADD(a, &out, option);
    }
    return out;
}

/* Only a default that means the same in both dialects is converted. They cast a fraction to an
 * integer differently, for example. */
static const char *convert_default(const char *spark, const char *type) {
    static const char *const SAME[][2] = {{"null", "NULL"},
                                          {"true", "true"},
                                          {"false", "false"},
                                          {"current_date", "current_date"},
                                          {"current_timestamp", "current_timestamp"},
                                          {"now", "current_timestamp"}};
    for (size_t i = 0; i < EI_ARRAY_LEN(SAME); i++) {
        const char *p = spark;
        if (ei_sql_take(&p, SAME[i][0]) && (*p == '\0' || (ei_sql_take(&p, "( )") && *p == '\0')))
            return SAME[i][1];
    }
    bool fractions = strcmp(type, "float") == 0 || strcmp(type, "double") == 0 ||
                     strncmp(type, "decimal", 7) == 0;
    bool number = spark[strspn(spark + (*spark == '-'), fractions ? "0123456789." : "0123456789") +
                        (*spark == '-')] == '\0';
    bool string = *spark == '\'' && strcmp(spark + 1 + strcspn(spark + 1, "'\\"), "'") == 0;
    return number || (string && strncmp(type, "char", 4) != 0) ? spark : NULL;
}

/* "field" is the JSON text of a struct with this one field. */
static void convert_column(struct ei_arena *a, struct json_object *old,
                           struct ei_table_definition *d) {
    const char *text = text_of(a, old, "field");
    struct json_object *schema = text != NULL ? json_tokener_parse(text) : NULL;
    struct json_object *field = item_of(schema, "fields", 0);
    struct json_object *type = json_object_object_get(field, "type");
    struct ei_table_column column = {
        .name = text_of(a, field, "name"),
        .not_null = !json_object_get_boolean(json_object_object_get(field, "nullable")),
        .comment = text_of(a, old, "comment"),
        .spark_default = text_of(a, old, "default")};
    if (column.name != NULL && type != NULL) {
        column.id = ++d->last_column_id;
        column.spark_type =
            ei_arena_strdup(a, json_object_to_json_string_ext(type, JSON_C_TO_STRING_PLAIN));
        if (column.spark_default != NULL)
            column.default_sql =
                convert_default(column.spark_default, json_object_get_string(type));
        EI_LIST_ADD(a, &d->columns, column);
    }
    json_object_put(schema);
}

static void convert(struct ei_arena *a, const char *json, struct ei_table_definition *d) {
    struct json_object *old = json_tokener_parse(json), *column;
    for (size_t i = 0; (column = item_of(old, "columns", i)) != NULL; i++)
        convert_column(a, column, d);
    d->partition_by = strings_of(a, old, "partitionBy");
    d->format = text_of(a, old, "format");
    d->location = text_of(a, old, "location");
    d->options = options_of(a, json_object_object_get(old, "options"));
    d->properties = options_of(a, json_object_object_get(old, "properties"));
    d->spark.declared = true;
    d->spark.layout = text_of(a, old, "layout");
    d->spark.text = text_of(a, old, "text");
    d->spark.database = text_of(a, old, "textDatabase");
    d->spark.settings = text_of(a, old, "settings");
    d->spark.schema_mode = text_of(a, old, "schemaMode");
    d->spark.text_columns = strings_of(a, old, "textColumns");
    if (d->kind == EI_DEFINITION_MANAGED && d->format != NULL)
        d->format = "parquet"; /* whatever was declared, this is what was written */
    json_object_put(old);
}

/* Still earlier, the comment of a table held the options of its files. */
static void convert_comment(struct ei_arena *a, struct ei_table_definition *d) {
    struct ei_file_options old;
    struct ei_error ignored;
    if (strstr(d->comment, "partitionBy=") == NULL || strchr(d->comment, ' ') != NULL ||
        ei_file_options_parse(a, d->comment, true, &old, &ignored) != 0)
        return;
    for (const char *key; (key = ei_file_names_next(a, &old.partition_by)) != NULL;)
        EI_LIST_ADD(a, &d->partition_by, key);
    d->location = old.path;
    d->spark.layout = d->comment;
    d->spark.layout_is_comment = true;
    d->spark.declared = d->partition_by.count > 0;
    d->comment = NULL;
}

/* ---- entries ---- */

static struct ei_table_name name_of(struct ei_arena *a, const char *key,
                                    enum ei_definition_kind kind) {
    size_t ending = kind == EI_DEFINITION_FUNCTION ? strlen("()") : kind > EI_DEFINITION_VIEW;
    char *name = ei_arena_strndup(a, key, strlen(key) - EI_MIN(ending, strlen(key)));
    char *dot = strchr(name, '.');
    if (dot == NULL)
        return (struct ei_table_name){NULL, kind == EI_DEFINITION_DATABASE ? name : "default",
                                      name};
    *dot = '\0';
    return (struct ei_table_name){NULL, name, dot + 1};
}

struct ei_table_definition *ei_definition_from_entry(struct ei_arena *a,
                                                     const Eider__V1__CatalogEntry *entry) {
    struct ei_table_definition *d = ei_arena_calloc(a, 1, sizeof *d);
    struct json_object *stats = json_tokener_parse(entry->stats);
    const char *earlier = json_object_get_string(json_object_object_get(stats, EARLIER));
    d->kind = (enum ei_definition_kind)entry->kind;
    d->name = name_of(a, entry->name, d->kind);
    d->source = ei_arena_strdup(a, entry->sql);
    d->owner = ei_arena_strdup(a, entry->owner);
    d->revision = entry->revision;
    d->fingerprint = ei_hash_bytes(entry->comment, strlen(entry->comment)) * 31 + 1;
    if (entry->definition.len > 0)
        d->fingerprint += ei_hash_bytes(entry->definition.data, entry->definition.len);
    d->key = ei_arena_strdup(a, entry->name);
    d->created_ms = entry->created_ms;
    d->statistics = ei_arena_strdup(a, entry->stats);
    d->refused = entry->refused;
    d->revoked = entry->revoked;
    d->comment = entry->comment[0] != '\0' ? ei_arena_strdup(a, entry->comment) : NULL;
    d->cached = json_object_get_boolean(json_object_object_get(stats, "cached"));
    if (entry->definition.len > 0)
        ei_definition_decode(a, entry->definition.data, entry->definition.len, d);
    else if (earlier != NULL && earlier[0] != '\0')
        convert(a, earlier, d);
    else if (d->comment != NULL)
        convert_comment(a, d);
    json_object_put(stats);
    return d;
}

const char *ei_definition_stored_comment(const struct ei_table_definition *d) {
    return d->spark.layout_is_comment ? d->spark.layout : d->comment;
}

void ei_definition_to_entry(const struct ei_table_definition *d, Eider__V1__CatalogEntry *entry) {
    struct json_object *stats = json_tokener_parse(entry->stats);
    struct ei_buf bytes = {0};
    ei_definition_encode(d, &bytes);
    free(entry->definition.data);
    entry->definition = (ProtobufCBinaryData){bytes.len, (uint8_t *)bytes.data};
    ei_message_set(&entry->comment, d->comment);
    if (json_object_object_get(stats, EARLIER) != NULL) {
        json_object_object_del(stats, EARLIER);
        ei_message_set(&entry->stats,
                       json_object_to_json_string_ext(stats, JSON_C_TO_STRING_PLAIN));
    }
    json_object_put(stats);
}

void ei_definition_set_statistics(struct ei_arena *a, struct ei_table_definition *d,
                                  uint64_t kept_bytes, const char *figures) {
    struct json_object *old = json_tokener_parse(d->statistics != NULL ? d->statistics : "");
    struct json_object *more = json_tokener_parse(figures != NULL ? figures : "");
    struct json_object *out = json_object_new_object(),
                       *earlier = json_object_object_get(old, EARLIER);
    if (kept_bytes > 0) /* the masters expect it first */
        json_object_object_add(out, "kept_bytes", json_object_new_uint64(kept_bytes));
    if (json_object_is_type(more, json_type_object)) {
        json_object_object_foreach(more, key, value) {
            json_object_object_add(out, key, json_object_get(value));
        }
    }
    if (d->cached || json_object_object_get(out, "cached") != NULL)
        json_object_object_add(out, "cached", json_object_new_boolean(d->cached));
    if (earlier != NULL)
        json_object_object_add(out, EARLIER, json_object_get(earlier));
    d->statistics =
        json_object_object_length(out) > 0
            ? ei_arena_strdup(a, json_object_to_json_string_ext(out, JSON_C_TO_STRING_PLAIN))
            : "";
    json_object_put(old);
    json_object_put(more);
    json_object_put(out);
}
