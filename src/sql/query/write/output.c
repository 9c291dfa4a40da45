/* A planned query whose rows go into files: its last stage writes them, and puts out their list. */
#include "sql/query/engine.h"
#include "foundation/base/mem.h"
#include "foundation/wire/sink.h"
#include "sql/duck/errors.h"
#include "sql/duck/types.h"
#include "sql/query/prepare/transaction.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define WRITERS_MAX 256U /* tasks among which a table's partitions are divided */

static const char *const LIST_COLUMNS[][2] = {
    {"path", "VARCHAR"}, {"bytes", "UBIGINT"}, {"rows", "UBIGINT"}, {"details", "BLOB"}};

static size_t list_width(const struct ei_write *w) {
    return EI_ARRAY_LEN(LIST_COLUMNS) - (w->transaction == NULL);
}

void ei_projection_release(struct ei_projection *p) {
    for (size_t i = 0; i < p->count; i++)
        free(p->items[i]);
    free(p->items);
    *p = (struct ei_projection){0};
}

static void add_item(struct ei_projection *p, struct ei_buf *item) {
    p->items = ei_realloc(p->items, (p->count + 1) * sizeof *p->items);
    p->items[p->count++] = ei_buf_steal(item);
}

static bool taken(const struct ei_plan_schema *s, size_t upto, const char *name) {
    for (size_t i = 0; i < upto; i++)
        if (strcasecmp(s->columns[i].name, name) == 0)
            return true;
    return false;
}

/* As DuckDB names the columns of a table made from a query: a, a_1, a_2. */
void ei_projection_plain(const struct ei_plan_schema *query, struct ei_projection *out) {
    struct ei_plan_schema names = {0};
    for (size_t i = 0; i < query->count; i++) {
        char *name = ei_strdup(query->columns[i].name);
        for (unsigned n = 1;
             taken(&names, names.count, name) || (n > 1 && taken(query, query->count, name)); n++) {
            free(name);
            name = ei_asprintf("%s_%u", query->columns[i].name, n);
        }
        ei_plan_schema_add(&names, name, "");
        struct ei_buf item = {0};
        ei_buf_printf(&item, "c%zu AS ", i);
        ei_buf_sql_ident(&item, name);
        add_item(out, &item);
        free(name);
    }
    ei_plan_schema_release(&names);
}

const char *ei_table_stored_as(const char *type) {
    /* What Parquet keeps as something else. */
    static const char *const LOSSY[] = {
        "HUGEINT", "BIT",     "BIGNUM",   "INTERVAL", "TIME WITH TIME ZONE",
        "UNION(",  "VARIANT", "GEOMETRY", "TIME_NS"};
    bool nested = strpbrk(type, "([") != NULL && strncmp(type, "DECIMAL(", 8) != 0;
    nested = nested && (strncmp(type, "ENUM(", 5) != 0 || type[strlen(type) - 1] == ']');
    for (size_t i = 0; i < EI_ARRAY_LEN(LOSSY); i++)
        if (strstr(type, LOSSY[i]) != NULL && strncmp(type, "ENUM(", 5) != 0)
            return nested ? NULL : "VARCHAR";
    return type;
}

int ei_projection_table(const struct ei_plan_schema *table, const char *const *values,
                        struct ei_projection *out, struct ei_error *e) {
    for (size_t i = 0; i < table->count; i++) {
        const struct ei_plan_column *c = &table->columns[i];
        const char *stored = ei_table_stored_as(c->type);
        if (stored == NULL)
            return ei_fail(e, EI_UNSUPPORTED,
                           "column %s has the type %s, which Parquet files cannot keep: cast it in "
                           "the query",
                           c->name, c->type);
        struct ei_buf item = {0};
        bool other = strcmp(stored, c->type) != 0;
        ei_buf_puts(&item, other ? "CAST(CAST(" : "CAST(");
        ei_buf_printf(&item, "%s AS %s)", values[i], c->type);
        if (other)
            ei_buf_printf(&item, " AS %s)", stored);
        ei_buf_puts(&item, " AS ");
        ei_buf_sql_ident(&item, c->name);
        add_item(out, &item);
    }
    return 0;
}

/* ---- the job ---- */

static Eider__V1__Column *new_column(char *name, const char *type) {
    Eider__V1__Column *c = ei_malloc(sizeof *c);
    eider__v1__column__init(c);
    c->name = name;
    c->type = ei_strdup(type);
    return c;
}

