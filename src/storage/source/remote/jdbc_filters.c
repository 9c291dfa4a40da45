/* Filters for the database. Tasks apply every filter again, so a pushed one must only never drop a
 * row that DuckDB would keep:
 *
 *   integers, decimals, dates   all comparisons, IN and NOT IN, with constants of an exact type
 *   booleans                    the same, in PostgreSQL
 *   timestamps                  ranges, widened to whole seconds, which no server rounds
 *   text                        =, IN and LIKE with %, as every collation takes equal bytes for
 *                               equal
 *   all of these, and floats    IS NULL and IS NOT NULL
 *
 * Comparisons of floats, ranges of text and inequality of text are never pushed. */
#include "storage/source/remote/jdbc.h"

#include "foundation/base/mem.h"
#include "storage/connector/fields.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#define LIST_MAX 10000
#define DAY_S 86400
#define FIRST_S INT64_C(-30610224000) /* 1000-01-01 */
#define LAST_S INT64_C(253402300799)  /* 9999-12-31 */
#define MYSQL_FIRST_S 172800          /* TIMESTAMP's range, less a margin */
#define MYSQL_LAST_S 2147300000
#define INTEGERS "TINYINT SMALLINT INTEGER BIGINT HUGEINT UTINYINT USMALLINT UINTEGER UBIGINT"

enum ei_jdbc_time ei_jdbc_time_form(unsigned kind, bool is_mysql) {
    return kind == EI_FIELD_DATE                       ? EI_JDBC_DATE
           : kind == EI_FIELD_TIMESTAMPTZ && !is_mysql ? EI_JDBC_UTC
                                                       : EI_JDBC_CLOCK;
}

bool ei_jdbc_put_time(int64_t seconds, enum ei_jdbc_time form, struct ei_buf *sql) {
    struct tm t;
    time_t time = (time_t)seconds;
    if (seconds < FIRST_S || seconds > LAST_S || gmtime_r(&time, &t) == NULL)
        return false;
    ei_buf_printf(sql, "'%04d-%02d-%02d", t.tm_year + 1900, t.tm_mon + 1, t.tm_mday);
    if (form != EI_JDBC_DATE)
        ei_buf_printf(sql, " %02d:%02d:%02d", t.tm_hour, t.tm_min, t.tm_sec);
    ei_buf_puts(sql, form == EI_JDBC_UTC ? "+00'" : "'");
    return true;
}

struct column {
    const char *sql, *shown;
    enum ei_field_kind kind;
    bool is_mysql;
    bool takes_unicode; /* the server can compare it with any text */
    bool shifted;       /* a timestamp that the table shows in the session's time zone */
};

static bool is_number(enum ei_field_kind kind) {
    return kind >= EI_FIELD_TINYINT && kind <= EI_FIELD_DECIMAL;
}

/* False: filters on it stay here. */
static bool read_column(const Eider__V1__TableInput *in, size_t i, struct column *out) {
    const char *sent = ei_remote_column(in, i, "type");
    struct ei_field_type type;
    *out = (struct column){ei_remote_column(in, i, "expression"), in->columns[i]->type};
    if (strchr("\"`", out->sql[0]) == NULL || !ei_field_type_parse(sent, &type) || type.list)
        return false;
    out->kind = type.kind;
    out->is_mysql = out->sql[0] == '`';
    out->takes_unicode = out->is_mysql || ei_input_option(in, "_unicode") != NULL;
    out->shifted =
        type.kind == EI_FIELD_TIMESTAMP && strcmp(out->shown, "TIMESTAMP WITH TIME ZONE") == 0;
    return strcmp(sent, out->shown) == 0 || out->shifted ||
           (type.kind == EI_FIELD_UBIGINT && strcmp(out->shown, "DECIMAL(20,0)") == 0);
}

/* Does DuckDB compare them as values of the column's type, or exactly? */
static bool is_comparable(const struct column *c, const char *type) {
    if (is_number(c->kind))
        return ei_word_in(type, INTEGERS) || strncmp(type, "DECIMAL(", 8) == 0;
    return strcmp(type, c->shown) == 0;
}

/* The one place where constants get their type. A comparison casts them to the type that they have
 * in common with the column, and so does a list. But where no DECIMAL is wide enough a list rounds,
 * so each value must still equal a constant as it was written.
 *
 * A row for each constant in the slice: that type; the value, with dates and timestamps in seconds;
 * and 1 if it may be pushed. */
