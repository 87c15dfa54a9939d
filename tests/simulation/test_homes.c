/* Homes in worlds without random faults: how long things take, which only virtual time can say exactly. */
#include "node/core/closing/closing.h"
#include "node/core/home/home.h"
#include "node/core/home/laggards.h"
#include "node/core/state/expiry.h"
#include "node/core/storage.h"
#include "node/core/waits/waits.h"
#include "node/core/write/write.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/homes.h"

#include <globalstate/json.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

enum { NODES = 3, FAR_MS = 40, MAPS = 24, MAP_MS = 6000 };

static const struct gs_slice thing = {(const uint8_t *)SIM_THING, sizeof SIM_THING - 1};

static void set_distance(struct sim_world *world, uint32_t ms) {
    world->links[0][1].slow_ms = world->links[0][2].slow_ms = world->links[1][2].slow_ms = ms;
}

static void open_plan(void **state, uint64_t seed, uint32_t nodes, bool cold) {
    const struct sim_plan plan = {
        .seed = seed, .nodes = nodes, .delay_ms_max = 1, .disk_ms_max = 1, .homes = true, .cold = cold};
    struct sim_world *world = calloc(1, sizeof *world);
    *state = world;
    sim_world_open(world, &plan);
    world->homes = calloc(1, sizeof *world->homes);
    world->homes->scripted = true;
    world->healed = cold; /* every load succeeds */
    for (uint32_t i = 0; cold && i < nodes; i++) {
        gs_core_set_room(world->nodes[i].core, 0, 0);
    }
    sim_run(world, 2000);
}

static void agree(struct sim_world *world) {
    sim_homes_declare(world, &world->nodes[0]);
    sim_run(world, 3000);
    set_distance(world, FAR_MS);
}

static int open_plain(void **state) {
    open_plan(state, 7, NODES, false);
    return 0;
}

static int open_world(void **state) {
    open_plan(state, 7, NODES, false);
    agree(*state);
    return 0;
}

/* Whatever may leave memory does. */
static int open_cold(void **state) {
    open_plan(state, 7, NODES, true);
    agree(*state);
    return 0;
}

static int close_world(void **state) {
    struct sim_world *world = *state;
    assert_string_equal(world->failure, "");
    sim_world_close(world);
    free(world);
    return 0;
}

static const struct sim_home_call *begin(struct sim_world *world, uint32_t node, enum sim_home_kind kind,
                                         uint32_t value) {
    return sim_homes_call(world, &world->nodes[node], &(struct sim_home_call){.kind = kind, .count = 1, .value = value},
                          0);
}

/* How long it took. */
static uint64_t finish(struct sim_world *world, const struct sim_home_call *made, enum sim_home_outcome outcome) {
    while (made->command != NULL && !world->failed && world->now_ms < made->begun_ms + 2 * GS_HOME_WAIT_MS) {
        sim_run(world, 1);
    }
    assert_null(made->command);
    assert_int_equal(made->outcome, outcome);
    return made->ended_ms - made->begun_ms;
}

/* A write, which all have afterwards. */
static uint64_t write_at(struct sim_world *world, uint32_t node) {
    uint64_t ms = finish(world, begin(world, node, SIM_HOME_SET, 0), SIM_HOME_WRITTEN);
    sim_run(world, 200);
    return ms;
}

/* One client in each of the first nodes writes without a rest; the longest that any waited. */
static uint64_t crowd(struct sim_world *world, uint32_t nodes, uint32_t things, uint64_t for_ms) {
    const struct sim_home_call *last[NODES] = {0};
    uint64_t longest_ms = 0;
    for (uint64_t ms = 0; ms < for_ms; ms += 10) {
        for (uint32_t i = 0; i < nodes; i++) {
            if (last[i] == NULL || last[i]->command == NULL) {
                assert_true(last[i] == NULL || last[i]->outcome == SIM_HOME_WRITTEN);
                last[i] = sim_homes_call(world, &world->nodes[i],
                                         &(struct sim_home_call){.kind = SIM_HOME_SET, .count = things}, 0);
            }
            uint64_t waits_ms = world->now_ms - last[i]->begun_ms;
            longest_ms = waits_ms > longest_ms ? waits_ms : longest_ms;
        }
        sim_run(world, 10);
    }
    return longest_ms;
}

static void test_one_round_trip_and_then_none(void **state) {
    struct sim_world *world = *state;
    write_at(world, 0);
    assert_in_range(write_at(world, 1), 2 * FAR_MS, 2 * FAR_MS + 10);
    assert_in_range(write_at(world, 1), 1, 2);
    assert_int_equal(world->nodes[1].core->homes->waits, 1);
    assert_in_range(world->nodes[1].core->homes->waited_ms, 2 * FAR_MS, 2 * FAR_MS + 10);
}

/* Whenever it comes: also when a vector crosses what the home has written just before. */
static void test_a_home_goes_at_once_after_a_rest(void **state) {
    struct sim_world *world = *state;
    write_at(world, 0);
    for (uint32_t i = 0; i < 60; i++) {
        sim_run(world, 2 * GS_HOME_BACK_MS);
        sim_homes_call(world, &world->nodes[1 - i % 2],
                       &(struct sim_home_call){.kind = SIM_HOME_SET, .first = 1 + i % 2, .count = 1}, 0);
        sim_run(world, 200);
        begin(world, i % 2, SIM_HOME_SET, 0);
        sim_run(world, FAR_MS);
        assert_in_range(write_at(world, 1 - i % 2), 2 * FAR_MS, 2 * FAR_MS + 10);
    }
}

static void test_it_does_not_flap(void **state) {
    struct sim_world *world = *state;
    set_distance(world, 0);
    assert_in_range(crowd(world, 2, 1, 2000), 1, 250);
    assert_in_range(world->nodes[0].core->homes->came + world->nodes[1].core->homes->came, 10, 16);
}

static void test_a_clock_that_is_ahead_starves_nobody(void **state) {
    struct sim_world *world = *state;
    world->nodes[2].clock_offset_ms = 20000;
    assert_in_range(crowd(world, NODES, 2, 4000), 1, 1000);
}

/* Each waits for the two others, and no region is served twice meanwhile for a client that has left. */
static void test_regions_take_turns(void **state) {
    enum { TURN_MS = 4 * GS_HOME_STAY_MS + FAR_MS };
    assert_in_range(crowd(*state, NODES, SIM_THINGS, 4000), 1, NODES * TURN_MS + 2 * FAR_MS);
}

