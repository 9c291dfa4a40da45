/* HDFS of other clusters, by WebHDFS or HttpFS, where those believe a user's name. */
#include "base/mem.h"
#include "files/foreign.h"

#include <inttypes.h>
#include <stdlib.h>

#define ROOT "/webhdfs/v1"

static int refusal(const struct ei_foreign *at, int status, const struct ei_web_answer *a,
                   struct ei_error *e) {
    struct json_object *o = json_tokener_parse(a->body.data),
                       *said = json_object_object_get(o, "RemoteException");
    const char *kind = ei_files_text(said, "exception"), *message = ei_files_text(said, "message");
    if (strcmp(kind, "FileNotFoundException") == 0)
        (void)ei_foreign_missing(at, e);
    else if (strcmp(kind, "FileAlreadyExistsException") == 0)
        (void)ei_foreign_exists(at, e);
    else if (said == NULL)
        (void)ei_fail(e, status == 401 ? EI_DENIED : EI_INVALID, "%s: the answer, %d, is %s",
                      at->uri, status,
                      status == 401 ? "a call for Kerberos, which is not spoken"
                                    : "not one of WebHDFS: its port is usually 9870");
    else
        (void)ei_fail(
            e, status == 401 || strcmp(kind, "AccessControlException") == 0 ? EI_DENIED : EI_IO,
            "%s: %.*s", at->uri, (int)strcspn(message, "\n"), message);
    json_object_put(o);
    return -1;
}

static void put_user(const struct ei_far *f, struct ei_buf *url) {
    const char *given = f->user == NULL ? getenv("HADOOP_USER_NAME") : NULL;
    struct ei_account self;
    ei_account_self(&self);
    ei_buf_puts(url, "&user.name=");
    ei_http_put_escaped(url, given != NULL ? given : f->name != NULL ? f->name : self.name);
}

/* Bytes come from, and go to, the machine that the first answer names; it is asked nothing else. */
static int follow(const struct ei_foreign *at, struct ei_http_call call, struct ei_web_answer *out,
                  struct ei_error *e) {
    char *origin = ei_web_header(out, "location");
    bool web = origin != NULL &&
               (strncmp(origin, "http://", 7) == 0 || strncmp(origin, "https://", 8) == 0);
    char *slash = web ? strchr(origin + 8, '/') : NULL, *path = ei_strdup(slash);
    int status = ei_fail(e, EI_IO, "it sends us to a place that is none of WebHDFS");
    if (slash != NULL && strncmp(slash, ROOT "/", strlen(ROOT "/")) == 0 &&
        strstr(slash, "/../") == NULL) {
        *slash = '\0';
        call.path = path;
        status = ei_web_call(at->far, origin, NULL, call, out, e);
    }
    free(origin);
    free(path);
    return status;
}

/* source: of a CREATE. */
static int send_request(const struct ei_foreign *at, const char *method, const char *path,
                        const char *op, ei_files_source source, void *data,
                        struct ei_web_answer *out, struct ei_error *e) {
    bool tls = (at->uri[0] | 32) == 's';
    const char *colon = strrchr(at->authority, ':');
    char *origin = ei_asprintf("http%s://%s%s", tls ? "s" : "", at->authority,
                               colon != NULL && strchr(colon, ']') == NULL ? ""
                               : tls                                       ? ":9871"
                                                                           : ":9870");
    struct ei_buf url = {0};
    ei_buf_puts(&url, ROOT);
    ei_web_put_path(&url, path);
    ei_buf_printf(&url, "?op=%s", op);
    put_user(at->far, &url);
    struct ei_http_call call = {method, url.data,
                                source != NULL ? "Content-Type: application/octet-stream\r\n" : ""};
    int status = ei_web_call(at->far, origin, NULL, call, out, e);
    call.source = source;
    call.source_data = data;
    if (status == 307)
        status = follow(at, call, out, e);
    else if (source != NULL && status >= 200 && status < 300)
        status = ei_fail(e, EI_IO, "it does not say where the bytes are to go");
    ei_buf_release(&url);
    free(origin);
    return status < 0 ? ei_wrap(e, "%s", at->uri) : status < 300 ? 0 : refusal(at, status, out, e);
}

/* *out: that member of the answer. */
static int ask(const struct ei_foreign *at, const char *method, const char *path, const char *op,
               const char *member, struct json_object **out, struct ei_error *e) {
    struct ei_web_answer answer = {0};
    int rc = send_request(at, method, path, op, NULL, NULL, &answer, e);
    struct json_object *o = rc == 0 ? json_tokener_parse(answer.body.data) : NULL;
    *out = json_object_get(json_object_object_get(o, member));
    if (rc == 0 && *out == NULL)
        rc = refusal(at, 200, &answer, e);
    json_object_put(o);
    ei_web_answer_release(&answer);
    return rc;
}

/* 1 or 0 as it answers, or -1. */
static int change(const struct ei_foreign *at, const char *method, const char *path, const char *op,
                  struct ei_error *e) {
    struct json_object *done;
    int rc =
        ask(at, method, path, op, "boolean", &done, e) != 0 ? -1 : json_object_get_boolean(done);
    json_object_put(done);
    return rc;
}

