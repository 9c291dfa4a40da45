/* Decodes ORC's streams. All of a run is in memory before it is decoded. */
#include "storage/source/orc/stream.h"

#include "foundation/base/bytes.h"
#include "foundation/base/mem.h"
#include "storage/text/avro/bytes.h"

#include <stdlib.h>

#define PATCHES_MAX 31
#define RUN_BYTES_MAX (8 * (EI_ORC_RUN_MAX + PATCHES_MAX) + 32)
#define DECIMAL_BYTES_MAX 19

void ei_orc_stream_start(struct ei_orc_stream *s, struct ei_orc_file *f,
                         struct ei_orc_range range) {
    s->file = f;
    s->range = s->unread = range;
    s->bytes.len = s->at = s->run_at = s->run_len = s->bits_left = 0;
}

void ei_orc_stream_release(struct ei_orc_stream *s) {
    ei_buf_release(&s->bytes);
    free(s->run);
}

/* *in gets at least so many bytes, or all that are left. */
static bool peek(struct ei_orc_stream *s, size_t wanted, struct ei_avro_bytes *in) {
    while (s->bytes.len - s->at < wanted && s->unread.begin < s->unread.end) {
        if (s->at > 0)
            ei_buf_consume(&s->bytes, s->at);
        s->at = 0;
        if (!ei_orc_read_chunk(s->file, &s->unread, &s->bytes))
            return false;
    }
    if (s->bytes.data == NULL)
        (void)ei_buf_reserve(&s->bytes, EI_KERNEL_SLACK);
    const uint8_t *data = (const uint8_t *)s->bytes.data;
    *in = (struct ei_avro_bytes){data + s->at, data + s->bytes.len};
    return true;
}

const char *ei_orc_get_bytes(struct ei_orc_stream *s, size_t len) {
    struct ei_avro_bytes in;
    if (!peek(s, len, &in) || ei_avro_left(&in) < len)
        return NULL;
    s->at += len;
    return (const char *)in.at;
}

/* ---- runs: each returns its length, or 0 ---- */

static size_t byte_run(struct ei_avro_bytes *in, uint64_t *out) {
    size_t header = *in->at++, count = header < 128 ? header + 3 : 256 - header;
    struct ei_avro_bytes values;
    if (!ei_avro_take(in, header < 128 ? 1 : count, &values))
        return 0;
    for (size_t i = 0; i < count; i++)
        out[i] = (uint64_t)(int8_t)values.at[header < 128 ? 0 : i];
    return count;
}

static bool get_varint(struct ei_avro_bytes *in, bool is_signed, uint64_t *out) {
    return is_signed ? ei_avro_long(in, (int64_t *)out) : ei_avro_varint(in, out);
}

static size_t fill(uint64_t *out, size_t count, uint64_t value, uint64_t step) {
    for (size_t i = 0; i < count; i++, value += step)
        out[i] = value;
    return count;
}

static size_t run_v1(struct ei_avro_bytes *in, bool is_signed, uint64_t *out) {
    size_t header = *in->at++;
    if (header < 128) {
        uint64_t step = (uint64_t)(int8_t)*in->at++;
        return get_varint(in, is_signed, out) ? fill(out, header + 3, out[0], step) : 0;
    }
    for (size_t i = 0; i < 256 - header; i++)
        if (!get_varint(in, is_signed, out + i))
            return 0;
    return 256 - header;
}

/* Widths above 32 are whole bytes, so one load always has all of a value. Eight values end on a
 * byte, which makes their shifts constants. */
static inline __attribute__((always_inline)) void unpack_width(const uint8_t *in, unsigned bits,
                                                               uint64_t *out, size_t count) {
    for (; count >= 8; count -= 8, in += bits, out += 8)
#pragma GCC unroll 8
        for (unsigned i = 0; i < 8; i++)
            out[i] = __builtin_bswap64(ei_load64(in + i * bits / 8)) << i * bits % 8 >> (64 - bits);
    for (unsigned i = 0; i < count; i++)
        out[i] = __builtin_bswap64(ei_load64(in + i * bits / 8)) << i * bits % 8 >> (64 - bits);
}

