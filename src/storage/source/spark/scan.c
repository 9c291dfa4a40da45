/* All formats but Parquet and Avro in a task: from slices, through sql/runtime/files/reader.h or
 * orc.c, into DuckDB's vectors. */
#include "storage/source/spark/internal.h"

#include "foundation/base/mem.h"
#include "sql/duck/file_columns.h"
#include "sql/duck/zones.h"
#include "foundation/model/shelf.h"
#include "storage/schema/codec.h"
#include "storage/source/text_blocks.h"
#include "sql/runtime/files/reader.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#define ROW_BYTES 100 /* for the estimate of rows */
/* DuckDB reads the first column where it needs none. This one stands there, so that no value is
 * parsed for count(*). */
#define PLACEHOLDER "eider row"

struct branch {
    struct ei_duck_table table; /* must be first; of this branch's slices alone */
    Eider__V1__Split split;
    struct branch *next;
};

struct scan {
    struct ei_arena arena;
    struct ei_file_options options;
    struct ei_file_clock clock;
    struct ei_scan_column *columns;
    size_t column_count;
    struct branch *branches;
    struct ei_predicate filter;
};

struct reading {
    struct branch *branch;
    const struct scan *scan;
    const size_t *columns; /* of the chunks */
    size_t column_count;
    struct ei_file_reader reader;
    size_t sent;  /* of the reader's rows */
    size_t slice; /* the next one to open */
    struct ei_text_blocks *blocks;
    struct ei_mapped map; /* of a whole file, or */
    struct ei_buf text;   /* its decompressed text */
    struct ei_orc_slices *orc;
    bool summarized, needs_end;
};

/* ---- bytes ---- */

static int close_slice(struct reading *r, struct ei_error *e) {
    int rc = r->blocks != NULL ? ei_text_blocks_check(r->blocks, e) : 0;
    if (rc == 0)
        rc = ei_mapped_check(&r->map, e);
    if (r->blocks != NULL && ei_text_blocks_damaged(r->blocks))
        ei_table_warn_corrupt(&r->branch->table, r->reader.part.path);
    ei_text_blocks_destroy(r->blocks);
    ei_mapped_release(&r->map);
    ei_buf_clear(&r->text);
    r->blocks = NULL;
    r->map = (struct ei_mapped){0};
    return rc;
}

static void feed(struct reading *r, const char *data, size_t len) {
    atomic_fetch_add_explicit(&r->branch->table.parent->bytes, len, memory_order_relaxed);
    ei_file_reader_feed(&r->reader, data, len);
}

