/* XML records as rows of a given schema. Each function returns false at the first value that does
 * not fit; as in Spark, the rest of its record is then not read. */
#include "sql/runtime/files/xml.h"

#include <ctype.h>
#include <strings.h>

#define NUMBER_BYTES_MAX 400

/* ---- flat values ---- */

/* Java's NumberFormat ignores commas, and whatever follows the number. */
static bool set_leading_real(struct ei_file_column *c, size_t row, struct ei_chars s) {
    char digits[NUMBER_BYTES_MAX];
    size_t len = 0;
    double value;
    bool point = false;
    for (const char *p = s.data; p < s.data + s.len && len < sizeof digits; p++) {
        if (*p == ',' && !point)
            continue;
        if (!isdigit((unsigned char)*p) && (*p != '.' || point) &&
            (p > s.data || (*p != '-' && *p != '+')))
            break;
        point |= *p == '.';
        digits[len++] = *p;
    }
    if (!ei_parse_real((struct ei_chars){digits, len}, false, &value))
        return false;
    ei_file_column_set_real(c, row, value);
    return true;
}

static bool set_value(const struct ei_xml_rows *x, struct ei_chars s, struct ei_file_column *c,
                      size_t row) {
    const struct ei_file_options *o = x->options;
    s = o->trim_left ? ei_chars_trim(s) : s;
    ei_file_column_clear(c, row);
    if (o->null_value != NULL && ei_chars_equal(s, ei_chars_of(o->null_value)))
        return true;
    if (c->kind == EI_SPARK_STRING && s.len > EI_STRING_INLINE_MAX)
        s.data = ei_arena_strndup(x->arena, s.data, s.len);
    if (c->kind == EI_SPARK_BOOLEAN && s.len == 1 && (*s.data | 1) == '1')
        s = ei_chars_of(*s.data == '1' ? "true" : "false");
    if (c->kind != EI_SPARK_BINARY && ei_file_column_parse(c, row, s, o, x->clock))
        return true;
    return (c->kind == EI_SPARK_FLOAT || c->kind == EI_SPARK_DOUBLE) && !o->from_sql &&
           set_leading_real(c, row, s);
}

/* Spark does not escape these texts again. */
static void put_content(const struct ei_xml_node *parent, struct ei_buf *out) {
    for (const struct ei_xml_node *n = parent->child; n != NULL; n = n->next) {
        if (n->name == NULL) {
            ei_buf_append(out, n->text.data, n->text.len);
            continue;
        }
        ei_buf_printf(out, "<%s", n->name);
        for (const struct ei_xml_node *a = n->attributes; a != NULL; a = a->next)
            ei_buf_printf(out, " %s=\"%.*s\"", a->name, (int)a->text.len, a->text.data);
        ei_buf_putc(out, '>');
        put_content(n, out);
        ei_buf_printf(out, "</%s>", n->name);
    }
}

static bool set_content(const struct ei_xml_rows *x, const struct ei_xml_node *element,
                        struct ei_file_column *c, size_t row) {
    const struct ei_xml_node *first = element->child;
    struct ei_buf text = {0};
    if (first == NULL || (first->name == NULL && first->next == NULL))
        return set_value(x, first != NULL ? first->text : ei_chars_of(""), c, row);
    put_content(element, &text);
    bool valid = set_value(x, (struct ei_chars){text.data, text.len}, c, row);
    ei_buf_release(&text);
    return valid;
}

/* ---- nested values ---- */

static bool set_node(const struct ei_xml_rows *x, const struct ei_xml_node *n,
                     struct ei_file_column *c, size_t row);

static struct ei_file_column *field_named(const struct ei_xml_rows *x, struct ei_file_column *of,
                                          const char *name) {
    struct ei_file_column *c = name != NULL ? ei_map_get(&of->by_name, name) : NULL;
    for (size_t i = 0; name != NULL && c == NULL && i < of->child_count; i++)
        if (strcasecmp(of->children[i].name, name) == 0)
            c = &of->children[i];
    return c != x->ignored ? c : NULL;
}

