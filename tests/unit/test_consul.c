/* Consul's API: what time, users and snapshots do, which the comparison with Consul does not see.
 */
#include "coordination/consul/probe.h"
#include "consul_world.h"

#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define FIRST "00000000-0000-0000-0000-000000000001"
#define SECOND "00000000-0000-0000-0000-000000000002"

static void expect(struct world *w, const char *request, int status, const char *part) {
    int got = world_ask(w, request);
    const char *body = w->response.body.len > 0 ? w->response.body.data : "";
    if (got != status || strstr(body, part) == NULL)
        fail_msg("%s: %d %s", request, got, body);
}

static uint64_t index_of(struct world *w, const char *request) {
    (void)world_ask(w, request);
    return w->response.index;
}

static void a_failed_check_frees_the_lock_after_its_delay(void **state) {
    struct world w;
    world_init(&w);
    expect(&w,
           "PUT /v1/agent/service/register "
           "{\"name\":\"db\",\"check\":{\"ttl\":\"9s\",\"status\":\"passing\"}}",
           200, "");
    expect(&w, "PUT /v1/session/create {\"Checks\":[\"service:db\"]}", 200, FIRST);
    expect(&w, "PUT /v1/session/create", 200, SECOND);
    expect(&w, "PUT /v1/kv/lock?acquire=" FIRST " mine", 200, "true");
    world_reload(&w);
    expect(&w, "PUT /v1/agent/check/fail/service:db", 200, "");
    expect(&w, "PUT /v1/session/renew/" FIRST, 404, "not found");
    world_reload(&w);
    w.now_ms = 14999;
    expect(&w, "PUT /v1/kv/lock?acquire=" SECOND, 200, "false");
    w.now_ms = 15000;
    expect(&w, "PUT /v1/kv/lock?acquire=" SECOND, 200, "true");
    expect(&w, "GET /v1/kv/lock", 200, "\"LockIndex\":2");
    world_release(&w);
}

static void an_index_follows_its_own_subject(void **state) {
    struct world w;
    world_init(&w);
    expect(&w, "PUT /v1/agent/service/register {\"Name\":\"web\"}", 200, "");
    expect(&w, "PUT /v1/kv/a/b", 200, "true");
    uint64_t web = index_of(&w, "GET /v1/health/service/web"),
             keys = index_of(&w, "GET /v1/kv/a/?recurse");
    expect(&w, "PUT /v1/agent/service/register {\"Name\":\"db\"}", 200, "");
    expect(&w, "PUT /v1/agent/service/register {\"Name\":\"web\"}", 200, "");
    expect(&w, "PUT /v1/kv/b", 200, "true");
    assert_int_equal(index_of(&w, "GET /v1/health/service/WEB"), web);
    assert_int_equal(index_of(&w, "GET /v1/kv/a/?recurse"), keys);
    expect(&w, "PUT /v1/agent/service/register {\"ID\":\"web\",\"Name\":\"db\"}", 200, "");
    expect(&w, "DELETE /v1/kv/a/b", 200, "true");
    expect(&w, "PUT /v1/kv/b later", 200, "true");
    ei_mvcc_compact(&w.keys, w.keys.revision);
    assert_true(index_of(&w, "GET /v1/health/service/web") > web);
    assert_string_equal(w.response.body.data, "[]");
    assert_true(index_of(&w, "GET /v1/kv/a/?recurse") > keys);
    world_release(&w);
}

static void what_is_not_supported_is_named(void **state) {
    struct world w;
    world_init(&w);
    expect(&w, "GET /v1/query", 404, "");
    expect(&w, "GET /v1/catalog/nodes?filter=Node\tmatches\ta", 400, "matches");
    expect(&w, "GET /v1/catalog/nodes?dc=dc2", 500, "No path to datacenter");
    expect(&w, "GET /v1/catalog/nodes?ns=a", 400, "\"ns\"");
    expect(&w, "PUT /v1/catalog/register {\"Node\":\"kubernetes\",\"Address\":\"a\"}", 403,
           "reserved");
    expect(&w, "PUT /v1/agent/check/register {\"Name\":\"c\",\"Args\":[\"true\"]}", 400, "Args");
    expect(&w,
           "PUT /v1/agent/check/register "
           "{\"Name\":\"c\",\"Interval\":\"1s\",\"HTTP\":\"http://"
           "a\",\"Header\":{\"A\":[\"\\r\\nB: c\"]}}",
           400, "malformed");
    expect(&w, "PUT /v1/txn [{\"Node\":{}}]", 400, "only KV");
    assert_int_equal(w.registry.index, 0);
    world_release(&w);
}

