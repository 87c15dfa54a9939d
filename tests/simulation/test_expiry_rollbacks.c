/* Rollbacks of announced expiries, and of other events of expired aggregates (node/history/rollback/rollback_expiry.h).
 * Most cases have the events of releases up to 0.8, in which the announcement is the gs.expired event. */
#include "node/core/state/cells.h"
#include "node/history/rollback/rollback_plan.h"
#include "node/model/event_types.h"
#include "tests/simulation/expiry_observers.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/old_expiries.h"
#include "tests/simulation/rollbacks.h"
#include "tests/simulation/sessions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

enum { A, B, C, NODES, EXPIRED_MS = 3500 };

#define ADD(amount) "{'op':'increment','path':'/n','by':" #amount "}"
#define EXPIRE(seconds) "{'op':'expire','inSeconds':" #seconds "}"
#define GOLD "{'op':'create','path':'/gold','type':'bounded_counter'},{'op':'increment','path':'/gold','by':20}"

static struct gs_head last_event(struct sim_world *world, uint32_t node) {
    return sim_rollbacks_find_last(world, node, "s");
}

static struct gs_head accept_write(struct sim_world *world, uint32_t node, const char *ops) {
    assert_int_equal(sim_session_write(world, node, "s", ops), 0);
    const struct gs_head event = last_event(world, node);
    sim_run(world, 100);
    return event;
}

static int open_world(void **state) {
    sim_old_expiries_report(SIM_THING);
    *state = sim_sessions_open(7, NODES, false);
    accept_write(*state, A, "[{'op':'set','path':'/user','value':'ada'}," ADD(100) "," EXPIRE(3) "]");
    return 0;
}

static int close_world(void **state) {
    sim_sessions_close(*state);
    return 0;
}

static uint64_t version(struct sim_world *world) {
    return gs_cell_find(world->nodes[A].core, gs_slice_make(SIM_THING, strlen(SIM_THING)), gs_slice_make("s", 1))
        ->version;
}

/* Cuts region C off, where `ops` are written unless they are NULL. Returns the announcement of region A. */
static struct gs_head announce(struct sim_world *world, const char *ops) {
    sim_sessions_isolate(world, C, true);
    if (ops != NULL) {
        accept_write(world, C, ops);
    }
    sim_run(world, EXPIRED_MS);
    assert_true(sim_session_read(world, A, "s").is_expired);
    return last_event(world, A);
}

/* Returns the error, or 1 if there was nothing to do. */
static int run(struct sim_world *world, struct sim_rollback rollback) {
    rollback.id = "s";
    sim_rollbacks_run(world, &rollback, 1);
    return rollback.outcome == SIM_ROLLBACK_NOTHING_TO_DO ? 1 : rollback.error;
}

static int cancel(struct sim_world *world, uint32_t node, struct gs_head event) {
    return run(world, (struct sim_rollback){.node = node, .event = event});
}

static int return_to(struct sim_world *world, uint64_t to_version) {
    return run(world, (struct sim_rollback){.node = A, .to_version = to_version});
}

/* Heals the network, and runs the repairs. */
static void assert_settles_to(struct sim_world *world, const char *state, bool expires) {
    struct sim_compensator validators[NODES] = {{.node = A}, {.node = B}, {.node = C}};
    sim_heal(world);
    for (const uint64_t end_ms = world->now_ms + 15000; world->now_ms < end_ms; sim_run(world, 20)) {
        for (uint32_t i = 0; i < NODES; i++) {
            (void)sim_compensator_step(world, &validators[i]);
        }
    }
    for (uint32_t i = 0; i < NODES; i++) {
        sim_compensator_close(world, &validators[i]);
        const struct sim_session session = sim_session_read(world, i, "s");
        assert_string_equal(session.state, state);
        assert_int_equal(session.expires_ms != 0, expires);
    }
}