/* Not atomic, and each comes back to each thing many times. */
static void test_batches_take_turns_as_wholes(void **state) {
    struct sim_world *world = *state;
    const struct sim_home_call *calls[NODES];
    for (uint32_t round = 0; round < 4; round++) {
        for (uint32_t i = 0; i < NODES; i++) {
            const struct sim_home_call wanted = {
                .kind = SIM_HOME_SET, .first = i, .count = SIM_THINGS, .batch_of = {.events = 60}};
            calls[i] = sim_homes_call(world, &world->nodes[i], &wanted, 0);
        }
        for (uint32_t i = 0; i < NODES; i++) {
            assert_in_range(finish(world, calls[i], SIM_HOME_WRITTEN), 1, NODES * (4 * GS_HOME_STAY_MS + 2 * FAR_MS));
        }
    }
}

/* Homes come in many commits; a batch does not ask for all the others again with each. */
static void test_a_large_batch_asks_for_each_home_a_few_times(void **state) {
    enum { WARES = 300 };
    struct sim_world *world = *state;
    const struct sim_home_call wanted = {
        .kind = SIM_HOME_SET, .count = 1, .batch_of = {.events = WARES, .atomic = true, .apart = true}};
    const struct sim_home_call *calls[NODES];
    world->plan.delay_ms_max = 3;
    uint64_t before = world->messages;
    for (uint32_t i = 0; i < NODES; i++) {
        calls[i] = sim_homes_call(world, &world->nodes[i], &wanted, 0);
    }
    for (uint32_t i = 0; i < NODES; i++) {
        assert_in_range(finish(world, calls[i], SIM_HOME_WRITTEN), 1, NODES * (4 * GS_HOME_STAY_MS + 2 * FAR_MS));
    }
    assert_in_range(world->messages - before, WARES, 8 * NODES * WARES);
}

/* Two neighbours take the home from each other, and it has left each before a question from far away is there. */
static void test_a_far_region_does_not_run_after_the_home(void **state) {
    enum { OCEAN_MS = 150, EVERY_MS = 220 };
    struct sim_world *world = *state;
    set_distance(world, OCEAN_MS);
    world->links[0][1].slow_ms = 2;
    write_at(world, 0);
    const struct sim_home_call *far = NULL;
    for (uint32_t i = 0; far == NULL || far->command != NULL; i++) {
        begin(world, i % 2, SIM_HOME_SET, 0);
        far = i == 10 ? begin(world, 2, SIM_HOME_SET, 0) : far;
        sim_run(world, EVERY_MS);
    }
    assert_in_range(finish(world, far, SIM_HOME_WRITTEN), 1, 2 * OCEAN_MS + 4 * GS_HOME_STAY_MS + 20);
}

/* Regions at any distances; the longest way. */
static uint32_t draw_map(struct sim_world *world) {
    uint32_t longest_ms = 0;
    for (uint32_t a = 0; a < world->plan.nodes; a++) {
        for (uint32_t b = a + 1; b < world->plan.nodes; b++) {
            uint32_t ms = (uint32_t)sim_below(&world->rng, sim_chance(&world->rng, 50) ? 10 : 150);
            world->links[a][b].slow_ms = ms;
            longest_ms = ms > longest_ms ? ms : longest_ms;
        }
    }
    return longest_ms;
}

/* A client in each region writes any one or two things, with rests; the longest that any waited. */
static uint64_t bustle(struct sim_world *world, uint64_t for_ms) {
    const struct sim_home_call *last[SIM_NODES_MAX] = {0};
    uint32_t eagerness = 2 + (uint32_t)sim_below(&world->rng, 30);
    uint64_t longest_ms = 0;
    for (uint64_t ms = 0; ms < for_ms; ms += 10) {
        for (uint32_t i = 0; i < world->plan.nodes; i++) {
            bool waits = last[i] != NULL && last[i]->command != NULL;
            if (waits && world->now_ms - last[i]->begun_ms > longest_ms) {
                longest_ms = world->now_ms - last[i]->begun_ms;
            }
            if (!waits && sim_chance(&world->rng, eagerness)) {
                assert_true(last[i] == NULL || last[i]->outcome == SIM_HOME_WRITTEN);
                struct sim_home_call wanted = {.kind = SIM_HOME_SET,
                                               .first = (uint32_t)sim_below(&world->rng, SIM_THINGS)};
                wanted.count = 1 + (uint32_t)sim_below(&world->rng, 2);
                last[i] = sim_homes_call(world, &world->nodes[i], &wanted, (uint32_t)for_ms);
            }
        }
        sim_run(world, 10);
    }
    return longest_ms;
}

/* The bound of node/core/home/README.md. */
static void test_every_write_ends_in_time(void **state) {
    for (uint32_t seed = 1; seed <= MAPS; seed++) {
        uint32_t nodes = 2 + seed % 4;
        open_plan(state, seed, nodes, seed % 3 == 0);
        struct sim_world *world = *state;
        agree(world);
        uint64_t way_ms = draw_map(world) + 10; /* with the disks */
        assert_in_range(bustle(world, MAP_MS), 1, nodes * (4 * GS_HOME_STAY_MS + 2 * way_ms));
        close_world(state);
    }
}

/* Its home has come, and a younger one asks for it, while its other thing is read from the disk. */
static void test_a_write_keeps_its_turn_while_it_loads(void **state) {
    struct sim_world *world = *state;
    const struct sim_home_call both = {.kind = SIM_HOME_SET, .count = 2};
    finish(world, sim_homes_call(world, &world->nodes[1], &both, 0), SIM_HOME_WRITTEN);
    sim_run(world, 2 * GS_HOME_BACK_MS);
    write_at(world, 0);
    sim_run(world, 2 * GS_HOME_BACK_MS);
    set_distance(world, 200);
    world->links[1][2].slow_ms = 2;
    world->nodes[2].clock_offset_ms = world->nodes[1].clock_offset_ms;
    const struct sim_home_call *older = sim_homes_call(world, &world->nodes[1], &both, 0);
    sim_run(world, 100);
    const struct sim_home_call *younger = sim_homes_call(
        world, &world->nodes[2], &(struct sim_home_call){.kind = SIM_HOME_SET, .first = 1, .count = 1}, 0);
    finish(world, older, SIM_HOME_WRITTEN);
    finish(world, younger, SIM_HOME_WRITTEN);
    assert_in_range(younger->ended_ms, older->ended_ms, older->ended_ms + 20);
}

