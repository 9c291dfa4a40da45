/* The masters' catalog. It is one sorted list of keys: shop.orders is "shop.orders", its database
 * "shop.", a function "shop.f()" and a connection "crm:". The default database has no prefix. */
#include "sql/query/catalog/kinds.h"

#include "foundation/base/mem.h"
#include "sql/query/catalog/master_calls.h"
#include "sql/query/prepare/columns.h"
#include "sql/query/remote/remote.h"
#include "sql/catalog/settings.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#define DIRECTORY_NAME_MAX 60

struct loaded {
    const void *from; /* an entry, or a definition without columns */
    const struct ei_table_definition *definition;
};

struct masters {
    struct ei_table_catalog base;
    const struct ei_prepare_input *in;
    struct {
        struct ei_table_catalog **items;
        size_t count;
    } attached;
    struct {
        struct loaded *items;
        size_t count;
    } loaded; /* a query may name a wide table many times */
};

static const struct ei_prepare_input *input_of(const struct ei_table_catalog *c) {
    return ((const struct masters *)(const void *)c)->in;
}

/* Only Eider's own SQL takes main for the default database. */
static char *key_of(struct ei_arena *a, enum ei_catalog_space space, struct ei_table_name name) {
    if (space == EI_CATALOG_DATABASES)
        return ei_arena_printf(a, "%s.", name.database);
    const char *ending = space == EI_CATALOG_FUNCTIONS     ? "()"
                         : space == EI_CATALOG_CONNECTIONS ? ":"
                                                           : "";
    return name.database == NULL || strcasecmp(name.database, "default") == 0
               ? ei_arena_printf(a, "%s%s", name.name, ending)
               : ei_arena_printf(a, "%s.%s%s", name.database, name.name, ending);
}

static bool is_in(enum ei_catalog_space space, const Eider__V1__CatalogEntry *entry) {
    return space == EI_CATALOG_TABLES      ? entry->kind <= EIDER__V1__TABLE_KIND__TABLE_VIEW
           : space == EI_CATALOG_DATABASES ? entry->kind == EIDER__V1__TABLE_KIND__TABLE_DATABASE
           : space == EI_CATALOG_FUNCTIONS ? entry->kind == EIDER__V1__TABLE_KIND__TABLE_FUNCTION
                                           : entry->kind == EIDER__V1__TABLE_KIND__TABLE_CONNECTION;
}

/* ---- reading ---- */

/* The default one, or one whose tables are older than CREATE DATABASE. */
static const struct ei_table_definition *implicit_database(struct ei_arena *a, const char *name) {
    struct ei_table_definition *d = ei_arena_calloc(a, 1, sizeof *d);
    d->kind = EI_DEFINITION_DATABASE;
    d->name.database = d->name.name = ei_arena_strdup(a, name);
    return d;
}

static const struct ei_table_definition *recall(const struct ei_table_catalog *c,
                                                const void *from) {
    const struct masters *m = (const struct masters *)(const void *)c;
    for (size_t i = 0; i < m->loaded.count; i++)
        if (m->loaded.items[i].from == from)
            return m->loaded.items[i].definition;
    return NULL;
}

static const struct ei_table_definition *remember(struct ei_table_catalog *c, const void *from,
                                                  const struct ei_table_definition *d) {
    EI_LIST_ADD(c->arena, &((struct masters *)(void *)c)->loaded, ((struct loaded){from, d}));
    return d;
}

/* Other engines change the columns of an open format, so the stored ones do not count. */
static const struct ei_table_definition *load(struct ei_table_catalog *c,
                                              const Eider__V1__CatalogEntry *entry) {
    const struct ei_table_definition *known = recall(c, entry);
    if (known != NULL)
        return known;
    struct ei_table_definition *d = ei_definition_from_entry(c->arena, entry);
    if (ei_format_is_open(d->format))
        d->columns = (struct ei_table_columns){0};
    return remember(c, entry, d);
}

