/* CSV, JSON, XML, text, LIBSVM and binary files in the gateway: their columns and splits. It reads
 * no more than the head of one CSV file. Types that follow from all values are found by a query of
 * their own, with the option inferTask, whose merged result the real one gets as `inferred`. */
#include "storage/source/spark/internal.h"

#include "foundation/base/hash.h"
#include "foundation/base/mem.h"
#include "foundation/model/shelf.h"
#include "foundation/os/os.h"
#include "storage/source/slice.h"
#include "storage/source/text_blocks.h"
#include "sql/runtime/files/reader.h"
#include "sql/runtime/files/schema.h"

#include <inttypes.h>
#include <stdlib.h>

#define HEAD_BYTES_MAX (16u << 20)

/* ---- the head of CSV ---- */

static bool is_before(const struct ei_facts_file *a, const struct ei_facts_file *b) {
    return a->size > b->size || (a->size == b->size && a < b);
}

/* Spark reads the largest file first. `last` is NULL at first, and so is the result at the end. */
static const struct ei_facts_file *next_file(const struct ei_facts *f,
                                             const struct ei_facts_file *last) {
    const struct ei_facts_file *next = NULL;
    for (const struct ei_facts_file *file = f->files; file < f->files + f->file_count; file++)
        if ((last == NULL || is_before(last, file)) && (next == NULL || is_before(file, next)))
            next = file;
    return next;
}

/* Tries longer and longer beginnings until one holds a record that ends in it. */
static int read_head(const struct ei_facts *f, const struct ei_facts_file *file, bool tolerant,
                     struct ei_file_reader *r, struct ei_buf *text, struct ei_error *e) {
    Eider__V1__FileSlice slice = EIDER__V1__FILE_SLICE__INIT, *slices = &slice;
    struct ei_text_block block;
    int more = file->size > 0, rc = 0;
    slice.path = file->path;
    slice.file_size = file->size;
    struct ei_text_blocks *blocks = ei_text_blocks_create(&slices, 1);
    ei_text_blocks_tolerate(blocks, tolerant);
    ei_buf_clear(text);
    for (size_t wanted = 1; rc == 0 && more > 0; wanted = 2 * text->len) {
        if (ei_facts_fetch_head(f, (size_t)(file - f->files), wanted + EI_TEXT_HEAD_BYTES, e) != 0)
            more = -1;
        while (more > 0 && text->len < wanted &&
               (more = ei_text_blocks_next(blocks, &block, e)) > 0)
            ei_buf_append(text, block.data, EI_MIN(block.len, HEAD_BYTES_MAX));
        r->head = (struct ei_chars){0};
        ei_file_reader_begin(r, &(struct ei_file_part){ei_unshelved(file->path), .at_start = true});
        ei_file_reader_feed(r, text->data, text->len);
        rc = more < 0 ? -1 : ei_file_reader_next(r, 1, e);
        if (rc == 0 && r->head.data != NULL && r->head.data + r->head.len < r->end)
            break;
        if (rc == 0 && text->len >= HEAD_BYTES_MAX)
            rc = ei_fail(e, EI_LIMIT, "no record ends in the first %u MiB of %s: give a schema",
                         HEAD_BYTES_MAX >> 20, ei_unshelved(file->path));
    }
    ei_text_blocks_destroy(blocks);
    return rc;
}

static int csv_schema(struct ei_facts *f, struct ei_spark_call *c, const struct ei_inference *types,
                      struct ei_spark_type *out, struct ei_error *e) {
    struct ei_file_reader r;
    struct ei_buf text = {0};
    ei_file_reader_init(&r, &c->options, &c->clock, EI_READ_HEAD, NULL, 0);
    const struct ei_facts_file *file = next_file(f, NULL);
    bool tolerant = c->options.ignore_corrupt;
    int rc = 0;
    while (file != NULL && (rc = read_head(f, file, tolerant, &r, &text, e)) == 0 && tolerant &&
           r.head.data == NULL)
        file = next_file(f, file);
    bool found = rc == 0 && r.head.data != NULL;
    *out = ei_infer_csv_schema(types, r.csv.fields, found ? r.csv.count : 0, &c->arena);
    if (found && c->options.infer_task && c->options.header && !c->options.multi_line)
        ei_file_options_add(&c->text, "headerLine",
                            ei_arena_strndup(&c->arena, r.head.data, r.head.len));
    ei_file_reader_release(&r);
    ei_buf_release(&text);
    return rc;
}

