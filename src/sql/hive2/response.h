/* Each function appends the whole reply to a request. */
#ifndef EIDER_HIVE2_RESPONSE_H
#define EIDER_HIVE2_RESPONSE_H

#include "spark/fail.h"
#include "sql/hive2/request.h"
#include "sql/hive2/rows.h"

enum ei_hive_state { /* numbered like TOperationState */
                     EI_HIVE_RUNNING = 1,
                     EI_HIVE_FINISHED,
                     EI_HIVE_CANCELLED,
                     EI_HIVE_FAILED = 5,
                     EI_HIVE_TIMED_OUT = 8
};

/* Thrift's own exception: for an unknown method, or with NULL for bytes that are no request. */
void ei_hive_put_exception(struct ei_buf *out, const struct ei_hive_request *r, const char *text);
void ei_hive_put_failure(struct ei_buf *out, const struct ei_hive_request *r,
                         const struct ei_spark_fail *f);
void ei_hive_put_success(struct ei_buf *out, const struct ei_hive_request *r);
void ei_hive_put_info(struct ei_buf *out, const struct ei_hive_request *r);
void ei_hive_put_session(struct ei_buf *out, const struct ei_hive_request *r,
                         const struct ei_hive_handle *session);
void ei_hive_put_operation(struct ei_buf *out, const struct ei_hive_request *r,
                           const struct ei_hive_handle *operation);
void ei_hive_put_query_id(struct ei_buf *out, const struct ei_hive_request *r);

struct ei_hive_status {
    enum ei_hive_state state;
    const struct ei_spark_fail *fail; /* or NULL */
    int64_t started_ms, ended_ms;     /* since 1970; 0: not yet */
};
void ei_hive_put_status(struct ei_buf *out, const struct ei_hive_request *r,
                        const struct ei_hive_status *status);

/* A TTableSchema, to be kept for ei_hive_put_schema(). */
void ei_hive_schema(struct ei_buf *schema, const struct ei_spark_field *fields, size_t count);
void ei_hive_put_schema(struct ei_buf *out, const struct ei_hive_request *r,
                        const struct ei_buf *schema);
/* The next `count` rows, or fewer. `growing`: further rows may be added. */
void ei_hive_put_rows(struct ei_buf *out, const struct ei_hive_request *r,
                      struct ei_hive_rows *rows, uint64_t count, bool growing);

#endif
