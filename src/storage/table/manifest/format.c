/* Snapshots of Eider's own tables. The id of one is the name of its manifest. */
#include "storage/table/manifest/format.h"

#include "foundation/base/list.h"
#include "foundation/base/mem.h"
#include "sql/duck/memo.h"

#include <inttypes.h>
#include <stdlib.h>

static int read_manifest(struct ei_table_snapshot *s, struct ei_manifest *m, struct ei_error *e) {
    const struct ei_table_ref *t = &s->table;
    struct ei_buf text = {0};
    char *key = ei_asprintf("manifest %s", t->location);
    bool cached = ei_memo_get(t->memo, key, &text);
    int found = cached ? 1 : ei_storage_read(&t->storage, t->location, &text, e);
    if (found == 0)
        found = ei_fail(e, EI_NOT_FOUND, "the manifest %s is missing", t->location);
    else if (found > 0 && !ei_manifest_parse(text.data, m, &s->columns))
        found = ei_fail(e, EI_CORRUPT, "%s is not a table's list of files", t->location);
    if (found > 0 && !cached)
        ei_memo_put(t->memo, key, text.data, text.len);
    ei_buf_release(&text);
    free(key);
    return found > 0 ? 0 : -1;
}

static int snapshot(struct ei_table_snapshot *s, const struct ei_table_version *at,
                    struct ei_error *e) {
    const char *path = s->table.location, *slash = strrchr(path, '/'), *id = at->id;
    if (slash == NULL || at->by_time || (id != NULL && strchr(id, '/') != NULL))
        return ei_fail(e, EI_INVALID, "table %s has no such version", s->table.name);
    s->directory = ei_arena_strndup(&s->memory, path, (size_t)(slash - path));
    if (id != NULL)
        s->table.location = ei_arena_adopt(&s->memory, ei_path_join(s->directory, id));
    s->id = strrchr(s->table.location, '/') + 1;
    s->state = ei_calloc(1, sizeof(struct ei_manifest));
    return read_manifest(s, s->state, e);
}

static void release(void *state) {
    ei_manifest_release(state);
    free(state);
}

static void add_file(const struct ei_table_snapshot *s, struct ei_table_file file,
                     struct ei_table_files *out) {
    char *path = ei_path_join(s->directory, file.path);
    file.path = path;
    ei_table_files_add(out, file);
    free(path);
}

static int plan_files(const struct ei_table_snapshot *s, const struct ei_table_scan *scan,
                      struct ei_table_files *out, struct ei_error *e) {
    const struct ei_manifest *m = s->state;
    for (size_t i = 0; i < m->files.count; i++)
        add_file(s, m->files.items[i], out);
    return 0;
}

/* ---- changes: appends add files at the end, so a position is a number of rows ---- */

static char *position(const struct ei_table_snapshot *s, int64_t rows) {
    const struct ei_manifest *m = s->state;
    return ei_asprintf("{\"table\":\"%s\",\"changes\":%" PRIu64 ",\"rows\":%" PRId64 "}",
                       strrchr(s->directory, '/') + 1, m->changes, rows);
}

/* -1 if it is not a position of this snapshot. */
static int64_t rows_before(const struct ei_table_snapshot *s, const char *given) {
    const char *colon = strrchr(given, ':');
    int64_t rows = colon != NULL ? strtoll(colon + 1, NULL, 10) : 0;
    char *expected = position(s, rows);
    bool valid = given[0] == '\0' || strcmp(given, expected) == 0;
    free(expected);
    return valid ? rows : -1;
}

static int changes(const struct ei_table_snapshot *s, const struct ei_table_range *range,
                   struct ei_table_changes *out, struct ei_error *e) {
    const struct ei_table_files *all = &((const struct ei_manifest *)s->state)->files;
    int64_t total = 0, at = 0;
    size_t i = 0;
    for (size_t k = 0; k < all->count; k++)
        total += all->items[k].rows;
    int64_t begin = rows_before(s, range->from);
    int64_t end = range->to != NULL ? rows_before(s, range->to) : total;
    if (begin < 0 || end < 0 || begin > total || end > total)
        return ei_fail(e, EI_INVALID,
                       "the table %s was replaced or changed by something other than INSERT, so "
                       "its stream cannot go on: start it with a new checkpoint",
                       s->table.name);
    out->rows = EI_MAX(end - begin, (int64_t)0);
    if (range->max_rows > 0)
        out->rows = EI_MIN(out->rows, range->max_rows);
    end = begin + out->rows;
    for (; i < all->count && at + all->items[i].rows <= begin; i++)
        at += all->items[i].rows;
    out->span.first = i;
    out->skipped_rows = begin - at;
    for (; out->rows > 0 && i < all->count && at < end; at += all->items[i++].rows)
        add_file(s, all->items[i], &out->files);
    out->span.count = out->files.count;
    out->partial = out->skipped_rows > 0 || at != end;
    out->end = ei_arena_adopt(&out->files.memory, position(s, end));
    out->latest = ei_arena_adopt(&out->files.memory, position(s, total));
    out->remaining_rows = total - end;
    return 0;
}

static struct ei_table_span compact(const struct ei_table_snapshot *s) {
    return ei_manifest_small_files(s->state);
}

const struct ei_table_format ei_format_manifest = {.name = "parquet",
                                                   .managed = true,
                                                   .snapshot = snapshot,
                                                   .release = release,
                                                   .plan_files = plan_files,
                                                   .changes = changes,
                                                   .begin = ei_manifest_begin,
                                                   .commit = ei_manifest_commit,
                                                   .abort = ei_manifest_abort,
                                                   .compact = compact,
                                                   .expire = ei_manifest_expire};
