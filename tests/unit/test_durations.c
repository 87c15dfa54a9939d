/* Durations by classes. */
#include "node/base/durations.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_each_bound_belongs_to_its_class(void **state) {
    (void)state;
    struct gs_durations durations = {0};
    uint64_t sum_us = 0;
    for (size_t i = 0; i < GS_DURATION_BOUNDS; i++) {
        gs_durations_add(&durations, gs_duration_bounds_us[i]);
        gs_durations_add(&durations, gs_duration_bounds_us[i] + 1); /* the next class */
        sum_us += 2 * (uint64_t)gs_duration_bounds_us[i] + 1;
    }
    struct gs_duration_counts counts = gs_durations_read(&durations);
    assert_int_equal(counts.counts[0], 1);
    for (size_t i = 1; i < GS_DURATION_BOUNDS; i++) {
        assert_int_equal(counts.counts[i], 2);
    }
    assert_int_equal(counts.counts[GS_DURATION_BOUNDS], 1);
    assert_int_equal(counts.all, 2 * GS_DURATION_BOUNDS);
    assert_int_equal(counts.sum_us, sum_us);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_each_bound_belongs_to_its_class)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