static const struct ei_table_definition *describe(struct ei_table_catalog *c,
                                                  const struct ei_table_definition *d) {
    const unsigned uses = EI_MAY_SELECT | EI_MAY_INSERT | EI_MAY_CHANGE;
    bool hidden = (d->refused & uses) == uses;
    if (!ei_definition_has_snapshots(d) || (!hidden && ei_definition_is_typed(d)))
        return d;
    const struct ei_table_definition *known = recall(c, d);
    if (known != NULL)
        return known;
    struct ei_table_definition *made =
        hidden ? ei_definition_copy(c->arena, d)
               : ei_definition_load(input_of(c), d, &(struct ei_error){0});
    if (hidden)
        made->columns = (struct ei_table_columns){0};
    return remember(c, d, made != NULL ? made : d);
}

static int get(struct ei_table_catalog *c, enum ei_catalog_space space, struct ei_table_name name,
               const struct ei_table_definition **out, struct ei_error *e) {
    const struct ei_prepare_input *in = input_of(c);
    const char *key = key_of(c->arena, space, name);
    bool is_default = space == EI_CATALOG_DATABASES && ei_database_is_default(name.database);
    const Eider__V1__CatalogEntry *entry = is_default ? NULL : ei_catalog_find(in->catalog, key);
    if (entry != NULL && is_in(space, entry))
        *out = load(c, entry);
    else if (is_default ||
             (space == EI_CATALOG_DATABASES && ei_catalog_has_prefix(in->catalog, key)))
        *out = implicit_database(c->arena, name.database);
    return ei_catalog_failure(in->catalog, e);
}

static int reload(struct ei_table_catalog *c, struct ei_table_name name,
                  const struct ei_table_definition **out, struct ei_error *e) {
    Eider__V1__CatalogList request = EIDER__V1__CATALOG_LIST__INIT;
    request.scope = EIDER__V1__CATALOG_SCOPE__CATALOG_NAME;
    request.name = key_of(c->arena, EI_CATALOG_TABLES, name);
    request.version = UINT64_MAX;
    Eider__V1__CatalogListReply *reply = ei_master_call(input_of(c)->host->calls, &request.base, e);
    if (reply == NULL)
        return -1;
    const Eider__V1__CatalogEntry *entry = ei_catalog_reply_find(reply, request.name);
    if (entry != NULL && is_in(EI_CATALOG_TABLES, entry))
        *out = ei_definition_from_entry(c->arena, entry);
    eider__v1__catalog_list_reply__free_unpacked(reply, NULL);
    return 0;
}

struct listing {
    struct ei_arena *arena;
    enum ei_catalog_space space;
    const char *prefix;
    const char *last; /* the key that was seen last */
    struct ei_catalog_page *out;
    bool everywhere;
};

static bool add_entry(void *data, const Eider__V1__CatalogEntry *whole) {
    Eider__V1__CatalogEntry brief = *whole;
    const Eider__V1__CatalogEntry *entry = &brief;
    brief.definition.len = 0;
    struct listing *l = data;
    struct ei_arena *a = l->arena;
    size_t n = strcspn(entry->name, ".");
    bool qualified = entry->name[n] == '.';
    if (l->space != EI_CATALOG_DATABASES) {
        if (is_in(l->space, entry) && (l->everywhere || qualified == (l->prefix[0] != '\0')))
            EI_LIST_ADD(a, l->out, ei_definition_from_entry(a, entry));
    } else if (qualified && strncasecmp(entry->name, l->last, n + 1) != 0 &&
               strncmp(entry->name, EI_SESSION_TABLE_PREFIX, n + 1) != 0) {
        EI_LIST_ADD(a, l->out,
                    is_in(l->space, entry)
                        ? ei_definition_from_entry(a, entry)
                        : implicit_database(a, ei_arena_strndup(a, entry->name, n)));
    }
    l->last = ei_arena_strdup(a, entry->name);
    return true;
}

