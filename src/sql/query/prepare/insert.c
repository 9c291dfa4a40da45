/* CREATE TABLE and INSERT, for the tables with snapshots. */
#include "sql/query/prepare/columns.h"

#include "sql/query/prepare/own_files.h"
#include "sql/query/prepare/transaction.h"
#include "storage/text/sql.h"
#include "foundation/base/condition.h"

#include <stdlib.h>
#include <string.h>

/* The job of out->write: each of its columns has a value over c0, c1, ... of the query.
 */
static int write_table(const struct ei_prepare_input *in, struct ei_binder *b,
                       const struct ei_table_definition *d, const struct ei_plan_schema *query,
                       const char *const *values, struct ei_prepared *out, struct ei_error *e) {
    struct ei_projection projection = {0};
    int rc =
        ei_own_files_is_format(d->format) ? ei_own_files_write(in->arena, d, out->write, e) : 0;
    if (rc == 0)
        rc = ei_projection_table(&out->write->columns, values, &projection, e);
    if (rc == 0)
        rc = ei_prepare_write(in, out->write, e);
    if (rc == 0)
        rc = ei_output_attach(b, out->spec, out->write, query, &projection, e);
    out->after = EI_AFTER_WRITE;
    ei_projection_release(&projection);
    return rc;
}

/* The columns of a new table: unique names. One that a table had before keeps its type, although
 * Spark reads an ENUM or a UUID as a string. */
static void take_columns(const struct ei_table_definition *d, const struct ei_plan_schema *query,
                         struct ei_plan_schema *out) {
    struct ei_projection plain = {0};
    ei_projection_plain(query, &plain);
    for (size_t i = 0; i < query->count; i++) {
        const char *name = strstr(plain.items[i], " AS ") + 4;
        char *bare = ei_sql_name(&name);
        const struct ei_table_column *old = bare != NULL ? ei_definition_column(d, bare) : NULL;
        bool keeps = old != NULL && old->id != 0 && old->type != NULL && old->spark_type == NULL;
        ei_plan_schema_add(out, bare == NULL ? "" : bare,
                           keeps ? old->type : query->columns[i].type);
        free(bare);
    }
    ei_projection_release(&plain);
}

static int check_definition(const struct ei_statement *s, struct ei_error *e) {
    const struct ei_table_definition *d = &s->definition;
    if (s->query == NULL && d->columns.count == 0)
        return ei_fail_as(
            e, EI_INVALID, EI_CONDITION_NO_SCHEMA,
            "CREATE TABLE %s needs columns, a query, or the LOCATION of a table that exists",
            s->name);
    for (size_t i = 0; s->query == NULL && i < d->columns.count; i++)
        if (ei_definition_column(d, d->columns.items[i].name) != &d->columns.items[i])
            return ei_fail(e, EI_INVALID, "CREATE TABLE %s: column %s is named twice", s->name,
                           d->columns.items[i].name);
    return 0;
}

static int create_own(const struct ei_table_write *x, const char *directory,
                      const struct ei_plan_schema *query) {
    struct ei_arena *a = x->in->arena;
    const struct ei_table_definition *d = x->table;
    const struct ei_table_format *format = ei_managed_format(d->format, x->e);
    const char **values = ei_arena_calloc(a, query->count, sizeof *values);
    if (format == NULL)
        return -1;
    if (x->s->commit.changes.count > 0 || x->s->definition.location != NULL)
        return ei_fail(
            x->e, EI_UNSUPPORTED,
            "CREATE TABLE %s: PARTITIONED BY and LOCATION need USING delta or USING iceberg",
            x->s->name);
    x->out->write = ei_managed_create(d, directory, format);
    for (size_t i = 0; i < query->count; i++) {
        const struct ei_table_column *column = &d->columns.items[i];
        ei_plan_schema_add(&x->out->write->columns, column->name, column->type);
        values[i] = ei_column_checked(a, x->s->name, column, ei_arena_printf(a, "c%zu", i));
    }
    return write_table(x->in, x->b, d, query, values, x->out, x->e);
}

static int create_open(struct ei_table_write *x, const struct ei_plan_schema *query) {
    if (ei_table_write_open(x, NULL, EI_OPERATION_CREATE) != 0 || ei_table_write_begin(x) != 0 ||
        (x->t->base != NULL &&
         (ei_table_write_filter(x, NULL) != 0 || ei_table_write_read(x, true) != 0)))
        return -1;
    const struct ei_row_source rows = ei_row_source_of(x, query, EI_ROW_INSERTED);
    if (x->s->query != NULL)
        return ei_table_write_rows(x, &rows);
    eider__v1__job_spec__free_unpacked(x->out->spec, NULL);
    x->out->spec = NULL;
    return ei_table_write_stage(x);
}

