/* The columns that each file format can have. */
#ifndef EIDER_SPARK_FILES_SCHEMA_H
#define EIDER_SPARK_FILES_SCHEMA_H

#include "sql/runtime/files/options.h"

/* A table needs a column, so files that have none get this one. */
#define EI_NO_COLUMNS "eider none"
/* With the option footerSchema, the name of a last column may be this and ei_schema_footer's JSON.
 */
#define EI_FOOTER_COLUMN "eider footer "
/* DuckDB's tables have no type for a partition column that is always NULL; no file has this one. */
#define EI_VOID_STAND_IN "BIT"
/* The name of the column of an inference whose files are too young to be told from their next
 * versions. Any other name identifies the files. */
#define EI_UNSETTLED_FILES "unsettled"

/* In any case; NULL if there is none. */
const struct ei_spark_type *ei_schema_field(const struct ei_spark_type *schema, const char *name);
struct ei_spark_type ei_schema_without(struct ei_arena *a, const struct ei_spark_type *schema,
                                       const struct ei_spark_type *fields);
/* Of text, binary and LIBSVM files. */
struct ei_spark_type ei_schema_of_format(struct ei_arena *a, enum ei_file_format format);
/* Can the format be read or written, as the options say, with these columns? */
int ei_schema_check(struct ei_arena *a, const struct ei_file_options *o,
                    const struct ei_spark_type *schema, struct ei_error *e);
/* Adds the fields of another file, by name. widen: numbers get a type that holds both. */
int ei_schema_merge(struct ei_arena *a, struct ei_spark_type *t, const struct ei_spark_type *other,
                    bool widen, struct ei_error *e);

/* ---- Parquet; types are DuckDB's texts ---- */

/* SQL around a value that Spark reads differently from DuckDB. */
struct ei_value_fix {
    const struct ei_spark_type *of; /* the column's type, or one inside it */
    const char *before, *after;
    const struct ei_value_fix *next;
};
/* A column of one file as Spark reads it. Without fixes, it is as DuckDB reads it. */
struct ei_fixed_column {
    const struct ei_spark_type *type;
    const struct ei_value_fix *fixes;
    bool narrows; /* the format stores bytes and shorts as integers */
};
/* Appends the SQL that reads a column as another type. stored NULL: the file lacks it. False: Spark
 * does not read the one as the other. */
bool ei_schema_put_conversion(const char *name, const char *stored, struct ei_fixed_column fixed,
                              const char *wanted, struct ei_buf *sql);

/* Spark's schema as JSON for the footer of a Parquet file. NULL: Parquet's own types say it all. */
const char *ei_schema_footer(struct ei_arena *a, const struct ei_spark_type *columns);

#endif
