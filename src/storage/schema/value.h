/* Typed values: bounds, partition values, defaults, constants of predicates, rows of metadata. */
#ifndef EIDER_SCHEMA_VALUE_H
#define EIDER_SCHEMA_VALUE_H

#include "foundation/base/buf.h"
#include "foundation/base/list.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

struct ei_field;

/* How a value is held. Its field says what it means. Zeroed is NULL. */
enum ei_value_kind {
    EI_VALUE_NULL,
    EI_VALUE_INTEGER, /* also booleans, days since 1970, microseconds and nanoseconds */
    EI_VALUE_REAL,    /* a float is held as the double that equals it */
    EI_VALUE_DECIMAL, /* unscaled, at the scale of its field */
    EI_VALUE_BYTES,   /* strings, binaries, and UUIDs as 16 bytes */
    EI_VALUE_ITEMS,   /* a struct's fields, a list's elements, or a map's key, value, key, ... */
};

typedef __int128 ei_unscaled __attribute__((aligned(8)));

/* It borrows what it points to. */
struct ei_value {
    enum ei_value_kind kind;
    uint32_t count; /* of bytes or items */
    union {
        int64_t integer;
        double real;
        ei_unscaled decimal;
        const char *bytes; /* followed by a NUL if this layer has allocated them */
        const struct ei_value *items;
    };
};

#define EI_NULL_VALUE ((struct ei_value){EI_VALUE_NULL})

static inline struct ei_value ei_value_integer(int64_t n) {
    return (struct ei_value){EI_VALUE_INTEGER, .integer = n};
}
static inline struct ei_value ei_value_real(double x) {
    return (struct ei_value){EI_VALUE_REAL, .real = x};
}
static inline struct ei_value ei_value_decimal(__int128 unscaled) {
    return (struct ei_value){EI_VALUE_DECIMAL, .decimal = unscaled};
}
static inline struct ei_value ei_value_bytes(const void *data, size_t len) {
    return (struct ei_value){EI_VALUE_BYTES, (uint32_t)len, .bytes = data};
}
static inline struct ei_value ei_value_string(const char *text) { /* NULL gives NULL */
    return text != NULL ? ei_value_bytes(text, strlen(text)) : EI_NULL_VALUE;
}
static inline struct ei_value ei_value_items(const struct ei_value *items, size_t count) {
    return (struct ei_value){EI_VALUE_ITEMS, (uint32_t)count, .items = items};
}
struct ei_value ei_value_map(struct ei_arena *a, struct ei_options pairs); /* borrows the texts */
struct ei_value ei_value_copy(struct ei_arena *a, struct ei_value v);      /* deep */

/* In SQL's order, with NULL first: bytes are unsigned, -0 equals 0, and NaN is the greatest. */
int ei_value_compare(struct ei_value a, struct ei_value b);

/* Reads a primitive value: 12.50, 1E+3, true, NaN, 2024-02-29, 10:00:00.5, a UUID with dashes, or a
 * timestamp with a blank or T and an optional offset, without which it is in UTC. Strings and
 * binaries are copied as they are. False: the text is not exactly a value of the type. */
bool ei_value_parse(struct ei_arena *a, const struct ei_field *type, const char *text, size_t len,
                    struct ei_value *out);
/* The reverse. A timestamp is "2024-02-29 10:00:00[.ffffff]" in UTC, and NULL is nothing. */
void ei_value_print(const struct ei_field *type, struct ei_value v, struct ei_buf *out);
/* Any value as a constant of DuckDB's SQL that has exactly the field's type. */
void ei_value_sql(const struct ei_field *type, struct ei_value v, struct ei_buf *out);

#endif
