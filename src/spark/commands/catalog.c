/* Finds tables, views, databases and functions, in the session and in the catalogs. */
#include "spark/commands/commands.h"
#include "spark/commands/remote.h"

#include "foundation/base/mem.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

const char *ei_lower(struct ei_compiler *c, const char *text) {
    return ei_arena_lower(c->arena, text);
}

/* ---- catalogs ---- */

static struct ei_table_catalog *root(struct ei_compiler *c) {
    return c->ask->catalog != NULL ? c->ask->catalog
                                   : ei_unsupported(c, "No catalog can be read here");
}

/* *out is NULL if there is none. */
static int find_attached(struct ei_compiler *c, const char *name, struct ei_table_catalog **out) {
    struct ei_table_catalog *own = c->ask->catalog;
    struct ei_error e;
    *out = NULL;
    if (own == NULL || own->ops->attached == NULL || own->ops->attached(own, name, out, &e) == 0)
        return 0;
    ei_spark_fail_from(c->fail, &e);
    return -1;
}

const char *ei_current_place(struct ei_compiler *c) {
    const char *catalog = ei_compiler_setting(c, "spark.sql.defaultCatalog");
    if (c->ask->database != NULL)
        return c->ask->database;
    return strcasecmp(catalog, EI_SPARK_CATALOG) == 0 ? "default" : ei_format(c, "%s:", catalog);
}

const char *ei_current_catalog(struct ei_compiler *c) {
    const char *place = ei_current_place(c), *colon = strchr(place, ':');
    return colon != NULL ? ei_arena_strndup(c->arena, place, (size_t)(colon - place))
                         : EI_SPARK_CATALOG;
}

const char *ei_current_database(struct ei_compiler *c) {
    const char *place = ei_current_place(c), *colon = strchr(place, ':');
    struct ei_table_catalog *catalog;
    if (colon == NULL || colon[1] != '\0')
        return colon != NULL ? colon + 1 : place;
    return find_attached(c, ei_current_catalog(c), &catalog) == 0 && catalog != NULL &&
                   catalog->default_database != NULL
               ? catalog->default_database
               : "";
}

const char *ei_object_catalog(const struct ei_object *o) {
    bool other = o->attached != NULL && o->attached->ops->list != NULL &&
                 strcmp(o->attached->name, EI_SESSION_ICEBERG) != 0;
    return other ? o->attached->name : EI_SPARK_CATALOG;
}

const char *ei_object_type(const struct ei_object *o) {
    bool managed = o->definition != NULL && o->definition->kind == EI_DEFINITION_MANAGED;
    return o->kind == EI_OBJECT_VIEW ? "VIEW" : managed ? "MANAGED" : "EXTERNAL";
}

struct ei_strings ei_namespace_levels(struct ei_compiler *c, const char *database) {
    struct ei_strings levels = {0};
    for (size_t n; *database != '\0'; database += n + (database[n] == '.'))
        EI_APPEND(c, &levels, ei_arena_strndup(c->arena, database, n = strcspn(database, ".")));
    return levels;
}

/* A new object in the catalog and database that these parts name. */
static struct ei_object *place(struct ei_compiler *c, struct ei_strings parts) {
    struct ei_object *o = ei_arena_calloc(c->arena, 1, sizeof *o);
    bool session = parts.count > 0 && strcasecmp(parts.items[0], EI_SPARK_CATALOG) == 0;
    const char *catalog = session ? EI_SPARK_CATALOG : ei_current_catalog(c);
    size_t first = session;
    o->comment = o->owner = "";
    if (root(c) == NULL ||
        (parts.count > first && find_attached(c, parts.items[first], &o->attached) != 0))
        return NULL;
    if (o->attached != NULL && (!session || o->attached->ops->source != NULL))
        first++;
    else if (find_attached(c, catalog, &o->attached) != 0)
        return NULL;
    if (o->attached == NULL && strcasecmp(catalog, EI_SPARK_CATALOG) != 0)
        return ei_analysis_error(c, "CATALOG_NOT_FOUND",
                                 "The catalog `%s` was not found. Consider to set the SQL config "
                                 "\"spark.sql.catalog.%s\".",
                                 catalog, catalog);
    o->database =
        parts.count == 0 ? ei_current_database(c)
        : parts.count == first
            ? ""
            : ei_join_parts(c, (struct ei_strings){parts.items + first, parts.count - first});
    if (strcmp(ei_object_catalog(o), EI_SPARK_CATALOG) == 0)
        o->database = ei_lower(c, o->database);
    return o;
}

