/* The bytes of a Thrift client: they give the same requests however they arrive, and every reply to
 * them is one valid Thrift message. */
#include "foundation/base/mem.h"
#include "sql/hive2/metadata.h"
#include "sql/hive2/response.h"
#include "sql/hive2/transport.h"

#include <string.h>

#define LIMIT 2048

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_replies(struct ei_arena *a, const struct ei_buf *replies, size_t count) {
    struct ei_tbinary_input in = {*replies};
    struct ei_tbinary_message m;
    struct ei_error e;
    while (count-- > 0)
        EI_ASSERT(ei_tbinary_read_message(a, &in, &m, &e) == 1);
    EI_ASSERT(in.at == replies->len);
}

static void reply(struct ei_arena *a, const struct ei_hive_request *r, struct ei_buf *all) {
    struct ei_buf out = {0}, schema = {0};
    struct ei_hive_rows rows = {0};
    struct ei_spark_fail f;
    if (r->call > EI_HIVE_EXECUTE && r->call <= EI_HIVE_CROSS_REFERENCE)
        (void)ei_hive_metadata(r, &(struct ei_spark_ask){.arena = a}, &schema, &rows, &f);
    else
        ei_hive_schema(&schema, NULL, 0);
    (void)ei_spark_fail(&f, EI_SPARK_FAIL_INPUT, "%s", r->statement != NULL ? r->statement : "");
    (void)ei_hive_pattern_matches(r->schema, r->object != NULL ? r->object : "");
    ei_hive_put_failure(&out, r, &f);
    ei_hive_put_info(&out, r);
    ei_hive_put_session(&out, r, &r->handle);
    ei_hive_put_operation(&out, r, &r->handle);
    ei_hive_put_query_id(&out, r);
    ei_hive_put_status(&out, r, &(struct ei_hive_status){EI_HIVE_FAILED, &f});
    ei_hive_put_schema(&out, r, &schema);
    ei_hive_put_rows(&out, r, &rows, (uint32_t)r->sequence % 32, false);
    ei_hive_rows_drop_read(&rows);
    ei_hive_rows_seek(&rows, (rows.first + rows.end) / 2);
    ei_hive_put_rows(&out, r, &rows, UINT64_MAX, false);
    check_replies(a, &out, 9);
    ei_buf_append(all, out.data, out.len);
    ei_hive_rows_release(&rows);
    ei_buf_release(&schema);
    ei_buf_release(&out);
}

static void serve(const uint8_t *data, size_t size, size_t step, struct ei_buf *out) {
    struct ei_tbinary_input in = {0};
    enum ei_hive_phase phase = EI_HIVE_NEW;
    enum ei_hive_event event = EI_HIVE_INCOMPLETE;
    while (event != EI_HIVE_BROKEN && (event != EI_HIVE_INCOMPLETE || in.bytes.len < size)) {
        struct ei_arena a = {0};
        struct ei_hive_request r;
        struct ei_error e;
        if (event == EI_HIVE_INCOMPLETE)
            ei_buf_append(&in.bytes, data + in.bytes.len, EI_MIN(step, size - in.bytes.len));
        event = ei_hive_transport_read(&phase, &in, LIMIT, &a, &r, &e);
        if (event == EI_HIVE_LOGIN)
            ei_hive_put_login(out, r.password);
        if (event == EI_HIVE_REQUEST)
            reply(&a, &r, out);
        ei_arena_release(&a);
    }
    ei_buf_release(&in.bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct ei_buf whole = {0}, pieces = {0};
    serve(data, size, size, &whole);
    serve(data, size, 1 + size / 16, &pieces);
    EI_ASSERT(whole.len == pieces.len &&
              (whole.len == 0 || memcmp(whole.data, pieces.data, whole.len) == 0));
    ei_buf_release(&whole);
    ei_buf_release(&pieces);
    return 0;
}
