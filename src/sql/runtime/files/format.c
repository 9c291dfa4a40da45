#include "sql/runtime/files/format.h"
#include "foundation/base/base64.h"
#include "foundation/base/mem.h"
#include "sql/runtime/native/calendar.h"
#include "sql/runtime/native/legacy_time.h"
#include "sql/runtime/cell.h"

#include <math.h>
#include <string.h>

void ei_file_formatter_release(struct ei_file_formatter *f) {
    ei_buf_release(&f->value);
}

/* ---- single values ---- */

static void put_time(const struct ei_file_formatter *f, enum ei_spark_kind kind, const void *data,
                     uint64_t row, struct ei_buf *out) {
    const struct ei_file_options *o = f->options;
    const char *pattern = o->date_format != NULL ? o->date_format : "yyyy-MM-dd";
    int64_t micros = 0, offset = 0;
    if (kind != EI_SPARK_DATE)
        micros = ((const int64_t *)data)[row];
    else if (__builtin_mul_overflow(((const int32_t *)data)[row], EI_DAY_MICROS, &micros))
        micros = INT64_MAX;
    micros = EI_MAX(EI_MIN(micros, INT64_MAX - 2 * EI_DAY_MICROS), INT64_MIN + 3 * EI_DAY_MICROS);
    if (kind == EI_SPARK_TIMESTAMP) {
        offset = ei_zone_offset(&f->zone, ei_floor_div(micros, 1000000));
        pattern =
            o->timestamp_format != NULL ? o->timestamp_format : "yyyy-MM-dd'T'HH:mm:ss.SSSXXX";
    } else if (kind == EI_SPARK_TIMESTAMP_NTZ) {
        pattern = o->ntz_format != NULL ? o->ntz_format : "yyyy-MM-dd'T'HH:mm:ss.SSS";
    }
    const struct ei_moment_text m = {.local = micros + offset * 1000000, .offset = offset};
    if (o->legacy_today != 0 && kind != EI_SPARK_TIMESTAMP_NTZ)
        (void)ei_legacy_format(&(struct ei_legacy_pattern){pattern, strlen(pattern), true}, &m,
                               out);
    else
        (void)ei_moment_format_in(&m, pattern, strlen(pattern), out);
}

static bool is_time(enum ei_spark_kind kind) {
    return kind >= EI_SPARK_DATE && kind <= EI_SPARK_TIMESTAMP_NTZ;
}

static void put_plain(const struct ei_file_formatter *f, const struct ei_spark_type *t,
                      const struct ei_vector *v, uint64_t row, struct ei_buf *out) {
    size_t begin = out->len;
    if (is_time(t->kind) && (t->kind != EI_SPARK_DATE || f->options->date_format != NULL))
        put_time(f, t->kind, v->data, row, out);
    else
        (void)ei_spark_show_value(out, t, v, row, "null");
    if (t->kind == EI_SPARK_DECIMAL)
        ei_spark_shorten_decimal(out, begin);
}

static bool is_null(const struct ei_spark_type *t, const struct ei_vector *v, uint64_t row) {
    return t->kind == EI_SPARK_NULL || !ei_is_valid(v->validity, row);
}

const char *ei_file_format_value(struct ei_file_formatter *f, const struct ei_spark_type *t,
                                 const struct ei_vector *v, uint64_t row, size_t *len) {
    if (t->kind == EI_SPARK_STRING) {
        const union ei_string *s = (const union ei_string *)v->data + row;
        *len = s->inlined.length;
        return ei_string_bytes(s);
    }
    ei_buf_clear(&f->value);
    put_plain(f, t, v, row, &f->value);
    *len = f->value.len;
    return f->value.len > 0 ? f->value.data : "";
}

static void put_line_end(const struct ei_file_options *o, struct ei_buf *out) {
    if (o->line_end != NULL)
        ei_buf_puts(out, o->line_end);
    else
        ei_buf_putc(out, '\n');
}

/* ---- CSV ---- */

static bool needs_quotes(const struct ei_file_options *o, const char *p, const char *end) {
    size_t n = strlen(o->delimiter);
    for (; p < end; p++)
        if (*p == '\n' || *p == '\r' || (*p == o->quote && o->escape_quotes) ||
            (*p == o->delimiter[0] && (size_t)(end - p) >= n && memcmp(p, o->delimiter, n) == 0) ||
            (o->line_end != NULL && *p != '\0' && strchr(o->line_end, *p) != NULL))
            return true;
    return false;
}

