/* Rollback turns (node/core/turns): scenarios that stage one race each, and seeded runs in which several regions cancel
 * one event over slow and lossy links, with pauses, restarts and partitions.
 *
 * usage: test_turns [RUNS [FIRST_SEED]] */
#include "node/core/storage.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/options.h"
#include "tests/simulation/rollbacks.h"
#include "tests/simulation/sessions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

enum { A, B, C, NODES, CLIENTS_MAX = 5, ROUNDS = 3, FLOOR_PERCENT = 70, AGREE_MS = 120000 };

#define CREATE                                                                \
    "[{'op':'create','path':'/gold','type':'bounded_counter','initial':100}," \
    "{'op':'insert','path':'/list','index':0,'values':[1,2,3]}]"
#define DELETE "[{'op':'delete','path':'/list','index':1}]"
#define EARN "[{'op':'increment','path':'/gold','by':7}]"
#define NOISE "[{'op':'set','path':'/seen','value':true}]"
#define RESTORED "'gold':100,'list':[1,2,3]"

static uint64_t run_count = 100;
static uint64_t first_seed = 1;

static int open_warm(void **state) {
    *state = sim_sessions_open(7, NODES, false);
    return 0;
}

static int open_cold(void **state) {
    *state = sim_sessions_open(7, NODES, true);
    return 0;
}

static int close_world(void **state) {
    sim_sessions_close(*state);
    return 0;
}

static void await_agreement(struct sim_world *world) {
    for (int ms = 0; ms < AGREE_MS && !world->failed && (ms == 0 || !sim_all_agree(world) || !sim_all_linked(world));
         ms += 50) {
        sim_run(world, 50);
    }
    assert_string_equal(world->failure, "");
    assert_true(sim_all_agree(world));
}

static void slow_down(struct sim_world *world, uint32_t ms) {
    world->links[A][B].slow_ms = world->links[A][C].slow_ms = world->links[B][C].slow_ms = ms;
}

/* Creates the aggregate, and returns a client of `node` for a second event with `ops`, which every region has. */
static struct sim_rollback prepare(struct sim_world *world, uint32_t node, const char *id, const char *ops) {
    assert_int_equal(sim_session_write(world, A, id, CREATE), 0);
    assert_int_equal(sim_session_write(world, A, id, ops), 0);
    await_agreement(world);
    return (struct sim_rollback){.node = node, .id = id, .event = sim_rollbacks_find_last(world, A, id)};
}

static struct sim_rollback at_node(struct sim_rollback client, uint32_t node, uint64_t due_ms) {
    client.node = node;
    client.due_ms = due_ms;
    return client;
}

static void step_for(struct sim_world *world, struct sim_rollback *client, uint32_t ms) {
    for (uint32_t i = 0; i < ms; i++) {
        (void)sim_rollback_step(world, client);
        sim_run(world, 1);
    }
}

/* Runs one client to its end, and returns how long that took. */
static uint64_t run_alone(struct sim_world *world, struct sim_rollback client, enum sim_rollback_outcome outcome) {
    uint64_t begun_ms = world->now_ms;
    sim_rollbacks_run(world, &client, 1);
    assert_int_equal(client.outcome, outcome);
    return client.ended_ms - begun_ms;
}

static void assert_undone_once(struct sim_world *world, const char *id) {
    await_agreement(world);
    uint32_t count = sim_rollbacks_count(world, A, id);
    struct sim_session session = sim_session_read(world, A, id);
    if (count != 1 || strstr(session.state, RESTORED) == NULL) {
        fail_msg("%s was rolled back %u times, to %s", id, count, session.state);
    }
}

static void test_concurrent_rollbacks_count_once_over_slow_links(void **state) {
    struct sim_world *world = *state;
    const char *const events[] = {DELETE, EARN};
    for (uint32_t i = 0; i < 2; i++) {
        const struct sim_rollback client = prepare(world, A, i == 0 ? "s" : "t", events[i]);
        struct sim_rollback clients[] = {client, at_node(client, B, 0), at_node(client, C, 0)};
        slow_down(world, 1500);
        sim_rollbacks_run(world, clients, NODES);
        assert_int_equal(clients[A].outcome, SIM_ROLLBACK_WRITTEN);
        assert_int_equal(clients[B].outcome, SIM_ROLLBACK_NOTHING_TO_DO);
        assert_int_equal(clients[C].outcome, SIM_ROLLBACK_NOTHING_TO_DO);
        assert_true(clients[C].ended_ms < clients[A].ended_ms + 2000); /* an outdated plan claims no turn */
        slow_down(world, 0);
        assert_undone_once(world, client.id);
    }
}

