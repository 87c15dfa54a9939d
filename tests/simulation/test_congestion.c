/* Which writes with a deadline a region rejects or delays (node/core/log/congestion.h), and which it must not. */
#include "node/core/closing/lease.h"
#include "node/core/closing/suspension.h"
#include "node/core/replica.h"
#include "node/script/script.h"
#include "tests/simulation/suspension_play.h"
#include "tests/simulation/suspensions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>
#include <sodium.h>

enum { LOCAL, PEER, OTHER, NODES };
enum { PERIOD_MS = 20000, DEADLINE_MS = 3750, BUSY_MS = 50, QUIET_MS = 500, PROMPT_MS = 20, PAUSE_MS = 1000 };

struct tally {
    uint32_t rejected;
    uint64_t longest_ms; /* of the writes that were acknowledged */
};

/* Writes to the local region at the given interval. No write needs another region. */
static struct tally play(struct sim_world *world, uint64_t for_ms, uint64_t every_ms) {
    struct tally tally = {0};
    for (const uint64_t end_ms = world->now_ms + for_ms; world->now_ms < end_ms;) {
        const uint64_t begun_ms = world->now_ms;
        const struct sim_play_request *request = sim_play_send(world, LOCAL, SIM_PLAY_DEPOSIT, "a");
        do {
            assert_string_equal(world->failure, "");
            assert_true(world->now_ms < begun_ms + PERIOD_MS);
            sim_suspensions_pass(world, every_ms);
        } while (request->command != NULL);
        if (request->outcome != SIM_PLAY_ACKNOWLEDGED) {
            assert_string_equal(request->why, gs_error_name(GS_EOVERLOADED));
            tally.rejected++;
        } else if (request->ended_ms - begun_ms > tally.longest_ms) {
            tally.longest_ms = request->ended_ms - begun_ms;
        }
    }
    return tally;
}

static void assert_served(struct tally tally) {
    assert_int_equal(tally.rejected, 0);
    assert_in_range(tally.longest_ms, 1, PROMPT_MS);
}

static int open_world(void **state) {
    const struct sim_plan plan = {.seed = 1,
                                  .nodes = NODES,
                                  .delay_ms_max = 5,
                                  .disk_ms_max = 2,
                                  .suspensions = true,
                                  .homes = true,
                                  .rights = true,
                                  .catches_up = true,
                                  .tells = getenv("SIM_DUMP") != NULL,
                                  .suspend_after_ms = {PERIOD_MS, PERIOD_MS, PERIOD_MS},
                                  .settle_ms = 30000,
                                  .scripts = &gs_script_calls};
    struct sim_world *world = *state = calloc(1, sizeof *world);
    assert_non_null(world);
    sim_world_open(world, &plan);
    sim_suspensions_begin(world);
    world->play->deadline_ms = DEADLINE_MS;
    assert_served(play(world, 2000, QUIET_MS));
    return 0;
}

static int close_world(void **state) {
    sim_world_close(*state);
    free(*state);
    return 0;
}

/* With commits of 2.9 s, a peer lags by up to 9 s, but does not report a failure. */
static void slow_down(struct sim_world *world, bool peer, bool other) {
    world->nodes[PEER].slow_disk_ms = peer ? 2900 : 0;
    world->nodes[OTHER].slow_disk_ms = other ? 2900 : 0;
}

static void test_a_busy_region_rejects_writes_while_all_peers_lag(void **state) {
    struct sim_world *world = *state;
    slow_down(world, true, false);
    assert_served(play(world, 12000, BUSY_MS));
    slow_down(world, true, true);
    assert_true(play(world, 15000, BUSY_MS).rejected > 0);
    world->play->deadline_ms = 0;
    assert_served(play(world, 6000, BUSY_MS));
    world->play->deadline_ms = DEADLINE_MS;
    slow_down(world, false, false);
    sim_suspensions_pass(world, 4500);
    assert_served(play(world, 2000, BUSY_MS));
}

static void test_a_quiet_region_writes_while_all_peers_lag(void **state) {
    struct sim_world *world = *state;
    slow_down(world, true, true);
    assert_served(play(world, 15000, QUIET_MS));
}

/* A simulated commit's time does not depend on its size, so the scene declares the congestion. */
static void test_a_congested_region_pauses_while_a_peer_lags(void **state) {
    struct sim_world *world = *state;
    uint64_t *congested_until_ms = &world->nodes[LOCAL].core->log.congestion.until_mono_ms;
    *congested_until_ms = UINT64_MAX;
    assert_served(play(world, 5000, BUSY_MS));
    slow_down(world, true, false);
    const struct tally tally = play(world, 15000, BUSY_MS);
    assert_int_equal(tally.rejected, 0);
    assert_in_range(tally.longest_ms, PAUSE_MS - 2 * BUSY_MS, PAUSE_MS + PROMPT_MS);
    *congested_until_ms = 0;
    assert_served(play(world, 5000, BUSY_MS));
}

