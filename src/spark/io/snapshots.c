/* The options and columns of a read. As in Spark, an option that the format does not know does
 * nothing.
 */
#include "spark/io/snapshots.h"

#include "foundation/base/mem.h"
#include "sql/runtime/files/schema.h"
#include "sql/runtime/files/values.h"
#include "storage/schema/hidden.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

enum { BATCH = 1, FEED = 2, STREAM = 4, ANY = 7 };
enum form { AS_IS, MILLIS, AFTER_MILLIS, SIZE, IF_TRUE };

struct rule {
    const char *option;
    const char *argument; /* of read_table(); NULL: the option is refused */
    unsigned reads;
    enum form form;
    const char *usual; /* the value that is not refused; or NULL */
};

static const struct rule DELTA[] = {
    {"versionAsOf", "version", ANY},
    {"timestampAsOf", "timestamp", ANY},
    {"metadataRows", "metadata_rows", BATCH}, /* the LIMIT of DESCRIBE HISTORY */
    {"readChangeFeed", "changes", ANY, IF_TRUE},
    {"readChangeData", "changes", ANY, IF_TRUE},
    {"startingVersion", "starting_version", FEED | STREAM},
    {"startingTimestamp", "starting_timestamp", FEED | STREAM},
    {"endingVersion", "ending_version", FEED},
    {"endingTimestamp", "ending_timestamp", FEED},
    {"maxFilesPerTrigger", "max_files_per_trigger", STREAM},
    {"maxBytesPerTrigger", "max_bytes_per_trigger", STREAM, SIZE},
    {"ignoreDeletes", "skip_deletes", STREAM, IF_TRUE},
    {"ignoreChanges", "reread_overwrites", STREAM, IF_TRUE},
    {"ignoreFileDeletion", "reread_overwrites", STREAM, IF_TRUE},
    {"skipChangeCommits", "skip_deletes", STREAM, IF_TRUE},
    {"skipChangeCommits", "skip_overwrites", STREAM, IF_TRUE},
    {"failOnDataLoss", "fail_on_data_loss", STREAM},
    {"excludeRegex", NULL, STREAM},
    {"schemaTrackingLocation", NULL, STREAM},
    {"schemaLocation", NULL, STREAM},
    {"withEventTimeOrder", NULL, STREAM, .usual = "false"},
    {"ignoreCorruptFiles", NULL, ANY, .usual = "false"},
    {"ignoreMissingFiles", NULL, ANY, .usual = "false"},
    {"datetimeRebaseMode", NULL, ANY, .usual = "CORRECTED"},
    {"int96RebaseMode", NULL, ANY, .usual = "CORRECTED"},
    {NULL},
};

static const struct rule ICEBERG[] = {
    {"versionAsOf", "version", ANY},
    {"snapshot-id", "version", ANY},
    {"snapshotId", "version", ANY}, /* these two as in Sail */
    {"ref", "version", ANY},
    {"branch", "version", ANY},
    {"tag", "version", ANY},
    {"timestampAsOf", "timestamp", ANY},
    {"as-of-timestamp", "timestamp", ANY, MILLIS},
    {"start-snapshot-id", "after_version", BATCH | FEED},
    {"end-snapshot-id", "ending_version", BATCH | FEED},
    {"start-timestamp", "starting_timestamp", FEED, AFTER_MILLIS},
    {"end-timestamp", "ending_timestamp", FEED, MILLIS},
    {"start-timestamp", NULL, BATCH},
    {"end-timestamp", NULL, BATCH},
    {"stream-from-timestamp", "starting_timestamp", STREAM, MILLIS},
    {"streaming-skip-delete-snapshots", "skip_deletes", STREAM},
    {"streaming-skip-overwrite-snapshots", "skip_overwrites", STREAM},
    {"streaming-max-files-per-micro-batch", "max_files_per_trigger", STREAM},
    {"streaming-max-rows-per-micro-batch", "max_rows_per_trigger", STREAM},
    {"scan-task-set-id", NULL, ANY},
    {NULL},
};

/* ---- options ---- */

const char *ei_io_time_text(struct ei_compiler *c, int64_t ms) {
    const int64_t most = INT64_MAX / 2000;
    struct ei_buf text = {0};
    ei_value_print(&(struct ei_field){.type = EI_FIELD_TIMESTAMP},
                   ei_value_integer(EI_MAX(EI_MIN(ms, most), -most) * 1000), &text);
    ei_buf_puts(&text, "+00");
    return ei_keep_text(c, &text);
}

