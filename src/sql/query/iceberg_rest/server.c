/* The endpoints of the Iceberg REST catalog, and the errors that its clients know. */
#include "sql/query/iceberg_rest/internal.h"

#include "foundation/base/mem.h"
#include "sql/query/prepare/names.h"

#include <strings.h>

/* Other signs have a meaning in the masters' keys. */
bool ei_served_name_is_valid(const char *name) {
    return name[0] != '\0' && strpbrk(name, "./:*()\x1f") == NULL;
}

const char *ei_served_namespace(json_object *levels) {
    return ei_doc_count(levels, "") == 1 ? ei_doc_text(ei_doc_at(levels, "", 0), "") : "";
}

int ei_served_find_database(struct ei_served *r) {
    r->database = NULL;
    if (ei_served_name_is_valid(r->name.database) &&
        ei_catalog_get(r->in, EI_CATALOG_DATABASES, r->name, &r->database, r->e) != 0)
        return -1;
    return r->database != NULL ? 0
                               : ei_fail_as(r->e, EI_NOT_FOUND, EI_CONDITION_SCHEMA,
                                            "Namespace does not exist: %s", r->name.database);
}

int ei_served_find_table(struct ei_served *r) {
    if (ei_served_name_is_valid(r->name.database) && ei_served_name_is_valid(r->name.name) &&
        ei_table_catalog_find(ei_masters_catalog(r->in), ei_table_name_key(r->arena, r->name),
                              &r->table, r->e) != 0)
        return -1;
    if (r->table != NULL && r->table->format != NULL &&
        strcasecmp(r->table->format, "iceberg") == 0)
        return 0;
    return ei_fail_as(r->e, EI_NOT_FOUND, EI_CONDITION_TABLE, "%s: %s.%s",
                      r->table != NULL ? "Not an Iceberg table" : "Table does not exist",
                      r->name.database, r->name.name);
}

int ei_served_outcome(int rc, struct ei_error *e) {
    if (rc > 0)
        e->code = EI_OUTCOME_UNKNOWN;
    return rc == 0 ? 0 : -1;
}

int ei_served_run(struct ei_served *r, const struct ei_statement *s) {
    const struct ei_storage own = ei_host_storage(r->in->host);
    struct ei_prepare_input in = *r->in;
    struct ei_prepared p;
    in.statement = s;
    in.sql = ei_statement_words(s->kind);
    if (ei_prepare(&in, &p, r->e) != 0)
        return -1;
    int rc = p.has_rows ? 0 : ei_served_outcome(ei_change_apply(r->in, &p, r->e), r->e);
    if (rc == 0 && p.old_directory != NULL)
        (void)ei_table_drop(&own, p.old_directory, &(struct ei_error){0});
    ei_prepared_release(&p);
    return rc;
}

/* ---- routing ---- */

#define NAMESPACE "namespaces/{namespace}"
#define TABLE NAMESPACE "/tables/{table}"

static const struct endpoint {
    const char *method, *path;
    ei_served_fn *find, *serve; /* either may be NULL */
} ENDPOINTS[] = {
    {"GET", "namespaces", NULL, ei_served_list_namespaces},
    {"POST", "namespaces", NULL, ei_served_create_namespace},
    {"GET", NAMESPACE, ei_served_find_database, ei_served_load_namespace},
    {"HEAD", NAMESPACE, ei_served_find_database, NULL},
    {"DELETE", NAMESPACE, ei_served_find_database, ei_served_drop_namespace},
    {"POST", NAMESPACE "/properties", ei_served_find_database, ei_served_update_namespace},
    {"GET", NAMESPACE "/tables", ei_served_find_database, ei_served_list_tables},
    {"POST", NAMESPACE "/tables", ei_served_find_database, ei_served_create_table},
    {"POST", NAMESPACE "/register", ei_served_find_database, ei_served_register_table},
    {"GET", TABLE, ei_served_find_table, ei_served_load_table},
    {"HEAD", TABLE, ei_served_find_table, NULL},
    {"POST", TABLE, NULL, ei_served_commit},
    {"DELETE", TABLE, ei_served_find_table, ei_served_drop_table},
    {"POST", "tables/rename", NULL, ei_served_rename_table},
};

static bool matches(struct ei_served *r, const char *pattern, const char *path) {
    for (;;) {
        while (*pattern == *path && *pattern != '\0' && *pattern != '{') {
            pattern++;
            path++;
        }
        if (*pattern != '{')
            return *pattern == *path;
        size_t len = strcspn(path, "/");
        *(pattern[1] == 'n' ? &r->name.database : &r->name.name) =
            ei_arena_strndup(r->arena, path, len);
        pattern += strcspn(pattern, "/");
        path += len;
    }
}

