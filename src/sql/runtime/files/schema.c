#include "sql/runtime/files/schema.h"
#include "foundation/base/condition.h"
#include "foundation/base/map.h"
#include "foundation/base/mem.h"
#include "sql/runtime/files/avro.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

const struct ei_spark_type *ei_schema_field(const struct ei_spark_type *schema, const char *name) {
    const struct ei_spark_type *t = schema->child;
    while (t != NULL && strcasecmp(t->name, name) != 0)
        t = t->next;
    return t;
}

static struct ei_spark_type *copy_of(struct ei_arena *a, const struct ei_spark_type *t) {
    struct ei_spark_type *copy = ei_arena_alloc(a, sizeof *copy);
    *copy = *t;
    copy->next = NULL;
    return copy;
}

struct ei_spark_type ei_schema_without(struct ei_arena *a, const struct ei_spark_type *schema,
                                       const struct ei_spark_type *fields) {
    struct ei_spark_type out = {.kind = EI_SPARK_STRUCT};
    const struct ei_spark_type **link = &out.child;
    for (const struct ei_spark_type *t = schema->child; t != NULL; t = t->next)
        if (ei_schema_field(fields, t->name) == NULL) {
            struct ei_spark_type *copy = copy_of(a, t);
            *link = copy;
            link = &copy->next;
        }
    return out;
}

struct ei_spark_type ei_schema_of_format(struct ei_arena *a, enum ei_file_format format) {
    return ei_spark_type_read(a, format == EI_FILE_TEXT ? "STRUCT(value VARCHAR)"
                                 : format == EI_FILE_BINARY
                                     ? "STRUCT(path VARCHAR, modificationTime TIMESTAMP WITH TIME "
                                       "ZONE, length BIGINT, content BLOB)"
                                     : "STRUCT(label DOUBLE, features " EI_SPARK_VECTOR ")");
}

/* ---- checks ---- */

static bool can_hold(const struct ei_file_options *o, const struct ei_spark_type *t) {
    bool json = o->format == EI_FILE_JSON, xml = o->format == EI_FILE_XML;
    bool orc = o->format == EI_FILE_ORC, avro = o->format == EI_FILE_AVRO;
    if (o->format == EI_FILE_PARQUET)
        return t->kind != EI_SPARK_UNKNOWN;
    if (t->kind == EI_SPARK_DECIMAL && (t->precision < 1 || t->precision > 38))
        return false;
    if (t->kind == EI_SPARK_MAP && t->child->kind != EI_SPARK_STRING &&
        (avro || (!o->writing && !orc)))
        return false;
    for (const struct ei_spark_type *c = t->child; c != NULL; c = c->next)
        if (o->format == EI_FILE_CSV || !can_hold(o, c))
            return false;
    if ((orc || avro || xml) &&
        (t->kind == EI_SPARK_CALENDAR || t->kind == EI_SPARK_VARIANT ||
         (t->kind == EI_SPARK_STRUCT && t->child == NULL) || (xml && ei_type_is_interval(t))))
        return false;
    if (orc)
        return t->kind > EI_SPARK_NULL;
    if (o->format == EI_FILE_TEXT)
        return t->kind == EI_SPARK_STRING;
    if (t->kind == EI_SPARK_NULL || t->kind == EI_SPARK_TIME || t->kind == EI_SPARK_VARIANT)
        return o->writing && (json || t->kind != EI_SPARK_VARIANT);
    return t->kind != EI_SPARK_UNKNOWN;
}

/* The name of a field that is there twice, at any depth, or NULL. */
static const char *repeated_name(const struct ei_spark_type *t) {
    struct ei_map seen = {0};
    const char *found = NULL;
    for (const struct ei_spark_type *c = t->child; c != NULL && found == NULL; c = c->next) {
        char *lower = ei_strdup(c->name);
        for (char *p = lower; p != NULL && *p != '\0'; p++)
            *p = (char)tolower((unsigned char)*p);
        found =
            lower != NULL && ei_map_put(&seen, lower, &seen) != NULL ? c->name : repeated_name(c);
        free(lower);
    }
    ei_map_release(&seen);
    return found;
}

static const char *no_avro_name(const struct ei_spark_type *t) {
    const char *found = NULL;
    for (t = t->child; t != NULL && found == NULL; t = t->next)
        found = t->name != NULL && !ei_avro_is_name(t->name) ? t->name : no_avro_name(t);
    return found;
}

