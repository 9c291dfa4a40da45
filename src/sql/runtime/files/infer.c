#include "sql/runtime/files/infer.h"
#include "foundation/base/condition.h"
#include "foundation/base/mem.h"
#include "sql/runtime/files/format.h"
#include "sql/runtime/files/xml.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define DEPTH_MAX (EI_SPARK_TYPE_DEPTH_MAX - 1)

struct ei_guess *ei_guess_create(struct ei_inference *n) {
    struct ei_guess *g = ei_arena_calloc(&n->arena, 1, sizeof *g);
    g->kind = EI_SPARK_NULL;
    g->allocated = n->newest;
    n->newest = g;
    return g;
}

struct ei_guess *ei_guess_add_field(struct ei_inference *n, struct ei_guess *of, const char *name) {
    if (n->count == EI_INFER_FIELDS_MAX) {
        n->too_large = true;
        return NULL;
    }
    struct ei_guess *g = ei_guess_create(n);
    n->count++;
    g->name = ei_chars_of(ei_arena_strndup(&n->arena, name, strlen(name)));
    *(of->child == NULL ? &of->child : &of->last_child->next) = g;
    of->last_child = g;
    (void)ei_map_put(&of->by_name, name, g);
    return g;
}

void ei_inference_init(struct ei_inference *n, const struct ei_file_options *o,
                       const struct ei_file_clock *clock) {
    *n = (struct ei_inference){.options = o, .clock = clock, .lexer.options = o};
    n->root = ei_guess_create(n);
    n->root->kind = EI_SPARK_STRUCT;
}

void ei_inference_release(struct ei_inference *n) {
    for (struct ei_guess *g = n->newest; g != NULL; g = g->allocated)
        ei_map_release(&g->by_name);
    ei_buf_release(&n->lexer.unescaped);
    ei_arena_release(&n->arena);
    *n = (struct ei_inference){0};
}

/* ---- the common type of two ---- */

static bool is_number(const struct ei_guess *g) {
    return g->kind >= EI_SPARK_INTEGER && g->kind <= EI_SPARK_DECIMAL;
}

static int digits_before_point(const struct ei_guess *g) {
    return g->kind == EI_SPARK_INTEGER ? 10
           : g->kind == EI_SPARK_LONG  ? 20
                                       : g->precision - g->scale;
}

bool ei_guess_widen_number(struct ei_guess *g, const struct ei_guess *other) {
    if (!is_number(g) || !is_number(other))
        return false;
    int scale = EI_MAX(g->scale, other->scale);
    int precision = EI_MAX(digits_before_point(g), digits_before_point(other)) + scale;
    bool real = g->kind == EI_SPARK_DOUBLE || other->kind == EI_SPARK_DOUBLE;
    g->kind =
        real || precision > EI_DECIMAL_DIGITS_MAX ? EI_SPARK_DOUBLE : EI_MAX(g->kind, other->kind);
    g->precision = (uint8_t)(g->kind == EI_SPARK_DECIMAL ? precision : 0);
    g->scale = (uint8_t)(g->kind == EI_SPARK_DECIMAL ? scale : 0);
    return true;
}

/* Do the lenient rules for timestamps read these dates? */
static bool dates_are_timestamps(const struct ei_file_options *o) {
    static const char *const PATTERNS[] = {"yyyy-MM-dd", "yyyy-M-d", "yyyy-M-dd", "yyyy-MM-d",
                                           "yyyy-MM",    "yyyy-M",   "yyyy"};
    bool known = o->date_format == NULL;
    for (size_t i = 0; i < EI_ARRAY_LEN(PATTERNS) && !known; i++)
        known = strcmp(o->date_format, PATTERNS[i]) == 0;
    return known && o->timestamp_format == NULL;
}

static bool is_time(const struct ei_guess *g) {
    return g->kind == EI_SPARK_DATE || g->kind == EI_SPARK_TIMESTAMP;
}

void ei_guess_widen(const struct ei_file_options *o, struct ei_guess *g,
                    const struct ei_guess *seen) {
    if (seen->kind == EI_SPARK_NULL || (seen->kind == g->kind && g->kind != EI_SPARK_DECIMAL))
        return;
    if (g->kind == EI_SPARK_NULL) {
        g->kind = seen->kind;
        g->precision = seen->precision;
        g->scale = seen->scale;
    } else if (!ei_guess_widen_number(g, seen)) {
        g->kind = is_time(g) && is_time(seen) && dates_are_timestamps(o) ? EI_SPARK_TIMESTAMP
                                                                         : EI_SPARK_STRING;
    }
}

