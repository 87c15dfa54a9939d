/* Requests between regions whose link has failed, in virtual time: that they succeed, and what they cost. */
#include "node/core/home/home.h"
#include "node/core/storage.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/homes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

enum { FAR_MS = 40, DISKS_MS = 15, REST_MS = 2 * GS_HOME_BACK_MS };

enum failure { CLOSED, SILENT, SILENT_FORWARD, SILENT_BACKWARD, FAILURES };

static struct sim_world *open_world(uint64_t seed, uint32_t nodes) {
    const struct sim_plan plan = {
        .seed = seed, .nodes = nodes, .delay_ms_max = 1, .disk_ms_max = 1, .homes = true, .rights = true};
    struct sim_world *world = calloc(1, sizeof *world);
    sim_world_open(world, &plan);
    world->homes = calloc(1, sizeof *world->homes);
    world->homes->scripted = true;
    sim_run(world, 2000);
    sim_homes_declare(world, &world->nodes[0]);
    sim_run(world, 3000);
    for (uint32_t a = 0; a < nodes; a++) {
        for (uint32_t b = a + 1; b < nodes; b++) {
            world->links[a][b].slow_ms = FAR_MS;
        }
    }
    sim_run(world, 2000);
    return world;
}

static void close_world(struct sim_world *world) {
    assert_string_equal(world->failure, "");
    sim_world_close(world);
    free(world);
}

/* `a` is less than `b`. */
static void fail_link(struct sim_world *world, uint32_t a, uint32_t b, enum failure failure) {
    world->links[a][b].cut[0] = failure != SILENT_BACKWARD;
    world->links[a][b].cut[1] = failure != SILENT_FORWARD;
    if (failure == CLOSED) {
        sim_link_down(world, a, b);
    }
}

static const struct sim_home_call *begin(struct sim_world *world, uint32_t node, enum sim_home_kind kind,
                                         uint32_t value) {
    return sim_homes_call(world, &world->nodes[node], &(struct sim_home_call){.kind = kind, .count = 1, .value = value},
                          0);
}

/* Returns how long the call took. */
static uint64_t finish(struct sim_world *world, const struct sim_home_call *call, enum sim_home_outcome outcome) {
    while (call->command != NULL && !world->failed) {
        sim_run(world, 1);
    }
    assert_int_equal(call->outcome, outcome);
    return call->ended_ms - call->begun_ms;
}

static uint64_t write_at(struct sim_world *world, uint32_t node) {
    return finish(world, begin(world, node, SIM_HOME_SET, 0), SIM_HOME_WRITTEN);
}

