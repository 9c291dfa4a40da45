/* One COPY function for all formats. It owns the files and their locks; an encoder makes bytes. */
#include "storage/source/file_writer.h"

#include "foundation/base/condition.h"
#include "foundation/base/mem.h"
#include "foundation/os/os.h"
#include "sql/duck/copy_api.h"
#include "sql/duck/packer.h"
#include "sql/duck/types.h"
#include "sql/duck/vectors.h"
#include "sql/duck/zones.h"
#include "sql/runtime/files/avro.h"
#include "sql/runtime/files/charset.h"
#include "sql/runtime/files/format.h"
#include "sql/runtime/files/schema.h"
#include "storage/source/avro/writer.h"
#include "storage/source/orc/writer.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#define FLUSH_BYTES (256u << 10)   /* are collected before they are written */
#define STRIPES_BYTES (256u << 20) /* of all ORC files that a statement has open */

struct writer { /* of a statement */
    struct ei_arena arena;
    struct ei_file_options options;
    struct ei_file_clock clock;
    struct ei_layout layout;
    const struct encoder *encoder;
    struct ei_avro_node avro_schema;
    atomic_size_t open_files;
};

struct file {
    struct writer *writer;
    pthread_mutex_t lock; /* several threads may have rows for one partition */
    struct ei_packer *packer;
    struct ei_buf bytes;
    struct ei_file_formatter text;
    struct ei_avro_writer avro;
    struct ei_orc_writer *orc;
};

struct encoder {
    int (*begin)(struct file *f, struct ei_error *e);
    /* `row` is the vector of a struct, and those of the columns follow it. */
    int (*add)(struct file *f, const struct ei_vector *row, size_t count, struct ei_error *e);
    int (*end)(struct file *f, struct ei_error *e);
};

/* Writes and empties the bytes if there are at least so many. */
static int flush(struct file *f, struct ei_buf *bytes, size_t least, struct ei_error *e) {
    struct ei_buf encoded = {0};
    enum ei_charset charset = f->writer->options.charset;
    if (bytes->len < least)
        return 0;
    if (charset != EI_UTF8)
        ei_charset_encode(charset, bytes->data, bytes->len, &encoded);
    const struct ei_buf *written = charset != EI_UTF8 ? &encoded : bytes;
    int rc = ei_packer_write(f->packer, written->data, written->len, e);
    ei_buf_release(&encoded);
    (bytes->len / 4 > FLUSH_BYTES ? ei_buf_release : ei_buf_clear)(bytes);
    return rc;
}

/* ---- encoders ---- */

static int begin_text(struct file *f, struct ei_error *e) {
    f->text = (struct ei_file_formatter){&f->writer->options, f->writer->clock.zone};
    ei_file_format_header(&f->text, &f->bytes);
    return 0;
}

static int add_text(struct file *f, const struct ei_vector *row, size_t count, struct ei_error *e) {
    for (size_t i = 0; i < count; i++) {
        if (f->text.options->format == EI_FILE_XML)
            ei_file_format_xml(&f->text, row, i, true, &f->bytes);
        else
            ei_file_format_row(&f->text, row + 1, i, &f->bytes);
        if (flush(f, &f->bytes, FLUSH_BYTES, e) != 0)
            return -1;
    }
    return f->text.error.code == EI_OK ? 0 : ei_error_copy(e, &f->text.error);
}

static int end_text(struct file *f, struct ei_error *e) {
    if (f->text.options->format == EI_FILE_XML)
        ei_file_format_xml_root(f->text.options, false, &f->bytes);
    return flush(f, &f->bytes, 1, e);
}

static int begin_avro(struct file *f, struct ei_error *e) {
    const struct ei_file_options *o = &f->writer->options;
    /* From this, Spark knows that old dates are in the Gregorian calendar. */
    struct ei_option version = {"org.apache.spark.version", "4.0.0"};
    int rc = ei_avro_writer_init(&f->avro, o->avro_schema, o->compression,
                                 (struct ei_options){&version, 1}, ei_random_u64(), e);
    f->avro.level = o->avro.level;
    return rc;
}

static int add_avro(struct file *f, const struct ei_vector *row, size_t count, struct ei_error *e) {
    const struct writer *w = f->writer;
    for (size_t i = 0; i < count; i++) {
        if (ei_avro_put_value(&w->avro_schema, w->options.schema, row, i, &f->avro.block, e) != 0)
            return -1;
        ei_avro_writer_end_record(&f->avro);
        if (flush(f, &f->avro.file, FLUSH_BYTES, e) != 0)
            return -1;
    }
    return 0;
}

