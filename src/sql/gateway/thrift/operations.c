/* An operation counts as finished when it has all its rows, or as many as it may hold. In the
 * second case the rest follows as the client fetches, and a late failure arrives with a fetch. */
#include "sql/gateway/thrift/internal.h"

#include "sql/duck/zones.h"
#include "sql/gateway/spark/spark.h"
#include "sql/hive2/metadata.h"
#include "storage/text/sql.h"

#include <ctype.h>
#include <inttypes.h>

#define HELD_BYTES (4u << 20)       /* of one operation's rows, roughly */
#define HELD_ALL_BYTES (256u << 20) /* of all; beyond it each holds only one step */
#define STEP_BYTES (512u << 10)
#define POLL_MS 500 /* hive-jdbc asks again at once, and cannot cancel while it waits */
#define LOG_LINES_MAX 1000
#define FETCH_ROWS_DEFAULT 1000
#define TIMEOUT_SETTING "spark.sql.thriftServer.queryTimeout"

struct ei_thrift_operation {
    struct ei_thrift_server *server;
    struct ei_thrift_session *session; /* NULL: it is closed, and waits for its end */
    struct ei_link link;
    struct ei_hive_handle handle;
    struct ei_spark_operation *running;   /* or NULL */
    const struct ei_spark_session *spark; /* `running` holds it */
    struct ei_hive_status status;
    struct ei_spark_fail fail;
    int64_t timeout_s, deadline_us, logged_us;
    bool timed_out, cancelled, paused, streams;
    struct ei_link waiting; /* connections */
    struct ei_buf schema;
    struct ei_hive_rows rows, log;
    uint64_t page; /* where the last fetch began */
    size_t bytes;  /* its part of the server's result_bytes */
    /* For other threads: */
    struct ei_hive_rows taken;
    struct ei_file_clock clock;
    struct ei_arena arena;
    struct ei_hive_request request; /* of a metadata call */
};

/* ---- life ---- */

static void count_bytes(struct ei_thrift_operation *op) {
    op->server->result_bytes -= op->bytes;
    op->bytes = ei_hive_rows_bytes(&op->rows);
    op->server->result_bytes += op->bytes;
}

static void destroy(struct ei_thrift_operation *op) {
    op->server->result_bytes -= op->bytes;
    ei_hive_rows_release(&op->rows);
    ei_hive_rows_release(&op->taken);
    ei_hive_rows_release(&op->log);
    ei_buf_release(&op->schema);
    ei_arena_release(&op->arena);
    free(op);
}

static void cancel(struct ei_thrift_operation *op) {
    if (op->running == NULL || op->cancelled)
        return;
    op->cancelled = true;
    ei_spark_operation_cancel(op->running);
}

static void detach(struct ei_thrift_connection *c) {
    ei_link_remove(&c->waiting);
    c->awaited = NULL;
}

static void fail_unknown(struct ei_thrift_connection *c) {
    struct ei_spark_fail f;
    (void)ei_spark_fail(&f, EI_SPARK_FAIL_HANDLE,
                        "Invalid OperationHandle: the statement or its session was closed");
    ei_thrift_fail(c, &f);
}

static void close_operation(struct ei_thrift_operation *op) {
    while (op->waiting.next != &op->waiting) {
        struct ei_thrift_connection *c =
            EI_CONTAINER(op->waiting.next, struct ei_thrift_connection, waiting);
        detach(c);
        fail_unknown(c);
    }
    (void)ei_map_remove_u64(&op->server->operations, op->handle.id[0]);
    ei_link_remove(&op->link);
    op->session->owner->open[EI_THRIFT_OPERATIONS]--;
    op->session = NULL;
    if (op->running != NULL)
        cancel(op);
    else
        destroy(op);
}

void ei_thrift_operations_close(struct ei_thrift_session *s) {
    for (struct ei_link *l = s->operations.next, *next; l != &s->operations; l = next) {
        next = l->next;
        close_operation(EI_CONTAINER(l, struct ei_thrift_operation, link));
    }
}

