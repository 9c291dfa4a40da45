/* Writes an ORC file into memory, stripe by stripe, with a row index and statistics. */
#ifndef EIDER_SOURCE_ORC_WRITER_H
#define EIDER_SOURCE_ORC_WRITER_H

#include "sql/runtime/files/values.h"

struct ei_orc_writer;

/* It borrows all three. The options have the schema, and `zone` is their orc.zone. `out` gets the
 * file's bytes, which the caller may take away between calls. */
struct ei_orc_writer *ei_orc_writer_create(const struct ei_file_options *o,
                                           const struct ei_zone *zone, struct ei_buf *out);
/* `columns` as for ei_file_format_row. A stripe ends when it takes stripe_bytes of memory. */
int ei_orc_writer_add(struct ei_orc_writer *w, const struct ei_vector *columns, size_t count,
                      size_t stripe_bytes, struct ei_error *e);
void ei_orc_writer_finish(struct ei_orc_writer *w);
void ei_orc_writer_destroy(struct ei_orc_writer *w); /* NULL-safe */

#endif
