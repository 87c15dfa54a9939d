/* Aggregates that end: who deletes them, when, and what may come in between. */
#include "tests/unit/core_fixture.h"

#include "node/core/state/expiry.h"
#include "node/core/storage.h"

#include <stdio.h>

enum { START_MS = 5000 /* that a node gives others to tell it of later moments */ };

static void pass(struct core_fixture *fixture, uint64_t ms) {
    core_tick(fixture, ms);
    core_settle(fixture);
}

static void push(struct core_fixture *fixture, uint32_t author, const char *ops) {
    struct gs_buffer record = author_write(fixture, author, "a", ops, NULL);
    core_push(fixture, author, &record);
    core_settle(fixture);
    gs_buffer_close(&record);
}

static void assert_gone(struct core_fixture *fixture, const char *id) {
    const struct gs_cell *cell = gs_cell_find(fixture->core, gs_slice_make("t", 1), gs_slice_make(id, strlen(id)));
    assert_non_null(cell);
    assert_false(gs_aggregate_exists(cell->aggregate));
}

static uint32_t scheduled(const struct core_fixture *fixture) {
    return fixture->core->expiries->upcoming.count + fixture->core->expiries->overdue.count;
}

/* Many at once, in no order; each goes when it is due, and no sooner. */
static void test_each_ends_in_its_turn(void **state) {
    enum { COUNT = 24 };
    struct core_fixture *fixture = *state;
    char id[16];
    char ops[120];
    for (uint32_t i = 0; i < COUNT; i++) {
        snprintf(id, sizeof id, "a%u", i);
        snprintf(ops, sizeof ops, "[{'op':'set','path':'/n','value':%u},{'op':'expire','inSeconds':%u}]", i,
                 10 + i * 17 % COUNT);
        core_write(fixture, id, ops);
    }
    core_write(fixture, "a0", "[{'op':'expire','at':null}]");
    core_write(fixture, "a1", "[{'op':'expire','inSeconds':1000}]");
    core_write(fixture, "a2", "[{'op':'unset','path':''}]");
    assert_int_equal(scheduled(fixture), COUNT - 2);
    pass(fixture, 9999);
    for (uint32_t second = 10; second < 10 + COUNT; second++) {
        bool is_free = second == 10 || second == 10 + 17 || second == 10 + 2 * 17 % COUNT;
        assert_true(is_free || fixture->update.next_mono_ms == fixture->mono_ms + 1);
        for (uint32_t i = 3; i < COUNT; i++) {
            snprintf(id, sizeof id, "a%u", i);
            snprintf(ops, sizeof ops, "{'n':%u}", i);
            if (10 + i * 17 % COUNT < second) {
                assert_gone(fixture, id);
            } else {
                assert_shows(fixture, id, ops);
            }
        }
        pass(fixture, 1);
        pass(fixture, 999);
    }
    assert_shows(fixture, "a0", "{'n':0}");
    assert_shows(fixture, "a1", "{'n':1}");
    assert_int_equal(scheduled(fixture), 1);
}

static void test_a_start_knows_it(void **state) {
    struct core_fixture *fixture = *state;
    core_write(fixture, "a", "[{'op':'set','path':'/n','value':1},{'op':'expire','inSeconds':10}]");
    core_write(fixture, "b", "[{'op':'set','path':'/n','value':1},{'op':'expire','inSeconds':100}]");
    fixture->now_ms += 20000;
    fixture->mono_ms += 20000;
    core_restart(fixture);
    struct gs_command *read = core_read_a(fixture);
    assert_false(read->result.read.views[0]->exists);
    gs_command_free(read);
    pass(fixture, START_MS - 1);
    assert_shows(fixture, "a", "{'n':1}"); /* hidden, but not deleted: a postponement may still arrive */
    pass(fixture, 1);
    assert_gone(fixture, "a");
    assert_shows(fixture, "b", "{'n':1}");
}

/* Once the region that set the time is unreachable, this one announces the expiry, but does not delete. */
static void test_others_wait_for_who_set_it(void **state) {
    struct core_fixture *fixture = *state;
    push(fixture, 0, "[{'op':'set','path':'/n','value':1},{'op':'expire','at':'2026-01-01T00:02:00Z'}]");
    uint64_t left_ms = UINT64_C(1767225720000) - fixture->now_ms;
    pass(fixture, left_ms);
    pass(fixture, GS_EXPIRY_PATIENCE_MS - 1);
    assert_shows(fixture, "a", "{'n':1}");
    assert_int_equal(scheduled(fixture), 1);
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = 1}});
    pass(fixture, 1);
    const struct gs_cell *cell = gs_cell_find(fixture->core, gs_slice_make("t", 1), gs_slice_make("a", 1));
    assert_true(cell->announced && cell->awaits_acks);
    assert_int_equal(scheduled(fixture), 0);
}