static void put_quoted(const struct ei_file_options *o, const char *p, const char *end,
                       struct ei_buf *out) {
    ei_buf_putc(out, o->quote);
    for (; p < end; p++) {
        if (*p == o->quote)
            ei_buf_putc(out, o->escape);
        else if (*p == o->escape && o->escape_escape != '\0')
            ei_buf_putc(out, o->escape_escape);
        ei_buf_putc(out, *p);
    }
    ei_buf_putc(out, o->quote);
}

/* text NULL: the value is NULL. */
static void put_field(const struct ei_file_options *o, const char *text, size_t len, bool first,
                      struct ei_buf *out) {
    size_t blanks = 0;
    while (o->trim_left && blanks < len && (unsigned char)text[blanks] <= ' ')
        blanks++;
    bool stand_in = text == NULL || blanks == len;
    if (stand_in) {
        text = text == NULL ? o->null_value : o->empty_value;
        len = strlen(text);
        blanks = 0;
    }
    const char *p = text + blanks, *end = text + len;
    char comment = (char)(o->comment != '\0' ? o->comment : '#');
    bool quoted = o->quote_all || (p < end && (*p == o->quote || (first && *text == comment))) ||
                  needs_quotes(o, p, end);
    if (stand_in && len >= 2 && *text == o->quote && end[-1] == o->quote)
        quoted = false; /* it brings its own */
    while (o->trim_right && end > p && (unsigned char)end[-1] <= ' ')
        end--;
    if (!first)
        ei_buf_puts(out, o->delimiter);
    if (p == end && !stand_in)
        ei_buf_puts(out, o->empty_value);
    else if (quoted)
        put_quoted(o, p, end, out);
    else
        ei_buf_append(out, p, (size_t)(end - p));
}

static void put_csv(struct ei_file_formatter *f, const struct ei_vector *v, uint64_t row,
                    struct ei_buf *out) {
    const struct ei_spark_type *first = f->options->schema->child;
    size_t begin = out->len;
    for (const struct ei_spark_type *t = first; t != NULL;
         v += ei_spark_type_nodes(t), t = t->next) {
        size_t len = 0;
        const char *text = is_null(t, v, row) ? NULL : ei_file_format_value(f, t, v, row, &len);
        put_field(f->options, text, len, t == first, out);
    }
    if (out->len > begin) /* as in Spark, a single NULL leaves no line */
        put_line_end(f->options, out);
}

void ei_file_format_header(struct ei_file_formatter *f, struct ei_buf *out) {
    const struct ei_file_options *o = f->options;
    if (o->charset == EI_UTF16)
        ei_buf_puts(out, "\xEF\xBB\xBF");
    if (o->format == EI_FILE_XML)
        ei_file_format_xml_root(o, true, out);
    if (!o->header)
        return;
    for (const struct ei_spark_type *t = o->schema->child; t != NULL; t = t->next)
        put_field(o, t->name, strlen(t->name), t == o->schema->child, out);
    put_line_end(o, out);
}

/* ---- JSON ---- */

void ei_file_format_json_string(const char *text, size_t len, struct ei_buf *out) {
    static const char MEANT[] = "\"\\\b\f\n\r\t", WRITTEN[] = "\"\\bfnrt";
    size_t done = 0;
    ei_buf_putc(out, '"');
    for (size_t i = 0; i < len; i++) {
        unsigned char c = (unsigned char)text[i];
        if (c >= ' ' && c != '"' && c != '\\')
            continue;
        const char *known = c != '\0' ? strchr(MEANT, c) : NULL;
        ei_buf_append(out, text + done, i - done);
        if (known != NULL)
            ei_buf_printf(out, "\\%c", WRITTEN[known - MEANT]);
        else
            ei_buf_printf(out, "\\u%04X", c);
        done = i + 1;
    }
    ei_buf_append(out, text + done, len - done);
    ei_buf_putc(out, '"');
}