/* Region B writes just before the prevailing claim of region A arrives. */
static void test_a_claim_waits_for_what_was_written_before_it(void **state) {
    struct sim_world *world = *state;
    const struct sim_rollback client = prepare(world, B, "s", DELETE);
    slow_down(world, 1000);
    struct sim_rollback clients[] = {client, at_node(client, A, world->now_ms + 900)};
    sim_rollbacks_run(world, clients, 2);
    assert_undone_once(world, "s");
}

/* Both regions wait for the paused region C, and region B loses patience with the claim of region A. */
static void test_a_region_does_not_use_a_claim_that_another_has_removed(void **state) {
    struct sim_world *world = *state;
    const struct sim_rollback client = prepare(world, A, "s", DELETE);
    struct sim_rollback clients[] = {client, at_node(client, B, world->now_ms + 500)};
    world->links[A][B].slow_ms = 100;
    world->nodes[C].paused_until_ms = world->now_ms + GS_TURN_PATIENCE_MS + 3000;
    sim_rollbacks_run(world, clients, 2);
    assert_int_equal(clients[1].outcome, SIM_ROLLBACK_WRITTEN);
    assert_undone_once(world, "s");
}

static void test_a_slow_client_holds_no_turn(void **state) {
    struct sim_world *world = *state;
    struct sim_rollback slow = prepare(world, A, "s", DELETE);
    const struct sim_rollback other = at_node(slow, B, 0);
    slow.plan_ms = 8000;
    step_for(world, &slow, 100);
    assert_int_equal(sim_session_write(world, A, "s", NOISE), 0);
    step_for(world, &slow, 9000); /* it has had the turn, has met the conflict, and is planning again */
    assert_int_equal(slow.attempts, 1);
    assert_true(run_alone(world, other, SIM_ROLLBACK_WRITTEN) < 100);
    (void)run_alone(world, slow, SIM_ROLLBACK_NOTHING_TO_DO);
    assert_undone_once(world, "s");
}

static void test_a_turn_is_released_after_the_write(void **state) {
    struct sim_world *world = *state;
    struct sim_rollback client = prepare(world, A, "s", DELETE);
    assert_true(run_alone(world, client, SIM_ROLLBACK_WRITTEN) < 100);
    sim_run(world, 20);
    client.event = sim_rollbacks_find_last(world, B, "s");
    assert_true(run_alone(world, at_node(client, B, 0), SIM_ROLLBACK_WRITTEN) < 100);
    sim_run(world, 100);
    for (uint32_t i = 0; i < NODES; i++) {
        assert_int_equal(world->nodes[i].core->turns->count, 0);
    }
}

static void test_a_busy_aggregate_is_rolled_back(void **state) {
    struct sim_world *world = *state;
    struct sim_rollback client = prepare(world, A, "s", DELETE);
    slow_down(world, 500);
    while (client.outcome == SIM_ROLLBACK_RUNNING) {
        step_for(world, &client, 300);
        assert_int_equal(sim_session_write(world, A, "s", NOISE), 0);
    }
    assert_undone_once(world, "s");
}

/* Region A holds all rights, and would transfer some if region B requested them. */
static void test_a_rollback_that_may_not_wait_requests_no_rights(void **state) {
    struct sim_world *world = *state;
    struct sim_rollback client = prepare(world, B, "s", EARN);
    assert_int_equal(sim_session_write(world, B, "t", CREATE), 0);
    client.is_impatient = true;
    while (client.outcome == SIM_ROLLBACK_RUNNING) {
        /* Unrelated traffic on a bounded counter makes the core retry its waiting commands early. */
        assert_int_equal(sim_session_write(world, B, "t", EARN), 0);
        step_for(world, &client, 1);
    }
    assert_int_equal(client.outcome, SIM_ROLLBACK_REJECTED);
    assert_int_equal(client.error, GS_EBOUND);
    await_agreement(world);
    sim_sessions_isolate(world, B, true);
    assert_int_equal(sim_session_write(world, B, "s", "[{'op':'increment','path':'/gold','by':-1}]"), GS_EBOUND);
}

