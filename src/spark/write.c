/* df.write: a COPY into a folder, or a table. */
#include "base/mem.h"
#include "spark/internal.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { APPEND = 1, OVERWRITE, ERROR_IF_EXISTS, IGNORE }; /* SaveMode */

enum format { PARQUET, CSV, JSON, LINES, FORMATS };
static const char *const NAMES[] = {"parquet", "csv", "json", "text"};

static int option(struct ei_spark_reader *r, enum format format, struct ei_pb pair,
                  struct ei_buf *out) {
    const char *key = ei_spark_string(r, ei_pb_message(pair, 1));
    const char *value = ei_spark_string(r, ei_pb_message(pair, 2));
    static const char *const CSV_OPTIONS[][2] = {{"sep", "DELIMITER"},
                                                 {"delimiter", "DELIMITER"},
                                                 {"quote", "QUOTE"},
                                                 {"escape", "ESCAPE"},
                                                 {"nullValue", "NULLSTR"}};
    /* Spark knows them, and here they would be lost. */
    static const char *const MISSING[] = {"quoteAll",    "dateFormat", "timestampFormat",
                                          "encoding",    "emptyValue", "ignoreNullFields",
                                          "lineSep",     "charset",    "ignoreLeadingWhiteSpace",
                                          "escapeQuotes"};
    if (strcasecmp(key, "compression") == 0 || strcasecmp(key, "codec") == 0) {
        bool none = strcasecmp(value, "none") == 0 || strcasecmp(value, "uncompressed") == 0;
        if (!none || format == PARQUET)
            ei_buf_printf(out, ", COMPRESSION %s",
                          ei_spark_quoted(r, none ? "uncompressed" : value));
        return 0;
    }
    if (format == CSV && strcasecmp(key, "header") == 0) {
        ei_buf_puts(out, strcasecmp(value, "true") == 0 ? ", HEADER true" : "");
        return 0;
    }
    for (size_t i = 0; format == CSV && i < EI_ARRAY_LEN(CSV_OPTIONS); i++)
        if (strcasecmp(key, CSV_OPTIONS[i][0]) == 0) {
            ei_buf_printf(out, ", %s %s", CSV_OPTIONS[i][1], ei_spark_quoted(r, value));
            return 0;
        }
    for (size_t i = 0; format != PARQUET && i < EI_ARRAY_LEN(MISSING); i++)
        if (strcasecmp(key, MISSING[i]) == 0)
            return ei_spark_fail(r->f, EI_SPARK_FAIL_UNSUPPORTED,
                                 "The option %s=%s for writing %s is not supported", key, value,
                                 NAMES[format]);
    return 0;
}

/* ---- rows as text ---- */

/* 2024-01-02T03:04:05.000Z */
static const char *time_text(struct ei_spark_reader *r, const char *sql, bool zone) {
    const char *text = ei_spark_text(r, "strftime(%s, '%%Y-%%m-%%dT%%H:%%M:%%S.%%g')", sql);
    return zone ? ei_spark_text(r,
                                "%s || CASE strftime(%s, '%%z') WHEN '+00' THEN 'Z' ELSE "
                                "left(strftime(%s, '%%z') || ':00', 6) END",
                                text, sql, sql)
                : text;
}

static int csv_value(struct ei_spark_reader *r, const struct ei_spark_field *f, const char *name,
                     const char **sql) {
    enum ei_spark_kind k = f->type.kind;
    *sql = name;
    if (k >= EI_SPARK_ARRAY || k == EI_SPARK_BINARY)
        return ei_spark_fail(r->f, EI_SPARK_FAIL_UNSUPPORTED,
                             "The column `%s` cannot be written to csv: it is no plain value",
                             f->name);
    if (k == EI_SPARK_TIMESTAMP || k == EI_SPARK_TIMESTAMP_NTZ)
        *sql = time_text(r, name, k == EI_SPARK_TIMESTAMP);
    if (k != EI_SPARK_FLOAT && k != EI_SPARK_DOUBLE)
        return 0;
    const struct ei_spark_value v = {
        .sql = name, .name = f->name, .type = k == EI_SPARK_FLOAT ? "FLOAT" : "DOUBLE"};
    return ei_spark_cast(r, &v, "VARCHAR", false, sql);
}

static bool is_key(struct ei_spark_reader *r, struct ei_pb m, const char *name) {
    struct ei_pb_field f;
    while (ei_pb_next(&m, &f))
        if (f.number == 7 && strcasecmp(ei_spark_string(r, f.body), name) == 0)
            return true;
    return false;
}

