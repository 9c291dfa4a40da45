/* Rows as the text that Spark writes into CSV, JSON, XML and text files, in UTF-8. */
#ifndef EIDER_SPARK_FILES_FORMAT_H
#define EIDER_SPARK_FILES_FORMAT_H

#include "sql/exchange/block.h"
#include "sql/runtime/files/options.h"
#include "sql/runtime/files/zone.h"

struct ei_file_formatter {
    const struct ei_file_options *options; /* its schema describes the columns */
    struct ei_zone zone;                   /* borrowed */
    struct ei_buf value;
    struct ei_error error; /* set when XML cannot hold a name or a value */
};
void ei_file_formatter_release(struct ei_file_formatter *f);

/* What each file begins with. */
void ei_file_format_header(struct ei_file_formatter *f, struct ei_buf *out);
/* `columns` has the vectors of all columns in preorder, as ei_duck_vectors_get fills them. */
void ei_file_format_row(struct ei_file_formatter *f, const struct ei_vector *columns, uint64_t row,
                        struct ei_buf *out);

/* A struct of the options' schema as an element, and the tags around all elements of a file. */
void ei_file_format_xml(struct ei_file_formatter *f, const struct ei_vector *v, uint64_t row,
                        bool in_file, struct ei_buf *out);
void ei_file_format_xml_root(const struct ei_file_options *o, bool start, struct ei_buf *out);

/* The text of a value that is not NULL; it lasts until the next call. */
const char *ei_file_format_value(struct ei_file_formatter *f, const struct ei_spark_type *t,
                                 const struct ei_vector *v, uint64_t row, size_t *len);
/* One value of any type as JSON. */
void ei_file_format_json(struct ei_file_formatter *f, const struct ei_spark_type *t,
                         const struct ei_vector *v, uint64_t row, struct ei_buf *out);
/* A JSON string with its quotes, escaped as Spark does. */
void ei_file_format_json_string(const char *text, size_t len, struct ei_buf *out);

#endif