static int check_fixed(struct ei_arena *a, enum ei_file_format format,
                       const struct ei_spark_type *schema, struct ei_error *e) {
    const struct ei_spark_type own = ei_schema_of_format(a, format);
    const struct ei_spark_type *t = schema->child, *wanted = own.child;
    for (; t != NULL && wanted != NULL && t->kind == wanted->kind && t->vector == wanted->vector;
         t = t->next)
        wanted = wanted->next;
    if (t == NULL && wanted == NULL)
        return 0;
    struct ei_buf text = {0};
    ei_spark_type_print(&own, &text);
    (void)ei_fail_as(e, EI_INVALID, EI_CONDITION_FILE_TYPE,
                     "The %s data source supports only the "
                     "columns %s",
                     ei_file_format_name(format), text.data);
    ei_buf_release(&text);
    return -1;
}

int ei_schema_check(struct ei_arena *a, const struct ei_file_options *o,
                    const struct ei_spark_type *schema, struct ei_error *e) {
    const char *twice = repeated_name(schema);
    if (twice != NULL)
        return ei_fail_as(e, EI_INVALID, EI_CONDITION_COLUMN_TWICE,
                          "The column `%s` already exists. Choose another "
                          "name or rename the existing column.",
                          twice);
    const char *odd = o->format == EI_FILE_AVRO && o->writing ? no_avro_name(schema) : NULL;
    if (odd != NULL)
        return ei_fail_as(
            e, EI_INVALID, EI_CONDITION_FILE_TYPE,
            "Avro cannot have the field `%s`: give it a name of letters, digits and underscores",
            odd);
    if (o->format >= EI_FILE_TEXT)
        return check_fixed(a, o->format, schema, e);
    for (const struct ei_spark_type *t = schema->child; t != NULL; t = t->next) {
        bool corrupt = !o->writing && o->corrupt_column != NULL && t->name != NULL &&
                       strcmp(t->name, o->corrupt_column) == 0;
        if (corrupt ? t->kind == EI_SPARK_STRING : can_hold(o, t))
            continue;
        struct ei_buf type = {0};
        ei_spark_type_print(t, &type);
        (void)ei_fail_as(e, EI_INVALID, EI_CONDITION_FILE_TYPE,
                         "The %s data source doesn't support "
                         "the column `%s` of the type %s",
                         ei_file_format_name(o->format), t->name, type.len > 0 ? type.data : "?");
        ei_buf_release(&type);
        return -1;
    }
    return 0;
}

/* ---- Parquet ---- */

static bool is_timestamp(enum ei_spark_kind k) {
    return k == EI_SPARK_TIMESTAMP || k == EI_SPARK_TIMESTAMP_NTZ;
}

static bool is_bytes(enum ei_spark_kind k) {
    return k == EI_SPARK_STRING || k == EI_SPARK_BINARY;
}

/* Does a cast keep every value? */
static bool widens(const struct ei_spark_type *from, const struct ei_spark_type *to) {
    bool integer = from->kind >= EI_SPARK_BYTE && from->kind <= EI_SPARK_LONG;
    int digits = !integer ? from->precision - from->scale : from->kind == EI_SPARK_LONG ? 20 : 10;
    if (to->kind == EI_SPARK_DECIMAL)
        return (integer || from->kind == EI_SPARK_DECIMAL) && to->scale >= from->scale &&
               to->precision - to->scale >= digits;
    if (to->kind == EI_SPARK_DOUBLE && from->kind != EI_SPARK_DOUBLE)
        return from->kind == EI_SPARK_FLOAT || (integer && from->kind != EI_SPARK_LONG);
    return from->kind == to->kind || from->kind == EI_SPARK_NULL ||
           (integer && to->kind > from->kind && to->kind <= EI_SPARK_LONG) ||
           (from->kind == EI_SPARK_DATE && to->kind == EI_SPARK_TIMESTAMP_NTZ);
}

static struct ei_spark_type *deep_copy(struct ei_arena *a, const struct ei_spark_type *t) {
    struct ei_spark_type *out = copy_of(a, t);
    const struct ei_spark_type **link = &out->child;
    out->name = t->name != NULL ? ei_arena_strndup(a, t->name, strlen(t->name)) : NULL;
    for (t = t->child; t != NULL; t = t->next) {
        struct ei_spark_type *child = deep_copy(a, t);
        *link = child;
        link = &child->next;
    }
    return out;
}

static int merge_members(struct ei_arena *a, struct ei_spark_type *t,
                         const struct ei_spark_type *other, bool widen, struct ei_error *e) {
    const struct ei_spark_type before = *t, **link = &t->child, *next = other->child;
    bool named = t->kind == EI_SPARK_STRUCT;
    for (const struct ei_spark_type *m = before.child; m != NULL; m = m->next) {
        struct ei_spark_type *own = copy_of(a, m);
        const struct ei_spark_type *same = named ? ei_schema_field(other, m->name) : next;
        next = next != NULL ? next->next : NULL;
        *link = own;
        link = &own->next;
        if (same != NULL && ei_schema_merge(a, own, same, widen, e) != 0)
            return named ? ei_wrap(e, "`%s`", m->name) : -1;
    }
    for (const struct ei_spark_type *m = other->child; named && m != NULL; m = m->next)
        if (ei_schema_field(&before, m->name) == NULL) {
            struct ei_spark_type *added = deep_copy(a, m);
            *link = added;
            link = &added->next;
        }
    return 0;
}

