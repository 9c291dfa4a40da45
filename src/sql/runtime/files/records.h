/* from_json(), from_csv() and from_xml(): each text becomes one value of a column. */
#ifndef EIDER_SPARK_FILES_RECORDS_H
#define EIDER_SPARK_FILES_RECORDS_H

#include "sql/runtime/files/csv.h"
#include "sql/runtime/files/json_rows.h"
#include "sql/runtime/files/xml.h"

struct ei_record_reader {
    struct ei_arena arena, texts;
    struct ei_file_options options;
    struct ei_spark_type type;
    struct ei_file_column values; /* its strings may point into the texts that were added */
    struct ei_file_column *corrupt;
    struct ei_json_rows json;
    struct ei_csv_splitter csv;
    struct ei_xml_parser *xml;
};

/* options: as for ei_file_options_parse; type: as for ei_spark_schema_read. The clock must be set
 * before the first text is added. To be released in any case. */
int ei_record_reader_init(struct ei_record_reader *r, struct ei_chars options, struct ei_chars type,
                          const struct ei_file_clock *clock, struct ei_error *e);
void ei_record_reader_release(struct ei_record_reader *r);
/* A malformed text fails only in the mode FAILFAST. */
int ei_record_reader_add(struct ei_record_reader *r, struct ei_chars text, struct ei_error *e);

#endif
