/* Encodes runs. Integers use RLE v2 with widths that end on bytes, which compress best. */
#include "storage/source/orc/stream.h"

#include "foundation/base/bytes.h"
#include "foundation/base/mem.h"
#include "storage/text/avro/encode.h"

#define BYTE_REPEAT_MAX 130
#define BYTE_LITERALS_MAX 128
#define STEPS_MIN 24 /* a shorter run saves less than it costs readers */

void ei_orc_put_bytes(struct ei_buf *out, const uint8_t *values, size_t count) {
    for (size_t n; count > 0; count -= n, values += n) {
        for (n = 1; n < EI_MIN(count, (size_t)BYTE_REPEAT_MAX) && values[n] == values[0];)
            n++;
        bool repeats = n >= 3;
        while (!repeats && n < EI_MIN(count, (size_t)BYTE_LITERALS_MAX) &&
               (n + 2 >= count || values[n] != values[n + 1] || values[n] != values[n + 2]))
            n++;
        ei_buf_putc(out, (char)(repeats ? n - 3 : 256 - n));
        ei_buf_append(out, values, repeats ? 1 : n);
    }
}

static unsigned width_of(uint64_t all) {
    unsigned bits = 64 - (unsigned)__builtin_clzll(all | 1);
    return bits <= 2 ? bits : bits <= 4 ? 4 : (bits + 7) & ~7u;
}

static void pack(struct ei_buf *out, const uint64_t *values, size_t count, unsigned bits) {
    size_t len = (count * bits + 7) / 8;
    uint8_t *to = memset(ei_buf_reserve(out, len + 8), 0, len);
    for (size_t i = 0; bits < 8 && i < count; i++)
        to[i * bits / 8] |= (uint8_t)(values[i] << (8 - bits - i * bits % 8));
    for (size_t i = 0; bits >= 8 && i < count; i++, to += bits / 8) {
        uint64_t word = __builtin_bswap64(values[i] << (64 - bits));
        memcpy(to, &word, sizeof word);
    }
    out->len += len;
}

static void put_header(struct ei_buf *out, unsigned kind, unsigned code, size_t count) {
    ei_put_int(out, __builtin_bswap16((uint16_t)(kind << 14 | code << 9 | (count - 1))), 2);
}

static void put_run(struct ei_buf *out, const int64_t *values, size_t count, bool is_signed) {
    uint64_t packed[EI_ORC_RUN_MAX], all = 0;
    int64_t first = 0, step;
    bool sorted = count > 2 && !__builtin_sub_overflow(values[1], values[0], &first), fixed = true;
    for (size_t i = 2; sorted && i < count; i++) {
        sorted = !__builtin_sub_overflow(values[i], values[i - 1], &step) &&
                 (first < 0 ? step <= 0 : step >= 0);
        fixed &= step == first;
        all |= packed[i] = first < 0 ? 0 - (uint64_t)step : (uint64_t)step;
    }
    if (sorted && (fixed || first != 0)) { /* some readers take a first step of 0 as negative */
        unsigned bits = width_of(all | 2); /* the code of one bit stands for a fixed step */
        put_header(out, EI_ORC_DELTA, fixed ? 0 : ei_orc_width_code(bits), count);
        ei_avro_put_varint(out, is_signed ? ei_orc_zigzag(values[0]) : (uint64_t)values[0]);
        ei_avro_put_long(out, first);
        pack(out, packed + 2, fixed ? 0 : count - 2, bits);
        return;
    }
    all = 0;
    for (size_t i = 0; i < count; i++)
        all |= packed[i] = is_signed ? ei_orc_zigzag(values[i]) : (uint64_t)values[i];
    put_header(out, EI_ORC_DIRECT, ei_orc_width_code(width_of(all)), count);
    pack(out, packed, count, width_of(all));
}

static bool keeps_step(const int64_t *v) {
    return (uint64_t)v[0] - (uint64_t)v[-1] == (uint64_t)v[-1] - (uint64_t)v[-2];
}

/* A long sequence with a fixed step is a run of its own. */
static size_t run_length(const int64_t *values, size_t count) {
    size_t n = EI_MIN(count, (size_t)2), ascending = n;
    while (n < count && keeps_step(values + n))
        n++;
    if (n >= STEPS_MIN || n == count)
        return n;
    while (ascending < count && values[ascending - 1] <= values[ascending])
        ascending++;
    if (values[0] == values[1] && ascending == count) /* so that a delta run can follow */
        return n - 1;
    for (size_t steady = 2; n < count; n++)
        if ((steady = keeps_step(values + n) ? steady + 1 : 2) == STEPS_MIN)
            return n + 1 - steady;
    return count;
}

void ei_orc_put_integers(struct ei_buf *out, const int64_t *values, size_t count, bool is_signed) {
    for (size_t n; count > 0; count -= n, values += n) {
        n = run_length(values, EI_MIN(count, (size_t)EI_ORC_RUN_MAX));
        put_run(out, values, n, is_signed);
    }
}

void ei_orc_put_decimal(struct ei_buf *out, __int128 value) {
    unsigned __int128 rest =
        (unsigned __int128)value << 1 ^ (value < 0 ? ~(unsigned __int128)0 : 0);
    for (; rest > UINT64_MAX; rest >>= 7)
        ei_buf_putc(out, (char)(rest | 0x80));
    ei_avro_put_varint(out, (uint64_t)rest);
}
