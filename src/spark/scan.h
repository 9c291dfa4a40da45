/* What spark.read says, between the files that read it. Private to spark/. */
#ifndef EIDER_SPARK_SCAN_H
#define EIDER_SPARK_SCAN_H

#include "spark/internal.h"

enum ei_scan_format { EI_SCAN_PARQUET, EI_SCAN_CSV, EI_SCAN_JSON, EI_SCAN_LINES, EI_SCAN_TABLE };

struct ei_scan {
    enum ei_scan_format format;
    const char *name;                   /* of the format */
    const struct ei_spark_type *schema; /* that the program gives, or NULL */
    struct ei_buf paths;
    size_t path_count;
    struct ei_buf options; /* DuckDB's */
    bool header, infer, merge, trim_left, trim_right, recursive;
    const char *base, *mode, *pattern, *date_format, *time_format; /* options, or NULL */
    const char *folder;                                            /* the last one that is read */
    const struct ei_spark_part *parts;                             /* of folders key=value in it */
};

/* Do folders name=... make this column? NULL: none do. */
const struct ei_spark_part *ei_spark_part(const struct ei_scan *s, const char *name);
/* given.c: the columns that the program's schema names, over those that are there. */
int ei_spark_given(struct ei_spark_reader *r, const struct ei_scan *s,
                   const struct ei_spark_relation *there, struct ei_spark_relation *out);
bool ei_spark_mode_is(const struct ei_scan *s, const char *mode);
/* A csv file's text as this type; what cannot be read is NULL, unless the program wants an error.
 */
int ei_spark_from_text(struct ei_spark_reader *r, const struct ei_scan *s,
                       const struct ei_spark_column *c, const char *type, const char **sql);
/* scan_csv.c. `call`: "read_csv(paths, options", still open. NULL: failed, or to be learnt first.
 */
char *ei_spark_csv_from(struct ei_spark_reader *r, const struct ei_scan *s, const char *call);
/* Columns of text get the types that all their values fit. */
int ei_spark_csv_infer(struct ei_spark_reader *r, const struct ei_scan *s,
                       struct ei_spark_relation *rel);

#endif
