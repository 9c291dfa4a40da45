/* VACUUM deletes the files in a table's directory that no retained version needs. */
#include "storage/table/delta/commit.h"

#include "foundation/base/mem.h"
#include "storage/table/delta/paths.h"

#include <sys/stat.h>
#include <unistd.h>

#define HOUR_MS 3.6e6
#define END_ATTEMPTS 20

struct vacuum {
    struct ei_delta_commit *c;
    const struct ei_storage *storage;
    int64_t cutoff_ms, bytes;
    bool lite;
    struct ei_map needed, removed; /* paths, and bare names */
    struct ei_strings files, directories;
};

/* A path that is not plainly relative may be another spelling of one in this directory, so its
 * last part protects every file of that name. */
static void note(struct vacuum *v, struct ei_map *set, const char *path, const char *stored) {
    const char *slash = strrchr(path, '/');
    (void)ei_map_put(set, path, v);
    if (slash != NULL &&
        (ei_delta_path_is_absolute(stored) || strstr(stored, "./") || strstr(stored, "//")))
        (void)ei_map_put(set, slash + 1, v);
}

static int note_files(struct vacuum *v, struct ei_error *e) {
    for (size_t i = 0; i < v->c->state->count; i++) {
        const struct ei_delta_entry *entry = v->c->state->items[i].entry;
        const struct ei_delta_file *f = entry->action.file;
        const struct ei_table_delete *vector;
        if (entry->path == NULL)
            continue;
        struct ei_map *set =
            entry->action.kind == EI_DELTA_ADD || ei_delta_number(f->time_ms, 0) > v->cutoff_ms
                ? &v->needed
                : &v->removed;
        if (ei_delta_vector_locate(v->c->memory, v->c->t->directory, f, &vector, e) != 0)
            return -1;
        note(v, set, entry->path, f->path.bytes);
        if (vector != NULL && vector->path != NULL)
            note(v, set, vector->path, vector->path);
    }
    return 0;
}

/* LITE only deletes what the log names. Checkpoints forget old removals, but commits do not. */
static int note_removals(struct vacuum *v, struct ei_error *e) {
    struct ei_delta_log log = v->c->w->log;
    struct ei_delta_listing l;
    int rc = ei_delta_list_log(log, 0, &l, e);
    for (size_t i = 0; rc == 0 && i < l.count; i++) {
        struct ei_arena a = {0};
        struct ei_delta_actions list = {0};
        if (l.items[i].kind == EI_LOG_COMMIT && l.items[i].modified_ms <= v->cutoff_ms)
            rc = ei_delta_read_json(&a, log, l.items[i].name, &list, NULL, e);
        for (const struct ei_delta_action *x = list.items; x < list.items + list.count; x++) {
            const struct ei_table_delete *vector;
            if (x->kind != EI_DELTA_REMOVE && x->kind != EI_DELTA_CDC)
                continue;
            note(v, &v->removed, ei_delta_entry_of(&a, log.directory, *x).path, "");
            (void)ei_delta_vector_locate(&a, log.directory, x->file, &vector, NULL);
            if (vector != NULL && vector->path != NULL)
                note(v, &v->removed, vector->path, "");
        }
        ei_arena_release(&a);
    }
    ei_delta_listing_release(&l);
    return rc;
}

static bool is_hidden(const struct vacuum *v, const char *name) {
    const struct ei_partition_spec *spec = &v->c->table.spec;
    for (size_t i = 0; i < spec->count; i++) {
        size_t len = strlen(spec->items[i].name);
        if (strncmp(name, spec->items[i].name, len) == 0 && name[len] == '=')
            return false;
    }
    /* Tools that give a Delta table Iceberg's metadata too keep it in "metadata". */
    return name[0] == '.' || (name[0] == '_' && strcmp(name, "_change_data") != 0) ||
           strcmp(name, "metadata") == 0;
}

static bool is_link(const struct vacuum *v, const char *path) {
    struct stat st;
    ei_rights_take(&v->storage->rights);
    bool link = !ei_is_far(path) && lstat(path, &st) == 0 && S_ISLNK(st.st_mode);
    ei_rights_return(&v->storage->rights);
    return link;
}

/* It enters neither a link nor another table. */
static int search(struct vacuum *v, const char *directory, bool root, struct ei_error *e) {
    struct ei_arena *a = v->c->memory;
    struct ei_storage_list l = {0};
    int rc = ei_storage_list(v->storage, directory, &l, e);
    for (size_t i = 0; !root && i < l.count; i++)
        l.count = strcmp(l.items[i].name, "_delta_log") == 0 ? 0 : l.count;
    for (const struct ei_storage_entry *f = l.items; rc == 0 && f < l.items + l.count; f++) {
        const char *path = ei_arena_printf(a, "%s/%s", directory, f->name);
        bool old = f->changed_ms <= v->cutoff_ms;
        if (is_hidden(v, f->name) || (f->directory && is_link(v, path)))
            continue;
        if (f->directory) {
            rc = search(v, path, false, e);
            if (old)
                EI_LIST_ADD(a, &v->directories, path);
        } else if (old && !ei_map_get(&v->needed, path) && !ei_map_get(&v->needed, f->name) &&
                   (!v->lite || ei_map_get(&v->removed, path))) {
            EI_LIST_ADD(a, &v->files, path);
            v->bytes += f->bytes;
        }
    }
    ei_storage_list_release(&l);
    return rc;
}