static struct json_object *item_of(const struct ei_foreign *at, const char *path,
                                   struct json_object *o) {
    int64_t bytes = ei_files_int(o, "length"), changed_ms = ei_files_int(o, "modificationTime");
    char *version =
        ei_asprintf("%" PRId64 " %" PRId64 " %s", bytes, changed_ms, ei_files_text(o, "fileId"));
    bool directory = strcmp(ei_files_text(o, "type"), "DIRECTORY") == 0;
    struct json_object *item =
        ei_foreign_item(at, path, (uint64_t)bytes, changed_ms, directory ? NULL : version);
    (void)ei_change_int(item, "mode", strtol(ei_files_text(o, "permission"), NULL, 8));
    (void)ei_change_int(item, "copies", directory ? 0 : EI_MAX(ei_files_int(o, "replication"), 1));
    (void)ei_change_text(ei_change_text(item, "owner", ei_files_text(o, "owner")), "group",
                         ei_files_text(o, "group"));
    free(version);
    return item;
}

static int look(const struct ei_foreign *at, struct json_object **out, struct ei_error *e) {
    struct json_object *status;
    int rc = ask(at, "GET", at->path, "GETFILESTATUS", "FileStatus", &status, e);
    *out = rc == 0 ? item_of(at, at->path, status) : NULL;
    json_object_put(status);
    return rc;
}

static int list_below(const struct ei_foreign *at, const char *directory, const char *first,
                      unsigned depth, ei_files_each each, void *data, struct ei_error *e) {
    struct json_object *all;
    int rc = ask(at, "GET", directory, "LISTSTATUS", "FileStatuses", &all, e);
    struct json_object *items = json_object_object_get(all, "FileStatus");
    size_t count =
        json_object_is_type(items, json_type_array) ? json_object_array_length(items) : 0;
    for (size_t i = 0; rc == 0 && i < count; i++) {
        const char *name = ei_files_text(json_object_array_get_idx(items, i), "pathSuffix");
        if (name[0] == '\0' || strncmp(name, first, strlen(first)) != 0)
            continue;
        char *path = ei_path_join(directory, name);
        struct json_object *item = item_of(at, path, json_object_array_get_idx(items, i));
        rc = each(data, item, e);
        if (rc == 0 && depth > 1 && ei_far_is_directory(item))
            rc = list_below(at, path, "", depth - 1, each, data, e);
        json_object_put(item);
        free(path);
    }
    json_object_put(all);
    return rc;
}

static int list(const struct ei_foreign *at, const char *first, unsigned depth, ei_files_each each,
                void *data, struct ei_error *e) {
    return list_below(at, at->path, first, depth, each, data, e);
}

/* It takes no condition: the file is looked at afterwards. */
static int read_range(const struct ei_foreign *at, const char *version, uint64_t from, size_t bytes,
                      struct ei_buf *out, struct ei_error *e) {
    struct ei_web_answer answer = {.body = *out};
    struct json_object *now = NULL;
    char *op = ei_asprintf("OPEN&offset=%" PRIu64 "&length=%zu", from, bytes);
    int rc =
        send_request(at, "GET", at->path, op, NULL, NULL, &answer, e) != 0 ? -1 : look(at, &now, e);
    if (rc == 0 && strcmp(ei_files_text(now, "version"), version) != 0)
        rc = ei_foreign_changed(at, e);
    *out = answer.body;
    ei_buf_release(&answer.heard);
    json_object_put(now);
    free(op);
    return rc;
}

static int rename_path(const struct ei_foreign *at, const char *from, const char *to,
                       struct ei_error *e) {
    struct ei_buf op = {0};
    ei_buf_puts(&op, "RENAME&destination=");
    ei_http_put_escaped(&op, to);
    int done = change(at, "PUT", from, op.data, e);
    ei_buf_release(&op);
    return done == 0
               ? ei_fail(e, EI_EXISTS, "%s cannot be called %s: that is there already", at->uri, to)
           : done > 0 ? 0
                      : -1;
}

static int put(const struct ei_foreign *at, bool replace, ei_files_source source, void *data,
               struct ei_error *e) {
    struct ei_web_answer answer = {0};
    char *draft = ei_asprintf("%.*s/.eider-put-%016" PRIx64,
                              (int)(strrchr(at->path, '/') - at->path), at->path, ei_random_u64());
    int rc = send_request(at, "PUT", draft, "CREATE", source, data, &answer, e);
    if (rc == 0 && replace && change(at, "DELETE", at->path, "DELETE", e) < 0)
        rc = -1;
    if (rc != 0 || (rc = rename_path(at, draft, at->path, e)) != 0)
        (void)change(at, "DELETE", draft, "DELETE", &(struct ei_error){0});
    ei_web_answer_release(&answer);
    free(draft);
    return rc;
}

static int make_directory(const struct ei_foreign *at, struct ei_error *e) {
    return change(at, "PUT", at->path, "MKDIRS", e) < 0 ? -1 : 0;
}

static int move(const struct ei_foreign *at, struct json_object *file, const char *to,
                struct ei_error *e) {
    char *parent = ei_strndup(to, EI_MAX((size_t)(strrchr(to, '/') - to), (size_t)1));
    int rc = change(at, "PUT", parent, "MKDIRS", e) < 0 ? -1 : rename_path(at, at->path, to, e);
    free(parent);
    return rc;
}

static int remove_all(const struct ei_foreign *at, struct ei_error *e) {
    return change(at, "DELETE", at->path, "DELETE&recursive=true", e) < 0 ? -1 : 0;
}

const struct ei_foreign_kind EI_WEBHDFS = {look,           list, read_range, put,
                                           make_directory, move, remove_all};