static int end_avro(struct file *f, struct ei_error *e) {
    ei_avro_writer_flush(&f->avro);
    return flush(f, &f->avro.file, 1, e);
}

static int begin_orc(struct file *f, struct ei_error *e) {
    f->orc = ei_orc_writer_create(&f->writer->options, &f->writer->clock.zone, &f->bytes);
    return 0;
}

static int add_orc(struct file *f, const struct ei_vector *row, size_t count, struct ei_error *e) {
    size_t share = STRIPES_BYTES / f->writer->open_files;
    size_t stripe_bytes = EI_MIN(share, (size_t)f->writer->options.orc.stripe_bytes);
    return ei_orc_writer_add(f->orc, row + 1, count, stripe_bytes, e) == 0
               ? flush(f, &f->bytes, FLUSH_BYTES, e)
               : -1;
}

static int end_orc(struct file *f, struct ei_error *e) {
    ei_orc_writer_finish(f->orc);
    return flush(f, &f->bytes, 1, e);
}

static const struct encoder TEXT = {begin_text, add_text, end_text};
static const struct encoder AVRO = {begin_avro, add_avro, end_avro};
static const struct encoder ORC = {begin_orc, add_orc, end_orc};

/* ---- the statement ---- */

static void destroy_writer(void *data) {
    struct writer *w = data;
    ei_avro_schema_release(&w->avro_schema);
    ei_layout_release(&w->layout);
    ei_arena_release(&w->arena);
    free(w);
}

static int read_options(struct ei_copy_step *s, struct writer *w, struct ei_error *e) {
    duckdb_value all = duckdb_copy_function_bind_get_options(s);
    duckdb_value first = duckdb_get_struct_child(all, 0);
    char *text = first != NULL && !duckdb_is_null_value(first) ? duckdb_get_varchar(first) : NULL;
    int rc = ei_file_options_parse(&w->arena, text != NULL ? text : "", true, &w->options, e);
    duckdb_free(text);
    duckdb_destroy_value(&first);
    duckdb_destroy_value(&all);
    if (rc == 0 && w->options.format == EI_FILE_PARQUET)
        return ei_fail(e, EI_INVALID, EI_FILE_WRITER " does not write Parquet");
    return rc == 0 ? ei_zones_clock(ei_file_value_zone(&w->options), &w->clock, e) : -1;
}

/* The names are in the options; the types are those of the vectors that will come. */
static int read_columns(struct ei_copy_step *s, struct writer *w, struct ei_error *e) {
    size_t count = duckdb_copy_function_bind_get_column_count(s);
    struct ei_spark_type *types = ei_arena_calloc(&w->arena, count + 1, sizeof *types);
    const char *names = w->options.columns;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < count; i++) {
        duckdb_logical_type type = duckdb_copy_function_bind_get_column_type(s, i);
        struct ei_buf text = {0};
        ei_duck_type_print(type, &text);
        types[i] = ei_spark_type_read(&w->arena, text.data);
        types[i].name = ei_file_names_next(&w->arena, &names);
        types[i].next = i + 1 < count ? &types[i + 1] : NULL;
        rc = types[i].name == NULL ? ei_fail(e, EI_INVALID, EI_FILE_WRITER ": a column has no name")
                                   : ei_duck_layout_add(type, &w->layout, e);
        duckdb_destroy_logical_type(&type);
        ei_buf_release(&text);
    }
    types[count] =
        (struct ei_spark_type){.kind = EI_SPARK_STRUCT, .child = count > 0 ? types : NULL};
    w->options.schema = &types[count];
    return rc == 0 ? ei_layout_seal(&w->layout, e) : -1;
}

