/* A row group's values are collected, and encoded when it ends, so that each group begins with a
 * new run. A stripe's streams are compressed when it ends, in chunks of one size. */
#include "storage/source/orc/writer.h"

#include "foundation/base/bytes.h"
#include "foundation/base/hash.h"
#include "sql/runtime/native/calendar.h"
#include "storage/source/orc/stream.h"
#include "storage/source/orc/summary.h"
#include "storage/text/avro/encode.h"

#include <stdlib.h>

#define STEP_ROWS 512
#define WRITER_ID 1000 /* unassigned, so readers apply no other writer's workarounds */
#define WRITER_VERSION 9
#define DISTINCT_PERCENT_MAX 80 /* of a stripe's first strings, for a dictionary */
#define MICROS_MAX 9222000000000000000

struct mark { /* where a row group begins */
    size_t byte, bit;
};

struct stream {
    bool used, is_signed, in_bytes;
    enum ei_orc_packing packing;
    struct ei_buf pending; /* of the row group: int64_t values, or a byte for each bit or byte */
    struct ei_buf bytes;   /* of the stripe */
    struct ei_buf marks;   /* of each row group but the first */
};

struct word {
    uint32_t hash, code; /* from 1; 0: the slot is free */
    size_t offset;
};

struct column {
    const struct ei_spark_type *type;
    enum ei_orc_kind kind;
    size_t end; /* the column after all that it contains */
    struct stream streams[EI_ORC_ROW_INDEX];
    struct ei_orc_summary group, stripe, file;
    struct ei_buf entries; /* the statistics of the row groups */

    /* Strings: the streams DATA and LENGTH hold either all of them, or codes and distinct ones. */
    bool has_dictionary, decided;
    struct word *slots;
    size_t slot_count, word_count;
};

struct ei_orc_writer {
    const struct ei_file_options *options;
    const struct ei_zone *zone;
    struct ei_buf *out;
    struct ei_orc_compression compression;
    struct column *columns;
    size_t column_count, groups;
    uint64_t offset, rows, stripe_rows, group_rows;
    struct ei_buf footer, metadata;
    bool out_of_range;
};

/* ---- columns ---- */

static enum ei_orc_kind kind_of(const struct ei_spark_type *t, bool from_sql) {
    static const enum ei_orc_kind KINDS[] = {[EI_SPARK_BINARY] = EI_ORC_BINARY,
                                             [EI_SPARK_BOOLEAN] = EI_ORC_BOOLEAN,
                                             [EI_SPARK_BYTE] = EI_ORC_BYTE,
                                             [EI_SPARK_SHORT] = EI_ORC_SHORT,
                                             [EI_SPARK_INTEGER] = EI_ORC_INT,
                                             [EI_SPARK_LONG] = EI_ORC_LONG,
                                             [EI_SPARK_FLOAT] = EI_ORC_FLOAT,
                                             [EI_SPARK_DOUBLE] = EI_ORC_DOUBLE,
                                             [EI_SPARK_DECIMAL] = EI_ORC_DECIMAL,
                                             [EI_SPARK_STRING] = EI_ORC_STRING,
                                             [EI_SPARK_DATE] = EI_ORC_DATE,
                                             [EI_SPARK_TIMESTAMP] = EI_ORC_TIMESTAMP,
                                             [EI_SPARK_TIMESTAMP_NTZ] = EI_ORC_LONG,
                                             [EI_SPARK_TIME] = EI_ORC_LONG,
                                             [EI_SPARK_YEAR_MONTH] = EI_ORC_INT,
                                             [EI_SPARK_DAY_TIME] = EI_ORC_LONG,
                                             [EI_SPARK_ARRAY] = EI_ORC_LIST,
                                             [EI_SPARK_STRUCT] = EI_ORC_STRUCT,
                                             [EI_SPARK_MAP] = EI_ORC_MAP};
    return from_sql && t->kind == EI_SPARK_TIMESTAMP_NTZ ? EI_ORC_TIMESTAMP : KINDS[t->kind];
}

