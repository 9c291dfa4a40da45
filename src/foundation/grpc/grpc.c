#include "foundation/grpc/grpc.h"
#include "foundation/base/base64.h"
#include "foundation/base/mem.h"

#include <nghttp2/nghttp2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CALLS_MAX 100           /* at a time on a connection */
#define WINDOW_BYTES (1 << 20)  /* that a client sends ahead */
#define QUEUED_BYTES (1u << 20) /* that wait for the kernel */
#define SLOW_BYTES (4u << 20)   /* of answers that wait for the client */
#define HEAD_BYTES 5            /* before each message */
#define TICKET_BYTES 1024       /* of a header */
#define STRANGER_MS 10000       /* for a connection of which nobody is known */
#define STRANGERS_MAX 256       /* the oldest makes room */

struct conn {
    struct ei_grpc_service *service;
    struct ei_stream *stream;
    nghttp2_session *session;
    bool own; /* of this account */
    bool busy, dead;
    struct ei_link calls, strange; /* the second among those that nobody knows */
};

struct ei_grpc_call {
    struct conn *conn;
    struct ei_link link;
    int32_t id;
    char path[128], *ticket;
    enum ei_grpc_requests requests;
    struct ei_grpc_caller caller;
    struct ei_buf in, out;
    size_t sent; /* of `out` */
    bool answered, ended, slow, from_java;
    struct ei_buf status, message, details; /* the trailers */
    void (*drained)(void *data);
    void (*gone)(void *data);
    void *data;
};

/* ---- out ---- */

static void pump(struct conn *c) {
    const uint8_t *bytes;
    ssize_t n;
    if (c->busy || c->dead)
        return;
    while (ei_stream_queued_bytes(c->stream) < QUEUED_BYTES &&
           (n = nghttp2_session_mem_send(c->session, &bytes)) > 0)
        ei_stream_write(c->stream, bytes, (size_t)n);
    if (!nghttp2_session_want_read(c->session) && !nghttp2_session_want_write(c->session))
        ei_stream_finish(c->stream);
}

static nghttp2_nv header(const char *name, const char *value, size_t len) {
    return (nghttp2_nv){(uint8_t *)(uintptr_t)name, (uint8_t *)(uintptr_t)value, strlen(name), len,
                        NGHTTP2_NV_FLAG_NONE};
}

static ssize_t on_read(nghttp2_session *session, int32_t id, uint8_t *to, size_t room,
                       uint32_t *flags, nghttp2_data_source *source, void *data) {
    struct ei_grpc_call *call = source->ptr;
    size_t n = EI_MIN(room, call->out.len - call->sent);
    (void)data;
    if (n > 0)
        memcpy(to, call->out.data + call->sent, n);
    call->sent += n;
    if (call->sent == call->out.len) {
        ei_buf_clear(&call->out);
        call->sent = 0;
        if (!call->ended)
            return n > 0 ? (ssize_t)n : NGHTTP2_ERR_DEFERRED;
        nghttp2_nv trailers[] = {
            header("grpc-status", call->status.data, call->status.len),
            header("grpc-message", call->message.data, call->message.len),
            header("grpc-status-details-bin", call->details.data, call->details.len)};
        *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
        (void)nghttp2_submit_trailer(session, id, trailers,
                                     call->details.len > 0   ? 3
                                     : call->message.len > 0 ? 2
                                                             : 1);
    }
    return (ssize_t)n;
}

static void answer(struct ei_grpc_call *call) {
    static const char TYPE[] = "application/grpc";
    nghttp2_nv headers[] = {header(":status", "200", 3),
                            header("content-type", TYPE, sizeof TYPE - 1),
                            header("grpc-accept-encoding", "identity", 8)};
    nghttp2_data_provider body = {.source = {.ptr = call}, .read_callback = on_read};
    if (call->answered)
        (void)nghttp2_session_resume_data(call->conn->session, call->id);
    else
        (void)nghttp2_submit_response(call->conn->session, call->id, headers, 3, &body);
    call->answered = true;
    pump(call->conn);
}

void ei_grpc_watch(struct ei_grpc_call *c, void (*drained)(void *data), void (*gone)(void *data),
                   void *data) {
    c->drained = drained;
    c->gone = gone;
    c->data = data;
}

