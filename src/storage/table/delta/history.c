/* The times of commits, DESCRIBE HISTORY and DESCRIBE DETAIL. */
#include "storage/table/delta/log.h"

#include "foundation/base/mem.h"
#include "storage/table/delta/paths.h"

#define TIME_MS_MAX (INT64_MAX / 1000)
#define TIED_COMMITS 100 /* so many may have one time, which moves that of the next */

static struct ei_value timestamp_of(int64_t ms) {
    return ms > -TIME_MS_MAX && ms < TIME_MS_MAX ? ei_value_integer(ms * 1000) : EI_NULL_VALUE;
}

/* The commits that lead to the snapshot without a gap, with the times of their files. As in Spark,
 * each is at least a millisecond later than the one before. */
static int list_commits(const struct ei_table_snapshot *s, int64_t from, struct ei_table_log *out,
                        struct ei_error *e) {
    struct ei_delta_listing l;
    struct ei_table_log_entry last = {-1, INT64_MIN};
    int rc = ei_delta_list_log(ei_delta_log_of(s), EI_MAX(from - TIED_COMMITS, 0), &l, e);
    out->items = ei_arena_calloc(&out->memory, l.count, sizeof *out->items);
    for (size_t i = 0; i < l.count && l.items[i].version <= s->version; i++) {
        const struct ei_delta_log_file *f = &l.items[i];
        if (f->kind != EI_LOG_COMMIT)
            continue;
        out->count = f->version == last.version + 1 ? out->count : 0;
        last = (struct ei_table_log_entry){f->version, EI_MAX(f->modified_ms, last.time_ms + 1)};
        if (f->version >= from)
            out->items[out->count++] = last;
    }
    out->count = last.version == s->version ? out->count : 0;
    ei_delta_listing_release(&l);
    return rc;
}

static bool has_own_time(const struct ei_table_snapshot *s, int64_t version) {
    const struct ei_delta_definition *d = &ei_delta_table(s)->definition;
    return ei_delta_enabled(d, EI_FEATURE_COMMIT_TIMES) &&
           version >= ei_delta_property(d, EI_DELTA_TIMES_VERSION);
}

static int read_own_time(const struct ei_table_snapshot *s, struct ei_table_log_entry *commit,
                         struct ei_error *e) {
    struct ei_arena a = {0};
    struct ei_delta_info info = {0};
    int rc = has_own_time(s, commit->version)
                 ? ei_delta_read_info(&a, ei_delta_log_of(s), commit->version, &info, e)
                 : 0;
    commit->time_ms = ei_delta_number(info.commit_ms, commit->time_ms);
    ei_arena_release(&a);
    return rc;
}

int ei_delta_commits(const struct ei_table_snapshot *s, int64_t after, struct ei_table_log *out,
                     struct ei_error *e) {
    int rc = after < s->version ? list_commits(s, after + 1, out, e) : 0;
    if (rc == 0 && after >= 0 && (int64_t)out->count != s->version - after)
        return ei_fail_as(e, EI_NOT_FOUND, EI_CONDITION_DELTA_VERSION,
                          "%s does not have all commits after version %" PRId64,
                          s->metadata_directory, after);
    for (size_t i = 0; rc == 0 && i < out->count; i++)
        rc = read_own_time(s, &out->items[i], e);
    return rc;
}

static int out_of_range(const struct ei_table_snapshot *s, int64_t time_ms, int64_t nearest_ms,
                        struct ei_error *e) {
    const struct ei_field type = {.type = EI_FIELD_TIMESTAMPTZ};
    bool late = time_ms > nearest_ms;
    struct ei_buf text = {0};
    ei_value_print(&type, timestamp_of(time_ms), &text);
    ei_buf_printf(&text, " UTC is %s version of the Delta table %s, which is from ",
                  late ? "after the latest" : "before the earliest", s->directory);
    ei_value_print(&type, timestamp_of(nearest_ms), &text);
    (void)ei_fail_as(e, EI_NOT_FOUND,
                     late ? EI_CONDITION_DELTA_TOO_LATE : EI_CONDITION_DELTA_TOO_EARLY, "%s UTC",
                     text.data);
    ei_buf_release(&text);
    return -1;
}

