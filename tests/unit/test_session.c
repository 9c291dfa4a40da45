/* A door without HTTP: statements go into a session, columns and batches come out. The master is a
 * few functions at the other end of a connection, which run each job at once, in this process. */
#include "sql/query/host.h"
#include "sql/query/session.h"
#include "sql/spark_session/operation.h"

#include "../../tools/one_process/job.h"
#include "foundation/base/mem.h"
#include "foundation/os/os.h"
#include "foundation/pki/pki.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <json-c/json.h>

#include <cmocka.h>

#define ROWS 10000
#define WAIT_MS 60000

static struct {
    uv_loop_t loop;
    uv_timer_t timer;
    char dir[40], *data, *spill, *outputs;
    struct ei_tls *master_tls, *tls;
    struct ei_server *server;
    struct ei_query_host *host;
    struct ei_spark_service *spark;
    struct engine executor;
    struct job_result result;
    struct ei_conn *link;
    uint64_t sequence;
    bool hold; /* the next job does not end */
    unsigned held, cancelled, released;
} T;

/* ---- the master ---- */

static void run_job(struct ei_conn *c, const ProtobufCMessage *body, uint64_t request) {
    Eider__V1__SubmitJobReply reply = EIDER__V1__SUBMIT_JOB_REPLY__INIT;
    Eider__V1__JobUpdate update = EIDER__V1__JOB_UPDATE__INIT;
    Eider__V1__Output outputs[16], *list[16];
    struct ei_error e;
    reply.job = update.job = JOB_ID;
    ei_conn_reply(c, request, &reply.base);
    T.held += T.hold;
    if (T.hold)
        return;
    job_release(&T.result);
    T.result = (struct job_result){0};
    assert_int_equal(job_run(&T.executor, T.outputs, ((const Eider__V1__SubmitJob *)body)->spec, 1,
                             &T.result, &e),
                     0);
    assert_true(T.result.count <= EI_ARRAY_LEN(outputs));
    for (size_t i = 0; i < T.result.count; i++) {
        list[i] = &outputs[i];
        eider__v1__output__init(list[i]);
        outputs[i].task = (uint32_t)i;
        outputs[i].attempt = ATTEMPT;
        outputs[i].host_id = (char *)(uintptr_t)ei_host_id();
        outputs[i].path = (char *)(uintptr_t)T.result.parts[i].path;
        outputs[i].rows = 1; /* or more */
    }
    update.state = EIDER__V1__JOB_STATE__JOB_SUCCEEDED;
    update.results = list;
    update.n_results = T.result.count;
    ei_conn_send(c, &update.base);
}

static void on_message(struct ei_conn *c, void *data, const struct ei_message *m) {
    Eider__V1__CatalogListReply tables = EIDER__V1__CATALOG_LIST_REPLY__INIT;
    tables.slots = 2;
    if (m->type == EI_MSG_CATALOG_LIST)
        ei_conn_reply(c, m->request, &tables.base);
    else if (m->type == EI_MSG_SUBMIT_JOB)
        run_job(c, m->body, m->request);
    else if (m->type == EI_MSG_CANCEL_JOB)
        T.cancelled++;
    else if (m->type == EI_MSG_RELEASE_JOB)
        T.released++;
}

static void on_open(struct ei_conn *c, void *data) {
}
static void on_closed(struct ei_conn *c, void *data, const struct ei_error *e) {
}
static const struct ei_conn_events MASTER = {on_open, on_message, on_closed};

/* ---- the link to it ---- */

static void link_open(struct ei_conn *c, void *data) {
    Eider__V1__RegisterReply reply = EIDER__V1__REGISTER_REPLY__INIT;
    size_t jobs;
    free(ei_query_host_meet(T.host, c, &jobs));
    ei_query_host_found(T.host, &reply);
}
static void link_message(struct ei_conn *c, void *data, const struct ei_message *m) {
    ei_query_host_hear(T.host, m);
}
static void link_closed(struct ei_conn *c, void *data, const struct ei_error *e) {
    ei_query_host_lost(T.host);
}
static const struct ei_conn_events LINK = {link_open, link_message, link_closed};

