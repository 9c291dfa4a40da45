/* Delta's side of a transaction: what may be written, and how. */
#include "storage/table/delta/commit.h"

#include "foundation/base/mem.h"

#include <strings.h>

void ei_delta_uuid_bytes(uint64_t out[2]) { /* version 4, variant 1 */
    out[0] = __builtin_bswap64((ei_random_u64() & ~UINT64_C(0xF000)) | 0x4000);
    out[1] = __builtin_bswap64(ei_random_u64() >> 2 | UINT64_C(1) << 63);
}

const char *ei_delta_uuid(struct ei_arena *a) {
    uint64_t bytes[2];
    struct ei_buf text = {0};
    ei_delta_uuid_bytes(bytes);
    ei_value_print(&(struct ei_field){.type = EI_FIELD_UUID}, ei_value_bytes(bytes, sizeof bytes),
                   &text);
    return ei_arena_adopt(a, text.data);
}

const char *ei_delta_setting(struct ei_transaction *t, const char *name) {
    return ei_property(t->settings, ei_arena_printf(&t->memory, EI_DELTA_SETTING "%s", name));
}

bool ei_delta_setting_is(struct ei_transaction *t, const char *name, const char *value) {
    const char *text = ei_delta_setting(t, name);
    return text != NULL && strcasecmp(text, value) == 0;
}

int ei_delta_refuse_removal(const struct ei_transaction *t, struct ei_error *e) {
    return ei_fail_as(e, EI_INVALID, EI_CONDITION_DELTA_APPEND_ONLY,
                      "%s: this Delta table is append-only; to change or remove rows, set its "
                      "property delta.appendOnly to false",
                      t->table.name);
}

/* ---- the layout ---- */

static void add_rule(struct ei_transaction *t, struct ei_column_rule rule) {
    if (rule.expression != NULL || rule.step != 0)
        EI_LIST_ADD(&t->memory, &t->layout.rules, rule);
}

static void add_invariants(struct ei_transaction *t, const struct ei_field *f) {
    const char *text = ei_delta_field_key(&t->memory, f, EI_DELTA_INVARIANT);
    if (text != NULL) {
        json_object *doc = ei_doc_parse(text, strlen(text));
        text = ei_arena_strdup(&t->memory, ei_doc_text(doc, "expression.expression"));
        add_rule(t, (struct ei_column_rule){EI_RULE_CHECK, f->name, text});
        json_object_put(doc);
    }
    for (size_t i = 0; i < f->children.count; i++)
        add_invariants(t, &f->children.items[i]);
}

static int add_rules(struct ei_transaction *t, const struct ei_delta_definition *d,
                     struct ei_error *e) {
    size_t prefix = strlen(EI_DELTA_CONSTRAINT);
    for (size_t i = 0; i < d->properties.count; i++) {
        struct ei_option o = d->properties.items[i];
        if (strncasecmp(o.key, EI_DELTA_CONSTRAINT, prefix) == 0)
            add_rule(t, (struct ei_column_rule){EI_RULE_CHECK, o.key + prefix, o.value});
    }
    add_invariants(t, &d->schema);
    for (size_t i = 0; i < d->schema.children.count; i++) {
        const struct ei_field *f = &d->schema.children.items[i];
        const char *generated = ei_delta_field_key(&t->memory, f, EI_DELTA_GENERATION),
                   *otherwise = ei_delta_field_key(&t->memory, f, EI_DELTA_DEFAULT);
        struct ei_delta_identity id = ei_delta_identity(f);
        if (id.exhausted && t->operation < EI_OPERATION_ALTER)
            return EI_DELTA_REFUSE(e, "the identity column %s of %s has no values left", f->name,
                                   t->table.name);
        /* Old writers copied these keys from other tables. They count only with the feature. */
        if (d->features & EI_DELTA_FEATURE(GENERATED))
            add_rule(t, (struct ei_column_rule){EI_RULE_GENERATED, f->name, generated, f->id});
        if (d->features & EI_DELTA_FEATURE(DEFAULTS))
            add_rule(t, (struct ei_column_rule){EI_RULE_DEFAULT, f->name, otherwise, f->id});
        if (d->features & EI_DELTA_FEATURE(IDENTITY))
            add_rule(t, (struct ei_column_rule){EI_RULE_IDENTITY, f->name, NULL, f->id, id.next,
                                                id.step, id.allows_values});
    }
    return 0;
}

/* A file with a deletion vector must have a row count in the log. */
static bool marks_rows(struct ei_transaction *t, const struct ei_delta_definition *d) {
    const char *setting = t->operation == EI_OPERATION_MERGE ? "merge.deletionVectors.persistent"
                          : t->operation == EI_OPERATION_UPDATE
                              ? "update.deletionVectors.persistent"
                              : "delete.deletionVectors.persistent";
    const struct ei_delta_entry *entry;
    if (t->base == NULL || t->operation == EI_OPERATION_APPEND ||
        !ei_delta_enabled(d, EI_FEATURE_VECTORS) || ei_delta_setting_is(t, setting, "false"))
        return false;
    for (size_t i = 0; (entry = ei_delta_next(ei_delta_table(t->base)->state, EI_DELTA_ADD, &i));)
        if (entry->rows < 0)
            return false;
    return true;
}