static void use(struct column *c, enum ei_orc_stream_kind kind, enum ei_orc_packing packing,
                bool is_signed) {
    c->streams[kind] = (struct stream){true, is_signed, c->kind == EI_ORC_BYTE, packing};
}

static void begin_stripe(struct column *c) {
    enum ei_orc_kind k = c->kind;
    use(c, EI_ORC_PRESENT, EI_ORC_BITS, false);
    if (k == EI_ORC_FLOAT || k == EI_ORC_DOUBLE || k == EI_ORC_BINARY || k == EI_ORC_DECIMAL)
        use(c, EI_ORC_DATA, EI_ORC_PLAIN, false);
    else if (!ei_type_is_nested(c->type))
        use(c, EI_ORC_DATA, k == EI_ORC_BOOLEAN ? EI_ORC_BITS : EI_ORC_RUNS, k != EI_ORC_STRING);
    if (k == EI_ORC_STRING || k == EI_ORC_BINARY || k == EI_ORC_LIST || k == EI_ORC_MAP)
        use(c, EI_ORC_LENGTH, EI_ORC_RUNS, false);
    if (k == EI_ORC_DECIMAL || k == EI_ORC_TIMESTAMP)
        use(c, EI_ORC_SECONDARY, EI_ORC_RUNS, k == EI_ORC_DECIMAL);
    c->streams[EI_ORC_DICTIONARY_DATA].used = c->has_dictionary = k == EI_ORC_STRING;
    c->decided = false;
}

static void release_stream(struct stream *s) {
    ei_buf_release(&s->pending);
    ei_buf_release(&s->bytes);
    ei_buf_release(&s->marks);
    s->used = false;
}

static void release_stripe(struct column *c) {
    for (size_t i = 0; i < EI_ARRAY_LEN(c->streams); i++)
        release_stream(&c->streams[i]);
    ei_buf_release(&c->entries);
    free(c->slots);
    c->slots = NULL;
    c->slot_count = c->word_count = 0;
}

static void add_column(struct ei_orc_writer *w, const struct ei_spark_type *t) {
    struct column *c = &w->columns[w->column_count++];
    *c = (struct column){t, kind_of(t, w->options->from_sql)};
    begin_stripe(c);
    for (t = t->child; t != NULL; t = t->next)
        add_column(w, t);
    c->end = w->column_count;
}

struct ei_orc_writer *ei_orc_writer_create(const struct ei_file_options *o,
                                           const struct ei_zone *zone, struct ei_buf *out) {
    struct ei_orc_writer *w = ei_malloc(sizeof *w);
    *w = (struct ei_orc_writer){o, zone, out, {o->orc.codec, (size_t)o->orc.chunk_bytes}};
    w->columns = ei_calloc(ei_spark_type_nodes(o->schema), sizeof *w->columns);
    add_column(w, o->schema);
    ei_buf_puts(out, EI_ORC_MAGIC);
    w->offset = strlen(EI_ORC_MAGIC);
    return w;
}

void ei_orc_writer_destroy(struct ei_orc_writer *w) {
    if (w == NULL)
        return;
    for (struct column *c = w->columns; c < w->columns + w->column_count; c++) {
        release_stripe(c);
        ei_orc_summary_release(&c->group);
        ei_orc_summary_release(&c->stripe);
        ei_orc_summary_release(&c->file);
    }
    ei_orc_compression_release(&w->compression);
    ei_buf_release(&w->footer);
    ei_buf_release(&w->metadata);
    free(w->columns);
    free(w);
}

/* ---- values ---- */

static void *extend(struct ei_buf *b, size_t bytes) {
    char *at = ei_buf_reserve(b, bytes);
    b->len += bytes;
    return at;
}

static int64_t *more_numbers(struct column *c, enum ei_orc_stream_kind kind, size_t count) {
    return extend(&c->streams[kind].pending, count * sizeof(int64_t));
}

