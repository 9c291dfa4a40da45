/* Requests to servers of others. */
#include "base/mem.h"
#include "files/foreign.h"

#include <stdlib.h>
#include <unistd.h>

#define CONNECT_MS 5000
#define ANSWER_MS 120000
#define ANSWER_BYTES_MAX (256u << 20)
#define TRIES 5
#define FIRST_PAUSE_US 100000u

void ei_web_answer_release(struct ei_web_answer *a) {
    ei_buf_release(&a->heard);
    ei_buf_release(&a->body);
}

char *ei_web_header(const struct ei_web_answer *a, const char *name) {
    char *wanted = ei_asprintf("\n%s:", name);
    const char *at = a->heard.len > 0 ? strstr(a->heard.data, wanted) : NULL;
    at = at != NULL ? at + strlen(wanted) : NULL;
    free(wanted);
    return at != NULL ? ei_strndup(at, strcspn(at, "\n")) : NULL;
}

void ei_web_put_path(struct ei_buf *b, const char *path) {
    for (; *path != '\0'; path++) {
        if (*path == '/')
            ei_buf_putc(b, '/');
        else
            ei_http_put_escaped(b, (const char[]){*path, '\0'});
    }
}

static int collect(void *data, const char *chunk, size_t n, struct ei_error *e) {
    struct ei_buf *body = data;
    if (body->len + n > ANSWER_BYTES_MAX)
        return ei_fail(e, EI_LIMIT, "the server's answer is longer than %u bytes",
                       ANSWER_BYTES_MAX);
    ei_buf_append(body, chunk, n);
    return 0;
}

static struct ei_http_client *link_to(struct ei_far *f, const char *origin, const char *ca_path,
                                      struct ei_error *e) {
    struct ei_http_client *c = ei_map_get(&f->links, origin);
    bool plain = strncmp(origin, "http://", 7) == 0;
    if (c != NULL)
        return c;
    const char *host = strstr(origin, "://") + 3, *colon = strrchr(host, ':');
    bool has_port = colon != NULL && strchr(colon, ']') == NULL;
    char *address = ei_asprintf("%s%s", host, has_port ? "" : plain ? ":80" : ":443");
    const struct ei_http_target target = {.address = address,
                                          .ca_path = ca_path,
                                          .timeout_ms = ANSWER_MS,
                                          .connect_ms = CONNECT_MS,
                                          .kind = plain ? EI_HTTP_FOREIGN_PLAIN : EI_HTTP_FOREIGN};
    if (ei_http_client_open(&c, &target, e) == 0)
        (void)ei_map_put(&f->links, origin, c);
    free(address);
    return c;
}

/* Via: our own WebHDFS does not take it for the cluster's account. */
int ei_web_call(struct ei_far *f, const char *origin, const char *ca_path, struct ei_http_call call,
                struct ei_web_answer *out, struct ei_error *e) {
    char *headers = ei_asprintf("Host: %s\r\n%s%s", strstr(origin, "://") + 3,
                                f->user != NULL ? "Via: 1.1 eider\r\n" : "", call.headers);
    int status;
    call.headers = headers;
    call.heard = &out->heard;
    call.on_body = collect;
    call.data = &out->body;
    for (unsigned i = 1;; i++) {
        struct ei_http_client *c = link_to(f, origin, ca_path, e);
        ei_buf_clear(&out->heard);
        ei_buf_clear(&out->body);
        ei_buf_puts(&out->body, "");
        status = c != NULL ? ei_http_client_call(c, &call, e) : -1;
        bool passes =
            status < 0 ? e->code == EI_UNREACHABLE || (e->code == EI_TIMEOUT && c != NULL && i == 1)
                       : status == 429 || (status >= 500 && status != 501);
        if (!passes || i == TRIES || call.source != NULL)
            break;
        (void)usleep(FIRST_PAUSE_US << (i - 1));
    }
    if (status < 0 && e->code != EI_UNAUTHENTICATED && e->code != EI_CANCELLED)
        e->code = EI_IO; /* it is not our cluster that cannot be reached */
    free(headers);
    return status;
}
