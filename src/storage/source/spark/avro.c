/* Avro as Spark sees it: the reader of source/avro, with Spark's list of files, its partitions, and
 * the columns of a given schema. */
#include "storage/source/spark/internal.h"

#include "foundation/base/condition.h"
#include "foundation/base/mem.h"
#include "foundation/model/shelf.h"
#include "storage/source/avro/container.h"
#include "storage/source/avro/reader.h"
#include "sql/runtime/files/avro.h"
#include "storage/source/slice.h"
#include "sql/runtime/files/schema.h"

#include <stdlib.h>

#define BY_FILE "by_file" /* a property: each file is read with its own schema, then converted */

/* ---- gateway ---- */

/* The plain source's columns, options and splits, as if it had been called for these files. */
static int describe_plainly(struct ei_facts *f, const char *schema, struct ei_error *e) {
    struct ei_buf quoted = {0};
    ei_buf_sql_string(&quoted, schema != NULL ? schema : "");
    const struct ei_table_argument arguments[] = {
        {"hive_partitioning", "false"}, {"spark_types", "true"}, {"schema", quoted.data}};
    const struct ei_table_call *own = f->call;
    struct ei_table_call plain = *own;
    plain.arguments = arguments;
    plain.argument_count = EI_ARRAY_LEN(arguments) - (schema == NULL);
    f->call = &plain;
    int rc = ei_source_avro.describe(f, e);
    f->call = own;
    ei_buf_release(&quoted);
    return rc;
}

static int check_header(const Eider__V1__FileSlice *s, struct ei_error *e) {
    struct ei_buf schema = {0};
    int rc = s->file_size > 0 ? ei_avro_own_schema(s, &schema, e)
                              : ei_fail(e, EI_INVALID, "%s is empty", s->path);
    ei_buf_release(&schema);
    return rc;
}

static int check_file(struct ei_facts *f, size_t file, struct ei_error *e) {
    const Eider__V1__FileSlice s = {.path = f->files[file].path, .file_size = f->files[file].size};
    return ei_facts_fetch_head(f, file, EI_AVRO_HEADER_MAX, e) == 0 ? check_header(&s, e) : -1;
}

static void add_footer(struct ei_facts *f, struct ei_spark_call *c) {
    const char *json = ei_input_option(f->out->input, "schema");
    struct ei_avro_node root = {0};
    if (json != NULL &&
        ei_avro_schema_parse(json, strlen(json), true, &root, &(struct ei_error){0}) == 0)
        ei_spark_add_footer(f, c, ei_type_keep(&c->arena, ei_avro_spark_type(&c->arena, &root)));
    ei_avro_schema_release(&root);
}

static int describe(struct ei_facts *f, struct ei_spark_call *c, struct ei_error *e) {
    const struct ei_file_options *o = &c->options;
    Eider__V1__TableInput *in = f->out->input;
    if (o->ignore_corrupt && ei_spark_drop_corrupt(f, check_file, 1, e) != 0)
        return -1;
    if (f->file_count == 0 && o->schema == NULL)
        return ei_spark_no_files(c, e);
    if (f->file_count == 0)
        f->out->whole_reason = ei_strdup("it has no files");
    else if (describe_plainly(f, o->avro_schema, e) != 0)
        return -1;
    if (o->schema != NULL) {
        struct ei_spark_type given = ei_schema_without(&c->arena, o->schema, &c->partitions);
        ei_facts_set_columns(f, &(struct ei_rows){0});
        for (const struct ei_spark_type *t = given.child; t != NULL; t = t->next)
            ei_facts_add_column(f, t->name, ei_spark_type_text(&c->arena, t));
        if (o->avro_schema == NULL)
            ei_input_add_option(in, BY_FILE, "true");
    }
    if (o->ignore_corrupt)
        ei_input_add_option(in, EI_AVRO_TOLERANT, "true");
    int rc = ei_spark_describe_end(f, c, e);
    add_footer(f, c);
    return rc;
}

static int describe_avro(struct ei_facts *f, struct ei_error *e) {
    struct ei_spark_call c;
    int rc = ei_spark_describe_begin(f, &c, e) == 0 ? describe(f, &c, e) : -1;
    ei_spark_call_release(&c);
    return rc;
}

/* ---- executor ---- */

/* Some slices as a plain Avro table. */
struct branch {
    struct branch *next;
    struct ei_duck_table table;
    Eider__V1__TableInput *input;
    Eider__V1__Split split;
};

static void add_field(Eider__V1__TableInput *in, const struct ei_avro_node *field) {
    struct ei_buf type = {0};
    Eider__V1__Column *column = in->columns[in->n_columns++] = ei_malloc(sizeof *column);
    ei_avro_type_print(field, &type);
    eider__v1__column__init(column);
    column->name = ei_strdup(field->name);
    column->type = ei_buf_steal(&type);
}