void ei_thrift_operations_expire(struct ei_thrift_server *t) {
    int64_t now_us = ei_now_us();
    for (size_t i = 0; i < t->operations.count; i++) {
        struct ei_thrift_operation *op = t->operations.entries[i].value;
        struct ei_thrift_session *s = op->session;
        if (op->waiting.next != &op->waiting)
            s->used_us = now_us;
        if (op->status.state == EI_HIVE_RUNNING && op->timeout_s > 0 && now_us > op->deadline_us)
            op->timed_out |= !op->cancelled;
        if (op->timed_out ||
            (s->connection == NULL && now_us - s->used_us > ei_scaled_us(EI_THRIFT_ABANDONED_US)))
            cancel(op);
    }
}

/* ---- answers ---- */

static bool is_full(const struct ei_thrift_operation *op, size_t limit) {
    size_t unread = ei_hive_rows_unread_bytes(&op->rows);
    return unread >= limit || (unread > 0 && op->server->result_bytes > HELD_ALL_BYTES);
}

static void resume(struct ei_thrift_operation *op) {
    op->paused = false;
    ei_spark_operation_more(op->running);
}

static uint64_t rows_wanted(const struct ei_hive_request *r) {
    return r->rows_max > 0 ? (uint64_t)r->rows_max : FETCH_ROWS_DEFAULT;
}

/* Some clients take a short page for the last one, so a fetch waits for a whole page if it fits. */
static bool is_ready(const struct ei_thrift_operation *op, const struct ei_hive_request *r) {
    if (op->running == NULL)
        return true;
    if (op->cancelled || op->status.state == EI_HIVE_RUNNING)
        return false;
    return r->call != EI_HIVE_FETCH || op->rows.end - op->rows.next >= rows_wanted(r) ||
           is_full(op, HELD_BYTES);
}

static int rewind_rows(struct ei_thrift_operation *op, const struct ei_hive_request *r,
                       struct ei_spark_fail *f) {
    bool prior = r->orientation == EI_HIVE_FETCH_PRIOR;
    uint64_t row = prior ? op->page - EI_MIN(op->page, rows_wanted(r)) : 0;
    if (!prior && r->orientation != EI_HIVE_FETCH_FIRST)
        return ei_spark_fail(f, EI_SPARK_FAIL_UNSUPPORTED,
                             "Only FETCH_NEXT, FETCH_PRIOR and FETCH_FIRST are supported");
    if (op->streams && op->rows.next > 0)
        return ei_spark_fail(f, EI_SPARK_FAIL_UNSUPPORTED,
                             "A result of more than %u MiB can only be read forwards: run the "
                             "statement again",
                             HELD_BYTES >> 20);
    ei_hive_rows_seek(&op->rows, row);
    return 0;
}

static void put_page(struct ei_thrift_operation *op, struct ei_thrift_connection *c) {
    const struct ei_hive_request *r = &c->request;
    struct ei_spark_fail f;
    if (r->orientation != EI_HIVE_FETCH_NEXT && rewind_rows(op, r, &f) != 0) {
        ei_hive_put_failure(&c->reply, r, &f);
        return;
    }
    op->page = op->rows.next;
    ei_hive_put_rows(&c->reply, r, &op->rows, rows_wanted(r), op->running != NULL);
    if (op->paused && !is_full(op, HELD_BYTES / 2))
        resume(op);
}

static bool starts_operation(const struct ei_hive_request *r) {
    return r->target != EI_HIVE_OF_OPERATION;
}

/* The client never gets the handle of this operation, nor that of a session that it opens. */
static void discard(struct ei_thrift_operation *op, const struct ei_hive_request *r, bool failed) {
    if (r->call == EI_HIVE_OPEN_SESSION && failed)
        ei_spark_session_end(op->session->spark);
    else
        close_operation(op);
}

