/* Iceberg's REST catalog. The server writes the metadata files; the format makes the commits. */
#include "sql/query/catalog/external/external.h"

#include "foundation/base/mem.h"
#include "sql/query/catalog/rest/view.h"

#include <string.h>

#define CONFIG_MS 60000
#define HAS_VIEWS "view-endpoints-supported"
#define ANY_SCHEMA                                                                                 \
    "{\"type\":\"struct\",\"schema-id\":0,\"fields\":[{\"id\":1,\"name\":\"a\",\"type\":\"int\","  \
    "\"required\":false}]}"

/* ---- requests ---- */

static const char *base_url(const struct ei_external *x) {
    return ei_catalog_path(x->arena, ei_external_setting(x, "uri", "/"));
}

static void add_settings(struct ei_external *x, struct ei_options more) {
    for (size_t i = 0; i < more.count; i++)
        if (more.items[i].value[0] != '\0' && strpbrk(more.items[i].key, "\r\n") == NULL &&
            strpbrk(more.items[i].value, "\r\n") == NULL)
            EI_LIST_ADD(x->arena, &x->settings, more.items[i]);
}

/* The server's defaults come before the client's settings, and its overrides after them. */
static int configure(struct ei_external *x, struct ei_error *e) {
    if (x->configured)
        return 0;
    const char *known = ei_external_recall(x, "config"),
               *warehouse = ei_external_setting(x, "warehouse", "");
    const struct ei_options own = x->settings;
    struct ei_external_request r = {"GET",
                                    ei_arena_printf(x->arena, "%s/v1/config%s%s", base_url(x),
                                                    warehouse[0] != '\0' ? "?warehouse=" : "",
                                                    ei_external_escape(x, warehouse))};
    if (known != NULL) {
        r.reply = ei_external_hold(x, ei_doc_parse(known, strlen(known)));
    } else if (ei_external_send(x, &r, e) == 0) {
        ei_external_remember(x, "config", ei_external_json(r.reply), CONFIG_MS);
    } else {
        e->code = e->code == EI_NOT_FOUND ? EI_INVALID : e->code;
        return ei_wrap(e, "GET /v1/config");
    }
    x->settings = (struct ei_options){0};
    EI_LIST_ADD(x->arena, &x->settings,
                ((struct ei_option){"header.X-Iceberg-Access-Delegation", "vended-credentials"}));
    add_settings(x, ei_doc_options(x->arena, r.reply, "defaults"));
    add_settings(x, own);
    add_settings(x, ei_doc_options(x->arena, r.reply, "overrides"));
    if (ei_doc_has_text(r.reply, "endpoints",
                        "GET /v1/{prefix}/namespaces/{namespace}/views/{view}"))
        EI_LIST_ADD(x->arena, &x->settings, ((struct ei_option){HAS_VIEWS, "true"}));
    x->configured = true;
    return 0;
}

static json_object *levels_of(const char *database) {
    json_object *levels = json_object_new_array();
    for (size_t n; *database != '\0'; database += n + (database[n] == '.'))
        (void)json_object_array_add(
            levels, json_object_new_string_len(database, (int)(n = strcspn(database, "."))));
    return levels;
}

static const char *in_url(struct ei_external *x, const char *database) {
    const char *text = "", *separator = ei_external_setting(x, "namespace-separator", "%1F");
    EI_DOC_EACH(level, ei_external_hold(x, levels_of(database)), "")
        text = ei_arena_printf(x->arena, "%s%s%s", text, level_index > 0 ? separator : "",
                               ei_external_escape(x, ei_doc_text(level, "")));
    return text;
}

/* r->url is what follows the database, or without one the prefix. */
static int call(struct ei_external *x, const char *database, struct ei_external_request *r,
                struct ei_error *e) {
    if (configure(x, e) != 0)
        return -1;
    const char *prefix = ei_external_setting(x, "prefix", "");
    r->url = ei_arena_printf(x->arena, "%s/v1%s%s%s%s%s", base_url(x), prefix[0] != '\0' ? "/" : "",
                             prefix, database != NULL ? "/namespaces/" : "",
                             database != NULL ? in_url(x, database) : "", r->url);
    r->changes = strcmp(r->method, "GET") != 0;
    return ei_external_send(x, r, e);
}

