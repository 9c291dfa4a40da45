/* AWS Signature Version 4. */
#include "storage/files/aws.h"

#include "foundation/base/mem.h"
#include "foundation/pki/pki.h"

#include <openssl/hmac.h>
#include <time.h>

#define TEXT(...) ei_arena_printf(&c->arena, __VA_ARGS__)

static const char *signature(struct ei_cloud *c, const char *secret, const struct ei_aws_request *r,
                             const char *day, const char *text) {
    const char *const steps[] = {day, r->region, r->service, "aws4_request", text};
    const char *first = TEXT("AWS4%s", ei_either(secret, ""));
    unsigned char keys[EI_ARRAY_LEN(steps)][32] = {{0}};
    struct ei_buf hex = {0};
    for (size_t i = 0; i < EI_ARRAY_LEN(steps); i++)
        (void)HMAC(EVP_sha256(), i == 0 ? (const void *)first : keys[i - 1],
                   (int)(i == 0 ? strlen(first) : sizeof keys[0]), (const unsigned char *)steps[i],
                   strlen(steps[i]), keys[i], NULL);
    for (size_t i = 0; i < sizeof keys[0]; i++)
        ei_buf_printf(&hex, "%02x", keys[EI_ARRAY_LEN(steps) - 1][i]);
    return ei_arena_adopt(&c->arena, ei_buf_steal(&hex));
}

const char *ei_aws_sign(struct ei_cloud *c, const struct ei_credentials *k,
                        const struct ei_aws_request *r) {
    const char *slashes = strstr(r->url, "://"), *host = slashes != NULL ? slashes + 3 : r->url;
    const char *path = host + strcspn(host, "/?"), *query = path + strcspn(path, "?"), *names = "";
    char body_hash[65], hash[65], now[20];
    struct tm parts;
    (void)strftime(now, sizeof now, "%Y%m%dT%H%M%SZ", gmtime_r(&(time_t){time(NULL)}, &parts));
    ei_token_sha256(r->body != NULL ? r->body : "", r->body_bytes, body_hash);
    const char *headers = ei_cloud_sort_headers(
        c, TEXT("%shost:%.*s\nx-amz-content-sha256:%s\nx-amz-date:%s\n%s", r->headers,
                (int)(path - host), host, body_hash, now,
                k->token != NULL ? TEXT("x-amz-security-token:%s\n", k->token) : ""));
    if (k->key == NULL)
        return headers;
    for (const char *p = headers; *p != '\0'; p = strchr(p, '\n') + 1)
        names = TEXT("%s%s%.*s", names, p == headers ? "" : ";", (int)strcspn(p, ":"), p);
    const char *request = TEXT("%s\n%s\n%s\n%s\n%s\n%s", r->method,
                               query > path ? TEXT("%.*s", (int)(query - path), path) : "/",
                               query + (*query == '?'), headers, names, body_hash);
    ei_token_sha256(request, strlen(request), hash);
    const char *day = TEXT("%.8s", now),
               *scope = TEXT("%s/%s/%s/aws4_request", day, r->region, r->service);
    return TEXT(
        "%sAuthorization: AWS4-HMAC-SHA256 Credential=%s/%s,SignedHeaders=%s,Signature=%s\n",
        headers, k->key, scope, names,
        signature(c, k->secret, r, day, TEXT("AWS4-HMAC-SHA256\n%s\n%s\n%s", now, scope, hash)));
}
