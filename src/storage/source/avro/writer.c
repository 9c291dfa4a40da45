/* The header, blocks and codecs of Avro files that are written. A compressor gets room for its
 * worst case, so it fails only for lack of memory. */
#include "storage/source/avro/writer.h"

#include "foundation/base/bytes.h"
#include "foundation/base/hash.h"
#include "foundation/base/mem.h"
#include "storage/text/snappy.h"

#include <bzlib.h>
#include <lzma.h>
#include <zlib.h>
#include <zstd.h>

#define BLOCK_BYTES (64u << 10)

struct ei_avro_packer {
    const char *name;
    void (*pack)(const struct ei_buf *in, int level, struct ei_buf *out);
};

static void pack_snappy(const struct ei_buf *in, int level, struct ei_buf *out) {
    const uint8_t *data = (const uint8_t *)in->data;
    ei_snappy_encode(data, in->len, out);
    ei_put_int(out, __builtin_bswap32((uint32_t)crc32(0, data, (uInt)in->len)), 4);
}

static void pack_deflate(const struct ei_buf *in, int level, struct ei_buf *out) {
    z_stream z = {.next_in = (Bytef *)in->data, .avail_in = (uInt)in->len};
    int rc = deflateInit2(&z, level > 0 ? EI_MIN(level, 9) : Z_DEFAULT_COMPRESSION, Z_DEFLATED,
                          -MAX_WBITS, 8, Z_DEFAULT_STRATEGY);
    z.avail_out = (uInt)deflateBound(&z, in->len);
    z.next_out = (Bytef *)ei_buf_reserve(out, z.avail_out);
    rc = rc == Z_OK ? deflate(&z, Z_FINISH) : rc;
    EI_ASSERT(rc == Z_STREAM_END);
    out->len = z.total_out;
    (void)deflateEnd(&z);
}

static void pack_zstd(const struct ei_buf *in, int level, struct ei_buf *out) {
    size_t room = ZSTD_compressBound(in->len);
    char *to = ei_buf_reserve(out, room);
    out->len = ZSTD_compress(to, room, in->data, in->len, level);
    EI_ASSERT(!ZSTD_isError(out->len));
}

static void pack_bzip2(const struct ei_buf *in, int level, struct ei_buf *out) {
    unsigned room = (unsigned)(in->len + in->len / 100 + 601);
    char *to = ei_buf_reserve(out, room);
    int rc = BZ2_bzBuffToBuffCompress(to, &room, in->data, (unsigned)in->len, 1, 0, 0);
    EI_ASSERT(rc == BZ_OK);
    out->len = room;
}

static void pack_xz(const struct ei_buf *in, int level, struct ei_buf *out) {
    size_t room = lzma_stream_buffer_bound(in->len);
    uint8_t *to = (uint8_t *)ei_buf_reserve(out, room);
    lzma_ret rc =
        lzma_easy_buffer_encode(level > 0 ? (uint32_t)EI_MIN(level, 9) : 1, LZMA_CHECK_CRC64, NULL,
                                (const uint8_t *)in->data, in->len, to, &out->len, room);
    EI_ASSERT(rc == LZMA_OK);
}

static const struct ei_avro_packer PACKERS[] = {
    {"null", NULL},        {"deflate", pack_deflate}, {"snappy", pack_snappy},
    {"bzip2", pack_bzip2}, {"xz", pack_xz},           {"zstandard", pack_zstd},
};

static void put_pair(struct ei_buf *b, const char *key, const char *value) {
    ei_avro_put_string(b, key);
    ei_avro_put_string(b, value);
}

int ei_avro_writer_init(struct ei_avro_writer *w, const char *schema, const char *codec,
                        struct ei_options metadata, uint64_t seed, struct ei_error *e) {
    *w = (struct ei_avro_writer){0};
    for (size_t i = 0; i < EI_ARRAY_LEN(PACKERS); i++)
        if (strcmp(PACKERS[i].name, codec) == 0)
            w->packer = &PACKERS[i];
    if (w->packer == NULL)
        return ei_fail(e, EI_UNSUPPORTED,
                       "Avro has no codec %.40s: use deflate, snappy, bzip2, xz or zstandard",
                       codec);
    const uint64_t sync[] = {ei_mix64(seed + 1), ei_mix64(seed + 2)};
    memcpy(w->sync, sync, sizeof w->sync);
    ei_buf_puts(&w->file, "Obj\1");
    ei_avro_put_long(&w->file, (int64_t)metadata.count + 2);
    put_pair(&w->file, "avro.schema", schema);
    put_pair(&w->file, "avro.codec", codec);
    for (size_t i = 0; i < metadata.count; i++)
        put_pair(&w->file, metadata.items[i].key, metadata.items[i].value);
    ei_avro_put_long(&w->file, 0);
    ei_buf_append(&w->file, w->sync, sizeof w->sync);
    (void)ei_buf_reserve(&w->block, 1); /* records may have no bytes */
    return 0;
}

void ei_avro_writer_flush(struct ei_avro_writer *w) {
    struct ei_buf packed = {0};
    if (w->records == 0)
        return;
    if (w->packer->pack != NULL)
        w->packer->pack(&w->block, w->level, &packed);
    const struct ei_buf *data = w->packer->pack != NULL ? &packed : &w->block;
    ei_avro_put_long(&w->file, (int64_t)w->records);
    ei_avro_put_bytes(&w->file, data->data, data->len);
    ei_buf_append(&w->file, w->sync, sizeof w->sync);
    ei_buf_release(&packed);
    ei_buf_clear(&w->block);
    w->records = 0;
}

void ei_avro_writer_end_record(struct ei_avro_writer *w) {
    if (++w->records >= BLOCK_BYTES || w->block.len >= BLOCK_BYTES)
        ei_avro_writer_flush(w);
}

void ei_avro_writer_release(struct ei_avro_writer *w) {
    ei_buf_release(&w->file);
    ei_buf_release(&w->block);
    *w = (struct ei_avro_writer){0};
}
