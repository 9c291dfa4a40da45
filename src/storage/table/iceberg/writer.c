/* Iceberg's part in a transaction: how its rows are to be written, and each attempt to commit. */
#include "storage/table/iceberg/procedures.h"

#include "foundation/base/mem.h"

#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

#define STREAM_KEY "spark.sql.streaming.queryId"
#define BATCH_KEY "spark.sql.streaming.epochId"

struct state {
    struct ei_iceberg_table absent;   /* stands for a table that does not exist yet */
    struct ei_iceberg_commit planned; /* only the changes of the definition; it is never sent */
    struct ei_iceberg_commit attempt; /* the last one. Its `base` is gone once it is over */
    const char *attempted_file;       /* the metadata that it built on */
    struct ei_iceberg_call call;
};

static bool writes_rows(const struct ei_transaction *t) {
    return t->operation <= EI_OPERATION_REPLACE ? t->has_query : t->operation < EI_OPERATION_ALTER;
}

static int unsupported(const struct ei_transaction *t, const char *what, const char *value,
                       struct ei_error *e) {
    return ei_fail_as(e, EI_UNSUPPORTED, EI_CONDITION_UNSUPPORTED,
                      "cannot write the Iceberg table %s: %s=%.100s is not supported",
                      t->table.name, what, value);
}

/* ---- begin ---- */

/* The writer's option, else the session's setting, else the table's property. */
static const char *choice(struct ei_transaction *t, const char *option, const char *property,
                          const char *otherwise) {
    const struct state *s = t->state;
    const char *value = ei_property(t->options, option);
    if (value == NULL)
        value =
            ei_property(t->settings, ei_arena_printf(&t->memory, "spark.sql.iceberg.%s", option));
    return value != NULL ? value
                         : ei_iceberg_property(&s->planned.table.metadata, property, otherwise);
}

/* DuckDB would store it as a plain binary, which Spark cannot read as a fixed. */
static int refuse_fixed(const struct ei_transaction *t, const struct ei_field *f,
                        struct ei_error *e) {
    for (size_t i = 0; i < f->children.count; i++)
        if (refuse_fixed(t, &f->children.items[i], e) != 0)
            return -1;
    return f->type != EI_FIELD_FIXED
               ? 0
               : ei_fail_as(e, EI_UNSUPPORTED, EI_CONDITION_UNSUPPORTED,
                            "cannot write the Iceberg table %s: its column %s has the type "
                            "fixed[%u], which can only be read",
                            t->table.name, f->name, f->length);
}

static int check_writable(struct ei_transaction *t, const struct ei_iceberg_metadata *m,
                          struct ei_error *e) {
    static const char *const OPTIONS[] = {"output-spec-id", "validate-from-snapshot-id",
                                          "rewritten-file-scan-task-set-id"};
    const char *value = choice(t, "write-format", "write.format.default", "parquet");
    if (strcasecmp(value, "parquet") != 0)
        return ei_fail_as(e, EI_UNSUPPORTED, EI_CONDITION_UNSUPPORTED,
                          "cannot write the Iceberg table %s: write.format.default=%.20s is not "
                          "supported; set it or spark.sql.iceberg.write-format to parquet, since a "
                          "table may mix formats",
                          t->table.name, value);
    for (size_t i = 0; i < EI_ARRAY_LEN(OPTIONS); i++)
        if ((value = ei_property(t->options, OPTIONS[i])) != NULL)
            return unsupported(t, OPTIONS[i], value, e);
    for (size_t i = 0; i < m->spec->fields.count; i++)
        if (m->spec->fields.items[i].transform == EI_TRANSFORM_UNKNOWN)
            return unsupported(t, "transform",
                               ei_doc_text(ei_doc_at(m->spec->json, "fields", i), "transform"), e);
    if (t->branch != NULL && ei_doc_is(ei_iceberg_ref(m, t->branch), "type", "tag"))
        return ei_fail_as(e, EI_INVALID, EI_CONDITION_ILLEGAL,
                          "%s is a tag of table %s, and only a branch can be written", t->branch,
                          t->table.name);
    return 0;
}

