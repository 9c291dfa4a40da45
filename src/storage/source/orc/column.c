/* Decodes a batch of one column. The streams hold only the values that are not NULL: these go to
 * the front of the column, and are then spread over their rows. */
#include "storage/source/orc/internal.h"

#include "foundation/base/bytes.h"
#include "foundation/base/mem.h"
#include "foundation/base/utf8.h"
#include "sql/runtime/native/calendar.h"
#include "storage/text/bits.h"
#include "storage/text/repair.h"

#define SECONDS_MAX 9223000000000 /* with an offset, they still fit in microseconds */
#define DIGITS_MAX EI_SPARK_PRECISION_MAX

static bool use_memory(struct ei_orc_reader *r, uint64_t count, size_t each) {
    r->used_bytes += EI_MIN(count, r->request.memory_bytes + 1) * each;
    return r->used_bytes <= r->request.memory_bytes;
}

/* They stay in `room` until it is used again. */
static int64_t *get_numbers(struct ei_orc_stream *s, struct ei_buf *room, size_t count) {
    int64_t *numbers = (int64_t *)(void *)ei_buf_reserve(room, (count + 1) * sizeof *numbers);
    return ei_orc_get_integers(s, numbers, count) ? numbers : NULL;
}

/* *total is more than any limit if one of them is. */
static const int64_t *get_lengths(struct ei_orc_reader *r, struct ei_orc_column *c, size_t count,
                                  uint64_t *total) {
    const int64_t *lengths = get_numbers(&c->streams[EI_ORC_LENGTH], &r->numbers, count);
    uint64_t sum = 0, all = 0;
    for (size_t i = 0; lengths != NULL && i < count; i++) {
        sum += (uint64_t)lengths[i];
        all |= (uint64_t)lengths[i];
    }
    *total = EI_MAX(sum, all);
    return lengths;
}

static size_t count_ones(const uint8_t *flags, size_t count) {
    size_t ones = 0;
    for (size_t i = 0; i < count; i++)
        ones += flags[i];
    return ones;
}

static inline __attribute__((always_inline)) void
spread_width(char *data, size_t width, const uint8_t *valid, size_t count, size_t values) {
    while (count-- > values) {
        values -= valid[count];
        memmove(data + count * width, data + values * width, width);
    }
}

static void spread(struct ei_file_column *c, size_t count, size_t values) {
    if (c->width == 16)
        spread_width(c->data, 16, c->valid, count, values);
    else if (c->width == 8)
        spread_width(c->data, 8, c->valid, count, values);
    else if (c->width == 4)
        spread_width(c->data, 4, c->valid, count, values);
    else
        spread_width(c->data, c->width, c->valid, count, values);
}

/* ---- numbers and times ---- */

static bool read_integers(struct ei_orc_reader *r, struct ei_orc_column *c,
                          struct ei_file_column *to, size_t count) {
    struct ei_orc_stream *s = &c->streams[EI_ORC_DATA];
    void *data = to->data;
    size_t width = to->width;
    int64_t *values = width == 8 ? data : get_numbers(s, &r->numbers, count);
    if (values == NULL || (width == 8 && !ei_orc_get_integers(s, values, count)))
        return false;
    if (to->kind == EI_SPARK_DATE && r->julian)
        for (size_t i = 0; i < count; i++)
            values[i] = ei_days_from_julian((int32_t)values[i]);
    if (to->kind == EI_SPARK_TIME)
        for (size_t i = 0; i < count; i++)
            values[i] = (int64_t)((uint64_t)values[i] / 1000 % (EI_DAY_MICROS + 1));
    for (size_t i = 0; width == 4 && i < count; i++)
        ((int32_t *)data)[i] = (int32_t)values[i];
    for (size_t i = 0; width == 2 && i < count; i++)
        ((int16_t *)data)[i] = (int16_t)values[i];
    for (size_t i = 0; width == 1 && i < count; i++)
        ((int8_t *)data)[i] = (int8_t)values[i];
    return true;
}

static __int128 power_of_ten(int64_t exponent) {
    __int128 power = 1;
    while (exponent-- > 0)
        power *= 10;
    return power;
}

