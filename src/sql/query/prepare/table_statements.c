/* ALTER, TRUNCATE and procedures of Delta and Iceberg tables. */
#include "sql/query/prepare/transaction.h"

#include "foundation/base/mem.h"
#include "sql/query/catalog/import.h"
#include "sql/statement/call.h"

#include <inttypes.h>

#define Z_ORDER_FILE_BYTES (128 << 20)

/* ---- ALTER and TRUNCATE ---- */

/* DuckDB has many spellings of a type. */
static int field_of(const struct ei_table_write *x, struct ei_table_column column,
                    struct ei_field *out) {
    struct ei_arena *a = x->in->arena;
    struct ei_plan_schema schema = {0};
    int rc = ei_prepare_schema(
        x->in, x->b, ei_arena_printf(a, "SELECT CAST(NULL AS %s)", column.type), &schema, x->e);
    if (rc == 0) {
        column.type = schema.columns[0].type;
        rc = ei_field_of_column(a, &column, out, x->e);
    }
    ei_plan_schema_release(&schema);
    return rc;
}

static int add_action(const struct ei_table_write *x) {
    static const enum ei_metadata_change_kind KINDS[] = {
        [EI_ALTER_COMMENT] = EI_CHANGE_COMMENT,
        [EI_ALTER_ADD_COLUMN] = EI_CHANGE_ADD_COLUMN,
        [EI_ALTER_DROP_COLUMN] = EI_CHANGE_DROP_COLUMN,
        [EI_ALTER_RENAME_COLUMN] = EI_CHANGE_RENAME_COLUMN,
        [EI_ALTER_COLUMN_TYPE] = EI_CHANGE_COLUMN_TYPE,
        [EI_ALTER_COLUMN_DEFAULT] = EI_CHANGE_COLUMN_DEFAULT,
        [EI_ALTER_COLUMN_NOT_NULL] = EI_CHANGE_COLUMN_REQUIRED};
    const struct ei_statement_alter *alter = &x->s->alter;
    const char *name = alter->column.name;
    if (x->s->value != NULL || alter->action == EI_ALTER_DEFINITION)
        return ei_fail(
            x->e, EI_UNSUPPORTED,
            "ALTER TABLE does not rewrite the rows of %s, so it cannot have USING: use UPDATE",
            x->table->key);
    struct ei_metadata_change c = {.kind = KINDS[alter->action],
                                   .path = {&name, name != NULL},
                                   .field.required = alter->column.not_null,
                                   .name = alter->to.name,
                                   .value = name != NULL ? alter->column.default_sql
                                                         : x->s->definition.comment,
                                   .optional = alter->optional};
    if (alter->column.type != NULL && field_of(x, alter->column, &c.field) != 0)
        return -1;
    x->t->changes = ei_metadata_changes_copy(&x->t->memory, (struct ei_metadata_changes){&c, 1});
    return 0;
}

static bool adds_constraint(struct ei_metadata_changes changes) {
    for (size_t i = 0; i < changes.count; i++)
        if (changes.items[i].kind == EI_CHANGE_ADD_CONSTRAINT ||
            (changes.items[i].kind == EI_CHANGE_COLUMN_REQUIRED && changes.items[i].field.required))
            return true;
    return false;
}

/* A job selects the rows that break a constraint, and fails when it tries to write one. */
static int check_rows(struct ei_table_write *x, const char *violation) {
    struct ei_plan_schema schema = {0};
    struct ei_buf sql = {0};
    if (ei_table_write_filter(x, NULL) != 0 || ei_table_write_read(x, false) != 0)
        return -1;
    ei_table_write_scan(x);
    for (size_t i = 0; i < x->table->columns.count; i++) {
        ei_buf_puts(&sql, i == 0 ? "SELECT " : ", ");
        ei_buf_sql_ident(&sql, x->table->columns.items[i].name);
    }
    ei_buf_printf(&sql, " FROM " EI_REWRITE_TABLE " WHERE %s IS NOT NULL", violation);
    const struct ei_row_source rows = ei_row_source_of(x, &schema, EI_ROW_UPDATED);
    int rc = ei_prepare_query(x->in, x->b, sql.data, &schema, &x->out->spec, x->e);
    if (rc == 0)
        rc = ei_table_write_rows(x, &rows);
    ei_plan_schema_release(&schema);
    ei_buf_release(&sql);
    return rc;
}

int ei_table_write_alter(struct ei_table_write *x, const struct ei_table_definition *there) {
    bool truncates = x->s->kind == EI_STATEMENT_TRUNCATE;
    x->out->change.alters = true;
    if (ei_table_write_open(x, there, truncates ? EI_OPERATION_TRUNCATE : EI_OPERATION_ALTER) !=
            0 ||
        (!truncates && x->s->alter.action != EI_ALTER_CHANGES && add_action(x) != 0) ||
        ei_table_write_begin(x) != 0 ||
        (truncates && (ei_table_write_filter(x, NULL) != 0 || ei_table_write_read(x, true) != 0)))
        return -1;
    const char *violation = adds_constraint(x->t->changes) ? ei_violation_sql(x) : NULL;
    return violation != NULL ? check_rows(x, violation) : ei_table_write_stage(x);
}

