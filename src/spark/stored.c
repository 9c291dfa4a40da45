/* Expressions that a table stores, and the rows that a commit answers with. */
#include "spark/stored.h"

#include "foundation/base/map.h"
#include "spark/commands/open.h"

const char *ei_spark_translate(struct ei_arena *a, const char *expression,
                               const struct ei_field *schema, const struct ei_field *result,
                               const char *time_zone, struct ei_error *e) {
    struct ei_map settings = {0};
    const struct ei_spark_ask ask = {
        .arena = a, .settings = &settings, .wide = true, .user = "", .directory = "/"};
    struct ei_spark_answer answer;
    struct ei_spark_fail fail;
    struct ei_compiler c;
    if (time_zone != NULL)
        (void)ei_map_put(&settings, "spark.sql.session.timeZone", ei_arena_strdup(a, time_zone));
    ei_compiler_init(&c, &ask, &answer, &fail);
    const struct ei_spark_type *type = ei_type_as_nullable(a, ei_field_spark_type(a, result));
    const struct ei_rel *table =
        schema != NULL ? ei_io_no_rows(&c, ei_type_as_nullable(a, ei_field_spark_type(a, schema)))
                       : NULL;
    const struct ei_expr *parsed = ei_parse_expression(&c, expression);
    const char *sql =
        parsed != NULL ? ei_open_expression(&c, table, ei_expr_cast(&c, parsed, type, EI_CAST_ANSI))
                       : NULL;
    ei_map_release(&settings);
    if (sql == NULL)
        (void)ei_fail_as(e, EI_INVALID, EI_CONDITION_ANALYSIS, "%s", fail.text);
    return sql;
}

/* A primitive value is cast from its text, in hexadecimal digits, which mean nothing to the parser.
 */
static void put_value(struct ei_arena *a, const struct ei_field *f, struct ei_value v,
                      struct ei_buf *sql) {
    struct ei_buf text = {0};
    ei_buf_puts(sql, "CAST(");
    if (v.kind == EI_VALUE_NULL) {
        ei_buf_puts(sql, "NULL");
    } else if (v.kind == EI_VALUE_ITEMS) {
        ei_buf_puts(sql, f->type == EI_FIELD_STRUCT ? "struct("
                         : f->type == EI_FIELD_MAP  ? "map("
                                                    : "array(");
        for (size_t i = 0; i < v.count; i++) {
            ei_buf_puts(sql, i == 0 ? "" : ", ");
            put_value(a, &f->children.items[i % f->children.count], v.items[i], sql);
        }
        ei_buf_putc(sql, ')');
    } else if (f->type <= EI_FIELD_LONG) {
        ei_value_print(f, v, sql);
    } else {
        ei_value_print(f, v, &text);
        ei_buf_puts(&text, f->type == EI_FIELD_TIMESTAMPTZ ? "Z" : "");
        ei_buf_puts(sql, f->type == EI_FIELD_BINARY ? "X'" : "CAST(X'");
        for (size_t i = 0; i < text.len; i++)
            ei_buf_printf(sql, "%02X", (unsigned char)text.data[i]);
        ei_buf_puts(sql, f->type == EI_FIELD_BINARY ? "'" : "' AS STRING)");
    }
    ei_buf_printf(sql, " AS %s)", ei_type_name(a, ei_field_spark_type(a, f)));
    ei_buf_release(&text);
}

const char *ei_spark_rows_sql(struct ei_arena *a, const struct ei_table_rows *rows) {
    const struct ei_field_list fields = rows->schema.children;
    struct ei_buf sql = {0};
    if (fields.count == 0)
        return NULL;
    for (size_t row = 0; row == 0 || row < rows->count; row++)
        for (size_t i = 0; i < fields.count; i++) {
            ei_buf_puts(&sql, i > 0 ? ", " : row > 0 ? "), (" : "SELECT * FROM VALUES (");
            put_value(a, &fields.items[i],
                      rows->count > 0 ? rows->items[row].items[i] : EI_NULL_VALUE, &sql);
        }
    for (size_t i = 0; i < fields.count; i++) {
        ei_buf_puts(&sql, i == 0 ? ") AS result(" : ", ");
        ei_spark_put_identifier(&sql, fields.items[i].name);
    }
    ei_buf_puts(&sql, rows->count > 0 ? ")" : ") WHERE false");
    return ei_arena_adopt(a, sql.data);
}
