/* S3. A directory is what keys begin with, or an empty object whose key ends with a slash. */
#include "base/mem.h"
#include "files/foreign.h"
#include "pki/pki.h"

#include <expat.h>
#include <stdlib.h>
#include <time.h>

#define PART_BYTES (16u << 20) /* twice as much after each thousand: there may be 10,000 */
#define COPY_BYTES_MAX (UINT64_C(1) << 30)

struct request {
    const char *method, *path, *query;
    const char *conditions; /* "if-match:...\n": they sort between host and x-amz-... */
    const char *copying;    /* "x-amz-copy-source:...\n" */
    const struct ei_buf *body;
};

/* ---- answers in XML ---- */

struct parsing {
    struct json_object *items, *item, *top;
    struct ei_buf text;
    unsigned depth;
};

static void on_start(void *data, const char *name, const char **attributes) {
    struct parsing *p = data;
    if (++p->depth == 2 && (strcmp(name, "Contents") == 0 || strcmp(name, "CommonPrefixes") == 0))
        json_object_array_add(p->items, p->item = json_object_new_object());
    ei_buf_clear(&p->text);
}

static void on_text(void *data, const char *text, int len) {
    ei_buf_append(&((struct parsing *)data)->text, text, (size_t)len);
}

static void on_end(void *data, const char *name) {
    struct parsing *p = data;
    json_object_object_add(p->item != NULL ? p->item : p->top, name,
                           json_object_new_string(p->text.len > 0 ? p->text.data : ""));
    if (--p->depth < 2)
        p->item = NULL;
}

/* Texts by their elements' names; those of a list in "items". NULL: it is no XML. */
static struct json_object *parse(const struct ei_buf *xml) {
    struct parsing p = {json_object_new_array(), NULL, json_object_new_object()};
    XML_Parser parser = XML_ParserCreate(NULL);
    XML_SetUserData(parser, &p);
    XML_SetElementHandler(parser, on_start, on_end);
    XML_SetCharacterDataHandler(parser, on_text);
    bool whole = XML_Parse(parser, xml->data, (int)xml->len, true) == XML_STATUS_OK;
    XML_ParserFree(parser);
    ei_buf_release(&p.text);
    json_object_object_add(p.top, "items", p.items);
    if (!whole)
        json_object_put(p.top);
    return whole ? p.top : NULL;
}

/* ---- requests ---- */

/* *path gets the bucket, unless that is in the host's name. */
static char *origin_of(const struct ei_foreign *at, struct ei_buf *path) {
    const struct ei_s3_keys *k = at->far->keys;
    if (k->endpoint == NULL && strpbrk(at->authority, "._") == NULL)
        return ei_asprintf("https://%s.s3.%s.amazonaws.com", at->authority, k->region);
    ei_buf_printf(path, "/%s", at->authority);
    if (k->endpoint == NULL)
        return ei_asprintf("https://s3.%s.amazonaws.com", k->region);
    const char *host = strstr(k->endpoint, "://");
    host = host != NULL ? host + 3 : k->endpoint;
    return ei_asprintf("http%s://%.*s", strncmp(k->endpoint, "http://", 7) == 0 ? "" : "s",
                       (int)strcspn(host, "/"), host);
}

static const char *or_none(const char *text) {
    return text != NULL ? text : "";
}

