#include "tests/simulation/suspensions.h"

#include "node/core/closing/lease.h"
#include "node/core/closing/private.h"
#include "node/core/peers/keepers.h"
#include "node/core/receive/held.h"
#include "node/core/replica.h"
#include "node/script/script.h"
#include "tests/simulation/chain_players.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/drains.h"
#include "tests/simulation/losses.h"
#include "tests/simulation/standbys.h"
#include "tests/simulation/suspension_checks.h"
#include "tests/simulation/suspension_play.h"
#include "tests/simulation/workers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    NOBODY = SIM_SUSPENSION_NODES,
    PERIOD_MS = 5000,
    FAILOVER_MS = 5000, /* beyond the period */
    SETTLE_MS = 90000,
    ALARM_MS = 3500, /* until the last timer has fired */
    POLL_MS = 50,
    CLOSE_POLL_MS = 2,
    EVERY_MS = 450, /* the mean time between two requests */
    RUSH_EVERY_MS = 40,
    RUSH_MS = 200,
    RETRY_MS = 300
};

struct sim_suspensions {
    struct sim_outages outages;
    bool is_random;       /* players and the operator act by themselves */
    bool has_operator;    /* the operator tries to suspend every region that has failed */
    bool has_lost_a_disk; /* since the regions last settled */
    uint32_t drained;     /* a node, or NOBODY */
    uint64_t request_ms, rush_end_ms, order_ms;
    struct gs_buffer story;
};

/* A request that the other regions must serve after a failover. */
struct probe {
    enum sim_play_kind kind;
    char id[SIM_PLAY_ID_SIZE];
};

enum { PROBES = 6 };

void sim_suspensions_plan(struct sim_plan *plan) {
    const uint64_t seed = plan->seed;
    struct sim_rng rng = {.state = ~seed};
    const uint64_t setting = sim_below(&rng, 8);
    *plan = (struct sim_plan){.seed = seed,
                              .nodes = plan->nodes == 4 || (plan->nodes == 5 && seed % 2 == 1) ? plan->nodes : 3,
                              .delay_ms_max = 1 + plan->delay_ms_max % 60,
                              .disk_ms_max = 1 + plan->disk_ms_max % 30,
                              .suspensions = true,
                              .homes = true,
                              .rights = true,
                              .catches_up = true,
                              .wiped_disks = true,
                              .restored_disks = true,
                              .asides = true,
                              .settle_ms = plan->settle_ms,
                              .scripts = &gs_script_calls};
    plan->loss_percent = sim_chance(&rng, 8) ? 3 : 0;
    plan->dup_percent = sim_chance(&rng, 10) ? 10 : 0;
    plan->retention_ms = sim_chance(&rng, 25) ? 100 + sim_below(&rng, 1000) : 0;
    if (plan->retention_ms > 0) {
        plan->dup_percent = 0; /* a node rejects the sender of a snapshot whose responses repeat, as TCP's never do */
    }
    plan->wrong_clocks = sim_chance(&rng, 15);
    plan->standbys = sim_chance(&rng, 20);
    plan->mixed = sim_chance(&rng, 8);
    plan->cold = sim_chance(&rng, 5);
    for (uint32_t i = 0; i < plan->nodes; i++) {
        const uint64_t own_ms = sim_chance(&rng, 25) ? 0 : PERIOD_MS + sim_below(&rng, 3000);
        plan->suspend_after_ms[i] = setting == 0 ? 0 : setting <= 2 ? (uint32_t)own_ms : PERIOD_MS;
    }
    plan->has_default_delays = sim_chance(&rng, 15);
}

/* Time and its events. */

static uint64_t below(struct sim_world *world, uint64_t bound) {
    return sim_below(&world->rng, bound);
}

static uint32_t pick_other(struct sim_world *world, uint32_t except) {
    return (except + 1 + (uint32_t)below(world, world->plan.nodes - 1)) % world->plan.nodes;
}

