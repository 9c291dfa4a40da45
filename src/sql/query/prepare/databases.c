/* Databases, their lists of tables, and Spark's functions in SQL. */
#include "sql/query/prepare/names.h"
#include "foundation/base/mem.h"
#include "sql/query/catalog/kinds.h"
#include "sql/query/prepare/columns.h"
#include "sql/query/remote/remote.h"
#include "cluster/state/state.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

struct request {
    const struct ei_prepare_input *in;
    struct ei_binder *b;
    const struct ei_statement *s;
    struct ei_prepared *out;
    struct ei_error *e;
    struct ei_table_catalog *catalog;
    struct ei_table_name name;
    const struct ei_table_definition *there; /* what has that name, or NULL */
};

static int drop(const struct request *r, enum ei_catalog_space space,
                const struct ei_table_definition *d) {
    if (ei_may_use(r->in, d, EI_MAY_CHANGE, r->e) != 0)
        return -1;
    return space == EI_CATALOG_TABLES
               ? ei_change_replace(r->in, d->key, d, NULL, r->out, r->e)
               : ei_change_plan(r->in, space, d->name, d, NULL, r->out, r->e);
}

/* ---- databases ---- */

static bool is_default(const struct request *r) {
    return r->name.catalog == NULL && ei_database_is_default(r->name.database);
}

/* What the statement does not set stays as it is. */
static int put_database(struct request *r) {
    const struct ei_table_definition *there =
        r->there != NULL && r->there->revision != 0 ? r->there : NULL;
    const struct ei_table_definition *given = &r->s->definition;
    struct ei_table_definition d = there != NULL && !given->spark.declared ? *there : *given;
    d.kind = EI_DEFINITION_DATABASE;
    d.source = r->name.database;
    d.comment = given->comment != NULL || there == NULL ? given->comment : there->comment;
    d.statistics = there != NULL ? there->statistics : NULL;
    r->out->change.alters = there != NULL;
    r->out->change.keeps_columns = !given->spark.declared && given->location == NULL;
    if (d.location != NULL && strstr(d.location, ":/") == NULL)
        d.location = ei_arena_adopt(r->in->arena, ei_path_absolute(d.location, r->in->directory));
    if (ei_may_use(r->in, there, EI_MAY_CHANGE, r->e) != 0 ||
        (given->spark.declared && ei_definition_check(r->b, d.source, &d, r->e) != 0))
        return -1;
    return ei_change_plan(r->in, EI_CATALOG_DATABASES, there != NULL ? there->name : r->name, there,
                          &d, r->out, r->e);
}

static int create_database(struct request *r) {
    const char *name = r->name.database;
    if (strpbrk(name, r->name.catalog == NULL ? "./*:" : "/*:") != NULL)
        return ei_fail(r->e, EI_INVALID, "the name of a database cannot contain . / * or :");
    if (r->name.catalog == NULL && ei_connection_find(r->in, name) != NULL)
        return ei_fail(r->e, EI_EXISTS, "\"%s\" is the name of a connection", name);
    r->out->change.if_not_exists = r->s->if_not_exists;
    if (r->there == NULL)
        return put_database(r);
    r->out->has_rows = true;
    return r->s->if_not_exists ? 0
                               : ei_fail(r->e, EI_EXISTS, "database \"%s\" exists already", name);
}

static int alter_database(struct request *r) {
    if (is_default(r))
        return ei_fail(r->e, EI_INVALID, "the default database cannot be changed");
    return r->there != NULL ? put_database(r) : ei_database_missing(r->name.database, r->e);
}

