/* Row sets and their stored form. */
#include "storage/source/deletion_vector.h"

#include <setjmp.h>

#include <cmocka.h>

static struct ei_buf encoded(const uint64_t *rows, size_t count) {
    struct ei_buf b = {0};
    struct ei_row_set *s = ei_row_set_create();
    ei_row_set_add(s, rows, count);
    ei_deletion_vector_encode(s, &b);
    ei_row_set_destroy(s);
    return b;
}

static void rows_come_back_by_range(void **state) {
    static const uint64_t rows[] = {3, 4, 70000, 1ULL << 40};
    uint64_t got[4];
    struct ei_buf b = encoded(rows, 4);
    struct ei_row_set *s = ei_row_set_create();
    assert_memory_equal(b.data + 4, "\xd1\xd3\x39\x64", 4);
    assert_int_equal(ei_deletion_vector_decode(b.data, b.len, s, NULL), 0);
    assert_int_equal(ei_row_set_read(s, 0, UINT64_MAX, got, 4), 4);
    assert_memory_equal(got, rows, sizeof rows);
    assert_int_equal(ei_row_set_read(s, 4, 70000, got, 4), 1);
    assert_int_equal(got[0], 4);
    ei_row_set_invert(s, 10);
    assert_int_equal(ei_row_set_count_range(s, 0, 10), 8);
    ei_row_set_destroy(s);
    ei_buf_release(&b);
}

static void any_damage_is_an_error(void **state) {
    struct ei_buf b = encoded((uint64_t[]){1, 9}, 2);
    struct ei_row_set *s = ei_row_set_create();
    for (size_t i = 0; i < b.len; i++) {
        assert_int_equal(ei_deletion_vector_decode(b.data, i, s, NULL), -1);
        b.data[i] ^= 1;
        assert_int_equal(ei_deletion_vector_decode(b.data, b.len, s, NULL), -1);
        b.data[i] ^= 1;
    }
    assert_int_equal(ei_row_set_count(s), 0);
    ei_row_set_destroy(s);
    ei_buf_release(&b);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(rows_come_back_by_range),
                                       cmocka_unit_test(any_damage_is_an_error)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
