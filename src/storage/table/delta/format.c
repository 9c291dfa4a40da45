/* Delta Lake as a table format: snapshots and their files. */
#include "storage/table/delta/commit.h"

#include "foundation/base/mem.h"
#include "storage/table/delta/paths.h"

#include <stdlib.h>

const char *ei_delta_directory(struct ei_arena *a, const char *location) {
    location += strncmp(location, "file:/", 6) == 0 ? ei_uri_prefix(location) : 0;
    size_t len = strlen(location);
    while (len > 1 && location[len - 1] == '/')
        len--;
    return ei_arena_strndup(a, location, len);
}

static int open_version(struct ei_table_snapshot *s, int64_t version, struct ei_error *e) {
    struct ei_arena *a = &s->memory;
    struct ei_delta_table *t = ei_delta_table(s);
    const struct ei_delta_definition *d = &t->definition;
    ei_delta_state_release(t->state);
    if (ei_delta_load(ei_delta_log_of(s), version, &t->state, e) != 0 ||
        ei_delta_protocol_check(s->directory, t->state->protocol, false, e) != 0)
        return -1;
    if (ei_delta_definition_read(a, t->state, &t->definition, e) != 0)
        return ei_wrap(e, "cannot read version %" PRId64 " in %s", t->state->version,
                       s->metadata_directory);
    t->partition_type = ei_delta_partition_type(a, d);
    s->version = t->state->version;
    s->id = ei_arena_printf(a, "%" PRId64, s->version);
    s->time_ms = t->state->commit_ms >= 0 ? t->state->commit_ms : t->state->commit.modified_ms;
    s->schema = ei_delta_schema_shown(a, &d->schema);
    s->spec = d->spec;
    s->properties = ei_delta_properties_shown(a, d, t->state->protocol);
    s->uuid = d->stored.id.bytes;
    s->comment = ei_delta_text(d->stored.description);
    s->rows = (int64_t)t->state->rows;
    s->bytes = (int64_t)t->state->bytes;
    s->mapping = (struct ei_file_mapping){
        ei_delta_is_mapped(d) && ei_delta_property_is(d->properties, EI_DELTA_MAPPING_MODE, "id"),
        .spark_calendars = true};
    if (ei_delta_enabled(d, EI_FEATURE_ROW_TRACKING)) {
        s->mapping.row_id_column = ei_property(d->properties, EI_DELTA_ROW_ID_COLUMN);
        s->mapping.row_version_column = ei_property(d->properties, EI_DELTA_ROW_VERSION_COLUMN);
    }
    return 0;
}

static int snapshot(struct ei_table_snapshot *s, const struct ei_table_version *at,
                    struct ei_error *e) {
    struct ei_value version = ei_value_integer(EI_DELTA_LATEST);
    s->state = ei_calloc(1, sizeof(struct ei_delta_table));
    s->directory = ei_delta_directory(&s->memory, s->table.location);
    s->metadata_directory = ei_delta_log_path(&s->memory, ei_delta_log_of(s), "");
    if (at->id != NULL && !ei_value_parse(&s->memory, &(struct ei_field){.type = EI_FIELD_LONG},
                                          at->id, strlen(at->id), &version))
        return EI_DELTA_REFUSE(e, "a version of the Delta table %s is a number, not '%s'",
                               s->directory, at->id);
    if (at->by_time && (open_version(s, version.integer, e) != 0 ||
                        ei_delta_version_at(s, at->time_ms, &version.integer, e) != 0))
        return -1;
    return open_version(s, version.integer, e);
}

static void release(void *state) {
    struct ei_delta_table *t = state;
    ei_delta_state_release(t->state);
    ei_delta_state_release(t->earlier);
    free(t);
}

