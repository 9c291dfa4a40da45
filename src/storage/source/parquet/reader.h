/* Rows of flat Parquet columns. Conditions are tried on statistics, page indexes and dictionaries
 * first, and the other columns are decoded only for the rows that pass. No I/O of its own. */
#ifndef EIDER_SOURCE_PARQUET_READER_H
#define EIDER_SOURCE_PARQUET_READER_H

#include "storage/source/parquet/pages.h"

#define EI_PQ_ROWS_MAX 2048 /* that one call gives */

/* A row group, with a field and a chunk for each column of the scan. */
struct ei_pq_part {
    const void *file; /* for the read function */
    uint32_t rows;
    const struct ei_pq_field *fields;
    const struct ei_pq_chunk *chunks;
    uint64_t first_row;      /* in its file */
    const uint64_t *deleted; /* row i is left out if the bit first_bit + i is set; or NULL */
    uint64_t first_bit;
};

struct ei_pq_request {
    const struct ei_pq_part *parts;
    size_t part_count, column_count;
    const size_t *outputs; /* columns */
    size_t output_count;
    const struct ei_pq_condition *conditions; /* rows that fail one may be left out */
    size_t condition_count;
    ei_pq_read_fn read;
    void *arg;
    enum ei_kernel_level level;
};

/* Where the rows of one output go. */
struct ei_pq_vector {
    void *data;
    uint64_t validity[EI_PQ_ROWS_MAX / 64]; /* only if has_nulls */
    bool has_nulls;
    /* Memory for long strings, which lives as long as the vector's rows. NULL: there is none. */
    uint8_t *(*allocate)(void *owner, size_t bytes);
    void *owner;
};

struct ei_pq_reader;

/* What the request points to must outlive the reader. */
struct ei_pq_reader *ei_pq_reader_create(const struct ei_pq_request *request);
void ei_pq_reader_destroy(struct ei_pq_reader *r);
/* The number of rows: 0 at the end, -1 if the file is damaged or not understood. */
int ei_pq_reader_next(struct ei_pq_reader *r, struct ei_pq_vector *vectors);

#endif
