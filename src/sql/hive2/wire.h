/* Writes Thrift's binary protocol straight into a buffer. Private to hive2/. */
#ifndef EIDER_HIVE2_WIRE_H
#define EIDER_HIVE2_WIRE_H

#include "foundation/thrift/thrift.h"

#include <string.h>

static inline void put_number(struct ei_buf *out, uint64_t number, size_t width) {
    uint64_t big = __builtin_bswap64(number << (64 - 8 * width));
    ei_buf_append(out, &big, width);
}

static inline uint32_t load_length(const char *at) {
    uint32_t big;
    memcpy(&big, at, sizeof big);
    return __builtin_bswap32(big);
}

static inline void put_bytes(struct ei_buf *out, const void *bytes, size_t len) {
    put_number(out, len, 4);
    ei_buf_append(out, bytes, len);
}

static inline void put_field(struct ei_buf *out, int id, enum ei_tbinary_type type) {
    put_number(out, (uint64_t)type << 16 | (uint64_t)id, 3);
}

static inline void put_list(struct ei_buf *out, int id, enum ei_tbinary_type of, size_t count) {
    put_field(out, id, EI_TBINARY_LIST);
    put_number(out, (uint64_t)of << 32 | count, 5);
}

/* Ends so many structs. */
static inline void put_ends(struct ei_buf *out, int count) {
    while (count-- > 0)
        ei_buf_putc(out, EI_TBINARY_NONE);
}

#endif
