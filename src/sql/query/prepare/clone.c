/* CLONE, CONVERT TO DELTA and CALL snapshot: a CREATE TABLE whose files a procedure of the format
 * finds. */
#include "sql/query/prepare/transaction.h"

#include "sql/query/catalog/import.h"
#include "sql/query/prepare/names.h"
#include "sql/statement/call.h"

#include <inttypes.h>
#include <strings.h>

static int open_table(struct ei_table_write *x, const struct ei_table_definition *there) {
    return ei_table_write_pin(x, there) == 0 &&
                   ei_change_create(x->in, x->s->name, x->table, there, x->out, x->e) != NULL
               ? ei_table_write_open(x, NULL, EI_OPERATION_CREATE)
               : -1;
}

/* ---- CLONE ---- */

static int copy_rows(struct ei_table_write *x, const struct ei_table_definition *source) {
    struct ei_plan_schema schema = {0};
    const char *sql =
        ei_arena_printf(x->in->arena, "SELECT * FROM read_table(%s, version := '%" PRId64 "')",
                        ei_quoted_string(x->in->arena, source->key), x->t->source_version);
    if (x->t->base != NULL &&
        (ei_table_write_filter(x, NULL) != 0 || ei_table_write_read(x, true) != 0))
        return -1;
    const struct ei_row_source rows = ei_row_source_of(x, &schema, EI_ROW_INSERTED);
    int rc = ei_prepare_query(x->in, x->b, sql, &schema, &x->out->spec, x->e);
    rc = rc == 0 ? ei_table_write_rows(x, &rows) : rc;
    ei_plan_schema_release(&schema);
    return rc;
}

static int clone_table(struct ei_table_write *x, const struct ei_table_definition *there) {
    const char *key = ei_table_resolve(x->in, x->s->call.source, false, x->e);
    const struct ei_table_definition *source =
        key != NULL ? ei_table_to_change(x->in, key, "CLONE", false, x->e) : NULL;
    if (source == NULL || ei_may_use(x->in, source, EI_MAY_SELECT, x->e) != 0)
        return -1;
    if (source->format == NULL || strcasecmp(source->format, x->table->format) != 0)
        return ei_fail(x->e, EI_UNSUPPORTED,
                       "CLONE needs a Delta table, and %s is none: use CREATE TABLE ... AS", key);
    x->table->columns = source->columns;
    x->table->partition_by = source->partition_by;
    if (open_table(x, there) != 0 || ei_table_ref_of(x->in, source, &x->t->source, x->e) != 0)
        return -1;
    /* The cluster reads its own tables with its own privileges, so they share no files. */
    x->t->has_query = ei_argument_find(x->s->call.arguments, "deep") != NULL ||
                      ei_table_is_own(source) || ei_table_is_own(x->table);
    if (ei_table_write_begin(x) != 0)
        return -1;
    return x->t->has_query ? copy_rows(x, source) : ei_table_write_stage(x);
}

/* ---- CONVERT TO DELTA ---- */

/* The columns that Spark finds in all files come before the statement's partition columns. */
static int infer_columns(struct ei_table_write *x) {
    struct ei_arena *a = x->in->arena;
    struct ei_table_columns keys = x->table->columns, all = {0};
    struct ei_plan_schema schema = {0};
    const char *sql =
        ei_arena_printf(a,
                        "SELECT * FROM read_spark_parquet([%s], "
                        "options='format=parquet&mergeSchema=true&recursiveFileLookup=true')",
                        ei_quoted_string(a, ei_table_key_split(a, x->s->name).name));
    int rc = ei_prepare_schema(x->in, x->b, sql, &schema, x->e);
    for (size_t i = 0; rc == 0 && i < schema.count; i++)
        if (ei_definition_column(x->table, schema.columns[i].name) == NULL)
            EI_LIST_ADD(
                a, &all,
                ((struct ei_table_column){.name = ei_arena_strdup(a, schema.columns[i].name),
                                          .type = ei_arena_strdup(a, schema.columns[i].type)}));
    for (size_t i = 0; rc == 0 && i < keys.count; i++) {
        ei_plan_schema_release(&schema);
        sql = ei_arena_printf(a, "SELECT CAST(NULL AS %s)", keys.items[i].type);
        if ((rc = ei_prepare_schema(x->in, x->b, sql, &schema, x->e)) == 0)
            keys.items[i].type = ei_arena_strdup(a, schema.columns[0].type);
        EI_LIST_ADD(a, &all, keys.items[i]);
    }
    ei_plan_schema_release(&schema);
    x->table->columns = all;
    return rc;
}

int ei_table_write_import(struct ei_table_write *x, const struct ei_table_definition *there) {
    if (x->s->explain)
        return ei_fail(x->e, EI_UNSUPPORTED, "EXPLAIN does not work on CLONE and CONVERT");
    if (strcmp(x->s->call.procedure, EI_PROCEDURE_SNAPSHOT) == 0)
        return open_table(x, there) == 0 && ei_import_pass_source(x) == 0 &&
                       ei_table_write_begin(x) == 0
                   ? ei_table_write_stage(x)
                   : -1;
    if (x->s->call.source.name != NULL)
        return clone_table(x, there);
    if ((x->table->columns.count == x->table->partition_by.count && infer_columns(x) != 0) ||
        open_table(x, there) != 0 || ei_table_write_begin(x) != 0)
        return -1;
    return ei_table_write_stage(x);
}
