/* Log replay. */
#include "storage/table/delta/state.h"

#include "foundation/base/hash.h"
#include "foundation/base/map.h"
#include "foundation/base/mem.h"
#include "storage/table/delta/paths.h"
#include "storage/table/delta/stats.h"

#include <inttypes.h>
#include <stdlib.h>

#define GENERATION_WEIGHT 8 /* an arena's first block is as large as so many actions */

struct ei_delta_generation { /* the memory of one replay */
    struct ei_arena memory;
    struct ei_delta_generation *parent;
    atomic_size_t references;
};

struct ei_delta_state *ei_delta_state_retain(struct ei_delta_state *s) {
    if (s != NULL)
        s->references++;
    return s;
}

void ei_delta_state_release(struct ei_delta_state *s) {
    if (s == NULL || --s->references > 0)
        return;
    for (struct ei_delta_generation *g = s->generation, *parent; g != NULL && --g->references == 0;
         g = parent) {
        parent = g->parent;
        ei_arena_release(&g->memory);
        free(g);
    }
    free(s->items);
    free(s->named.items);
    free(s);
}

static bool is_named(enum ei_delta_kind kind) {
    return kind == EI_DELTA_TXN || kind == EI_DELTA_DOMAIN;
}

struct ei_delta_entry ei_delta_entry_of(struct ei_arena *a, const char *directory,
                                        struct ei_delta_action action) {
    const char *name = action.values[0].bytes;
    if (is_named(action.kind))
        return (struct ei_delta_entry){action, ei_arena_printf(a, "%d=%s", action.kind, name)};
    const struct ei_delta_vector *v = ei_delta_vector_of(action.file);
    const char *path = ei_delta_path_resolve(a, directory, name), *key = path;
    if (v != NULL)
        key = ei_arena_printf(a, "%s\n%s%s@%" PRId64, path, v->storage.bytes, v->place.bytes,
                              ei_delta_number(v->offset, -1));
    return (struct ei_delta_entry){action, key, path, ei_delta_stats_rows(action.file->stats)};
}

/* Is there a later action with the slot's key? If not, *free_hash is where to note this one. */
static bool is_superseded(const struct ei_map *later, struct ei_delta_slot slot,
                          uint64_t *free_hash) {
    const struct ei_delta_entry *other;
    for (*free_hash = slot.hash; (other = ei_map_get_u64(later, *free_hash)) != NULL; ++*free_hash)
        if (strcmp(other->key, slot.entry->key) == 0)
            return true;
    return false;
}

/* Newest first, so `later` ends up with the actions that count, in reverse. */
static void collect(struct ei_delta_state *s, const char *directory,
                    struct ei_delta_actions actions, struct ei_map *later) {
    struct ei_arena *a = &s->generation->memory;
    for (size_t i = actions.count; i-- > 0;) {
        struct ei_delta_action action = actions.items[i];
        if (action.kind == EI_DELTA_METADATA && s->metadata == NULL)
            s->metadata = action.metadata;
        if (action.kind == EI_DELTA_PROTOCOL && s->protocol == NULL)
            s->protocol = action.protocol;
        if (action.kind != EI_DELTA_ADD && action.kind != EI_DELTA_REMOVE && !is_named(action.kind))
            continue;
        struct ei_delta_entry *entry = ei_arena_alloc(a, sizeof *entry);
        *entry = ei_delta_entry_of(a, directory, action);
        uint64_t hash = ei_hash_bytes(entry->key, strlen(entry->key));
        if (!is_superseded(later, (struct ei_delta_slot){entry, hash}, &hash))
            (void)ei_map_put_u64(later, hash, entry);
    }
}

static void enter(struct ei_delta_state *s, const struct ei_delta_entry *entry) {
    if (entry->action.kind == EI_DELTA_DOMAIN && ei_delta_number(entry->action.domain->removed, 0))
        return;
    s->items[s->count++] =
        (struct ei_delta_slot){entry, ei_hash_bytes(entry->key, strlen(entry->key))};
    if (is_named(entry->action.kind))
        s->named.items[s->named.count++] = entry->action;
    if (entry->action.kind == EI_DELTA_ADD) {
        s->files++;
        s->rows += (uint64_t)EI_MAX(entry->rows, 0);
        s->bytes += (uint64_t)entry->action.file->bytes.integer;
    }
}