static const int64_t *numbers_of(const struct stream *s) {
    return (const void *)s->pending.data;
}

static void grow_dictionary(struct column *c) {
    size_t count = EI_MAX(4 * c->slot_count, (size_t)64);
    struct word *slots = ei_calloc(count, sizeof *slots);
    for (size_t i = 0; i < c->slot_count; i++) {
        size_t at = c->slots[i].hash & (count - 1);
        if (c->slots[i].code == 0)
            continue;
        while (slots[at].code != 0)
            at = (at + 1) & (count - 1);
        slots[at] = c->slots[i];
    }
    free(c->slots);
    c->slots = slots;
    c->slot_count = count;
}

static int64_t code_of(struct column *c, struct ei_chars text) {
    struct ei_buf *words = &c->streams[EI_ORC_DICTIONARY_DATA].bytes;
    uint32_t hash = ei_crc32c(0, text.data, text.len);
    if (2 * c->word_count >= c->slot_count)
        grow_dictionary(c);
    for (size_t at = hash;; at++) {
        struct word *slot = &c->slots[at & (c->slot_count - 1)];
        if (slot->code == 0) {
            *slot = (struct word){hash, (uint32_t)++c->word_count, words->len};
            memcpy(extend(words, text.len), text.data, text.len);
            *more_numbers(c, EI_ORC_LENGTH, 1) = (int64_t)text.len;
        }
        if (slot->hash == hash &&
            numbers_of(&c->streams[EI_ORC_LENGTH])[slot->code - 1] == (int64_t)text.len &&
            memcmp(words->data + slot->offset, text.data, text.len) == 0)
            return slot->code - 1;
    }
}

static void add_strings(struct column *c, const union ei_string *all, const uint64_t *rows,
                        size_t count) {
    int64_t *numbers = more_numbers(c, c->has_dictionary ? EI_ORC_DATA : EI_ORC_LENGTH, count);
    for (size_t i = 0; i < count; i++) {
        const struct ei_chars text = {ei_string_bytes(all + rows[i]), all[rows[i]].inlined.length};
        numbers[i] = c->has_dictionary ? code_of(c, text) : (int64_t)text.len;
        c->group.total += text.len;
        if (!c->has_dictionary)
            ei_buf_append(&c->streams[EI_ORC_DATA].bytes, text.data, text.len);
        if (c->kind == EI_ORC_STRING)
            ei_orc_summary_text(&c->group, text);
    }
}

static int64_t fraction_of(int64_t micros) {
    int64_t zeros = 3;
    for (; micros > 0 && micros % 10 == 0; micros /= 10)
        zeros++;
    return micros > 0 ? micros << 3 | (zeros - 1) : 0;
}

static void add_timestamps(struct ei_orc_writer *w, struct column *c, const int64_t *all,
                           const uint64_t *rows, size_t count) {
    int64_t *seconds = more_numbers(c, EI_ORC_DATA, count);
    int64_t *fractions = more_numbers(c, EI_ORC_SECONDARY, count);
    int64_t epoch = EI_ORC_EPOCH_SECONDS - ei_zone_local_offset(w->zone, EI_ORC_EPOCH_SECONDS);
    for (size_t i = 0; i < count; i++) {
        int64_t micros = EI_MAX(EI_MIN(all[rows[i]], MICROS_MAX), -MICROS_MAX);
        int64_t second = ei_floor_div(micros, 1000000), rest = micros - second * 1000000;
        int64_t local = second + ei_zone_offset(w->zone, second);
        w->out_of_range |= micros != all[rows[i]];
        if (second < 0) {
            second = local - ei_zone_legacy_offset(w->zone, second);
            local += second == -1 && rest >= 1000; /* the format reads it a second late */
            second += second < 0 && rest >= 1000;
        }
        seconds[i] = second - epoch;
        fractions[i] = fraction_of(rest);
        ei_orc_summary_range(&c->group, local * 1000 + rest / 1000, local * 1000 + rest / 1000);
    }
}