/* ---- the door ---- */

struct heard {
    struct ei_query *query;
    enum ei_form form;
    bool stop_at_first; /* cancels when the first piece is there */
    unsigned begun, pieces, ended;
    bool waits, gone;
    char names[64];
    int64_t rows, sum;
    char text[64]; /* the first cell, if it is text */
    char setting[64];
    struct ei_error error;
    uint64_t told_rows;
};

static enum ei_form form(void *data, const char *type) {
    return ((const struct heard *)data)->form;
}

static void columns(void *data, const struct ei_answer *a) {
    struct heard *h = data;
    h->begun++;
    for (size_t i = 0; i < a->column_count; i++) {
        size_t n = strlen(h->names);
        (void)snprintf(h->names + n, sizeof h->names - n, "%s %s;", a->columns[i].name,
                       a->columns[i].type);
    }
    if (a->setting != NULL)
        (void)snprintf(h->setting, sizeof h->setting, "%s=%s", a->setting->name, a->setting->value);
}

static bool take(void *data, const struct ei_batch *b) {
    struct heard *h = data;
    idx_t rows = duckdb_data_chunk_get_size(b->chunk);
    void *first = duckdb_vector_get_data(duckdb_data_chunk_get_vector(b->chunk, 0));
    EI_ASSERT(!h->waits && !h->gone && b->first == (h->rows == 0));
    if (b->columns[0].form != EI_FORM_OWN) {
        duckdb_string_t *s = first;
        (void)snprintf(h->text, sizeof h->text, "%.*s", (int)duckdb_string_t_length(*s),
                       duckdb_string_t_data(s));
    } else if (strcmp(b->columns[0].type, "BIGINT") == 0) {
        for (idx_t i = 0; i < rows; i++)
            h->sum += ((int64_t *)first)[i];
    }
    h->rows += (int64_t)rows;
    return false; /* each chunk is a piece */
}

static bool send_piece(void *data) {
    struct heard *h = data;
    h->pieces++;
    h->waits = true; /* until the test says more */
    if (h->stop_at_first)
        ei_query_cancel(h->query);
    return false;
}

static void end(void *data, const struct ei_answer *a, const struct ei_error *e) {
    struct heard *h = data;
    h->ended++;
    h->error = *e;
    h->told_rows = a->rows;
}

static void gone(void *data) {
    ((struct heard *)data)->gone = true;
}

static const struct ei_door DOOR = {form, columns, take, send_piece, NULL, end, gone};

static void on_time(uv_timer_t *timer) {
    fail_msg("no end");
}

static void wait_gone(struct heard *h) {
    uv_timer_start(&T.timer, on_time, WAIT_MS, 0);
    while (!h->gone) {
        uv_run(&T.loop, UV_RUN_ONCE);
        if (!h->waits || h->gone || h->ended > 0)
            continue;
        h->waits = false;
        ei_query_more(h->query);
    }
    uv_timer_stop(&T.timer);
    job_release(&T.result);
    T.result = (struct job_result){0};
}

static void run(struct ei_session *s, const struct ei_ask *ask, struct heard *h) {
    h->query = ei_session_run(s, ask, &DOOR, h);
    wait_gone(h);
}

static struct ei_session *session(void) {
    static const struct ei_setting UTC = {"TimeZone", "UTC"};
    return ei_session_open(
        T.host, &(struct ei_session_options){.user = "ada", .settings = &UTC, .setting_count = 1});
}

/* ---- what it hears ---- */

static void test_columns_and_batches(void **state) {
    struct ei_session *s = session();
    struct heard h = {.form = EI_FORM_OWN};
    run(s, &(struct ei_ask){.sql = "SELECT range AS n, 'a' AS t FROM range(10000)"}, &h);
    ei_session_close(s);
    assert_int_equal(h.error.code, EI_OK);
    assert_string_equal(h.names, "n BIGINT;t VARCHAR;");
    assert_int_equal(h.begun, 1);
    assert_int_equal(h.ended, 1);
    assert_int_equal(h.rows, ROWS);
    assert_int_equal(h.told_rows, ROWS);
    assert_int_equal(h.sum, (int64_t)ROWS * (ROWS - 1) / 2);
    assert_true(h.pieces > 3); /* no more than it asked for at a time */
}

