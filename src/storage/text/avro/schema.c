#include "storage/text/avro/schema.h"

#include "foundation/base/map.h"
#include "foundation/base/mem.h"

#include <json-c/json.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define DECIMAL_DIGITS_MAX 38

/* Indexed by enum ei_avro_kind. */
static const struct {
    const char *avro, *sql;
} KINDS[] = {{"null", "INTEGER"}, {"boolean", "BOOLEAN"}, {"int", "INTEGER"}, {"long", "BIGINT"},
             {"float", "FLOAT"},  {"double", "DOUBLE"},   {"bytes", "BLOB"},  {"string", "VARCHAR"},
             {"fixed", "BLOB"},   {"enum", "VARCHAR"},    {"record", NULL},   {"array", NULL},
             {"map", NULL}};

static const struct {
    const char *name;
    enum ei_avro_kind kind;
    enum ei_avro_meaning meaning;
    bool millis, in_spark;
} TIMES[] = {
    {"date", EI_AVRO_INT, EI_AVRO_DATE, false, true},
    {"time-millis", EI_AVRO_INT, EI_AVRO_TIME, true, false},
    {"time-micros", EI_AVRO_LONG, EI_AVRO_TIME, false, true},
    {"timestamp-millis", EI_AVRO_LONG, EI_AVRO_INSTANT, true, true},
    {"timestamp-micros", EI_AVRO_LONG, EI_AVRO_INSTANT, false, true},
    {"timestamp-nanos", EI_AVRO_LONG, EI_AVRO_NANOS, false, false},
    {"local-timestamp-millis", EI_AVRO_LONG, EI_AVRO_LOCAL, true, true},
    {"local-timestamp-micros", EI_AVRO_LONG, EI_AVRO_LOCAL, false, true},
    {"local-timestamp-nanos", EI_AVRO_LONG, EI_AVRO_NANOS, false, false},
};

struct parser {
    struct ei_map named;                         /* full name -> its definition */
    struct json_object *open[EI_AVRO_DEPTH_MAX]; /* definitions that are being parsed */
    size_t depth, nodes;
    bool spark_types, any_record;
    struct ei_error *e;
};

static int parse(struct parser *p, struct json_object *o, const char *space,
                 struct ei_avro_node *n);

static struct json_object *member(struct json_object *o, const char *key, json_type type) {
    struct json_object *value = NULL;
    (void)json_object_object_get_ex(o, key, &value);
    return json_object_is_type(value, type) ? value : NULL;
}

static const char *text_of(struct json_object *o, const char *key) {
    struct json_object *value = member(o, key, json_type_string);
    return value != NULL ? json_object_get_string(value) : "";
}

static int lacks(const struct parser *p, const char *what) {
    return ei_fail(p->e, EI_INVALID, "its schema has %s", what);
}

static void make_children(struct ei_avro_node *n, size_t count) {
    n->children = ei_calloc(count + 1, sizeof *n->children);
    n->count = count;
}

static char *full_name(const char *name, const char *space) {
    bool is_full = strchr(name, '.') != NULL || space[0] == '\0';
    return is_full ? ei_strdup(name) : ei_asprintf("%s.%s", space, name);
}

static char *namespace_of(const char *full) {
    const char *dot = strrchr(full, '.');
    return ei_strndup(full, dot != NULL ? (size_t)(dot - full) : 0);
}

/* Returns the namespace of what is inside of it, for the caller to free. */
static char *define(struct parser *p, struct json_object *o, const char *space) {
    bool own = member(o, "namespace", json_type_string) != NULL;
    char *full = full_name(text_of(o, "name"), own ? text_of(o, "namespace") : space);
    char *inner = namespace_of(full);
    (void)ei_map_put(&p->named, full, o);
    free(full);
    return inner;
}