static int send_once(const struct ei_foreign *at, const struct request *r,
                     struct ei_web_answer *out, struct ei_error *e) {
    const struct ei_s3_keys *k = at->far->keys;
    const struct ei_buf none = {0}, *body = r->body != NULL ? r->body : &none;
    struct ei_buf path = {0}, signed_ones = {0}, headers = {0};
    char *origin = origin_of(at, &path), hash[65], now[20];
    struct tm parts;
    (void)strftime(now, sizeof now, "%Y%m%dT%H%M%SZ", gmtime_r(&(time_t){time(NULL)}, &parts));
    ei_token_sha256(or_none(body->data), body->len, hash);
    ei_web_put_path(&path, r->path);
    ei_buf_printf(&signed_ones, "host:%s\n%sx-amz-content-sha256:%s\n%sx-amz-date:%s\n",
                  strstr(origin, "://") + 3, or_none(r->conditions), hash, or_none(r->copying),
                  now);
    if (k->token != NULL)
        ei_buf_printf(&signed_ones, "x-amz-security-token:%s\n", k->token);
    for (const char *p = strchr(signed_ones.data, '\n') + 1; *p != '\0'; p = strchr(p, '\n') + 1)
        ei_buf_printf(&headers, "%.*s\r\n", (int)strcspn(p, "\n"), p);
    if (k->key != NULL) {
        char *signature =
            ei_s3_sign(k, r->method, path.data, or_none(r->query), signed_ones.data, now, hash);
        ei_buf_printf(&headers, "Authorization: %s\r\n", signature);
        free(signature);
    }
    if (r->query != NULL)
        ei_buf_printf(&path, "?%s", r->query);
    int status = ei_web_call(
        at->far, origin, k->ca_path,
        (struct ei_http_call){r->method, path.data, headers.data, body->data, body->len}, out, e);
    ei_buf_release(&path);
    ei_buf_release(&signed_ones);
    ei_buf_release(&headers);
    free(origin);
    return status;
}

static int refusal(const struct ei_foreign *at, const struct request *r, int status,
                   struct json_object *said, struct ei_error *e) {
    const char *code = ei_files_text(said, "Code"), *message = ei_files_text(said, "Message");
    if (status == 404 && strcmp(code, "NoSuchBucket") == 0)
        return ei_fail(e, EI_INPUT_MISSING, "%s: there is no such bucket", at->uri);
    if (status == 404)
        return ei_foreign_missing(at, e);
    if (status == 412)
        return strcmp(r->method, "GET") == 0 ? ei_foreign_changed(at, e) : ei_foreign_exists(at, e);
    if (status == 403 && at->far->keys->key == NULL)
        return ei_fail(
            e, EI_DENIED,
            "%s is not public, and there are no keys for S3: put them into "
            "~/.aws/credentials%s",
            at->uri,
            at->far->user != NULL ? " of the account that your tasks run as, on each machine" : "");
    return ei_fail(e, status == 403 ? EI_DENIED : EI_IO, "%s: S3 answers %d %s: %s", at->uri,
                   status, code, message);
}

/* The answer is that of a success then; *said, unless it is NULL, is its XML. */
static int send_request(const struct ei_foreign *at, const struct request *r,
                        struct ei_web_answer *out, struct json_object **said, struct ei_error *e) {
    struct ei_far *f = at->far;
    f->keys = f->keys != NULL ? f->keys : ei_s3_keys_find(f->user, f->accounts);
    if (f->keys->region == NULL)
        return ei_fail(e, EI_DENIED, "%s: the user %s has no account on this machine", at->uri,
                       f->user);
    int status = send_once(at, r, out, e);
    char *region = status >= 300 ? ei_web_header(out, "x-amz-bucket-region") : NULL;
    if (region != NULL && strcmp(region, f->keys->region) != 0 &&
        strspn(region, "abcdefghijklmnopqrstuvwxyz0123456789-") == strlen(region)) {
        free(f->keys->region);
        f->keys->region = ei_strdup(region);
        status = send_once(at, r, out, e);
    }
    free(region);
    if (status < 0)
        return ei_wrap(e, "%s", at->uri);
    struct json_object *xml = status >= 300 || said != NULL ? parse(&out->body) : NULL;
    bool fails =
        status >= 300 || ei_files_text(xml, "Code")[0] != '\0'; /* a copy may, after its 200 */
    int rc = fails ? refusal(at, r, status, xml, e)
             : said != NULL && xml == NULL
                 ? ei_fail(e, EI_IO, "%s: the answer is not one of S3", at->uri)
                 : 0;
    if (rc == 0 && said != NULL)
        *said = xml;
    else
        json_object_put(xml);
    return rc;
}