static void add_integers(struct column *c, const void *all, const uint64_t *rows, size_t count) {
    size_t width = ei_file_column_width(c->type);
    int64_t few[STEP_ROWS], *numbers = width > 1 ? more_numbers(c, EI_ORC_DATA, count) : few;
    int64_t least = INT64_MAX, most = INT64_MIN, unit = c->type->kind == EI_SPARK_TIME ? 1000 : 1;
    for (size_t i = 0; i < count; i++) {
        numbers[i] = (int64_t)ei_integer_at(all, width, rows[i]) * unit;
        least = EI_MIN(least, numbers[i]);
        most = EI_MAX(most, numbers[i]);
    }
    for (size_t i = 0; width == 1 && i < count; i++) {
        ei_buf_putc(&c->streams[EI_ORC_DATA].pending, (char)numbers[i]);
        c->group.total += numbers[i] != 0;
    }
    ei_orc_summary_range(&c->group, least, most);
}

static void add_decimals(struct column *c, const void *all, const uint64_t *rows, size_t count) {
    size_t width = ei_file_column_width(c->type);
    int64_t *scales = more_numbers(c, EI_ORC_SECONDARY, count);
    for (size_t i = 0; i < count; i++) {
        __int128 value = ei_integer_at(all, width, rows[i]);
        ei_orc_put_decimal(&c->streams[EI_ORC_DATA].bytes, value);
        ei_orc_summary_range(&c->group, value, value);
        scales[i] = c->type->scale;
    }
}

static void add_reals(struct column *c, const void *all, const uint64_t *rows, size_t count) {
    void *out = extend(&c->streams[EI_ORC_DATA].bytes, count * ei_file_column_width(c->type));
    for (size_t i = 0; i < count; i++)
        if (c->kind == EI_ORC_FLOAT)
            ei_orc_summary_real(&c->group,
                                (double)(((float *)out)[i] = ((const float *)all)[rows[i]]));
        else
            ei_orc_summary_real(&c->group, ((double *)out)[i] = ((const double *)all)[rows[i]]);
}

static void add_rows(struct ei_orc_writer *w, struct column *c, const struct ei_vector *v,
                     const uint64_t *rows, size_t count);

static void add_children(struct ei_orc_writer *w, struct column *parent, const struct ei_vector *v,
                         const uint64_t *rows, size_t count) {
    for (struct column *c = parent + 1; c < w->columns + parent->end; c = w->columns + c->end) {
        add_rows(w, c, v, rows, count);
        v += ei_spark_type_nodes(c->type);
    }
}

static void add_lists(struct ei_orc_writer *w, struct column *c, const struct ei_vector *v,
                      const uint64_t *rows, size_t count) {
    const struct ei_vector *children = v + (c->kind == EI_ORC_MAP ? 2 : 1);
    int64_t *lengths = more_numbers(c, EI_ORC_LENGTH, count);
    uint64_t items[STEP_ROWS];
    size_t used = 0;
    for (size_t i = 0; i < count; i++) {
        const struct ei_list_entry *list = (const struct ei_list_entry *)v->data + rows[i];
        lengths[i] = (int64_t)list->length;
        for (uint64_t k = 0; k < list->length; k++, used %= STEP_ROWS) {
            items[used++] = list->offset + k;
            if (used == STEP_ROWS)
                add_children(w, c, children, items, used);
        }
    }
    if (used > 0)
        add_children(w, c, children, items, used);
}

