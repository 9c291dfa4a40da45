/* RESTORE and CLONE give a table the metadata and the files of another snapshot. */
#include "storage/table/delta/commit.h"

#include "foundation/base/mem.h"
#include "storage/table/delta/paths.h"

/* Identity values and column ids are never given twice, and a protocol is never lowered. */
static int adopt_source(struct ei_transaction *t, const struct ei_table_ref *source,
                        struct ei_error *e) {
    struct ei_delta_write *w = t->state;
    struct ei_arena *a = &t->memory;
    struct ei_value version = ei_delta_argument(t, "version"),
                    time = ei_delta_argument(t, "timestamp");
    struct ei_table_version at = {.by_time = time.kind != EI_VALUE_NULL,
                                  .time_ms = ei_delta_number(time, 0) / 1000};
    struct ei_delta_definition old = w->table, *d = &w->table;
    if (version.kind != EI_VALUE_NULL)
        at.id = ei_arena_printf(a, "%" PRId64, version.integer);
    if (ei_table_snapshot(source, &at, &w->source, e) != 0 ||
        ei_delta_protocol_check(source->location, ei_delta_table(&w->source)->state->protocol, true,
                                e))
        return -1;
    *d = ei_delta_definition_copy(a, &ei_delta_table(&w->source)->definition);
    d->features |= old.features;
    d->stored.id = old.stored.id;
    d->stored.name = old.stored.name;
    d->stored.time_ms = old.stored.time_ms;
    if (ei_delta_property(&old, EI_DELTA_MAX_COLUMN_ID) >
        ei_delta_property(d, EI_DELTA_MAX_COLUMN_ID))
        ei_property_set(a, &d->properties, EI_DELTA_MAX_COLUMN_ID,
                        ei_property(old.properties, EI_DELTA_MAX_COLUMN_ID));
    ei_property_set(a, &d->properties, EI_DELTA_PROTECTED_BEFORE,
                    ei_property(old.properties, EI_DELTA_PROTECTED_BEFORE));
    for (size_t i = 0; i < d->schema.children.count; i++) {
        struct ei_field *f = &d->schema.children.items[i];
        const struct ei_field *now = ei_field_child(&old.schema, f->name);
        struct ei_delta_identity then = ei_delta_identity(f),
                                 since = now != NULL ? ei_delta_identity(now) : then;
        if (since.step == then.step && since.start == then.start &&
            (then.step > 0 ? since.next > then.next : since.next < then.next))
            ei_field_set_metadata(a, f, EI_DELTA_IDENTITY "highWaterMark",
                                  ei_delta_field_key(a, now, EI_DELTA_IDENTITY "highWaterMark"));
    }
    return 0;
}

/* A file of the source, as this table has to name it. */
static int adopt_file(struct ei_delta_commit *c, const struct ei_delta_entry *entry,
                      struct ei_delta_file *out, struct ei_error *e) {
    const char *directory = c->w->source.directory;
    const struct ei_table_delete *vector;
    *out = *entry->action.file;
    if (strcmp(directory, c->t->directory) == 0)
        return 0;
    if (ei_delta_vector_locate(c->memory, directory, out, &vector, e) != 0)
        return -1;
    out->path = ei_value_string(ei_delta_path_store(c->memory, NULL, entry->path));
    out->row_version = EI_NULL_VALUE;
    if (vector != NULL && vector->path != NULL) {
        struct ei_delta_vector v = *ei_delta_vector_of(out);
        v.storage = ei_value_string("p");
        v.place = ei_value_string(ei_delta_path_store(c->memory, NULL, vector->path));
        out->vector = ei_value_copy(c->memory, EI_DELTA_VALUE(&v));
    }
    return 0;
}

/* Files that both have stay as they are. */
static int put_difference(struct ei_delta_commit *c, struct ei_error *e) {
    const struct ei_delta_state *source = ei_delta_table(&c->w->source)->state;
    const struct ei_delta_entry *entry;
    struct ei_map surplus = {0};
    int rc = 0;
    for (size_t i = 0; (entry = ei_delta_next(c->state, EI_DELTA_ADD, &i)) != NULL;)
        (void)ei_map_put(&surplus, entry->key, c);
    for (size_t i = 0; rc == 0 && (entry = ei_delta_next(source, EI_DELTA_ADD, &i)) != NULL;) {
        struct ei_delta_file f;
        struct ei_delta_action add = {EI_DELTA_ADD, .file = &f};
        rc = adopt_file(c, entry, &f, e);
        if (!ei_map_remove(&surplus, ei_delta_entry_of(c->memory, c->t->directory, add).key))
            ei_delta_put_add(c, f);
    }
    for (size_t i = 0; (entry = ei_delta_next(c->state, EI_DELTA_ADD, &i)) != NULL;)
        if (ei_map_get(&surplus, entry->key) != NULL)
            ei_delta_put_remove(c, *entry->action.file);
    ei_map_release(&surplus);
    return rc;
}

#define FIGURES 6