/* ---- procedures ---- */

static void take_groups(struct ei_table_write *x, struct ei_row_source *rows) {
    struct ei_transaction *t = x->t;
    struct ei_buf groups = {0}, sizes = {0};
    int64_t target = t->layout.file_bytes > 0 ? t->layout.file_bytes : Z_ORDER_FILE_BYTES;
    for (size_t i = 0; i < t->layout.groups.count; i++) {
        const struct ei_file_group *group = &t->layout.groups.items[i];
        int64_t bytes = 0;
        for (size_t k = 0; k < group->count; k++) {
            EI_LIST_ADD(&t->memory, &t->scanned, group->items[k]);
            EI_LIST_ADD(&t->memory, &t->removed, group->items[k]);
            ei_buf_printf(&groups, "%s%zu", groups.len == 0 ? "" : ",", i);
            bytes += group->items[k]->bytes;
        }
        ei_buf_printf(&sizes, "%s%" PRId64, i == 0 ? "" : ",", 1 + bytes / target);
    }
    rows->group = ei_arena_printf(x->in->arena, "CAST('[%s]' AS INTEGER[])[c%zu + 1]", groups.data,
                                  x->table->columns.count);
    rows->group_files =
        ei_arena_printf(x->in->arena, "CAST('[%s]' AS BIGINT[])[%s + 1]", sizes.data, rows->group);
    ei_buf_release(&groups);
    ei_buf_release(&sizes);
}

static int rewrite_groups(struct ei_table_write *x) {
    struct ei_plan_schema schema = {0};
    struct ei_row_source rows = ei_row_source_of(x, &schema, EI_ROW_UNCHANGED);
    struct ei_buf sql = {0};
    size_t width = x->table->columns.count;
    take_groups(x, &rows);
    ei_table_write_scan(x);
    x->t->metrics.copied = EI_COUNT_UNKNOWN;
    for (size_t i = 0; i < width; i++) {
        ei_buf_puts(&sql, i == 0 ? "SELECT " : ", ");
        ei_buf_sql_ident(&sql, x->table->columns.items[i].name);
    }
    ei_buf_puts(&sql, ", eider_file");
    if (x->t->layout.row_id.name != NULL) {
        ei_buf_puts(&sql, ", eider_row_id, eider_row_version");
        rows.row_id = ei_arena_printf(x->in->arena, "c%zu", width + 1);
        rows.row_version = ei_arena_printf(x->in->arena, "c%zu", width + 2);
    }
    ei_buf_puts(&sql, " FROM " EI_REWRITE_TABLE);
    int rc = ei_prepare_query(x->in, x->b, sql.data, &schema, &x->out->spec, x->e);
    if (rc == 0)
        rc = ei_table_write_rows(x, &rows);
    ei_plan_schema_release(&schema);
    ei_buf_release(&sql);
    return rc;
}

static int register_table(const struct ei_table_write *x) {
    const struct ei_argument *file = x->s->call.arguments.items;
    if (x->s->call.arguments.count != 1 || file->value.kind != EI_VALUE_BYTES ||
        (file->name != NULL && strcasecmp(file->name, "metadata_file") != 0))
        return ei_fail(x->e, EI_INVALID,
                       "register_table takes the strings table and metadata_file");
    const char *key = ei_table_resolve(x->in, x->s->table, true, x->e);
    return key != NULL ? ei_register_iceberg(x->in, key, file->value.bytes, x->out, x->e) : -1;
}

int ei_table_write_call(struct ei_table_write *x) {
    const struct ei_statement *s = x->s;
    if (strcasecmp(s->call.procedure, EI_PROCEDURE_REGISTER) == 0)
        return register_table(x);
    if (strcasecmp(s->call.procedure, EI_PROCEDURE_SNAPSHOT) == 0)
        return ei_import_snapshot(x);
    const struct ei_table_definition *there =
        ei_table_to_change(x->in, s->name, "CALL", true, x->e);
    if (there == NULL || ei_may_use(x->in, there, EI_MAY_CHANGE, x->e) != 0)
        return -1;
    if (!ei_format_is_open(there->format))
        return ei_fail(x->e, EI_UNSUPPORTED, "%s needs a Delta or Iceberg table, and %s is none",
                       s->call.procedure, there->key);
    x->out->change.alters = true;
    if (ei_table_write_open(x, there, EI_OPERATION_PROCEDURE) != 0 ||
        (strcasecmp(s->call.procedure, EI_PROCEDURE_ADD_FILES) == 0 &&
         ei_import_pass_source(x) != 0) ||
        ei_table_write_filter(x, NULL) != 0 || ei_table_write_begin(x) != 0)
        return -1;
    if (!x->exact)
        return ei_fail(x->e, EI_UNSUPPORTED,
                       "the WHERE of %s can only compare columns with constants",
                       s->call.procedure);
    return x->t->layout.groups.count > 0 ? rewrite_groups(x) : ei_table_write_stage(x);
}
