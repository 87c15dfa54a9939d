/* Admission by queue time. */
#include "node/runtime/gateway/overload.h"
#include "node/runtime/health/pulse.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { LATE_MS = GS_ADMISSION_TARGET_MS + 1, STEP_MS = 100 };

struct queue {
    struct gs_admission admission;
    struct gs_overload overload;
    struct gs_admission_call calls[GS_OVERLOAD_CALLS_MIN];
    uint64_t processor_ms, front_ms;
};

/* Replaces the waiting calls with `count` calls that arrived at `since_ms`. */
static void fill(struct queue *queue, uint32_t count, int64_t since_ms) {
    while (queue->admission.waiting > 0) {
        gs_admission_leave(&queue->admission, queue->admission.list.next);
    }
    for (uint32_t i = 0; i < count; i++) {
        gs_admission_enter(&queue->admission, &queue->calls[i], since_ms);
    }
}

/* Is a call rejected at `now_ms`, if `count` calls have waited for `waited_ms`? */
static bool rejects(struct queue *queue, uint32_t count, int64_t waited_ms, int64_t now_ms) {
    fill(queue, count, now_ms - waited_ms);
    return gs_overload_sample(&queue->overload, &queue->admission, queue->processor_ms, queue->front_ms, now_ms);
}

/* Nothing is rejected during one interval from `from_ms` on. Returns the result at the end of the interval. */
static bool rejects_after_an_interval(struct queue *queue, uint32_t count, int64_t waited_ms, int64_t from_ms) {
    for (int64_t passed_ms = 0; passed_ms < GS_OVERLOAD_INTERVAL_MS; passed_ms += STEP_MS) {
        assert_false(rejects(queue, count, waited_ms, from_ms + passed_ms));
    }
    return rejects(queue, count, waited_ms, from_ms + GS_OVERLOAD_INTERVAL_MS);
}

static void test_a_standing_queue_is_rejected(void **state) {
    (void)state;
    struct queue queue = {0};
    gs_admission_init(&queue.admission);
    assert_int_equal(gs_admission_oldest_ms(&queue.admission, 1000), 0);
    assert_false(rejects_after_an_interval(&queue, GS_OVERLOAD_CALLS_MIN, LATE_MS - 1, 1000));
    assert_true(rejects_after_an_interval(&queue, GS_OVERLOAD_CALLS_MIN, LATE_MS, 3000));
    assert_int_equal(gs_admission_oldest_ms(&queue.admission, 4000), LATE_MS);

    /* During the overload, every delay above the limit causes rejections, unless few calls wait. */
    assert_false(rejects(&queue, GS_ADMISSION_ALWAYS, LATE_MS - 1, 4001));
    assert_false(rejects(&queue, GS_ADMISSION_ALWAYS - 1, 5000, 4002));
    int64_t now_ms = 4000;
    for (int i = 0; i < 5; i++) {
        now_ms += GS_OVERLOAD_HOLD_MS - 1;
        assert_true(rejects(&queue, GS_ADMISSION_ALWAYS, LATE_MS, now_ms));
    }
    assert_false(rejects(&queue, 0, 0, now_ms + 1));
    assert_false(rejects(&queue, GS_OVERLOAD_CALLS_MIN, LATE_MS, now_ms + GS_OVERLOAD_HOLD_MS));
}

static void test_stalls_are_not_rejected(void **state) {
    (void)state;
    struct queue queue = {0};
    gs_admission_init(&queue.admission);
    for (int64_t now_ms = 1000; now_ms < 9000; now_ms += STEP_MS) { /* the queue drains once per second */
        assert_false(rejects(&queue, GS_OVERLOAD_CALLS_MIN, now_ms % GS_OVERLOAD_INTERVAL_MS, now_ms));
    }
    assert_false(rejects(&queue, GS_OVERLOAD_CALLS_MIN, 500, 20000)); /* the first sample after a pause */
}

static void test_some_delays_are_always_accepted(void **state) {
    (void)state;
    struct queue queue = {0};
    gs_admission_init(&queue.admission);
    assert_false(rejects_after_an_interval(&queue, GS_OVERLOAD_CALLS_MIN - 1, 5000, 10000));
    queue.overload.excused_until_ms = 22000;
    assert_false(rejects_after_an_interval(&queue, GS_OVERLOAD_CALLS_MIN, 5000, 20900));
    assert_true(rejects_after_an_interval(&queue, GS_OVERLOAD_CALLS_MIN, 5000, 22000));
    queue.admission.target_ms = 0;
    assert_false(rejects_after_an_interval(&queue, GS_OVERLOAD_CALLS_MIN, 5000, 23000));
}