int ei_delta_describe_file(struct ei_arena *a, const struct ei_table_snapshot *s,
                           const struct ei_delta_entry *entry, struct ei_table_file *out,
                           struct ei_error *e) {
    const struct ei_delta_table *t = ei_delta_table(s);
    const struct ei_delta_file *f = entry->action.file;
    const struct ei_table_delete *vector;
    *out = (struct ei_table_file){.path = entry->path,
                                  .rows = entry->rows,
                                  .bytes = ei_delta_number(f->bytes, -1),
                                  .modified_ms = ei_delta_number(f->time_ms, 0),
                                  .spec = &t->definition.spec,
                                  .sequence = ei_delta_number(f->row_version, 0),
                                  .first_row_id = ei_delta_number(f->base_row_id, 0),
                                  .has_row_ids = f->base_row_id.kind != EI_VALUE_NULL,
                                  .origin = entry};
    if (out->bytes < 0 || (s->spec.count > 0 && f->partition.kind == EI_VALUE_NULL))
        return ei_fail(e, EI_INVALID, "%s lacks the size or the partition of the file %s",
                       s->metadata_directory, f->path.bytes);
    if (ei_delta_partition_read(a, &t->partition_type, f, out, e) != 0)
        return ei_wrap_as(e, EI_CONDITION_FILE_DAMAGED, "%s is damaged", s->metadata_directory);
    if (ei_delta_vector_locate(a, s->directory, f, &vector, e) != 0)
        return -1;
    if (vector != NULL)
        EI_LIST_ADD(a, &out->deletes, vector);
    return 0;
}

/* Statistics are parsed only if the partition values leave it open. 1, 0 or -1. */
static int may_match(struct ei_arena *scratch, const struct ei_table_snapshot *s,
                     const struct ei_delta_entry *entry, const struct ei_predicate *filter,
                     const struct ei_delta_stats_type *stats, struct ei_error *e) {
    struct ei_arena a = ei_arena_borrow(scratch);
    struct ei_table_file f;
    int rc = ei_delta_describe_file(&a, s, entry, &f, e);
    enum ei_match match = rc == 0 ? ei_table_file_match(filter, &f) : EI_MATCH_NONE;
    if (match == EI_MATCH_SOME && stats->columns > 0) {
        f.stats = ei_delta_stats_read(&a, stats, entry->action.file->stats);
        match = ei_table_file_match(filter, &f);
    }
    ei_arena_give_back(scratch, &a);
    return rc == 0 ? match != EI_MATCH_NONE : -1;
}

static int plan_files(const struct ei_table_snapshot *s, const struct ei_table_scan *scan,
                      struct ei_table_files *out, struct ei_error *e) {
    const struct ei_delta_table *t = ei_delta_table(s);
    struct ei_arena *a = &out->memory, scratch = {0};
    struct ei_delta_stats_type wanted = ei_delta_stats_type(a, &t->definition, scan),
                               filtered = ei_delta_stats_type(
                                   a, &t->definition, &(struct ei_table_scan){scan->filter});
    const struct ei_delta_entry *entry;
    int rc = 0;
    for (size_t i = 0; rc >= 0 && (entry = ei_delta_next(t->state, EI_DELTA_ADD, &i)) != NULL;) {
        struct ei_table_file f;
        rc = scan->filter != NULL ? may_match(&scratch, s, entry, scan->filter, &filtered, e) : 1;
        if (rc > 0 && (rc = ei_delta_describe_file(a, s, entry, &f, e)) == 0) {
            f.stats = ei_delta_stats_read(a, &wanted, entry->action.file->stats);
            ei_table_files_add(out, f);
        }
    }
    ei_arena_release(&scratch);
    return EI_MIN(rc, 0);
}

const struct ei_table_format ei_format_delta = {
    .name = "delta",
    .managed = true,
    .snapshot = snapshot,
    .release = release,
    .plan_files = plan_files,
    .log = ei_delta_commits,
    .diff = ei_delta_diff,
    .metadata_tables = (const char *const[]){"history", "detail", NULL},
    .metadata_table = ei_delta_metadata_table,
    .writer = &ei_delta_writer,
};