/* With CASCADE it drops one member and then begins again, once it knows that it may drop all. */
static int drop_members(struct request *r) {
    static const enum ei_catalog_space SPACES[] = {EI_CATALOG_TABLES, EI_CATALOG_FUNCTIONS};
    const struct ei_table_definition *member = NULL;
    enum ei_catalog_space space = EI_CATALOG_DATABASES;
    size_t count = r->there->revision != 0; /* an implicit database goes with its last table */
    for (size_t k = 0; k < EI_ARRAY_LEN(SPACES); k++) {
        struct ei_catalog_page all;
        if (ei_table_catalog_list(r->catalog,
                                  (struct ei_catalog_listing){SPACES[k], r->name.database}, &all,
                                  r->e) != 0)
            return -1;
        for (size_t i = 0; i < all.count; i++, count++) {
            space = SPACES[k];
            if (ei_may_use(r->in, member = all.items[i], EI_MAY_CHANGE, r->e) != 0)
                return -1;
        }
    }
    if (member == NULL)
        return drop(r, EI_CATALOG_DATABASES, r->there);
    if (!r->s->cascade)
        return ei_fail(r->e, EI_INVALID,
                       "database %s is not empty: drop its tables first, or add CASCADE",
                       r->name.database);
    if (ei_catalog_get(r->in, space, member->name, &member, r->e) != 0)
        return -1;
    r->out->repeats = count > 1;
    return member != NULL ? drop(r, space, member)
                          : ei_fail(r->e, EI_STALE,
                                    "database %s was changed meanwhile: run the statement again",
                                    r->name.database);
}

static int drop_database(struct request *r) {
    if (is_default(r))
        return ei_fail(r->e, EI_INVALID, "the default database cannot be dropped");
    r->out->has_rows = r->there == NULL;
    if (r->there == NULL)
        return r->s->if_exists ? 0 : ei_database_missing(r->name.database, r->e);
    return ei_may_use(r->in, r->there, EI_MAY_CHANGE, r->e) == 0 ? drop_members(r) : -1;
}

static int use(struct request *r) {
    const char *database = r->name.database != NULL ? r->name.database : "";
    if (r->there == NULL && r->name.database != NULL)
        return ei_database_missing(database, r->e);
    r->out->has_rows = true;
    r->out->setting = (struct ei_setting){ei_strdup(EI_SETTING_DATABASE),
                                          r->name.catalog != NULL
                                              ? ei_asprintf("%s:%s", r->name.catalog, database)
                                          : is_default(r) ? NULL
                                                          : ei_strdup(database)};
    return 0;
}

static int show_names(struct request *r, enum ei_catalog_space space) {
    struct ei_local_rows *rows = &r->out->rows;
    struct ei_catalog_page all;
    if (ei_table_catalog_list(r->catalog, (struct ei_catalog_listing){space, r->name.database},
                              &all, r->e) != 0)
        return -1;
    r->out->has_rows = true;
    ei_plan_schema_add(&rows->schema, "name", "VARCHAR");
    if (r->name.catalog == NULL)
        ei_plan_schema_add(&rows->schema, "comment", "VARCHAR");
    for (size_t i = 0; i < all.count; i++) {
        ei_local_cell(rows, all.items[i]->name.name);
        if (r->name.catalog == NULL)
            ei_local_cell(rows, all.items[i]->comment != NULL ? all.items[i]->comment : "");
    }
    return 0;
}

static int show_databases(struct request *r) {
    return show_names(r, EI_CATALOG_DATABASES);
}

/* A failure to reach the masters is reported at the end of planning. */
void ei_catalog_rows(const struct ei_prepare_input *in, const char *database,
                     struct ei_local_rows *out) {
    const struct ei_catalog_listing listing = {
        .database = database != NULL && !ei_database_is_default(database) ? database : NULL,
        .everywhere = database == NULL,
        .sources = true};
    struct ei_catalog_page all;
    ei_plan_schema_add(&out->schema, "name", "VARCHAR");
    ei_plan_schema_add(&out->schema, "from", "VARCHAR");
    ei_plan_schema_add(&out->schema, "kind", "VARCHAR");
    ei_plan_schema_add(&out->schema, "cached", "BOOLEAN");
    (void)ei_table_catalog_list(ei_masters_catalog(in), listing, &all, &(struct ei_error){0});
    for (size_t i = 0; i < all.count; i++) {
        ei_local_cell(out, all.items[i]->key);
        ei_local_cell(out, all.items[i]->source);
        ei_local_cell(out, ei_table_kind_name((enum ei_table_kind)all.items[i]->kind));
        ei_local_cell(out, all.items[i]->cached ? "true" : "false");
    }
}

static int show_tables(struct request *r) {
    if (r->name.database != NULL && r->there == NULL && r->catalog->ops->source == NULL)
        return ei_database_missing(r->name.database, r->e);
    if (r->name.catalog != NULL)
        return show_names(r, EI_CATALOG_TABLES);
    r->out->has_rows = true;
    ei_catalog_rows(r->in, r->name.database, &r->out->rows);
    return 0;
}

