/* spark.read.csv: all fields are read as text, and become values by Spark's rules (given.c), which
 * are not DuckDB's: 007 is a number, yes is no truth value, and no line is ever passed over. */
#include "base/mem.h"
#include "spark/scan.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define RAGGED_COLUMNS_MAX 500

/* ---- lines with fewer or more fields than the first ---- */

/* DuckDB cannot tell the columns of such a file, so they are named. */
static char *lenient(struct ei_spark_reader *r, const struct ei_scan *s, const char *call,
                     const char *const *names, size_t count, bool all_lines) {
    struct ei_buf b = {0};
    ei_buf_printf(&b, "%s, header=%s, auto_detect=false, %s, columns={", call,
                  s->header && !all_lines ? "true" : "false",
                  ei_spark_mode_is(s, "DROPMALFORMED") && !all_lines
                      ? "ignore_errors=true"
                      : "null_padding=true, strict_mode=false, parallel=false");
    for (size_t i = 0; i < count; i++)
        ei_buf_printf(&b, "%s%s: 'VARCHAR'", i == 0 ? "" : ", ",
                      ei_spark_quoted(r, names != NULL && names[i][0] != '\0'
                                             ? names[i]
                                             : ei_spark_text(r, "_c%zu", i)));
    char *from = ei_spark_text(r, "%s})", b.data);
    ei_buf_release(&b);
    return from;
}

char *ei_spark_csv_from(struct ei_spark_reader *r, const struct ei_scan *s, const char *call) {
    char *from = ei_spark_text(r, "%s, header=%s, skip=0, all_varchar=true)", call,
                               s->header ? "true" : "false");
    const struct ei_spark_scan *known = ei_spark_known(
        r, ei_spark_text(r, "SELECT * FROM %s", from), !ei_spark_mode_is(s, "FAILFAST"));
    if (known == NULL || (known->count > 0 && (!r->ask->ragged || ei_spark_mode_is(s, "FAILFAST"))))
        return known == NULL ? NULL : from;
    size_t count = 0;
    if (s->schema != NULL) {
        for (const struct ei_spark_type *t = s->schema->child; t != NULL; t = t->next)
            count += ei_spark_part(s, t->name) == NULL;
        return lenient(r, s, call, NULL, count, false);
    }
    known =
        ei_spark_rows(r, ei_spark_text(r,
                                       "SELECT coalesce(name, ''), '' FROM (SELECT "
                                       "unnest([*COLUMNS('^_c')]) AS name FROM (FROM %s LIMIT 1))",
                                       lenient(r, s, call, NULL, RAGGED_COLUMNS_MAX + 1, true)));
    if (known == NULL)
        return NULL;
    for (count = known->count; count > 1 && known->names[count - 1][0] == '\0';)
        count--;
    if (count > 0 && count <= RAGGED_COLUMNS_MAX)
        return lenient(r, s, call, s->header ? known->names : NULL, count, false);
    (void)ei_spark_fail(r->f, EI_SPARK_FAIL_UNSUPPORTED,
                        "The columns of %s cannot be told from its first line: give a schema",
                        s->paths.data);
    return NULL;
}

/* ---- inferSchema ---- */

/* A value is of the first kind that it fits. */
enum { INT, LONG, HUGE, REAL, DAY, MOMENT, TRUTH, TEXT };
static const struct {
    const char *type, *form; /* DuckDB's casts take more, and are slow to fail */
} KINDS[] = {
    [INT] = {"INTEGER", "[+-]?\\d+"},
    [LONG] = {"BIGINT", "[+-]?\\d+"},
    [HUGE] = {"DECIMAL(38,0)", "[+-]?\\d+"},
    [REAL] = {"DOUBLE", " *[+-]?((\\d+\\.?\\d*|\\.\\d+)([eE][+-]?\\d+)?|NaN|Inf|Infinity) *"},
    [DAY] = {"DATE", "\\d{4}-\\d\\d-\\d\\d"},
    [MOMENT] = {"TIMESTAMP WITH TIME ZONE", "\\d{4}-\\d\\d?-\\d\\d?([ T].*)?"},
    [TRUTH] = {"BOOLEAN", "(?i)true|false"},
};

static int put_kinds(struct ei_spark_reader *r, const struct ei_scan *s,
                     const struct ei_spark_column *c, struct ei_buf *b) {
    struct ei_scan tried = *s;
    tried.mode = NULL;
    ei_buf_printf(b, "concat(bit_or(CASE WHEN %s IS NULL THEN 0", c->sql);
    for (int k = 0; k < TEXT; k++) {
        const char *value;
        bool own = (k == DAY && s->date_format != NULL) || (k == MOMENT && s->time_format != NULL);
        if (ei_spark_from_text(r, &tried, c, KINDS[k].type, &value) != 0)
            return -1;
        ei_buf_printf(b,
                      " WHEN CASE WHEN regexp_full_match(%s, '%s') THEN %s IS NOT NULL END THEN %d",
                      c->sql, own ? ".*" : KINDS[k].form, value, 1 << k);
    }
    ei_buf_printf(b, " ELSE %d END), ' ', max(strlen(%s) - CAST(%s < '0' AS INTEGER)))", 1 << TEXT,
                  c->sql, c->sql);
    return 0;
}

/* "KINDS DIGITS" of all values of a column. */
static const char *type_of(struct ei_spark_reader *r, const char *found) {
    char *end;
    unsigned long kinds = strtoul(found, &end, 10), digits = strtoul(end, NULL, 10);
    int widest = kinds == 0 ? TEXT : 63 - __builtin_clzl(kinds);
    int least = widest <= REAL ? INT : widest <= MOMENT ? DAY : widest;
    if (widest >= TEXT || kinds % (1ul << least) != 0)
        return "VARCHAR";
    if (widest == HUGE)
        return ei_spark_text(r, "DECIMAL(%lu,0)",
                             EI_MIN(EI_MAX(digits, kinds & 1 << LONG ? 20ul : 0), 38ul));
    return KINDS[widest].type;
}

int ei_spark_csv_infer(struct ei_spark_reader *r, const struct ei_scan *s,
                       struct ei_spark_relation *rel) {
    struct ei_buf b = {0};
    size_t count = 0;
    int rc = 0;
    for (; rc == 0 && count < rel->count && ei_spark_part(s, rel->columns[count].name) == NULL;
         count++) {
        ei_buf_puts(&b, count == 0 ? "" : ", ");
        rc = put_kinds(r, s, &rel->columns[count], &b);
    }
    const struct ei_spark_scan *found =
        rc != 0 || count == 0
            ? NULL
            : ei_spark_rows(
                  r,
                  ei_spark_text(r,
                                EI_SPARK_LASTING
                                "%" PRIu64
                                " */ SELECT unnest(kinds), '' FROM (SELECT [%s] AS kinds FROM %s)",
                                r->plan, b.data, rel->from));
    ei_buf_release(&b);
    if (found == NULL)
        return count == 0 ? 0 : -1;
    for (size_t i = 0; i < EI_MIN(count, found->count); i++) {
        struct ei_spark_column *c = &rel->columns[i];
        c->type = type_of(r, found->names[i]);
        if (ei_spark_from_text(r, s, c, c->type, &c->sql) != 0)
            return -1;
    }
    return 0;
}
