/* The list of procedures, and how arguments get to their parameters. */
#include "storage/table/iceberg/procedures.h"

#include "foundation/base/mem.h"

#include <strings.h>

#define MOVED "previous_snapshot_id BIGINT, current_snapshot_id BIGINT NOT NULL"
#define PICKED "source_snapshot_id BIGINT NOT NULL, current_snapshot_id BIGINT NOT NULL"
/* The query layer turns a source table into these: its directories, each with its partition. */
#define SOURCE "source_format STRING NOT NULL, source_directories MAP<STRING,STRING> NOT NULL"
#define SELECTION "options MAP<STRING,STRING>, `where` STRING"

static const struct ei_iceberg_procedure PROCEDURES[] = {
    {"rewrite_data_files", "strategy STRING, sort_order STRING, " SELECTION,
     "rewritten_data_files_count INT, added_data_files_count INT, rewritten_bytes_count BIGINT, "
     "failed_data_files_count INT, removed_delete_files_count INT",
     ei_iceberg_rewrite_data, ei_iceberg_choose_files},
    {"rewrite_position_delete_files", SELECTION,
     "rewritten_delete_files_count INT, added_delete_files_count INT, "
     "rewritten_bytes_count BIGINT, added_bytes_count BIGINT",
     ei_iceberg_rewrite_deletes},
    {"rewrite_manifests", "use_caching BOOLEAN, spec_id INT",
     "rewritten_manifests_count INT, added_manifests_count INT", ei_iceberg_rewrite_manifests},
    {"expire_snapshots",
     "older_than TIMESTAMP, retain_last INT, max_concurrent_deletes INT, stream_results BOOLEAN, "
     "snapshot_ids ARRAY<BIGINT>",
     "deleted_data_files_count BIGINT, deleted_position_delete_files_count BIGINT, "
     "deleted_equality_delete_files_count BIGINT, deleted_manifest_files_count BIGINT, "
     "deleted_manifest_lists_count BIGINT, deleted_statistics_files_count BIGINT",
     ei_iceberg_expire},
    {"remove_orphan_files",
     "older_than TIMESTAMP, location STRING, dry_run BOOLEAN, max_concurrent_deletes INT, "
     "file_list_view STRING, equal_schemes MAP<STRING,STRING>, equal_authorities "
     "MAP<STRING,STRING>, "
     "prefix_mismatch_mode STRING, prefix_listing BOOLEAN, stream_results BOOLEAN",
     "orphan_file_location STRING NOT NULL", ei_iceberg_remove_orphans},
    {"rollback_to_snapshot", "snapshot_id BIGINT NOT NULL", MOVED, ei_iceberg_rollback},
    {"rollback_to_timestamp", "`timestamp` TIMESTAMP NOT NULL", MOVED, ei_iceberg_rollback},
    {"set_current_snapshot", "snapshot_id BIGINT, ref STRING", MOVED, ei_iceberg_set_current},
    {"fast_forward", "branch STRING NOT NULL, `to` STRING NOT NULL",
     "branch_updated STRING, previous_ref BIGINT, updated_ref BIGINT", ei_iceberg_fast_forward},
    {"ancestors_of", "snapshot_id BIGINT", "snapshot_id BIGINT, `timestamp` BIGINT",
     ei_iceberg_ancestors},
    {"cherrypick_snapshot", "snapshot_id BIGINT NOT NULL", PICKED, ei_iceberg_cherry_pick},
    {"publish_changes", "wap_id STRING NOT NULL", PICKED, ei_iceberg_cherry_pick},
    {"add_files",
     "partition_filter MAP<STRING,STRING>, check_duplicate_files BOOLEAN, parallelism INT, " SOURCE,
     "added_files_count BIGINT NOT NULL, changed_partition_count BIGINT", ei_iceberg_add_files},
    {"snapshot", SOURCE, "imported_files_count BIGINT NOT NULL", ei_iceberg_add_files},
    /* What ALTER TABLE does to branches and tags. */
    {"set_ref",
     "name STRING NOT NULL, type STRING NOT NULL, snapshot_id BIGINT, `create` BOOLEAN, "
     "`replace` BOOLEAN, if_not_exists BOOLEAN, max_ref_age_ms BIGINT, min_snapshots_to_keep INT, "
     "max_snapshot_age_ms BIGINT",
     NULL, ei_iceberg_set_ref},
    {"drop_ref", "name STRING NOT NULL, type STRING NOT NULL, if_exists BOOLEAN", NULL,
     ei_iceberg_drop_ref},
};

static bool convert(struct ei_arena *a, const struct ei_field *from, struct ei_value v,
                    const struct ei_field *to, struct ei_value *out) {
    struct ei_buf text = {0};
    if (v.kind == EI_VALUE_ITEMS) {
        struct ei_value *items = ei_arena_calloc(a, v.count, sizeof *items);
        bool fits = from->type == to->type;
        for (size_t i = 0, width = to->children.count; fits && width > 0 && i < v.count; i++)
            fits = convert(a, &from->children.items[i % width], v.items[i],
                           &to->children.items[i % width], &items[i]);
        *out = ei_value_items(items, v.count);
        return fits;
    }
    if (v.kind == EI_VALUE_NULL || to->children.count > 0)
        return false;
    if (from->type == to->type) {
        *out = ei_value_copy(a, v);
        return true;
    }
    ei_buf_append(&text, "", 0); /* Spark casts between strings, numbers and times here */
    ei_value_print(from, v, &text);
    bool fits = ei_value_parse(a, to, text.data, text.len, out);
    ei_buf_release(&text);
    return fits;
}