static void test_an_announcement_is_canceled_with_its_deletions(void **state) {
    struct sim_world *world = *state;
    accept_write(world, B, "[" GOLD "]");
    const struct gs_head announcement = announce(world, "[" ADD(1) "]");
    sim_run(world, 8000);
    const struct gs_head duplicate = last_event(world, C);
    assert_settles_to(world, "", false);
    assert_int_equal(cancel(world, B, duplicate), 0);
    const struct gs_head rollback = last_event(world, B);
    assert_settles_to(world, "{'gold':20,'n':101,'user':'ada'}", false);
    assert_int_equal(cancel(world, A, duplicate), 1);
    assert_int_equal(cancel(world, A, rollback), 0);
    assert_settles_to(world, "", false);
    assert_int_equal(cancel(world, A, announcement), 0);
    assert_settles_to(world, "{'gold':20,'n':101,'user':'ada'}", false);
}

static void test_a_hidden_aggregate_is_restored_after_its_deletion(void **state) {
    struct sim_world *world = *state;
    accept_write(world, B, "[" GOLD "]");
    const struct gs_head announcement = announce(world, "[" ADD(1) "]");
    assert_int_equal(cancel(world, A, announcement), GS_EOVERLOADED);
    sim_sessions_isolate(world, C, false);
    assert_int_equal(cancel(world, A, announcement), 0);
    assert_settles_to(world, "{'gold':20,'n':101,'user':'ada'}", false);
}

static void test_two_regions_restore_it_once(void **state) {
    struct sim_world *world = *state;
    const struct gs_head announcement = announce(world, NULL);
    sim_run(world, 8000);
    const struct gs_head duplicate = last_event(world, C);
    assert_settles_to(world, "", false);
    sim_sessions_isolate(world, C, true);
    assert_int_equal(cancel(world, A, announcement), 0);
    assert_int_equal(cancel(world, C, duplicate), 0);
    assert_settles_to(world, "{'n':100,'user':'ada'}", false);
}

static void test_versions_before_and_after_the_announcement(void **state) {
    struct sim_world *world = *state;
    const struct gs_head increment = accept_write(world, A, "[" ADD(1) "]");
    announce(world, NULL);
    assert_int_equal(return_to(world, 0), 1);
    assert_int_equal(version(world), 3);
    sim_sessions_isolate(world, C, false);
    assert_int_equal(return_to(world, 2), 0);
    assert_settles_to(world, "{'n':101,'user':'ada'}", false);
    assert_int_equal(return_to(world, 3), 0);
    assert_int_equal(cancel(world, A, increment), 0);
    assert_settles_to(world, "", false);
}

static void test_another_rollback_leaves_it_hidden_and_whole(void **state) {
    struct sim_world *world = *state;
    const struct gs_head increment = accept_write(world, A, "[" ADD(1) "]");
    announce(world, "[" EXPIRE(3600) "]");
    assert_int_equal(cancel(world, A, increment), 0);
    assert_string_equal(sim_session_read(world, A, "s").state, "");
    assert_settles_to(world, "{'n':100,'user':'ada'}", true);
}

static void test_a_rollback_waits_for_the_deletion(void **state) {
    struct sim_world *world = *state;
    sim_old_expiries_report(NULL);
    assert_int_equal(cancel(world, A, announce(world, NULL)), GS_EOVERLOADED);
    assert_int_equal(version(world), 2);
    assert_settles_to(world, "", false);
    assert_int_equal(cancel(world, A, last_event(world, A)), 0);
    assert_settles_to(world, "{'n':100,'user':'ada'}", false);
}

/* The deletion of the second expiry also removes the void announcement from the register. */
static void test_a_void_announcement_has_no_deletion(void **state) {
    struct sim_world *world = *state;
    const struct gs_head announcement = announce(world, "[" EXPIRE(40) "]");
    assert_settles_to(world, "{'n':100,'user':'ada'}", true);
    assert_int_equal(cancel(world, A, announcement), 0);
    assert_settles_to(world, "{'n':100,'user':'ada'}", true);
    assert_settles_to(world, "", false);
    assert_int_equal(cancel(world, A, announcement), 1);
}

