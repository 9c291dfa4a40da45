/* The change of a catalog that a statement plans, and its commit together with a write. */
#include "sql/query/catalog/plain/plain.h"

#include "foundation/base/mem.h"
#include "sql/statement/entry.h"
#include "storage/table/iceberg/procedures.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define LOOKUPS_MAX 6 /* of a commit whose answer another catalog has lost */

/* ---- planning ---- */

int ei_change_plan(const struct ei_prepare_input *in, enum ei_catalog_space space,
                   struct ei_table_name name, const struct ei_table_definition *there,
                   const struct ei_table_definition *d, struct ei_prepared *out,
                   struct ei_error *e) {
    struct ei_table_catalog *catalog = ei_masters_catalog(in);
    struct ei_catalog_change *change = &out->change;
    if (name.catalog != NULL && ei_table_catalog_of(catalog, &name, &catalog, e) != 0)
        return -1;
    out->catalog = ei_arena_strdup(&out->memory, catalog->sealed);
    change->space = space;
    change->name = ei_table_name_copy(&out->memory, name);
    change->definition = out->definition = d != NULL ? ei_definition_copy(&out->memory, d) : NULL;
    change->revision = there != NULL ? there->revision : 0;
    change->or_replace |= there != NULL;
    if (d != NULL)
        out->definition->created_ms = there != NULL ? there->created_ms : ei_unix_ms();
    return 0;
}

static int name_of(const struct ei_prepare_input *in, const char *key, struct ei_table_name *out,
                   struct ei_error *e) {
    struct ei_table_catalog *catalog;
    return ei_table_catalog_route(ei_masters_catalog(in), key, out, &catalog, e);
}

/* A name stays as it was written first. */
int ei_change_replace(const struct ei_prepare_input *in, const char *key,
                      const struct ei_table_definition *there, const struct ei_table_definition *d,
                      struct ei_prepared *out, struct ei_error *e) {
    struct ei_table_name name;
    key = there != NULL ? there->key : key;
    if (name_of(in, key, &name, e) != 0 ||
        ei_change_plan(in, EI_CATALOG_TABLES, name, there, d, out, e) != 0)
        return -1;
    if (there != NULL && ei_table_is_own(there))
        out->old_directory = ei_arena_strdup(&out->memory, ei_table_directory(in->arena, there));
    if (d != NULL) {
        out->definition->key = ei_arena_strdup(&out->memory, key);
        out->definition->name = out->change.name;
        out->definition->created_ms = ei_unix_ms();
        /* A submitted job stores the entry, where `cached` is part of the statistics. */
        out->definition->statistics = NULL;
        ei_definition_set_statistics(&out->memory, out->definition, 0, NULL);
    }
    return 0;
}

int ei_change_alter(const struct ei_prepare_input *in, const struct ei_table_definition *d,
                    struct ei_prepared *out, struct ei_error *e) {
    struct ei_table_name name;
    return name_of(in, d->key, &name, e) == 0
               ? ei_change_plan(in, EI_CATALOG_TABLES, name, d, d, out, e)
               : -1;
}

static int may_write(const struct ei_prepare_input *in, const struct ei_table_definition *d,
                     struct ei_error *e) {
    return ei_table_is_own(d) || d->location == NULL || ei_is_far(d->location)
               ? 0
               : ei_may_touch(in, d->location, EI_MAY_WRITE, e);
}

int ei_change_rows(const struct ei_prepare_input *in, const struct ei_table_definition *d,
                   struct ei_prepared *out, struct ei_error *e) {
    out->change.only_rows = out->change.keeps_columns = true;
    return may_write(in, d, e) == 0 ? ei_change_alter(in, d, out, e) : -1;
}

static bool is_same_table(const struct ei_table_definition *there,
                          const struct ei_table_definition *d) {
    return there != NULL && ei_format_is_open(there->format) && there->location != NULL &&
           d->format != NULL && strcasecmp(there->format, d->format) == 0 &&
           (d->location == NULL || strcmp(d->location, there->location) == 0);
}

const char *ei_change_create(const struct ei_prepare_input *in, const char *key,
                             struct ei_table_definition *d, const struct ei_table_definition *there,
                             struct ei_prepared *out, struct ei_error *e) {
    struct ei_table_catalog *catalog;
    const char *directory;
    if (ei_table_catalog_route(ei_masters_catalog(in), key, &d->name, &catalog, e) != 0)
        return NULL;
    d->key = key;
    d->format = d->format != NULL ? ei_arena_lower(in->arena, d->format) : catalog->default_format;
    if (is_same_table(there, d)) {
        d->kind = there->kind;
        d->source = there->source;
        d->location = there->location;
        out->change.alters = true;
        return ei_change_rows(in, there, out, e) == 0 ? d->location : NULL;
    }
    if (there != NULL && catalog->sealed != NULL &&
        (ei_format_is_open(there->format) || ei_format_is_open(d->format))) {
        (void)ei_fail(
            e, EI_UNSUPPORTED,
            "%s cannot be replaced by a table with another format or location: drop it first", key);
        return NULL;
    }
    if ((directory = catalog->ops->stage(catalog, d, e)) == NULL || may_write(in, d, e) != 0 ||
        ei_change_replace(in, key, there, d, out, e) != 0)
        return NULL;
    return directory;
}