/* One file is written by one task: another stage gathers what the last one's tasks make. */
static void gather(Eider__V1__JobSpec *spec, const struct ei_plan_schema *query) {
    Eider__V1__StageSpec *last = spec->stages[spec->n_stages - 1];
    Eider__V1__StageSpec *s = ei_malloc(sizeof *s);
    Eider__V1__ExchangeInput *in = ei_malloc(sizeof *in);
    eider__v1__stage_spec__init(s);
    eider__v1__exchange_input__init(in);
    last->output = EIDER__V1__DISTRIBUTION__DISTRIBUTION_GATHER;
    in->name = ei_strdup("rows_to_write");
    in->stage = last->id;
    in->columns = ei_calloc(query->count, sizeof *in->columns);
    for (size_t i = 0; i < query->count; i++) {
        in->columns[i] = new_column(ei_asprintf("c%zu", i), query->columns[i].type);
        ei_message_set(&last->columns[i]->name, in->columns[i]->name);
    }
    in->n_columns = query->count;
    s->id = last->id + 1;
    s->name = ei_strdup("all rows");
    s->sql = ei_strdup("SELECT * FROM rows_to_write");
    s->exchanges = ei_calloc(1, sizeof *s->exchanges);
    s->exchanges[0] = in;
    s->n_exchanges = 1;
    s->tasks = s->partitions = 1;
    s->output = EIDER__V1__DISTRIBUTION__DISTRIBUTION_RESULT;
    s->estimated_rows = last->estimated_rows;
    spec->stages = ei_realloc(spec->stages, (spec->n_stages + 1) * sizeof *spec->stages);
    spec->stages[spec->n_stages++] = s;
}

static void set_list_columns(Eider__V1__StageSpec *s, const struct ei_write *w) {
    for (size_t i = 0; i < s->n_columns; i++)
        eider__v1__column__free_unpacked(s->columns[i], NULL);
    free(s->columns);
    s->n_columns = list_width(w);
    s->columns = ei_calloc(s->n_columns, sizeof *s->columns);
    for (size_t i = 0; i < s->n_columns; i++)
        s->columns[i] = new_column(ei_strdup(LIST_COLUMNS[i][0]), LIST_COLUMNS[i][1]);
}

static Eider__V1__FileOutput *new_output(const struct ei_write *w, size_t width,
                                         const struct ei_projection *p) {
    Eider__V1__FileOutput *f = ei_malloc(sizeof *f);
    eider__v1__file_output__init(f);
    f->directory = ei_strdup(w->staging);
    f->options = ei_strdup(w->options);
    f->tree = w->tree;
    f->max_file_rows = w->max_file_rows;
    if (w->partition_keys != NULL)
        f->partition_keys = ei_strdup(w->partition_keys);
    f->sink = w->remote != NULL ? ei_message_copy(&w->remote->base) : NULL;
    f->width = (uint32_t)width;
    f->columns = ei_calloc(p->count, sizeof *f->columns);
    for (size_t i = 0; i < p->count; i++)
        f->columns[i] = ei_strdup(p->items[i]);
    f->n_columns = p->count;
    return f;
}

/* The same COPY of no rows: wrong options and impossible casts end here. */
static int check(struct ei_binder *b, const struct ei_write *w, const struct ei_plan_schema *query,
                 const struct ei_projection *p, struct ei_error *e) {
    struct ei_buf sql = {0};
    struct ei_plan_schema numbered = {0};
    char *path = ei_asprintf(
        "%s/check-%s", ei_is_far(w->staging) ? ei_binder_input(b)->host->data_dir : w->staging,
        w->token);
    for (size_t i = 0; i < query->count; i++) {
        char *name = ei_asprintf("c%zu", i);
        ei_plan_schema_add(&numbered, name, query->columns[i].type);
        free(name);
    }
    int rc = ei_binder_stand_in(b, "eider_rows", &numbered, e);
    ei_buf_puts(&sql, "COPY (SELECT ");
    for (size_t i = 0; i < p->count; i++)
        ei_buf_printf(&sql, "%s%s", i == 0 ? "" : ", ", p->items[i]);
    ei_buf_puts(&sql, " FROM eider_rows) TO ");
    ei_buf_sql_string(&sql, path);
    ei_buf_printf(&sql, " (%s", w->options);
    if (w->partition_keys != NULL)
        ei_buf_printf(&sql, ", PARTITION_BY (%s)", w->partition_keys);
    ei_buf_putc(&sql, ')');
    if (rc == 0)
        rc = ei_duck_run(ei_binder_connection(b), sql.data, e);
    if (unlink(path) != 0)
        (void)rmdir(path);
    ei_plan_schema_release(&numbered);
    ei_buf_release(&sql);
    free(path);
    return rc;
}

