/* The schema of a table: a tree of fields in an arena, whose root is a struct without a name. */
#ifndef EIDER_SCHEMA_SCHEMA_H
#define EIDER_SCHEMA_SCHEMA_H

#include "foundation/base/error.h"
#include "storage/schema/value.h"

struct ei_spark_type;

/* X(name, kind of its values, DuckDB's type, Spark's kind) */
#define EI_FIELD_TYPES(X)                                                                          \
    X(VOID, NULL, "INTEGER", NULL)                                                                 \
    X(BOOLEAN, INTEGER, "BOOLEAN", BOOLEAN)                                                        \
    X(BYTE, INTEGER, "TINYINT", BYTE)                                                              \
    X(SHORT, INTEGER, "SMALLINT", SHORT)                                                           \
    X(INT, INTEGER, "INTEGER", INTEGER)                                                            \
    X(LONG, INTEGER, "BIGINT", LONG)                                                               \
    X(FLOAT, REAL, "FLOAT", FLOAT)                                                                 \
    X(DOUBLE, REAL, "DOUBLE", DOUBLE)                                                              \
    X(DECIMAL, DECIMAL, "DECIMAL", DECIMAL)                                                        \
    X(DATE, INTEGER, "DATE", DATE)                                                                 \
    X(TIME, INTEGER, "TIME", TIME)                                                                 \
    X(TIMESTAMP, INTEGER, "TIMESTAMP", TIMESTAMP_NTZ)                                              \
    X(TIMESTAMPTZ, INTEGER, "TIMESTAMP WITH TIME ZONE", TIMESTAMP)                                 \
    X(TIMESTAMP_NS, INTEGER, "TIMESTAMP_NS", TIMESTAMP_NTZ)                                        \
    X(TIMESTAMPTZ_NS, INTEGER, "TIMESTAMPTZ_NS", TIMESTAMP)                                        \
    X(STRING, BYTES, "VARCHAR", STRING)                                                            \
    X(BINARY, BYTES, "BLOB", BINARY)                                                               \
    X(FIXED, BYTES, "BLOB", BINARY)                                                                \
    X(UUID, BYTES, "UUID", STRING)                                                                 \
    X(VARIANT, BYTES, "JSON", VARIANT)                                                             \
    X(STRUCT, ITEMS, "STRUCT", STRUCT)                                                             \
    X(LIST, ITEMS, "", ARRAY)                                                                      \
    X(MAP, ITEMS, "MAP", MAP)

enum ei_field_type {
#define X(name, value, duck, spark) EI_FIELD_##name,
    EI_FIELD_TYPES(X)
#undef X
};

#define EI_FIELD_DEPTH_MAX 32 /* whoever parses a schema checks it */

struct ei_field_list {
    struct ei_field *items;
    size_t count;
};

struct ei_field {
    const char *name; /* in a list "element"; in a map "key" and "value" */
    enum ei_field_type type;
    /* Unique in the schema. Predicates, statistics and partition fields refer to it, so a format
     * that stores none calls ei_schema_number. */
    int32_t id;
    bool required;
    uint8_t precision, scale; /* DECIMAL */
    uint32_t length;          /* FIXED */
    struct ei_field_list children;

    const char *physical_name;       /* in data files; NULL: its name */
    struct ei_strings mapped_names;  /* in data files without field ids: Iceberg's name mapping */
    struct ei_value initial_default; /* in files that lack the field */
    struct ei_value write_default;
    const char *comment;  /* or NULL */
    const char *metadata; /* a JSON object, as Spark shows it in a StructField; or NULL */
    const char *udt;      /* of a user-defined type of Spark: its JSON; or NULL */
};

enum ei_value_kind ei_field_value_kind(const struct ei_field *f);
static inline const char *ei_field_physical_name(const struct ei_field *f) {
    return f->physical_name != NULL ? f->physical_name : f->name;
}
/* Each returns NULL if there is none. A name matches in any case, but an exact match wins. */
const struct ei_field *ei_field_child(const struct ei_field *parent, const char *name);
const struct ei_field *ei_schema_find(const struct ei_field *root, int32_t id); /* at any depth */
/* The fields from a column down to the one with this id. Returns how many, or 0. */
size_t ei_schema_path(const struct ei_field *root, int32_t id,
                      const struct ei_field *path[EI_FIELD_DEPTH_MAX]);
int32_t ei_schema_max_id(const struct ei_field *root);
/* Numbers the fields below the root whose id is 0, from last_id + 1: a struct's own fields first,
 * then what they contain. Returns the last id. */
int32_t ei_schema_number(struct ei_field *root, int32_t last_id);
struct ei_field ei_field_copy(struct ei_arena *a, const struct ei_field *f); /* deep */
/* Compares types and the names inside them; not ids, nullability or the two own names. */
bool ei_field_same_type(const struct ei_field *a, const struct ei_field *b);

/* ---- Other type systems. Fields that come from them have no ids. ---- */

void ei_field_put_duck_type(const struct ei_field *f, struct ei_buf *out);
const char *ei_field_duck_type(struct ei_arena *a, const struct ei_field *f);
/* With nullability and metadata, which includes the comment. */
const struct ei_spark_type *ei_field_spark_type(struct ei_arena *a, const struct ei_field *f);
/* EI_UNSUPPORTED, which names the field: a table cannot hold the type. */
int ei_field_of_spark(struct ei_arena *a, const char *name, const struct ei_spark_type *type,
                      struct ei_field *out, struct ei_error *e);
int ei_field_of_duck(struct ei_arena *a, const char *name, const char *type, struct ei_field *out,
                     struct ei_error *e);
/* For schemas in the source, in Spark's DDL: "version BIGINT NOT NULL, tags MAP<STRING,STRING>". */
struct ei_field ei_schema_of_ddl(struct ei_arena *a, const char *ddl);

/* ---- Rows in memory. Zeroed is empty. ---- */

struct ei_table_rows {
    struct ei_field schema;
    struct ei_value *items; /* each has the values of one row as its items */
    size_t count;
    struct ei_arena memory; /* of all of it */
};
/* Copies one value for each column. */
void ei_table_rows_add(struct ei_table_rows *rows, const struct ei_value *values);
void ei_table_rows_release(struct ei_table_rows *rows);

/* Of properties and options. The last one with this key, in any case, counts. NULL: there is none.
 */
const char *ei_property(struct ei_options properties, const char *key);

#endif
