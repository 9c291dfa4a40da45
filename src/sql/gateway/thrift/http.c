/* Each call is a POST to any path, usually /cliservice. The client is checked before its body is
 * read. */
#include "sql/gateway/thrift/internal.h"

#include "foundation/base/base64.h"

#include <strings.h>

#define BASIC "Basic "
#define BEARER "Bearer "

static void respond(const struct ei_thrift_connection *c, const char *status, const char *headers,
                    const char *body, size_t len) {
    struct ei_buf *out = ei_stream_out(c->stream);
    ei_buf_printf(out, "HTTP/1.1 %s\r\n%sContent-Length: %zu\r\n\r\n", status, headers, len);
    ei_buf_append(out, body, len);
    ei_stream_flush_later(c->stream);
}

static bool refuse(const struct ei_thrift_connection *c, int status, const char *why) {
    struct ei_buf line = {0};
    /* Most clients show only the status line, so the sentence stands there too. */
    ei_buf_printf(&line, "%d %.*s", status, (int)strcspn(why, "\r\n"), why);
    respond(c, line.data,
            "Content-Type: text/plain; charset=utf-8\r\nX-Content-Type-Options: nosniff\r\n"
            "Connection: close\r\n",
            why, strlen(why));
    ei_buf_release(&line);
    ei_stream_finish(c->stream);
    return false;
}

static void take_password(struct ei_thrift_connection *c) {
    const char *header = ei_http_parse_header(c->http, "authorization"), *password = NULL;
    struct ei_buf pair = {0};
    if (header != NULL && strncasecmp(header, BEARER, strlen(BEARER)) == 0) {
        password = header + strlen(BEARER);
    } else if (header != NULL && strncasecmp(header, BASIC, strlen(BASIC)) == 0) {
        header += strlen(BASIC);
        if (ei_base64_decode(&pair, header, strlen(header)) && pair.len > 0 &&
            (password = strchr(pair.data, ':')) != NULL)
            password++;
    }
    ei_thrift_set_password(c, password);
    ei_buf_release(&pair);
}

static bool accept_head(struct ei_thrift_connection *c) {
    struct ei_http_parse *p = c->http;
    struct ei_spark_fail f;
    if (strcmp(p->method, "POST") != 0)
        return refuse(c, 405, "This is a Thrift server: connect with a hive2 client");
    /* Browsers send it, and a page must not act with the rights of the browser's account. */
    if (ei_http_parse_header(p, "origin") != NULL)
        return refuse(c, 403, "The request comes from a web page");
    take_password(c);
    if (c->user == NULL && ei_thrift_admit(c, &f) != 0)
        return refuse(c, f.condition == EI_SPARK_FAIL_LIMIT_REACHED ? 429 : 401, f.text);
    p->body_max_bytes = EI_HIVE_REQUEST_MAX;
    if (!p->chunked && p->left > p->body_max_bytes)
        return refuse(c, 413, "The request is longer than 16 MiB, which is the limit");
    if (p->expects_continue)
        ei_stream_write(c->stream, "HTTP/1.1 100 Continue\r\n\r\n", 25);
    return true;
}

bool ei_thrift_http_read(struct ei_thrift_connection *c) {
    struct ei_http_parse *p = c->http;
    struct ei_tbinary_input *in = &c->input;
    struct ei_error e;
    while (p->phase != EI_HTTP_DONE && in->at < in->bytes.len) {
        bool in_head = p->phase == EI_HTTP_HEAD;
        in->at += ei_http_parse_feed(p, in->bytes.data + in->at, in->bytes.len - in->at);
        if (p->phase == EI_HTTP_FAILED)
            return refuse(c, p->status, p->why);
        if (in_head && p->phase != EI_HTTP_HEAD && !accept_head(c))
            return false;
    }
    if (p->phase != EI_HTTP_DONE)
        return false;
    return ei_hive_message_read(p->body.data, p->body.len, &c->arena, &c->request, &e) == 0 ||
           refuse(c, 400, e.text);
}

void ei_thrift_http_reply(struct ei_thrift_connection *c) {
    bool last = !c->http->keep_alive || c->http->http_1_0;
    respond(c, "200 OK",
            last ? "Content-Type: application/x-thrift\r\nConnection: close\r\n"
                 : "Content-Type: application/x-thrift\r\n",
            c->reply.data, c->reply.len);
    ei_http_parse_release(c->http);
    ei_http_parse_init(c->http);
    if (last)
        ei_stream_finish(c->stream);
}
