/* Answers CatalogList: one entry by name, or a page of entries. */
#include "cluster/master/tables/internal.h"

#include "foundation/base/mem.h"

#include <stdlib.h>
#include <string.h>

#define PAGE_ENTRIES 1000
#define PAGE_BYTES (1u << 20)
/* A catalog this small is sent whole when it is opened, which saves the statement its lookups. */
#define SMALL_ENTRIES 64
#define SMALL_BYTES (64u << 10)

struct listing {
    const struct ei_master *m;
    const Eider__V1__CatalogList *request;
    struct ei_asker who;
    struct ei_arena memory;
    Eider__V1__CatalogListReply reply;
    size_t capacity, bytes;
};

static void put_rights(const struct listing *l, Eider__V1__CatalogEntry *entry) {
    static const enum ei_action actions[] = {EI_MAY_SELECT, EI_MAY_INSERT, EI_MAY_CHANGE};
    struct ei_thing what = {EI_THING_TABLE, entry->name, NULL};
    for (size_t i = 0; l->who.access != EI_ACCESS_ADMIN && i < EI_ARRAY_LEN(actions); i++) {
        struct ei_ruling r = ei_rights_decide(&l->m->state, &l->who, &what, actions[i]);
        entry->refused |= r.allowed ? 0u : (unsigned)actions[i];
        entry->revoked |= !r.allowed && r.rule == EI_RULE_PUBLIC ? (unsigned)actions[i] : 0u;
        entry->owner = (char *)(uintptr_t)(r.owner != NULL ? r.owner : "");
    }
}

/* Adds the table, unless the asker may not know of it. */
static void add(struct listing *l, const struct ei_state_table *t) {
    struct ei_thing what = {EI_THING_TABLE, t->name, NULL};
    if (!ei_rights_decide(&l->m->state, &l->who, &what, EI_MAY_READ).allowed)
        return;
    Eider__V1__CatalogEntry *entry = ei_arena_calloc(&l->memory, 1, sizeof *entry);
    eider__v1__catalog_entry__init(entry);
    entry->name = t->name;
    entry->comment = t->comment;
    entry->created_ms = t->created_ms;
    entry->kind = (Eider__V1__TableKind)t->kind;
    entry->revision = t->revision;
    entry->turn = ei_table_turn_kind(l->m, t->name);
    if (!l->request->brief) {
        entry->sql = t->sql;
        entry->stats = t->stats;
        entry->definition = (ProtobufCBinaryData){t->definition.len, (uint8_t *)t->definition.data};
    }
    put_rights(l, entry);
    l->bytes += eider__v1__catalog_entry__get_packed_size(entry);
    EI_GROW(l->reply.entries, l->reply.n_entries, l->capacity);
    l->reply.entries[l->reply.n_entries++] = entry;
}

static void add_named(struct listing *l) {
    const struct ei_state *s = &l->m->state;
    const char *name = l->request->name;
    for (size_t i = 0; l->reply.n_entries == 0 &&
                       (i = ei_state_table_like(s, i, name, strlen(name) + 1)) < s->table_count;
         i++)
        add(l, ei_table_at_version(l->m, &s->tables[i], l->request->version));
}

/* Turns at a Delta or Iceberg table go by its directory, which has no entry. */
static void add_turn(struct listing *l) {
    Eider__V1__CatalogEntry *entry = ei_arena_calloc(&l->memory, 1, sizeof *entry);
    eider__v1__catalog_entry__init(entry);
    entry->name = l->request->name;
    entry->turn = ei_table_turn_kind(l->m, entry->name);
    EI_GROW(l->reply.entries, l->reply.n_entries, l->capacity);
    l->reply.entries[l->reply.n_entries++] = entry;
}

/* Returns whether it stopped before the end. */
static bool add_page(struct listing *l, size_t max_entries, size_t max_bytes) {
    const struct ei_state *s = &l->m->state;
    size_t prefix = strlen(l->request->name);
    for (size_t i = ei_state_table_after(s, l->request->after);
         (i = ei_state_table_like(s, i, l->request->name, prefix)) < s->table_count; i++) {
        if (l->reply.n_entries >= max_entries || l->bytes >= max_bytes)
            return true;
        add(l, &s->tables[i]);
    }
    return false;
}

/* What every statement needs besides its tables. */
static void describe_cluster(struct listing *l, struct ei_buf *rules) {
    const struct ei_state *s = &l->m->state;
    const struct ei_state_setting *hosts =
        ei_state_setting(s, EI_STATE_CHOICE, EI_CHOICE_CONNECTOR_HOSTS);
    if (hosts != NULL)
        l->reply.connector_hosts = hosts->text[EI_CHOICE_VALUE];
    l->reply.slots = ei_peers_cores(l->m);
    l->reply.slot_memory_bytes = ei_peers_slot_memory(l->m);
    ei_rights_excerpt(s, &l->who, rules);
    if (rules->len == 0 && ei_rights_deny_a_table(s, &l->who)) {
        struct ei_state none; /* empty rules still make the gateway guard the tables' files */
        ei_state_init(&none);
        ei_state_encode(&none, rules);
        ei_state_release(&none);
    }
    l->reply.rules = (ProtobufCBinaryData){rules->len, (uint8_t *)rules->data};
}

void ei_tables_on_list(struct ei_session *session, const struct ei_message *msg) {
    const Eider__V1__CatalogList *request = (const void *)msg->body;
    struct listing l = {.m = session->master,
                        .request = request,
                        .who = ei_asker_read(request->asker),
                        .reply = EIDER__V1__CATALOG_LIST_REPLY__INIT};
    struct ei_buf rules = {0};
    l.reply.version = l.m->state.version;
    l.reply.partial = true;
    switch (request->scope) {
    case EIDER__V1__CATALOG_SCOPE__CATALOG_NAME:
        (request->brief ? add_turn : add_named)(&l);
        break;
    case EIDER__V1__CATALOG_SCOPE__CATALOG_PAGE:
        l.reply.more =
            add_page(&l, request->limit != 0 ? EI_MIN(request->limit, PAGE_ENTRIES) : PAGE_ENTRIES,
                     PAGE_BYTES);
        break;
    case EIDER__V1__CATALOG_SCOPE__CATALOG_OPEN:
        l.reply.partial =
            l.m->state.table_count > SMALL_ENTRIES || add_page(&l, SMALL_ENTRIES, SMALL_BYTES);
        l.reply.n_entries = l.reply.partial ? 0 : l.reply.n_entries;
        describe_cluster(&l, &rules);
        break;
    default:
        l.reply.partial = add_page(&l, SIZE_MAX, SIZE_MAX);
        describe_cluster(&l, &rules);
    }
    ei_conn_reply(session->conn, msg->request, &l.reply.base);
    ei_buf_release(&rules);
    ei_arena_release(&l.memory);
    free(l.reply.entries);
}
