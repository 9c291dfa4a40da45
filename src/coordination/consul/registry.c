#include "coordination/consul/registry.h"

#include "foundation/base/mem.h"
#include "coordination/consul/json.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

/* Names of services, like those of the DNS, have no case. */
static char *key_of(enum ei_consul_kind kind, const char *node, const char *id) {
    char *key = ei_asprintf("%zu %s%s", strlen(node), node, id);
    for (char *at = key; kind == EI_CONSUL_NAME && *at != '\0'; at++)
        *at = (char)tolower((unsigned char)*at);
    return key;
}

struct ei_consul_entry *ei_consul_find(const struct ei_consul *c, enum ei_consul_kind kind,
                                       const char *node, const char *id) {
    char *key = key_of(kind, node, id);
    struct ei_consul_entry *entry = ei_map_get(&c->entries[kind], key);
    free(key);
    return entry;
}

/* ---- groups ---- */

/* With the kind NAME the instances of a service, with CHECK the checks of an instance. */
static const struct ei_map *group(const struct ei_consul *c, enum ei_consul_kind kind,
                                  const char *node, const char *id) {
    static const struct ei_map EMPTY = {0};
    char *key = key_of(kind, node, id);
    const struct ei_map *members = ei_map_get(&c->groups, key);
    free(key);
    return members != NULL ? members : &EMPTY;
}

/* Takes the key. */
static void set_member(struct ei_map *groups, char *key, struct ei_consul_entry *entry,
                       bool member) {
    struct ei_map *members = ei_map_get(groups, key);
    if (members == NULL)
        (void)ei_map_put(groups, key, members = ei_calloc(1, sizeof *members));
    if (member)
        (void)ei_map_put_u64(members, entry->created, entry);
    else
        (void)ei_map_remove_u64(members, entry->created);
    if (members->count == 0) {
        ei_map_release(members);
        free(ei_map_remove(groups, key));
    }
    free(key);
}

static char *dependents_key(const char *node, const char *check) {
    return check != NULL ? key_of(EI_CONSUL_CHECK, node, check) : ei_asprintf(" %s", node);
}

static void set_dependent(struct ei_consul *c, struct ei_consul_entry *session, bool member) {
    const char *node = ei_consul_text(session->doc, "Node");
    json_object *checks = ei_consul_get(session->doc, "NodeChecks");
    set_member(&c->dependents, dependents_key(node, NULL), session, member);
    for (size_t i = 0; i < ei_consul_length(checks); i++) {
        const char *check = json_object_get_string(json_object_array_get_idx(checks, i));
        set_member(&c->dependents, dependents_key(node, check), session, member);
    }
}

/* The keys of services and checks differ, because a check always has a node. */
static void set_membership(struct ei_consul *c, struct ei_consul_entry *entry, bool member) {
    if (entry->doc == NULL)
        return;
    if (entry->kind == EI_CONSUL_SERVICE)
        set_member(&c->groups, key_of(EI_CONSUL_NAME, "", ei_consul_text(entry->doc, "Service")),
                   entry, member);
    else if (entry->kind == EI_CONSUL_CHECK)
        set_member(&c->groups,
                   key_of(EI_CONSUL_CHECK, entry->node, ei_consul_text(entry->doc, "ServiceID")),
                   entry, member);
    else if (entry->kind == EI_CONSUL_SESSION)
        set_dependent(c, entry, member);
}

static int by_place_descending(const void *x, const void *y) {
    const struct ei_consul_entry *a = *(struct ei_consul_entry *const *)x;
    const struct ei_consul_entry *b = *(struct ei_consul_entry *const *)y;
    return (a->place < b->place) - (a->place > b->place);
}

static int by_node_and_id(const void *x, const void *y) {
    const struct ei_consul_entry *a = *(struct ei_consul_entry *const *)x;
    const struct ei_consul_entry *b = *(struct ei_consul_entry *const *)y;
    int order = strcmp(a->node, b->node);
    return order != 0 ? order : strcmp(a->id, b->id);
}

static struct ei_consul_entry **sorted(const struct ei_map *entries,
                                       int (*order)(const void *, const void *)) {
    struct ei_consul_entry **all = ei_calloc(entries->count + 1, sizeof(void *));
    for (size_t i = 0; i < entries->count; i++)
        all[i] = entries->entries[i].value;
    qsort(all, entries->count, sizeof(void *), order);
    return all;
}

struct ei_consul_entry **ei_consul_sorted(const struct ei_consul *c, enum ei_consul_kind kind) {
    return sorted(&c->entries[kind], by_node_and_id);
}

struct ei_consul_entry **ei_consul_instances(const struct ei_consul *c, const char *name) {
    return sorted(group(c, EI_CONSUL_NAME, "", name), by_node_and_id);
}

