/* Splits: scenarios for the inheritance of homes, rights and timers, and seeded runs that split clusters under faults.
 *
 * usage: test_splits [--seeds COUNT] [--first SEED] [--verbose] */
#include "node/core/check.h"
#include "node/core/storage.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/drains.h"
#include "tests/simulation/options.h"
#include "tests/simulation/sessions.h"
#include "tests/simulation/split_feed.h"
#include "tests/simulation/split_model.h"
#include "tests/simulation/splits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

enum {
    INHERIT_MS = 45000, /* leaves a real node 15 s of the promised minute */
    SETTLE_MS = 240000,
    TIMERS_MS = 30000, /* the longest delay of a timer, plus the difference between two clocks */
    FLOOR_SEEDS = 12   /* fewer runs can miss a floor by chance */
};

static uint64_t first_seed = 1, seed_count = 4;
static bool is_verbose;

/* In a scenario, the last region has the home of player 2 and a timer that is due during the split. With three regions,
 * it also has the player's rights. */
enum { PLAYER = 2, NEW_PLAYER = 4 };

struct scenario {
    struct sim_game game;
    struct sim_world *world;
};

static int call(struct scenario *scenario, uint32_t node, enum sim_game_kind kind, uint32_t player, int64_t amount) {
    return sim_game_call(&scenario->game, scenario->world, node,
                         (struct sim_game_call){.kind = kind, .player = player, .other = player, .amount = amount});
}

static struct scenario *open_scenario(uint32_t nodes) {
    struct scenario *scenario = calloc(1, sizeof *scenario);
    assert_non_null(scenario);
    scenario->world = sim_game_open_world((struct sim_plan){.seed = 1,
                                                            .nodes = nodes,
                                                            .delay_ms_max = 50,
                                                            .disk_ms_max = 3,
                                                            .catches_up = true,
                                                            .has_default_delays = true});
    assert_int_equal(call(scenario, nodes - 1, SIM_GAME_TIMER, PLAYER, 25000), 0);
    assert_int_equal(call(scenario, nodes - 1, SIM_GAME_GRANT, PLAYER, 0), 0);
    return scenario;
}

static void close_scenario(struct scenario *scenario) {
    sim_sessions_close(scenario->world);
    sim_game_close(&scenario->game);
    free(scenario);
}

/* Continues with shard 0 of `count`, and starts its first regions without their background takeover. */
static void split_scenario(struct scenario *scenario, uint32_t count, uint32_t started) {
    struct sim_world *predecessor = scenario->world;
    for (uint32_t i = 0; i < predecessor->plan.nodes; i++) {
        sim_split_stop(predecessor, i);
    }
    scenario->world = sim_split_become(predecessor, (struct gs_shard){0, count}, predecessor->now_ms + 1000);
    sim_sessions_close(predecessor);
    for (uint32_t i = 0; i < started; i++) {
        sim_node_start(scenario->world, &scenario->world->nodes[i]);
    }
    sim_split_suspend_takeover(scenario->world, true);
}

static uint64_t count_fired(const struct sim_world *world) {
    uint64_t fired = 0;
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        fired += world->nodes[i].core != NULL ? world->nodes[i].core->stats.timers_fired : 0;
    }
    return fired;
}

static void expect_inheritance(struct scenario *scenario, uint32_t node) {
    sim_run(scenario->world, INHERIT_MS);
    assert_int_equal(count_fired(scenario->world), 1);
    assert_int_equal(call(scenario, node, SIM_GAME_TURN, PLAYER, 0), 0);
    assert_int_equal(call(scenario, node, SIM_GAME_TURN, NEW_PLAYER, 0), 0);
    assert_int_equal(call(scenario, node, SIM_GAME_ADD, PLAYER, -SIM_GAME_FIRST_GOLD - SIM_GAME_GRANT_GOLD), 0);
    assert_int_equal(call(scenario, 0, SIM_GAME_ADD, PLAYER, -1), GS_EBOUND);
    close_scenario(scenario);
}

