/* Values from text, as a table's log has them; and fields and values from the bytes that tasks get.
 */
#include "foundation/base/mem.h"
#include "storage/schema/codec.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct ei_arena a = {0};
    struct ei_buf out = {0};
    for (enum ei_field_type t = EI_FIELD_VOID; t < EI_FIELD_STRUCT; t++) {
        const struct ei_field type = {"x", t, .precision = 38, .scale = (uint8_t)(size % 39)};
        struct ei_value v, again;
        if (!ei_value_parse(&a, &type, (const char *)data, size, &v))
            continue;
        ei_buf_clear(&out);
        ei_value_print(&type, v, &out);
        bool read = ei_value_parse(&a, &type, out.data, out.len, &again);
        EI_ASSERT(read && ei_value_compare(v, again) == 0);
        ei_buf_clear(&out);
        ei_value_encode(&out, 1, v);
        const uint8_t *bytes = (const uint8_t *)out.data;
        again = ei_value_decode(&a, ei_pb_message((struct ei_pb){bytes, bytes + out.len}, 1));
        EI_ASSERT(ei_value_compare(v, again) == 0);
    }
    const struct ei_field f = ei_field_decode(&a, (struct ei_pb){data, data + size});
    ei_value_sql(&f, f.initial_default, &out);
    ei_buf_release(&out);
    ei_arena_release(&a);
    return 0;
}
