/* Random histories in which regions are suspended or lose their disks, while players play, accounts are erased,
 * retention removes events, and each region's worker pays (payouts.h). Besides the checks of suspensions.h:
 *
 *   missed, doubled  A worker pays once for each event of the final log, except in a gap that an operator has accepted.
 *   finishes         A snapshot finishes within SNAPSHOT_MS, although writes and erasures continue.
 *   no-snapshot      A region that returns with its disk needs no snapshot, whatever was erased.
 *   erased           A region that has stored an erasure never serves the account again, and all finally have it.
 *
 * usage: test_recovery_law [--first SEED] [--seeds N] [--options LIST]; SIM_DUMP=1 prints what the nodes do. */
#include "node/core/closing/lease.h"
#include "node/core/closing/suspension.h"
#include "node/core/replica.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/core/state/cells.h"
#include "node/core/state/private.h"
#include "tests/simulation/chain_players.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/options.h"
#include "tests/simulation/payouts.h"
#include "tests/simulation/suspension_play.h"
#include "tests/simulation/suspensions.h"
#include "tests/simulation/verdicts.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ACCOUNT SIM_BAG

enum {
    TICK_MS = 50,
    PLAY_PERCENT = 12, /* of the ticks */
    ERASE_PERCENT = 4,
    OPERATOR_PERCENT = 2,
    RUSH_PERCENT = 60, /* erasures during a snapshot */
    SLOW_MS = 100,     /* the links of a region that has lost its disk */
    SNAPSHOT_MS = 20000,
    RETURN_MS = 90000,
    ACCOUNTS = 512,
    LIVING = 12,    /* the accounts that exist before their erasure begins */
    GAPS_MAX = 100, /* in a row, between retained events */
    FLOOR_SEEDS = 40
};

enum situation { SUSPENDED, CUT_OFF_ERASURE, LOST_DISK, SNAPSHOT, RACING_ERASURE, GAP, PAID_ELSEWHERE, SITUATIONS };

static const struct {
    const char *name;
    uint64_t floor; /* in 100 histories */
} situations[SITUATIONS] = {[SUSPENDED] = {"suspensions", 50},
                            [CUT_OFF_ERASURE] = {"returns with an unreplicated erasure and a truncated log", 10},
                            [LOST_DISK] = {"lost disks", 40},
                            [SNAPSHOT] = {"snapshots", 20},
                            [RACING_ERASURE] = {"erasures during a snapshot", 100},
                            [GAP] = {"accepted gaps", 2},
                            [PAID_ELSEWHERE] = {"payouts from another region's log", 50}};

struct account {
    char id[SIM_PLAY_ID_SIZE];
    struct gs_command *creation, *erasure; /* owned */
    uint32_t eraser;
    uint64_t erased_ms;
    uint32_t stored; /* the set of nodes that have stored the erasure since they last lost a disk */
};

struct run {
    struct sim_world world;
    struct sim_payer payers[SIM_SUSPENSION_NODES];
    uint64_t without_snapshot_ms[SIM_SUSPENSION_NODES]; /* when each node was last not loading one */
    struct account accounts[ACCOUNTS];
    uint32_t created, erased;
    uint64_t *seen;
};

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

static uint32_t below(struct run *run, uint32_t bound) {
    return (uint32_t)sim_below(&run->world.rng, bound);
}