static int choose_encoder(struct writer *w, struct ei_error *e) {
    struct ei_file_options *o = &w->options;
    const struct ei_spark_type *named = ei_type_keep(
        &w->arena, ei_spark_schema_read(&w->arena, o->spark_schema != NULL ? o->spark_schema : ""));
    named = ei_type_stored_alike(named, o->schema) ? named : o->schema;
    w->encoder = o->format == EI_FILE_ORC ? &ORC : o->format == EI_FILE_AVRO ? &AVRO : &TEXT;
    o->schema = w->encoder == &ORC ? named : o->schema;
    if (ei_schema_check(&w->arena, o, o->schema, e) != 0)
        return -1;
    if (w->encoder != &AVRO)
        return 0;
    if (o->avro_schema == NULL) {
        struct ei_buf json = {0};
        (void)ei_avro_put_schema(named, false, o->avro.name, o->avro.space, &json);
        o->avro_schema = ei_arena_strndup(&w->arena, json.data, json.len);
        ei_buf_release(&json);
    }
    if (ei_avro_schema_parse(o->avro_schema, strlen(o->avro_schema), true, &w->avro_schema, e) != 0)
        return ei_wrap_as(e, EI_CONDITION_ILLEGAL, "the Avro schema cannot be used");
    return w->avro_schema.wraps ? ei_fail_as(e, EI_INVALID, EI_CONDITION_ILLEGAL,
                                             "the Avro schema of a file must be a record")
                                : 0;
}

static void bind(struct ei_copy_step *s) {
    struct writer *w = ei_calloc(1, sizeof *w);
    struct ei_error e;
    if (read_options(s, w, &e) == 0 && read_columns(s, w, &e) == 0 && choose_encoder(w, &e) == 0) {
        duckdb_copy_function_bind_set_bind_data(s, w, destroy_writer);
        return;
    }
    duckdb_copy_function_bind_set_error(s, ei_error_tag(&e));
    destroy_writer(w);
}

/* ---- its files ---- */

static void destroy_file(void *data) {
    struct file *f = data;
    ei_orc_writer_destroy(f->orc);
    ei_avro_writer_release(&f->avro);
    ei_file_formatter_release(&f->text);
    ei_buf_release(&f->bytes);
    ei_packer_destroy(f->packer);
    (void)pthread_mutex_destroy(&f->lock);
    free(f);
}

static void open_file(struct ei_copy_step *s) {
    struct file *f = ei_calloc(1, sizeof *f);
    struct writer *w = f->writer = duckdb_copy_function_global_init_get_bind_data(s);
    struct ei_error e;
    w->open_files++;
    (void)pthread_mutex_init(&f->lock, NULL);
    duckdb_copy_function_global_init_set_global_state(s, f, destroy_file);
    if (ei_packer_create(duckdb_copy_function_global_init_get_file_path(s), w->options.codec,
                         &f->packer, &e) != 0 ||
        w->encoder->begin(f, &e) != 0)
        duckdb_copy_function_global_init_set_error(s, ei_error_tag(&e));
}

static void write_rows(struct ei_copy_step *s, duckdb_data_chunk chunk) {
    struct file *f = duckdb_copy_function_sink_get_global_state(s);
    const struct ei_layout *layout = &f->writer->layout;
    struct ei_vector *row = ei_calloc(layout->count + 1, sizeof *row);
    struct ei_error e;
    for (uint32_t node = 0, column = 0; node < layout->count; node = layout->nodes[node].next)
        ei_duck_vectors_get(layout, node, duckdb_data_chunk_get_vector(chunk, column++), row + 1);
    (void)pthread_mutex_lock(&f->lock);
    if (f->writer->encoder->add(f, row, duckdb_data_chunk_get_size(chunk), &e) != 0)
        duckdb_copy_function_sink_set_error(s, ei_error_tag(&e));
    (void)pthread_mutex_unlock(&f->lock);
    free(row);
}

static void close_file(struct ei_copy_step *s) {
    struct file *f = duckdb_copy_function_finalize_get_global_state(s);
    struct ei_error e;
    if (f->writer->encoder->end(f, &e) != 0 || ei_packer_finish(f->packer, &e) != 0)
        duckdb_copy_function_finalize_set_error(s, ei_error_tag(&e));
    f->writer->open_files--;
}

int ei_duck_register_file_writer(duckdb_connection c, struct ei_error *e) {
    struct ei_copy_function *f = duckdb_create_copy_function();
    duckdb_copy_function_set_name(f, EI_FILE_WRITER);
    duckdb_copy_function_set_bind(f, bind);
    duckdb_copy_function_set_global_init(f, open_file);
    duckdb_copy_function_set_sink(f, write_rows);
    duckdb_copy_function_set_finalize(f, close_file);
    duckdb_state state = duckdb_register_copy_function(c, f);
    duckdb_destroy_copy_function(&f);
    return state == DuckDBSuccess
               ? 0
               : ei_fail(e, EI_INTERNAL, "DuckDB did not take the format " EI_FILE_WRITER);
}