static int describe_branch(const struct ei_duck_table *t, struct branch *b, struct ei_error *e) {
    const char *json = ei_input_option(t->in, "schema");
    struct ei_buf own = {0};
    struct ei_avro_node schema = {0};
    int rc = 0;
    if (ei_input_option(t->in, BY_FILE) != NULL || json == NULL) {
        rc = ei_avro_own_schema(b->split.slices[0], &own, e);
        json = own.data;
    }
    if (rc == 0 && (rc = ei_avro_schema_parse(json, strlen(json), true, &schema, e)) != 0)
        (void)ei_wrap_as(e, EI_CONDITION_FILE, "cannot read %s", b->split.slices[0]->path);
    if (rc == 0) {
        b->input->columns = ei_calloc(schema.count, sizeof(void *));
        for (size_t i = 0; i < schema.count; i++)
            add_field(b->input, &schema.children[i]);
        ei_input_add_option(b->input, "schema", json);
        ei_input_add_option(b->input, "spark_types", "true");
        if (ei_input_option(t->in, EI_AVRO_TOLERANT) != NULL)
            ei_input_add_option(b->input, EI_AVRO_TOLERANT, "true");
        if (ei_input_option(t->in, "defaults") != NULL)
            ei_input_add_option(b->input, "defaults", "true");
    }
    ei_avro_schema_release(&schema);
    ei_buf_release(&own);
    return rc;
}

static int put_select(struct ei_duck_table *t, const struct branch *b, struct ei_error *e) {
    const Eider__V1__FileSlice *s = b->split.slices[0];
    ei_buf_puts(&t->sql, t->sql.len > 0 ? " UNION ALL SELECT " : "SELECT ");
    for (size_t i = 0; i < t->in->n_columns; i++) {
        const Eider__V1__Column *column = t->in->columns[i];
        const char *stored = NULL;
        for (size_t k = 0; k < b->input->n_columns; k++)
            if (strcasecmp(b->input->columns[k]->name, column->name) == 0)
                stored = b->input->columns[k]->type;
        ei_buf_puts(&t->sql, i > 0 ? ", " : "");
        if (!ei_spark_put_constant(t, s, column, &t->sql) &&
            !ei_schema_put_conversion(column->name, stored,
                                      (struct ei_fixed_column){.narrows = true}, column->type,
                                      &t->sql))
            return ei_fail_as(e, EI_INVALID, EI_CONDITION_FILE,
                              "The column `%s` of %s has the type %s, "
                              "which cannot be read as %s",
                              column->name, ei_unshelved(s->path), stored, column->type);
        ei_buf_puts(&t->sql, " AS ");
        ei_buf_sql_ident(&t->sql, column->name);
    }
    ei_buf_printf(&t->sql, " FROM (%s)", b->table.sql.data);
    return 0;
}

static void drop_corrupt_slices(struct ei_duck_table *t) {
    struct ei_error why;
    for (size_t i = t->split->n_slices; i-- > 0;)
        if (check_header(t->split->slices[i], &why) != 0 && why.code == EI_INVALID) {
            ei_table_warn_corrupt(t, t->split->slices[i]->path);
            ei_slice_remove(t->split, i);
        }
}

static int open_avro(struct ei_duck_table *t, struct ei_error *e) {
    if (ei_input_option(t->in, EI_AVRO_TOLERANT) != NULL)
        drop_corrupt_slices(t);
    t->bytes = ei_table_bytes(t);
    for (size_t first = 0, end; first < t->split->n_slices; first = end) {
        end = ei_input_option(t->in, BY_FILE) != NULL ? first + 1 : ei_spark_branch_end(t, first);
        struct branch *b = ei_calloc(1, sizeof *b);
        b->next = t->state;
        t->state = b;
        b->input = ei_malloc(sizeof *b->input);
        eider__v1__table_input__init(b->input);
        b->split.slices = t->split->slices + first;
        b->split.n_slices = end - first;
        b->table.parent = t;
        b->table.c = t->c;
        b->table.in = b->input;
        b->table.split = &b->split;
        (void)pthread_mutex_init(&b->table.lock, NULL);
        if (describe_branch(t, b, e) != 0 || ei_avro_open(&b->table, e) != 0 ||
            put_select(t, b, e) != 0)
            return -1;
    }
    return 0;
}

static void close_avro(struct ei_duck_table *t) {
    for (struct branch *b; (b = t->state) != NULL; free(b)) {
        t->state = b->next;
        ei_scan_destroy(b->table.scan);
        ei_avro_close(&b->table);
        ei_buf_release(&b->table.sql);
        (void)pthread_mutex_destroy(&b->table.lock);
        eider__v1__table_input__free_unpacked(b->input, NULL);
    }
}

const struct ei_source ei_source_spark_avro = {
    .name = "spark_avro",
    .functions = (const char *const[]){"read_spark_avro", NULL},
    .input = EI_SOURCE_BINARY,
    .heads_only = true,
    .traits = EI_INPUT_CACHEABLE | EI_INPUT_TYPED | EI_INPUT_REREADABLE,
    .find_files = ei_spark_find_files,
    .describe = describe_avro,
    .open = open_avro,
    .close = close_avro,
    .identity = ei_slices_identity,
};
