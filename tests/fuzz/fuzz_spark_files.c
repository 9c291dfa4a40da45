/* Spark's file formats: a line of options, then the bytes of a file. They are read with the types
 * that are inferred from them, or with the schema of the options. The same bytes are tried as a
 * path and as the file of a time zone. */
#include "file_columns.h"
#include "sql/runtime/files/layout.h"
#include "sql/runtime/files/reader.h"
#include "sql/runtime/files/schema.h"

#include <stdlib.h>

#define COLUMNS_MAX 64
#define FEATURES_MAX 1000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_all(struct ei_file_reader *r, struct ei_chars text) {
    struct ei_error e;
    ei_file_reader_begin(r, &(struct ei_file_part){"/a", .at_start = true});
    ei_file_reader_feed(r, text.data, text.len);
    while (ei_file_reader_next(r, 3, &e) > 0)
        for (size_t row = 0; row < r->rows.rows; row++) {
            r->rows.valid[row] = 1;
            check(&r->rows, row);
        }
}

/* A summary loses nothing. */
static struct ei_spark_type infer(const struct ei_file_options *o, struct ei_chars text,
                                  struct ei_arena *a) {
    struct ei_file_reader types, head;
    struct ei_inference merged;
    struct ei_buf summary = {0}, again = {0};
    struct ei_error e;
    ei_file_reader_init(&types, o, &CLOCK, EI_READ_TYPES, NULL, 0);
    ei_file_reader_init(&head, o, &CLOCK, EI_READ_HEAD, NULL, 0);
    ei_inference_init(&merged, o, NULL);
    read_all(&types, text);
    if (ei_infer_summary(&types.inference, &summary, &e) == 0) {
        ei_infer_merge(&merged, summary.data);
        EI_ASSERT(ei_infer_summary(&merged, &again, &e) == 0);
        EI_ASSERT(strcmp(summary.data, again.data) == 0);
    }
    if (o->format == EI_FILE_CSV)
        read_all(&head, text);
    const struct ei_spark_type schema =
        o->format == EI_FILE_JSON
            ? ei_infer_json_schema(&merged, a)
            : ei_infer_csv_schema(&merged, head.csv.fields, head.head.data ? head.csv.count : 0, a);
    ei_file_reader_release(&types);
    ei_file_reader_release(&head);
    ei_inference_release(&merged);
    ei_buf_release(&summary);
    ei_buf_release(&again);
    return schema;
}

static void read_file(struct ei_file_options o, struct ei_chars text, struct ei_arena *a) {
    const struct ei_spark_type schema = o.schema != NULL ? *o.schema
                                        : o.format <= EI_FILE_JSON
                                            ? infer(&o, text, a)
                                            : ei_schema_of_format(a, o.format);
    size_t columns[COLUMNS_MAX], count = 0, place = 0;
    struct ei_file_reader r;
    struct ei_error e;
    o.schema = &schema;
    if (ei_schema_check(a, &o, &schema, &e) != 0)
        return;
    for (const struct ei_spark_type *t = schema.child; t != NULL; t = t->next, place++)
        if (count < COLUMNS_MAX && (text.len % 4 != 0 || place % 2 == 0))
            columns[count++] = place;
    ei_file_reader_init(&r, &o, &CLOCK, EI_READ_ROWS, columns, count);
    read_all(&r, text);
    ei_file_reader_release(&r);
}

static void as_path(const struct ei_file_options *o, struct ei_chars text, struct ei_arena *a) {
    struct ei_listed_file file = {.path = ei_arena_strndup(a, text.data, text.len)};
    struct ei_spark_type keys;
    struct ei_error e;
    (void)ei_layout_choose(o, &CLOCK, &file, 1, &e);
    if (ei_layout_partitions(o, &file, 1, a, &keys, &e) == 0 && keys.child != NULL)
        EI_ASSERT(ei_layout_has_key(file.path, keys.child->name));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct ei_arena a = {0};
    struct ei_file_options o;
    struct ei_zone zone;
    struct ei_error e;
    const uint8_t *end = size > 0 ? memchr(data, '\n', size) : NULL;
    if (end == NULL)
        return 0;
    const struct ei_chars text = {(const char *)end + 1, (size_t)(data + size - end - 1)};
    const char *options = ei_arena_strndup(&a, (const char *)data, (size_t)(end - data));
    if (ei_utf8_valid(options, strlen(options)) &&
        ei_file_options_parse(&a, options, false, &o, &e) == 0 && o.features <= FEATURES_MAX) {
        if (o.format == EI_FILE_CSV || o.format == EI_FILE_JSON || o.format >= EI_FILE_TEXT)
            read_file(o, text, &a);
        as_path(&o, text, &a);
    }
    if (ei_zone_parse(text.data, text.len, &zone)) {
        (void)ei_zone_local_offset(&zone, ei_zone_offset(&zone, 1LL << 42));
        ei_zone_release(&zone);
    }
    ei_arena_release(&a);
    return 0;
}
