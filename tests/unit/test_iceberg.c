/* Iceberg's values, commits and manifests, without a cluster. */
#include "storage/table/iceberg/commit.h"

#include "foundation/base/mem.h"

#include <setjmp.h>
#include <stdlib.h>

#include <cmocka.h>

static struct ei_arena arena;
static struct ei_error e;

static json_object *creation(const char *location) {
    json_object *request = ei_iceberg_request(&(struct ei_iceberg_metadata){0});
    json_object *body = json_tokener_parse(
        "{'schema':{'fields':[{'id':0,'name':'id','type':'long'},{'id':7,'name':'p','type':'int'}]}"
        ","
        "'partition-spec':{'fields':[{'name':'p','source-id':7,'transform':'identity'}]},"
        "'properties':{'format-version':'3'}}");
    assert_int_equal(ei_iceberg_define_new(body, location, "u", request, &e), 0);
    json_object_put(body);
    return request;
}

static void a_short_upper_bound_is_rounded_up(void **state) {
    static const char *const CASES[][3] = {{"ab", "ab", "ab"},
                                           {"abc", "ab", "ac"},
                                           {"aéz", "aé", "aê"},
                                           {"a\x7fz", "a\x7f", "b"},
                                           {"a\U0010ffffz", "a\U0010ffff", "b"},
                                           {"\U0010ffff\U0010ffffz", "\U0010ffff\U0010ffff", NULL}};
    const struct ei_field text = {.type = EI_FIELD_STRING};
    for (size_t i = 0; i < 2 * EI_ARRAY_LEN(CASES); i++) {
        struct ei_value bound =
            ei_iceberg_bound_shorten(&arena, &text, ei_value_string(CASES[i / 2][0]), 2, i % 2);
        assert_int_equal(ei_value_compare(bound, ei_value_string(CASES[i / 2][1 + i % 2])), 0);
    }
}

static void bounds_outlive_a_wider_type(void **state) {
    struct ei_avro_bytes day = ei_iceberg_value_encode(
        &arena, &(struct ei_field){.type = EI_FIELD_DATE}, ei_value_integer(-1));
    assert_int_equal(
        ei_iceberg_value_decode(&(struct ei_field){.type = EI_FIELD_LONG}, day).integer, -1);
    assert_int_equal(
        ei_iceberg_value_decode(&(struct ei_field){.type = EI_FIELD_TIMESTAMP}, day).integer,
        -86400000000);
}

static void rows_in_stray_partitions_are_not_skipped(void **state) {
    static const struct {
        enum ei_field_type type;
        enum ei_transform transform;
        int64_t value, partition;
        enum ei_match match;
    } CASES[] = {{EI_FIELD_TIMESTAMP, EI_TRANSFORM_DAY, -1, 0, EI_MATCH_SOME},
                 {EI_FIELD_TIMESTAMP, EI_TRANSFORM_DAY, 1, 1, EI_MATCH_NONE},
                 {EI_FIELD_LONG, EI_TRANSFORM_TRUNCATE, INT32_MIN, INT32_MAX - 1, EI_MATCH_SOME}};
    for (size_t i = 0; i < EI_ARRAY_LEN(CASES); i++) {
        const struct ei_field field = {"x", CASES[i].type, 1};
        struct ei_partition_field by = {"p", 1, CASES[i].transform, 10};
        const struct ei_value v = ei_value_integer(CASES[i].value),
                              partition = ei_value_integer(CASES[i].partition);
        const struct ei_predicate equal = {EI_PREDICATE_IN, &field, &v, .count = 1};
        const struct ei_row_summary rows = {1, .spec = &(struct ei_partition_spec){&by, 1},
                                            .partition = &partition};
        assert_int_equal(ei_predicate_match(&equal, &rows), CASES[i].match);
    }
}

/* After a failure, *m is as it was. */
static enum ei_code apply(struct ei_iceberg_metadata *m, json_object *request) {
    struct ei_iceberg_metadata next;
    json_object *before = ei_doc_copy(m->json);
    int rc = ei_iceberg_apply(m, NULL, request, 1000, &next, &e);
    assert_true(json_object_equal(before, m->json));
    json_object_put(before);
    json_object_put(request);
    ei_iceberg_metadata_release(rc == 0 ? m : &next);
    if (rc == 0)
        *m = next;
    return rc == 0 ? EI_OK : e.code;
}

static json_object *append_request(int id, int sequence, int first_row) {
    return json_tokener_parse(ei_arena_printf(
        &arena,
        "{'updates':[{'action':'add-snapshot','snapshot':{'snapshot-id':%d,'sequence-number':%d,'"
        "first-row-id':%d,'added-rows':10,"
        "'timestamp-ms':%d000,'manifest-list':'/"
        "l'}},{'action':'set-snapshot-ref','ref-name':'main','type':'branch','snapshot-id':%d}]}",
        id, sequence, first_row, id, id));
}