static int post(struct ei_external *x, const char *database, const char *path, json_object *body,
                struct ei_error *e) {
    return call(x, database, &(struct ei_external_request){"POST", path, ei_external_json(body)},
                e);
}

static const char *table_path(const struct ei_external *x, struct ei_table_name name,
                              const char *query) {
    return ei_arena_printf(x->arena, "/tables/%s%s", ei_external_escape(x, name.name), query);
}

/* ---- views ---- */

static const char *view_path(const struct ei_external *x, struct ei_table_name name) {
    return ei_arena_printf(x->arena, "/views/%s", ei_external_escape(x, name.name));
}

/* Was this request about a table that the server lacks, so that a view may have the name? */
static bool may_be_view(const struct ei_external *x, const struct ei_external_request *r) {
    return r->status == 404 && ei_external_is(x, HAS_VIEWS, "true");
}

static int get_view(struct ei_external *x, struct ei_table_name name,
                    struct ei_table_definition **out, struct ei_error *e) {
    struct ei_external_request r = {"GET", view_path(x, name)};
    if (call(x, name.database, &r, e) != 0)
        return r.status == 404 ? 0 : -1;
    *out = ei_external_define(x, name.database, name.name);
    return ei_rest_view_read(x->arena, ei_doc_get(r.reply, "metadata"), *out, e);
}

static int store_view(struct ei_external *x, const struct ei_catalog_change *change,
                      struct ei_error *e) {
    const struct ei_table_name name = change->name;
    struct ei_external_request old = {"GET", view_path(x, name)};
    json_object *body = ei_external_object(x);
    bool replaces = change->revision != 0;
    if (configure(x, e) != 0)
        return -1;
    if (!ei_external_is(x, HAS_VIEWS, "true"))
        return ei_fail_as(e, EI_UNSUPPORTED, EI_CONDITION_UNSUPPORTED,
                          "the server has no endpoints for views");
    if ((replaces && call(x, name.database, &old, e) != 0) ||
        ei_rest_view_write(x->arena, change->definition, ei_doc_get(old.reply, "metadata"), body,
                           e) != 0)
        return -1;
    return post(x, name.database, replaces ? view_path(x, name) : "/views", body, e);
}

/* ---- tables ---- */

/* Of the storage credentials, those with the longest prefix count. */
static int grant(struct ei_external *x, json_object *result, const char *location,
                 struct ei_error *e) {
    struct ei_options vended = ei_doc_options(x->arena, result, "config"), best = {0};
    size_t longest = 0;
    EI_DOC_EACH(one, result, "storage-credentials") {
        const char *prefix = ei_catalog_path(x->arena, ei_doc_text(one, "prefix"));
        if (prefix != NULL && strlen(prefix) > longest &&
            strncmp(location, prefix, strlen(prefix)) == 0) {
            longest = strlen(prefix);
            best = ei_doc_options(x->arena, one, "config");
        }
    }
    for (size_t i = 0; i < best.count; i++)
        EI_LIST_ADD(x->arena, &vended, best.items[i]);
    return ei_external_grant(x, location, vended, e);
}

static int take_result(struct ei_external *x, json_object *result, struct ei_table_definition *d,
                       struct ei_error *e) {
    const struct ei_options properties = ei_doc_options(x->arena, result, "metadata.properties");
    const char *const places[] = {ei_doc_text(result, "metadata.location"),
                                  ei_property(properties, "write.data.path"),
                                  ei_property(properties, "write.metadata.path")};
    d->kind = EI_DEFINITION_MANAGED;
    d->format = "iceberg";
    if ((d->location = ei_catalog_path(x->arena, places[0])) == NULL)
        return ei_fail(e, EI_IO, "the server names no location for %s", d->key);
    for (size_t i = 0; i < EI_ARRAY_LEN(places); i++) {
        const char *place = ei_catalog_path(x->arena, places[i]);
        if (place != NULL && grant(x, result, place, e) != 0)
            return -1;
    }
    return 0;
}

static int get_table(struct ei_external *x, struct ei_table_name name,
                     struct ei_table_definition **out, struct ei_error *e) {
    struct ei_external_request r = {"GET", table_path(x, name, "?snapshots=refs")};
    if (call(x, name.database, &r, e) != 0)
        return may_be_view(x, &r) ? get_view(x, name, out, e) : r.status == 404 ? 0 : -1;
    struct ei_table_definition *d = *out = ei_external_define(x, name.database, name.name);
    if ((d->source = ei_catalog_path(x->arena, ei_doc_text(r.reply, "metadata-location"))) == NULL)
        return ei_fail(e, EI_IO, "the server names no metadata file for %s", d->key);
    return take_result(x, r.reply, d, e);
}