static void test_rows_of_our_own(void **state) {
    struct ei_session *s = session();
    struct heard h = {.form = EI_FORM_OWN};
    run(s, &(struct ei_ask){.sql = "SHOW TABLES"}, &h);
    ei_session_close(s);
    assert_int_equal(h.error.code, EI_OK);
    assert_string_equal(h.names, "name VARCHAR;from VARCHAR;kind VARCHAR;cached BOOLEAN;");
    assert_int_equal(h.rows, 0);
}

static void test_error_with_its_place(void **state) {
    struct ei_session *s = session();
    struct heard h = {0}, other = {0};
    run(s, &(struct ei_ask){.sql = "SELECT 1,\n  nonsense FROM range(3)", .line = 7, .column = 5},
        &h);
    assert_int_equal(h.error.code, EI_INVALID);
    assert_int_equal(h.error.line, 8);
    assert_int_equal(h.error.column, 3);
    assert_int_equal(h.begun, 0);
    assert_int_equal(h.ended, 1);
    run(s, &(struct ei_ask){.sql = "SET threads = 3"}, &other);
    ei_session_close(s);
    assert_int_equal(other.error.code, EI_UNSUPPORTED);
    assert_int_equal(other.error.line, 0);
}

static void test_a_setting_stays(void **state) {
    struct ei_session *s = session();
    struct ei_ask ask = {.sql = "SELECT TIMESTAMPTZ '2020-01-02 03:04:05+00'"};
    struct heard before = {.form = EI_FORM_TEXT}, set = {0}, after = {.form = EI_FORM_TEXT};
    run(s, &ask, &before);
    run(s, &(struct ei_ask){.sql = "SET TimeZone = 'Asia/Tokyo'"}, &set);
    run(s, &ask, &after);
    ei_session_close(s);
    assert_string_equal(before.text, "2020-01-02 03:04:05+00");
    assert_string_equal(set.setting, "TimeZone=Asia/Tokyo");
    assert_string_equal(after.text, "2020-01-02 12:04:05+09");
}

static void test_parameters_with_types(void **state) {
    struct ei_session *s = session();
    const struct ei_parameter values[] = {
        {.name = "day",
         .kind = EI_PARAMETER_TEXT,
         .text = "2020-02-28",
         .length = 10,
         .type = "DATE"},
        {.name = "n", .kind = EI_PARAMETER_PLAIN, .text = "2", .length = 1}};
    struct heard h = {.form = EI_FORM_TEXT};
    run(s, &(struct ei_ask){.sql = "SELECT $day + $n AS d", .values = values, .value_count = 2},
        &h);
    ei_session_close(s);
    assert_string_equal(h.names, "d DATE;");
    assert_string_equal(h.text, "2020-03-01");
}

static void test_a_typed_statement(void **state) {
    struct ei_session *s = session();
    struct heard h = {.form = EI_FORM_OWN};
    const struct ei_statement select = {.query = "SELECT sum(range)::BIGINT AS s FROM range(5)"};
    run(s, &(struct ei_ask){.statement = &select}, &h);
    ei_session_close(s);
    assert_string_equal(h.names, "s BIGINT;");
    assert_int_equal(h.sum, 10);
}

static void test_cancel(void **state) {
    struct ei_session *s = session();
    struct heard held = {0}, h = {.stop_at_first = true};
    T.cancelled = T.released = 0;
    T.hold = true;
    held.query = ei_session_run(s, &(struct ei_ask){.sql = "SELECT 42"}, &DOOR, &held);
    while (T.held == 0)
        uv_run(&T.loop, UV_RUN_ONCE);
    ei_query_cancel(held.query);
    wait_gone(&held);
    T.hold = false;
    run(s, &(struct ei_ask){.sql = "SELECT range AS n FROM range(10000)"}, &h);
    ei_session_close(s);
    while (T.released < 2)
        uv_run(&T.loop, UV_RUN_ONCE);
    assert_int_equal(T.cancelled, 1); /* the other one had ended */
    assert_int_equal(held.ended + h.ended, 0);
    assert_int_equal(held.begun, 0);
    assert_int_equal(h.pieces, 1);
}

