/* cherrypick_snapshot and publish_changes: the change of one snapshot on top of the main branch. */
#include "storage/table/iceberg/procedures.h"

#include <inttypes.h>

#define PUBLISHED_ID "published-wap-id"
#define SOURCE_ID "source-snapshot-id"

static const char *summary_text(const struct ei_iceberg_snapshot *s, const char *key) {
    return json_object_get_string(ei_doc_member(s->summary, key));
}

static bool has_text(const struct ei_iceberg_snapshot *s, const char *key, const char *text) {
    return text != NULL && summary_text(s, key) != NULL && strcmp(summary_text(s, key), text) == 0;
}

/* NULL: it failed. */
static const struct ei_iceberg_snapshot *
choose(const struct ei_iceberg_call *call, const struct ei_iceberg_table *t, struct ei_error *e) {
    const char *audit = ei_iceberg_text_argument(call, "wap_id");
    int64_t id = ei_iceberg_number_argument(call, "snapshot_id", EI_ICEBERG_NONE);
    const struct ei_iceberg_snapshot *found = NULL;
    size_t count = 0;
    for (size_t i = 0; i < t->metadata.snapshots.count; i++) {
        const struct ei_iceberg_snapshot *s = &t->metadata.snapshots.items[i];
        if (audit != NULL ? has_text(s, EI_ICEBERG_AUDIT_ID, audit) : s->id == id) {
            found = s;
            count++;
        }
    }
    if (count != 1 && audit == NULL)
        (void)EI_ICEBERG_ILLEGAL(e, "table %s has no snapshot %" PRId64, t->ref.name, id);
    else if (count != 1)
        (void)EI_ICEBERG_ILLEGAL(e, "Cannot apply %s WAP ID '%.200s' to table %s",
                                 count == 0 ? "unknown" : "non-unique", audit, t->ref.name);
    return count == 1 ? found : NULL;
}

static int check_new(const struct ei_iceberg_table *t, const struct ei_iceberg_snapshot *picked,
                     struct ei_error *e) {
    const char *audit = summary_text(picked, EI_ICEBERG_AUDIT_ID);
    EI_ICEBERG_ANCESTORS(s, &t->metadata, t->snapshot) {
        if (s == picked || ei_iceberg_summary_number(s, SOURCE_ID) == picked->id ||
            has_text(s, EI_ICEBERG_AUDIT_ID, audit) || has_text(s, PUBLISHED_ID, audit))
            return EI_ICEBERG_ILLEGAL(e,
                                      "Cannot cherry-pick snapshot %" PRId64 ": it is already "
                                      "published in table %s, by snapshot %" PRId64,
                                      picked->id, t->ref.name, s->id);
    }
    return 0;
}

struct picker {
    struct ei_iceberg_commit *c;
    const struct ei_iceberg_snapshot *picked;
    struct ei_iceberg_delta delta;
    struct ei_map partitions; /* of the files that it added */
    struct ei_map replaced;   /* the paths of those that it removed */
    struct ei_buf key;
};

/* A file that is added again gets a new sequence number and new row ids. */
static int take_entry(void *data, const struct ei_iceberg_entry *f, struct ei_error *e) {
    struct picker *p = data;
    if (f->status == EI_ICEBERG_EXISTING || f->snapshot_id != p->picked->id)
        return 0;
    if (f->status == EI_ICEBERG_DELETED) {
        (void)ei_map_put(&p->replaced, f->path, p);
        return 0;
    }
    struct ei_iceberg_entry copy = ei_iceberg_entry_copy(&p->c->memory, f);
    copy.sequence = copy.file_sequence = copy.first_row_id = EI_ICEBERG_NONE;
    (void)ei_map_put(&p->partitions,
                     ei_iceberg_partition_key(&f->spec->fields, f->partition, &p->key), p);
    EI_LIST_ADD(&p->c->memory, &p->delta.added, copy);
    return 0;
}

static int take_files(struct picker *p, struct ei_error *e) {
    const struct ei_iceberg_table *t = &p->c->table;
    struct ei_iceberg_manifests all = {0};
    int rc = ei_iceberg_manifests(&p->c->memory, t, p->picked, &all, e);
    for (size_t i = 0; rc == 0 && i < all.count; i++)
        if (all.items[i].content == EI_ICEBERG_DATA && all.items[i].snapshot_id == p->picked->id)
            rc = ei_iceberg_each_entry(t, &all.items[i], take_entry, p, e);
    return rc;
}

/* The partitions that a dynamic overwrite replaces must have just the files that they had then. */
static int find_replaced(struct picker *p, struct ei_table_files *now, struct ei_error *e) {
    bool same = true;
    if (ei_iceberg_plan(p->c->base, &(struct ei_table_scan){0}, now, e) != 0)
        return -1;
    for (const struct ei_table_file *f = now->items; f < now->items + now->count; f++) {
        if (ei_map_get(&p->replaced, f->stored_path) != NULL)
            EI_LIST_ADD(&p->c->memory, &p->delta.removed, f);
        else if (ei_map_get(&p->partitions,
                            ei_iceberg_partition_key(f->spec, f->partition, &p->key)) != NULL)
            same = false;
    }
    return same && p->delta.removed.count == p->replaced.count
               ? 0
               : EI_ICEBERG_ILLEGAL(e,
                                    "Cannot cherry-pick snapshot %" PRId64 ": the partitions of "
                                    "table %s that it replaces have changed since",
                                    p->picked->id, p->c->base->ref.name);
}

static int repeat(struct ei_iceberg_commit *c, const struct ei_iceberg_snapshot *picked,
                  struct ei_error *e) {
    struct picker p = {c, picked, {picked->operation}};
    struct ei_table_files now = {0};
    bool replaces = strcmp(picked->operation, "append") != 0;
    if (replaces && !has_text(picked, "replace-partitions", "true"))
        return EI_ICEBERG_ILLEGAL(e,
                                  "Cannot cherry-pick snapshot %" PRId64 " of table %s: not "
                                  "append, dynamic overwrite, or fast-forward",
                                  picked->id, c->base->ref.name);
    ei_property_set(&c->memory, &p.delta.summary, PUBLISHED_ID,
                    summary_text(picked, EI_ICEBERG_AUDIT_ID));
    ei_property_set(&c->memory, &p.delta.summary, SOURCE_ID,
                    ei_arena_printf(&c->memory, "%" PRId64, picked->id));
    int rc = take_files(&p, e) == 0 && (!replaces || find_replaced(&p, &now, e) == 0)
                 ? ei_iceberg_add_snapshot(c, &p.delta, e)
                 : -1;
    ei_table_files_release(&now);
    ei_iceberg_delta_release(&p.delta);
    ei_map_release(&p.partitions);
    ei_map_release(&p.replaced);
    ei_buf_release(&p.key);
    return rc;
}

int ei_iceberg_cherry_pick(struct ei_iceberg_call *call, struct ei_iceberg_commit *c,
                           struct ei_error *e) {
    const struct ei_iceberg_snapshot *picked = choose(call, c->base, e);
    if (picked == NULL || check_new(c->base, picked, e) != 0)
        return -1;
    bool follows = picked->parent == ei_iceberg_id(c->base->snapshot);
    if (follows)
        (void)ei_iceberg_move_ref(c->request, &c->base->metadata, EI_ICEBERG_MAIN, picked->id);
    else if (repeat(c, picked, e) != 0)
        return -1;
    return ei_iceberg_return(
        call, (int64_t[]){picked->id, follows ? picked->id : ei_iceberg_snapshot_id(c->id)});
}