static bool optimizes_write(struct ei_transaction *t, const struct ei_delta_definition *d) {
    const char *asked = ei_property(t->options, "optimizeWrite");
    asked = asked != NULL ? asked : ei_delta_setting(t, "optimizeWrite.enabled");
    return asked != NULL ? strcasecmp(asked, "true") == 0
                         : ei_delta_property(d, "delta.autoOptimize.optimizeWrite") > 0;
}

int ei_delta_lay_out(struct ei_transaction *t, struct ei_error *e) {
    const struct ei_delta_write *w = t->state;
    const struct ei_delta_definition *d = &w->table;
    const char *codec = ei_property(d->properties, "delta.parquet.compression.codec");
    t->metadata.schema = ei_delta_schema_shown(&t->memory, &d->schema);
    t->metadata.partitioning = ei_terms_of_spec(&t->memory, &d->schema, &d->spec);
    t->layout = (struct ei_write_layout){
        .spec = d->spec,
        .omits_partition_columns =
            (d->features & EI_DELTA_FEATURE(MATERIALIZE)) == 0 &&
            ei_delta_property(d, "delta.writePartitionColumnsToParquet") <= 0,
        .field_ids = ei_delta_is_mapped(d),
        .partition_folders =
            !ei_delta_is_mapped(d) && ei_delta_property(d, "delta.randomizeFilePrefixes") <= 0,
        .compression = codec != NULL ? codec : "snappy",
        .file_bytes = EI_MAX(ei_delta_property(d, "delta.targetFileSize"), 0),
        .marks_rows = marks_rows(t, d),
        .distributes = optimizes_write(t, d),
    };
    if (ei_delta_enabled(d, EI_FEATURE_CHANGE_FEED) &&
        !ei_delta_property_is(t->options, "dataChange", "false"))
        t->layout.change_directory = ei_arena_printf(&t->memory, "%s/_change_data", t->directory);
    if (ei_delta_enabled(d, EI_FEATURE_ROW_TRACKING)) {
        t->layout.row_id =
            (struct ei_field){ei_property(d->properties, EI_DELTA_ROW_ID_COLUMN), EI_FIELD_LONG};
        t->layout.row_version = (struct ei_field){
            ei_property(d->properties, EI_DELTA_ROW_VERSION_COLUMN), EI_FIELD_LONG};
    }
    return add_rules(t, d, e);
}

/* ---- the writer ---- */

static int check_options(const struct ei_transaction *t, struct ei_error *e) {
    static const char *const LACKING[] = {"replaceOn", "replaceUsing"};
    for (size_t i = 0; i < EI_ARRAY_LEN(LACKING); i++)
        if (ei_property(t->options, LACKING[i]) != NULL)
            return ei_fail(e, EI_UNSUPPORTED, "the option %s is not supported: use MERGE",
                           LACKING[i]);
    if (t->branch != NULL)
        return ei_fail(e, EI_UNSUPPORTED, "%s is a Delta table, which has no branches",
                       t->table.name);
    if (ei_property(t->options, "dataChange") == NULL ||
        ei_delta_property_is(t->options, "dataChange", "true"))
        return 0;
    if (!ei_delta_property_is(t->options, "dataChange", "false"))
        return EI_DELTA_REFUSE(e, "the option dataChange must be true or false");
    return t->replaces_schema || t->changes_metadata
               ? EI_DELTA_REFUSE(e,
                                 "a write with dataChange=false cannot change the metadata of %s",
                                 t->table.name)
               : 0;
}

/* The table would not have the files that are there, and a VACUUM would delete them. */
static int check_empty(const struct ei_transaction *t, struct ei_error *e) {
    struct ei_storage_list l = {0};
    bool files = false, log = false;
    int rc = ei_storage_list(&t->table.storage, t->directory, &l, e);
    for (size_t i = 0; i < l.count; i++) {
        files |= strchr("._", l.items[i].name[0]) == NULL;
        log |= strcmp(l.items[i].name, "_delta_log") == 0;
    }
    ei_storage_list_release(&l);
    return files && !log ? EI_DELTA_REFUSE(e,
                                           "%s is not empty, and is not a Delta table: use CONVERT "
                                           "TO DELTA, or another location",
                                           t->directory)
                         : rc;
}

