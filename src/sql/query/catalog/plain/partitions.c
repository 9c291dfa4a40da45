/* The partitions and files of a table of plain files. A table without partition columns has one
 * partition. */
#include "sql/query/catalog/plain/plain.h"

#include "foundation/base/mem.h"
#include "sql/catalog/documents.h"
#include "sql/catalog/settings.h"
#include "sql/runtime/files/layout.h"
#include "sql/statement/partitions.h"

/* ---- files ---- */

static int list(const struct ei_plain_table *t, const char *directory, struct ei_storage_list *out,
                struct ei_error *e) {
    struct ei_storage storage;
    return ei_user_storage(t->in, directory, EI_MAY_READ, &storage, e) == 0
               ? ei_storage_list(&storage, directory, out, e)
               : -1;
}

int ei_plain_files(const struct ei_plain_table *t, const char *directory, struct ei_strings *out,
                   struct ei_error *e) {
    struct ei_storage_list all = {0};
    int rc = list(t, directory, &all, e);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        const char *name = all.items[i].name,
                   *path = ei_arena_printf(t->in->arena, "%s/%s", directory, name);
        if (ei_layout_is_hidden(ei_chars_of(name)))
            continue;
        if (!all.items[i].directory)
            EI_LIST_ADD(t->in->arena, out, path);
        else if (strchr(name, '=') != NULL)
            rc = ei_plain_files(t, path, out, e);
    }
    ei_storage_list_release(&all);
    return rc;
}

static int remove_all(const struct ei_plain_table *t, struct ei_strings paths, struct ei_error *e) {
    struct ei_storage storage;
    for (size_t i = 0; i < paths.count; i++) {
        if (ei_user_storage(t->in, paths.items[i], EI_MAY_WRITE, &storage, e) != 0)
            return -1;
        ei_storage_remove(&storage, paths.items[i]);
        if (ei_storage_exists(&storage, paths.items[i], e) != 0)
            return ei_fail(
                e, EI_IO,
                "%s cannot be removed, so %s still has its old rows: check the permissions",
                paths.items[i], t->d->key);
    }
    return 0;
}

/* ---- partitions ---- */

static const char *name_of(const struct ei_plain_table *t, const struct ei_partition *p) {
    return ei_partition_name(t->in->arena, t->d, p->values);
}

static struct ei_partition usual_partition(const struct ei_plain_table *t,
                                           struct ei_strings values) {
    const char *name = ei_partition_name(t->in->arena, t->d, values);
    return (struct ei_partition){values, ei_arena_printf(t->in->arena, "%s%s%s", t->d->location,
                                                         values.count > 0 ? "/" : "", name)};
}

/* Appends those that the directories have at `relative`, which is "" or begins with a slash. */
static int discover(const struct ei_plain_table *t, const char *relative, struct ei_partitions *out,
                    struct ei_error *e) {
    struct ei_arena *a = t->in->arena;
    struct ei_partition p = {.location = ei_arena_printf(a, "%s%s", t->d->location, relative)};
    struct ei_storage_list all = {0};
    if (!ei_partition_parse(a, t->d, relative + (relative[0] == '/'), &p.values))
        return 0;
    if (p.values.count == t->d->partition_by.count) {
        EI_LIST_ADD(a, out, p);
        return 0;
    }
    int rc = list(t, p.location, &all, e);
    for (size_t i = 0; rc == 0 && i < all.count; i++)
        if (all.items[i].directory)
            rc = discover(t, ei_arena_printf(a, "%s/%s", relative, all.items[i].name), out, e);
    ei_storage_list_release(&all);
    return rc;
}

/* What a statement does to the partitions that exist. */
struct plan {
    const struct ei_plain_table *t;
    struct ei_partitions all, added, dropped;
    struct ei_map known;       /* `all`, by their names */
    struct ei_strings removed; /* files and directories */
};

static int load(struct plan *p, struct ei_error *e) {
    const struct ei_plain_table *t = p->t;
    int rc = t->d->metastore.partitions ? t->catalog->ops->partitions(t->catalog, t->d, &p->all, e)
                                        : discover(t, "", &p->all, e);
    for (size_t i = 0; rc == 0 && i < p->all.count; i++)
        (void)ei_map_put(&p->known, name_of(t, &p->all.items[i]), &p->all.items[i]);
    return rc;
}

static int apply(const struct plan *p, struct ei_error *e) {
    const struct ei_plain_table *t = p->t;
    if (t->d->metastore.partitions &&
        t->catalog->ops->change_partitions(t->catalog, t->d, p->added, p->dropped, e) != 0)
        return -1;
    return remove_all(t, p->removed, e);
}

/* False unless the specification has a value for each partition column. */
static bool values_of(const struct ei_plain_table *t, struct ei_options spec,
                      struct ei_strings *out) {
    *out = (struct ei_strings){0};
    for (size_t i = 0; i < t->d->partition_by.count; i++)
        if (ei_property(spec, t->d->partition_by.items[i]) != NULL)
            EI_LIST_ADD(t->in->arena, out, ei_property(spec, t->d->partition_by.items[i]));
    return out->count == t->d->partition_by.count;
}

