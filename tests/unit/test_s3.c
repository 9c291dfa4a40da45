/* Decisions about addresses that no test may ask. Nothing here opens a socket. */
#include "storage/files/s3.h"

#include "foundation/base/mem.h"

#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static void test_bucket_urls(void **state) {
    static const char *const CASES[][3] = {
        {"", "b", "https://b.s3.us-east-1.amazonaws.com"},
        {"region = eu-west-1", "a.b", "https://s3.eu-west-1.amazonaws.com/a.b"},
        {"region = cn-north-1", "b", "https://b.s3.cn-north-1.amazonaws.com.cn"},
        {"s3 =\n  addressing_style = path", "b", "https://s3.us-east-1.amazonaws.com/b"},
        {"endpoint_url = oss-cn-hangzhou.aliyuncs.com", "b",
         "https://b.oss-cn-hangzhou.aliyuncs.com"},
        {"endpoint_url = http://store:9000/s3/", "b", "http://store:9000/s3/b"},
        {"s3 =\n  endpoint_url = http://nested\nendpoint_url = http://own", "b", "http://own/b"},
    };
    for (size_t i = 0; i < EI_ARRAY_LEN(CASES); i++) {
        struct ei_cloud c = {0};
        struct ei_aws aws = {&c};
        const char *config = ei_arena_printf(&c.arena, "[default]\n%s\n", CASES[i][0]);
        assert_int_equal(ei_aws_profile(&c.arena, "", config, "default", &aws.profile, NULL), 0);
        const struct ei_s3_endpoint to = {
            ei_aws_endpoint(&aws, "s3"),
            ei_either(ei_cloud_option(aws.profile, "region"), "us-east-1"),
            ei_cloud_option(aws.profile, "s3.addressing_style")};
        assert_string_equal(ei_s3_bucket_url(&c.arena, &to, CASES[i][1]), CASES[i][2]);
        (void)ei_cloud_close(&c, 0);
    }
}

static void test_endpoints_of_aws(void **state) {
    static const char *const CASES[][2] = {
        {"s3.amazonaws.com", "any"},
        {"https://s3.eu-west-1.amazonaws.com/", "eu-west-1"},
        {"s3-us-west-2.amazonaws.com", "us-west-2"},
        {"s3-fips.dualstack.us-east-2.amazonaws.com", "us-east-2"},
        {"s3.cn-north-1.amazonaws.com.cn", "cn-north-1"},
        {"http://s3.amazonaws.com"},
        {"s3.amazonaws.com.example.org"},
        {"s3.amazonaws.com@example.org"},
        {"s3.execute-api.us-east-1.amazonaws.com"},
        {"s3-1.s3.amazonaws.com"},
        {"s3."},
    };
    struct ei_arena a = {0};
    for (size_t i = 0; i < EI_ARRAY_LEN(CASES); i++) {
        const char *region = "any";
        assert_int_equal(ei_aws_is_own_endpoint(&a, CASES[i][0], "s3", &region),
                         CASES[i][1] != NULL);
        assert_string_equal(region, ei_either(CASES[i][1], "any"));
    }
    ei_arena_release(&a);
}

static bool is_metadata(const char *text) {
    struct sockaddr_in v4 = {.sin_family = AF_INET};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6};
    if (inet_pton(AF_INET, text, &v4.sin_addr) == 1)
        return ei_web_is_metadata_address((const struct sockaddr *)&v4);
    assert_int_equal(inet_pton(AF_INET6, text, &v6.sin6_addr), 1);
    return ei_web_is_metadata_address((const struct sockaddr *)&v6);
}

static void test_link_local_addresses_are_no_endpoints(void **state) {
    assert_true(is_metadata("169.254.7.7"));
    assert_true(is_metadata("::ffff:169.254.7.7"));
    assert_true(is_metadata("fe80::7"));
    assert_false(is_metadata("127.0.0.1"));
    assert_false(is_metadata("::1"));
}

static void test_times(void **state) {
    assert_int_equal(ei_cloud_time_ms("1970-01-02T00:00:00Z"), 86400000);
    assert_int_equal(ei_cloud_time_ms("1970-01-02T02:00:00.123456+02:00"), 86400000);
    assert_int_equal(ei_cloud_time_ms("tomorrow"), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bucket_urls), cmocka_unit_test(test_endpoints_of_aws),
        cmocka_unit_test(test_link_local_addresses_are_no_endpoints), cmocka_unit_test(test_times)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