/* What stands in the files: each format has its own way with values. Keys of folders stay. */
static int rows(struct ei_spark_reader *r, enum format format, struct ei_pb m,
                const struct ei_spark_answer *plan, const char **sql) {
    struct ei_buf list = {0}, fields = {0};
    size_t texts = 0;
    int rc = 0;
    for (size_t i = 0; i < plan->field_count && rc == 0; i++) {
        const struct ei_spark_field *f = &plan->fields[i];
        enum ei_spark_kind k = f->type.kind;
        struct ei_buf name = {0};
        const char *value;
        ei_buf_sql_ident(&name, f->name);
        value = name.data;
        bool inside = format == JSON && !is_key(r, m, f->name);
        if (format == CSV)
            rc = csv_value(r, f, name.data, &value);
        else if (inside && (k == EI_SPARK_TIMESTAMP || k == EI_SPARK_TIMESTAMP_NTZ))
            value = time_text(r, name.data, k == EI_SPARK_TIMESTAMP);
        if (inside)
            ei_buf_printf(&fields, "%s%s := %s", fields.len == 0 ? "" : ", ", name.data, value);
        else
            ei_buf_printf(&list, "%s%s AS %s", list.len == 0 ? "" : ", ", value, name.data);
        texts += !is_key(r, m, f->name);
        if (format == LINES && !is_key(r, m, f->name) && (k != EI_SPARK_STRING || texts > 1))
            rc = ei_spark_fail(r->f, EI_SPARK_FAIL_UNSUPPORTED,
                               "Text files take one column of strings");
        ei_buf_release(&name);
    }
    if (fields.len > 0) /* fields that are NULL are left out */
        ei_buf_printf(&list, "%sjson_merge_patch('{}', to_json(struct_pack(%s))) AS \"json\"",
                      list.len == 0 ? "" : ", ", fields.data);
    *sql =
        ei_spark_text(r, "SELECT %s FROM (%s) AS w", list.data != NULL ? list.data : "", plan->sql);
    ei_buf_release(&list);
    ei_buf_release(&fields);
    return rc;
}

static const char *local_path(struct ei_spark_reader *r, struct ei_pb m) {
    const char *path = ei_spark_string(r, ei_pb_message(m, 3));
    struct ei_pb_field f;
    while (path[0] == '\0' && ei_pb_next(&m, &f))
        if (f.number == 9 && strcasecmp(ei_spark_string(r, ei_pb_message(f.body, 1)), "path") == 0)
            path = ei_spark_string(r, ei_pb_message(f.body, 2));
    return ei_spark_local_path(path);
}

static int copy(struct ei_spark_reader *r, struct ei_pb m, const struct ei_spark_answer *plan,
                const char **sql) {
    static const char *const FORMS[] = {
        "FORMAT parquet", "FORMAT csv, ESCAPE '\\'",
        "FORMAT csv, HEADER false, QUOTE '', ESCAPE '', DELIMITER '', FILE_EXTENSION 'json'",
        "FORMAT csv, HEADER false, QUOTE '', ESCAPE '', DELIMITER '', FILE_EXTENSION 'txt'"};
    const char *name = ei_spark_string(r, ei_pb_message(m, 2)), *path = local_path(r, m);
    struct ei_buf options = {0}, keys = {0};
    struct ei_pb_field f;
    uint64_t mode = ei_pb_number(m, 5, ERROR_IF_EXISTS);
    int format = name[0] == '\0' ? PARQUET : 0, rc = 0;
    while (name[0] != '\0' && format < FORMATS && strcasecmp(name, NAMES[format]) != 0)
        format++;
    if (format == FORMATS)
        return ei_spark_fail(r->f, EI_SPARK_FAIL_UNSUPPORTED,
                             "Writing \"%s\" is not supported: parquet, csv, json and text are",
                             name);
    int there = mode == APPEND || mode == IGNORE ? ei_spark_folder(r, path, NULL) : 0;
    if (there < 0)
        return -1;
    ei_buf_puts(&options, FORMS[format]);
    if (mode == OVERWRITE || (mode == APPEND && there))
        ei_buf_puts(&options, mode == APPEND ? ", APPEND" : ", OVERWRITE");
    for (struct ei_pb rest = m; rc == 0 && ei_pb_next(&rest, &f);) {
        if (f.number == 9)
            rc = option(r, (enum format)format, f.body, &options);
        if (f.number == 6 || f.number == 8 || f.number == 10)
            rc = ei_spark_fail(r->f, EI_SPARK_FAIL_UNSUPPORTED, "Buckets and clusters of files");
        if (f.number == 7) {
            ei_buf_puts(&keys, keys.len == 0 ? "" : ", ");
            ei_buf_sql_ident(&keys, ei_spark_string(r, f.body));
        }
    }
    if (format == CSV && strstr(options.data, ", HEADER true") == NULL)
        ei_buf_puts(&options, ", HEADER false");
    if (keys.len > 0)
        ei_buf_printf(&options, ", PARTITION_BY (%s)", keys.data);
    size_t len = strlen(path);
    if (rc == 0 && len == 0)
        rc = ei_spark_fail(r->f, EI_SPARK_FAIL_FILES, "No path was given to write to");
    /* With a slash at its end it is a folder, whatever its name ends with. */
    const char *slash = len > 0 && path[len - 1] == '/' ? "" : "/", *query = plan->sql;
    const char *target = ei_spark_quoted(r, ei_spark_text(r, "%s%s", path, slash));
    if (rc == 0 && format != PARQUET)
        rc = rows(r, (enum format)format, m, plan, &query);
    *sql = mode == IGNORE && there
               ? NULL
               : ei_spark_text(r, "COPY (%s) TO %s (%s)", query, target, options.data);
    ei_buf_release(&options);
    ei_buf_release(&keys);
    return rc;
}

