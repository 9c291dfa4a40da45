/* The states that were used last. Whoever takes one checks it against the log. */
#include "storage/table/delta/state.h"

#include "foundation/base/mem.h"

#include <pthread.h>
#include <stdlib.h>

#define STATES_MAX 256
#define ACTIONS_MAX 500000 /* of about 1 kB each, besides those of the last state */

struct cached {
    char *key;
    struct ei_delta_state *state;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct cached cache[STATES_MAX + 1]; /* the last used first */
static size_t count;

static size_t find(const char *key) {
    size_t i = 0;
    while (i < count && strcmp(cache[i].key, key) != 0)
        i++;
    return i;
}

struct ei_delta_state *ei_delta_cache_get(const char *key) {
    (void)pthread_mutex_lock(&lock);
    size_t i = find(key);
    struct ei_delta_state *s = i < count ? ei_delta_state_retain(cache[i].state) : NULL;
    (void)pthread_mutex_unlock(&lock);
    return s;
}

void ei_delta_cache_put(const char *key, struct ei_delta_state *s) {
    (void)pthread_mutex_lock(&lock);
    size_t i = find(key), kept = 1, weight = 0;
    struct cached old = i < count ? cache[i] : (struct cached){ei_strdup(key)};
    count += i == count;
    memmove(cache + 1, cache, i * sizeof *cache);
    cache[0] = (struct cached){old.key, ei_delta_state_retain(s)};
    for (i = 1; i < count; i++) {
        if (kept < STATES_MAX && weight + cache[i].state->weight <= ACTIONS_MAX) {
            weight += cache[i].state->weight;
            cache[kept++] = cache[i];
        } else {
            free(cache[i].key);
            ei_delta_state_release(cache[i].state);
        }
    }
    count = kept;
    (void)pthread_mutex_unlock(&lock);
    ei_delta_state_release(old.state);
}