static int ask(const struct ei_foreign *at, const struct request *r, struct json_object **said,
               struct ei_error *e) {
    struct ei_web_answer answer = {0};
    int rc = send_request(at, r, &answer, said, e);
    ei_web_answer_release(&answer);
    return rc;
}

/* ---- looking ---- */

static int64_t time_ms(const char *text, const char *format) {
    struct tm parts = {0};
    return text != NULL && strptime(text, format, &parts) != NULL ? (int64_t)timegm(&parts) * 1000
                                                                  : 0;
}

/* Each key below the directory, as S3 tells of it. `most` 0: all pages. */
static int each_key(const struct ei_foreign *at, const char *first, bool deep, unsigned most,
                    ei_files_each each, void *data, struct ei_error *e) {
    char *next = ei_strdup(""),
         *prefix = ei_asprintf("%s%s%s", at->path + 1, at->path[1] != '\0' ? "/" : "", first);
    int rc = 0;
    do {
        struct ei_buf query = {0};
        struct json_object *page = NULL;
        ei_buf_puts(&query, next[0] != '\0' ? "continuation-token=" : "");
        ei_http_put_escaped(&query, next);
        ei_buf_printf(&query, "%s%slist-type=2&max-keys=%u&prefix=", next[0] != '\0' ? "&" : "",
                      deep ? "" : "delimiter=%2F&", most > 0 ? most : 1000);
        ei_http_put_escaped(&query, prefix);
        rc = ask(at, &(struct request){"GET", "/", query.data}, &page, e);
        struct json_object *items = json_object_object_get(page, "items");
        for (size_t i = 0; rc == 0 && i < json_object_array_length(items); i++)
            rc = each(data, json_object_array_get_idx(items, i), e);
        free(next);
        next = ei_strdup(ei_files_text(page, "NextContinuationToken"));
        json_object_put(page);
        ei_buf_release(&query);
    } while (rc == 0 && most == 0 && next[0] != '\0');
    free(next);
    free(prefix);
    return rc;
}

static int count(void *counter, struct json_object *item, struct ei_error *e) {
    ++*(size_t *)counter;
    return 0;
}

static int look(const struct ei_foreign *at, struct json_object **out, struct ei_error *e) {
    struct ei_web_answer answer = {0};
    size_t keys = at->path[1] == '\0';
    int rc =
        keys == 0 ? send_request(at, &(struct request){"HEAD", at->path}, &answer, NULL, e) : -1;
    if (rc == 0) {
        char *bytes = ei_web_header(&answer, "content-length"),
             *tag = ei_web_header(&answer, "etag"),
             *changed = ei_web_header(&answer, "last-modified");
        *out = ei_foreign_item(at, at->path, strtoull(or_none(bytes), NULL, 10),
                               time_ms(changed, "%a, %d %b %Y %T"), or_none(tag));
        free(bytes);
        free(tag);
        free(changed);
    } else if (keys > 0 || e->code == EI_NOT_FOUND || e->code == EI_DENIED) { /* a list says why */
        struct ei_error first = {0};
        if (keys == 0)
            first = *e;
        rc = each_key(at, "", true, 1, count, &keys, e);
        if (rc == 0 && keys == 0)
            rc = ei_fail(e, first.code, "%s", first.text);
        *out = rc == 0 ? ei_foreign_item(at, at->path, 0, 0, NULL) : NULL;
    }
    ei_web_answer_release(&answer);
    return rc;
}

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