/* ---- sessions of Spark SQL, with a front end that has no protocol ---- */

struct spark_result {
    struct ei_spark_operation *op;
    char schema[64];
    int64_t sum; /* of the first column */
    unsigned batches;
    bool waits, done, failed;
    struct ei_spark_fail fail;
};

static int spark_take(void *data, const struct ei_spark_batch *b, struct ei_error *e) {
    struct spark_result *r = data;
    const int64_t *values = duckdb_vector_get_data(duckdb_data_chunk_get_vector(b->chunk, 0));
    EI_ASSERT(!r->waits && b->fields[0].type.kind == EI_SPARK_LONG);
    for (idx_t i = 0; i < duckdb_data_chunk_get_size(b->chunk); i++)
        r->sum += values[i];
    return 1;
}

static int spark_send(void *data, struct ei_error *e) {
    struct spark_result *r = data;
    r->batches++;
    r->waits = true;
    return 1;
}

static void spark_done(void *data, const struct ei_spark_outcome *o) {
    struct spark_result *r = data;
    struct ei_arena a = {0};
    r->done = true;
    r->failed = o->fail != NULL;
    if (r->failed)
        r->fail = *o->fail;
    for (size_t i = 0, n = 0; !r->failed && i < o->plan->field_count; i++, n = strlen(r->schema))
        (void)snprintf(r->schema + n, sizeof r->schema - n, "%s %s;", o->plan->fields[i].name,
                       ei_type_name(&a, &o->plan->fields[i].type));
    ei_arena_release(&a);
}

static void spark_start(struct ei_spark_session *s, enum ei_spark_goal goal, const char *sql,
                        struct spark_result *r) {
    const struct ei_spark_events events = {
        .take = spark_take, .send = spark_send, .done = spark_done};
    *r = (struct spark_result){0};
    r->op =
        ei_spark_operation_start(s, &(struct ei_spark_request){goal, sql}, &events, r, &r->fail);
    assert_non_null(r->op);
}

static void spark_wait(struct spark_result *r) {
    uv_timer_start(&T.timer, on_time, WAIT_MS, 0);
    while (!r->done) {
        if (r->waits) {
            r->waits = false;
            ei_spark_operation_more(r->op);
        }
        uv_run(&T.loop, UV_RUN_ONCE);
    }
    uv_timer_stop(&T.timer);
}

static struct spark_result spark_sql(struct ei_spark_session *s, enum ei_spark_goal goal,
                                     const char *sql) {
    struct spark_result r;
    spark_start(s, goal, sql, &r);
    spark_wait(&r);
    return r;
}

static struct ei_spark_session *spark_session(const char *id) {
    struct ei_spark_fail f;
    return ei_spark_session_begin(T.spark, id, EI_SPARK_FOUNDER, &f);
}

static void test_spark_state_and_batches(void **state) {
    struct ei_spark_session *s = spark_session("one"), *other = spark_session("other");
    assert_false(spark_sql(s, EI_SPARK_CHECKED, "SET spark.sql.ansi.enabled = false").failed);
    assert_false(spark_sql(s, EI_SPARK_CHECKED, "DECLARE factor INT DEFAULT 3").failed);
    assert_false(
        spark_sql(s, EI_SPARK_ROWS, "CREATE TEMP VIEW v AS SELECT * FROM range(10000)").failed);
    struct spark_result r =
        spark_sql(s, EI_SPARK_ROWS, "SELECT id * factor AS n, array(id / 0) AS a FROM v");
    assert_string_equal(r.schema, "n bigint;a array<double>;");
    assert_int_equal(r.sum, 3 * (int64_t)ROWS * (ROWS - 1) / 2);
    assert_true(r.batches > 3);
    r = spark_sql(other, EI_SPARK_ROWS, "SELECT * FROM v");
    assert_string_equal(r.fail.name, "TABLE_OR_VIEW_NOT_FOUND");
    ei_spark_session_end(s);
    ei_spark_session_end(other);
}

