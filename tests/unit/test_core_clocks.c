/* What time it is: a node with a wrong clock signs nothing, and what was signed under one harms nobody. */
#include "tests/unit/core_fixture.h"

enum { MINUTE_MS = 60000 };
static const uint64_t month_ms = UINT64_C(30) * 86400 * 1000;

/* 0, or why a write is refused. */
static int try_write(struct core_fixture *fixture) {
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    core_write_set(command, 0, "a", "[{'op':'increment','path':'/n','by':1}]");
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    int error = command->error;
    gs_command_free(command);
    return error;
}

static void test_a_clock_that_most_contradict_signs_nothing(void **state) {
    struct core_fixture *fixture = *state;
    core_tell_time(fixture, 0, fixture->now_ms - 3 * MINUTE_MS);
    assert_int_equal(try_write(fixture), 0); /* one against one */
    core_tell_time(fixture, 1, fixture->now_ms - 3 * MINUTE_MS);
    assert_int_equal(try_write(fixture), GS_ECLOCK);
    assert_true(core_stats(fixture).clock_wrong);
    assert_in_range(core_stats(fixture).clock_ahead_ms, 3 * MINUTE_MS - 100, 3 * MINUTE_MS + 100);
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = 1}});
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = 2}});
    assert_int_equal(try_write(fixture), GS_ECLOCK); /* nobody is left to ask, and nobody has set it */
    fixture->now_ms -= 3 * MINUTE_MS;
    assert_int_equal(try_write(fixture), 0);
}

/* Its new link is up before the old one is known to be down. */
static void test_a_region_with_two_links_has_one_vote(void **state) {
    struct core_fixture *fixture = *state;
    core_tell_time(fixture, 0, fixture->now_ms + month_ms);
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = 2}});
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_UP,
                                              .peer = {.peer = 2, .key = fixture->authors[0].keys.public_key}});
    core_tell_time(fixture, 1, fixture->now_ms + month_ms);
    assert_int_equal(try_write(fixture), 0);
}

static void test_a_clock_that_is_behind_holds_nobodys_writes(void **state) {
    struct core_fixture *fixture = *state;
    uint64_t right_ms = fixture->now_ms;
    fixture->now_ms -= 10 * MINUTE_MS;
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_tell_time(fixture, i, right_ms);
    }
    fixture->authors[0].clock = gs_hlc_from_ms(right_ms);
    struct gs_buffer record = author_write(fixture, 0, "a", "[{'op':'increment','path':'/n','by':3}]", NULL);
    core_push(fixture, 0, &record);
    core_settle(fixture);
    assert_int_equal(core_stats(fixture).held, 0);
    assert_shows(fixture, "a", "{'n':3}");
    assert_int_equal(try_write(fixture), GS_ECLOCK);
    gs_buffer_close(&record);
}

static void test_a_slow_ping_is_no_wrong_clock(void **state) {
    struct core_fixture *fixture = *state;
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_tell_time(fixture, i, fixture->now_ms);
        core_tell_time(fixture, i, fixture->now_ms - 2 * MINUTE_MS); /* the node was stopped while it waited */
    }
    assert_int_equal(try_write(fixture), 0);
}

/* The last clock that we signed with. */
static uint64_t signed_ms(const struct core_fixture *fixture) {
    struct gs_record record;
    struct gs_batch_head head;
    const struct gs_buffer *last = &fixture->disk[fixture->disk_count - 1];
    assert_int_equal(gs_record_parse(gs_slice_make(last->bytes, last->length), &record), 0);
    assert_int_equal(gs_batch_parse_head(record.batch.bytes, record.batch.length, &head), 0);
    return gs_hlc_ms(head.clock_last);
}

static void test_a_life_that_wrote_ahead_of_its_time_ends(void **state) {
    struct core_fixture *fixture = *state;
    fixture->now_ms += month_ms;
    assert_int_equal(try_write(fixture), 0); /* nobody says what time it is */
    gs_origin before = gs_core_origin(fixture->core);
    fixture->now_ms -= month_ms;
    assert_int_equal(try_write(fixture), 0);
    assert_true(signed_ms(fixture) > fixture->now_ms + month_ms - MINUTE_MS); /* it can only go on from there … */
    core_tell_time(fixture, 0, fixture->now_ms);
    core_tick(fixture, 1);
    core_settle(fixture);
    gs_origin after = gs_core_origin(fixture->core);
    assert_false(gs_origin_equal(&before, &after));     /* … until somebody agrees with the clock */
    assert_true(signed_ms(fixture) <= fixture->now_ms); /* and says so at once, unasked */
    assert_int_equal(core_seq(fixture, &after), 1);
    core_restart(fixture);
    assert_shows(fixture, "a", "{'n':2}");
}

/* What an author wrote a month ahead, and what it goes on with in a later life under a right clock. */
static void test_a_region_stands_by_what_it_wrote(void **state) {
    struct core_fixture *fixture = *state;
    uint64_t right_ms = fixture->now_ms;
    fixture->authors[0].clock = gs_hlc_from_ms(right_ms + month_ms);
    struct gs_buffer ahead = author_write(fixture, 0, "a", "[{'op':'increment','path':'/n','by':3}]", NULL);
    struct gs_head head = test_author_head(&fixture->authors[0]);
    core_push(fixture, 0, &ahead);
    assert_int_equal(core_stats(fixture).held, 1);
    fixture->authors[1].clock = gs_hlc_from_ms(right_ms);
    struct gs_buffer after = author_write(fixture, 1, "b", "[{'op':'increment','path':'/n','by':4}]", &head);
    core_push(fixture, 1, &after);
    core_tick(fixture, 1);
    core_settle(fixture);
    assert_int_equal(core_stats(fixture).held, 0);
    assert_shows(fixture, "a", "{'n':3}");
    assert_shows(fixture, "b", "{'n':4}");
    assert_int_equal(try_write(fixture), 0);
    assert_true(signed_ms(fixture) <= fixture->now_ms); /* the wrong time is not carried on, … */
    core_restart(fixture);
    assert_int_equal(try_write(fixture), 0);
    assert_true(signed_ms(fixture) <= fixture->now_ms); /* … nor found in the log */
    gs_buffer_close(&ahead);
    gs_buffer_close(&after);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_region_with_two_links_has_one_vote, core_setup_all_linked,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_a_clock_that_most_contradict_signs_nothing, core_setup_all_linked,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_a_clock_that_is_behind_holds_nobodys_writes, core_setup_all_linked,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_a_slow_ping_is_no_wrong_clock, core_setup_all_linked, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_life_that_wrote_ahead_of_its_time_ends, core_setup_all_linked,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_a_region_stands_by_what_it_wrote, core_setup_all_linked, core_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
