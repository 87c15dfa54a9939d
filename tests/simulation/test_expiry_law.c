/* An aggregate that was renewed in time is never destroyed, and any other one is deleted once, with one gs.expired.
 * That waits only for the acting members.
 *
 * This file injects the faults of each random history. lobbies.h and deposits.h have its clients and its checks.
 *
 * usage: test_expiry_law [--first SEED] [--seeds COUNT] [--options LIST] [--verbose] */
#include "node/core/check.h"
#include "node/core/closing/suspension.h"
#include "node/core/drain/drain.h"
#include "node/core/merge/merge.h"
#include "node/core/replica.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/deposits.h"
#include "tests/simulation/drains.h"
#include "tests/simulation/lobbies.h"
#include "tests/simulation/options.h"
#include "tests/simulation/return_history.h"
#include "tests/simulation/sessions.h"
#include "tests/simulation/suspensions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

enum {
    STEP_MS = 100,
    START_MS = 5000,  /* for so long after its start, a region announces no expiry */
    PAUSE_MS = 12000, /* within which a merge pauses, if the heir is unreachable */
    QUIET_MS = 1500,
    SKEW_MS = 3000,
    HEIR_MS = 20000, /* within which the acting members delete what has expired */
    FAR_MS = 70000,  /* more than the allowed clock skew */
    PATIENCE_MS = 100000
};

/* A situation must occur once per `seeds` histories, which is about a twelfth of its usual rate. */
static const struct {
    const char *name;
    uint64_t seeds;
} situations[SIM_SITUATIONS] = {[SIM_SAW_REVIVAL] = {"revivals", 25},
                                [SIM_SAW_REPORTED_REVIVAL] = {"revivals after a report", 50},
                                [SIM_SAW_CANCELED_REVIVAL] = {"revivals by a cancellation", 40},
                                [SIM_SAW_REJECTION] = {"revivals after a rejected write", 40},
                                [SIM_SAW_SEASON] = {"revivals with an ended season", 300},
                                [SIM_SAW_DELETION] = {"deletions", 5},
                                [SIM_SAW_NEW_GOLD] = {"successors with gold", 10},
                                [SIM_SAW_FRAGMENT] = {"fragments", 150},
                                [SIM_SAW_EVICTION] = {"requests for evicted hidden states", 50},
                                [SIM_SAW_PAUSED_MERGE] = {"writes during a paused merge", 150},
                                [SIM_SAW_PAUSE] = {"paused merges", 100},
                                [SIM_SAW_SUSPENSION] = {"suspensions", 25},
                                [SIM_SAW_SNAPSHOT] = {"returns through a snapshot", 150},
                                [SIM_SAW_DRAIN] = {"drains", 60},
                                [SIM_SAW_JOIN] = {"joins", 60},
                                [SIM_SAW_LOST_DISK] = {"lost disks", 100},
                                [SIM_SAW_INHERITED] = {"outages in which all expired lobbies were deleted", 50},
                                [SIM_SAW_LISTED] = {"listed writes to expired lobbies", 10},
                                [SIM_SAW_LOCK_EXPIRY] = {"expiries of the lock", 4},
                                [SIM_SAW_PUBLISHED_STATE] = {"published states", 25},
                                [SIM_SAW_WITHHELD] = {"withheld announcements", 25},
                                [SIM_SAW_LATE_FINAL] = {"final states with late writes", 50}};

static uint64_t first_seed = 1;
static uint64_t seed_count = 300;
static bool is_verbose;
static uint64_t seen[SIM_SITUATIONS];

struct run {
    struct sim_world *world;
    struct sim_lobbies *lobbies;
    struct sim_deposits *deposits;
    struct sim_rng rng;
    struct sim_outages outages;
    bool restarts, has_lost_disk;
    bool joins; /* the last region starts during the history */
};

static uint32_t below(struct run *run, uint32_t bound) {
    return (uint32_t)sim_below(&run->rng, bound);
}

static void tell(const struct run *run, uint32_t node, const char *what) {
    if (is_verbose) {
        printf("%6llu node %u %s\n", (unsigned long long)run->world->now_ms, node, what);
    }
}

static void set_failure(struct run *run, uint32_t node, enum sim_failure failure) {
    tell(run, node, sim_failure_name(failure));
    if (failure == SIM_WELL) {
        sim_outage_end(run->world, &run->outages, node, SIM_SAME_DISK);
    } else {
        sim_outage_begin(run->world, &run->outages, node, failure);
    }
}

