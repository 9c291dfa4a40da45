#include "foundation/rpc/rpc.h"

#include "foundation/base/mem.h"
#include "foundation/os/os.h"
#include "foundation/rpc/address.h"
#include "foundation/rpc/conn.h"
#include "foundation/rpc/link.h"
#include "foundation/rpc/stream.h"
#include "foundation/rpc/tls.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#define BACKLOG 511

struct ei_server {
    struct ei_server_options options;
    union {
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    } listener;
    int port;
    bool closing, listener_closed;
    struct ei_link half_open, established; /* of struct guest, oldest first */
    size_t half_open_count;
};

/* One accepted connection, whatever it speaks. */
struct guest {
    struct ei_server *server;
    struct ei_stream *stream;
    struct ei_link link;
    bool half_open;
    int64_t deadline_us;
};

static void free_if_done(struct ei_server *s) {
    if (s->closing && s->listener_closed && s->half_open.next == &s->half_open &&
        s->established.next == &s->established) {
        ei_tls_destroy(s->options.tls);
        free(s);
    }
}

static void settle(struct guest *g) {
    if (!g->half_open)
        return;
    g->half_open = false;
    g->server->half_open_count--;
    ei_link_remove(&g->link);
    ei_link_append(&g->server->established, &g->link);
}

static void on_opened(void *owner) {
    settle(owner);
}

static void on_gone(void *data) {
    struct guest *g = data;
    struct ei_server *s = g->server;
    if (g->half_open)
        s->half_open_count--;
    ei_link_remove(&g->link);
    free(g);
    free_if_done(s);
}

/* Who speaks this protocol; NULL: nobody. With `http2` and `any_http`, guests may speak any. */
static struct ei_stream_acceptor *others(const struct ei_server_options *o, enum ei_alpn alpn,
                                         bool tls) {
    if (o->http2 && !o->any_http && tls && alpn != EI_ALPN_HTTP2)
        return NULL;
    if (alpn == EI_ALPN_RELAY)
        return o->relayed;
    if (o->http == NULL || alpn == EI_ALPN_ZOOKEEPER)
        return o->guests;
    return (struct ei_stream_acceptor *)(void *)o->http;
}

static void hand_over(struct guest *g, struct ei_stream_acceptor *to) {
    settle(g);
    to->accept(to, g->stream);
}

static void on_ready(struct ei_stream *stream, void *data) {
    struct guest *g = data;
    const struct ei_server_options *o = &g->server->options;
    enum ei_alpn alpn = ei_stream_alpn(stream);
    struct ei_stream_acceptor *to = others(o, alpn, ei_stream_is_tls(stream));
    if (alpn == EI_ALPN_EIDER && o->events != NULL) {
        struct ei_conn_adoption a = {.stream = stream,
                                     .tls = o->tls,
                                     .events = o->events,
                                     .data = o->data,
                                     .deadline_us = g->deadline_us,
                                     .opened = on_opened,
                                     .owner = g};
        ei_conn_adopt(&a);
    } else if (to != NULL) {
        hand_over(g, to);
    } else {
        ei_stream_close(stream, NULL);
    }
}

static void on_data(struct ei_stream *stream, void *data, const uint8_t *bytes, size_t n) {
    (void)data;
    (void)bytes;
    (void)n; /* a plain stream is handed over before it reads */
    ei_stream_close(stream, NULL);
}

static void on_timer(struct ei_stream *stream, void *data) {
    (void)data;
    ei_stream_close(stream, NULL);
}

static void on_stream_closed(struct ei_stream *stream, void *data, const struct ei_error *e) {
    (void)stream;
    (void)data;
    (void)e; /* strangers come and go; on_gone tidies up */
}

static const struct ei_stream_events GUEST_EVENTS = {
    .ready = on_ready, .data = on_data, .timer = on_timer, .closed = on_stream_closed};

/* Whoever waited longest makes room: an honest peer needs milliseconds. */
static void make_room(struct ei_server *s) {
    for (struct ei_link *l = s->half_open.next;
         s->half_open_count > EI_HALF_OPEN_MAX && l != &s->half_open; l = l->next) {
        struct guest *g = EI_CONTAINER(l, struct guest, link);
        if (ei_stream_is_closing(g->stream))
            continue;
        ei_stream_close(g->stream, NULL);
        return;
    }
}

static void on_connection(uv_stream_t *listener, int status) {
    struct ei_server *s = listener->data;
    if (status < 0 || s->closing)
        return;
    struct guest *g = ei_calloc(1, sizeof *g);
    g->server = s;
    g->half_open = true;
    g->deadline_us = ei_now_us() + (int64_t)EI_HANDSHAKE_TIMEOUT_MS * 1000;
    s->half_open_count++;
    ei_link_append(&s->half_open, &g->link);
    bool plain = s->options.plain_http;
    enum ei_alpn alpn = s->options.any_http       ? EI_ALPN_ANY_HTTP
                        : s->options.http2        ? EI_ALPN_HTTP2
                        : s->options.http != NULL ? EI_ALPN_HTTP
                                                  : EI_ALPN_EIDER;
    g->stream = ei_stream_accept(listener, plain ? NULL : s->options.tls, alpn, &GUEST_EVENTS, g);
    ei_stream_on_gone(g->stream, on_gone, g);
    if (ei_stream_is_closing(g->stream))
        return;
    ei_stream_set_timer(g->stream, EI_HANDSHAKE_TIMEOUT_MS);
    if (plain)
        hand_over(g, others(&s->options, EI_ALPN_NONE, false));
    else if (s->options.http2 && ei_stream_is_near(g->stream))
        ei_stream_allow_plain(g->stream);
    make_room(s);
}