/* ---- finding ---- */

static int load_from(struct ei_compiler *c, struct ei_table_catalog *catalog,
                     enum ei_catalog_space space, struct ei_table_name name, struct ei_object *o) {
    struct ei_table_catalog *own = c->ask->catalog;
    const struct ei_table_definition *d;
    if (ei_need_definition(c, catalog != NULL ? catalog : own, space, name, &d) != 0)
        return -1;
    if (d == NULL)
        return 0;
    ei_object_define(c, o, d);
    o->attached = catalog;
    o->key = catalog != NULL && d->key != NULL ? d->key : o->key;
    o->database_exists = true;
    return 0;
}

static struct ei_table_name name_in(const struct ei_table_catalog *catalog,
                                    const struct ei_object *o) {
    return (struct ei_table_name){catalog != NULL ? catalog->name : NULL,
                                  o->database[0] != '\0' ? o->database : NULL, o->name};
}

static int load(struct ei_compiler *c, enum ei_catalog_space space, struct ei_object *o) {
    struct ei_table_catalog *iceberg = NULL;
    if (space == EI_CATALOG_TABLES && strcmp(ei_object_catalog(o), EI_SPARK_CATALOG) == 0 &&
        (find_attached(c, EI_SESSION_ICEBERG, &iceberg) != 0 ||
         (iceberg != NULL && load_from(c, iceberg, space, name_in(iceberg, o), o) != 0)))
        return -1;
    return o->kind != EI_OBJECT_MISSING
               ? 0
               : load_from(c, o->attached, space, name_in(o->attached, o), o);
}

struct ei_object *ei_find_by_path(struct ei_compiler *c, const char *format, const char *path) {
    struct ei_object *o = ei_arena_calloc(c->arena, 1, sizeof *o);
    if (root(c) == NULL || root(c)->paths == NULL)
        return ei_unsupported(c, "No %s table can be read here", format);
    const char *key =
        ei_path_table_key(c->arena, format, ei_io_absolute_path(c, ei_io_given_path(c, path)));
    const struct ei_table_name name = ei_table_key_split(c->arena, key);
    *o = (struct ei_object){.database = name.catalog,
                            .name = name.name,
                            .key = key,
                            .database_exists = true,
                            .comment = "",
                            .owner = "",
                            .attached = root(c)->paths,
                            .format = name.catalog};
    return load_from(c, o->attached, EI_CATALOG_TABLES, name, o) == 0 ? o : NULL;
}

static struct ei_object *find_in_server(struct ei_compiler *c, const struct ei_object *o) {
    struct ei_strings name = ei_strings_of(c, o->attached->name);
    if (o->database[0] != '\0')
        EI_APPEND(c, &name, o->database);
    EI_APPEND(c, &name, o->name);
    return ei_find_remote(c, o->attached, name);
}