/* Checks the order during the load itself, because a younger write's request can miss that short interval. */
static void test_a_loading_write_precedes_younger_ones(void **state) {
    struct sim_world *world = *state;
    struct gs_core *core = world->nodes[1].core;
    const struct sim_home_call three = {.kind = SIM_HOME_SET, .count = 3};
    finish(world, sim_homes_call(world, &world->nodes[1], &three, 0), SIM_HOME_WRITTEN);
    sim_run(world, 2 * GS_HOME_BACK_MS);
    write_at(world, 0);
    sim_run(world, 2 * GS_HOME_BACK_MS);
    set_distance(world, 200);
    const struct sim_home_call *older = sim_homes_call(world, &world->nodes[1], &three, 0);
    sim_run(world, 100);
    for (int ms = 0; ms < 1000 && core->stats.waiting[GS_WAIT_LOAD] == 0; ms++) {
        sim_run(world, 1);
    }
    assert_int_equal(core->stats.waiting[GS_WAIT_LOAD], 1);
    assert_true(gs_homes_comes_first(core, gs_home_name(thing, gs_slice_make("1", 1)),
                                     &world->nodes[2].core->origins.self->origin, UINT64_MAX));
    finish(world, older, SIM_HOME_WRITTEN);
}

/* Its load waits behind others, and is never begun: who is asked for a home reads a state at once. */
static void test_a_write_goes_on_when_another_has_read_its_state(void **state) {
    struct sim_world *world = *state;
    struct gs_core *core = world->nodes[0].core;
    write_at(world, 0);
    sim_run(world, 2 * GS_HOME_BACK_MS);
    gs_core_set_room(core, SIZE_MAX, 0);
    core->cold->under_way += GS_COLD_LOADS_MAX;
    const struct sim_home_call *write = begin(world, 0, SIM_HOME_SET, 0);
    assert_int_equal(core->stats.waiting[GS_WAIT_LOAD], 1);
    for (uint32_t i = 0; i < core->cold->wanted.count; i++) {
        assert_int_equal(gs_cold_fetch(core, core->cold->wanted.cells[i]), 0);
    }
    core->cold->under_way -= GS_COLD_LOADS_MAX;
    finish(world, write, SIM_HOME_WRITTEN);
}

/* Its last home has come, and a younger one asks for its other, while the open commit has no room for it. */
static void test_a_batch_keeps_its_turn_until_there_is_room(void **state) {
    enum { BALLAST = 900 * 1000, SLOW_DISK_MS = 100 };
    struct sim_world *world = *state;
    struct sim_node *node = &world->nodes[1];
    finish(world, sim_homes_call(world, node, &(struct sim_home_call){.kind = SIM_HOME_SET, .count = 3}, 0),
           SIM_HOME_WRITTEN);
    sim_run(world, 2 * GS_HOME_BACK_MS);
    write_at(world, 0);
    sim_run(world, 2 * GS_HOME_BACK_MS);
    set_distance(world, 200);
    world->links[1][2].slow_ms = 2;
    world->nodes[2].clock_offset_ms = node->clock_offset_ms;
    const struct sim_home_call *older = sim_homes_call(
        world, node,
        &(struct sim_home_call){
            .kind = SIM_HOME_SET, .count = 2, .batch_of = {.events = 2, .atomic = true, .ballast = BALLAST}},
        0);
    sim_run(world, 100);
    const struct sim_home_call *younger = sim_homes_call(
        world, &world->nodes[2], &(struct sim_home_call){.kind = SIM_HOME_SET, .first = 1, .count = 1}, 0);
    sim_run(world, 295);
    node->slow_disk_ms = SLOW_DISK_MS;
    for (uint32_t i = 0; i < 2; i++) { /* one is on its way to the disk, one in the open commit */
        sim_homes_call(world, node,
                       &(struct sim_home_call){
                           .kind = SIM_HOME_SET, .first = 2, .count = 1, .batch_of = {.events = 1, .ballast = BALLAST}},
                       0);
    }
    node->slow_disk_ms = 0;
    sim_run(world, 15);
    assert_int_equal(node->core->stats.waiting[GS_WAIT_BACKLOG], 1);
    finish(world, older, SIM_HOME_WRITTEN);
    finish(world, younger, SIM_HOME_WRITTEN);
    assert_in_range(younger->ended_ms, older->ended_ms, older->ended_ms + 20);
}

/* Node 2 is asked by node 1, and hears in one step that this has got the home and has given it on. */
static void test_no_home_goes_to_who_has_had_it(void **state) {
    struct sim_world *world = *state;
    set_distance(world, 2);
    write_at(world, 1);
    write_at(world, 0);
    world->links[0][2].slow_ms = 150;
    finish(world, begin(world, 1, SIM_HOME_SET, 0), SIM_HOME_WRITTEN);
    finish(world, begin(world, 0, SIM_HOME_SET, 0), SIM_HOME_WRITTEN);
    sim_run(world, 160);
    write_at(world, 2);
    assert_in_range(write_at(world, 2), 1, 2);
}

/* Node 0 takes the home from node 2 to give it to node 1, where its question comes after that answer. */
static void test_a_late_question_takes_no_home_back(void **state) {
    struct sim_world *world = *state;
    set_distance(world, 2);
    write_at(world, 0);
    write_at(world, 2);
    world->links[0][1].slow_ms = 20;
    finish(world, begin(world, 0, SIM_HOME_MOVE, 1), SIM_HOME_WRITTEN);
    sim_run(world, 500);
    assert_in_range(write_at(world, 1), 1, 2);
}

/* The home was kept for an older client, and the link to who asked broke meanwhile. */
static void test_no_home_goes_to_who_is_gone(void **state) {
    struct sim_world *world = *state;
    crowd(world, 2, 1, 1000);
    sim_run(world, 1000);
    write_at(world, 0);
    sim_run(world, 300);
    finish(world, begin(world, 1, SIM_HOME_SET, 0), SIM_HOME_WRITTEN);
    sim_run(world, FAR_MS + 5);
    begin(world, 2, SIM_HOME_SET, 0);
    sim_run(world, FAR_MS + 5);
    sim_set_links(world, &world->nodes[2], UINT64_MAX, true);
    sim_run(world, 500);
    assert_in_range(write_at(world, 1), 1, 2);
}