static void abandon_claim(struct sim_world *world, bool loses_disk) {
    struct sim_rollback lost = prepare(world, A, "s", DELETE);
    const struct sim_rollback other = at_node(lost, B, 0);
    slow_down(world, 500);
    step_for(world, &lost, 700);
    sim_node_crash(world, &world->nodes[A]);
    if (loses_disk) {
        world->nodes[A].goes_on = false;
        sim_disk_clear(&world->nodes[A].disk);
        sim_node_disk_changed(&world->nodes[A]);
        sim_forgive(world, &world->nodes[A]);
    }
    sim_node_start(world, &world->nodes[A]);
    (void)run_alone(world, lost, SIM_ROLLBACK_LOST);
    slow_down(world, 0);
    await_agreement(world);
    assert_true(run_alone(world, other, SIM_ROLLBACK_WRITTEN) >= GS_TURN_PATIENCE_MS);
    assert_undone_once(world, "s");
}

static void test_the_claim_of_a_restarted_region_is_removed(void **state) {
    abandon_claim(*state, false);
}

static void test_the_claim_of_a_lost_disk_is_removed(void **state) {
    abandon_claim(*state, true);
}

static void test_a_region_behind_a_bridge_is_waited_for(void **state) {
    struct sim_world *world = *state;
    const struct sim_rollback client = prepare(world, B, "s", DELETE);
    world->links[B][C].slow_ms = 500;
    sim_set_links(world, &world->nodes[A], 1U << B, true);
    sim_run(world, 5000);
    struct sim_rollback clients[] = {client, at_node(client, A, world->now_ms + 600)};
    sim_rollbacks_run(world, clients, 2);
    sim_set_links(world, &world->nodes[A], 1U << B, false);
    assert_undone_once(world, "s");
}

static void test_separated_regions_both_write(void **state) {
    struct sim_world *world = *state;
    const struct sim_rollback client = prepare(world, A, "s", DELETE);
    sim_sessions_isolate(world, B, true);
    (void)run_alone(world, client, SIM_ROLLBACK_WRITTEN);
    assert_true(run_alone(world, at_node(client, B, 0), SIM_ROLLBACK_WRITTEN) < 5000);
    sim_sessions_settle(world);
    assert_string_equal(sim_session_read(world, C, "s").state, "{'gold':100,'list':[1,2,2,3]}");
}

static void test_a_rollback_without_a_confirmation_is_rejected(void **state) {
    struct sim_world *world = *state;
    const struct sim_rollback client = prepare(world, A, "s", DELETE);
    struct sim_rollback rejected = client;
    world->nodes[C].slow_disk_ms = GS_TURN_WAIT_MS + 2000;
    sim_rollbacks_run(world, &rejected, 1);
    world->nodes[C].slow_disk_ms = 0;
    assert_int_equal(rejected.error, GS_EOVERLOADED);
    assert_int_equal(sim_rollbacks_count(world, A, "s"), 0);
    (void)run_alone(world, client, SIM_ROLLBACK_WRITTEN);
    assert_undone_once(world, "s");
}

/* A node that may not write confirms with its version vector, which can overtake its batches. */
static void test_a_vector_confirms_only_with_the_events_that_it_names(void **state) {
    struct sim_world *world = *state;
    struct sim_rollback client = prepare(world, A, "s", DELETE);
    struct gs_core *core = world->nodes[A].core;
    struct gs_vector *told = &gs_members_link(core, &world->nodes[B].keys.public_key)->told;
    const gs_origin origin = gs_core_origin(world->nodes[B].core);
    world->nodes[B].paused_until_ms = world->now_ms + 1000;
    step_for(world, &client, 200);
    const struct gs_turn *turn = &core->turns->list[0];
    struct gs_head own = *gs_vector_find(gs_core_applied(core), &origin);
    assert_non_null(gs_turn_find_unconfirmed(core, turn));
    assert_int_equal(gs_vector_set(told, gs_vector_find(gs_core_stored(core), &turn->origin)), 0);
    own.seq++;
    assert_int_equal(gs_vector_set(told, &own), 0);
    assert_non_null(gs_turn_find_unconfirmed(core, turn));
    own.seq--;
    assert_int_equal(gs_vector_set(told, &own), 0);
    assert_null(gs_turn_find_unconfirmed(core, turn));
    (void)run_alone(world, client, SIM_ROLLBACK_WRITTEN);
}

