/* The structure of an ORC file: its types, its stripes, and the streams of a stripe. The caller
 * supplies the bytes. Errors are the end of a sentence that names the file. */
#ifndef EIDER_TEXT_ORC_FILE_H
#define EIDER_TEXT_ORC_FILE_H

#include "foundation/base/arena.h"
#include "foundation/base/error.h"
#include "foundation/wire/pb.h"
#include "storage/text/orc/codec.h"

#define EI_ORC_METADATA_MAX (256u << 20) /* decompressed bytes of a footer or an index */
#define EI_ORC_TYPES_MAX 65536
#define EI_ORC_DEPTH_MAX 31

struct ei_orc_input {
    bool (*read)(void *arg, uint64_t offset, void *to, size_t len);
    void *arg;
    uint64_t size;
};

struct ei_orc_range {
    uint64_t begin, end;
};

/* Types are numbered in preorder, so the first child of one is the next. */
struct ei_orc_type {
    enum ei_orc_kind kind;
    uint32_t children, end; /* `end` is the number after all that it contains */
    uint8_t precision, scale;
    const char *name;       /* in its struct; else NULL */
    const char *spark_type; /* or NULL */
    int32_t field_id;       /* in Iceberg; -1: it has none */
};

struct ei_orc_stripe {
    uint64_t offset, first_row, rows;
    struct ei_orc_range footer;
};

struct ei_orc_file {
    struct ei_orc_input input;
    struct ei_orc_compression compression;
    struct ei_orc_type *types;
    struct ei_orc_stripe *stripes;
    size_t type_count, stripe_count;
    uint64_t rows, stride, writer, writer_version, calendar;
    bool short_decimals;          /* those of up to 18 digits are stored as integers */
    struct ei_orc_range metadata; /* the statistics of the stripes */
    struct ei_buf footer, packed;
    struct ei_arena arena;
};

/* *out is to be released in any case. */
int ei_orc_file_open(struct ei_orc_input input, struct ei_orc_file *out, struct ei_error *e);
void ei_orc_file_release(struct ei_orc_file *f);

/* Appends the first chunk of the range, decompressed, and takes it off the range. */
bool ei_orc_read_chunk(struct ei_orc_file *f, struct ei_orc_range *range, struct ei_buf *out);
/* Replaces *out by all of the range. */
bool ei_orc_read_message(struct ei_orc_file *f, struct ei_orc_range range, struct ei_buf *out);

/* A range of rows has the stripes that begin in it. end_row 0: it has no end. */
static inline bool ei_orc_has_stripe(const struct ei_orc_stripe *s, uint64_t first_row,
                                     uint64_t end_row) {
    return s->first_row >= first_row && (end_row == 0 || s->first_row < end_row);
}

/* A walk over the streams of a stripe. It begins with the footer and `range.end` at its offset. */
struct ei_orc_streams {
    struct ei_pb footer;
    struct ei_orc_range range;
    uint64_t kind, column;
};
bool ei_orc_next_stream(const struct ei_orc_stripe *stripe, struct ei_orc_streams *s);

static inline struct ei_pb ei_orc_message(const struct ei_buf *b) {
    const uint8_t *data = (const uint8_t *)(b->len > 0 ? b->data : "");
    return (struct ei_pb){data, data + b->len};
}
/* The next value of a repeated message. */
bool ei_orc_next_item(struct ei_pb *m, uint32_t field, struct ei_pb *out);
/* Returns how many values a repeated number has, packed or not, and stores the first `room`. */
size_t ei_orc_numbers(struct ei_pb m, uint32_t field, uint64_t *out, size_t room);

#endif