struct ei_consul_entry **ei_consul_checks(const struct ei_consul *c, const char *node,
                                          const char *service) {
    return sorted(group(c, EI_CONSUL_CHECK, node, service), by_node_and_id);
}

struct ei_consul_entry **ei_consul_dependents(const struct ei_consul *c, const char *node,
                                              const char *check) {
    char *key = dependents_key(node, check);
    const struct ei_map *sessions = ei_map_get(&c->dependents, key);
    free(key);
    return sorted(sessions != NULL ? sessions : &(struct ei_map){0}, by_place_descending);
}

bool ei_consul_has_check(const struct ei_consul *c, const struct ei_consul_entry *service,
                         const char *status) {
    for (int own = 0; own < 2; own++) {
        const struct ei_map *checks =
            group(c, EI_CONSUL_CHECK, service->node, own ? service->id : "");
        for (size_t i = 0; i < checks->count; i++) {
            const struct ei_consul_entry *check = checks->entries[i].value;
            if (strcmp(ei_consul_text(check->doc, "Status"), status) == 0)
                return true;
        }
    }
    return false;
}

/* ---- entries ---- */

static struct ei_consul_entry *add(struct ei_consul *c, enum ei_consul_kind kind, const char *node,
                                   const char *id, const char *user, uint64_t created) {
    struct ei_consul_entry *entry = ei_malloc(sizeof *entry);
    char *key = key_of(kind, node, id);
    *entry = (struct ei_consul_entry){kind,
                                      ei_strdup(node),
                                      ei_strdup(id),
                                      ei_strdup(user),
                                      .place = ei_consul_count(c, kind),
                                      .created = created};
    (void)ei_map_put(&c->entries[kind], key, entry);
    if (kind == EI_CONSUL_SESSION)
        (void)ei_map_put_u64(&c->sessions, created, entry);
    free(key);
    return entry;
}

static void set_doc(struct ei_consul *c, struct ei_consul_entry *entry, json_object *doc) {
    c->bytes -= entry->bytes;
    set_membership(c, entry, false);
    json_object_put(entry->doc);
    entry->doc = doc;
    set_membership(c, entry, true);
    entry->bytes = doc != NULL ? strlen(ei_consul_print(doc)) + strlen(entry->id) : 0;
    c->bytes += entry->bytes;
}

static void destroy(struct ei_consul *c, struct ei_consul_entry *entry) {
    char *key = key_of(entry->kind, entry->node, entry->id);
    (void)ei_map_remove(&c->entries[entry->kind], key);
    if (entry->place < ei_consul_count(c, entry->kind))
        ei_consul_at(c, entry->kind, entry->place)->place = entry->place;
    if (entry->kind == EI_CONSUL_SESSION)
        (void)ei_map_remove_u64(&c->sessions, entry->created);
    set_doc(c, entry, NULL);
    free(key);
    free(entry->node);
    free(entry->id);
    free(entry->user);
    free(entry);
}

/* ---- indexes ---- */

static void touch_name(struct ei_consul *c, const struct ei_consul_entry *service) {
    const char *name = ei_consul_text(service->doc, "Service");
    struct ei_consul_entry *entry = ei_consul_find(c, EI_CONSUL_NAME, "", name);
    if (entry == NULL) {
        entry = add(c, EI_CONSUL_NAME, "", name, "", c->index);
        set_doc(c, entry, json_object_new_object());
    }
    entry->modified = c->index;
}

/* The service no longer has its name. */
static void release_name(struct ei_consul *c, const struct ei_consul_entry *service) {
    const char *name = ei_consul_text(service->doc, "Service");
    if (group(c, EI_CONSUL_NAME, "", name)->count > 1)
        return;
    destroy(c, ei_consul_find(c, EI_CONSUL_NAME, "", name));
    c->extinct = c->index;
}

/* Gives the current index to the entry's kind and to the services that it concerns. */
static void touch(struct ei_consul *c, const struct ei_consul_entry *entry) {
    const char *id = entry->kind == EI_CONSUL_CHECK ? ei_consul_text(entry->doc, "ServiceID") : "";
    const char *node = entry->kind == EI_CONSUL_NODE ? entry->id : entry->node;
    const struct ei_consul_entry *service =
        entry->kind == EI_CONSUL_SERVICE ? entry : ei_consul_find(c, EI_CONSUL_SERVICE, node, id);
    c->changed[entry->kind] = c->index;
    if (entry->kind > EI_CONSUL_CHECK)
        return;
    if (service != NULL) {
        touch_name(c, service);
        return;
    }
    for (size_t i = 0; i < ei_consul_count(c, EI_CONSUL_SERVICE); i++)
        if (strcmp(ei_consul_at(c, EI_CONSUL_SERVICE, i)->node, node) == 0)
            touch_name(c, ei_consul_at(c, EI_CONSUL_SERVICE, i));
}