int ei_schema_merge(struct ei_arena *a, struct ei_spark_type *t, const struct ei_spark_type *other,
                    bool widen, struct ei_error *e) {
    if (ei_type_same(t, other))
        return 0;
    if (t->kind == other->kind && ei_type_is_nested(t))
        return merge_members(a, t, other, widen, e);
    widen |= t->kind == EI_SPARK_DECIMAL && other->kind == t->kind && t->scale == other->scale;
    if (!widen || (!widens(t, other) && !widens(other, t)))
        return ei_fail_as(e, EI_INVALID, EI_CONDITION_FILE_TYPE,
                          "its type %s cannot be merged with %s in the files before it",
                          ei_type_name(a, other), ei_type_name(a, t));
    if (widens(t, other)) {
        t->kind = other->kind;
        t->precision = other->precision;
        t->scale = other->scale;
    }
    return 0;
}

struct conversion {
    struct ei_arena arena;
    struct ei_buf *sql;
    const struct ei_value_fix *fixes;
    unsigned variables;
    bool narrows;
};

static const struct ei_value_fix *fix_of(const struct conversion *c,
                                         const struct ei_spark_type *t) {
    const struct ei_value_fix *fix = c->fixes;
    while (fix != NULL && fix->of != t)
        fix = fix->next;
    return fix;
}

static bool has_fix_inside(const struct conversion *c, const struct ei_spark_type *t) {
    for (t = t->child; t != NULL; t = t->next)
        if (fix_of(c, t) != NULL || has_fix_inside(c, t))
            return true;
    return false;
}

static bool convert(struct conversion *c, const char *value, const struct ei_spark_type *from,
                    const struct ei_spark_type *to);

/* Fields are matched by name. */
static bool convert_struct(struct conversion *c, const char *value,
                           const struct ei_spark_type *from, const struct ei_spark_type *to) {
    bool valid = true;
    ei_buf_printf(c->sql, "CASE WHEN %s IS NOT NULL THEN struct_pack(", value);
    for (const struct ei_spark_type *t = to->child; valid && t != NULL; t = t->next) {
        const struct ei_spark_type *stored = ei_schema_field(from, t->name);
        struct ei_buf field = {0};
        ei_buf_printf(&field, "struct_extract(%s, ", value);
        ei_buf_sql_string(&field, stored != NULL ? stored->name : "");
        ei_buf_putc(&field, ')');
        ei_buf_puts(c->sql, t == to->child ? "" : ", ");
        ei_buf_sql_ident(c->sql, t->name);
        ei_buf_puts(c->sql, " := ");
        valid = convert(c, field.data, stored, t);
        ei_buf_release(&field);
    }
    ei_buf_puts(c->sql, ") END");
    return valid;
}

static bool convert_list(struct conversion *c, const char *value, const struct ei_spark_type *from,
                         const struct ei_spark_type *to) {
    char *element = ei_asprintf("eider_e%u", c->variables++);
    bool map = to->kind == EI_SPARK_MAP, valid;
    ei_buf_printf(c->sql,
                  map ? "map_from_entries(list_transform(map_entries(%s), lambda %s: "
                      : "(list_transform(%s, lambda %s: ",
                  value, element);
    if (map) {
        char *key = ei_asprintf("%s.key", element), *item = ei_asprintf("%s.value", element);
        ei_buf_puts(c->sql, "struct_pack(key := ");
        valid = convert(c, key, from->child, to->child);
        ei_buf_puts(c->sql, ", value := ");
        valid = valid && convert(c, item, from->child->next, to->child->next);
        ei_buf_putc(c->sql, ')');
        free(key);
        free(item);
    } else {
        valid = convert(c, element, from->child, to->child);
    }
    ei_buf_puts(c->sql, "))");
    free(element);
    return valid;
}

