/* The procedures that delete files. A file stays if anything that stays has its name, in whatever
 * directory: writers spell one path in many ways, and the names are unique. */
#include "storage/table/iceberg/procedures.h"

#include "foundation/base/mem.h"
#include "storage/connector/pairs.h"

#include <inttypes.h>
#include <sys/stat.h>

#define DAY_MS 86400000LL
#define SNAPSHOT_AGE_MS (5 * DAY_MS)
#define ORPHAN_AGE_MS (3 * DAY_MS)
#define DIRECTORY_DEPTH_MAX 32

/* After the three kinds of content, in the order of the result. */
enum { MANIFEST = EI_ICEBERG_EQUALITY + 1, MANIFEST_LIST, STATISTICS, KINDS };

struct collector {
    struct ei_iceberg_commit *c;
    const struct ei_iceberg_metadata *m;
    struct ei_map names, manifests; /* that were visited */
    bool sweeping;                  /* what is first seen now is garbage */
    int64_t swept[KINDS];
};

static int collector_init(struct collector *g, struct ei_iceberg_commit *c, struct ei_error *e) {
    *g = (struct collector){c, &c->base->metadata};
    return ei_iceberg_flag(g->m, "gc.enabled", true)
               ? 0
               : EI_ICEBERG_ILLEGAL(
                     e, "table %s has gc.enabled=false, since other tables may use its files",
                     c->base->ref.name);
}

static void collector_release(struct collector *g) {
    ei_map_release(&g->names);
    ei_map_release(&g->manifests);
}

static void visit(struct collector *g, const char *path, int64_t kind) {
    if (ei_map_put(&g->names, ei_iceberg_base_name(path), g) == NULL && g->sweeping)
        g->swept[kind] += ei_iceberg_commit_retire(g->c, path);
}

static int visit_entry(void *data, const struct ei_iceberg_entry *f, struct ei_error *e) {
    if (f->status != EI_ICEBERG_DELETED)
        visit(data, f->path, f->content);
    return 0;
}

static int visit_snapshot(struct collector *g, const struct ei_iceberg_snapshot *s,
                          struct ei_error *e) {
    static const char *const LISTS[] = {"statistics", "partition-statistics"};
    struct ei_iceberg_manifests list = {0};
    struct ei_arena a = {0};
    int rc = ei_iceberg_manifests(&a, g->c->base, s, &list, e);
    for (size_t i = 0; rc == 0 && i < list.count; i++) {
        if (ei_map_put(&g->manifests, list.items[i].path, g) == NULL)
            rc = ei_iceberg_each_entry(g->c->base, &list.items[i], visit_entry, g, e);
        visit(g, list.items[i].path, MANIFEST);
    }
    visit(g, s->manifest_list, MANIFEST_LIST);
    for (size_t i = 0; i < EI_ARRAY_LEN(LISTS); i++)
        visit(g,
              ei_doc_text(ei_iceberg_element(g->m->json, LISTS[i], "snapshot-id", s->id),
                          "statistics-path"),
              STATISTICS);
    ei_arena_release(&a);
    return rc;
}

static int visit_table(struct collector *g, struct ei_error *e) {
    const struct ei_iceberg_table *t = g->c->base;
    int rc = 0;
    visit(g, t->file, 0);
    visit(g, ei_arena_printf(&g->c->memory, "%s/metadata/" EI_ICEBERG_VERSION_HINT, t->root), 0);
    EI_DOC_EACH(entry, t->metadata.json, "metadata-log") {
        visit(g, ei_doc_text(entry, "metadata-file"), 0);
    }
    for (size_t i = 0; rc == 0 && i < t->metadata.snapshots.count; i++)
        rc = visit_snapshot(g, &t->metadata.snapshots.items[i], e);
    return rc;
}

int ei_iceberg_purge(const struct ei_table_ref *table, struct ei_error *e) {
    struct ei_iceberg_table t;
    struct ei_iceberg_commit c = {.base = &t};
    struct collector g = {0};
    int rc = ei_iceberg_open(table, &t, e) == 0 ? collector_init(&g, &c, e) : -1;
    g.sweeping = true;
    if (rc == 0)
        rc = visit_table(&g, e);
    for (size_t i = 0; rc == 0 && i < c.obsolete.count; i++)
        ei_storage_remove(&table->storage, c.obsolete.items[i]);
    collector_release(&g);
    ei_iceberg_commit_release(&c);
    ei_iceberg_close(&t);
    return rc;
}

