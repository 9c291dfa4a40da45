/* Values as Spark's Thrift server writes them. Its nested values look like JSON, but nothing in
 * them is escaped. */
#include "sql/hive2/rows.h"

#include "foundation/base/mem.h"
#include "sql/runtime/cell.h"

#include <stdlib.h>
#include <string.h>

struct writer {
    struct ei_buf *out;
    const struct ei_zone *zone;
};

static bool put_member(const struct writer *w, const struct ei_spark_type *t,
                       const struct ei_vector *v, uint64_t row) {
    if (t->kind == EI_SPARK_NULL || !ei_is_valid(v->validity, row)) {
        ei_buf_puts(w->out, "null");
        return true;
    }
    const char *quote = t->kind == EI_SPARK_STRING ? "\"" : "";
    ei_buf_puts(w->out, quote);
    bool known = ei_hive_value_text(w->out, t, v, row, w->zone);
    ei_buf_puts(w->out, quote);
    return known;
}

static bool put_array(const struct writer *w, const struct ei_spark_type *t,
                      const struct ei_vector *v, const struct ei_list_entry *list) {
    ei_buf_putc(w->out, '[');
    for (uint64_t i = 0; i < list->length; i++) {
        ei_buf_puts(w->out, i > 0 ? "," : "");
        if (!put_member(w, t->child, v + 1, list->offset + i))
            return false;
    }
    ei_buf_putc(w->out, ']');
    return true;
}

static int compare_texts(const void *a, const void *b) {
    const struct ei_buf *x = a, *y = b;
    int order = memcmp(x->data, y->data, EI_MIN(x->len, y->len));
    return order != 0 ? order : (x->len > y->len) - (x->len < y->len);
}

/* The entries are sorted by their text. */
static bool put_map(const struct writer *w, const struct ei_spark_type *t,
                    const struct ei_vector *v, const struct ei_list_entry *list) {
    struct ei_buf *entries = ei_calloc(list->length + 1, sizeof *entries);
    const struct ei_vector *keys = v + 2, *values = keys + ei_spark_type_nodes(t->child);
    bool known = true;
    for (uint64_t i = 0; i < list->length; i++) {
        const struct writer entry = {&entries[i], w->zone};
        known &= put_member(&entry, t->child, keys, list->offset + i);
        ei_buf_putc(entry.out, ':');
        known &= put_member(&entry, t->child->next, values, list->offset + i);
    }
    qsort(entries, list->length, sizeof *entries, compare_texts);
    ei_buf_putc(w->out, '{');
    for (uint64_t i = 0; i < list->length; i++) {
        ei_buf_puts(w->out, i > 0 ? "," : "");
        ei_buf_append(w->out, entries[i].data, entries[i].len);
        ei_buf_release(&entries[i]);
    }
    ei_buf_putc(w->out, '}');
    free(entries);
    return known;
}

static bool put_struct(const struct writer *w, const struct ei_spark_type *t,
                       const struct ei_vector *v, uint64_t row) {
    ei_buf_putc(w->out, '{');
    v++;
    for (const struct ei_spark_type *field = t->child; field != NULL; field = field->next) {
        ei_buf_printf(w->out, "%s\"%s\":", field != t->child ? "," : "", field->name);
        if (!put_member(w, field, v, row))
            return false;
        v += ei_spark_type_nodes(field);
    }
    ei_buf_putc(w->out, '}');
    return true;
}

/* Writes the sign, and returns the magnitude. */
static uint64_t put_sign(struct ei_buf *out, int64_t value) {
    ei_buf_puts(out, value < 0 ? "-" : "");
    return value < 0 ? -(uint64_t)value : (uint64_t)value;
}

static void put_months(struct ei_buf *out, int32_t value) {
    unsigned months = (unsigned)put_sign(out, value);
    ei_buf_printf(out, "%u-%u", months / 12, months % 12);
}

static void put_duration(struct ei_buf *out, int64_t value) {
    uint64_t micros = put_sign(out, value), seconds = micros / 1000000;
    ei_buf_printf(out, "%u %02u:%02u:%02u.%06u000", (unsigned)(seconds / 86400),
                  (unsigned)(seconds / 3600 % 24), (unsigned)(seconds / 60 % 60),
                  (unsigned)(seconds % 60), (unsigned)(micros % 1000000));
}

static bool put_timestamp(const struct writer *w, int64_t utc_micros) {
    const int64_t local = ei_zone_local(w->zone, utc_micros);
    return ei_spark_show_value(w->out, EI_TYPE(TIMESTAMP_NTZ), &(struct ei_vector){&local}, 0, "");
}

bool ei_hive_value_text(struct ei_buf *out, const struct ei_spark_type *t,
                        const struct ei_vector *v, uint64_t row, const struct ei_zone *zone) {
    const struct writer w = {out, zone};
    switch (t->kind) {
    case EI_SPARK_STRING:
    case EI_SPARK_BINARY: {
        const union ei_string *text = (const union ei_string *)v->data + row;
        ei_buf_append(out, ei_string_bytes(text), text->inlined.length);
        return true;
    }
    case EI_SPARK_TIMESTAMP:
        return put_timestamp(&w, ((const int64_t *)v->data)[row]);
    case EI_SPARK_YEAR_MONTH:
        put_months(out, ((const int32_t *)v->data)[row]);
        return true;
    case EI_SPARK_DAY_TIME:
        put_duration(out, ((const int64_t *)v->data)[row]);
        return true;
    case EI_SPARK_ARRAY:
        return put_array(&w, t, v, (const struct ei_list_entry *)v->data + row);
    case EI_SPARK_MAP:
        return put_map(&w, t, v, (const struct ei_list_entry *)v->data + row);
    case EI_SPARK_STRUCT:
        return t->vector ? ei_spark_show_value(out, t, v, row, "") : put_struct(&w, t, v, row);
    default:
        return ei_spark_show_value(out, t, v, row, "");
    }
}