static int choose_mode(struct ei_transaction *t, const struct ei_iceberg_metadata *m,
                       struct ei_error *e) {
    const char *key = t->operation == EI_OPERATION_UPDATE  ? "write.update.mode"
                      : t->operation == EI_OPERATION_MERGE ? "write.merge.mode"
                                                           : "write.delete.mode";
    const char *mode = ei_iceberg_property(m, key, "copy-on-write");
    if (t->operation < EI_OPERATION_DELETE || t->operation > EI_OPERATION_MERGE ||
        strcasecmp(mode, "copy-on-write") == 0)
        return 0;
    t->layout.marks_rows = m->version >= 2;
    return strcasecmp(mode, "merge-on-read") == 0 ? 0 : unsupported(t, key, mode, e);
}

static int lay_out(struct ei_transaction *t, struct ei_iceberg_commit *planned,
                   struct ei_error *e) {
    static const char *const CODECS[] = {"zstd", "snappy", "gzip", "brotli", "lz4", "uncompressed"};
    const struct ei_iceberg_metadata *m = &planned->table.metadata;
    struct ei_write_layout *l = &t->layout;
    const char *codec = choice(t, "compression-codec", "write.parquet.compression-codec", "zstd");
    const char *bytes = choice(t, "target-file-size-bytes", "write.target-file-size-bytes", NULL);
    l->field_ids = true;
    l->distributes =
        ei_iceberg_is_partitioned(m->spec) &&
        strcasecmp(choice(t, "distribution-mode", "write.distribution-mode", "hash"), "none") != 0;
    l->partition_folders = ei_iceberg_flag(m, "write.object-storage.partitioned-paths", true);
    l->order = ei_iceberg_sort_terms(&t->memory, &t->metadata.schema, m->sort_order);
    l->file_bytes = EI_ICEBERG_FILE_BYTES;
    if (m->version >= 3) {
        l->row_id = (struct ei_field){EI_ICEBERG_ROW_ID, EI_FIELD_LONG, EI_ICEBERG_ROW_ID_ID};
        l->row_version =
            (struct ei_field){EI_ICEBERG_ROW_VERSION, EI_FIELD_LONG, EI_ICEBERG_ROW_VERSION_ID};
    }
    for (size_t i = 0; i < EI_ARRAY_LEN(CODECS); i++)
        if (strcasecmp(CODECS[i], codec) == 0)
            l->compression = CODECS[i];
    if (l->compression == NULL)
        return unsupported(t, "write.parquet.compression-codec", codec, e);
    if (bytes != NULL && (!ei_iceberg_parse_number(bytes, &l->file_bytes) || l->file_bytes <= 0))
        return unsupported(t, "write.target-file-size-bytes", bytes, e);
    l->data_directory = ei_iceberg_commit_directory(planned, "data", e);
    if (l->data_directory == NULL || check_writable(t, m, e) != 0 || choose_mode(t, m, e) != 0)
        return -1;
    bool only_deletes = t->operation == EI_OPERATION_TRUNCATE ||
                        (t->operation == EI_OPERATION_DELETE && l->marks_rows);
    return only_deletes ? 0 : refuse_fixed(t, &t->metadata.schema, e);
}

static int begin(struct ei_transaction *t, struct ei_error *e) {
    struct state *s = t->state = ei_calloc(1, sizeof *s);
    s->absent = (struct ei_iceberg_table){.ref = t->table, .root = t->directory};
    const struct ei_iceberg_table *base = t->base != NULL ? t->base->state : &s->absent;
    json_object *request = s->planned.request = ei_iceberg_request(&base->metadata);
    if (ei_iceberg_define(t, &base->metadata, request, e) != 0 ||
        ei_iceberg_commit_init(&s->planned, base, request, t->id, e) != 0)
        return ei_wrap_as(e, EI_CONDITION_ANALYSIS, "table %s", t->table.name);
    t->layout.spec = s->planned.table.metadata.spec->fields;
    if (t->procedure == NULL)
        return writes_rows(t) ? lay_out(t, &s->planned, e) : 0;
    if (ei_iceberg_call_init(&s->call, t, e) != 0)
        return -1;
    if (s->call.procedure->plan == NULL)
        return 0;
    return lay_out(t, &s->planned, e) == 0 ? s->call.procedure->plan(&s->call, base, e) : -1;
}

