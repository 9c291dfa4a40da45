/* One request to S3: its address, signature and redirects, and what the answer means. */
#include "foundation/base/mem.h"
#include "storage/files/s3_grants.h"
#include "foundation/pki/pki.h"

#include <expat.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <time.h>

#define REDIRECTS_MAX 4
#define HOST_LABEL "abcdefghijklmnopqrstuvwxyz0123456789-"

static const char *or_none(const char *text) {
    return text != NULL ? text : "";
}

static bool is_among(const char *text, const char *const *list, size_t count) {
    for (size_t i = 0; i < count; i++)
        if (strcmp(text, list[i]) == 0)
            return true;
    return false;
}

/* ---- answers in XML ---- */

struct parsing {
    struct json_object *items, *item, *top;
    struct ei_buf text;
    unsigned depth;
};

static void on_start(void *data, const char *name, const char **attributes) {
    static const char *const ENTRIES[] = {"Contents", "CommonPrefixes", "Deleted", "Error"};
    struct parsing *p = data;
    if (++p->depth == 2 && is_among(name, ENTRIES, EI_ARRAY_LEN(ENTRIES)))
        json_object_array_add(p->items, p->item = json_object_new_object());
    ei_buf_clear(&p->text);
}

static void on_text(void *data, const char *text, int len) {
    ei_buf_append(&((struct parsing *)data)->text, text, (size_t)len);
}

static void on_end(void *data, const char *name) {
    struct parsing *p = data;
    (void)ei_change_text(p->item != NULL ? p->item : p->top, name,
                         p->text.len > 0 ? p->text.data : "");
    if (--p->depth < 2)
        p->item = NULL;
    if (p->depth == 0)
        (void)ei_change_text(p->top, "root", name);
}

struct json_object *ei_s3_parse(const char *xml, size_t len) {
    struct parsing p = {json_object_new_array(), NULL, json_object_new_object()};
    size_t blanks = 0; /* S3 sends them during a long copy, to keep the connection */
    while (blanks < len && strchr(" \t\r\n", xml[blanks]) != NULL)
        blanks++;
    XML_Parser parser = XML_ParserCreate(NULL);
    XML_SetUserData(parser, &p);
    XML_SetElementHandler(parser, on_start, on_end);
    XML_SetCharacterDataHandler(parser, on_text);
    bool valid = XML_Parse(parser, xml + blanks, (int)(len - blanks), true) == XML_STATUS_OK;
    XML_ParserFree(parser);
    ei_buf_release(&p.text);
    json_object_object_add(p.top, "items", p.items);
    if (!valid)
        json_object_put(p.top);
    return valid ? p.top : NULL;
}

static bool has_transient_code(const struct ei_web_request *r, const struct ei_web_answer *a) {
    static const char *const CODES[] = {"RequestTimeout", "IncompleteBody",
                                        "BadDigest",      "OperationAborted",
                                        "SlowDown",       "ConditionalRequestConflict"};
    struct json_object *xml = a->status >= 400 ? ei_s3_parse(a->body.data, a->body.len) : NULL;
    bool transient = is_among(ei_files_text(xml, "Code"), CODES, EI_ARRAY_LEN(CODES));
    json_object_put(xml);
    return transient;
}

/* A copy, or the end of a multipart upload, sends its 200 at once and may fail afterwards. */
static bool failed_late(const struct ei_web_request *r, const struct ei_web_answer *a) {
    if (a->status != 200)
        return has_transient_code(r, a);
    struct json_object *xml = ei_s3_parse(a->body.data, a->body.len);
    bool failed = xml == NULL || ei_files_text(xml, "Code")[0] != '\0';
    json_object_put(xml);
    return failed;
}

/* ---- addresses ---- */

/* These providers refuse path-style requests, or are phasing them out. */
static bool wants_virtual_host(const char *host, size_t len) {
    static const char *const DOMAINS[] = {".amazonaws.com", ".amazonaws.com.cn",  ".aliyuncs.com",
                                          ".myqcloud.com",  ".myhuaweicloud.com", ".volces.com"};
    for (size_t i = 0; i < EI_ARRAY_LEN(DOMAINS); i++) {
        size_t n = strlen(DOMAINS[i]);
        if (len > n && strncasecmp(host + len - n, DOMAINS[i], n) == 0)
            return true;
    }
    return false;
}

