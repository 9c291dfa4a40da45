/* Checksums, checkpoints, and the removal of expired files of the log. */
#include "storage/table/delta/commit.h"

#include "foundation/base/mem.h"
#include "sql/duck/memo.h"
#include "storage/source/parquet/records.h"
#include "storage/table/delta/json.h"

#include <stdlib.h>

#define DAY_MS 86400000
#define LONG_LOG_FILES 1000 /* such a log is listed whole only once a day */
#define FILE_VALUES EI_DELTA_COUNT(struct ei_delta_file)

static void remove_hadoop_checksum(const struct ei_storage *s, const char *path) {
    const char *name = strrchr(path, '/') + 1;
    char *checksum = ei_asprintf("%.*s.%s.crc", (int)(name - path), path, name);
    if (!ei_is_far(path))
        ei_storage_remove(s, checksum);
    free(checksum);
}

int ei_delta_replace_file(const struct ei_storage *s, const char *path, const struct ei_buf *bytes,
                          struct ei_error *e) {
    remove_hadoop_checksum(s, path);
    return ei_storage_write_bytes(s, path, bytes->data, bytes->len, true, e);
}

void ei_delta_remove_file(const struct ei_storage *s, const char *path) {
    ei_storage_remove(s, path);
    remove_hadoop_checksum(s, path);
}

/* Readers pass a hint over if a crash has damaged it, so it is not flushed. Releases the text. */
static int write_hint(struct ei_arena *a, struct ei_delta_log log, const char *name,
                      struct ei_buf *text, struct ei_error *e) {
    struct ei_storage s = log.table->storage;
    s.durable = false;
    int rc = ei_delta_replace_file(&s, ei_delta_log_path(a, log, name), text, e);
    ei_buf_release(text);
    return rc;
}

/* With it, Spark opens a table without replaying the log. */
int ei_delta_write_checksum(struct ei_arena *a, struct ei_delta_version v, const char *id,
                            struct ei_error *e) {
    const struct ei_field *types = ei_delta_log_schema()->children.items;
    const struct ei_delta_state *s = v.state;
    struct ei_buf text = {0};
    ei_buf_printf(&text,
                  "{\"txnId\":\"%s\",\"tableSizeBytes\":%" PRIu64 ",\"numFiles\":%" PRIu64
                  ",\"numMetadata\":1,\"numProtocol\":1,",
                  id, s->bytes, s->files);
    if (s->commit_ms >= 0)
        ei_buf_printf(&text, "\"inCommitTimestampOpt\":%" PRId64 ",", s->commit_ms);
    ei_buf_printf(&text, "\"metadata\":%s,\"protocol\":%s}\n",
                  ei_delta_json_text(a, &types[EI_DELTA_METADATA], EI_DELTA_VALUE(s->metadata)),
                  ei_delta_json_text(a, &types[EI_DELTA_PROTOCOL], EI_DELTA_VALUE(s->protocol)));
    return write_hint(a, v.log, ei_delta_log_name(a, s->version, "crc"), &text, e);
}

/* ---- expiry ---- */

static void expire_sidecars(struct ei_arena *a, struct ei_delta_log log,
                            const struct ei_delta_listing *l, int64_t first) {
    struct ei_storage_list files = {0};
    struct ei_delta_actions actions = {0};
    struct ei_map needed = {0};
    struct ei_error e;
    int rc =
        ei_storage_list(&log.table->storage, ei_delta_log_path(a, log, "_sidecars"), &files, &e);
    for (size_t i = 0; rc == 0 && files.count > 0 && i < l->count; i++)
        if (l->items[i].kind == EI_LOG_CHECKPOINT && l->items[i].version >= first)
            rc = ei_delta_read_checkpoint(a, log, &l->items[i], false, &actions, &e);
    for (size_t i = 0; i < actions.count; i++)
        if (actions.items[i].kind == EI_DELTA_SIDECAR)
            (void)ei_map_put(&needed, ei_delta_sidecar_name(a, actions.items[i]), a);
    for (size_t i = 0; rc == 0 && i < files.count; i++) {
        const char *name = ei_arena_printf(a, "_sidecars/%s", files.items[i].name);
        if (ei_file_ends_with(name, ".parquet") && ei_map_get(&needed, name) == NULL &&
            files.items[i].changed_ms < (ei_unix_ms() / DAY_MS - 1) * DAY_MS)
            ei_delta_remove_file(&log.table->storage, ei_delta_log_path(a, log, name));
    }
    ei_map_release(&needed);
    ei_storage_list_release(&files);
}

static int64_t time_of(struct ei_arena *a, struct ei_delta_version v,
                       const struct ei_delta_log_file *commit) {
    struct ei_delta_info info = {0};
    if (ei_delta_enabled(v.table, EI_FEATURE_COMMIT_TIMES) &&
        ei_delta_read_info(a, v.log, commit->version, &info, &(struct ei_error){0}) != 0)
        return INT64_MAX;
    return ei_delta_number(info.commit_ms, commit->modified_ms);
}