static int parse_reference(struct parser *p, const char *name, const char *space,
                           struct ei_avro_node *n) {
    char *full = full_name(name, space);
    struct json_object *o = ei_map_get(&p->named, full);
    char *inner = namespace_of(o != NULL ? full : name);
    o = o != NULL ? o : ei_map_get(&p->named, name);
    int rc =
        o != NULL ? 0 : ei_fail(p->e, EI_INVALID, "its schema names the unknown type %.100s", name);
    for (size_t i = 0; rc == 0 && i < p->depth; i++)
        if (p->open[i] == o)
            rc = ei_fail(p->e, EI_UNSUPPORTED,
                         "its record %.100s contains itself, which no SQL type can", name);
    if (rc == 0)
        rc = parse(p, o, inner, n);
    free(full);
    free(inner);
    return rc;
}

static int parse_fields(struct parser *p, struct json_object *o, const char *space,
                        struct ei_avro_node *n) {
    struct json_object *fields = member(o, "fields", json_type_array);
    if (fields == NULL || (json_object_array_length(fields) == 0 && !p->any_record))
        return lacks(p, "a record without fields");
    make_children(n, json_object_array_length(fields));
    for (size_t i = 0; i < n->count; i++) {
        struct json_object *field = json_object_array_get_idx(fields, i), *type = NULL;
        const char *name = text_of(field, "name");
        if (name[0] == '\0' || !json_object_object_get_ex(field, "type", &type))
            return lacks(p, "a field without a name or a type");
        for (size_t k = 0; k < i && !p->any_record; k++)
            if (strcasecmp(n->children[k].name, name) == 0)
                return ei_fail(p->e, EI_UNSUPPORTED, "it has two fields named %.100s, in any case",
                               name);
        struct json_object *id = member(field, "field-id", json_type_int);
        n->children[i].field_id = id != NULL ? json_object_get_int(id) : -1;
        n->children[i].name = ei_strdup(name);
        n->children[i].has_default = json_object_object_get(field, "default") != NULL;
        if (parse(p, type, space, &n->children[i]) != 0)
            return -1;
    }
    return 0;
}

static int parse_symbols(struct parser *p, struct json_object *o, struct ei_avro_node *n) {
    struct json_object *symbols = member(o, "symbols", json_type_array);
    size_t count = symbols != NULL ? json_object_array_length(symbols) : 0;
    p->nodes += count / 16; /* a long enum that is used often takes memory, too */
    n->symbols = ei_calloc(count + 1, sizeof *n->symbols);
    for (; n->count < count; n->count++) {
        struct json_object *symbol = json_object_array_get_idx(symbols, n->count);
        if (!json_object_is_type(symbol, json_type_string))
            return lacks(p, "an enum with a symbol that is no string");
        n->symbols[n->count] = ei_strdup(json_object_get_string(symbol));
    }
    return 0;
}

static int parse_named(struct parser *p, struct json_object *o, const char *space,
                       struct ei_avro_node *n) {
    char *inner = define(p, o, space);
    struct json_object *size = member(o, "size", json_type_int);
    int rc = 0;
    if (n->kind == EI_AVRO_RECORD)
        rc = parse_fields(p, o, inner, n);
    else if (n->kind == EI_AVRO_ENUM)
        rc = parse_symbols(p, o, n);
    else if (size == NULL || json_object_get_int(size) < 0)
        rc = lacks(p, "a fixed without a size");
    else
        n->size = (size_t)json_object_get_int(size);
    free(inner);
    return rc;
}

/* The specification asks to ignore a logical type that is unknown or does not fit. */
static int parse_meaning(const struct parser *p, struct json_object *o, struct ei_avro_node *n) {
    const char *name = text_of(o, "logicalType"), *spark = text_of(o, "spark.sql.catalyst.type");
    if (spark[0] != '\0' && n->spark_type == NULL &&
        (n->kind == EI_AVRO_INT || n->kind == EI_AVRO_LONG))
        n->spark_type = ei_strdup(spark);
    for (size_t i = 0; i < EI_ARRAY_LEN(TIMES); i++)
        if (strcmp(TIMES[i].name, name) == 0 && TIMES[i].kind == n->kind &&
            (TIMES[i].in_spark || !p->spark_types)) {
            n->meaning = TIMES[i].meaning;
            n->millis = TIMES[i].millis;
        }
    if (strcmp(name, "decimal") != 0 || (n->kind != EI_AVRO_BYTES && n->kind != EI_AVRO_FIXED))
        return 0;
    n->precision = json_object_get_int(member(o, "precision", json_type_int));
    n->scale = json_object_get_int(member(o, "scale", json_type_int));
    if (n->precision > DECIMAL_DIGITS_MAX)
        return ei_fail(p->e, EI_UNSUPPORTED, "it has decimals of %d digits; %d can be read",
                       n->precision, DECIMAL_DIGITS_MAX);
    if (n->precision > 0 && n->scale >= 0 && n->scale <= n->precision)
        n->meaning = EI_AVRO_DECIMAL;
    return 0;
}