char *ei_s3_bucket_url(const struct ei_s3_keys *k, const char *bucket) {
    char *endpoint = k->endpoint != NULL
                         ? ei_strdup(k->endpoint)
                         : ei_asprintf("s3.%s.amazonaws.com%s", k->region,
                                       strncmp(k->region, "cn-", 3) == 0 ? ".cn" : "");
    const char *scheme = strncasecmp(endpoint, "http://", 7) == 0 ? "http" : "https";
    char *host = strstr(endpoint, "://");
    host = host != NULL ? host + 3 : endpoint;
    for (size_t n = strlen(host); n > 0 && host[n - 1] == '/'; n--)
        host[n - 1] = '\0';
    bool in_host = strcmp(or_none(k->addressing), "virtual") == 0 ||
                   (strcmp(or_none(k->addressing), "path") != 0 &&
                    strspn(bucket, HOST_LABEL) == strlen(bucket) &&
                    wants_virtual_host(host, strcspn(host, ":/")));
    char *url = in_host ? ei_asprintf("%s://%s.%s", scheme, bucket, host)
                        : ei_asprintf("%s://%s/%s", scheme, host, bucket);
    free(endpoint);
    return url;
}

/* Without the query. */
static char *object_url(const struct ei_foreign *at, const struct ei_s3_request *r) {
    char *bucket = ei_s3_bucket_url(at->far->keys, at->authority);
    struct ei_buf url = {0};
    ei_buf_puts(&url, bucket);
    ei_web_put_path(&url, r->path);
    free(bucket);
    return ei_buf_steal(&url);
}

/* Where the answer says that the request belongs; NULL if it does not. The request is signed again
 * for that address, and never goes from https to http. */
static char *redirected_url(const struct ei_foreign *at, const struct ei_s3_request *r,
                            const char *url, const struct ei_web_answer *a) {
    struct ei_s3_keys *k = at->far->keys;
    char *region = a->status >= 300 ? ei_web_header(a, "x-amz-bucket-region") : NULL;
    if (region != NULL && strcmp(region, k->region) != 0 &&
        strspn(region, HOST_LABEL) == strlen(region)) {
        free(k->region);
        k->region = region;
        return object_url(at, r);
    }
    free(region);
    char *to = a->status / 100 == 3 ? ei_web_header(a, "location") : NULL;
    if (to != NULL)
        to[strcspn(to, "?#")] = '\0';
    if (to != NULL &&
        (strncmp(to, "https://", 8) == 0 ||
         (strncmp(to, "http://", 7) == 0 && strncmp(url, "http://", 7) == 0)) &&
        strchr(strstr(to, "://") + 3, '/') != NULL)
        return to;
    free(to);
    return NULL;
}

/* ---- requests ---- */

static void put_md5(struct ei_buf *headers, const struct ei_buf *body) {
    unsigned char digest[EVP_MAX_MD_SIZE], text[2 * EVP_MAX_MD_SIZE];
    unsigned len = 0;
    (void)EVP_Digest(body->data, body->len, digest, &len, EVP_md5(), NULL);
    (void)EVP_EncodeBlock(text, digest, (int)len);
    ei_buf_printf(headers, "content-md5:%s\ncontent-type:application/xml\n", text);
}