static void filters_select_instances(void **state) {
    struct world w;
    world_init(&w);
    expect(&w, "PUT /v1/agent/service/register {\"Name\":\"w\",\"Port\":80,\"Tags\":[\"a\"]}", 200,
           "");
    expect(&w, "GET /v1/health/service/w?filter=Service.Port==80\tand(a\tin\tService[\"Tags\"])",
           200, "\"Port\":80");
    expect(&w, "GET /v1/catalog/services?filter=not(ServicePort==80)", 200, "{}");
    expect(&w, "GET /v1/health/service/w?filter=Port==80", 400, "selector is not valid");
    world_release(&w);
}

static void addresses_are_told_apart(void **state) {
    static const struct {
        const char *text;
        enum ei_consul_target kind;
    } CASES[] = {
        {"192.0.2.1", EI_CONSUL_TARGET_HOST},           {"2001:db8::1", EI_CONSUL_TARGET_HOST},
        {"127.9.9.9", EI_CONSUL_TARGET_LOOPBACK},       {"::1", EI_CONSUL_TARGET_LOOPBACK},
        {"0.0.0.0", EI_CONSUL_TARGET_SPECIAL},          {"169.254.0.1", EI_CONSUL_TARGET_SPECIAL},
        {"::ffff:127.0.0.1", EI_CONSUL_TARGET_SPECIAL}, {"fe80::1", EI_CONSUL_TARGET_SPECIAL}};
    for (size_t i = 0; i < EI_ARRAY_LEN(CASES); i++) {
        struct sockaddr_in four = {.sin_family = AF_INET};
        struct sockaddr_in6 six = {.sin6_family = AF_INET6};
        const void *address = &four;
        if (inet_pton(AF_INET, CASES[i].text, &four.sin_addr) != 1) {
            assert_int_equal(inet_pton(AF_INET6, CASES[i].text, &six.sin6_addr), 1);
            address = &six;
        }
        assert_int_equal(ei_consul_target_of(address), CASES[i].kind);
    }
}

static void redirects_are_resolved(void **state) {
    static const char *const CASES[][2] = {{"/x", "https://u:p@[::1]:8/x"},
                                           {"x?y", "https://u:p@[::1]:8/a/x?y"},
                                           {"//b/x", "https://b/x"},
                                           {"http://b", "http://b"}};
    struct ei_consul_url url;
    ei_consul_url_init(&url, "https://u:p@[::1]:8/a/b?c=/#d");
    assert_string_equal(url.host, "::1");
    for (size_t i = 0; i < EI_ARRAY_LEN(CASES); i++) {
        char *next = ei_consul_redirect(&url, CASES[i][0]);
        assert_string_equal(next, CASES[i][1]);
        free(next);
    }
    ei_consul_url_release(&url);
}

static void a_list_shows_the_state_at_its_start(void **state) {
    struct world w;
    struct ei_consul_response r = {0};
    const struct ei_consul_request request = {"GET", "/v1/kv/",
                                              (const char *[]){"recurse", "", NULL}};
    world_init(&w);
    expect(&w, "PUT /v1/session/create", 200, FIRST);
    expect(&w, "PUT /v1/kv/a 1", 200, "true");
    expect(&w, "PUT /v1/kv/b?acquire=" FIRST " 2", 200, "true");
    expect(&w, "GET /v1/kv/?recurse", 200, FIRST);
    char *whole = ei_buf_steal(&w.response.body);
    ei_consul_serve(&(struct ei_consul_state){&w.keys, &w.registry}, &request, &r);
    assert_int_equal(r.index, w.keys.revision);
    assert_int_equal(r.body.len, 0); /* a query that blocks stops here */
    assert_int_equal(ei_consul_list_step(r.list, &(struct ei_budget){.steps = 1}, &r.body), 0);
    expect(&w, "PUT /v1/session/destroy/" FIRST, 200, "true");
    expect(&w, "DELETE /v1/kv/?recurse", 200, "true");
    expect(&w, "PUT /v1/kv/c 3", 200, "true");
    ei_mvcc_compact(&w.keys, w.keys.revision);
    (void)ei_mvcc_collect(&w.keys, EI_UNLIMITED);
    assert_int_equal(ei_consul_list_step(r.list, EI_UNLIMITED, &r.body), 1);
    assert_string_equal(r.body.data, whole);
    world_release(&w);
    assert_int_equal(ei_consul_list_step(r.list, EI_UNLIMITED, &r.body), -1);
    ei_consul_response_release(&r);
    free(whole);
}