static void test_no_request_waits_for_the_background_takeover(void **state) {
    (void)state;
    for (uint32_t nodes = 1; nodes <= 3; nodes++) {
        for (uint32_t caller = 0; caller < nodes; caller++) {
            struct scenario *scenario = open_scenario(nodes);
            split_scenario(scenario, 2, nodes);
            expect_inheritance(scenario, caller);
        }
    }
}

static void test_nothing_is_inherited_before_the_last_region_starts(void **state) {
    struct scenario *scenario = open_scenario(3);
    (void)state;
    assert_int_equal(call(scenario, 0, SIM_GAME_TURN, 0, 0), 0);
    split_scenario(scenario, 2, 2);
    sim_run(scenario->world, 2 * (uint64_t)INHERIT_MS);
    assert_int_equal(call(scenario, 0, SIM_GAME_TURN, 0, 0), GS_EHOME);
    assert_int_equal(call(scenario, 0, SIM_GAME_ADD, 0, -1), GS_EBOUND);
    sim_node_start(scenario->world, &scenario->world->nodes[2]);
    sim_split_suspend_takeover(scenario->world, true);
    expect_inheritance(scenario, 0);
}

static void test_a_drained_region_returns(void **state) {
    struct scenario *scenario = open_scenario(3);
    struct sim_world *world = scenario->world;
    enum gs_drain_stage stage = GS_DRAIN_NONE;
    (void)state;
    assert_int_equal(sim_drain_request(world, &world->nodes[2], &(struct gs_drain_request){0}, &stage), 0);
    sim_run(world, 1000);
    assert_true(gs_core_is_draining(world->nodes[2].core));
    split_scenario(scenario, 2, 3);
    expect_inheritance(scenario, 2);
}

static void test_a_retired_region_is_not_needed(void **state) {
    struct scenario *scenario = open_scenario(3);
    (void)state;
    sim_run(scenario->world, 1000);
    sim_split_stop(scenario->world, 2);
    sim_order_retirement(scenario->world, &scenario->world->nodes[0]);
    sim_run(scenario->world, 1000);
    assert_true(scenario->world->retired);
    split_scenario(scenario, 2, 2);
    expect_inheritance(scenario, 1);
}

/* The timer is overdue at the start. Writes keep the slow disk busy, so the closing stays in an open batch for a while.
 */
static void test_a_slow_commit_does_not_postpone_timers(void **state) {
    struct scenario *scenario = open_scenario(1);
    (void)state;
    split_scenario(scenario, 2, 0);
    sim_run(scenario->world, 2 * (uint64_t)INHERIT_MS); /* a timer is tried again after as long as it is late */
    scenario->world->nodes[0].slow_disk_ms = 2000;
    sim_node_start(scenario->world, &scenario->world->nodes[0]);
    sim_split_suspend_takeover(scenario->world, true);
    const uint64_t end_ms = scenario->world->now_ms + INHERIT_MS;
    while (scenario->world->now_ms < end_ms) {
        assert_int_equal(call(scenario, 0, SIM_GAME_ADD, 0, 1), 0);
    }
    assert_int_equal(count_fired(scenario->world), 1);
    close_scenario(scenario);
}

static void test_the_background_takeover_is_throttled(void **state) {
    struct scenario *scenario = open_scenario(1);
    (void)state;
    for (int i = 0; i < 300; i++) {
        char id[SIM_SESSION_TEXT_MAX];
        (void)snprintf(id, sizeof id, "%s::%d", sim_player_id(PLAYER), i);
        sim_game_create_wallet(scenario->world, 0, id);
    }
    split_scenario(scenario, 2, 1);
    sim_run(scenario->world, INHERIT_MS);
    sim_split_suspend_takeover(scenario->world, false);
    sim_node_step(scenario->world, &scenario->world->nodes[0], &(struct gs_core_event){.type = GS_CORE_TICK});
    sim_run(scenario->world, 400);
    assert_false(sim_all_closed(scenario->world));
    sim_run(scenario->world, 400);
    assert_true(sim_all_closed(scenario->world));
    close_scenario(scenario);
}

struct totals {
    struct sim_split_cases cases;
    uint64_t diverged_splits, second_splits, late_regions, pending_events, new_origins;
    uint64_t loads, removed_records, snapshots, takeovers, drains; /* in successors */
};

