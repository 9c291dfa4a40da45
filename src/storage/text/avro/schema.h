/* An Avro schema as a tree, and the SQL types that it stands for. A named type is expanded at each
 * place where it is used, so a node has one parent. */
#ifndef EIDER_TEXT_AVRO_SCHEMA_H
#define EIDER_TEXT_AVRO_SCHEMA_H

#include "foundation/base/buf.h"
#include "foundation/base/error.h"

#include <stdbool.h>
#include <stddef.h>

#define EI_AVRO_DEPTH_MAX 64
#define EI_AVRO_NODES_MAX 20000

/* How a value is encoded. */
enum ei_avro_kind {
    EI_AVRO_NULL,
    EI_AVRO_BOOLEAN,
    EI_AVRO_INT,
    EI_AVRO_LONG,
    EI_AVRO_FLOAT,
    EI_AVRO_DOUBLE,
    EI_AVRO_BYTES,
    EI_AVRO_STRING,
    EI_AVRO_FIXED,
    EI_AVRO_ENUM,
    EI_AVRO_RECORD,
    EI_AVRO_ARRAY,
    EI_AVRO_MAP,
    EI_AVRO_UNION,
};

/* What it means. Times are converted to microseconds unless their name says otherwise. */
enum ei_avro_meaning {
    EI_AVRO_PLAIN,
    EI_AVRO_DECIMAL,
    EI_AVRO_DATE,
    EI_AVRO_TIME,
    EI_AVRO_INSTANT,
    EI_AVRO_LOCAL,
    EI_AVRO_NANOS,
};

struct ei_avro_column;

struct ei_avro_node {
    enum ei_avro_kind kind;
    enum ei_avro_meaning meaning;
    char *name;       /* of the field that it is; else NULL */
    int field_id;     /* of such a field, in Iceberg; -1: it has none */
    char *spark_type; /* of an int or a long that Spark has marked as an interval; else NULL */
    bool has_default; /* of such a field, other than null */
    bool wraps;       /* a root that stands for its one field */
    bool millis;      /* a time */
    int precision, scale;
    size_t size;                   /* of a fixed */
    char **symbols;                /* of an enum: `count` */
    struct ei_avro_node *children; /* fields, branches, the item; key and value of a map: `count` */
    size_t count;
    struct ei_avro_column *target; /* where its values go (decode.h); NULL: they are skipped */
};

/* The root is always a record: any other type becomes its one field, `value`. spark_types: times
 * for which Spark has no type stay numbers. *root is to be released on failure, too. */
int ei_avro_schema_parse(const char *json, size_t len, bool spark_types, struct ei_avro_node *root,
                         struct ei_error *e);
/* For a reader that makes no SQL types: a record may be empty, or have names that differ by case.
 */
int ei_avro_schema_parse_any(const char *json, size_t len, struct ei_avro_node *root,
                             struct ei_error *e);
void ei_avro_schema_release(struct ei_avro_node *root);

/* The branch that says what a union's values are: the one that is not null, or the wider of
 * int and long, float and double. Other unions, which become structs, and other nodes give
 * themselves. */
const struct ei_avro_node *ei_avro_essence(const struct ei_avro_node *n);
void ei_avro_type_print(const struct ei_avro_node *n, struct ei_buf *out);

#endif