/* NULL if it is no such value. */
static const char *convert(struct ei_compiler *c, enum form form, const char *text) {
    static const char UNITS[] = "kmgtp";
    int64_t n;
    if (form == AS_IS || form == IF_TRUE)
        return form == AS_IS || strcasecmp(text, "true") == 0 ? text : NULL;
    if (form != SIZE)
        return ei_parse_long(ei_chars_of(text), &n)
                   ? ei_io_time_text(c, n + (form == AFTER_MILLIS && n < INT64_MAX))
                   : NULL;
    size_t digits = strspn(text, "0123456789");
    const char *unit =
        text[digits] != '\0' ? strchr(UNITS, tolower((unsigned char)text[digits])) : NULL;
    const char *rest = text + digits + (unit != NULL);
    bool valid =
        ei_parse_long((struct ei_chars){text, digits}, &n) &&
        (*rest == '\0' || strcasecmp(rest, "b") == 0) &&
        !__builtin_mul_overflow(n, INT64_C(1) << (unit != NULL ? 10 * (unit - UNITS + 1) : 0), &n);
    return valid ? ei_format(c, "%" PRId64, n) : NULL;
}

static void add(struct ei_compiler *c, struct ei_options *arguments, const char *name,
                const char *value) {
    EI_APPEND(c, arguments, ((struct ei_option){name, value}));
}

static int translate(struct ei_compiler *c, const struct rule *rule, unsigned read,
                     struct ei_options given, struct ei_options *out) {
    for (; rule->option != NULL; rule++) {
        const char *text = ei_property(given, rule->option),
                   *usual = rule->form == IF_TRUE ? "false" : rule->usual;
        if (text == NULL || (rule->reads & read) == 0 ||
            (usual != NULL && strcasecmp(text, usual) == 0))
            continue;
        if (rule->argument == NULL)
            return EI_REFUSE(c, "The option %s is not supported for this read", rule->option);
        const char *value = convert(c, rule->form, text),
                   *other = ei_property(*out, rule->argument);
        if (value == NULL)
            return ei_spark_fail(c->fail, EI_SPARK_FAIL_ILLEGAL,
                                 "Invalid value '%.100s' for option '%s'", text, rule->option);
        if (other != NULL && strcasecmp(other, value) != 0)
            return ei_spark_fail(c->fail, EI_SPARK_FAIL_ILLEGAL,
                                 "The option %s contradicts the %s '%.100s'", rule->option,
                                 rule->argument, other);
        if (other == NULL)
            add(c, out, rule->argument, value);
    }
    return 0;
}

static bool is_true(struct ei_options options, const char *name) {
    return ei_property(options, name) != NULL &&
           strcasecmp(ei_property(options, name), "true") == 0;
}

static bool has_start(struct ei_options arguments) {
    return ei_property(arguments, "starting_version") != NULL ||
           ei_property(arguments, "after_version") != NULL ||
           ei_property(arguments, "starting_timestamp") != NULL;
}

static int delta_arguments(struct ei_compiler *c, const struct ei_object *o,
                           struct ei_options given, bool streaming, struct ei_options *out) {
    bool feed =
        !streaming && (is_true(given, "readChangeFeed") || is_true(given, "readChangeData"));
    if (translate(c, DELTA, streaming ? STREAM : feed ? FEED : BATCH, given, out) != 0)
        return -1;
    if (feed && !has_start(*out))
        return EI_REJECT(c, "DELTA_NO_START_FOR_CDC_READ",
                         "No startingVersion or startingTimestamp provided for CDC read.");
    if (!ei_compiler_flag(c, "spark.databricks.delta.stats.skipping"))
        add(c, out, "skip_files", "false");
    if (ei_property(*out, "changes") != NULL &&
        ei_compiler_flag(c, "spark.databricks.delta.changeDataFeed.timestampOutOfRange.enabled"))
        add(c, out, "future_timestamps", "true");
    /* Columns may have been renamed since, so Delta shows the schema of the last version. */
    const char *end = ei_property(*out, "ending_version"),
               *mode = ei_property(o->properties, "delta.columnMapping.mode");
    if (end != NULL && mode != NULL && strcasecmp(mode, "none") != 0)
        add(c, out, "version", end);
    return 0;
}

const char *ei_io_audit_branch(struct ei_compiler *c, const struct ei_object *o) {
    return is_true(o->properties, "write.wap.enabled") ? ei_compiler_setting(c, "spark.wap.branch")
                                                       : NULL;
}

