/* The calls of HiveServer2's service, TCLIService, as typed requests. */
#ifndef EIDER_HIVE2_REQUEST_H
#define EIDER_HIVE2_REQUEST_H

#include "foundation/thrift/thrift.h"

/* X(identifier, name, what its first field is) */
#define EI_HIVE_CALLS(X)                                                                           \
    X(EXECUTE, "ExecuteStatement", SESSION)                                                        \
    X(TYPE_INFO, "GetTypeInfo", SESSION)                                                           \
    X(CATALOGS, "GetCatalogs", SESSION)                                                            \
    X(SCHEMAS, "GetSchemas", SESSION)                                                              \
    X(TABLES, "GetTables", SESSION)                                                                \
    X(TABLE_TYPES, "GetTableTypes", SESSION)                                                       \
    X(COLUMNS, "GetColumns", SESSION)                                                              \
    X(FUNCTIONS, "GetFunctions", SESSION)                                                          \
    X(PRIMARY_KEYS, "GetPrimaryKeys", SESSION)                                                     \
    X(CROSS_REFERENCE, "GetCrossReference", SESSION)                                               \
    X(OPEN_SESSION, "OpenSession", NOTHING)                                                        \
    X(CLOSE_SESSION, "CloseSession", SESSION)                                                      \
    X(INFO, "GetInfo", SESSION)                                                                    \
    X(CLIENT_INFO, "SetClientInfo", SESSION)                                                       \
    X(GET_DELEGATION, "GetDelegationToken", SESSION)                                               \
    X(RENEW_DELEGATION, "RenewDelegationToken", SESSION)                                           \
    X(CANCEL_DELEGATION, "CancelDelegationToken", SESSION)                                         \
    X(STATUS, "GetOperationStatus", OPERATION)                                                     \
    X(CANCEL, "CancelOperation", OPERATION)                                                        \
    X(CLOSE, "CloseOperation", OPERATION)                                                          \
    X(RESULT_SCHEMA, "GetResultSetMetadata", OPERATION)                                            \
    X(FETCH, "FetchResults", OPERATION)                                                            \
    X(QUERY_ID, "GetQueryId", OPERATION)

/* Up to FUNCTIONS they are numbered like TOperationType. */
enum ei_hive_call {
#define X(identifier, name, handle) EI_HIVE_##identifier,
    EI_HIVE_CALLS(X)
#undef X
        EI_HIVE_UNKNOWN
};
enum ei_hive_target { EI_HIVE_OF_NOTHING, EI_HIVE_OF_SESSION, EI_HIVE_OF_OPERATION };

enum { EI_HIVE_PROTOCOL_V6 = 5, EI_HIVE_PROTOCOL_V10 = 9 }; /* V6 is the first with columns */
enum { EI_HIVE_FETCH_NEXT, EI_HIVE_FETCH_PRIOR, EI_HIVE_FETCH_FIRST = 4 };

struct ei_hive_handle {
    uint64_t id[2], secret[2];
};

/* The texts are in an arena. One that the client has left out is NULL. */
struct ei_hive_request {
    enum ei_hive_call call;
    const char *name;
    int32_t sequence;
    const char *invalid; /* why it cannot be carried out, or NULL */
    enum ei_hive_target target;
    struct ei_hive_handle handle;
    struct ei_options settings; /* of a session, a statement or the client */
    /* OpenSession */
    int protocol;
    const char *password;
    /* ExecuteStatement */
    const char *statement;
    bool asynchronous;
    int64_t timeout_s;
    /* Metadata: JDBC's patterns. */
    const char *schema, *object, *column;
    struct ei_strings table_types;
    /* GetInfo */
    int info;
    /* FetchResults */
    int orientation;
    int64_t rows_max;
    bool log;
};

void ei_hive_request_read(struct ei_arena *a, const struct ei_tbinary_message *m,
                          struct ei_hive_request *out);

#endif
