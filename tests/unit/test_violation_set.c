/* An episode has every event that is to be compensated, however many there are, until the last one is resolved. */
#include "node/verdicts/violation_set.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { VIOLATIONS = 20000 };

static void test_an_episode_drops_no_event_while_one_is_open(void **state) {
    struct gs_violation_set violations = {0};
    const struct gs_event_change change = {.aggregate_type = gs_slice_make("hero", 4),
                                           .aggregate_id = gs_slice_make("ada", 3)};
    const struct gs_event event = {.change_count = 1, .changes = &change};
    (void)state;
    for (uint64_t seq = 1; seq <= VIOLATIONS; seq++) {
        struct gs_violating_event found = {.event.seq = seq, .compensates = true};
        found.state = seq < VIOLATIONS ? GS_VIOLATION_COMPENSATED : GS_VIOLATION_OPEN;
        gs_violation_set_add(&violations, &found, &event);
    }
    assert_false(gs_violation_set_is_full(&violations));
    gs_violation_set_collect(&violations);
    const struct gs_episode *episode = gs_violation_set_episode(&violations, &change);
    assert_non_null(episode);
    assert_int_equal(episode->count, VIOLATIONS);
    assert_int_equal(episode->members[0]->event.seq, 1);
    struct gs_event_change of = change;
    for (of.delta.seq = 0; of.delta.seq <= VIOLATIONS + 1; of.delta.seq++) {
        assert_int_equal(gs_violation_set_reverts(&violations, &of), of.delta.seq >= 1 && of.delta.seq <= VIOLATIONS);
    }
    gs_violation_set_resolve(&violations, episode->members[VIOLATIONS - 1], GS_VIOLATION_COMPENSATED);
    assert_null(gs_violation_set_episode(&violations, &change));
    gs_violation_set_collect(&violations);
    assert_int_equal(violations.count, 0);
    gs_violation_set_close(&violations);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_an_episode_drops_no_event_while_one_is_open)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