struct ei_object *ei_find_permanent(struct ei_compiler *c, struct ei_strings name,
                                    const char *ending) {
    bool table = ending[0] == '\0';
    const char *last = name.count > 0 ? name.items[name.count - 1] : "";
    if (table && name.count >= 2 && ei_format_is_open(name.items[name.count - 2]) &&
        strchr(last, '/') != NULL)
        return ei_find_by_path(c, name.items[name.count - 2], last);
    struct ei_object *o = place(c, (struct ei_strings){name.items, name.count - (name.count > 0)});
    if (o == NULL)
        return NULL;
    bool session = strcmp(ei_object_catalog(o), EI_SPARK_CATALOG) == 0,
         usual = strcmp(o->database, "default") == 0;
    o->name = session ? ei_lower(c, last) : last;
    if (table && o->attached != NULL && o->attached->ops->source != NULL)
        return find_in_server(c, o);
    if (name.count == 0 || (session && (o->database[0] == '\0' ||
                                        (name.count > 2 && strchr(o->database, '.') != NULL))))
        return ei_analysis_error(
            c, "REQUIRES_SINGLE_PART_NAMESPACE",
            EI_SPARK_CATALOG " requires a name of the form table or database.table, but got %s.",
            ei_quote_parts(c, name));
    if (table && o->attached == NULL && ei_check_access(c, EI_USE_CATALOG, NULL) != 0)
        return NULL;
    o->key = o->attached != NULL ? ei_table_name_key(c->arena, name_in(o->attached, o))
                                 : ei_format(c, "%s%s%s%s", usual ? "" : o->database,
                                             usual ? "" : ".", o->name, ending);
    if (o->name[0] == '\0' || strchr(o->name, '.') != NULL) { /* no table has such a name */
        o->database_exists = usual;
        return o;
    }
    struct ei_object base = *o;
    base.name = o->database;
    if (load(c, table ? EI_CATALOG_TABLES : EI_CATALOG_FUNCTIONS, o) != 0 ||
        (o->kind == EI_OBJECT_MISSING && session && load(c, EI_CATALOG_DATABASES, &base) != 0))
        return NULL;
    o->database_exists |= base.database_exists || !session; /* another catalog checks that itself */
    return o;
}

struct ei_object *ei_find_table(struct ei_compiler *c, struct ei_strings name) {
    struct ei_strings local = name;
    if (local.count == 3 && strcasecmp(local.items[0], "system") == 0)
        local = (struct ei_strings){local.items + 1, 2};
    if (local.count == 2 && strcasecmp(local.items[0], "session") == 0)
        local = (struct ei_strings){local.items + 1, 1};
    bool global = local.count == 2 && strcasecmp(local.items[0], EI_GLOBAL_TEMP) == 0;
    const struct ei_spark_view *view =
        local.count == 1 || global ? ei_find_view(c, ei_join_parts(c, local)) : NULL;
    if (view == NULL)
        return ei_find_permanent(c, name, "");
    struct ei_object *o = ei_arena_calloc(c->arena, 1, sizeof *o);
    *o = (struct ei_object){.kind = EI_OBJECT_TEMPORARY,
                            .database = global ? EI_GLOBAL_TEMP : "",
                            .name = local.items[local.count - 1],
                            .key = view->name,
                            .comment = "",
                            .view = view};
    return o;
}

struct ei_object *ei_find_database(struct ei_compiler *c, struct ei_strings name) {
    struct ei_object *o = place(c, name);
    if (o == NULL)
        return NULL;
    o->name = o->database[0] != '\0' ? o->database : ei_object_catalog(o);
    o->key = ei_format(c, "%s.", o->name);
    if (o->database[0] != '\0' && load(c, EI_CATALOG_DATABASES, o) != 0)
        return NULL;
    if (o->attached == NULL && strcmp(o->name, "default") == 0)
        o->comment = "default database";
    return o;
}

void *ei_no_table(struct ei_compiler *c, struct ei_strings name) {
    return ei_analysis_error(c, "TABLE_OR_VIEW_NOT_FOUND",
                             "The table or view %s cannot be found. Verify the spelling, and "
                             "qualify the name if it is not in the current database.",
                             ei_quote_parts(c, name));
}

static void *no_database(struct ei_compiler *c, const struct ei_object *o) {
    return ei_analysis_error(c, "SCHEMA_NOT_FOUND",
                             "The schema `%s`.`%s` cannot be found. Verify the "
                             "spelling, or create it with CREATE DATABASE.",
                             ei_object_catalog(o), o->database);
}

struct ei_object *ei_need_table(struct ei_compiler *c, struct ei_strings name) {
    struct ei_object *o = ei_find_table(c, name);
    return o != NULL && o->kind == EI_OBJECT_MISSING ? ei_no_table(c, name) : o;
}