static int list(struct ei_table_catalog *c, const struct ei_catalog_listing *wanted,
                struct ei_catalog_page *out, struct ei_error *e) {
    struct ei_catalog *entries = input_of(c)->catalog;
    const char *prefix =
        key_of(c->arena, EI_CATALOG_TABLES, (struct ei_table_name){NULL, wanted->database, ""});
    struct listing l = {c->arena, wanted->space,
                        prefix,   wanted->token != NULL ? wanted->token : "",
                        out,      wanted->everywhere};
    if (wanted->space == EI_CATALOG_DATABASES && wanted->token == NULL)
        EI_LIST_ADD(c->arena, out, implicit_database(c->arena, "default"));
    if (ei_catalog_list_page(entries, prefix, l.last, wanted->sources, add_entry, &l))
        out->next = l.last;
    return ei_catalog_failure(entries, e);
}

static int attached(struct ei_table_catalog *c, const char *name, struct ei_table_catalog **out,
                    struct ei_error *e) {
    struct masters *m = (struct masters *)(void *)c;
    for (size_t i = 0; i < m->attached.count; i++)
        if (strcasecmp(m->attached.items[i]->name, name) == 0) {
            *out = m->attached.items[i];
            return 0;
        }
    *out = NULL;
    if (ei_catalog_attach(m->in, ei_arena_strdup(c->arena, name), out, e) != 0)
        return -1;
    if (*out != NULL)
        EI_LIST_ADD(c->arena, &m->attached, *out);
    return ei_catalog_failure(m->in->catalog, e);
}

/* ---- writing ---- */

/* NULL for the commit of a submitted job, whose user the masters know. */
static Eider__V1__Asker *asker_of(const struct ei_table_catalog *c) {
    const struct ei_asker *who = &input_of(c)->who;
    Eider__V1__Asker *asker = ei_arena_alloc(c->arena, sizeof *asker);
    eider__v1__asker__init(asker);
    asker->user = ei_arena_strdup(c->arena, who->user);
    asker->access = who->access;
    return who->user != NULL ? asker : NULL;
}

static int call(const struct ei_table_catalog *c, const ProtobufCMessage *request,
                struct ei_error *e) {
    Eider__V1__Reply *reply = ei_master_call(input_of(c)->host->calls, request, e);
    int rc = reply != NULL ? ei_error_from_wire(reply->error, e) : 1;
    eider__v1__reply__free_unpacked(reply, NULL);
    return rc != 0 && e->code == EI_NOT_LEADER ? 1 : rc; /* the next one may have the change */
}

Eider__V1__CatalogCreate *ei_masters_request(const struct ei_catalog_change *change) {
    const struct ei_table_definition *d = change->definition;
    Eider__V1__CatalogCreate *request = ei_malloc(sizeof *request);
    Eider__V1__CatalogEntry *entry = ei_malloc(sizeof *entry);
    struct ei_arena names = {0};
    eider__v1__catalog_create__init(request);
    eider__v1__catalog_entry__init(entry);
    ei_message_set(&entry->name, key_of(&names, change->space, change->name));
    ei_message_set(&entry->sql, d->source);
    ei_message_set(&entry->comment, ei_definition_stored_comment(d));
    ei_message_set(&entry->stats, d->statistics);
    entry->kind = (Eider__V1__TableKind)d->kind;
    entry->created_ms = d->created_ms;
    if (!change->keeps_columns)
        ei_definition_to_entry(d, entry);
    request->entry = entry;
    request->or_replace = change->or_replace;
    request->if_not_exists = change->if_not_exists;
    request->expected_revision = change->revision;
    request->alters = change->alters;
    request->job = change->job;
    if (change->old_name.name != NULL)
        ei_message_set(&request->old_name, key_of(&names, change->space, change->old_name));
    ei_arena_release(&names);
    return request;
}

static int put(struct ei_table_catalog *c, const struct ei_catalog_change *change,
               struct ei_error *e) {
    Eider__V1__CatalogCreate *request = ei_masters_request(change);
    request->asker = asker_of(c);
    int rc = call(c, &request->base, e);
    request->asker = NULL;
    eider__v1__catalog_create__free_unpacked(request, NULL);
    return rc;
}