static int begin(struct ei_transaction *t, struct ei_error *e) {
    struct ei_delta_write *w = t->state = ei_arena_calloc(&t->memory, 1, sizeof *w);
    t->directory = ei_delta_directory(&t->memory, t->directory);
    w->log = (struct ei_delta_log){&t->table, t->directory};
    if (t->base != NULL) {
        const struct ei_delta_table *base = ei_delta_table(t->base);
        if (ei_delta_protocol_check(t->directory, base->state->protocol, true, e) != 0)
            return -1;
        w->table = ei_delta_definition_copy(&t->memory, &base->definition);
    } else {
        w->table.stored.id = ei_value_string(ei_delta_uuid(&t->memory));
        w->table.stored.time_ms = ei_value_integer(ei_unix_ms());
    }
    if (check_options(t, e) != 0 || (t->procedure != NULL && ei_delta_procedure_bind(t, e) != 0))
        return -1;
    bool brings_rows =
        t->source.format == NULL && (t->has_query || t->streaming || w->procedure != NULL);
    if (t->base == NULL && !brings_rows && check_empty(t, e) != 0)
        return -1;
    if (w->procedure != NULL)
        return w->procedure->begin != NULL ? w->procedure->begin(t, e) : 0;
    if (t->operation >= EI_OPERATION_TRUNCATE && t->operation <= EI_OPERATION_UPDATE &&
        ei_delta_enabled(&w->table, EI_FEATURE_APPEND_ONLY))
        return ei_delta_refuse_removal(t, e);
    if ((t->replaces_schema || t->changes_metadata) && ei_delta_evolve(t, e) != 0)
        return ei_wrap(e, "table %s", t->table.name);
    return ei_delta_lay_out(t, e);
}

/* The neutral check sees neither Delta's own keys in the schema nor the clustering. */
static bool same_definition(const struct ei_delta_state *a, const struct ei_delta_state *b) {
    return ei_value_compare(EI_DELTA_VALUE(a->metadata), EI_DELTA_VALUE(b->metadata)) == 0 &&
           ei_value_compare(EI_DELTA_VALUE(a->protocol), EI_DELTA_VALUE(b->protocol)) == 0 &&
           ei_value_compare(ei_value_string(ei_delta_domain(a, EI_DELTA_CLUSTERING)),
                            ei_value_string(ei_delta_domain(b, EI_DELTA_CLUSTERING))) == 0;
}

static int commit_statement(struct ei_delta_commit *c, struct ei_error *e) {
    struct ei_delta_txn txn = {ei_value_string(c->t->batch.stream),
                               ei_value_integer(c->t->batch.number), ei_value_integer(c->now_ms)};
    if (c->t->batch.stream != NULL)
        ei_delta_put(c, EI_DELTA_TXN, EI_DELTA_VALUE(&txn));
    if (ei_delta_put_files(c, e) != 0)
        return -1;
    ei_delta_describe_operation(c);
    return ei_delta_commit(c, e);
}

static int commit(struct ei_transaction *t, const struct ei_table_snapshot *current,
                  struct ei_error *e) {
    if (t->base != NULL &&
        !same_definition(ei_delta_table(t->base)->state, ei_delta_table(current)->state))
        return ei_fail_as(e, EI_STALE, EI_CONDITION_COMMIT_CONFLICT,
                          "another writer has changed the metadata of table %s meanwhile: run the "
                          "statement again",
                          t->table.name);
    struct ei_arena a = {0};
    struct ei_delta_commit c = ei_delta_commit_on(&a, t, current);
    int rc = c.w->procedure != NULL ? c.w->procedure->commit(&c, e) : commit_statement(&c, e);
    ei_arena_release(&a);
    return rc;
}

static int find(struct ei_transaction *t, const struct ei_table_snapshot *current,
                struct ei_error *e) {
    int rc = 0;
    for (int64_t v = t->base != NULL ? t->base->version + 1 : 0; rc == 0 && v <= current->version;
         v++) {
        struct ei_arena a = {0};
        struct ei_delta_info info;
        rc = ei_delta_read_info(&a, ei_delta_log_of(current), v, &info, e);
        rc = rc == 0 ? ei_value_compare(info.id, ei_value_string(t->id)) == 0 : rc;
        ei_arena_release(&a);
    }
    return rc;
}

static int last_batch(const struct ei_table_snapshot *s, const char *stream, int64_t *out,
                      struct ei_error *e) {
    const struct ei_delta_txn *txn = ei_delta_txn(ei_delta_table(s)->state, stream);
    int64_t kept_ms =
        ei_delta_property(&ei_delta_table(s)->definition, "delta.setTransactionRetentionDuration");
    *out = txn != NULL && (kept_ms < 0 || ei_delta_number(txn->time_ms, 0) > ei_unix_ms() - kept_ms)
               ? txn->version.integer
               : -1;
    return 0;
}

static void end(struct ei_transaction *t, bool failed) {
    struct ei_delta_write *w = t->state;
    if (failed && w->vector_file != NULL)
        ei_storage_remove(&t->table.storage, w->vector_file);
    ei_table_files_release(&w->files);
    ei_table_snapshot_release(&w->source);
}

const struct ei_table_writer ei_delta_writer = {
    .begin = begin, .commit = commit, .find = find, .last_batch = last_batch, .end = end};
