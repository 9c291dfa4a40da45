/* Sets of row positions in one file, and their encoding as deletion vectors, which Delta Lake and
 * Iceberg share. No I/O. Several threads may read one set. */
#ifndef EIDER_SOURCE_DELETION_VECTOR_H
#define EIDER_SOURCE_DELETION_VECTOR_H

#include "foundation/base/buf.h"
#include "foundation/base/error.h"

struct ei_row_set;

struct ei_row_set *ei_row_set_create(void);
void ei_row_set_destroy(struct ei_row_set *s); /* NULL-safe */
void ei_row_set_add(struct ei_row_set *s, const uint64_t *rows, size_t count);
void ei_row_set_union(struct ei_row_set *s, const struct ei_row_set *other);
void ei_row_set_subtract(struct ei_row_set *s, const struct ei_row_set *other);
void ei_row_set_invert(struct ei_row_set *s, uint64_t end); /* the rows before `end` */

bool ei_row_set_contains(const struct ei_row_set *s, uint64_t row);
uint64_t ei_row_set_count(const struct ei_row_set *s);
uint64_t ei_row_set_count_range(const struct ei_row_set *s, uint64_t first, uint64_t end);
/* Stores up to `room` of its rows in [first, end), ascending, and returns their number. */
size_t ei_row_set_read(const struct ei_row_set *s, uint64_t first, uint64_t end, uint64_t *out,
                       size_t room);

/* A stored vector is a length, a body and the body's CRC-32. Iceberg's content_size_in_bytes counts
 * all three. Delta's sizeInBytes counts the body, and its inline vectors are only the body. */
#define EI_DELETION_VECTOR_FRAME_BYTES 8

void ei_deletion_vector_encode(struct ei_row_set *s, struct ei_buf *out); /* appends */
void ei_deletion_vector_frame(const void *body, size_t len, struct ei_buf *out);
/* Adds the rows of a stored vector to the set. The caller wraps an error with the file's name. */
int ei_deletion_vector_decode(const void *bytes, size_t len, struct ei_row_set *into,
                              struct ei_error *e);

#endif