static struct gs_command *submit(struct run *run, uint32_t node, struct gs_command *command) {
    sim_node_step(&run->world, &run->world.nodes[node],
                  &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
    return command;
}

static void create_account(struct run *run, uint32_t node) {
    struct account *account = &run->accounts[run->created];
    (void)snprintf(account->id, sizeof account->id, "a%u", run->created++);
    account->creation = submit(
        run, node, sim_make_write(&run->world, ACCOUNT, account->id, "[{\"op\":\"set\",\"path\":\"/n\",\"value\":1}]"));
}

/* Erases the oldest account, and creates another one. */
static void erase_account(struct run *run, uint32_t node) {
    if (!sim_is_serving(&run->world, node) || run->created == ACCOUNTS) {
        return;
    }
    struct account *account = &run->accounts[run->erased++];
    const struct gs_erasure_record record = {
        .type = text(ACCOUNT), .id = text(account->id), .reason = text("test"), .by = text("operator"), .at_ms = 1};
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_write *write = gs_arena_alloc(&command->arena, sizeof *write);
    gs_erasure_write(&record, &command->arena, write);
    command->request.write.writes = write;
    command->request.write.count = 1;
    command->owner = (void *)&run->world.asked;
    sim_tell(&run->world, node, "erases %s", account->id);
    account->erasure = submit(run, node, command);
    account->eraser = node;
    account->erased_ms = run->world.now_ms;
    create_account(run, node);
}

/* Returns the event of an erasure that was acknowledged, or NULL. */
static const struct gs_write_result *find_erasure(const struct account *account) {
    const struct gs_command *command = account->erasure;
    const bool is_accepted = command->owner == NULL && command->error == 0 && command->result.write.items[0].error == 0;
    return is_accepted ? &command->result.write.items[0] : NULL;
}

/* The runtime hides an account whose erasure the node has yet to write again. */
static bool is_served(const struct gs_core *core, const struct account *account) {
    const struct gs_cell *cell = gs_cell_find(core, text(ACCOUNT), text(account->id));
    bool is = cell != NULL && cell->listed;
    for (uint32_t i = 0; is && i < core->erasures->cut_count; i++) {
        is = !gs_slice_is(core->erasures->cut[i].erasure.id, account->id);
    }
    return is;
}

static void watch(struct run *run, uint32_t node) {
    struct sim_world *world = &run->world;
    const struct gs_core *core = world->nodes[node].core;
    if (core == NULL || !gs_bootstrap_is_active(core)) {
        run->without_snapshot_ms[node] = world->now_ms;
    } else if (world->now_ms - run->without_snapshot_ms[node] > SNAPSHOT_MS) {
        sim_fail(world, "finishes: node %u is still %s; %s", node, gs_bootstrap_stage(core),
                 gs_bootstrap_report(core).last_error);
    }
    for (uint32_t i = 0; i < run->erased && sim_is_serving(world, node); i++) {
        struct account *account = &run->accounts[i];
        const struct gs_write_result *event = find_erasure(account);
        if (event != NULL && gs_vector_seq(gs_core_stored(core), &event->origin) >= event->seq) {
            account->stored |= 1U << node;
        }
        if ((account->stored >> node & 1) != 0 && is_served(core, account)) {
            sim_fail(world, "erased: node %u serves the account %s", node, account->id);
        }
    }
}

static void pass(struct run *run, uint64_t ms) {
    struct sim_world *world = &run->world;
    for (const uint64_t end_ms = world->now_ms + ms; world->now_ms < end_ms && !world->failed;) {
        const uint32_t erased = run->erased;
        bool has_snapshot = false;
        for (uint32_t i = 0; i < world->plan.nodes; i++) {
            watch(run, i);
            sim_payer_work(world, &run->payers[i], sim_chance(&world->rng, OPERATOR_PERCENT));
            has_snapshot = has_snapshot || run->without_snapshot_ms[i] < world->now_ms;
        }
        if (sim_chance(&world->rng, PLAY_PERCENT)) {
            sim_play_send_any(world, below(run, world->plan.nodes));
        }
        if (sim_chance(&world->rng, has_snapshot ? RUSH_PERCENT : ERASE_PERCENT)) {
            erase_account(run, below(run, world->plan.nodes));
        }
        run->seen[RACING_ERASURE] += has_snapshot ? run->erased - erased : 0;
        sim_suspensions_pass(world, TICK_MS);
    }
}

static bool has_returned(const struct sim_world *world, uint32_t node) {
    const struct gs_core *core = world->nodes[node].core;
    bool has = sim_is_serving(world, node) && gs_suspensions_open_count(core) == 0 && !gs_peer_lease_is_fenced(core);
    for (uint32_t i = 0; has && i < world->plan.nodes; i++) {
        const gs_origin origin = gs_core_origin(core);
        has = world->nodes[i].core != NULL && gs_vector_seq(gs_core_stored(world->nodes[i].core), &origin) > 0;
    }
    return has;
}

static void await_returns(struct run *run) {
    struct sim_world *world = &run->world;
    const uint64_t end_ms = world->now_ms + RETURN_MS;
    for (uint32_t node = 0; node < world->plan.nodes && !world->failed;) {
        if (has_returned(world, node)) {
            node++;
        } else if (world->now_ms > end_ms) {
            sim_fail(world, "returned: node %u does not return", node);
        } else {
            pass(run, TICK_MS);
            node = 0;
        }
    }
}

static void stay_away(struct run *run, uint32_t node) {
    const bool is_long = sim_chance(&run->world.rng, 70);
    pass(run, (is_long ? run->world.plan.suspend_after_ms[node] + 1000 : 200) + below(run, 2500));
    const struct gs_core *other = run->world.nodes[(node + 1) % run->world.plan.nodes].core;
    run->seen[SUSPENDED] += other != NULL && gs_suspension_holds(other, &run->world.nodes[node].keys.public_key);
}

static void cut_off(struct run *run, uint32_t node) {
    struct sim_world *world = &run->world;
    const uint32_t aside = world->aside;
    const uint64_t cuts = world->cuts;
    const bool is_truncated = world->nodes[node].disk.base.position > 0;
    sim_suspensions_fail(world, node, (enum sim_failure)(SIM_ISOLATED + below(run, SIM_MUTE - SIM_ISOLATED + 1)));
    pass(run, below(run, 2000));
    erase_account(run, node);
    stay_away(run, node);
    sim_suspensions_recover(world, node, SIM_SAME_DISK);
    await_returns(run);
    run->seen[CUT_OFF_ERASURE] += is_truncated && world->cuts > cuts;
    if (world->aside > aside) {
        sim_fail(world, "no-snapshot: node %u has given up its log", node);
    }
}

static void set_slow(struct sim_world *world, uint32_t node, uint32_t ms) {
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        if (i != node) {
            sim_link_between(world, node, i)->slow_ms = ms;
        }
    }
}