static void test_the_expiry_of_a_successor_is_another_one(void **state) {
    struct sim_world *world = *state;
    const struct gs_head first = announce(world, NULL);
    sim_old_expiry_delete(world, A, "s", GS_EXPIRY_REPLACED_EVENT_TYPE);
    accept_write(world, A, "[" ADD(1) "," EXPIRE(3) "]");
    const struct gs_head second = announce(world, NULL);
    assert_settles_to(world, "", false);
    assert_int_equal(cancel(world, C, second), 0);
    assert_string_equal(sim_session_read(world, C, "s").state, "{'n':1}");
    assert_int_equal(cancel(world, C, last_event(world, C)), 0);
    assert_int_equal(cancel(world, C, first), 0);
    assert_settles_to(world, "", false);
}

/* Region C deletes its late writes itself, so each region has the deletions in another order. The replacement makes the
 * announcement true again for the worker of region C, where it was void. */
static void test_replaced_data_returns_with_its_late_writes(void **state) {
    struct sim_world *world = *state;
    uint64_t seen[SIM_SITUATIONS] = {0};
    announce(world, "[" ADD(10) "," EXPIRE(3600) "]");
    accept_write(world, C, "[{'op':'set','path':'/late','value':1}]");
    sim_old_expiry_delete(world, A, "s", GS_EXPIRY_REPLACED_EVENT_TYPE);
    const struct gs_head replacement = last_event(world, A);
    accept_write(world, A, "[" ADD(1) "]");
    sim_old_expiry_delete(world, C, "s", GS_EXPIRY_DELETED_EVENT_TYPE);
    assert_settles_to(world, "{'n':1}", false);
    for (uint32_t node = 0; node < NODES; node++) {
        sim_observe_expiries(world, node, gs_slice_make(SIM_THING, strlen(SIM_THING)), "s", (struct gs_slice){0}, seen);
    }
    for (uint32_t node = 0; node < NODES; node++) {
        assert_settles_to(world, "{'n':1}", false);
        assert_int_equal(cancel(world, node, replacement), 0);
        assert_settles_to(world, "{'late':1,'n':111,'user':'ada'}", false);
        assert_int_equal(cancel(world, node, last_event(world, node)), 0);
    }
}

/* The DELETE retains the expiry time, and must still remove the value that only the twin has. */
static void test_rollbacks_across_a_deletion(void **state) {
    struct sim_world *world = *state;
    const struct gs_head removal = accept_write(world, A, "[{'op':'unset','path':'/user'}]");
    const struct gs_head deletion = accept_write(world, A, "[{'op':'unset','path':''}]");
    struct sim_rollback rollback = {.id = "s", .event = removal};
    while (sim_rollback_step(world, &rollback)) {
        assert_true(rollback.plan == NULL || rollback.plan->op_count + rollback.plan->uncertain_count == 0);
        sim_run(world, 1);
    }
    assert_int_equal(cancel(world, A, deletion), 0);
    assert_settles_to(world, "{'n':100,'user':'ada'}", false);
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, open_world, close_world)

int main(void) {
    const struct CMUnitTest tests[] = {
        CASE(test_an_announcement_is_canceled_with_its_deletions),
        CASE(test_a_hidden_aggregate_is_restored_after_its_deletion),
        CASE(test_two_regions_restore_it_once),
        CASE(test_versions_before_and_after_the_announcement),
        CASE(test_another_rollback_leaves_it_hidden_and_whole),
        CASE(test_a_rollback_waits_for_the_deletion),
        CASE(test_a_void_announcement_has_no_deletion),
        CASE(test_the_expiry_of_a_successor_is_another_one),
        CASE(test_replaced_data_returns_with_its_late_writes),
        CASE(test_rollbacks_across_a_deletion),
    };
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