bool ei_grpc_send(struct ei_grpc_call *c, struct ei_buf *message) {
    uint32_t n = (uint32_t)message->len;
    const char head[HEAD_BYTES] = {0, (char)(n >> 24), (char)(n >> 16), (char)(n >> 8), (char)n};
    ei_buf_append(&c->out, head, sizeof head);
    if (n > SLOW_BYTES && n > c->out.len) { /* moving it costs far less than a copy's new pages */
        struct ei_buf before = c->out;
        (void)ei_buf_reserve(message, before.len);
        memmove(message->data + before.len, message->data, n);
        memcpy(message->data, before.data, before.len);
        message->len += before.len;
        c->out = *message;
        *message = before;
    } else if (n > 0) {
        ei_buf_append(&c->out, message->data, n);
    }
    ei_buf_release(message);
    answer(c);
    c->slow = c->out.len - c->sent > SLOW_BYTES;
    return !c->slow;
}

/* A header's text: what is not plain ASCII becomes %XX. */
static void put_escaped(struct ei_buf *out, const char *text) {
    for (; *text != '\0'; text++) {
        unsigned char c = (unsigned char)*text;
        if (c >= ' ' && c <= '~' && c != '%')
            ei_buf_putc(out, (char)c);
        else
            ei_buf_printf(out, "%%%02X", c);
    }
}

void ei_grpc_end(struct ei_grpc_call *c, const struct ei_grpc_status *status) {
    c->gone = NULL;
    c->drained = NULL;
    c->ended = true;
    ei_buf_printf(&c->status, "%u", status != NULL ? status->code : EI_GRPC_OK);
    if (status != NULL && status->message != NULL)
        put_escaped(&c->message, status->message);
    if (status != NULL && ei_pb_len(status->details) > 0)
        ei_base64_encode(&c->details, status->details.at, ei_pb_len(status->details));
    answer(c);
}

static void refuse(struct ei_grpc_call *c, enum ei_grpc_code code, const char *message) {
    void (*gone)(void *data) = c->gone;
    ei_buf_release(&c->in);
    ei_grpc_end(c, &(struct ei_grpc_status){code, message});
    if (gone != NULL) /* the service did not end it, so it must be told */
        gone(c->data);
}

static void refuse_large(struct ei_grpc_call *c) {
    char *text = ei_asprintf("A request of more than %zu MB", c->conn->service->message_max >> 20);
    refuse(c, EI_GRPC_RESOURCE_EXHAUSTED, text);
    free(text);
}

/* ---- in ---- */

static int on_begin(nghttp2_session *session, const nghttp2_frame *frame, void *data) {
    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST)
        return 0;
    struct ei_grpc_call *call = ei_calloc(1, sizeof *call);
    call->conn = data;
    call->id = frame->hd.stream_id;
    ei_link_append(&call->conn->calls, &call->link);
    return nghttp2_session_set_stream_user_data(session, call->id, call);
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_len, const uint8_t *value, size_t len, uint8_t flags, void *data) {
    struct ei_grpc_call *call = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);
    (void)flags;
    (void)data;
    bool is_token = (name_len == 13 && memcmp(name, "authorization", 13) == 0) ||
                    (name_len == 5 && memcmp(name, "token", 5) == 0);
    if (call != NULL && is_token && call->ticket == NULL)
        call->ticket = ei_strndup((const char *)value, EI_MIN(len, TICKET_BYTES));
    if (call != NULL && name_len == 10 && memcmp(name, "user-agent", 10) == 0)
        call->from_java = memmem(value, len, "grpc-java", strlen("grpc-java")) != NULL;
    if (call != NULL && name_len == 5 && memcmp(name, ":path", 5) == 0)
        (void)snprintf(call->path, sizeof call->path, "%.*s", (int)len, (const char *)value);
    return 0;
}

static size_t message_length(const struct ei_buf *in) {
    const uint8_t *p = (const uint8_t *)in->data;
    return (size_t)p[1] << 24 | (size_t)p[2] << 16 | (size_t)p[3] << 8 | p[4];
}

static bool is_complete(const struct ei_buf *in) {
    return in->len >= HEAD_BYTES && in->len == HEAD_BYTES + message_length(in);
}

