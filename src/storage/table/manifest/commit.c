/* Writes to Eider's own tables. The files move into the table's directory, where nobody reads them
 * yet. Then a new manifest replaces the current one in the catalog, by compare and set. Whoever
 * comes too late checks the winner's manifest for conflicts, and builds on that. */
#include "storage/table/manifest/format.h"

#include "foundation/base/mem.h"
#include "storage/table/directory/staging.h"

#include <stdlib.h>

#define ROUNDS_MAX 1000 /* each is lost to a commit that succeeded */

enum outcome { FAILED = -1, DONE, TOO_LATE };

int ei_manifest_open(const struct ei_write *w, const char *path, struct ei_table_snapshot *out,
                     struct ei_error *e) {
    const struct ei_table_ref table = {w->format, w->name, path, w->storage, w->memo};
    return ei_table_snapshot(&table, NULL, out, e);
}

int ei_manifest_current(const struct ei_write *w, struct ei_table_snapshot *out,
                        struct ei_error *e) {
    char *path = NULL;
    *out = (struct ei_table_snapshot){0};
    int rc = w->pointer.load(w->pointer.data, &path, e);
    if (rc == 0 && path != NULL)
        rc = ei_manifest_open(w, path, out, e) == 0 ? 1 : -1;
    free(path);
    return rc;
}

/* Finds a conflict or a repeated batch before a job runs for nothing. */
static int check_base(struct ei_write *w, struct ei_error *e) {
    struct ei_table_snapshot base;
    if (ei_manifest_open(w, w->base, &base, e) != 0)
        return -1;
    const struct ei_table_files *files = &((const struct ei_manifest *)base.state)->files;
    for (size_t i = 0; i < files->count; i++)
        if (ei_map_get(&w->removed, files->items[i].path) != NULL)
            w->removed_rows += (uint64_t)files->items[i].rows;
    w->needs_file = w->removed.count == files->count; /* scans take the columns from a file */
    int rc = ei_manifest_check(&base, w, e);
    ei_table_snapshot_release(&base);
    return rc;
}

int ei_manifest_begin(struct ei_write *w, struct ei_error *e) {
    w->form = w->base != NULL ? EI_WRITE_APPEND : EI_WRITE_DIRECTORY;
    if (w->options == NULL) {
        w->extension = ei_strdup(".parquet");
        w->options = ei_strdup("FORMAT parquet, COMPRESSION zstd, COMPRESSION_LEVEL 1");
    }
    return w->base != NULL && check_base(w, e) != 0 ? -1 : ei_staging_begin(w, e);
}

/* ---- the commit ---- */

static enum outcome unknown(const struct ei_write *w, struct ei_error *e) {
    return ei_fail(e, EI_OUTCOME_UNKNOWN,
                   "the outcome of the write is unknown: its commit was interrupted, and table %s "
                   "has changed since; check it before you repeat the statement",
                   w->name);
}

static enum outcome swap(struct ei_write *w, const char *path, uint64_t bytes, struct ei_error *e) {
    if (w->pointer.swap == NULL || w->pointer.swap(w->pointer.data, path, bytes, e) == 0)
        return DONE;
    if (e->code == EI_OUTCOME_UNKNOWN)
        w->in_doubt = true;
    else
        ei_storage_remove(&w->storage, path);
    return e->code == EI_STALE ? TOO_LATE : FAILED;
}

/* The claim keeps two gateways that commit one job from writing the same manifest. */
static enum outcome propose(struct ei_write *w, const struct ei_manifest *base,
                            struct ei_error *e) {
    struct ei_manifest next;
    uint64_t bytes = 0;
    ei_manifest_apply(base, w, &next);
    for (size_t i = 0; i < next.files.count; i++)
        bytes += (uint64_t)next.files.items[i].bytes;
    char *text = ei_manifest_print(&next, &w->columns);
    char *path = ei_asprintf("%s/" EI_MANIFEST_PREFIX "%s-%u", w->target,
                             w->claim != NULL ? strrchr(w->claim, '-') + 1 : w->token, w->round++);
    enum outcome outcome =
        ei_storage_write(&w->storage, path, text, true, e) == 0 ? swap(w, path, bytes, e) : FAILED;
    ei_manifest_release(&next);
    free(path);
    free(text);
    return outcome;
}

static int has_file(const struct ei_write *w, const char *folder, const char *name,
                    struct ei_error *e) {
    char *path = ei_asprintf("%s/%s%s", w->target, folder, name);
    int there = ei_storage_exists(&w->storage, path, e);
    free(path);
    return there;
}

/* The manifest does not know the write. Its files show whether it was committed long ago and they
 * have been rewritten since: then they are retired, or deleted. */