static int on_key(void *data, struct json_object *o, struct ei_error *e) {
    struct listing *l = data;
    char *path = ei_asprintf("/%s%s", ei_files_text(o, "Key"), ei_files_text(o, "Prefix"));
    char *slash = path + EI_MIN(strlen(path), strlen(l->at->path) + 1);
    int rc = 0;
    for (; rc == 0 && (slash = strchr(slash, '/')) != NULL; *slash++ = '/') {
        *slash = '\0';
        if (ei_map_get(&l->directories, path) == NULL)
            rc = tell(l, ei_foreign_item(l->at, path, 0, 0, NULL), e);
        (void)ei_map_put(&l->directories, path, l);
    }
    if (rc == 0 && path[strlen(path) - 1] != '/')
        rc = tell(l,
                  ei_foreign_item(l->at, path, strtoull(ei_files_text(o, "Size"), NULL, 10),
                                  time_ms(ei_files_text(o, "LastModified"), "%Y-%m-%dT%T"),
                                  ei_files_text(o, "ETag")),
                  e);
    free(path);
    return rc;
}

static int list(const struct ei_foreign *at, const char *first, unsigned depth, ei_files_each each,
                void *data, struct ei_error *e) {
    struct listing l = {at, {0}, each, data};
    int rc = each_key(at, first, depth > 1, 0, on_key, &l, e);
    ei_map_release(&l.directories);
    return rc;
}

static int read_range(const struct ei_foreign *at, const char *version, uint64_t from, size_t bytes,
                      struct ei_buf *out, struct ei_error *e) {
    struct ei_web_answer answer = {.body = *out};
    char *conditions =
        ei_asprintf("if-match:%.*s\nrange:bytes=%llu-%llu\n", (int)strcspn(version, "\r\n"),
                    version, (unsigned long long)from, (unsigned long long)(from + bytes - 1));
    int rc =
        send_request(at, &(struct request){"GET", at->path, NULL, conditions}, &answer, NULL, e);
    *out = answer.body;
    ei_buf_release(&answer.heard);
    free(conditions);
    return rc;
}

/* ---- writing ---- */

struct parts { /* of one object, which appears when they are put together */
    const struct ei_foreign *at;
    const char *path;
    struct ei_buf query, list;
    unsigned count;
};

static int add_part(struct parts *p, const struct ei_buf *body, const char *copying,
                    struct ei_error *e) {
    struct json_object *said = NULL;
    struct ei_web_answer answer = {0};
    if (p->count == 0) {
        if (ask(p->at, &(struct request){"POST", p->path, "uploads="}, &said, e) != 0)
            return -1;
        ei_buf_puts(&p->query, "uploadId=");
        ei_http_put_escaped(&p->query, ei_files_text(said, "UploadId"));
        ei_buf_puts(&p->list, "<CompleteMultipartUpload>");
        json_object_put(said);
        said = NULL;
    }
    char *query = ei_asprintf("partNumber=%u&%s", ++p->count, p->query.data);
    int rc = send_request(p->at, &(struct request){"PUT", p->path, query, NULL, copying, body},
                          &answer, copying != NULL ? &said : NULL, e);
    char *tag = ei_web_header(&answer, "etag");
    ei_buf_printf(&p->list, "<Part><PartNumber>%u</PartNumber><ETag>%s</ETag></Part>", p->count,
                  copying != NULL ? ei_files_text(said, "ETag") : or_none(tag));
    ei_web_answer_release(&answer);
    json_object_put(said);
    free(tag);
    free(query);
    return rc;
}

static int end_parts(struct parts *p, int rc, const char *conditions, struct ei_error *e) {
    struct json_object *said = NULL;
    ei_buf_puts(&p->list, "</CompleteMultipartUpload>");
    if (rc == 0)
        rc = ask(p->at,
                 &(struct request){"POST", p->path, p->query.data, conditions, NULL, &p->list},
                 &said, e);
    if (rc != 0 && p->count > 0)
        (void)ask(p->at, &(struct request){"DELETE", p->path, p->query.data}, NULL,
                  &(struct ei_error){0});
    json_object_put(said);
    ei_buf_release(&p->query);
    ei_buf_release(&p->list);
    return rc;
}