static void test_spark_snapshot(void **state) {
    struct ei_spark_session *s = spark_session("one");
    struct spark_result r;
    struct ei_spark_fail f;
    assert_false(spark_sql(s, EI_SPARK_CHECKED, "CREATE TEMP VIEW v AS SELECT 7L AS n").failed);
    spark_start(s, EI_SPARK_ROWS, "SELECT N FROM v", &r);
    assert_int_equal(ei_spark_session_set(s, "spark.sql.caseSensitive", "true", &f), 0);
    assert_int_equal(ei_spark_session_name(s, "v", (struct ei_pb){0}, &f), 0);
    ei_spark_session_end(s);
    spark_wait(&r);
    assert_int_equal(r.sum, 7);
}

static void test_spark_cancel_during_analysis(void **state) {
    struct ei_spark_session *s = spark_session("one");
    struct spark_result r;
    assert_false(spark_sql(s, EI_SPARK_CHECKED, "DECLARE n BIGINT DEFAULT 1").failed);
    T.held = 0;
    T.hold = true;
    spark_start(s, EI_SPARK_CHECKED, "SET VAR n = (SELECT max(id) FROM range(9))", &r);
    while (T.held == 0)
        uv_run(&T.loop, UV_RUN_ONCE);
    assert_false(spark_sql(s, EI_SPARK_SCHEMA, "SELECT n").failed);
    ei_spark_operation_cancel(r.op);
    spark_wait(&r);
    T.hold = false;
    assert_int_equal(r.fail.condition, EI_SPARK_FAIL_CANCELLED);
    assert_int_equal(spark_sql(s, EI_SPARK_ROWS, "SELECT n").sum, 1);
    ei_spark_session_end(s);
}

/* Each analysis waits for a statement, which needs a work lane. */
static void test_spark_more_analyses_than_lanes(void **state) {
    enum { COUNT = 40 };
    struct ei_spark_session *s = spark_session("one");
    struct spark_result *all = ei_calloc(COUNT, sizeof *all);
    for (size_t i = 0; i < COUNT; i++)
        spark_start(s, EI_SPARK_SCHEMA, "EXPLAIN SELECT 1", &all[i]);
    for (size_t i = 0; i < COUNT; i++) {
        spark_wait(&all[i]);
        assert_string_equal(all[i].schema, "plan string;");
    }
    free(all);
    ei_spark_session_end(s);
}

static void test_spark_depth(void **state) {
    struct ei_spark_session *s = spark_session("one");
    struct ei_buf sql = {0};
    ei_buf_puts(&sql, "SELECT 0L");
    for (int i = 1; i <= 2 * EI_SPARK_DEPTH_MAX; i++) {
        ei_buf_puts(&sql, " + 1");
        if (i == EI_SPARK_DEPTH_MAX - 20)
            assert_false(spark_sql(s, EI_SPARK_SCHEMA, sql.data).failed);
    }
    assert_int_equal(spark_sql(s, EI_SPARK_SCHEMA, sql.data).fail.condition,
                     EI_SPARK_FAIL_UNSUPPORTED);
    ei_buf_release(&sql);
    ei_spark_session_end(s);
}

/* ---- life ---- */

static struct ei_tls *identity(const char *name, enum ei_role role) {
    struct ei_error e;
    struct ei_tls *tls = NULL;
    char *ca = ei_path_join(T.dir, "ca.crt"), *crt = ei_asprintf("%s/%s.crt", T.dir, name);
    char *key = ei_asprintf("%s/%s.key", T.dir, name);
    if (ei_pki_issue(T.dir, role, name, NULL, &e) == 0)
        (void)ei_tls_create(&tls, ca, crt, key, &e);
    free(ca);
    free(crt);
    free(key);
    return tls;
}