/* The last checkpoint whose commit, and all before it, are older than the cutoff; or 0. */
static int64_t first_kept(struct ei_arena *a, struct ei_delta_version v,
                          const struct ei_delta_listing *l, int64_t cutoff_ms) {
    int64_t checkpoint = 0, kept = 0;
    for (const struct ei_delta_log_file *f = l->items; f < l->items + l->count; f++) {
        if (f->kind == EI_LOG_COMMIT && time_of(a, v, f) > cutoff_ms)
            break;
        checkpoint = ei_delta_is_checkpoint(l, f) ? f->version : checkpoint;
        kept = f->kind == EI_LOG_COMMIT ? checkpoint : kept;
    }
    return kept;
}

static int expire_log(struct ei_arena *a, struct ei_delta_version v, struct ei_error *e) {
    int64_t kept_ms = ei_delta_property(v.table, "delta.logRetentionDuration"),
            cutoff_ms = (ei_unix_ms() - kept_ms) / DAY_MS * DAY_MS;
    const char *done =
        ei_arena_printf(a, "delta expiry %" PRId64 " %s", cutoff_ms, v.log.directory);
    struct ei_delta_listing l;
    struct ei_buf answer = {0};
    bool known = ei_memo_get(v.log.table->memo, done, &answer);
    ei_buf_release(&answer);
    if (known || kept_ms < 0 || ei_delta_property(v.table, "delta.enableExpiredLogCleanup") <= 0)
        return 0;
    int rc = ei_delta_list_log(v.log, 0, &l, e);
    int64_t first = first_kept(a, v, &l, cutoff_ms);
    if (l.count > 0 && first > l.items[0].version &&
        first >= ei_delta_property(v.table, EI_DELTA_PROTECTED_BEFORE)) {
        /* Commits go first: no version is ever left that lacks its checkpoint. */
        for (int checkpoints = 0; checkpoints < 2; checkpoints++)
            for (size_t i = 0; l.items[i].version < first; i++)
                if ((l.items[i].kind == EI_LOG_CHECKPOINT) == checkpoints)
                    ei_delta_remove_file(&v.log.table->storage,
                                         ei_delta_log_path(a, v.log, l.items[i].name));
        expire_sidecars(a, v.log, &l, first);
    }
    if (l.count > LONG_LOG_FILES && v.log.table->memo != NULL)
        ei_memo_put(v.log.table->memo, done, "", 1);
    ei_delta_listing_release(&l);
    return rc;
}

/* ---- checkpoints ---- */

struct checkpoint {
    struct ei_arena *memory;
    struct ei_delta_version v;
    struct ei_field_list parsed; /* the statistics, and any partition values, as structs */
    bool json_stats, v2;
    struct ei_table_rows rows; /* they borrow their values */
    struct ei_buf top;         /* of a V2 checkpoint: the actions that are about no file */
    size_t count;
};

static const struct ei_value *file_values(struct checkpoint *c, struct ei_delta_action action) {
    struct ei_value *values = ei_arena_calloc(c->memory, FILE_VALUES + 2, sizeof *values);
    struct ei_delta_file f = *action.file;
    struct ei_table_file file = {0};
    struct ei_value *parsed = values + FILE_VALUES - !c->json_stats;
    f.data_change = ei_value_integer(false);
    memcpy(values, &f, sizeof f);
    if (action.kind == EI_DELTA_ADD && c->parsed.count > 0)
        parsed[0] = ei_delta_json_parse(c->memory, &c->parsed.items[0], f.stats);
    if (action.kind == EI_DELTA_ADD && c->parsed.count > 1 &&
        ei_delta_partition_read(c->memory, &c->parsed.items[1], &f, &file, NULL) == 0)
        parsed[1] = ei_value_items(file.partition, c->v.table->spec.count);
    return values;
}

static void add(struct checkpoint *c, struct ei_delta_action action) {
    struct ei_field_list columns = c->rows.schema.children;
    bool file = action.kind == EI_DELTA_ADD || action.kind == EI_DELTA_REMOVE;
    size_t column = action.kind - (c->v2 ? EI_DELTA_ADD : 0);
    c->count++;
    if (c->v2 && !file) {
        ei_delta_action_write(action, &c->top);
        return;
    }
    struct ei_value *row = ei_arena_calloc(c->memory, columns.count, sizeof *row);
    row[column] = ei_value_items(file ? file_values(c, action) : action.values,
                                 columns.items[column].children.count);
    EI_LIST_ADD(c->memory, &c->rows, ei_value_items(row, columns.count));
}

