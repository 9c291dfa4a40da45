/* One statement's view of the masters' catalog. Entries are fetched by name and listed by page, so
 * the cost of a statement does not depend on the number of tables.
 *
 * Lookups wait for the master, so they belong in a work lane or another thread, never on the loop.
 * After one has failed, all find nothing: check ei_catalog_failure before trusting the outcome. */
#ifndef EIDER_QUERY_CATALOG_CATALOG_H
#define EIDER_QUERY_CATALOG_CATALOG_H

#include "foundation/base/buf.h"
#include "foundation/base/error.h"
#include "foundation/base/map.h"
#include "foundation/wire/messages.h"

#define EI_WAIT_FOR_MASTER_MS 30000

struct ei_master_calls;

struct ei_catalog {
    uint32_t slots; /* of all live workers */
    uint64_t slot_memory_bytes;
    const char *connector_hosts;
    ProtobufCBinaryData rules;  /* on directories, for the asker; see CatalogListReply */
    struct ei_buf storage_keys; /* that other catalogs have given the statement, as pairs */
    /* The rest is private. */
    Eider__V1__CatalogListReply *opening;
    Eider__V1__Asker *asker;
    struct ei_master_calls *calls;
    struct ei_map replies; /* by the name that was asked for, in lower case */
    const _Atomic bool *cancelled;
    struct ei_error failure;
};

/* Copies the reply to a CATALOG_OPEN request, and the asker, which may be NULL. `calls` is not used
 * if the reply has all entries. */
struct ei_catalog *ei_catalog_create(const Eider__V1__CatalogListReply *opening,
                                     const Eider__V1__Asker *asker, struct ei_master_calls *calls);
/* For a thread of its own, not a work lane. Its first lookup opens it, and sets the public members.
 * Lookups wait for a master that is away, until *cancelled. */
struct ei_catalog *ei_catalog_create_lazy(const Eider__V1__Asker *asker,
                                          struct ei_master_calls *calls,
                                          const _Atomic bool *cancelled);
void ei_catalog_destroy(struct ei_catalog *c);
int ei_catalog_open(struct ei_catalog *c, struct ei_error *e); /* now, if it is lazy */

/* The catalog may be NULL in all of the following; it is then empty. Names match in any case. */

/* NULL if there is none, or the asker may not see it. The entry lives as long as the catalog. */
const Eider__V1__CatalogEntry *ei_catalog_find(struct ei_catalog *c, const char *name);
const Eider__V1__CatalogEntry *ei_catalog_reply_find(const Eider__V1__CatalogListReply *reply,
                                                     const char *name);

/* The entry is borrowed for the call. Returns whether to go on. */
typedef bool (*ei_catalog_visit)(void *data, const Eider__V1__CatalogEntry *entry);
/* Visits the entries whose names have the prefix, in the order of their names. Without
 * `definitions`, their `sql` and `stats` may be empty. */
void ei_catalog_list(struct ei_catalog *c, const char *prefix, bool definitions,
                     ei_catalog_visit visit, void *data);
/* Visits one page of those behind `after`. Returns whether another follows. */
bool ei_catalog_list_page(struct ei_catalog *c, const char *prefix, const char *after,
                          bool definitions, ei_catalog_visit visit, void *data);
bool ei_catalog_has_prefix(struct ei_catalog *c, const char *prefix);

/* Returns -1 and fills *e if a lookup has failed. */
int ei_catalog_failure(const struct ei_catalog *c, struct ei_error *e);

#endif