static bool convert_fixed(struct conversion *c, const char *value, const struct ei_spark_type *from,
                          const struct ei_spark_type *to) {
    const char *type = ei_spark_type_text(&c->arena, to);
    if (from != NULL && strcmp(ei_spark_type_text(&c->arena, from), type) == 0 &&
        !has_fix_inside(c, from))
        ei_buf_puts(c->sql, value);
    else if (from != NULL && from->kind == to->kind && to->kind >= EI_SPARK_ARRAY)
        return (to->kind == EI_SPARK_STRUCT ? convert_struct : convert_list)(c, value, from, to);
    else if (from != NULL && is_timestamp(from->kind) && is_timestamp(to->kind))
        /* The stored number stays as it is, whatever the session's zone. */
        ei_buf_printf(c->sql, "make_timestamp%s(epoch_us(%s))",
                      to->kind == EI_SPARK_TIMESTAMP ? "tz" : "", value);
    else if (from != NULL && is_bytes(from->kind) && is_bytes(to->kind))
        ei_buf_printf(c->sql, "%scode(%s)", to->kind == EI_SPARK_STRING ? "de" : "en", value);
    else if (from == NULL || widens(from, to) ||
             (c->narrows && from->kind == EI_SPARK_INTEGER && ei_type_is_integral(to)))
        ei_buf_printf(c->sql, "CAST(%s AS %s)", from != NULL ? value : "NULL", type);
    else
        return false;
    return true;
}

static bool convert(struct conversion *c, const char *value, const struct ei_spark_type *from,
                    const struct ei_spark_type *to) {
    const struct ei_value_fix *fix = fix_of(c, from);
    char *fixed = fix != NULL ? ei_asprintf("%s%s%s", fix->before, value, fix->after) : NULL;
    bool valid = convert_fixed(c, fixed != NULL ? fixed : value, from, to);
    free(fixed);
    return valid;
}

/* Nanoseconds are cut off, where a cast would round them. */
static void put_stored(struct ei_buf *sql, const char *name, const char *type) {
    if (type == NULL) {
        ei_buf_puts(sql, "NULL");
        return;
    }
    bool local = strcmp(type, "TIMESTAMP_NS") == 0, instant = strcmp(type, "TIMESTAMPTZ_NS") == 0;
    if (local || instant)
        ei_buf_printf(sql, "make_timestamp%s(epoch_ns(", instant ? "tz" : "");
    ei_buf_sql_ident(sql, name);
    ei_buf_puts(sql, local || instant ? ") // 1000)" : "");
}

bool ei_schema_put_conversion(const char *name, const char *stored, struct ei_fixed_column fixed,
                              const char *wanted, struct ei_buf *sql) {
    struct conversion c = {.sql = sql, .fixes = fixed.fixes, .narrows = fixed.narrows};
    struct ei_buf value = {0};
    const char *seen = stored != NULL ? ei_spark_type_seen(&c.arena, stored) : NULL;
    const struct ei_spark_type to = ei_spark_type_read(&c.arena, wanted);
    bool valid = true;
    ei_buf_puts(&value, "CAST(");
    put_stored(&value, name, stored);
    if (seen == NULL || to.kind == EI_SPARK_UNKNOWN ||
        (c.fixes == NULL && strcmp(stored, wanted) == 0)) {
        ei_buf_printf(sql, "%s AS %s)", value.data, wanted);
    } else {
        const struct ei_spark_type from = ei_spark_type_read(&c.arena, seen);
        ei_buf_printf(&value, " AS %s)", seen);
        valid = convert(&c, value.data, c.fixes != NULL ? fixed.type : &from, &to);
    }
    ei_buf_release(&value);
    ei_arena_release(&c.arena);
    return valid;
}

static bool needs_footer(const struct ei_spark_type *t) {
    for (const struct ei_spark_type *c = t->child; c != NULL; c = c->next)
        if (c->metadata != NULL || needs_footer(c))
            return true;
    return t->vector || t->udt.at != NULL || ei_type_is_interval(t);
}

/* Spark believes the footer, so it must name the types that Eider stores. */
static struct ei_spark_type *as_stored(struct ei_arena *a, const struct ei_spark_type *t) {
    struct ei_spark_type *out = copy_of(a, t);
    const struct ei_spark_type **link = &out->child;
    out->kind = t->kind == EI_SPARK_VARIANT ? EI_SPARK_STRING
                : t->kind == EI_SPARK_NULL  ? EI_SPARK_INTEGER
                                            : t->kind;
    for (const struct ei_spark_type *c = t->child; c != NULL; c = c->next) {
        struct ei_spark_type *child = as_stored(a, c);
        *link = child;
        link = &child->next;
    }
    return out;
}

const char *ei_schema_footer(struct ei_arena *a, const struct ei_spark_type *columns) {
    struct ei_buf json = {0};
    if (!needs_footer(columns))
        return NULL;
    ei_type_json(as_stored(a, columns), &json);
    const char *kept = ei_arena_strndup(a, json.data, json.len);
    ei_buf_release(&json);
    return kept;
}
