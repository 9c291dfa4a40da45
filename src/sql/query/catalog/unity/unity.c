/* One catalog of a Unity Catalog server. It names the locations of tables, and vends credentials.
 */
#include "sql/query/catalog/external/external.h"

#include "foundation/base/mem.h"
#include "sql/catalog/documents.h"

#include <ctype.h>
#include <string.h>

#define API "/api/2.1/unity-catalog"

static const char *catalog_name(const struct ei_external *x) {
    return ei_external_setting(x, "warehouse", x->base.name);
}

/* r->url is a path below the API. */
static int call(struct ei_external *x, struct ei_external_request *r, struct ei_error *e) {
    const char *uri = ei_catalog_path(x->arena, ei_external_setting(x, "uri", "/"));
    r->url =
        ei_arena_printf(x->arena, "%s%s/%s", uri, ei_file_ends_with(uri, API) ? "" : API, r->url);
    int rc = ei_external_send(x, r, e);
    if (rc != 0 && ei_file_ends_with(ei_doc_text(r->reply, "error_code"), "ALREADY_EXISTS"))
        e->code = EI_EXISTS;
    return rc;
}

static int send_change(struct ei_external *x, const char *method, const char *path,
                       json_object *body, struct ei_error *e) {
    return call(
        x, &(struct ei_external_request){method, path, ei_external_json(body), .changes = true}, e);
}

static const char *path_of(const struct ei_external *x, const char *schema, const char *table) {
    const char *name = ei_arena_printf(x->arena, "%s.%s%s%s", catalog_name(x), schema,
                                       table != NULL ? "." : "", table != NULL ? table : "");
    return ei_arena_printf(x->arena, "%s/%s", table != NULL ? "tables" : "schemas",
                           ei_external_escape(x, name));
}

static bool is_missing(const struct ei_external_request *r) {
    return r->status == 404 && r->reply != NULL &&
           !ei_doc_is(r->reply, "error_code", "CATALOG_NOT_FOUND");
}

/* ---- tables ---- */

/* Asks for a table, or without its id for the location of a new one. */
static int grant(struct ei_external *x, const char *location, const char *table_id,
                 struct ei_error *e) {
    static const struct ei_option NAMES[] = {{"s3.access-key-id", "access_key_id"},
                                             {"s3.secret-access-key", "secret_access_key"},
                                             {"s3.session-token", "session_token"}};
    const char *path =
        table_id != NULL ? "temporary-table-credentials" : "temporary-path-credentials";
    json_object *body = ei_external_object(x);
    struct ei_options vended = {0};
    if (location == NULL || strncmp(location, "s3", 2) != 0 ||
        ei_external_setting(x, NAMES[0].key, NULL) != NULL)
        return ei_external_grant(x, location, vended, e);
    ei_doc_set_text(body, table_id != NULL ? "table_id" : "url",
                    table_id != NULL ? table_id : location);
    ei_doc_set_text(body, "operation", table_id != NULL ? "READ_WRITE" : "PATH_CREATE_TABLE");
    struct ei_external_request r = {"POST", path, ei_external_json(body)};
    int rc = call(x, &r, e);
    if (r.status / 100 == 4 && table_id != NULL) {
        ei_doc_set_text(body, "operation", "READ");
        r = (struct ei_external_request){"POST", path, ei_external_json(body)};
        rc = call(x, &r, e);
    }
    for (size_t i = 0; i < EI_ARRAY_LEN(NAMES); i++)
        EI_LIST_ADD(x->arena, &vended,
                    ((struct ei_option){
                        NAMES[i].key,
                        ei_doc_text(ei_doc_get(r.reply, "aws_temp_credentials"), NAMES[i].value)}));
    return rc == 0 ? ei_external_grant(x, location, vended, e)
                   : ei_wrap(e, "no credentials for %s", location);
}

static struct ei_table_definition *table_of(const struct ei_external *x, const char *schema,
                                            json_object *table) {
    struct ei_table_definition *d = ei_external_define(x, schema, ei_doc_text(table, "name"));
    d->kind = ei_doc_is(table, "table_type", "VIEW")      ? EI_DEFINITION_VIEW
              : ei_doc_is(table, "table_type", "MANAGED") ? EI_DEFINITION_MANAGED
                                                          : EI_DEFINITION_EXTERNAL;
    d->comment = ei_doc_optional(x->arena, table, "comment");
    return d;
}

