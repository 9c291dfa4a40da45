/* Gives the metadata file of an existing Iceberg table a name in a catalog. */
#include "sql/query/catalog/kinds.h"

#include "foundation/base/mem.h"
#include "storage/table/iceberg/table.h"

static void report(const struct ei_iceberg_snapshot *s, struct ei_table_rows *out) {
    const int64_t numbers[] = {ei_iceberg_id(s), ei_iceberg_summary_number(s, "total-records"),
                               ei_iceberg_summary_number(s, "total-data-files")};
    struct ei_value row[EI_ARRAY_LEN(numbers)];
    for (size_t i = 0; i < EI_ARRAY_LEN(numbers); i++)
        row[i] = numbers[i] != EI_ICEBERG_NONE ? ei_value_integer(numbers[i]) : EI_NULL_VALUE;
    out->schema = ei_schema_of_ddl(
        &out->memory,
        "current_snapshot_id BIGINT, total_records_count BIGINT, total_data_files_count BIGINT");
    ei_table_rows_add(out, row);
}

int ei_register_iceberg(const struct ei_prepare_input *in, const char *key, const char *file,
                        struct ei_prepared *out, struct ei_error *e) {
    struct ei_table_definition d = {.kind = EI_DEFINITION_EXTERNAL,
                                    .key = key,
                                    .format = "iceberg",
                                    .source = ei_iceberg_plain_path(in->arena, file)};
    struct ei_table_ref ref = {.name = key, .location = d.source};
    const struct ei_table_definition *there, *loaded = NULL;
    struct ei_iceberg_table t;
    if (!ei_is_absolute(d.source) ||
        strstr(ei_iceberg_base_name(file), EI_ICEBERG_METADATA_SUFFIX) == NULL)
        return ei_fail(e, EI_INVALID,
                       "\"%s\" is not the absolute path or URI of a *.metadata.json file", file);
    if (ei_table_find(in, key, &there, e) != 0 ||
        ei_user_storage(in, d.source, EI_MAY_READ, &ref.storage, e) != 0)
        return -1;
    if (there != NULL)
        return ei_fail_as(e, EI_EXISTS, EI_CONDITION_THERE, "table %s exists already", key);
    if (ei_iceberg_open(&ref, &t, e) == 0) {
        d.location = ei_arena_strdup(in->arena, t.root);
        report(t.snapshot, &out->result);
        loaded = ei_definition_load(in, &d, e);
    }
    ei_iceberg_close(&t);
    return loaded != NULL ? ei_change_replace(in, key, NULL, loaded, out, e) : -1;
}
