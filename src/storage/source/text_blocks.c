#include "storage/source/text_blocks.h"

#include "foundation/base/condition.h"
#include "foundation/base/mem.h"
#include "storage/source/slice.h"
#include "foundation/os/mapped.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include <bzlib.h>
#include <zlib.h>
#include <zstd.h>

#define PACKED_BYTES (128u << 10)

enum format { PLAIN, GZIP, ZSTD, BZIP2, DEFLATE };

struct ei_text_blocks {
    Eider__V1__FileSlice *const *slices;
    const int *fds;            /* or NULL */
    size_t slice_count, slice; /* slices[slice] is the next to open */
    bool open, tolerant, damaged;
    char last; /* of each block */
    enum format format;
    const char *path;
    uint64_t offset; /* of the next block in the file */

    struct ei_mapped *mappings; /* one a plain slice */
    size_t mapping_count, mapping_capacity;
    const char *text; /* the rest of a plain slice */
    size_t text_len;

    int fd; /* of a compressed file */
    z_stream gzip;
    bz_stream bzip2;
    ZSTD_DStream *zstd;
    char *packed;
    size_t packed_len, packed_at;
    bool packed_end, member_open; /* a gzip member or zstd frame is not at its end */
    char *plain;
    size_t plain_capacity, plain_len, plain_at; /* [at, len) is not handed out yet */
};

static bool ends_with(const char *s, const char *end) {
    size_t n = strlen(s), m = strlen(end);
    return n >= m && strcasecmp(s + n - m, end) == 0;
}

static enum format format_of(const char *path) {
    static const char *const ENDINGS[] = {[GZIP] = ".gz", ".zst", ".bz2", ".deflate"};
    for (enum format format = GZIP; format <= DEFLATE; format++)
        if (ends_with(path, ENDINGS[format]))
            return format;
    return PLAIN;
}

bool ei_text_is_compressed(const char *path) {
    return format_of(path) != PLAIN;
}

struct ei_text_blocks *ei_text_blocks_create(Eider__V1__FileSlice *const *slices, size_t count) {
    struct ei_text_blocks *b = ei_calloc(1, sizeof *b);
    b->slices = slices;
    b->last = '\n';
    b->slice_count = count;
    b->fd = -1;
    return b;
}

static void close_packed(struct ei_text_blocks *b) {
    if (b->fd < 0)
        return;
    (void)close(b->fd);
    b->fd = -1;
    (void)inflateEnd(&b->gzip);
    (void)BZ2_bzDecompressEnd(&b->bzip2);
    (void)ZSTD_freeDStream(b->zstd);
    b->zstd = NULL;
}

void ei_text_blocks_opened(struct ei_text_blocks *b, const int *fds) {
    b->fds = fds;
}

void ei_text_blocks_end_with(struct ei_text_blocks *b, char last) {
    b->last = last;
}

void ei_text_blocks_tolerate(struct ei_text_blocks *b, bool tolerant) {
    b->tolerant = tolerant;
}

bool ei_text_blocks_damaged(const struct ei_text_blocks *b) {
    return b->damaged;
}

void ei_text_blocks_destroy(struct ei_text_blocks *b) {
    if (b == NULL)
        return;
    close_packed(b);
    for (size_t i = 0; i < b->mapping_count; i++)
        ei_mapped_release(&b->mappings[i]);
    free(b->mappings);
    free(b->packed);
    free(b->plain);
    free(b);
}

/* ---- plain files ---- */

static int open_plain(struct ei_text_blocks *b, const Eider__V1__FileSlice *slice, int fd,
                      struct ei_error *e) {
    struct stat st;
    if (fstat(fd, &st) != 0)
        return ei_fail_errno(e, EI_IO, errno, "cannot look at %s", slice->path);
    uint64_t size = (uint64_t)st.st_size, begin = slice->begin, end = slice->end;
    if (begin == 0 && end == 0) /* what came after planning is not read */
        end = slice->file_size > 0 ? slice->file_size : size;
    if (end > size)
        return ei_fail_changed(e, slice->path);
    b->text_len = 0;
    b->offset = begin;
    if (begin >= end)
        return 0;
    struct ei_mapped map;
    if (ei_mapped_open(fd, begin, end - begin, slice->path, &map, e) != 0)
        return -1;
    EI_GROW(b->mappings, b->mapping_count, b->mapping_capacity);
    b->mappings[b->mapping_count++] = map;
    b->text = map.data;
    b->text_len = end - begin;
    return 0;
}

