/* Statements about connections and their tables. One that writes becomes a COPY (FORMAT jdbc). */
#include "sql/query/remote/remote.h"

#include "foundation/base/condition.h"
#include "foundation/base/mem.h"
#include "storage/connector/address.h"
#include "storage/connector/database/settings.h"
#include "storage/connector/secret.h"
#include "sql/plan/tree.h"
#include "sql/query/catalog/kinds.h"
#include "sql/query/prepare/names.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

/* The catalog of a database server, or NULL. The others hold tables of files. */
static struct ei_table_catalog *server_named(const struct ei_prepare_input *in, const char *name) {
    struct ei_table_catalog *root = ei_masters_catalog(in), *found = NULL;
    (void)root->ops->attached(root, name, &found, &(struct ei_error){0});
    return found != NULL && found->ops->source != NULL ? found : NULL;
}

/* The name with its connection as the catalog, which is NULL if it is not of a connection. */
static struct ei_table_name remote_name(const struct ei_prepare_input *in,
                                        struct ei_table_name name) {
    if (name.catalog == NULL)
        name = (struct ei_table_name){name.database, NULL, name.name};
    if (name.catalog != NULL && server_named(in, name.catalog) == NULL)
        name.catalog = NULL;
    return name;
}

/* As the option dbtable has it. */
static const char *quoted_table(struct ei_arena *a, const char *schema, const char *table) {
    return ei_table_name_sql(a, (struct ei_table_name){NULL, schema, table});
}

/* ---- tables in a query ---- */

struct expansion {
    struct ei_binder *binder;
    struct json_object *seen; /* "connection.table", in lower case */
    int rc;
    struct ei_error *e;
};

static char *seen_key(const char *connection, const char *table) {
    char *key = ei_asprintf("%s.%s", connection, table);
    for (char *c = key; *c != '\0'; c++)
        *c = *c >= 'A' && *c <= 'Z' ? (char)(*c - 'A' + 'a') : *c;
    return key;
}

static int become_call(struct expansion *x, struct json_object *node, const char *connection,
                       const char *schema) {
    const char *name = ei_tree_str(node, "table_name"), *alias = ei_tree_str(node, "alias");
    struct ei_table_name table = {connection, schema, name};
    struct ei_table_catalog *catalog = server_named(ei_binder_input(x->binder), connection);
    const char *source = catalog->ops->source(catalog, table);
    char *key = seen_key(schema != NULL ? schema : connection, name);
    struct json_object *tree = NULL;
    struct ei_buf sql = {0};
    ei_buf_printf(&sql, "SELECT * FROM %s AS ", source);
    ei_buf_sql_ident(&sql, alias[0] != '\0' ? alias : name);
    int rc = ei_binder_parse(x->binder, sql.data, &tree, x->e);
    if (rc == 0) {
        struct json_object *select =
            ei_tree_get(ei_tree_at(ei_tree_get(tree, "statements"), 0), "node");
        struct json_object *call = ei_tree_copy(ei_tree_get(select, "from_table"));
        ei_tree_set(call, "column_name_alias",
                    ei_tree_copy(ei_tree_get(node, "column_name_alias")));
        ei_tree_set(call, "sample", ei_tree_copy(ei_tree_get(node, "sample")));
        ei_tree_set_str(x->seen, key, "seen");
        ei_tree_overwrite(node, call);
    }
    json_object_put(tree);
    ei_buf_release(&sql);
    free(key);
    return rc;
}

static bool expand_table(void *expansion, struct json_object *node) {
    struct expansion *x = expansion;
    const char *catalog = ei_tree_str(node, "catalog_name"),
               *schema = ei_tree_str(node, "schema_name");
    const char *connection = catalog[0] != '\0' ? catalog : schema;
    if (x->rc != 0 || !ei_tree_is(node, "type", "BASE_TABLE") || connection[0] == '\0' ||
        server_named(ei_binder_input(x->binder), connection) == NULL)
        return x->rc == 0;
    x->rc = become_call(x, node, connection, catalog[0] != '\0' ? schema : NULL);
    return false;
}

/* shop.orders.id and shop.sales.orders.id become orders.id. */
static bool shorten_column(void *expansion, struct json_object *node) {
    const struct expansion *x = expansion;
    size_t parts = ei_tree_is_ref(node) ? ei_tree_ref_parts(node) : 0;
    for (size_t i = 1; i <= 2 && i + 2 <= parts; i++) {
        char *key = seen_key(ei_tree_ref_part(node, i - 1), ei_tree_ref_part(node, i));
        bool seen = ei_tree_get(x->seen, key) != NULL;
        free(key);
        if (seen) {
            (void)json_object_array_del_idx(ei_tree_get(node, "column_names"), 0, i);
            break;
        }
    }
    return true;
}