struct shard {
    struct sim_world *world;
    struct gs_reach position; /* of the subscription */
    uint64_t started_ms;      /* when its last region starts */
    bool suspends_takeover;
};

/* One seeded run. */
struct run {
    struct sim_game game;
    struct sim_split_model model;
    struct sim_feed feed;
    struct shard shards[1 + 2 + 4]; /* each precedes its successors */
    uint32_t shard_count;
    struct totals *totals;
};

/* No fault loses an acknowledged write, so the checks need no exemptions. */
static struct sim_plan draw_plan(uint64_t seed) {
    struct sim_plan plan;
    sim_plan_draw(seed, seed % 13 == 0 ? 1 : 2 + (uint32_t)(seed % 3), &plan);
    plan.calls = 0;
    plan.byzantine = plan.retires = plan.mixed = plan.rules = plan.patient = false;
    plan.wiped_disks = plan.restored_disks = plan.lying_disks = plan.found_disks = false;
    plan.clock_steps = plan.clock_drift = false;
    plan.crashes = true;
    plan.partitions = plan.nodes > 1;
    plan.fault_every_ms = 300 + (plan.fault_every_ms % 1200);
    plan.drains = seed % 7 < 2;
    plan.standbys = seed % 5 < 2;
    plan.cold = seed % 11 < 4;
    plan.catches_up = seed % 17 < 8;
    plan.asides = seed % 2 == 0; /* with an even seed, retention applies to all types */
    plan.retention_ms = plan.asides ? 200 : 0;
    plan.tells = is_verbose;
    sim_options_add(&plan, SIM_OPTIONS_SHIPPED | SIM_OPTION_CLOSED);
    sim_options_print(&plan);
    return plan;
}

static void advance(const struct shard *shard, uint64_t ms) {
    if (shard->suspends_takeover) {
        sim_split_suspend_takeover(shard->world, true);
    }
    sim_run(shard->world, ms);
    assert_string_equal(shard->world->failure, "");
}

/* The subscription is slower than the players, and moves between regions. */
static void play(struct run *run, struct shard *shard, uint64_t until_ms) {
    struct sim_world *world = shard->world;
    while (world->now_ms < until_ms) {
        sim_game_play(&run->game, world);
        if (sim_chance(&world->rng, 5)) {
            sim_feed_take(&run->feed, world, (uint32_t)sim_below(&world->rng, world->plan.nodes), &shard->position, 8);
        }
        advance(shard, sim_below(&world->rng, world->plan.shard.count == 0 ? 100 : 300));
    }
}

static bool have_diverged(const struct sim_world *world) {
    bool differ = false;
    for (uint32_t i = 1; i < world->plan.nodes; i++) {
        differ = differ || !gs_vector_equal(&world->nodes[i].held, &world->nodes[0].held);
    }
    return differ;
}

/* One region may go on accepting writes as the predecessor, while the others already run as successors. */
static void split(struct run *run, struct shard *shard, uint32_t count) {
    struct sim_world *world = shard->world;
    const uint32_t last = (uint32_t)sim_below(&world->rng, world->plan.nodes);
    const uint64_t stop_ms = world->now_ms;
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        if (i != last) {
            sim_split_stop(world, i);
        }
    }
    if (world->plan.nodes > 1 && sim_chance(&world->rng, 50)) {
        play(run, shard, stop_ms + 4000);
        run->totals->late_regions++;
    }
    sim_split_stop(world, last);
    run->totals->diverged_splits += have_diverged(world);
    run->totals->second_splits += world->plan.shard.count > 0;
    const uint32_t step = world->plan.shard.count > 0 ? world->plan.shard.count : 1;
    for (uint32_t index = world->plan.shard.index; index < count; index += step) {
        struct shard *next = &run->shards[run->shard_count++];
        next->world = sim_split_become(world, (struct gs_shard){index, count}, stop_ms);
        next->started_ms = world->now_ms + 1000;
        next->suspends_takeover = sim_chance(&world->rng, 60);
        for (uint32_t i = 0; i < shard->position.count; i++) {
            gs_reach_pass(&next->position, &shard->position.heads[i].origin, shard->position.heads[i].seq);
        }
        for (uint32_t i = 0; i < world->plan.nodes; i++) {
            sim_split_start(next->world, i, (i == last ? world->now_ms - stop_ms : 0) + sim_below(&world->rng, 1000));
        }
    }
}