/* Each has one of the two homes that both need. */
static void test_two_do_not_wait_for_each_other(void **state) {
    struct sim_world *world = *state;
    const struct sim_home_call both = {.kind = SIM_HOME_SET, .count = 2};
    finish(world, sim_homes_call(world, &world->nodes[1], &both, 0), SIM_HOME_WRITTEN);
    write_at(world, 0);
    sim_run(world, GS_HOME_BACK_MS);
    const struct sim_home_call *one = sim_homes_call(world, &world->nodes[0], &both, 0);
    const struct sim_home_call *other = sim_homes_call(world, &world->nodes[1], &both, 0);
    assert_in_range(finish(world, one, SIM_HOME_WRITTEN), 1, 4 * FAR_MS);
    assert_in_range(finish(world, other, SIM_HOME_WRITTEN), 1, 4 * FAR_MS);
}

/* Its link stands, and nothing comes. */
static void test_a_dead_home_is_named_within_a_second(void **state) {
    struct sim_world *world = *state;
    write_at(world, 0);
    world->nodes[0].paused_until_ms = world->now_ms + 10000;
    const struct sim_home_call *write = begin(world, 1, SIM_HOME_SET, 0);
    const struct sim_home_call *read = begin(world, 2, SIM_HOME_READ, 0);
    assert_int_equal(world->nodes[1].core->stats.waiting[GS_WAIT_HOMES], 1);
    assert_in_range(finish(world, write, SIM_HOME_REFUSED), 1, 950);
    assert_false(write->starved);
    assert_in_range(finish(world, read, SIM_HOME_UNKNOWN), 1, 950);
    sim_run(world, GS_HOME_DOWN_MS); /* from then on nobody takes up room in waiting for it */
    assert_int_equal(finish(world, begin(world, 1, SIM_HOME_SET, 0), SIM_HOME_REFUSED), 0);
    assert_int_equal(finish(world, begin(world, 2, SIM_HOME_READ, 0), SIM_HOME_UNKNOWN), 0);
}

/* Large batches keep the region that gives the homes busy, and silent, for longer than GS_HOME_SILENCE_MS. */
static void test_a_large_batch_waits_for_a_busy_region(void **state) {
    struct sim_world *world = *state;
    const struct sim_home_call wanted = {
        .kind = SIM_HOME_SET, .count = 1, .batch_of = {.events = 100, .atomic = true, .apart = true}};
    finish(world, sim_homes_call(world, &world->nodes[0], &wanted, 0), SIM_HOME_WRITTEN);
    sim_run(world, 200);
    world->nodes[0].paused_until_ms = world->now_ms + 1800;
    finish(world, sim_homes_call(world, &world->nodes[1], &wanted, 0), SIM_HOME_WRITTEN);
    sim_run(world, 200);

    world->nodes[1].paused_until_ms = world->now_ms + 10000; /* a region that stays silent is still named */
    sim_run(world, 100);
    const struct sim_home_call *refused = sim_homes_call(world, &world->nodes[0], &wanted, 0);
    assert_in_range(finish(world, refused, SIM_HOME_REFUSED), 1, GS_HOME_DOWN_MS);
    assert_false(refused->starved);
}

static bool is_cold(struct sim_world *world, uint32_t node, const char *id) {
    return gs_home_record(world->nodes[node].core, thing, gs_slice_make(id, strlen(id)))->aggregate == NULL;
}

/* Runs until the home record of the first aggregate has left the node's memory. Returns the count of blocking reads. */
static uint64_t await_eviction(struct sim_world *world, uint32_t node) {
    for (int i = 0; i < 600 && !is_cold(world, node, "0"); i++) {
        sim_run(world, 100);
    }
    assert_true(is_cold(world, node, "0"));
    return world->nodes[node].core->stats.cold_fetched;
}

static void test_a_query_for_the_newest_state_does_not_block_the_home(void **state) {
    struct sim_world *world = *state;
    write_at(world, 0);
    uint64_t fetched = await_eviction(world, 0);
    assert_in_range(finish(world, begin(world, 1, SIM_HOME_READ, 0), SIM_HOME_SAW), 2 * FAR_MS, GS_WAIT_RETRY_MS - 1);
    assert_int_equal(world->nodes[0].core->stats.cold_fetched, fetched);
}

/* Each holds a thread of the server, which names a quarter of its threads. */
static void test_those_that_wait_leave_threads_to_others(void **state) {
    struct sim_world *world = *state;
    const struct gs_command of_four_threads = {.waits_max = 1};
    write_at(world, 0);
    for (uint32_t waiting = 0; waiting <= 3; waiting++) {
        assert_int_equal(gs_homes_may_wait(world->nodes[1].core, &of_four_threads), waiting < 3);
        begin(world, 1, SIM_HOME_SET, 0);
    }
    assert_true(gs_homes_may_wait(world->nodes[1].core, &(struct gs_command){0}));
    sim_run(world, 200);
}

static void test_the_newest_from_far_away(void **state) {
    struct sim_world *world = *state;
    write_at(world, 0);
    set_distance(world, 200);
    const struct sim_home_call *write = begin(world, 0, SIM_HOME_SET, 0);
    const struct sim_home_call *read = begin(world, 1, SIM_HOME_READ, 0);
    assert_in_range(finish(world, read, SIM_HOME_SAW), 400, 410);
    assert_int_equal(read->value, write->request);
}

/* The home's answer is there before its event, which is on its way to the disk. */
static void test_the_newest_is_waited_for(void **state) {
    struct sim_world *world = *state;
    write_at(world, 0);
    world->plan.disk_ms_max = 100;
    const struct sim_home_call *read = begin(world, 1, SIM_HOME_READ, 0);
    sim_run(world, FAR_MS);
    const struct sim_home_call *write = begin(world, 0, SIM_HOME_SET, 0);
    finish(world, read, SIM_HOME_SAW);
    assert_int_equal(read->value, write->request);
}

/* The home is back at node 0, which has written nothing since, before node 2 has heard that it was away. */
static void test_the_newest_after_a_way_round(void **state) {
    struct sim_world *world = *state;
    write_at(world, 0);
    sim_run(world, 5000);
    world->links[0][1].slow_ms = 0;
    world->links[1][2].slow_ms = 400;
    const struct sim_home_call *write = begin(world, 1, SIM_HOME_SET, 0);
    finish(world, write, SIM_HOME_WRITTEN);
    finish(world, begin(world, 1, SIM_HOME_MOVE, 0), SIM_HOME_WRITTEN);
    const struct sim_home_call *read = begin(world, 2, SIM_HOME_READ, 0);
    finish(world, read, SIM_HOME_SAW);
    assert_int_equal(read->value, write->request);
}

