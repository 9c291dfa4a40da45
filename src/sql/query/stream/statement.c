/* Statements whose query reads streams: the sink that each stands for, and what becomes of one that
 * is not run as a streaming query. */
#include "sql/query/stream/internal.h"

#include <string.h>
#include <strings.h>

#define TEXT(...) ei_arena_printf(a, __VA_ARGS__)

int ei_streaming_resolve(const struct ei_prepare_input *in, struct ei_statement *s,
                         struct ei_error *e) {
    struct ei_streaming_parser parser = {in->host, NULL};
    const struct ei_stream_env env = ei_streaming_env(&parser);
    struct ei_arena *a = in->arena;
    const char *query = NULL;
    if (s->query != NULL && ei_stream_as_batch(a, &env, s->query, &query, e) != 0)
        return -1;
    if (query == NULL)
        return 0;
    if (s->kind != EI_STATEMENT_DESCRIBE && !s->explain && !in->writer.empty_streams)
        return ei_fail_as(e, EI_INVALID,
                          s->kind == EI_STATEMENT_SELECT ? EI_CONDITION_STREAM_UNSUPPORTED
                                                         : EI_CONDITION_STREAM_CALL,
                          "Queries with streaming sources must be executed with CREATE STREAM, or "
                          "in PySpark with writeStream.start()");
    s->query = in->writer.empty_streams ? TEXT("SELECT * FROM (%s) WHERE false", query) : query;
    return 0;
}

int ei_sink_choose(struct ei_arena *a, const struct ei_streaming_spec *spec, struct ei_sink *out,
                   struct ei_error *e) {
    const struct ei_statement *s = spec->statement;
    bool complete = spec->mode == EI_STREAM_COMPLETE, copies = s->kind == EI_STATEMENT_COPY;
    bool replaces = (s->kind == EI_STATEMENT_CREATE_TABLE && s->or_replace) ||
                    (complete && s->insert.mode == EI_INSERT_OVERWRITE);
    if (s->explain || s->analyze || s->query == NULL ||
        !(copies || replaces || s->kind == EI_STATEMENT_INSERT || s->kind == EI_STATEMENT_SELECT))
        return ei_fail(e, EI_INVALID, "a stream is an INSERT, a COPY or a CREATE OR REPLACE TABLE");
    *out = (struct ei_sink){
        .kind = EI_SINK_STATEMENT, .write = *s, .table = ei_table_name_key(a, s->table)};
    if (s->kind == EI_STATEMENT_SELECT) {
        out->kind = EI_SINK_CALLER;
        out->write = (struct ei_statement){.kind = EI_STATEMENT_COPY, .copy.format = "parquet"};
    } else if (ei_statement_is_remote_copy(s)) {
        for (size_t i = 0; i < s->copy.options.count; i++)
            if (strcasecmp(s->copy.options.items[i].name, "transactionId") == 0)
                return ei_fail(e, EI_INVALID,
                               "with transactionId only the first batch would be written: remove "
                               "it, since a stream gives each batch its own id");
        out->name = strcmp(s->copy.format, "kafka") == 0 ? "KafkaSink" : "JdbcSink";
    } else if (copies && spec->mode == EI_STREAM_APPEND) {
        out->kind = EI_SINK_FILES;
        out->name = TEXT("FileSink[%s]", s->copy.target);
        out->write.copy.mode = EI_COPY_CREATE; /* a batch only adds its files */
        if (s->copy.format == NULL && s->copy.spark_options == NULL)
            out->write.copy.format = "parquet";
    } else if (!copies && replaces == complete) {
        out->kind = complete ? EI_SINK_STATEMENT : EI_SINK_TABLE;
        out->name = TEXT("TableSink[%s]", out->table);
        out->creates = s->insert.columns.count == 0 && s->insert.mode == EI_INSERT_APPEND;
    } else {
        return ei_fail_as(e, EI_UNSUPPORTED, EI_CONDITION_STREAM_SINK, "%s",
                          copies
                              ? "Files can be written only in the output mode append"
                              : "The output mode complete, and no other, replaces a table: write "
                                "CREATE OR REPLACE TABLE for it, and INSERT for the others");
    }
    out->name = spec->sink_name != NULL ? spec->sink_name : out->name;
    return 0;
}
