/* The URLs of catalogs, and a metastore's records as JSON and as Thrift. */
#include "foundation/base/mem.h"
#include "sql/catalog/hive_table.h"
#include "sql/catalog/hive_wire.h"
#include "sql/catalog/plain_table.h"
#include "sql/catalog/settings.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void use_plain(struct ei_arena *a, const struct ei_table_definition *d, const char *path) {
    const char **values = ei_arena_calloc(a, d->columns.count, sizeof *values);
    struct ei_partition p = {.location = "/elsewhere"};
    bool whole =
        ei_partition_parse(a, d, path, &p.values) && p.values.count == d->partition_by.count;
    for (size_t i = 0; i < d->columns.count; i++)
        values[i] = "c";
    (void)ei_plain_read_sql(a, d, (struct ei_partitions){&p, whole}, d->options, whole);
    (void)ei_plain_write_sql(a, d, values);
    (void)ei_plain_write_options(a, d, d->options);
    (void)ei_partition_matches(d, p.values, d->properties);
}

/* Takes the record. */
static void use_record(struct ei_arena *a, json_object *record) {
    struct ei_table_definition d = {.name = {"c", "d", "t"}};
    ei_hive_table_read(a, record, &d);
    if (d.metastore.unreadable == NULL) {
        if (d.kind != EI_DEFINITION_VIEW && !ei_definition_has_snapshots(&d))
            use_plain(a, &d, ei_doc_text(record, "Name"));
        ei_hive_table_update(a, &d, record);
    }
    (void)ei_hive_to_thrift(a, EI_HIVE_TABLE, record);
    json_object_put(record);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct ei_tbinary_input in = {{.data = (char *)(uintptr_t)data, .len = size}};
    struct ei_arena a = {0};
    struct ei_options settings;
    struct ei_tbinary value;
    struct ei_error e;
    const char *text = ei_arena_strndup(&a, (const char *)data, size);
    if (ei_catalog_url_is_known(text)) {
        (void)ei_catalog_settings_of_url(&a, text, true, size % 2 == 0 ? "secret" : NULL, &settings,
                                         &e);
        (void)ei_catalog_settings_of_spark(&a, settings, size % 2 == 0 ? "c" : EI_SESSION_CATALOG,
                                           &settings, &e);
    }
    use_record(&a, ei_doc_parse(text, size));
    if (ei_tbinary_read_struct(&a, &in, &value, &e) == 1)
        use_record(&a, ei_hive_from_thrift(EI_HIVE_TABLE, &value));
    ei_arena_release(&a);
    return 0;
}