/* It takes writes one way after its links are up, and has the schema two ways after. */
static void test_an_empty_disk_is_told(void **state) {
    struct sim_world *world = *state;
    struct sim_node *node = &world->nodes[2];
    write_at(world, 0);
    sim_node_crash(world, node);
    node->goes_on = false;
    sim_disk_clear(&node->disk);
    sim_node_disk_changed(node);
    sim_forgive(world, node);
    sim_node_start(world, node);
    finish(world, begin(world, 2, SIM_HOME_SWAP, 0), SIM_HOME_SAW);
}

/* The unreachable member may be the only one with the events of the round. */
static void test_an_announced_round_ends_if_no_member_has_it(void **state) {
    struct sim_world *world = *state;
    struct gs_core *core = world->nodes[0].core;
    sim_set_links(world, &world->nodes[2], 3, true);
    sim_run(world, 30000); /* until the links are closed */
    gs_homes_told(core, &(struct gs_owned_word){.type = thing, .round = 1});
    sim_run(world, 3000);
    assert_int_equal(gs_home_step_of(core, thing), GS_HOME_STOPS);
    sim_set_links(world, &world->nodes[2], 3, false);
    sim_run(world, 10000);
    assert_int_equal(gs_home_step_of(core, thing), GS_HOME_NONE);
}

/* The rights take longer to arrive than a home stays by itself. */
static void test_a_write_keeps_its_home_while_it_waits_for_rights(void **state) {
    struct sim_world *world = *state;
    static const uint8_t minus_one = 0xff;
    const struct gs_slice gold = gs_slice_make("gold", 4);
    const struct gs_op grant = {
        .kind = GS_OP_CREATE, .path = {1, &gold}, .type = GS_TYPE_BOUNDED_COUNTER, .initial = 1};
    const struct gs_op spend = {.kind = GS_OP_INCREMENT, .path = {1, &gold}, .value = {&minus_one, 1}};
    struct gs_write_change change = {
        .aggregate_type = thing, .aggregate_id = gs_slice_make("0", 1), .ops = &grant, .op_count = 1};
    const struct gs_write write = {.event_type = gold, .change_count = 1, .changes = &change};
    write_at(world, 0);
    sim_node_step(world, &world->nodes[0], &(struct gs_core_event){.type = GS_CORE_TICK});
    assert_int_equal(gs_write_own(world->nodes[0].core, &write), 0);
    write_at(world, 0);

    const struct sim_home_call *older =
        sim_homes_call(world, &world->nodes[1], &(struct sim_home_call){.kind = SIM_HOME_SET, .count = 1}, 1000);
    older->command->progress.write.since_ms = 1; /* the simulated clocks differ */
    change.ops = &spend;
    older->command->request.write.writes = &write; /* so far, it has only requested the home */
    sim_run(world, FAR_MS);
    const struct sim_home_call *newer = begin(world, 2, SIM_HOME_SET, 0);
    assert_in_range(finish(world, older, SIM_HOME_WRITTEN), 4 * FAR_MS, 4 * FAR_MS + 20);
    assert_in_range(finish(world, newer, SIM_HOME_WRITTEN), 4 * FAR_MS, 5 * FAR_MS);
}

/* Node 0 creates the first aggregate, and lets it expire in 20 seconds. */
static void create_expiring(struct sim_world *world) {
    static const char text[] = "[{\"op\":\"expire\",\"inSeconds\":20}]";
    struct gs_write_change change = {.aggregate_type = thing, .aggregate_id = gs_slice_make("0", 1)};
    struct gs_buffer value = {0};
    struct gs_arena arena = {0};
    struct gs_op *ops = NULL;
    assert_int_equal(gs_json_parse(text, sizeof text - 1, GS_VALUE_DEPTH_MAX, &value, NULL), 0);
    assert_int_equal(gs_ops_parse(gs_slice_make(value.bytes, value.length), "", &arena, &ops, &change.op_count, NULL),
                     0);
    change.ops = ops;
    const struct gs_write write = {.event_type = gs_slice_make("ends", 4), .change_count = 1, .changes = &change};
    write_at(world, 0);
    sim_node_step(world, &world->nodes[0], &(struct gs_core_event){.type = GS_CORE_TICK});
    assert_int_equal(gs_write_own(world->nodes[0].core, &write), 0);
    gs_arena_close(&arena);
    gs_buffer_close(&value);
}

/* The region that has set the moment is not its home any more, and is not waited for. */
static void test_a_thing_ends_in_time_wherever_it_is(void **state) {
    struct sim_world *world = *state;
    create_expiring(world);
    write_at(world, 1);
    const struct gs_cell *cell = gs_cell_find(world->nodes[1].core, thing, gs_slice_make("0", 1));
    sim_run(world, gs_expiry_at(cell) - 10 - sim_node_wall_ms(world, &world->nodes[1]));
    assert_true(gs_aggregate_exists(cell->aggregate));
    sim_run(world, 20);
    assert_false(gs_aggregate_exists(cell->aggregate));
}

/* Neither the deletion nor the end of the home reads an evicted record on the event loop. */
static void test_expiry_does_not_block_on_the_home(void **state) {
    struct sim_world *world = *state;
    struct gs_core *core = world->nodes[0].core;
    const struct gs_origin_state *holder = NULL;
    create_expiring(world);
    uint64_t fetched = await_eviction(world, 0);
    sim_run(world, 35000); /* the clocks of the nodes differ by seconds */
    assert_int_equal(core->stats.cold_fetched, fetched);
    assert_int_equal(gs_home_holder(core, thing, gs_slice_make("0", 1), &holder), 0);
    assert_null(holder);
}

