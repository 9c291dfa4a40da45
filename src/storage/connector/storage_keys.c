/* From pairs to the grants of the S3 client. */
#include "storage/connector/storage_keys.h"

#include "foundation/os/os.h"
#include "storage/connector/hosts.h"
#include "storage/connector/secret.h"
#include "storage/files/s3_grants.h"

#define KEPT_MS (3600 * INT64_C(1000))

static void use_one(const char *user, const char *prefix, const struct ei_buf *p) {
    const struct ei_s3_grant g = {
        .user = user,
        .prefix = prefix,
        .key = ei_pairs_get(p, "s3.access-key-id", NULL),
        .secret = ei_pairs_get(p, "s3.secret-access-key", NULL),
        .token = ei_pairs_get(p, "s3.session-token", NULL),
        .region = ei_pairs_get(p, "s3.region", ei_pairs_get(p, "client.region", NULL)),
        .endpoint = ei_pairs_get(p, "s3.endpoint", NULL),
        .addressing = ei_pairs_is(p, "s3.path-style-access", "true") ? "path" : NULL,
        .guard = {ei_hosts_allow, ei_pairs_get(p, "hosts", "")},
        .trusted = ei_pairs_number(p, "trusted", 0) != 0,
        .writes = ei_pairs_number(p, "writes", 0) != 0,
        .issued_ms = ei_pairs_number(p, "issued", 0),
        .expires_ms = ei_unix_ms() + KEPT_MS};
    ei_s3_grant_add(&g);
}

void ei_storage_keys_use(const char *user, const struct ei_buf *pairs) {
    size_t begin = 0;
    for (struct ei_pair at = {0}; ei_pairs_find(pairs, "prefix", &at); begin = at.next)
        use_one(user, at.value,
                &(struct ei_buf){.data = pairs->data + begin, .len = at.next - begin});
}

int ei_storage_keys_use_sealed(const char *user, const char *sealed, struct ei_error *e) {
    struct ei_buf pairs = {0};
    int rc = ei_secret_open(EI_SECRET_STORAGE, user, sealed, &pairs, e);
    if (rc == 0)
        ei_storage_keys_use(user, &pairs);
    ei_pairs_wipe(&pairs);
    return rc;
}
