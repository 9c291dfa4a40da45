/* Temporary credentials, kept until shortly before they expire. */
#include "storage/files/cloud.h"

#include "foundation/base/mem.h"
#include "foundation/pki/pki.h"

#include <pthread.h>
#include <stdlib.h>

#define EARLY_MS INT64_C(300000)      /* or half of their life, if that is less */
#define KEPT_MS INT64_C(3600000)      /* those that never expire */
#define AGAIN_MS INT64_C(10000)       /* after a renewal has failed while the old ones hold */
#define FAILURE_KEPT_MS INT64_C(1000) /* so that the threads of one task share an attempt */

struct entry {
    struct ei_credentials value; /* all NULL: there are none */
    struct ei_arena memory;
    struct ei_error failure; /* of the last attempt */
    int64_t renew_ms, fetched_us;
    unsigned users;
    bool fetching;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t fetched = PTHREAD_COND_INITIALIZER;
static struct ei_map entries; /* by a hash of user and source */

static struct ei_credentials copy(struct ei_arena *a, const struct ei_credentials *k) {
    return (struct ei_credentials){ei_arena_strdup(a, k->key), ei_arena_strdup(a, k->secret),
                                   ei_arena_strdup(a, k->token), k->expires_ms};
}

static bool is_usable(const struct entry *x, int64_t stale_us) {
    return (x->value.key != NULL || x->value.token != NULL) && x->fetched_us >= stale_us &&
           (x->value.expires_ms == 0 || x->value.expires_ms > ei_unix_ms());
}

static struct entry *hold(const char *name) {
    struct entry *found = ei_map_get(&entries, name);
    for (size_t i = found == NULL ? entries.count : 0; i-- > 0;) {
        struct entry *x = entries.entries[i].value;
        if (x->users == 0 && x->renew_ms + EARLY_MS < ei_unix_ms()) {
            (void)ei_map_remove(&entries, entries.entries[i].name);
            ei_arena_release(&x->memory);
            free(x);
        }
    }
    if (found == NULL)
        (void)ei_map_put(&entries, name, found = ei_calloc(1, sizeof *found));
    found->users++;
    return found;
}

static void settle(struct entry *x, const struct ei_credentials *got,
                   const struct ei_error *failure) {
    int64_t now_ms = ei_unix_ms();
    x->fetching = false;
    x->failure = *failure;
    if (failure->code != EI_OK) {
        x->renew_ms = is_usable(x, 0) ? EI_MIN(now_ms + AGAIN_MS, x->value.expires_ms)
                                      : now_ms + FAILURE_KEPT_MS;
        return;
    }
    ei_arena_release(&x->memory);
    x->value = copy(&x->memory, got);
    x->fetched_us = ei_now_us();
    x->renew_ms = got->expires_ms == 0
                      ? now_ms + KEPT_MS
                      : got->expires_ms - EI_MIN(EARLY_MS, (got->expires_ms - now_ms) / 2);
}

int ei_credentials_check(const struct ei_credentials *k, struct ei_error *e) {
    return strpbrk(ei_either(k->key, ""), "\r\n") == NULL &&
                   strpbrk(ei_either(k->token, ""), "\r\n") == NULL
               ? 0
               : ei_fail(e, EI_INVALID, "a key or token has a line break in it");
}

static struct ei_error attempt(struct ei_cloud *c, ei_credentials_fetch fetch, const void *data,
                               struct ei_credentials *got) {
    struct ei_error e = {0};
    if (fetch(c, data, got, &e) != 0 || ei_credentials_check(got, &e) != 0)
        return e;
    e.code = EI_OK;
    if (got->expires_ms != 0 && got->expires_ms <= ei_unix_ms())
        (void)ei_fail(&e, EI_DENIED,
                      "the credentials that were just fetched have expired: check their source and "
                      "this machine's clock");
    return e;
}

/* While one thread renews them, the others go on with the old ones. */
int ei_credentials_cached(struct ei_cloud *c, const char *source, ei_credentials_fetch fetch,
                          const void *data, struct ei_credentials *out, struct ei_error *e) {
    char name[65];
    const char *text =
        ei_arena_printf(&c->arena, "%s\n%s", ei_either(c->at->far->user, ""), source);
    ei_token_sha256(text, strlen(text), name);
    pthread_mutex_lock(&lock);
    struct entry *x = hold(name);
    while (x->fetching && !is_usable(x, c->stale_us))
        pthread_cond_wait(&fetched, &lock);
    if (!x->fetching &&
        (ei_unix_ms() >= x->renew_ms || (x->failure.code == EI_OK && !is_usable(x, c->stale_us)))) {
        struct ei_credentials got = {0};
        x->fetching = true;
        pthread_mutex_unlock(&lock);
        const struct ei_error failure = attempt(c, fetch, data, &got);
        pthread_mutex_lock(&lock);
        settle(x, &got, &failure);
        pthread_cond_broadcast(&fetched);
    }
    int rc =
        x->failure.code == EI_OK || is_usable(x, c->stale_us) ? 0 : ei_error_copy(e, &x->failure);
    if (rc == 0)
        *out = copy(&c->arena, &x->value);
    c->obtained_us = ei_now_us() + 1;
    x->users--;
    pthread_mutex_unlock(&lock);
    return rc;
}