/* Rounds half up. False: it overflows. */
static bool rescale(__int128 *value, int64_t from, int64_t to) {
    if (from < to - DIGITS_MAX)
        return *value == 0;
    if (from <= to) {
        __int128 limit = power_of_ten(DIGITS_MAX - to + from);
        bool fits = *value > -limit && *value < limit;
        *value *= fits ? power_of_ten(to - from) : 0;
        return fits;
    }
    __int128 tenths = from > to + DIGITS_MAX ? 0 : *value / power_of_ten(from - to - 1);
    *value = tenths / 10 + tenths % 10 / 5;
    return true;
}

/* Each value has a scale of its own. As in Spark, one that does not fit becomes NULL. */
static bool read_decimals(struct ei_orc_reader *r, struct ei_orc_column *c,
                          struct ei_file_column *to, size_t count, size_t present) {
    bool in_runs = r->file->short_decimals && c->type->precision <= 18;
    __int128 *values = (void *)ei_buf_reserve(&r->more_numbers, (present + 1) * sizeof *values);
    int64_t *scales =
        get_numbers(&c->streams[in_runs ? EI_ORC_DATA : EI_ORC_SECONDARY], &r->numbers, present);
    if (scales == NULL ||
        (!in_runs && !ei_orc_get_decimals(&c->streams[EI_ORC_DATA], values, present)))
        return false;
    for (size_t i = 0; in_runs && i < present; i++) {
        values[i] = scales[i];
        scales[i] = c->type->scale;
    }
    const __int128 limit = power_of_ten(to->precision);
    struct ei_file_column out = *to; /* so that the loop need not load its members again */
    for (size_t row = 0; row < count; row++) {
        if (!out.valid[row])
            continue;
        if ((*scales == out.scale || rescale(values, *scales, out.scale)) &&
            *values<limit && * values> - limit)
            ei_file_column_set_integer(&out, row, *values);
        else
            out.valid[row] = 0;
        values++;
        scales++;
    }
    return true;
}

/* A timestamp that is no instant keeps what the writer's clock showed. */
static int64_t shift_timestamp(const struct ei_orc_reader *r, const struct ei_zone *writer,
                               const struct ei_zone *reader, int64_t micros) {
    int64_t seconds = ei_floor_div(micros, 1000000);
    int64_t offset = ei_zone_legacy_offset(writer, seconds), local = micros + offset * 1000000;
    int64_t day = ei_floor_div(local, EI_DAY_MICROS);
    int64_t days = r->julian ? ei_days_from_julian(day) - day : 0;
    if (days == 0 && ei_zone_offset(reader, seconds) == offset)
        return micros; /* also in the hour that autumn repeats */
    return ei_zone_instant(reader, local + days * EI_DAY_MICROS);
}

static bool read_timestamps(struct ei_orc_reader *r, struct ei_orc_column *c,
                            struct ei_file_column *to, size_t count) {
    static const int64_t ZEROS[] = {1, 100, 1000, 10000, 100000, 1000000, 10000000, 100000000};
    static const struct ei_zone UTC = {0};
    bool instant = c->type->kind == EI_ORC_INSTANT;
    const struct ei_zone *writer = instant ? &UTC : &r->writer_zone;
    const struct ei_zone *reader =
        instant || to->kind == EI_SPARK_TIMESTAMP_NTZ ? &UTC : &r->request.clock->zone;
    bool shifts = writer->count > 0 || reader->count > 0 || writer->offset != reader->offset;
    int64_t epoch = EI_ORC_EPOCH_SECONDS - ei_zone_local_offset(writer, EI_ORC_EPOCH_SECONDS);
    int64_t *values = to->data;
    const int64_t *fractions = get_numbers(&c->streams[EI_ORC_SECONDARY], &r->numbers, count);
    if (fractions == NULL || !ei_orc_get_integers(&c->streams[EI_ORC_DATA], values, count))
        return false;
    for (size_t i = 0; i < count; i++) {
        int64_t nanos = (int32_t)(fractions[i] >> 3) * ZEROS[fractions[i] & 7];
        if (values[i] < -SECONDS_MAX || values[i] > SECONDS_MAX - epoch || nanos <= -1000000000 ||
            nanos >= 1000000000)
            return false;
        int64_t seconds = values[i] + epoch;
        seconds -= seconds < 0 && nanos >= 1000000; /* writers round milliseconds towards 1970 */
        values[i] = seconds * 1000000 + ei_floor_div(nanos, 1000);
        if (shifts || seconds < 0)
            values[i] = shift_timestamp(r, writer, reader, values[i]);
    }
    return true;
}

/* ---- strings ---- */