static void note(struct sim_world *world, uint32_t node, const char *what) {
    gs_buffer_printf(&world->suspensions->story, "\n  %6llu ms: %u %s", (unsigned long long)world->now_ms, node, what);
    sim_tell(world, node, "OPERATOR: %s", what);
}

static int order_suspension(struct sim_world *world, uint32_t node, uint32_t target, bool is_forced) {
    struct gs_command *command = gs_command_new(GS_COMMAND_SUSPEND);
    char region[SIM_PLAY_ID_SIZE];
    (void)snprintf(region, sizeof region, "region-%u", target);
    command->request.suspend.region = sim_copy_text(&command->arena, region);
    command->request.suspend.is_forced = is_forced;
    command->request.suspend.is_stopped = true; /* even if it is false, which must cost only the listed writes */
    command->owner = (void *)&world->asked;
    sim_node_step(world, &world->nodes[node], &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
    const int error = command->error;
    if (command->owner != NULL) {
        sim_fail(world, "node %u does not answer a request for a suspension", node);
    }
    gs_command_free(command);
    return error;
}

int sim_suspensions_order(struct sim_world *world, uint32_t node, uint32_t target) {
    return order_suspension(world, node, target, false);
}

int sim_suspensions_force(struct sim_world *world, uint32_t node, uint32_t target) {
    return order_suspension(world, node, target, true);
}

/* Any region may receive the request, including one that has failed itself. */
static void operate(struct sim_world *world) {
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        const uint32_t node = pick_other(world, i);
        const bool has_failed = world->suspensions->outages.failures[i] != SIM_WELL;
        if ((has_failed || sim_chance(&world->rng, 10)) && sim_play_reaches(world, node)) {
            (void)sim_suspensions_order(world, node, i);
        }
    }
}

static void act(struct sim_world *world) {
    struct sim_suspensions *run = world->suspensions;
    if (world->now_ms >= run->request_ms) {
        uint32_t node = (uint32_t)below(world, world->plan.nodes);
        if (run->outages.failures[node] == SIM_WELL) { /* a failed region's writes are the interesting ones */
            node = (uint32_t)below(world, world->plan.nodes);
        }
        sim_play_send_any(world, node);
        run->request_ms =
            world->now_ms + below(world, UINT64_C(2) * (world->now_ms < run->rush_end_ms ? RUSH_EVERY_MS : EVERY_MS));
    }
    if (run->has_operator && world->now_ms >= run->order_ms) {
        operate(world);
        run->order_ms = world->now_ms + RETRY_MS;
    }
}

void sim_suspensions_pass(struct sim_world *world, uint64_t ms) {
    const uint64_t end_ms = world->now_ms + ms;
    while (!world->failed && world->now_ms < end_ms) {
        const uint64_t step_ms = end_ms - world->now_ms < POLL_MS ? end_ms - world->now_ms : POLL_MS;
        sim_outages_continue(world, &world->suspensions->outages, step_ms);
        if (world->suspensions->is_random) {
            act(world);
        }
        sim_run(world, step_ms);
        sim_workers_take(world);
        sim_isolation_watch(world);
    }
}

static void rush(struct sim_world *world) {
    world->suspensions->request_ms = world->now_ms;
    world->suspensions->rush_end_ms = world->now_ms + RUSH_MS;
}

void sim_suspensions_fail(struct sim_world *world, uint32_t node, enum sim_failure failure) {
    note(world, node, sim_failure_name(failure));
    sim_outage_begin(world, &world->suspensions->outages, node, failure);
    rush(world);
}

/* A frozen process finds requests in its sockets, and may read them before the messages of its peers. */
static void thaw(struct sim_world *world, uint32_t index) {
    struct sim_node *node = &world->nodes[index];
    if (node->paused_until_ms > world->now_ms + 1) {
        sim_suspensions_pass(world, node->paused_until_ms - world->now_ms - 1);
    }
    node->paused_until_ms = 0;
    for (int i = 0; world->suspensions->is_random && i < 3; i++) {
        sim_play_send_any(world, index);
    }
}

