/* The grants of this process. */
#include "storage/files/s3_grants.h"

#include "foundation/base/list.h"
#include "foundation/base/mem.h"
#include "foundation/os/os.h"

#include <pthread.h>
#include <stdlib.h>

#define GRANTS_MAX 1000 /* of one user; the oldest make room */

struct entry {
    struct entry *next; /* an older one */
    struct ei_s3_grant grant;
    struct ei_arena memory;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct entry *newest;

/* s3:// and s3a:// name the same files. */
static const char *without_scheme(const char *uri) {
    const char *slashes = strstr(uri, "://");
    return slashes != NULL ? slashes + strlen("://") : uri;
}

static struct entry *entry_of(const struct ei_s3_grant *from) {
    struct entry *x = ei_calloc(1, sizeof *x);
    struct ei_s3_grant *g = &x->grant;
    *g = *from;
    const char **const texts[] = {&g->user,     &g->prefix,     &g->key,
                                  &g->secret,   &g->token,      &g->region,
                                  &g->endpoint, &g->addressing, &g->guard.hosts};
    for (size_t i = 0; i < EI_ARRAY_LEN(texts); i++)
        *texts[i] = ei_arena_strdup(&x->memory, *texts[i]);
    return x;
}

void ei_s3_grant_add(const struct ei_s3_grant *g) {
    int64_t now_ms = ei_unix_ms();
    size_t count = 0;
    bool outdated = false; /* a task of an older job may bring it */
    pthread_mutex_lock(&lock);
    for (struct entry **link = &newest, *x; (x = *link) != NULL;) {
        bool own = strcmp(x->grant.user, g->user) == 0;
        bool same = own && strcmp(x->grant.prefix, g->prefix) == 0;
        if (x->grant.expires_ms < now_ms || (same && x->grant.issued_ms <= g->issued_ms) ||
            (own && ++count >= GRANTS_MAX)) {
            *link = x->next;
            ei_arena_release(&x->memory);
            free(x);
        } else {
            outdated |= same;
            link = &x->next;
        }
    }
    if (!outdated) {
        struct entry *x = entry_of(g);
        x->next = newest;
        newest = x;
    }
    pthread_mutex_unlock(&lock);
}

static char *either(const char *given, const char *own) {
    return ei_strdup(given != NULL ? given : own);
}

static struct ei_s3_keys *keys_of(const struct ei_s3_grant *g, const struct ei_s3_keys *own) {
    struct ei_s3_keys *k = ei_calloc(1, sizeof *k);
    bool elsewhere =
        g->endpoint != NULL && (own->endpoint == NULL || strcmp(g->endpoint, own->endpoint) != 0);
    bool borrows = g->key == NULL && (!elsewhere || g->trusted);
    k->key = ei_strdup(borrows ? own->key : g->key);
    k->secret = ei_strdup(borrows ? own->secret : g->secret);
    k->token = ei_strdup(borrows ? own->token : g->token);
    k->refusal = ei_strdup(borrows ? own->refusal : NULL);
    k->region = either(g->region, own->region != NULL ? own->region : "us-east-1");
    k->endpoint = either(g->endpoint, own->endpoint);
    k->addressing = either(g->addressing, own->addressing);
    k->ca_path = ei_strdup(own->ca_path);
    if (elsewhere)
        k->guard = (struct ei_web_guard){g->guard.allows, ei_strdup(g->guard.hosts)};
    return k;
}

struct ei_s3_keys *ei_s3_grant_find(const struct ei_foreign *at, const struct ei_s3_keys *own,
                                    bool writes) {
    const struct ei_s3_grant *best = NULL;
    int64_t now_ms = ei_unix_ms();
    if (at->far->user == NULL || ei_path_has_dots(at->path))
        return NULL;
    pthread_mutex_lock(&lock);
    for (const struct entry *x = newest; x != NULL; x = x->next) {
        const struct ei_s3_grant *g = &x->grant;
        if (g->expires_ms >= now_ms && (g->writes || !writes) &&
            strcmp(g->user, at->far->user) == 0 &&
            ei_path_rest(without_scheme(at->uri), without_scheme(g->prefix)) != NULL &&
            (best == NULL || strlen(g->prefix) > strlen(best->prefix)))
            best = g;
    }
    struct ei_s3_keys *k = best != NULL ? keys_of(best, own) : NULL;
    pthread_mutex_unlock(&lock);
    return k;
}
