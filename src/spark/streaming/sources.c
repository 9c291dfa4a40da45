/* Streaming sources: stream() around what a batch would read. As in Spark, an option that a source
 * does not know does nothing. */
#include "spark/streaming/streaming.h"

#include "spark/analyze/internal.h"
#include "spark/io/snapshots.h"
#include "sql/stream/progress.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

static const char *const FILE_OPTIONS[] = {
    "maxFilesPerTrigger", "maxBytesPerTrigger", "maxFileAge",       "latestFirst",
    "fileNameOnly",       "cleanSource",        "sourceArchiveDir", NULL};

static const char *option(struct ei_options options, const char *name) {
    const char *value = NULL;
    for (size_t i = 0; i < options.count; i++)
        if (strcasecmp(options.items[i].key, name) == 0)
            value = options.items[i].value;
    return value;
}

/* ", name := 'value'" for each that is given. */
static const char *arguments(struct ei_compiler *c, struct ei_options options,
                             const char *const *names) {
    const char *list = "";
    for (; *names != NULL; names++)
        if (option(options, *names) != NULL)
            list = ei_format(c, "%s, %s := %s", list, *names,
                             ei_quote_string(c, option(options, *names)));
    return list;
}

static void *refuse(struct ei_compiler *c, enum ei_spark_condition condition, const char *text) {
    (void)ei_spark_fail(c->fail, condition, "%s", text);
    return NULL;
}

/* A copy of `rel` whose scan is a stream. */
static const struct ei_rel *as_stream(struct ei_compiler *c, const struct ei_rel *rel,
                                      const char *options) {
    if (rel == NULL)
        return NULL;
    struct ei_rel *copy = ei_rel_copy(c, rel);
    copy->streaming = true;
    if (rel->kind != EI_REL_SCAN)
        return (copy->input = as_stream(c, rel->input, options)) != NULL ? copy : NULL;
    copy->scan.from = ei_format(c, "stream(%s%s)", rel->scan.from, options);
    return copy;
}

/* ---- sources that a batch does not have ---- */

static const struct ei_rel *generated(struct ei_compiler *c, const struct ei_rel_read *read,
                                      const char *function, const char *const *options) {
    const char *list = arguments(c, read->options, options);
    if (read->schema != NULL && read->schema[0] != '\0')
        return ei_unsupported(c, "The %s source does not take a schema", read->format);
    struct ei_rel *scan = ei_rel_scan(
        c, ei_format(c, "stream(%s(%s))", function, list[0] != '\0' ? list + strlen(", ") : ""));
    if (scan != NULL)
        scan->streaming = true;
    return scan;
}

static const struct ei_rel *lines(struct ei_compiler *c, const struct ei_rel_read *read) {
    if (option(read->options, "host") == NULL || option(read->options, "port") == NULL)
        return refuse(c, EI_SPARK_FAIL_STREAM_UNSUPPORTED,
                      "Set a host and a port to read from with option(...)");
    return generated(c, read, "socket", (const char *[]){"host", "port", "includeTimestamp", NULL});
}

static const struct ei_rel *rate(struct ei_compiler *c, const struct ei_rel_read *read) {
    const char *ramp = option(read->options, "rampUpTime");
    if (ramp != NULL && strtod(ramp, NULL) != 0)
        return ei_unsupported(c, "The option rampUpTime of the rate source is not supported");
    return generated(c, read, "rate", (const char *[]){"rowsPerSecond", NULL});
}

static const struct ei_rel *rate_per_batch(struct ei_compiler *c, const struct ei_rel_read *read) {
    if (option(read->options, "rowsPerBatch") == NULL)
        return refuse(c, EI_SPARK_FAIL_ILLEGAL,
                      "The rate-micro-batch source needs the option rowsPerBatch");
    return generated(
        c, read, "rate",
        (const char *[]){"rowsPerBatch", "startTimestamp", "advanceMillisPerBatch", NULL});
}

/* ---- files, Kafka and tables ---- */