void sim_suspensions_recover(struct sim_world *world, uint32_t node, enum sim_return disk) {
    static const char *const names[] = {"recovers", "recovers with an empty disk", "recovers with its backup"};
    const enum sim_failure failure = world->suspensions->outages.failures[node];
    note(world, node, names[disk]);
    if (disk != SIM_SAME_DISK) {
        world->suspensions->has_lost_a_disk = true;
        world->play->disk_lost_ms[node] = world->now_ms;
    }
    sim_outage_end(world, &world->suspensions->outages, node, disk);
    if (failure == SIM_FROZEN) {
        thaw(world, node);
    }
    rush(world);
}

/* The state of the cluster. */

static enum sim_stage stage_at(const struct gs_core *core, const gs_public_key *key) {
    enum sim_stage stage = SIM_CLOSED;
    if (!gs_suspension_holds(core, key)) {
        return gs_suspension_excludes(core, key) ? SIM_PROPOSED : SIM_UNSUSPECTED;
    }
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (memcmp(&origin->key, key, sizeof *key) == 0 && origin->closed == 0 && stage != SIM_HELD &&
            gs_vector_seq(&core->origins.applied, &origin->origin) > 0) {
            stage = origin->closing ? SIM_CLOSING : SIM_HELD;
        }
    }
    return stage;
}

/* Returns the other node at which the suspension is furthest. */
static uint32_t find_leader(const struct sim_world *world, uint32_t node, enum sim_stage *ret_stage) {
    uint32_t leader = (node + 1) % world->plan.nodes;
    *ret_stage = SIM_UNSUSPECTED;
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        const struct gs_core *core = world->nodes[i].core;
        const enum sim_stage stage =
            i != node && core != NULL ? stage_at(core, &world->nodes[node].keys.public_key) : SIM_UNSUSPECTED;
        leader = stage > *ret_stage ? i : leader;
        *ret_stage = stage > *ret_stage ? stage : *ret_stage;
    }
    return leader;
}

bool sim_suspensions_await(struct sim_world *world, uint32_t node, enum sim_stage stage) {
    const uint64_t end_ms = world->now_ms + world->plan.suspend_after_ms[node] + FAILOVER_MS;
    enum sim_stage reached = SIM_UNSUSPECTED;
    for (find_leader(world, node, &reached); reached < stage && world->now_ms < end_ms && !world->failed;
         find_leader(world, node, &reached)) {
        sim_suspensions_pass(world, CLOSE_POLL_MS);
    }
    return reached >= stage;
}

/* If a region loses its disk and closes its own origin, a batch beyond the final event is kept for an operator. */
static bool is_last_copy(const struct sim_world *world, const struct gs_core *core, const struct gs_held *held) {
    const struct gs_closed *closed = gs_closing_find(core, &held->origin);
    for (uint32_t i = 0; closed != NULL && i < world->plan.nodes; i++) {
        const struct sim_loss *loss = sim_loss_find(world, i, &held->origin, held->first_seq);
        if (loss != NULL && loss->cause == SIM_LOSS_FAULT && !gs_suspension_closes(core, &closed->by, &closed->of)) {
            return true;
        }
    }
    return false;
}