static void declare_step(struct gs_core *core, enum gs_home_step step) {
    char key[2 * GS_PUBLIC_KEY_SIZE + 1];
    const uint8_t value[] = {0x92, 1, (uint8_t)step}; /* [round, step] */
    sodium_bin2hex(key, sizeof key, core->origins.self->key.bytes, GS_PUBLIC_KEY_SIZE);
    const struct gs_slice name = gs_slice_make(key, sizeof key - 1);
    const struct gs_op op = {.kind = GS_OP_SET, .path = {.depth = 1, .names = &name}, .value = {value, sizeof value}};
    const struct gs_write_change change = {.aggregate_type = gs_slice_make(GS_HOMES_TYPE, sizeof GS_HOMES_TYPE - 1),
                                           .aggregate_id = thing,
                                           .ops = &op,
                                           .op_count = 1};
    const struct gs_write write = {.event_type = thing, .internal = true, .change_count = 1, .changes = &change};
    assert_int_equal(gs_write_own(core, &write), 0);
}

/* As when the first step of a lost life arrives late, with the greater clock. */
static void test_who_has_stopped_stays_so(void **state) {
    struct sim_world *world = *state;
    sim_homes_declare(world, &world->nodes[0]);
    declare_step(world->nodes[0].core, GS_HOME_STOPS);
    declare_step(world->nodes[0].core, GS_HOME_KNOWS);
    assert_int_equal(gs_home_step_of(world->nodes[0].core, thing), GS_HOME_STOPS);
}

/* The region fails just after the deployment was admitted. */
static void test_no_write_precedes_the_agreement(void **state) {
    struct sim_world *world = *state;
    struct gs_problem problem = {0};
    const struct gs_core *core = world->nodes[0].core;
    assert_int_equal(gs_homes_admit(core, thing, &problem), 0);
    sim_set_links(world, &world->nodes[2], 3, true);
    sim_homes_declare(world, &world->nodes[0]);
    sim_run(world, 5000);
    for (uint32_t node = 0; node < 2; node++) {
        const struct sim_home_call *write = begin(world, node, SIM_HOME_SET, 0);
        assert_in_range(finish(world, write, SIM_HOME_REFUSED), 0, 1000);
        assert_non_null(strstr(write->why, "region-2 has not yet confirmed"));
    }
    assert_int_equal(gs_homes_admit(core, thing, &problem), 0);
    assert_int_equal(gs_homes_admit(core, gs_slice_make("other", 5), &problem), GS_EHOME);
    assert_non_null(strstr(problem.detail, "region-2 is unreachable"));
    sim_set_links(world, &world->nodes[2], 3, false);
    sim_run(world, 10000);
    write_at(world, 1);
}

static void test_the_first_write_waits_for_the_agreement(void **state) {
    struct sim_world *world = *state;
    set_distance(world, 150);
    sim_homes_declare(world, &world->nodes[0]);
    assert_in_range(write_at(world, 0), 300, 1500);
}

static void test_a_retired_region_rests(void **state) {
    struct sim_world *world = *state;
    sim_order_retirement(world, &world->nodes[0]);
    sim_run(world, 2000);
    assert_true(world->nodes[2].core->mode.retired);
    assert_true(gs_homes_deadline(world->nodes[2].core) > world->now_ms);
}

/* It takes no batches any more. What it has held as overruled is not to be taken for one of those, and forgotten. */
static void test_a_retired_region_still_knows_what_is_overruled(void **state) {
    struct sim_world *world = *state;
    write_at(world, 2);
    struct gs_batch_head late = {.origin = gs_core_origin(world->nodes[2].core), .first_seq = 1000, .count = 1};
    sim_order_retirement(world, &world->nodes[0]);
    sim_run(world, 10000);
    assert_int_equal(gs_closing_takes(world->nodes[2].core, &late), GS_EENDED);
    late.origin = gs_core_origin(world->nodes[0].core);
    assert_int_equal(gs_closing_takes(world->nodes[2].core, &late), GS_EBUSY);
}

static const struct sim_home_call *borrow(struct sim_world *world, uint32_t node, uint32_t things) {
    return sim_homes_call(world, &world->nodes[node],
                          &(struct sim_home_call){.kind = SIM_HOME_SET, .count = things, .borrows = true}, 0);
}

static void assert_home(struct sim_world *world, uint32_t index, uint32_t holder) {
    for (uint32_t i = 0; i < NODES; i++) {
        assert_int_equal(sim_homes_holder(world, i, index), holder);
    }
}

/* Node 1 borrows thing 0 from node 0, and then waits for thing 1 from node 2, which is paused. */
static const struct sim_home_call *borrow_and_wait(struct sim_world *world) {
    const struct sim_home_call second = {.kind = SIM_HOME_SET, .first = 1, .count = 1};
    finish(world, sim_homes_call(world, &world->nodes[2], &second, 0), SIM_HOME_WRITTEN);
    write_at(world, 0);
    sim_run(world, GS_HOME_BACK_MS);
    world->nodes[2].paused_until_ms = world->now_ms + 1500;
    const struct sim_home_call *waiting = borrow(world, 1, 2);
    sim_run(world, 3 * FAR_MS + 20);
    assert_true(gs_home_is_here(world->nodes[1].core, thing, gs_slice_make("0", 1)));
    return waiting;
}

/* A series of loans is no contention, so each takes the return of the last one and a round trip. */
static void test_a_loan_ends_in_the_commit_of_its_write(void **state) {
    struct sim_world *world = *state;
    write_at(world, 0);
    for (int i = 0; i < 5; i++) {
        assert_in_range(finish(world, borrow(world, 1, 1), SIM_HOME_WRITTEN), 2 * FAR_MS, 2 * FAR_MS + 10);
        assert_int_equal(sim_homes_holder(world, 1, 0), 0);
        assert_int_equal(world->nodes[1].core->log.stored_group, gs_homes_last_transfer_commit(world->nodes[1].core));
    }
}

static void test_loans_that_exceed_a_batch_end_in_the_same_commit(void **state) {
    enum { WARES = GS_BATCH_EVENTS_MAX / 2 + 10 };
    struct sim_world *world = *state;
    const struct gs_core *borrower = world->nodes[1].core;
    struct sim_home_call wanted = {
        .kind = SIM_HOME_SET, .count = 1, .batch_of = {.events = WARES, .atomic = true, .apart = true}};
    finish(world, sim_homes_call(world, &world->nodes[0], &wanted, 0), SIM_HOME_WRITTEN);
    sim_run(world, GS_HOME_BACK_MS);
    const uint64_t went = borrower->homes->went;
    wanted.borrows = true;
    finish(world, sim_homes_call(world, &world->nodes[1], &wanted, 0), SIM_HOME_WRITTEN);
    assert_int_equal(borrower->homes->went - went, WARES);
    assert_int_equal(borrower->log.stored_group, gs_homes_last_transfer_commit(borrower));
}