static bool next_plain(struct ei_text_blocks *b, struct ei_text_block *block) {
    if (b->text_len == 0)
        return false;
    size_t n = EI_MIN(b->text_len, (size_t)EI_TEXT_BLOCK_BYTES);
    if (n < b->text_len) {
        const char *end = memrchr(b->text, b->last, n);
        if (end == NULL)
            end = memchr(b->text + n, b->last, b->text_len - n);
        n = end != NULL ? (size_t)(end - b->text) + 1 : b->text_len;
    }
    *block = (struct ei_text_block){b->text, n, true, b->path, b->offset};
    b->text += n;
    b->text_len -= n;
    b->offset += n;
    return true;
}

/* ---- compressed files ---- */

static int open_packed(struct ei_text_blocks *b, int fd, struct ei_error *e) {
    b->fd = fd;
    b->zstd = NULL;
    memset(&b->gzip, 0, sizeof b->gzip);
    if (b->packed == NULL)
        b->packed = ei_malloc(PACKED_BYTES);
    b->packed_len = b->packed_at = b->plain_len = b->plain_at = 0;
    b->packed_end = b->member_open = false;
    b->offset = 0;
    if ((b->format == GZIP || b->format == DEFLATE) &&
        inflateInit2(&b->gzip, b->format == GZIP ? 15 + 16 : 15) != Z_OK)
        return ei_fail(e, EI_OUT_OF_MEMORY, "no memory to decompress %s", b->path);
    if (b->format == ZSTD) {
        b->zstd = ZSTD_createDStream();
        if (b->zstd == NULL)
            return ei_fail(e, EI_OUT_OF_MEMORY, "no memory to decompress %s", b->path);
    }
    return 0;
}

static int read_packed(struct ei_text_blocks *b, struct ei_error *e) {
    ssize_t n;
    do
        n = read(b->fd, b->packed, PACKED_BYTES);
    while (n < 0 && errno == EINTR);
    if (n < 0)
        return ei_fail_errno(e, EI_IO, errno, "cannot read %s", b->path),
               ei_error_classify(e, EI_CONDITION_FILE);
    b->packed_at = 0;
    b->packed_len = (size_t)n;
    b->packed_end = n == 0;
    return 0;
}

static int broken(struct ei_text_blocks *b, const char *why, struct ei_error *e) {
    if (b->tolerant) {
        const char *end = memrchr(b->plain, b->last, b->plain_len);
        b->plain_len = end != NULL ? (size_t)(end - b->plain) + 1 : 0;
        b->packed_at = b->packed_len;
        b->damaged = b->packed_end = true;
        b->member_open = false;
        return 0;
    }
    return ei_fail_as(e, EI_INVALID, EI_CONDITION_FILE_DAMAGED,
                      "the compressed file %s is broken: %s", b->path, why);
}

static int inflate_gzip(struct ei_text_blocks *b, struct ei_error *e) {
    if (b->format == GZIP && !b->member_open && b->offset + b->plain_len > 0 &&
        b->packed[b->packed_at] != 0x1f) {
        b->packed_at = b->packed_len; /* padding behind the last member, as gzip passes over it */
        b->packed_end = true;
        return 0;
    }
    if (!b->member_open) { /* members may follow each other */
        (void)inflateReset(&b->gzip);
        b->member_open = true;
    }
    b->gzip.next_in = (Bytef *)b->packed + b->packed_at;
    b->gzip.avail_in = (uInt)(b->packed_len - b->packed_at);
    b->gzip.next_out = (Bytef *)b->plain + b->plain_len;
    b->gzip.avail_out = (uInt)(b->plain_capacity - b->plain_len);
    int rc = inflate(&b->gzip, Z_NO_FLUSH);
    b->packed_at = b->packed_len - b->gzip.avail_in;
    b->plain_len = b->plain_capacity - b->gzip.avail_out;
    if (rc == Z_STREAM_END)
        b->member_open = false;
    else if (rc != Z_OK && rc != Z_BUF_ERROR)
        return broken(b, b->gzip.msg != NULL ? b->gzip.msg : "not in gzip format", e);
    return 0;
}

static int inflate_zstd(struct ei_text_blocks *b, struct ei_error *e) {
    ZSTD_inBuffer in = {b->packed, b->packed_len, b->packed_at};
    ZSTD_outBuffer out = {b->plain, b->plain_capacity, b->plain_len};
    size_t rc = ZSTD_decompressStream(b->zstd, &out, &in);
    b->packed_at = in.pos;
    b->plain_len = out.pos;
    if (ZSTD_isError(rc))
        return broken(b, ZSTD_getErrorName(rc), e);
    b->member_open = rc != 0;
    return 0;
}