/* Only the last region's clock is ever off by more than the allowed skew. */
static void set_clock(struct run *run, uint32_t index) {
    struct sim_node *node = &run->world->nodes[index];
    const int64_t limit_ms = index + 1 == run->world->plan.nodes && below(run, 4) == 0 ? FAR_MS : below(run, SKEW_MS);
    node->clock_offset_ms = below(run, 2) == 0 ? limit_ms : -limit_ms;
    node->clock_set_ms = run->world->now_ms;
    tell(run, index, limit_ms == FAR_MS ? "gets a far wrong clock" : "gets a wrong clock");
}

static void poll_all(struct run *run) {
    sim_lobbies_poll(run->lobbies);
    sim_deposits_poll(run->deposits);
}

static void play(struct run *run, uint32_t ms) {
    struct sim_world *world = run->world;
    for (uint32_t passed = 0; passed < ms && !world->failed; passed += STEP_MS) {
        const uint32_t node = below(run, world->plan.nodes);
        const uint32_t early_ms = 1 + below(run, STEP_MS / 4); /* the next fault may interrupt the requests */
        if (world->plan.wrong_clocks && below(run, 30) == 0) {
            set_clock(run, node);
        }
        if (run->restarts && below(run, 30) == 0) {
            tell(run, node, "restarts");
            (below(run, 2) == 0 ? sim_node_crash : sim_node_leave)(world, &world->nodes[node]);
        }
        sim_outages_continue(world, &run->outages, STEP_MS);
        sim_run(world, STEP_MS - early_ms);
        sim_lobbies_play(run->lobbies);
        sim_deposits_play(run->deposits);
        sim_run(world, early_ms);
        poll_all(run);
    }
}

static void run_outage(struct run *run, uint32_t victim, uint32_t other) {
    set_failure(run, victim, below(run, 3) == 0 ? SIM_ISOLATED : 1 + below(run, SIM_FAILURES - 1));
    play(run, 1000 + below(run, 4000));
    if (below(run, 3) == 0) {
        set_failure(run, other, 1 + below(run, SIM_FAILURES - 1));
        play(run, below(run, 1500));
    }
    set_failure(run, victim, SIM_WELL);
    play(run, below(run, 1500));
    set_failure(run, other, SIM_WELL);
}

/* Half of the time, the clients pause until `heir` hides no lobby any more, although another region does not act.
 * The rights of an earlier incarnation are discarded only after its closing, which needs every member. */
static void await_heir(struct run *run, uint32_t heir) {
    struct sim_world *world = run->world;
    if (below(run, 2) == 0 || world->plan.wrong_clocks) {
        return;
    }
    for (uint32_t ms = 0; world->nodes[heir].core == NULL ||
                          sim_lobbies_count_hidden(run->lobbies, heir, !run->restarts && !run->has_lost_disk) > 0;
         ms += STEP_MS) {
        if (ms > HEIR_MS || world->failed) {
            sim_fail(world, "an expiry waits for a region that does not act");
            return;
        }
        sim_outages_continue(world, &run->outages, STEP_MS);
        sim_run(world, STEP_MS);
        poll_all(run);
    }
    seen[SIM_SAW_INHERITED]++;
}

static enum gs_drain_stage request_drain(struct run *run, uint32_t node, struct gs_drain_request request) {
    enum gs_drain_stage stage = GS_DRAIN_NONE;
    if (run->world->nodes[node].core != NULL) {
        (void)sim_drain_request(run->world, &run->world->nodes[node], &request, &stage);
    }
    return stage;
}

/* The region stops before or after its drain is complete. */
static void run_drain(struct run *run, uint32_t victim, uint32_t other) {
    enum gs_drain_stage stage = GS_DRAIN_NONE;
    for (uint32_t left = 1 + below(run, 20); left > 0 && stage != GS_DRAIN_DONE; left--) {
        stage = request_drain(run, victim, (struct gs_drain_request){.has_begun = stage == GS_DRAIN_PENDING});
        play(run, STEP_MS);
    }
    tell(run, victim, stage == GS_DRAIN_DONE ? "is drained" : "is not drained");
    set_failure(run, victim, below(run, 4) == 0 ? SIM_WELL : below(run, 2) == 0 ? SIM_STOPPED : SIM_ISOLATED);
    play(run, 1000 + below(run, 2000));
    const struct gs_core *core = run->world->nodes[victim].core;
    if (stage == GS_DRAIN_DONE && !run->restarts && (core == NULL || gs_drain_is_on(core))) {
        seen[SIM_SAW_DRAIN]++;
        await_heir(run, other);
    }
    set_failure(run, victim, SIM_WELL);
    for (uint32_t left = below(run, 15); left > 0; left--) {
        (void)request_drain(run, victim, (struct gs_drain_request){.ends = true});
        play(run, STEP_MS);
    }
}