/* The server keeps nothing of a staged table; the commit that creates it has the real schema. */
static int stage(struct ei_external *x, struct ei_table_definition *d, struct ei_error *e) {
    json_object *body = ei_external_object(x);
    ei_doc_set_text(body, "name", d->name.name);
    ei_doc_set_optional(body, "location", ei_catalog_uri(x->arena, d->location));
    ei_doc_set(body, "schema", json_tokener_parse(ANY_SCHEMA));
    ei_doc_set_flag(body, "stage-create", true);
    struct ei_external_request r = {"POST", "/tables", ei_external_json(body)};
    if (call(x, d->name.database, &r, e) != 0)
        return -1;
    const struct ei_options defaults = ei_doc_options(x->arena, r.reply, "metadata.properties");
    for (size_t i = 0; i < defaults.count; i++)
        if (ei_property(d->properties, defaults.items[i].key) == NULL)
            EI_LIST_ADD(x->arena, &d->properties, defaults.items[i]);
    d->source = "";
    return take_result(x, r.reply, d, e);
}

static int update(struct ei_external *x, struct ei_table_name name, const char *request,
                  const char **metadata, struct ei_error *e) {
    struct ei_external_request r = {"POST", table_path(x, name, ""), request};
    int rc = call(x, name.database, &r, e);
    if (r.status == 409)
        e->code = EI_STALE;
    if (rc != 0 ||
        (*metadata = ei_catalog_path(x->arena, ei_doc_text(r.reply, "metadata-location"))) != NULL)
        return rc;
    (void)ei_fail(e, EI_IO, "the answer to the commit names no metadata file");
    return 1;
}

static void put_identifier(json_object *out, struct ei_table_name name) {
    ei_doc_set(out, "namespace", levels_of(name.database));
    ei_doc_set_text(out, "name", name.name);
}

static int drop_table(struct ei_external *x, struct ei_table_name name, bool purges,
                      struct ei_error *e) {
    struct ei_external_request table = {"DELETE",
                                        table_path(x, name, purges ? "?purgeRequested=true" : "")},
                               view = {"DELETE", view_path(x, name)};
    int rc = call(x, name.database, &table, e);
    return may_be_view(x, &table) ? call(x, name.database, &view, e) : rc;
}

static int change_table(struct ei_external *x, const struct ei_catalog_change *change,
                        struct ei_error *e) {
    const struct ei_table_definition *d = change->definition;
    const struct ei_table_name name = change->name;
    json_object *body = ei_external_object(x);
    if (d == NULL)
        return drop_table(x, name, change->purge, e);
    if (change->old_name.name != NULL) {
        put_identifier(ei_doc_object(body, "source"), change->old_name);
        put_identifier(ei_doc_object(body, "destination"), name);
        return post(x, NULL, d->kind == EI_DEFINITION_VIEW ? "/views/rename" : "/tables/rename",
                    body, e);
    }
    if (d->kind == EI_DEFINITION_VIEW)
        return store_view(x, change, e);
    if (change->revision != 0 || !ei_definition_has_snapshots(d))
        return ei_external_unsupported(
            x, change->revision != 0 ? "this change of a table" : "a table of plain files", e);
    ei_doc_set_text(body, "name", name.name);
    ei_doc_set_text(body, "metadata-location", ei_catalog_uri(x->arena, d->source));
    return post(x, name.database, "/register", body, e);
}

/* ---- namespaces ---- */

static int get_database(struct ei_external *x, const char *name, struct ei_table_definition **out,
                        struct ei_error *e) {
    struct ei_external_request r = {"GET", ""};
    if (call(x, name, &r, e) != 0)
        return r.status == 404 ? 0 : -1;
    struct ei_table_definition *d = *out = ei_external_define(x, name, NULL);
    d->comment = ei_doc_optional(x->arena, r.reply, "properties.comment");
    d->location = ei_doc_optional(x->arena, r.reply, "properties.location");
    const struct ei_options all = ei_doc_options(x->arena, r.reply, "properties");
    for (size_t i = 0; i < all.count; i++)
        if (strcmp(all.items[i].key, "comment") != 0 && strcmp(all.items[i].key, "location") != 0)
            EI_LIST_ADD(x->arena, &d->properties, all.items[i]);
    return 0;
}

