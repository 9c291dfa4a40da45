/* XML. The first byte chooses the options and the size of the pieces. The rest is read with the
 * types that are inferred from it and with fixed ones, as a file and as a value. */
#include "file_columns.h"
#include "sql/runtime/files/reader.h"
#include "sql/runtime/files/records.h"
#include "sql/runtime/files/schema.h"

#include <stdlib.h>

#define SCHEMA                                                                                     \
    "_k int, a array<struct<_VALUE: double, _k: boolean, b: array<date>>>, b string, "             \
    "m map<string, struct<a: array<decimal(5,2)>>>, xs_any array<string>, _corrupt_record string"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *const OPTIONS[] = {
    "format=xml&rowTag=r",
    "format=xml&fromSql=true&mode=PERMISSIVE",
    "format=xml&rowTag=r&ignoreNamespace=true&attributePrefix=&prefersDecimal=true&mode=FAILFAST",
    ("format=xml&rowTag=r&encoding=latin1&excludeAttribute=true&ignoreSurroundingSpaces=false"
     "&nullValue=x&mode=DROPMALFORMED"),
};

static void read_all(struct ei_file_reader *r, struct ei_chars text, size_t piece) {
    struct ei_error e;
    int got = 0;
    ei_file_reader_begin(r, &(struct ei_file_part){"/a", .at_start = true});
    for (size_t at = 0; got == 0 && piece > 0; at += piece) {
        piece = EI_MIN(piece, text.len - at);
        ei_file_reader_feed(r, text.data + at, piece);
        while ((got = ei_file_reader_next(r, 3, &e)) > 0)
            for (size_t row = 0; row < r->rows.rows; row++)
                check(&r->rows, row);
    }
}

static struct ei_spark_type infer(const struct ei_file_options *o, struct ei_chars text,
                                  struct ei_arena *a) {
    struct ei_file_reader r;
    struct ei_inference merged;
    struct ei_buf summary = {0};
    struct ei_error e;
    ei_file_reader_init(&r, o, &CLOCK, EI_READ_TYPES, NULL, 0);
    ei_inference_init(&merged, o, NULL);
    read_all(&r, text, text.len);
    if (ei_infer_summary(&r.inference, &summary, &e) == 0)
        ei_infer_merge(&merged, summary.data);
    const struct ei_spark_type schema = ei_infer_json_schema(&merged, a);
    ei_file_reader_release(&r);
    ei_inference_release(&merged);
    ei_buf_release(&summary);
    return schema;
}

static void read_file(struct ei_file_options o, struct ei_spark_type schema, struct ei_chars text,
                      size_t piece, struct ei_arena *a) {
    size_t count = ei_type_count(&schema), *places = ei_arena_calloc(a, count + 1, sizeof *places);
    struct ei_file_reader r;
    o.schema = &schema;
    if (ei_schema_check(a, &o, &schema, &(struct ei_error){0}) != 0)
        return;
    for (size_t i = 0; i < count; i++)
        places[i] = i;
    ei_file_reader_init(&r, &o, &CLOCK, EI_READ_ROWS, places, count);
    read_all(&r, text, piece);
    ei_file_reader_release(&r);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct ei_arena a = {0};
    struct ei_record_reader r;
    struct ei_error e;
    if (size == 0)
        return 0;
    const struct ei_chars text = {(const char *)data + 1, size - 1};
    EI_ASSERT(ei_record_reader_init(&r, ei_chars_of(OPTIONS[data[0] % EI_ARRAY_LEN(OPTIONS)]),
                                    ei_chars_of(SCHEMA), &CLOCK, &e) == 0);
    read_file(r.options, infer(&r.options, text, &a), text, size, &a);
    read_file(r.options, r.type, text, data[0] + 1u, &a);
    if (ei_utf8_valid(text.data, text.len) && ei_record_reader_add(&r, text, &e) == 0)
        check(&r.values, 0);
    ei_record_reader_release(&r);
    ei_arena_release(&a);
    return 0;
}