/* What is done to the last stage is done to one of its ways only. */
static void drop_alternative(Eider__V1__StageSpec *s) {
    if (s->alternative != NULL)
        eider__v1__stage_alternative__free_unpacked(s->alternative, NULL);
    s->alternative = NULL;
}

int ei_output_attach(struct ei_binder *b, Eider__V1__JobSpec *spec, struct ei_write *w,
                     const struct ei_plan_schema *query, const struct ei_projection *p,
                     struct ei_error *e) {
    if (w->remote == NULL && check(b, w, query, p, e) != 0)
        return -1;
    drop_alternative(spec->stages[spec->n_stages - 1]);
    if (((w->form == EI_WRITE_FILE || w->one_task) &&
         spec->stages[spec->n_stages - 1]->tasks > 1) ||
        ei_sink_writes_once(w->remote))
        gather(spec, query);
    Eider__V1__StageSpec *last = spec->stages[spec->n_stages - 1];
    set_list_columns(last, w);
    last->files = new_output(w, query->count, p);
    char *plan = ei_asprintf("%swrites: %s into %s\n", spec->plan_text, w->options, w->target);
    ei_message_set(&spec->plan_text, plan);
    free(plan);
    return 0;
}

/* As gather(), but rows with the same key meet in one of several tasks. */
static void distribute(Eider__V1__JobSpec *spec, const struct ei_plan_schema *query,
                       const char *key, uint32_t tasks) {
    Eider__V1__StageSpec *from = spec->stages[spec->n_stages - 1];
    struct ei_plan_schema keyed = {0};
    struct ei_buf names = {0};
    for (size_t i = 0; i < query->count; i++) {
        ei_buf_printf(&names, "%sc%zu", i == 0 ? "" : ", ", i);
        ei_plan_schema_add(&keyed, query->columns[i].name, query->columns[i].type);
    }
    ei_plan_schema_add(&keyed, "key", "BIGINT");
    ei_message_adopt(
        &from->sql,
        ei_asprintf("SELECT %s, CAST(%s AS BIGINT) AS c%zu FROM (%s\n) AS eider_stage(%s)",
                    names.data, key, query->count, from->sql, names.data));
    from->columns = ei_realloc(from->columns, keyed.count * sizeof *from->columns);
    from->columns[from->n_columns++] = new_column(ei_strdup("key"), "BIGINT");
    gather(spec, &keyed);
    from->output = EIDER__V1__DISTRIBUTION__DISTRIBUTION_HASH;
    from->key_columns = ei_realloc(from->key_columns, sizeof *from->key_columns);
    from->key_columns[0] = (uint32_t)query->count;
    from->n_key_columns = 1;
    from->partitions = spec->stages[spec->n_stages - 1]->tasks = tasks;
    ei_message_set(&spec->stages[spec->n_stages - 1]->name, "rows by partition");
    ei_plan_schema_release(&keyed);
    ei_buf_release(&names);
}

static size_t count_readers(const Eider__V1__JobSpec *spec, uint32_t stage) {
    size_t readers = 0;
    for (size_t i = 0; i < spec->n_stages; i++)
        for (size_t k = 0; k < spec->stages[i]->n_exchanges; k++)
            readers += spec->stages[i]->exchanges[k]->stage == stage;
    return readers;
}

/* Of a stage that ends a UNION ALL: has the planner given each side a stage of its own? */
static bool gathers_two_sides(const Eider__V1__JobSpec *spec, const Eider__V1__StageSpec *s) {
    bool does = strcmp(s->name, "combine") == 0 && s->tasks == 1 && s->n_exchanges == 2;
    for (size_t i = 0; does && i < s->n_exchanges; i++) {
        const Eider__V1__StageSpec *side = spec->stages[s->exchanges[i]->stage];
        does = side->output == EIDER__V1__DISTRIBUTION__DISTRIBUTION_GATHER &&
               side->n_columns == s->n_columns && count_readers(spec, side->id) == 1;
    }
    return does;
}

static void read_list(Eider__V1__ExchangeInput *in, const struct ei_write *w) {
    for (size_t i = 0; i < in->n_columns; i++)
        eider__v1__column__free_unpacked(in->columns[i], NULL);
    in->n_columns = list_width(w);
    in->columns = ei_realloc(in->columns, in->n_columns * sizeof *in->columns);
    for (size_t i = 0; i < in->n_columns; i++)
        in->columns[i] = new_column(ei_strdup(LIST_COLUMNS[i][0]), LIST_COLUMNS[i][1]);
}

