/* Makes a snapshot from its parent's manifests. Those that lose a file are rewritten, many small
 * ones are merged, and the rest is listed again. */
#include "storage/table/iceberg/commit.h"

#include "foundation/base/mem.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

#define MANIFEST_BYTES (8 << 20)
#define MANIFEST_ENTRIES_MAX 10000 /* so that removing a file rewrites little */
#define MERGE_COUNT 100

struct producer {
    struct ei_iceberg_commit *c;
    const struct ei_iceberg_metadata *m;
    struct ei_iceberg_delta *d;
    int64_t id, sequence, target_bytes;
    struct ei_map removed; /* the paths of data files */
    int64_t oldest_data;   /* no data file that stays has a lower sequence number */
    struct ei_iceberg_manifests out;
    /* The entries for the next manifest, which have one spec and kind of content. */
    struct ei_iceberg_entries pending;
    int64_t pending_bytes;
    bool hit;
    struct ei_buf key;
    struct ei_arena scratch;
};

void ei_iceberg_delta_release(struct ei_iceberg_delta *d) {
    ei_map_release(&d->removed_deletes);
    ei_map_release(&d->partitions);
}

const char *ei_iceberg_delete_key(struct ei_arena *a, const struct ei_iceberg_entry *f) {
    return ei_arena_printf(a, "%" PRId64 " %s", f->vector_offset, f->path);
}

/* ---- writing manifests ---- */

static int write_manifest(struct producer *p, struct ei_iceberg_entries entries,
                          struct ei_error *e) {
    struct ei_iceberg_manifest m;
    struct ei_buf file = {0};
    int rc = ei_iceberg_manifest_encode(&p->c->memory, p->m, entries, &m, &file, e);
    if (rc == 0 &&
        (m.path = ei_iceberg_commit_file(p->c, "metadata", "", ".avro", &file, e)) == NULL)
        rc = -1;
    ei_buf_release(&file);
    m.snapshot_id = p->id;
    m.sequence = p->sequence;
    m.min_sequence = EI_MIN(m.min_sequence, p->sequence);
    EI_LIST_ADD(&p->c->memory, &p->out, m);
    p->d->created_manifests++;
    return rc;
}

static int by_partition(const void *left, const void *right) {
    const struct ei_iceberg_entry *a = left, *b = right;
    size_t count = a->spec->fields.count;
    int order =
        ei_value_compare(ei_value_items(a->partition, count), ei_value_items(b->partition, count));
    return order != 0 ? order : strcmp(a->path, b->path);
}

static size_t manifests_for(const struct producer *p, int64_t entries, int64_t bytes) {
    return (size_t)EI_MAX((entries - 1) / MANIFEST_ENTRIES_MAX, (bytes - 1) / p->target_bytes) + 1;
}

/* Entries for several manifests are sorted, so that a query can skip most of them. */
static int flush(struct producer *p, struct ei_error *e) {
    struct ei_iceberg_entries all = p->pending;
    size_t parts = EI_MIN(manifests_for(p, (int64_t)all.count, p->pending_bytes), all.count);
    int rc = 0;
    if (parts > 1)
        qsort(all.items, all.count, sizeof *all.items, by_partition);
    for (size_t i = 0; rc == 0 && i < parts; i++) {
        size_t first = all.count * i / parts, end = all.count * (i + 1) / parts;
        rc = write_manifest(p, (struct ei_iceberg_entries){all.items + first, end - first}, e);
    }
    p->pending = (struct ei_iceberg_entries){0};
    p->pending_bytes = 0;
    ei_arena_release(&p->scratch);
    return rc;
}

static int add_new(struct producer *p, int content, const struct ei_iceberg_spec *spec,
                   struct ei_error *e) {
    for (size_t i = 0; i < p->d->added.count; i++) {
        struct ei_iceberg_entry f = p->d->added.items[i];
        if (f.spec != spec || f.content != content)
            continue;
        f.status = EI_ICEBERG_ADDED;
        f.snapshot_id = p->id;
        ei_iceberg_count_file(p->d, &f);
        EI_LIST_ADD(&p->scratch, &p->pending, f);
    }
    return flush(p, e);
}

/* ---- the parent's manifests ---- */

static bool is_removed(struct producer *p, const struct ei_iceberg_entry *f) {
    if (f->content == EI_ICEBERG_DATA)
        return ei_map_get(&p->removed, f->path) != NULL;
    const char *target = ei_iceberg_delete_target(f, &p->key);
    const char *key = ei_iceberg_delete_key(&p->scratch, f);
    return (p->removed.count > 0 && f->sequence < p->oldest_data) ||
           (target != NULL && ei_map_get(&p->removed, target) != NULL) ||
           ei_map_get(&p->d->removed_deletes, key) != NULL ||
           (p->d->needed_deletes != NULL && ei_map_get(p->d->needed_deletes, key) == NULL);
}

static int look(void *data, const struct ei_iceberg_entry *f, struct ei_error *e) {
    struct producer *p = data;
    p->hit = p->hit || (f->status != EI_ICEBERG_DELETED && is_removed(p, f));
    return 0;
}

