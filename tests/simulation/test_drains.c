/* Drains in scenarios without random faults: one for each step of the argument in node/core/drain/drain.h, and what
 * must go on while a drained region is stopped, or an heir acts for a closed origin. Region 0 begins with 100 gold and
 * the home of a thing. */
#include "node/core/storage.h"
#include "tests/simulation/chain_players.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/drains.h"
#include "tests/simulation/homes.h"

#include <globalstate/json.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

enum { NODES = 3, ALL = (1 << NODES) - 1, SETTLE_MS = 8000 };

static const struct gs_slice gold = {(const uint8_t *)"gold", 4};
static const struct gs_slice purse = {(const uint8_t *)SIM_PURSE, sizeof SIM_PURSE - 1};

/* Returns the error of a write of one op to t/0, or else to purse/NUMBER. */
static int write_to(struct sim_world *world, uint32_t node, int number, struct gs_op op, int64_t by) {
    char id[16];
    const int id_length = snprintf(id, sizeof id, "%d", number);
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_buffer value = {0};
    gs_write_int(&value, by);
    op.path = (struct gs_path){.depth = 1, .names = &gold};
    op.value = gs_slice_make(value.bytes, op.kind == GS_OP_CREATE ? 0 : value.length);
    const struct gs_write_change change = {.aggregate_type = number == 0 ? gs_slice_make("t", 1) : purse,
                                           .aggregate_id = gs_slice_make(id, (size_t)id_length),
                                           .kind = op.kind == GS_OP_UNSET ? GS_WRITE_DELETE : GS_WRITE_OPS,
                                           .ops = &op,
                                           .op_count = op.kind == GS_OP_UNSET ? 0 : 1};
    struct gs_write_change *copy = gs_arena_copy(&command->arena, &change, sizeof change);
    const struct gs_write write = {.event_type = gold, .change_count = 1, .changes = copy};
    command->request.write.writes = &write;
    command->request.write.count = 1;
    command->wait_ms = 1000;
    command->waits_max = 100;
    command->owner = &world->asked;
    sim_node_step(world, &world->nodes[node], &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
    for (int ms = 0; command->owner != NULL && ms < SETTLE_MS; ms++) {
        sim_run(world, 1);
    }
    assert_string_equal(world->failure, "");
    assert_null(command->owner);
    int error = command->error != 0 ? command->error : command->result.write.items[0].error;
    gs_command_free(command);
    gs_buffer_close(&value);
    return error;
}

static int write_op(struct sim_world *world, uint32_t node, struct gs_op op, int64_t by) {
    return write_to(world, node, 0, op, by);
}

static int spend(struct sim_world *world, uint32_t node, int64_t amount) {
    return write_op(world, node, (struct gs_op){.kind = GS_OP_INCREMENT}, -amount);
}

static bool writes_thing(struct sim_world *world, uint32_t node, uint32_t thing) {
    const struct sim_home_call *made = sim_homes_call(
        world, &world->nodes[node], &(struct sim_home_call){.kind = SIM_HOME_SET, .first = thing, .count = 1}, 0);
    while (made->command != NULL && !world->failed) {
        sim_run(world, 1);
    }
    return made->outcome == SIM_HOME_WRITTEN;
}

static int open_world(void **state) {
    const struct sim_plan plan = {
        .seed = 7, .nodes = NODES, .delay_ms_max = 1, .disk_ms_max = 1, .homes = true, .rights = true};
    struct sim_world *world = calloc(1, sizeof *world);
    *state = world;
    sim_world_open(world, &plan);
    world->homes = calloc(1, sizeof *world->homes);
    world->homes->scripted = true;
    sim_run(world, 2000);
    sim_homes_declare(world, &world->nodes[0]);
    sim_run(world, 3000);
    const struct gs_op create = {.kind = GS_OP_CREATE, .type = GS_TYPE_BOUNDED_COUNTER, .initial = 100};
    assert_int_equal(write_op(world, 0, create, 0), 0);
    assert_true(writes_thing(world, 0, 0));
    sim_run(world, 500);
    return 0;
}

static int close_world(void **state) {
    struct sim_world *world = *state;
    assert_string_equal(world->failure, "");
    sim_world_close(world);
    free(world);
    return 0;
}

static int ask(struct sim_world *world, uint32_t node, bool ends, uint32_t other, enum gs_drain_stage *ret_stage) {
    char region[32];
    const int length = snprintf(region, sizeof region, "region-%u", other);
    const struct gs_drain_request request = {.ends = ends, .region = gs_slice_make(region, (size_t)length)};
    return sim_drain_request(world, &world->nodes[node], &request, ret_stage);
}

/* The drain is written and not yet stored. */
static void begin(struct sim_world *world, uint32_t node, uint32_t to) {
    enum gs_drain_stage stage;
    assert_int_equal(ask(world, node, false, to, &stage), 0);
    assert_int_equal(stage, GS_DRAIN_PENDING);
}

static void drain(struct sim_world *world, uint32_t node, uint32_t to) {
    enum gs_drain_stage stage;
    begin(world, node, to);
    sim_run(world, 20);
    assert_int_equal(ask(world, node, false, to, &stage), 0);
    assert_int_equal(stage, GS_DRAIN_DONE);
}

static void recall(struct sim_world *world, uint32_t at, uint32_t region) {
    enum gs_drain_stage stage;
    assert_int_equal(ask(world, at, true, region, &stage), 0);
}

static bool is_draining(const struct sim_world *world, uint32_t node) {
    return gs_core_is_draining(world->nodes[node].core);
}

static void cut(struct sim_world *world, uint32_t node, uint64_t from, bool is_cut) {
    sim_set_links(world, &world->nodes[node], from, is_cut);
}

static void stop(struct sim_world *world, uint32_t node) {
    sim_node_crash(world, &world->nodes[node]);
    world->nodes[node].epoch++; /* cancels its automatic restart */
}

static void start(struct sim_world *world, uint32_t node, bool is_takeover) {
    sim_node_start(world, &world->nodes[node]);
    world->nodes[node].core->config.recalls_drains_before_ms = is_takeover ? 0 : UINT64_MAX;
}

/* NULL: with an empty disk. */
static void replace_disk(struct sim_world *world, uint32_t index, const struct sim_disk *backup) {
    struct sim_node *node = &world->nodes[index];
    stop(world, index);
    node->goes_on = false;
    sim_witness_move(node);
    sim_disk_clear(&node->disk);
    if (backup != NULL) {
        sim_disk_copy(&node->disk, backup);
    }
    sim_node_disk_changed(node);
    sim_forgive(world, node);
}

/* All links are restored, and all drains end. Exactly `left` gold can then be spent. */
static void finish(struct sim_world *world, int64_t left) {
    for (uint32_t i = 0; i < NODES; i++) {
        cut(world, i, ALL, false);
    }
    sim_run(world, SETTLE_MS);
    for (uint32_t i = 0; i < NODES; i++) {
        recall(world, 2, i);
    }
    sim_run(world, SETTLE_MS);
    assert_true(sim_drains_done(world));
    assert_int_equal(spend(world, 0, left + 1), GS_EBOUND);
    assert_int_equal(left > 0 ? spend(world, 0, left) : 0, 0);
    assert_true(writes_thing(world, 0, 0));
    sim_run(world, SETTLE_MS);
    assert_true(sim_all_agree(world));
    sim_homes_judge(world, &world->nodes[0]);
}

static void test_nothing_waits_for_a_drained_region(void **state) {
    struct sim_world *world = *state;
    drain(world, 0, 1);
    stop(world, 0);
    assert_int_equal(spend(world, 2, 60), 0);
    assert_int_equal(spend(world, 1, 30), 0);
    for (uint32_t thing = 0; thing < SIM_THINGS; thing++) {
        assert_true(writes_thing(world, 2, thing));
        assert_true(writes_thing(world, 1, thing));
    }
    start(world, 0, false);
    sim_run(world, 3000);
    assert_false(is_draining(world, 0));
    finish(world, 10);
}

static void test_what_was_not_used_returns(void **state) {
    struct sim_world *world = *state;
    drain(world, 0, 1);
    assert_true(writes_thing(world, 1, 0));
    recall(world, 0, 0);
    sim_run(world, 2000);
    cut(world, 0, ALL, true);
    assert_int_equal(spend(world, 0, 100), 0);
    assert_true(writes_thing(world, 1, 0));
    finish(world, 0);
}

static void test_grants_stay_with_the_region_that_spent(void **state) {
    struct sim_world *world = *state;
    drain(world, 0, 1);
    assert_int_equal(spend(world, 1, 10), 0);
    recall(world, 0, 0);
    sim_run(world, SETTLE_MS);
    assert_false(is_draining(world, 0));
    assert_true(gs_keeper_is_self(world->nodes[1].core, gs_slice_make("t", 1), gs_slice_make("0", 1)));
}

/* Step 1. Neither a client nor a request for rights that was on its way makes the drained region use them. */
static void test_the_origin_stops_first(void **state) {
    struct sim_world *world = *state;
    const struct gs_slice type = {(const uint8_t *)SIM_THING, sizeof SIM_THING - 1};
    const gs_origin third = gs_core_origin(world->nodes[2].core);
    drain(world, 0, 1);
    assert_int_equal(spend(world, 0, 1), GS_EDRAINING);
    assert_int_equal(gs_home_give(world->nodes[0].core, type, gs_slice_make("0", 1), &third), GS_EBUSY);
    finish(world, 100);
}

/* Step 2. */
static void test_a_restart_waits_for_the_actor(void **state) {
    struct sim_world *world = *state;
    drain(world, 0, 1);
    stop(world, 0);
    cut(world, 1, 1 << 0 | 1 << 2, true);
    start(world, 0, false);
    sim_run(world, SETTLE_MS);
    assert_int_equal(spend(world, 0, 100), GS_EDRAINING);
    assert_int_equal(spend(world, 1, 100), 0);
    finish(world, 0);
}

/* Step 2. The end is still on its way. */
static void test_the_actor_stops_when_it_ends_the_drain(void **state) {
    struct sim_world *world = *state;
    drain(world, 0, 1);
    recall(world, 1, 0);
    for (int ms = 0; ms < SETTLE_MS && world->nodes[1].core->drains->open_count > 0; ms++) {
        sim_run(world, 1);
    }
    cut(world, 1, ALL, true);
    assert_int_equal(spend(world, 1, 100), GS_EBOUND);
    finish(world, 100);
}

/* Step 3. */
static void test_a_chain_has_one_actor(void **state) {
    struct sim_world *world = *state;
    enum gs_drain_stage stage;
    drain(world, 0, 1);
    assert_int_equal(spend(world, 1, 10), 0);
    drain(world, 1, 2);
    assert_int_equal(ask(world, 2, false, 0, &stage), GS_ELASTREGION);
    cut(world, 2, ALL, true);
    assert_int_equal(spend(world, 2, 50), 0);
    assert_true(writes_thing(world, 2, 0));
    cut(world, 2, ALL, false);
    recall(world, 2, 0);
    sim_run(world, SETTLE_MS);
    assert_false(is_draining(world, 0));
    assert_true(is_draining(world, 1));
    finish(world, 40);
}

/* Step 3: only the region at the end of the path may take rights over. */
static void test_a_third_region_has_to_ask(void **state) {
    struct sim_world *world = *state;
    drain(world, 0, 1);
    cut(world, 2, ALL, true);
    assert_int_equal(spend(world, 2, 100), GS_EBOUND);
    assert_false(writes_thing(world, 2, 0));
    assert_int_equal(spend(world, 1, 100), 0);
    finish(world, 0);
}

/* Step 4. */
static void test_a_backup_from_before_the_drain(void **state) {
    struct sim_world *world = *state;
    struct sim_node *node = &world->nodes[0];
    sim_disk_copy(&node->backup, &node->disk);
    drain(world, 0, 1);
    replace_disk(world, 0, &node->backup);
    cut(world, 0, ALL, true);
    start(world, 0, true);
    sim_run(world, 3000);
    assert_int_equal(spend(world, 0, 1), GS_EBOUND);
    cut(world, 0, ALL, false);
    sim_run(world, 2 * (uint64_t)SETTLE_MS);
    assert_int_equal(node->core->closings->closed_count, 1);
    assert_true(is_draining(world, 0));
    stop(world, 0);
    assert_int_equal(spend(world, 2, 70), 0);
    for (uint32_t thing = 0; thing < SIM_THINGS; thing++) {
        assert_true(writes_thing(world, 2, thing));
    }
    start(world, 0, false);
    finish(world, 30);
}

/* Step 4. The new incarnation of the actor acts only once its predecessor's writes are final. */
static void test_the_actor_loses_its_disk(void **state) {
    struct sim_world *world = *state;
    drain(world, 0, 1);
    assert_true(writes_thing(world, 1, 0));
    sim_run(world, 100);
    replace_disk(world, 1, NULL);
    start(world, 1, false);
    sim_run(world, 2 * (uint64_t)SETTLE_MS);
    stop(world, 0);
    assert_int_equal(spend(world, 1, 70), 0);
    start(world, 0, false);
    finish(world, 30);
}

/* Step 4. Region 0 is the heir of the retired region 2, whose rights region 1 has borrowed. */
static void test_an_heir_waits_for_the_actor(void **state) {
    struct sim_world *world = *state;
    assert_int_equal(write_op(world, 2, (struct gs_op){.kind = GS_OP_INCREMENT}, 50), 0);
    drain(world, 2, 1);
    stop(world, 2);
    world->plan.retires = true;
    sim_order_retirement(world, &world->nodes[0]);
    for (int ms = 0; ms < SETTLE_MS && world->nodes[0].core->closings->closed_count == 0; ms++) {
        sim_run(world, 1);
    }
    assert_int_equal(world->nodes[0].core->closings->closed_count, 1);
    cut(world, 0, ALL, true);
    sim_run(world, 1000);
    assert_int_equal(spend(world, 0, 150), GS_EBOUND);
    assert_int_equal(spend(world, 1, 20), 0);
    cut(world, 0, ALL, false);
    sim_run(world, SETTLE_MS);
    assert_true(sim_drains_done(world));
    assert_true(sim_all_closed(world));
    assert_int_equal(spend(world, 0, 131), GS_EBOUND);
    assert_int_equal(spend(world, 0, 130), 0);
}

static struct gs_takeover *takeover_of(struct sim_world *world, uint32_t node) {
    return &world->nodes[node].core->closings->takeover;
}

static void start_without_walk(struct sim_world *world, uint32_t node) {
    start(world, node, false);
    takeover_of(world, node)->resume_mono_ms = UINT64_MAX;
    sim_run(world, SETTLE_MS);
}

static void restore_without_walk(struct sim_world *world) {
    sim_disk_copy(&world->nodes[0].backup, &world->nodes[0].disk);
    replace_disk(world, 0, &world->nodes[0].backup);
    start_without_walk(world, 0);
    assert_int_equal(world->nodes[0].core->closings->closed_count, 1);
    assert_false(sim_all_closed(world));
}

/* The heir of a closed origin is its actor, so no region waits for the walk of node/core/closing/takeover.c. */
static void test_a_restored_region_inherits_on_demand(void **state) {
    struct sim_world *world = *state;
    restore_without_walk(world);
    takeover_of(world, 0)->is_due = false; /* as after a start with an outdated note */
    assert_true(writes_thing(world, 0, 0));
    assert_true(writes_thing(world, 2, 0));
    assert_int_equal(spend(world, 0, 101), GS_EBOUND);
    assert_int_equal(spend(world, 1, 70), 0);
    finish(world, 30);
}

static void test_only_the_heir_of_a_retired_region_inherits_on_demand(void **state) {
    struct sim_world *world = *state;
    assert_int_equal(write_op(world, 2, (struct gs_op){.kind = GS_OP_INCREMENT}, 50), 0);
    assert_true(writes_thing(world, 2, 0));
    sim_run(world, 500);
    stop(world, 2);
    world->plan.retires = true;
    takeover_of(world, 0)->resume_mono_ms = UINT64_MAX;
    sim_order_retirement(world, &world->nodes[0]);
    sim_run(world, SETTLE_MS);
    cut(world, 0, ALL, true);
    assert_int_equal(spend(world, 1, 1), GS_EBOUND);
    assert_false(writes_thing(world, 1, 0));
    assert_int_equal(spend(world, 0, 151), GS_EBOUND);
    assert_int_equal(spend(world, 0, 150), 0);
    assert_true(writes_thing(world, 0, 0));
}

static void test_a_start_repeats_only_an_unfinished_walk(void **state) {
    struct sim_world *world = *state;
    world->healed = true; /* no note is lost */
    restore_without_walk(world);
    stop(world, 0);
    start(world, 0, false);
    sim_run(world, 2 * (uint64_t)SETTLE_MS);
    assert_true(sim_all_closed(world));
    drain(world, 0, 1); /* a start reviews all drains */
    finish(world, 100);
    for (uint32_t i = 0; i < NODES; i++) {
        stop(world, i);
        start_without_walk(world, i);
        assert_false(takeover_of(world, i)->is_due);
    }
    assert_int_equal(world->nodes[0].core->closings->closed_count, 1);
}

enum { PURSES = 60, DELETED_PURSES = 10 };

/* Creates purse/FIRST and so on in `node`, and stops it. Region 1 then deletes the first few. */
static void leave_purses(struct sim_world *world, uint32_t node, int first, int count) {
    const struct gs_op create = {.kind = GS_OP_CREATE, .type = GS_TYPE_BOUNDED_COUNTER};
    for (int i = first; i < first + count; i++) {
        assert_int_equal(write_to(world, node, i, create, 0), 0);
        assert_int_equal(write_to(world, node, i, (struct gs_op){.kind = GS_OP_INCREMENT}, 5), 0);
    }
    sim_run(world, 500);
    stop(world, node);
    for (int i = first; i < first + DELETED_PURSES; i++) {
        assert_int_equal(write_to(world, 1, i, (struct gs_op){.kind = GS_OP_UNSET}, 0), 0);
    }
}

static int count_undeleted(const struct sim_world *world, int first) {
    int count = 0;
    for (int i = first; i < first + DELETED_PURSES; i++) {
        char id[16];
        const struct gs_slice name = gs_slice_make(id, (size_t)snprintf(id, sizeof id, "%d", i));
        count += gs_home_aggregate_exists(gs_cell_find(world->nodes[1].core, purse, name));
    }
    return count;
}

/* Region 0 inherits its own purses, and later those of region 2. */
static void test_a_long_walk_is_slow_except_for_deleted_counters(void **state) {
    struct sim_world *world = *state;
    leave_purses(world, 0, 1, PURSES);
    start(world, 0, false);
    restore_without_walk(world);
    assert_int_equal(count_undeleted(world, 1), DELETED_PURSES);
    takeover_of(world, 0)->cost_ms = UINT32_MAX; /* as after many other aggregates */
    takeover_of(world, 0)->resume_mono_ms = 0;
    sim_run(world, 2000);
    assert_int_equal(count_undeleted(world, 1), 0);
    assert_false(sim_all_closed(world));

    takeover_of(world, 0)->resume_mono_ms = UINT64_MAX;
    leave_purses(world, 2, 1000, DELETED_PURSES);
    world->plan.retires = true;
    sim_order_retirement(world, &world->nodes[0]);
    sim_run(world, SETTLE_MS);
    assert_int_equal(count_undeleted(world, 1000), DELETED_PURSES);
    takeover_of(world, 0)->resume_mono_ms = 0;
    sim_run(world, 2000);
    assert_int_equal(count_undeleted(world, 1000), 0);
    assert_false(sim_all_closed(world));
    sim_run(world, 2 * (uint64_t)SETTLE_MS);
    assert_true(sim_all_closed(world));
}

/* Step 4. The drain reaches the disk and no other region. */
static void test_a_crash_in_the_middle(void **state) {
    struct sim_world *world = *state;
    begin(world, 0, 1);
    cut(world, 0, ALL, true);
    sim_run(world, 100);
    stop(world, 0);
    start(world, 0, false);
    sim_run(world, 3000);
    assert_true(is_draining(world, 0));
    assert_int_equal(spend(world, 1, 1), GS_EBOUND);
    cut(world, 0, ALL, false);
    sim_run(world, SETTLE_MS);
    assert_false(is_draining(world, 0));
    finish(world, 100);
}

/* Step 5. */
static void test_all_regions_drain_at_once(void **state) {
    struct sim_world *world = *state;
    uint32_t writers = 0;
    for (uint32_t i = 0; i < NODES; i++) {
        begin(world, i, (i + 1) % NODES);
    }
    sim_run(world, 2000);
    for (uint32_t i = 0; i < NODES; i++) {
        writers += spend(world, i, 60) == 0 ? 1 : 0;
        assert_int_equal(world->nodes[i].core->drains->open_count, NODES - 1);
    }
    assert_int_equal(writers, 1);
    finish(world, 40);
}

static void test_a_peer_cannot_take_rights_without_a_drain(void **state) {
    struct sim_world *world = *state;
    const gs_origin owner = gs_core_origin(world->nodes[0].core);
    drain(world, 0, 1);
    struct gs_drain *seen = &world->nodes[2].core->drains->list[0];
    assert_true(gs_origin_equal(&seen->of, &owner));
    seen->to = gs_core_origin(world->nodes[2].core); /* a member that misbehaves */
    cut(world, 2, ALL, true);
    assert_int_equal(spend(world, 2, 100), 0);
    seen->to = gs_core_origin(world->nodes[1].core);
    cut(world, 2, ALL, false);
    sim_run(world, 2000);
    assert_int_equal(world->nodes[1].core->stats.held, 1);
    assert_int_equal(spend(world, 1, 100), 0);
}

static void test_a_peer_cannot_end_a_drain_unless_it_is_the_actor(void **state) {
    struct sim_world *world = *state;
    drain(world, 0, 1);
    struct gs_drain *seen = &world->nodes[2].core->drains->list[0];
    seen->to = gs_core_origin(world->nodes[2].core);
    seen->recalled = seen->number;
    for (int ms = 0; ms < SETTLE_MS && gs_drain_is_open(seen); ms += 10) {
        sim_node_step(world, &world->nodes[2], &(struct gs_core_event){.type = GS_CORE_TICK});
        seen->to = gs_core_origin(world->nodes[1].core); /* hides it from the check one-actor */
        sim_run(world, 10);
        seen->to = gs_core_origin(world->nodes[2].core);
    }
    sim_run(world, 2000);
    assert_int_equal(world->nodes[0].core->stats.held, 1);
    assert_true(is_draining(world, 0));
}

/* The deletion crosses the drain, so only the actor can spend the drained region's share. */
static void test_a_deleted_counter_disappears(void **state) {
    struct sim_world *world = *state;
    world->links[0][1].slow_ms = world->links[0][2].slow_ms = 300;
    begin(world, 0, 1);
    assert_int_equal(write_op(world, 2, (struct gs_op){.kind = GS_OP_UNSET}, 0), 0);
    sim_run(world, 3000);
    const struct gs_cell *cell = gs_cell_find(world->nodes[2].core, gs_slice_make("t", 1), gs_slice_make("0", 1));
    assert_false(gs_home_aggregate_exists(cell));
}

static void test_a_drain_needs_all_members(void **state) {
    struct sim_world *world = *state;
    enum gs_drain_stage stage;
    cut(world, 2, 1 << 0 | 1 << 1, true);
    assert_int_equal(ask(world, 0, false, 1, &stage), 0); /* the search for another path has just begun */
    assert_int_equal(stage, GS_DRAIN_NONE);
    sim_run(world, 500);
    assert_int_equal(ask(world, 0, false, 1, &stage), GS_ENOTLINKED);
    assert_int_equal(spend(world, 0, 1), 0);
}

static void test_a_drain_is_done_when_all_have_it(void **state) {
    struct sim_world *world = *state;
    enum gs_drain_stage stage;
    world->links[0][2].slow_ms = world->links[1][2].slow_ms = 300;
    begin(world, 0, 1);
    sim_run(world, 250);
    assert_int_equal(ask(world, 0, false, 1, &stage), 0);
    assert_int_equal(stage, GS_DRAIN_PENDING);
    sim_run(world, 450);
    assert_int_equal(ask(world, 0, false, 1, &stage), 0);
    assert_int_equal(stage, GS_DRAIN_DONE);
}

/* The actor and a third region borrow it. */
static void test_a_borrowed_home_returns_to_a_drained_region(void **state) {
    struct sim_world *world = *state;
    const struct sim_home_call wanted = {.kind = SIM_HOME_SET, .count = 1, .borrows = true};
    drain(world, 0, 1);
    for (uint32_t i = 0; i < 4; i++) {
        const struct sim_home_call *made = sim_homes_call(world, &world->nodes[1 + i % 2], &wanted, 0);
        sim_run(world, 500);
        assert_int_equal(made->outcome, SIM_HOME_WRITTEN);
        assert_int_equal(sim_homes_holder(world, 0, 0), 0);
    }
}

#define SCENE(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)

int main(void) {
    const struct CMUnitTest tests[] = {
        SCENE(test_nothing_waits_for_a_drained_region),
        SCENE(test_what_was_not_used_returns),
        SCENE(test_a_borrowed_home_returns_to_a_drained_region),
        SCENE(test_grants_stay_with_the_region_that_spent),
        SCENE(test_the_origin_stops_first),
        SCENE(test_a_restart_waits_for_the_actor),
        SCENE(test_the_actor_stops_when_it_ends_the_drain),
        SCENE(test_a_chain_has_one_actor),
        SCENE(test_a_third_region_has_to_ask),
        SCENE(test_a_backup_from_before_the_drain),
        SCENE(test_the_actor_loses_its_disk),
        SCENE(test_an_heir_waits_for_the_actor),
        SCENE(test_a_restored_region_inherits_on_demand),
        SCENE(test_only_the_heir_of_a_retired_region_inherits_on_demand),
        SCENE(test_a_start_repeats_only_an_unfinished_walk),
        SCENE(test_a_long_walk_is_slow_except_for_deleted_counters),
        SCENE(test_a_crash_in_the_middle),
        SCENE(test_all_regions_drain_at_once),
        SCENE(test_a_peer_cannot_take_rights_without_a_drain),
        SCENE(test_a_peer_cannot_end_a_drain_unless_it_is_the_actor),
        SCENE(test_a_deleted_counter_disappears),
        SCENE(test_a_drain_needs_all_members),
        SCENE(test_a_drain_is_done_when_all_have_it),
    };
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
