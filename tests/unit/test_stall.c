/* A store that hangs is told from one that is slow. */
#include "node/store/thread/stall.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { TICK_MS = 100, NEVER_MS = 60000 };

static const struct gs_thread_sample blocked = {0};

/* Samples the current operation until it has stalled, for `max_ms` at most. Returns the elapsed time. */
static uint64_t sample_for(struct gs_stall *stall, struct gs_thread_sample sample, uint64_t max_ms) {
    uint64_t ms = 0;
    for (gs_stall_sample(stall, &sample, ms); !stall->stalled && ms < max_ms; gs_stall_sample(stall, &sample, ms)) {
        ms += TICK_MS;
    }
    return ms;
}

static uint64_t time_to_stall(enum gs_stall_kind kind, size_t bytes, struct gs_thread_sample sample) {
    struct gs_stall stall = {0};
    gs_stall_begin(&stall, kind, bytes);
    return sample_for(&stall, sample, NEVER_MS);
}

static void test_limits(void **state) {
    (void)state;
    assert_int_equal(time_to_stall(GS_STALL_COMMIT, 300, blocked), 1200);
    assert_int_equal(time_to_stall(GS_STALL_PROBE, 0, blocked), 1200);
    assert_int_equal(time_to_stall(GS_STALL_BACKGROUND, 0, blocked), 3000);
    assert_int_equal(time_to_stall(GS_STALL_UNLIMITED, 0, blocked), NEVER_MS);
    assert_int_equal(time_to_stall(GS_STALL_COMMIT, 8000000, blocked), 5200);
    assert_int_equal(time_to_stall(GS_STALL_COMMIT, 0, (struct gs_thread_sample){.is_runnable = true}), NEVER_MS);
    assert_int_equal(time_to_stall(GS_STALL_COMMIT, 0, (struct gs_thread_sample){.load = 4}), 2400);
    assert_int_equal(time_to_stall(GS_STALL_COMMIT, 0, (struct gs_thread_sample){.load = 100}), 3700);
}

static void test_background_work_that_advances(void **state) {
    struct gs_stall stall = {0};
    (void)state;
    gs_stall_begin(&stall, GS_STALL_BACKGROUND, 0);
    for (uint64_t ms = 0; ms < NEVER_MS; ms += TICK_MS) {
        gs_stall_sample(&stall, &(struct gs_thread_sample){.waits = ms / 2000}, ms);
    }
    assert_false(stall.stalled);
}

static void test_paused_process(void **state) {
    struct gs_stall stall = {0};
    (void)state;
    gs_stall_begin(&stall, GS_STALL_COMMIT, 0);
    gs_stall_sample(&stall, &blocked, 0);
    gs_stall_sample(&stall, &blocked, NEVER_MS);
    assert_false(stall.stalled);
}

static void test_only_an_answer_ends_a_stall(void **state) {
    struct gs_stall stall = {0};
    (void)state;
    gs_stall_begin(&stall, GS_STALL_COMMIT, 0);
    (void)sample_for(&stall, blocked, NEVER_MS);
    gs_stall_end(&stall, false);
    gs_stall_begin(&stall, GS_STALL_COMMIT, 0);
    assert_true(stall.stalled);
    gs_stall_end(&stall, true);
    assert_false(stall.stalled);
}

static void test_store_that_is_always_slow(void **state) {
    struct gs_stall stall = {0};
    (void)state;
    for (int i = 0; i < 5; i++) {
        gs_stall_begin(&stall, GS_STALL_COMMIT, 0);
        (void)sample_for(&stall, blocked, 2500);
        assert_int_equal(stall.stalled, i < 2);
        gs_stall_end(&stall, true);
    }
    gs_stall_begin(&stall, GS_STALL_COMMIT, 0);
    gs_stall_end(&stall, true); /* one fast commit restores the limit */
    gs_stall_begin(&stall, GS_STALL_COMMIT, 0);
    assert_int_equal(sample_for(&stall, blocked, NEVER_MS), 1200);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_limits),
        cmocka_unit_test(test_background_work_that_advances),
        cmocka_unit_test(test_paused_process),
        cmocka_unit_test(test_only_an_answer_ends_a_stall),
        cmocka_unit_test(test_store_that_is_always_slow),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