static bool as_decimal(int64_t precision, int64_t scale, struct ei_guess *out) {
    if (scale < 0 || scale > precision || precision > EI_DECIMAL_DIGITS_MAX)
        return false;
    out->kind = EI_SPARK_DECIMAL;
    out->precision = (uint8_t)precision;
    out->scale = (uint8_t)scale;
    return true;
}

/* ---- CSV ---- */

static bool is_real(const struct ei_file_options *o, struct ei_chars s) {
    return ei_parse_real(s, false, NULL) || ei_chars_equal(s, ei_chars_of(o->nan)) ||
           ei_chars_equal(s, ei_chars_of(o->infinity)) ||
           ei_chars_equal(s, ei_chars_of(o->minus_infinity));
}

/* The first type that the text fits, from the column's type so far on. */
static void csv_type(const struct ei_inference *n, enum ei_spark_kind from, struct ei_chars s,
                     struct ei_guess *out) {
    const struct ei_file_options *o = n->options;
    bool integral = from == EI_SPARK_NULL || from == EI_SPARK_INTEGER || from == EI_SPARK_LONG;
    bool exact = integral || from == EI_SPARK_DECIMAL, numeric = exact || from == EI_SPARK_DOUBLE;
    struct ei_decimal d;
    int64_t value;
    bool truth;
    if (integral && ei_parse_long(s, &value))
        out->kind = value == (int32_t)value ? EI_SPARK_INTEGER : EI_SPARK_LONG;
    else if (exact && ei_parse_decimal(s, &d) && d.scale == 0 && as_decimal(d.precision, 0, out))
        return;
    else if (numeric && is_real(o, s))
        out->kind = EI_SPARK_DOUBLE;
    else if ((numeric || from == EI_SPARK_DATE) && o->prefer_date &&
             ei_parse_date(o, s, true, &value))
        out->kind = EI_SPARK_DATE;
    else if (from != EI_SPARK_BOOLEAN && ei_parse_timestamp(o, n->clock, s, true, &value))
        out->kind = EI_SPARK_TIMESTAMP;
    else
        out->kind = ei_parse_boolean(s, &truth) ? EI_SPARK_BOOLEAN : EI_SPARK_STRING;
}

/* Most values leave their column's type as it is. */
static inline bool csv_fits(const struct ei_file_options *o, enum ei_spark_kind kind,
                            struct ei_chars s) {
    if (kind == EI_SPARK_DATE)
        return o->date_format == NULL && ei_parse_iso_date(s, NULL);
    if (kind != EI_SPARK_INTEGER && kind != EI_SPARK_LONG && kind != EI_SPARK_DOUBLE)
        return kind == EI_SPARK_STRING;
    size_t others = 0, points = 0;
    for (size_t i = 0; i < s.len; i++) {
        others += (unsigned)(s.data[i] - '0') >= 10;
        points += s.data[i] == '.';
    }
    return kind == EI_SPARK_DOUBLE ? others == points && points <= 1 && s.len > points
                                   : others == 0 && s.len <= (kind == EI_SPARK_LONG ? 18u : 9u);
}

void ei_infer_csv(struct ei_inference *n, const struct ei_chars *fields, size_t count) {
    const struct ei_file_options *o = n->options;
    struct ei_guess *g = n->root->child;
    for (size_t i = 0; i < count; i++, g = g->next) {
        if (g == NULL) {
            char name[24];
            (void)snprintf(name, sizeof name, "%zu", i);
            if ((g = ei_guess_add_field(n, n->root, name)) == NULL)
                return;
        }
        if (csv_fits(o, g->kind, fields[i]) || fields[i].len == 0 ||
            ei_chars_equal(fields[i], ei_chars_of(o->null_value)))
            continue;
        struct ei_guess seen = {0};
        csv_type(n, g->kind, fields[i], &seen);
        ei_guess_widen(o, g, &seen);
    }
}

/* ---- JSON ---- */

/* A record may turn out to be broken, and must leave no trace then. So it is first walked without
 * any change, and a second time only if it would change something. */
struct walk {
    struct ei_inference *n;
    bool summary; /* its strings name types */
    bool apply, changes;
};

