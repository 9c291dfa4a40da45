/* spark.read.schema(...): the program says which columns there are. */
#include "base/mem.h"
#include "spark/scan.h"

#include <string.h>
#include <strings.h>

bool ei_spark_mode_is(const struct ei_scan *s, const char *mode) {
    return s->mode != NULL && strcasecmp(s->mode, mode) == 0;
}

static int by_pattern(struct ei_spark_reader *r, const struct ei_scan *s,
                      const struct ei_spark_value *text, const char *pattern, const char *type,
                      const char **sql) {
    struct ei_spark_value args[] = {*text,
                                    {.sql = ei_spark_quoted(r, pattern),
                                     .name = pattern,
                                     .constant = pattern,
                                     .type = "VARCHAR"}},
                          out;
    const char *name = ei_spark_text(r, "%sto_%s", ei_spark_mode_is(s, "FAILFAST") ? "" : "try_",
                                     type[0] == 'D' ? "date" : "timestamp");
    if (ei_spark_call(r, name, args, 2, false, &out) != 0)
        return -1;
    *sql = out.sql;
    return 0;
}

int ei_spark_from_text(struct ei_spark_reader *r, const struct ei_scan *s,
                       const struct ei_spark_column *c, const char *type, const char **sql) {
    enum ei_spark_kind k = ei_spark_type_read(r->a, type).kind;
    const struct ei_spark_value v = {.sql = c->sql, .name = c->name, .type = "VARCHAR"};
    if (k >= EI_SPARK_ARRAY || k == EI_SPARK_BINARY)
        return ei_spark_fail(r->f, EI_SPARK_FAIL_UNSUPPORTED,
                             "The column `%s` of a csv file cannot be of the type %s", c->name,
                             type);
    const char *pattern = k == EI_SPARK_DATE        ? s->date_format
                          : k == EI_SPARK_TIMESTAMP ? s->time_format
                                                    : NULL;
    if (pattern != NULL)
        return by_pattern(r, s, &v, pattern, type, sql);
    if (k == EI_SPARK_STRING)
        *sql = c->sql;
    else if (ei_spark_mode_is(s, "FAILFAST"))
        return ei_spark_cast(r, &v, type, false, sql);
    else if (k >= EI_SPARK_BYTE && k <= EI_SPARK_LONG) /* no 3.5, and no blanks */
        *sql =
            ei_spark_text(r, "TRY_CAST(translate(%s, ' .eE_xX', '!!!!!!!') AS %s)", c->sql, type);
    else if (k == EI_SPARK_BOOLEAN)
        *sql = ei_spark_text(r, "CASE lower(%s) WHEN 'true' THEN true WHEN 'false' THEN false END",
                             c->sql);
    else if (k == EI_SPARK_DECIMAL)
        *sql = ei_spark_text(r, "TRY_CAST(replace(%s, ',', '') AS %s)", c->sql, type);
    else
        *sql = ei_spark_text(r, "TRY_CAST(%s AS %s)", c->sql, type);
    return 0;
}

/* Parquet knows its types: only wider ones hold what is there. */
static int from_typed(struct ei_spark_reader *r, const struct ei_spark_column *c, const char *type,
                      const char **sql) {
    enum ei_spark_kind from = ei_spark_type_read(r->a, c->type).kind;
    enum ei_spark_kind to = ei_spark_type_read(r->a, type).kind;
    bool wider = (from >= EI_SPARK_BYTE && to <= EI_SPARK_LONG && from < to) ||
                 (from >= EI_SPARK_BYTE && from <= EI_SPARK_INTEGER && to == EI_SPARK_DOUBLE) ||
                 (from == EI_SPARK_FLOAT && to == EI_SPARK_DOUBLE) ||
                 (from == EI_SPARK_TIMESTAMP_NTZ && to == EI_SPARK_TIMESTAMP);
    if (strcmp(c->type, type) != 0 && !wider)
        return ei_spark_fail(r->f, EI_SPARK_FAIL_UNSUPPORTED,
                             "The column `%s` has the type %s, which cannot be read as %s: leave "
                             "the schema out, and cast it",
                             c->name, c->type, type);
    *sql = wider ? ei_spark_text(r, "CAST(%s AS %s)", c->sql, type) : c->sql;
    return 0;
}

static int one(struct ei_spark_reader *r, const struct ei_scan *s,
               const struct ei_spark_column *source, const struct ei_spark_type *field,
               struct ei_spark_column *out) {
    *out = (struct ei_spark_column){.id = r->next_id++,
                                    .name = field->name,
                                    .type = ei_spark_type_text(r->a, field),
                                    .plain = true,
                                    .nullable = true};
    if (source == NULL)
        out->sql = ei_spark_text(r, "CAST(NULL AS %s)", out->type);
    else if (s->format == EI_SCAN_CSV)
        return ei_spark_from_text(r, s, source, out->type, &out->sql);
    else
        return from_typed(r, source, out->type, &out->sql);
    return 0;
}

static void drop_malformed(struct ei_spark_reader *r, const struct ei_spark_column *text,
                           const struct ei_spark_column *value, struct ei_spark_relation *rel) {
    const char *good =
        text == NULL ? "false"
                     : ei_spark_text(r, "(%s IS NULL OR %s IS NOT NULL)", text->sql, value->sql);
    rel->where = rel->where == NULL ? good : ei_spark_text(r, "%s AND %s", rel->where, good);
}

int ei_spark_given(struct ei_spark_reader *r, const struct ei_scan *s,
                   const struct ei_spark_relation *there, struct ei_spark_relation *out) {
    size_t fields = 0, place = 0;
    for (const struct ei_spark_type *t = s->schema->child; t != NULL; t = t->next)
        fields++;
    out->columns = ei_arena_calloc(r->a, fields + there->count + 1, sizeof *out->columns);
    out->count = 0;
    for (const struct ei_spark_type *t = s->schema->child; t != NULL; t = t->next) {
        if (ei_spark_part(s, t->name) != NULL)
            continue;
        /* In csv files the place counts, whatever the header says. */
        size_t same = ei_spark_place(there, t->name);
        const struct ei_spark_column *source = same < there->count ? &there->columns[same] : NULL;
        if (s->format == EI_SCAN_CSV || s->format == EI_SCAN_LINES) {
            source = place < there->count ? &there->columns[place] : NULL;
            if (source != NULL && ei_spark_part(s, source->name) != NULL)
                source = NULL;
            place += source != NULL;
        }
        if (one(r, s, source, t, &out->columns[out->count]) != 0)
            return -1;
        if (s->format == EI_SCAN_CSV && ei_spark_mode_is(s, "DROPMALFORMED"))
            drop_malformed(r, source, &out->columns[out->count], out);
        out->count++;
    }
    for (size_t i = 0; i < there->count; i++) {
        const struct ei_spark_column *c = &there->columns[i];
        const struct ei_spark_type *t = s->schema->child;
        if (ei_spark_part(s, c->name) == NULL)
            continue;
        while (t != NULL && strcasecmp(t->name, c->name) != 0)
            t = t->next;
        struct ei_spark_column *to = &out->columns[out->count++];
        *to = *c;
        if (t == NULL)
            continue;
        to->type = ei_spark_type_text(r->a, t);
        to->sql = ei_spark_text(r, "CAST(%s AS %s)", c->sql, to->type);
    }
    return 0;
}
