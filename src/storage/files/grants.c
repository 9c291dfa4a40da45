/* The grants of this process. */
#include "storage/files/grants.h"

#include "foundation/base/mem.h"
#include "foundation/os/os.h"

#include <pthread.h>
#include <stdlib.h>

#define GRANTS_MAX 1000 /* of one user; the oldest make room */
#define HOUR_MS (3600 * INT64_C(1000))
#define CATALOG_KEPT_MS HOUR_MS
#define SESSION_KEPT_MS (24 * HOUR_MS)

struct entry {
    struct entry *next; /* an older one */
    struct ei_store_grant grant;
    int64_t expires_ms;
    struct ei_arena memory;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct entry *newest;
static struct ei_options of_command;
static struct ei_arena command_memory;

/* s3:// and s3a:// name the same files. */
static const char *without_scheme(const char *uri) {
    const char *slashes = strstr(uri, "://");
    return slashes != NULL ? slashes + strlen("://") : uri;
}

static struct ei_store_grant copy_grant(struct ei_arena *a, const struct ei_store_grant *from) {
    struct ei_store_grant g = *from;
    g.user = ei_arena_strdup(a, from->user);
    g.prefix = ei_arena_strdup(a, from->prefix);
    g.settings = ei_options_copy(a, from->settings);
    g.guard.hosts = ei_arena_strdup(a, from->guard.hosts);
    return g;
}

void ei_store_grant_add(const struct ei_store_grant *g) {
    int64_t now_ms = ei_unix_ms();
    size_t count = 0;
    bool outdated = false; /* a task of an older job may bring it */
    pthread_mutex_lock(&lock);
    for (struct entry **link = &newest, *x; (x = *link) != NULL;) {
        bool own = strcmp(x->grant.user, g->user) == 0;
        bool same =
            own && x->grant.session == g->session && strcmp(x->grant.prefix, g->prefix) == 0;
        if (x->expires_ms < now_ms || (same && x->grant.issued_ms <= g->issued_ms) ||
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
        struct entry *x = ei_calloc(1, sizeof *x);
        x->grant = copy_grant(&x->memory, g);
        x->expires_ms = now_ms + (g->session != 0 ? SESSION_KEPT_MS : CATALOG_KEPT_MS);
        x->next = newest;
        newest = x;
    }
    pthread_mutex_unlock(&lock);
}

void ei_store_grant_to_command(const char *name, const char *value) {
    pthread_mutex_lock(&lock);
    EI_LIST_ADD(&command_memory, &of_command,
                ((struct ei_option){ei_arena_strdup(&command_memory, name),
                                    ei_arena_strdup(&command_memory, value)}));
    pthread_mutex_unlock(&lock);
}

static int find_for_command(struct ei_arena *a, struct ei_store_grant *out, struct ei_error *e) {
    const char *text = getenv(EI_HADOOP_SETTINGS_VARIABLE);
    struct json_object *given = json_tokener_parse(text != NULL && text[0] != '\0' ? text : "{}");
    *out = (struct ei_store_grant){.trusted = true};
    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < of_command.count; i++)
        EI_LIST_ADD(a, &out->settings, of_command.items[i]);
    pthread_mutex_unlock(&lock);
    bool valid = json_object_is_type(given, json_type_object);
    if (valid) {
        json_object_object_foreach(given, name, value) {
            EI_LIST_ADD(a, &out->settings,
                        ((struct ei_option){ei_arena_strdup(a, name),
                                            ei_arena_strdup(a, json_object_get_string(value))}));
        }
    }
    json_object_put(given);
    return valid ? 0 : ei_fail(e, EI_USAGE, EI_HADOOP_SETTINGS_VARIABLE " must be a JSON object");
}

static bool covers(const struct ei_store_grant *g, const struct ei_foreign *at, bool writes) {
    return g->session == 0 && (g->writes || !writes) && ei_is_s3_uri(at->uri) &&
           !ei_path_has_dots(at->path) &&
           ei_path_rest(without_scheme(at->uri), without_scheme(g->prefix)) != NULL;
}

int ei_store_grants_find(const struct ei_foreign *at, bool writes, struct ei_arena *a,
                         struct ei_store_grant *catalog, struct ei_store_grant *session,
                         struct ei_error *e) {
    const struct ei_store_grant *best = NULL;
    int64_t now_ms = ei_unix_ms();
    *catalog = *session = (struct ei_store_grant){0};
    if (at->far->user == NULL)
        return find_for_command(a, session, e);
    pthread_mutex_lock(&lock);
    for (struct entry *x = newest; x != NULL; x = x->next) {
        const struct ei_store_grant *g = &x->grant;
        if (strcmp(g->user, at->far->user) != 0)
            continue;
        if (g->session != 0 && g->session == at->far->session) {
            *session = copy_grant(a, g);
            x->expires_ms = now_ms + SESSION_KEPT_MS;
        } else if (x->expires_ms >= now_ms && covers(g, at, writes) &&
                   (best == NULL || strlen(g->prefix) > strlen(best->prefix))) {
            best = g;
        }
    }
    if (best != NULL)
        *catalog = copy_grant(a, best);
    pthread_mutex_unlock(&lock);
    return session->session == at->far->session
               ? 0
               : ei_fail(e, EI_DENIED,
                         "the session's settings for this store are not known here any more: run "
                         "the statement again");
}