static const char *why_unsettled_at(const struct sim_world *world, uint32_t index) {
    const struct gs_core *core = world->nodes[index].core;
    const bool has_three = world->plan.nodes - (world->retiring ? 1 : 0) >= 3;
    const uint64_t period_ms = world->plan.suspend_after_ms[index];
    if (core == NULL || gs_core_is_catching_up(core) || core->log.stored.count == 0) {
        return "does not catch up";
    }
    if (gs_suspensions_open_count(core) > 0) {
        return "has an open suspension";
    }
    if (gs_peer_lease_is_fenced(core)) {
        return "is fenced";
    }
    for (const struct gs_held *held = gs_quarantine_oldest(core); held != NULL; held = held->next) {
        if (!is_last_copy(world, core, held)) {
            return "has a quarantined batch";
        }
    }
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        const struct gs_core *other = world->nodes[sim_next_member(world, i)].core;
        const gs_origin life = gs_core_origin(core);
        if (other == NULL || gs_vector_seq(gs_core_stored(other), &life) == 0 || gs_closing_begun(other, &life)) {
            return "has an incarnation that another node lacks or closes";
        }
        if (has_three && gs_peer_lease_declared_ms(other, &core->config.keys.public_key) != period_ms) {
            return "has not declared its period";
        }
    }
    return gs_keepers_are_agreed(core) ? NULL : "has no agreement on the members";
}

static void end_drain(struct sim_world *world) {
    enum gs_drain_stage stage;
    const uint32_t node = (uint32_t)below(world, world->plan.nodes);
    if (!sim_drains_done(world) && sim_play_reaches(world, node)) {
        char region[SIM_PLAY_ID_SIZE];
        const int length = snprintf(region, sizeof region, "region-%u", world->suspensions->drained);
        const struct gs_drain_request request = {.ends = true, .region = gs_slice_make(region, (size_t)length)};
        (void)sim_drain_request(world, &world->nodes[node], &request, &stage);
    }
}

static void settle(struct sim_world *world) {
    /* Each lost message of a snapshot costs a timeout of up to 30 s, and so does each closing by default. */
    const uint64_t end_ms =
        world->now_ms + (world->plan.retention_ms > 0 || world->plan.has_default_delays ? 2 : 1) * (uint64_t)SETTLE_MS;
    for (const char *why = ""; why != NULL && !world->failed;) {
        uint32_t index = 0;
        sim_suspensions_pass(world, UINT64_C(2) * POLL_MS);
        end_drain(world);
        for (why = NULL; why == NULL && index < world->plan.nodes; index++) {
            why = sim_is_out(world, index) ? NULL : why_unsettled_at(world, index);
        }
        if (why == NULL && !(sim_drains_done(world) && sim_forks_done(world) && sim_all_closed(world))) {
            why = "or another one has an open drain, import or closing";
        }
        if (why != NULL && world->now_ms > end_ms) {
            sim_print_vectors(world);
            sim_fail(world, "returned: node %u %s", index - 1, why);
        }
    }
    world->suspensions->has_lost_a_disk = false;
    world->suspensions->drained = NOBODY;
    sim_check_agreement(world);
    sim_check_stable(world);
}

/* The check "failover". */

static const struct sim_play_request *complete(struct sim_world *world, uint32_t node, const struct probe *probe) {
    const struct sim_play_request *request = sim_play_send(world, node, probe->kind, probe->id);
    while (request->command != NULL && !world->failed) {
        sim_suspensions_pass(world, CLOSE_POLL_MS);
    }
    return request;
}

/* Returns a probe on an unused id whose designated owner is the node. */
static struct probe make_probe(struct sim_world *world, uint32_t node, enum sim_play_kind kind, const char *type) {
    struct probe probe = {.kind = kind};
    do {
        (void)snprintf(probe.id, sizeof probe.id, "id-%u", (unsigned)below(world, UINT32_MAX));
    } while (!gs_keeper_is_own_key(world->nodes[node].core, gs_slice_make(type, strlen(type)),
                                   gs_slice_make(probe.id, strlen(probe.id))));
    return probe;
}