/* False: the operation was closed. */
static bool answer(struct ei_thrift_operation *op, struct ei_thrift_connection *c) {
    const struct ei_hive_request *r = &c->request;
    bool failed = op->status.fail != NULL;
    if (r->call == EI_HIVE_STATUS)
        ei_hive_put_status(&c->reply, r, &op->status);
    else if (r->call == EI_HIVE_CANCEL)
        ei_hive_put_success(&c->reply, r);
    else if (failed)
        ei_hive_put_failure(&c->reply, r, &op->fail);
    else if (r->call == EI_HIVE_RESULT_SCHEMA)
        ei_hive_put_schema(&c->reply, r, &op->schema);
    else if (r->call == EI_HIVE_FETCH)
        put_page(op, c);
    else if (r->call == EI_HIVE_OPEN_SESSION)
        ei_hive_put_session(&c->reply, r, &op->session->handle);
    else
        ei_hive_put_operation(&c->reply, r, &op->handle);
    ei_thrift_reply(c);
    if (r->call != EI_HIVE_OPEN_SESSION && !(failed && starts_operation(r)))
        return true;
    discard(op, r, failed);
    return false;
}

static void answer_waiting(struct ei_thrift_operation *op) {
    for (struct ei_link *l = op->waiting.next, *next; l != &op->waiting; l = next) {
        struct ei_thrift_connection *c = EI_CONTAINER(l, struct ei_thrift_connection, waiting);
        next = l->next;
        if (!is_ready(op, &c->request))
            continue;
        detach(c);
        if (!answer(op, c))
            return;
    }
}

static void await(struct ei_thrift_operation *op, struct ei_thrift_connection *c) {
    if (is_ready(op, &c->request)) {
        (void)answer(op, c);
        return;
    }
    c->awaited = op;
    ei_link_append(&op->waiting, &c->waiting);
    if (c->request.call == EI_HIVE_STATUS || c->request.call == EI_HIVE_CANCEL)
        ei_stream_set_timer(c->stream, POLL_MS);
    if (c->request.call == EI_HIVE_FETCH && op->paused && !op->cancelled)
        resume(op);
}

void ei_thrift_stop_waiting(struct ei_thrift_connection *c, bool closed) {
    struct ei_thrift_operation *op = c->awaited;
    if (!closed && c->request.call != EI_HIVE_STATUS && c->request.call != EI_HIVE_CANCEL)
        return;
    detach(c);
    if (!closed)
        (void)answer(op, c);
    else if (starts_operation(&c->request))
        discard(op, &c->request, true);
}

void ei_thrift_operation_call(struct ei_thrift_connection *c) {
    const struct ei_hive_request *r = &c->request;
    struct ei_thrift_operation *op = ei_map_get_u64(&c->server->operations, r->handle.id[0]);
    if (op == NULL || op->session->owner != c->user ||
        memcmp(&op->handle, &r->handle, sizeof r->handle) != 0) {
        fail_unknown(c);
        return;
    }
    op->session->spark->used_us = op->session->used_us = ei_now_us();
    if (r->call == EI_HIVE_CLOSE) {
        close_operation(op);
        ei_hive_put_success(&c->reply, r);
    } else if (r->call == EI_HIVE_QUERY_ID) {
        ei_hive_put_query_id(&c->reply, r);
    } else if (r->log) {
        if (r->orientation == EI_HIVE_FETCH_FIRST)
            ei_hive_rows_seek(&op->log, 0);
        ei_hive_put_rows(&c->reply, r, &op->log, rows_wanted(r), false);
    } else {
        if (r->call == EI_HIVE_CANCEL)
            cancel(op);
        await(op, c);
        return;
    }
    ei_thrift_reply(c);
}

/* ---- events ---- */

