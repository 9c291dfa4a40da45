/* COPY (query) TO 'address or connection' (FORMAT kafka | jdbc, ...). The last stage sends its rows
 * to the sink, and lists each attempt as if it had written a file; so the job is committed like one
 * that writes files, by this gateway or by any other. */
#include "sql/query/remote/remote.h"

#include "foundation/base/mem.h"
#include "sql/query/engine.h"

#include <stdlib.h>
#include <string.h>

#define NOBODY 65534 /* for a user who has no account on this machine */

static void act_as(const struct ei_query_host *h, const char *user, struct ei_write *w) {
    w->format = &ei_format_remote;
    if (ei_rights_find(h, user, &w->storage.rights, &(struct ei_error){0}) != 0)
        w->storage.rights = (struct ei_rights){{.uid = NOBODY, .gid = NOBODY}, true};
}

void ei_remote_adopt(const struct ei_query_host *h, const Eider__V1__TableInput *target,
                     struct ei_write *w) {
    w->remote = ei_message_copy(&target->base);
    act_as(h, ei_input_option(target, "_user"), w);
}

/* ---- planning ---- */

/* A list becomes one text with commas, and a switch "true". */
static char *literal_of(const char *const *values, size_t count) {
    struct ei_buf text = {0}, sql = {0};
    for (size_t i = 0; i < count; i++)
        ei_buf_printf(&text, "%s%s", i > 0 ? "," : "", values[i]);
    ei_buf_sql_string(&sql, count == 0 ? "true" : text.len > 0 ? text.data : "");
    ei_buf_release(&text);
    return ei_buf_steal(&sql);
}

static int begin(const struct ei_prepare_input *in, const struct ei_statement *s,
                 struct ei_sink_plan *plan, struct ei_write *w, struct ei_error *e) {
    if (s->copy.mode != EI_COPY_CREATE || s->copy.partition_by.count > 0 ||
        s->copy.spark_options != NULL)
        return ei_fail(e, EI_INVALID,
                       "COPY: the format %s takes no OVERWRITE, APPEND or PARTITION_BY",
                       s->copy.format);
    const struct ei_source *source = ei_source_named(s->copy.format);
    struct ei_table_argument *arguments = ei_calloc(s->copy.options.count + 1, sizeof *arguments);
    struct ei_remote_caller caller;
    struct ei_table_call call = {"COPY", arguments, 1};
    arguments[0].sql = literal_of(&s->copy.target, 1);
    for (size_t i = 0; i < s->copy.options.count; i++) {
        const struct ei_copy_option *o = &s->copy.options.items[i];
        arguments[call.argument_count++] =
            (struct ei_table_argument){o->name, literal_of(o->values.items, o->values.count)};
    }
    w->sink = plan;
    w->remote = ei_malloc(sizeof *w->remote);
    eider__v1__table_input__init(w->remote);
    act_as(in->host, in->user, w);
    ei_facts_set(&w->remote->source, source->name);
    int rc = ei_remote_caller_init(&caller, in, &call, e);
    plan->call = &caller.call;
    if (rc == 0)
        rc = ei_write_begin(w, e);
    plan->call = NULL;
    ei_input_add_option(w->remote, "_user", in->user != NULL ? in->user : "");
    ei_remote_caller_release(&caller);
    for (size_t i = 0; i < call.argument_count; i++)
        free((char *)(uintptr_t)arguments[i].sql);
    free(arguments);
    return rc;
}

static int attach(struct ei_binder *b, const struct ei_plan_schema *schema,
                  const struct ei_sink_plan *plan, struct ei_prepared *out, struct ei_error *e) {
    struct ei_projection projection = {ei_calloc(plan->target->n_columns, sizeof(char *))};
    for (; projection.count < plan->target->n_columns; projection.count++)
        projection.items[projection.count] =
            ei_strdup(ei_remote_column(plan->target, projection.count, "expression"));
    int rc = ei_output_attach(b, out->spec, out->write, schema, &projection, e);
    ei_projection_release(&projection);
    return rc;
}

/* The count that a write answers with, without a job. */
static void write_nothing(struct ei_prepared *out) {
    eider__v1__job_spec__free_unpacked(out->spec, NULL);
    out->spec = NULL;
    out->has_rows = true;
    ei_plan_schema_add(&out->rows.schema, "Count", "BIGINT");
    ei_local_cell(&out->rows, "0");
}

int ei_remote_copy(const struct ei_prepare_input *in, struct ei_binder *b,
                   const struct ei_statement *s, struct ei_prepared *out, struct ei_error *e) {
    struct ei_plan_schema schema = {0};
    out->after = EI_AFTER_WRITE;
    int rc = ei_prepare_query(in, b, s->query, &schema, &out->spec, e);
    if (rc != 0 || s->explain) {
        ei_plan_schema_release(&schema);
        return rc;
    }
    struct ei_sink_column *columns = ei_calloc(schema.count, sizeof *columns);
    for (size_t i = 0; i < schema.count; i++)
        columns[i] = (struct ei_sink_column){schema.columns[i].name, schema.columns[i].type};
    struct ei_sink_plan plan = {
        .c = ei_binder_connection(b), .columns = columns, .column_count = schema.count};
    out->write = ei_calloc(1, sizeof *out->write);
    rc = begin(in, s, &plan, out->write, e);
    if (rc == 0 && plan.skip) {
        write_nothing(out);
        out->change.if_not_exists = true;
    } else if (rc == 0) {
        rc = attach(b, &schema, &plan, out, e);
    }
    ei_plan_schema_release(&schema);
    free(columns);
    return rc;
}

int ei_remote_copy_nothing(const struct ei_prepare_input *in, const struct ei_statement *s,
                           struct ei_table_columns columns, struct ei_error *e) {
    struct ei_sink_column *typed = ei_arena_calloc(in->arena, columns.count, sizeof *typed);
    struct ei_sink_plan plan = {.columns = typed, .column_count = columns.count};
    for (size_t i = 0; i < columns.count; i++)
        typed[i] = (struct ei_sink_column){columns.items[i].name, columns.items[i].type};
    if (ei_host_connect(in->host, &plan.c, e) != 0)
        return -1;
    struct ei_write *w = ei_calloc(1, sizeof *w);
    int rc = begin(in, s, &plan, w, e);
    if (rc == 0 && !plan.skip)
        rc = ei_write_commit(w, e);
    if (rc != 0)
        ei_write_abort(w);
    ei_write_destroy(w);
    duckdb_disconnect(&plan.c);
    return rc;
}