static int read_columns(struct ei_arena *a, json_object *table, struct ei_table_definition *d,
                        struct ei_error *e) {
    EI_DOC_EACH(column, table, "columns")
        if (ei_catalog_add_column(a, d, ei_doc_text(column, "name"),
                                  ei_doc_text(column, "type_text"), ei_doc_text(column, "comment"),
                                  e) != 0)
            return -1;
    for (size_t i = 0; i == d->partition_by.count; i++) {
        EI_DOC_EACH(column, table, "columns")
            if (ei_doc_int(column, "partition_index", -1) == (int64_t)i)
                EI_LIST_ADD(a, &d->partition_by, d->columns.items[column_index].name);
    }
    return 0;
}

static int get_table(struct ei_external *x, struct ei_table_name name,
                     struct ei_table_definition **out, struct ei_error *e) {
    struct ei_external_request r = {"GET", path_of(x, name.database, name.name)};
    struct ei_arena *a = x->arena;
    if (call(x, &r, e) != 0)
        return is_missing(&r) ? 0 : -1;
    struct ei_table_definition *d = *out = table_of(x, name.database, r.reply);
    d->spark.declared = true;
    if (d->kind == EI_DEFINITION_VIEW) {
        d->spark.text = ei_arena_strdup(a, ei_doc_text(r.reply, "view_definition"));
        d->spark.database = ei_arena_printf(a, "%s:%s", x->base.name, name.database);
        return read_columns(a, r.reply, d, e);
    }
    d->format = ei_arena_lower(a, ei_doc_text(r.reply, "data_source_format"));
    d->source = d->location = ei_catalog_path(a, ei_doc_text(r.reply, "storage_location"));
    if (d->location == NULL || strcmp(d->format, "iceberg") == 0)
        return ei_fail(e, EI_UNSUPPORTED,
                       "%s is neither a Delta table nor one of plain files; Iceberg tables need a "
                       "catalog of the type rest",
                       d->key);
    const struct ei_options all = ei_doc_options(a, r.reply, "properties");
    for (size_t i = 0; i < all.count; i++) {
        size_t prefix =
            strncmp(all.items[i].key, "option.", strlen("option.")) == 0 ? strlen("option.") : 0;
        EI_LIST_ADD(a, prefix > 0 ? &d->options : &d->properties,
                    ((struct ei_option){all.items[i].key + prefix, all.items[i].value}));
    }
    if (!ei_format_is_open(d->format) && read_columns(a, r.reply, d, e) != 0)
        return -1;
    return grant(x, d->location, ei_doc_text(r.reply, "table_id"), e);
}

static int get_database(struct ei_external *x, const char *name, struct ei_table_definition **out,
                        struct ei_error *e) {
    struct ei_external_request r = {"GET", path_of(x, name, NULL)};
    if (call(x, &r, e) != 0)
        return is_missing(&r) ? 0 : -1;
    *out = ei_external_define(x, name, NULL);
    (*out)->comment = ei_doc_optional(x->arena, r.reply, "comment");
    (*out)->properties = ei_doc_options(x->arena, r.reply, "properties");
    return 0;
}

static int stage(struct ei_external *x, struct ei_table_definition *d, struct ei_error *e) {
    struct ei_table_definition *schema = NULL;
    if (d->location == NULL)
        return ei_external_unsupported(x, "a new table without a LOCATION", e);
    if (d->spark.hive || strcmp(d->format, "iceberg") == 0)
        return ei_external_unsupported(x, "a Hive or Iceberg table", e);
    if (get_database(x, d->name.database, &schema, e) != 0)
        return -1;
    d->kind = EI_DEFINITION_EXTERNAL;
    d->source = d->location;
    return schema != NULL
               ? grant(x, d->location, NULL, e)
               : ei_fail(e, EI_NOT_FOUND, "there is no database \"%s\"", d->name.database);
}

static const char *type_name(const struct ei_spark_type *t) {
#define X(name, duck, spark, number) [EI_SPARK_##name] = #name,
    static const char *const NAMES[] = {[EI_SPARK_UNKNOWN] = "NULL", EI_SPARK_TYPES(X)};
#undef X
    return t->kind == EI_SPARK_INTEGER ? "INT"
           : ei_type_is_interval(t)    ? "INTERVAL"
                                       : NAMES[t->kind];
}