/* Another region, which may be the snapshot's sender, sometimes restarts during the return. */
static void lose_disk(struct run *run, uint32_t node) {
    struct sim_world *world = &run->world;
    sim_suspensions_fail(world, node, SIM_KILLED);
    stay_away(run, node);
    for (uint32_t i = 0; i < run->erased; i++) {
        run->accounts[i].stored &= ~(1U << node);
    }
    world->nodes[node].unread = 0;
    set_slow(world, node, SLOW_MS);
    sim_suspensions_recover(world, node, sim_chance(&world->rng, 80) ? SIM_EMPTY_DISK : SIM_RESTORED_DISK);
    if (sim_chance(&world->rng, 25)) {
        pass(run, below(run, 1500));
        sim_node_crash(world, &world->nodes[(node + 1 + below(run, world->plan.nodes - 1)) % world->plan.nodes]);
    }
    await_returns(run);
    set_slow(world, node, 0);
    run->seen[LOST_DISK]++;
}

static void finish(struct run *run) {
    struct sim_world *world = &run->world;
    sim_suspensions_finish(world);
    for (uint32_t node = 0; node < world->plan.nodes && !world->failed; node++) {
        for (uint32_t i = 0; i < GAPS_MAX; i++) {
            sim_payer_work(world, &run->payers[node], true);
        }
        sim_payer_check(world, &run->payers[node]);
        for (uint32_t i = 0; i < run->erased; i++) {
            const struct account *account = &run->accounts[i];
            const bool is_kept = world->play->disk_lost_ms[account->eraser] < account->erased_ms;
            if (find_erasure(account) != NULL && is_kept && is_served(world->nodes[node].core, account)) {
                sim_fail(world, "erased: node %u finally has the account %s", node, account->id);
            }
        }
    }
    if (!world->failed) {
        sim_homes_judge(world, &world->nodes[0]);
    }
}

