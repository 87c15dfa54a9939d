/* The time by which things are removed follows no clock that is in doubt. */
#include "node/core/peers/removal_time.h"
#include "tests/unit/core_fixture.h"

enum { JUMP_MS = 600000 };

static void unlink_peer(struct core_fixture *fixture) {
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = 1}});
    core_tick(fixture, 0);
}

static uint64_t lag_ms(const struct core_fixture *fixture) {
    return fixture->now_ms - gs_removal_time_ms(fixture->core);
}

static void test_a_jump_is_accepted_after_an_hour(void **state) {
    struct core_fixture *fixture = *state;
    unlink_peer(fixture);
    core_tick(fixture, GS_REMOVAL_DOUBT_MS / 2);
    fixture->now_ms += JUMP_MS;
    core_tick(fixture, 0);
    core_tick(fixture, GS_REMOVAL_DOUBT_MS - 1);
    assert_int_equal(lag_ms(fixture), JUMP_MS);
    core_tick(fixture, 1);
    assert_int_equal(lag_ms(fixture), 0);
}

static void test_small_jumps_add_up(void **state) {
    struct core_fixture *fixture = *state;
    unlink_peer(fixture);
    fixture->now_ms += 40000;
    core_tick(fixture, 1000);
    assert_int_equal(lag_ms(fixture), 0);
    fixture->now_ms += 40000;
    core_tick(fixture, 1000);
    assert_int_equal(lag_ms(fixture), 80000);
}

static void test_a_clock_that_was_behind_is_corrected_without_doubt(void **state) {
    struct core_fixture *fixture = *state;
    unlink_peer(fixture);
    fixture->now_ms -= JUMP_MS;
    core_tick(fixture, 1000);
    assert_int_equal(lag_ms(fixture), 0);
    fixture->now_ms += JUMP_MS;
    core_tick(fixture, 1000);
    assert_int_equal(lag_ms(fixture), 0);
}

static void test_it_stands_still_until_the_other_region_agrees(void **state) {
    struct core_fixture *fixture = *state;
    core_tell_time(fixture, 0, fixture->now_ms);
    fixture->now_ms += JUMP_MS;
    core_tick(fixture, 500);
    assert_int_equal(lag_ms(fixture), JUMP_MS + 500);
    assert_in_range(core_stats(fixture).clock_ahead_ms, JUMP_MS - 100, JUMP_MS + 100);
    core_tell_time(fixture, 0, fixture->now_ms);
    assert_int_equal(lag_ms(fixture), 0);
}

static void test_a_clock_that_was_never_right_stays_in_doubt_without_its_link(void **state) {
    struct core_fixture *fixture = *state;
    core_tell_time(fixture, 0, fixture->now_ms - JUMP_MS);
    unlink_peer(fixture);
    core_tick(fixture, 1000);
    assert_in_range(lag_ms(fixture), JUMP_MS, JUMP_MS + 100);
}

static void test_a_start_goes_by_the_log_until_a_region_agrees(void **state) {
    struct core_fixture *fixture = *state;
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        fixture->authors[i].clock = gs_hlc_from_ms(fixture->now_ms);
        struct gs_buffer record = author_write(fixture, i, "a", "[{'op':'increment','path':'/n','by':1}]", NULL);
        core_push(fixture, 0, &record);
        core_settle(fixture);
        gs_buffer_close(&record);
    }
    fixture->now_ms += JUMP_MS;
    core_restart(fixture);
    assert_in_range(lag_ms(fixture), JUMP_MS - 1000, JUMP_MS + 1000);
    core_link(fixture, 0, NULL, 0);
    core_tell_time(fixture, 0, fixture->now_ms);
    assert_int_equal(lag_ms(fixture), 0);
}

#define LINKED(test) cmocka_unit_test_setup_teardown(test, core_setup_one_linked, core_teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        LINKED(test_a_jump_is_accepted_after_an_hour),
        LINKED(test_small_jumps_add_up),
        LINKED(test_a_clock_that_was_behind_is_corrected_without_doubt),
        LINKED(test_it_stands_still_until_the_other_region_agrees),
        LINKED(test_a_clock_that_was_never_right_stays_in_doubt_without_its_link),
        LINKED(test_a_start_goes_by_the_log_until_a_region_agrees),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