__attribute__((format(printf, 2, 3))) static void log_line(struct ei_thrift_operation *op,
                                                           const char *fmt, ...) {
    struct ei_buf line = {0};
    va_list ap;
    va_start(ap, fmt);
    ei_buf_puts(&line, "INFO  : ");
    ei_buf_vprintf(&line, fmt, ap);
    va_end(ap);
    if (op->log.end < LOG_LINES_MAX)
        ei_hive_rows_add_cells(&op->log, &(struct ei_hive_cell){line.data});
    ei_buf_release(&line);
}

static void on_schema(void *data, const struct ei_spark_field *fields, size_t count) {
    struct ei_thrift_operation *op = data;
    ei_buf_clear(&op->schema);
    ei_hive_schema(&op->schema, fields, count);
    ei_hive_rows_release(&op->rows);
    ei_hive_rows_init(&op->rows, fields, count);
}

static int on_take(void *data, const struct ei_spark_batch *b, struct ei_error *e) {
    struct ei_thrift_operation *op = data;
    struct ei_arena scratch = {0};
    if (b->first) {
        ei_hive_rows_release(&op->taken);
        ei_hive_rows_init(&op->taken, b->fields, b->field_count);
    }
    const struct ei_vector **vectors = ei_spark_batch_vectors(b, &scratch, e);
    int rc = vectors != NULL
                 ? ei_hive_rows_add(&op->taken, b->fields, vectors,
                                    duckdb_data_chunk_get_size(b->chunk), &op->clock.zone, e)
                 : -1;
    ei_arena_release(&scratch);
    return rc != 0 ? -1 : ei_hive_rows_bytes(&op->taken) >= STEP_BYTES;
}

static void settle(struct ei_thrift_operation *op, enum ei_hive_state state) {
    op->status.state = state;
    op->status.ended_ms = ei_unix_ms();
}

static int on_send(void *data, struct ei_error *e) {
    struct ei_thrift_operation *op = data;
    if (op->taken.end == 0 || op->cancelled)
        return 0;
    if (ei_hive_rows_unread_bytes(&op->rows) <= op->bytes / 2)
        ei_hive_rows_drop_read(&op->rows);
    ei_hive_rows_move(&op->rows, &op->taken);
    count_bytes(op);
    if (!op->streams && op->bytes >= STEP_BYTES && is_full(op, HELD_BYTES)) {
        op->streams = true;
        settle(op, EI_HIVE_FINISHED);
    }
    answer_waiting(op);
    op->paused = op->streams && is_full(op, HELD_BYTES);
    return op->paused;
}

static void on_progress(void *data, const struct ei_progress *p) {
    struct ei_thrift_operation *op = data;
    int64_t now_us = ei_now_us();
    if (p->waits != NULL && p->waits[0] != '\0')
        log_line(op, "Waiting: %s", p->waits);
    if (p->tasks == 0 || now_us - op->logged_us < 1000000 * (int64_t)(1 + op->log.end / 10))
        return;
    op->logged_us = now_us;
    log_line(op, "%" PRIu64 " of %" PRIu64 " tasks are done", p->done, p->tasks);
}

static void on_statement(void *data, const char *sql, uint64_t job, enum ei_code code,
                         bool audited) {
    struct ei_thrift_operation *op = data;
    const struct ei_spark_told told = {op->spark->user, op->spark->from, job, sql,
                                       code == EI_OK ? 200 : ei_code_http_status(code)};
    if (audited)
        ei_deeds_statement(op->server->gateway, "Thrift", "ExecuteStatement", &told);
    if (audited && job != 0)
        log_line(op, "Job %" PRIu64 " has %s", job, code == EI_OK ? "succeeded" : "failed");
}