static int send_once(const struct ei_foreign *at, const struct ei_s3_request *r, const char *url,
                     struct ei_web_answer *out, struct ei_error *e) {
    const struct ei_s3_keys *k = at->far->keys;
    const struct ei_buf none = {0}, *body = r->body != NULL ? r->body : &none;
    const char *host = strstr(url, "://") + 3, *path = strchr(host, '/');
    struct ei_buf headers = {0};
    char hash[65], now[20];
    struct tm parts;
    (void)strftime(now, sizeof now, "%Y%m%dT%H%M%SZ", gmtime_r(&(time_t){time(NULL)}, &parts));
    ei_token_sha256(or_none(body->data), body->len, hash);
    if (r->with_md5)
        put_md5(&headers, body);
    ei_buf_printf(&headers, "host:%.*s\n%sx-amz-content-sha256:%s\n%sx-amz-date:%s\n",
                  (int)(path - host), host, or_none(r->conditions), hash, or_none(r->copying), now);
    if (k->token != NULL)
        ei_buf_printf(&headers, "x-amz-security-token:%s\n", k->token);
    if (k->key != NULL) {
        char *signature =
            ei_s3_sign(k, r->method, path, or_none(r->query), headers.data, now, hash);
        ei_buf_printf(&headers, "Authorization: %s\n", signature);
        free(signature);
    }
    bool answers_early = r->copying != NULL || strcmp(r->method, "POST") == 0;
    char *full = ei_asprintf("%s%s%s", url, r->query != NULL ? "?" : "", or_none(r->query));
    int rc = ei_web_call(
        at,
        &(struct ei_web_request){r->method, full, headers.data, body, .ca_path = k->ca_path,
                                 .guard = k->guard,
                                 .is_transient = answers_early ? failed_late : has_transient_code},
        out, e);
    ei_buf_release(&headers);
    free(full);
    return rc;
}

static int refusal(const struct ei_foreign *at, const struct ei_s3_request *r, int status,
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
    return ei_fail(e, status == 403 ? EI_DENIED : EI_IO, "%s: S3 answers %d%s%s%s%s", at->uri,
                   status, code[0] != '\0' ? " " : "", code, message[0] != '\0' ? ": " : "",
                   message);
}

static int send_with_keys(const struct ei_foreign *at, const struct ei_s3_request *r,
                          struct ei_web_answer *out, struct json_object **said,
                          struct ei_error *e) {
    const struct ei_far *f = at->far;
    if (f->keys->refusal != NULL)
        return ei_fail(e, f->keys->region != NULL ? EI_UNSUPPORTED : EI_DENIED, "%s: %s", at->uri,
                       f->keys->refusal);
    char *url = object_url(at, r);
    int rc = 0;
    for (int i = 0; url != NULL; i++) {
        rc = send_once(at, r, url, out, e);
        char *next = rc == 0 && i < REDIRECTS_MAX ? redirected_url(at, r, url, out) : NULL;
        free(url);
        url = next;
    }
    if (rc != 0)
        return ei_wrap(e, "%s", at->uri);
    struct json_object *xml =
        out->status >= 300 || said != NULL ? ei_s3_parse(out->body.data, out->body.len) : NULL;
    if (out->status >= 300 || ei_files_text(xml, "Code")[0] != '\0')
        rc = refusal(at, r, out->status, xml, e);
    else if (said != NULL && xml == NULL)
        rc = ei_fail(e, EI_IO, "%s: the answer is not one of S3", at->uri);
    if (rc == 0 && said != NULL)
        *said = xml;
    else
        json_object_put(xml);
    return rc;
}

int ei_s3_send(const struct ei_foreign *at, const struct ei_s3_request *r,
               struct ei_web_answer *out, struct json_object **said, struct ei_error *e) {
    struct ei_far *f = at->far;
    struct ei_s3_keys *own = f->keys != NULL ? f->keys : ei_s3_keys_find(f->user, f->accounts);
    struct ei_s3_keys *granted =
        ei_s3_grant_find(at, own, strcmp(r->method, "GET") != 0 && strcmp(r->method, "HEAD") != 0);
    f->keys = granted != NULL ? granted : own;
    bool same_region =
        granted != NULL && own->region != NULL && strcmp(granted->region, own->region) == 0;
    int rc = send_with_keys(at, r, out, said, e);
    if (same_region) { /* it may have learned the bucket's */
        free(own->region);
        own->region = ei_strdup(granted->region);
    }
    f->keys = own;
    ei_s3_keys_destroy(granted);
    return rc;
}

int ei_s3_ask(const struct ei_foreign *at, const struct ei_s3_request *r, struct json_object **said,
              struct ei_error *e) {
    struct ei_web_answer answer = {0};
    int rc = ei_s3_send(at, r, &answer, said, e);
    ei_web_answer_release(&answer);
    return rc;
}