static int iceberg_arguments(struct ei_compiler *c, struct ei_options given, unsigned read,
                             struct ei_options *out) {
    if (translate(c, ICEBERG, read, given, out) != 0)
        return -1;
    if (read == BATCH && has_start(*out)) { /* an incremental read has only the appends */
        add(c, out, "skip_deletes", "true");
        add(c, out, "skip_overwrites", "true");
    }
    if (read != BATCH) {
        add(c, out, read == FEED ? "changes" : "ignore_new_columns", "true");
        add(c, out, "future_timestamps", "true");
    }
    if (read != BATCH && !has_start(*out))
        add(c, out, "starting_version", "earliest");
    return 0;
}

/* ---- columns ---- */

static const char *hidden(enum ei_hidden_column column) {
    return ei_hidden_field(column).name;
}

static void add_column(struct ei_compiler *c, struct ei_rel *scan, struct ei_attributes *to,
                       const char *name, const struct ei_spark_type *type, bool nullable,
                       const char *sql) {
    EI_APPEND(c, to,
              ((struct ei_attribute){ei_compiler_id(c), name, .type = type, .nullable = nullable}));
    EI_APPEND(c, &scan->scan.sql, sql);
}

/* As a URI. */
static const char *delta_file(struct ei_compiler *c) {
    const char *path = hidden(EI_HIDDEN_STORED_PATH);
    return ei_format(c,
                     "(CASE WHEN starts_with(%s, '/') THEN 'file:' ELSE '' END || "
                     "replace(replace(%s, '%%', '%%25'), ' ', '%%20'))",
                     path, path);
}

static void add_delta_metadata(struct ei_compiler *c, const struct ei_object *o,
                               struct ei_rel *scan) {
    bool tracked = is_true(o->properties, "delta.enableRowTracking");
    const char *ddl = ei_format(
        c,
        "file_path STRING NOT NULL, file_name STRING NOT NULL, file_size BIGINT NOT NULL, "
        "file_block_start BIGINT NOT NULL, file_block_length BIGINT NOT NULL, "
        "file_modification_time TIMESTAMP NOT NULL, "
        "row_index BIGINT NOT NULL%s",
        tracked ? ", row_id BIGINT NOT NULL, base_row_id BIGINT NOT NULL, "
                  "default_row_commit_version BIGINT NOT NULL, row_commit_version BIGINT NOT NULL"
                : "");
    const char *uri = delta_file(c), *bytes = hidden(EI_HIDDEN_FILE_BYTES);
    const char *lineage = ei_format(c,
                                    ", row_id := %s, base_row_id := %s, default_row_commit_version "
                                    ":= %s, row_commit_version := %s",
                                    hidden(EI_HIDDEN_ROW_ID), hidden(EI_HIDDEN_FIRST_ROW_ID),
                                    hidden(EI_HIDDEN_SEQUENCE), hidden(EI_HIDDEN_ROW_VERSION));
    add_column(
        c, scan, &scan->scan.metadata, "_metadata",
        ei_type_keep(c->arena, ei_spark_ddl_parse(c->arena, ddl)), false,
        ei_format(c,
                  "struct_pack(file_path := %s, file_name := parse_filename(%s), "
                  "file_size := %s, file_block_start := CAST(0 AS BIGINT), "
                  "file_block_length := %s, file_modification_time := %s, row_index := %s%s)",
                  uri, uri, bytes, bytes, hidden(EI_HIDDEN_FILE_TIME), hidden(EI_HIDDEN_POSITION),
                  tracked ? lineage : ""));
}

static void add_iceberg_metadata(struct ei_compiler *c, struct ei_rel *scan) {
    struct ei_attributes *to = &scan->scan.metadata;
    add_column(c, scan, to, "_file", EI_TYPE(STRING), false, hidden(EI_HIDDEN_STORED_PATH));
    add_column(c, scan, to, "_pos", EI_TYPE(LONG), false, hidden(EI_HIDDEN_POSITION));
    add_column(c, scan, to, "_spec_id", EI_TYPE(INTEGER), true, hidden(EI_HIDDEN_SPEC));
    add_column(c, scan, to, "_row_id", EI_TYPE(LONG), true, hidden(EI_HIDDEN_ROW_ID));
    add_column(c, scan, to, "_last_updated_sequence_number", EI_TYPE(LONG), true,
               hidden(EI_HIDDEN_ROW_VERSION));
}

/* Iceberg's changelog has other last columns than Delta's feed. */
static void as_changelog(struct ei_compiler *c, struct ei_rel *scan) {
    scan->scan.metadata.count = 0;
    scan->scan.sql.count = scan->columns.count -= 3;
    add_column(c, scan, &scan->columns, "_change_type", EI_TYPE(STRING), false,
               ei_format(c, "upper(%s)", hidden(EI_HIDDEN_CHANGE_TYPE)));
    add_column(c, scan, &scan->columns, "_change_ordinal", EI_TYPE(INTEGER), true,
               hidden(EI_HIDDEN_COMMIT_ORDINAL));
    add_column(c, scan, &scan->columns, "_commit_snapshot_id", EI_TYPE(LONG), true,
               hidden(EI_HIDDEN_COMMIT_VERSION));
}