static void keep_failure(struct ei_thrift_operation *op, const struct ei_spark_fail *f) {
    op->fail = *f;
    op->fail.name = ei_arena_strdup(&op->arena, f->name);
    op->status.fail = &op->fail;
    if (op->timed_out)
        (void)ei_spark_fail(&op->fail, EI_SPARK_FAIL_TIMEOUT,
                            "The statement was cancelled after its timeout of %" PRId64 " seconds",
                            op->timeout_s);
    else if (op->cancelled)
        (void)ei_spark_fail(&op->fail, EI_SPARK_FAIL_CANCELLED, "The statement was cancelled");
    settle(op, op->timed_out   ? EI_HIVE_TIMED_OUT
               : op->cancelled ? EI_HIVE_CANCELLED
                               : EI_HIVE_FAILED);
    ei_hive_rows_release(&op->rows);
}

static void on_done(void *data, const struct ei_spark_outcome *o) {
    struct ei_thrift_operation *op = data;
    op->running = NULL;
    op->paused = false;
    if (op->session == NULL) {
        destroy(op);
        return;
    }
    if (o->fail != NULL) {
        keep_failure(op, o->fail);
    } else {
        if (op->request.call != EI_HIVE_EXECUTE)
            op->rows = op->taken;
        else if (op->taken.end > 0)
            ei_hive_rows_move(&op->rows, &op->taken);
        settle(op, EI_HIVE_FINISHED);
    }
    if (op->rows.columns != op->taken.columns)
        ei_hive_rows_release(&op->taken);
    op->taken = (struct ei_hive_rows){0};
    count_bytes(op);
    answer_waiting(op);
}

static const struct ei_spark_events EVENTS = {.schema = on_schema,
                                              .take = on_take,
                                              .send = on_send,
                                              .progress = on_progress,
                                              .statement = on_statement,
                                              .done = on_done};

/* ---- starting ---- */

static int list_metadata(void *data, const struct ei_spark_ask *ask, struct ei_spark_fail *f) {
    struct ei_thrift_operation *op = data;
    ei_buf_clear(&op->schema);
    ei_hive_rows_release(&op->taken);
    return ei_hive_metadata(&op->request, ask, &op->schema, &op->taken, f);
}

static void keep_request(struct ei_thrift_operation *op, const struct ei_hive_request *r) {
    struct ei_arena *a = &op->arena;
    op->request = (struct ei_hive_request){.call = r->call,
                                           .schema = ei_arena_strdup(a, r->schema),
                                           .object = ei_arena_strdup(a, r->object),
                                           .column = ei_arena_strdup(a, r->column),
                                           .table_types = ei_strings_copy(a, r->table_types)};
}

/* Only the statement's first word: everybody can read the names of jobs. */
static const char *job_name(struct ei_thrift_operation *op, const char *sql) {
    const char *application = ei_spark_setting(op->spark, "spark.app.name");
    const char *word = sql != NULL ? ei_sql_space(sql) : "metadata";
    int n = 0;
    while (isalpha((unsigned char)word[n]))
        n++;
    bool plain = application != NULL && application[0] != '\0';
    for (const char *p = application; plain && *p != '\0'; p++)
        plain = (unsigned char)*p >= ' ' && p - application < 100;
    return ei_arena_printf(&op->arena, "%s: %.*s", plain ? application : "Thrift", EI_MIN(n, 20),
                           word);
}

/* The shorter of the client's and the session's. The setting may end in s, min or h. */
static int64_t timeout_of(const struct ei_spark_session *s, const struct ei_hive_request *r) {
    const char *text = ei_spark_setting(s, TIMEOUT_SETTING);
    char *unit;
    int64_t own = EI_MIN(r->timeout_s, INT32_MAX);
    int64_t seconds = EI_MIN(strtoll(text != NULL ? text : "0", &unit, 10), INT32_MAX);
    seconds = EI_MAX(seconds, 0);
    seconds = strcmp(unit, "ms") == 0 ? (seconds + 999) / 1000
                                      : seconds * (*unit == 'm'   ? 60
                                                   : *unit == 'h' ? 3600
                                                   : *unit == 'd' ? 86400
                                                                  : 1);
    return own > 0 && (seconds == 0 || own < seconds) ? own : EI_MIN(seconds, INT32_MAX);
}