/* ---- commit ---- */

static void note_prefixed(struct ei_arena *a, struct ei_options from, const char *prefix,
                          struct ei_options *summary) {
    size_t len = strlen(prefix);
    for (size_t i = 0; i < from.count; i++)
        if (strncasecmp(from.items[i].key, prefix, len) == 0)
            ei_property_set(a, summary, from.items[i].key + len, from.items[i].value);
}

static int add_rows(const struct ei_transaction *t, struct ei_iceberg_commit *c,
                    struct ei_error *e) {
    struct ei_iceberg_delta d = {.removed = t->removed,
                                 .restarts = t->operation == EI_OPERATION_REPLACE};
    struct ei_arena *a = &c->memory;
    if (t->operation == EI_OPERATION_CREATE || t->operation == EI_OPERATION_APPEND)
        d.operation = "append";
    else if (t->operation <= EI_OPERATION_OVERWRITE_PARTITIONS && t->added.count > 0)
        d.operation = "overwrite";
    note_prefixed(a, t->settings, "spark.sql.iceberg.snapshot-property.", &d.summary);
    note_prefixed(a, t->options, "snapshot-property.", &d.summary);
    /* An empty delete would stop the streams that read the table. */
    d.optional = t->operation >= EI_OPERATION_OVERWRITE_PARTITIONS && t->batch.stream == NULL &&
                 d.summary.count + t->added.count + t->removed.count + t->marked.count == 0;
    if (t->operation == EI_OPERATION_OVERWRITE_PARTITIONS)
        ei_property_set(a, &d.summary, "replace-partitions", "true");
    const char *audit = ei_property(t->settings, "spark.wap.id");
    d.staged = audit != NULL && t->batch.stream == NULL &&
               ei_iceberg_flag(&c->table.metadata, "write.wap.enabled", false);
    if (d.staged) {
        d.optional = false; /* publish_changes looks for it */
        ei_property_set(a, &d.summary, EI_ICEBERG_AUDIT_ID, audit);
    }
    if (t->batch.stream != NULL) {
        ei_property_set(a, &d.summary, STREAM_KEY, t->batch.stream);
        ei_property_set(a, &d.summary, BATCH_KEY, ei_arena_printf(a, "%" PRId64, t->batch.number));
    }
    ei_iceberg_add_data_files(c, t->added, &d);
    int rc = ei_iceberg_add_deletes(c, t->marked.items, t->marked.count, &d, e);
    if (rc == 0)
        rc = ei_iceberg_add_snapshot(c, &d, e);
    ei_iceberg_delta_release(&d);
    return rc;
}

static int commit(struct ei_transaction *t, const struct ei_table_snapshot *current,
                  struct ei_error *e) {
    struct state *s = t->state;
    struct ei_iceberg_commit *c = &s->attempt;
    const struct ei_iceberg_table *base = current != NULL ? current->state : &s->absent;
    ei_iceberg_commit_undo(c);
    ei_iceberg_commit_release(c);
    if (ei_iceberg_commit_init(c, base, ei_doc_copy(s->planned.request), t->id, e) != 0)
        return e->code == EI_STALE ? ei_error_classify(e, EI_CONDITION_COMMIT_CONFLICT) : -1;
    c->table.ref = t->table; /* which outlives `current` */
    s->attempted_file = ei_arena_strdup(&t->memory, base->file);
    if (t->branch != NULL)
        c->branch = t->branch;
    int rc = 0;
    if (t->procedure != NULL)
        rc = ei_iceberg_call_run(&s->call, c, e);
    else if (writes_rows(t))
        rc = add_rows(t, c, e);
    else if (t->operation == EI_OPERATION_REPLACE && base->snapshot != NULL)
        ei_doc_set_text(ei_iceberg_update(c->request, "remove-snapshot-ref"), "ref-name",
                        EI_ICEBERG_MAIN);
    return rc == 0 ? ei_iceberg_commit_send(c, &t->pointer, e) : -1;
}

/* ---- a commit whose answer was lost ---- */

