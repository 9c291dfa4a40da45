/* The schema of a Delta log, and its JSON files. */
#include "storage/table/delta/actions.h"

#include "storage/table/delta/json.h"

#include <pthread.h>
#include <strings.h>

#define PAIRS "MAP<STRING,STRING>"
#define FILE_ACTION(size, time, special)                                                           \
    "STRUCT<path STRING NOT NULL, partitionValues " PAIRS ", size " size ", " time " BIGINT, "     \
    "dataChange BOOLEAN, deletionVector STRUCT<storageType STRING NOT NULL, pathOrInlineDv "       \
    "STRING NOT NULL, offset INT, sizeInBytes INT NOT NULL, cardinality BIGINT NOT NULL>, "        \
    "baseRowId BIGINT, defaultRowCommitVersion BIGINT, " special ", tags " PAIRS ", stats STRING>"
#define ADD FILE_ACTION("BIGINT NOT NULL", "modificationTime", "clusteringProvider STRING")
#define REMOVE FILE_ACTION("BIGINT", "deletionTimestamp", "extendedFileMetadata BOOLEAN")

static const char DDL[] =
    "txn STRUCT<appId STRING NOT NULL, version BIGINT NOT NULL, lastUpdated BIGINT>, "
    "add " ADD ", remove " REMOVE ", "
    "metaData STRUCT<id STRING NOT NULL, name STRING, description STRING, "
    "  format STRUCT<provider STRING NOT NULL, options " PAIRS ">, schemaString STRING, "
    "  partitionColumns ARRAY<STRING>, configuration " PAIRS ", createdTime BIGINT>, "
    "protocol STRUCT<minReaderVersion INT NOT NULL, minWriterVersion INT NOT NULL, "
    "  readerFeatures ARRAY<STRING>, writerFeatures ARRAY<STRING>>, "
    "domainMetadata STRUCT<domain STRING NOT NULL, configuration STRING, removed BOOLEAN>, "
    "checkpointMetadata STRUCT<version BIGINT>, "
    "sidecar STRUCT<path STRING NOT NULL, sizeInBytes BIGINT, modificationTime BIGINT>, "
    "cdc " ADD ", "
    "commitInfo STRUCT<inCommitTimestamp BIGINT, version BIGINT, timestamp BIGINT, userId STRING, "
    "  userName STRING, operation STRING, operationParameters " PAIRS ", "
    "  job STRUCT<jobId STRING, jobName STRING, jobRunId STRING, runId STRING, jobOwnerId STRING, "
    "  triggerType STRING>, notebook STRUCT<notebookId STRING>, clusterId STRING, "
    "  readVersion BIGINT, isolationLevel STRING, isBlindAppend BOOLEAN, operationMetrics " PAIRS
    ", userMetadata STRING, engineInfo STRING, tags " PAIRS ", txnId STRING>";

static struct ei_arena schema_memory;
static struct ei_field log_schema;
static pthread_once_t schema_once = PTHREAD_ONCE_INIT;

static void parse_schema(void) {
    log_schema = ei_schema_of_ddl(&schema_memory, DDL);
}

const struct ei_field *ei_delta_log_schema(void) {
    (void)pthread_once(&schema_once, parse_schema);
    return &log_schema;
}

static const struct ei_field *type_of(struct ei_delta_action action) {
    return &ei_delta_log_schema()->children.items[action.kind];
}

struct ei_value ei_delta_action_value(struct ei_delta_action action) {
    return ei_value_items(action.values, type_of(action)->children.count);
}

static const struct ei_field *first_missing(const struct ei_field *type, struct ei_value v) {
    const struct ei_field *missing = type->required && v.kind == EI_VALUE_NULL ? type : NULL;
    for (size_t i = 0; missing == NULL && v.kind == EI_VALUE_ITEMS && i < v.count; i++)
        missing = first_missing(&type->children.items[i % type->children.count], v.items[i]);
    return missing;
}

