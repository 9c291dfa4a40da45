/* The postscript and the footer of an ORC file. All offsets and counts in them are checked here. */
#include "storage/text/orc/file.h"

#include "foundation/base/mem.h"
#include "foundation/base/utf8.h"
#include "storage/text/avro/bytes.h"

#include <stdlib.h>
#include <string.h>

#define POSTSCRIPT_MAX 256
#define DEFAULT_CHUNK_BYTES (256u << 10)
#define STRIPES_MAX (1u << 20)
#define STRIPE_ROWS_MAX (1ull << 40)
#define PRE_RELEASE 9999 /* the minor version of files in a draft of format 2 */

/* ---- bytes and messages ---- */

static bool take(struct ei_orc_file *f, struct ei_orc_range *range, size_t len, void *to) {
    if (len == 0 || len > range->end - range->begin)
        return false;
    range->begin += len;
    return f->input.read(f->input.arg, range->begin - len, to, len);
}

/* No chunk is empty, so a part of a remote file that was not fetched never passes as data. */
bool ei_orc_read_chunk(struct ei_orc_file *f, struct ei_orc_range *range, struct ei_buf *out) {
    size_t header = 1, len = EI_MIN(range->end - range->begin, (uint64_t)DEFAULT_CHUNK_BYTES);
    if (f->compression.codec != EI_ORC_NONE) {
        if (!take(f, range, EI_ORC_CHUNK_HEADER_BYTES, &header))
            return false;
        len = header >> 1;
    }
    bool original = (header & 1) != 0;
    char *to = ei_buf_reserve(original ? out : &f->packed, len + EI_KERNEL_SLACK);
    if (!take(f, range, len, to))
        return false;
    out->len += original ? len : 0;
    return original || ei_orc_decompress(&f->compression, (const uint8_t *)to, len, out);
}

bool ei_orc_read_message(struct ei_orc_file *f, struct ei_orc_range range, struct ei_buf *out) {
    struct ei_pb_field field;
    ei_buf_clear(out);
    while (range.begin < range.end)
        if (!ei_orc_read_chunk(f, &range, out) || out->len > EI_ORC_METADATA_MAX)
            return false;
    for (struct ei_pb m = ei_orc_message(out); m.at < m.end;)
        if (!ei_pb_next(&m, &field))
            return false;
    return true;
}

bool ei_orc_next_item(struct ei_pb *m, uint32_t field, struct ei_pb *out) {
    for (struct ei_pb_field f; ei_pb_next(m, &f);)
        if (f.number == field) {
            *out = f.body;
            return true;
        }
    *m = *out = (struct ei_pb){0};
    return false;
}

size_t ei_orc_numbers(struct ei_pb m, uint32_t field, uint64_t *out, size_t room) {
    size_t count = 0;
    for (struct ei_pb_field f; ei_pb_next(&m, &f);) {
        struct ei_avro_bytes packed = {f.body.at, f.body.end};
        for (bool single = packed.at == NULL;
             f.number == field && (single || ei_avro_varint(&packed, &f.value)); single = false)
            if (count++ < room)
                out[count - 1] = f.value;
    }
    return count;
}

static size_t count_items(struct ei_pb m, uint32_t field) {
    size_t count = 0;
    for (struct ei_pb item; ei_orc_next_item(&m, field, &item);)
        count++;
    return count;
}

static bool is_text(struct ei_pb m, const char *text) {
    return ei_pb_len(m) == strlen(text) && memcmp(m.at, text, strlen(text)) == 0;
}

static const char *keep_text(struct ei_orc_file *f, struct ei_pb m) {
    return ei_pb_len(m) > 0 ? ei_arena_strndup(&f->arena, (const char *)m.at, ei_pb_len(m)) : "";
}

static int damaged(const char *part, struct ei_error *e) {
    return ei_fail(e, EI_INVALID, "its %s is damaged", part);
}

/* ---- types ---- */

static bool read_parameters(struct ei_orc_file *f, struct ei_pb m, struct ei_orc_type *t) {
    uint64_t precision = ei_pb_number(m, ORC_TYPE_PRECISION, 0);
    uint64_t scale = ei_pb_number(m, ORC_TYPE_SCALE, 0);
    t->field_id = -1;
    for (struct ei_pb pair; ei_orc_next_item(&m, ORC_TYPE_ATTRIBUTE, &pair);) {
        const struct ei_pb key = ei_pb_message(pair, ORC_PAIR_KEY),
                           value = ei_pb_message(pair, ORC_PAIR_VALUE);
        if (is_text(key, EI_ORC_SPARK_TYPE))
            t->spark_type = keep_text(f, value);
        else if (is_text(key, EI_ORC_FIELD_ID))
            t->field_id = (int32_t)strtol(keep_text(f, value), NULL, 10);
    }
    if (t->kind == EI_ORC_DECIMAL) { /* Hive 0.11 stored no precision */
        t->precision = (uint8_t)(precision > 0 ? precision : 38);
        t->scale = (uint8_t)(precision > 0 ? scale : 10);
        if (precision > 38 || scale > precision)
            return false;
    }
    if (t->kind == EI_ORC_UNION)
        return t->children <= INT8_MAX;
    return t->kind == EI_ORC_STRUCT ||
           t->children == (t->kind == EI_ORC_MAP ? 2u : t->kind == EI_ORC_LIST);
}