static int choose_cutoff(struct vacuum *v, struct ei_error *e) {
    struct ei_delta_commit *c = v->c;
    struct ei_value hours = ei_delta_argument(c->t, "retain_hours");
    int64_t usual_ms = ei_delta_property(&c->table, EI_DELTA_FILE_RETENTION);
    double ms = hours.kind != EI_VALUE_NULL ? hours.real * HOUR_MS : (double)usual_ms;
    bool checks = !ei_delta_setting_is(c->t, "retentionDurationCheck.enabled", "false") &&
                  !ei_delta_number(ei_delta_argument(c->t, "force"), false);
    if (usual_ms < 0 || !(ms >= 0))
        return ei_fail_as(e, EI_INVALID, EI_CONDITION_ILLEGAL, "VACUUM: %s is no valid duration",
                          usual_ms < 0 ? EI_DELTA_FILE_RETENTION : "RETAIN");
    if (checks && ms < (double)usual_ms)
        return ei_fail_as(e, EI_INVALID, EI_CONDITION_ILLEGAL,
                          "VACUUM of %s with a retention below %g hours can delete files that "
                          "running statements need; if there are none, set " EI_DELTA_SETTING
                          "retentionDurationCheck.enabled to false, or call vacuum with "
                          "force => true",
                          c->t->table.name, (double)usual_ms / HOUR_MS);
    v->cutoff_ms = c->now_ms - (int64_t)EI_MIN(ms, (double)c->now_ms);
    ei_delta_parameter(c, "retentionCheckEnabled", checks ? "true" : "false");
    ei_delta_property_set(c->memory, &c->parameters, "defaultRetentionMillis", usual_ms);
    if (hours.kind != EI_VALUE_NULL)
        ei_delta_property_set(c->memory, &c->parameters, "specifiedRetentionMillis",
                              c->now_ms - v->cutoff_ms);
    return 0;
}

/* Only a record: the files are gone whether or not it is written. */
static void log_end(const struct vacuum *v, size_t deleted) {
    struct ei_transaction *t = v->c->t;
    struct ei_table_snapshot now;
    struct ei_error e;
    bool again = true;
    for (int i = 0; again && i < END_ATTEMPTS && ei_table_snapshot(&t->table, NULL, &now, &e) == 0;
         i++) {
        struct ei_delta_commit c = ei_delta_commit_on(v->c->memory, t, &now);
        c.table = ei_delta_definition_copy(c.memory, &ei_delta_table(&now)->definition);
        c.operation = "VACUUM END";
        c.data_change = false;
        ei_delta_parameter(&c, "status", deleted == v->files.count ? "COMPLETED" : "FAILED");
        ei_delta_metric(&c, "numDeletedFiles", (int64_t)deleted);
        ei_delta_metric(&c, "numVacuumedDirectories", (int64_t)v->directories.count + 1);
        again = ei_delta_protocol_check(t->directory, c.state->protocol, true, &e) == 0 &&
                ei_delta_commit(&c, &e) != 0 && e.code == EI_STALE;
        ei_table_snapshot_release(&now);
    }
}

/* A lost race for the first commit starts the search again, so it has seen every RESTORE. */
static int delete_files(struct vacuum *v, struct ei_error *e) {
    struct ei_delta_commit *c = v->c;
    bool logs = !ei_delta_setting_is(c->t, "vacuum.logging.enabled", "false") &&
                (v->files.count > 0 || strcmp(c->w->procedure->name, EI_PROCEDURE_EXPIRE) != 0);
    size_t deleted = 0;
    c->id = ei_delta_uuid(c->memory); /* finding this commit would not mean that all is done */
    c->operation = "VACUUM START";
    c->data_change = false;
    ei_delta_metric(c, "numFilesToDelete", (int64_t)v->files.count);
    ei_delta_metric(c, "sizeOfDataToDelete", v->bytes);
    if (logs && ei_delta_commit(c, e) != 0)
        return -1;
    for (; deleted < v->files.count; deleted++) {
        ei_delta_remove_file(v->storage, v->files.items[deleted]);
        if (ei_storage_exists(v->storage, v->files.items[deleted], e) != 0)
            break;
    }
    ei_rights_take(&v->storage->rights);
    for (size_t i = 0; i < v->directories.count && !ei_is_far(c->t->directory); i++)
        (void)rmdir(v->directories.items[i]);
    ei_rights_return(&v->storage->rights);
    if (logs)
        log_end(v, deleted);
    return deleted < v->files.count
               ? ei_fail(e, EI_IO, "VACUUM cannot delete %s: check its permissions",
                         v->files.items[deleted])
               : 0;
}

int ei_delta_vacuum(struct ei_delta_commit *c, struct ei_error *e) {
    struct vacuum v = {c, &c->t->table.storage,
                       .lite = ei_delta_number(ei_delta_argument(c->t, "lite"), false)};
    bool dry = ei_delta_number(ei_delta_argument(c->t, "dry_run"), false);
    bool found = choose_cutoff(&v, e) == 0 && note_files(&v, e) == 0 &&
                 (!v.lite || note_removals(&v, e) == 0) &&
                 search(&v, c->t->directory, true, e) == 0;
    struct ei_strings paths = dry ? v.files : (struct ei_strings){&c->t->directory, 1};
    ei_map_release(&v.needed);
    ei_map_release(&v.removed);
    ei_delta_result(c, "path STRING", NULL);
    for (size_t i = 0; i < paths.count; i++)
        ei_delta_result(
            c, NULL,
            (struct ei_value[]){ei_value_string(ei_delta_path_qualify(c->memory, paths.items[i]))});
    return !found ? -1 : dry ? 0 : delete_files(&v, e);
}