/* PARENT/NAME-TOKEN; the token keeps a table from the files of its predecessors. */
static const char *new_directory(struct ei_arena *a, const char *parent, const char *name) {
    char *leaf = ei_arena_strndup(a, name, strnlen(name, DIRECTORY_NAME_MAX));
    for (char *p = leaf; *p != '\0'; p++)
        if (!isalnum((unsigned char)*p))
            *p = '_';
    return ei_arena_printf(a, "%s/%s-%08x", parent, leaf, (unsigned)ei_random_u64());
}

/* Files in the LOCATION of a database are the user's, so other engines can reach them. */
static const char *stage_below(struct ei_arena *a, const char *parent, const char *name,
                               struct ei_table_definition *d, struct ei_error *e) {
    if (!ei_format_is_open(d->format)) {
        (void)ei_fail(e, EI_UNSUPPORTED,
                      "%s is in a database with a LOCATION, so it needs USING delta, USING iceberg "
                      "or a LOCATION of its own",
                      d->key);
        return NULL;
    }
    d->kind = EI_DEFINITION_EXTERNAL;
    d->location = new_directory(a, ei_catalog_path(a, parent), name);
    d->source = strcmp(d->format, "delta") == 0 ? d->location : "";
    return d->location;
}

/* A table with a LOCATION commits there, so that engines that know only the path see the same
 * table. */
static const char *stage(struct ei_table_catalog *c, struct ei_table_definition *d,
                         struct ei_error *e) {
    const struct ei_query_host *h = input_of(c)->host;
    bool open = ei_format_is_open(d->format);
    if (ei_managed_format(d->format, e) == NULL)
        return NULL;
    const struct ei_table_definition *database = NULL;
    const char *dot = strchr(d->key, '.');
    if (dot != NULL && d->location == NULL &&
        get(c, EI_CATALOG_DATABASES,
            (struct ei_table_name){.database =
                                       ei_arena_strndup(c->arena, d->key, (size_t)(dot - d->key))},
            &database, e) != 0)
        return NULL;
    if (database != NULL && database->location != NULL)
        return stage_below(c->arena, database->location, dot + 1, d, e);
    d->kind = open && d->location != NULL ? EI_DEFINITION_EXTERNAL : EI_DEFINITION_MANAGED;
    if (d->kind == EI_DEFINITION_EXTERNAL)
        return d->source = d->location;
    bool in_store = !h->tables_shared && ei_agent_has_store(h->agent);
    const char *directory =
        new_directory(c->arena, in_store ? EI_STORE_TABLES : h->tables_dir, d->key);
    d->location = open ? directory : NULL;
    d->source = open && strcmp(d->format, "delta") == 0 ? directory : "";
    return directory;
}

static int drop(struct ei_table_catalog *c, const struct ei_catalog_change *change,
                struct ei_error *e) {
    Eider__V1__CatalogDrop request = EIDER__V1__CATALOG_DROP__INIT;
    request.name = key_of(c->arena, change->space, change->name);
    request.if_exists = change->if_exists;
    request.expected_revision = change->revision;
    request.asker = asker_of(c);
    return call(c, &request.base, e);
}

static bool stores(const char *format) {
    return ei_managed_format(format, &(struct ei_error){0}) != NULL;
}

struct ei_table_catalog *ei_masters_catalog(const struct ei_prepare_input *in) {
    static const struct ei_table_catalog_ops OPS = {.get = get,
                                                    .list = list,
                                                    .create = put,
                                                    .commit = put,
                                                    .drop = drop,
                                                    .reload = reload,
                                                    .stage = stage,
                                                    .describe = describe,
                                                    .stores = stores,
                                                    .attached = attached};
    if (in->catalogs != NULL)
        return in->catalogs;
    struct masters *m = ei_arena_alloc(in->arena, sizeof *m);
    *m = (struct masters){.base = {&OPS, in->arena, .paths = ei_paths_catalog(in)}, .in = in};
    return &m->base;
}
