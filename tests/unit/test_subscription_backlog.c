/* A backlog of any length says exactly how many of its events were never met. */
#include "node/service/subscriptions/backlog.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_gone_is_exact_when_buckets_are_merged(void **state) {
    enum { RECORDS = 30000, MET = 1000, REMOVED = 20000 };
    struct gs_backlog_count count = {.position = 1};
    uint64_t gone = 0;
    (void)state;
    for (uint64_t position = 1; position <= RECORDS; position++) {
        gs_backlog_count_add(&count, position % 2);
    }
    assert_int_equal(count.events, RECORDS / 2);
    for (uint64_t position = 1; position <= RECORDS; position++) {
        gone += gs_backlog_count_pass(&count, position);
        if (position % 2 == 1 && (position <= MET || position > MET + REMOVED)) {
            gs_backlog_count_meet(&count, position);
        }
        if (position == MET + REMOVED) {
            assert_in_range(gone, REMOVED / 2 - RECORDS / 100, REMOVED / 2);
        }
    }
    assert_int_equal(gone + gs_backlog_count_pass(&count, RECORDS + 1), REMOVED / 2);
    assert_int_equal(count.events, 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_gone_is_exact_when_buckets_are_merged)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
