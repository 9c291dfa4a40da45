/* The tables of a MySQL or PostgreSQL connection; its schemas are the databases. It shows no
 * functions. There is no `commit`: rows are committed by the database's own transactions. */
#include "sql/query/catalog/kinds.h"

#include "foundation/base/mem.h"
#include "sql/query/engine.h"
#include "sql/query/remote/remote.h"
#include "storage/source/remote/jdbc.h"

#include <string.h>
#include <strings.h>

#define PAGE_NAMES 1000

struct known {
    const char *source;
    const struct ei_table_definition *definition; /* NULL: there is no such table */
};

struct database {
    struct ei_table_catalog base;
    const struct ei_prepare_input *in;
    struct {
        struct known *items;
        size_t count;
    } known; /* each lookup is a login */
};

static struct database *database_of(struct ei_table_catalog *c) {
    return (struct database *)(void *)c;
}

/* As the option dbtable has it. */
static const char *quoted_table(struct ei_arena *a, struct ei_table_name name) {
    return ei_table_name_sql(a, (struct ei_table_name){NULL, name.database, name.name});
}

static const char *source(struct ei_table_catalog *c, struct ei_table_name name) {
    struct ei_arena *a = c->arena;
    return ei_arena_printf(a, "read_jdbc(%s, %s, anyCase := 'true'%s)",
                           ei_quoted_string(a, c->name), ei_quoted_string(a, quoted_table(a, name)),
                           database_of(c)->in->spark_types ? ", sparkTypes := 'true'" : "");
}

/* ---- calls to the connector ---- */

struct call {
    struct ei_remote remote;
    struct ei_buf request, reply;
};

/* About a table, or without name.name about a schema. *out is to be released in any case. */
static int call_init(struct call *out, struct ei_table_catalog *c, struct ei_table_name name,
                     enum ei_remote_access access, struct ei_error *e) {
    const struct ei_prepare_input *in = database_of(c)->in;
    const struct ei_table_argument arguments[] = {
        {NULL, ei_quoted_string(c->arena, c->name)},
        {NULL, name.name != NULL ? ei_quoted_string(c->arena, quoted_table(c->arena, name)) : NULL},
        {"anyCase", "true"},
        {"sparkTypes", in->spark_types ? "true" : "false"}};
    const struct ei_table_call call = {"the statement", arguments,
                                       name.name != NULL ? EI_ARRAY_LEN(arguments) : 1};
    struct ei_remote_caller caller;
    duckdb_connection duck = NULL;
    *out = (struct call){0};
    int rc = ei_remote_caller_init(&caller, in, &call, e);
    if (rc == 0 && (rc = ei_host_connect(in->host, &duck, e)) == 0) {
        rc = name.name != NULL
                 ? ei_jdbc_open(&out->remote, duck, &caller.call, access, &out->request, e)
                 : ei_jdbc_open_database(&out->remote, duck, &caller.call, e);
        duckdb_disconnect(&duck);
    }
    if (name.name == NULL && name.database != NULL)
        ei_pairs_add(&out->request, "schema", name.database);
    ei_remote_caller_release(&caller);
    return rc;
}

static void call_release(struct call *call) {
    ei_remote_release(&call->remote);
    ei_buf_release(&call->request);
    ei_buf_release(&call->reply);
}

/* ---- definitions ---- */

static struct ei_table_definition *new_table(const struct ei_table_catalog *c, const char *schema,
                                             const char *name) {
    struct ei_table_definition *d = ei_arena_calloc(c->arena, 1, sizeof *d);
    d->kind = EI_DEFINITION_EXTERNAL;
    d->name = ei_table_name_copy(c->arena, (struct ei_table_name){c->name, schema, name});
    return d;
}

/* Spark compares CHAR(n) in a way of its own. */
static const char *spark_type(struct ei_arena *a, const struct ei_jdbc_table *t,
                              const char *column) {
    for (struct ei_pair name = {0}, length = {0};
         ei_pairs_find(&t->reply, "padded", &name) && ei_pairs_find(&t->reply, "length", &length);)
        if (strcmp(name.value, column) == 0)
            return ei_arena_printf(a, "\"char(%s)\"", length.value);
    return NULL;
}

/* The id of a column is its position. */
static const struct ei_table_definition *
define(struct ei_table_catalog *c, struct ei_table_name name, const struct ei_jdbc_table *t) {
    struct ei_arena *a = c->arena;
    struct ei_table_definition *d = new_table(c, name.database, name.name);
    d->source = source(c, name);
    d->format = "jdbc";
    for (const struct ei_jdbc_column *found = t->columns; found < t->columns + t->count; found++) {
        const struct ei_table_column column = {.id = ++d->last_column_id,
                                               .name = found->name,
                                               .type = found->shown,
                                               .spark_type = spark_type(a, t, found->name)};
        EI_LIST_ADD(a, &d->columns, ei_table_column_copy(a, column));
    }
    return d;
}

