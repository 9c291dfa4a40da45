#include "storage/table/directory/internal.h"

#include "foundation/base/mem.h"
#include "foundation/os/shared_fs.h"

#include <dirent.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define REMOVE_TRIES 100
#define REMOVE_PAUSE_US 20000
#define NOTE_MAX_BYTES 65536

static const struct ei_file_system *file_system(const struct ei_write *w) {
    return !ei_is_far(w->target)        ? &ei_local_disk
           : ei_is_store_uri(w->target) ? &ei_own_store
                                        : &ei_object_store;
}

struct ei_storage ei_staging_storage(const struct ei_write *w) {
    return (struct ei_storage){w->storage.agent,
                               {w->storage.user.name, true, w->storage.user.session}};
}

int ei_staging_begin(struct ei_write *w, struct ei_error *e) {
    return file_system(w)->stage(w, e);
}

int ei_staging_seal(struct ei_write *w, struct ei_error *e) {
    if (w->counted)
        return 0;
    if (w->claim != NULL && file_system(w)->renames && ei_claim_take(w, e) != 0)
        return ei_claim_explain(w, e);
    if (w->form == EI_WRITE_FILE && w->files.count != 1)
        return ei_fail(e, EI_INTERNAL, "one file was to be written, there are %zu", w->files.count);
    ei_write_choose(w);
    w->counted = true;
    return 0;
}

int ei_staging_place(struct ei_write *w, struct ei_error *e) {
    w->placed = w->placed || file_system(w)->place(w, e) == 0;
    if (w->placed)
        return 0;
    if (e->code == EI_EXISTS)
        (void)ei_fail(e, EI_EXISTS, "%s was created by someone else in the meantime", w->target);
    return ei_claim_explain(w, e);
}

int ei_staging_move(const struct ei_write *w, struct ei_options moves, struct ei_error *e) {
    return moves.count > 0 ? file_system(w)->move(w, moves, e) : 0;
}

void ei_staging_remove(struct ei_write *w) {
    struct ei_error e;
    int rc;
    if (w->settled || w->staging == NULL)
        return;
    if (ei_is_far(w->staging)) {
        struct ei_far *f = ei_agent_take(w->storage.agent, ei_staging_storage(w).user);
        rc = ei_agent_give(f, ei_far_remove(f, w->staging, &e));
    } else {
        for (int i = 0; (rc = ei_remove_tree(w->staging, &e)) != 0 && i < REMOVE_TRIES; i++)
            (void)usleep(REMOVE_PAUSE_US);
    }
    if (rc != 0)
        ei_log(EI_LOG_WARN, "files of a statement are left: %s", e.text);
    else if (w->note != NULL)
        (void)unlink(w->note);
    w->settled = true;
}

/* ---- notes, by which staging directories are found after a crash ---- */

int ei_slip_write(const char *path, mode_t mode, const char *text, struct ei_error *e) {
    char *tmp = ei_asprintf("%s.%016" PRIx64 ".tmp", path, ei_random_u64());
    bool linked = symlink(text, tmp) == 0;
    bool done = linked && rename(tmp, path) == 0;
    if (linked && !done)
        (void)unlink(tmp);
    free(tmp);
    return done ? 0 : ei_write_file_atomic(path, mode, text, strlen(text), e); /* it is too long */
}

int ei_slip_read(const char *path, size_t max_bytes, struct ei_buf *out, struct ei_error *e) {
    ssize_t n = readlink(path, ei_buf_reserve(out, PATH_MAX), PATH_MAX);
    if (n < 0 || n == PATH_MAX)
        return ei_read_file(path, max_bytes, out, e);
    out->len += (size_t)n;
    out->data[out->len] = '\0';
    return 0;
}

int ei_staging_write_note(const char *note, const char *staging, struct ei_error *e) {
    char *notes = ei_write_parent(note);
    int rc = ei_mkdirs(notes, 0700, e) == 0 ? ei_slip_write(note, 0600, staging, e) : -1;
    free(notes);
    return rc;
}

char *ei_staging_read_note(const char *note) {
    struct ei_buf path = {0};
    if (ei_slip_read(note, NOTE_MAX_BYTES, &path, &(struct ei_error){0}) == 0 && path.len > 0 &&
        path.data[0] == '/' && strstr(path.data, "/" EI_HIDDEN_PREFIX) != NULL)
        return ei_buf_steal(&path);
    ei_buf_release(&path);
    return NULL;
}

void ei_staging_recover(const char *data_dir) {
    char *notes = ei_path_join(data_dir, EI_STAGING_NOTES);
    DIR *dir = opendir(notes);
    for (const struct dirent *entry; dir != NULL && (entry = readdir(dir)) != NULL;) {
        struct ei_write w = {.note = ei_path_join(notes, entry->d_name)};
        if (entry->d_name[0] != '.' && (w.staging = ei_staging_read_note(w.note)) != NULL) {
            char *parent = ei_write_parent(w.staging);
            ei_swap_recover_in(parent);
            free(parent);
            ei_staging_remove(&w);
        }
        free(w.staging);
        free(w.note);
    }
    if (dir != NULL)
        (void)closedir(dir);
    free(notes);
}
