/* Reads the rows of an ORC file into columns of given types. Errors are the end of a sentence that
 * names the file; EI_CONDITION_FILE_TYPE tells a column of the wrong type from damage. */
#ifndef EIDER_SOURCE_ORC_READER_H
#define EIDER_SOURCE_ORC_READER_H

#include "sql/runtime/files/values.h"
#include "storage/schema/predicate.h"
#include "storage/text/orc/file.h"

/* The file's columns. A root that is no struct is the column `value`, and a union is a struct of
 * `tag`, `field0`, `field1`, ... Hive's ACID files are refused. */
int ei_orc_schema(const struct ei_orc_file *f, const struct ei_file_options *o, struct ei_arena *a,
                  struct ei_spark_type *out, struct ei_error *e);

struct ei_orc_request {
    struct ei_orc_file *file;
    uint64_t first_row, end_row; /* see ei_orc_has_stripe */
    const struct ei_file_options *options;
    const struct ei_file_clock *clock; /* of the options' orc.zone */
    struct ei_file_column *rows;       /* a struct of the wanted columns */
    const size_t *places;              /* of each of them in the table */
    /* Stripes and row groups in which it is never true are skipped. An id is a place plus 1. */
    const struct ei_predicate *filter;
    size_t memory_bytes; /* for the dictionaries of a stripe, and again for a batch */
};

struct ei_orc_reader;
/* It borrows what the request points to. *out is to be destroyed in any case. */
int ei_orc_reader_create(const struct ei_orc_request *request, struct ei_orc_reader **out,
                         struct ei_error *e);
/* Replaces the rows by up to `wanted` new ones. Returns how many: 0 at the end, or -1. */
int ei_orc_reader_next(struct ei_orc_reader *r, size_t wanted, struct ei_error *e);
void ei_orc_reader_destroy(struct ei_orc_reader *r); /* NULL-safe */

#endif
