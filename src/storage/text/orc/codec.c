/* The codecs of ORC. LZO1X is implemented here because its library is under the GPL. */
#include "storage/text/orc/codec.h"

#include "foundation/base/bytes.h"
#include "foundation/base/mem.h"
#include "storage/text/avro/bytes.h"

#include <brotli/decode.h>
#include <lz4.h>
#include <zlib.h>
#include <zstd.h>

#define FAILED SIZE_MAX
#define LZO_WINDOW 16384
#define LZO_HASH_BITS 12
#define ZSTD_LEVEL 1
#define ZLIB_LEVEL 4

void ei_orc_compression_release(struct ei_orc_compression *c) {
    (void)ZSTD_freeCCtx(c->compressor);
    (void)ZSTD_freeDCtx(c->decompressor);
    *c = (struct ei_orc_compression){0};
}

/* ---- LZO1X ---- */

/* A length of 0 continues in the following bytes. */
static size_t lzo_length(struct ei_reader *in, size_t op, size_t mask) {
    size_t base = 0, last = op & mask;
    for (; last == 0 && !in->bad; last = ei_get_int(in, 1))
        base += base == 0 ? mask : 255;
    return base + last;
}

/* Each instruction is a match and then some literals, whose number decides what the next means. */
static size_t lzo_decode(struct ei_reader in, uint8_t *out, size_t room) {
    for (size_t done = 0, literals = 0; !in.bad;) {
        size_t op = ei_get_int(&in, 1), len = 0, distance = 0, next = op & 3;
        if (done == 0 && op > 17) {
            next = op - 17;
        } else if (op < 16 && literals == 0) {
            next = 3 + lzo_length(&in, op, 15);
        } else if (op < 16) {
            len = literals < 4 ? 2 : 3;
            distance = (ei_get_int(&in, 1) << 2) + (op >> 2) + (literals < 4 ? 1 : 2049);
        } else if (op < 64) {
            len = 2 + lzo_length(&in, op, op < 32 ? 7 : 31);
            next = ei_get_int(&in, 2);
            distance = (next >> 2) + (op < 32 ? LZO_WINDOW + ((op & 8) << 11) : 1);
            next &= 3;
            if (op < 32 && distance == LZO_WINDOW)
                return in.left == 0 && !in.bad ? done : FAILED;
        } else {
            len = (op >> 5) + 1;
            distance = (ei_get_int(&in, 1) << 3) + (op >> 2 & 7) + 1;
        }
        if (distance > done || next > in.left || len + next > room - done)
            break;
        for (; len > 0; len--, done++)
            out[done] = out[done - distance];
        memcpy(out + done, in.at, literals = next);
        done += literals;
        in.at += literals;
        in.left -= literals;
    }
    return FAILED;
}

static void lzo_put_length(struct ei_buf *out, size_t op, size_t mask, size_t len) {
    ei_buf_putc(out, (char)(len <= mask ? op | len : op));
    if (len <= mask)
        return;
    for (len -= mask; len > 255; len -= 255)
        ei_buf_putc(out, 0);
    ei_buf_putc(out, (char)len);
}

static void lzo_put_literals(struct ei_buf *out, const uint8_t *in, size_t from, size_t to) {
    size_t len = to - from;
    if (len > 3)
        lzo_put_length(out, 0, 15, len - 3);
    else if (from == 0)
        ei_buf_putc(out, (char)(17 + len));
    else
        ((uint8_t *)out->data)[out->len - 2] |= (uint8_t)len;
    ei_buf_append(out, in + from, len);
}

static void lzo_encode(const uint8_t *in, size_t len, struct ei_buf *out) {
    uint32_t last[1 << LZO_HASH_BITS] = {0};
    size_t done = 0;
    for (size_t at = 4; at + 4 <= len;) {
        uint32_t *slot = &last[ei_load32(in + at) * 0x9e3779b1u >> (32 - LZO_HASH_BITS)];
        size_t from = *slot, same = 0;
        *slot = (uint32_t)at;
        while (at - from <= LZO_WINDOW && at + same < len && in[from + same] == in[at + same])
            same++;
        if (same < 4) {
            at += 1 + (at - done) / 32;
            continue;
        }
        lzo_put_literals(out, in, done, at);
        lzo_put_length(out, 32, 31, same - 2);
        ei_put_int(out, (at - from - 1) << 2, 2);
        done = at += same;
    }
    lzo_put_literals(out, in, done, len);
    ei_put_int(out, 17, 3);
}

/* ---- all codecs ---- */