/* Up to STEP_ROWS. */
static void add_rows(struct ei_orc_writer *w, struct column *c, const struct ei_vector *v,
                     const uint64_t *rows, size_t count) {
    uint8_t *flags = memset(extend(&c->streams[EI_ORC_PRESENT].pending, count), 1, count);
    uint64_t valid[STEP_ROWS];
    size_t n = v->validity == NULL ? count : 0;
    for (size_t i = 0; v->validity != NULL && i < count; i++) {
        valid[n] = rows[i];
        n += flags[i] = ei_is_valid(v->validity, rows[i]);
    }
    rows = n < count ? valid : rows;
    c->group.has_null |= n < count;
    c->group.values += n;
    if (n == 0)
        return;
    if (c->kind == EI_ORC_STRUCT)
        add_children(w, c, v + 1, rows, n);
    else if (ei_type_is_nested(c->type))
        add_lists(w, c, v, rows, n);
    else if (c->kind == EI_ORC_STRING || c->kind == EI_ORC_BINARY)
        add_strings(c, v->data, rows, n);
    else if (c->kind == EI_ORC_TIMESTAMP)
        add_timestamps(w, c, v->data, rows, n);
    else if (c->kind == EI_ORC_DECIMAL)
        add_decimals(c, v->data, rows, n);
    else
        (ei_type_is_floating(c->type) ? add_reals : add_integers)(c, v->data, rows, n);
}

/* ---- row groups ---- */

/* Bits that do not fill a byte stay, unless they are the last. */
static void encode_pending(struct stream *s, bool last) {
    size_t len = s->pending.len;
    if (len == 0)
        return;
    if (s->packing == EI_ORC_BITS) {
        memset(extend(&s->pending, last ? -len % 8 : 0), 0, last ? -len % 8 : 0);
        uint8_t *bits = (uint8_t *)s->pending.data;
        len = s->pending.len / 8 * 8;
        for (size_t i = 0; i < len / 8; i++)
            bits[i] = (uint8_t)(ei_load64(bits + 8 * i) * 0x8040201008040201u >> 56);
        ei_orc_put_bytes(&s->bytes, bits, len / 8);
    } else if (s->in_bytes) {
        ei_orc_put_bytes(&s->bytes, (const uint8_t *)s->pending.data, len);
    } else {
        ei_orc_put_integers(&s->bytes, numbers_of(s), len / sizeof(int64_t), s->is_signed);
    }
    ei_buf_consume(&s->pending, len);
}

/* The groups before this one had no strings, so their marks are right for both encodings. */
static void drop_dictionary(struct column *c) {
    struct stream *data = &c->streams[EI_ORC_DATA], *lengths = &c->streams[EI_ORC_LENGTH];
    struct stream *words = &c->streams[EI_ORC_DICTIONARY_DATA];
    int64_t *offsets = ei_calloc(c->word_count + 1, sizeof *offsets);
    for (size_t i = 0; i < c->word_count; i++)
        offsets[i + 1] = offsets[i] + numbers_of(lengths)[i];
    ei_buf_clear(&lengths->pending);
    int64_t *out = more_numbers(c, EI_ORC_LENGTH, c->group.values);
    for (size_t i = 0; i < c->group.values; i++) {
        const int64_t *word = offsets + numbers_of(data)[i];
        out[i] = word[1] - word[0];
        ei_buf_append(&data->bytes, words->bytes.data + word[0], (size_t)out[i]);
    }
    free(offsets);
    ei_buf_release(&data->pending);
    release_stream(words);
    data->packing = EI_ORC_PLAIN;
    c->has_dictionary = false;
}

static bool is_indexed(const struct column *c, size_t kind) {
    return c->streams[kind].used && (!c->has_dictionary || kind <= EI_ORC_DATA);
}