static const char *file_options(struct ei_compiler *c, struct ei_options options) {
    if (option(options, "maxFilesPerTrigger") != NULL &&
        option(options, "maxBytesPerTrigger") != NULL)
        return refuse(c, EI_SPARK_FAIL_ILLEGAL,
                      "The options maxFilesPerTrigger and maxBytesPerTrigger cannot both be set");
    return arguments(c, options, FILE_OPTIONS);
}

/* A read of no partitions has Kafka's columns, and needs neither the brokers nor the starting
 * options, which a checkpoint overrides. Each batch adds its own offsets. */
static struct ei_options without_offsets(struct ei_compiler *c, struct ei_options options) {
    struct ei_options out = {0};
    for (size_t i = 0; i < options.count; i++)
        EI_APPEND(c, &out, options.items[i]);
    EI_APPEND(c, &out, ((struct ei_option){"batch_to", "{}"}));
    return out;
}

const struct ei_rel *ei_analyze_stream_read(struct ei_compiler *c, const struct ei_rel *rel) {
    const struct ei_rel_read *read = &rel->read;
    const char *format = ei_io_format(c, read->format);
    if (ei_format_is_open(format))
        return ei_read_snapshot_path(c, read);
    if (strcasecmp(format, "socket") == 0)
        return lines(c, read);
    if (strcasecmp(format, "rate") == 0)
        return rate(c, read);
    if (strcasecmp(format, "rate-micro-batch") == 0)
        return rate_per_batch(c, read);
    enum ei_file_format known = ei_file_format_find(format);
    if (known == EI_FILE_FORMATS && strcasecmp(format, "kafka") != 0)
        return ei_unsupported(
            c,
            "The format \"%s\" is not a streaming source: files, delta, iceberg, kafka, socket "
            "and rate are",
            format);
    if (known != EI_FILE_FORMATS && known != EI_FILE_TEXT &&
        (read->schema == NULL || read->schema[0] == '\0') &&
        !ei_compiler_flag(c, "spark.sql.streaming.schemaInference"))
        return refuse(c, EI_SPARK_FAIL_STREAM_SCHEMA,
                      "Schema must be specified when creating a streaming source DataFrame: use "
                      ".schema(...), or set spark.sql.streaming.schemaInference to true");
    const char *options = known != EI_FILE_FORMATS ? file_options(c, read->options) : "";
    struct ei_rel *batch = ei_rel_copy(c, rel);
    batch->read.streaming = false;
    if (known == EI_FILE_FORMATS)
        batch->read.options = without_offsets(c, read->options);
    return options != NULL ? as_stream(c, ei_analyze_read(c, batch), options) : NULL;
}

const struct ei_rel *ei_stream_of_table(struct ei_compiler *c, const struct ei_rel *table,
                                        const struct ei_rel *rows) {
    const struct ei_rel *scan = rows;
    if (rows == NULL || rows->streaming)
        return rows;
    while (scan->kind == EI_REL_ALIAS)
        scan = scan->input;
    if (scan->kind != EI_REL_SCAN)
        return ei_analysis_error(c, "UNSUPPORTED_FEATURE.TABLE_OPERATION",
                                 "%s is neither a table nor a view of a stream, so it cannot be "
                                 "read as a stream.",
                                 ei_quote_parts(c, table->table.name));
    static const char *const TABLE_OPTIONS[] = {"maxRowsPerTrigger", NULL};
    const char *options = scan->scan.of_files ? file_options(c, table->table.options)
                                              : arguments(c, table->table.options, TABLE_OPTIONS);
    return options != NULL ? as_stream(c, rows, options) : NULL;
}

int ei_stream_delay(struct ei_compiler *c, const char *text, int64_t *micros) {
    if (!ei_stream_duration(text, micros))
        return ei_spark_fail(c->fail, EI_SPARK_FAIL_STREAM_INTERVAL,
                             "Unable to parse '%.200s' as an interval such as '10 minutes'", text);
    return *micros >= 0
               ? 0
               : ei_spark_fail(c->fail, EI_SPARK_FAIL_ILLEGAL,
                               "The delay threshold (%.200s) should not be negative", text);
}
