/* The types of XML records, by Spark's rules. A tag that repeats anywhere is an array everywhere,
 * and a plain value fits a struct that has a value tag. Names match in any case. */
#include "sql/runtime/files/xml.h"

#include "foundation/base/mem.h"

#include <ctype.h>
#include <strings.h>

/* Spark also takes "2020-01", and a time alone, which it puts on today's date. */
static bool may_be_timestamp(const struct ei_file_options *o, struct ei_chars s) {
    s.len = EI_MIN(s.len, strlen("2020-01-01"));
    return !o->from_sql || o->timestamp_format != NULL || ei_parse_iso_date(s, NULL);
}

static void type_of(const struct ei_inference *n, struct ei_chars s, struct ei_guess *out) {
    const struct ei_file_options *o = n->options;
    s = o->trim_left ? ei_chars_trim(s) : s;
    size_t sign = s.len > 0 && (*s.data == '-' || *s.data == '+');
    const struct ei_chars rest = {s.data + sign, s.len - sign};
    bool digits = rest.len > 0 && (isdigit((unsigned char)*rest.data) || *rest.data == '.');
    bool number = digits && strchr("dDfF", rest.data[rest.len - 1]) == NULL, truth;
    struct ei_decimal d;
    int64_t value;
    out->kind = EI_SPARK_STRING;
    if (!o->infer_schema)
        return;
    if (s.len == 0 ||
        (o->from_sql && o->null_value != NULL && ei_chars_equal(s, ei_chars_of(o->null_value))))
        out->kind = EI_SPARK_NULL;
    else if (o->from_sql && rest.len > 1 && *rest.data == '0' && ei_parse_long(rest, &value))
        return; /* a postal code keeps its zero, as in read_csv */
    else if (number && ei_parse_long(rest, &value))
        out->kind = EI_SPARK_LONG;
    else if (number && o->prefer_decimal && ei_parse_decimal(rest, &d) && d.scale >= 0 &&
             EI_MAX(d.precision, d.scale) <= EI_DECIMAL_DIGITS_MAX)
        *out = (struct ei_guess){EI_SPARK_DECIMAL, (uint8_t)EI_MAX(d.precision, d.scale),
                                 (uint8_t)d.scale};
    else if (number && ei_parse_real(rest, false, NULL))
        out->kind = EI_SPARK_DOUBLE;
    else if (ei_parse_boolean(s, &truth))
        out->kind = EI_SPARK_BOOLEAN;
    else if (o->prefer_date && ei_parse_date(o, s, true, &value))
        out->kind = EI_SPARK_DATE;
    else if (may_be_timestamp(o, s) && ei_parse_timestamp(o, n->clock, s, true, &value))
        out->kind = EI_SPARK_TIMESTAMP;
}

/* ---- widening ---- */

static struct ei_guess *find(const struct ei_guess *of, const char *name) {
    struct ei_guess *found = ei_map_get(&of->by_name, name);
    for (struct ei_guess *g = of->child; found == NULL && g != NULL; g = g->next)
        found = strcasecmp(g->name.data, name) == 0 ? g : NULL;
    return found;
}

static struct ei_guess *field_of(struct ei_inference *n, struct ei_guess *of, const char *name) {
    struct ei_guess *g = n->too_large ? NULL : find(of, name);
    return g != NULL || n->too_large ? g : ei_guess_add_field(n, of, name);
}

static struct ei_guess *item_of(struct ei_guess *g) {
    return g->kind == EI_SPARK_ARRAY ? g->child : g;
}

static void make_empty(struct ei_guess *g, enum ei_spark_kind kind) {
    g->kind = kind;
    g->child = g->last_child = NULL;
    ei_map_release(&g->by_name);
}