/* One home has arrived when the write fails, and the other one arrives afterward. */
static void test_a_write_that_times_out_returns_its_homes(void **state) {
    struct sim_world *world = *state;
    const struct sim_home_call *waiting = borrow_and_wait(world);
    const uint64_t came = world->nodes[1].core->homes->came;
    finish(world, waiting, SIM_HOME_REFUSED);
    assert_int_equal(sim_homes_holder(world, 1, 0), 0);
    sim_run(world, 2000);
    assert_int_equal(world->nodes[1].core->homes->came, came + 1);
    assert_home(world, 0, 0);
    assert_home(world, 1, 2);
}

static void test_a_loan_ends_after_a_crash(void **state) {
    struct sim_world *world = *state;
    borrow_and_wait(world);
    sim_run(world, 600); /* a checkpoint includes the loan */
    sim_node_crash(world, &world->nodes[1]);
    sim_run(world, 10000);
    assert_home(world, 0, 0);
}

static void test_a_write_that_does_not_borrow_keeps_a_borrowed_home(void **state) {
    struct sim_world *world = *state;
    const struct sim_home_call *waiting = borrow_and_wait(world);
    assert_in_range(write_at(world, 1), 1, 2);
    finish(world, waiting, SIM_HOME_REFUSED);
    sim_run(world, 2000);
    assert_home(world, 0, 1);
}

/* Also the lender borrows, and every write needs the homes of three regions. */
static void test_borrowers_take_turns(void **state) {
    struct sim_world *world = *state;
    const struct sim_home_call *calls[NODES];
    for (uint32_t i = 0; i < NODES; i++) {
        const struct sim_home_call own = {.kind = SIM_HOME_SET, .first = i, .count = 1};
        finish(world, sim_homes_call(world, &world->nodes[i], &own, 0), SIM_HOME_WRITTEN);
    }
    for (uint32_t round = 0; round < 10; round++) {
        for (uint32_t i = 0; i < NODES; i++) {
            calls[i] = borrow(world, (i + round) % NODES, SIM_THINGS);
            sim_run(world, 7 * round);
        }
        for (uint32_t i = 0; i < NODES; i++) {
            assert_in_range(finish(world, calls[i], SIM_HOME_WRITTEN), 1, NODES * (4 * GS_HOME_STAY_MS + 4 * FAR_MS));
        }
    }
    sim_run(world, 2000);
    for (uint32_t i = 0; i < NODES; i++) {
        assert_home(world, i, i);
    }
}

static void test_the_home_of_a_retired_borrower_returns(void **state) {
    struct sim_world *world = *state;
    write_at(world, 0);
    borrow(world, 2, 1);
    sim_run(world, FAR_MS + 10);
    sim_set_links(world, &world->nodes[2], UINT64_MAX, true);
    assert_int_equal(sim_homes_holder(world, 0, 0), UINT32_MAX);
    sim_order_retirement(world, &world->nodes[0]);
    sim_run(world, 40000);
    assert_int_equal(sim_homes_holder(world, 1, 0), 0);
}

/* Node 0 writes the first aggregate every 200 ms, and never waits. */
static void play(struct sim_world *world, uint64_t for_ms) {
    for (const uint64_t end_ms = world->now_ms + for_ms; world->now_ms < end_ms;) {
        assert_in_range(write_at(world, 0), 1, 2);
    }
}

/* From now on, each commit of node 1 takes 20 s. */
static void slow_down(struct sim_world *world) {
    write_at(world, 0);
    world->nodes[1].slow_disk_ms = 20000;
}

/* Node 1 then requests homes whatever its store does, as release 0.7 would. */
static void hide_backlog(struct sim_world *world) {
    world->nodes[1].core->log.sealed_mono_ms = world->now_ms;
}

static void test_a_slow_store_takes_no_home_that_is_in_use(void **state) {
    struct sim_world *world = *state;
    slow_down(world);
    play(world, 1500);
    const struct sim_home_call *strays[] = {begin(world, 1, SIM_HOME_SET, 0), borrow(world, 1, 1)};
    play(world, 1000);
    for (size_t i = 0; i < 2; i++) {
        assert_in_range(finish(world, strays[i], SIM_HOME_REFUSED), 0, 20);
        assert_true(strays[i]->is_declined);
    }
    assert_int_equal(world->nodes[1].core->homes->refused, 0);

    world->nodes[1].slow_disk_ms = 0;
    play(world, 20000);
    assert_in_range(write_at(world, 1), 2 * FAR_MS, 2 * FAR_MS + 10);
}

static void test_the_holder_declines_a_region_that_lags(void **state) {
    struct sim_world *world = *state;
    slow_down(world);
    play(world, 7000);
    for (uint64_t round = 0; round < 2; round++) { /* the second request finds the confirmation overdue */
        hide_backlog(world);
        const struct sim_home_call *stray = round == 0 ? begin(world, 1, SIM_HOME_SET, 0) : borrow(world, 1, 1);
        while (stray->command != NULL) {
            hide_backlog(world);
            play(world, 1);
        }
        assert_in_range(finish(world, stray, SIM_HOME_REFUSED), 2 * FAR_MS,
                        (round == 0 ? GS_HOME_LAG_MS : 0) + 4 * FAR_MS + 20);
        assert_true(stray->is_declined);
    }
    assert_in_range(write_at(world, 2), 2 * FAR_MS, 2 * FAR_MS + 10);
}

/* The burst is only a moment old, so its size must reveal the lag. */
static void test_a_fresh_backlog_counts(void **state) {
    struct sim_world *world = *state;
    slow_down(world);
    const struct sim_home_call burst = {
        .kind = SIM_HOME_SET, .first = 1, .count = 1, .batch_of = {.events = 4, .ballast = 100000}};
    finish(world, sim_homes_call(world, &world->nodes[2], &burst, 0), SIM_HOME_WRITTEN);
    sim_run(world, 2 * FAR_MS);
    const struct sim_home_call *stray = begin(world, 1, SIM_HOME_SET, 0);
    play(world, 2000);
    assert_in_range(finish(world, stray, SIM_HOME_REFUSED), 1, GS_HOME_LAG_MS + 30);
}