/* `call` lacks its closing parenthesis. */
static struct ei_rel *scan_of(struct ei_compiler *c, const char *call, bool with_partition) {
    const struct ei_spark_scan *found =
        ei_need_columns(c, ei_format(c, "SELECT * FROM %s, spark_schema := 'true')", call));
    if (found == NULL)
        return NULL;
    const char *last = found->count > 0 ? found->names[found->count - 1] : "";
    const struct ei_spark_type schema =
        ei_spark_schema_read(c->arena, last + strnlen(last, strlen(EI_FOOTER_COLUMN)));
    if (schema.kind != EI_SPARK_STRUCT || ei_type_count(&schema) + 1 != found->count)
        return ei_unsupported(c, "The table has a type that Spark does not have");
    struct ei_rel *scan = ei_rel_scan_as(c, ei_format(c, "%s)", call), (struct ei_attributes){0},
                                         (struct ei_strings){0});
    size_t i = 0;
    for (const struct ei_spark_type *t = schema.child; t != NULL; t = t->next, i++) {
        const char *sql = ei_quote_name(c, t->name);
        const struct ei_spark_type stored = ei_spark_type_read(c->arena, found->types[i]);
        if (!ei_type_stored_alike(&stored, t)) /* UUIDs and nanoseconds */
            sql = ei_format(c, "CAST(%s AS %s)", sql, ei_type_duck(c->arena, t));
        const struct ei_spark_type *declared = ei_declared_type(c, t, t->metadata);
        if (declared->padded) /* Spark may store a CHAR(n) without its blanks */
            sql = ei_format(c, "(%s || repeat(' ', %u - length(%s)))", sql, declared->length, sql);
        if (t->next != NULL || strcmp(t->name, hidden(EI_HIDDEN_PARTITION)) != 0) {
            add_column(c, scan, &scan->columns, t->name, t, !t->required, sql);
            scan->columns.items[i].metadata = t->metadata;
        } else if (with_partition) {
            add_column(c, scan, &scan->scan.metadata, "_partition", t, true, sql);
        }
    }
    return scan;
}

const struct ei_rel *ei_read_snapshot(struct ei_compiler *c, const struct ei_object *o,
                                      const char *metadata, struct ei_options options,
                                      bool streaming) {
    bool delta = strcasecmp(o->format, "delta") == 0;
    bool changelog = !streaming && metadata != NULL && strcasecmp(metadata, "changes") == 0;
    struct ei_options arguments = {0};
    ei_source_add(c, &c->sources, EI_SPARK_SOURCE_TABLE, o->key);
    if (o->location != NULL)
        ei_source_add(c, &c->sources, EI_SPARK_SOURCE_PATH, o->location);
    if ((delta ? delta_arguments(c, o, options, streaming, &arguments)
               : iceberg_arguments(c, options,
                                   streaming   ? STREAM
                                   : changelog ? FEED
                                               : BATCH,
                                   &arguments)) != 0)
        return NULL;
    if (metadata != NULL && !changelog)
        add(c, &arguments, "metadata", metadata);
    if (!delta && arguments.count == 0 && ei_io_audit_branch(c, o) != NULL)
        add(c, &arguments, "branch_if_exists", ei_io_audit_branch(c, o));
    const char *call = ei_format(c, "read_table(%s, spark := 'true'", ei_quote_string(c, o->key));
    for (size_t i = 0; i < arguments.count; i++)
        call = ei_format(c, "%s, \"%s\" := %s", call, arguments.items[i].key,
                         ei_quote_string(c, arguments.items[i].value));
    struct ei_rel *scan = scan_of(c, call, !delta);
    if (scan == NULL)
        return NULL;
    if (changelog && scan->columns.count > 3)
        as_changelog(c, scan);
    else if (metadata == NULL && delta)
        add_delta_metadata(c, o, scan);
    else if (metadata == NULL)
        add_iceberg_metadata(c, scan);
    scan->scan.of_files = metadata == NULL;
    EI_APPEND(c, &scan->scan.sql, delta ? delta_file(c) : hidden(EI_HIDDEN_STORED_PATH));
    if (streaming)
        scan->scan.from = ei_format(c, "stream(%s)", scan->scan.from);
    scan->streaming = streaming;
    return scan;
}