static void on_listener_closed(uv_handle_t *handle) {
    struct ei_server *s = handle->data;
    s->listener_closed = true;
    free_if_done(s);
}

static int find_address(uv_loop_t *loop, const struct ei_server_options *o, struct ei_address *a,
                        struct ei_error *e) {
    ei_address_set(a, o->host, o->port);
    if (!a->numeric) {
        uv_getaddrinfo_t lookup;
        struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
        int status = uv_getaddrinfo(loop, &lookup, NULL, a->host, a->port, &hints);
        if (status != 0)
            return ei_fail(e, EI_USAGE, "cannot listen on '%s': %s", o->host, uv_strerror(status));
        memcpy(&a->socket, lookup.addrinfo->ai_addr, lookup.addrinfo->ai_addrlen);
        uv_freeaddrinfo(lookup.addrinfo);
    }
    if (o->plain_http && !ei_address_is_loopback((const struct sockaddr *)&a->socket))
        return ei_fail(e, EI_DENIED,
                       "a port without TLS is for this machine only: listen on 127.0.0.1 instead "
                       "of %s, or use the TLS port",
                       o->host);
    return 0;
}

static int bind_and_listen(struct ei_server *s, const struct ei_address *a, struct ei_error *e) {
    const struct ei_server_options *o = &s->options;
    int status = uv_tcp_bind(&s->listener.tcp, (const struct sockaddr *)&a->socket, 0);
    if (status == 0)
        status = uv_listen(&s->listener.stream, BACKLOG, on_connection);
    if (status == UV_EADDRINUSE)
        return ei_fail(e, EI_EXISTS,
                       "port %d on %s is in use by another program: choose another port or stop "
                       "that program",
                       o->port, a->host);
    if (status != 0)
        return ei_fail(e, EI_IO, "cannot listen on %s:%d: %s", a->host, o->port,
                       uv_strerror(status));
    struct sockaddr_storage bound;
    int n = sizeof bound;
    (void)uv_tcp_getsockname(&s->listener.tcp, (struct sockaddr *)&bound, &n);
    s->port = ntohs(bound.ss_family == AF_INET6 ? ((struct sockaddr_in6 *)&bound)->sin6_port
                                                : ((struct sockaddr_in *)&bound)->sin_port);
    return 0;
}

/* libuv removes the file when the listener is closed; a process that was killed could not. */
static int listen_at_path(struct ei_server *s, const char *path, struct ei_error *e) {
    (void)unlink(path);
    int status = strlen(path) < sizeof((struct sockaddr_un *)NULL)->sun_path
                     ? uv_pipe_bind(&s->listener.pipe, path)
                     : UV_ENAMETOOLONG;
    if (status == 0)
        status = uv_listen(&s->listener.stream, BACKLOG, on_connection);
    return status == 0 ? 0
                       : ei_fail(e, EI_IO, "cannot listen at %s: %s", path, uv_strerror(status));
}

int ei_server_listen(struct ei_server **out, uv_loop_t *loop, const struct ei_server_options *o,
                     struct ei_error *e) {
    EI_ASSERT(o->plain_http ? others(o, EI_ALPN_NONE, false) != NULL
                            : o->tls != NULL && (o->events != NULL || o->guests != NULL));
    struct ei_address address;
    if (o->path == NULL && find_address(loop, o, &address, e) != 0)
        return -1;
    struct ei_server *s = ei_calloc(1, sizeof *s);
    s->options = *o;
    s->options.host = s->options.path = NULL; /* the caller's texts may go away */
    if (o->tls != NULL)
        ei_tls_reference(o->tls);
    ei_link_init(&s->half_open);
    ei_link_init(&s->established);
    (void)(o->path != NULL ? uv_pipe_init(loop, &s->listener.pipe, 0)
                           : uv_tcp_init(loop, &s->listener.tcp));
    s->listener.stream.data = s;
    if ((o->path != NULL ? listen_at_path(s, o->path, e) : bind_and_listen(s, &address, e)) != 0) {
        ei_server_close(s);
        return -1;
    }
    *out = s;
    return 0;
}

void ei_server_set_guests(struct ei_server *s, struct ei_stream_acceptor *guests) {
    s->options.guests = guests;
}

void ei_server_set_relayed(struct ei_server *s, struct ei_stream_acceptor *relayed) {
    s->options.relayed = relayed;
}

int ei_server_port(const struct ei_server *s) {
    return s->port;
}

static void close_all(struct ei_link *list) {
    for (struct ei_link *l = list->next; l != list; l = l->next)
        ei_stream_close(EI_CONTAINER(l, struct guest, link)->stream, NULL);
}

void ei_server_close(struct ei_server *s) {
    if (s == NULL || s->closing)
        return;
    s->closing = true;
    close_all(&s->half_open);
    close_all(&s->established);
    uv_close((uv_handle_t *)&s->listener, on_listener_closed);
}