/* Gives the node a hero with a timer, and a purse, and waits until all nodes have them. Returns the timer's request. */
static uint32_t prepare_probes(struct sim_world *world, uint32_t node, struct probe probes[PROBES]) {
    probes[0] = make_probe(world, node, SIM_PLAY_ALARM, SIM_HERO);
    probes[1] = make_probe(world, node, SIM_PLAY_DEPOSIT, SIM_PURSE);
    probes[2] = make_probe(world, node, SIM_PLAY_DRAW, SIM_PURSE);
    probes[3] = make_probe(world, node, SIM_PLAY_LEVEL_UP, SIM_HERO);
    probes[4] = (struct probe){.kind = SIM_PLAY_SIGN_UP};
    const struct sim_play_request *alarm = complete(world, node, &probes[0]);
    const struct sim_play_request *deposit = complete(world, node, &probes[1]);
    if (alarm->outcome != SIM_PLAY_ACKNOWLEDGED || deposit->outcome != SIM_PLAY_ACKNOWLEDGED) {
        sim_fail(world, "returned: node %u rejects a write: %s %s", node, alarm->why, deposit->why);
    }
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        while (!world->failed &&
               gs_vector_seq(gs_core_stored(world->nodes[i].core), &deposit->event.origin) < deposit->event.seq) {
            sim_suspensions_pass(world, CLOSE_POLL_MS);
        }
    }
    probes[5] = probes[0];
    probes[0].kind = SIM_PLAY_LEVEL_UP;
    probes[1].kind = SIM_PLAY_SPEND;
    probes[5].kind = SIM_PLAY_STORE;
    return (uint32_t)(alarm - world->play->requests);
}

static void check_probes(struct sim_world *world, uint32_t node, const struct probe probes[PROBES], uint64_t end_ms) {
    const struct sim_play_request *requests[PROBES] = {0};
    for (bool is_open = true; is_open && !world->failed; sim_suspensions_pass(world, CLOSE_POLL_MS)) {
        is_open = false;
        for (uint32_t i = 0; i < PROBES; i++) {
            const struct sim_play_request *last = requests[i];
            if (last != NULL && last->outcome == SIM_PLAY_ACKNOWLEDGED) {
                continue;
            }
            is_open = true;
            if (world->now_ms > end_ms) {
                sim_fail(world, "failover: node %u does not serve a request of kind %d in time: %s", node,
                         (int)probes[i].kind, last != NULL ? last->why : "");
            } else if (last == NULL || (last->command == NULL && world->now_ms >= last->ended_ms + RETRY_MS)) {
                requests[i] = sim_play_send(world, node, probes[i].kind, probes[i].id);
            }
        }
    }
}

/* The timer is checked first, because a probe would move its home. */
static void check_failover(struct sim_world *world, uint32_t victim, enum sim_failure failure) {
    struct probe probes[PROBES];
    const uint32_t alarm = prepare_probes(world, victim, probes);
    const uint64_t end_ms = world->now_ms + world->plan.suspend_after_ms[victim] + FAILOVER_MS;
    const uint32_t other = pick_other(world, victim);
    sim_suspensions_fail(world, victim, failure);
    (void)sim_suspensions_await(world, victim, SIM_CLOSED);
    while (!world->failed && !sim_alarm_has_fired(world, other, alarm)) {
        sim_suspensions_pass(world, RETRY_MS);
        if (world->now_ms > end_ms) {
            sim_fail(world, "failover: a timer of node %u does not fire in time", victim);
        }
    }
    for (uint32_t i = 0; i < 2; i++) {
        const uint32_t node = i == 0 ? other : pick_other(world, victim);
        if (node != world->suspensions->drained) {
            check_probes(world, node, probes, end_ms);
        }
    }
    sim_judged(world, SIM_CHECK_FAILOVER);
}

/* The episodes. */

static enum sim_failure draw_failure(struct sim_world *world, enum sim_failure last) {
    return sim_chance(&world->rng, 20) ? SIM_KILLED : (enum sim_failure)(SIM_KILLED + below(world, last));
}

/* At most one disk is lost until the regions have settled, because the loss of two can require an operator. */
static void recover_somehow(struct sim_world *world, uint32_t node) {
    const enum sim_failure failure = world->suspensions->outages.failures[node];
    const bool loses_disk = (failure == SIM_KILLED || failure == SIM_STOPPED) && !world->suspensions->has_lost_a_disk &&
                            sim_chance(&world->rng, 50);
    if (failure != SIM_WELL) {
        sim_suspensions_recover(world, node, loses_disk ? (enum sim_return)(1 + below(world, 2)) : SIM_SAME_DISK);
    }
}