static int parse_union(struct parser *p, struct json_object *o, const char *space,
                       struct ei_avro_node *n) {
    n->kind = EI_AVRO_UNION;
    make_children(n, json_object_array_length(o));
    for (size_t i = 0; i < n->count; i++) {
        if (parse(p, json_object_array_get_idx(o, i), space, &n->children[i]) != 0)
            return -1;
        if (n->children[i].kind == EI_AVRO_UNION)
            return lacks(p, "a union in a union");
    }
    return n->count > 0 ? 0 : lacks(p, "an empty union");
}

static int parse_type(struct parser *p, struct json_object *o, const char *space,
                      struct ei_avro_node *n) {
    if (json_object_is_type(o, json_type_array))
        return parse_union(p, o, space, n);
    bool bare = json_object_is_type(o, json_type_string);
    struct json_object *type = bare ? o : NULL;
    if (!bare && (!json_object_object_get_ex(o, "type", &type) || type == NULL))
        return lacks(p, "something that is no type");
    if (!json_object_is_type(type, json_type_string))
        return parse(p, type, space, n);
    const char *name = json_object_get_string(type);
    size_t kind = 0, kinds = bare ? EI_AVRO_FIXED : EI_ARRAY_LEN(KINDS);
    while (kind < kinds && strcmp(KINDS[kind].avro, name) != 0)
        kind++;
    if (kind == kinds)
        return parse_reference(p, name, space, n);
    n->kind = (enum ei_avro_kind)kind;
    if (n->kind == EI_AVRO_ARRAY) {
        make_children(n, 1);
        return parse(p, json_object_object_get(o, "items"), space, &n->children[0]);
    }
    if (n->kind == EI_AVRO_MAP) {
        make_children(n, 2);
        n->children[0].kind = EI_AVRO_STRING;
        return parse(p, json_object_object_get(o, "values"), space, &n->children[1]);
    }
    if (n->kind >= EI_AVRO_FIXED && parse_named(p, o, space, n) != 0)
        return -1;
    return bare ? 0 : parse_meaning(p, o, n);
}

static int parse(struct parser *p, struct json_object *o, const char *space,
                 struct ei_avro_node *n) {
    if (p->depth == EI_AVRO_DEPTH_MAX || ++p->nodes > EI_AVRO_NODES_MAX)
        return ei_fail(p->e, EI_LIMIT, "its schema has more than %d types or %d levels",
                       EI_AVRO_NODES_MAX, EI_AVRO_DEPTH_MAX);
    p->open[p->depth++] = o;
    int rc = parse_type(p, o, space, n);
    p->depth--;
    return rc;
}

static int parse_root(struct parser p, const char *json, size_t len, struct ei_avro_node *root) {
    struct json_tokener *tokener = json_tokener_new_ex(4 * EI_AVRO_DEPTH_MAX);
    struct json_object *o = json_tokener_parse_ex(tokener, json, (int)EI_MIN(len, (size_t)INT_MAX));
    json_tokener_free(tokener);
    *root = (struct ei_avro_node){0};
    int rc = o != NULL ? parse(&p, o, "", root) : ei_fail(p.e, EI_INVALID, "its schema is no JSON");
    if (rc == 0 && root->kind != EI_AVRO_RECORD) {
        struct ei_avro_node value = *root;
        *root = (struct ei_avro_node){.kind = EI_AVRO_RECORD, .wraps = true};
        make_children(root, 1);
        root->children[0] = value;
        root->children[0].name = ei_strdup("value");
    }
    ei_map_release(&p.named);
    json_object_put(o);
    return rc;
}

