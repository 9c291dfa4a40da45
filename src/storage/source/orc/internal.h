/* The parts of the ORC reader: schema.c matches columns, reader.c walks stripes and row groups,
 * column.c decodes values, convert.c changes their types, and statistics.c says what to skip. */
#ifndef EIDER_SOURCE_ORC_INTERNAL_H
#define EIDER_SOURCE_ORC_INTERNAL_H

#include "storage/source/orc/reader.h"
#include "storage/source/orc/stream.h"

/* A column of the file that is read. */
struct ei_orc_column {
    const struct ei_orc_type *type;
    const struct ei_spark_type *stored;
    struct ei_file_column *target;
    struct ei_file_column unconverted; /* if the target has another type; else zeroed */
    struct ei_orc_column **children;   /* by child of the target; NULL where the file has none */
    int branch;                        /* in a union: its tag */
    struct ei_file_column *tag;        /* of a union, if that is wanted */
    int32_t field_id;                  /* if the filter uses it; else 0 */

    /* Of the current stripe: */
    uint64_t encoding, dictionary_size;
    struct ei_orc_stream streams[EI_ORC_STREAM_KINDS];
    union ei_string *dictionary;
    struct ei_buf index;
    struct ei_pb entries, entry; /* of the index: those to come, and the current one */
    struct ei_pb statistics;     /* of the rows that are being judged */
};

struct ei_orc_reader {
    struct ei_orc_request request;
    struct ei_orc_file *file;
    struct ei_orc_column **columns; /* by type; NULL: it is not read */
    struct ei_arena arena, stripe_memory, batch_memory;
    struct ei_buf numbers, more_numbers, stripe_footer, metadata;
    struct ei_pb stripe_statistics; /* of the stripes to come */
    size_t next_stripe, batch_rows;
    uint64_t stripe_rows, group_rows; /* that are left: after this group, and in it */
    bool julian, indexed, has_timestamps;
    struct ei_zone writer_zone;
    size_t used_bytes; /* of request.memory_bytes */
    const struct ei_orc_column *failed;
};

int ei_orc_match_columns(struct ei_orc_reader *r, struct ei_error *e);

bool ei_orc_read_dictionary(struct ei_orc_reader *r, struct ei_orc_column *c);
/* The first `count` rows of the target. parents: 0 where the struct around it is NULL; or NULL. */
bool ei_orc_read_column(struct ei_orc_reader *r, struct ei_orc_column *c, size_t count,
                        const uint8_t *parents);

bool ei_orc_can_convert(enum ei_spark_kind from, enum ei_spark_kind to);
void ei_orc_convert(struct ei_orc_reader *r, struct ei_orc_column *c, size_t count);

/* May the filter hold for one of so many rows, by the `statistics` of the columns? */
bool ei_orc_may_match(const struct ei_orc_reader *r, uint64_t rows);

#endif
