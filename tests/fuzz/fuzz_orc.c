/* ORC. The input is read as a file, with and without a filter. It is also taken as values, which
 * must survive each encoding and codec. */
#include "file_columns.h"
#include "storage/source/orc/reader.h"
#include "storage/source/orc/stream.h"

#include <stdlib.h>

#define MEMORY_BYTES (1u << 20)
#define CHUNK_BYTES (256u << 10)
#define BATCHES_MAX 20

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool read_memory(void *arg, uint64_t offset, void *to, size_t len) {
    const struct ei_chars *all = arg;
    EI_ASSERT(offset + len <= all->len);
    memcpy(to, all->data + offset, len);
    return true;
}

static void read_rows(struct ei_orc_request request, const struct ei_spark_type *schema) {
    struct ei_file_column rows;
    struct ei_orc_reader *r;
    struct ei_error e;
    ei_file_column_init(&rows, schema);
    size_t *places = ei_calloc(rows.child_count + 1, sizeof *places);
    for (size_t i = 0; i < rows.child_count; i++)
        places[i] = i;
    request.rows = &rows;
    request.places = places;
    int rc = ei_orc_reader_create(&request, &r, &e);
    for (size_t n = 0; rc == 0 && n < BATCHES_MAX && ei_orc_reader_next(r, 600, &e) > 0; n++)
        for (size_t row = 0; row < rows.rows; row++) {
            rows.valid[row] = 1;
            check(&rows, row);
        }
    ei_orc_reader_destroy(r);
    ei_file_column_release(&rows);
    free(places);
}

static void as_file(struct ei_chars bytes) {
    const struct ei_value limit = ei_value_integer(1000);
    const struct ei_field first = {.type = EI_FIELD_LONG, .id = 1};
    const struct ei_predicate filter = {EI_PREDICATE_GE, &first, &limit, .count = 1};
    struct ei_arena a = {0};
    struct ei_file_options o = {.format = EI_FILE_ORC};
    struct ei_orc_file file;
    struct ei_orc_request request = {&file, .options = &o, .clock = &CLOCK,
                                     .memory_bytes = MEMORY_BYTES};
    struct ei_spark_type schema;
    struct ei_error e;
    if (ei_orc_file_open((struct ei_orc_input){read_memory, &bytes, bytes.len}, &file, &e) == 0 &&
        file.compression.chunk_bytes <= CHUNK_BYTES &&
        ei_orc_schema(&file, &o, &a, &schema, &e) == 0) {
        read_rows(request, &schema);
        request.filter = schema.child != NULL && ei_type_is_integral(schema.child) ? &filter : NULL;
        read_rows(request, &schema);
        o.orc.positional = true;
        schema = ei_spark_ddl_parse(&a, "a smallint, b string, c decimal(9,2), d double, e date");
        read_rows(request, &schema);
    }
    ei_orc_file_release(&file);
    ei_arena_release(&a);
}

static void as_values(const uint8_t *data, size_t size) {
    struct ei_buf encoded = {0}, packed = {0};
    struct ei_chars bytes;
    struct ei_orc_file file = {{read_memory, &bytes}, {data[size / 2] % EI_ORC_BROTLI, 1000}};
    struct ei_orc_stream s = {.runs = EI_ORC_RUNS_V2, .is_signed = size % 2};
    int64_t *values = ei_calloc(2 * size, sizeof *values), *again = values + size;
    for (uint64_t i = 0, sum = 0; i < size; i++)
        values[i] =
            (int64_t)(sum += (size % 3 > 0 ? data[i] : (uint64_t)(int8_t)data[i]) << size % 61);
    ei_orc_put_integers(&encoded, values, size, s.is_signed);
    ei_orc_put_bytes(&encoded, data, size);
    ei_orc_compress(&file.compression, encoded.data, encoded.len, &packed);
    bytes = (struct ei_chars){packed.data, packed.len};
    ei_orc_stream_start(&s, &file, (struct ei_orc_range){0, bytes.len});
    EI_ASSERT(ei_orc_get_integers(&s, again, size) &&
              memcmp(values, again, size * sizeof *values) == 0);
    s.runs = EI_ORC_BYTE_RUNS;
    EI_ASSERT(ei_orc_get_integers(&s, again, size) && ei_orc_get_bytes(&s, 1) == NULL);
    for (size_t i = 0; i < size; i++)
        EI_ASSERT(again[i] == (int8_t)data[i]);
    ei_orc_stream_release(&s);
    ei_orc_file_release(&file);
    ei_buf_release(&encoded);
    ei_buf_release(&packed);
    free(values);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    as_file((struct ei_chars){(const char *)data, size});
    if (size > 0)
        as_values(data, size);
    return 0;
}