int ei_avro_schema_parse(const char *json, size_t len, bool spark_types, struct ei_avro_node *root,
                         struct ei_error *e) {
    return parse_root((struct parser){.spark_types = spark_types, .e = e}, json, len, root);
}

int ei_avro_schema_parse_any(const char *json, size_t len, struct ei_avro_node *root,
                             struct ei_error *e) {
    return parse_root((struct parser){.any_record = true, .e = e}, json, len, root);
}

void ei_avro_schema_release(struct ei_avro_node *root) {
    for (size_t i = 0; i < root->count; i++)
        if (root->symbols != NULL)
            free(root->symbols[i]);
        else
            ei_avro_schema_release(&root->children[i]);
    free(root->symbols);
    free(root->children);
    free(root->name);
    free(root->spark_type);
    *root = (struct ei_avro_node){0};
}

/* ---- SQL types ---- */

const struct ei_avro_node *ei_avro_essence(const struct ei_avro_node *n) {
    const struct ei_avro_node *found[2] = {NULL, NULL};
    size_t count = 0;
    if (n->kind != EI_AVRO_UNION)
        return n;
    for (size_t i = 0; i < n->count; i++)
        if (n->children[i].kind != EI_AVRO_NULL)
            found[count++ > 0] = &n->children[i];
    if (count <= 1)
        return count == 1 ? found[0] : &n->children[0];
    const struct ei_avro_node *narrow = found[found[0]->kind > found[1]->kind];
    const struct ei_avro_node *wide = found[found[0]->kind <= found[1]->kind];
    bool widens = (narrow->kind == EI_AVRO_INT && wide->kind == EI_AVRO_LONG) ||
                  (narrow->kind == EI_AVRO_FLOAT && wide->kind == EI_AVRO_DOUBLE);
    bool plain = narrow->meaning == EI_AVRO_PLAIN && wide->meaning == EI_AVRO_PLAIN;
    return count == 2 && widens && plain ? wide : n;
}

static void print_struct(const struct ei_avro_node *n, struct ei_buf *out) {
    size_t members = 0;
    for (size_t i = 0; i < n->count; i++) {
        if (n->kind == EI_AVRO_UNION && n->children[i].kind == EI_AVRO_NULL)
            continue;
        ei_buf_puts(out, members == 0 ? "STRUCT(" : ", ");
        if (n->kind == EI_AVRO_UNION)
            ei_buf_printf(out, "member%zu", members);
        else
            ei_buf_sql_ident(out, n->children[i].name);
        members++;
        ei_buf_putc(out, ' ');
        ei_avro_type_print(&n->children[i], out);
    }
    ei_buf_putc(out, ')');
}

void ei_avro_type_print(const struct ei_avro_node *n, struct ei_buf *out) {
    static const char *const MEANINGS[] = {[EI_AVRO_DATE] = "DATE",
                                           [EI_AVRO_TIME] = "TIME",
                                           [EI_AVRO_INSTANT] = "TIMESTAMP WITH TIME ZONE",
                                           [EI_AVRO_LOCAL] = "TIMESTAMP",
                                           [EI_AVRO_NANOS] = "TIMESTAMP_NS"};
    n = ei_avro_essence(n);
    if (n->meaning == EI_AVRO_DECIMAL) {
        ei_buf_printf(out, "DECIMAL(%d,%d)", n->precision, n->scale);
    } else if (n->meaning != EI_AVRO_PLAIN) {
        ei_buf_puts(out, MEANINGS[n->meaning]);
    } else if (n->kind == EI_AVRO_ARRAY) {
        ei_avro_type_print(&n->children[0], out);
        ei_buf_puts(out, "[]");
    } else if (n->kind == EI_AVRO_MAP) {
        ei_buf_puts(out, "MAP(VARCHAR, ");
        ei_avro_type_print(&n->children[1], out);
        ei_buf_putc(out, ')');
    } else if (n->kind == EI_AVRO_RECORD || n->kind == EI_AVRO_UNION) {
        print_struct(n, out);
    } else {
        ei_buf_puts(out, KINDS[n->kind].sql);
    }
}
