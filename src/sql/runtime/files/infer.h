/* Types from values, by Spark's rules. Each task looks at its part of the files and returns a
 * summary; merged in the order of the files, the summaries give the schema.
 *
 * A summary is JSON whose strings name types: {"a":"long","b":["double"]}. The columns of CSV are
 * the fields "0", "1", ...; the width of LIBSVM's vectors is a number. */
#ifndef EIDER_SPARK_FILES_INFER_H
#define EIDER_SPARK_FILES_INFER_H

#include "sql/runtime/files/json_lex.h"

#define EI_INFER_FIELDS_MAX 20480

/* The type that all values seen so far at one place fit. */
struct ei_guess {
    enum ei_spark_kind kind;
    uint8_t precision, scale;
    struct ei_chars name;
    struct ei_guess *child, *last_child, *next; /* an array has one child, a struct its fields */
    struct ei_guess *follower;                  /* the field that came behind this one last time */
    struct ei_map by_name;
    uint64_t visit;             /* XML: the last element that had this field */
    struct ei_guess *allocated; /* the one that was created before */
};

struct ei_inference {
    const struct ei_file_options *options;
    const struct ei_file_clock *clock;
    struct ei_arena arena;
    struct ei_json_lexer lexer;
    struct ei_guess *root, *newest;
    size_t count;
    uint64_t visits;
    int64_t features; /* of LIBSVM */
    bool too_large;   /* too many fields, or too deep */
};

/* `clock` may be NULL where summaries are only merged. */
void ei_inference_init(struct ei_inference *n, const struct ei_file_options *o,
                       const struct ei_file_clock *clock);
void ei_inference_release(struct ei_inference *n);

void ei_infer_csv(struct ei_inference *n, const struct ei_chars *fields, size_t count);
/* False: the record is malformed. */
bool ei_infer_json(struct ei_inference *n, struct ei_chars record);
void ei_infer_corrupt_column(struct ei_inference *n);
void ei_infer_merge(struct ei_inference *n, const char *summary);

/* -1 and *e if a limit was exceeded. */
int ei_infer_summary(const struct ei_inference *n, struct ei_buf *out, struct ei_error *e);
/* The schema of JSON and XML files. */
struct ei_spark_type ei_infer_json_schema(const struct ei_inference *n, struct ei_arena *a);
/* The schema of CSV files whose first record has these fields. */
struct ei_spark_type ei_infer_csv_schema(const struct ei_inference *n, const struct ei_chars *first,
                                         size_t count, struct ei_arena *a);

struct ei_guess *ei_guess_create(struct ei_inference *n);
/* NULL: there are too many. */
struct ei_guess *ei_guess_add_field(struct ei_inference *n, struct ei_guess *of, const char *name);
/* To a flat type that holds both. */
void ei_guess_widen(const struct ei_file_options *o, struct ei_guess *g,
                    const struct ei_guess *seen);
/* Widens a number to hold another one; false if one of them is none. */
bool ei_guess_widen_number(struct ei_guess *g, const struct ei_guess *other);

#endif