/* The later of two additions violates maxSize. A client cancels it when the judge has just planned the same. */
static void test_a_compensation_beside_a_rollback_counts_once(void **state) {
    struct sim_world *world = *state;
    sim_sessions_set_schema(world, A, "{'onRemoteBreach':'compensate','fields':{'/set':{'type':'set','maxSize':1}}}");
    for (uint32_t writer = A; writer <= B; writer++) {
        struct sim_compensator judge = {.node = writer};
        struct sim_rollback client = prepare(world, A + B - writer, writer == A ? "s" : "t", NOISE);
        slow_down(world, 800);
        assert_int_equal(sim_session_write(world, C, client.id, "[{'op':'add','path':'/set','value':1}]"), 0);
        sim_run(world, 10);
        assert_int_equal(sim_session_write(world, writer, client.id,
                                           "[{'op':'add','path':'/set','value':2},"
                                           "{'op':'delete','path':'/list','index':1}]"),
                         0);
        client.event = sim_rollbacks_find_last(world, writer, client.id);
        for (int ms = 0; !sim_compensator_step(world, &judge); ms++) {
            assert_true(ms < AGREE_MS);
            sim_run(world, 1);
        }
        for (int ms = 0; ms < 10000; ms++) {
            (void)sim_compensator_step(world, &judge);
            step_for(world, &client, 1);
        }
        sim_compensator_close(world, &judge);
        assert_int_equal(client.outcome, writer == A ? SIM_ROLLBACK_NOTHING_TO_DO : SIM_ROLLBACK_WRITTEN);
        slow_down(world, 0);
        assert_undone_once(world, client.id);
    }
}

/* Seeded runs. */

static void draw_fault(struct sim_world *world) {
    uint32_t index = (uint32_t)sim_below(&world->rng, world->plan.nodes);
    struct sim_node *node = &world->nodes[index];
    uint64_t kind = sim_below(&world->rng, 10);
    if (node->paused_until_ms > world->now_ms) {
        return;
    }
    if (kind < 5) {
        node->paused_until_ms = world->now_ms + sim_below(&world->rng, 9000);
    } else if (kind < 7) {
        node->slow_disk_ms = (uint32_t)sim_below(&world->rng, 1500);
    } else if (kind < 9) {
        sim_sessions_restart(world, index);
    } else {
        sim_sessions_isolate(world, index, true);
    }
}

/* True if a client's write is with its core while that has no link to the region of another client. */
static bool are_separated(const struct sim_world *world, const struct sim_rollback *clients, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t j = 0; clients[i].is_writing && j < count; j++) {
            const struct sim_node *other = &world->nodes[clients[j].node];
            if (clients[j].node != clients[i].node &&
                gs_members_link(world->nodes[clients[i].node].core, &other->keys.public_key) == NULL) {
                return true;
            }
        }
    }
    return false;
}

static void run_round(struct sim_world *world, const char *id, uint32_t span_ms) {
    struct sim_rng *rng = &world->rng;
    const struct sim_rollback client = prepare(world, A, id, sim_chance(rng, 70) ? DELETE : EARN);
    struct sim_rollback clients[CLIENTS_MAX];
    uint32_t count = 2 + (uint32_t)sim_below(rng, CLIENTS_MAX - 1);
    uint64_t fault_ms = world->now_ms + sim_below(rng, 4 * span_ms);
    bool separated = false;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t node = (uint32_t)((i + world->plan.seed / 3) % world->plan.nodes);
        clients[i] = at_node(client, node, world->now_ms + sim_below(rng, 2 * span_ms));
        clients[i].plan_ms = (uint32_t)sim_below(rng, sim_chance(rng, 15) ? 7000 : 20);
    }
    for (bool running = true; running && !world->failed; sim_run(world, 1)) {
        if (world->now_ms == fault_ms) {
            draw_fault(world);
            fault_ms += sim_chance(rng, 30) ? 1 + sim_below(rng, 2 * span_ms) : 0;
        }
        running = false;
        for (uint32_t i = 0; i < count; i++) {
            running = sim_rollback_step(world, &clients[i]) || running;
            separated = separated || are_separated(world, clients, count);
        }
    }
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        sim_sessions_isolate(world, i, false);
        world->nodes[i].slow_disk_ms = 0;
    }
    await_agreement(world);
    const char *exemption = "two regions with clients had no link (tests/expected_failures/fixed.py covers the repair)";
    if (!sim_judges(world, SIM_CHECK_ROLLED_BACK_ONCE, separated ? exemption : NULL)) {
        return;
    }
    for (int i = 0; i < 3 && sim_rollbacks_count(world, A, id) == 0; i++) { /* all were lost or rejected */
        clients[0] = client;
        sim_rollbacks_run(world, clients, 1);
    }
    assert_undone_once(world, id);
}