static void disturb_clock(struct sim_world *world) {
    for (int i = 0; world->plan.wrong_clocks && i < 2; i++) {
        sim_clock_fault(world);
    }
}

/* Most races are within a few message delays of a step of the protocol. */
static void await_any_moment(struct sim_world *world, uint32_t node) {
    const enum sim_stage stage = (enum sim_stage)below(world, SIM_STAGES + 1);
    disturb_clock(world);
    if (stage == SIM_UNSUSPECTED) {
        sim_suspensions_pass(world, below(world, PERIOD_MS + 500));
        return;
    }
    (void)sim_suspensions_await(world, node, stage < SIM_STAGES ? stage : SIM_CLOSED);
    rush(world);
    sim_suspensions_pass(world, below(world, stage < SIM_STAGES ? 2 * world->plan.delay_ms_max : 2000));
}

static void pause_briefly(struct sim_world *world) {
    sim_suspensions_pass(world, below(world, sim_chance(&world->rng, 50) ? 300 : 2500));
}

static void fail_second(struct sim_world *world, uint32_t node) {
    if (sim_has_standbys(world, &world->nodes[node]) && sim_chance(&world->rng, 70)) {
        note(world, node, "is replaced by a standby");
        sim_standby_take_over(world, &world->nodes[node]);
    } else {
        sim_suspensions_fail(world, node, draw_failure(world, SIM_HALF_CUT));
    }
}

static void fail_twice(struct sim_world *world, uint32_t victim) {
    enum sim_stage stage;
    await_any_moment(world, victim);
    const uint32_t second =
        sim_chance(&world->rng, 50) ? find_leader(world, victim, &stage) : pick_other(world, victim);
    const uint64_t order = below(world, 3);
    if (order == 0) { /* the second region fails while the first one returns */
        recover_somehow(world, victim);
        pause_briefly(world);
    }
    fail_second(world, second);
    pause_briefly(world);
    if (order == 1) { /* … or recovers while the first one is still away */
        recover_somehow(world, second);
        await_any_moment(world, victim);
    }
    recover_somehow(world, victim);
    if (order != 1 && sim_chance(&world->rng, 70)) {
        await_any_moment(world, second);
    }
    recover_somehow(world, second);
}

static void drain(struct sim_world *world, uint32_t node) {
    enum gs_drain_stage stage = GS_DRAIN_NONE;
    char region[SIM_PLAY_ID_SIZE];
    const int length = snprintf(region, sizeof region, "region-%u", pick_other(world, node));
    const struct gs_drain_request request = {.region = gs_slice_make(region, (size_t)length)};
    note(world, node, "is drained");
    world->suspensions->drained = node;
    (void)sim_drain_request(world, &world->nodes[node], &request, &stage);
    sim_suspensions_pass(world, below(world, 600));
}

static void run_episode(struct sim_world *world, bool is_settled) {
    struct sim_suspensions *run = world->suspensions;
    const struct sim_plan *plan = &world->plan;
    const uint32_t victim = (uint32_t)below(world, plan->nodes);
    const bool is_single = sim_chance(&world->rng, 45);
    run->has_operator = plan->suspend_after_ms[victim] == 0 || sim_chance(&world->rng, 15);
    for (uint32_t i = 0; i < plan->nodes; i++) {
        if (world->nodes[i].backup.count == 0 || (is_settled && sim_chance(&world->rng, 30))) {
            sim_disk_copy(&world->nodes[i].backup, &world->nodes[i].disk);
        }
    }
    if (is_settled && sim_chance(&world->rng, 20)) {
        drain(world, (uint32_t)below(world, plan->nodes));
    }
    rush(world);
    sim_suspensions_pass(world, below(world, RUSH_MS));
    const bool is_promised =
        is_settled && is_single && run->drained != victim && !plan->wrong_clocks && plan->loss_percent == 0;
    if (is_promised && sim_chance(&world->rng, 75)) {
        check_failover(world, victim, draw_failure(world, SIM_MUTE));
    } else {
        disturb_clock(world);
        sim_suspensions_fail(world, victim, draw_failure(world, SIM_FLAPPING));
    }
    if (is_single) {
        await_any_moment(world, victim);
        recover_somehow(world, victim);
    } else {
        fail_twice(world, victim);
    }
    run->has_operator = false;
}

