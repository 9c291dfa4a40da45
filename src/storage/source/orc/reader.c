/* Walks the stripes and row groups of a file. */
#include "storage/source/orc/internal.h"

#include "foundation/base/mem.h"

#include <inttypes.h>
#include <stdlib.h>

#define FIRST_BATCH_ROWS 16 /* until it is known how large rows are */
#define BATCH_SHARE 64      /* a batch aims at this part of the memory */
#define POSITIONS_MAX 12

#define EACH_COLUMN(r, c)                                                                          \
    for (struct ei_orc_column **at = (r)->columns, *(c);                                           \
         at < (r)->columns + (r)->file->type_count; at++)                                          \
        if (((c) = *at) != NULL)

int ei_orc_reader_create(const struct ei_orc_request *request, struct ei_orc_reader **out,
                         struct ei_error *e) {
    struct ei_orc_reader *r = *out = ei_malloc(sizeof *r);
    struct ei_orc_file *f = request->file;
    *r = (struct ei_orc_reader){*request, f, .batch_rows = FIRST_BATCH_ROWS};
    r->columns = ei_arena_calloc(&r->arena, f->type_count, sizeof(void *));
    /* Spark takes every file that names no calendar for one of the Java writer. */
    r->julian = f->calendar == EI_ORC_UNKNOWN_CALENDAR
                    ? f->writer == EI_ORC_JAVA_WRITER || !request->options->from_sql
                    : f->calendar == EI_ORC_JULIAN;
    if (request->filter != NULL && f->writer_version >= EI_ORC_STRINGS_FIXED &&
        ei_orc_read_message(f, f->metadata, &r->metadata))
        r->stripe_statistics = ei_orc_message(&r->metadata);
    return ei_orc_match_columns(r, e);
}

void ei_orc_reader_destroy(struct ei_orc_reader *r) {
    if (r == NULL)
        return;
    EACH_COLUMN(r, c) {
        for (size_t i = 0; i < EI_ORC_STREAM_KINDS; i++)
            ei_orc_stream_release(&c->streams[i]);
        ei_file_column_release(&c->unconverted);
        ei_buf_release(&c->index);
    }
    ei_buf_release(&r->numbers);
    ei_buf_release(&r->more_numbers);
    ei_buf_release(&r->stripe_footer);
    ei_buf_release(&r->metadata);
    ei_arena_release(&r->batch_memory);
    ei_arena_release(&r->stripe_memory);
    ei_arena_release(&r->arena);
    free(r);
}

static int fail(const struct ei_orc_reader *r, struct ei_error *e) {
    uint64_t offset = r->file->stripes[r->next_stripe - 1].offset;
    if (r->used_bytes > r->request.memory_bytes)
        return ei_fail(e, EI_LIMIT,
                       "the stripe at byte %" PRIu64
                       " is damaged, or its dictionaries or a few of its rows exceed %zu MiB",
                       offset, r->request.memory_bytes >> 20);
    return ei_fail(e, EI_INVALID, "the stripe at byte %" PRIu64 " is damaged%s%s", offset,
                   r->failed != NULL ? " in the column " : "",
                   r->failed != NULL ? r->failed->type->name : "");
}

/* ---- the row index ---- */

struct indexed_stream {
    enum ei_orc_stream_kind kind;
    enum ei_orc_packing packing;
};

static bool has_bytes(const struct ei_orc_column *c) {
    return c->stored->kind == EI_SPARK_STRING || c->stored->kind == EI_SPARK_BINARY;
}

/* The streams that an entry has positions for, in their order. */
static size_t indexed_streams(const struct ei_orc_reader *r, const struct ei_orc_column *c,
                              struct indexed_stream out[3]) {
    enum ei_orc_kind kind = c->type->kind;
    const struct ei_orc_range *nulls = &c->streams[EI_ORC_PRESENT].range;
    bool direct = has_bytes(c) && (c->encoding & EI_ORC_DICTIONARY) == 0;
    bool scaled = kind == EI_ORC_DECIMAL && (!r->file->short_decimals || c->type->precision > 18);
    bool list = kind == EI_ORC_LIST || kind == EI_ORC_MAP;
    bool plain = direct || scaled || ei_type_is_floating(c->stored);
    size_t count = 0;
    if (nulls->begin < nulls->end)
        out[count++] = (struct indexed_stream){EI_ORC_PRESENT, EI_ORC_BITS};
    if (!list && kind != EI_ORC_STRUCT)
        out[count++] = (struct indexed_stream){EI_ORC_DATA, kind == EI_ORC_BOOLEAN ? EI_ORC_BITS
                                                            : plain                ? EI_ORC_PLAIN
                                                                                   : EI_ORC_RUNS};
    if (list || direct)
        out[count++] = (struct indexed_stream){EI_ORC_LENGTH, EI_ORC_RUNS};
    else if (scaled || kind == EI_ORC_TIMESTAMP || kind == EI_ORC_INSTANT)
        out[count++] = (struct indexed_stream){EI_ORC_SECONDARY, EI_ORC_RUNS};
    return count;
}

