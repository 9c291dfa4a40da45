/* Thrift's binary protocol: a message that is read is written back byte for byte, however it
 * arrives. */
#include "foundation/base/mem.h"
#include "foundation/thrift/thrift.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int one_byte(void *data, struct ei_buf *bytes, struct ei_error *e) {
    const struct ei_buf *all = data;
    if (bytes->len == all->len)
        return ei_fail(e, EI_IO, "the end");
    ei_buf_putc(bytes, all->data[bytes->len]);
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct ei_tbinary_input whole = {{.data = (char *)(uintptr_t)data, .len = size}};
    struct ei_tbinary_input slow = {.more = one_byte, .data = &whole.bytes};
    struct ei_tbinary_message m;
    struct ei_arena a = {0};
    struct ei_buf again = {0};
    struct ei_error e;
    int rc = ei_tbinary_read_message(&a, &whole, &m, &e);
    EI_ASSERT((rc == 1) == (ei_tbinary_read_message(&a, &slow, &m, &e) == 1) &&
              slow.at == whole.at);
    if (rc == 1) {
        ei_tbinary_write_message(&m, &again);
        EI_ASSERT(again.len == whole.at && memcmp(again.data, data, again.len) == 0);
    }
    ei_buf_release(&again);
    ei_buf_release(&slow.bytes);
    ei_arena_release(&a);
    return 0;
}