static size_t run_zlib(bool compress, const uint8_t *in, size_t len, uint8_t *out, size_t room) {
    z_stream z = {.next_in = (Bytef *)(uintptr_t)in, .avail_in = (uInt)len};
    z.next_out = out;
    z.avail_out = (uInt)room;
    int rc = compress ? deflateInit2(&z, ZLIB_LEVEL, Z_DEFLATED, -MAX_WBITS, 8, Z_DEFAULT_STRATEGY)
                      : inflateInit2(&z, -MAX_WBITS);
    rc = rc == Z_OK ? (compress ? deflate : inflate)(&z, Z_FINISH) : rc;
    (void)(compress ? deflateEnd : inflateEnd)(&z);
    return rc == Z_STREAM_END ? z.total_out : FAILED;
}

/* After a failure, the result is greater than `room`. */
static size_t decode(struct ei_orc_compression *c, const uint8_t *in, size_t len, uint8_t *out,
                     size_t room) {
    uint64_t size;
    switch (c->codec) {
    case EI_ORC_ZLIB:
        return run_zlib(false, in, len, out, room);
    case EI_ORC_SNAPPY:
        return ei_avro_varint(&(struct ei_avro_bytes){in, in + len}, &size) && size <= room &&
                       ei_snappy_decode(ei_kernel_best(), in, len, out, size)
                   ? size
                   : FAILED;
    case EI_ORC_LZO:
        return lzo_decode((struct ei_reader){(const char *)in, len}, out, room);
    case EI_ORC_LZ4:
        return (size_t)LZ4_decompress_safe((const char *)in, (char *)out, (int)len, (int)room);
    case EI_ORC_ZSTD:
        if (c->decompressor == NULL && (c->decompressor = ZSTD_createDCtx()) == NULL)
            return FAILED;
        return ZSTD_decompressDCtx(c->decompressor, out, room, in, len);
    default:
        return BrotliDecoderDecompress(len, in, &room, out) == BROTLI_DECODER_RESULT_SUCCESS
                   ? room
                   : FAILED;
    }
}

bool ei_orc_decompress(struct ei_orc_compression *c, const uint8_t *in, size_t len,
                       struct ei_buf *out) {
    uint8_t *to = (uint8_t *)ei_buf_reserve(out, c->chunk_bytes + EI_KERNEL_SLACK);
    size_t size = decode(c, in, len, to, c->chunk_bytes);
    out->len += size <= c->chunk_bytes ? size : 0;
    return size <= c->chunk_bytes;
}

/* It may append nothing if the bytes do not shrink. */
static void encode(struct ei_orc_compression *c, const uint8_t *in, size_t len,
                   struct ei_buf *out) {
    char *to = ei_buf_reserve(out, len);
    size_t size = 0;
    if (c->codec == EI_ORC_SNAPPY || c->codec == EI_ORC_LZO)
        (c->codec == EI_ORC_LZO ? lzo_encode : ei_snappy_encode)(in, len, out);
    else if (c->codec == EI_ORC_ZLIB)
        size = run_zlib(true, in, len, (uint8_t *)to, len);
    else if (c->codec == EI_ORC_LZ4)
        size = (size_t)LZ4_compress_default((const char *)in, to, (int)len, (int)len);
    else if (c->compressor != NULL || (c->compressor = ZSTD_createCCtx()) != NULL)
        size = ZSTD_compressCCtx(c->compressor, to, len, in, len, ZSTD_LEVEL);
    out->len += size <= len ? size : 0;
}

void ei_orc_compress(struct ei_orc_compression *c, const void *data, size_t len,
                     struct ei_buf *out) {
    EI_ASSERT(c->codec != EI_ORC_BROTLI);
    if (c->codec == EI_ORC_NONE && len > 0)
        ei_buf_append(out, data, len);
    for (size_t at = 0; c->codec != EI_ORC_NONE && at < len; at += c->chunk_bytes) {
        const uint8_t *in = (const uint8_t *)data + at;
        ei_put_int(out, 0, EI_ORC_CHUNK_HEADER_BYTES);
        size_t size = EI_MIN(len - at, c->chunk_bytes), body = out->len;
        encode(c, in, size, out);
        bool original = out->len == body || out->len - body >= size;
        if (original) {
            out->len = body;
            ei_buf_append(out, in, size);
        }
        size_t header = (out->len - body) << 1 | original;
        memcpy(out->data + body - EI_ORC_CHUNK_HEADER_BYTES, &header, EI_ORC_CHUNK_HEADER_BYTES);
    }
}