int ei_create_statement(const struct ei_prepare_input *in, struct ei_binder *b,
                        const struct ei_statement *s, const struct ei_table_definition *there,
                        struct ei_prepared *out, struct ei_error *e) {
    struct ei_table_write x = {in,  b, s,
                               out, e, .table = ei_definition_copy(in->arena, &s->definition)};
    struct ei_plan_schema schema = {0}, columns = {0};
    if (s->call.procedure != NULL)
        return ei_table_write_import(&x, there);
    if (check_definition(s, e) != 0 || ei_table_write_pin(&x, there) != 0)
        return -1;
    int rc = ei_prepare_query(in, b, ei_statement_rows(in->arena, s), &schema, &out->spec, e);
    if (rc == 0 && !s->explain) {
        take_columns(x.table, &schema, &columns);
        ei_definition_fit_schema(in->arena, x.table, &columns);
        const char *directory = ei_definition_check(b, s->name, x.table, e) == 0
                                    ? ei_change_create(in, s->name, x.table, there, out, e)
                                    : NULL;
        rc = directory == NULL                    ? -1
             : ei_format_is_open(x.table->format) ? create_open(&x, &schema)
                                                  : create_own(&x, directory, &schema);
    }
    ei_plan_schema_release(&columns);
    ei_plan_schema_release(&schema);
    return rc;
}

/* Gives the table's columns those of the query: by their names, by a list, or by position. */
static int map_columns(struct ei_arena *a, const struct ei_statement *s,
                       const struct ei_table_definition *d, const struct ei_plan_schema *query,
                       const char **values, struct ei_error *e) {
    const struct ei_strings listed = s->insert.columns;
    size_t wanted = listed.count > 0 ? listed.count : d->columns.count;
    if (!s->insert.by_name && query->count != wanted)
        return ei_fail_as(e, EI_INVALID, EI_CONDITION_ARITY,
                          "INSERT INTO %s: the query has %zu columns, but %zu are needed", s->name,
                          query->count, wanted);
    for (size_t i = 0; i < query->count; i++) {
        const char *name = s->insert.by_name  ? query->columns[i].name
                           : listed.count > 0 ? listed.items[i]
                                              : d->columns.items[i].name;
        const struct ei_table_column *column = ei_definition_column(d, name);
        if (column == NULL || values[column - d->columns.items] != NULL)
            return ei_fail(e, EI_INVALID, "INSERT INTO %s: %s column %s", s->name,
                           column == NULL ? "the table has no" : "twice the", name);
        values[column - d->columns.items] = ei_arena_printf(a, "c%zu", i);
    }
    return 0;
}

/* Plans the query of an INSERT, and returns a value for each column of the table; or NULL. */
static const char **plan_rows(struct ei_binder *b, const struct ei_statement *s,
                              const struct ei_table_definition *d, struct ei_plan_schema *schema,
                              const char **given, struct ei_prepared *out, struct ei_error *e) {
    const struct ei_prepare_input *in = ei_binder_input(b);
    struct ei_strings defaults, listed = {0};
    if (ei_column_defaults(b, d->columns, &defaults, e) != 0)
        return NULL;
    for (size_t i = 0; i < s->insert.columns.count; i++) {
        const struct ei_table_column *c = ei_definition_column(d, s->insert.columns.items[i]);
        EI_LIST_ADD(in->arena, &listed, c != NULL ? defaults.items[c - d->columns.items] : "NULL");
    }
    const char *query =
        s->insert.by_name
            ? s->query
            : ei_values_with_defaults(in->arena, s->query, listed.count > 0 ? listed : defaults);
    const char **values = ei_arena_calloc(in->arena, d->columns.count, sizeof *values);
    if (ei_prepare_query(in, b, query, schema, &out->spec, e) != 0 ||
        (!s->insert.only_defaults && map_columns(in->arena, s, d, schema, values, e) != 0))
        return NULL;
    /* Rows that only move to another file are not checked: earlier releases let NULLs in. */
    bool moves = in->writer.merges != NULL || (in->rewrite != NULL && in->rewrite->found);
    for (size_t i = 0; i < d->columns.count; i++) {
        if (given != NULL && values[i] == NULL)
            given[i] = "false";
        values[i] = values[i] != NULL ? values[i] : defaults.items[i];
        if (!moves)
            values[i] = ei_column_checked(in->arena, d->key, &d->columns.items[i], values[i]);
    }
    return values;
}

int ei_define_insert(const struct ei_prepare_input *in, struct ei_binder *b,
                     const struct ei_statement *s, const struct ei_table_definition *there,
                     struct ei_prepared *out, struct ei_error *e) {
    struct ei_plan_schema schema = {0};
    struct ei_table_snapshot m;
    const struct ei_table_definition *d = ei_definition_load(in, there, e);
    if (d == NULL || ei_managed_open(in, d, &m, e) != 0)
        return -1;
    const char **values = plan_rows(b, s, d, &schema, NULL, out, e);
    int rc = values != NULL ? 0 : -1;
    if (rc == 0 && !s->explain && (rc = ei_change_rows(in, d, out, e)) == 0) {
        out->write = ei_managed_append(in, &m);
        out->write->own = ei_table_is_own(d);
        rc = write_table(in, b, d, &schema, values, out, e);
    }
    ei_table_snapshot_release(&m);
    ei_plan_schema_release(&schema);
    return rc;
}