static const char *const TYPE_NAMES[] = {
    [EI_SPARK_NULL] = "",     [EI_SPARK_BOOLEAN] = "boolean",    [EI_SPARK_INTEGER] = "int",
    [EI_SPARK_LONG] = "long", [EI_SPARK_DOUBLE] = "double",      [EI_SPARK_STRING] = "string",
    [EI_SPARK_DATE] = "date", [EI_SPARK_TIMESTAMP] = "timestamp"};

static void summary_type(struct ei_json_lexer *l, struct ei_guess *out) {
    const char *name = ei_json_lex_key(l);
    unsigned precision, scale;
    out->kind = EI_SPARK_STRING;
    for (size_t i = 0; i < EI_ARRAY_LEN(TYPE_NAMES); i++)
        if (TYPE_NAMES[i] != NULL && strcmp(TYPE_NAMES[i], name) == 0)
            out->kind = (enum ei_spark_kind)i;
    if (sscanf(name, "decimal(%2u,%2u)", &precision, &scale) == 2 && precision > 0)
        (void)as_decimal(precision, scale, out);
}

static void json_type(const struct ei_inference *n, enum ei_json_token token,
                      struct ei_guess *out) {
    const struct ei_file_options *o = n->options;
    const struct ei_chars s = n->lexer.text;
    struct ei_decimal d;
    int64_t value;
    out->kind = EI_SPARK_STRING;
    if (token == EI_JSON_STRING) {
        if (s.len == 0)
            out->kind = EI_SPARK_NULL;
        else if (o->prefer_decimal && ei_parse_decimal(s, &d) &&
                 as_decimal(d.precision, d.scale, out))
            return;
        else if (o->infer_timestamp && ei_parse_timestamp(o, n->clock, s, true, &value))
            out->kind = EI_SPARK_TIMESTAMP;
    } else if (o->primitives_as_string) {
        return;
    } else if (token == EI_JSON_BOOLEAN) {
        out->kind = EI_SPARK_BOOLEAN;
    } else if (token == EI_JSON_INTEGER && ei_parse_long(s, &value)) {
        out->kind = EI_SPARK_LONG;
    } else if ((token == EI_JSON_REAL && !o->prefer_decimal) || !ei_parse_decimal(s, &d) ||
               !as_decimal(EI_MAX(d.precision, d.scale), d.scale, out)) {
        out->kind = EI_SPARK_DOUBLE;
    }
}

static void walk_value(struct walk *w, enum ei_json_token token, struct ei_guess *g,
                       unsigned depth);

/* Most values leave their field's type as it is. */
static inline bool json_fits(const struct ei_inference *n, enum ei_json_token token,
                             enum ei_spark_kind kind) {
    if (kind == EI_SPARK_STRING || token <= EI_JSON_NULL)
        return true;
    return (token == EI_JSON_INTEGER && kind == EI_SPARK_LONG && n->lexer.text.len <= 18) ||
           (token == EI_JSON_REAL && kind == EI_SPARK_DOUBLE);
}

static void walk_object(struct walk *w, struct ei_guess *object, unsigned depth) {
    struct ei_json_lexer *l = &w->n->lexer;
    struct ei_guess *first_field = object->child, **expected = &first_field;
    for (bool first = true; ei_json_lex_name(l, first); first = false) {
        struct ei_guess *g = *expected;
        if (g == NULL || !ei_chars_equal(g->name, l->text)) {
            const char *name = ei_json_lex_key(l);
            g = ei_map_get(&object->by_name, name);
            *expected = g = g == NULL && w->apply ? ei_guess_add_field(w->n, object, name) : g;
        }
        enum ei_json_token token = ei_json_lex_value(l);
        if (g == NULL || json_fits(w->n, token, g->kind))
            ei_json_lex_skip(l, token);
        else
            walk_value(w, token, g, depth + 1);
        w->changes |= g == NULL;
        expected = g != NULL ? &g->follower : expected;
    }
}

