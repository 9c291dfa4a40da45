/* The server side of gRPC: HTTP/2 by nghttp2 on the loop's streams. A call has one request or a
 * stream of them, and any number of responses. */
#ifndef EIDER_GRPC_GRPC_H
#define EIDER_GRPC_GRPC_H

#include "foundation/base/buf.h"
#include "foundation/model/access.h"
#include "foundation/rpc/link.h"
#include "foundation/rpc/stream.h"
#include "foundation/wire/pb.h"

#define EI_GRPC_MESSAGE_MAX (128u << 20) /* as much as the clients take, too */

enum ei_grpc_code {
    EI_GRPC_OK = 0,
    EI_GRPC_PERMISSION_DENIED = 7,
    EI_GRPC_RESOURCE_EXHAUSTED = 8,
    EI_GRPC_UNIMPLEMENTED = 12,
    EI_GRPC_INTERNAL = 13,
    EI_GRPC_UNAUTHENTICATED = 16,
};

struct ei_grpc_status {
    enum ei_grpc_code code;
    const char *message;  /* may be NULL */
    struct ei_pb details; /* a google.rpc.Status; may be empty */
};

struct ei_grpc_call; /* valid until it was ended, or `gone` was called */

struct ei_grpc_caller {
    char *user; /* owned by the call */
    enum ei_access access;
    char from[EI_IP_MAX];
    int port;
};

enum ei_grpc_requests { EI_GRPC_NO_SUCH_METHOD, EI_GRPC_ONE_REQUEST, EI_GRPC_REQUEST_STREAM };

struct ei_grpc_service {
    struct ei_stream_acceptor acceptor; /* must be first: rpc/ knows only this part */
    /* Is the other end of this connection a process of our account? */
    bool (*is_own)(struct ei_grpc_service *s, const struct ei_stream *connection);
    /* Fills *out or ends the call, before any request is read. token: the header "authorization" or
     * "token", or NULL. */
    void (*admit)(struct ei_grpc_service *s, struct ei_grpc_call *c, bool own, const char *token,
                  struct ei_grpc_caller *out);
    /* What the method takes. path: "/package.Service/Method". */
    enum ei_grpc_requests (*method)(struct ei_grpc_service *s, const char *path);
    /* The only request, or the next one of a stream. It is valid until this returns. */
    void (*request)(struct ei_grpc_service *s, struct ei_grpc_call *c, struct ei_pb message);
    /* The client has closed its stream of requests. May be NULL if no method takes one. */
    void (*requests_ended)(struct ei_grpc_service *s, struct ei_grpc_call *c);
    /* ei_grpc_init sets these; the service may change them afterwards. */
    uint32_t calls_max; /* at a time on a connection */
    size_t message_max;
    bool any_headers;         /* also those that HTTP forbids */
    struct ei_link strangers; /* connections of which nobody is known yet, the oldest first */
    size_t stranger_count;
};
void ei_grpc_init(struct ei_grpc_service *s);
const struct ei_grpc_caller *ei_grpc_caller(const struct ei_grpc_call *c);
const char *ei_grpc_path(const struct ei_grpc_call *c);
bool ei_grpc_from_java(const struct ei_grpc_call *c); /* by its user agent */
struct ei_stream *ei_grpc_stream(const struct ei_grpc_call *c);

/* For a call that is not ended at once. `drained` may be NULL. */
void ei_grpc_watch(struct ei_grpc_call *c, void (*drained)(void *data), void (*gone)(void *data),
                   void *data);
void *ei_grpc_data(const struct ei_grpc_call *c); /* of ei_grpc_watch, or NULL */
/* Empties the message. False: the client is slow, `drained` tells when it has caught up. */
bool ei_grpc_send(struct ei_grpc_call *c, struct ei_buf *message);
void ei_grpc_end(struct ei_grpc_call *c, const struct ei_grpc_status *status); /* NULL: OK */

#endif