static bool is_settled(const struct shard *shard) {
    struct sim_world *world = shard->world;
    world->plan.rights = !shard->suspends_takeover; /* whether sim_all_closed waits for the takeover */
    const bool settled = sim_all_agree(world) && sim_all_closed(world) && sim_drains_done(world);
    world->plan.rights = true;
    return settled;
}

static void settle(const struct shard *shard) {
    struct sim_world *world = shard->world;
    for (int ms = 0; ms < SETTLE_MS && !is_settled(shard); ms += 100) {
        advance(shard, 100);
    }
    assert_true(is_settled(shard));
    sim_check_agreement(world);
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        sim_check_memory(world, &world->nodes[i], gs_core_check(world->nodes[i].core, GS_CHECK_ALL));
    }
    assert_string_equal(world->failure, "");
}

/* The region then receives a snapshot, or the whole log with its foreign events. */
static void replace_disk(struct sim_world *world, struct sim_node *node) {
    sim_node_crash(world, node);
    node->goes_on = false;
    sim_disk_clear(&node->disk);
    sim_node_disk_changed(node);
    sim_forgive(world, node);
}

static void check_successor(struct run *run, struct shard *shard) {
    struct sim_world *world = shard->world;
    sim_heal(world);
    play(run, shard, world->now_ms + 5000);
    advance(shard, TIMERS_MS);
    settle(shard);
    if (world->plan.nodes > 1 && world->plan.shard.index == 1) {
        replace_disk(world, &world->nodes[sim_below(&world->rng, world->plan.nodes)]);
        settle(shard);
    }
    advance(shard, 3000);
    sim_split_model_check(&run->model, world);
    shard->suspends_takeover = false;
    sim_split_suspend_takeover(world, false);
    settle(shard);
    sim_feed_take(&run->feed, world, 0, &shard->position, UINT32_MAX);
}

static void close_shard(struct run *run, struct shard *shard) {
    struct sim_world *world = shard->world;
    sim_feed_record(&run->feed, world);
    if (world->plan.shard.count > 0) {
        run->totals->loads += world->loads;
        run->totals->removed_records += world->removed;
        run->totals->snapshots += world->installed;
        run->totals->takeovers += world->takeovers;
        run->totals->drains += world->drains;
    }
    gs_reach_close(&shard->position);
    sim_sessions_close(world);
}

static void run_seed(uint64_t seed, struct totals *totals) {
    struct run *run = calloc(1, sizeof *run);
    struct sim_world *root = sim_game_open_world(draw_plan(seed));
    const uint32_t final_count = seed % 4 < 2 ? 4 : 2;
    assert_non_null(run);
    run->model.game = &run->game;
    run->model.cases = &totals->cases;
    run->totals = totals;
    run->shards[run->shard_count++] = (struct shard){.world = root, .started_ms = root->now_ms + 3000};
    root->healed = false;
    sim_schedule(root, 1500, (struct sim_event){.type = SIM_FAULT});
    if (root->plan.standbys) {
        sim_schedule(root, 1500, (struct sim_event){.type = SIM_STANDBY});
    }
    for (uint32_t i = 0; i < run->shard_count; i++) {
        struct shard *shard = &run->shards[i];
        struct sim_world *world = shard->world;
        sim_tell(world, 0, "is in shard %u/%u", world->plan.shard.index, world->plan.shard.count);
        world->plan.chaos_ms = shard->started_ms + sim_below(&world->rng, 8000);
        play(run, shard, world->plan.chaos_ms);
        if (world->plan.shard.count == final_count) {
            check_successor(run, shard);
        } else {
            split(run, shard, i == 0 && seed % 9 != 0 ? 2 : final_count);
        }
        close_shard(run, shard);
    }
    totals->pending_events += run->feed.pending_events;
    totals->new_origins += run->feed.new_origins;
    sim_feed_finish(&run->feed);
    sim_game_close(&run->game);
    free(run);
}