static int put(const struct ei_foreign *at, bool replace, ei_files_source source, void *data,
               struct ei_error *e) {
    const char *conditions = replace ? NULL : "if-none-match:*\n";
    struct parts p = {at, at->path};
    struct ei_buf piece = {0};
    int rc = 0;
    for (bool more = true; rc == 0 && more;) {
        size_t room = (size_t)PART_BYTES << p.count / 1000;
        rc = ei_files_fill(&piece, room, source, data, e);
        more = piece.len == room;
        if (rc == 0 && piece.len > 0 && (more || p.count > 0))
            rc = add_part(&p, &piece, NULL, e);
    }
    if (p.count > 0)
        rc = end_parts(&p, rc, conditions, e);
    else if (rc == 0)
        rc = ask(at, &(struct request){"PUT", at->path, NULL, conditions, NULL, &piece}, NULL, e);
    ei_buf_release(&piece);
    return rc;
}

static int make_directory(const struct ei_foreign *at, struct ei_error *e) {
    char *path = ei_asprintf("%s/", at->path);
    int rc = ask(at, &(struct request){"PUT", path}, NULL, e);
    free(path);
    return rc;
}

static int move_key(const struct ei_foreign *at, const char *from, uint64_t bytes, const char *to,
                    struct ei_error *e) {
    struct ei_buf copying = {0};
    struct json_object *said = NULL;
    struct parts p = {at, to};
    int rc = 0;
    ei_buf_printf(&copying, "x-amz-copy-source:/%s", at->authority);
    ei_web_put_path(&copying, from);
    ei_buf_putc(&copying, '\n');
    for (uint64_t done = 0; rc == 0 && bytes > COPY_BYTES_MAX && done < bytes;
         done += COPY_BYTES_MAX) {
        char *range = ei_asprintf("%sx-amz-copy-source-range:bytes=%llu-%llu\n", copying.data,
                                  (unsigned long long)done,
                                  (unsigned long long)EI_MIN(done + COPY_BYTES_MAX, bytes) - 1);
        rc = add_part(&p, NULL, range, e);
        free(range);
    }
    rc = bytes > COPY_BYTES_MAX
             ? end_parts(&p, rc, NULL, e)
             : ask(at, &(struct request){"PUT", to, NULL, NULL, copying.data}, &said, e);
    json_object_put(said);
    ei_buf_release(&copying);
    return rc == 0 ? ask(at, &(struct request){"DELETE", from}, NULL, e) : -1;
}

struct moving {
    const struct ei_foreign *at;
    const char *to; /* NULL: away */
};

static int move_one(void *data, struct json_object *o, struct ei_error *e) {
    const struct moving *m = data;
    char *from = ei_asprintf("/%s", ei_files_text(o, "Key"));
    char *to =
        ei_asprintf("%s%s", or_none(m->to), from + EI_MIN(strlen(from), strlen(m->at->path)));
    int rc = m->to != NULL
                 ? move_key(m->at, from, strtoull(ei_files_text(o, "Size"), NULL, 10), to, e)
                 : ask(m->at, &(struct request){"DELETE", from}, NULL, e);
    free(from);
    free(to);
    return rc;
}

static int move(const struct ei_foreign *at, struct json_object *file, const char *to,
                struct ei_error *e) {
    return ei_far_is_directory(file)
               ? each_key(at, "", true, 0, move_one, &(struct moving){at, to}, e)
               : move_key(at, at->path, (uint64_t)ei_files_int(file, "bytes"), to, e);
}

static int remove_all(const struct ei_foreign *at, struct ei_error *e) {
    return each_key(at, "", true, 0, move_one, &(struct moving){at, NULL}, e) != 0
               ? -1
               : ask(at, &(struct request){"DELETE", at->path}, NULL, e);
}

const struct ei_foreign_kind EI_S3 = {look,           list, read_range, put,
                                      make_directory, move, remove_all};