static void set_clocks_right(struct sim_world *world) {
    struct sim_node *node = &world->nodes[world->plan.seed % world->plan.nodes];
    if (world->plan.wrong_clocks && node->clock_offset_ms != 0) {
        node->clock_offset_ms = 0;
        node->clock_set_ms = world->now_ms;
    }
}

void sim_suspensions_begin(struct sim_world *world) {
    world->suspensions = calloc(1, sizeof *world->suspensions);
    if (world->suspensions == NULL) {
        abort();
    }
    world->healed = true;
    sim_play_open(world);
    settle(world);
}

void sim_suspensions_finish(struct sim_world *world) {
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        if (world->suspensions->outages.failures[i] != SIM_WELL && !sim_is_out(world, i)) {
            sim_suspensions_recover(world, i, SIM_SAME_DISK);
        }
    }
    sim_suspensions_pass(world, RUSH_MS);
    world->suspensions->is_random = false;
    uint64_t due_ms = world->now_ms + ALARM_MS;
    sim_heal(world);
    sim_forms_heal(world);
    settle(world);
    for (uint32_t i = 1; i < world->play->count; i++) { /* A request that has waited for a home sets its timer late. */
        const struct sim_play_request *request = &world->play->requests[i];
        if (request->kind == SIM_PLAY_ALARM && request->ended_ms + ALARM_MS > due_ms) {
            due_ms = request->ended_ms + ALARM_MS;
        }
    }
    sim_suspensions_pass(world, due_ms > world->now_ms + POLL_MS * UINT64_C(20) ? due_ms - world->now_ms : 1000);
    const uint64_t end_ms = world->now_ms + SETTLE_MS;
    while (!world->failed && !sim_all_agree(world)) {
        sim_suspensions_pass(world, POLL_MS);
        if (sim_all_agree(world)) { /* A region that has only just reconnected may still be fenced, with a timer due. */
            sim_suspensions_pass(world, 1000);
        }
        if (world->now_ms > end_ms) {
            sim_fail(world, "returned: the nodes do not converge");
        }
    }
    if (!world->failed) {
        sim_judged(world, SIM_CHECK_RETURNED);
        sim_check_suspensions(world);
    }
    if (!world->failed) {
        sim_workers_check(world);
    }
}

void sim_suspensions_run(struct sim_world *world) {
    sim_suspensions_begin(world);
    world->healed = false;
    world->suspensions->is_random = true;
    bool is_settled = true;
    for (uint64_t left = 1 + below(world, 5) / 2; left > 0 && !world->failed; left--) {
        run_episode(world, is_settled);
        is_settled = sim_chance(&world->rng, 50);
        if (left > 1 && is_settled) {
            set_clocks_right(world);
            settle(world);
        } else {
            pause_briefly(world);
        }
    }
    set_clocks_right(world);
    if (!world->failed) {
        sim_suspensions_finish(world);
    }
}

/* The victim fails before the other region loses its disk, at about the time of its start, or well after that. Returns
 * true in the last case, in which all members have had the time to acknowledge the new incarnation. */
