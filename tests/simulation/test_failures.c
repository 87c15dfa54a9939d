/* Regions that run but cannot write (node/core/closing/failure.h). Each scenario ends with all checks of a seeded run
 * (suspensions.h). */
#include "node/core/closing/failure.h"
#include "node/core/closing/lease.h"
#include "node/core/closing/private.h"
#include "node/core/replica.h"
#include "node/core/show/trouble.h"
#include "node/script/script.h"
#include "tests/simulation/suspension_play.h"
#include "tests/simulation/suspensions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

enum { HEIR, VOTER, VICTIM, NODES };
enum { PERIOD_MS = 5000, SPREAD_MS = 300, SLACK_MS = 1500, PATIENCE_MS = 30000, TEN_MINUTES_MS = 600000 };

static struct gs_core *core_of(const struct sim_world *world, uint32_t node) {
    return world->nodes[node].core;
}

#define AWAIT(world, condition)                              \
    for (int waited_ms = 0; !(condition); waited_ms += 10) { \
        assert_string_equal((world)->failure, "");           \
        assert_true(waited_ms < PATIENCE_MS);                \
        sim_suspensions_pass(world, 10);                     \
    }

static const struct sim_play_request *request(struct sim_world *world, uint32_t node, enum sim_play_kind kind) {
    const struct sim_play_request *sent = sim_play_send(world, node, kind, "a");
    AWAIT(world, sent->command == NULL)
    return sent;
}

static void write_at(struct sim_world *world, uint32_t node, enum sim_play_kind kind) {
    assert_string_equal(request(world, node, kind)->why, "");
}

/* The victim has the home of the hero, and the rights of the purse. */
static int open_world(void **state, uint32_t period_ms) {
    const struct sim_plan plan = {.seed = 1,
                                  .nodes = NODES,
                                  .delay_ms_max = 5,
                                  .disk_ms_max = 2,
                                  .suspensions = true,
                                  .homes = true,
                                  .rights = true,
                                  .catches_up = true,
                                  .wrong_clocks = true,
                                  .tells = getenv("SIM_DUMP") != NULL,
                                  .suspend_after_ms = {period_ms, period_ms, period_ms},
                                  .settle_ms = PATIENCE_MS,
                                  .scripts = &gs_script_calls};
    struct sim_world *world = *state = calloc(1, sizeof *world);
    assert_non_null(world);
    sim_world_open(world, &plan);
    sim_suspensions_begin(world);
    write_at(world, VICTIM, SIM_PLAY_LEVEL_UP);
    write_at(world, VICTIM, SIM_PLAY_DEPOSIT);
    sim_suspensions_pass(world, SPREAD_MS);
    return 0;
}

static int open_with_leases(void **state) {
    return open_world(state, PERIOD_MS);
}

static int open_without_leases(void **state) {
    return open_world(state, 0);
}

static int close_world(void **state) {
    sim_world_close(*state);
    free(*state);
    return 0;
}

static void finish(struct sim_world *world) {
    sim_suspensions_finish(world);
    assert_string_equal(world->failure, "");
}

static enum gs_suspension_stage stage(const struct sim_world *world) {
    return gs_suspension_describe(core_of(world, HEIR), NULL).stage;
}

/* Returns the number of the victim's origins that have an event in the heir's log. */
static uint32_t count_incarnations(const struct sim_world *world) {
    const struct gs_core *core = core_of(world, HEIR);
    uint32_t count = 0;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        count += strcmp(origin->region, "region-2") == 0 && gs_vector_seq(&core->origins.applied, &origin->origin) > 0;
    }
    return count;
}

static bool reports(const struct sim_world *world, uint32_t node, const char *code, const char *text) {
    struct gs_trouble troubles[GS_TROUBLES_MAX];
    const uint32_t count = gs_core_troubles(core_of(world, node), troubles, GS_TROUBLES_MAX);
    bool found = false;
    for (uint32_t i = 0; i < count; i++) {
        found = found || (strcmp(troubles[i].code, code) == 0 && strstr(troubles[i].detail, text) != NULL);
    }
    return found;
}

/* Repairs the victim's store, and returns the time until its suspension is over. */
static uint64_t measure_return(struct sim_world *world) {
    const uint64_t begun_ms = world->now_ms;
    sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
    AWAIT(world, stage(world) == GS_SUSPENSION_NONE)
    return world->now_ms - begun_ms;
}

static void lose_store(struct sim_world *world) {
    sim_suspensions_fail(world, VICTIM, SIM_STORELESS);
    AWAIT(world, stage(world) == GS_SUSPENSION_SUSPENDED)
}