static void put_object(struct ei_file_formatter *f, const struct ei_spark_type *object,
                       const struct ei_vector *v, uint64_t row, struct ei_buf *out) {
    bool any = false;
    ei_buf_putc(out, '{');
    for (const struct ei_spark_type *t = object->child; t != NULL;
         v += ei_spark_type_nodes(t), t = t->next) {
        if (f->options->omit_nulls && is_null(t, v, row))
            continue;
        if (any)
            ei_buf_putc(out, ',');
        any = true;
        ei_file_format_json_string(t->name, strlen(t->name), out);
        ei_buf_putc(out, ':');
        ei_file_format_json(f, t, v, row, out);
    }
    ei_buf_putc(out, '}');
}

/* A struct as the key of a map: [1,a] */
static const char *row_text(struct ei_file_formatter *f, const struct ei_spark_type *t,
                            const struct ei_vector *v, uint64_t row, size_t *len) {
    ei_buf_clear(&f->value);
    v++;
    for (const struct ei_spark_type *m = t->child; m != NULL;
         v += ei_spark_type_nodes(m), m = m->next) {
        ei_buf_putc(&f->value, m == t->child ? '[' : ',');
        (void)ei_spark_show_value(&f->value, m, v, row, "null");
    }
    ei_buf_putc(&f->value, ']');
    *len = f->value.len;
    return f->value.data;
}

static void put_list(struct ei_file_formatter *f, const struct ei_spark_type *t,
                     const struct ei_vector *v, uint64_t row, struct ei_buf *out) {
    const struct ei_list_entry *list = (const struct ei_list_entry *)v->data + row;
    bool map = t->kind == EI_SPARK_MAP;
    ei_buf_putc(out, map ? '{' : '[');
    for (uint64_t i = list->offset; i < list->offset + list->length; i++) {
        size_t len;
        if (i > list->offset)
            ei_buf_putc(out, ',');
        if (!map) {
            ei_file_format_json(f, t->child, v + 1, i, out);
            continue;
        }
        const char *key = t->child->kind == EI_SPARK_STRUCT
                              ? row_text(f, t->child, v + 2, i, &len)
                              : ei_file_format_value(f, t->child, v + 2, i, &len);
        ei_file_format_json_string(key, len, out);
        ei_buf_putc(out, ':');
        ei_file_format_json(f, t->child->next, v + 2 + ei_spark_type_nodes(t->child), i, out);
    }
    ei_buf_putc(out, map ? '}' : ']');
}

static bool is_bare(enum ei_spark_kind kind, const void *data, uint64_t row) {
    if (kind == EI_SPARK_FLOAT)
        return isfinite(((const float *)data)[row]);
    if (kind == EI_SPARK_DOUBLE)
        return isfinite(((const double *)data)[row]);
    return (kind >= EI_SPARK_BOOLEAN && kind <= EI_SPARK_DECIMAL) || kind == EI_SPARK_VARIANT;
}

void ei_file_format_json(struct ei_file_formatter *f, const struct ei_spark_type *t,
                         const struct ei_vector *v, uint64_t row, struct ei_buf *out) {
    if (is_null(t, v, row)) {
        ei_buf_puts(out, "null");
    } else if (t->kind == EI_SPARK_STRUCT) {
        put_object(f, t, v + 1, row, out);
    } else if (t->kind >= EI_SPARK_ARRAY) {
        put_list(f, t, v, row, out);
    } else if (t->kind == EI_SPARK_BINARY) {
        const union ei_string *s = (const union ei_string *)v->data + row;
        ei_buf_putc(out, '"');
        ei_base64_encode(out, ei_string_bytes(s), s->inlined.length);
        ei_buf_putc(out, '"');
    } else if (is_bare(t->kind, v->data, row)) {
        put_plain(f, t, v, row, out);
    } else {
        size_t len;
        const char *text = ei_file_format_value(f, t, v, row, &len);
        ei_file_format_json_string(text, len, out);
    }
}

void ei_file_format_row(struct ei_file_formatter *f, const struct ei_vector *columns, uint64_t row,
                        struct ei_buf *out) {
    const struct ei_file_options *o = f->options;
    if (o->format == EI_FILE_CSV) {
        put_csv(f, columns, row, out);
        return;
    }
    if (o->format == EI_FILE_JSON)
        put_object(f, o->schema, columns, row, out);
    else
        (void)ei_spark_show_value(out, o->schema->child, columns, row, "");
    put_line_end(o, out);
}