static void test_a_long_wait_outlasts_the_lag(void **state) {
    struct sim_world *world = *state;
    slow_down(world);
    world->nodes[1].slow_disk_ms = 5000;
    play(world, 2000);
    world->nodes[1].slow_disk_ms = 0;
    const struct sim_home_call *patient =
        sim_homes_call(world, &world->nodes[1], &(struct sim_home_call){.kind = SIM_HOME_SET, .count = 1}, 6000);
    play(world, 2500);
    finish(world, patient, SIM_HOME_WRITTEN);
}

static void test_an_idle_home_moves_to_a_region_that_lags(void **state) {
    struct sim_world *world = *state;
    slow_down(world);
    write_at(world, 0);
    sim_run(world, GS_HOME_IN_USE_MS + 9500); /* the clocks differ */
    begin(world, 1, SIM_HOME_SET, 0);
    sim_run(world, 4 * FAR_MS);
    assert_int_equal(sim_homes_holder(world, 0, 0), 1);
}

static void test_an_operator_takes_a_home_to_a_region_that_lags(void **state) {
    struct sim_world *world = *state;
    slow_down(world);
    play(world, 3000);
    begin(world, 1, SIM_HOME_MOVE, 2);
    sim_run(world, 4 * FAR_MS);
    assert_int_equal(sim_homes_holder(world, 0, 0), 1);
}

static void test_a_loan_returns_to_a_region_that_lags(void **state) {
    struct sim_world *world = *state;
    write_at(world, 1);
    const struct sim_home_call *loan = borrow(world, 0, 1);
    sim_run(world, FAR_MS + 5);
    world->nodes[1].slow_disk_ms = 20000;
    finish(world, loan, SIM_HOME_WRITTEN);
    assert_int_equal(sim_homes_holder(world, 0, 0), 1);
}

/* Megabytes are always in flight to the distant region, which stores them quickly. */
static void test_a_distant_region_does_not_lag(void **state) {
    enum { OCEAN_MS = 300 };
    struct sim_world *world = *state;
    const struct sim_home_call busy = {
        .kind = SIM_HOME_SET, .first = 1, .count = 1, .batch_of = {.events = 1, .ballast = 150000}};
    const struct sim_home_call *far = NULL;
    write_at(world, 0);
    set_distance(world, OCEAN_MS);
    sim_run(world, 2000);
    for (uint32_t i = 0; i < 40; i++) {
        sim_homes_call(world, &world->nodes[0], &busy, 0);
        sim_run(world, 50);
        far = i == 24 ? begin(world, 1, SIM_HOME_SET, 0) : far;
    }
    assert_in_range(finish(world, far, SIM_HOME_WRITTEN), 2 * OCEAN_MS, 2 * OCEAN_MS + 20);
}

#define SCENE(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)

int main(void) {
    const struct CMUnitTest tests[] = {
        SCENE(test_one_round_trip_and_then_none),
        SCENE(test_a_home_goes_at_once_after_a_rest),
        SCENE(test_it_does_not_flap),
        SCENE(test_a_clock_that_is_ahead_starves_nobody),
        SCENE(test_regions_take_turns),
        SCENE(test_batches_take_turns_as_wholes),
        SCENE(test_a_large_batch_asks_for_each_home_a_few_times),
        SCENE(test_a_far_region_does_not_run_after_the_home),
        cmocka_unit_test_setup_teardown(test_a_write_keeps_its_turn_while_it_loads, open_cold, close_world),
        cmocka_unit_test_setup_teardown(test_a_loading_write_precedes_younger_ones, open_cold, close_world),
        cmocka_unit_test_setup_teardown(test_a_write_goes_on_when_another_has_read_its_state, open_cold, close_world),
        SCENE(test_a_batch_keeps_its_turn_until_there_is_room),
        cmocka_unit_test(test_every_write_ends_in_time),
        SCENE(test_no_home_goes_to_who_has_had_it),
        SCENE(test_a_late_question_takes_no_home_back),
        SCENE(test_no_home_goes_to_who_is_gone),
        SCENE(test_two_do_not_wait_for_each_other),
        SCENE(test_a_dead_home_is_named_within_a_second),
        SCENE(test_a_large_batch_waits_for_a_busy_region),
        cmocka_unit_test_setup_teardown(test_a_query_for_the_newest_state_does_not_block_the_home, open_cold,
                                        close_world),
        SCENE(test_those_that_wait_leave_threads_to_others),
        SCENE(test_the_newest_from_far_away),
        SCENE(test_the_newest_is_waited_for),
        SCENE(test_the_newest_after_a_way_round),
        SCENE(test_an_empty_disk_is_told),
        SCENE(test_a_write_keeps_its_home_while_it_waits_for_rights),
        cmocka_unit_test_setup_teardown(test_an_announced_round_ends_if_no_member_has_it, open_plain, close_world),
        SCENE(test_a_thing_ends_in_time_wherever_it_is),
        cmocka_unit_test_setup_teardown(test_expiry_does_not_block_on_the_home, open_cold, close_world),
        SCENE(test_a_loan_ends_in_the_commit_of_its_write),
        SCENE(test_loans_that_exceed_a_batch_end_in_the_same_commit),
        SCENE(test_a_write_that_times_out_returns_its_homes),
        SCENE(test_a_loan_ends_after_a_crash),
        cmocka_unit_test_setup_teardown(test_a_loan_ends_after_a_crash, open_cold, close_world),
        SCENE(test_a_write_that_does_not_borrow_keeps_a_borrowed_home),
        SCENE(test_borrowers_take_turns),
        SCENE(test_the_home_of_a_retired_borrower_returns),
        SCENE(test_a_slow_store_takes_no_home_that_is_in_use),
        SCENE(test_the_holder_declines_a_region_that_lags),
        SCENE(test_a_fresh_backlog_counts),
        SCENE(test_a_long_wait_outlasts_the_lag),
        SCENE(test_an_idle_home_moves_to_a_region_that_lags),
        SCENE(test_an_operator_takes_a_home_to_a_region_that_lags),
        SCENE(test_a_loan_returns_to_a_region_that_lags),
        SCENE(test_a_distant_region_does_not_lag),
        SCENE(test_a_retired_region_rests),
        SCENE(test_a_retired_region_still_knows_what_is_overruled),
        cmocka_unit_test_setup_teardown(test_who_has_stopped_stays_so, open_plain, close_world),
        cmocka_unit_test_setup_teardown(test_no_write_precedes_the_agreement, open_plain, close_world),
        cmocka_unit_test_setup_teardown(test_the_first_write_waits_for_the_agreement, open_plain, close_world),
    };
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