static struct gs_command *submit(struct sim_world *world, uint32_t node, struct gs_command *command) {
    command->wait_ms = 1000; /* the default of the header Wait */
    command->waits_max = 100;
    command->owner = &world->asked;
    sim_node_step(world, &world->nodes[node], &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
    return command;
}

/* Creates a bounded counter with 100 rights, or spends one. */
static struct gs_command *begin_gold(struct sim_world *world, uint32_t node, bool creates, uint32_t stored_in) {
    static const struct gs_slice gold = {(const uint8_t *)"gold", 4};
    static const struct gs_op create = {
        .kind = GS_OP_CREATE, .path = {1, &gold}, .type = GS_TYPE_BOUNDED_COUNTER, .initial = 100};
    static const struct gs_op spend = {
        .kind = GS_OP_INCREMENT, .path = {1, &gold}, .value = {(const uint8_t *)"\xff", 1}};
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    const struct gs_write_change change = {.aggregate_type = gs_slice_make("t", 1),
                                           .aggregate_id = gs_slice_make("0", 1),
                                           .ops = creates ? &create : &spend,
                                           .op_count = 1};
    const struct gs_write write = {
        .event_type = gold, .change_count = 1, .changes = gs_arena_copy(&command->arena, &change, sizeof change)};
    command->request.write.writes = gs_arena_copy(&command->arena, &write, sizeof write);
    command->request.write.count = 1;
    command->request.write.stored_in = stored_in;
    return submit(world, node, command);
}

/* Asserts that the command succeeds, frees it, and returns how much longer it took. */
static uint64_t succeed(struct sim_world *world, struct gs_command *command) {
    const uint64_t begun_ms = world->now_ms;
    while (command->owner != NULL && !world->failed) {
        sim_run(world, 1);
    }
    assert_int_equal(command->error, 0);
    assert_true(command->kind != GS_COMMAND_WRITE || command->result.write.items[0].error == 0);
    gs_command_free(command);
    return world->now_ms - begun_ms;
}

static void leave_only_a_line(struct sim_world *world) {
    for (uint32_t a = 0; a < world->plan.nodes; a++) {
        for (uint32_t b = a + 2; b < world->plan.nodes; b++) {
            fail_link(world, a, b, CLOSED);
        }
    }
}

static void test_a_request_costs_one_round_trip_of_the_path(void **state) {
    (void)state;
    for (uint32_t last = 2; last <= GS_PACKET_RELAYS_MAX + 1; last++) {
        struct sim_world *world = open_world(last, last + 1);
        const uint64_t trip_ms = UINT64_C(2) * FAR_MS * last;
        const uint64_t most_ms = trip_ms + (uint64_t)DISKS_MS * last;
        write_at(world, last);
        succeed(world, begin_gold(world, last, true, 0));
        leave_only_a_line(world);
        sim_run(world, 20000);
        assert_in_range(finish(world, begin(world, 0, SIM_HOME_READ, 0), SIM_HOME_SAW), trip_ms, most_ms);
        assert_in_range(write_at(world, 0), trip_ms, most_ms);
        assert_in_range(succeed(world, begin_gold(world, 0, false, 0)), trip_ms, most_ms);
        assert_in_range(succeed(world, begin_gold(world, 0, false, last + 1)), trip_ms, most_ms);
        close_world(world);
    }
}

/* The link fails before the request, or while the request or its response is in flight. */
static void test_a_request_succeeds_whenever_the_link_fails(void **state) {
    static const int delays_ms[] = {-1700, -1450, -1000, -500, -100, 0, 20, 60};
    enum { DELAYS = sizeof delays_ms / sizeof delays_ms[0] };
    (void)state;
    for (uint32_t i = 0; i < FAILURES * DELAYS * 2; i++) {
        const enum failure failure = (enum failure)(i % FAILURES);
        const int delay_ms = delays_ms[i / FAILURES % DELAYS];
        const bool uses_homes = i < FAILURES * DELAYS; /* the pings of one request would help the other */
        struct sim_world *world = open_world(i + 1, 3);
        write_at(world, 2);
        succeed(world, begin_gold(world, 2, true, 0));
        sim_run(world, REST_MS + sim_below(&world->rng, 1000));
        if (delay_ms <= 0) {
            fail_link(world, 0, 2, failure);
            sim_run(world, (uint64_t)-delay_ms);
        }
        const struct sim_home_call *call = uses_homes ? begin(world, 0, SIM_HOME_SET, 0) : NULL;
        struct gs_command *command = uses_homes ? NULL : begin_gold(world, 0, false, 0);
        if (delay_ms > 0) {
            sim_run(world, (uint64_t)delay_ms);
            fail_link(world, 0, 2, failure);
        }
        assert_in_range(uses_homes ? finish(world, call, SIM_HOME_WRITTEN) : succeed(world, command), 0, 1000);
        close_world(world);
    }
}

static void test_a_move_waits_for_the_search(void **state) {
    struct sim_world *world = open_world(1, 3);
    struct gs_command *command = gs_command_new(GS_COMMAND_HOME);
    const char *region = world->nodes[2].core->origins.self->region;
    (void)state;
    command->request.home.type = gs_slice_make(SIM_THING, strlen(SIM_THING));
    command->request.home.move_to = gs_slice_make(region, strlen(region));
    fail_link(world, 0, 2, CLOSED);
    assert_in_range(succeed(world, submit(world, 0, command)), 4 * FAR_MS, 4 * FAR_MS + DISKS_MS);
    close_world(world);
}

/* The relay forwards the request at once, but the transfer only after storing it. */
static void test_a_request_may_overtake_the_transfer(void **state) {
    struct sim_world *world = open_world(1, 3);
    (void)state;
    write_at(world, 0);
    fail_link(world, 0, 2, CLOSED);
    sim_run(world, REST_MS);
    finish(world, begin(world, 0, SIM_HOME_MOVE, 2), SIM_HOME_WRITTEN);
    assert_in_range(write_at(world, 0), 4 * FAR_MS, 4 * FAR_MS + GS_HOME_STAY_MS + DISKS_MS);
    close_world(world);
}

/* The stalled link delivers a request after a relayed copy was fulfilled, and the home has returned. */
static void test_a_stalled_request_moves_no_home(void **state) {
    enum { STALL_MS = 3000, SEEDS = 4 };
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct sim_world *world = open_world(seed, 3);
        write_at(world, 2);
        sim_run(world, REST_MS);
        world->links[0][2].slow_ms = STALL_MS;
        assert_in_range(write_at(world, 0), 0, 1000);
        finish(world, begin(world, 0, SIM_HOME_MOVE, 2), SIM_HOME_WRITTEN);
        sim_run(world, 2 * (uint64_t)STALL_MS);
        assert_in_range(write_at(world, 2), 1, 2);
        close_world(world);
    }
}

