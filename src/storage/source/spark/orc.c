/* ORC files as a table, for spark.read and for read_orc. The gateway reads every footer; slices are
 * ranges of rows that end with stripes. */
#include "storage/source/spark/internal.h"

#include "foundation/base/condition.h"
#include "foundation/base/mem.h"
#include "foundation/model/shelf.h"
#include "sql/runtime/files/schema.h"
#include "storage/schema/codec.h"
#include "storage/source/filter_predicate.h"
#include "storage/source/orc/reader.h"
#include "storage/source/slice.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#define MEMORY_BYTES (1u << 30)
#define FILTERS_BYTES_MAX (4u << 20) /* in all splits of a stage */

/* ---- files ---- */

struct open_file {
    const char *path;
    int fd, error;
    uint64_t bytes_read;
    struct ei_orc_file orc;
};

static bool read_at(void *arg, uint64_t offset, void *to, size_t len) {
    struct open_file *f = arg;
    ssize_t got = pread(f->fd, to, len, (off_t)offset);
    f->error = got < 0 ? errno : f->error;
    f->bytes_read += len;
    return got == (ssize_t)len;
}

static int name_file(const struct open_file *f, struct ei_error *e) {
    bool damage = f->error == 0 && e->code == EI_INVALID && e->condition != EI_CONDITION_FILE_TYPE;
    if (f->error != 0)
        (void)ei_fail_errno(e, EI_IO, f->error, "cannot read %s", ei_unshelved(f->path));
    else
        (void)ei_wrap(e, "cannot read %s", ei_unshelved(f->path));
    e->condition = damage ? EI_CONDITION_FILE_DAMAGED : EI_CONDITION_FILE;
    return -1;
}

/* It is to be closed in any case. */
static int open_file(const char *path, uint64_t size, struct open_file *f, struct ei_error *e) {
    *f = (struct open_file){path, open(path, O_RDONLY | O_CLOEXEC)};
    if (f->fd < 0)
        return ei_fail_errno(e, EI_INPUT_MISSING, errno, "cannot open %s", path);
    return ei_orc_file_open((struct ei_orc_input){read_at, f, size}, &f->orc, e) == 0
               ? 0
               : name_file(f, e);
}

static void close_file(struct open_file *f) {
    if (f->path != NULL && f->fd >= 0)
        (void)close(f->fd);
    ei_orc_file_release(&f->orc);
    *f = (struct open_file){0};
}

/* ---- gateway ---- */

static int check_footer(struct ei_facts *f, size_t i, struct ei_error *e) {
    struct open_file file = {0};
    int rc = f->files[i].size > 0 ? open_file(f->files[i].path, f->files[i].size, &file, e) : 0;
    close_file(&file);
    return rc;
}

static int add_columns(struct ei_spark_call *c, const struct open_file *file,
                       struct ei_spark_type *schema, struct ei_error *e) {
    const struct ei_file_options *o = &c->options;
    struct ei_arena arena = {0};
    struct ei_spark_type own;
    int rc = ei_orc_schema(&file->orc, o, &arena, &own, e);
    if (rc == 0 && o->schema == NULL && (schema->child == NULL || o->merge_schema))
        rc = ei_schema_merge(&c->arena, schema, &own, o->from_sql, e);
    ei_arena_release(&arena);
    return rc == 0 ? 0 : name_file(file, e);
}

static void add_stripes(struct ei_facts *f, size_t i, const struct ei_orc_file *orc) {
    f->out->rows += f->files[i].rows = f->out->whole->slices[i]->rows = orc->rows;
    for (const struct ei_orc_stripe *s = orc->stripes; s < orc->stripes + orc->stripe_count; s++)
        if (s->rows > 0)
            ei_facts_add_piece(f, i, s->first_row, s->first_row + s->rows,
                               s->footer.end - s->offset);
}

static int read_footers(struct ei_facts *f, struct ei_spark_call *c, struct ei_spark_type *schema,
                        struct ei_error *e) {
    uint64_t *ends = ei_calloc(f->file_count + 1, sizeof *ends);
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < f->file_count; i++) {
        struct open_file file;
        if (f->files[i].size == 0) /* Hive writes such files for empty buckets */
            continue;
        if ((rc = open_file(f->files[i].path, f->files[i].size, &file, e)) == 0 &&
            (rc = add_columns(c, &file, schema, e)) == 0)
            add_stripes(f, i, &file.orc);
        ends[i] = file.orc.rows;
        close_file(&file);
    }
    ei_facts_pack(f, ei_facts_target(f, f->limits->min_parquet_bytes, f->limits->max_parquet_bytes),
                  ends);
    free(ends);
    if (f->out->split_count == 0) {
        f->out->whole_reason = ei_strdup("it has no rows");
        f->out->input->traits &= ~(uint32_t)EI_INPUT_COLUMNAR;
    }
    return rc;
}

static int describe(struct ei_facts *f, struct ei_spark_call *c, struct ei_error *e) {
    const struct ei_file_options *o = &c->options;
    struct ei_spark_type schema = {.kind = EI_SPARK_STRUCT};
    if ((o->ignore_corrupt && ei_spark_drop_corrupt(f, check_footer, f->file_count, e) != 0) ||
        read_footers(f, c, &schema, e) != 0)
        return -1;
    if (o->schema != NULL)
        schema = ei_schema_without(&c->arena, o->schema, &c->partitions);
    else if (schema.child == NULL)
        return ei_spark_no_files(c, e);
    if (ei_schema_check(&c->arena, o, &schema, e) != 0)
        return -1;
    ei_spark_set_schema(f, c, &schema);
    if (o->orc.positional) /* workers then fetch the columns of any name */
        ei_input_add_option(f->out->input, "schema", "");
    int rc = ei_spark_describe_end(f, c, e);
    ei_spark_add_footer(f, c, &schema);
    return rc;
}

