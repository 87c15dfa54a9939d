/* The delay of queues. The tests pass the time themselves, so no check depends on the speed of the machine. */
#include "node/base/clock.h"
#include "node/base/system/queue_delay.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define HOUR_MS UINT64_C(3600000)

static void test_the_longest_wait_counts_until_the_next_second_ends(void **state) {
    (void)state;
    gs_queue_delay_note(GS_QUEUE_HTTP, 1000, 1700);
    gs_queue_delay_note(GS_QUEUE_HTTP, 1600, 1800);
    gs_queue_delay_note(GS_QUEUE_HTTP, 0, 1900);
    gs_queue_delay_note(GS_QUEUE_HTTP, 2000, 2050);
    gs_queue_delay_note(GS_QUEUE_DISK, 1000, 2900);
    assert_int_equal(gs_queue_delay_ms(GS_QUEUE_DISK, 2999), 1900);
    assert_int_equal(gs_queue_delay_ms(GS_QUEUE_HTTP, 2999), 700);
    assert_int_equal(gs_queue_delay_ms(GS_QUEUE_HTTP, 3000), 50);
    gs_queue_delay_note(GS_QUEUE_HTTP, 3000, 3400);
    assert_int_equal(gs_queue_delay_ms(GS_QUEUE_HTTP, 5000), 0);
}

static void work_for_an_hour(uv_async_t *request) {
    *(uint64_t *)request->data = gs_queue_delay_ms(GS_QUEUE_HTTP, gs_mono_ms() + HOUR_MS);
}

static void test_a_probe_waits_behind_the_work_of_its_loop(void **state) {
    (void)state;
    uint64_t delay_ms = 0;
    uv_loop_t loop;
    uv_async_t request = {.data = &delay_ms};
    struct gs_queue_probe probe;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(uv_async_init(&loop, &request, work_for_an_hour), 0);
    gs_queue_probe_open(&probe, GS_QUEUE_HTTP, &loop);
    assert_int_equal(uv_async_send(&request), 0);
    do {
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    } while (probe.sent_ms != 0);
    assert_in_range(delay_ms, HOUR_MS, 2 * HOUR_MS);
    assert_int_equal(gs_queue_delay_ms(GS_QUEUE_HTTP, gs_mono_ms() + 2 * HOUR_MS), 0);
    gs_queue_probe_close(&probe);
    uv_close((uv_handle_t *)&request, NULL);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_longest_wait_counts_until_the_next_second_ends),
        cmocka_unit_test(test_a_probe_waits_behind_the_work_of_its_loop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