/* A client in each region writes one or two things without a pause. */
static void crowd(struct sim_world *world, uint64_t for_ms) {
    const struct sim_home_call *last[SIM_NODES_MAX] = {0};
    for (uint64_t ms = 0; ms < for_ms; ms += 20) {
        for (uint32_t i = 0; i < world->plan.nodes; i++) {
            if (last[i] == NULL || last[i]->command == NULL) {
                assert_true(last[i] == NULL || last[i]->outcome == SIM_HOME_WRITTEN);
                struct sim_home_call call = {.kind = SIM_HOME_SET,
                                             .first = (uint32_t)sim_below(&world->rng, SIM_THINGS)};
                call.count = 1 + (uint32_t)sim_below(&world->rng, 2);
                last[i] = sim_homes_call(world, &world->nodes[i], &call, 0);
            }
        }
        sim_run(world, 20);
    }
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        finish(world, last[i], SIM_HOME_WRITTEN);
    }
}

/* The time of the last second in which node 1 received a packet; 0 if there is none. */
static uint64_t last_relayed_ms(const struct sim_world *world) {
    const struct gs_peer_state *links = world->nodes[1].core->peers.list;
    return links[0].packets_mono_ms > links[1].packets_mono_ms ? links[0].packets_mono_ms : links[1].packets_mono_ms;
}

static void test_a_working_link_needs_no_relay(void **state) {
    struct sim_world *world = open_world(1, 3);
    const uint64_t before_ms = last_relayed_ms(world);
    (void)state;
    crowd(world, 3000);
    assert_int_equal(last_relayed_ms(world), before_ms);
    fail_link(world, 0, 2, SILENT);
    crowd(world, 3000);
    world->links[0][2].cut[0] = world->links[0][2].cut[1] = false;
    crowd(world, 8000);
    assert_in_range(last_relayed_ms(world), before_ms + 1, world->nodes[1].core->mono_ms - 6000);
    close_world(world);
}

/* Each link outside a random tree may fail in its own way, one after another. */
static void test_no_write_fails_while_the_regions_are_connected(void **state) {
    (void)state;
    for (uint32_t seed = 1; seed <= 12; seed++) {
        struct sim_world *world = open_world(seed, 3 + seed % 3);
        for (uint32_t b = 2; b < world->plan.nodes; b++) {
            const uint32_t parent = (uint32_t)sim_below(&world->rng, b);
            for (uint32_t a = 0; a < b; a++) {
                if (a != parent) {
                    fail_link(world, a, b, (enum failure)sim_below(&world->rng, FAILURES));
                    crowd(world, 2000);
                }
            }
        }
        close_world(world);
    }
}

static void test_a_dead_home_behind_a_relay_is_named(void **state) {
    struct sim_world *world = open_world(1, 3);
    (void)state;
    write_at(world, 2);
    fail_link(world, 0, 2, CLOSED);
    sim_run(world, REST_MS);
    fail_link(world, 1, 2, CLOSED);
    assert_in_range(finish(world, begin(world, 0, SIM_HOME_SET, 0), SIM_HOME_REFUSED), 0, 1000);
    sim_run(world, GS_HOME_DOWN_MS);
    assert_int_equal(finish(world, begin(world, 0, SIM_HOME_SET, 0), SIM_HOME_REFUSED), 0);
    close_world(world);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_request_costs_one_round_trip_of_the_path),
        cmocka_unit_test(test_a_request_succeeds_whenever_the_link_fails),
        cmocka_unit_test(test_a_move_waits_for_the_search),
        cmocka_unit_test(test_a_request_may_overtake_the_transfer),
        cmocka_unit_test(test_a_stalled_request_moves_no_home),
        cmocka_unit_test(test_a_working_link_needs_no_relay),
        cmocka_unit_test(test_no_write_fails_while_the_regions_are_connected),
        cmocka_unit_test(test_a_dead_home_behind_a_relay_is_named),
    };
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
