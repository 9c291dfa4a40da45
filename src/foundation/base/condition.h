/* Conditions say exactly what an error is, so that no code has to read its sentence.
 *
 * An error's code decides how it is handled: the exit code, and whether a task is retried. Its
 * condition travels with it by name. Names and SQLSTATEs are Spark's wherever Spark has one. */
#ifndef EIDER_BASE_CONDITION_H
#define EIDER_BASE_CONDITION_H

#include "foundation/base/error.h"

#include <stddef.h>

/* X(identifier, name, SQLSTATE, the exception class that Spark's clients get)
 * The first line stands for every error without a condition. */
#define EI_ANALYSIS_CLASS "org.apache.spark.sql.AnalysisException"
#define EI_CONDITIONS(X)                                                                           \
    X(INTERNAL, "INTERNAL_ERROR", "XX000", "org.apache.spark.SparkException")                      \
    X(PLAN, "CONNECT_INVALID_PLAN.PROTO_STRUCTURE", "56K00",                                       \
      "org.apache.spark.sql.connect.common.InvalidPlanInput")                                      \
    X(UNSUPPORTED, "UNSUPPORTED_FEATURE.EIDER", "0A000",                                           \
      "java.lang.UnsupportedOperationException")                                                   \
    X(SYNTAX, "PARSE_SYNTAX_ERROR", "42601",                                                       \
      "org.apache.spark.sql.catalyst.parser.ParseException")                                       \
    X(ANALYSIS, "ANALYSIS_ERROR", "42000", EI_ANALYSIS_CLASS)                                      \
    X(COLUMN, "UNRESOLVED_COLUMN.WITH_SUGGESTION", "42703", EI_ANALYSIS_CLASS)                     \
    X(AMBIGUOUS, "AMBIGUOUS_REFERENCE", "42704", EI_ANALYSIS_CLASS)                                \
    X(TABLE, "TABLE_OR_VIEW_NOT_FOUND", "42P01", EI_ANALYSIS_CLASS)                                \
    X(ROUTINE, "UNRESOLVED_ROUTINE", "42883", EI_ANALYSIS_CLASS)                                   \
    X(ARGUMENTS, "WRONG_NUM_ARGS.WITHOUT_SUGGESTION", "42605", EI_ANALYSIS_CLASS)                  \
    X(POSITION, "ORDER_BY_POS_OUT_OF_RANGE", "42805", EI_ANALYSIS_CLASS)                           \
    X(GROUPS, "MISSING_AGGREGATION", "42803", EI_ANALYSIS_CLASS)                                   \
    X(TYPES, "DATATYPE_MISMATCH.BINARY_OP_DIFF_TYPES", "42K09", EI_ANALYSIS_CLASS)                 \
    X(COLUMNS, "NUM_COLUMNS_MISMATCH", "42826", EI_ANALYSIS_CLASS)                                 \
    X(FILES, "PATH_NOT_FOUND", "42K03", EI_ANALYSIS_CLASS)                                         \
    X(EXISTS, "PATH_ALREADY_EXISTS", "42K04", EI_ANALYSIS_CLASS)                                   \
    X(JDBC, "FAILED_JDBC.UNCLASSIFIED", "HV000", EI_ANALYSIS_CLASS)                                \
    X(NO_SCHEMA, "UNABLE_TO_INFER_SCHEMA", "42KD9", EI_ANALYSIS_CLASS)                             \
    X(FILE_TYPE, "UNSUPPORTED_DATA_TYPE_FOR_DATASOURCE", "0A000", EI_ANALYSIS_CLASS)               \
    X(ALL_KEYS, "ALL_PARTITION_COLUMNS_NOT_ALLOWED", "KD005", EI_ANALYSIS_CLASS)                   \
    X(DIRECTORIES, "CONFLICTING_DIRECTORY_STRUCTURES", "KD009",                                    \
      "org.apache.spark.SparkRuntimeException")                                                    \
    X(KEYS, "CONFLICTING_PARTITION_COLUMN_NAMES", "KD009",                                         \
      "org.apache.spark.SparkRuntimeException")                                                    \
    X(COLUMN_TWICE, "COLUMN_ALREADY_EXISTS", "42711", EI_ANALYSIS_CLASS)                           \
    X(THERE, "TABLE_OR_VIEW_ALREADY_EXISTS", "42P07", EI_ANALYSIS_CLASS)                           \
    X(VIEW_EXISTS, "TEMP_TABLE_OR_VIEW_ALREADY_EXISTS", "42P07", EI_ANALYSIS_CLASS)                \
    X(SCHEMA, "SCHEMA_NOT_FOUND", "42704", EI_ANALYSIS_CLASS)                                      \
    X(ASSIGN, "INCOMPATIBLE_DATA_FOR_TABLE.CANNOT_SAFELY_CAST", "KD000", EI_ANALYSIS_CLASS)        \
    X(ARITY, "INSERT_COLUMN_ARITY_MISMATCH", "21S01", EI_ANALYSIS_CLASS)                           \
    X(PYTHON, "PYTHON_EXCEPTION", "38000", "org.apache.spark.api.python.PythonException")          \
    X(ROWS, "SCALAR_SUBQUERY_TOO_MANY_ROWS", "21000", "org.apache.spark.SparkException")           \
    X(RECURSION, "RECURSION_LEVEL_LIMIT_EXCEEDED", "42836", "org.apache.spark.SparkException")     \
    X(PARAMETER, "UNBOUND_SQL_PARAMETER", "42P02", EI_ANALYSIS_CLASS)                              \
    X(FILE, "FAILED_READ_FILE.NO_HINT", "KD001", "org.apache.spark.SparkException")                \
    X(ZERO, "DIVIDE_BY_ZERO", "22012", "java.lang.ArithmeticException")                            \
    X(REST, "REMAINDER_BY_ZERO", "22012", "java.lang.ArithmeticException")                         \
    X(CAST_OVERFLOW, "CAST_OVERFLOW", "22003", "java.lang.ArithmeticException")                    \
    X(RANGE, "NUMERIC_VALUE_OUT_OF_RANGE.WITH_SUGGESTION", "22003",                                \
      "java.lang.ArithmeticException")                                                             \
    X(OVERFLOW, "ARITHMETIC_OVERFLOW", "22003", "java.lang.ArithmeticException")                   \
    X(CAST, "CAST_INVALID_INPUT", "22018", "java.lang.NumberFormatException")                      \
    X(PARSE_TIME, "CANNOT_PARSE_TIMESTAMP", "22007", "java.time.DateTimeException")                \
    X(RAISED, "USER_RAISED_EXCEPTION", "P0001", "org.apache.spark.SparkException")                 \
    X(INDEX, "INVALID_ARRAY_INDEX", "22003", "java.lang.ArrayIndexOutOfBoundsException")           \
    X(ELEMENT, "INVALID_ARRAY_INDEX_IN_ELEMENT_AT", "22003",                                       \
      "java.lang.ArrayIndexOutOfBoundsException")                                                  \
    X(ZERO_INDEX, "INVALID_INDEX_OF_ZERO", "22003", "org.apache.spark.SparkException")             \
    X(START, "INVALID_PARAMETER_VALUE.START", "22023", "org.apache.spark.SparkException")          \
    X(WEEKDAY, "ILLEGAL_DAY_OF_WEEK", "22009", "java.lang.IllegalArgumentException")               \
    X(URL, "INVALID_URL", "22P02", "java.lang.IllegalArgumentException")                           \
    X(URL_CODE, "CANNOT_DECODE_URL", "22546", "java.lang.IllegalArgumentException")                \
    X(CONVERSION, "CONVERSION_INVALID_INPUT", "22018", "java.lang.IllegalArgumentException")       \
    X(JSON, "MALFORMED_RECORD_IN_PARSING.WITHOUT_SUGGESTION", "22023",                             \
      "org.apache.spark.SparkRuntimeException")                                                    \
    X(AVRO, "MALFORMED_AVRO_MESSAGE", "KD000", "org.apache.spark.SparkException")                  \
    X(VARIANT, "INVALID_VARIANT_PATH", "22023", "org.apache.spark.SparkRuntimeException")          \
    X(FORMAT, "INVALID_FORMAT.MISMATCH_INPUT", "42601", "java.lang.IllegalArgumentException")      \
    X(DATETIME_FIELD, "DATETIME_FIELD_OUT_OF_BOUNDS", "22023", "java.time.DateTimeException")      \
    X(DATETIME_OVERFLOW, "DATETIME_OVERFLOW", "22008", "java.lang.ArithmeticException")            \
    X(INTERVAL_ZERO, "INTERVAL_DIVIDED_BY_ZERO", "22012", "java.lang.ArithmeticException")         \
    X(INTERVAL_FORMAT, "INVALID_INTERVAL_FORMAT", "22006", "java.lang.IllegalArgumentException")   \
    X(PATTERN, "INVALID_PARAMETER_VALUE.PATTERN", "22023",                                         \
      "org.apache.spark.SparkRuntimeException")                                                    \
    X(GROUP_INDEX, "INVALID_PARAMETER_VALUE.REGEX_GROUP_INDEX", "22023",                           \
      "org.apache.spark.SparkRuntimeException")                                                    \
    X(REPLACEMENT, "INVALID_REGEXP_REPLACE", "22023", "org.apache.spark.SparkRuntimeException")    \
    X(CODING, "MALFORMED_CHARACTER_CODING", "22000", "org.apache.spark.SparkRuntimeException")     \
    X(LENGTH, "EXCEED_LIMIT_LENGTH", "54006", "org.apache.spark.SparkRuntimeException")            \
    X(VARIANT_CAST, "INVALID_VARIANT_CAST", "22023", "org.apache.spark.SparkRuntimeException")     \
    X(BITMAP, "INVALID_BITMAP_POSITION", "22003", "java.lang.ArrayIndexOutOfBoundsException")      \
    X(MAP_KEY, "DUPLICATED_MAP_KEY", "23505", "org.apache.spark.SparkRuntimeException")            \
    X(HANDLE, "INVALID_HANDLE.OPERATION_NOT_FOUND", "HY000", "org.apache.spark.SparkException")    \
    X(ABANDONED, "INVALID_HANDLE.OPERATION_ABANDONED", "HY000", "org.apache.spark.SparkException") \
    X(REPEATED, "INVALID_HANDLE.OPERATION_ALREADY_EXISTS", "HY000",                                \
      "org.apache.spark.SparkException")                                                           \
    X(SESSION, "INVALID_HANDLE.SESSION_CHANGED", "HY000", "org.apache.spark.SparkException")       \
    X(ACCESS, "INSUFFICIENT_PERMISSIONS", "42501", "org.apache.spark.SparkException")              \
    X(SETTING, "SQL_CONF_NOT_FOUND", "42K0I", "org.apache.spark.SparkNoSuchElementException")      \
    X(ZONE, "INVALID_CONF_VALUE.TIME_ZONE", "22022", "java.lang.IllegalArgumentException")         \
    X(ILLEGAL, "INVALID_PARAMETER_VALUE", "22023", "java.lang.IllegalArgumentException")           \
    X(FIELD, "FIELD_NOT_FOUND", "42704", "org.apache.spark.SparkIllegalArgumentException")         \
    X(ROW, "FAILED_EXECUTE_UDF", "39000", "org.apache.spark.SparkException")                       \
    X(ML, "CONNECT_ML.UNSUPPORTED_EXCEPTION", "XX000", "org.apache.spark.SparkException")          \
    X(ATTRIBUTE, "CONNECT_ML.ATTRIBUTE_NOT_ALLOWED", "XX000", "org.apache.spark.SparkException")   \
    X(STREAM_FAILED, "STREAM_FAILED", "XXKST",                                                     \
      "org.apache.spark.sql.streaming.StreamingQueryException")                                    \
    X(STREAM_MODE, "STREAMING_OUTPUT_MODE.UNSUPPORTED_OPERATION", "42KDE", EI_ANALYSIS_CLASS)      \
    X(STREAM_SINK, "STREAMING_OUTPUT_MODE.UNSUPPORTED_DATASOURCE", "42KDE", EI_ANALYSIS_CLASS)     \
    X(STREAM_MODE_NAME, "STREAMING_OUTPUT_MODE.INVALID", "42KDE",                                  \
      "java.lang.IllegalArgumentException")                                                        \
    X(STREAM_UNSUPPORTED, "_LEGACY_ERROR_TEMP_3102", "42KDE", EI_ANALYSIS_CLASS)                   \
    X(STREAM_SCHEMA, "_LEGACY_ERROR_TEMP_2048", "42KDE", "java.lang.IllegalArgumentException")     \
    X(STREAM_NAME, "_LEGACY_ERROR_TEMP_1194", "42KDE", EI_ANALYSIS_CLASS)                          \
    X(STREAM_CHECKPOINT, "_LEGACY_ERROR_TEMP_1298", "42KDE", EI_ANALYSIS_CLASS)                    \
    X(STREAM_WINDOW, "NON_TIME_WINDOW_NOT_SUPPORTED_IN_STREAMING", "42KDE", EI_ANALYSIS_CLASS)     \
    X(STREAM_TIME, "EVENT_TIME_IS_NOT_ON_TIMESTAMP_TYPE", "42K09", EI_ANALYSIS_CLASS)              \
    X(STREAM_INTERVAL, "CANNOT_PARSE_INTERVAL", "22006", EI_ANALYSIS_CLASS)                        \
    X(STREAM_BATCH, "WRITE_STREAM_NOT_ALLOWED", "42601", EI_ANALYSIS_CLASS)                        \
    X(STREAM_CALL, "CALL_ON_STREAMING_DATASET_UNSUPPORTED", "42KDE", EI_ANALYSIS_CLASS)            \
    X(STREAM_STATE, "STATE_STORE_VALUE_SCHEMA_NOT_COMPATIBLE", "XXKST",                            \
      "org.apache.spark.SparkException")                                                           \
    X(STREAM_TAKEN, "CONCURRENT_STREAM_LOG_UPDATE", "40000", "org.apache.spark.SparkException")    \
    X(CANCELLED, "OPERATION_CANCELED", "HY008", "org.apache.spark.SparkException")                 \
    X(COMMIT_CONFLICT, "CONCURRENT_TRANSACTION", "40001", "org.apache.spark.SparkException")       \
    X(BATCH_REPEATED, "BATCH_ALREADY_COMMITTED", "23505", "org.apache.spark.SparkException")       \
    X(NOT_NULL, "NOT_NULL_ASSERT_VIOLATION", "42000", "org.apache.spark.SparkRuntimeException")    \
    X(CHECK, "DELTA_VIOLATE_CONSTRAINT_WITH_VALUES", "23001",                                      \
      "org.apache.spark.SparkRuntimeException")                                                    \
    X(REPLACE_WHERE, "DELTA_REPLACE_WHERE_MISMATCH", "44000", EI_ANALYSIS_CLASS)                   \
    X(DELTA_MISSING, "DELTA_MISSING_DELTA_TABLE", "42P01", EI_ANALYSIS_CLASS)                      \
    X(DELTA_UNREADABLE, "DELTA_UNSUPPORTED_FEATURES_FOR_READ", "56038", EI_ANALYSIS_CLASS)         \
    X(DELTA_UNWRITABLE, "DELTA_UNSUPPORTED_FEATURES_FOR_WRITE", "56038", EI_ANALYSIS_CLASS)        \
    X(DELTA_FEATURE, "DELTA_UNSUPPORTED_FEATURES_IN_CONFIG", "56038", EI_ANALYSIS_CLASS)           \
    X(DELTA_APPEND_ONLY, "DELTA_CANNOT_MODIFY_APPEND_ONLY", "42809", EI_ANALYSIS_CLASS)            \
    X(DELTA_VERSION, "DELTA_VERSION_NOT_FOUND", "22003", EI_ANALYSIS_CLASS)                        \
    X(DELTA_TOO_EARLY, "DELTA_TIMESTAMP_EARLIER_THAN_COMMIT_RETENTION", "42816",                   \
      EI_ANALYSIS_CLASS)                                                                           \
    X(DELTA_TOO_LATE, "DELTA_TIMESTAMP_GREATER_THAN_COMMIT", "42816", EI_ANALYSIS_CLASS)           \
    X(DELTA_NO_CHANGES, "DELTA_MISSING_CHANGE_DATA", "KD002", EI_ANALYSIS_CLASS)                   \
    X(MERGE_CARDINALITY, "MERGE_CARDINALITY_VIOLATION", "23K01",                                   \
      "org.apache.spark.SparkRuntimeException")                                                    \
    X(IS_DIRECTORY, "FAILED_READ_FILE.IS_DIRECTORY", "KD001", "org.apache.spark.SparkException")   \
    X(NOT_EMPTY, "DIRECTORY_NOT_EMPTY", "2BP01", "org.apache.spark.SparkException")                \
    X(FILE_DAMAGED, "FAILED_READ_FILE.DAMAGED", "KD001", "org.apache.spark.SparkException")        \
    X(FILE_CHANGED, "FAILED_READ_FILE.CHANGED", "KD001", "org.apache.spark.SparkException")        \
    X(DECIMAL_OVERFLOW, "ARITHMETIC_OVERFLOW.DECIMAL64", "22003",                                  \
      "org.apache.spark.SparkException")                                                           \
    X(ENGINE_SYNTAX, "INVALID_SQL.SYNTAX", "42601", "org.apache.spark.SparkException")             \
    X(ENGINE_BINDING, "INVALID_SQL.BINDING", "42000", "org.apache.spark.SparkException")           \
    X(ASOF_JOIN, "UNSUPPORTED_FEATURE.ASOF_CONDITION", "0A000", "org.apache.spark.SparkException") \
    X(LOOK_AROUND, "UNSUPPORTED_FEATURE.LOOK_AROUND", "0A000", "org.apache.spark.SparkException")  \
    X(RESULT_SIZE, "RESULT_SIZE_LIMIT_EXCEEDED", "54000", "org.apache.spark.SparkException")       \
    X(IN_DOUBT, "STATEMENT_COMPLETION_UNKNOWN", "40003", "org.apache.spark.SparkException")        \
    /* What an error without a condition of its own reports, by its code. */                       \
    X(INPUT, "INVALID_INPUT", "22000", "org.apache.spark.SparkException")                          \
    X(MEMORY, "UNABLE_TO_ACQUIRE_MEMORY", "53200", "org.apache.spark.SparkException")              \
    X(DISK_FULL, "DISK_FULL", "53100", "org.apache.spark.SparkException")                          \
    X(IO, "IO_ERROR", "58030", "org.apache.spark.SparkException")                                  \
    X(LIMIT_REACHED, "LIMIT_EXCEEDED", "54000", "org.apache.spark.SparkException")                 \
    X(UNREACHABLE, "CONNECTION_FAILURE", "08006", "org.apache.spark.SparkException")               \
    X(TIMEOUT, "TIMEOUT_EXPIRED", "HYT00", "org.apache.spark.SparkException")                      \
    X(LOST, "EXECUTOR_LOST", "58000", "org.apache.spark.SparkException")                           \
    /* Who calls may not: gRPC's own codes, and a plain sentence. */                               \
    X(TICKET, "", "", "")                                                                          \
    X(ROLE, "", "", "")

enum ei_condition {
#define X(identifier, name, state, class) EI_CONDITION_##identifier,
    EI_CONDITIONS(X)
#undef X
};

/* ei_fail with a condition. */
int ei_fail_as(struct ei_error *e, enum ei_code code, enum ei_condition condition, const char *fmt,
               ...) __attribute__((format(printf, 4, 5)));
/* ei_wrap; an error without a condition gets this one. */
int ei_wrap_as(struct ei_error *e, enum ei_condition condition, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
/* Gives an error (may be NULL) this condition. Returns -1. */
int ei_error_classify(struct ei_error *e, enum ei_condition condition);

/* For a channel that carries only text, such as a callback of DuckDB: puts "[NAME] " before the
 * sentence, and returns it. SQL raises a condition in the same form. */
const char *ei_error_tag(struct ei_error *e);
/* The condition of such a tag at *text, which moves past it. */
enum ei_condition ei_condition_untag(const char **text);

const char *ei_condition_name(enum ei_condition condition);
const char *ei_condition_sqlstate(enum ei_condition condition);
/* EI_CONDITION_INTERNAL for a name that this version does not know. */
enum ei_condition ei_condition_find(const char *name, size_t length);

#endif