static int evaluate(duckdb_connection connection, const struct column *c, const char *constants,
                    const char *slice, struct ei_rows *out) {
    struct ei_error ignored;
    char *sql = ei_asprintf(
        "SELECT typeof(v), CAST(%s AS VARCHAR), coalesce(v IN (%s) AND NOT contains(CAST(v AS "
        "VARCHAR), chr(0)), false)::INTEGER FROM (SELECT unnest(list_value(CAST(NULL AS %s), "
        "%s)[%s]) AS v)",
        c->kind >= EI_FIELD_DATE ? "CAST(floor(epoch_us(v) / 1000000) AS BIGINT)" : "v", constants,
        c->shown, constants, slice);
    int rc = ei_rows_query(connection, sql, out, &ignored);
    free(sql);
    return rc;
}

/* MySQL refuses to compare a column with characters that its character set lacks, unless the
 * constant's collation is explicit. That keeps it from using an index, so ASCII goes without. */
static bool put_text(const struct column *c, const char *text, struct ei_buf *sql) {
    bool ascii = true;
    for (const unsigned char *p = (const unsigned char *)text; *p != '\0'; p++) {
        if (*p < ' ' || *p == '\\')
            return false;
        ascii &= *p <= '~';
    }
    ei_buf_sql_string(sql, text);
    ei_buf_puts(sql, c->is_mysql && !ascii ? " COLLATE utf8mb4_bin" : "");
    return ascii || c->takes_unicode;
}

static bool put_value(const struct column *c, const char *value, struct ei_buf *sql) {
    if (c->kind == EI_FIELD_DATE) /* in PySpark the last day is also PostgreSQL's infinity */
        return (c->is_mysql || strtoll(value, NULL, 10) <= LAST_S - DAY_S) &&
               ei_jdbc_put_time(strtoll(value, NULL, 10), EI_JDBC_DATE, sql);
    if (c->kind == EI_FIELD_TEXT)
        return put_text(c, value, sql);
    ei_buf_puts(sql, value);
    return c->kind == EI_FIELD_BOOLEAN || value[strspn(value, "-.0123456789")] == '\0';
}

/* PostgreSQL refuses LIKE under a nondeterministic collation. In some versions of MySQL the range
 * of an index misses characters of four bytes, so CONCAT keeps it from using one. */
static bool put_pattern(const struct column *c, const char *op, const char *value,
                        struct ei_buf *sql) {
    bool prefix = strcmp(op, "^@") == 0;
    char *pattern = ei_asprintf("%s%s", value, prefix ? "%" : "");
    for (char *p = pattern; (p = strchr(p, '_')) != NULL;)
        *p = '%'; /* the servers disagree on what one character is */
    ei_buf_printf(sql, c->is_mysql ? "CONCAT(%s) LIKE " : "%s COLLATE \"C\" LIKE ", c->sql);
    bool safe = c->kind == EI_FIELD_TEXT && put_text(c, pattern, sql);
    free(pattern);
    return safe;
}

static bool put_exact(const struct column *c, const char *op, const struct ei_rows *values,
                      struct ei_buf *sql) {
    bool list = strstr(op, "IN") != NULL;
    if (c->kind == EI_FIELD_TEXT && strcmp(op, "IN") != 0 && strcmp(op, "=") != 0)
        return false;
    ei_buf_printf(sql, "%s %s %s", c->sql, op, list ? "(" : "");
    for (size_t i = 0; i < values->row_count; i++) {
        ei_buf_puts(sql, i > 0 ? ", " : "");
        if (!put_value(c, ei_rows_at(values, i, 1), sql))
            return false;
    }
    ei_buf_puts(sql, list ? ")" : "");
    return true;
}

/* The division was in floating point, hence a second on both sides. A day covers any time zone,
 * such as the server's, in which MySQL compares a TIMESTAMP. */
static bool put_range(const struct column *c, const char *op, const struct ei_rows *values,
                      struct ei_buf *sql) {
    bool zoned = c->shifted || (c->is_mysql && c->kind == EI_FIELD_TIMESTAMPTZ);
    enum ei_jdbc_time form = ei_jdbc_time_form(c->kind, c->is_mysql);
    int64_t low = INT64_MAX, high = INT64_MIN, margin = zoned ? DAY_S + 1 : 1;
    bool lower = op[0] != '<', upper = op[0] != '>';
    for (size_t i = 0; i < values->row_count; i++) {
        int64_t seconds = strtoll(ei_rows_at(values, i, 1), NULL, 10);
        low = EI_MIN(low, seconds - margin);
        high = EI_MAX(high, seconds + 1 + margin);
    }
    if (strcmp(op, "<>") == 0 || strcmp(op, "NOT IN") == 0 ||
        (c->is_mysql && zoned && (low < MYSQL_FIRST_S || high > MYSQL_LAST_S)))
        return false;
    ei_buf_printf(sql, "%s %s ", c->sql, lower && upper ? "BETWEEN" : lower ? ">=" : "<=");
    if (lower && !ei_jdbc_put_time(low, form, sql))
        return false;
    ei_buf_puts(sql, lower && upper ? " AND " : "");
    return !upper || ei_jdbc_put_time(high, form, sql);
}

