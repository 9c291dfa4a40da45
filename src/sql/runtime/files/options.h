/* How Spark's file formats are read and written. The options travel as one text,
 * "format=csv&header=true&sep=%3B", from the plan of a program to the tasks. Of two equal keys the
 * later one counts. */
#ifndef EIDER_SPARK_FILES_OPTIONS_H
#define EIDER_SPARK_FILES_OPTIONS_H

#include "foundation/base/error.h"
#include "sql/runtime/types/type.h"
#include "storage/text/orc/format.h"

enum ei_file_format {
    EI_FILE_PARQUET,
    EI_FILE_CSV,
    EI_FILE_JSON,
    EI_FILE_XML,
    EI_FILE_ORC,
    EI_FILE_AVRO,
    EI_FILE_TEXT, /* it and those below have fixed columns; those below cannot be written */
    EI_FILE_BINARY,
    EI_FILE_LIBSVM,
    EI_FILE_FORMATS,
};
const char *ei_file_format_name(enum ei_file_format format);
enum ei_file_format ei_file_format_find(const char *name); /* EI_FILE_FORMATS: unknown */
/* Text with typed values, which functions such as from_json() read too. */
static inline bool ei_file_has_records(enum ei_file_format format) {
    return format >= EI_FILE_CSV && format <= EI_FILE_XML;
}

enum ei_file_mode { EI_FILE_PERMISSIVE, EI_FILE_DROP_MALFORMED, EI_FILE_FAIL_FAST };
enum ei_rebase_mode { EI_REBASE_CORRECTED, EI_REBASE_LEGACY, EI_REBASE_EXCEPTION };
enum ei_stray_quote { EI_STRAY_TO_DELIMITER, EI_STRAY_TO_QUOTE, EI_STRAY_SKIP, EI_STRAY_FAIL };
enum ei_charset {
    EI_UTF8,
    EI_ASCII,
    EI_LATIN1,
    EI_UTF16, /* this one and those below have no line ends of one byte */
    EI_UTF16BE,
    EI_UTF16LE,
    EI_UTF32,
};
enum ei_file_codec {
    EI_CODEC_NONE,
    EI_CODEC_GZIP,
    EI_CODEC_BZIP2,
    EI_CODEC_DEFLATE,
    EI_CODEC_ZSTD
};

/* A text is NULL unless it was given or has a default. */
struct ei_file_options {
    enum ei_file_format format;
    bool writing;

    /* Eider's own. */
    const char *schema_text;
    const struct ei_spark_type *schema; /* a struct, or NULL */
    bool infer_task;                    /* the rows are summaries of types (infer.h) */
    const char *inferred;               /* the merged summary of all files */
    const char *header_line;            /* CSV inference ignores lines that equal it */
    const char *partition_by;           /* of a table: see ei_file_names_add */
    const char *path;                   /* of a table */
    const char *columns;                /* the names of those that are written, likewise */
    const char *spark_schema;           /* as JSON, where DuckDB's types say less; or NULL */
    bool footer_schema;                 /* see EI_FOOTER_COLUMN */
    bool replaces_model;                /* OVERWRITE may remove directories */
    bool from_sql;                      /* Eider's own SQL reads or writes: see sql_options.h */
    bool of_table;                      /* a path that does not exist has no files */
    bool success_file;                  /* _SUCCESS is written */
    bool one_task;                      /* writes all rows */
    int64_t max_file_rows;              /* 0 or less: no limit */

    /* Which files are read. */
    const char *base_path, *glob_filter, *modified_before, *modified_after;
    bool recursive, infer_partition_types, ignore_missing, ignore_corrupt;

    const char *zone, *date_format, *timestamp_format, *ntz_format, *time_fallback;
    int64_t legacy_today; /* not 0: the first two patterns are old ones (native/legacy_time.h) */
    const char *corrupt_column, *line_end, *encoding, *compression;
    enum ei_file_mode mode;
    enum ei_charset charset;
    enum ei_file_codec codec;
    bool multi_line, merge_schema, whole_text, dense, dynamic_overwrite;
    int64_t features;
    const char *avro_schema;
    enum ei_rebase_mode datetime_rebase, int96_rebase; /* of files that do not say */

    /* CSV; a character that is 0 is switched off. */
    const char *delimiter, *null_value, *empty_value, *nan, *infinity, *minus_infinity;
    char quote, escape, escape_escape, comment;
    bool header, infer_schema, prefer_date, enforce_schema, column_pruning;
    bool trim_left, trim_right, quote_all, escape_quotes;
    enum ei_stray_quote stray_quote;
    int64_t max_columns, max_chars;

    /* JSON */
    bool primitives_as_string, prefer_decimal, infer_timestamp, drop_null_fields, omit_nulls;
    bool allow_comments, allow_bare_names, allow_single_quotes, allow_leading_zeros;
    bool allow_any_escape, allow_controls, allow_non_numbers;

    /* XML also has null_value, trim_left, infer_schema, prefer_date and prefer_decimal. */
    struct {
        const char *row_tag; /* NULL: the children of the root are read */
        const char *prefix, *value_tag, *wildcard, *root_tag, *item_tag, *declaration, *indent;
        bool exclude_attributes, ignore_namespace, validate_names;
    } xml;
    struct {
        const char *zone; /* stands for that of Spark's JVM */
        bool positional;
        enum ei_orc_codec codec;
        int64_t stripe_bytes, chunk_bytes, stride;
    } orc;
    struct {
        const char *name, *space;
        int level;
    } avro;
};

void ei_file_options_add(struct ei_buf *text, const char *key, const char *value);
/* The texts of *out live in the arena. */
int ei_file_options_parse(struct ei_arena *a, const char *text, bool writing,
                          struct ei_file_options *out, struct ei_error *e);
/* Can a task begin to read behind any "\n"? Otherwise each file is read as one text. */
bool ei_file_splits_at_lines(const struct ei_file_options *o);
/* The time zone of the values inside the files. */
static inline const char *ei_file_value_zone(const struct ei_file_options *o) {
    return o->format == EI_FILE_ORC ? o->orc.zone : o->zone;
}
const char *ei_file_codec_ending(enum ei_file_codec codec); /* ".gz" */

/* A list of names as one text. ei_file_names_next returns NULL at its end. */
void ei_file_names_add(struct ei_buf *list, const char *name);
const char *ei_file_names_next(struct ei_arena *a, const char **list);

/* Appends the text with "%XX" for each byte that `escaped` selects, and the reverse. */
void ei_percent_encode(struct ei_buf *out, const char *text, bool (*escaped)(unsigned char c));
char *ei_percent_decode(struct ei_arena *a, const char *text, size_t len);

#endif