/* Twelve bytes must be readable. */
static inline void set_string(union ei_string *s, const char *text, size_t len) {
    static const uint8_t MASKS[2 * EI_STRING_INLINE_MAX] = {255, 255, 255, 255, 255, 255,
                                                            255, 255, 255, 255, 255, 255};
    const uint8_t *mask = MASKS + EI_STRING_INLINE_MAX - EI_MIN(len, (size_t)EI_STRING_INLINE_MAX);
    const uint8_t *from = (const uint8_t *)text;
    const uint64_t words[] = {
        len | (uint64_t)(ei_load32(from) & ei_load32(mask)) << 32,
        len > EI_STRING_INLINE_MAX ? (uintptr_t)text : ei_load64(from + 4) & ei_load64(mask + 4)};
    memcpy(s, words, sizeof words);
}

static void repair_string(struct ei_arena *a, union ei_string *s) {
    struct ei_buf text = {0};
    ei_text_repair(ei_string_bytes(s), s->inlined.length, &text);
    char *kept = ei_arena_calloc(a, text.len + EI_STRING_INLINE_MAX, 1);
    set_string(s, memcpy(kept, text.data, text.len), text.len);
    ei_buf_release(&text);
}

static bool read_strings(struct ei_orc_reader *r, struct ei_orc_column *c,
                         enum ei_orc_stream_kind kind, union ei_string *out, size_t count) {
    uint64_t total;
    const int64_t *lengths = get_lengths(r, c, count, &total);
    const char *text = lengths != NULL && use_memory(r, total, 1)
                           ? ei_orc_get_bytes(&c->streams[kind], total)
                           : NULL;
    if (text == NULL)
        return false;
    bool checks = c->target->kind == EI_SPARK_STRING && !ei_text_is_ascii(text, total);
    bool padded = c->type->kind == EI_ORC_CHAR;
    for (size_t i = 0; i < count; text += lengths[i++]) {
        size_t len = (size_t)lengths[i];
        while (padded && len > 0 && text[len - 1] == ' ')
            len--;
        set_string(out + i, text, len);
        if (checks && !ei_utf8_valid(text, len))
            repair_string(kind == EI_ORC_DATA ? &r->batch_memory : &r->stripe_memory, out + i);
    }
    return true;
}

bool ei_orc_read_dictionary(struct ei_orc_reader *r, struct ei_orc_column *c) {
    if (!use_memory(r, c->dictionary_size, sizeof *c->dictionary))
        return false;
    c->dictionary =
        ei_arena_alloc(&r->stripe_memory, (c->dictionary_size + 1) * sizeof *c->dictionary);
    return read_strings(r, c, EI_ORC_DICTIONARY_DATA, c->dictionary, c->dictionary_size);
}

static bool read_codes(struct ei_orc_reader *r, struct ei_orc_column *c, union ei_string *out,
                       size_t count) {
    const int64_t *codes = get_numbers(&c->streams[EI_ORC_DATA], &r->numbers, count);
    const union ei_string *words = c->dictionary;
    uint64_t bytes = 0, size = c->dictionary_size;
    for (size_t i = 0; codes != NULL && i < count; i++) {
        if ((uint64_t)codes[i] >= size)
            return false;
        out[i] = words[codes[i]];
        bytes += out[i].inlined.length;
    }
    return codes != NULL && use_memory(r, bytes, 1);
}

/* ---- nested columns ---- */

static bool read_children(struct ei_orc_reader *r, struct ei_orc_column *c, size_t children,
                          size_t count, const uint8_t *valid) {
    for (size_t i = 0; i < children; i++)
        if (c->children[i] != NULL && !ei_orc_read_column(r, c->children[i], count, valid))
            return false;
    return true;
}

static size_t row_bytes(const struct ei_file_column *c) {
    size_t bytes = c->width + 1;
    for (size_t i = 0; c->kind == EI_SPARK_STRUCT && i < c->child_count; i++)
        bytes += row_bytes(&c->children[i]);
    return bytes;
}

static bool read_lists(struct ei_orc_reader *r, struct ei_orc_column *c, size_t count) {
    struct ei_file_column *items = c->target->children;
    struct ei_list_entry *lists = c->target->data;
    uint64_t total;
    const int64_t *lengths = get_lengths(r, c, count, &total);
    if (lengths == NULL || !use_memory(r, total, row_bytes(items) + sizeof *lengths))
        return false;
    for (uint64_t i = 0, offset = 0; i < count; offset += lists[i++].length)
        lists[i] = (struct ei_list_entry){offset, (uint64_t)lengths[i]};
    ei_file_column_resize(items, total);
    if (c->type->kind == EI_ORC_LIST)
        return read_children(r, c, 1, total, NULL);
    memset(items->valid, 1, total);
    return read_children(r, c, 2, total, NULL) &&
           memchr(items->children->valid, 0, total) == NULL; /* a key is never NULL */
}

