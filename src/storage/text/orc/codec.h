/* ORC compresses each stream in chunks that are independent of each other. */
#ifndef EIDER_TEXT_ORC_CODEC_H
#define EIDER_TEXT_ORC_CODEC_H

#include "storage/text/orc/format.h"
#include "storage/text/snappy.h"

struct ei_orc_compression {
    enum ei_orc_codec codec;
    size_t chunk_bytes; /* the most that a chunk holds */
    struct ZSTD_CCtx_s *compressor;
    struct ZSTD_DCtx_s *decompressor;
};
void ei_orc_compression_release(struct ei_orc_compression *c);

/* Appends what the body of a chunk holds. EI_KERNEL_SLACK bytes after it must be readable. */
bool ei_orc_decompress(struct ei_orc_compression *c, const uint8_t *in, size_t len,
                       struct ei_buf *out);
/* Appends chunks with their headers; without a codec, the bytes as they are. Not for Brotli. */
void ei_orc_compress(struct ei_orc_compression *c, const void *data, size_t len,
                     struct ei_buf *out);

#endif
