/* Passes each call to the table's format. */
#include "storage/table/transaction/internal.h"

#include "foundation/base/list.h"
#include "foundation/base/mem.h"
#include "foundation/model/shelf.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

const struct ei_table_format *ei_table_format_named(const char *name) {
#define X(format) &ei_format_##format,
    static const struct ei_table_format *const FORMATS[] = {EI_TABLE_FORMATS(X)};
#undef X
    for (size_t i = 0; i < EI_ARRAY_LEN(FORMATS); i++)
        if (strcasecmp(FORMATS[i]->name, name) == 0)
            return FORMATS[i];
    return NULL;
}

/* ---- reading ---- */

int ei_table_snapshot(const struct ei_table_ref *table, const struct ei_table_version *at,
                      struct ei_table_snapshot *out, struct ei_error *e) {
    *out = (struct ei_table_snapshot){0};
    if (table->format->snapshot == NULL)
        return ei_fail(e, EI_UNSUPPORTED, "%s has the format %s, which has no snapshots",
                       table->name, table->format->name);
    out->table = *table;
    out->table.name = ei_arena_strdup(&out->memory, table->name);
    out->table.location = ei_arena_strdup(&out->memory, table->location);
    out->table.metadata = ei_arena_strdup(&out->memory, table->metadata);
    out->table.storage.user.name = ei_arena_strdup(&out->memory, table->storage.user.name);
    out->version = -1;
    if (table->format->snapshot(out, at != NULL ? at : &(struct ei_table_version){0}, e) != 0) {
        ei_table_snapshot_release(out);
        return -1;
    }
    for (size_t i = out->columns.count; i < out->schema.children.count; i++) {
        const struct ei_field *f = &out->schema.children.items[i];
        ei_plan_schema_add(&out->columns, f->name, ei_field_duck_type(&out->memory, f));
    }
    return 0;
}

void ei_table_snapshot_release(struct ei_table_snapshot *s) {
    if (s->state != NULL)
        s->table.format->release(s->state);
    ei_plan_schema_release(&s->columns);
    ei_arena_release(&s->memory);
    *s = (struct ei_table_snapshot){0};
}

void ei_table_files_add(struct ei_table_files *l, struct ei_table_file file) {
    file.path = ei_arena_strdup(&l->memory, file.path);
    EI_GROW(l->items, l->count, l->capacity);
    l->items[l->count++] = file;
}

void ei_table_files_release(struct ei_table_files *l) {
    free(l->items);
    ei_arena_release(&l->memory);
    *l = (struct ei_table_files){0};
}

bool ei_table_scan_needs(const struct ei_table_scan *scan, int32_t field_id) {
    for (size_t i = 0; i < scan->stats_count; i++)
        if (scan->stats_ids[i] == field_id)
            return true;
    return scan->all_stats || ei_predicate_uses(scan->filter, field_id);
}

int ei_table_plan_files(const struct ei_table_snapshot *s, const struct ei_table_scan *scan,
                        struct ei_table_files *out, struct ei_error *e) {
    *out = (struct ei_table_files){0};
    return s->table.format->plan_files(s, scan != NULL ? scan : &(struct ei_table_scan){0}, out, e);
}

int ei_table_changes(const struct ei_table_snapshot *s, const struct ei_table_range *range,
                     struct ei_table_changes *out, struct ei_error *e) {
    *out = (struct ei_table_changes){0};
    return s->table.format->changes(s, range, out, e);
}

const char *ei_table_metadata_name(const struct ei_table_format *format, const char *name) {
    for (const char *const *known = format->metadata_tables; known != NULL && *known != NULL;
         known++)
        if (strcasecmp(*known, name) == 0)
            return *known;
    return NULL;
}

int ei_table_metadata(const struct ei_table_snapshot *s, const char *name, size_t limit,
                      struct ei_table_rows *out, struct ei_error *e) {
    const char *known = ei_table_metadata_name(s->table.format, name);
    *out = (struct ei_table_rows){0};
    if (known == NULL)
        return ei_fail(e, EI_UNSUPPORTED, "%s has the format %s, which has no metadata table %s",
                       s->table.name, s->table.format->name, name);
    int rc = s->table.format->metadata_table(s, known, limit, out, e);
    out->count = EI_MIN(out->count, limit);
    return rc;
}

struct ei_table_span ei_table_compact(const struct ei_table_snapshot *s) {
    const struct ei_table_format *format = s->table.format;
    return format->compact != NULL ? format->compact(s) : (struct ei_table_span){0};
}

/* ---- writing ---- */

int ei_written_add(struct ei_written_list *l, char *path, uint64_t bytes, uint64_t rows,
                   struct ei_error *e) {
    unsigned long long job;
    unsigned stage, attempt;
    struct ei_written f = {.path = path, .bytes = bytes, .rows = rows};
    int n = sscanf(path, "%llu-%u-%u-%u.tmp", &job, &stage, &f.task, &attempt);
    EI_GROW(l->items, l->count, l->capacity);
    l->items[l->count++] = f;
    return n == 4 && strstr(path, "..") == NULL && path[0] != '/'
               ? 0
               : ei_fail(e, EI_CORRUPT, "a task lists a file of a strange name: %.100s", path);
}

void ei_written_release(struct ei_written_list *l) {
    for (size_t i = 0; i < l->count; i++) {
        free(l->items[i].path);
        eider__v1__written_file__free_unpacked(l->items[i].details, NULL);
    }
    free(l->items);
    *l = (struct ei_written_list){0};
}

void ei_write_act_as(struct ei_write *w, const struct ei_storage *storage) {
    w->storage = *storage;
    w->storage.user.name = w->user = ei_strdup(storage->user.name);
}

int ei_write_begin(struct ei_write *w, struct ei_error *e) {
    w->token = ei_asprintf("%016" PRIx64, ei_random_u64());
    return (w->transaction != NULL ? ei_transaction_stage : w->format->begin)(w, e);
}

int ei_table_drop(const struct ei_storage *s, const char *directory, struct ei_error *e) {
    char *path = ei_asprintf("%s/" EI_DROPPED_MARK, directory);
    int rc = ei_storage_write(s, path, "", true, e);
    free(path);
    return rc;
}

int ei_write_commit(struct ei_write *w, struct ei_error *e) {
    struct ei_error left;
    if ((w->transaction != NULL ? ei_transaction_commit : w->format->commit)(w, e) != 0)
        return -1;
    w->committed = true;
    if ((w->replaced != NULL && ei_table_drop(&w->storage, w->replaced, &left) != 0) ||
        (w->format->expire != NULL && w->format->expire(w, &left) != 0))
        ei_log(EI_LOG_WARN, "unused files of %s are left for now: %s", w->target, left.text);
    return 0;
}

void ei_write_abort(struct ei_write *w) {
    if (w != NULL && w->transaction != NULL)
        ei_transaction_abort(w);
    else if (w != NULL && w->staging != NULL && w->format->abort != NULL)
        w->format->abort(w);
}

void ei_write_destroy(struct ei_write *w) {
    if (w == NULL)
        return;
    ei_transaction_destroy(w->transaction);
    char *texts[] = {w->target, w->extension, w->options,  w->partition_keys, w->user,
                     w->name,   w->base,      w->replaced, w->token,          w->staging,
                     w->note,   w->claim,     w->warning,  w->superseded};
    for (size_t i = 0; i < EI_ARRAY_LEN(texts); i++)
        free(texts[i]);
    ei_plan_schema_release(&w->columns);
    ei_map_release(&w->removed);
    ei_written_release(&w->files);
    eider__v1__table_input__free_unpacked(w->remote, NULL);
    free(w);
}