static void updates_keep_the_history_true(void **state) {
    struct ei_iceberg_metadata m = {0};
    assert_int_equal(apply(&m, creation("/t")), EI_OK);
    assert_int_equal(
        ei_doc_int(ei_doc_at(ei_doc_at(m.json, "partition-specs", 0), "fields", 0), "source-id", 0),
        2);
    assert_int_equal(apply(&m, creation("/t")), EI_STALE);
    for (int i = 1; i <= 3; i++)
        assert_int_equal(apply(&m, append_request(i, i, 10 * i)), EI_OK);
    assert_int_equal(apply(&m, append_request(4, 3, 40)), EI_STALE);
    assert_int_equal(apply(&m, append_request(4, 4, 39)), EI_STALE);
    assert_int_equal(apply(&m, append_request(3, 4, 40)), EI_INVALID);
    assert_int_equal(ei_iceberg_id(ei_iceberg_snapshot_at(&m, 2500)), 2);
    assert_int_equal(
        apply(&m,
              json_tokener_parse("{'updates':[{'action':'remove-snapshots','snapshot-ids':[2]}]}")),
        EI_OK);
    assert_null(ei_iceberg_snapshot_at(&m, 2500));
    ei_iceberg_metadata_release(&m);
}

static void add_files(const struct ei_iceberg_table *t, int first, int count) {
    struct ei_iceberg_commit c;
    struct ei_iceberg_delta d = {0};
    struct ei_new_files files = {0};
    json_object *request = t->file != NULL ? ei_iceberg_request(&t->metadata) : creation(t->root);
    assert_int_equal(ei_iceberg_commit_init(&c, t, request, ei_transaction_id(&arena), &e), 0);
    for (int i = first; i < first + count; i++) {
        static const struct ei_column_size SIZE = {1, 1};
        struct ei_value *partition = ei_arena_alloc(&c.memory, sizeof *partition);
        struct ei_new_file f = {
            {ei_arena_printf(&c.memory, "/data/%d", i), 1, 1, .partition = partition}, &SIZE};
        *partition = ei_value_integer(i % 100);
        EI_LIST_ADD(&c.memory, &f.file.stats,
                    ((struct ei_column_stats){1, 0, 0, ei_value_integer(i), ei_value_integer(i)}));
        EI_LIST_ADD(&c.memory, &files, f);
    }
    ei_iceberg_add_data_files(&c, files, &d);
    assert_int_equal(ei_iceberg_add_snapshot(&c, &d, &e), 0);
    assert_int_equal(ei_iceberg_commit_send(&c, &(struct ei_table_pointer){0}, &e), 0);
    ei_iceberg_delta_release(&d);
    ei_iceberg_commit_release(&c);
}

/* -1 if it fails. */
static int files_where(const struct ei_iceberg_table *t, const char *column, int value,
                       struct ei_table_file *first) {
    const struct ei_value v = ei_value_integer(value);
    const struct ei_predicate equal = {EI_PREDICATE_IN, ei_field_child(t->schema, column), &v,
                                       .count = 1};
    struct ei_table_files files = {0};
    int count = ei_iceberg_plan(t, &(struct ei_table_scan){.filter = &equal}, &files, &e) == 0
                    ? (int)files.count
                    : -1;
    if (count > 0)
        *first = files.items[0];
    ei_table_files_release(&files);
    return count;
}

static void manifests_are_split_merged_and_skipped(void **state) {
    char directory[] = "/tmp/eider-iceberg-XXXXXX";
    const struct ei_table_ref ref = {.name = "t", .location = mkdtemp(directory)};
    struct ei_iceberg_table t = {.ref = ref, .root = directory};
    struct ei_iceberg_manifests list = {0};
    struct ei_table_file f = {0};
    for (int i = -1; i < 100; i++) {
        add_files(&t, i < 0 ? 0 : 20000 + i, i < 0 ? 20000 : 1);
        ei_iceberg_close(&t);
        assert_int_equal(ei_iceberg_open(&ref, &t, &e), 0);
    }
    assert_int_equal(ei_iceberg_manifests(&arena, &t, t.snapshot, &list, &e), 0);
    assert_int_equal(list.count, 4); /* the newest, two large ones, and 99 that were merged */
    assert_int_equal(files_where(&t, "id", 20007, &f), 1);
    assert_int_equal(f.sequence, 9);
    assert_int_equal(f.first_row_id, 20007);
    ei_storage_remove(&ref.storage, list.items[2].path);
    assert_int_equal(files_where(&t, "p", 7, &f), 201);
    assert_int_equal(files_where(&t, "p", 70, &f), -1);
    assert_non_null(strstr(e.text, list.items[2].path));
    ei_iceberg_close(&t);
    ei_storage_remove(&ref.storage, directory);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_short_upper_bound_is_rounded_up),
                                       cmocka_unit_test(bounds_outlive_a_wider_type),
                                       cmocka_unit_test(rows_in_stray_partitions_are_not_skipped),
                                       cmocka_unit_test(updates_keep_the_history_true),
                                       cmocka_unit_test(manifests_are_split_merged_and_skipped)};
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    ei_arena_release(&arena);
    return failed;
}
