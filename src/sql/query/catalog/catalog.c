#include "sql/query/catalog/catalog.h"

#include "foundation/base/mem.h"
#include "foundation/os/os.h"
#include "sql/query/catalog/master_calls.h"
#include "storage/connector/pairs.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define RETRY_MS 20

static void take_opening(struct ei_catalog *c, Eider__V1__CatalogListReply *opening) {
    c->opening = opening;
    c->slots = opening->slots;
    c->slot_memory_bytes = opening->slot_memory_bytes;
    c->connector_hosts = opening->connector_hosts;
    c->rules = opening->rules;
}

struct ei_catalog *ei_catalog_create_lazy(const Eider__V1__Asker *asker,
                                          struct ei_master_calls *calls,
                                          const _Atomic bool *cancelled) {
    struct ei_catalog *c = ei_calloc(1, sizeof *c);
    c->asker = asker != NULL ? ei_message_copy(&asker->base) : NULL;
    c->calls = calls;
    c->cancelled = cancelled;
    return c;
}

struct ei_catalog *ei_catalog_create(const Eider__V1__CatalogListReply *opening,
                                     const Eider__V1__Asker *asker, struct ei_master_calls *calls) {
    struct ei_catalog *c = ei_catalog_create_lazy(asker, calls, NULL);
    take_opening(c, ei_message_copy(&opening->base));
    return c;
}

void ei_catalog_destroy(struct ei_catalog *c) {
    if (c == NULL)
        return;
    for (size_t i = 0; i < c->replies.count; i++)
        eider__v1__catalog_list_reply__free_unpacked(c->replies.entries[i].value, NULL);
    ei_map_release(&c->replies);
    eider__v1__catalog_list_reply__free_unpacked(c->opening, NULL);
    eider__v1__asker__free_unpacked(c->asker, NULL);
    ei_pairs_wipe(&c->storage_keys);
    free(c);
}

int ei_catalog_failure(const struct ei_catalog *c, struct ei_error *e) {
    if (c == NULL || c->failure.code == EI_OK)
        return 0;
    *e = c->failure;
    return -1;
}

static Eider__V1__CatalogListReply *fetch(struct ei_catalog *c, Eider__V1__CatalogList *request) {
    int64_t deadline_us = ei_now_us() + (int64_t)EI_WAIT_FOR_MASTER_MS * 1000;
    Eider__V1__CatalogListReply *reply;
    request->asker = c->asker;
    request->version = c->opening != NULL ? c->opening->version : 0;
    while ((reply = ei_master_call(c->calls, &request->base, &c->failure)) == NULL &&
           c->failure.code == EI_UNREACHABLE && c->cancelled != NULL && !*c->cancelled &&
           ei_now_us() < deadline_us) {
        c->failure.code = EI_OK;
        uv_sleep(RETRY_MS);
    }
    return reply;
}

static bool is_usable(struct ei_catalog *c) {
    Eider__V1__CatalogList request = EIDER__V1__CATALOG_LIST__INIT;
    Eider__V1__CatalogListReply *opening;
    if (c == NULL || c->failure.code != EI_OK)
        return false;
    request.scope = EIDER__V1__CATALOG_SCOPE__CATALOG_OPEN;
    if (c->opening == NULL && (opening = fetch(c, &request)) != NULL)
        take_opening(c, opening);
    return c->opening != NULL;
}

int ei_catalog_open(struct ei_catalog *c, struct ei_error *e) {
    return is_usable(c) ? 0 : ei_catalog_failure(c, e);
}

const Eider__V1__CatalogEntry *ei_catalog_reply_find(const Eider__V1__CatalogListReply *reply,
                                                     const char *name) {
    for (size_t i = 0; reply != NULL && i < reply->n_entries; i++)
        if (strcasecmp(reply->entries[i]->name, name) == 0)
            return reply->entries[i];
    return NULL;
}

const Eider__V1__CatalogEntry *ei_catalog_find(struct ei_catalog *c, const char *name) {
    if (!is_usable(c))
        return NULL;
    if (!c->opening->partial)
        return ei_catalog_reply_find(c->opening, name);
    char *key = ei_strdup(name);
    for (char *p = key; *p != '\0'; p++)
        *p = (char)tolower((unsigned char)*p);
    Eider__V1__CatalogListReply *reply = ei_map_get(&c->replies, key);
    if (reply == NULL) {
        Eider__V1__CatalogList request = EIDER__V1__CATALOG_LIST__INIT;
        request.scope = EIDER__V1__CATALOG_SCOPE__CATALOG_NAME;
        request.name = key;
        if ((reply = fetch(c, &request)) != NULL)
            (void)ei_map_put(&c->replies, key, reply);
    }
    free(key);
    return ei_catalog_reply_find(reply, name);
}

/* An older master answers every request with all entries, so they are filtered here as well. */
static bool visit_page(const Eider__V1__CatalogListReply *page,
                       const Eider__V1__CatalogList *request, ei_catalog_visit visit, void *data) {
    for (size_t i = 0; i < page->n_entries; i++) {
        const Eider__V1__CatalogEntry *entry = page->entries[i];
        if (strncasecmp(entry->name, request->name, strlen(request->name)) == 0 &&
            strcmp(entry->name, request->after) > 0 && !visit(data, entry))
            return false;
    }
    return true;
}

/* Visits a page. Returns the name behind which the next one begins, to be freed; or NULL. */
static char *list(struct ei_catalog *c, const char *prefix, Eider__V1__CatalogList *request,
                  ei_catalog_visit visit, void *data) {
    request->scope = EIDER__V1__CATALOG_SCOPE__CATALOG_PAGE;
    request->name = (char *)(uintptr_t)prefix;
    if (!is_usable(c))
        return NULL;
    Eider__V1__CatalogListReply *page = c->opening->partial ? fetch(c, request) : c->opening;
    bool more =
        page != NULL && visit_page(page, request, visit, data) && page->more && page->n_entries > 0;
    char *last = more ? ei_strdup(page->entries[page->n_entries - 1]->name) : NULL;
    if (page != c->opening)
        eider__v1__catalog_list_reply__free_unpacked(page, NULL);
    return last;
}

void ei_catalog_list(struct ei_catalog *c, const char *prefix, bool definitions,
                     ei_catalog_visit visit, void *data) {
    Eider__V1__CatalogList request = EIDER__V1__CATALOG_LIST__INIT;
    request.brief = !definitions;
    for (char *last = ei_strdup(""); last != NULL; free(request.after)) {
        request.after = last;
        last = list(c, prefix, &request, visit, data);
    }
}

bool ei_catalog_list_page(struct ei_catalog *c, const char *prefix, const char *after,
                          bool definitions, ei_catalog_visit visit, void *data) {
    Eider__V1__CatalogList request = EIDER__V1__CATALOG_LIST__INIT;
    request.brief = !definitions;
    request.after = (char *)(uintptr_t)after;
    char *last = list(c, prefix, &request, visit, data);
    bool more = last != NULL;
    free(last);
    return more;
}

static bool note_first(void *data, const Eider__V1__CatalogEntry *entry) {
    *(bool *)data = true;
    return false;
}

bool ei_catalog_has_prefix(struct ei_catalog *c, const char *prefix) {
    Eider__V1__CatalogList request = EIDER__V1__CATALOG_LIST__INIT;
    bool found = false;
    request.brief = true;
    request.limit = 1;
    free(list(c, prefix, &request, note_first, &found));
    return found;
}
