/* Each invariant of the core is broken once, and named; and a step of a core whose memory is wrong hands out nothing.
 */
#include "tests/unit/core_fixture.h"

#include "node/core/check.h"
#include "node/core/storage.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

/* An author's event on t/a is applied and stored. */
static void take_event(struct core_fixture *fixture) {
    struct gs_event_change change;
    struct gs_arena arena = {0};
    struct gs_event event = author_event(fixture, 0, "a", "[{'op':'increment','path':'/n','by':1}]", &change, &arena);
    struct gs_buffer record = {0};
    test_author_seal(&fixture->authors[0], &event, 1, NULL, 0, &record);
    core_push(fixture, 0, &record);
    core_settle(fixture);
    gs_buffer_close(&record);
    gs_arena_close(&arena);
}

static void expect(const struct gs_core *core, const char *name) {
    const struct gs_invariant *broken = gs_core_check(core, GS_CHECK_ALL);
    assert_non_null(broken);
    assert_string_equal(broken->name, name);
}

/* Changes a number in memory, looks, and puts it back. */
#define BREAK(place, value, name)                       \
    do {                                                \
        const uint64_t kept = (place);                  \
        (place) = (value);                              \
        expect(core, name);                             \
        (place) = kept;                                 \
        assert_null(gs_core_check(core, GS_CHECK_ALL)); \
    } while (0)

static void test_each_is_named(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_core *core = fixture->core;
    take_event(fixture);
    assert_null(gs_core_check(core, GS_CHECK_ALL));
    BREAK(core->log.open.number, core->log.open.number + 1, "commits-follow");
    BREAK(core->log.writer.first_seq, core->log.writer.first_seq + 1, "numbers-follow");
    BREAK(core->stats.causal_bytes, GS_CORE_CAUSAL_BYTES_MAX + 1, "bounded");
    BREAK(core->stats.causal_bytes, 1, "queues-in-order");
    BREAK(core->stats.held, 1, "held-are-counted");
    BREAK(core->stats.aggregates, 0, "cells-are-counted");
    BREAK(core->stats.aggregate_bytes, 0, "cells-are-counted");
    BREAK(core->idempotency->table.count, core->idempotency->table.count + 1, "requests-are-chained");
    BREAK(core->log.stored.heads[0].seq, UINT64_MAX, "stored-is-applied");
    BREAK(core->origins.applied.heads[0].seq, 0, "stored-is-applied");
}

static void test_a_command_has_one_holder(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_core *core = fixture->core;
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    core_write_set(command, 0, "a", "[{'op':'increment','path':'/n','by':1}]");
    core_ask(fixture, command);
    assert_int_equal(core->stats.waiting[GS_WAIT_COMMIT], 1);
    core->waits->lines[GS_LINE_LOCAL] = core->waits->lines[GS_LINE_COMMIT];
    expect(core, "commands-have-one-holder");
    core->waits->lines[GS_LINE_LOCAL] = (struct gs_wait_line){0};
    gs_waits_remove(core, command);
    expect(core, "commands-have-one-holder");
    gs_waits_add(core, command, &fixture->update);
    assert_null(gs_core_check(core, GS_CHECK_ALL));
    core_settle(fixture);
    assert_int_equal(answered, 1);
    assert_null(gs_core_check(core, GS_CHECK_ALL));
    gs_command_free(command);
}

static void test_a_broken_core_hands_out_nothing(void **state) {
    struct core_fixture *fixture = *state;
    core_tick(fixture, 1);
    assert_null(fixture->update.broken);
    fixture->core->log.writer.first_seq += 7;
    int answered = 0;
    struct gs_command *command = gs_command_new(GS_COMMAND_STATUS);
    assert_non_null(command);
    command->owner = &answered;
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
    assert_true(fixture->update.halt);
    assert_string_equal(fixture->update.broken->name, "numbers-follow");
    assert_int_equal(answered, 1);
    assert_int_equal(command->error, GS_ESHUTDOWN);
    assert_false(fixture->update.has_commit);
    assert_int_equal(fixture->update.send_count, 0);
    assert_int_equal(fixture->update.note_count, 0);
    gs_command_free(command);
    fixture->core->log.writer.first_seq -= 7; /* once broken, always broken */
    core_tick(fixture, 5000);
    assert_true(fixture->update.halt);
    assert_int_equal(fixture->update.send_count, 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_each_is_named, core_setup_all_linked, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_command_has_one_holder, core_setup_all_linked, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_broken_core_hands_out_nothing, core_setup_all_linked, core_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