static void walk_value(struct walk *w, enum ei_json_token token, struct ei_guess *g,
                       unsigned depth) {
    struct ei_inference *n = w->n;
    struct ei_guess seen = {.kind = token == EI_JSON_OBJECT ? EI_SPARK_STRUCT : EI_SPARK_ARRAY};
    struct ei_guess after = {.kind = g->kind, .precision = g->precision, .scale = g->scale};
    if (token <= EI_JSON_NULL)
        return;
    if (token < EI_JSON_OBJECT && w->summary)
        summary_type(&n->lexer, &seen);
    else if (token < EI_JSON_OBJECT)
        json_type(n, token, &seen);
    ei_guess_widen(n->options, &after, &seen);
    bool changes =
        after.kind != g->kind || after.precision != g->precision || after.scale != g->scale;
    w->changes |= changes;
    if (changes && w->apply)
        ei_guess_widen(n->options, g, &seen);
    if (g->kind == EI_SPARK_ARRAY && g->child == NULL)
        g->child = ei_guess_create(n);
    n->too_large |= g->kind >= EI_SPARK_ARRAY && depth >= DEPTH_MAX;
    if (g->kind != seen.kind || token < EI_JSON_OBJECT || depth >= DEPTH_MAX)
        ei_json_lex_skip(&n->lexer, token);
    else if (token == EI_JSON_OBJECT)
        walk_object(w, g, depth);
    else
        for (bool first = true; ei_json_lex_item(&n->lexer, first); first = false)
            walk_value(w, ei_json_lex_value(&n->lexer), g->child, depth + 1);
}

/* Arrays around objects only hold them. False: something else is there. */
static bool walk_root(struct walk *w, enum ei_json_token token, unsigned depth) {
    struct ei_json_lexer *l = &w->n->lexer;
    bool objects = true;
    if (token == EI_JSON_OBJECT) {
        walk_object(w, w->n->root, 0);
    } else if (token == EI_JSON_ARRAY && depth < DEPTH_MAX) {
        for (bool first = true; objects && ei_json_lex_item(l, first); first = false)
            objects = walk_root(w, ei_json_lex_value(l), depth + 1);
    } else {
        objects = token == EI_JSON_NULL || (token == EI_JSON_STRING && l->text.len == 0);
    }
    return objects && !l->broken;
}

static bool walk_record(struct walk *w, struct ei_chars record) {
    struct ei_json_lexer *l = &w->n->lexer;
    return !ei_json_lex_begin(l, record) || walk_root(w, ei_json_lex_value(l), 0);
}

bool ei_infer_json(struct ei_inference *n, struct ei_chars record) {
    struct walk w = {.n = n};
    if (!walk_record(&w, record))
        return false;
    w.apply = true;
    return !w.changes || walk_record(&w, record);
}

void ei_infer_corrupt_column(struct ei_inference *n) {
    struct ei_guess *g = ei_map_get(&n->root->by_name, n->options->corrupt_column);
    if (g == NULL && (g = ei_guess_add_field(n, n->root, n->options->corrupt_column)) != NULL)
        g->kind = EI_SPARK_STRING;
}

/* ---- summaries ---- */

void ei_infer_merge(struct ei_inference *n, const char *summary) {
    int64_t features;
    struct ei_inference own;
    ei_inference_init(&own, n->options, NULL);
    struct walk w = {n->options->format == EI_FILE_XML ? &own : n, .summary = true, .apply = true};
    if (ei_parse_long(ei_chars_of(summary), &features))
        n->features = EI_MAX(n->features, features);
    else if (walk_record(&w, ei_chars_of(summary)) && w.n == &own)
        ei_infer_xml_merge(n, own.root);
    n->too_large |= own.too_large;
    ei_inference_release(&own);
}

static void put_summary(const struct ei_guess *g, struct ei_buf *out) {
    if (g->kind == EI_SPARK_DECIMAL) {
        ei_buf_printf(out, "\"decimal(%u,%u)\"", g->precision, g->scale);
        return;
    }
    if (g->kind < EI_SPARK_ARRAY) {
        ei_buf_printf(out, "\"%s\"", TYPE_NAMES[g->kind]);
        return;
    }
    ei_buf_putc(out, g->kind == EI_SPARK_ARRAY ? '[' : '{');
    for (const struct ei_guess *c = g->child; c != NULL; c = c->next) {
        ei_buf_puts(out, c == g->child ? "" : ",");
        if (g->kind == EI_SPARK_STRUCT) {
            ei_file_format_json_string(c->name.data, c->name.len, out);
            ei_buf_putc(out, ':');
        }
        put_summary(c, out);
    }
    ei_buf_putc(out, g->kind == EI_SPARK_ARRAY ? ']' : '}');
}

