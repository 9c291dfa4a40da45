/* What Consul's API keeps beside the keys: nodes, services, checks and sessions. It is replicated
 * like them. Each entry holds the JSON object that the API shows of it. */
#ifndef EIDER_CONSUL_REGISTRY_H
#define EIDER_CONSUL_REGISTRY_H

#include "foundation/base/bytes.h"
#include "foundation/base/map.h"

#define EI_CONSUL_ENTRIES_MAX 50000
#define EI_CONSUL_BYTES_MAX (32u << 20)

enum ei_consul_kind { /* stored in snapshots */
                      EI_CONSUL_NODE,
                      EI_CONSUL_SERVICE,
                      EI_CONSUL_CHECK,
                      EI_CONSUL_SESSION,
                      EI_CONSUL_NAME,  /* of services: only its index counts */
                      EI_CONSUL_DELAY, /* a key that cannot be locked yet */
                      EI_CONSUL_KINDS
};

struct ei_consul_entry {
    enum ei_consul_kind kind;
    char *node; /* of a service or check; else "" */
    char *id;
    char *user; /* who may change it, besides administrators */
    struct json_object *doc;
    size_t bytes;
    size_t place; /* for ei_consul_at */
    uint64_t created, modified;
    /* The leader's own, and not replicated. Zeroing due_us restarts the timer. */
    int64_t due_us, critical_us;
    int streak; /* of probes: above 0 successes, below 0 failures */
    bool busy;
};

struct ei_consul { /* zeroed: empty */
    uint64_t index;
    uint64_t changed[EI_CONSUL_KINDS]; /* the index of each kind's last change */
    uint64_t extinct;                  /* ... and of the last service name that disappeared */
    size_t bytes;
    struct ei_map entries[EI_CONSUL_KINDS]; /* by node and id */
    struct ei_map sessions;                 /* by `created`, which keys refer to */
    struct ei_map groups;     /* instances by name, and checks by instance: maps by `created` */
    struct ei_map dependents; /* sessions by node, and by node and check: the same */
    int64_t first_delay_ms;   /* no lock delay ends before it; not stored */
};

void ei_consul_release(struct ei_consul *c);
struct ei_consul_entry *ei_consul_find(const struct ei_consul *c, enum ei_consul_kind kind,
                                       const char *node, const char *id);
static inline size_t ei_consul_count(const struct ei_consul *c, enum ei_consul_kind kind) {
    return c->entries[kind].count;
}
/* Removing an entry moves the last one to its place. */
static inline struct ei_consul_entry *ei_consul_at(const struct ei_consul *c,
                                                   enum ei_consul_kind kind, size_t i) {
    return c->entries[kind].entries[i].value;
}
/* These arrays are in the order of node and id, and end with NULL. The caller frees them. */
struct ei_consul_entry **ei_consul_sorted(const struct ei_consul *c, enum ei_consul_kind kind);
struct ei_consul_entry **ei_consul_instances(const struct ei_consul *c, const char *name);
/* service: an id, or "" for the checks of the node itself. */
struct ei_consul_entry **ei_consul_checks(const struct ei_consul *c, const char *node,
                                          const char *service);
/* The sessions of a node that depend on the check (NULL: all), from the last place to the first.
 * They end in this order, which decides the revisions of their keys. */
struct ei_consul_entry **ei_consul_dependents(const struct ei_consul *c, const char *node,
                                              const char *check);
/* Has one of the instance's checks, or of its node's, this status? */
bool ei_consul_has_check(const struct ei_consul *c, const struct ei_consul_entry *service,
                         const char *status);

/* Creates or replaces an entry, and takes `doc`. An equal document changes no index. */
struct ei_consul_entry *ei_consul_put(struct ei_consul *c, enum ei_consul_kind kind,
                                      const char *node, const char *id, const char *user,
                                      struct json_object *doc);
void ei_consul_remove(struct ei_consul *c, struct ei_consul_entry *entry);
/* Changes with every instance, check and node of the services of that name. */
uint64_t ei_consul_service_index(const struct ei_consul *c, const char *name);

void ei_consul_save(const struct ei_consul *c, struct ei_buf *out);
bool ei_consul_load(struct ei_consul *c, struct ei_reader *r); /* false: damaged */

#endif