/* ---- committing ---- */

static struct ei_table_catalog *catalog_of(const struct ei_prepare_input *in,
                                           const struct ei_prepared *p, struct ei_error *e) {
    if (p->catalog != NULL)
        return ei_catalog_reopen(in, p->catalog, e);
    return p->change.name.catalog != NULL ? ei_paths_catalog(in) : ei_masters_catalog(in);
}

/* The files of an Iceberg table go after its entry, unless they go with that anyway. */
static int purge(const struct ei_prepare_input *in, struct ei_table_catalog *catalog,
                 const struct ei_catalog_change *drop, struct ei_error *e) {
    const struct ei_table_definition *d = NULL;
    struct ei_table_ref table;
    if (catalog->ops->reload(catalog, drop->name, &d, e) != 0)
        return -1;
    bool deletes = d != NULL && d->format != NULL && strcmp(d->format, "iceberg") == 0 &&
                   !ei_table_is_own(d) &&
                   (d->kind == EI_DEFINITION_EXTERNAL || strcmp(d->source, d->location) != 0);
    if (deletes && (may_write(in, d, e) != 0 || ei_table_ref_of(in, d, &table, e) != 0))
        return -1;
    int rc = ei_table_catalog_change(catalog, drop, e);
    return rc == 0 && deletes && ei_iceberg_purge(&table, e) != 0
               ? ei_wrap(e, "%s is dropped, but its files stay", d->key)
               : rc;
}

int ei_change_apply(const struct ei_prepare_input *in, const struct ei_prepared *p,
                    struct ei_error *e) {
    struct ei_table_catalog *catalog = catalog_of(in, p, e);
    if (catalog != NULL && p->change.purge && p->definition == NULL &&
        catalog->ops->reload != NULL && catalog->ops->update == NULL)
        return purge(in, catalog, &p->change, e);
    return catalog != NULL ? ei_table_catalog_change(catalog, &p->change, e) : -1;
}

struct pointer {
    struct ei_table_catalog *catalog;
    struct ei_prepared *p;
    enum ei_code unanswered;
};

/* An open format sees only its own table, not another one that it replaces or that has replaced it.
 */
static int load_pointer(void *data, char **metadata, struct ei_error *e) {
    struct pointer *at = data;
    struct ei_prepared *p = at->p;
    const struct ei_table_definition *latest = NULL;
    int rc = at->catalog->ops->reload(at->catalog, p->change.name, &latest, e);
    if (rc != 0)
        at->unanswered = e->code;
    bool counts =
        latest != NULL && (ei_format_is_open(p->definition->format)
                               ? is_same_table(latest, p->definition)
                               : ei_table_is_own(latest) && !ei_format_is_open(latest->format));
    *metadata = counts ? ei_strdup(latest->source) : NULL;
    if (counts && p->change.only_rows) {
        p->change.definition = p->definition = ei_definition_copy(&p->memory, latest);
        p->change.revision = latest->revision;
    }
    return rc;
}

static int settle(struct pointer *at, int rc, struct ei_error *e) {
    if (rc > 0) {
        at->unanswered = e->code == EI_NOT_LEADER ? EI_UNREACHABLE : e->code;
        e->code = EI_OUTCOME_UNKNOWN;
    }
    return rc == 0 ? 0 : -1;
}

static int swap_pointer(void *data, const char *metadata, uint64_t bytes, struct ei_error *e) {
    struct pointer *at = data;
    struct ei_catalog_change change = at->p->change;
    struct ei_table_definition d = *change.definition;
    change.expected_source = change.only_rows ? d.source : NULL;
    change.definition = &d;
    d.source = metadata;
    ei_definition_set_statistics(at->catalog->arena, &d, bytes, NULL);
    return settle(at, ei_table_catalog_change(at->catalog, &change, e), e);
}

static int update_pointer(void *data, const char *request, char **metadata, struct ei_error *e) {
    struct pointer *at = data;
    const char *named = NULL;
    int rc = at->catalog->ops->update(at->catalog, at->p->change.name, request, &named, e);
    *metadata = ei_strdup(named);
    return settle(at, rc, e);
}