static enum outcome rule_out_earlier_commit(struct ei_write *w, struct ei_error *e) {
    if (ei_staging_place(w, e) != 0)
        return e->code == EI_UNREACHABLE ? FAILED : unknown(w, e);
    const char *first = w->files.count > 0 ? w->files.items[0].path : NULL;
    if (first != NULL &&
        (has_file(w, EI_RETIRED_MARKS "/", first, e) != 0 || has_file(w, "", first, e) != 1))
        return unknown(w, e);
    return DONE;
}

static enum outcome append_to(struct ei_write *w, const struct ei_table_snapshot *current,
                              struct ei_error *e) {
    const struct ei_manifest *m = current->state;
    if (m != NULL && ei_manifest_has_write(m, w))
        return DONE;
    if (w->in_doubt && (m == NULL || !ei_manifest_same_table(current->directory, w->target)))
        return unknown(w, e);
    if (m == NULL)
        return ei_fail(e, EI_NOT_FOUND, "table %s was dropped meanwhile", w->name);
    if (w->in_doubt && w->read != NULL &&
        m->sequence - ((const struct ei_manifest *)w->read->state)->sequence > EI_MANIFEST_COMMITS)
        return unknown(w, e); /* a DELETE may have no file to tell by */
    if (w->in_doubt && rule_out_earlier_commit(w, e) != DONE)
        return FAILED;
    if (ei_manifest_check(current, w, e) != 0) {
        w->in_doubt = false; /* the table has moved on, so no earlier request can still succeed */
        return FAILED;
    }
    free(w->superseded);
    w->superseded = ei_strdup(current->table.location);
    return propose(w, m, e);
}

static enum outcome append(struct ei_write *w, struct ei_error *e) {
    enum outcome outcome = TOO_LATE;
    for (int i = 0; outcome == TOO_LATE && i < ROUNDS_MAX; i++) {
        struct ei_table_snapshot current;
        outcome = ei_manifest_current(w, &current, e) < 0 ? FAILED : append_to(w, &current, e);
        ei_table_snapshot_release(&current);
    }
    return outcome;
}

/* 1: the catalog has the new table, or has had it; 0; or -1. */
static int was_created(const struct ei_write *w, struct ei_error *e) {
    char *path = NULL;
    int rc = w->pointer.load(w->pointer.data, &path, e);
    if (rc == 0)
        rc = path != NULL && ei_path_is_below(path, w->target)
                 ? 1
                 : has_file(w, "", EI_DROPPED_MARK, e);
    free(path);
    return rc;
}

/* The statement may have been built from the old table's columns, so it is only run again if the
 * winner has left them alone, or has given the table the columns that it is to get anyway. */
static void classify_conflict(const struct ei_write *w, struct ei_error *e) {
    struct ei_table_snapshot current;
    if (ei_manifest_current(w, &current, &(struct ei_error){0}) > 0 && w->replaced != NULL &&
        (ei_manifest_same_table(current.directory, w->replaced) ||
         ei_manifest_same_columns(&current.columns, &w->columns)))
        (void)ei_error_classify(e, EI_CONDITION_COMMIT_CONFLICT);
    ei_table_snapshot_release(&current);
}

static enum outcome create(struct ei_write *w, struct ei_error *e) {
    int created = w->in_doubt ? was_created(w, e) : 0;
    if (created != 0 || ei_staging_place(w, e) != 0)
        return created > 0 ? DONE : FAILED;
    enum outcome outcome = propose(w, &(struct ei_manifest){0}, e);
    /* Another gateway may have won with the same job. */
    if ((outcome == TOO_LATE || (outcome == FAILED && e->code == EI_EXISTS)) &&
        (w->in_doubt || w->claim != NULL) && (created = was_created(w, e)) != 0)
        return created > 0 ? DONE : FAILED;
    if (outcome == TOO_LATE && w->in_doubt)
        return unknown(w, e);
    if (outcome == TOO_LATE)
        classify_conflict(w, e);
    return outcome;
}

/* A write in doubt touches no file before it has asked the catalog. The staging directory stays
 * until the end: it tells expire.c that the files are no orphans. */
int ei_manifest_commit(struct ei_write *w, struct ei_error *e) {
    if (ei_staging_seal(w, e) != 0 || (!w->in_doubt && ei_staging_place(w, e) != 0) ||
        (w->base != NULL ? append(w, e) : create(w, e)) != DONE)
        return -1;
    ei_staging_remove(w);
    return 0;
}

void ei_manifest_abort(struct ei_write *w) {
    bool undoes = w->placed && !w->committed && !w->in_doubt && ei_staging_give_up(w);
    if (undoes && w->base == NULL)
        ei_storage_remove(&w->storage, w->target);
    for (size_t i = 0; undoes && w->base != NULL && i < w->files.count; i++) {
        char *path = ei_path_join(w->target, w->files.items[i].path);
        ei_storage_remove(&w->storage, path);
        free(path);
    }
    w->placed = w->placed && !undoes;
    ei_staging_remove(w);
}