/* partitionBy() of a table: its columns come last; Eider lays out the files itself. */
static void keys_last(struct ei_spark_reader *r, struct ei_pb m, struct ei_spark_answer *plan) {
    struct ei_spark_field *fields = ei_arena_calloc(r->a, plan->field_count + 1, sizeof *fields);
    struct ei_buf list = {0};
    size_t n = 0;
    bool any = false;
    for (int keys = 0; keys < 2; keys++)
        for (size_t i = 0; i < plan->field_count; i++) {
            bool key = is_key(r, m, plan->fields[i].name);
            any |= key;
            if (key != (keys == 1))
                continue;
            fields[n++] = plan->fields[i];
            ei_buf_puts(&list, list.len == 0 ? "" : ", ");
            ei_buf_sql_ident(&list, plan->fields[i].name);
        }
    if (any) {
        plan->fields = fields;
        plan->sql = ei_spark_text(r, "SELECT %s FROM (%s) AS w", list.data, plan->sql);
    }
    ei_buf_release(&list);
}

/* saveAsTable() and insertInto() */
static int into_table(struct ei_spark_reader *r, struct ei_pb m, struct ei_pb target,
                      struct ei_spark_answer *plan, struct ei_spark_deed *out) {
    enum { INSERT_INTO = 2 };
    static const enum ei_spark_save HOW[] = {EI_SAVE_NEW, EI_SAVE_APPEND, EI_SAVE_REPLACE,
                                             EI_SAVE_NEW, EI_SAVE_IF_NEW};
    const char *format = ei_spark_string(r, ei_pb_message(m, 2)), *table;
    uint64_t mode = ei_pb_number(m, 5, ERROR_IF_EXISTS);
    static const char *const KNOWN[] = {"", "parquet", "csv", "json", "orc"};
    size_t i = 0;
    while (i < EI_ARRAY_LEN(KNOWN) && strcasecmp(format, KNOWN[i]) != 0)
        i++;
    if (i == EI_ARRAY_LEN(KNOWN))
        return ei_spark_fail(r->f, EI_SPARK_FAIL_UNSUPPORTED, "Tables of the format \"%s\"",
                             format);
    if (ei_spark_table_name(r, ei_spark_string(r, ei_pb_message(target, 1)), &table) != 0)
        return -1;
    keys_last(r, m, plan);
    if (ei_pb_number(target, 2, 0) == INSERT_INTO)
        return ei_spark_save(r, table, mode == OVERWRITE ? EI_SAVE_OVER : EI_SAVE_APPEND, false,
                             plan, out);
    return ei_spark_save(r, table, HOW[mode < EI_ARRAY_LEN(HOW) ? mode : 0], true, plan, out);
}

/* writeTo(): create(), replace(), createOrReplace(), append() */
static int write_to(struct ei_spark_reader *r, struct ei_pb m, struct ei_spark_answer *plan,
                    struct ei_spark_deed *out) {
    enum { CREATE = 1, ADD = 4, REPLACE, CREATE_OR_REPLACE };
    uint64_t mode = ei_pb_number(m, 7, 0);
    const char *table;
    if (mode != CREATE && mode < ADD)
        return ei_spark_fail(r->f, EI_SPARK_FAIL_UNSUPPORTED,
                             "writeTo() with overwrite() or overwritePartitions()");
    if (ei_spark_table_name(r, ei_spark_string(r, ei_pb_message(m, 2)), &table) != 0)
        return -1;
    if (mode != CREATE && mode != CREATE_OR_REPLACE &&
        ei_spark_known(r, ei_spark_text(r, "SELECT * FROM %s", table), false) == NULL)
        return -1;
    return ei_spark_save(r, table,
                         mode == CREATE ? EI_SAVE_NEW
                         : mode == ADD  ? EI_SAVE_APPEND
                                        : EI_SAVE_REPLACE,
                         true, plan, out);
}

int ei_spark_write(const struct ei_spark_ask *ask, struct ei_pb m, bool second,
                   struct ei_spark_answer *plan, struct ei_spark_fail *f) {
    struct ei_spark_reader r = {.ask = ask, .a = ask->arena, .f = f, .view = UINT64_MAX};
    struct ei_spark_deed *deed = ei_arena_calloc(r.a, 1, sizeof *deed);
    struct ei_pb_field table;
    const char *sql = NULL;
    int rc;
    plan->deed = deed;
    if (second) {
        rc = write_to(&r, m, plan, deed);
    } else if (ei_pb_find(m, 4, &table)) {
        rc = into_table(&r, m, table.body, plan, deed);
    } else {
        deed->path = local_path(&r, m);
        rc = copy(&r, m, plan, &sql);
        if (rc == 0 && sql != NULL)
            ei_spark_do(&r, deed, "%s", sql);
    }
    if (rc != 0 && r.describe != NULL) {
        plan->describe = r.describe;
        plan->may_miss = r.may_miss;
        plan->lists = r.lists;
        return 0;
    }
    return rc;
}
