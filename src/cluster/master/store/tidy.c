/* Names that go by themselves: the trash, tables that were dropped, and what jobs have left. */
#include "foundation/base/mem.h"
#include "cluster/master/jobs/jobs.h"
#include "cluster/master/store/store.h"
#include "cluster/master/tables/use.h"
#include "foundation/model/shelf.h"
#include "foundation/os/os.h"

#include <stdlib.h>

#define TRASH_MS INT64_C(86400000)
#define CHECKPOINT_MS INT64_C(3600000)
#define TIDY_EVERY_MS 5000
#define WRITES_LONGER 4 /* than a dropped table: a gateway may wait for a master */
#define AT_ONCE_MAX 1000

/* Each hour "Current" gets the time as its name; a day later that goes. Both may be shorter. */
static void look_at_trash(const struct ei_name *trash, int64_t now_ms, struct ei_buf *entry) {
    int64_t keep_ms =
        trash != NULL && trash->read_ms <= EI_TRASH_MS_MAX ? trash->read_ms : TRASH_MS;
    for (uint32_t i = 0; trash != NULL && trash->sums != NULL && i < trash->count; i++) {
        const struct ei_name *at = trash->children[i];
        struct ei_buf path = {0};
        char *end;
        int64_t then_ms = strtoll(at->name, &end, 10);
        ei_name_path(at, &path);
        char *to = ei_asprintf("%.*s%lld", (int)(path.len - strlen(at->name)), path.data,
                               (long long)now_ms);
        if (strcmp(at->name, "Current") == 0 &&
            now_ms - at->read_ms > EI_MIN(keep_ms, CHECKPOINT_MS))
            ei_names_entry_add(entry, &(struct ei_name_change){EI_NAME_RENAME, 0, path.data, to});
        else if (*end == '\0' && then_ms > 0 && now_ms - then_ms > keep_ms)
            ei_names_entry_add(entry,
                               &(struct ei_name_change){EI_NAME_REMOVE, EI_NAME_DEEP, path.data});
        ei_buf_release(&path);
        free(to);
    }
}

static const struct ei_name *find(const struct ei_master *m, const char *uri) {
    static const struct ei_names_user SUPER = {"", "", true};
    const struct ei_name *at =
        ei_names_find(ei_store_names(m), &SUPER, uri + ei_uri_prefix(uri), NULL);
    return at != NULL && at->sums != NULL ? at : NULL;
}

/* job-N goes with that job; of a statement nobody knows while it is planned. */
static bool is_left(const struct ei_master *m, const struct ei_name *at, int64_t old_ms) {
    if (strncmp(at->name, "job-", 4) != 0)
        return at->read_ms < old_ms;
    const struct ei_job *job = ei_job_find(m, strtoull(at->name + 4, NULL, 10));
    return job == NULL || (ei_job_finished(job) &&
                           ei_state_job(ei_journal_committed(m->journal), job->id) == NULL);
}

static bool expires(const struct ei_master *m, const struct ei_name *file) {
    return file != NULL &&
           (strncmp(file->name, EI_MANIFEST_PREFIX, strlen(EI_MANIFEST_PREFIX)) != 0 ||
            file->changed_ms > ei_last_backup_ms(m));
}

/* Files that UPDATE, DELETE or MERGE has replaced go like dropped tables. */
static void look_at_retired(struct ei_path_uses *uses, const struct ei_name *table, int64_t old_ms,
                            struct ei_buf *entry) {
    const struct ei_name *marks = ei_name_child(table, EI_RETIRED_MARKS);
    for (uint32_t i = 0;
         marks != NULL && marks->sums != NULL && i < EI_MIN(marks->count, (uint32_t)AT_ONCE_MAX);
         i++) {
        const struct ei_name *mark = marks->children[i];
        char *file = ei_asprintf(EI_STORE_TABLES "/%s/%s", table->name, mark->name);
        struct ei_buf path = {0};
        bool over = false;
        ei_name_path(mark, &path);
        const char *next = expires(uses->master, ei_name_child(table, mark->name))
                               ? file + ei_uri_prefix(file)
                               : path.data;
        if (mark->changed_ms < old_ms && !ei_path_is_used(uses, file, &over))
            ei_names_entry_add(entry, &(struct ei_name_change){EI_NAME_REMOVE, EI_NAME_DEEP, next});
        ei_buf_release(&path);
        free(file);
    }
}

static void look_at_own(struct ei_path_uses *uses, bool tables, int64_t old_ms,
                        struct ei_buf *entry) {
    const struct ei_master *m = uses->master;
    const char *uri = tables ? EI_STORE_TABLES : EI_STORE_WRITES;
    const struct ei_name *all = find(m, uri);
    for (uint32_t i = 0, gone = 0; all != NULL && i < all->count && gone < AT_ONCE_MAX; i++) {
        const struct ei_name *at = all->children[i],
                             *mark = tables ? ei_name_child(at, EI_DROPPED_MARK) : NULL;
        if (tables && mark == NULL)
            look_at_retired(uses, at, old_ms, entry);
        if (tables ? mark == NULL || mark->changed_ms >= old_ms : !is_left(m, at, old_ms))
            continue;
        char *path = ei_path_join(uri, at->name);
        bool over = false;
        if (!ei_path_is_used(uses, path, &over)) {
            ei_names_entry_add(entry, &(struct ei_name_change){EI_NAME_REMOVE, EI_NAME_DEEP,
                                                               path + ei_uri_prefix(path)});
            gone++;
        }
        free(path);
    }
}

void ei_store_tidy(struct ei_master *m, int64_t now_us) {
    struct ei_store_part *s = m->store;
    if (now_us < s->tidy_us)
        return;
    int64_t now_ms = ei_unix_ms(), age_ms = (int64_t)ei_env_number("EIDER_TEST_DROPPED_AGE_MS");
    const struct ei_name *homes = find(m, "hdfs:///user");
    struct ei_buf entry = {0};
    age_ms = age_ms > 0 ? age_ms : EI_DROPPED_AGE_MS;
    s->tidy_us = now_us + EI_MIN(age_ms, TIDY_EVERY_MS) * 1000;
    ei_names_entry_begin(&entry, &(struct ei_names_user){EI_NAMES_ITSELF, "", true}, now_ms);
    size_t empty = entry.len;
    for (uint32_t i = 0; homes != NULL && i < homes->count; i++)
        look_at_trash(ei_name_child(homes->children[i], ".Trash"), now_ms, &entry);
    struct ei_path_uses uses = {m};
    look_at_own(&uses, true, now_ms - age_ms, &entry);
    look_at_own(&uses, false, now_ms - WRITES_LONGER * age_ms, &entry);
    ei_path_uses_release(&uses);
    if (entry.len > empty)
        ei_store_submit(m, &entry);
    ei_buf_release(&entry);
}
