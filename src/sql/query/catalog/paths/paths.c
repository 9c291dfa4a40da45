/* Delta and Iceberg tables that are named by their paths. Their files are all that is stored. */
#include "sql/query/catalog/kinds.h"

#include <string.h>
#include <strings.h>

struct paths {
    struct ei_table_catalog base;
    const struct ei_prepare_input *in;
    struct ei_catalog_page found;
};

int ei_table_at(const struct ei_prepare_input *in, struct ei_table_name name, const char *format,
                const char *path, struct ei_table_definition **out, struct ei_error *e) {
    const struct ei_table_definition d = {.kind = EI_DEFINITION_EXTERNAL,
                                          .name = name,
                                          .key = ei_table_name_key(in->arena, name),
                                          .source = path,
                                          .revision = 1,
                                          .format = ei_arena_lower(in->arena, format),
                                          .location = path};
    struct ei_error why = {0};
    *out = ei_definition_load(in, &d, &why);
    if (*out != NULL || why.code == EI_NOT_FOUND)
        return 0;
    *e = why;
    return -1;
}

static int check_path(struct ei_table_name name, struct ei_error *e) {
    return name.name[0] == '/' || ei_is_far(name.name)
               ? 0
               : ei_fail(e, EI_INVALID,
                         "%s is neither an absolute path nor a URI that Eider can read", name.name);
}

static int get(struct ei_table_catalog *c, enum ei_catalog_space space, struct ei_table_name name,
               const struct ei_table_definition **out, struct ei_error *e) {
    struct paths *p = (struct paths *)(void *)c;
    const char *key = ei_table_name_key(c->arena, name);
    struct ei_table_definition *d;
    for (size_t i = 0; i < p->found.count; i++)
        if (strcmp(p->found.items[i]->key, key) == 0) {
            *out = p->found.items[i];
            return 0;
        }
    if (check_path(name, e) != 0 || ei_table_at(p->in, name, name.catalog, name.name, &d, e) != 0)
        return -1;
    if (d != NULL)
        EI_LIST_ADD(c->arena, &p->found, *out = d);
    return 0;
}

static const char *stage(struct ei_table_catalog *c, struct ei_table_definition *d,
                         struct ei_error *e) {
    if ((d->format != NULL && strcasecmp(d->format, d->name.catalog) != 0) ||
        (d->location != NULL && strcmp(d->location, d->name.name) != 0)) {
        (void)ei_fail(e, EI_INVALID, "the %s table at %s cannot have another format or location",
                      d->name.catalog, d->name.name);
        return NULL;
    }
    d->kind = EI_DEFINITION_EXTERNAL;
    d->format = ei_arena_lower(c->arena, d->name.catalog);
    d->source = d->location = d->name.name;
    return check_path(d->name, e) == 0 ? d->location : NULL;
}

static int refuse(struct ei_table_catalog *c, const struct ei_catalog_change *change,
                  struct ei_error *e) {
    return ei_fail(e, EI_UNSUPPORTED,
                   "this statement needs a table in a catalog, but %s is a path: give it a name "
                   "with CREATE TABLE ... LOCATION",
                   change->name.name);
}

static int create(struct ei_table_catalog *c, const struct ei_catalog_change *change,
                  struct ei_error *e) {
    return ei_definition_has_snapshots(change->definition) ? 0 : refuse(c, change, e);
}

struct ei_table_catalog *ei_paths_catalog(const struct ei_prepare_input *in) {
    static const struct ei_table_catalog_ops OPS = {.get = get,
                                                    .create = create,
                                                    .commit = refuse,
                                                    .drop = refuse,
                                                    .stage = stage,
                                                    .stores = ei_format_is_open};
    struct paths *p = ei_arena_alloc(in->arena, sizeof *p);
    *p = (struct paths){.base = {&OPS, in->arena, "paths"}, .in = in};
    return &p->base;
}