static void run_world(uint64_t seed, struct sim_tally *sum) {
    static const char *const ids[ROUNDS] = {"r0", "r1", "r2"};
    static const uint32_t spans_ms[] = {10, 100, 700, 2000};
    struct sim_world *world = sim_sessions_open_seeded(seed, 2 + (uint32_t)(seed % 3));
    uint32_t span_ms = spans_ms[sim_below(&world->rng, 4)];
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        world->nodes[i].clock_offset_ms += (int64_t)sim_below(&world->rng, 2000);
        for (uint32_t j = i + 1; j < world->plan.nodes; j++) {
            world->links[i][j].slow_ms = (uint32_t)sim_below(&world->rng, span_ms);
        }
    }
    world->plan.delay_ms_max = 1 + span_ms / 4; /* messages overtake each other */
    if (seed % 5 == 1) {
        world->healed = false;
        world->plan.loss_percent = world->plan.dup_percent = 10;
    }
    for (uint32_t i = 0; i < ROUNDS; i++) {
        run_round(world, ids[i], span_ms);
    }
    sim_tally_end_world(&world->tally);
    sim_tally_add(sum, &world->tally);
    sim_sessions_close(world);
}

static void test_seeded_runs(void **state) {
    struct sim_tally sum = {0};
    (void)state;
    for (uint64_t seed = first_seed; seed < first_seed + run_count; seed++) {
        run_world(seed, &sum);
    }
    const struct sim_counts *once = &sum.checks[SIM_CHECK_ROLLED_BACK_ONCE];
    print_message("%llu races were judged and %llu exempted; %llu of %llu runs cover the check\n",
                  (unsigned long long)once->judged, (unsigned long long)once->exempted[0].cases,
                  (unsigned long long)once->covered, (unsigned long long)run_count);
    assert_true(once->covered >= sim_tally_required(run_count, FLOOR_PERCENT));
}

#define WARM(test) cmocka_unit_test_setup_teardown(test, open_warm, close_world)
#define WARM_AND_COLD(test) WARM(test), cmocka_unit_test_setup_teardown(test, open_cold, close_world)

int main(int argc, char **argv) {
    const struct CMUnitTest tests[] = {
        WARM_AND_COLD(test_concurrent_rollbacks_count_once_over_slow_links),
        WARM(test_a_claim_waits_for_what_was_written_before_it),
        WARM_AND_COLD(test_a_region_does_not_use_a_claim_that_another_has_removed),
        WARM(test_a_slow_client_holds_no_turn),
        WARM(test_a_turn_is_released_after_the_write),
        WARM(test_a_busy_aggregate_is_rolled_back),
        WARM(test_a_rollback_that_may_not_wait_requests_no_rights),
        WARM_AND_COLD(test_the_claim_of_a_restarted_region_is_removed),
        WARM(test_the_claim_of_a_lost_disk_is_removed),
        WARM(test_a_region_behind_a_bridge_is_waited_for),
        WARM(test_separated_regions_both_write),
        WARM(test_a_rollback_without_a_confirmation_is_rejected),
        WARM(test_a_vector_confirms_only_with_the_events_that_it_names),
        WARM(test_a_compensation_beside_a_rollback_counts_once),
        cmocka_unit_test(test_seeded_runs),
    };
    if (!sim_options_read(&argc, argv)) {
        return 2;
    }
    run_count = argc > 1 ? strtoull(argv[1], NULL, 10) : run_count;
    first_seed = argc > 2 ? strtoull(argv[2], NULL, 10) : first_seed;
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