static json_object *column_of(struct ei_external *x, const struct ei_table_definition *d,
                              size_t i) {
    const struct ei_table_column *c = &d->columns.items[i];
    const struct ei_spark_type *type = ei_catalog_column_type(x->arena, c);
    json_object *out = json_object_new_object();
    ei_doc_set_text(out, "name", c->name);
    ei_doc_set_text(out, "type_text", ei_type_name(x->arena, type));
    ei_doc_set_text(out, "type_json",
                    ei_external_json(ei_external_hold(x, ei_catalog_column_json(x->arena, c))));
    ei_doc_set_text(out, "type_name", type_name(type));
    ei_doc_set_int(out, "position", (int64_t)i);
    ei_doc_set_flag(out, "nullable", !c->not_null);
    ei_doc_set_optional(out, "comment", c->comment);
    if (ei_catalog_key_index(d, c) >= 0)
        ei_doc_set_int(out, "partition_index", ei_catalog_key_index(d, c));
    return out;
}

static int change_table(struct ei_external *x, const struct ei_catalog_change *change,
                        struct ei_error *e) {
    const struct ei_table_definition *d = change->definition;
    if (d == NULL)
        return send_change(x, "DELETE", path_of(x, change->name.database, change->name.name), NULL,
                           e);
    if (change->revision != 0 || d->location == NULL || d->format == NULL)
        return ei_external_unsupported(x,
                                       change->revision != 0
                                           ? "renaming or redefining a table"
                                           : "a new view, or a table without USING and LOCATION,",
                                       e);
    json_object *body = ei_external_object(x), *properties = ei_doc_object(body, "properties");
    char *format = ei_arena_strdup(x->arena, d->format);
    for (char *p = format; *p != '\0'; p++)
        *p = (char)toupper((unsigned char)*p);
    ei_doc_set_text(body, "catalog_name", catalog_name(x));
    ei_doc_set_text(body, "schema_name", change->name.database);
    ei_doc_set_text(body, "name", change->name.name);
    ei_doc_set_text(body, "table_type", "EXTERNAL");
    ei_doc_set_text(body, "data_source_format", format);
    ei_doc_set_text(body, "storage_location", ei_catalog_uri(x->arena, d->location));
    ei_doc_set_optional(body, "comment", d->comment);
    ei_doc_add_options(properties, d->properties);
    for (size_t i = 0; i < d->options.count; i++)
        ei_doc_put(properties, ei_arena_printf(x->arena, "option.%s", d->options.items[i].key),
                   d->options.items[i].value);
    for (size_t i = 0; i < d->columns.count; i++)
        ei_doc_append(body, "columns", column_of(x, d, i));
    return send_change(x, "POST", "tables", body, e);
}

/* ---- schemas ---- */

static int change_database(struct ei_external *x, const struct ei_catalog_change *change,
                           struct ei_error *e) {
    const struct ei_table_definition *d = change->definition;
    const char *path = path_of(x, change->name.database, NULL);
    json_object *body = ei_external_object(x);
    if (d == NULL)
        return send_change(x, "DELETE", path, NULL, e);
    if (d->location != NULL)
        return ei_external_unsupported(x, "the LOCATION of a database", e);
    ei_doc_set_optional(body, "comment", d->comment);
    ei_doc_add_options(ei_doc_object(body, "properties"), d->properties);
    if (change->revision != 0)
        return send_change(x, "PATCH", path, body, e);
    ei_doc_set_text(body, "catalog_name", catalog_name(x));
    ei_doc_set_text(body, "name", change->name.database);
    return send_change(x, "POST", "schemas", body, e);
}

static int list(struct ei_external *x, const struct ei_catalog_listing *l,
                struct ei_catalog_page *out, struct ei_error *e) {
    bool tables = l->space == EI_CATALOG_TABLES;
    struct ei_external_request r = {
        "GET",
        ei_arena_printf(x->arena, "%s?catalog_name=%s%s%s%s%s", tables ? "tables" : "schemas",
                        ei_external_escape(x, catalog_name(x)), tables ? "&schema_name=" : "",
                        tables ? ei_external_escape(x, l->database) : "",
                        l->token != NULL ? "&page_token=" : "",
                        l->token != NULL ? ei_external_escape(x, l->token) : "")};
    if (call(x, &r, e) != 0)
        return -1;
    EI_DOC_EACH(item, r.reply, tables ? "tables" : "schemas")
        EI_LIST_ADD(x->arena, out,
                    tables ? table_of(x, l->database, item)
                           : ei_external_define(x, ei_doc_text(item, "name"), NULL));
    out->next = ei_doc_optional(x->arena, r.reply, "next_page_token");
    return 0;
}

const struct ei_external_kind ei_catalog_unity = {.type = "unity",
                                                  .default_database = "default",
                                                  .default_format = "delta",
                                                  .get_table = get_table,
                                                  .get_database = get_database,
                                                  .list = list,
                                                  .stage = stage,
                                                  .change_table = change_table,
                                                  .change_database = change_database};
