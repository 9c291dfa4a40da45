/* What a source's `open` works with: the open split, helpers that write its SELECT, and the table
 * function eider_scan, through which readers of our own hand vectors to DuckDB. */
#ifndef EIDER_SOURCE_SCAN_H
#define EIDER_SOURCE_SCAN_H

#include "storage/source/source.h"
#include "storage/source/table_input.h"

#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#define EI_SCAN_WARNINGS_MAX 5

struct ei_scan;
struct ei_pq_scan;

/* A slice that DuckDB reads from a memory file. */
struct ei_slice_file {
    int fd;
    const Eider__V1__FileSlice *slice;
};

struct ei_duck_table {
    const struct ei_source *source;
    duckdb_connection c;
    const Eider__V1__TableInput *in;
    Eider__V1__Split *split; /* a copy, which open may change; its files were found unchanged */
    bool has_threads;        /* DuckDB may read it with several */
    const bool *wanted;      /* during open: see ei_duck_bind_columns; else NULL */

    struct ei_buf sql;
    bool is_users_sql; /* it must not see the other tables of the stage */
    void *state;       /* the source's own */
    /* Optional: adds what the source knows to the error of a statement. */
    void (*explain)(const struct ei_duck_table *t, struct ei_error *e);
    atomic_uint_fast64_t rows, bytes, malformed; /* read so far */

    /* Kept by the functions below. */
    Eider__V1__TableInput *upgraded;
    struct ei_slice_file *copies;
    size_t copy_count;
    struct ei_scan *scan;
    struct ei_pq_scan *parquet;
    struct ei_duck_table *parent; /* of a part of a table; it gets the warnings */
    bool caches_footers;
    pthread_mutex_t lock; /* of the warnings and the scan's readings */
    char *warnings[EI_SCAN_WARNINGS_MAX];
    size_t warning_count;
};

/* Begins a part of the UNION ALL: "SELECT <the table's columns, cast to their types> FROM ". */
void ei_table_begin_select(struct ei_duck_table *t);
/* Takes the line, "path:17: text". Any thread. */
void ei_table_warn(struct ei_duck_table *t, char *line);
void ei_table_warn_corrupt(struct ei_duck_table *t, const char *path);

/* ---- readers of our own ---- */

struct ei_scan_column {
    const char *name, *type;
};

/* A statement may read a table more than once (a self-join); each reading has one thread. */
struct ei_scan_reader {
    /* columns[0..count): which of the scan's columns the chunks hold; they stay until end.
     * first: of the readings, the one that reports malformed records. */
    void *(*begin)(struct ei_duck_table *t, const size_t *columns, size_t count, bool first);
    /* Fills the chunk's vectors. Returns the number of rows: 0 at the end, -1 and *e. */
    int (*next)(void *reading, duckdb_data_chunk chunk, struct ei_error *e);
    /* Optional; after the statement: -1 and *e if what was read does not count. */
    int (*check)(void *reading, struct ei_error *e);
    /* Only when the table is closed, so strings may point into the reading's memory. */
    void (*end)(void *reading);
};

/* A whole `open`. columns: what the reader makes, among them all of the table's by name; NULL:
 * exactly the table's. rows: an estimate. */
int ei_scan_open(struct ei_duck_table *t, const struct ei_scan_reader *reader,
                 const struct ei_scan_column *columns, size_t count, uint64_t rows,
                 struct ei_error *e);
/* Bytes of the split's slices. */
uint64_t ei_table_bytes(const struct ei_duck_table *t);

/* `strings` is the vector's data. stays: the bytes live until the reading's end, and are not
 * copied. Text must be UTF-8. */
static inline void ei_scan_put_string(duckdb_vector v, duckdb_string_t *strings, size_t row,
                                      const char *data, size_t len, bool stays) {
    duckdb_string_t *slot = strings + row;
    if (len <= sizeof slot->value.inlined.inlined) {
        memset(slot, 0, sizeof *slot);
        slot->value.inlined.length = (uint32_t)len;
        memcpy(slot->value.inlined.inlined, data, len);
    } else if (stays) {
        slot->value.pointer.length = (uint32_t)len;
        memcpy(slot->value.pointer.prefix, data, sizeof slot->value.pointer.prefix);
        slot->value.pointer.ptr = (char *)(uintptr_t)data;
    } else {
        duckdb_vector_assign_string_element_len(v, row, data, len);
    }
}

static inline void ei_scan_put_null(duckdb_vector v, size_t row) {
    duckdb_vector_ensure_validity_writable(v);
    duckdb_validity_set_row_invalid(duckdb_vector_get_validity(v), row);
}

/* Moves the ends of slices that were cut blindly to the record starts of this source. */
int ei_table_align(struct ei_duck_table *t, const struct ei_source *source, struct ei_error *e);
/* `record_start` of records that are lines. */
size_t ei_first_line_start(const Eider__V1__TableInput *in, const char *data, size_t len);

/* For table_input.c. */
int ei_scan_check(const struct ei_scan *s, struct ei_error *e); /* NULL-safe */
void ei_scan_destroy(struct ei_scan *s);                        /* NULL-safe */

/* ---- DuckDB's readers (duck_reader.c) ---- */

static inline void ei_table_put_options(struct ei_duck_table *t) {
    ei_put_reader_options(&t->sql, t->in);
}

/* Copies each slice that is no whole file into a memory file, t->copies, and counts the bytes. */
int ei_table_copy_slices(struct ei_duck_table *t, struct ei_error *e);
/* A whole `open`: function([files or their copies], options). `all` follows the options; `later`
 * follows them for slices that do not begin their file. Both begin with ", " or are "". */
int ei_table_open_text(struct ei_duck_table *t, const char *function, const char *all,
                       const char *later, struct ei_error *e);
/* Appends read_parquet(...) of the slice `first` and of those before `end` that can go with it, and
 * returns the next one. options begin with ", "; NULL: the table's. */
size_t ei_parquet_put_call(struct ei_duck_table *t, size_t first, size_t end, const char *options);
void ei_parquet_cache_footers(struct ei_duck_table *t, const Eider__V1__FileSlice *s);

#endif
