/* Metadata files at URIs, kept for each user who has read them. The kernel caches local ones. */
#include "storage/table/iceberg/table.h"

#include "foundation/base/mem.h"
#include "foundation/model/shelf.h"
#include "sql/duck/memo.h"

#include <pthread.h>
#include <stdlib.h>

#define CACHE_BYTES (160 << 20) /* a file may take a sixteenth, and manifests have up to 8 MiB */
#define FETCHERS 8
#define FETCHER_STACK_BYTES (1 << 20)

static struct ei_memo *cache;
static pthread_once_t cache_once = PTHREAD_ONCE_INIT;

static void create_cache(void) {
    cache = ei_memo_create(CACHE_BYTES);
}

static char *key_of(const struct ei_storage *s, const char *path) {
    return ei_asprintf("%s\n%llx\n%s", s->user.name != NULL ? s->user.name : "",
                       (unsigned long long)s->user.session, path);
}

static bool recall(const struct ei_storage *s, const char *path, struct ei_buf *out) {
    char *key = key_of(s, path);
    (void)pthread_once(&cache_once, create_cache);
    ei_buf_clear(out);
    bool known = ei_memo_get(cache, key, out);
    free(key);
    return known;
}

int ei_iceberg_read_cached(const struct ei_storage *s, const char *path, struct ei_buf *out,
                           struct ei_error *e) {
    if (ei_is_far(path) && recall(s, path, out))
        return 1;
    int found = ei_storage_read(s, path, out, e);
    if (found > 0 && ei_is_far(path)) {
        char *key = key_of(s, path);
        ei_memo_put(cache, key, out->data, out->len);
        free(key);
    }
    return found;
}

struct fetch {
    const struct ei_storage *storage;
    struct ei_strings paths;
    _Atomic size_t next;
};

/* It stops at an error, which the reader then meets and reports. */
static void *fetch_files(void *data) {
    struct fetch *f = data;
    struct ei_buf file = {0};
    for (size_t i = f->next++; i < f->paths.count; i = f->next++)
        if (ei_iceberg_read_cached(f->storage, f->paths.items[i], &file, &(struct ei_error){0}) <=
            0)
            break;
    ei_buf_release(&file);
    return NULL;
}

void ei_iceberg_prefetch(const struct ei_iceberg_table *t, struct ei_iceberg_manifests manifests) {
    struct fetch f = {.storage = &t->ref.storage};
    struct ei_arena a = {0};
    struct ei_buf file = {0};
    pthread_t threads[FETCHERS];
    pthread_attr_t attributes;
    size_t started = 0;
    uint64_t bytes = 0;
    for (size_t i = 0; i < manifests.count && bytes < CACHE_BYTES / 4; i++) {
        const char *path = ei_iceberg_resolve(&a, t, manifests.items[i].path, NULL);
        bytes += (uint64_t)manifests.items[i].bytes;
        if (path != NULL && ei_is_far(path) && !recall(f.storage, path, &file))
            EI_LIST_ADD(&a, &f.paths, path);
    }
    (void)pthread_attr_init(&attributes);
    (void)pthread_attr_setstacksize(&attributes, FETCHER_STACK_BYTES);
    while (f.paths.count > 1 && started < EI_MIN(f.paths.count, (size_t)FETCHERS) &&
           pthread_create(&threads[started], &attributes, fetch_files, &f) == 0)
        started++;
    while (started > 0)
        (void)pthread_join(threads[--started], NULL);
    (void)pthread_attr_destroy(&attributes);
    ei_buf_release(&file);
    ei_arena_release(&a);
}
