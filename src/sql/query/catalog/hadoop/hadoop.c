/* Iceberg's catalog of the type hadoop: the directories below a warehouse are its namespaces and
 * tables. */
#include "sql/query/catalog/external/external.h"

#include <string.h>

struct place {
    const char *path;
    struct ei_storage storage;
};

/* Both names may be NULL. */
static int find_place(struct ei_external *x, const char *database, const char *table,
                      enum ei_action action, struct place *out, struct ei_error *e) {
    const char *warehouse = ei_external_setting(x, "warehouse", "");
    char *levels = ei_arena_printf(x->arena, "%s%s", database != NULL ? "/" : "",
                                   database != NULL ? database : "");
    for (char *dot = levels; (dot = strchr(dot, '.')) != NULL;)
        *dot = '/';
    out->path = ei_arena_printf(x->arena, "%s%s%s%s", warehouse, levels, table != NULL ? "/" : "",
                                table != NULL ? table : "");
    return ei_external_grant(x, warehouse, (struct ei_options){0}, e) == 0
               ? ei_user_storage(&x->in, out->path, action, &out->storage, e)
               : -1;
}

/* 1, 0 or -1. */
static int is_table(const struct ei_external *x, const struct place *at, struct ei_error *e) {
    struct ei_storage_list files = {0};
    int found = ei_storage_exists(
        &at->storage, ei_arena_printf(x->arena, "%s/metadata/version-hint.text", at->path), e);
    if (found == 0)
        found = ei_storage_list(&at->storage, ei_arena_printf(x->arena, "%s/metadata", at->path),
                                &files, e);
    for (size_t i = 0; found == 0 && i < files.count; i++)
        found = strstr(files.items[i].name, ".metadata.json") != NULL;
    ei_storage_list_release(&files);
    return found;
}

static int get_table(struct ei_external *x, struct ei_table_name name,
                     struct ei_table_definition **out, struct ei_error *e) {
    struct place at;
    int found = find_place(x, name.database, name.name, EI_MAY_READ, &at, e) == 0
                    ? is_table(x, &at, e)
                    : -1;
    if (found <= 0)
        return found;
    *out = ei_external_define(x, name.database, name.name);
    (*out)->format = "iceberg";
    (*out)->source = (*out)->location = at.path;
    return 0;
}

static int get_database(struct ei_external *x, const char *name, struct ei_table_definition **out,
                        struct ei_error *e) {
    struct place at;
    int found = find_place(x, name, NULL, EI_MAY_READ, &at, e) == 0
                    ? ei_storage_exists(&at.storage, at.path, e)
                    : -1;
    if (found <= 0 || (found = is_table(x, &at, e)) != 0)
        return found < 0 ? -1 : 0;
    *out = ei_external_define(x, name, NULL);
    (*out)->location = at.path;
    return 0;
}

static int list(struct ei_external *x, const struct ei_catalog_listing *l,
                struct ei_catalog_page *out, struct ei_error *e) {
    struct ei_storage_list all = {0};
    struct place at;
    int rc = find_place(x, l->database, NULL, EI_MAY_READ, &at, e) == 0
                 ? ei_storage_list(&at.storage, at.path, &all, e)
                 : -1;
    for (size_t i = 0; rc >= 0 && i < all.count; i++) {
        const char *name = all.items[i].name;
        const struct place below = {ei_arena_printf(x->arena, "%s/%s", at.path, name), at.storage};
        if (!all.items[i].directory || name[0] == '.' ||
            (rc = is_table(x, &below, e)) != (l->space == EI_CATALOG_TABLES))
            continue;
        const char *nested =
            l->database != NULL ? ei_arena_printf(x->arena, "%s.%s", l->database, name) : name;
        EI_LIST_ADD(x->arena, out,
                    rc > 0 ? ei_external_define(x, l->database, name)
                           : ei_external_define(x, nested, NULL));
    }
    ei_storage_list_release(&all);
    return rc < 0 ? -1 : 0;
}

static int stage(struct ei_external *x, struct ei_table_definition *d, struct ei_error *e) {
    struct place at;
    if (find_place(x, d->name.database, d->name.name, EI_MAY_WRITE, &at, e) != 0)
        return -1;
    if (d->location != NULL && strcmp(d->location, at.path) != 0)
        return ei_external_unsupported(x, "a table with a LOCATION of its own", e);
    d->kind = EI_DEFINITION_MANAGED;
    d->source = d->location = at.path;
    return 0;
}

static int change_table(struct ei_external *x, const struct ei_catalog_change *change,
                        struct ei_error *e) {
    const struct ei_table_definition *d = change->definition;
    struct place at;
    if (find_place(x, change->name.database, change->name.name, EI_MAY_WRITE, &at, e) != 0)
        return -1;
    if (d != NULL && change->revision == 0 && ei_definition_has_snapshots(d) &&
        strcmp(d->source, at.path) == 0)
        return 0; /* its first commit has made it */
    if (d != NULL)
        return ei_external_unsupported(x,
                                       change->old_name.name != NULL
                                           ? "renaming a table"
                                           : "anything but an Iceberg table in the warehouse",
                                       e);
    ei_storage_remove(&at.storage, at.path);
    int left = is_table(x, &at, e);
    return left > 0 ? ei_fail(e, EI_IO, "%s cannot be removed: check its permissions", at.path)
                    : left;
}

static int change_database(struct ei_external *x, const struct ei_catalog_change *change,
                           struct ei_error *e) {
    const struct ei_table_definition *d = change->definition;
    struct ei_storage_list all = {0};
    struct place at;
    if (find_place(x, change->name.database, NULL, EI_MAY_WRITE, &at, e) != 0)
        return -1;
    if (d != NULL && (d->location != NULL || d->properties.count > 0 ||
                      (d->comment != NULL && d->comment[0] != '\0')))
        return ei_external_unsupported(x, "a namespace with a comment, a location or properties",
                                       e);
    if (d != NULL)
        return ei_make_directory(&at.storage, at.path, e);
    int rc = ei_storage_list(&at.storage, at.path, &all, e);
    if (rc == 0 && all.count > 0)
        rc = ei_fail(e, EI_INVALID, "the namespace %s is not empty: it contains %s",
                     change->name.database, all.items[0].name);
    if (rc == 0)
        ei_storage_remove(&at.storage, at.path);
    ei_storage_list_release(&all);
    return rc;
}

const struct ei_external_kind ei_catalog_hadoop = {.type = "hadoop",
                                                   .default_format = "iceberg",
                                                   .nests = true,
                                                   .get_table = get_table,
                                                   .get_database = get_database,
                                                   .list = list,
                                                   .stage = stage,
                                                   .change_table = change_table,
                                                   .change_database = change_database};
