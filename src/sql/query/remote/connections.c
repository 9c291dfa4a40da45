/* Connections of the catalog, and who asks for them. The entry of `shop` is named "shop:"; its
 * `sql` is the encrypted settings, and its comment the URL without secrets. */
#include "sql/query/remote/remote.h"

#include "foundation/base/mem.h"
#include "storage/connector/secret.h"
#include "sql/query/engine.h"
#include "sql/query/prepare/names.h"
#include "sql/catalog/settings.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

const struct ei_table_definition *ei_connection_find(const struct ei_prepare_input *in,
                                                     const char *name) {
    const struct ei_table_definition *d;
    (void)ei_catalog_get(in, EI_CATALOG_CONNECTIONS, (struct ei_table_name){.name = name}, &d,
                         &(struct ei_error){0});
    return d;
}

int ei_connection_missing(const char *name, struct ei_error *e) {
    return ei_fail(e, EI_NOT_FOUND,
                   "there is no connection \"%.200s\" (SHOW CONNECTIONS lists them; an address has "
                   "a port or a scheme)",
                   name);
}

static int find_settings(const void *data, const char *name, enum ei_remote_access access,
                         struct ei_buf *settings, struct ei_error *e) {
    static const enum ei_action ACTIONS[] = {EI_MAY_SELECT, EI_MAY_INSERT, EI_MAY_CHANGE};
    struct ei_prepare_input in = *(const struct ei_prepare_input *)data;
    struct ei_arena arena = {0}; /* a stream's input has none */
    in.arena = &arena;
    const struct ei_table_definition *d = ei_connection_find(&in, name);
    int rc = d != NULL ? ei_may_use(&in, d, ACTIONS[access], e) : ei_connection_missing(name, e);
    if (rc == 0 && d != NULL && ei_catalog_url_is_known(d->comment))
        rc = ei_fail(e, EI_INVALID,
                     "the connection %s is a catalog: name its tables as %s.DATABASE.TABLE", name,
                     name);
    if (rc == 0 && d != NULL &&
        ei_secret_open(EI_SECRET_CONNECTION, d->key, d->source, settings, e) != 0)
        rc = ei_wrap(e, "connection %s", name);
    ei_arena_release(&arena);
    return rc;
}

static const char *time_zone_of(const struct ei_prepare_input *in) {
    const char *zone = NULL;
    for (size_t i = 0; i < in->settings.count; i++)
        if (strcasecmp(in->settings.items[i].name, "TimeZone") == 0)
            zone = in->settings.items[i].value;
    return zone;
}

struct ei_remote_context ei_remote_context_of(const struct ei_prepare_input *in,
                                              const struct ei_rights *rights) {
    return (struct ei_remote_context){.user = in->user != NULL ? in->user : "",
                                      .account = rights->others ? &rights->account : NULL,
                                      .allowed_hosts =
                                          in->catalog != NULL ? in->catalog->connector_hosts : "",
                                      .time_zone = time_zone_of(in),
                                      .connection = find_settings,
                                      .data = in,
                                      .holders = in->holders};
}

int ei_remote_caller_init(struct ei_remote_caller *out, const struct ei_prepare_input *in,
                          const struct ei_table_call *call, struct ei_error *e) {
    *out = (struct ei_remote_caller){.guard.in = in};
    if (ei_rights_find(in->host, in->user, &out->rights, e) != 0)
        return -1;
    out->context = ei_remote_context_of(in, &out->rights);
    out->call = (struct ei_table_call){call->function, call->arguments, call->argument_count,
                                       in->directory,  ei_guard_look,   &out->guard};
    out->call.remote = &out->context;
    return 0;
}

void ei_remote_caller_release(struct ei_remote_caller *c) {
    ei_guard_release(&c->guard);
}

struct ei_growing *ei_growing_open(const struct ei_prepare_input *in,
                                   const struct ei_table_call *call, struct ei_error *e) {
    struct ei_remote_caller caller;
    struct ei_growing *g = NULL;
    duckdb_connection c = NULL;
    if (ei_remote_caller_init(&caller, in, call, e) == 0 && ei_host_connect(in->host, &c, e) == 0)
        (void)ei_growing_create(c, &caller.call, &g, e);
    ei_remote_caller_release(&caller);
    return g;
}