static int feed_mapped(struct reading *r, const Eider__V1__FileSlice *s, struct ei_error *e) {
    int fd = open(s->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return ei_fail_errno(e, EI_INPUT_MISSING, errno, "cannot open %s", s->path);
    int rc = ei_mapped_open(fd, 0, s->file_size, s->path, &r->map, e);
    (void)close(fd);
    if (rc == 0)
        feed(r, r->map.data, r->map.len);
    return rc;
}

static int feed_decompressed(struct reading *r, const Eider__V1__FileSlice *s, struct ei_error *e) {
    struct ei_text_block block;
    int got;
    while ((got = ei_text_blocks_next(r->blocks, &block, e)) > 0) {
        if (r->text.len + block.len > EI_FILE_VALUE_MAX)
            return ei_fail(e, EI_LIMIT,
                           "%s is read as one text, and is longer than 2 GiB: decompress it first",
                           ei_unshelved(s->path));
        ei_buf_append(&r->text, block.data, block.len);
    }
    if (got == 0 && !ei_text_blocks_damaged(r->blocks)) /* a record may be cut off */
        feed(r, r->text.data, r->text.len);
    return got;
}

static int open_slice(struct reading *r, Eider__V1__FileSlice *const *slice, struct ei_error *e) {
    const struct ei_file_options *o = &r->scan->options;
    const Eider__V1__FileSlice *s = *slice;
    bool compressed = o->format != EI_FILE_BINARY && ei_text_is_compressed(s->path);
    if (s->file_size == 0)
        return 0;
    ei_file_reader_begin(&r->reader,
                         &(struct ei_file_part){ei_unshelved(s->path), s->begin == 0, compressed,
                                                s->file_size, s->file_mtime_ns});
    if (!ei_file_reader_needs_text(&r->reader)) {
        feed(r, "", 0);
        return 0;
    }
    r->needs_end = o->format == EI_FILE_XML && o->line_end == NULL;
    bool in_blocks = ei_file_splits_at_lines(o) || r->needs_end;
    if (!in_blocks && !compressed)
        return feed_mapped(r, s, e);
    r->blocks = ei_text_blocks_create(slice, 1);
    ei_text_blocks_tolerate(r->blocks, o->ignore_corrupt);
    if (o->format == EI_FILE_XML)
        ei_text_blocks_end_with(r->blocks, '>');
    return in_blocks ? 0 : feed_decompressed(r, s, e);
}

/* 1: the reader has rows; 0: all slices are read. */
static int read_rows(struct reading *r, struct ei_error *e) {
    const Eider__V1__Split *split = &r->branch->split;
    struct ei_text_block block;
    if (r->orc != NULL)
        return ei_orc_slices_next(r->orc, e);
    for (;;) {
        int got = ei_file_reader_next(&r->reader, duckdb_vector_size(), e);
        if (got != 0)
            return got;
        got = r->blocks != NULL ? ei_text_blocks_next(r->blocks, &block, e) : 0;
        bool ends = got == 0 && r->needs_end && !ei_text_blocks_damaged(r->blocks);
        r->needs_end &= got > 0;
        if (got > 0 || ends)
            feed(r, ends ? "" : block.data, ends ? 0 : block.len);
        else if (got < 0 || close_slice(r, e) != 0)
            return -1;
        else if (r->slice == split->n_slices)
            return 0;
        else if (open_slice(r, &split->slices[r->slice++], e) != 0)
            return -1;
    }
}

static int put_summary(struct reading *r, duckdb_data_chunk chunk, struct ei_error *e) {
    struct ei_buf text = {0};
    if (r->summarized)
        return 0;
    r->summarized = true;
    int rc = read_rows(r, e) == 0 ? ei_infer_summary(&r->reader.inference, &text, e) : -1;
    if (rc == 0 && r->column_count > 0)
        duckdb_vector_assign_string_element_len(duckdb_data_chunk_get_vector(chunk, 0), 0,
                                                text.data, text.len);
    ei_buf_release(&text);
    return rc == 0 ? 1 : -1;
}

/* ---- the reader of eider_scan ---- */

static void *begin(struct ei_duck_table *t, const size_t *columns, size_t count, bool first) {
    struct reading *r = ei_calloc(1, sizeof *r);
    size_t *places = ei_calloc(count + 1, sizeof *places), wanted = 0;
    r->branch = (struct branch *)t;
    r->scan = r->branch->table.parent->state;
    r->columns = columns;
    r->column_count = count;
    for (size_t i = 0; i < count; i++)
        if (columns[i] > 0)
            places[wanted++] = columns[i] - 1;
    ei_file_reader_init(&r->reader, &r->scan->options, &r->scan->clock,
                        r->scan->options.infer_task ? EI_READ_TYPES : EI_READ_ROWS, places, wanted);
    free(places);
    if (r->scan->options.format == EI_FILE_ORC)
        r->orc = ei_orc_slices_create(
            t, &r->reader, r->scan->filter.op != EI_PREDICATE_UNKNOWN ? &r->scan->filter : NULL);
    return r;
}

static int next(void *reading, duckdb_data_chunk chunk, struct ei_error *e) {
    struct reading *r = reading;
    const struct ei_file_column *rows = &r->reader.rows, *c = rows->children;
    if (r->scan->options.infer_task)
        return put_summary(r, chunk, e);
    if (r->sent == rows->rows) {
        r->sent = 0;
        int got = read_rows(r, e);
        if (got <= 0)
            return got;
    }
    size_t count = EI_MIN(rows->rows - r->sent, duckdb_vector_size());
    for (size_t i = 0; i < r->column_count; i++) {
        duckdb_vector v = duckdb_data_chunk_get_vector(chunk, i);
        if (r->columns[i] == 0)
            memset(duckdb_vector_get_data(v), 0, count);
        else if (ei_duck_put_file_column(c++, r->sent, count, v) != 0)
            return ei_fail(e, EI_OUT_OF_MEMORY, "no memory for the values of %s",
                           ei_unshelved(r->branch->split.slices[0]->path));
    }
    r->sent += count;
    atomic_fetch_add_explicit(&r->branch->table.parent->rows, count, memory_order_relaxed);
    return (int)count;
}

static void end(void *reading) {
    struct reading *r = reading;
    (void)close_slice(r, &(struct ei_error){0});
    ei_orc_slices_destroy(r->orc);
    ei_file_reader_release(&r->reader);
    ei_buf_release(&r->text);
    free(r);
}

static const struct ei_scan_reader READER = {.begin = begin, .next = next, .end = end};

int ei_spark_infer(const struct ei_spark_call *c, const Eider__V1__Split *split,
                   struct ei_buf *summary, struct ei_error *e) {
    struct scan s = {.options = c->options, .clock = c->clock};
    struct ei_duck_table table = {.state = &s};
    struct branch b = {.table.parent = &table, .split = *split};
    s.options.infer_task = true;
    struct reading *r = begin(&b.table, NULL, 0, true);
    int rc = read_rows(r, e) == 0 ? ei_infer_summary(&r->reader.inference, summary, e) : -1;
    end(r);
    return rc;
}

/* ---- the view ---- */

static void list_columns(const struct ei_duck_table *t, struct scan *s) {
    const struct ei_spark_type *first = s->options.infer_task ? NULL : s->options.schema->child;
    for (const struct ei_spark_type *c = first; c != NULL; c = c->next)
        s->column_count++;
    s->columns = ei_arena_calloc(&s->arena, s->column_count + 1, sizeof *s->columns);
    s->columns[0] = s->options.infer_task && t->in->n_columns > 0
                        ? (struct ei_scan_column){t->in->columns[0]->name, "VARCHAR"}
                        : (struct ei_scan_column){PLACEHOLDER, "BOOLEAN"};
    s->column_count = 1;
    for (const struct ei_spark_type *c = first; c != NULL; c = c->next)
        s->columns[s->column_count++] =
            (struct ei_scan_column){c->name, ei_spark_type_text(&s->arena, c)};
}

static uint64_t estimate_rows(const struct ei_duck_table *t) {
    uint64_t rows = 0;
    if (!ei_input_is(t->in, EI_INPUT_COLUMNAR))
        return ei_table_bytes(t) / ROW_BYTES;
    for (size_t i = 0; i < t->split->n_slices; i++) {
        const Eider__V1__FileSlice *s = t->split->slices[i];
        rows += s->end > 0 ? s->end - s->begin : s->rows;
    }
    return rows;
}

static int open_branch(struct ei_duck_table *t, size_t first, size_t last, struct ei_error *e) {
    struct scan *s = t->state;
    struct branch *b = ei_arena_calloc(&s->arena, 1, sizeof *b);
    b->split.slices = t->split->slices + first;
    b->split.n_slices = last - first;
    b->table.c = t->c;
    b->table.in = t->in;
    b->table.split = &b->split;
    b->table.parent = t;
    b->next = s->branches;
    s->branches = b;
    (void)pthread_mutex_init(&b->table.lock, NULL);
    if (ei_scan_open(&b->table, &READER, s->columns, s->column_count, estimate_rows(&b->table),
                     e) != 0)
        return -1;
    ei_buf_puts(&t->sql, first > 0 ? " UNION ALL SELECT " : "SELECT ");
    for (size_t i = 0; i < t->in->n_columns; i++) {
        const Eider__V1__Column *column = t->in->columns[i];
        ei_buf_puts(&t->sql, i > 0 ? ", " : "");
        if (ei_spark_put_constant(t, b->split.slices[0], column, &t->sql))
            ei_buf_puts(&t->sql, " AS ");
        ei_buf_sql_ident(&t->sql, column->name);
    }
    /* Of the branch's own SELECT only the call is of use. */
    ei_buf_printf(&t->sql, " FROM%s", strrchr(b->table.sql.data, ' '));
    return 0;
}

int ei_spark_scan_open(struct ei_duck_table *t, struct ei_error *e) {
    struct scan *s = t->state = ei_calloc(1, sizeof *s);
    const char *options = ei_input_option(t->in, "options");
    if (ei_file_options_parse(&s->arena, options != NULL ? options : "", false, &s->options, e) !=
            0 ||
        ei_zones_clock(ei_file_value_zone(&s->options), &s->clock, e) != 0)
        return -1;
    if (s->options.schema == NULL)
        return ei_fail(e, EI_INVALID, "the table %s has no schema", t->in->name);
    list_columns(t, s);
    const ProtobufCBinaryData *filter = t->split->parts;
    if (t->split->n_parts > 0 && filter->len > 0)
        s->filter = ei_predicate_decode(&s->arena,
                                        (struct ei_pb){filter->data, filter->data + filter->len});
    for (size_t first = 0, last; first < t->split->n_slices; first = last) {
        last = ei_spark_branch_end(t, first);
        if (open_branch(t, first, last, e) != 0)
            return -1;
    }
    return 0;
}

void ei_spark_scan_close(struct ei_duck_table *t) {
    struct scan *s = t->state;
    if (s == NULL)
        return;
    for (struct branch *b = s->branches; b != NULL; b = b->next) {
        ei_scan_destroy(b->table.scan);
        ei_buf_release(&b->table.sql);
        (void)pthread_mutex_destroy(&b->table.lock);
    }
    ei_arena_release(&s->arena);
    free(s);
}