static void deliver(struct ei_grpc_call *call) {
    struct ei_grpc_service *s = call->conn->service;
    struct ei_buf in = call->in;
    const uint8_t *p = (const uint8_t *)in.data;
    call->in = (struct ei_buf){0};
    s->request(s, call, (struct ei_pb){p + HEAD_BYTES, p + in.len});
    ei_buf_release(&in);
}

/* `in` holds one message at most. A method's only request waits there for the end of the stream. */
static int on_body(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *bytes,
                   size_t n, void *data) {
    struct ei_grpc_call *call = nghttp2_session_get_stream_user_data(session, id);
    (void)flags;
    (void)data;
    while (call != NULL && !call->ended && n > 0) {
        struct ei_buf *in = &call->in;
        size_t wanted = HEAD_BYTES + (in->len < HEAD_BYTES ? 0 : message_length(in));
        size_t taken = EI_MIN(n, wanted - in->len);
        ei_buf_append(in, bytes, taken);
        bytes += taken;
        n -= taken;
        if (taken == 0)
            refuse(call, EI_GRPC_UNIMPLEMENTED, "This method takes one request, not several");
        else if (in->data[0] != 0)
            refuse(call, EI_GRPC_UNIMPLEMENTED, "Compressed requests are not supported");
        else if (in->len >= HEAD_BYTES && message_length(in) > call->conn->service->message_max)
            refuse_large(call);
        else if (call->requests == EI_GRPC_REQUEST_STREAM && is_complete(in))
            deliver(call);
    }
    return 0;
}

static void become_known(struct conn *c) {
    if (c->strange.next == NULL)
        return;
    ei_link_remove(&c->strange);
    c->service->stranger_count--;
}

static void become_strange(struct conn *c) {
    struct ei_grpc_service *s = c->service;
    ei_link_append(&s->strangers, &c->strange);
    ei_stream_set_timer(c->stream, STRANGER_MS);
    if (++s->stranger_count <= STRANGERS_MAX)
        return;
    struct conn *oldest = EI_CONTAINER(s->strangers.next, struct conn, strange);
    become_known(oldest);
    ei_stream_close(oldest->stream, NULL);
}

/* As soon as its headers are there: strangers do not fill our memory. */
static void admit(struct conn *c, struct ei_grpc_call *call) {
    if (call->caller.user != NULL)
        return;
    ei_stream_remote(c->stream, call->caller.from, &call->caller.port);
    c->service->admit(c->service, call, c->own, call->ticket, &call->caller);
    if (!call->ended && c->strange.next != NULL)
        ei_stream_set_timer(c->stream, -1);
    if (call->caller.user != NULL)
        become_known(c);
    if (call->ended)
        return;
    call->requests = c->service->method(c->service, call->path);
    if (call->requests == EI_GRPC_NO_SUCH_METHOD) {
        char *text = ei_asprintf("The call %s is not supported", call->path);
        refuse(call, EI_GRPC_UNIMPLEMENTED, text);
        free(text);
    }
}

const struct ei_grpc_caller *ei_grpc_caller(const struct ei_grpc_call *c) {
    return &c->caller;
}

const char *ei_grpc_path(const struct ei_grpc_call *c) {
    return c->path;
}

bool ei_grpc_from_java(const struct ei_grpc_call *c) {
    return c->from_java;
}

struct ei_stream *ei_grpc_stream(const struct ei_grpc_call *c) {
    return c->conn->stream;
}

void *ei_grpc_data(const struct ei_grpc_call *c) {
    return c->data;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *data) {
    struct conn *c = data;
    if (frame->hd.type != NGHTTP2_DATA && frame->hd.type != NGHTTP2_HEADERS)
        return 0;
    struct ei_grpc_call *call = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);
    if (call != NULL && !call->ended)
        admit(c, call);
    if (call == NULL || call->ended || (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0)
        return 0;
    if (call->requests == EI_GRPC_REQUEST_STREAM && call->in.len == 0)
        c->service->requests_ended(c->service, call);
    else if (is_complete(&call->in))
        deliver(call);
    else
        refuse(call, EI_GRPC_INTERNAL, "The request has no complete, uncompressed message");
    return 0;
}