/* ---- columns ---- */

static int find_schema(struct ei_facts *f, struct ei_spark_call *c, struct ei_spark_type *out,
                       struct ei_error *e) {
    const struct ei_file_options *o = &c->options;
    struct ei_inference types;
    int rc = 0;
    ei_inference_init(&types, o, NULL);
    if (o->inferred != NULL)
        ei_infer_merge(&types, o->inferred);
    if (o->format == EI_FILE_LIBSVM && o->features <= 0) {
        char *features = ei_asprintf("%" PRId64, EI_MAX(types.features, 1));
        ei_file_options_add(&c->text, "numFeatures", features);
        free(features);
    }
    if (o->schema != NULL)
        *out = ei_schema_without(&c->arena, o->schema, &c->partitions);
    else if (o->format >= EI_FILE_TEXT)
        *out = ei_schema_of_format(&c->arena, o->format);
    else if (f->file_count == 0)
        rc = ei_spark_no_files(c, e);
    else if (o->format == EI_FILE_CSV)
        rc = csv_schema(f, c, &types, out, e);
    else
        *out = ei_infer_json_schema(&types, &c->arena);
    if (rc == 0 && types.too_large)
        rc = ei_infer_summary(&types, NULL, e);
    if (rc == 0 && o->from_sql && out->child == NULL)
        rc = ei_spark_no_files(c, e);
    ei_inference_release(&types);
    return rc == 0 ? ei_schema_check(&c->arena, o, out, e) : -1;
}

/* The one column of the inference's rows has a name that changes whenever a file does, so that the
 * result can be kept under it. */
static void add_summary_column(struct ei_facts *f) {
    struct ei_buf state = {0};
    int64_t settled_ns = ei_unix_ms() * 1000000 - f->limits->settle_ns;
    bool settled = true;
    for (const struct ei_facts_file *file = f->files; file < f->files + f->file_count; file++) {
        ei_buf_printf(&state, "%s %" PRIu64 " %" PRId64 " %" PRId64 " %" PRIu64 " %" PRIu64 "\n",
                      file->path, file->size, file->mtime_ns, file->ctime_ns, file->inode,
                      file->device);
        settled &= EI_MAX(file->mtime_ns, file->ctime_ns) < settled_ns && !file->growing;
    }
    char *name = !settled ? ei_strdup(EI_UNSETTLED_FILES)
                          : ei_asprintf("%016" PRIx64 "%08x", ei_hash_bytes(state.data, state.len),
                                        ei_crc32c(0, state.data, state.len));
    ei_facts_add_column(f, name, "VARCHAR");
    free(name);
    ei_buf_release(&state);
}

/* ---- splits ---- */

static int plan_files(struct ei_facts *f, const struct ei_file_options *o, struct ei_error *e) {
    const char *reason = NULL;
    f->mapped = ei_file_splits_at_lines(o);
    if (o->format == EI_FILE_BINARY)
        f->out->rows = f->file_count;
    else
        ei_facts_estimate_rows(f);
    if (ei_file_splits_at_lines(o) && f->file_count > 0)
        return ei_facts_split_lines(f, NULL, &reason, e);
    ei_facts_split_blindly(f, false);
    return 0;
}