/* False: the column has no index of the expected shape, so its stripe is read whole. */
static bool load_index(struct ei_orc_reader *r, struct ei_orc_column *c) {
    struct indexed_stream streams[3];
    uint64_t positions = 0, groups = 0;
    for (size_t i = indexed_streams(r, c, streams); i-- > 0;)
        positions += 1u + (r->file->compression.codec != EI_ORC_NONE) + streams[i].packing;
    if (!ei_orc_read_message(r->file, c->streams[EI_ORC_ROW_INDEX].range, &c->index))
        return false;
    c->entries = ei_orc_message(&c->index);
    for (struct ei_pb all = c->entries, entry; ei_orc_next_item(&all, ORC_ITEM, &entry); groups++)
        if (ei_orc_numbers(entry, ORC_ENTRY_POSITION, NULL, 0) != positions)
            return false;
    return groups == (r->stripe_rows - 1) / r->file->stride + 1 || groups + positions == 0;
}

static bool seek(struct ei_orc_reader *r, struct ei_orc_column *c) {
    struct indexed_stream streams[3];
    uint64_t positions[POSITIONS_MAX] = {0};
    const uint64_t *next = positions;
    (void)ei_orc_numbers(c->entry, ORC_ENTRY_POSITION, positions, POSITIONS_MAX);
    for (size_t i = 0, count = indexed_streams(r, c, streams); i < count; i++)
        if (!ei_orc_stream_seek(&c->streams[streams[i].kind], streams[i].packing, &next))
            return false;
    return true;
}

/* Leaves group_rows at 0 if the filter excludes the rest of the stripe. */
static int next_group(struct ei_orc_reader *r, struct ei_error *e) {
    for (bool skipped = false; r->stripe_rows > 0; skipped = true) {
        uint64_t rows = r->indexed ? EI_MIN(r->stripe_rows, r->file->stride) : r->stripe_rows;
        r->stripe_rows -= rows;
        EACH_COLUMN(r, c) {
            (void)ei_orc_next_item(&c->entries, ORC_ITEM, &c->entry);
            c->statistics = ei_pb_message(c->entry, ORC_ENTRY_STATISTICS);
        }
        if (r->indexed && !ei_orc_may_match(r, rows))
            continue;
        EACH_COLUMN(r, c) {
            if (skipped && !seek(r, c))
                return fail(r, e);
        }
        r->group_rows = rows;
        break;
    }
    return 0;
}

/* ---- stripes ---- */

static bool set_encoding(struct ei_orc_reader *r, struct ei_orc_column *c, struct ei_pb encoding) {
    enum ei_orc_kind kind = c->type->kind;
    bool in_bytes = kind <= EI_ORC_BYTE || kind == EI_ORC_UNION;
    c->encoding = ei_pb_number(encoding, ORC_ENCODING_KIND, 0);
    c->dictionary_size = ei_pb_number(encoding, ORC_ENCODING_DICTIONARY_SIZE, 0);
    c->entries = (struct ei_pb){0};
    for (size_t i = 0; i < EI_ORC_STREAM_KINDS; i++) {
        struct ei_orc_stream *s = &c->streams[i];
        bool v2 =
            (c->encoding & EI_ORC_RLE_V2) != 0 || (kind == EI_ORC_DECIMAL && i == EI_ORC_DATA);
        ei_orc_stream_start(s, r->file, (struct ei_orc_range){0});
        s->runs = i == EI_ORC_PRESENT || in_bytes ? EI_ORC_BYTE_RUNS
                  : v2                            ? EI_ORC_RUNS_V2
                                                  : EI_ORC_RUNS_V1;
        s->is_signed = i == EI_ORC_DATA ? !has_bytes(c) : kind == EI_ORC_DECIMAL;
    }
    return c->encoding <= (EI_ORC_DICTIONARY | EI_ORC_RLE_V2) &&
           ((c->encoding & EI_ORC_DICTIONARY) == 0 || has_bytes(c));
}