int ei_delta_actions_add(struct ei_arena *a, struct ei_delta_actions *list,
                         struct ei_delta_action action, struct ei_error *e) {
    const struct ei_field *missing = first_missing(type_of(action), ei_delta_action_value(action));
    if (missing != NULL)
        return ei_fail(e, EI_INVALID, "the action %s has no %s", type_of(action)->name,
                       missing->name);
    EI_LIST_ADD(a, list, action);
    return 0;
}

/* Actions that this version does not know are skipped, as the protocol asks. */
static int read_line(struct ei_delta_reader *r, bool only_info, struct ei_delta_actions *out,
                     struct ei_error *e) {
    const struct ei_field *schema = ei_delta_log_schema();
    bool object = ei_json_lex_value(&r->lexer) == EI_JSON_OBJECT;
    for (bool first = true; object && ei_json_lex_name(&r->lexer, first); first = false) {
        const struct ei_field *type = ei_delta_json_member(r, schema, EI_DELTA_ADD);
        bool info = type == &schema->children.items[EI_DELTA_INFO]; /* it may hold anything */
        if (type == NULL || (only_info && !info)) {
            ei_json_lex_skip(&r->lexer, ei_json_lex_value(&r->lexer));
            continue;
        }
        r->mismatch = NULL;
        struct ei_value v = ei_delta_json_read(r, type);
        struct ei_delta_action action = {(enum ei_delta_kind)(type - schema->children.items),
                                         {v.items}};
        if (r->mismatch != NULL && !info)
            return ei_fail(e, EI_INVALID, "%s has a value of the wrong type", r->mismatch->name);
        if (v.kind != EI_VALUE_NULL && !r->lexer.broken &&
            ei_delta_actions_add(r->memory, out, action, e) != 0)
            return -1;
    }
    return object && !r->lexer.broken ? 0 : ei_fail(e, EI_INVALID, "it is no complete JSON object");
}

int ei_delta_actions_parse(struct ei_arena *a, const char *text, size_t len, bool only_info,
                           struct ei_delta_actions *out, struct ei_error *e) {
    struct ei_delta_reader r = {a, {.at = text}};
    size_t line = 0;
    int rc = 0;
    for (; rc == 0 && !(only_info && out->count > 0) &&
           ei_delta_json_begin(&r, r.lexer.at, (size_t)(text + len - r.lexer.at));
         line++)
        rc = read_line(&r, only_info, out, e);
    ei_buf_release(&r.lexer.unescaped);
    if (line == 0)
        return ei_fail(e, EI_INVALID, "it is empty");
    return rc == 0 ? 0 : ei_wrap(e, "line %zu", line);
}

void ei_delta_action_write(struct ei_delta_action action, struct ei_buf *out) {
    ei_buf_printf(out, "{\"%s\":", type_of(action)->name);
    ei_delta_json_write(type_of(action), ei_delta_action_value(action), out);
    ei_buf_puts(out, "}\n");
}

struct ei_delta_action ei_delta_actions_find(struct ei_delta_actions list,
                                             enum ei_delta_kind kind) {
    for (size_t i = 0; i < list.count; i++)
        if (list.items[i].kind == kind)
            return list.items[i];
    return (struct ei_delta_action){kind};
}

struct ei_value ei_delta_lookup(struct ei_value map, const char *key) {
    for (size_t i = 0; i + 1 < map.count; i += 2)
        if (strcasecmp(map.items[i].bytes, key) == 0)
            return map.items[i + 1];
    return EI_NULL_VALUE;
}

struct ei_strings ei_delta_strings(struct ei_arena *a, struct ei_value list) {
    struct ei_strings strings = {0};
    for (size_t i = 0; i < list.count; i++)
        EI_LIST_ADD(a, &strings, list.items[i].count > 0 ? list.items[i].bytes : "");
    return strings;
}

struct ei_value ei_delta_list(struct ei_arena *a, struct ei_strings strings) {
    struct ei_value *items = ei_arena_calloc(a, strings.count, sizeof *items);
    for (size_t i = 0; i < strings.count; i++)
        items[i] = ei_value_string(strings.items[i]);
    return ei_value_items(items, strings.count);
}