/* The format has committed by itself, so the table that it replaces must stay until now. */
static int register_table(const struct ei_prepare_input *in, struct pointer *at, bool again,
                          struct ei_error *e) {
    const struct ei_storage own = ei_host_storage(in->host);
    const struct ei_prepared *p = at->p;
    char *there = NULL;
    int rc = again && at->catalog->ops->reload != NULL ? load_pointer(at, &there, e) : 0;
    if (rc == 0 && there == NULL)
        rc = swap_pointer(at, p->definition->source, 0, e);
    if (rc == 0 && p->old_directory != NULL)
        (void)ei_table_drop(&own, p->old_directory, &(struct ei_error){0});
    if (rc != 0 && at->unanswered == EI_OK && e->code != EI_CANCELLED &&
        ei_table_is_own(p->definition))
        (void)ei_table_drop(&own, p->definition->location, &(struct ei_error){0});
    free(there);
    return rc;
}

static int commit_once(const struct ei_prepare_input *in, struct pointer *at, struct ei_error *e) {
    const struct ei_prepared *p = at->p;
    struct ei_write *w = p->write;
    at->unanswered = EI_OK;
    if (p->definition->location != NULL &&
        strcmp(p->definition->source, p->definition->location) == 0) {
        bool again = w->committed || p->change.job != 0;
        if (!w->committed && ei_write_commit(w, e) != 0)
            return -1;
        return p->change.only_rows ? 0 : register_table(in, at, again, e);
    }
    w->pointer = (struct ei_table_pointer){
        .load = load_pointer,
        .swap = swap_pointer,
        .data = at,
        .update = at->catalog->ops->update != NULL ? update_pointer : NULL};
    if (w->replaced == NULL)
        w->replaced = ei_strdup(p->old_directory);
    int rc = ei_write_commit(w, e);
    w->pointer = (struct ei_table_pointer){0};
    return rc;
}

int ei_change_commit(const struct ei_prepare_input *in, struct ei_prepared *p,
                     enum ei_code *unanswered, struct ei_error *e) {
    if (p->definition == NULL)
        return ei_write_commit(p->write, e);
    struct pointer at = {catalog_of(in, p, e), p, EI_OK};
    const struct ei_table_definition *fresh = NULL;
    if (at.catalog == NULL)
        return -1;
    /* Its storage credentials may have expired while the job ran. */
    if (p->catalog != NULL && ei_is_foreign_uri(p->write->target) &&
        at.catalog->ops->reload(at.catalog, p->change.name, &fresh, e) != 0)
        return -1;
    if (!ei_definition_has_snapshots(p->definition))
        return ei_plain_commit(&(struct ei_plain_table){in, at.catalog, p->definition}, p, e);
    int rc = commit_once(in, &at, e);
    if (p->catalog == NULL)
        *unanswered = at.unanswered;
    if (rc == 0 || p->catalog == NULL || e->code != EI_OUTCOME_UNKNOWN)
        return rc;
    for (int i = 0; rc != 0 && at.unanswered != EI_OK && i < LOOKUPS_MAX; i++)
        rc = commit_once(in, &at, e);
    if (rc == 0 || at.unanswered == EI_OK || e->condition == EI_CONDITION_IN_DOUBT)
        return rc;
    e->code = EI_OUTCOME_UNKNOWN;
    (void)ei_wrap(e,
                  "it is unknown whether the commit to %s took effect; check its history before "
                  "you run the statement again",
                  p->definition->key);
    return ei_error_classify(e, EI_CONDITION_IN_DOUBT);
}

/* ---- submitted jobs ---- */

void ei_change_save(const struct ei_prepared *p, Eider__V1__FileCommit *out) {
    struct ei_catalog_change change = p->change;
    if (p->definition == NULL)
        return;
    change.name = (struct ei_table_name){.name = p->definition->key};
    change.keeps_columns &= p->definition->location == NULL;
    out->table = ei_masters_request(&change);
    out->only_rows = change.only_rows;
    ei_message_set(&out->old_directory, p->old_directory);
    ei_message_set(&out->catalog, p->catalog);
}

void ei_change_restore(const Eider__V1__FileCommit *m, struct ei_prepared *out) {
    struct ei_arena *a = &out->memory;
    if (m->table == NULL || m->table->entry == NULL)
        return;
    struct ei_table_definition *d = out->definition = ei_definition_from_entry(a, m->table->entry);
    const struct ei_table_name parts = ei_table_key_split(a, d->key);
    bool bare = m->table->entry->definition.len == 0;
    bool only_rows = m->only_rows || (bare && m->base_list[0] != '\0');
    out->old_directory = m->old_directory[0] != '\0' ? ei_arena_strdup(a, m->old_directory) : NULL;
    out->catalog = m->catalog[0] != '\0' ? ei_arena_strdup(a, m->catalog) : NULL;
    d->name = out->catalog != NULL || ei_table_name_is_path(parts)
                  ? parts
                  : (struct ei_table_name){.name = d->key};
    out->change = (struct ei_catalog_change){.name = d->name,
                                             .definition = d,
                                             .keeps_columns = bare || only_rows,
                                             .only_rows = only_rows,
                                             .revision = m->table->expected_revision,
                                             .or_replace = m->table->or_replace,
                                             .if_not_exists = m->table->if_not_exists};
}