static bool append(const struct ei_xml_rows *x, const struct ei_xml_node *n,
                   struct ei_file_column *array, size_t row) {
    size_t item = ei_file_column_add(array->children);
    const struct ei_list_entry *list = (const struct ei_list_entry *)array->data + row;
    if (!set_node(x, n, array->children, item))
        return false;
    ei_file_column_set_list(array, row, array->valid[row] ? list->offset : item);
    return true;
}

static bool set_struct(const struct ei_xml_rows *x, const struct ei_xml_node *element,
                       struct ei_file_column *c, size_t row) {
    struct ei_file_column *field;
    for (const struct ei_xml_node *a = element->attributes; a != NULL; a = a->next)
        if ((field = field_named(x, c, a->field)) != NULL && !set_value(x, a->text, field, row)) {
            ei_file_column_clear(c, row);
            return false;
        }
    for (const struct ei_xml_node *n = element->child; n != NULL; n = n->next) {
        if ((field = field_named(x, c, n->field)) == NULL && n->name != NULL)
            field = ei_map_get(&c->by_name, x->options->xml.wildcard);
        if (field == NULL || (field->kind == EI_SPARK_ARRAY ? append : set_node)(x, n, field, row))
            continue;
        if (n->name == NULL)
            ei_file_column_clear(c, row);
        return false;
    }
    c->valid[row] = 1;
    return true;
}

/* Of two equal keys, the later value counts. */
static size_t entry_for(const struct ei_xml_rows *x, struct ei_file_column *entries,
                        struct ei_map *seen, const char *key) {
    size_t *entry = ei_map_get(seen, key), len = strlen(key);
    if (entry != NULL)
        return *entry;
    entry = ei_arena_alloc(x->arena, sizeof *entry);
    *entry = ei_file_column_add(entries);
    entries->valid[*entry] = 1;
    ei_file_column_set_text(entries->children, *entry, ei_arena_strndup(x->arena, key, len), len);
    (void)ei_map_put(seen, key, entry);
    return *entry;
}

static bool set_map(const struct ei_xml_rows *x, const struct ei_xml_node *element,
                    struct ei_file_column *c, size_t row) {
    struct ei_file_column *entries = c->children, *values = &entries->children[1];
    struct ei_map seen = {0};
    size_t first = entries->rows;
    bool valid = true;
    for (const struct ei_xml_node *a = element->attributes; valid && a != NULL; a = a->next)
        valid = a->field == NULL ||
                set_value(x, a->text, values, entry_for(x, entries, &seen, a->field));
    for (const struct ei_xml_node *n = element->child; valid && n != NULL; n = n->next)
        valid = n->field == NULL || set_node(x, n, values, entry_for(x, entries, &seen, n->field));
    ei_file_column_set_list(c, row, first);
    ei_map_release(&seen);
    return valid;
}

static const struct ei_xml_node *skip_blanks(const struct ei_xml_node *n) {
    while (n != NULL && n->field == NULL)
        n = n->next;
    return n;
}

static bool set_node(const struct ei_xml_rows *x, const struct ei_xml_node *n,
                     struct ei_file_column *c, size_t row) {
    const struct ei_xml_node *first = skip_blanks(n->child);
    bool valid = true;
    ei_file_column_clear(c, row);
    if (n->name == NULL)
        valid = set_value(x, n->text, c, row);
    else if (c->kind == EI_SPARK_STRING || c->kind == EI_SPARK_STRUCT)
        valid = (c->kind == EI_SPARK_STRING ? set_content : set_struct)(x, n, c, row);
    else if (first != NULL && first->name != NULL)
        valid = c->kind == EI_SPARK_MAP && set_map(x, n, c, row);
    else if (first != NULL)
        valid = skip_blanks(first->next) == NULL && set_value(x, first->text, c, row);
    if (!valid)
        ei_file_column_clear(c, row);
    return valid;
}

bool ei_xml_rows_add(const struct ei_xml_rows *x, const struct ei_xml_node *record,
                     struct ei_file_column *rows) {
    size_t row = ei_file_column_add(rows);
    bool valid = record != NULL && set_struct(x, record, rows, row);
    rows->valid[row] = 1;
    return valid;
}