static void end_group(struct ei_orc_writer *w) {
    w->columns->group.values = w->group_rows;
    for (struct column *c = w->columns; c < w->columns + w->column_count; c++) {
        if (c->has_dictionary && !c->decided &&
            c->word_count * 100 > c->group.values * DISTINCT_PERCENT_MAX)
            drop_dictionary(c);
        c->decided |= c->group.values > 0;
        for (size_t kind = 0; kind < EI_ARRAY_LEN(c->streams); kind++) {
            struct stream *s = &c->streams[kind];
            if (is_indexed(c, kind))
                encode_pending(s, false);
            if (s->used)
                ei_buf_append(&s->marks, &(struct mark){s->bytes.len, s->pending.len},
                              sizeof(struct mark));
        }
        ei_orc_summary_put(&c->group, c->kind, c->type->scale, &c->stripe, &c->entries, ORC_ITEM);
    }
    w->stripe_rows += w->group_rows;
    w->group_rows = 0;
    w->groups++;
}

/* ---- stripes ---- */

/* Returns how many bytes it has in the file, and releases it. */
static size_t put_message(struct ei_orc_writer *w, struct ei_buf *message) {
    size_t before = w->out->len;
    ei_orc_compress(&w->compression, message->data, message->len, w->out);
    ei_buf_release(message);
    return w->out->len - before;
}

/* Appends to the positions of each row group, unless these are NULL. */
static void compress_stream(struct ei_orc_writer *w, struct stream *s, struct ei_buf *positions) {
    struct ei_buf packed = {0};
    size_t chunk = w->compression.codec != EI_ORC_NONE ? w->compression.chunk_bytes : 1, done = 0;
    encode_pending(s, true);
    const char *data = s->bytes.len > 0 ? s->bytes.data : "";
    for (size_t i = 0; positions != NULL && i < w->groups; i++) {
        const struct mark *marks = (const void *)s->marks.data;
        const struct mark m = i > 0 ? marks[i - 1] : (struct mark){0};
        ei_orc_compress(&w->compression, data + done, m.byte / chunk * chunk - done, &packed);
        done = m.byte / chunk * chunk;
        ei_avro_put_varint(&positions[i], packed.len);
        if (w->compression.codec != EI_ORC_NONE)
            ei_avro_put_varint(&positions[i], m.byte - done);
        if (s->packing != EI_ORC_PLAIN)
            ei_avro_put_varint(&positions[i], 0);
        if (s->packing == EI_ORC_BITS)
            ei_avro_put_varint(&positions[i], m.bit);
    }
    ei_orc_compress(&w->compression, data + done, s->bytes.len - done, &packed);
    ei_buf_release(&s->bytes);
    s->bytes = packed;
}

static void list_stream(struct ei_buf *footer, size_t column, size_t kind, size_t bytes) {
    struct ei_buf m = {0};
    ei_pb_put_number(&m, ORC_STREAM_KIND, kind);
    ei_pb_put_number(&m, ORC_STREAM_COLUMN, column);
    ei_pb_put_number(&m, ORC_STREAM_BYTES, bytes);
    ei_pb_put_message(footer, ORC_STRIPE_STREAM, &m);
}

static size_t put_index(struct ei_orc_writer *w, struct column *c) {
    struct ei_buf *positions = ei_calloc(w->groups, sizeof *positions), index = {0}, entry = {0};
    struct ei_pb all = ei_orc_message(&c->entries), statistics;
    c->streams[EI_ORC_PRESENT].used = c->stripe.has_null;
    for (size_t kind = 0; kind < EI_ARRAY_LEN(c->streams); kind++)
        if (c->streams[kind].used)
            compress_stream(w, &c->streams[kind], is_indexed(c, kind) ? positions : NULL);
    for (size_t i = 0; ei_orc_next_item(&all, ORC_ITEM, &statistics); i++) {
        if (positions[i].len > 0)
            ei_pb_put_message(&entry, ORC_ENTRY_POSITION, &positions[i]);
        ei_pb_put_bytes(&entry, ORC_ENTRY_STATISTICS, statistics.at, ei_pb_len(statistics));
        ei_pb_put_message(&index, ORC_ITEM, &entry);
    }
    free(positions);
    return put_message(w, &index);
}