/* Reads the next type and those that it contains. */
static int read_type(struct ei_orc_file *f, struct ei_pb *footer, unsigned depth,
                     struct ei_error *e) {
    struct ei_pb m, name;
    if (!ei_orc_next_item(footer, ORC_FOOTER_TYPE, &m))
        return damaged("schema", e);
    struct ei_orc_type *t = &f->types[f->type_count++];
    uint64_t kind = ei_pb_number(m, ORC_TYPE_KIND, 0);
    if (kind > EI_ORC_GEOGRAPHY)
        return ei_fail(e, EI_UNSUPPORTED, "it has an unknown type, number %u", (unsigned)kind);
    if (depth > EI_ORC_DEPTH_MAX)
        return ei_fail(e, EI_LIMIT, "its types have more than %d levels", EI_ORC_DEPTH_MAX);
    t->kind = (enum ei_orc_kind)kind;
    t->children = (uint32_t)ei_orc_numbers(m, ORC_TYPE_CHILD, NULL, 0);
    if (t->children > EI_ORC_TYPES_MAX || !read_parameters(f, m, t))
        return damaged("schema", e);
    uint64_t *children = ei_arena_calloc(&f->arena, t->children + 1, sizeof *children);
    (void)ei_orc_numbers(m, ORC_TYPE_CHILD, children, t->children);
    for (size_t i = 0; i < t->children; i++) {
        bool named = t->kind == EI_ORC_STRUCT;
        if (children[i] != f->type_count ||
            (named && (!ei_orc_next_item(&m, ORC_TYPE_NAME, &name) ||
                       !ei_utf8_valid((const char *)name.at, ei_pb_len(name)))))
            return damaged("schema", e);
        if (read_type(f, footer, depth + 1, e) != 0)
            return -1;
        f->types[children[i]].name = named ? keep_text(f, name) : NULL;
    }
    t->end = (uint32_t)f->type_count;
    return 0;
}

/* ---- stripes ---- */

static bool advance(uint64_t *at, uint64_t by, uint64_t limit) {
    return !__builtin_add_overflow(*at, by, at) && *at <= limit;
}

static int read_stripes(struct ei_orc_file *f, struct ei_pb footer, struct ei_error *e) {
    uint64_t rows = ei_pb_number(footer, ORC_FOOTER_ROWS, UINT64_MAX), at = 0,
             limit = f->metadata.begin;
    for (struct ei_pb m; ei_orc_next_item(&footer, ORC_FOOTER_STRIPE, &m);) {
        struct ei_orc_stripe *s = &f->stripes[f->stripe_count++];
        *s = (struct ei_orc_stripe){ei_pb_number(m, ORC_STRIPE_OFFSET, 0), f->rows,
                                    ei_pb_number(m, ORC_STRIPE_ROWS, 0)};
        bool sound = s->offset >= at && advance(&at, s->offset - at, limit) &&
                     advance(&at, ei_pb_number(m, ORC_STRIPE_INDEX_BYTES, 0), limit) &&
                     advance(&at, ei_pb_number(m, ORC_STRIPE_DATA_BYTES, 0), limit);
        s->footer.begin = at;
        if (!sound || !advance(&at, ei_pb_number(m, ORC_STRIPE_FOOTER_BYTES, 0), limit) ||
            s->rows > STRIPE_ROWS_MAX)
            return damaged("list of stripes", e);
        s->footer.end = at;
        f->rows += s->rows;
    }
    return f->rows == rows || rows == UINT64_MAX ? 0 : damaged("list of stripes", e);
}

bool ei_orc_next_stream(const struct ei_orc_stripe *stripe, struct ei_orc_streams *s) {
    struct ei_pb m;
    if (!ei_orc_next_item(&s->footer, ORC_STRIPE_STREAM, &m))
        return false;
    s->kind = ei_pb_number(m, ORC_STREAM_KIND, 0);
    s->column = ei_pb_number(m, ORC_STREAM_COLUMN, 0);
    s->range.begin = s->range.end;
    return advance(&s->range.end, ei_pb_number(m, ORC_STREAM_BYTES, 0), stripe->footer.begin);
}

/* ---- the tail ---- */