/* ---- for Spark ---- */

static int put_function(struct request *r) {
    const struct ei_table_definition d = {.kind = EI_DEFINITION_FUNCTION, .source = r->s->value};
    r->out->change.alters = r->there != NULL;
    r->out->change.keeps_columns = true;
    return ei_change_plan(r->in, EI_CATALOG_FUNCTIONS, r->there != NULL ? r->there->name : r->name,
                          r->there, &d, r->out, r->e);
}

static int drop_function(struct request *r) {
    if (r->there == NULL)
        return ei_fail(r->e, EI_NOT_FOUND, "there is no function \"%s\"", r->name.name);
    return drop(r, EI_CATALOG_FUNCTIONS, r->there);
}

/* ---- what the statement is about ---- */

/* USE and SHOW also take a catalog alone. The database main is always that of the masters. */
static int find_database(struct request *r) {
    const struct ei_table_name used = ei_database_in_use(r->in);
    const enum ei_statement_kind kind = r->s->kind;
    bool shows = kind == EI_STATEMENT_SHOW_TABLES || kind == EI_STATEMENT_SHOW_DATABASES;
    struct ei_table_name *name = &r->name;
    struct ei_table_catalog *named = NULL;
    *name = (struct ei_table_name){r->s->table.catalog, shows ? r->s->table.database : r->s->name};
    if (name->catalog == NULL && name->database != NULL && (shows || kind == EI_STATEMENT_USE) &&
        r->catalog->ops->attached(r->catalog, name->database, &named, r->e) != 0)
        return -1;
    if (named != NULL)
        *name = (struct ei_table_name){name->database};
    else if (name->catalog == NULL && used.catalog != NULL &&
             (name->database == NULL || strcasecmp(name->database, "main") != 0))
        *name = (struct ei_table_name){used.catalog,
                                       name->database == NULL && kind == EI_STATEMENT_SHOW_TABLES
                                           ? used.database
                                           : name->database};
    if (name->catalog != NULL &&
        ei_table_catalog_of(r->catalog, &(struct ei_table_name){name->catalog}, &r->catalog,
                            r->e) != 0)
        return -1;
    if (r->catalog->ops->source != NULL && !shows)
        return ei_fail(r->e, EI_UNSUPPORTED,
                       "%s does not work on the connection %s: name its tables as %s.table",
                       ei_statement_words(kind), name->catalog, name->catalog);
    if (name->database == NULL || r->catalog->ops->source != NULL)
        return 0;
    return r->catalog->ops->get(r->catalog, EI_CATALOG_DATABASES, *name, &r->there, r->e);
}

static int find_function(struct request *r) {
    r->name.name = r->s->name;
    return ei_catalog_get(r->in, EI_CATALOG_FUNCTIONS, r->name, &r->there, r->e);
}

int ei_database_statement(const struct ei_prepare_input *in, struct ei_binder *b,
                          const struct ei_statement *s, struct ei_prepared *out,
                          struct ei_error *e) {
    static int (*const PREPARE[])(struct request *) = {
        [EI_STATEMENT_CREATE_DATABASE] = create_database,
        [EI_STATEMENT_ALTER_DATABASE] = alter_database,
        [EI_STATEMENT_DROP_DATABASE] = drop_database,
        [EI_STATEMENT_SHOW_DATABASES] = show_databases,
        [EI_STATEMENT_SHOW_TABLES] = show_tables,
        [EI_STATEMENT_USE] = use,
        [EI_STATEMENT_CREATE_FUNCTION] = put_function,
        [EI_STATEMENT_DROP_FUNCTION] = drop_function,
    };
    EI_ASSERT(s->kind < EI_ARRAY_LEN(PREPARE) && PREPARE[s->kind] != NULL);
    struct request r = {in, b, s, out, e, ei_masters_catalog(in)};
    bool of_function =
        s->kind == EI_STATEMENT_CREATE_FUNCTION || s->kind == EI_STATEMENT_DROP_FUNCTION;
    return (of_function ? find_function : find_database)(&r) == 0 ? PREPARE[s->kind](&r) : -1;
}
