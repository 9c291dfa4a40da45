/* Avro's binary encoding. An int, an enum, a union's branch and a count of items are all longs;
 * floats, doubles and fixeds are their own bytes. */
#ifndef EIDER_TEXT_AVRO_ENCODE_H
#define EIDER_TEXT_AVRO_ENCODE_H

#include "foundation/base/buf.h"

#include <string.h>

static inline void ei_avro_put_varint(struct ei_buf *b, uint64_t value) {
    for (; value >= 0x80; value >>= 7)
        ei_buf_putc(b, (char)(value | 0x80));
    ei_buf_putc(b, (char)value);
}

static inline void ei_avro_put_long(struct ei_buf *b, int64_t value) {
    ei_avro_put_varint(b, (uint64_t)value << 1 ^ (value < 0 ? UINT64_MAX : 0));
}

static inline void ei_avro_put_bytes(struct ei_buf *b, const void *data, size_t len) {
    ei_avro_put_long(b, (int64_t)len);
    if (len > 0)
        ei_buf_append(b, data, len);
}

static inline void ei_avro_put_string(struct ei_buf *b, const char *text) {
    ei_avro_put_bytes(b, text, strlen(text));
}

/* The fewest bytes that hold a decimal's unscaled value. */
static inline size_t ei_avro_decimal_bytes(__int128 value) {
    size_t len = 1;
    while (len < 16 && value >> (8 * len - 1) != 0 && value >> (8 * len - 1) != -1)
        len++;
    return len;
}

/* Two's complement, big-endian, in exactly `len` bytes and without their length. */
static inline void ei_avro_put_decimal(struct ei_buf *b, __int128 value, size_t len) {
    while (len-- > 0)
        ei_buf_putc(b, (char)(value >> (len < 16 ? 8 * len : 127)));
}

#endif