static int carry(void *data, const struct ei_iceberg_entry *f, struct ei_error *e) {
    struct producer *p = data;
    if (f->status == EI_ICEBERG_DELETED)
        return 0;
    struct ei_iceberg_entry copy = ei_iceberg_entry_copy(&p->scratch, f);
    copy.status = is_removed(p, f) ? EI_ICEBERG_DELETED : EI_ICEBERG_EXISTING;
    if (copy.status == EI_ICEBERG_DELETED) {
        copy.snapshot_id = p->id;
        ei_iceberg_count_file(p->d, &copy);
    }
    EI_LIST_ADD(&p->scratch, &p->pending, copy);
    return 0;
}

static bool may_hold(const struct ei_column_stats *range, struct ei_value v) {
    return v.kind == EI_VALUE_NULL || (v.kind == EI_VALUE_REAL && isnan(v.real)) ||
           range->upper.kind == EI_VALUE_NULL ||
           (ei_value_compare(range->lower, v) <= 0 && ei_value_compare(v, range->upper) <= 0);
}

static bool may_lose_files(struct producer *p, const struct ei_iceberg_spec *spec,
                           const struct ei_iceberg_manifest *m) {
    const struct ei_iceberg_delta *d = p->d;
    if (m->content != EI_ICEBERG_DATA)
        return d->removed.count > 0 || d->removed_deletes.count > 0 || d->needed_deletes != NULL;
    const struct ei_column_stats *ranges = ei_iceberg_partition_ranges(&p->scratch, spec, m);
    for (size_t i = 0; i < d->removed.count; i++) {
        const struct ei_table_file *f = d->removed.items[i];
        bool inside = f->spec->id == m->spec_id;
        for (size_t k = 0; inside && ranges != NULL && k < spec->fields.count; k++)
            inside = may_hold(&ranges[k], f->partition[k]);
        if (inside)
            return true;
    }
    return false;
}

static int64_t live_files(const struct ei_iceberg_manifest *m) {
    return (int64_t)(int32_t)m->files[EI_ICEBERG_ADDED] + (int32_t)m->files[EI_ICEBERG_EXISTING];
}

static bool is_small(const struct producer *p, const struct ei_iceberg_manifest *m) {
    return m->bytes < p->target_bytes / 2 && live_files(m) < MANIFEST_ENTRIES_MAX / 2;
}

/* Version 1 may lack what a new list needs. */
static bool lacks_counts(const struct ei_iceberg_manifest *m) {
    bool lacks = m->snapshot_id == EI_ICEBERG_NONE;
    for (size_t i = 0; i < EI_ARRAY_LEN(m->files); i++)
        lacks |= m->files[i] < 0 || m->rows[i] < 0;
    return lacks;
}

/* The manifests of one spec and kind of content. */
static int carry_group(struct producer *p, const struct ei_iceberg_spec *spec,
                       struct ei_iceberg_manifests group, struct ei_error *e) {
    int64_t small = 0;
    for (size_t i = 0; i < group.count; i++)
        small += is_small(p, &group.items[i]);
    bool merges =
        ei_iceberg_flag(p->m, "commit.manifest-merge.enabled", true) && small > 1 &&
        !p->d->optional &&
        small + 1 >= ei_iceberg_number(p->m, "commit.manifest.min-count-to-merge", MERGE_COUNT);
    bool clusters =
        p->d->clustered == spec && group.count > 0 &&
        (group.count > 1 || manifests_for(p, live_files(group.items), group.items->bytes) > 1);
    if (merges || clusters)
        ei_iceberg_prefetch(&p->c->table, group);
    for (size_t i = 0; i < group.count; i++) {
        const struct ei_iceberg_manifest *m = &group.items[i];
        p->hit = clusters || (merges && is_small(p, m)) || lacks_counts(m);
        if (!p->hit && may_lose_files(p, spec, m) &&
            ei_iceberg_each_entry(&p->c->table, m, look, p, e) != 0)
            return -1;
        if (!p->hit) {
            EI_LIST_ADD(&p->c->memory, &p->out, *m);
            p->d->kept_manifests++;
            continue;
        }
        bool fits = manifests_for(p, (int64_t)p->pending.count + live_files(m),
                                  p->pending_bytes + m->bytes) == 1;
        if ((!clusters && !fits && flush(p, e) != 0) ||
            ei_iceberg_each_entry(&p->c->table, m, carry, p, e) != 0)
            return -1;
        p->pending_bytes += m->bytes;
        p->d->replaced_manifests++;
    }
    return flush(p, e);
}

static int make_manifests(struct producer *p, struct ei_iceberg_manifests old, int content,
                          struct ei_error *e) {
    for (size_t s = p->m->specs.count; s-- > 0;) {
        const struct ei_iceberg_spec *spec = &p->m->specs.items[s];
        struct ei_iceberg_manifests group = {0};
        for (size_t i = 0; i < old.count; i++)
            if (old.items[i].content == content &&
                ei_iceberg_spec(p->m, old.items[i].spec_id) == spec &&
                ei_iceberg_has_live_files(&old.items[i]))
                EI_LIST_ADD(&p->c->memory, &group, old.items[i]);
        if (add_new(p, content, spec, e) != 0 || carry_group(p, spec, group, e) != 0)
            return -1;
    }
    return 0;
}