static void test_who_hears_of_the_deletion_has_nothing_to_do(void **state) {
    struct core_fixture *fixture = *state;
    push(fixture, 0, "[{'op':'set','path':'/n','value':1},{'op':'expire','at':'2026-01-01T00:02:00Z'}]");
    assert_int_equal(scheduled(fixture), 1);
    push(fixture, 0, "[{'op':'unset','path':''}]");
    assert_int_equal(scheduled(fixture), 0);
}

/* Another region has moved it beside our deletion: what is left of that is cleaned up. */
static void test_a_moment_alone_goes(void **state) {
    struct core_fixture *fixture = *state;
    push(fixture, 0, "[{'op':'set','path':'/n','value':1}]");
    core_write(fixture, "a", "[{'op':'unset','path':''}]");
    push(fixture, 0, "[{'op':'expire','at':'2026-01-01T01:00:00Z'}]");
    assert_gone(fixture, "a");
    assert_int_equal(scheduled(fixture), 1);
    pass(fixture, 120000);
    pass(fixture, 1);
    assert_int_equal(scheduled(fixture), 0);
}

/* More than one event can take away. */
static void test_a_large_one_goes_in_parts(void **state) {
    enum { EVENTS = 40 };
    struct core_fixture *fixture = *state;
    struct gs_buffer ops = {0};
    for (uint32_t i = 0; i < EVENTS; i++) {
        ops.length = 0;
        gs_buffer_text(&ops, "[{'op':'set','path':'/a','value':1}");
        for (uint32_t j = 0; j < 999; j++) {
            gs_buffer_printf(&ops, ",{'op':'score','path':'/board','member':'member-of-a-board-%u','to':1}",
                             i * 999 + j);
        }
        gs_buffer_text(&ops, "]");
        gs_buffer_byte(&ops, 0);
        core_write(fixture, "a", (const char *)ops.bytes);
    }
    gs_buffer_close(&ops);
    core_write(fixture, "a", "[{'op':'expire','inSeconds':10}]");
    pass(fixture, 10000);
    for (int i = 0; i < 50 && scheduled(fixture) > 0; i++) {
        pass(fixture, 100);
    }
    assert_gone(fixture, "a");
    assert_int_equal(scheduled(fixture), 0);
}

/* The note has a deletion of t/a with a timestamp, and an aggregate t/b that was only awaited. */
static void test_the_deletions_that_an_earlier_release_noted_are_read(void **state) {
    static const uint8_t origin[GS_ORIGIN_SIZE];
    struct core_fixture *fixture = *state;
    struct gs_buffer note = {0};
    for (uint32_t ends = 2; ends-- > 0;) {
        core_write(fixture, ends > 0 ? "a" : "b", "[{'op':'set','path':'/n','value':1}]");
        gs_write_bin(&note, ends > 0 ? "t/a" : "t/b", 3);
        gs_write_uint(&note, ends);
        for (uint32_t i = 0; i < 2 + ends; i++) {
            gs_write_bin(&note, origin, sizeof origin);
            gs_write_uint(&note, 7);
        }
        if (ends > 0) {
            gs_write_uint(&note, 1000);
        }
    }
    struct gs_core *core = fixture->core;
    assert_int_equal(gs_expiry_list_recover(core, "expired-before-merge", gs_slice_make(note.bytes, note.length)), 0);
    assert_true(gs_expiry_list_is_deleted(core, gs_cell_find(core, gs_slice_make("t", 1), gs_slice_make("a", 1))));
    assert_false(gs_expiry_list_is_deleted(core, gs_cell_find(core, gs_slice_make("t", 1), gs_slice_make("b", 1))));
    gs_buffer_close(&note);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_each_ends_in_its_turn, core_setup_caught_up, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_start_knows_it, core_setup_caught_up, core_teardown),
        cmocka_unit_test_setup_teardown(test_others_wait_for_who_set_it, core_setup_caught_up, core_teardown),
        cmocka_unit_test_setup_teardown(test_who_hears_of_the_deletion_has_nothing_to_do, core_setup_caught_up,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_a_moment_alone_goes, core_setup_caught_up, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_large_one_goes_in_parts, core_setup_caught_up, core_teardown),
        cmocka_unit_test_setup_teardown(test_the_deletions_that_an_earlier_release_noted_are_read, core_setup_caught_up,
                                        core_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