static void put_streams(struct ei_orc_writer *w, size_t id, struct ei_buf *footer) {
    const struct column *c = &w->columns[id];
    struct ei_buf encoding = {0};
    unsigned version = 0;
    for (size_t kind = 0; kind < EI_ARRAY_LEN(c->streams); kind++) {
        const struct stream *s = &c->streams[kind];
        if (!s->used)
            continue;
        list_stream(footer, id, kind, s->bytes.len);
        if (s->bytes.len > 0)
            ei_buf_append(w->out, s->bytes.data, s->bytes.len);
        version |= s->packing == EI_ORC_RUNS && !s->in_bytes ? EI_ORC_RLE_V2 : 0u;
    }
    ei_pb_put_number(&encoding, ORC_ENCODING_KIND, version | c->has_dictionary);
    if (c->has_dictionary)
        ei_pb_put_number(&encoding, ORC_ENCODING_DICTIONARY_SIZE, c->word_count);
    ei_pb_put_message(footer, ORC_STRIPE_ENCODING, &encoding);
}

static void end_stripe(struct ei_orc_writer *w) {
    struct ei_buf footer = {0}, statistics = {0}, stripe = {0};
    size_t begin = w->out->len;
    if (w->group_rows > 0)
        end_group(w);
    if (w->groups == 0)
        return;
    for (size_t id = 0; id < w->column_count; id++)
        list_stream(&footer, id, EI_ORC_ROW_INDEX, put_index(w, &w->columns[id]));
    size_t data = w->out->len;
    for (size_t id = 0; id < w->column_count; id++) {
        struct column *c = &w->columns[id];
        put_streams(w, id, &footer);
        ei_orc_summary_put(&c->stripe, c->kind, c->type->scale, &c->file, &statistics, ORC_ITEM);
        release_stripe(c);
        begin_stripe(c);
    }
    ei_pb_put_text(&footer, ORC_STRIPE_ZONE, w->options->orc.zone);
    ei_pb_put_number(&stripe, ORC_STRIPE_OFFSET, w->offset);
    ei_pb_put_number(&stripe, ORC_STRIPE_INDEX_BYTES, data - begin);
    ei_pb_put_number(&stripe, ORC_STRIPE_DATA_BYTES, w->out->len - data);
    ei_pb_put_number(&stripe, ORC_STRIPE_FOOTER_BYTES, put_message(w, &footer));
    ei_pb_put_number(&stripe, ORC_STRIPE_ROWS, w->stripe_rows);
    ei_pb_put_message(&w->footer, ORC_FOOTER_STRIPE, &stripe);
    ei_pb_put_message(&w->metadata, ORC_ITEM, &statistics);
    w->offset += w->out->len - begin;
    w->rows += w->stripe_rows;
    w->stripe_rows = w->groups = 0;
}

static size_t buffered_bytes(const struct ei_orc_writer *w) {
    size_t bytes = 0;
    for (const struct column *c = w->columns; c < w->columns + w->column_count; c++) {
        bytes += c->entries.len + c->slot_count * sizeof *c->slots;
        for (size_t kind = 0; kind < EI_ARRAY_LEN(c->streams); kind++)
            bytes += c->streams[kind].pending.len + c->streams[kind].bytes.len;
    }
    return bytes;
}

int ei_orc_writer_add(struct ei_orc_writer *w, const struct ei_vector *columns, size_t count,
                      size_t stripe_bytes, struct ei_error *e) {
    uint64_t rows[STEP_ROWS], stride = (uint64_t)w->options->orc.stride;
    for (size_t done = 0, n; done < count; done += n) {
        n = EI_MIN(EI_MIN(count - done, (size_t)STEP_ROWS), stride - w->group_rows);
        for (size_t i = 0; i < STEP_ROWS; i++)
            rows[i] = done + i;
        add_children(w, w->columns, columns, rows, n);
        if ((w->group_rows += n) == stride)
            end_group(w);
        if (buffered_bytes(w) >= stripe_bytes)
            end_stripe(w);
    }
    return w->out_of_range ? ei_fail(e, EI_INVALID, "ORC cannot hold an infinite timestamp") : 0;
}