int ei_remote_expand(struct ei_binder *b, struct json_object *tree, bool *changed,
                     struct ei_error *e) {
    struct expansion x = {b, json_object_new_object(), 0, e};
    ei_tree_walk(tree, expand_table, &x);
    if (json_object_object_length(x.seen) > 0) {
        ei_tree_walk(tree, shorten_column, &x);
        *changed = true;
    }
    json_object_put(x.seen);
    return x.rc;
}

/* ---- statements that write ---- */

static int create_options(struct ei_arena *a, const struct ei_statement *s,
                          struct ei_statement_copy *copy, struct ei_error *e) {
    for (size_t i = 0; i < s->definition.columns.count; i++) {
        const struct ei_table_column *c = &s->definition.columns.items[i];
        if (c->not_null || c->default_sql != NULL || c->comment != NULL)
            return ei_fail(
                e, EI_UNSUPPORTED,
                "CREATE TABLE takes only columns with types: create a table with constraints "
                "or defaults in the database itself, and then insert into it");
    }
    ei_copy_add_option(a, copy, "mode",
                       s->or_replace      ? "replace"
                       : s->if_not_exists ? "ignore"
                                          : "error");
    if (s->definition.comment != NULL)
        ei_copy_add_option(a, copy, "tableComment", s->definition.comment);
    return 0;
}

static void insert_options(struct ei_arena *a, const struct ei_statement_insert *insert,
                           struct ei_statement_copy *copy) {
    static const char *const MODES[] = {[EI_INSERT_APPEND] = "append",
                                        [EI_INSERT_OVERWRITE] = "overwrite",
                                        [EI_INSERT_UPSERT] = "upsert"};
    ei_copy_add_option(a, copy, "mode", MODES[insert->mode]);
    ei_copy_add_option(a, copy, "byPosition", insert->by_name ? "false" : "true");
    for (size_t i = 0; i < insert->columns.count; i++)
        ei_copy_add_option(a, copy, "into", insert->columns.items[i]);
}

/* With this id the database takes a stream's batch only once. */
static void identify_batch(const struct ei_prepare_input *in, struct ei_statement *s) {
    if (in->writer.id == NULL || !ei_statement_is_remote_copy(s) ||
        strcmp(s->copy.format, "jdbc") != 0)
        return;
    *s = *ei_statement_clone(in->arena, s);
    ei_copy_add_option(in->arena, &s->copy, "streamBatch",
                       ei_arena_printf(in->arena, "%s:%" PRId64, in->writer.id, in->writer.batch));
}

static int rewrite_as_copy(const struct ei_prepare_input *in, struct ei_statement *s,
                           struct ei_error *e) {
    const struct ei_table_name name = remote_name(in, s->table);
    if (name.catalog == NULL || name.name == NULL || s->kind == EI_STATEMENT_DESCRIBE ||
        ei_is_remote_statement(in, s))
        return 0;
    return ei_remote_as_copy(in->arena, name, s, e);
}

int ei_remote_as_copy(struct ei_arena *a, struct ei_table_name name, struct ei_statement *s,
                      struct ei_error *e) {
    struct ei_statement write = {.kind = EI_STATEMENT_COPY,
                                 .explain = s->explain,
                                 .query = s->query,
                                 .copy = {.target = name.catalog, .format = "jdbc"}};
    ei_copy_add_option(a, &write.copy, "dbtable", quoted_table(a, name.database, name.name));
    ei_copy_add_option(a, &write.copy, "anyCase", "true");
    if (s->kind == EI_STATEMENT_INSERT && !s->insert.only_defaults) {
        insert_options(a, &s->insert, &write.copy);
    } else if (s->kind == EI_STATEMENT_TRUNCATE) {
        write.query =
            ei_arena_printf(a, "SELECT * FROM %s WHERE false", ei_table_name_sql(a, name));
        insert_options(a, &(struct ei_statement_insert){.mode = EI_INSERT_OVERWRITE}, &write.copy);
    } else if (s->kind == EI_STATEMENT_CREATE_TABLE && !s->definition.cached) {
        write.query = ei_statement_rows(a, s);
        if (create_options(a, s, &write.copy, e) != 0)
            return -1;
    } else {
        return ei_fail(e, EI_UNSUPPORTED,
                       "%s does not work on the tables of a connection, which take INSERT INTO, "
                       "INSERT OR REPLACE INTO and INSERT OVERWRITE",
                       s->insert.only_defaults ? "DEFAULT VALUES"
                       : s->definition.cached  ? "CACHE TABLE"
                                               : ei_statement_words(s->kind));
    }
    *s = write;
    return 0;
}