/* One task would get all rows of a UNION ALL. So its sides write them, and it gets their lists. */
static void attach_parts(const Eider__V1__JobSpec *spec, Eider__V1__StageSpec *s, unsigned unions,
                         const struct ei_write *w, const Eider__V1__FileOutput *files) {
    bool divides = unions > 0 && gathers_two_sides(spec, s);
    drop_alternative(s);
    set_list_columns(s, w);
    s->steady = false;
    if (!divides) {
        s->files = ei_message_copy(&files->base);
        ei_message_set(&s->files->directory, w->staging);
        return;
    }
    Eider__V1__ExchangeInput *const *in = s->exchanges;
    for (size_t i = 0; i < 2; i++) {
        bool left = in[i]->stage < in[1 - i]->stage;
        attach_parts(spec, spec->stages[in[i]->stage], left ? unions - 1 : 0, w, files);
        read_list(in[i], w);
    }
    ei_message_adopt(&s->sql, ei_asprintf("SELECT * FROM %s UNION ALL SELECT * FROM %s",
                                          in[0]->name, in[1]->name));
}

void ei_output_attach_parts(Eider__V1__JobSpec *spec, const struct ei_write *w,
                            const struct ei_row_source *rows, const char *key, uint32_t tasks,
                            const Eider__V1__FileOutput *files) {
    Eider__V1__StageSpec *last = spec->stages[spec->n_stages - 1];
    Eider__V1__FileOutput output = *files;
    output.width = (uint32_t)rows->query->count;
    drop_alternative(last);
    if (last->tasks > 1 && tasks == 1)
        gather(spec, rows->query);
    else if (last->tasks > 1 && key != NULL)
        distribute(spec, rows->query, key, EI_MIN(tasks > 0 ? tasks : last->tasks, WRITERS_MAX));
    attach_parts(spec, spec->stages[spec->n_stages - 1],
                 tasks != 1 && key == NULL ? rows->unions : 0, w, &output);
    ei_message_adopt(&spec->plan_text, ei_asprintf("%swrites: %s into %s\n", spec->plan_text,
                                                   w->format->name, w->target));
}

/* ---- what was written ---- */

static int add_chunk(duckdb_data_chunk chunk, struct ei_write *w, struct ei_error *e) {
    struct ei_written_list *out = &w->files;
    const uint64_t *bytes = duckdb_vector_get_data(duckdb_data_chunk_get_vector(chunk, 1));
    const uint64_t *rows = duckdb_vector_get_data(duckdb_data_chunk_get_vector(chunk, 2));
    int rc = 0;
    for (idx_t i = 0; rc == 0 && i < duckdb_data_chunk_get_size(chunk); i++) {
        char *path = ei_batch_text(chunk, 0, i);
        rc = ei_written_add(out, path != NULL ? path : ei_strdup(""), bytes[i], rows[i], e);
        if (w->transaction == NULL)
            continue;
        duckdb_string_t *details = duckdb_vector_get_data(duckdb_data_chunk_get_vector(chunk, 3));
        out->items[out->count - 1].details =
            eider__v1__written_file__unpack(NULL, duckdb_string_t_length(details[i]),
                                            (const uint8_t *)duckdb_string_t_data(&details[i]));
    }
    return rc;
}

int ei_output_list(struct ei_query_host *h, uint64_t job, const struct ei_rows_file *files,
                   size_t count, struct ei_write *w, struct ei_error *e) {
    struct ei_column columns[EI_ARRAY_LEN(LIST_COLUMNS)];
    struct ei_batches *batches = NULL;
    duckdb_data_chunk chunk = NULL;
    for (size_t i = 0; i < EI_ARRAY_LEN(columns); i++)
        columns[i] = (struct ei_column){LIST_COLUMNS[i][0], LIST_COLUMNS[i][1], EI_FORM_OWN};
    int rc = ei_batches_open(h, columns, list_width(w), job, files, count, NULL, &batches, e);
    while (rc == 0 && (rc = ei_batches_next(batches, &chunk, e)) == 0 && chunk != NULL) {
        rc = add_chunk(chunk, w, e);
        duckdb_destroy_data_chunk(&chunk);
    }
    ei_batches_destroy(batches);
    return rc;
}
