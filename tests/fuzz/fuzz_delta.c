/* Any bytes as a commit of a Delta log, and as the body of a deletion vector. What is accepted must
 * be accepted again after it is written. */
#include "foundation/base/mem.h"
#include "storage/source/deletion_vector.h"
#include "storage/table/delta/paths.h"
#include "storage/table/delta/stats.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_vector(const void *body, size_t len) {
    struct ei_row_set *rows = ei_row_set_create();
    struct ei_buf framed = {0};
    uint64_t first[16];
    ei_deletion_vector_frame(body, len, &framed);
    if (ei_deletion_vector_decode(framed.data, framed.len, rows, NULL) == 0) {
        uint64_t count = ei_row_set_count(rows);
        (void)ei_row_set_read(rows, 0, UINT64_MAX, first, EI_ARRAY_LEN(first));
        ei_buf_clear(&framed);
        ei_deletion_vector_encode(rows, &framed);
        EI_ASSERT(ei_deletion_vector_decode(framed.data, framed.len, rows, NULL) == 0);
        EI_ASSERT(ei_row_set_count(rows) == count);
    }
    ei_buf_release(&framed);
    ei_row_set_destroy(rows);
}

static void read_files(struct ei_arena *a, const struct ei_delta_state *s,
                       const struct ei_delta_definition *d) {
    struct ei_delta_stats_type stats = ei_delta_stats_type(a, d, NULL);
    struct ei_field partition = ei_delta_partition_type(a, d);
    const struct ei_delta_entry *entry;
    for (size_t i = 0; (entry = ei_delta_next(s, EI_DELTA_ADD, &i)) != NULL;) {
        const struct ei_delta_file *add = entry->action.file;
        const struct ei_table_delete *vector;
        struct ei_table_file f = {.stats = ei_delta_stats_read(a, &stats, add->stats)};
        EI_ASSERT(ei_delta_stats_rows(ei_delta_stats_write(a, &stats, &f, true)) == 0);
        EI_ASSERT(ei_delta_stats_rows(ei_delta_stats_loosen(a, add->stats, 7)) == 7);
        if (ei_delta_partition_read(a, &partition, add, &f, NULL) == 0)
            (void)ei_delta_partition_write(a, &partition, f.partition);
        (void)ei_delta_vector_locate(a, "/t", add, &vector, NULL);
        if (vector != NULL && vector->data != NULL)
            read_vector(vector->data, (size_t)vector->length);
    }
}

static void replay(struct ei_arena *a, struct ei_delta_actions actions) {
    struct ei_delta_state *once = ei_delta_replay(NULL, "/t", 0, actions, &(struct ei_arena){0}),
                          *twice = ei_delta_replay(once, "/t", 1, actions, &(struct ei_arena){0});
    struct ei_delta_definition d;
    EI_ASSERT(once->count == twice->count && once->bytes == twice->bytes);
    if (once->metadata != NULL && once->protocol != NULL &&
        ei_delta_protocol_check("t", once->protocol, false, NULL) == 0 &&
        ei_delta_definition_read(a, twice, &d, NULL) == 0) {
        read_files(a, twice, &d);
        (void)ei_delta_definition_write(a, &d);
        (void)ei_delta_clustering_write(a, &d);
        (void)ei_delta_protocol_for(a, ei_delta_features_needed(a, &d));
        (void)ei_delta_schema_shown(a, &d.schema);
        (void)ei_delta_properties_apply(a, &(struct ei_delta_definition){0},
                                        ei_delta_properties_shown(a, &d, once->protocol), true,
                                        NULL);
    }
    ei_delta_state_release(once);
    ei_delta_state_release(twice);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct ei_arena a = {0};
    struct ei_delta_actions actions = {0}, again = {0};
    struct ei_buf text = {0};
    struct ei_error e;
    read_vector(data, size);
    if (ei_delta_actions_parse(&a, (const char *)data, size, false, &actions, &e) == 0) {
        replay(&a, actions);
        ei_buf_puts(&text, "{}\n");
        for (size_t i = 0; i < actions.count; i++)
            ei_delta_action_write(actions.items[i], &text);
        EI_ASSERT(ei_delta_actions_parse(&a, text.data, text.len, false, &again, &e) == 0);
        EI_ASSERT(again.count == actions.count);
    }
    ei_buf_release(&text);
    ei_arena_release(&a);
    return 0;
}
