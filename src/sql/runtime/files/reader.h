/* The bytes of CSV, JSON, XML, text, LIBSVM and binary files in; rows, or what their types are,
 * out. */
#ifndef EIDER_SPARK_FILES_READER_H
#define EIDER_SPARK_FILES_READER_H

#include "sql/runtime/files/csv.h"
#include "sql/runtime/files/infer.h"
#include "sql/runtime/files/json_rows.h"
#include "sql/runtime/files/xml.h"

#define EI_FILE_VALUE_MAX INT32_MAX /* bytes, as in Spark */

enum ei_read_purpose {
    EI_READ_ROWS,
    EI_READ_TYPES, /* into `inference` */
    EI_READ_HEAD,  /* of CSV: the first record, into `head` and the fields of `csv` */
};

struct ei_file_part {
    const char *path; /* as the user knows it */
    bool at_start;    /* of the file */
    bool compressed;
    uint64_t size; /* of the file */
    int64_t modified_ns;
};

struct ei_file_reader {
    const struct ei_file_options *options;
    const struct ei_file_clock *clock;
    enum ei_read_purpose purpose;
    struct ei_file_column rows; /* a struct whose first fields are the wanted columns */
    struct ei_inference inference;
    struct ei_chars head;
    struct ei_csv_splitter csv;
    size_t *places; /* of each field of `rows` among the fields of a record */

    /* Private. */
    struct ei_arena types, texts;
    struct ei_json_rows json;
    struct ei_xml_parser *xml;
    size_t width; /* fields of a record */
    bool all_fields, before_header, at_first, has_text, has_return;
    struct ei_file_column *corrupt;
    struct ei_file_part part;
    struct ei_buf decoded;
    const char *at, *end;
};

/* columns: places in the options' schema. */
void ei_file_reader_init(struct ei_file_reader *r, const struct ei_file_options *o,
                         const struct ei_file_clock *clock, enum ei_read_purpose purpose,
                         const size_t *columns, size_t count);
void ei_file_reader_release(struct ei_file_reader *r);

void ei_file_reader_begin(struct ei_file_reader *r, const struct ei_file_part *part);
/* False: the rows follow from the part's description alone, and its text may be fed as empty. */
bool ei_file_reader_needs_text(const struct ei_file_reader *r);
/* Whole lines if ei_file_splits_at_lines(), else the whole file; of XML, pieces of whole
 * characters and then an empty one. The text must stay while it is
 * read, and while the rows are used. */
void ei_file_reader_feed(struct ei_file_reader *r, const char *data, size_t len);
/* Replaces `rows` by the next ones; there may be more than wanted if one record holds many.
 * Returns 1 if there are any, 0 if the text is used up, or -1 and *e. */
int ei_file_reader_next(struct ei_file_reader *r, size_t wanted, struct ei_error *e);

#endif
