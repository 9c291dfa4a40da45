/* The Thrift front end, over sql/spark_session. Its codec is sql/hive2.
 *
 *   server.c      the port, its connections, and the binary transports
 *   http.c        the HTTP transport
 *   users.c       who calls, and the limits of each user
 *   sessions.c    sessions, and the calls that name one
 *   operations.c  statements and metadata calls, from their start to their last row */
#ifndef EIDER_GATEWAY_THRIFT_INTERNAL_H
#define EIDER_GATEWAY_THRIFT_INTERNAL_H

#include "foundation/base/mem.h"
#include "foundation/http/parse.h"
#include "foundation/os/time_scale.h"
#include "foundation/rpc/link.h"
#include "sql/gateway/internal.h"
#include "sql/gateway/thrift/thrift.h"
#include "sql/hive2/response.h"
#include "sql/hive2/transport.h"
#include "sql/spark_session/operation.h"

#include <stdlib.h>
#include <string.h>

/* HTTP does not tell when a client has gone. After this silence its statements are cancelled. */
#define EI_THRIFT_ABANDONED_US (300 * INT64_C(1000000))

struct ei_thrift_server {
    struct ei_stream_acceptor acceptor; /* must be first */
    struct ei_gateway *gateway;
    struct ei_server *loopback, *network; /* network: NULL where there are no other machines */
    int port;
    struct ei_spark_service *service;
    struct ei_map users;                /* by name */
    struct ei_map sessions, operations; /* by the first half of their id */
    struct ei_link anonymous;           /* connections without a user yet, the oldest first */
    size_t anonymous_count;
    size_t result_bytes; /* of all operations */
    uv_timer_t tick;
};

enum ei_thrift_resource { EI_THRIFT_CONNECTIONS, EI_THRIFT_SESSIONS, EI_THRIFT_OPERATIONS };
struct ei_thrift_user {
    char *name;
    unsigned open[EI_THRIFT_OPERATIONS + 1];
};

/* It has one call at a time. */
struct ei_thrift_connection {
    struct ei_thrift_server *server;
    struct ei_stream *stream;
    char from[EI_IP_MAX];
    int port;
    struct ei_tbinary_input input;
    enum ei_hive_phase phase;
    struct ei_http_parse *http; /* NULL: a binary transport */
    /* Who calls: */
    struct ei_link anonymous;
    char *token;                 /* or NULL */
    bool own;                    /* it was found to be a process of the cluster's account */
    struct ei_thrift_user *user; /* or NULL */
    enum ei_access access;
    /* The call: */
    bool busy;
    struct ei_arena arena;
    struct ei_hive_request request;
    struct ei_buf reply;
    struct ei_thrift_operation *awaited; /* or NULL */
    struct ei_link waiting;
};

struct ei_thrift_session {
    struct ei_thrift_server *server;
    struct ei_hive_handle handle;
    struct ei_spark_session *spark;
    struct ei_thrift_user *owner;                  /* who opened it, maybe for another user */
    const struct ei_thrift_connection *connection; /* it ends with this one; NULL: HTTP */
    struct ei_link operations;
    int64_t used_us; /* by its client; spark->used_us also counts what runs */
};

/* ---- server.c ---- */
/* Each ends the connection's call: with c->reply, or with a failure. */
void ei_thrift_reply(struct ei_thrift_connection *c);
void ei_thrift_fail(struct ei_thrift_connection *c, const struct ei_spark_fail *f);
size_t ei_thrift_request_limit(const struct ei_thrift_connection *c);

/* ---- http.c ---- */
/* True: c->request is the next call. False: it is incomplete, or the connection is closing. */
bool ei_thrift_http_read(struct ei_thrift_connection *c);
void ei_thrift_http_reply(struct ei_thrift_connection *c);

/* ---- users.c ---- */
void ei_thrift_set_password(struct ei_thrift_connection *c, const char *password); /* or NULL */
/* Sets c->user and c->access by the token as it is now. */
int ei_thrift_admit(struct ei_thrift_connection *c, struct ei_spark_fail *f);
void ei_thrift_leave(struct ei_thrift_connection *c);
/* Counts one more, unless the user has reached the limit. */
int ei_thrift_claim(struct ei_thrift_user *user, enum ei_thrift_resource what,
                    struct ei_spark_fail *f);
void ei_thrift_users_release(struct ei_thrift_server *t);

/* ---- sessions.c ---- */
void ei_thrift_dispatch(struct ei_thrift_connection *c);
/* A handle whose id is not yet in the map. */
struct ei_hive_handle ei_thrift_new_handle(const struct ei_map *taken);
/* For ei_spark_service_options. */
void ei_thrift_session_ending(void *data, struct ei_spark_session *s, bool expired);
/* Ends those that this connection has opened. */
void ei_thrift_sessions_end(const struct ei_thrift_connection *c);
void ei_thrift_sessions_expire(struct ei_thrift_server *t);

/* ---- operations.c ---- */
/* Runs `sql`, or without it the metadata call, and answers the connection's call in the end. */
void ei_thrift_operation_start(struct ei_thrift_connection *c, struct ei_thrift_session *s,
                               const char *sql);
/* A call that names an operation. */
void ei_thrift_operation_call(struct ei_thrift_connection *c);
/* The connection has waited long enough, or has closed. */
void ei_thrift_stop_waiting(struct ei_thrift_connection *c, bool closed);
void ei_thrift_operations_close(struct ei_thrift_session *s);
void ei_thrift_operations_expire(struct ei_thrift_server *t);

#endif