static bool open_streams(struct ei_orc_reader *r, const struct ei_orc_stripe *stripe) {
    struct ei_pb footer = ei_orc_message(&r->stripe_footer), encoding;
    struct ei_orc_streams s = {footer, {.end = stripe->offset}};
    for (size_t id = 0; id < r->file->type_count; id++)
        if (!ei_orc_next_item(&footer, ORC_STRIPE_ENCODING, &encoding) ||
            (r->columns[id] != NULL && !set_encoding(r, r->columns[id], encoding)))
            return false;
    while (ei_orc_next_stream(stripe, &s))
        if (s.column < r->file->type_count && r->columns[s.column] != NULL &&
            s.kind < EI_ORC_STREAM_KINDS)
            ei_orc_stream_start(&r->columns[s.column]->streams[s.kind], r->file, s.range);
    return s.range.end == stripe->footer.begin;
}

/* A stripe that names no zone is taken to be in the reader's. */
static int find_writer_zone(struct ei_orc_reader *r, struct ei_error *e) {
    const struct ei_pb given = ei_pb_message(ei_orc_message(&r->stripe_footer), ORC_STRIPE_ZONE);
    const struct ei_chars name = {(const char *)given.at, ei_pb_len(given)};
    const struct ei_file_clock *clock = r->request.clock;
    r->writer_zone = name.len == 0 ? clock->zone : (struct ei_zone){0};
    if (!r->has_timestamps || name.len == 0 || ei_chars_equal(name, ei_chars_of("Etc/UTC")) ||
        ei_zone_fixed(name.data, name.len, &r->writer_zone.offset))
        return 0;
    const struct ei_zone *zone = clock->find != NULL ? clock->find(name.data, name.len) : NULL;
    if (zone == NULL)
        return ei_fail(
            e, EI_UNSUPPORTED,
            "its time zone '%.*s' is unknown: check that the package tzdata is installed",
            (int)EI_MIN(name.len, (size_t)64), name.data);
    r->writer_zone = *zone;
    return 0;
}

static bool is_wanted(struct ei_orc_reader *r, const struct ei_orc_stripe *stripe) {
    struct ei_pb all, one;
    bool known = ei_orc_next_item(&r->stripe_statistics, ORC_ITEM, &all);
    if (stripe->rows == 0 || !ei_orc_has_stripe(stripe, r->request.first_row, r->request.end_row))
        return false;
    for (size_t id = 0; known && id < r->file->type_count; id++)
        if ((known = ei_orc_next_item(&all, ORC_ITEM, &one)) && r->columns[id] != NULL)
            r->columns[id]->statistics = one;
    return !known || ei_orc_may_match(r, stripe->rows);
}

static int next_stripe(struct ei_orc_reader *r, struct ei_error *e) {
    const struct ei_orc_stripe *stripe = &r->file->stripes[r->next_stripe++];
    if (!is_wanted(r, stripe))
        return 0;
    ei_arena_release(&r->stripe_memory);
    r->used_bytes = 0;
    r->stripe_rows = stripe->rows;
    r->indexed = r->request.filter != NULL && r->file->stride > 0;
    if (!ei_orc_read_message(r->file, stripe->footer, &r->stripe_footer) ||
        !open_streams(r, stripe))
        return fail(r, e);
    EACH_COLUMN(r, c) {
        if ((c->encoding & EI_ORC_DICTIONARY) != 0 && !ei_orc_read_dictionary(r, c))
            return fail(r, e);
        r->indexed = r->indexed && load_index(r, c);
    }
    return find_writer_zone(r, e);
}

int ei_orc_reader_next(struct ei_orc_reader *r, size_t wanted, struct ei_error *e) {
    struct ei_file_column *rows = r->request.rows;
    ei_file_column_truncate(rows, 0);
    while (r->group_rows == 0) {
        if (r->stripe_rows == 0 && r->next_stripe == r->file->stripe_count)
            return 0;
        if ((r->stripe_rows == 0 ? next_stripe : next_group)(r, e) != 0)
            return -1;
    }
    size_t count = EI_MIN(EI_MIN(wanted, r->batch_rows), r->group_rows);
    ei_arena_release(&r->batch_memory);
    ei_file_column_resize(rows, count);
    r->used_bytes = 0;
    r->group_rows -= count;
    if (r->columns[0] != NULL && !ei_orc_read_column(r, r->columns[0], count, NULL))
        return fail(r, e);
    r->batch_rows = r->request.memory_bytes / BATCH_SHARE / (r->used_bytes / count + 1) + 1;
    return (int)count;
}