static int change_database(struct ei_external *x, const struct ei_catalog_change *change,
                           struct ei_error *e) {
    const struct ei_table_definition *d = change->definition;
    const char *name = change->name.database;
    struct ei_external_request before = {"GET", ""};
    if (d == NULL)
        return call(x, name, &(struct ei_external_request){"DELETE", ""}, e);
    json_object *body = ei_external_object(x),
                *properties = ei_doc_object(body, change->revision != 0 ? "updates" : "properties");
    ei_doc_add_options(properties, d->properties);
    ei_doc_set_optional(properties, "comment", d->comment);
    ei_doc_set_optional(properties, "location", d->location);
    if (change->revision == 0) {
        ei_doc_set(body, "namespace", levels_of(name));
        return post(x, NULL, "/namespaces", body, e);
    }
    if (call(x, name, &before, e) != 0)
        return -1;
    EI_DOC_MEMBERS(old, before.reply, "properties") {
        if (ei_doc_member(properties, old.key) == NULL)
            ei_doc_append(body, "removals", json_object_new_string(old.key));
        else if (json_object_equal(ei_doc_member(properties, old.key), old.val))
            json_object_object_del(properties, old.key);
    }
    return post(x, name, "/properties", body, e);
}

/* An empty pageToken asks for pages. The parameters are sorted, for SigV4. */
static int list_page(struct ei_external *x, const char *what, const struct ei_catalog_listing *l,
                     struct ei_catalog_page *out, struct ei_error *e) {
    bool tables = l->space == EI_CATALOG_TABLES, nested = !tables && l->database != NULL;
    if (configure(x, e) != 0)
        return -1;
    const char *size = ei_external_setting(x, "rest-page-size", NULL);
    struct ei_external_request r = {
        "GET", ei_arena_printf(x->arena, "/%s?%spageToken=%s%s%s", what,
                               size != NULL ? ei_arena_printf(x->arena, "pageSize=%s&",
                                                              ei_external_escape(x, size))
                                            : "",
                               ei_external_escape(x, l->token != NULL ? l->token : ""),
                               nested ? "&parent=" : "", nested ? in_url(x, l->database) : "")};
    if (call(x, tables ? l->database : NULL, &r, e) != 0)
        return -1;
    EI_DOC_EACH(table, r.reply, "identifiers") {
        struct ei_table_definition *d =
            ei_external_define(x, l->database, ei_doc_text(table, "name"));
        d->kind = strcmp(what, "views") == 0 ? EI_DEFINITION_VIEW : d->kind;
        EI_LIST_ADD(x->arena, out, d);
    }
    EI_DOC_EACH(levels, r.reply, "namespaces") {
        const char *name = "";
        EI_DOC_EACH(level, levels, "")
            name = ei_arena_printf(x->arena, "%s%s%s", name, level_index > 0 ? "." : "",
                                   ei_doc_text(level, ""));
        EI_LIST_ADD(x->arena, out, ei_external_define(x, name, NULL));
    }
    out->next = ei_doc_optional(x->arena, r.reply, "next-page-token");
    return 0;
}

/* The views follow the last page of tables. A user may lack the privilege to list them. */
static int list(struct ei_external *x, const struct ei_catalog_listing *l,
                struct ei_catalog_page *out, struct ei_error *e) {
    struct ei_catalog_listing views = {l->space, l->database};
    bool tables = l->space == EI_CATALOG_TABLES;
    int rc = list_page(x, tables ? "tables" : "namespaces", l, out, e);
    if (rc != 0 || !tables || out->next != NULL || !ei_external_is(x, HAS_VIEWS, "true"))
        return rc;
    do
        rc = list_page(x, "views", &views, out, e);
    while (rc == 0 && (views.token = out->next) != NULL);
    out->next = NULL;
    return rc == 0 || e->code == EI_DENIED ? 0 : -1;
}

const struct ei_external_kind ei_catalog_rest = {.type = "rest",
                                                 .default_format = "iceberg",
                                                 .nests = true,
                                                 .get_table = get_table,
                                                 .get_database = get_database,
                                                 .list = list,
                                                 .stage = stage,
                                                 .change_table = change_table,
                                                 .change_database = change_database,
                                                 .update = update};