/* ---- statements ---- */

static int add_partition(struct plan *p, const struct ei_statement *s, bool exists,
                         struct ei_error *e) {
    const struct ei_plain_table *t = p->t;
    const char *location = ei_catalog_path(t->in->arena, s->definition.location);
    struct ei_strings values;
    if (!values_of(t, s->commit.options, &values))
        return ei_fail(e, EI_INVALID, "ADD PARTITION needs a value for each partition column of %s",
                       t->d->key);
    struct ei_partition added = usual_partition(t, values);
    if (exists)
        return s->if_not_exists ? 0
                                : ei_fail(e, EI_EXISTS, "the partition %s of %s exists already",
                                          name_of(t, &added), t->d->key);
    if (location != NULL) /* a relative one is below the table, as in Spark */
        added.location = location[0] == '/' || strstr(location, "://") != NULL
                             ? location
                             : ei_arena_printf(t->in->arena, "%s/%s", t->d->location, location);
    EI_LIST_ADD(t->in->arena, &p->added, added);
    return ei_user_storage(t->in, added.location, EI_MAY_READ, &(struct ei_storage){0}, e);
}

static int repair(struct plan *p, const char *mode, struct ei_error *e) {
    const struct ei_plain_table *t = p->t;
    struct ei_partitions found = {0};
    struct ei_storage storage;
    if (strcmp(mode, "DROP") != 0 && discover(t, "", &found, e) != 0)
        return -1;
    for (size_t i = 0; i < found.count; i++)
        if (ei_map_get(&p->known, name_of(t, &found.items[i])) == NULL)
            EI_LIST_ADD(t->in->arena, &p->added, found.items[i]);
    for (size_t i = 0; strcmp(mode, "ADD") != 0 && i < p->all.count; i++) {
        const char *location = p->all.items[i].location;
        int exists = ei_user_storage(t->in, location, EI_MAY_READ, &storage, e) == 0
                         ? ei_storage_exists(&storage, location, e)
                         : -1;
        if (exists < 0)
            return -1;
        if (exists == 0)
            EI_LIST_ADD(t->in->arena, &p->dropped, p->all.items[i]);
    }
    return 0;
}

static int check_change(const struct ei_table_definition *d, const struct ei_statement *s,
                        const char *what, struct ei_error *e) {
    for (size_t i = 0; i < s->commit.options.count; i++) {
        const struct ei_option *pair = &s->commit.options.items[i];
        if (ei_catalog_key_index(d, &(struct ei_table_column){.name = pair->key}) < 0 ||
            pair->value[0] == '\0')
            return ei_fail(e, EI_INVALID, "%s is no partition column of %s, or has an empty value",
                           pair->key, d->key);
    }
    if (s->kind == EI_STATEMENT_TRUNCATE && d->kind != EI_DEFINITION_MANAGED)
        return ei_fail(e, EI_UNSUPPORTED, "TRUNCATE is not allowed on the external table %s",
                       d->key);
    if (!d->metastore.partitions &&
        (strcmp(what, EI_ADD_PARTITION) == 0 || strcmp(what, EI_DROP_PARTITION) == 0))
        return ei_fail(e, EI_UNSUPPORTED,
                       "%s does not work on %s, whose partitions are its directories", what,
                       d->key);
    return 0;
}

int ei_plain_change(const struct ei_plain_table *t, const struct ei_statement *s,
                    struct ei_local_rows *out, struct ei_error *e) {
    const char *what = s->kind == EI_STATEMENT_CALL ? s->call.procedure : "TRUNCATE";
    bool shows = strcmp(what, EI_SHOW_PARTITIONS) == 0,
         drops = strcmp(what, EI_DROP_PARTITION) == 0, any = false;
    struct plan p = {t};
    int rc = check_change(t->d, s, what, e) == 0 ? load(&p, e) : -1;
    if (shows)
        ei_plan_schema_add(&out->schema, "partition", "VARCHAR");
    for (size_t i = 0; rc == 0 && i < p.all.count; i++) {
        const struct ei_partition *one = &p.all.items[i];
        if (!ei_partition_matches(t->d, one->values, s->commit.options))
            continue;
        any = true;
        if (shows)
            ei_local_cell(out, name_of(t, one));
        if (drops)
            EI_LIST_ADD(t->in->arena, &p.dropped, *one);
        if (drops && t->d->kind == EI_DEFINITION_MANAGED)
            EI_LIST_ADD(t->in->arena, &p.removed, one->location);
        if (s->kind == EI_STATEMENT_TRUNCATE)
            rc = ei_plain_files(t, one->location, &p.removed, e);
    }
    if (rc == 0 && drops && !any && !s->if_exists)
        rc = ei_fail(e, EI_NOT_FOUND, "%s has no such partition: SHOW PARTITIONS lists them",
                     t->d->key);
    if (rc == 0 && strcmp(what, EI_ADD_PARTITION) == 0)
        rc = add_partition(&p, s, any, e);
    if (rc == 0 && strcmp(what, EI_REPAIR_TABLE) == 0)
        rc = repair(&p, s->value, e);
    ei_map_release(&p.known);
    return rc == 0 ? apply(&p, e) : -1;
}