static int commit_with(struct ei_delta_commit *c, const char *const metrics[FIGURES],
                       const char *columns, struct ei_delta_totals added, struct ei_error *e) {
    struct ei_delta_totals removed = ei_delta_totals(c, EI_DELTA_REMOVE);
    int64_t figures[FIGURES] = {
        c->w->source.bytes, (int64_t)ei_delta_table(&c->w->source)->state->files,
        removed.files,      added.files,
        removed.bytes,      added.bytes};
    struct ei_value row[FIGURES];
    for (size_t i = 0; i < FIGURES; i++) {
        row[i] = ei_value_integer(figures[i]);
        ei_delta_metric(c, metrics[i], figures[i]);
    }
    ei_delta_result(c, columns, row);
    return ei_delta_commit(c, e);
}

/* ---- RESTORE ---- */

int ei_delta_restore_begin(struct ei_transaction *t, struct ei_error *e) {
    if ((ei_argument_find(t->arguments, "version") != NULL) ==
        (ei_argument_find(t->arguments, "timestamp") != NULL))
        return EI_DELTA_REFUSE(e, "restore needs either a version or a timestamp");
    return adopt_source(t, &t->table, e);
}

static int check_exists(struct ei_delta_commit *c, const char *path, struct ei_error *e) {
    int found = path != NULL ? ei_storage_exists(&c->t->table.storage, path, e) : 1;
    if (found == 0)
        (void)ei_fail_as(e, EI_INPUT_MISSING, EI_CONDITION_ILLEGAL,
                         "version %s of %s cannot be restored: its file %s has been deleted",
                         c->w->source.id, c->t->table.name, path);
    return found > 0 ? 0 : -1;
}

int ei_delta_restore(struct ei_delta_commit *c, struct ei_error *e) {
    static const char *const METRICS[] = {"tableSizeAfterRestore", "numOfFilesAfterRestore",
                                          "numRemovedFiles",       "numRestoredFiles",
                                          "removedFilesSize",      "restoredFilesSize"};
    if (put_difference(c, e) != 0)
        return -1;
    for (size_t i = 0; i < c->actions.count && c->actions.items[i].kind == EI_DELTA_ADD; i++) {
        const struct ei_delta_file *f = c->actions.items[i].file;
        const struct ei_table_delete *vector;
        if (check_exists(c, ei_delta_path_resolve(c->memory, c->t->directory, f->path.bytes), e) ||
            ei_delta_vector_locate(c->memory, c->t->directory, f, &vector, e) != 0 ||
            (vector != NULL && check_exists(c, vector->path, e) != 0))
            return -1;
    }
    c->operation = "RESTORE";
    ei_delta_parameter(c, "version", c->w->source.id);
    return commit_with(c, METRICS,
                       "table_size_after_restore BIGINT, num_of_files_after_restore BIGINT, "
                       "num_removed_files BIGINT, num_restored_files BIGINT, "
                       "removed_files_size BIGINT, restored_files_size BIGINT",
                       ei_delta_totals(c, EI_DELTA_ADD), e);
}

/* ---- CLONE ---- */

/* The statement's properties apply to the source's metadata as an ALTER TABLE would. */
int ei_delta_clone_begin(struct ei_transaction *t, struct ei_error *e) {
    struct ei_delta_write *w = t->state;
    struct ei_options given = t->metadata.properties;
    enum ei_operation operation = t->operation;
    if (adopt_source(t, &t->source, e) != 0 || ei_delta_lay_out(t, e) != 0)
        return -1;
    t->metadata.comment = w->source.comment;
    t->metadata.properties = ei_options_copy(&t->memory, w->table.properties);
    for (size_t i = 0; i < given.count; i++) {
        if (strcasestr(given.items[i].key, EI_DELTA_CONSTRAINT) != NULL)
            return EI_DELTA_REFUSE(e, "use ADD CONSTRAINT to set %s", given.items[i].key);
        ei_property_set(&t->memory, &t->metadata.properties, given.items[i].key,
                        given.items[i].value);
    }
    t->operation = EI_OPERATION_ALTER;
    t->replaces_schema = false;
    t->changes.count = 0;
    int rc = ei_delta_evolve(t, e) == 0 ? ei_delta_lay_out(t, e) : -1;
    t->layout.rules.count = 0; /* rows that are copied have followed them */
    t->source_version = w->source.version;
    t->operation = operation;
    return rc;
}

int ei_delta_clone(struct ei_delta_commit *c, struct ei_error *e) {
    static const char *const METRICS[] = {"sourceTableSize", "sourceNumOfFiles", "numRemovedFiles",
                                          "numCopiedFiles",  "removedFilesSize", "copiedFilesSize"};
    if ((c->t->has_query ? ei_delta_put_files : put_difference)(c, e) != 0)
        return -1;
    c->operation = "CLONE";
    ei_delta_parameter(c, "source",
                       ei_arena_printf(c->memory, "delta.`%s`",
                                       ei_delta_path_qualify(c->memory, c->w->source.directory)));
    ei_delta_parameter(c, "sourceVersion", c->w->source.id);
    return commit_with(
        c, METRICS,
        "source_table_size BIGINT, source_num_of_files BIGINT, "
        "num_removed_files BIGINT, num_copied_files BIGINT, "
        "removed_files_size BIGINT, copied_files_size BIGINT",
        c->t->has_query ? ei_delta_totals(c, EI_DELTA_ADD) : (struct ei_delta_totals){0}, e);
}