uint64_t ei_consul_service_index(const struct ei_consul *c, const char *name) {
    const struct ei_consul_entry *entry = ei_consul_find(c, EI_CONSUL_NAME, "", name);
    return entry != NULL ? entry->modified : c->extinct;
}

/* ---- changes ---- */

/* Index 1 stands for "never changed". */
static void next_index(struct ei_consul *c) {
    c->index = EI_MAX(c->index + 1, UINT64_C(2));
}

struct ei_consul_entry *ei_consul_put(struct ei_consul *c, enum ei_consul_kind kind,
                                      const char *node, const char *id, const char *user,
                                      json_object *doc) {
    struct ei_consul_entry *entry = ei_consul_find(c, kind, node, id);
    if (entry != NULL && json_object_equal(entry->doc, doc)) {
        json_object_put(doc);
        return entry;
    }
    next_index(c);
    if (entry == NULL)
        entry = add(c, kind, node, id, user, c->index);
    else
        touch(c, entry);
    if (kind == EI_CONSUL_SERVICE && entry->doc != NULL &&
        strcasecmp(ei_consul_text(entry->doc, "Service"), ei_consul_text(doc, "Service")) != 0)
        release_name(c, entry);
    set_doc(c, entry, doc);
    entry->modified = c->index;
    touch(c, entry);
    return entry;
}

void ei_consul_remove(struct ei_consul *c, struct ei_consul_entry *entry) {
    next_index(c);
    touch(c, entry);
    if (entry->kind == EI_CONSUL_SERVICE)
        release_name(c, entry);
    destroy(c, entry);
}

void ei_consul_release(struct ei_consul *c) {
    for (enum ei_consul_kind kind = 0; kind < EI_CONSUL_KINDS; kind++) {
        while (ei_consul_count(c, kind) > 0)
            destroy(c, ei_consul_at(c, kind, ei_consul_count(c, kind) - 1));
        ei_map_release(&c->entries[kind]);
    }
    ei_map_release(&c->sessions);
    ei_map_release(&c->groups);
    ei_map_release(&c->dependents);
    *c = (struct ei_consul){0};
}

/* ---- snapshots ---- */

void ei_consul_save(const struct ei_consul *c, struct ei_buf *out) {
    ei_put_int(out, c->index, 8);
    ei_put_int(out, c->extinct, 8);
    for (enum ei_consul_kind kind = 0; kind < EI_CONSUL_KINDS; kind++) {
        ei_put_int(out, c->changed[kind], 8);
        ei_put_int(out, ei_consul_count(c, kind), 4);
        for (size_t i = 0; i < ei_consul_count(c, kind); i++) {
            const struct ei_consul_entry *entry = ei_consul_at(c, kind, i);
            const char *texts[] = {entry->node, entry->id, entry->user,
                                   ei_consul_print(entry->doc)};
            for (size_t t = 0; t < EI_ARRAY_LEN(texts); t++)
                ei_put_bytes(out, texts[t], strlen(texts[t]));
            ei_put_int(out, entry->created, 8);
            ei_put_int(out, entry->modified, 8);
        }
    }
}

static void load_entry(struct ei_consul *c, enum ei_consul_kind kind, struct ei_reader *r) {
    char *texts[4]; /* node, id, user, document */
    for (size_t t = 0; t < EI_ARRAY_LEN(texts); t++) {
        size_t len;
        const char *text = ei_get_bytes(r, &len);
        texts[t] = ei_strndup(text, len);
    }
    uint64_t created = ei_get_int(r, 8), modified = ei_get_int(r, 8);
    json_object *doc = ei_consul_parse(texts[3], strlen(texts[3]));
    bool on_node = kind == EI_CONSUL_SERVICE || kind == EI_CONSUL_CHECK;
    r->bad |= !json_object_is_type(doc, json_type_object) ||
              ei_consul_find(c, kind, texts[0], texts[1]) != NULL ||
              (on_node && ei_consul_find(c, EI_CONSUL_NODE, "", texts[0]) == NULL);
    if (r->bad) {
        json_object_put(doc);
    } else {
        struct ei_consul_entry *entry = add(c, kind, texts[0], texts[1], texts[2], created);
        set_doc(c, entry, doc);
        entry->modified = modified;
    }
    for (size_t t = 0; t < EI_ARRAY_LEN(texts); t++)
        free(texts[t]);
}

bool ei_consul_load(struct ei_consul *c, struct ei_reader *r) {
    c->index = ei_get_int(r, 8);
    c->extinct = ei_get_int(r, 8);
    for (enum ei_consul_kind kind = 0; kind < EI_CONSUL_KINDS; kind++) {
        c->changed[kind] = ei_get_int(r, 8);
        for (uint64_t n = ei_get_int(r, 4); n > 0 && !r->bad; n--)
            load_entry(c, kind, r);
    }
    return !r->bad;
}
