/* Which catalog a name stands for: one that the session configures, or a connection. */
#include "sql/query/catalog/external/external.h"

#include "foundation/os/caller.h"
#include "sql/query/remote/remote.h"
#include "storage/connector/secret.h"

#define SESSION_PURPOSE "catalog settings"

static const char *user_of(const struct ei_prepare_input *in) {
    return in->user != NULL ? in->user : EI_CLUSTER_OWNER;
}

/* Except at a server, which gives it a meaning of its own, the warehouse is a directory. */
static void anchor_warehouse(const struct ei_prepare_input *in, struct ei_options *settings) {
    const char *path = ei_catalog_path(in->arena, ei_property(*settings, "warehouse"));
    if (path == NULL || ei_word_in(ei_property(*settings, "type"), "rest unity"))
        return;
    if (strstr(path, "://") == NULL)
        path = ei_arena_adopt(in->arena, ei_path_absolute(path, in->directory));
    EI_LIST_ADD(in->arena, settings, ((struct ei_option){"warehouse", path}));
}

/* ---- the session's ---- */

struct ei_setting ei_catalogs_setting(struct ei_arena *a, const char *user,
                                      const struct ei_map *spark) {
    struct ei_options chosen = {0};
    for (size_t i = 0; i < spark->count; i++)
        if (ei_catalog_is_spark_setting(spark->entries[i].name))
            EI_LIST_ADD(a, &chosen,
                        ((struct ei_option){spark->entries[i].name, spark->entries[i].value}));
    if (chosen.count == 0)
        return (struct ei_setting){EI_SETTING_CATALOGS, NULL};
    const char *sealed = ei_external_seal(a, SESSION_PURPOSE, user, chosen, &(struct ei_error){0});
    return (struct ei_setting){EI_SETTING_CATALOGS,
                               sealed != NULL ? sealed : ""}; /* "" fails where it is used */
}

int ei_catalog_spark_settings(const struct ei_prepare_input *in, struct ei_options *out,
                              struct ei_error *e) {
    *out = (struct ei_options){0};
    for (size_t i = 0; i < in->settings.count; i++) {
        const struct ei_setting *s = &in->settings.items[i];
        if (s->value != NULL && strcmp(s->name, EI_SETTING_CATALOGS) == 0)
            return ei_external_unseal(in->arena, SESSION_PURPOSE, user_of(in), s->value, out, e);
    }
    return 0;
}

int ei_catalog_attach(const struct ei_prepare_input *in, const char *name,
                      struct ei_table_catalog **out, struct ei_error *e) {
    const struct ei_table_definition *connection = NULL;
    struct ei_options settings;
    if (ei_catalog_spark_settings(in, &settings, e) != 0 ||
        (settings.count > 0 &&
         ei_catalog_settings_of_spark(in->arena, settings, name, &settings, e) != 0))
        return -1;
    anchor_warehouse(in, &settings);
    if (settings.count == 0) {
        if (ei_word_in(name, "default main " EI_SESSION_CATALOG " " EI_SESSION_ICEBERG) ||
            (connection = ei_connection_find(in, name)) == NULL)
            return 0;
        if (!ei_catalog_url_is_known(
                connection->comment)) { /* it also explains why Kafka has no tables */
            *out = ei_database_catalog(in, name);
            return 0;
        }
        if (ei_external_unseal(in->arena, EI_SECRET_CONNECTION, connection->key, connection->source,
                               &settings, e) != 0)
            return ei_wrap(e, "connection %s", name);
    }
    return (*out = ei_external_open(in, name, settings, connection, e)) != NULL ? 0 : -1;
}

/* ---- CREATE CONNECTION ---- */

/* SECRET 'text' was encrypted when the statement arrived. */
static int reveal(const struct ei_prepare_input *in, const char **text, struct ei_error *e) {
    struct ei_buf plain = {0};
    if (*text == NULL || !ei_secret_is_sealed(*text))
        return 0;
    int rc = ei_secret_open(EI_SECRET_USER, user_of(in), *text, &plain, e);
    *text = ei_arena_strndup(in->arena, plain.len > 0 ? plain.data : "", plain.len);
    ei_pairs_wipe(&plain);
    return rc;
}

int ei_catalog_connection(const struct ei_prepare_input *in, const struct ei_statement *s,
                          struct ei_buf *pairs, struct ei_buf *shown, struct ei_error *e) {
    const char *url = s->connection.url, *password = s->connection.password;
    struct ei_options settings;
    if (reveal(in, &url, e) != 0)
        return -1;
    if (!ei_catalog_url_is_known(url))
        return 1;
    if (reveal(in, &password, e) != 0 ||
        ei_catalog_settings_of_url(in->arena, url, url != s->connection.url, password, &settings,
                                   e) != 0)
        return ei_wrap(e, "CREATE CONNECTION %s", s->name);
    anchor_warehouse(in, &settings);
    for (size_t i = 0; i < settings.count; i++)
        ei_pairs_add(pairs, settings.items[i].key, settings.items[i].value);
    if (in->who.access == EI_ACCESS_ADMIN)
        ei_pairs_add(pairs, EI_EXTERNAL_TRUSTED, "true");
    ei_buf_puts(shown, ei_catalog_url_shown(in->arena, url));
    return 0;
}