int ei_delta_version_at(const struct ei_table_snapshot *s, int64_t time_ms, int64_t *out,
                        struct ei_error *e) {
    struct ei_table_log l = {0};
    int64_t since_ms = ei_delta_property(&ei_delta_table(s)->definition, EI_DELTA_TIMES_SINCE);
    bool own = has_own_time(s, s->version) && time_ms >= since_ms;
    int rc = list_commits(s, 0, &l, e);
    size_t low = 0;
    for (size_t high = l.count; rc == 0 && low < high;) {
        size_t middle = low + (high - low) / 2;
        rc = read_own_time(s, &l.items[middle], e);
        if (l.items[middle].time_ms <= time_ms ||
            (own && !has_own_time(s, l.items[middle].version)))
            low = middle + 1;
        else
            high = middle;
    }
    struct ei_table_log_entry nearest =
        l.count > 0 ? l.items[low - (low > 0)] : (struct ei_table_log_entry){0, s->time_ms};
    if (rc == 0 && (low == 0 || (low == l.count && nearest.time_ms < time_ms)))
        rc = out_of_range(s, time_ms, nearest.time_ms, e);
    *out = nearest.version;
    ei_arena_release(&l.memory);
    return rc;
}

#define PLACE(member) (offsetof(struct ei_delta_info, member) / sizeof(struct ei_value))

static int history(const struct ei_table_snapshot *s, size_t limit, struct ei_table_rows *out,
                   struct ei_error *e) {
    struct ei_table_log l = {0};
    struct ei_field *columns =
        ei_field_copy(&out->memory, &ei_delta_log_schema()->children.items[EI_DELTA_INFO])
            .children.items;
    columns[PLACE(time_ms)].type = EI_FIELD_TIMESTAMPTZ;
    out->schema = (struct ei_field){
        "", EI_FIELD_STRUCT, .children = {columns + PLACE(version), PLACE(tags) - PLACE(version)}};
    int rc = limit > 0 ? list_commits(s, 0, &l, e) : 0;
    for (size_t i = l.count; rc == 0 && out->count < limit && i-- > 0;) {
        struct ei_table_log_entry commit = l.items[i];
        struct ei_delta_info info;
        rc = ei_delta_read_info(&l.memory, ei_delta_log_of(s), commit.version, &info, e);
        if (has_own_time(s, commit.version))
            commit.time_ms = ei_delta_number(info.commit_ms, commit.time_ms);
        info.version = ei_value_integer(commit.version);
        info.time_ms = timestamp_of(commit.time_ms);
        ei_table_rows_add(out, EI_DELTA_VALUE(&info).items + PLACE(version));
    }
    ei_arena_release(&l.memory);
    return rc;
}

static void detail(const struct ei_table_snapshot *s, struct ei_table_rows *out) {
    const struct ei_delta_state *state = ei_delta_table(s)->state;
    const struct ei_delta_definition *d = &ei_delta_table(s)->definition;
    struct ei_arena *a = &out->memory;
    bool by_path = s->table.name == NULL || strchr(s->table.name, '/') != NULL;
    out->schema = ei_schema_of_ddl(
        a, "format STRING, id STRING, name STRING, description STRING, location STRING, "
           "createdAt TIMESTAMP, lastModified TIMESTAMP, partitionColumns ARRAY<STRING>, "
           "clusteringColumns ARRAY<STRING>, numFiles BIGINT, sizeInBytes BIGINT, "
           "properties MAP<STRING,STRING>, minReaderVersion INT, minWriterVersion INT, "
           "tableFeatures ARRAY<STRING>");
    ei_table_rows_add(out, (struct ei_value[]){
                               ei_value_string("delta"),
                               d->stored.id,
                               by_path ? d->stored.name : ei_value_string(s->table.name),
                               d->stored.description,
                               ei_value_string(ei_delta_path_qualify(a, s->directory)),
                               timestamp_of(ei_delta_number(d->stored.time_ms, INT64_MAX)),
                               timestamp_of(s->time_ms),
                               ei_delta_list(a, ei_delta_partition_names(a, d)),
                               ei_delta_list(a, ei_delta_term_names(a, d->clustering)),
                               ei_value_integer((int64_t)state->files),
                               ei_value_integer(s->bytes),
                               ei_value_map(a, d->properties),
                               state->protocol->reader,
                               state->protocol->writer,
                               ei_delta_list(a, ei_delta_feature_names(a, state->protocol)),
                           });
}

int ei_delta_metadata_table(const struct ei_table_snapshot *s, const char *name, size_t limit,
                            struct ei_table_rows *out, struct ei_error *e) {
    if (strcmp(name, "history") == 0)
        return history(s, limit, out, e);
    detail(s, out);
    return 0;
}