static void test_a_region_without_its_store_is_suspended_and_returns(void **state) {
    struct sim_world *world = *state;
    const uint64_t begun_ms = world->now_ms;
    const uint64_t epoch = world->nodes[VICTIM].epoch;
    (void)sim_play_send(world, VICTIM, SIM_PLAY_DEPOSIT, "a"); /* its commit is in flight */
    sim_suspensions_fail(world, VICTIM, SIM_STORELESS);
    assert_non_null(strstr(request(world, VOTER, SIM_PLAY_LEVEL_UP)->why,
                           "its home region-2 cannot write, because its store is unavailable"));
    assert_true(reports(world, HEIR, "peer_failed", "region-2 is reachable but cannot write, because its store"));
    AWAIT(world, stage(world) != GS_SUSPENSION_NONE)
    assert_true(gs_peer_lease_is_fenced(core_of(world, VICTIM)));
    AWAIT(world, stage(world) == GS_SUSPENSION_SUSPENDED)
    assert_in_range(world->now_ms - begun_ms, PERIOD_MS, PERIOD_MS + SLACK_MS);
    write_at(world, VOTER, SIM_PLAY_LEVEL_UP);
    write_at(world, VOTER, SIM_PLAY_SPEND);
    sim_suspensions_pass(world, PERIOD_MS);
    assert_true(core_of(world, VICTIM) != NULL && epoch == world->nodes[VICTIM].epoch); /* it serves reads */
    assert_true(reports(world, VICTIM, "suspended", "because it could not write"));
    assert_false(reports(world, VICTIM, "held", ""));
    assert_true(measure_return(world) >= PERIOD_MS);
    finish(world);
    write_at(world, VICTIM, SIM_PLAY_LEVEL_UP);
    assert_false(reports(world, HEIR, "peer_failed", ""));
}

static void test_a_region_with_a_wrong_clock_is_suspended_and_returns(void **state) {
    struct sim_world *world = *state;
    world->nodes[VICTIM].clock_offset_ms += TEN_MINUTES_MS;
    AWAIT(world, stage(world) == GS_SUSPENSION_SUSPENDED)
    assert_true(reports(world, VOTER, "peer_failed", "its clock is wrong"));
    write_at(world, VOTER, SIM_PLAY_LEVEL_UP);
    world->nodes[VICTIM].clock_offset_ms -= TEN_MINUTES_MS;
    assert_in_range(measure_return(world), PERIOD_MS, PERIOD_MS + SLACK_MS);
    assert_int_equal(count_incarnations(world), 2);
    finish(world);
}

static void test_an_idle_store_fails_its_probe(void **state) {
    struct sim_world *world = *state;
    gs_failure_set_probe(core_of(world, VICTIM), true);
    AWAIT(world, stage(world) == GS_SUSPENSION_SUSPENDED)
    gs_failure_set_probe(core_of(world, VICTIM), false);
    finish(world);
}

/* Each stall lets the lease expire, because the pause between them is too short to renew it. */
static void test_short_stalls_cost_nothing(void **state) {
    struct sim_world *world = *state;
    for (int i = 0; i < 3; i++) {
        sim_suspensions_fail(world, VICTIM, SIM_STORELESS);
        sim_suspensions_pass(world, PERIOD_MS - 100);
        sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
        sim_suspensions_pass(world, 1);
    }
    finish(world);
    assert_int_equal(core_of(world, HEIR)->closings->suspension_count, 0);
    assert_int_equal(count_incarnations(world), 1);
}

static bool has_stored_next_origin(const struct gs_core *core, const gs_origin *old) {
    return core != NULL && !gs_origin_equal(&core->origins.self->origin, old) &&
           gs_vector_seq(&core->log.stored, &core->origins.self->origin) > 0;
}

static void test_a_short_stall_does_not_close_a_returning_origin(void **state) {
    struct sim_world *world = *state;
    sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
    AWAIT(world, stage(world) == GS_SUSPENSION_SUSPENDED)
    sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
    const gs_origin old = gs_core_origin(core_of(world, VICTIM));
    for (int waited_ms = 0; !has_stored_next_origin(core_of(world, VICTIM), &old); waited_ms++) {
        assert_true(waited_ms < PATIENCE_MS);
        sim_suspensions_pass(world, 1);
    }
    sim_suspensions_fail(world, VICTIM, SIM_STORELESS); /* its notice overtakes its first batch */
    sim_suspensions_pass(world, PERIOD_MS - 100);
    assert_int_equal(count_incarnations(world), 2);
    assert_int_equal(stage(world), GS_SUSPENSION_CLOSING);
    assert_true(measure_return(world) < SLACK_MS);
    finish(world);
    assert_int_equal(count_incarnations(world), 2);
}