/* ---- expire_snapshots ---- */

enum fate { UNREFERENCED, EXPIRED, KEPT, HEAD };

struct retention {
    int64_t now_ms, cutoff_ms, snapshots, ref_age_ms;
};

/* False: the reference itself has expired. */
static bool retain_ref(const struct ei_iceberg_metadata *m, const char *name, struct retention r,
                       enum fate *fates) {
    json_object *ref = ei_iceberg_ref(m, name);
    const struct ei_iceberg_snapshot *head = ei_iceberg_head(m, name);
    int64_t age_ms = ei_doc_int(ref, "max-snapshot-age-ms", 0), seen = 0;
    bool keeps = true;
    if (strcmp(name, EI_ICEBERG_MAIN) != 0 &&
        r.now_ms - head->time_ms > ei_doc_int(ref, "max-ref-age-ms", r.ref_age_ms))
        return false;
    fates[head - m->snapshots.items] = HEAD;
    EI_ICEBERG_ANCESTORS(s, m, ei_doc_is(ref, "type", "branch") ? head : NULL) {
        enum fate *fate = &fates[s - m->snapshots.items];
        keeps = keeps && (seen++ < ei_doc_int(ref, "min-snapshots-to-keep", r.snapshots) ||
                          s->time_ms >= (age_ms > 0 ? r.now_ms - age_ms : r.cutoff_ms));
        if (*fate < KEPT)
            *fate = keeps ? KEPT : EXPIRED;
    }
    return true;
}

static int decide(struct ei_iceberg_call *call, struct ei_iceberg_commit *c, enum fate *fates,
                  struct ei_error *e) {
    const struct ei_iceberg_metadata *m = &c->base->metadata;
    const struct ei_value named = ei_iceberg_argument(call, "snapshot_ids"),
                          before = ei_iceberg_argument(call, "older_than");
    int64_t age_ms = ei_iceberg_number(m, "history.expire.max-snapshot-age-ms", SNAPSHOT_AGE_MS);
    struct retention r = {
        .now_ms = ei_unix_ms(),
        .snapshots = ei_iceberg_number_argument(
            call, "retain_last", ei_iceberg_number(m, "history.expire.min-snapshots-to-keep", 1)),
        .ref_age_ms = ei_iceberg_number(m, "history.expire.max-ref-age-ms", INT64_MAX)};
    r.cutoff_ms =
        before.kind != EI_VALUE_NULL ? before.integer / 1000 : r.now_ms - EI_MAX(age_ms, 0);
    if (r.snapshots < 1)
        return EI_ICEBERG_ILLEGAL(e, "the number of snapshots to retain must be at least 1");
    EI_DOC_MEMBERS(ref, m->json, "refs") {
        ei_iceberg_require_ref(c->request, m, ref.key);
        if (!retain_ref(m, ref.key, r, fates))
            ei_doc_set_text(ei_iceberg_update(c->request, "remove-snapshot-ref"), "ref-name",
                            ref.key);
    }
    for (size_t i = 0; i < m->snapshots.count; i++)
        if (fates[i] == UNREFERENCED)
            fates[i] = m->snapshots.items[i].time_ms >= r.cutoff_ms ? KEPT : EXPIRED;
    for (size_t i = 0; i < named.count; i++) {
        const struct ei_iceberg_snapshot *s = ei_iceberg_snapshot(m, named.items[i].integer);
        if (s != NULL && fates[s - m->snapshots.items] == HEAD)
            return EI_ICEBERG_ILLEGAL(
                e, "snapshot %" PRId64 " cannot expire while a branch or tag refers to it", s->id);
        if (s != NULL)
            fates[s - m->snapshots.items] = EXPIRED;
    }
    return 0;
}

