/* What a log amounts to at one version. A state never changes once it is shared, and the next one
 * shares its actions, so that a commit costs little even in a large table. No I/O. */
#ifndef EIDER_TABLE_DELTA_STATE_H
#define EIDER_TABLE_DELTA_STATE_H

#include "storage/table/delta/actions.h"

#include <stdatomic.h>

/* The last action about a file, an application or a domain. */
struct ei_delta_entry {
    struct ei_delta_action action;
    const char *key;
    const char *path; /* of a file: resolved */
    int64_t rows;     /* of an added file; -1: unknown */
};
struct ei_delta_slot { /* the hash is here so that a replay need not touch the entries */
    const struct ei_delta_entry *entry;
    uint64_t hash;
};

/* Tells a file of the log from another one that later has the same name. */
struct ei_delta_fingerprint {
    int64_t bytes, modified_ms;
    uint32_t crc;
};

struct ei_delta_state {
    int64_t version;
    int64_t metadata_version; /* the metadata has not changed after this one */
    int64_t commit_ms;        /* its in-commit timestamp, or -1 */
    struct ei_delta_fingerprint commit;
    const struct ei_delta_metadata *metadata;
    const struct ei_delta_protocol *protocol;
    struct ei_delta_slot *items; /* oldest first */
    size_t count;
    struct ei_delta_actions named; /* those of the entries that are about no file */
    uint64_t files, rows, bytes;   /* rows: of the files that have statistics */
    size_t first_weight, weight;   /* actions in memory: at the first replay, and now */
    struct ei_delta_generation *generation;
    atomic_size_t references;
};

/* Applies actions to `from`, which may be NULL, and takes their memory over. */
struct ei_delta_state *ei_delta_replay(const struct ei_delta_state *from, const char *directory,
                                       int64_t version, struct ei_delta_actions actions,
                                       struct ei_arena *memory);
struct ei_delta_state *ei_delta_state_retain(struct ei_delta_state *s); /* NULL-safe */
void ei_delta_state_release(struct ei_delta_state *s);                  /* NULL-safe */

struct ei_delta_entry ei_delta_entry_of(struct ei_arena *a, const char *directory,
                                        struct ei_delta_action action);
/* The next entry of this kind from *at on, or NULL. The state may be NULL. */
const struct ei_delta_entry *ei_delta_next(const struct ei_delta_state *s, enum ei_delta_kind kind,
                                           size_t *at);
const struct ei_delta_txn *ei_delta_txn(const struct ei_delta_state *s, const char *app);
const char *ei_delta_domain(const struct ei_delta_state *s, const char *name); /* or NULL */

/* ---- cache.c: the states that this process has read, from any thread ---- */

struct ei_delta_state *ei_delta_cache_get(const char *key); /* retained, or NULL */
void ei_delta_cache_put(const char *key, struct ei_delta_state *s);

#endif