static int check_codecs(const struct ei_facts *f, struct ei_error *e) {
    static const char *const OTHERS[] = {".lz4", ".snappy"};
    for (size_t i = 0; i < f->file_count; i++) {
        const char *ending = strrchr(f->files[i].path, '.');
        for (size_t k = 0; ending != NULL && k < EI_ARRAY_LEN(OTHERS); k++)
            if (strcmp(ending, OTHERS[k]) == 0)
                return ei_fail(e, EI_UNSUPPORTED,
                               "%s: the compression %s is not supported for text; gzip, bzip2, "
                               "deflate and zstd are",
                               ei_unshelved(f->files[i].path), ending + 1);
    }
    return 0;
}

static int describe(struct ei_facts *f, struct ei_spark_call *c, struct ei_error *e) {
    const struct ei_file_options *o = &c->options;
    struct ei_spark_type schema = {0};
    if (o->format == EI_FILE_PARQUET || o->format == EI_FILE_ORC || o->format == EI_FILE_AVRO)
        return ei_fail(e, EI_INVALID, "read_spark_files does not read Parquet, ORC or Avro");
    if ((o->format != EI_FILE_BINARY && check_codecs(f, e) != 0) ||
        find_schema(f, c, &schema, e) != 0 || plan_files(f, o, e) != 0)
        return -1;
    if (f->out->split_count == 0)
        f->out->whole_reason = ei_strdup("it has no files");
    ei_spark_set_schema(f, c, &schema);
    if (o->infer_task) {
        add_summary_column(f);
        f->out->rows = f->out->split_count;
        return 0;
    }
    /* Otherwise the columns that are read decide which records are malformed. */
    if (o->mode == EI_FILE_PERMISSIVE && o->format != EI_FILE_XML &&
        o->enforce_schema == (o->format == EI_FILE_CSV) &&
        (o->corrupt_column == NULL || ei_schema_field(&schema, o->corrupt_column) == NULL))
        f->out->input->traits |= EI_INPUT_CACHEABLE | EI_INPUT_TYPED | EI_INPUT_REREADABLE;
    return ei_spark_describe_end(f, c, e);
}

static int describe_records(struct ei_facts *f, struct ei_error *e) {
    struct ei_spark_call c;
    int rc = ei_spark_describe_begin(f, &c, e) == 0 ? describe(f, &c, e) : -1;
    ei_spark_call_release(&c);
    return rc;
}

/* XML cannot be cut, so a sample of it is of no use: one task describes large files (survey.h). */
static int describe_xml(struct ei_facts *f, struct ei_error *e) {
    struct ei_spark_call c;
    struct ei_buf summary = {0};
    if (f->sample != NULL)
        return 0;
    int rc = ei_spark_describe_begin(f, &c, e);
    if (rc == 0 && c.options.schema == NULL)
        rc = ei_spark_infer(&c, f->out->whole, &summary, e);
    c.options.inferred = summary.data;
    if (rc == 0)
        rc = describe(f, &c, e);
    ei_buf_release(&summary);
    ei_spark_call_release(&c);
    return rc;
}

const struct ei_source ei_source_xml = {
    .name = "xml",
    .functions = (const char *const[]){"read_xml", NULL},
    .extensions = (const char *const[]){".xml", NULL},
    .parameters = ", filename := NULL, hive_partitioning := NULL" EI_XML_READ_OPTIONS(EI_PARAMETER),
    .input = EI_SOURCE_TEXT,
    .heads_only = true,
    .describe = describe_xml,
    .plan_splits = ei_spark_prune,
    .sampling = &(const struct ei_source_sampling){0},
    .open = ei_spark_scan_open,
    .close = ei_spark_scan_close,
    .identity = ei_slices_identity,
};

const struct ei_source ei_source_spark_files = {
    .name = "spark_files",
    .functions = (const char *const[]){"read_spark_files", NULL},
    .input = EI_SOURCE_TEXT,
    .heads_only = true,
    .find_files = ei_spark_find_files,
    .describe = describe_records,
    .plan_splits = ei_spark_prune,
    .open = ei_spark_scan_open,
    .close = ei_spark_scan_close,
    .identity = ei_slices_identity,
};