/* Are all snapshots since the base still there? Otherwise ours may be among the expired. */
static bool sees_all_since(const struct ei_iceberg_table *base,
                           const struct ei_iceberg_table *now) {
    const struct ei_iceberg_metadata *m = &now->metadata;
    int64_t before = ei_doc_int(base->metadata.json, "last-sequence-number", 0), later = 0;
    for (size_t i = 0; i < m->snapshots.count; i++) {
        const struct ei_iceberg_snapshot *s = &m->snapshots.items[i];
        later += s->sequence > before;
        if (m->version == 1 && ei_iceberg_snapshot(&base->metadata, s->id) == NULL &&
            s->parent != EI_ICEBERG_NONE && ei_iceberg_snapshot(m, s->parent) == NULL)
            return false;
    }
    return strcmp(base->metadata.uuid, m->uuid) == 0 &&
           later == ei_doc_int(m->json, "last-sequence-number", 0) - before;
}

/* A change without a snapshot leaves no id in a REST catalog, so its effect has to tell. */
static bool has_effect(const struct ei_iceberg_commit *c, const struct ei_iceberg_metadata *now) {
    const struct ei_iceberg_metadata *wanted = &c->result;
    json_object *schemas[] = {ei_iceberg_type_json(&wanted->schema->root),
                              ei_iceberg_type_json(&now->schema->root)};
    bool same = json_object_equal(schemas[0], schemas[1]) && wanted->version == now->version &&
                wanted->schema->id == now->schema->id &&
                ei_doc_same(wanted->spec->json, now->spec->json, "fields") &&
                ei_doc_same(wanted->sort_order, now->sort_order, "fields") &&
                ei_doc_same(wanted->json, now->json, "properties");
    json_object_put(schemas[0]);
    json_object_put(schemas[1]);
    EI_DOC_EACH(update, c->request, "updates") {
        const char *ref = ei_doc_text(update, "ref-name");
        same = same && json_object_equal(ei_iceberg_ref(wanted, ref), ei_iceberg_ref(now, ref));
        EI_DOC_EACH(id, update, "snapshot-ids") {
            same = same && ei_iceberg_snapshot(now, json_object_get_int64(id)) == NULL;
        }
    }
    return same;
}

static int find(struct ei_transaction *t, const struct ei_table_snapshot *current,
                struct ei_error *e) {
    const struct state *s = t->state;
    const struct ei_iceberg_table *now = current->state;
    if (ei_iceberg_snapshot(&now->metadata, ei_iceberg_snapshot_id(t->id)) != NULL)
        return 1;
    if (t->base == NULL)
        return strcmp(now->metadata.uuid, t->id) == 0;
    if (s->attempted_file != NULL && strcmp(s->attempted_file, now->file) == 0)
        return 0;
    if (writes_rows(t) || t->added.count > 0 ||
        ei_doc_find(s->attempt.request, "updates", "action", "add-snapshot") != NULL) {
        if (sees_all_since(t->base->state, now))
            return 0;
    } else if (s->attempt.result.spec != NULL && has_effect(&s->attempt, &now->metadata)) {
        return 1;
    }
    return ei_fail(e, EI_OUTCOME_UNKNOWN, "others have changed the table since");
}

static int last_batch(const struct ei_table_snapshot *s, const char *stream, int64_t *out,
                      struct ei_error *e) {
    const struct ei_iceberg_table *t = s->state;
    *out = -1;
    EI_ICEBERG_ANCESTORS(at, &t->metadata, t->snapshot) {
        if (ei_doc_is(ei_doc_member(at->summary, STREAM_KEY), "", stream)) {
            *out = ei_iceberg_summary_number(at, BATCH_KEY);
            break;
        }
    }
    return 0;
}

static void end(struct ei_transaction *t, bool failed) {
    struct state *s = t->state;
    if (failed)
        ei_iceberg_commit_undo(&s->attempt);
    ei_iceberg_commit_release(&s->attempt);
    ei_iceberg_commit_release(&s->planned);
    ei_table_files_release(&s->call.files);
    free(s);
    t->state = NULL;
}

const struct ei_table_writer ei_iceberg_writer = {
    .begin = begin, .commit = commit, .find = find, .last_batch = last_batch, .end = end};