static char *folder(const char *name) {
    struct ei_error e;
    char *path = ei_path_join(T.dir, name);
    assert_int_equal(ei_mkdirs(path, 0700, &e), 0);
    return path;
}

static int start_all(void **state) {
    struct ei_error e;
    char id[33], address[40];
    (void)signal(SIGPIPE, SIG_IGN);
    (void)snprintf(T.dir, sizeof T.dir, "/tmp/ei-test-session-XXXXXX");
    if (mkdtemp(T.dir) == NULL || ei_pki_create_ca(T.dir, id, &e) != 0)
        return -1;
    T.master_tls = identity("master", EI_ROLE_MASTER);
    T.tls = identity("gateway", EI_ROLE_GATEWAY);
    T.data = folder("data");
    T.spill = folder("spill");
    T.outputs = folder("outputs");
    (void)uv_loop_init(&T.loop);
    (void)uv_timer_init(&T.loop, &T.timer);
    struct ei_server_options o = {.host = "127.0.0.1", .tls = T.master_tls, .events = &MASTER};
    struct ei_query_host_options host = {.loop = &T.loop,
                                         .tls = T.tls,
                                         .data_dir = T.data,
                                         .tables_dir = T.data,
                                         .incarnation = 1,
                                         .sequence = &T.sequence};
    if (ei_server_listen(&T.server, &T.loop, &o, &e) != 0 ||
        ei_query_host_open(&T.host, &host, &e) != 0)
        return -1;
    T.spark = ei_spark_service_create(&(struct ei_spark_service_options){
        .loop = &T.loop, .queries = T.host, .gateway = "gateway", .host = "127.0.0.1"});
    T.executor = (struct engine){.spill_directory = T.spill,
                                 .memory_bytes = 1u << 30,
                                 .slot_memory_bytes = 1u << 30,
                                 .cache = ei_cache_create(),
                                 .slots = 1};
    struct run *open = ei_run_create(RUN_OPEN);
    ei_engine_reopen(&T.executor, open);
    int rc = open->error.code == EI_OK ? 0 : -1;
    ei_run_destroy(open);
    (void)snprintf(address, sizeof address, "127.0.0.1:%d", ei_server_port(T.server));
    T.link = ei_conn_connect(&T.loop, T.tls, address, EI_ROLE_MASTER, &LINK, NULL);
    return rc;
}

static int stop_all(void **state) {
    struct ei_error e;
    ei_query_host_stop(T.host);
    ei_spark_service_stop(T.spark);
    ei_conn_close(T.link);
    ei_server_close(T.server);
    uv_close((uv_handle_t *)&T.timer, NULL);
    (void)uv_run(&T.loop, UV_RUN_DEFAULT);
    ei_query_host_close(T.host);
    ei_spark_service_destroy(T.spark);
    ei_duck_engine_close(T.executor.duck);
    ei_tls_destroy(T.tls);
    ei_tls_destroy(T.master_tls);
    free(T.data);
    free(T.spill);
    free(T.outputs);
    (void)uv_loop_close(&T.loop);
    return ei_remove_tree(T.dir, &e);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_columns_and_batches),
                                       cmocka_unit_test(test_rows_of_our_own),
                                       cmocka_unit_test(test_error_with_its_place),
                                       cmocka_unit_test(test_a_setting_stays),
                                       cmocka_unit_test(test_parameters_with_types),
                                       cmocka_unit_test(test_a_typed_statement),
                                       cmocka_unit_test(test_cancel),
                                       cmocka_unit_test(test_spark_state_and_batches),
                                       cmocka_unit_test(test_spark_snapshot),
                                       cmocka_unit_test(test_spark_cancel_during_analysis),
                                       cmocka_unit_test(test_spark_more_analyses_than_lanes),
                                       cmocka_unit_test(test_spark_depth)};
    return cmocka_run_group_tests(tests, start_all, stop_all);
}