static void play(struct run *run) {
    struct sim_world *world = &run->world;
    sim_suspensions_begin(world);
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        run->payers[i].node = i;
        sim_disk_copy(&world->nodes[i].backup, &world->nodes[i].disk);
    }
    while (run->created < LIVING) {
        create_account(run, below(run, world->plan.nodes));
    }
    world->healed = false;
    for (uint32_t left = 2; left > 0 && !world->failed; left--) {
        pass(run, 2000 + below(run, 2500));
        (sim_chance(&world->rng, 50) ? cut_off : lose_disk)(run, below(run, world->plan.nodes));
    }
    if (!world->failed) {
        finish(run);
    }
}

/* Progress is promised only with correct clocks and without lost messages. */
static struct sim_plan draw_plan(uint64_t seed) {
    struct sim_plan plan;
    sim_plan_draw(seed, seed % 8 == 5 ? 4 : 3, &plan);
    sim_suspensions_plan(&plan);
    plan.wrong_clocks = plan.mixed = plan.standbys = plan.has_default_delays = false;
    plan.loss_percent = plan.dup_percent = 0;
    plan.retention_ms = seed % 8 == 0 ? 0 : 100 + seed * 37 % 1000;
    for (uint32_t i = 0; i < plan.nodes; i++) {
        plan.suspend_after_ms[i] = 5000;
    }
    plan.tells = getenv("SIM_DUMP") != NULL;
    sim_options_add(&plan, SIM_OPTIONS_PASSIVE | SIM_OPTION_AWAIT);
    return plan;
}

static bool run_seed(uint64_t seed, uint64_t seen[SITUATIONS]) {
    const struct sim_plan plan = draw_plan(seed);
    struct run *run = calloc(1, sizeof *run);
    if (run == NULL) {
        abort();
    }
    struct sim_world *world = &run->world;
    run->seen = seen;
    sim_world_open(world, &plan);
    /* With an odd seed, retention removes no payout. */
    (void)snprintf(world->retention.rules[0].type, sizeof world->retention.rules[0].type, ACCOUNT);
    play(run);
    const bool has_passed = !world->failed;
    if (!has_passed) {
        printf("FAILED seed %llu at %llu ms: %s\n", (unsigned long long)seed, (unsigned long long)world->now_ms,
               world->failure);
        sim_options_print(&plan);
        sim_suspensions_print(world);
    }
    seen[SNAPSHOT] += world->installed;
    sim_world_close(world);
    for (uint32_t i = 0; i < plan.nodes; i++) {
        seen[GAP] += run->payers[i].accepted_gaps;
        seen[PAID_ELSEWHERE] += run->payers[i].paid_elsewhere;
        sim_payer_close(&run->payers[i]);
    }
    for (uint32_t i = 0; i < run->created; i++) {
        gs_command_free(run->accounts[i].creation);
        gs_command_free(run->accounts[i].erasure);
    }
    free(run);
    return has_passed;
}

int main(int argc, char **argv) {
    uint64_t first = 1;
    uint64_t seeds = FLOOR_SEEDS;
    uint64_t seen[SITUATIONS] = {0};
    uint64_t failed = 0;
    if (sodium_init() < 0 || !sim_options_read(&argc, argv)) {
        return 2;
    }
    for (int i = 1; i + 1 < argc; i += 2) {
        *(strcmp(argv[i], "--first") == 0 ? &first : &seeds) = strtoull(argv[i + 1], NULL, 10);
    }
    for (uint64_t i = 0; i < seeds; i++) {
        failed += run_seed(first + i, seen) ? 0 : 1;
    }
    bool meets_floors = true;
    for (int i = 0; i < SITUATIONS; i++) {
        const bool is_rare = seeds >= FLOOR_SEEDS && seen[i] * 100 < situations[i].floor * seeds;
        printf("%llu %s%s\n", (unsigned long long)seen[i], situations[i].name, is_rare ? ": TOO FEW" : "");
        meets_floors = meets_floors && !is_rare;
    }
    printf("%llu seeds, of which %llu failed\n", (unsigned long long)seeds, (unsigned long long)failed);
    return failed == 0 && meets_floors ? 0 : 1;
}
