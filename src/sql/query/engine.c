#include "sql/query/engine.h"
#include "sql/duck/errors.h"
#include "sql/duck/memo.h"
#include "foundation/base/mem.h"
#include "foundation/os/os.h"
#include "storage/source/file_writer.h"

#include <stdlib.h>
#include <string.h>

static int each_of_chunk(duckdb_data_chunk chunk,
                         int (*each)(void *data, const char *text, size_t len, struct ei_error *e),
                         void *data, struct ei_error *e) {
    duckdb_vector vector = duckdb_data_chunk_get_vector(chunk, 0);
    duckdb_string_t *strings = duckdb_vector_get_data(vector);
    uint64_t *validity = duckdb_vector_get_validity(vector);
    idx_t rows = duckdb_data_chunk_get_size(chunk);
    for (idx_t i = 0; i < rows; i++) {
        if (validity != NULL && !duckdb_validity_row_is_valid(validity, i))
            continue;
        if (each(data, duckdb_string_t_data(&strings[i]), duckdb_string_t_length(strings[i]), e) !=
            0)
            return -1;
    }
    return 0;
}

/* Takes the result over. */
static int each_of_result(duckdb_result *result,
                          int (*each)(void *data, const char *text, size_t len, struct ei_error *e),
                          void *data, struct ei_error *e) {
    int rc = 0;
    if (duckdb_column_type(result, 0) != DUCKDB_TYPE_VARCHAR)
        rc = ei_fail(e, EI_INTERNAL, "the gateway expected a text column of its own query");
    duckdb_data_chunk chunk;
    while (rc == 0 && (chunk = duckdb_fetch_chunk(*result)) != NULL) {
        rc = each_of_chunk(chunk, each, data, e);
        duckdb_destroy_data_chunk(&chunk);
    }
    duckdb_destroy_result(result);
    return rc;
}

int ei_host_each(duckdb_connection c, const char *sql,
                 int (*each)(void *data, const char *text, size_t len, struct ei_error *e),
                 void *data, struct ei_error *e) {
    duckdb_result result;
    if (duckdb_query(c, sql, &result) != DuckDBSuccess) {
        (void)ei_duck_result_error(&result, e);
        duckdb_destroy_result(&result);
        return -1;
    }
    return each_of_result(&result, each, data, e);
}

static int keep_text(void *data, const char *text, size_t len, struct ei_error *e) {
    char **out = data;
    (void)e;
    if (*out == NULL)
        *out = ei_strndup(text, len);
    return 0;
}

int ei_host_text(duckdb_connection c, const char *sql, char **out, struct ei_error *e) {
    *out = NULL;
    if (ei_host_each(c, sql, keep_text, out, e) != 0) {
        free(*out);
        *out = NULL;
        return -1;
    }
    return *out != NULL ? 0 : ei_fail(e, EI_INTERNAL, "no answer to: %.200s", sql);
}

int ei_host_prepared_text(duckdb_prepared_statement statement, char **out, struct ei_error *e) {
    *out = NULL;
    duckdb_result result;
    if (duckdb_execute_prepared(statement, &result) != DuckDBSuccess) {
        (void)ei_duck_result_error(&result, e);
        duckdb_destroy_result(&result);
        return -1;
    }
    if (each_of_result(&result, keep_text, out, e) != 0) {
        free(*out);
        *out = NULL;
        return -1;
    }
    return *out != NULL ? 0 : ei_fail(e, EI_INTERNAL, "a statement of the gateway gave no row");
}

int ei_host_connect(const struct ei_query_host *h, duckdb_connection *out, struct ei_error *e) {
    return ei_duck_connect(h->duck, out, e);
}

int ei_host_duck_open(struct ei_query_host *h, struct ei_error *e) {
    static const ei_duck_register_fn WRITER = ei_duck_register_file_writer;
    char *temp = ei_path_join(h->data_dir, "duckdb");
    struct ei_duck_engine_options o = {.memory_limit_bytes = EI_HOST_MEMORY_BYTES,
                                       .temp_directory = temp,
                                       .keeps_nothing = true,
                                       .registrations = &WRITER,
                                       .registration_count = 1};
    h->memo = ei_memo_create(EI_HOST_MEMO_BYTES);
    int rc = ei_duck_load(e);
    if (rc == 0)
        rc = ei_duck_engine_open(&o, &h->duck, e);
    if (rc == 0)
        rc = ei_phantoms_register(h->duck, e);
    free(temp);
    if (rc != 0)
        return -1;
    h->functions = ei_functions_create(h);
    h->syntax = ei_syntax_create(h);
    h->long_ones = ei_long_create();
    return 0;
}

void ei_host_duck_close(struct ei_query_host *h) {
    ei_long_destroy(h->long_ones);
    h->long_ones = NULL;
    ei_syntax_destroy(h->syntax);
    h->syntax = NULL;
    ei_duck_engine_close(h->duck);
    h->duck = NULL;
    ei_memo_destroy(h->memo);
    h->memo = NULL;
    ei_functions_destroy(h->functions);
    h->functions = NULL;
}