static bool read_union(struct ei_orc_reader *r, struct ei_orc_column *c, size_t count,
                       size_t present) {
    const int64_t *next = get_numbers(&c->streams[EI_ORC_DATA], &r->numbers, present);
    uint8_t *tags = ei_arena_alloc(&r->batch_memory, 2 * count), *chosen = tags + count;
    for (size_t row = 0; row < count; row++) {
        bool valid = c->target->valid[row];
        if (next == NULL || (valid && (uint64_t)*next >= c->type->children))
            return false;
        tags[row] = valid ? (uint8_t)*next++ : UINT8_MAX;
        if (valid && c->tag != NULL)
            ei_file_column_set_integer(c->tag, row, tags[row]);
    }
    for (size_t i = 0; i < c->target->child_count; i++) {
        if (c->children[i] == NULL)
            continue;
        for (size_t row = 0; row < count; row++)
            chosen[row] = tags[row] == c->children[i]->branch;
        if (!ei_orc_read_column(r, c->children[i], count, chosen))
            return false;
    }
    return true;
}

/* ---- any column ---- */

static bool read_dense(struct ei_orc_reader *r, struct ei_orc_column *c, struct ei_file_column *to,
                       size_t count) {
    struct ei_orc_stream *data = &c->streams[EI_ORC_DATA];
    if (to->kind == EI_SPARK_BOOLEAN)
        return ei_orc_get_bits(data, to->data, count);
    if (to->kind == EI_SPARK_FLOAT || to->kind == EI_SPARK_DOUBLE) {
        const char *bytes = ei_orc_get_bytes(data, count * to->width);
        return bytes != NULL && memcpy(to->data, bytes, count * to->width) != NULL;
    }
    if (to->kind == EI_SPARK_STRING || to->kind == EI_SPARK_BINARY)
        return (c->encoding & EI_ORC_DICTIONARY) != 0
                   ? read_codes(r, c, to->data, count)
                   : read_strings(r, c, EI_ORC_DATA, to->data, count);
    if (c->type->kind == EI_ORC_TIMESTAMP || c->type->kind == EI_ORC_INSTANT)
        return read_timestamps(r, c, to, count);
    return to->child_count > 0 ? read_lists(r, c, count) : read_integers(r, c, to, count);
}

static bool read_values(struct ei_orc_reader *r, struct ei_orc_column *c, struct ei_file_column *to,
                        size_t count, const uint8_t *parents) {
    struct ei_orc_stream *nulls = &c->streams[EI_ORC_PRESENT];
    size_t stored = parents != NULL ? count_ones(parents, count) : count, present = stored;
    if (nulls->range.begin == nulls->range.end)
        memset(to->valid, 1, stored);
    else if (ei_orc_get_bits(nulls, to->valid, stored))
        present = count_ones(to->valid, stored);
    else
        return false;
    for (size_t row = count; parents != NULL && row-- > stored;)
        to->valid[row] = parents[row] ? to->valid[--stored] : 0;
    if (c->type->kind == EI_ORC_STRUCT)
        return read_children(r, c, to->child_count, count, present < count ? to->valid : NULL);
    if (c->type->kind == EI_ORC_UNION)
        return read_union(r, c, count, present);
    if (c->type->kind == EI_ORC_DECIMAL)
        return read_decimals(r, c, to, count, present);
    if (!read_dense(r, c, to, present))
        return false;
    spread(to, count, present);
    return true;
}

bool ei_orc_read_column(struct ei_orc_reader *r, struct ei_orc_column *c, size_t count,
                        const uint8_t *parents) {
    bool converts = c->unconverted.kind != EI_SPARK_UNKNOWN;
    if (converts)
        ei_file_column_resize(&c->unconverted, count);
    if (count > 0 && !read_values(r, c, converts ? &c->unconverted : c->target, count, parents)) {
        r->failed = c->type->name != NULL ? c : r->failed;
        return false;
    }
    if (converts)
        ei_orc_convert(r, c, count);
    return true;
}