static void add_state(struct checkpoint *c) {
    const struct ei_delta_state *s = c->v.state;
    int64_t now_ms = ei_unix_ms(),
            files_ms = ei_delta_property(c->v.table, EI_DELTA_FILE_RETENTION),
            txns_ms = ei_delta_property(c->v.table, "delta.setTransactionRetentionDuration");
    add(c, (struct ei_delta_action){EI_DELTA_PROTOCOL, .protocol = s->protocol});
    add(c, (struct ei_delta_action){EI_DELTA_METADATA, .metadata = s->metadata});
    for (size_t i = 0; i < s->count; i++) {
        struct ei_delta_action action = s->items[i].entry->action;
        if (action.kind == EI_DELTA_REMOVE && files_ms >= 0 &&
            ei_delta_number(action.file->time_ms, 0) <= now_ms - files_ms)
            continue;
        if (action.kind != EI_DELTA_TXN || txns_ms < 0 ||
            ei_delta_number(action.txn->time_ms, 0) > now_ms - txns_ms)
            add(c, action);
    }
}

/* Another writer's checkpoint of this version is as good, and somebody may be reading it. */
static int put_file(struct checkpoint *c, const char *name, const struct ei_buf *bytes,
                    struct ei_error *e) {
    return ei_storage_write_bytes(&c->v.log.table->storage,
                                  ei_delta_log_path(c->memory, c->v.log, name), bytes->data,
                                  bytes->len, false, e) == 0 ||
                   e->code == EI_EXISTS
               ? 0
               : -1;
}

static int put_v2(struct checkpoint *c, const struct ei_buf *files, struct ei_error *e) {
    struct ei_arena *a = c->memory;
    const char *stem = ei_delta_log_name(a, c->v.state->version, "checkpoint"),
               *name =
                   ei_arena_printf(a, "%s.%010d.%010d.%s.parquet", stem, 1, 1, ei_delta_uuid(a));
    struct ei_value version = ei_value_integer(c->v.state->version),
                    sidecar[] = {ei_value_string(name), ei_value_integer((int64_t)files->len),
                                 ei_value_integer(ei_unix_ms())};
    add(c, (struct ei_delta_action){EI_DELTA_CHECKPOINT, {&version}});
    add(c, (struct ei_delta_action){EI_DELTA_SIDECAR, {sidecar}});
    if (ei_storage_mkdirs(&c->v.log.table->storage, ei_delta_log_path(a, c->v.log, "_sidecars"),
                          e) != 0 ||
        put_file(c, ei_arena_printf(a, "_sidecars/%s", name), files, e) != 0)
        return -1;
    return put_file(c, ei_arena_printf(a, "%s.%s.json", stem, ei_delta_uuid(a)), &c->top, e);
}

int ei_delta_write_checkpoint(struct ei_arena *a, struct ei_delta_version v, struct ei_error *e) {
    const char *as_struct = "delta.checkpoint.writeStatsAsStruct";
    struct checkpoint c = {
        a, v, .json_stats = ei_delta_property(v.table, "delta.checkpoint.writeStatsAsJson") != 0,
        .v2 = (v.table->features & EI_DELTA_FEATURE(V2_CHECKPOINT)) != 0 &&
              ei_delta_property_is(v.table->properties, "delta.checkpointPolicy", "v2")};
    struct ei_field parsed[] = {ei_delta_stats_type(a, v.table, NULL).type,
                                ei_delta_partition_type(a, v.table)};
    struct ei_buf bytes = {0};
    if (ei_property(v.table->properties, as_struct) != NULL
            ? ei_delta_property(v.table, as_struct) > 0
            : !c.json_stats)
        c.parsed = (struct ei_field_list){parsed, v.table->spec.count > 0 ? 2 : 1};
    c.rows.schema = ei_delta_checkpoint_schema(a, c.json_stats, c.parsed);
    c.rows.schema.children.items += c.v2 ? EI_DELTA_ADD : 0;
    c.rows.schema.children.count = c.v2 ? 2 : EI_DELTA_CHECKPOINT;
    add_state(&c);
    int rc = ei_parquet_write_records(&c.rows, &bytes, e);
    if (rc == 0)
        rc = c.v2 ? put_v2(&c, &bytes, e)
                  : put_file(&c, ei_delta_log_name(a, v.state->version, "checkpoint.parquet"),
                             &bytes, e);
    ei_buf_release(&c.top);
    ei_buf_release(&bytes);
    if (rc != 0)
        return ei_wrap(e, "the checkpoint of %s was not written", v.log.directory);
    ei_buf_printf(&bytes, "{\"version\":%" PRId64 ",\"size\":%zu,\"numOfAddFiles\":%" PRIu64 "}\n",
                  v.state->version, c.count, v.state->files);
    return write_hint(a, v.log, "_last_checkpoint", &bytes, e) == 0 ? expire_log(a, v, e) : -1;
}