int ei_remote_resolve(const struct ei_prepare_input *in, struct ei_statement *s,
                      struct ei_error *e) {
    if (rewrite_as_copy(in, s, e) != 0)
        return -1;
    identify_batch(in, s);
    return 0;
}

/* ---- statements without a job ---- */

static int read_settings(const struct ei_prepare_input *in, struct ei_binder *b,
                         const struct ei_statement *s, struct ei_buf *settings,
                         struct ei_error *e) {
    struct ei_remote_caller caller = {0};
    struct ei_database_settings checked;
    const struct ei_table_argument arguments[] = {
        {NULL, ei_quoted_string(in->arena, s->connection.url)},
        {"password", ei_quoted_string(in->arena, s->connection.password)}};
    const struct ei_table_call call = {"CREATE CONNECTION", arguments,
                                       s->connection.password != NULL ? 2 : 1};
    int rc = ei_remote_caller_init(&caller, in, &call, e);
    if (rc == 0)
        rc = ei_remote_settings(ei_binder_connection(b), &caller.call, settings, e);
    if (rc == 0 && !ei_pairs_is(settings, "kind", "kafka"))
        rc = ei_database_settings_read(settings, &checked, e);
    ei_remote_caller_release(&caller);
    return rc;
}

static int make_entry(const struct ei_prepare_input *in, struct ei_binder *b,
                      const struct ei_statement *s, struct ei_prepared *out, struct ei_error *e) {
    const char *name = s->name;
    const struct ei_table_definition *there = ei_connection_find(in, name);
    struct ei_buf settings = {0}, text = {0}, url = {0};
    char *entry_name = there != NULL ? ei_strdup(there->key) : ei_asprintf("%s:", name);
    int rc = ei_catalog_connection(in, s, &settings, &url, e);
    if (rc > 0 && (rc = read_settings(in, b, s, &settings, e)) == 0)
        ei_settings_print_url(&settings, &url);
    if (rc == 0)
        rc =
            ei_secret_seal(EI_SECRET_CONNECTION, entry_name, settings.data, settings.len, &text, e);
    if (rc == 0) {
        const struct ei_table_definition d = {
            .kind = EI_DEFINITION_CONNECTION, .source = text.data, .comment = url.data};
        out->change.alters = out->change.keeps_columns = true;
        rc = ei_change_plan(in, EI_CATALOG_CONNECTIONS,
                            there != NULL ? there->name : (struct ei_table_name){.name = name},
                            there, &d, out, e);
    }
    ei_buf_release(&url);
    ei_pairs_wipe(&settings);
    ei_buf_release(&text);
    free(entry_name);
    return rc;
}

static int create_connection(const struct ei_prepare_input *in, struct ei_binder *b,
                             const struct ei_statement *s, struct ei_prepared *out,
                             struct ei_error *e) {
    const struct ei_table_definition *there = ei_connection_find(in, s->name);
    out->change.or_replace = s->or_replace;
    out->change.if_not_exists = s->if_not_exists;
    if (s->name[strspn(s->name, NAME_CHARACTERS)] != '\0')
        return ei_fail(e, EI_INVALID, "a connection needs a name of letters, digits and _");
    const struct ei_table_definition *database = NULL;
    if (ei_catalog_get(in, EI_CATALOG_DATABASES, (struct ei_table_name){.database = s->name},
                       &database, e) != 0)
        return -1;
    if (database != NULL ||
        ei_word_in(s->name,
                   "memory system temp information_schema pg_catalog global_temp spark_catalog"))
        return ei_fail(e, EI_EXISTS, "\"%s\" is the name of a database", s->name);
    out->has_rows = there != NULL && s->if_not_exists;
    if (out->has_rows)
        return 0;
    if (there != NULL && !s->or_replace)
        return ei_fail(e, EI_EXISTS, "connection \"%s\" exists already; use CREATE OR REPLACE",
                       s->name);
    if (there != NULL && ei_may_use(in, there, EI_MAY_CHANGE, e) != 0)
        return -1;
    return make_entry(in, b, s, out, e);
}