struct ei_object *ei_need_database(struct ei_compiler *c, struct ei_strings name) {
    struct ei_object *o = ei_find_database(c, name);
    return o != NULL && o->kind == EI_OBJECT_MISSING ? no_database(c, o) : o;
}

struct ei_object *ei_need_stored_table(struct ei_compiler *c, struct ei_strings name,
                                       const char *statement) {
    struct ei_object *o = ei_need_table(c, name);
    bool inserts = strcmp(statement, "INSERT") == 0 || strcmp(statement, "write") == 0;
    if (o != NULL && o->kind > EI_OBJECT_EXTERNAL &&
        !(inserts && o->view != NULL && ei_view_as_remote(c, o)))
        return ei_analysis_error(c, "EXPECT_TABLE_NOT_VIEW.NO_ALTERNATIVE",
                                 "'%s' expects a table but %s is a view.", statement,
                                 ei_object_title(c, o));
    return o != NULL && ei_read_object(c, o) != NULL ? o : NULL;
}

int ei_check_new(struct ei_compiler *c, const struct ei_object *o) {
    bool valid = o->name[0] != '\0';
    for (const char *p = o->name; *p != '\0'; p++)
        valid = valid && (isalnum((unsigned char)*p) || *p == '_' || (unsigned char)*p >= 0x80);
    if (!valid && o->attached == NULL)
        return EI_REJECT(c, "INVALID_SCHEMA_OR_RELATION_NAME",
                         "`%s` is not a valid name for tables or schemas. Valid names only contain "
                         "letters, numbers and _.",
                         o->name);
    if (!o->database_exists && o->kind != EI_OBJECT_DATABASE) {
        no_database(c, o);
        return -1;
    }
    return 0;
}

const char *ei_object_title(struct ei_compiler *c, const struct ei_object *o) {
    if (o->view == NULL && o->remote.count > 0)
        return ei_format(c, "`%s`.`%s`", o->database, o->name);
    return o->kind == EI_OBJECT_TEMPORARY
               ? ei_format(c, "`%s`", o->name)
               : ei_format(c, "`%s`.`%s`.`%s`", ei_object_catalog(o), o->database, o->name);
}

static int list_in(struct ei_compiler *c, struct ei_table_catalog *attached,
                   enum ei_catalog_space space, const struct ei_object *database,
                   struct ei_objects *out) {
    const struct ei_catalog_listing listing = {
        space, database->database[0] != '\0' ? database->database : NULL};
    struct ei_catalog_page all;
    struct ei_error e;
    if (ei_table_catalog_list(attached != NULL ? attached : c->ask->catalog, listing, &all, &e) !=
            0 &&
        (attached == database->attached || e.code != EI_NOT_FOUND)) {
        ei_spark_fail_from(c->fail, &e);
        return -1;
    }
    for (size_t i = 0; i < all.count; i++) {
        const char *name = all.items[i]->name.name;
        struct ei_object o = {.database = space == EI_CATALOG_DATABASES ? "" : database->name,
                              .name = attached == NULL ? ei_lower(c, name) : name,
                              .attached = attached};
        ei_object_define(c, &o, all.items[i]);
        EI_APPEND(c, out, o);
    }
    return 0;
}

int ei_list_objects(struct ei_compiler *c, enum ei_catalog_space space,
                    const struct ei_object *database, struct ei_objects *out) {
    struct ei_table_catalog *iceberg = NULL;
    bool overlaid =
        space == EI_CATALOG_TABLES && strcmp(ei_object_catalog(database), EI_SPARK_CATALOG) == 0;
    if (root(c) == NULL ||
        (database->attached == NULL && space != EI_CATALOG_CONNECTIONS &&
         ei_check_access(c, EI_USE_CATALOG, NULL) != 0) ||
        (overlaid && find_attached(c, EI_SESSION_ICEBERG, &iceberg) != 0) ||
        (iceberg != NULL && list_in(c, iceberg, space, database, out) != 0))
        return -1;
    return list_in(c, database->attached, space, database, out);
}