/* Hive 0.11 has the magic number only at the start. */
static bool has_magic(struct ei_orc_file *f, struct ei_pb postscript) {
    uint8_t head[sizeof EI_ORC_MAGIC - 1];
    return is_text(ei_pb_message(postscript, ORC_POST_MAGIC), EI_ORC_MAGIC) ||
           (take(f, &(struct ei_orc_range){0, f->input.size}, sizeof head, head) &&
            memcmp(head, EI_ORC_MAGIC, sizeof head) == 0);
}

static int read_postscript(struct ei_orc_file *f, struct ei_orc_range *footer, struct ei_error *e) {
    uint8_t tail[POSTSCRIPT_MAX];
    uint64_t size = f->input.size, len = EI_MIN(size, sizeof tail), version[2] = {0};
    struct ei_pb m = {0};
    if (take(f, &(struct ei_orc_range){size - len, size}, len, tail) && tail[len - 1] < len)
        m = (struct ei_pb){tail + len - 1 - tail[len - 1], tail + len - 1};
    if (!has_magic(f, m))
        return ei_fail(e, EI_INVALID, "it is not an ORC file");
    uint64_t footer_bytes = ei_pb_number(m, ORC_POST_FOOTER_BYTES, 0);
    uint64_t metadata_bytes = ei_pb_number(m, ORC_POST_METADATA_BYTES, 0);
    uint64_t codec = ei_pb_number(m, ORC_POST_CODEC, 0), end = size - 1 - ei_pb_len(m);
    uint64_t chunk_bytes = ei_pb_number(m, ORC_POST_CHUNK_BYTES, 0);
    if (footer_bytes == 0 || footer_bytes > end || metadata_bytes > end - footer_bytes ||
        (codec != EI_ORC_NONE && chunk_bytes > EI_ORC_CHUNK_MAX))
        return ei_fail(e, EI_INVALID, "it is cut off, or its postscript is damaged");
    (void)ei_orc_numbers(m, ORC_POST_VERSION, version, EI_ARRAY_LEN(version));
    f->short_decimals = version[0] == 1 && version[1] == PRE_RELEASE;
    if (codec > EI_ORC_BROTLI)
        return ei_fail(e, EI_UNSUPPORTED, "it has an unknown codec, number %u", (unsigned)codec);
    if (version[0] > 0 && !f->short_decimals)
        return ei_fail(e, EI_UNSUPPORTED, "it has the unknown format version %u.%u",
                       (unsigned)version[0], (unsigned)version[1]);
    f->compression.codec = (enum ei_orc_codec)codec;
    f->compression.chunk_bytes = chunk_bytes > 0 ? chunk_bytes : DEFAULT_CHUNK_BYTES;
    f->writer_version = ei_pb_number(m, ORC_POST_WRITER_VERSION, 0);
    *footer = (struct ei_orc_range){end - footer_bytes, end};
    f->metadata = (struct ei_orc_range){footer->begin - metadata_bytes, footer->begin};
    return 0;
}

int ei_orc_file_open(struct ei_orc_input input, struct ei_orc_file *out, struct ei_error *e) {
    struct ei_orc_range range = {0};
    *out = (struct ei_orc_file){.input = input};
    if (read_postscript(out, &range, e) != 0)
        return -1;
    if (!ei_orc_read_message(out, range, &out->footer))
        return damaged("footer", e);
    struct ei_pb footer = ei_orc_message(&out->footer);
    size_t types = count_items(footer, ORC_FOOTER_TYPE);
    size_t stripes = count_items(footer, ORC_FOOTER_STRIPE);
    if (ei_pb_len(ei_pb_message(footer, ORC_FOOTER_ENCRYPTION)) > 0)
        return ei_fail(e, EI_UNSUPPORTED, "it uses ORC column encryption, which is not supported");
    if (types > EI_ORC_TYPES_MAX || stripes > STRIPES_MAX)
        return ei_fail(e, EI_LIMIT, "it has more than %d columns or %u stripes", EI_ORC_TYPES_MAX,
                       STRIPES_MAX);
    out->types = ei_arena_calloc(&out->arena, types + 1, sizeof *out->types);
    out->stripes = ei_arena_calloc(&out->arena, stripes + 1, sizeof *out->stripes);
    out->stride = (uint32_t)ei_pb_number(footer, ORC_FOOTER_STRIDE, 0);
    out->writer = ei_pb_number(footer, ORC_FOOTER_WRITER, EI_ORC_JAVA_WRITER);
    out->calendar = ei_pb_number(footer, ORC_FOOTER_CALENDAR, EI_ORC_UNKNOWN_CALENDAR);
    return read_stripes(out, footer, e) == 0 ? read_type(out, &footer, 0, e) : -1;
}

void ei_orc_file_release(struct ei_orc_file *f) {
    ei_orc_compression_release(&f->compression);
    ei_buf_release(&f->footer);
    ei_buf_release(&f->packed);
    ei_arena_release(&f->arena);
    *f = (struct ei_orc_file){0};
}