static void leave(struct ei_delta_state *s, const struct ei_delta_entry *entry) {
    for (size_t i = 0; is_named(entry->action.kind) && i < s->named.count; i++)
        if (s->named.items[i].values == entry->action.values)
            s->named.items[i] = s->named.items[--s->named.count];
    if (entry->action.kind == EI_DELTA_ADD) {
        s->files--;
        s->rows -= (uint64_t)EI_MAX(entry->rows, 0);
        s->bytes -= (uint64_t)entry->action.file->bytes.integer;
    }
}

static void inherit(struct ei_delta_state *s, const struct ei_delta_state *from,
                    const struct ei_map *later) {
    s->generation->parent = from->generation;
    from->generation->references++;
    s->metadata_version = s->metadata != NULL ? s->version : from->metadata_version;
    s->metadata = s->metadata != NULL ? s->metadata : from->metadata;
    s->protocol = s->protocol != NULL ? s->protocol : from->protocol;
    s->files = from->files;
    s->rows = from->rows;
    s->bytes = from->bytes;
    s->first_weight = from->first_weight;
    s->weight += from->weight;
    s->named.count = from->named.count;
    memcpy(s->named.items, from->named.items, s->named.count * sizeof *s->named.items);
    for (size_t i = 0; i < from->count; i++) {
        if (is_superseded(later, from->items[i], &(uint64_t){0}))
            leave(s, from->items[i].entry);
        else
            s->items[s->count++] = from->items[i];
    }
}

struct ei_delta_state *ei_delta_replay(const struct ei_delta_state *from, const char *directory,
                                       int64_t version, struct ei_delta_actions actions,
                                       struct ei_arena *memory) {
    struct ei_map later = {0};
    struct ei_delta_state *s = ei_calloc(1, sizeof *s);
    s->version = s->metadata_version = version;
    s->commit_ms = -1;
    s->weight = s->first_weight = actions.count + GENERATION_WEIGHT;
    s->references = 1;
    s->generation = ei_calloc(1, sizeof *s->generation);
    s->generation->references = 1;
    s->generation->memory = *memory;
    *memory = (struct ei_arena){0};
    collect(s, directory, actions, &later);
    s->items = ei_malloc(((from != NULL ? from->count : 0) + later.count) * sizeof *s->items);
    s->named.items =
        ei_malloc(((from != NULL ? from->named.count : 0) + later.count) * sizeof *s->named.items);
    if (from != NULL)
        inherit(s, from, &later);
    for (size_t i = later.count; i-- > 0;)
        enter(s, later.entries[i].value);
    ei_map_release(&later);
    return s;
}

const struct ei_delta_entry *ei_delta_next(const struct ei_delta_state *s, enum ei_delta_kind kind,
                                           size_t *at) {
    while (s != NULL && *at < s->count) {
        const struct ei_delta_entry *entry = s->items[(*at)++].entry;
        if (entry->action.kind == kind)
            return entry;
    }
    return NULL;
}

static struct ei_delta_action find_named(const struct ei_delta_state *s, enum ei_delta_kind kind,
                                         const char *name) {
    for (size_t i = 0; s != NULL && i < s->named.count; i++)
        if (s->named.items[i].kind == kind && strcmp(s->named.items[i].values[0].bytes, name) == 0)
            return s->named.items[i];
    return (struct ei_delta_action){kind};
}

const struct ei_delta_txn *ei_delta_txn(const struct ei_delta_state *s, const char *app) {
    return find_named(s, EI_DELTA_TXN, app).txn;
}

const char *ei_delta_domain(const struct ei_delta_state *s, const char *name) {
    const struct ei_delta_domain *domain = find_named(s, EI_DELTA_DOMAIN, name).domain;
    return domain != NULL ? ei_delta_text(domain->configuration) : NULL;
}
