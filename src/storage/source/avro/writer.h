/* Writes an Avro object container file into memory. */
#ifndef EIDER_SOURCE_AVRO_WRITER_H
#define EIDER_SOURCE_AVRO_WRITER_H

#include "foundation/base/list.h"
#include "storage/source/avro/container.h"
#include "storage/text/avro/encode.h"

struct ei_avro_packer;

struct ei_avro_writer {
    struct ei_buf file;  /* finished bytes; the caller may take them away at any time */
    struct ei_buf block; /* the caller encodes each record into this */
    int level;           /* of compression; 0: the codec's default */
    uint64_t records;    /* in `block` */
    const struct ei_avro_packer *packer;
    uint8_t sync[EI_AVRO_SYNC_BYTES];
};

/* codec: its name in Avro, such as "null" or "zstandard". The seed makes the sync marker. */
int ei_avro_writer_init(struct ei_avro_writer *w, const char *schema, const char *codec,
                        struct ei_options metadata, uint64_t seed, struct ei_error *e);
void ei_avro_writer_end_record(struct ei_avro_writer *w);
void ei_avro_writer_flush(struct ei_avro_writer *w); /* after this, `file` is complete */
void ei_avro_writer_release(struct ei_avro_writer *w);

#endif
