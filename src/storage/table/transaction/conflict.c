/* Conflicts between commits. A transaction holds if the metadata and the files that it depends on
 * are the same in the current snapshot as in its base, whoever has committed in between. */
#include "storage/table/transaction/internal.h"

#include <inttypes.h>

static int conflict(const struct ei_transaction *t, const char *what, struct ei_error *e) {
    return ei_fail_as(e, EI_STALE, EI_CONDITION_COMMIT_CONFLICT,
                      "another writer has %s table %s meanwhile: run the statement again", what,
                      t->table.name);
}

static bool same_text(const char *a, const char *b) {
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

static bool same_field(const struct ei_field *a, const struct ei_field *b) {
    bool same = a->id == b->id && a->required == b->required && same_text(a->name, b->name) &&
                same_text(a->physical_name, b->physical_name) &&
                same_text(a->comment, b->comment) && same_text(a->metadata, b->metadata) &&
                ei_field_same_type(a, b);
    for (size_t i = 0; same && i < a->children.count; i++)
        same = same_field(&a->children.items[i], &b->children.items[i]);
    return same;
}

static bool same_metadata(const struct ei_table_snapshot *a, const struct ei_table_snapshot *b) {
    bool same = same_text(a->uuid, b->uuid) && same_text(a->comment, b->comment) &&
                same_field(&a->schema, &b->schema) && a->spec.id == b->spec.id &&
                a->spec.count == b->spec.count && a->properties.count == b->properties.count;
    for (size_t i = 0; same && i < a->spec.count; i++)
        same = a->spec.items[i].source_id == b->spec.items[i].source_id;
    for (size_t i = 0; same && i < a->properties.count; i++)
        same = same_text(ei_property(a->properties, a->properties.items[i].key),
                         ei_property(b->properties, a->properties.items[i].key));
    return same;
}

static bool has_delete(const struct ei_table_file *file, const struct ei_table_delete *d) {
    for (size_t i = 0; i < file->deletes.count; i++) {
        const struct ei_table_delete *own = file->deletes.items[i];
        if (same_text(own->path, d->path) && own->offset == d->offset && own->length == d->length &&
            (d->path != NULL || memcmp(own->data, d->data, (size_t)d->length) == 0))
            return true;
    }
    return false;
}

static bool same_deletes(const struct ei_table_file *a, const struct ei_table_file *b) {
    bool same = a->deletes.count == b->deletes.count;
    for (size_t i = 0; same && i < a->deletes.count; i++)
        same = has_delete(b, a->deletes.items[i]);
    return same;
}

static bool depends_on(const struct ei_transaction *t, const struct ei_table_file *file) {
    return t->reads && (t->operation != EI_OPERATION_OVERWRITE_PARTITIONS ||
                        ei_transaction_overwrites(t, file));
}

static int check_files(const struct ei_transaction *t, const struct ei_table_snapshot *current,
                       struct ei_error *e) {
    const struct ei_table_scan scan = {.filter = t->reads ? t->filter : NULL};
    struct ei_table_files now;
    struct ei_map needed = {0};
    size_t found = 0;
    for (size_t i = 0; t->files != NULL && i < t->files->count; i++)
        if (depends_on(t, &t->files->items[i]))
            (void)ei_map_put(&needed, t->files->items[i].path, &t->files->items[i]);
    for (size_t i = 0; i < t->removed.count; i++)
        (void)ei_map_put(&needed, t->removed.items[i]->path,
                         (void *)(uintptr_t)t->removed.items[i]);
    int rc = ei_table_plan_files(current, &scan, &now, e);
    for (size_t i = 0; rc == 0 && i < now.count; i++) {
        const struct ei_table_file *before = ei_map_get(&needed, now.items[i].path);
        found += before != NULL && same_deletes(before, &now.items[i]);
        if (before == NULL && t->files != NULL && depends_on(t, &now.items[i]))
            rc = conflict(t, "added rows to", e);
    }
    if (rc == 0 && found < needed.count)
        rc = conflict(t, "changed rows of", e);
    ei_table_files_release(&now);
    ei_map_release(&needed);
    return rc;
}

int ei_transaction_check_batch(const struct ei_transaction *t, const struct ei_table_snapshot *s,
                               struct ei_error *e) {
    int64_t last = -1;
    if (t->batch.stream == NULL || s == NULL)
        return 0;
    if (t->table.format->writer->last_batch(s, t->batch.stream, &last, e) != 0)
        return -1;
    return last >= 0 && last >= t->batch.number
               ? ei_fail_as(e, EI_EXISTS, EI_CONDITION_BATCH_REPEATED,
                            "table %s has batch %" PRId64 " of %s already", t->table.name,
                            t->batch.number, t->batch.stream)
               : 0;
}

int ei_transaction_check(const struct ei_transaction *t, const struct ei_table_snapshot *current,
                         struct ei_error *e) {
    if (t->base == NULL)
        return current == NULL ? 0 : conflict(t, "created", e);
    if (current == NULL)
        return conflict(t, "dropped", e);
    if (ei_transaction_check_batch(t, current, e) != 0)
        return -1;
    if (!same_metadata(t->base, current))
        return conflict(t, "changed the metadata of", e);
    if (current->version == t->base->version)
        return 0;
    for (size_t i = 0; i < t->layout.rules.count; i++)
        if (t->layout.rules.items[i].kind == EI_RULE_IDENTITY && t->metrics.inserted > 0)
            return conflict(t, "taken identity values of", e);
    return t->files != NULL || t->removed.count > 0 ? check_files(t, current, e) : 0;
}