/* MySQL's zero dates may be read as NULL, though they are not NULL to the server. */
static bool put_null_test(const struct column *c, const char *op, struct ei_buf *sql) {
    ei_buf_printf(sql, "%s %s NULL", c->sql, op);
    return !c->is_mysql || c->kind < EI_FIELD_DATE || strcmp(op, "IS NOT") == 0;
}

/* `column op constants[slice]`; the first constant is number 2. */
static bool put_comparison(const struct ei_scan_request *r, const struct ei_scan_filter *f,
                           const char *op, const char *slice, struct ei_buf *sql) {
    struct column c;
    struct ei_rows values = {0};
    if (!read_column(r->input, f->column, &c))
        return false;
    if (strncmp(op, "IS", 2) == 0)
        return put_null_test(&c, op, sql);
    bool stamp = c.kind == EI_FIELD_TIMESTAMP || c.kind == EI_FIELD_TIMESTAMPTZ;
    bool safe = (stamp || is_number(c.kind) || c.kind == EI_FIELD_TEXT || c.kind == EI_FIELD_DATE ||
                 c.kind == EI_FIELD_BOOLEAN) &&
                evaluate(r->c, &c, f->constants, slice, &values) == 0 && values.row_count > 0 &&
                values.row_count <= LIST_MAX && is_comparable(&c, ei_rows_at(&values, 0, 0));
    for (size_t i = 0; safe && i < values.row_count; i++)
        safe = ei_rows_at(&values, i, 1) != NULL && ei_rows_number(&values, i, 2) == 1;
    if (safe && ei_word_in(op, "LIKE ^@"))
        safe = put_pattern(&c, op, ei_rows_at(&values, 0, 1), sql);
    else if (safe)
        safe = (stamp ? put_range : put_exact)(&c, op, &values, sql);
    ei_rows_release(&values);
    return safe;
}

/* One bound is pushed even if the other cannot be. */
static bool put_between(const struct ei_scan_request *r, const struct ei_scan_filter *f,
                        struct ei_buf *sql) {
    struct ei_buf lower = {0}, upper = {0};
    bool from = put_comparison(r, f, ">=", "2:2", &lower);
    bool to = put_comparison(r, f, "<=", "3:3", &upper);
    ei_buf_printf(sql, "%s%s%s", from ? lower.data : "", from && to ? " AND " : "",
                  to ? upper.data : "");
    ei_buf_release(&lower);
    ei_buf_release(&upper);
    return from || to;
}

/* AND may leave parts out, and OR may not. */
static bool put_filter(const struct ei_scan_request *r, const struct ei_scan_filter *f,
                       struct ei_buf *sql) {
    bool any = strcmp(f->op, "OR") == 0;
    size_t count = 0;
    if (strcmp(f->op, "BETWEEN") == 0)
        return put_between(r, f, sql);
    if (!any && strcmp(f->op, "AND") != 0)
        return put_comparison(r, f, f->op, "2:", sql);
    ei_buf_puts(sql, any ? "(" : "");
    for (size_t i = 0; i < f->part_count; i++) {
        struct ei_buf part = {0};
        if (put_filter(r, &f->parts[i], &part))
            ei_buf_printf(sql, "%s%s", count++ == 0 ? "" : any ? " OR " : " AND ", part.data);
        ei_buf_release(&part);
    }
    ei_buf_puts(sql, any ? ")" : "");
    return any ? count == f->part_count : count > 0;
}

int ei_jdbc_push_filters(const struct ei_scan_request *request, Eider__V1__Split *const *splits,
                         size_t count, struct ei_error *e) {
    struct ei_buf all = {0}, pair = {0};
    const struct ei_scan_filter filters = {
        .op = "AND", .parts = request->filters, .part_count = request->filter_count};
    if (!put_filter(request, &filters, &all)) {
        ei_buf_release(&all);
        return 0;
    }
    ei_pairs_add(&pair, "filter", all.data);
    for (size_t i = 0; i < count; i++)
        ei_remote_add_part(splits[i], &pair);
    ei_buf_printf(request->notes, "pushed to %s: %.500s\n",
                  ei_input_option(request->input, "_label"), all.data);
    ei_buf_release(&pair);
    ei_buf_release(&all);
    return 0;
}