static int describe_orc(struct ei_facts *f, struct ei_error *e) {
    struct ei_spark_call c;
    int rc = ei_spark_describe_begin(f, &c, e) == 0 ? describe(f, &c, e) : -1;
    ei_spark_call_release(&c);
    return rc;
}

static void encode_filter(const struct ei_scan_request *request, struct ei_buf *out) {
    const Eider__V1__TableInput *in = request->input;
    struct ei_arena a = {0};
    const struct ei_field **fields = ei_arena_calloc(&a, in->n_columns, sizeof(void *));
    for (size_t i = 0; i < in->n_columns; i++) {
        struct ei_field *field = ei_arena_alloc(&a, sizeof *field);
        struct ei_error ignored;
        if (ei_field_of_duck(&a, "", in->columns[i]->type, field, &ignored) == 0 &&
            field->type < EI_FIELD_VARIANT) {
            field->id = (int32_t)i + 1;
            fields[i] = field;
        }
    }
    const struct ei_predicate filter = ei_filters_predicate(&a, request, fields);
    ei_predicate_encode(out, &filter);
    ei_arena_release(&a);
}

/* Each split gets the stage's filter as its one part, for the statistics inside the files. */
static int plan_splits(const struct ei_scan_request *request, Eider__V1__Split *const *splits,
                       size_t count, struct ei_error *e) {
    struct ei_buf filter = {0};
    if (request->filter_count > 0)
        encode_filter(request, &filter);
    for (size_t i = 0; filter.len > 0 && filter.len * count <= FILTERS_BYTES_MAX && i < count;
         i++) {
        Eider__V1__Split *s = splits[i];
        s->parts = ei_realloc(s->parts, (s->n_parts + 1) * sizeof *s->parts);
        s->parts[s->n_parts++] = (ProtobufCBinaryData){
            filter.len, memcpy(ei_malloc(filter.len), filter.data, filter.len)};
    }
    ei_buf_release(&filter);
    return ei_spark_prune(request, splits, count, e);
}

/* ---- executor ---- */

struct ei_orc_slices {
    struct ei_duck_table *table;
    struct ei_orc_request request;
    size_t next;
    struct open_file file;
    struct ei_orc_reader *reader;
};

struct ei_orc_slices *ei_orc_slices_create(struct ei_duck_table *branch, struct ei_file_reader *r,
                                           const struct ei_predicate *filter) {
    struct ei_orc_slices *s = ei_calloc(1, sizeof *s);
    s->table = branch;
    s->request = (struct ei_orc_request){.file = &s->file.orc,
                                         .options = r->options,
                                         .clock = r->clock,
                                         .rows = &r->rows,
                                         .places = r->places,
                                         .filter = filter,
                                         .memory_bytes = MEMORY_BYTES};
    return s;
}

static void close_slice(struct ei_orc_slices *s) {
    ei_orc_reader_destroy(s->reader);
    s->reader = NULL;
    close_file(&s->file);
}

static int read_slice(struct ei_orc_slices *s, struct ei_error *e) {
    const Eider__V1__FileSlice *slice = s->table->split->slices[s->next];
    s->request.first_row = slice->begin;
    s->request.end_row = slice->end;
    if (slice->file_size == 0)
        return 0;
    if (s->file.path == NULL && open_file(slice->path, slice->file_size, &s->file, e) != 0)
        return -1;
    int rows = s->reader != NULL || ei_orc_reader_create(&s->request, &s->reader, e) == 0
                   ? ei_orc_reader_next(s->reader, duckdb_vector_size(), e)
                   : -1;
    s->table->parent->bytes += s->file.bytes_read;
    s->file.bytes_read = 0;
    return rows < 0 ? name_file(&s->file, e) : rows > 0;
}

int ei_orc_slices_next(struct ei_orc_slices *s, struct ei_error *e) {
    for (; s->next < s->table->split->n_slices; s->next++) {
        int got = read_slice(s, e);
        if (got < 0 && s->request.options->ignore_corrupt &&
            e->condition == EI_CONDITION_FILE_DAMAGED)
            ei_table_warn_corrupt(s->table, s->file.path);
        else if (got != 0)
            return got;
        ei_file_column_truncate(s->request.rows, 0);
        close_slice(s);
    }
    return 0;
}

void ei_orc_slices_destroy(struct ei_orc_slices *s) {
    if (s != NULL)
        close_slice(s);
    free(s);
}

#define ORC_SOURCE                                                                                 \
    .input = EI_SOURCE_FOOTERS,                                                                    \
    .traits = EI_INPUT_COLUMNAR | EI_INPUT_CACHEABLE | EI_INPUT_TYPED | EI_INPUT_REREADABLE |      \
              EI_INPUT_PLANS_SPLITS,                                                               \
    .describe = describe_orc, .plan_splits = plan_splits, .open = ei_spark_scan_open,              \
    .close = ei_spark_scan_close, .identity = ei_slices_identity

const struct ei_source ei_source_orc = {
    .name = "orc",
    .functions = (const char *const[]){"read_orc", NULL},
    .extensions = (const char *const[]){".orc", NULL},
    .parameters = ", filename := NULL, hive_partitioning := NULL" EI_ORC_READ_OPTIONS(EI_PARAMETER),
    ORC_SOURCE,
};

const struct ei_source ei_source_spark_orc = {
    .name = "spark_orc",
    .functions = (const char *const[]){"read_spark_orc", NULL},
    .find_files = ei_spark_find_files,
    ORC_SOURCE,
};