/* ---- the snapshot ---- */

/* Files without row ids count on from their manifest's first one. */
static void assign_row_ids(struct producer *p, json_object *snapshot) {
    int64_t first = ei_doc_int(p->m->json, "next-row-id", 0), next = first;
    for (size_t i = 0; i < p->out.count; i++) {
        struct ei_iceberg_manifest *m = &p->out.items[i];
        if (m->content != EI_ICEBERG_DATA || m->first_row_id != EI_ICEBERG_NONE)
            continue;
        m->first_row_id = next;
        next += m->rows[EI_ICEBERG_ADDED] + m->rows[EI_ICEBERG_EXISTING];
    }
    ei_doc_set_int(snapshot, "first-row-id", first);
    ei_doc_set_int(snapshot, "added-rows", next - first);
}

static int publish(struct producer *p, const struct ei_iceberg_snapshot *parent,
                   struct ei_error *e) {
    struct ei_iceberg_commit *c = p->c;
    json_object *s = ei_doc_object(ei_iceberg_update(c->request, "add-snapshot"), "snapshot");
    int64_t now_ms = ei_unix_ms(),
            last_ms = ei_doc_int(c->base->metadata.json, "last-updated-ms", 0);
    struct ei_buf file = {0};
    const char *list = NULL;
    ei_doc_set_int(s, "snapshot-id", p->id);
    if (parent != NULL)
        ei_doc_set_int(s, "parent-snapshot-id", parent->id);
    if (p->m->version >= 2)
        ei_doc_set_int(s, "sequence-number", p->sequence);
    if (p->m->version >= 3)
        assign_row_ids(p, s);
    ei_doc_set_int(s, "timestamp-ms", EI_MAX(now_ms, last_ms)); /* the logs must stay sorted */
    ei_doc_set(s, "summary", ei_iceberg_summary(p->d, parent));
    ei_doc_set_int(s, "schema-id", p->m->schema->id);
    if (ei_iceberg_list_encode(p->m, s, p->out, &file, e) == 0)
        list = ei_iceberg_commit_file(c, "metadata",
                                      ei_arena_printf(&c->memory, "snap-%" PRId64 "-", p->id),
                                      ".avro", &file, e);
    ei_buf_release(&file);
    ei_doc_set_text(s, "manifest-list", list);
    if (!p->d->staged)
        (void)ei_iceberg_move_ref(c->request, &c->base->metadata, c->branch, p->id);
    /* A REST catalog may answer a sequence number that another branch has taken with a final error.
     */
    EI_DOC_MEMBERS(ref, c->base->metadata.json, "refs") {
        if (ei_doc_is(ref.val, "type", "branch"))
            ei_iceberg_require_ref(c->request, &c->base->metadata, ref.key);
    }
    return list != NULL ? 0 : -1;
}

static int produce(struct producer *p, struct ei_error *e) {
    const struct ei_iceberg_snapshot *parent = p->d->restarts ? NULL : p->c->base->snapshot;
    struct ei_iceberg_manifests old = {0};
    if (ei_iceberg_manifests(&p->c->memory, &p->c->table, parent, &old, e) != 0 ||
        make_manifests(p, old, EI_ICEBERG_DATA, e) != 0)
        return -1;
    if (p->d->lost.files[EI_ICEBERG_DATA] < (int64_t)p->removed.count)
        return ei_fail(e, EI_INVALID, "the manifests of table %s lack a file that is to be removed",
                       p->c->table.ref.name);
    for (size_t i = 0; i < p->out.count; i++)
        p->oldest_data = EI_MIN(p->oldest_data, p->out.items[i].min_sequence);
    if (make_manifests(p, old, EI_ICEBERG_POSITIONS, e) != 0)
        return -1;
    return p->d->optional && p->d->created_manifests == 0 ? 0 : publish(p, parent, e);
}

int ei_iceberg_add_snapshot(struct ei_iceberg_commit *c, struct ei_iceberg_delta *d,
                            struct ei_error *e) {
    const struct ei_iceberg_metadata *m = &c->table.metadata;
    struct producer p = {
        .c = c,
        .m = m,
        .d = d,
        .id = ei_iceberg_snapshot_id(c->id),
        .sequence = m->version > 1 ? ei_doc_int(m->json, "last-sequence-number", 0) + 1 : 0,
        .target_bytes =
            EI_MAX(ei_iceberg_number(m, "commit.manifest.target-size-bytes", MANIFEST_BYTES), 2),
        .oldest_data = INT64_MAX};
    for (size_t i = 0; !d->restarts && i < d->removed.count; i++)
        (void)ei_map_put(&p.removed, d->removed.items[i]->stored_path, d);
    int rc = produce(&p, e);
    ei_map_release(&p.removed);
    ei_buf_release(&p.key);
    ei_arena_release(&p.scratch);
    return rc;
}