/* Requests also wait before they reach the gateway. A slow store excuses only the wait in a front. */
static void test_waits_for_a_processor_and_in_a_front_count(void **state) {
    (void)state;
    struct queue queue = {0};
    gs_admission_init(&queue.admission);
    gs_admission_committed(&queue.admission, 100, 40, 1000);
    queue.processor_ms = GS_ADMISSION_TARGET_MS;
    queue.front_ms = gs_admission_limit_ms(&queue.admission);
    assert_false(rejects_after_an_interval(&queue, GS_OVERLOAD_CALLS_MIN, (int64_t)queue.front_ms, 1000));
    queue.processor_ms++;
    assert_true(rejects_after_an_interval(&queue, GS_OVERLOAD_CALLS_MIN, 0, 3000));
    queue.processor_ms--;
    queue.front_ms++;
    assert_true(rejects_after_an_interval(&queue, GS_OVERLOAD_CALLS_MIN, 0, 6000));
}

/* A store may be slow; that it is asked for much does not make it slower in our eyes. */
static void test_what_the_store_needs_is_granted(void **state) {
    (void)state;
    struct gs_admission admission = {0};
    gs_admission_init(&admission);
    assert_int_equal(gs_admission_limit_ms(&admission), GS_ADMISSION_TARGET_MS);
    gs_admission_committed(&admission, 100, 40, 1000);
    gs_admission_committed(&admission, GS_ADMISSION_SMALL_BYTES, 50, 2000);
    gs_admission_committed(&admission, GS_ADMISSION_SMALL_BYTES + 1, 2, 2000); /* a large one says nothing */
    assert_int_equal(gs_admission_limit_ms(&admission), GS_ADMISSION_TARGET_MS + 40 * GS_ADMISSION_COMMITS);
    gs_admission_committed(&admission, 100, 60, 1000 + GS_ADMISSION_WINDOW_MS + 1000); /* slower now: not at once … */
    assert_int_equal(gs_admission_limit_ms(&admission), GS_ADMISSION_TARGET_MS + 40 * GS_ADMISSION_COMMITS);
    gs_admission_committed(&admission, 100, 70, 1000 + 3 * GS_ADMISSION_WINDOW_MS); /* … but in the end */
    assert_int_equal(gs_admission_limit_ms(&admission), GS_ADMISSION_TARGET_MS + 60 * GS_ADMISSION_COMMITS);
}

static void test_the_pulse_says_how_late_it_is(void **state) {
    (void)state;
    struct gs_pulse pulse = {0};
    assert_int_equal(gs_pulse_delay_ms(&pulse, 5000), 0); /* it does not run */
    gs_pulse_quicken(&pulse, 1000);
    gs_pulse_beat(&pulse, 1000);
    assert_int_equal(gs_pulse_delay_ms(&pulse, 1000 + GS_PULSE_BEAT_MS), 0);
    assert_int_equal(gs_pulse_delay_ms(&pulse, 1300 + GS_PULSE_BEAT_MS), 300); /* before the late beat has come */
    gs_pulse_beat(&pulse, 1300 + GS_PULSE_BEAT_MS);
    assert_int_equal(gs_pulse_delay_ms(&pulse, 1300 + GS_PULSE_BEAT_MS), 300);
    gs_pulse_beat(&pulse, 1300 + 2 * GS_PULSE_BEAT_MS); /* one that is in time is no proof yet … */
    assert_int_equal(gs_pulse_delay_ms(&pulse, 1300 + 2 * GS_PULSE_BEAT_MS), 300);
    gs_pulse_beat(&pulse, 1300 + 3 * GS_PULSE_BEAT_MS); /* … two are */
    assert_false(gs_pulse_is_quick(&pulse, 1000 + GS_PULSE_QUICK_FOR_MS));
    assert_int_equal(gs_pulse_delay_ms(&pulse, 1300 + 3 * GS_PULSE_BEAT_MS), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_standing_queue_is_rejected),
        cmocka_unit_test(test_stalls_are_not_rejected),
        cmocka_unit_test(test_some_delays_are_always_accepted),
        cmocka_unit_test(test_waits_for_a_processor_and_in_a_front_count),
        cmocka_unit_test(test_what_the_store_needs_is_granted),
        cmocka_unit_test(test_the_pulse_says_how_late_it_is),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
