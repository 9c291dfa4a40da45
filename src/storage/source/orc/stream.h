/* One stream of a stripe, and ORC's run-length encodings in both directions. A stream holds about
 * one chunk in memory. Each function returns false if it ends too early or is damaged. */
#ifndef EIDER_SOURCE_ORC_STREAM_H
#define EIDER_SOURCE_ORC_STREAM_H

#include "storage/text/orc/file.h"

/* The value is how many numbers a position in the row index has after the stream's offset. */
enum ei_orc_packing { EI_ORC_PLAIN, EI_ORC_RUNS, EI_ORC_BITS };

struct ei_orc_stream {
    struct ei_orc_file *file;
    struct ei_orc_range range, unread;
    enum { EI_ORC_BYTE_RUNS, EI_ORC_RUNS_V1, EI_ORC_RUNS_V2 } runs;
    bool is_signed;

    struct ei_buf bytes;
    size_t at;
    uint64_t *run; /* the run that was decoded last, if it is not used up */
    size_t run_at, run_len;
    uint8_t byte, bits_left;
};

void ei_orc_stream_start(struct ei_orc_stream *s, struct ei_orc_file *f, struct ei_orc_range range);
void ei_orc_stream_release(struct ei_orc_stream *s);
/* Takes its numbers from *position. */
bool ei_orc_stream_seek(struct ei_orc_stream *s, enum ei_orc_packing packing,
                        const uint64_t **position);

/* They stay until the next call, and EI_KERNEL_SLACK bytes after them are readable. Or NULL. */
const char *ei_orc_get_bytes(struct ei_orc_stream *s, size_t len);
bool ei_orc_get_integers(struct ei_orc_stream *s, int64_t *out, size_t count); /* or bytes */
bool ei_orc_get_bits(struct ei_orc_stream *s, uint8_t *out, size_t count);     /* a byte for each */
bool ei_orc_get_decimals(struct ei_orc_stream *s, __int128 *out, size_t count);

/* ---- encode.c: each call appends whole runs ---- */

void ei_orc_put_bytes(struct ei_buf *out, const uint8_t *values, size_t count);
void ei_orc_put_integers(struct ei_buf *out, const int64_t *values, size_t count, bool is_signed);
void ei_orc_put_decimal(struct ei_buf *out, __int128 value);

#endif