static int drop_connection(const struct ei_prepare_input *in, const struct ei_statement *s,
                           struct ei_prepared *out, struct ei_error *e) {
    const struct ei_table_definition *there = ei_connection_find(in, s->name);
    out->change.if_exists = s->if_exists;
    out->has_rows = there == NULL;
    if (there == NULL)
        return s->if_exists ? 0 : ei_connection_missing(s->name, e);
    if (ei_may_use(in, there, EI_MAY_CHANGE, e) != 0)
        return -1;
    return ei_change_plan(in, EI_CATALOG_CONNECTIONS, there->name, there, NULL, out, e);
}

static int show_connections(const struct ei_prepare_input *in, struct ei_local_rows *rows,
                            struct ei_error *e) {
    struct ei_catalog_page all;
    int rc = ei_table_catalog_list(ei_masters_catalog(in),
                                   (struct ei_catalog_listing){EI_CATALOG_CONNECTIONS}, &all, e);
    ei_plan_schema_add(&rows->schema, "name", "VARCHAR");
    ei_plan_schema_add(&rows->schema, "url", "VARCHAR");
    for (size_t i = 0; i < all.count; i++) {
        ei_local_cell(rows, all.items[i]->name.name);
        ei_local_cell(rows, all.items[i]->comment);
    }
    return rc;
}

/* DuckDB checks the types, and spells them as a catalog expects. */
static int create_table(struct ei_binder *b, const struct ei_statement *s,
                        struct ei_table_catalog *catalog, struct ei_table_name name,
                        struct ei_error *e) {
    const struct ei_prepare_input *in = ei_binder_input(b);
    struct ei_table_definition *d = ei_definition_copy(in->arena, &s->definition);
    const struct ei_catalog_change change = {.name = name,
                                             .definition = d,
                                             .or_replace = s->or_replace,
                                             .if_not_exists = s->if_not_exists};
    struct ei_plan_schema schema = {0};
    int rc = ei_prepare_schema(in, b, ei_statement_rows(in->arena, s), &schema, e);
    for (size_t i = 0; rc == 0 && i < EI_MIN(schema.count, d->columns.count); i++)
        d->columns.items[i].type = ei_arena_strdup(in->arena, schema.columns[i].type);
    ei_plan_schema_release(&schema);
    return rc == 0 && ei_table_catalog_change(catalog, &change, e) == 0 ? 0 : -1;
}

static int ask_catalog(const struct ei_prepare_input *in, struct ei_binder *b,
                       const struct ei_statement *s, struct ei_prepared *out, struct ei_error *e) {
    struct ei_table_name name = s->table;
    struct ei_table_catalog *catalog;
    out->has_rows = true;
    if (ei_table_catalog_of(ei_masters_catalog(in), &name, &catalog, e) != 0)
        return -1;
    if (s->kind == EI_STATEMENT_DROP_TABLE) {
        const struct ei_catalog_change drop = {.name = name, .if_exists = s->if_exists};
        return ei_table_catalog_change(catalog, &drop, e) == 0 ? 0 : -1;
    }
    ei_plan_schema_add(&out->rows.schema, "Count", "BIGINT");
    ei_local_cell(&out->rows, "0");
    return create_table(b, s, catalog, name, e);
}

bool ei_is_remote_statement(const struct ei_prepare_input *in, const struct ei_statement *s) {
    bool creates =
        s->kind == EI_STATEMENT_CREATE_TABLE && s->query == NULL && !s->explain && !in->submitted;
    if (creates || s->kind == EI_STATEMENT_DROP_TABLE)
        return remote_name(in, s->table).catalog != NULL;
    return s->kind == EI_STATEMENT_CREATE_CONNECTION || s->kind == EI_STATEMENT_DROP_CONNECTION ||
           s->kind == EI_STATEMENT_SHOW_CONNECTIONS;
}

int ei_remote_statement(const struct ei_prepare_input *in, struct ei_binder *b,
                        const struct ei_statement *s, struct ei_prepared *out, struct ei_error *e) {
    if (in->holders == NULL && in->submitted)
        return ei_fail(e, EI_INVALID, "this statement cannot be submitted as a job");
    if (s->kind == EI_STATEMENT_CREATE_CONNECTION)
        return create_connection(in, b, s, out, e);
    if (s->kind == EI_STATEMENT_DROP_CONNECTION)
        return drop_connection(in, s, out, e);
    if (s->kind != EI_STATEMENT_SHOW_CONNECTIONS)
        return ask_catalog(in, b, s, out, e);
    out->has_rows = true;
    return show_connections(in, &out->rows, e);
}