static void call_free(struct ei_grpc_call *call) {
    ei_link_remove(&call->link);
    if (call->gone != NULL)
        call->gone(call->data);
    ei_buf_release(&call->in);
    ei_buf_release(&call->out);
    ei_buf_release(&call->status);
    ei_buf_release(&call->message);
    ei_buf_release(&call->details);
    free(call->ticket);
    free(call->caller.user);
    free(call);
}

static int on_closed_call(nghttp2_session *session, int32_t id, uint32_t code, void *data) {
    struct ei_grpc_call *call = nghttp2_session_get_stream_user_data(session, id);
    (void)code;
    (void)data;
    if (call != NULL) {
        (void)nghttp2_session_set_stream_user_data(session, id, NULL);
        call_free(call);
    }
    return 0;
}

/* ---- connections ---- */

static void on_data(struct ei_stream *s, void *data, const uint8_t *bytes, size_t n) {
    struct conn *c = data;
    c->busy = true;
    ssize_t taken = nghttp2_session_mem_recv(c->session, bytes, n);
    c->busy = false;
    if (taken < 0)
        ei_stream_close(s, NULL);
    else
        pump(c);
}

/* Whoever has caught up hears of it. */
static void on_written(struct ei_stream *s, void *data) {
    struct conn *c = data;
    (void)s;
    pump(c);
    c->busy = true; /* no call ends while we look at them */
    for (struct ei_link *l = c->calls.next; l != &c->calls; l = l->next) {
        struct ei_grpc_call *call = EI_CONTAINER(l, struct ei_grpc_call, link);
        if (!call->slow || call->out.len - call->sent > SLOW_BYTES / 2)
            continue;
        call->slow = false;
        if (call->drained != NULL)
            call->drained(call->data);
    }
    c->busy = false;
    pump(c);
}

static void on_closed(struct ei_stream *s, void *data, const struct ei_error *e) {
    struct conn *c = data;
    (void)s;
    (void)e;
    c->dead = true;
    become_known(c);
    while (c->calls.next != &c->calls)
        call_free(EI_CONTAINER(c->calls.next, struct ei_grpc_call, link));
    nghttp2_session_del(c->session);
    free(c);
}

static void on_timer(struct ei_stream *s, void *data) {
    (void)data;
    ei_stream_close(s, NULL);
}

static const struct ei_stream_events EVENTS = {
    .data = on_data, .written = on_written, .timer = on_timer, .closed = on_closed};

static void on_accept(struct ei_stream_acceptor *a, struct ei_stream *s) {
    struct conn *c = ei_calloc(1, sizeof *c);
    nghttp2_session_callbacks *calls;
    c->service = (struct ei_grpc_service *)(void *)a;
    const nghttp2_settings_entry SETTINGS[] = {
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, c->service->calls_max},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, WINDOW_BYTES}};
    c->stream = s;
    c->own = c->service->is_own(c->service, s);
    ei_link_init(&c->calls);
    (void)nghttp2_session_callbacks_new(&calls);
    nghttp2_session_callbacks_set_on_begin_headers_callback(calls, on_begin);
    nghttp2_session_callbacks_set_on_header_callback(calls, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(calls, on_body);
    nghttp2_session_callbacks_set_on_frame_recv_callback(calls, on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(calls, on_closed_call);
    nghttp2_option *options;
    (void)nghttp2_option_new(&options);
    nghttp2_option_set_no_http_messaging(options, c->service->any_headers);
    (void)nghttp2_session_server_new2(&c->session, calls, c, options);
    nghttp2_option_del(options);
    nghttp2_session_callbacks_del(calls);
    (void)nghttp2_submit_settings(c->session, NGHTTP2_FLAG_NONE, SETTINGS, EI_ARRAY_LEN(SETTINGS));
    (void)nghttp2_session_set_local_window_size(c->session, NGHTTP2_FLAG_NONE, 0, WINDOW_BYTES);
    ei_stream_set_timer(s, -1);
    ei_stream_set_events(s, &EVENTS, c);
    if (!c->own)
        become_strange(c);
    pump(c);
}

void ei_grpc_init(struct ei_grpc_service *s) {
    s->acceptor.accept = on_accept;
    s->calls_max = CALLS_MAX;
    s->message_max = EI_GRPC_MESSAGE_MAX;
    ei_link_init(&s->strangers);
}