/* The node has the payer's rights. The payee belongs to the other one of two shards. */
static void pay_across_shards(struct sim_game *game, struct sim_world *world, uint32_t node) {
    const struct gs_shard first = {0, 2};
    struct sim_game_call payment = {.kind = SIM_GAME_PAY, .player = node, .amount = 3};
    while (sim_player_is_in(payment.other, first) == sim_player_is_in(payment.player, first)) {
        payment.other++;
    }
    assert_int_equal(sim_game_call(game, world, node, payment), 0);
    sim_run(world, 3000);
}

/* A scripted split of three regions into two shards, which the model checks. */
struct script {
    uint64_t seed;
    uint64_t retention_ms;
    void (*before)(struct sim_game *game, struct sim_world *predecessor);
    void (*after)(struct sim_world *successor); /* starts the regions */
};

static void run_script(struct script script) {
    struct sim_split_cases cases = {0};
    struct run *run = calloc(1, sizeof *run);
    struct sim_world *root = sim_game_open_world((struct sim_plan){
        .seed = script.seed, .nodes = 3, .delay_ms_max = 20, .disk_ms_max = 3, .retention_ms = script.retention_ms});
    assert_non_null(run);
    run->model.game = &run->game;
    run->model.cases = &cases;
    script.before(&run->game, root);
    for (uint32_t i = 0; i < root->plan.nodes; i++) {
        sim_split_stop(root, i);
    }
    for (uint32_t index = 0; index < 2; index++) {
        const struct shard shard = {.world = sim_split_become(root, (struct gs_shard){index, 2}, root->now_ms + 1000)};
        script.after(shard.world);
        settle(&shard);
        advance(&shard, 3000);
        sim_split_model_check(&run->model, shard.world);
        sim_sessions_close(shard.world);
    }
    assert_true(cases.divided_writes > 0);
    sim_sessions_close(root);
    sim_game_close(&run->game);
    free(run);
}

static void start_regions(struct sim_world *world, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        sim_node_start(world, &world->nodes[i]);
    }
    sim_run(world, 5000);
}

static void pay_in_isolation(struct sim_game *game, struct sim_world *world) {
    sim_run(world, 10000);
    sim_sessions_isolate(world, 2, true);
    pay_across_shards(game, world, 2);
}

static void join_before_the_last_region(struct sim_world *world) {
    world->plan.asides = true; /* the simulated operator must not copy a disk before the snapshot arrives */
    start_regions(world, 2);
    replace_disk(world, &world->nodes[1]);
    sim_run(world, 30000);
    assert_int_equal(world->installed, 1);
    sim_node_start(world, &world->nodes[2]);
}

static void test_late_batches_follow_a_snapshot(void **state) {
    (void)state;
    run_script((struct script){
        .seed = 2, .retention_ms = 200, .before = pay_in_isolation, .after = join_before_the_last_region});
}

static void pay_with_a_fast_clock(struct sim_game *game, struct sim_world *world) {
    sim_sessions_isolate(world, 2, true);
    sim_run(world, 2000);
    world->nodes[2].clock_offset_ms += 180000;
    pay_across_shards(game, world, 2);
    sim_sessions_isolate(world, 2, false);
    sim_run(world, 8000);
    assert_int_equal(world->nodes[0].core->stats.held, 1);
}

static void correct_the_clock(struct sim_world *world) {
    start_regions(world, 2);
    assert_int_equal(world->nodes[0].core->stats.held, 1);
    world->nodes[2].clock_offset_ms = 0;
    sim_node_start(world, &world->nodes[2]);
}

static void test_a_quarantined_batch_reaches_both_successors(void **state) {
    (void)state;
    run_script((struct script){.seed = 1, .before = pay_with_a_fast_clock, .after = correct_the_clock});
}

/* Region 1 runs twice. Its acknowledgments form two branches, on which the payments of regions 0 and 2 depend. */
static void pay_on_two_branches(struct sim_game *game, struct sim_world *world) {
    world->plan.images = true;
    world->healed = false;
    sim_clone_act(world);
    world->healed = true;
    sim_set_links(world, &world->nodes[2], 1U << 0 | 1U << 1, true);
    sim_set_links(world, &world->nodes[world->copy], 1U << 0 | 1U << 1, true);
    for (int i = 0; i < 3; i++) {
        pay_across_shards(game, world, 0);
        pay_across_shards(game, world, 2);
    }
    sim_clone_heal(world);
}

