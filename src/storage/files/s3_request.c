/* One request to S3: its signature and redirects, and what the answer means. */
#include "foundation/base/mem.h"
#include "storage/files/s3.h"

#include <openssl/evp.h>
#include <stdlib.h>

#define TEXT(...) ei_arena_printf(&c->arena, __VA_ARGS__)
#define REDIRECTS_MAX 4
#define DOUBTED_AFTER_US INT64_C(30000000)

static bool is_among(const char *text, const char *const *list, size_t count) {
    for (size_t i = 0; i < count; i++)
        if (strcmp(text, list[i]) == 0)
            return true;
    return false;
}

/* ---- answers ---- */

struct json_object *ei_s3_parse(const char *xml, size_t len) {
    return ei_xml_parse(
        xml, len, (const char *const[]){"Contents", "CommonPrefixes", "Deleted", "Error", NULL});
}

static bool has_code(const struct ei_web_answer *a, const char *const *codes, size_t count) {
    struct json_object *xml = a->status >= 400 ? ei_s3_parse(a->body.data, a->body.len) : NULL;
    bool found = is_among(ei_files_text(xml, "Code"), codes, count);
    json_object_put(xml);
    return found;
}

static bool has_transient_code(const struct ei_web_request *r, const struct ei_web_answer *a) {
    static const char *const CODES[] = {"RequestTimeout", "IncompleteBody",
                                        "BadDigest",      "OperationAborted",
                                        "SlowDown",       "ConditionalRequestConflict"};
    return has_code(a, CODES, EI_ARRAY_LEN(CODES));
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

/* Credentials that were fetched before the returned time may be why it was refused; 0: they are
 * not. The answer to a HEAD gives no reason, and 403 is also how S3 hides that a key is missing. */
static int64_t stale_before(const struct ei_s3_request *r, const struct ei_web_answer *a,
                            int64_t sent_us) {
    static const char *const CODES[] = {"ExpiredToken", "InvalidToken", "InvalidTokenId",
                                        "TokenRefreshRequired", "InvalidAccessKeyId"};
    if (strcmp(r->method, "HEAD") != 0)
        return has_code(a, CODES, EI_ARRAY_LEN(CODES)) ? sent_us : 0;
    return a->status == 400 ? sent_us : a->status == 403 ? sent_us - DOUBTED_AFTER_US : 0;
}

static int refusal(const struct ei_foreign *at, const struct ei_s3_endpoint *to,
                   const struct ei_s3_request *r, int status, struct json_object *said,
                   struct ei_error *e) {
    const char *code = ei_files_text(said, "Code"), *message = ei_files_text(said, "Message");
    if (status == 404 && strcmp(code, "NoSuchBucket") == 0)
        return ei_fail(e, EI_INPUT_MISSING, "%s: there is no such bucket", at->uri);
    if (status == 404)
        return ei_foreign_missing(at, e);
    if (status == 412)
        return strcmp(r->method, "GET") == 0 ? ei_foreign_changed(at, e) : ei_foreign_exists(at, e);
    if (status == 403 && to->credentials.key == NULL && to->withheld)
        return ei_fail(e, EI_DENIED,
                       "%s is not public, and the cluster's keys are not sent to an endpoint that "
                       "a user has chosen: set an access key and its secret beside the endpoint",
                       at->uri);
    if (status == 403 && to->credentials.key == NULL)
        return ei_fail(
            e, EI_DENIED,
            "%s is not public, and there are no keys for S3: put them into ~/.aws/credentials%s, "
            "set fs.s3a.access.key, or allow the machine's role with " EI_MACHINE_ROLE_VARIABLE,
            at->uri,
            at->far->user != NULL ? " of the account that your tasks run as, on each machine" : "");
    return ei_fail(e, status == 403 ? EI_DENIED : EI_IO, "%s: S3 answers %d%s%s%s%s", at->uri,
                   status, code[0] != '\0' ? " " : "", code, message[0] != '\0' ? ": " : "",
                   message);
}

/* ---- addresses ---- */

/* Without the query. */
static const char *object_url(struct ei_cloud *c, const struct ei_s3_endpoint *to,
                              const struct ei_s3_request *r) {
    struct ei_buf url = {0};
    ei_buf_puts(&url, ei_s3_bucket_url(&c->arena, to, c->at->authority));
    ei_web_put_path(&url, r->path);
    return ei_arena_adopt(&c->arena, ei_buf_steal(&url));
}

/* Where the answer says that the request belongs; NULL if it does not. The request is signed again
 * for that address, and never goes from https to http. */
static const char *redirected_url(struct ei_cloud *c, struct ei_s3_endpoint *to,
                                  const struct ei_s3_request *r, const char *url,
                                  const struct ei_web_answer *a) {
    if (a->status >= 300 &&
        ei_s3_learn_region(c, to,
                           ei_arena_adopt(&c->arena, ei_web_header(a, "x-amz-bucket-region"))))
        return object_url(c, to, r);
    char *next =
        a->status / 100 == 3 ? ei_arena_adopt(&c->arena, ei_web_header(a, "location")) : NULL;
    if (next == NULL)
        return NULL;
    next[strcspn(next, "?#")] = '\0';
    return (strncmp(next, "https://", 8) == 0 ||
            (strncmp(next, "http://", 7) == 0 && strncmp(url, "http://", 7) == 0)) &&
                   strchr(strstr(next, "://") + 3, '/') != NULL
               ? next
               : NULL;
}

/* ---- requests ---- */

static const char *md5_headers(struct ei_cloud *c, const struct ei_buf *body) {
    unsigned char digest[EVP_MAX_MD_SIZE], text[2 * EVP_MAX_MD_SIZE];
    unsigned len = 0;
    (void)EVP_Digest(body->data, body->len, digest, &len, EVP_md5(), NULL);
    (void)EVP_EncodeBlock(text, digest, (int)len);
    return TEXT("content-md5:%s\ncontent-type:application/xml\n", text);
}

static int send_once(struct ei_cloud *c, const struct ei_s3_endpoint *to,
                     const struct ei_s3_request *r, const char *url, struct ei_web_answer *out,
                     struct ei_error *e) {
    const struct ei_buf none = {0}, *body = r->body != NULL ? r->body : &none;
    bool creates =
        r->query != NULL ? strcmp(r->query, "uploads=") == 0 : strcmp(r->method, "PUT") == 0;
    bool answers_early = r->copying != NULL || strcmp(r->method, "POST") == 0;
    const struct ei_aws_request request = {
        "s3",
        to->region,
        r->method,
        r->query != NULL ? TEXT("%s?%s", url, r->query) : url,
        TEXT("%s%s%s%s%s", r->with_md5 ? md5_headers(c, body) : "", ei_either(r->conditions, ""),
             ei_either(r->copying, ""), to->headers, creates ? to->creation_headers : ""),
        body->data,
        body->len};
    return ei_web_call(
        c->at,
        &(struct ei_web_request){r->method, request.url, ei_aws_sign(c, &to->credentials, &request),
                                 body, .ca_path = to->ca_path, .guard = to->guard,
                                 .is_transient = answers_early ? failed_late : has_transient_code},
        out, e);
}

static int send_following(struct ei_cloud *c, struct ei_s3_endpoint *to,
                          const struct ei_s3_request *r, struct ei_web_answer *out,
                          struct ei_error *e) {
    if (ei_s3_endpoint_find(c, to, e) != 0)
        return -1;
    const char *url = object_url(c, to, r);
    for (int i = 0; url != NULL; i++) {
        if (send_once(c, to, r, url, out, e) != 0)
            return -1;
        url = i < REDIRECTS_MAX ? redirected_url(c, to, r, url, out) : NULL;
    }
    return 0;
}

static int send_renewing(struct ei_cloud *c, struct ei_s3_endpoint *to,
                         const struct ei_s3_request *r, struct ei_web_answer *out,
                         struct ei_error *e) {
    if (send_following(c, to, r, out, e) != 0)
        return -1;
    c->stale_us = c->obtained_us != 0 ? stale_before(r, out, c->obtained_us) : 0;
    return c->stale_us != 0 ? send_following(c, to, r, out, e) : 0;
}

int ei_s3_send(const struct ei_foreign *at, const struct ei_s3_request *r,
               struct ei_web_answer *out, struct json_object **said, struct ei_error *e) {
    struct ei_cloud c;
    struct ei_s3_endpoint to;
    bool writes = strcmp(r->method, "GET") != 0 && strcmp(r->method, "HEAD") != 0;
    if (ei_cloud_open(&c, at, writes, e) != 0 || send_renewing(&c, &to, r, out, e) != 0)
        return ei_cloud_close(&c, ei_wrap(e, "%s", at->uri));
    struct json_object *xml =
        out->status >= 300 || said != NULL ? ei_s3_parse(out->body.data, out->body.len) : NULL;
    int rc = 0;
    if (out->status >= 300 || ei_files_text(xml, "Code")[0] != '\0')
        rc = refusal(at, &to, r, out->status, xml, e);
    else if (said != NULL && xml == NULL)
        rc = ei_fail(e, EI_IO, "%s: the answer is not one of S3", at->uri);
    if (rc == 0 && said != NULL)
        *said = xml;
    else
        json_object_put(xml);
    return ei_cloud_close(&c, rc);
}

int ei_s3_ask(const struct ei_foreign *at, const struct ei_s3_request *r, struct json_object **said,
              struct ei_error *e) {
    struct ei_web_answer answer = {0};
    int rc = ei_s3_send(at, r, &answer, said, e);
    ei_web_answer_release(&answer);
    return rc;
}