static bool replace_and_fail(struct sim_world *world, uint32_t replaced, uint32_t victim) {
    const uint64_t order = below(world, 4);
    const enum sim_failure failure = draw_failure(world, SIM_MUTE);
    if (order == 0) {
        sim_suspensions_fail(world, victim, failure);
        pause_briefly(world);
    }
    sim_suspensions_fail(world, replaced, SIM_KILLED);
    sim_suspensions_pass(world, below(world, RUSH_MS));
    sim_suspensions_recover(world, replaced, (enum sim_return)(1 + below(world, 2)));
    if (order > 0) {
        sim_suspensions_pass(world, order == 1 ? below(world, 20 * world->plan.delay_ms_max) : FAILOVER_MS);
        sim_suspensions_fail(world, victim, failure);
    }
    return order > 1;
}

/* The operator does what the health of the replaced region advises. */
static bool await_closings(struct sim_world *world, uint32_t replaced, uint32_t victim, const gs_origin *origin) {
    const uint64_t end_ms = world->now_ms + SETTLE_MS;
    bool has_forced = false;
    for (bool is_done = false; !is_done && !world->failed;) {
        enum sim_stage stage;
        sim_suspensions_pass(world, PERIOD_MS);
        const struct gs_core *core = world->nodes[replaced].core;
        if (core != NULL && gs_suspension_needs_force(core, &world->nodes[victim].keys.public_key)) {
            note(world, replaced, "is told to vote");
            has_forced = true;
            (void)sim_suspensions_force(world, replaced, victim);
        } else if (core != NULL && world->plan.suspend_after_ms[victim] == 0) {
            (void)sim_suspensions_order(world, replaced, victim);
        }
        (void)find_leader(world, victim, &stage);
        is_done = stage == SIM_CLOSED && core != NULL && gs_closing_find(core, origin) != NULL;
        if (world->now_ms > end_ms) {
            sim_fail(world, "failover: the suspension of node %u and the closing of node %u wait", victim, replaced);
        }
    }
    return has_forced;
}

bool sim_suspensions_run_replacement(struct sim_world *world) {
    struct probe probes[2][PROBES];
    sim_suspensions_begin(world);
    const uint32_t victim = (uint32_t)below(world, world->plan.nodes);
    const uint32_t replaced = pick_other(world, victim);
    if (world->failed) {
        return false;
    }
    const gs_origin origin = gs_core_origin(world->nodes[replaced].core);
    world->healed = false;
    world->suspensions->is_random = true;
    sim_disk_copy(&world->nodes[replaced].backup, &world->nodes[replaced].disk);
    (void)prepare_probes(world, victim, probes[0]);
    (void)prepare_probes(world, replaced, probes[1]);
    rush(world);
    sim_suspensions_pass(world, below(world, RUSH_MS));
    const bool is_acknowledged = replace_and_fail(world, replaced, victim);
    const bool has_forced = await_closings(world, replaced, victim, &origin);
    if (has_forced && is_acknowledged) {
        sim_fail(world, "failover: node %u needs an operator, although all members have seen its incarnation",
                 replaced);
    }
    for (uint32_t i = 0; i < 2 * world->plan.nodes; i++) {
        if (i / 2 != victim) {
            check_probes(world, i / 2, probes[i % 2], world->now_ms + FAILOVER_MS);
        }
    }
    if (!world->failed) {
        sim_suspensions_finish(world);
    }
    return has_forced;
}

void sim_suspensions_print(const struct sim_world *world) {
    if (world->suspensions != NULL) {
        const struct gs_buffer *story = &world->suspensions->story;
        printf("  retention %llu ms, periods", (unsigned long long)world->plan.retention_ms);
        for (uint32_t i = 0; i < world->plan.nodes; i++) {
            printf(" %u", world->plan.suspend_after_ms[i]);
        }
        printf("%.*s\n", (int)story->length, story->length > 0 ? (const char *)story->bytes : "");
    }
}

void sim_suspensions_close(struct sim_world *world) {
    sim_play_close(world);
    if (world->suspensions != NULL) {
        gs_buffer_close(&world->suspensions->story);
        free(world->suspensions);
        world->suspensions = NULL;
    }
}