static void decide_the_fork(struct sim_world *world) {
    start_regions(world, 3);
    for (int ms = 0; ms < SETTLE_MS && (world->cuts == 0 || !sim_forks_done(world)); ms += 1000) {
        sim_decide_any(world);
        sim_run(world, 1000);
    }
    assert_string_equal(world->failure, "");
    assert_true(sim_forks_done(world));
    assert_true(world->imported > 0);
}

static void test_each_successor_resolves_an_inherited_fork(void **state) {
    (void)state;
    for (uint64_t seed = 1; seed <= 3; seed++) {
        run_script((struct script){.seed = seed, .before = pay_on_two_branches, .after = decide_the_fork});
    }
}

static void check_floors(const struct totals *totals) {
    const struct {
        const char *name;
        uint64_t count;
        uint64_t floor; /* per 100 runs; far below the average */
    } rows[] = {
        {"splits of regions that had not converged", totals->diverged_splits, 50},
        {"second splits", totals->second_splits, 50},
        {"regions that were split late", totals->late_regions, 10},
        {"inherited writes", totals->cases.inherited_writes, 1500},
        {"writes that a split divided", totals->cases.divided_writes, 100},
        {"writes after the last split", totals->cases.new_writes, 2500},
        {"inherited timers that fired", totals->cases.fired_timers, 150},
        {"inherited timers that are not due", totals->cases.distant_timers, 80},
        {"repeated grants", totals->cases.repeated_grants, 200},
        {"wallets that were emptied", totals->cases.emptied_wallets, 500},
        {"inherited erasures", totals->cases.inherited_erasures, 25},
        {"erasures of foreign ids", totals->cases.foreign_erasures, 25},
        {"pending events", totals->pending_events, 600},
        {"origins of successors", totals->new_origins, 500},
        {"loads of evicted states", totals->loads, 1000},
        {"records that retention removed", totals->removed_records, 5000},
        {"snapshots", totals->snapshots, 10},
        {"takeovers by standbys", totals->takeovers, 20},
        {"drains", totals->drains, 8},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        print_message("%8llu %s\n", (unsigned long long)rows[i].count, rows[i].name);
        assert_true(seed_count < FLOOR_SEEDS || rows[i].count >= rows[i].floor * seed_count / 100);
    }
}

static void test_everything_has_one_owner(void **state) {
    struct totals totals = {0};
    (void)state;
    for (uint64_t seed = first_seed; seed < first_seed + seed_count; seed++) {
        run_seed(seed, &totals);
    }
    check_floors(&totals);
}

int main(int argc, char **argv) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_request_waits_for_the_background_takeover),
        cmocka_unit_test(test_nothing_is_inherited_before_the_last_region_starts),
        cmocka_unit_test(test_a_drained_region_returns),
        cmocka_unit_test(test_a_retired_region_is_not_needed),
        cmocka_unit_test(test_a_slow_commit_does_not_postpone_timers),
        cmocka_unit_test(test_the_background_takeover_is_throttled),
        cmocka_unit_test(test_late_batches_follow_a_snapshot),
        cmocka_unit_test(test_a_quarantined_batch_reaches_both_successors),
        cmocka_unit_test(test_each_successor_resolves_an_inherited_fork),
        cmocka_unit_test(test_everything_has_one_owner),
    };
    if (!sim_options_read(&argc, argv)) {
        return 2;
    }
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--verbose") == 0) {
            is_verbose = true;
            cmocka_set_test_filter("test_everything_has_one_owner");
        } else if (strcmp(argv[i], "--seeds") == 0 && i + 1 < argc) {
            seed_count = strtoull(argv[++i], NULL, 10);
        } else if (strcmp(argv[i], "--first") == 0 && i + 1 < argc) {
            first_seed = strtoull(argv[++i], NULL, 10);
        } else {
            return 2;
        }
    }
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