/* The region stays busy throughout. After the outage, its peers need `commit_ms` to store their backlog. */
static void play_through(struct sim_world *world, uint32_t node, enum sim_failure failure, uint32_t commit_ms) {
    assert_true(gs_peer_lease_is_held(world->nodes[LOCAL].core));
    sim_suspensions_fail(world, node, failure);
    assert_served(play(world, 8000, BUSY_MS));
    world->nodes[PEER].slow_disk_ms = world->nodes[OTHER].slow_disk_ms = commit_ms;
    sim_suspensions_recover(world, node, SIM_SAME_DISK);
    assert_served(play(world, 2000, BUSY_MS));
    slow_down(world, false, false);
    assert_served(play(world, commit_ms + 3000, BUSY_MS));
}

static void test_a_partition_rejects_no_local_write(void **state) {
    const enum sim_failure failures[] = {SIM_ISOLATED, SIM_SILENCED, SIM_DEAF, SIM_MUTE};
    for (size_t i = 0; i < sizeof failures / sizeof failures[0]; i++) {
        play_through(*state, LOCAL, failures[i], 0);
        play_through(*state, LOCAL, failures[i], 7000);
    }
}

static void test_a_failure_of_the_last_peer_rejects_no_local_write(void **state) {
    const enum sim_failure failures[] = {SIM_FROZEN, SIM_KILLED, SIM_STOPPED, SIM_STORELESS};
    for (size_t i = 0; i < sizeof failures / sizeof failures[0]; i++) {
        sim_suspensions_fail(*state, OTHER, SIM_ISOLATED);
        play_through(*state, PEER, failures[i], 2000);
        sim_suspensions_recover(*state, OTHER, SIM_SAME_DISK);
        assert_served(play(*state, 5000, BUSY_MS));
    }
}

static void test_a_thawed_region_writes_at_once(void **state) {
    struct sim_world *world = *state;
    assert_served(play(world, 400, 4));
    sim_suspensions_fail(world, LOCAL, SIM_FROZEN);
    sim_suspensions_pass(world, 8000);
    sim_suspensions_recover(world, LOCAL, SIM_SAME_DISK);
    sim_suspensions_pass(world, 2);
    assert_int_equal(play(world, 2000, BUSY_MS).rejected, 0);
}

static void test_an_idle_region_tries_its_slow_store_again(void **state) {
    struct sim_world *world = *state;
    world->nodes[LOCAL].slow_disk_ms = 2900;
    world->play->deadline_ms = 0;
    assert_int_equal(play(world, 5000, BUSY_MS).rejected, 0);
    world->play->deadline_ms = 1000;
    assert_int_equal(play(world, 1, BUSY_MS).rejected, 1);
    sim_suspensions_pass(world, QUIET_MS);
    world->nodes[LOCAL].slow_disk_ms = 0;
    const struct sim_play_request *probe = sim_play_send(world, LOCAL, SIM_PLAY_DEPOSIT, "a");
    assert_int_equal(play(world, 1, BUSY_MS).rejected, 1); /* the store is still expected to be slow */
    assert_int_equal(probe->outcome, SIM_PLAY_ACKNOWLEDGED);
    assert_served(play(world, 1000, BUSY_MS));
}

/* The commits are much shorter than the period, so the region could keep its lease. */
static void test_a_region_whose_commits_take_seconds_is_suspended(void **state) {
    struct sim_world *world = *state;
    const uint64_t end_ms = world->now_ms + 3 * (uint64_t)PERIOD_MS;
    world->nodes[LOCAL].slow_disk_ms = 3500;
    while (!gs_suspension_holds(world->nodes[PEER].core, &world->nodes[LOCAL].keys.public_key)) {
        assert_string_equal(world->failure, "");
        assert_true(world->now_ms < end_ms);
        (void)sim_play_send(world, PEER, SIM_PLAY_DEPOSIT, "a");
        sim_suspensions_pass(world, 1000);
    }
}

#define SCENE(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)

int main(void) {
    const struct CMUnitTest tests[] = {
        SCENE(test_a_busy_region_rejects_writes_while_all_peers_lag),
        SCENE(test_a_quiet_region_writes_while_all_peers_lag),
        SCENE(test_a_congested_region_pauses_while_a_peer_lags),
        SCENE(test_a_partition_rejects_no_local_write),
        SCENE(test_a_failure_of_the_last_peer_rejects_no_local_write),
        SCENE(test_a_thawed_region_writes_at_once),
        SCENE(test_an_idle_region_tries_its_slow_store_again),
        SCENE(test_a_region_whose_commits_take_seconds_is_suspended),
    };
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
