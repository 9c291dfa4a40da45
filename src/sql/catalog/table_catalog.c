/* What is the same for all catalogs. */
#include "sql/catalog/table_catalog.h"

#include <string.h>

#define PAGES_MAX 100000

int ei_table_catalog_of(struct ei_table_catalog *root, struct ei_table_name *name,
                        struct ei_table_catalog **out, struct ei_error *e) {
    const char *first = name->catalog != NULL ? name->catalog : name->database;
    struct ei_table_catalog *other = NULL;
    if (ei_table_name_is_path((struct ei_table_name){
            first, name->catalog != NULL ? name->database : NULL, name->name}))
        other = root->paths;
    else if (first != NULL && root->ops->attached != NULL &&
             root->ops->attached(root, first, &other, e) != 0)
        return -1;
    if (other == NULL && name->catalog != NULL)
        return ei_fail(e, EI_NOT_FOUND,
                       "there is no catalog \"%.200s\" (SHOW CONNECTIONS lists them)", first);
    if (other != NULL && name->catalog == NULL)
        *name = (struct ei_table_name){first, NULL, name->name};
    if (other != NULL && name->database == NULL)
        name->database = other->default_database;
    *out = other != NULL ? other : root;
    return 0;
}

struct ei_table_name ei_table_key_split(struct ei_arena *a, const char *key) {
    char *rest = ei_arena_strdup(a, key), *colon = strchr(rest, ':');
    if (colon == NULL)
        return (struct ei_table_name){.name = rest};
    *colon = '\0';
    const struct ei_table_name whole = {rest, NULL, colon + 1};
    char *dot = strrchr(colon + 1, '.');
    if (dot == NULL || ei_table_name_is_path(whole))
        return whole;
    *dot = '\0';
    return (struct ei_table_name){rest, colon + 1, dot + 1};
}

/* A URI, or a table of the root, may have a colon too. */
int ei_table_catalog_route(struct ei_table_catalog *root, const char *key,
                           struct ei_table_name *name, struct ei_table_catalog **out,
                           struct ei_error *e) {
    struct ei_table_catalog *other = NULL;
    *name = ei_table_key_split(root->arena, key);
    if (ei_table_name_is_path(*name))
        other = root->paths;
    else if (name->catalog != NULL && strchr(key, '/') == NULL && root->ops->attached != NULL &&
             root->ops->attached(root, name->catalog, &other, e) != 0)
        return -1;
    *out = other != NULL && other->ops->source == NULL ? other : root;
    if (*out == root)
        *name = (struct ei_table_name){.name = key};
    return 0;
}

int ei_table_catalog_find(struct ei_table_catalog *c, const char *key,
                          const struct ei_table_definition **out, struct ei_error *e) {
    struct ei_table_name name;
    *out = NULL;
    if (ei_table_catalog_route(c, key, &name, &c, e) != 0)
        return -1;
    return c->ops->get(c, EI_CATALOG_TABLES, name, out, e);
}

int ei_table_catalog_list(struct ei_table_catalog *c, struct ei_catalog_listing listing,
                          struct ei_catalog_page *out, struct ei_error *e) {
    *out = (struct ei_catalog_page){0};
    int pages = 0;
    do {
        out->next = NULL;
        if (c->ops->list(c, &listing, out, e) != 0)
            return -1;
        if (++pages > PAGES_MAX)
            return ei_fail(e, EI_LIMIT, "the catalog's listing has not ended after %d pages",
                           PAGES_MAX);
    } while ((listing.token = out->next) != NULL);
    return 0;
}

int ei_table_catalog_change(struct ei_table_catalog *c, const struct ei_catalog_change *change,
                            struct ei_error *e) {
    bool drops = change->definition == NULL, commits = change->revision != 0;
    ei_catalog_write *write = drops ? c->ops->drop : commits ? c->ops->commit : c->ops->create;
    if (write != NULL)
        return write(c, change, e);
    return ei_fail(e, EI_UNSUPPORTED, "%s cannot be %s through Eider: do that in its own system",
                   ei_table_name_sql(c->arena, change->name),
                   drops     ? "dropped"
                   : commits ? "changed"
                             : "created");
}