static bool unpack(struct ei_avro_bytes *in, unsigned bits, uint64_t *out, size_t count) {
    struct ei_avro_bytes packed;
    if (!ei_avro_take(in, (count * bits + 7) / 8, &packed))
        return false;
    if (bits == 4)
        unpack_width(packed.at, 4, out, count);
    else if (bits == 8)
        unpack_width(packed.at, 8, out, count);
    else if (bits == 16)
        unpack_width(packed.at, 16, out, count);
    else if (bits == 24)
        unpack_width(packed.at, 24, out, count);
    else
        unpack_width(packed.at, bits, out, count);
    return true;
}

static bool patched_run(struct ei_avro_bytes *in, unsigned bits, uint64_t *out, size_t count) {
    struct ei_avro_bytes header;
    uint64_t base = 0, patches[PATCHES_MAX + 1] = {0};
    if (!ei_avro_take(in, 2, &header))
        return false;
    unsigned base_bits = 8 * ((header.at[0] >> 5) + 1u), high = ei_orc_width(header.at[0] & 31);
    unsigned entry_bits = (header.at[1] >> 5) + 1u + high, patch_count = header.at[1] & 31;
    if (entry_bits > 64 || bits == 64 || !unpack(in, base_bits, &base, 1) ||
        !unpack(in, bits, out, count) ||
        !unpack(in, ei_orc_width(ei_orc_width_code(entry_bits)), patches, patch_count))
        return false;
    for (uint64_t i = 0, at = 0; i < patch_count; i++) {
        if ((at += patches[i] >> high) >= count)
            return false;
        out[at] |= (patches[i] & ((1ull << high) - 1)) << bits;
    }
    uint64_t sign = 1ull << (base_bits - 1);
    base = (base & sign) != 0 ? sign - base : base;
    for (size_t i = 0; i < count; i++)
        out[i] += base;
    return true;
}

static bool delta_run(struct ei_avro_bytes *in, unsigned code, bool is_signed, uint64_t *out,
                      size_t count) {
    int64_t step;
    if (!get_varint(in, is_signed, out) || !ei_avro_long(in, &step))
        return false;
    if (code == 0)
        return fill(out, count, out[0], (uint64_t)step) > 0;
    if (count < 2 || !unpack(in, ei_orc_width(code), out + 2, count - 2))
        return false;
    uint64_t value = out[1] = out[0] + (uint64_t)step;
    for (size_t i = 2; i < count; i++)
        out[i] = value += step < 0 ? 0 - out[i] : out[i];
    return true;
}

static size_t run_v2(struct ei_avro_bytes *in, bool is_signed, uint64_t *out) {
    unsigned header = *in->at++, code = header >> 1 & 31;
    if (header >> 6 == EI_ORC_SHORT_REPEAT) {
        struct ei_avro_bytes bytes;
        if (!ei_avro_take(in, (header >> 3) + 1, &bytes))
            return 0;
        uint64_t value = __builtin_bswap64(ei_load64(bytes.at)) >> (56 - (header & 56));
        (void)fill(out, 10, is_signed ? (uint64_t)ei_orc_unzigzag(value) : value, 0);
        return (header & 7) + 3;
    }
    size_t count = ((header & 1) << 8 | *in->at++) + 1;
    if (header >> 6 == EI_ORC_DELTA)
        return delta_run(in, code, is_signed, out, count) ? count : 0;
    if (header >> 6 == EI_ORC_PATCHED_BASE)
        return patched_run(in, ei_orc_width(code), out, count) ? count : 0;
    if (!unpack(in, ei_orc_width(code), out, count))
        return 0;
    for (size_t i = 0; is_signed && i < count; i++)
        out[i] = (uint64_t)ei_orc_unzigzag(out[i]);
    return count;
}

/* `out` has room for the longest run. */
static size_t next_run(struct ei_orc_stream *s, uint64_t *out) {
    struct ei_avro_bytes in;
    if (!peek(s, RUN_BYTES_MAX, &in) || ei_avro_left(&in) < 2)
        return 0;
    size_t count = s->runs == EI_ORC_RUNS_V2   ? run_v2(&in, s->is_signed, out)
                   : s->runs == EI_ORC_RUNS_V1 ? run_v1(&in, s->is_signed, out)
                                               : byte_run(&in, out);
    s->at = s->bytes.len - ei_avro_left(&in);
    return count;
}

