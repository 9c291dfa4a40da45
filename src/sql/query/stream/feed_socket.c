/* socket(host := 'h', port := N): the lines that a TCP server sends. Executors have no network, so
 * the gateway reads them, and keeps those of each batch as a file in the checkpoint. The offset is
 * that file's number. */
#include "sql/query/stream/internal.h"

#include "foundation/base/mem.h"
#include "storage/connector/hosts.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define BATCH_BYTES (16u << 20)
#define LINE_MAX_BYTES (1u << 20)
#define READ_BYTES 65536

struct socket_feed {
    const char *host;
    int64_t port;
    int fd;                    /* -1: the server has closed the connection */
    struct ei_buf rest;        /* of a line */
    int64_t first, last, rows; /* the files that are kept; the rows of the last, or -1 */
};

static int check(struct ei_feed *f, struct ei_error *e) {
    static const char *const KNOWN[] = {"host", "port", "include_timestamp", NULL};
    struct socket_feed *s = f->state = ei_malloc(sizeof *s);
    bool timed;
    *s = (struct socket_feed){.host = ei_feed_text(f, "host"), .fd = -1, .rows = -1};
    if (ei_feed_only(f, &f->source->call, KNOWN, e) != 0 ||
        ei_feed_number(f, "port", 1, &s->port, e) != 0 ||
        ei_feed_flag(f, "include_timestamp", &timed, e) != 0)
        return -1;
    if (s->host == NULL || s->port == 0 || s->port > UINT16_MAX)
        return ei_fail(e, EI_INVALID,
                       "a socket source needs the options host and port (1 to 65535)");
    f->description =
        ei_arena_printf(f->memory, "TextSocketV2[host: %s, port: %" PRId64 "]", s->host, s->port);
    return 0;
}

static int open_socket(struct ei_feed *f, const char *committed, struct ei_error *e) {
    struct socket_feed *s = f->state;
    struct ei_storage_list files = {0};
    struct ei_prepare_input in;
    s->last = ei_feed_offset(committed, "", -1);
    s->first = EI_MAX(s->last, 0);
    int rc = ei_storage_list(&f->stream->storage, f->directory, &files, e);
    for (size_t i = 0; i < files.count; i++)
        s->last = EI_MAX(s->last, ei_storage_number(files.items[i].name));
    ei_storage_list_release(&files);
    if (rc != 0)
        return -1;
    if (ei_streaming_input(f->stream, &in, e) == 0)
        s->fd = ei_hosts_connect(in.catalog->connector_hosts, s->host, (unsigned)s->port, e);
    ei_streaming_input_release(&in);
    return s->fd >= 0 ? 0 : -1;
}

/* At the end of the connection, a last line gets its line end. */
static int receive(struct socket_feed *s, struct ei_error *e) {
    while (s->fd >= 0 && s->rest.len < BATCH_BYTES) {
        ssize_t n = read(s->fd, ei_buf_reserve(&s->rest, READ_BYTES), READ_BYTES);
        if (n < 0)
            return errno == EAGAIN || errno == EINTR
                       ? 0
                       : ei_fail_errno(e, EI_IO, errno, "cannot read from %.200s:%" PRId64, s->host,
                                       s->port);
        s->rest.len += (size_t)n;
        if (n == 0 && s->rest.len > 0 && s->rest.data[s->rest.len - 1] != '\n')
            ei_buf_putc(&s->rest, '\n');
        if (n == 0) {
            (void)close(s->fd);
            s->fd = -1;
        }
    }
    return 0;
}

static int64_t take_lines(struct socket_feed *s, struct ei_buf *out) {
    int64_t rows = 0, now_ms = ei_unix_ms();
    size_t at = 0;
    for (const char *end;
         at < s->rest.len && (end = memchr(s->rest.data + at, '\n', s->rest.len - at)) != NULL;
         rows++) {
        size_t len = (size_t)(end - s->rest.data) - at;
        ei_buf_puts(out, "{\"line\":");
        ei_buf_json_string(out, s->rest.data + at, len - (len > 0 && end[-1] == '\r'));
        ei_buf_printf(out, ",\"ms\":%" PRId64 "}\n", now_ms);
        at += len + 1;
    }
    if (at > 0)
        ei_buf_consume(&s->rest, at);
    return rows;
}

static char *file_path(const struct ei_feed *f, int64_t number) {
    return ei_asprintf("%s/%" PRId64 ".json", f->directory, number);
}

static int next(struct ei_feed *f, const char *from, struct ei_feed_step *out, struct ei_error *e) {
    struct socket_feed *s = f->state;
    struct ei_buf lines = {0};
    int rc = 0;
    if (f->cap == NULL && s->last == ei_feed_offset(from, "", -1) && (rc = receive(s, e)) == 0)
        s->rows = take_lines(s, &lines);
    if (rc == 0 && s->rest.len > LINE_MAX_BYTES)
        rc = ei_fail(e, EI_LIMIT, "%.200s:%" PRId64 " sent a line of more than %u bytes", s->host,
                     s->port, LINE_MAX_BYTES);
    if (rc == 0 && lines.len > 0) {
        char *path = file_path(f, ++s->last);
        rc = ei_storage_write(&f->stream->storage, path, lines.data, false, e);
        free(path);
    }
    ei_buf_release(&lines);
    ei_buf_printf(&out->end, "%" PRId64, s->last);
    return rc;
}

static int read_socket(struct ei_feed *f, const char *from, const char *to, struct ei_arena *a,
                       const char **sql, int64_t *rows, struct ei_error *e) {
    const char *files = "";
    (void)e;
    for (int64_t n = ei_feed_offset(from, "", -1) + 1; n <= ei_feed_offset(to, "", -1); n++) {
        char *path = file_path(f, n);
        files = ei_stream_join(a, files, ", ", ei_quoted_string(a, path));
        free(path);
    }
    *rows = files[0] != '\0' ? ((struct socket_feed *)f->state)->rows : 0;
    *sql = files[0] == '\0'
               ? NULL
               : ei_arena_printf(
                     a,
                     "(SELECT line AS \"value\", make_timestamptz(ms * 1000) AS \"timestamp\" FROM "
                     "read_json([%s], format := 'newline_delimited', columns := {line: "
                     "'VARCHAR', ms: 'BIGINT'}))",
                     files);
    return 0;
}

static void commit(struct ei_feed *f, const char *offset) {
    struct socket_feed *s = f->state;
    for (; s->first <= ei_feed_offset(offset, "", -1); s->first++) {
        char *path = file_path(f, s->first);
        ei_storage_remove(&f->stream->storage, path);
        free(path);
    }
}

static void close_socket(struct ei_feed *f) {
    struct socket_feed *s = f->state;
    if (s->fd >= 0)
        (void)close(s->fd);
    ei_buf_release(&s->rest);
}

const struct ei_feed_kind ei_feed_socket = {
    (const char *const[]){NULL}, check, open_socket, next, read_socket, commit, close_socket};
