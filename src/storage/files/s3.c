/* Listing and reading S3. A directory is what keys begin with, or an empty object whose key ends
 * with a slash. */
#include "storage/files/s3.h"

#include "foundation/base/mem.h"
#include "foundation/http/parse.h"

#include <stdlib.h>
#include <time.h>

#define PAGE_KEYS 1000

static int64_t time_ms(const char *text, const char *format) {
    struct tm parts = {0};
    return text != NULL && strptime(text, format, &parts) != NULL ? (int64_t)timegm(&parts) * 1000
                                                                  : 0;
}

/* ---- pages of keys ---- */

/* Keys are asked for percent-encoded, because XML cannot hold control characters. Gives each entry
 * its "path", which for a common prefix ends with a slash. */
static int decode_keys(const struct ei_foreign *at, struct json_object *page, struct ei_error *e) {
    struct json_object *entries = json_object_object_get(page, "items");
    bool encoded = strcmp(ei_files_text(page, "EncodingType"), "url") == 0;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < json_object_array_length(entries); i++) {
        struct json_object *o = json_object_array_get_idx(entries, i);
        char *raw = ei_asprintf("/%s%s", ei_files_text(o, "Key"), ei_files_text(o, "Prefix")),
             *path = ei_strdup(raw);
        if (encoded && ei_http_decode(raw, strlen(raw), true, path) != 0)
            rc = ei_fail(e, EI_IO, "%s: S3 lists a key that cannot be a path: %s", at->uri, raw);
        else if (ei_path_rest(path, at->path) == NULL)
            rc = ei_fail(e, EI_IO, "%s: S3 lists a key that was not asked for: %s", at->uri, raw);
        else
            (void)ei_change_text(o, "path", path);
        free(raw);
        free(path);
    }
    return rc;
}

static int get_page(const struct ei_foreign *at, const char *prefix, bool deep, unsigned keys,
                    const char *token, struct json_object **page, struct ei_error *e) {
    struct ei_buf query = {0};
    ei_buf_puts(&query, token[0] != '\0' ? "continuation-token=" : "");
    ei_http_put_escaped(&query, token);
    ei_buf_printf(&query, "%s%sencoding-type=url&list-type=2&max-keys=%u&prefix=",
                  token[0] != '\0' ? "&" : "", deep ? "" : "delimiter=%2F&", keys);
    ei_http_put_escaped(&query, prefix);
    if (!deep && token[0] == '\0' && at->far->list_after != NULL) {
        ei_buf_puts(&query, "&start-after=");
        ei_http_put_escaped(&query, prefix);
        ei_http_put_escaped(&query, at->far->list_after);
    }
    int rc = ei_s3_ask(at, &(struct ei_s3_request){"GET", "/", query.data}, page, e);
    ei_buf_release(&query);
    const char *next = ei_files_text(*page, "NextContinuationToken");
    if (rc == 0 && (next[0] != '\0' ? strcmp(next, token) == 0
                                    : strcmp(ei_files_text(*page, "IsTruncated"), "true") == 0))
        return ei_fail(e, EI_IO, "%s: S3 cuts the listing short and gives no token to continue it",
                       at->uri);
    return rc == 0 ? decode_keys(at, *page, e) : -1;
}

/* A page may be empty although more follow. Only the first has `keys` keys at most. */
static int each_page(const struct ei_foreign *at, const char *first, bool deep, unsigned keys,
                     ei_s3_page each, void *data, struct ei_error *e) {
    char *token = ei_strdup(""),
         *prefix = ei_asprintf("%s%s%s", at->path + 1, at->path[1] != '\0' ? "/" : "", first);
    int rc;
    do {
        struct json_object *page = NULL;
        rc = get_page(at, prefix, deep, keys, token, &page, e);
        if (rc == 0)
            rc = each(data, json_object_object_get(page, "items"), e);
        free(token);
        token = ei_strdup(ei_files_text(page, "NextContinuationToken"));
        json_object_put(page);
        keys = PAGE_KEYS;
    } while (rc == 0 && token[0] != '\0');
    free(token);
    free(prefix);
    return rc;
}

int ei_s3_list_below(const struct ei_foreign *at, ei_s3_page each, void *data, struct ei_error *e) {
    return each_page(at, "", true, PAGE_KEYS, each, data, e);
}

/* ---- one name ---- */

static int stop_at_a_key(void *data, struct json_object *entries, struct ei_error *e) {
    return json_object_array_length(entries) > 0;
}

int ei_s3_head(const struct ei_foreign *at, struct json_object **out, struct ei_error *e) {
    struct ei_web_answer answer = {0};
    int rc = ei_s3_send(at, &(struct ei_s3_request){"HEAD", at->path}, &answer, NULL, e);
    char *bytes = ei_web_header(&answer, "content-length"), *tag = ei_web_header(&answer, "etag"),
         *changed = ei_web_header(&answer, "last-modified");
    if (rc == 0)
        *out = ei_foreign_item(at, at->path, bytes != NULL ? strtoull(bytes, NULL, 10) : 0,
                               time_ms(changed, "%a, %d %b %Y %T"), tag != NULL ? tag : "");
    free(bytes);
    free(tag);
    free(changed);
    ei_web_answer_release(&answer);
    return rc;
}