int ei_infer_summary(const struct ei_inference *n, struct ei_buf *out, struct ei_error *e) {
    if (n->too_large)
        return ei_fail_as(
            e, EI_LIMIT, EI_CONDITION_NO_SCHEMA,
            "The files have more than %d fields, or more than "
            "%d levels of them: give a schema, in which a map can stand for an object",
            EI_INFER_FIELDS_MAX, DEPTH_MAX);
    if (n->options->format == EI_FILE_LIBSVM)
        ei_buf_printf(out, "%" PRId64, n->features);
    else
        put_summary(n->root, out);
    return 0;
}

/* ---- schemas ---- */

static struct ei_spark_type *flat_type(const struct ei_guess *g, struct ei_arena *a) {
    struct ei_spark_type *t = ei_arena_calloc(a, 1, sizeof *t);
    t->kind = g == NULL || g->kind == EI_SPARK_NULL ? EI_SPARK_STRING : g->kind;
    if (g != NULL && t->kind == EI_SPARK_DECIMAL) {
        t->precision = g->precision;
        t->scale = g->scale;
    }
    return t;
}

static int by_name(const void *a, const void *b) {
    return strcmp((*(struct ei_spark_type *const *)a)->name,
                  (*(struct ei_spark_type *const *)b)->name);
}

/* NULL: nothing is in it, so it is left out. */
static struct ei_spark_type *nested_type(const struct ei_inference *n, const struct ei_guess *g,
                                         struct ei_arena *a) {
    if (g->kind == EI_SPARK_NULL && n->options->drop_null_fields)
        return NULL;
    struct ei_spark_type *t = flat_type(g, a);
    if (g->kind == EI_SPARK_ARRAY) {
        t->child = nested_type(n, g->child, a);
    } else if (g->kind == EI_SPARK_STRUCT) {
        struct ei_spark_type **fields = ei_arena_calloc(a, g->by_name.count + 1, sizeof(void *));
        size_t count = 0;
        for (const struct ei_guess *c = g->child; c != NULL; c = c->next)
            if (c->name.len > 0 && (fields[count] = nested_type(n, c, a)) != NULL)
                fields[count++]->name = ei_arena_strndup(a, c->name.data, c->name.len);
        qsort(fields, count, sizeof(void *), by_name);
        for (size_t i = 0; i < count; i++)
            fields[i]->next = fields[i + 1];
        t->child = fields[0];
    }
    return g->kind >= EI_SPARK_ARRAY && t->child == NULL ? NULL : t;
}

struct ei_spark_type ei_infer_json_schema(const struct ei_inference *n, struct ei_arena *a) {
    const struct ei_spark_type *t = nested_type(n, n->root, a);
    return t != NULL ? *t : (struct ei_spark_type){.kind = EI_SPARK_STRUCT};
}

static char *lower_case(struct ei_arena *a, struct ei_chars s) {
    char *text = ei_arena_strndup(a, s.data, s.len);
    for (char *p = text; *p != '\0'; p++)
        *p = (char)tolower((unsigned char)*p);
    return text;
}

struct ei_spark_type ei_infer_csv_schema(const struct ei_inference *n, const struct ei_chars *first,
                                         size_t count, struct ei_arena *a) {
    const struct ei_file_options *o = n->options;
    struct ei_spark_type schema = {.kind = EI_SPARK_STRUCT};
    const struct ei_spark_type **link = &schema.child;
    const struct ei_guess *g = n->root->child;
    struct ei_map seen = {0}, repeated = {0};
    for (size_t i = 0; i < count; i++)
        if (ei_map_put(&seen, lower_case(a, first[i]), &schema) != NULL)
            (void)ei_map_put(&repeated, lower_case(a, first[i]), &schema);
    for (size_t i = 0; i < count; i++, g = g != NULL ? g->next : NULL) {
        struct ei_spark_type *t = flat_type(g, a);
        struct ei_buf name = {0};
        bool named = o->header && first[i].len > 0 && first[i].data[0] != '\0' &&
                     !ei_chars_equal(first[i], ei_chars_of(o->null_value));
        ei_buf_append(&name, named ? first[i].data : "_c", named ? first[i].len : 2);
        if (!named || ei_map_get(&repeated, lower_case(a, first[i])) != NULL)
            ei_buf_printf(&name, "%zu", i);
        t->name = ei_arena_strndup(a, name.data, name.len);
        *link = t;
        link = &t->next;
        ei_buf_release(&name);
    }
    ei_map_release(&seen);
    ei_map_release(&repeated);
    return schema;
}