static int take_argument(struct ei_iceberg_call *call, size_t place, struct ei_error *e) {
    const struct ei_argument *given = &call->t->arguments.items[place];
    const struct ei_field_list all = call->parameters.children;
    const char *procedure = call->procedure->name;
    bool named = given->name != NULL && given->name[0] != '\0';
    if (!named && place >= all.count)
        return EI_ICEBERG_ILLEGAL(e, "%s takes at most %zu arguments", procedure, all.count + 1);
    const struct ei_field *p =
        named ? ei_field_child(&call->parameters, given->name) : &all.items[place];
    if (p == NULL)
        return ei_fail_as(e, EI_UNSUPPORTED, EI_CONDITION_UNSUPPORTED,
                          "the parameter %.60s of %s is not supported; it takes table, %s",
                          given->name, procedure, call->procedure->parameters);
    struct ei_value *value = &call->values[p - all.items];
    if (value->kind != EI_VALUE_NULL)
        return EI_ICEBERG_ILLEGAL(e, "the argument %s of %s is given twice", p->name, procedure);
    if (given->value.kind != EI_VALUE_NULL &&
        !convert(&call->t->memory, &given->type, given->value, p, value))
        return EI_ICEBERG_ILLEGAL(e, "the argument %s of %s must have the type %s", p->name,
                                  procedure, ei_field_duck_type(&call->t->memory, p));
    return 0;
}

int ei_iceberg_call_init(struct ei_iceberg_call *call, struct ei_transaction *t,
                         struct ei_error *e) {
    const char *name = strcmp(t->procedure, EI_PROCEDURE_COMPACT) == 0  ? "rewrite_data_files"
                       : strcmp(t->procedure, EI_PROCEDURE_EXPIRE) == 0 ? "expire_snapshots"
                                                                        : t->procedure;
    *call = (struct ei_iceberg_call){.t = t};
    for (size_t i = 0; i < EI_ARRAY_LEN(PROCEDURES); i++)
        if (strcasecmp(PROCEDURES[i].name, name) == 0)
            call->procedure = &PROCEDURES[i];
    if (call->procedure == NULL)
        return ei_fail_as(e, EI_UNSUPPORTED, EI_CONDITION_UNSUPPORTED,
                          "the procedure %.60s is not supported for the Iceberg table %s", name,
                          t->table.name);
    call->parameters = ei_schema_of_ddl(&t->memory, call->procedure->parameters);
    const struct ei_field_list all = call->parameters.children;
    call->values = ei_arena_calloc(&t->memory, all.count, sizeof *call->values);
    for (size_t i = 0; i < t->arguments.count; i++)
        if (take_argument(call, i, e) != 0)
            return -1;
    for (size_t i = 0; i < all.count; i++)
        if (all.items[i].required && call->values[i].kind == EI_VALUE_NULL)
            return EI_ICEBERG_ILLEGAL(e, "%s needs the argument %s", name, all.items[i].name);
    return 0;
}

int ei_iceberg_call_run(struct ei_iceberg_call *call, struct ei_iceberg_commit *c,
                        struct ei_error *e) {
    struct ei_table_rows *result = &call->t->result;
    if (call->procedure->result != NULL)
        result->schema = ei_schema_of_ddl(&result->memory, call->procedure->result);
    return call->procedure->run(call, c, e);
}

struct ei_value ei_iceberg_argument(const struct ei_iceberg_call *call, const char *name) {
    const struct ei_field *p = ei_field_child(&call->parameters, name);
    return p != NULL ? call->values[p - call->parameters.children.items] : EI_NULL_VALUE;
}

const char *ei_iceberg_text_argument(const struct ei_iceberg_call *call, const char *name) {
    struct ei_value v = ei_iceberg_argument(call, name);
    return v.kind == EI_VALUE_BYTES ? v.bytes : NULL;
}

int64_t ei_iceberg_number_argument(const struct ei_iceberg_call *call, const char *name,
                                   int64_t otherwise) {
    struct ei_value v = ei_iceberg_argument(call, name);
    return v.kind == EI_VALUE_INTEGER ? v.integer : otherwise;
}

int ei_iceberg_return(struct ei_iceberg_call *call, const int64_t *numbers) {
    struct ei_table_rows *result = &call->t->result;
    size_t count = result->schema.children.count;
    struct ei_value *row = ei_arena_calloc(&result->memory, count, sizeof *row);
    for (size_t i = 0; i < count; i++)
        row[i] = numbers[i] != EI_ICEBERG_NONE ? ei_value_integer(numbers[i]) : EI_NULL_VALUE;
    ei_table_rows_add(result, row);
    return 0;
}
