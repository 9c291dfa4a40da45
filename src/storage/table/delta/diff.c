/* What one commit did to the rows, for streams and the change data feed. */
#include "storage/table/delta/log.h"

#include "foundation/base/mem.h"

/* Readers go through the commits in order, so the state of the one before is usually at hand. */
static int move_to(const struct ei_table_snapshot *s, int64_t version, struct ei_error *e) {
    struct ei_delta_table *t = ei_delta_table(s);
    struct ei_delta_state *next = NULL;
    struct ei_delta_actions actions = {0};
    struct ei_arena a = {0};
    if (t->earlier != NULL && t->earlier->version == version)
        return 0;
    if (t->earlier == NULL || t->earlier->version != version - 1)
        (void)ei_delta_load(ei_delta_log_of(s), version, &next, e);
    else if (ei_delta_read_json(&a, ei_delta_log_of(s), ei_delta_log_name(&a, version, "json"),
                                &actions, NULL, e) == 0)
        next = ei_delta_replay(t->earlier, s->directory, version, actions, &a);
    ei_arena_release(&a);
    ei_delta_state_release(t->earlier);
    t->earlier = next;
    return next != NULL ? 0 : -1;
}

static int definition_at(struct ei_arena *a, const struct ei_table_snapshot *s, int64_t version,
                         struct ei_delta_definition *out, struct ei_error *e) {
    const struct ei_delta_table *t = ei_delta_table(s);
    *out = t->definition;
    if (version >= t->state->metadata_version)
        return 0;
    if (move_to(s, version, e) != 0) /* a log may begin some commits before its first checkpoint */
        return e->code == EI_NOT_FOUND ? 0 : -1;
    if (ei_delta_protocol_check(s->directory, t->earlier->protocol, false, e) != 0)
        return -1;
    return ei_delta_definition_read(a, t->earlier, out, e);
}

static bool changes_data(struct ei_delta_action action, enum ei_delta_kind kind) {
    return action.kind == kind &&
           (kind == EI_DELTA_CDC || ei_delta_number(action.file->data_change, true));
}

static int add_files(const struct ei_table_snapshot *s, struct ei_delta_actions actions,
                     enum ei_delta_kind kind, enum ei_row_change change, struct ei_table_files *out,
                     struct ei_error *e) {
    for (size_t i = 0; i < actions.count; i++) {
        if (!changes_data(actions.items[i], kind))
            continue;
        struct ei_table_file f;
        struct ei_delta_entry *entry = ei_arena_alloc(&out->memory, sizeof *entry);
        *entry = ei_delta_entry_of(&out->memory, s->directory, actions.items[i]);
        if (ei_delta_describe_file(&out->memory, s, entry, &f, e) != 0)
            return -1;
        f.change = change;
        ei_table_files_add(out, f);
    }
    return 0;
}

/* A file that is removed and added again has only changed its deletion vector. Each side keeps the
 * rows that the other one lacks. */
static void pair_vectors(struct ei_table_files *files) {
    struct ei_map removed = {0};
    size_t kept = 0;
    for (struct ei_table_file *f = files->items; f < files->items + files->count; f++) {
        struct ei_table_file *pair[] = {f, ei_map_put(&removed, f->path, f)};
        for (size_t i = 0; pair[1] != NULL && i < 2; i++) {
            if (pair[1 - i]->deletes.count > 0)
                pair[i]->only = pair[1 - i]->deletes.items[0];
            else
                pair[i]->rows = 0;
        }
    }
    for (size_t i = 0; i < files->count; i++)
        if (files->items[i].rows != 0)
            files->items[kept++] = files->items[i];
    files->count = kept;
    ei_map_release(&removed);
}

/* A MERGE can rewrite files without changing a row, and then writes no change data. */
static bool is_idle_merge(const struct ei_delta_info *info) {
    static const char *const COUNTS[] = {"numTargetRowsInserted", "numTargetRowsUpdated",
                                         "numTargetRowsDeleted"};
    bool idle = info != NULL;
    for (size_t i = 0; idle && i < EI_ARRAY_LEN(COUNTS); i++)
        idle =
            ei_value_compare(ei_delta_lookup(info->metrics, COUNTS[i]), ei_value_string("0")) == 0;
    return idle;
}

static int add_feed(const struct ei_table_snapshot *s, struct ei_delta_actions actions,
                    struct ei_table_files *out, struct ei_error *e) {
    if (ei_delta_actions_find(actions, EI_DELTA_CDC).values != NULL)
        return add_files(s, actions, EI_DELTA_CDC, EI_ROWS_LABELLED, out, e);
    if (is_idle_merge(ei_delta_actions_find(actions, EI_DELTA_INFO).info))
        return 0;
    if (add_files(s, actions, EI_DELTA_REMOVE, EI_ROWS_DELETED, out, e) != 0 ||
        add_files(s, actions, EI_DELTA_ADD, EI_ROWS_INSERTED, out, e) != 0)
        return -1;
    pair_vectors(out);
    return 0;
}

int ei_delta_diff(const struct ei_table_snapshot *s, int64_t version, enum ei_diff_kind kind,
                  struct ei_table_diff *out, struct ei_error *e) {
    struct ei_arena *a = &out->files.memory;
    struct ei_delta_actions actions = {0};
    struct ei_delta_definition then;
    if (ei_delta_read_json(a, ei_delta_log_of(s), ei_delta_log_name(a, version, "json"), &actions,
                           NULL, e) != 0 ||
        definition_at(a, s, version, &then, e) != 0)
        return -1;
    if (kind == EI_DIFF_FEED && !ei_delta_enabled(&then, EI_FEATURE_CHANGE_FEED))
        return ei_fail_as(e, EI_INVALID, EI_CONDITION_DELTA_NO_CHANGES,
                          "change data was not recorded for version %" PRId64 " of %s: start at a "
                          "version that has delta.enableChangeDataFeed = true",
                          version, s->directory);
    for (size_t i = 0; i < actions.count; i++)
        out->removes_rows |= changes_data(actions.items[i], EI_DELTA_REMOVE);
    out->changes_schema = !ei_delta_reads_files_of(&ei_delta_table(s)->definition, &then);
    if (out->changes_schema)
        return 0;
    return kind == EI_DIFF_FEED
               ? add_feed(s, actions, &out->files, e)
               : add_files(s, actions, EI_DELTA_ADD, EI_ROWS_INSERTED, &out->files, e);
}