/* ---- the tail ---- */

static void put_type(struct ei_orc_writer *w, size_t id) {
    const struct column *c = &w->columns[id];
    struct ei_buf type = {0}, children = {0}, pair = {0}, name = {0};
    ei_pb_put_number(&type, ORC_TYPE_KIND, c->kind);
    for (size_t child = id + 1; child < c->end; child = w->columns[child].end) {
        ei_avro_put_varint(&children, child);
        if (c->kind == EI_ORC_STRUCT)
            ei_pb_put_text(&type, ORC_TYPE_NAME, w->columns[child].type->name);
    }
    if (children.len > 0)
        ei_pb_put_message(&type, ORC_TYPE_CHILD, &children);
    if (c->kind == EI_ORC_DECIMAL) {
        ei_pb_put_number(&type, ORC_TYPE_PRECISION, c->type->precision);
        ei_pb_put_number(&type, ORC_TYPE_SCALE, c->type->scale);
    }
    if (c->type->kind == EI_SPARK_TIMESTAMP ||
        (c->type->kind > EI_SPARK_TIMESTAMP && c->kind <= EI_ORC_LONG)) {
        ei_spark_type_print(c->type, &name);
        ei_pb_put_text(&pair, ORC_PAIR_KEY, EI_ORC_SPARK_TYPE);
        ei_pb_put_message(&pair, ORC_PAIR_VALUE, &name);
        ei_pb_put_message(&type, ORC_TYPE_ATTRIBUTE, &pair);
    }
    ei_pb_put_message(&w->footer, ORC_FOOTER_TYPE, &type);
}

void ei_orc_writer_finish(struct ei_orc_writer *w) {
    static const uint8_t VERSION[] = {0, 12};
    struct ei_buf *footer = &w->footer;
    end_stripe(w);
    for (size_t id = 0; id < w->column_count; id++)
        put_type(w, id);
    for (struct column *c = w->columns; c < w->columns + w->column_count; c++)
        ei_orc_summary_put(&c->file, c->kind, c->type->scale, NULL, footer, ORC_FOOTER_STATISTICS);
    ei_pb_put_number(footer, ORC_FOOTER_HEADER_BYTES, strlen(EI_ORC_MAGIC));
    ei_pb_put_number(footer, ORC_FOOTER_CONTENT_BYTES, w->offset);
    ei_pb_put_number(footer, ORC_FOOTER_ROWS, w->rows);
    ei_pb_put_number(footer, ORC_FOOTER_STRIDE, (uint64_t)w->options->orc.stride);
    ei_pb_put_number(footer, ORC_FOOTER_WRITER, WRITER_ID);
    ei_pb_put_number(footer, ORC_FOOTER_CALENDAR, EI_ORC_GREGORIAN);
    ei_pb_put_text(footer, ORC_FOOTER_SOFTWARE, "Eider");
    size_t metadata_bytes = put_message(w, &w->metadata);
    size_t footer_bytes = put_message(w, footer), begin = w->out->len;
    ei_pb_put_number(w->out, ORC_POST_FOOTER_BYTES, footer_bytes);
    ei_pb_put_number(w->out, ORC_POST_CODEC, w->compression.codec);
    ei_pb_put_number(w->out, ORC_POST_CHUNK_BYTES, w->compression.chunk_bytes);
    ei_pb_put_bytes(w->out, ORC_POST_VERSION, VERSION, sizeof VERSION);
    ei_pb_put_number(w->out, ORC_POST_METADATA_BYTES, metadata_bytes);
    ei_pb_put_number(w->out, ORC_POST_WRITER_VERSION, WRITER_VERSION);
    ei_pb_put_text(w->out, ORC_POST_MAGIC, EI_ORC_MAGIC);
    ei_buf_putc(w->out, (char)(w->out->len - begin));
}
