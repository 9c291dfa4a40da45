/* Whether anything is at risk, and what each worker holds. */
#include "foundation/base/mem.h"
#include "cluster/master/peers/nodes.h"
#include "cluster/master/store/store.h"
#include "foundation/model/shelf.h"
#include "foundation/os/os.h"

#define NAMED_MAX 20

static void put_missing(const struct ei_master *m, struct ei_json *j) {
    const struct ei_map *blocks = &ei_store_names(m)->blocks;
    const struct ei_name *last = NULL;
    for (size_t i = 0, named = 0; i < blocks->count && named < NAMED_MAX; i++) {
        struct ei_buf path = {0};
        if (blocks->entries[i].value == last ||
            ei_store_holders(m, blocks->entries[i].key).count > 0)
            continue;
        ei_name_path(last = blocks->entries[i].value, &path);
        ei_json_text(j, NULL, path.data);
        ei_buf_release(&path);
        named++;
    }
}

static bool is_lost(const struct ei_master *m, const struct ei_name *file) {
    for (uint32_t i = 0; file->sums == NULL && i < file->count; i++)
        if (ei_store_holders(m, file->blocks[i].id).count == 0)
            return true;
    return false;
}

/* A table needs its current list of files, and the data files beside it. */
static void put_missing_tables(const struct ei_master *m, struct ei_json *j) {
    for (size_t i = 0; i < m->state.table_count; i++) {
        const struct ei_state_table *t = &m->state.tables[i];
        if (t->kind != EI_TABLE_MANAGED || !ei_is_store_uri(t->sql))
            continue;
        const struct ei_name *list =
            ei_names_find(ei_store_names(m), &(struct ei_names_user){"", "", true},
                          t->sql + ei_uri_prefix(t->sql), NULL);
        bool lost = list == NULL || list->parent == NULL || is_lost(m, list);
        for (uint32_t k = 0; !lost && k < list->parent->count; k++)
            lost = strncmp(list->parent->children[k]->name, "part-", strlen("part-")) == 0 &&
                   is_lost(m, list->parent->children[k]);
        if (lost)
            ei_json_text(j, NULL, t->name);
    }
}

static void put_worker(const struct ei_master *m, const char *name, struct ei_json *j) {
    const struct ei_store_part *s = m->store;
    const struct ei_peer *p = ei_peer_named(m, EI_ROLE_WORKER, name);
    size_t i = 0;
    while (i < s->places.count && strcmp(s->nodes[i].name, name) != 0)
        i++;
    bool up = i < s->places.count && s->views[i].up;
    const struct ei_store_node *n = up ? &s->nodes[i] : &(struct ei_store_node){0};
    ei_json_open(j, NULL, '{');
    ei_json_text(j, "name", name);
    ei_json_text(j, "address", p != NULL ? p->address : "");
    ei_json_text(j, "state",
                 !up                   ? "lost"
                 : s->views[i].leaving ? "draining"
                 : s->views[i].full    ? "full"
                                       : "alive");
    ei_json_uint(j, "blocks", n->blocks);
    ei_json_uint(j, "bytes", n->bytes);
    ei_json_uint(j, "disk_bytes", up ? ei_store_disk_bytes(n) : 0);
    ei_json_uint(j, "free_bytes", up ? ei_store_free_bytes(n) : 0);
    ei_json_uint(j, "copying", n->copies);
    ei_json_uint(j, "unchecked", n->unchecked);
    ei_json_uint(j, "bad", n->bad);
    ei_json_close(j, '}');
}

static void put_report(struct ei_master *m, bool names, struct ei_json *j) {
    const struct ei_state_settings *known = &m->state.settings[EI_STATE_WORKER];
    ei_store_view(m);
    struct ei_store_health h = ei_store_health(m);
    struct ei_name_sums sums = ei_name_sums(ei_store_names(m)->root);
    ei_json_bool(j, "starting", ei_store_is_starting(m));
    ei_json_int(j, "files", sums.files);
    ei_json_int(j, "directories", sums.names - sums.files);
    ei_json_int(j, "bytes", sums.bytes);
    ei_json_uint(j, "blocks", h.blocks);
    ei_json_uint(j, "missing", h.missing);
    ei_json_uint(j, "at_risk", h.at_risk);
    ei_json_uint(j, "under_replicated", h.owed);
    ei_json_uint(j, "owed", h.owed);
    ei_json_uint(j, "leaving", h.leaving);
    ei_json_uint(j, "copying", h.copying);
    ei_json_int(j, "patient_ms", EI_MAX(m->store->patient_us - ei_now_us(), 0) / 1000);
    ei_json_open(j, "missing_files", '[');
    if (h.missing > 0 && names)
        put_missing(m, j);
    ei_json_close(j, ']');
    ei_json_open(j, "missing_tables", '[');
    if (h.missing > 0 && names)
        put_missing_tables(m, j);
    ei_json_close(j, ']');
    ei_json_open(j, "workers", '[');
    for (size_t i = 0; i < known->count; i++)
        put_worker(m, known->items[i].name, j);
    ei_json_close(j, ']');
}

void ei_rest_store(struct ei_http_request *r, void *data) {
    struct ei_json j = {0};
    bool made = ei_store_exists(data, NULL) == 0;
    ei_json_open(&j, NULL, '{');
    ei_json_bool(&j, "made", made);
    ei_json_text(&j, "user", ei_http_user(r));
    ei_json_bool(&j, "admin", ei_http_access(r) == EI_ACCESS_ADMIN);
    if (made && ei_http_query(r, "brief") == NULL)
        put_report(data, ei_http_access(r) == EI_ACCESS_ADMIN, &j);
    ei_json_close(&j, '}');
    ei_rest_json(r, &j);
}

void ei_rest_store_order(struct ei_http_request *r, void *data) {
    struct ei_master *m = data;
    struct ei_error e;
    if (ei_store_no_body(r, &e) != 0 || ei_store_exists(m, &e) != 0) {
        ei_http_respond_error(r, &e);
        return;
    }
    for (size_t i = 0; strstr(ei_http_path(r), "check") != NULL && i < m->store->places.count;
         i++) {
        struct ei_store_node *n = &m->store->nodes[i];
        if (n->peer != NULL)
            ei_store_tell(m, n->peer, true);
        n->unchecked = n->blocks;
    }
    m->store->patient_us = 0;
    m->store->again = true;
    ei_store_repair(m, ei_now_us());
    ei_rest_store(r, m);
}