static void make_array(struct ei_inference *n, struct ei_guess *g) {
    if (g->kind == EI_SPARK_ARRAY)
        return;
    struct ei_guess *item = ei_guess_create(n);
    ei_guess_widen(n->options, item, g);
    item->child = g->child;
    item->last_child = g->last_child;
    item->by_name = g->by_name;
    g->by_name = (struct ei_map){0};
    g->kind = EI_SPARK_ARRAY;
    g->child = item;
}

static void add_flat(struct ei_inference *n, struct ei_guess *g, const struct ei_guess *seen) {
    g = item_of(g);
    struct ei_guess *value = g->kind == EI_SPARK_STRUCT ? find(g, n->options->xml.value_tag) : NULL;
    if (value != NULL)
        add_flat(n, value, seen);
    else
        ei_guess_widen(n->options, g, seen);
}

/* NULL: it was a plain value, and has become a string. */
static struct ei_guess *make_struct(struct ei_inference *n, struct ei_guess *g, bool has_value) {
    g = item_of(g);
    if (g->kind == EI_SPARK_STRUCT)
        return g;
    const struct ei_guess before = {g->kind, g->precision, g->scale};
    bool fits = before.kind == EI_SPARK_NULL || has_value;
    make_empty(g, fits ? EI_SPARK_STRUCT : EI_SPARK_STRING);
    if (has_value && field_of(n, g, n->options->xml.value_tag) != NULL)
        add_flat(n, g, &before);
    return fits ? g : NULL;
}

/* ---- records ---- */

static void add_text(struct ei_inference *n, struct ei_guess *g, struct ei_chars text) {
    struct ei_guess seen = {0};
    if (item_of(g)->kind == EI_SPARK_STRING)
        return;
    type_of(n, text, &seen);
    add_flat(n, g, &seen);
}

static void add_element(struct ei_inference *n, struct ei_guess *g, const struct ei_xml_node *e);

static void add_fields(struct ei_inference *n, struct ei_guess *of, const struct ei_xml_node *e) {
    uint64_t visit = ++n->visits;
    for (int attributes = 1; attributes >= 0; attributes--)
        for (const struct ei_xml_node *c = attributes ? e->attributes : e->child; c != NULL;
             c = c->next) {
            struct ei_guess *g = c->field != NULL ? field_of(n, of, c->field) : NULL;
            if (g == NULL)
                continue;
            if (g->visit == visit)
                make_array(n, g);
            g->visit = visit;
            if (attributes || c->name == NULL)
                add_text(n, g, c->text);
            else
                add_element(n, g, c);
        }
}

static void add_element(struct ei_inference *n, struct ei_guess *g, const struct ei_xml_node *e) {
    const struct ei_xml_node *text = NULL;
    bool nested = e->attributes != NULL && e->attributes->field != NULL;
    for (const struct ei_xml_node *c = e->child; c != NULL; c = c->next) {
        nested |= c->name != NULL || (c->field != NULL && text != NULL);
        text = c->name == NULL && c->field != NULL ? c : text;
    }
    if (nested && (g = make_struct(n, g, text != NULL)) != NULL)
        add_fields(n, g, e);
    else if (!nested && text != NULL)
        add_text(n, g, text->text);
}

void ei_infer_xml(struct ei_inference *n, const struct ei_xml_node *record) {
    add_fields(n, n->root, record);
}

static void merge(struct ei_inference *n, struct ei_guess *g, const struct ei_guess *other) {
    if (g == NULL)
        return;
    if (other->kind == EI_SPARK_ARRAY) {
        make_array(n, g);
        merge(n, g, other->child);
    } else if (other->kind != EI_SPARK_STRUCT) {
        add_flat(n, g, other);
    } else if ((g = make_struct(n, g, find(other, n->options->xml.value_tag) != NULL)) != NULL) {
        for (const struct ei_guess *c = other->child; c != NULL; c = c->next)
            merge(n, field_of(n, g, c->name.data), c);
    }
}

void ei_infer_xml_merge(struct ei_inference *n, const struct ei_guess *root) {
    merge(n, n->root, root);
}