static int describe(struct ei_table_catalog *c, struct ei_table_name name,
                    const struct ei_table_definition **out, struct ei_error *e) {
    struct ei_jdbc_table table = {0};
    struct ei_error why;
    struct call call;
    int rc = call_init(&call, c, name, EI_REMOTE_READ, e);
    if (rc == 0 && ei_jdbc_describe(&call.remote, &call.request, NULL, &table, &why) == 0) {
        *out = define(c, name, &table);
    } else if (rc == 0 && why.code != EI_NOT_FOUND) {
        *e = why;
        rc = ei_wrap(e, "cannot read %s",
                     ei_arena_adopt(c->arena, ei_jdbc_label(&call.remote, &call.request)));
    }
    ei_jdbc_table_release(&table);
    call_release(&call);
    return rc;
}

/* ---- the interface ---- */

static int only_tables(const struct ei_table_catalog *c, struct ei_error *e) {
    return ei_fail(e, EI_UNSUPPORTED,
                   "only tables can be created and dropped through the connection %s: do the rest "
                   "in the database itself",
                   c->name);
}

static int get_schema(struct ei_table_catalog *c, const char *name,
                      const struct ei_table_definition **out, struct ei_error *e) {
    struct ei_catalog_page all;
    int rc = ei_table_catalog_list(c, (struct ei_catalog_listing){EI_CATALOG_DATABASES}, &all, e);
    for (size_t i = 0; rc == 0 && i < all.count; i++)
        if ((*out == NULL ? strcasecmp : strcmp)(all.items[i]->name.database, name) == 0)
            *out = all.items[i];
    return rc;
}

static int get(struct ei_table_catalog *c, enum ei_catalog_space space, struct ei_table_name name,
               const struct ei_table_definition **out, struct ei_error *e) {
    struct database *db = database_of(c);
    if (space != EI_CATALOG_TABLES)
        return space == EI_CATALOG_DATABASES ? get_schema(c, name.database, out, e) : 0;
    struct known found = {source(c, name), NULL};
    for (size_t i = 0; i < db->known.count; i++)
        if (strcmp(db->known.items[i].source, found.source) == 0) {
            *out = db->known.items[i].definition;
            return 0;
        }
    if (describe(c, name, &found.definition, e) != 0)
        return -1;
    EI_LIST_ADD(c->arena, &db->known, found);
    *out = found.definition;
    return 0;
}

static int list(struct ei_table_catalog *c, const struct ei_catalog_listing *listing,
                struct ei_catalog_page *out, struct ei_error *e) {
    bool tables = listing->space == EI_CATALOG_TABLES;
    size_t before = out->count;
    struct call call;
    if (listing->space == EI_CATALOG_FUNCTIONS)
        return 0;
    int rc = call_init(&call, c, (struct ei_table_name){.database = listing->database},
                       EI_REMOTE_READ, e);
    ei_pairs_add_number(&call.request, "limit", PAGE_NAMES);
    if (listing->token != NULL)
        ei_pairs_add(&call.request, "after", listing->token);
    if (rc == 0)
        rc = ei_remote_call(&call.remote, tables ? "tables" : "schemas", &call.request, &call.reply,
                            e);
    for (struct ei_pair row = {0}; rc == 0 && ei_pairs_next(&call.reply, &row);) {
        struct ei_table_definition *d =
            new_table(c, tables ? listing->database : row.value, row.value);
        d->kind = tables ? EI_DEFINITION_EXTERNAL : EI_DEFINITION_DATABASE;
        EI_LIST_ADD(c->arena, out, d);
    }
    if (out->count - before == PAGE_NAMES)
        out->next = out->items[out->count - 1]->name.name;
    call_release(&call);
    return rc;
}

/* It is a write of no rows, so that types and modes are those of CREATE TABLE AS. */
static int create(struct ei_table_catalog *c, const struct ei_catalog_change *change,
                  struct ei_error *e) {
    const struct ei_prepare_input *in = database_of(c)->in;
    struct ei_statement s = {.kind = EI_STATEMENT_CREATE_TABLE,
                             .definition = *change->definition,
                             .or_replace = change->or_replace,
                             .if_not_exists = change->if_not_exists};
    if (change->space != EI_CATALOG_TABLES)
        return only_tables(c, e);
    if (ei_remote_as_copy(c->arena, change->name, &s, e) != 0)
        return -1;
    return ei_remote_copy_nothing(in, &s, change->definition->columns, e);
}

static int drop(struct ei_table_catalog *c, const struct ei_catalog_change *change,
                struct ei_error *e) {
    struct call call;
    if (change->space != EI_CATALOG_TABLES)
        return only_tables(c, e);
    int rc = call_init(&call, c, change->name, EI_REMOTE_CHANGE, e);
    if (rc == 0)
        rc = ei_remote_call(&call.remote, "drop", &call.request, &call.reply, e);
    call_release(&call);
    return rc != 0 && change->if_exists && e->code == EI_NOT_FOUND ? 0 : rc;
}

struct ei_table_catalog *ei_database_catalog(const struct ei_prepare_input *in,
                                             const char *connection) {
    static const struct ei_table_catalog_ops OPS = {
        .get = get, .list = list, .create = create, .drop = drop, .source = source};
    struct database *db = ei_arena_alloc(in->arena, sizeof *db);
    *db = (struct database){.base = {&OPS, in->arena, connection}, .in = in};
    return &db->base;
}