static void a_list_of_the_catalog_shows_the_state_at_its_start(void **state) {
    static const char *const PATHS[] = {
        "/v1/health/service/web", "/v1/health/checks/web",
        "/v1/health/state/any",   "/v1/catalog/service/web",
        "/v1/catalog/services",   "/v1/catalog/node/here",
        "/v1/agent/checks",       "/v1/agent/health/service/name/web"};
    for (size_t i = 0; i < EI_ARRAY_LEN(PATHS); i++) {
        struct world w;
        struct ei_consul_response r = {0};
        struct ei_consul_request request = {"GET", PATHS[i], (const char *[]){NULL},
                                            .node = "here"};
        const struct ei_consul_state s = {&w.keys, &w.registry};
        char line[200];
        world_init(&w);
        for (int n = 0; n < 3; n++) {
            (void)snprintf(
                line, sizeof line,
                "PUT /v1/agent/service/register {\"Name\":\"web\",\"ID\":\"web-%d\","
                "\"Tags\":[\"web-%d\"],\"Check\":{\"TTL\":\"9s\",\"Status\":\"passing\"}}",
                n, n);
            expect(&w, line, 200, "");
        }
        (void)snprintf(line, sizeof line, "GET %s", PATHS[i]);
        expect(&w, line, 200, "\"web-2\"");
        char *whole = ei_buf_steal(&w.response.body);
        request.blocks_at = w.response.index;
        ei_consul_serve(&s, &request, &r);
        assert_true(r.index == 0 || r.list == NULL); /* a query that blocks collects nothing */
        ei_consul_response_release(&r);
        request.blocks_at = 0;
        ei_consul_serve(&s, &request, &r);
        assert_int_equal(ei_consul_list_step(r.list, &(struct ei_budget){.steps = 1}, &r.body), 0);
        expect(&w, "PUT /v1/agent/check/fail/service:web-1", 200, "");
        expect(&w, "PUT /v1/agent/service/deregister/web-2", 200, "");
        world_release(&w);
        assert_int_equal(ei_consul_list_step(r.list, EI_UNLIMITED, &r.body), 1);
        assert_string_equal(r.body.data, whole);
        ei_consul_response_release(&r);
        free(whole);
    }
}

/* Masters of different versions must give the keys the same revisions. */
static void sessions_end_from_the_last_place_to_the_first(void **state) {
    struct world w;
    world_init(&w);
    expect(&w,
           "PUT /v1/agent/check/register {\"Name\":\"c\",\"TTL\":\"9s\",\"Status\":\"passing\"}",
           200, "");
    for (int i = 0; i < 3; i++)
        expect(&w, "PUT /v1/session/create {\"Checks\":[\"c\"]}", 200, "");
    expect(&w, "PUT /v1/session/destroy/" FIRST, 200, "true");
    expect(&w, "PUT /v1/kv/second?acquire=" SECOND, 200, "true");
    expect(&w, "PUT /v1/kv/third?acquire=00000000-0000-0000-0000-000000000003", 200, "true");
    expect(&w, "PUT /v1/agent/check/fail/c", 200, "");
    expect(&w, "GET /v1/session/list", 200, "[]");
    assert_int_equal(index_of(&w, "GET /v1/kv/second") + 1, index_of(&w, "GET /v1/kv/third"));
    world_release(&w);
}

static void a_transaction_scans_a_bounded_number_of_keys(void **state) {
    struct world w;
    struct ei_buf txn = {0};
    world_init(&w);
    for (int i = 0; i <= EI_MVCC_SCANNED_MAX / EI_CONSUL_TXN_OPS_MAX; i++)
        (void)ei_mvcc_put(&w.keys, (struct ei_bytes){(const char *)&i, sizeof i},
                          (struct ei_bytes){0}, &(struct ei_mvcc_attributes){0}, "anna");
    ei_mvcc_commit(&w.keys);
    for (int i = 0; i < EI_CONSUL_TXN_OPS_MAX; i++)
        ei_buf_printf(&txn, "%s{\"KV\":{\"Verb\":\"delete-tree\"}}", i > 0 ? "," : "PUT /v1/txn [");
    ei_buf_putc(&txn, ']');
    expect(&w, txn.data, 413, "4,000,000 keys");
    ei_buf_release(&txn);
    world_release(&w);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_failed_check_frees_the_lock_after_its_delay),
        cmocka_unit_test(an_index_follows_its_own_subject),
        cmocka_unit_test(a_list_shows_the_state_at_its_start),
        cmocka_unit_test(a_list_of_the_catalog_shows_the_state_at_its_start),
        cmocka_unit_test(sessions_end_from_the_last_place_to_the_first),
        cmocka_unit_test(a_transaction_scans_a_bounded_number_of_keys),
        cmocka_unit_test(what_is_not_supported_is_named),
        cmocka_unit_test(filters_select_instances),
        cmocka_unit_test(addresses_are_told_apart),
        cmocka_unit_test(redirects_are_resolved),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