/* The region often loses its links during its first exchanges. */
static void arrive(struct run *run, uint32_t node, enum sim_return disk) {
    tell(run, node, "starts with an empty disk");
    sim_outage_end(run->world, &run->outages, node, disk);
    sim_run(run->world, below(run, 20 * run->world->plan.delay_ms_max));
    set_failure(run, node, below(run, 2) == 0 ? SIM_WELL : below(run, 2) == 0 ? SIM_MUTE : SIM_ISOLATED);
    play(run, 500 + below(run, 2500));
    set_failure(run, node, SIM_WELL);
}

static void run_join(struct run *run) {
    play(run, below(run, 2500));
    await_heir(run, 0);
    arrive(run, run->world->plan.nodes - 1, SIM_SAME_DISK);
    seen[SIM_SAW_JOIN]++;
}

static void run_disk_loss(struct run *run, uint32_t victim) {
    set_failure(run, victim, SIM_KILLED);
    poll_all(run);
    run->has_lost_disk = true;
    sim_lobbies_forgive(run->lobbies, victim);
    play(run, below(run, 1500));
    arrive(run, victim, SIM_EMPTY_DISK);
    seen[SIM_SAW_LOST_DISK]++;
}

static bool suspend(struct run *run, uint32_t victim, uint32_t heir) {
    const struct sim_node *nodes = run->world->nodes;
    if (nodes[heir].core != NULL && !run->world->failed) {
        (void)sim_suspensions_order(run->world, heir, victim);
    }
    return nodes[heir].core != NULL &&
           gs_suspension_describe(nodes[heir].core, &nodes[victim].keys.public_key).stage == GS_SUSPENSION_SUSPENDED;
}

static void await_pause(struct run *run, uint32_t victim) {
    for (uint32_t ms = 0; ms < PAUSE_MS; ms += STEP_MS) {
        const struct gs_core *core = run->world->nodes[victim].core;
        if (core != NULL && gs_merge_is_pending(core) && !gs_merge_blocks(core)) {
            tell(run, victim, "pauses its merge");
            seen[SIM_SAW_PAUSE]++;
            return;
        }
        sim_run(run->world, STEP_MS);
        poll_all(run);
    }
}

static void run_suspension(struct run *run, uint32_t victim, uint32_t heir) {
    bool is_suspended = false;
    set_failure(run, victim, SIM_ISOLATED);
    for (int i = 0; i < 20 && !is_suspended; i++) {
        play(run, 500);
        is_suspended = suspend(run, victim, heir);
    }
    tell(run, victim, is_suspended ? "is suspended" : "is not suspended");
    seen[SIM_SAW_SUSPENSION] += is_suspended;
    /* Its return then needs a snapshot, if its log is truncated. */
    run->world->nodes[victim].cannot_rewind = run->world->plan.retention_ms > 0 && below(run, 4) > 0;
    play(run, 500 + below(run, 3000));
    if (is_suspended) {
        await_heir(run, heir);
    }
    const bool pauses = below(run, 4) == 0;
    if (pauses) {
        set_failure(run, heir, below(run, 2) == 0 ? SIM_KILLED : SIM_ISOLATED);
    }
    set_failure(run, victim, SIM_WELL);
    if (pauses) {
        await_pause(run, victim);
    }
    play(run, 500 + below(run, 1500));
    set_failure(run, heir, SIM_WELL);
}

static bool is_converged(struct sim_world *world) {
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        const struct gs_core *core = world->nodes[i].core;
        if (core == NULL || gs_core_is_catching_up(core) || gs_suspensions_open_count(core) > 0 ||
            gs_merge_is_pending(core) || gs_drains_open_count(core) > 0) {
            return false;
        }
    }
    return sim_all_agree(world) && sim_all_closed(world);
}

/* If the time runs out, the final checks name the cause. */
static void await_rest(struct run *run) {
    for (uint32_t ms = 0; ms < PATIENCE_MS && !run->world->failed; ms += 2 * STEP_MS) {
        poll_all(run);
        if (sim_lobbies_are_settled(run->lobbies) && sim_deposits_are_settled(run->deposits) &&
            is_converged(run->world)) {
            return;
        }
        for (uint32_t i = 0; i < run->world->plan.nodes; i++) {
            if (run->world->nodes[i].core != NULL && gs_drain_is_on(run->world->nodes[i].core)) {
                (void)request_drain(run, i, (struct gs_drain_request){.ends = true});
            }
        }
        sim_run(run->world, (uint64_t)2 * STEP_MS);
    }
}