/* ---- commits ---- */

static bool same_store(const char *a, const char *b) {
    return ei_is_far(a) ? strncmp(a, b, ei_uri_prefix(a) + 1) == 0 : !ei_is_far(b);
}

/* Notes a partition that the write fills. */
static int touch(struct plan *p, struct ei_strings values, bool overwrites, struct ei_map *touched,
                 struct ei_error *e) {
    const struct ei_plain_table *t = p->t;
    const struct ei_partition usual = usual_partition(t, values);
    const char *name = name_of(t, &usual);
    const struct ei_partition *known = ei_map_get(&p->known, name);
    const char *location = known != NULL ? known->location : usual.location;
    if (ei_map_put(touched, name, touched) != NULL)
        return 0;
    if (known == NULL)
        EI_LIST_ADD(t->in->arena, &p->added, usual);
    if (!same_store(location, usual.location))
        return ei_fail(e, EI_UNSUPPORTED,
                       "the partition %s of %s cannot be written, because it is in another file "
                       "system or bucket than its table",
                       name, t->d->key);
    if (ei_user_storage(t->in, location, EI_MAY_WRITE, &(struct ei_storage){0}, e) != 0)
        return -1;
    return overwrites ? ei_plain_files(t, location, &p->removed, e) : 0;
}

/* Before the commit, a file lies in its task's directory. */
static int plan_commit(struct plan *p, const struct ei_catalog_change *change,
                       const struct ei_written_list *files, struct ei_error *e) {
    const struct ei_plain_table *t = p->t;
    bool overwrites = change->purge && change->only_rows;
    struct ei_map touched = {0};
    struct ei_strings values;
    int rc = change->only_rows ? load(p, e)
             : change->purge   ? ei_plain_files(t, t->d->location, &p->removed, e)
                               : 0;
    if (rc == 0 && values_of(t, change->partition, &values))
        rc = touch(p, values, overwrites, &touched, e);
    for (size_t i = 0; rc == 0 && i < files->count; i++) {
        const char *slash = strchr(files->items[i].path, '/');
        if (slash != NULL && ei_partition_parse(t->in->arena, t->d, slash + 1, &values))
            rc = touch(p, values, overwrites, &touched, e);
    }
    for (size_t i = 0; rc == 0 && change->clears_partitions && i < p->all.count; i++) {
        const struct ei_partition *one = &p->all.items[i];
        if (ei_map_get(&touched, name_of(t, one)) != NULL ||
            !ei_partition_matches(t->d, one->values, change->partition))
            continue;
        EI_LIST_ADD(t->in->arena, &p->dropped, *one);
        if (strcmp(one->location, usual_partition(t, one->values).location) == 0)
            EI_LIST_ADD(t->in->arena, &p->removed, one->location);
    }
    ei_map_release(&touched);
    return rc;
}

/* Moves the new files of partitions with locations of their own. */
static int relocate(const struct plan *p, const struct ei_write *w, struct ei_error *e) {
    struct ei_arena *a = p->t->in->arena;
    for (size_t i = 0; i < w->files.count; i++) {
        const char *path = w->files.items[i].path, *slash = strrchr(path, '/');
        const struct ei_partition *known =
            slash != NULL ? ei_map_get(&p->known, ei_arena_strndup(a, path, (size_t)(slash - path)))
                          : NULL;
        const char *from = ei_arena_printf(a, "%s/%s", p->t->d->location, path);
        const char *to = known != NULL ? ei_arena_printf(a, "%s%s", known->location, slash) : from;
        if (strcmp(from, to) != 0 && ei_storage_move(&w->storage, from, to, e) != 0)
            return -1;
    }
    return 0;
}

/* Old files go last, so a failure on the way loses no rows. */
int ei_plain_commit(const struct ei_plain_table *t, const struct ei_prepared *prepared,
                    struct ei_error *e) {
    const struct ei_catalog_change *change = &prepared->change;
    struct ei_write *w = prepared->write;
    struct plan p = {t};
    int rc = plan_commit(&p, change, &w->files, e) == 0 ? ei_write_commit(w, e) : -1;
    if (rc == 0 && (relocate(&p, w, e) != 0 ||
                    (!change->only_rows && ei_table_catalog_change(t->catalog, change, e) != 0) ||
                    apply(&p, e) != 0))
        rc = ei_wrap(e,
                     "the new files are in %s, but the write is not complete; repeat an overwrite, "
                     "or run MSCK REPAIR TABLE after an append",
                     t->d->location);
    ei_map_release(&p.known);
    return rc;
}