static int run(struct ei_thrift_operation *op, const struct ei_hive_request *r, const char *sql,
               struct ei_spark_fail *f) {
    struct ei_spark_session *s = op->session->spark;
    const struct ei_spark_request request = {.goal = sql != NULL ? EI_SPARK_ROWS : EI_SPARK_SCHEMA,
                                             .sql = sql,
                                             .job_name = job_name(op, sql),
                                             .inspect = sql != NULL ? NULL : list_metadata};
    if (sql == NULL)
        keep_request(op, r);
    (void)ei_zones_clock(ei_spark_setting(s, "spark.sql.session.timeZone"), &op->clock,
                         &(struct ei_error){0}); /* the setting was checked */
    op->timeout_s = timeout_of(s, r);
    op->deadline_us = ei_now_us() + op->timeout_s * 1000000;
    op->running = ei_spark_operation_start(s, &request, &EVENTS, op, f);
    return op->running != NULL ? 0 : -1;
}

/* A statement's own settings hold only while the operation takes its snapshot of the session. */
static int run_with_settings(struct ei_thrift_operation *op, const struct ei_hive_request *r,
                             const char *sql, struct ei_spark_fail *f) {
    struct ei_spark_session *s = op->session->spark;
    struct ei_options before = {0};
    struct ei_spark_fail ignored;
    int rc = 0;
    for (size_t i = 0; r->call == EI_HIVE_EXECUTE && rc == 0 && i < r->settings.count; i++) {
        const struct ei_option *o = &r->settings.items[i];
        const char *old = ei_arena_strdup(&op->arena, ei_map_get(&s->settings, o->key));
        EI_LIST_ADD(&op->arena, &before, ((struct ei_option){o->key, old}));
        rc = ei_spark_session_set(s, o->key, o->value, f);
    }
    if (rc == 0)
        rc = run(op, r, sql, f);
    for (size_t i = before.count; i-- > 0;)
        (void)ei_spark_session_set(s, before.items[i].key, before.items[i].value, &ignored);
    return rc;
}

static struct ei_thrift_operation *create(struct ei_thrift_session *s) {
    static const struct ei_spark_field LOG = {"operation_log", {.kind = EI_SPARK_STRING}};
    struct ei_thrift_operation *op = ei_calloc(1, sizeof *op);
    op->server = s->server;
    op->session = s;
    op->spark = s->spark;
    op->handle = ei_thrift_new_handle(&s->server->operations);
    op->status = (struct ei_hive_status){EI_HIVE_RUNNING, .started_ms = ei_unix_ms()};
    op->logged_us = ei_now_us();
    ei_link_init(&op->waiting);
    ei_link_append(&s->operations, &op->link);
    (void)ei_map_put_u64(&s->server->operations, op->handle.id[0], op);
    ei_hive_rows_init(&op->log, &LOG, 1);
    return op;
}

void ei_thrift_operation_start(struct ei_thrift_connection *c, struct ei_thrift_session *s,
                               const char *sql) {
    const struct ei_hive_request *r = &c->request;
    struct ei_spark_fail f;
    if (ei_thrift_claim(s->owner, EI_THRIFT_OPERATIONS, &f) != 0) {
        ei_thrift_fail(c, &f);
        if (r->call == EI_HIVE_OPEN_SESSION)
            ei_spark_session_end(s->spark);
        return;
    }
    struct ei_thrift_operation *op = create(s);
    if (run_with_settings(op, r, sql, &f) != 0) {
        ei_thrift_fail(c, &f);
        discard(op, r, true);
    } else if (r->asynchronous) {
        ei_hive_put_operation(&c->reply, r, &op->handle);
        ei_thrift_reply(c);
    } else {
        await(op, c);
    }
}