static void test_a_flapping_store_costs_one_incarnation(void **state) {
    struct sim_world *world = *state;
    lose_store(world);
    for (int i = 0; i < 3; i++) {
        sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
        sim_suspensions_pass(world, PERIOD_MS - 500);
        assert_string_equal(request(world, VICTIM, SIM_PLAY_DEPOSIT)->why, gs_error_name(GS_EDRAINING));
        assert_int_equal(stage(world), GS_SUSPENSION_SUSPENDED);
        sim_suspensions_fail(world, VICTIM, SIM_STORELESS);
        sim_suspensions_pass(world, i == 0 ? 2 * PERIOD_MS : SPREAD_MS);
    }
    assert_int_equal(count_incarnations(world), 1);
    assert_in_range(measure_return(world), PERIOD_MS, PERIOD_MS + SLACK_MS);
    assert_int_equal(count_incarnations(world), 2);
    finish(world);
}

/* Each return removes an event, and so replaces the core. */
static void test_each_further_suspension_doubles_the_wait(void **state) {
    struct sim_world *world = *state;
    for (uint64_t wait_ms = PERIOD_MS; wait_ms <= UINT64_C(4) * PERIOD_MS; wait_ms *= 2) {
        (void)sim_play_send(world, VICTIM, SIM_PLAY_DEPOSIT, "a");
        lose_store(world);
        assert_in_range(measure_return(world), wait_ms, wait_ms + SLACK_MS);
        sim_suspensions_pass(world, PERIOD_MS);
    }
    finish(world);
}

static void test_two_failed_regions_are_not_suspended(void **state) {
    struct sim_world *world = *state;
    sim_suspensions_fail(world, VICTIM, SIM_STORELESS);
    sim_suspensions_fail(world, VOTER, SIM_STORELESS);
    sim_suspensions_pass(world, UINT64_C(3) * PERIOD_MS);
    assert_int_equal(sim_suspensions_order(world, HEIR, VICTIM), GS_ESUSPEND);
    assert_int_equal(core_of(world, HEIR)->closings->suspension_count, 0);
    sim_suspensions_recover(world, VOTER, SIM_SAME_DISK);
    write_at(world, VOTER, SIM_PLAY_DEPOSIT); /* a region that was not suspended does not wait */
    AWAIT(world, stage(world) == GS_SUSPENSION_SUSPENDED)
    finish(world);
}

static void test_an_operator_suspends_a_failed_region(void **state) {
    struct sim_world *world = *state;
    assert_int_equal(sim_suspensions_order(world, HEIR, VICTIM), GS_ESUSPEND);
    sim_suspensions_fail(world, VICTIM, SIM_STORELESS);
    sim_suspensions_pass(world, SPREAD_MS);
    assert_int_equal(sim_suspensions_order(world, HEIR, VICTIM), 0);
    AWAIT(world, stage(world) == GS_SUSPENSION_SUSPENDED)
    write_at(world, VOTER, SIM_PLAY_LEVEL_UP);
    finish(world);
}

static void test_no_region_is_suspended_without_a_period(void **state) {
    struct sim_world *world = *state;
    sim_suspensions_fail(world, VICTIM, SIM_STORELESS);
    sim_suspensions_pass(world, UINT64_C(3) * PERIOD_MS);
    assert_int_equal(core_of(world, HEIR)->closings->suspension_count, 0);
    assert_false(gs_peer_lease_is_fenced(core_of(world, VICTIM)));
    finish(world);
}

int main(void) {
    const struct CMUnitTest tests[] = {
#define WITH_LEASES(test) cmocka_unit_test_setup_teardown(test, open_with_leases, close_world)
#define BY_HAND(test) cmocka_unit_test_setup_teardown(test, open_without_leases, close_world)
        WITH_LEASES(test_a_region_without_its_store_is_suspended_and_returns),
        WITH_LEASES(test_a_region_with_a_wrong_clock_is_suspended_and_returns),
        WITH_LEASES(test_an_idle_store_fails_its_probe),
        WITH_LEASES(test_short_stalls_cost_nothing),
        WITH_LEASES(test_a_short_stall_does_not_close_a_returning_origin),
        WITH_LEASES(test_a_flapping_store_costs_one_incarnation),
        WITH_LEASES(test_each_further_suspension_doubles_the_wait),
        WITH_LEASES(test_two_failed_regions_are_not_suspended),
        WITH_LEASES(test_an_operator_suspends_a_failed_region),
        BY_HAND(test_an_operator_suspends_a_failed_region),
        BY_HAND(test_no_region_is_suspended_without_a_period),
    };
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