/* The condition holds for only some rows of a file: a MERGE that matches nothing deletes them. */
static int overwrite_rows(struct ei_table_write *x, const struct ei_row_source *rows) {
    struct ei_arena *a = x->in->arena;
    struct ei_when_clause clauses[] = {{EI_DML_ONLY_TARGET, x->s->commit.where, EI_DML_DELETE},
                                       {EI_DML_ONLY_SOURCE, NULL, EI_DML_WRITE}};
    struct ei_statement merge = {
        .kind = EI_STATEMENT_MERGE,
        .merge = {
            .alias = "target", .source_alias = "source", .on = "false", .clauses = {clauses, 2}}};
    struct ei_buf source = {0};
    ei_buf_printf(&source, "(%s\n) AS source", x->s->query);
    for (size_t i = 0; i < rows->query->count; i++)
        ei_buf_printf(&source, "%sc%zu%s", i == 0 ? "(" : ", ", i,
                      i + 1 == rows->query->count ? ")" : "");
    merge.merge.source = ei_arena_adopt(a, source.data);
    for (size_t i = 0; i < x->table->columns.count; i++)
        if (strcmp(rows->given[i], "true") == 0) {
            EI_LIST_ADD(a, &clauses[1].columns, x->table->columns.items[i].name);
            EI_LIST_ADD(a, &clauses[1].values, rows->values[i]);
        }
    eider__v1__job_spec__free_unpacked(x->out->spec, NULL);
    x->out->spec = NULL;
    return ei_rewrite_overwrite(x, &merge);
}

static int insert_open(struct ei_table_write *x, const struct ei_table_definition *there) {
    const struct ei_statement *s = x->s;
    struct ei_plan_schema schema = {0};
    enum ei_operation operation = s->insert.mode == EI_INSERT_APPEND ? EI_OPERATION_APPEND
                                  : s->insert.mode == EI_INSERT_OVERWRITE
                                      ? EI_OPERATION_OVERWRITE
                                      : EI_OPERATION_OVERWRITE_PARTITIONS;
    bool deletes = x->out->change.alters = operation != EI_OPERATION_APPEND;
    if (ei_may_use(x->in, there, EI_MAY_INSERT, x->e) != 0 ||
        (deletes && ei_may_use(x->in, there, EI_MAY_CHANGE, x->e) != 0) ||
        ei_table_write_open(x, there, operation) != 0 || ei_table_write_begin(x) != 0 ||
        (deletes && (ei_table_write_filter(x, NULL) != 0 ||
                     ei_table_write_read(x, operation == EI_OPERATION_OVERWRITE) != 0)))
        return -1;
    struct ei_row_source rows = ei_row_source_of(x, &schema, EI_ROW_INSERTED);
    rows.values = plan_rows(x->b, s, x->table, &schema, rows.given, x->out, x->e);
    int rc = rows.values == NULL ? -1
             : s->explain        ? 0
             : operation == EI_OPERATION_OVERWRITE && x->t->scanned.count > 0
                 ? overwrite_rows(x, &rows)
                 : ei_table_write_rows(x, &rows);
    ei_plan_schema_release(&schema);
    return rc;
}

int ei_insert_statement(const struct ei_prepare_input *in, struct ei_binder *b,
                        const struct ei_statement *s, const struct ei_table_definition *there,
                        struct ei_prepared *out, struct ei_error *e) {
    if (there == NULL)
        return ei_fail(e, EI_NOT_FOUND,
                       "there is no table \"%s\": create it with CREATE TABLE %s AS SELECT ...",
                       s->name, s->name);
    if (!ei_definition_has_snapshots(there))
        return ei_fail(e, EI_UNSUPPORTED,
                       "%s is %s: INSERT works only on managed tables, created with CREATE TABLE",
                       s->name, there->kind == EI_DEFINITION_VIEW ? "a view" : "an external table");
    if (ei_format_is_open(there->format) && s->insert.mode != EI_INSERT_UPSERT)
        return insert_open(&(struct ei_table_write){in, b, s, out, e}, there);
    if (s->insert.mode != EI_INSERT_APPEND)
        return ei_fail(e, EI_UNSUPPORTED,
                       "INSERT OVERWRITE and INSERT OR REPLACE work only on the tables of a "
                       "connection: use CREATE OR REPLACE TABLE or MERGE for %s",
                       s->name);
    return ei_may_use(in, there, EI_MAY_INSERT, e) != 0 ? -1
                                                        : ei_define_insert(in, b, s, there, out, e);
}