static bool refill(struct ei_orc_stream *s) {
    if (s->run_at < s->run_len)
        return true;
    if (s->run == NULL)
        s->run = ei_malloc(EI_ORC_RUN_MAX * sizeof *s->run);
    s->run_at = 0;
    s->run_len = next_run(s, s->run);
    return s->run_len > 0;
}

/* ---- values ---- */

bool ei_orc_get_integers(struct ei_orc_stream *s, int64_t *out, size_t count) {
    for (size_t n; count > 0; count -= n, out += n) {
        if (s->run_at == s->run_len && count >= EI_ORC_RUN_MAX) {
            if ((n = next_run(s, (uint64_t *)out)) == 0)
                return false;
            continue;
        }
        if (!refill(s))
            return false;
        n = EI_MIN(count, s->run_len - s->run_at);
        memcpy(out, s->run + s->run_at, n * sizeof *out);
        s->run_at += n;
    }
    return true;
}

bool ei_orc_get_bits(struct ei_orc_stream *s, uint8_t *out, size_t count) {
    for (size_t i = 0; i < count;) {
        if (s->bits_left > 0) {
            out[i++] = s->byte >> --s->bits_left & 1;
            continue;
        }
        if (!refill(s))
            return false;
        s->byte = (uint8_t)s->run[s->run_at++];
        if (count - i < 8) {
            s->bits_left = 8;
            continue;
        }
        uint64_t bytes = s->byte * 0x8040201008040201u >> 7 & 0x0101010101010101u;
        memcpy(out + i, &bytes, sizeof bytes);
        i += 8;
    }
    return true;
}

static bool get_wide(struct ei_avro_bytes *in, __int128 *out) {
    unsigned __int128 value = 0;
    for (unsigned shift = 0; shift < 128 && in->at < in->end; shift += 7) {
        value |= (unsigned __int128)(*in->at & 0x7f) << shift;
        if (*in->at++ < 0x80) {
            *out = (__int128)(value >> 1 ^ (0 - (value & 1)));
            return true;
        }
    }
    return false;
}

bool ei_orc_get_decimals(struct ei_orc_stream *s, __int128 *out, size_t count) {
    struct ei_avro_bytes in;
    if (!peek(s, count * DECIMAL_BYTES_MAX, &in))
        return false;
    for (size_t i = 0; i < count; i++) {
        uint64_t word = ei_avro_left(&in) >= 8 ? ei_load64(in.at) : UINT64_MAX;
        uint64_t ends = ~word & 0x8080808080808080u;
        if (ends == 0) {
            if (!get_wide(&in, out + i))
                return false;
            continue;
        }
        /* Up to eight groups of seven bits move together without a branch on their number. */
        in.at += __builtin_ctzll(ends) / 8 + 1;
        word &= ends ^ (ends - 1);
        word = (word & 0x007f007f007f007fu) | (word & 0x7f007f007f007f00u) >> 1;
        word = (word & 0x00003fff00003fffu) | (word & 0x3fff00003fff0000u) >> 2;
        out[i] = ei_orc_unzigzag((word & 0x0fffffffu) | word >> 32 << 28);
    }
    s->at = s->bytes.len - ei_avro_left(&in);
    return true;
}

bool ei_orc_stream_seek(struct ei_orc_stream *s, enum ei_orc_packing packing,
                        const uint64_t **position) {
    uint8_t ignored[8];
    uint64_t offset = *(*position)++;
    uint64_t bytes = s->file->compression.codec != EI_ORC_NONE ? *(*position)++ : 0;
    uint64_t values = packing != EI_ORC_PLAIN ? *(*position)++ : 0;
    uint64_t bits = packing == EI_ORC_BITS ? *(*position)++ : 0;
    if (offset > s->range.end - s->range.begin || bytes > EI_ORC_CHUNK_MAX || bits > 8)
        return false;
    ei_orc_stream_start(s, s->file, s->range);
    s->unread.begin += offset;
    if (ei_orc_get_bytes(s, bytes) == NULL)
        return false;
    for (; values > 0 && refill(s); values -= s->run_at)
        s->run_at = EI_MIN(values, s->run_len);
    return values == 0 && ei_orc_get_bits(s, ignored, bits);
}