static int inflate_bzip2(struct ei_text_blocks *b, struct ei_error *e) {
    if (!b->member_open) { /* streams may follow each other */
        (void)BZ2_bzDecompressEnd(&b->bzip2);
        if (BZ2_bzDecompressInit(&b->bzip2, 0, 0) != BZ_OK)
            return ei_fail(e, EI_OUT_OF_MEMORY, "no memory to decompress %s", b->path);
    }
    b->bzip2.next_in = b->packed + b->packed_at;
    b->bzip2.avail_in = (unsigned)(b->packed_len - b->packed_at);
    b->bzip2.next_out = b->plain + b->plain_len;
    b->bzip2.avail_out = (unsigned)(b->plain_capacity - b->plain_len);
    int rc = BZ2_bzDecompress(&b->bzip2);
    b->packed_at = b->packed_len - b->bzip2.avail_in;
    b->plain_len = b->plain_capacity - b->bzip2.avail_out;
    b->member_open = rc != BZ_STREAM_END;
    return rc >= 0 ? 0 : broken(b, "not in bzip2 format, or damaged", e);
}

/* Decompresses until the buffer is full or the file ends. */
static int fill_plain(struct ei_text_blocks *b, struct ei_error *e) {
    while (b->plain_len < b->plain_capacity) {
        if (b->packed_at == b->packed_len && !b->packed_end && read_packed(b, e) != 0)
            return -1;
        if (b->packed_at == b->packed_len && b->packed_end && !b->member_open)
            return 0;
        size_t before = b->plain_len;
        if ((b->format == ZSTD    ? inflate_zstd
             : b->format == BZIP2 ? inflate_bzip2
                                  : inflate_gzip)(b, e) != 0)
            return -1;
        if (b->packed_end && b->packed_at == b->packed_len && b->plain_len == before &&
            b->member_open)
            return broken(b, "it ends in the middle", e);
    }
    return 0;
}

/* Room behind what is not handed out yet: a line that fills the whole buffer doubles it. */
static int make_room(struct ei_text_blocks *b, struct ei_error *e) {
    size_t rest = b->plain_len - b->plain_at;
    if (b->plain == NULL || (b->plain_at == 0 && rest == b->plain_capacity)) {
        size_t capacity = b->plain == NULL ? EI_TEXT_BLOCK_BYTES : b->plain_capacity * 2;
        if (capacity > 2 * EI_TEXT_LINE_MAX)
            return ei_fail(e, EI_LIMIT, "a line of %s is longer than %u MiB", b->path,
                           EI_TEXT_LINE_MAX >> 20);
        b->plain = ei_realloc(b->plain, capacity);
        b->plain_capacity = capacity;
    }
    if (rest > 0)
        memmove(b->plain, b->plain + b->plain_at, rest);
    b->plain_at = 0;
    b->plain_len = rest;
    return 0;
}

static int next_packed(struct ei_text_blocks *b, struct ei_text_block *block, struct ei_error *e) {
    for (;;) {
        if (make_room(b, e) != 0 || fill_plain(b, e) != 0)
            return -1;
        if (b->plain_len == 0)
            return 0;
        bool last = b->plain_len < b->plain_capacity;
        const char *end = last ? NULL : memrchr(b->plain, b->last, b->plain_len);
        if (!last && end == NULL)
            continue;
        size_t n = last ? b->plain_len : (size_t)(end - b->plain) + 1;
        *block = (struct ei_text_block){b->plain, n, false, b->path, b->offset};
        b->plain_at = n;
        b->offset += n;
        return 1;
    }
}

/* ---- all files ---- */

static int open_slice(struct ei_text_blocks *b, struct ei_error *e) {
    const Eider__V1__FileSlice *slice = b->slices[b->slice++];
    b->path = slice->path;
    b->format = format_of(slice->path);
    int given = b->fds != NULL ? b->fds[b->slice - 1] : -1;
    int fd =
        given >= 0 ? fcntl(given, F_DUPFD_CLOEXEC, 0) : open(slice->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return ei_fail_errno(e, EI_INPUT_MISSING, errno, "cannot open %s", slice->path);
    b->open = true;
    if (b->format != PLAIN)
        return open_packed(b, fd, e);
    int rc = open_plain(b, slice, fd, e);
    (void)close(fd);
    return rc;
}

int ei_text_blocks_next(struct ei_text_blocks *b, struct ei_text_block *block, struct ei_error *e) {
    for (;;) {
        if (!b->open) {
            if (b->slice == b->slice_count)
                return 0;
            if (open_slice(b, e) != 0)
                return -1;
        }
        int got = b->format == PLAIN ? next_plain(b, block) : next_packed(b, block, e);
        if (got != 0)
            return got;
        close_packed(b);
        b->open = false;
    }
}

int ei_text_blocks_check(const struct ei_text_blocks *b, struct ei_error *e) {
    bool grown;
    for (size_t i = 0; i < b->slice; i++)
        if (b->slices[i]->file_size > 0 && ei_slice_check(b->slices[i], &grown, e) != 0)
            return -1;
    for (size_t i = 0; i < b->mapping_count; i++)
        if (ei_mapped_check(&b->mappings[i], e) != 0)
            return -1;
    return 0;
}