int ei_iceberg_expire(struct ei_iceberg_call *call, struct ei_iceberg_commit *c,
                      struct ei_error *e) {
    const struct ei_iceberg_snapshot *all = c->base->metadata.snapshots.items;
    size_t count = c->base->metadata.snapshots.count;
    enum fate *fates = ei_arena_calloc(&c->memory, count, sizeof *fates);
    json_object *update = NULL;
    struct collector g;
    int rc = collector_init(&g, c, e) == 0 ? decide(call, c, fates, e) : -1;
    for (size_t i = 0; i < count; i++) {
        if (fates[i] != EXPIRED)
            continue;
        /* REST servers before Iceberg 1.9 take only one snapshot in an update. */
        if (update == NULL || call->t->pointer.update != NULL)
            update = ei_iceberg_update(c->request, "remove-snapshots");
        ei_doc_append(update, "snapshot-ids", json_object_new_int64(all[i].id));
    }
    for (size_t i = 0; rc == 0 && update != NULL && i < 2 * count; i++) {
        g.sweeping = i >= count;
        if ((fates[i % count] == EXPIRED) == g.sweeping)
            rc = visit_snapshot(&g, &all[i % count], e);
    }
    collector_release(&g);
    return rc == 0 ? ei_iceberg_return(call, g.swept) : -1;
}

/* ---- remove_orphan_files ---- */

struct orphans {
    struct collector g;
    struct ei_table_rows *result;
    int64_t cutoff_ms;
    bool dry;
};

/* What a link leads to is not the table's. */
static bool is_link(const char *path) {
    struct stat st;
    return path[0] == '/' && lstat(path, &st) == 0 && S_ISLNK(st.st_mode);
}

static int find_orphans(struct orphans *o, const char *directory, int depth, struct ei_error *e) {
    struct ei_iceberg_commit *c = o->g.c;
    struct ei_storage_list list = {0};
    int rc = ei_storage_list(&c->base->ref.storage, directory, &list, e);
    for (size_t i = 0; rc == 0 && i < list.count; i++) {
        const struct ei_storage_entry *f = &list.items[i];
        bool hidden = (f->name[0] == '.' || f->name[0] == '_') && strchr(f->name, '=') == NULL;
        if (hidden || ei_map_get(&o->g.names, f->name) != NULL)
            continue;
        const char *path = ei_arena_printf(&c->memory, "%s/%s", directory, f->name);
        if (f->directory) {
            rc = depth < DIRECTORY_DEPTH_MAX && !is_link(path) ? find_orphans(o, path, depth + 1, e)
                                                               : 0;
        } else if (f->changed_ms < o->cutoff_ms) {
            const struct ei_value row =
                ei_value_string(ei_iceberg_spell(&c->memory, c->base, path));
            ei_table_rows_add(o->result, &row);
            if (!o->dry)
                EI_LIST_ADD(&c->memory, &c->obsolete, path);
        }
    }
    ei_storage_list_release(&list);
    return rc;
}

int ei_iceberg_remove_orphans(struct ei_iceberg_call *call, struct ei_iceberg_commit *c,
                              struct ei_error *e) {
    const struct ei_iceberg_table *t = c->base;
    const char *location = ei_iceberg_text_argument(call, "location");
    int64_t now_ms = ei_unix_ms();
    struct orphans o = {
        .result = &call->t->result,
        .cutoff_ms =
            ei_iceberg_number_argument(call, "older_than", (now_ms - ORPHAN_AGE_MS) * 1000) / 1000,
        .dry = ei_iceberg_number_argument(call, "dry_run", false) != 0};
    if (o.cutoff_ms > now_ms - DAY_MS)
        return EI_ICEBERG_ILLEGAL(e, "Cannot remove orphan files with an interval less than 24 "
                                     "hours: writes that are running would lose their files");
    const char *mismatch = ei_iceberg_text_argument(call, "prefix_mismatch_mode");
    if (ei_iceberg_text_argument(call, "file_list_view") != NULL ||
        (mismatch != NULL && !ei_word_in(mismatch, "error ignore")))
        return ei_fail_as(e, EI_UNSUPPORTED, EI_CONDITION_UNSUPPORTED,
                          "remove_orphan_files does not support file_list_view, nor another "
                          "prefix_mismatch_mode than ERROR and IGNORE");
    if (location == NULL) /* the copy of a directory still has the original's location */
        location = call->t->pointer.load != NULL ? t->metadata.location : t->root;
    if ((location = ei_iceberg_resolve_target(&c->memory, t, location, e)) == NULL ||
        collector_init(&o.g, c, e) != 0)
        return -1;
    int rc = visit_table(&o.g, e) == 0 ? find_orphans(&o, location, 0, e) : -1;
    collector_release(&o.g);
    return rc;
}