/* Clients use only the endpoints that are listed. */
static int configuration(struct ei_served *r) {
    (void)ei_doc_object(r->answer, "defaults");
    (void)ei_doc_object(r->answer, "overrides");
    for (size_t i = 0; i < EI_ARRAY_LEN(ENDPOINTS); i++)
        ei_doc_append(r->answer, "endpoints",
                      json_object_new_string(ei_arena_printf(
                          r->arena, "%s /v1/{prefix}/%s", ENDPOINTS[i].method, ENDPOINTS[i].path)));
    return 0;
}

static int route(struct ei_served *r, const struct ei_iceberg_request *request) {
    bool posts = strcmp(request->method, "POST") == 0;
    if (strcmp(request->path, "config") == 0)
        return configuration(r);
    if (posts && matches(r, TABLE "/metrics", request->path)) /* older clients report anyway */
        return 0;
    for (const struct endpoint *at = ENDPOINTS; at < ENDPOINTS + EI_ARRAY_LEN(ENDPOINTS); at++) {
        if (strcmp(at->method, request->method) != 0 || !matches(r, at->path, request->path))
            continue;
        if (posts && !json_object_is_type(r->body, json_type_object))
            return ei_fail(r->e, EI_USAGE, "the body must be a JSON object");
        if (ei_catalog_open(r->in->catalog, r->e) != 0 || (at->find != NULL && at->find(r) != 0))
            return -1;
        return at->serve != NULL ? at->serve(r) : 0;
    }
    return ei_fail(r->e, EI_NOT_FOUND, "this catalog has no endpoint %s /v1/%.200s",
                   request->method, request->path);
}

/* After a 5xx, a client keeps the files of its commit. */
static int describe_error(const struct ei_error *e, json_object *answer) {
    static const struct {
        enum ei_code code;
        unsigned condition; /* 0: any */
        const char *type;
    } TYPES[] = {{EI_NOT_FOUND, EI_CONDITION_SCHEMA, "NoSuchNamespaceException"},
                 {EI_NOT_FOUND, 0, "NoSuchTableException"},
                 {EI_EXISTS, EI_CONDITION_NOT_EMPTY, "NamespaceNotEmptyException"},
                 {EI_EXISTS, 0, "AlreadyExistsException"},
                 {EI_STALE, 0, "CommitFailedException"},
                 {EI_DENIED, 0, "ForbiddenException"},
                 {EI_OUTCOME_UNKNOWN, 0, "CommitStateUnknownException"}};
    int status = e->code == EI_LIMIT ? 400 : ei_code_http_status(e->code);
    const char *type = status < 500 ? "BadRequestException" : "ServiceFailureException";
    for (size_t i = EI_ARRAY_LEN(TYPES); i-- > 0;)
        if (TYPES[i].code == e->code &&
            (TYPES[i].condition == 0 || TYPES[i].condition == e->condition))
            type = TYPES[i].type;
    ei_doc_set_text(answer, "error.message", e->text);
    ei_doc_set_text(answer, "error.type", type);
    ei_doc_set_int(answer, "error.code", status);
    return status;
}

int ei_iceberg_serve(const struct ei_query_host *h, const struct ei_iceberg_request *request,
                     struct ei_buf *answer) {
    struct ei_arena arena = {0};
    struct ei_error e = {0};
    Eider__V1__Asker asker = EIDER__V1__ASKER__INIT;
    asker.user = ei_arena_strdup(&arena, request->user);
    asker.access = request->access;
    const struct ei_prepare_input in = {.arena = &arena,
                                        .directory = "/",
                                        .user = request->user,
                                        .catalog = ei_catalog_create_lazy(&asker, h->calls, NULL),
                                        .host = h,
                                        .who = {request->user, request->access}};
    struct ei_served r = {&in,
                          &arena,
                          request->query,
                          ei_doc_parse(request->body.data, request->body.len),
                          json_object_new_object(),
                          .e = &e};
    int status = 200;
    if (route(&r, request) != 0) {
        json_object_put(r.answer);
        status = describe_error(&e, r.answer = json_object_new_object());
    } else if (ei_doc_count(r.answer, "") == 0) {
        status = 204;
    }
    ei_doc_write(r.answer, answer);
    json_object_put(r.answer);
    json_object_put(r.body);
    ei_catalog_destroy(in.catalog);
    ei_arena_release(&arena);
    return status;
}