static void finish(struct run *run) {
    struct sim_world *world = run->world;
    sim_heal(world);
    await_rest(run);
    sim_run(world, QUIET_MS); /* a duplicate would come later */
    await_rest(run);
    if (!is_converged(world)) {
        sim_fail(world, "the regions do not converge");
        return;
    }
    sim_lobbies_check(run->lobbies);
    seen[SIM_SAW_LOCK_EXPIRY] += sim_deposits_check(run->deposits);
    sim_check_agreement(world);
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        sim_check_memory(world, &world->nodes[i], gs_core_check(world->nodes[i].core, GS_CHECK_ALL));
    }
}

static void open_run(struct run *run, uint64_t seed) {
    struct sim_plan plan = {.seed = seed,
                            .disk_ms_max = 3,
                            .suspensions = true,
                            .rights = true,
                            .catches_up = true,
                            .asides = true,
                            .tells = is_verbose && getenv("SIM_DUMP") != NULL};
    plan.nodes = below(run, 5) > 0 ? 3 : 2 + 2 * below(run, 2);
    plan.delay_ms_max = below(run, 3) > 0 ? 5 : 40;
    plan.wrong_clocks = below(run, 4) == 0;
    plan.retention_ms = seed % 2 == 0 && below(run, 3) > 0 ? 200 : 0; /* only even seeds apply it to all types */
    run->restarts = below(run, 3) == 0;
    run->joins = plan.nodes > 2 && below(run, 6) == 0;
    sim_options_add(&plan, SIM_OPTIONS_PASSIVE);
    plan.options |= SIM_OPTION_AWAIT; /* an empty store would otherwise take itself for the only member */
    struct sim_world *world = run->world = calloc(1, sizeof *world);
    assert_non_null(world);
    sim_world_open(world, &plan);
    world->healed = true; /* every load succeeds */
    for (uint32_t i = 0; i < plan.nodes; i++) {
        world->nodes[i].clock_offset_ms = 0;
    }
    if (run->joins) {
        set_failure(run, plan.nodes - 1, SIM_KILLED);
    }
    sim_run(world, START_MS / 2);
    assert_int_equal(sim_session_write(world, 0, sim_target_id(SIM_MIXED), "[{'op':'enable','path':'/e'}]"), 0);
    sim_run(world, START_MS / 2);
    run->lobbies = sim_lobbies_open(world, is_verbose, seen);
    run->deposits = sim_deposits_open(world);
}

static bool obeys_law(uint64_t seed) {
    struct run run = {.rng = {seed}};
    open_run(&run, seed);
    struct sim_world *world = run.world;
    const uint32_t nodes = world->plan.nodes;
    if (run.joins) {
        run_join(&run);
    } else if (nodes > 2 && below(&run, 8) == 0) {
        run_disk_loss(&run, below(&run, nodes));
    }
    for (uint32_t left = below(&run, 8) == 0 ? 2 : 1; left > 0 && !world->failed; left--) {
        const uint32_t victim = below(&run, nodes);
        const uint32_t other = (victim + 1 + below(&run, nodes - 1)) % nodes;
        play(&run, below(&run, 2) * below(&run, 1500));
        const uint32_t kind = below(&run, 5);
        (kind == 0 ? run_drain : nodes > 2 && kind < 3 ? run_suspension : run_outage)(&run, victim, other);
    }
    play(&run, 500);
    finish(&run);
    const bool obeys = !world->failed;
    seen[SIM_SAW_SNAPSHOT] += world->aside;
    if (is_verbose) {
        sim_lobbies_print(run.lobbies);
    }
    if (!obeys) {
        printf("seed %llu: %s\n", (unsigned long long)seed, world->failure);
    }
    sim_world_close(world);
    free(world);
    sim_lobbies_free(run.lobbies);
    sim_deposits_free(run.deposits);
    return obeys;
}

static void test_what_was_renewed_in_time_never_expires(void **state) {
    uint64_t failures = 0;
    bool reaches_floors = true;
    (void)state;
    for (uint64_t seed = first_seed; seed < first_seed + seed_count; seed++) {
        failures += !obeys_law(seed);
        (void)fflush(stdout);
    }
    for (int i = 0; i < SIM_SITUATIONS; i++) {
        const uint64_t floor = seed_count / situations[i].seeds;
        printf("%llu %s (floor %llu)\n", (unsigned long long)seen[i], situations[i].name, (unsigned long long)floor);
        reaches_floors = reaches_floors && seen[i] >= floor;
    }
    assert_int_equal(failures, 0);
    assert_true(reaches_floors);
}

int main(int argc, char **argv) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_what_was_renewed_in_time_never_expires)};
    if (!sim_options_read(&argc, argv)) {
        return 2;
    }
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--verbose") == 0) {
            is_verbose = true;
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