/* Some tools mark the directory m/ with an empty object m. */
bool ei_s3_means_object(const struct ei_foreign *at, struct json_object *object) {
    return ei_files_int(object, "bytes") > 0 && at->uri[strlen(at->uri) - 1] != '/';
}

/* A HEAD that is refused has no body: the listing then says why. */
static int look(const struct ei_foreign *at, struct json_object **out, struct ei_error *e) {
    struct json_object *object = NULL;
    struct ei_error missing = {0};
    bool root = at->path[1] == '\0';
    *out = NULL;
    if (!root && ei_s3_head(at, &object, &missing) != 0 && missing.code != EI_NOT_FOUND &&
        missing.code != EI_DENIED)
        return ei_error_copy(e, &missing);
    int keys =
        ei_s3_means_object(at, object) ? 0 : each_page(at, "", true, 1, stop_at_a_key, NULL, e);
    if (keys < 0 && (object == NULL || e->code != EI_DENIED)) {
        json_object_put(object);
        return -1;
    }
    if (keys > 0 || root) {
        json_object_put(object);
        object = ei_foreign_item(at, at->path, 0, 0, NULL);
    }
    *out = object;
    return object != NULL ? 0 : ei_error_copy(e, &missing);
}

/* ---- directories ---- */

struct listing {
    const struct ei_foreign *at;
    struct ei_map directories; /* that were told of */
    ei_files_each each;
    void *data;
};

static int tell(const struct listing *l, struct json_object *item, struct ei_error *e) {
    int rc = l->each(l->data, item, e);
    json_object_put(item);
    return rc;
}

static int on_page(void *data, struct json_object *entries, struct ei_error *e);

/* There is no directory between two slashes: d//x is a file in d. */
static int on_key(struct listing *l, struct json_object *o, struct ei_error *e) {
    char *path = ei_strdup(ei_files_text(o, "path"));
    size_t len = strlen(path), own = l->at->path[1] != '\0' ? strlen(l->at->path) + 1 : 1;
    int rc = 0;
    for (char *slash = path + EI_MIN(len, own); rc == 0 && (slash = strchr(slash, '/')) != NULL;
         *slash++ = '/') {
        *slash = '\0';
        if (slash[-1] != '/' && ei_map_put(&l->directories, path, l) == NULL)
            rc = tell(l, ei_foreign_item(l->at, path, 0, 0, NULL), e);
    }
    if (rc == 0 && path[len - 1] != '/')
        rc = tell(l,
                  ei_foreign_item(l->at, path, strtoull(ei_files_text(o, "Size"), NULL, 10),
                                  time_ms(ei_files_text(o, "LastModified"), "%Y-%m-%dT%T"),
                                  ei_files_text(o, "ETag")),
                  e);
    else if (rc == 0 && ei_files_text(o, "Prefix")[0] != '\0' && len > own &&
             len < own + EI_NAMES_DEPTH_MAX && path[len - 2] == '/')
        rc = each_page(l->at, path + own, false, PAGE_KEYS, on_page, l, e);
    free(path);
    return rc;
}

static int on_page(void *data, struct json_object *entries, struct ei_error *e) {
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < json_object_array_length(entries); i++)
        rc = on_key(data, json_object_array_get_idx(entries, i), e);
    return rc;
}

static int list(const struct ei_foreign *at, const char *first, unsigned depth, ei_files_each each,
                void *data, struct ei_error *e) {
    struct listing l = {.at = at, .each = each, .data = data};
    int rc = each_page(at, first, depth > 1, PAGE_KEYS, on_page, &l, e);
    ei_map_release(&l.directories);
    return rc;
}

static int read_range(const struct ei_foreign *at, const char *version, uint64_t from, size_t bytes,
                      struct ei_buf *out, struct ei_error *e) {
    struct ei_web_answer answer = {.body = *out};
    char *conditions =
        ei_asprintf("if-match:%.*s\nrange:bytes=%llu-%llu\n", (int)strcspn(version, "\r\n"),
                    version, (unsigned long long)from, (unsigned long long)(from + bytes - 1));
    int rc = ei_s3_send(at, &(struct ei_s3_request){"GET", at->path, NULL, conditions}, &answer,
                        NULL, e);
    *out = answer.body;
    ei_buf_release(&answer.heard);
    free(conditions);
    return rc;
}

const struct ei_foreign_kind EI_S3 = {look,        list,       read_range,   ei_s3_put,
                                      ei_s3_mkdir, ei_s3_move, ei_s3_remove, ei_s3_remove_items};
