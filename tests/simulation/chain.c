#include "tests/simulation/chain.h"

#include "node/core/peers/keepers.h"
#include "node/core/replica.h"
#include "tests/simulation/chain_players.h"
#include "tests/simulation/chain_trust.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/drains.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/items.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    REGIONS_MAX = 7, /* including retired ones, and keys that never run */
    MEMBERS_MIN = 2,
    MEMBERS_MAX = 5,
    STEPS_MIN = 4,
    STEPS_MAX = 8,
    POLL_MS = 100,
    PAUSE_MS = 150, /* the most that the operator takes between two commands */
    CONTACT_MS = 3000,
    PROGRESS_MS = 15000,
    SNAPSHOT_MS = 20000, /* a region that retention has left behind waits 15 s before it loads a snapshot */
    NAME_SIZE = 32
};

enum role {
    ROLE_TRUSTED /* its key has never run */,
    ROLE_WITHDRAWN /* … and is revoked */,
    ROLE_MEMBER,
    ROLE_RETIRED
};

/* What the operator has done to the node with the same index. */
struct region {
    uint32_t name; /* a region that is added again has the name of the retired one */
    enum role role;
    bool is_stopped, is_isolated;
    bool is_drained;  /* until all members are connected again */
    bool has_started; /* its process has not seen the members agree yet */
    bool is_revoked;
    bool has_old_key; /* it was rotated, and `old_key` is not revoked yet */
    gs_public_key old_key;
};

struct sim_chain {
    struct sim_world *world;
    struct sim_players *players;
    struct sim_trust_file trust;
    struct region regions[REGIONS_MAX];
    bool has_cut;
    uint32_t cut[2];
    /* The membership or an incarnation has changed while a member was away, so the members cannot agree yet. */
    bool is_unconfirmed;
    struct gs_command *command; /* the operator's pending command; owned */
    struct gs_buffer story;
};

void sim_chain_plan(struct sim_plan *plan) {
    const uint64_t seed = plan->seed;
    *plan = (struct sim_plan){.seed = seed,
                              .nodes = plan->nodes == 2 || plan->nodes == 4 ? plan->nodes : 3,
                              .calls = 12,
                              .delay_ms_max = 1 + plan->delay_ms_max % 60,
                              .disk_ms_max = 1 + plan->disk_ms_max % 10,
                              .chains = true,
                              .homes = true,
                              .rights = true,
                              .catches_up = true,
                              .wiped_disks = true,
                              .restored_disks = true,
                              .asides = true,
                              .retention_ms = seed % 2 == 0 ? 100 + plan->chaos_ms % 1000 : 0,
                              .chaos_ms = 20000, /* the ordinary clients begin their calls within this time */
                              .settle_ms = plan->settle_ms};
}

/* The state of the cluster. */

static bool is_connected(const struct sim_chain *chain, uint32_t index) {
    const struct region *region = &chain->regions[index];
    return region->role == ROLE_MEMBER && !region->is_stopped && !region->is_isolated;
}

static bool is_away(const struct sim_chain *chain, uint32_t index) {
    return chain->regions[index].role == ROLE_MEMBER && !is_connected(chain, index);
}

static bool is_lost(const struct sim_chain *chain, uint32_t index) {
    return is_away(chain, index) && !chain->regions[index].is_drained;
}

static bool is_serving(const struct sim_chain *chain, uint32_t index) {
    return is_connected(chain, index) && !chain->regions[index].is_drained;
}

static bool is_member(const struct sim_chain *chain, uint32_t index) {
    return chain->regions[index].role == ROLE_MEMBER;
}

static bool is_pending(const struct sim_chain *chain, uint32_t index) {
    return chain->regions[index].role == ROLE_TRUSTED;
}

static uint32_t count(const struct sim_chain *chain, bool (*holds)(const struct sim_chain *, uint32_t)) {
    uint32_t found = 0;
    for (uint32_t i = 0; i < chain->world->plan.nodes; i++) {
        found += holds(chain, i) ? 1 : 0;
    }
    return found;
}

/* Returns a random region with the property, other than `except`. There must be one. */
static uint32_t pick(const struct sim_chain *chain, bool (*holds)(const struct sim_chain *, uint32_t),
                     uint32_t except) {
    for (;;) {
        const uint32_t index = (uint32_t)sim_below(&chain->world->rng, chain->world->plan.nodes);
        if (index != except && holds(chain, index)) {
            return index;
        }
    }
}

/* True if another region can serve the players and the operator. */
static bool is_dispensable(const struct sim_chain *chain, uint32_t index) {
    return is_member(chain, index) && count(chain, is_serving) > (is_serving(chain, index) ? 1U : 0U);
}

/* The manual's promise for a connected region that is not drained. */
static enum sim_service promise(const struct sim_chain *chain, uint32_t index) {
    if (chain->is_unconfirmed) {
        return chain->regions[index].has_started ? SIM_SERVES_PLAIN : SIM_SERVES_LOCAL;
    }
    return count(chain, is_lost) > 0 ? SIM_SERVES_LOCAL : SIM_SERVES_ALL;
}

/* The operator's tools. */

static void note(struct sim_chain *chain, const char *what, uint32_t index) {
    gs_buffer_printf(&chain->story, "%s%s %u", chain->story.length > 0 ? ", " : "", what, index);
    sim_tell(chain->world, index, "OPERATOR: %s", what);
}

static void pause_briefly(struct sim_chain *chain) {
    sim_players_rush(chain->players);
    sim_players_play(chain->players, sim_below(&chain->world->rng, PAUSE_MS));
}

/* Lowers the service of all regions to at most `most`. */
static void expect_at_most(struct sim_chain *chain, enum sim_service most) {
    for (uint32_t i = 0; i < chain->world->plan.nodes; i++) {
        if (sim_players_expected(chain->players, i) > most) {
            sim_players_expect(chain->players, i, most);
        }
    }
}

static void set_links(struct sim_chain *chain) {
    struct sim_world *world = chain->world;
    for (uint32_t a = 0; a < world->plan.nodes; a++) {
        for (uint32_t b = a + 1; b < world->plan.nodes; b++) {
            const bool is_cut = chain->has_cut && a == chain->cut[0] && b == chain->cut[1];
            sim_set_links(world, &world->nodes[a], UINT64_C(1) << b,
                          is_cut || chain->regions[a].is_isolated || chain->regions[b].is_isolated);
        }
    }
}

static void mend(struct sim_chain *chain, uint32_t index) {
    (void)index;
    chain->has_cut = false;
    set_links(chain);
}

/* Mends the cut link unless a connected member other than `leaving` joins its ends. Partitions are the subject of other
 * kinds of run. */
static void avoid_partition(struct sim_chain *chain, uint32_t leaving) {
    bool has_relay = false;
    for (uint32_t i = 0; i < chain->world->plan.nodes; i++) {
        has_relay = has_relay || (is_connected(chain, i) && i != leaving && i != chain->cut[0] && i != chain->cut[1]);
    }
    if (chain->has_cut && !has_relay) {
        note(chain, "after a mend of", chain->cut[0]);
        mend(chain, chain->cut[0]);
        sim_players_play(chain->players, CONTACT_MS);
    }
}

/* Reloads the connected members, one after another. */
static void distribute_trust(struct sim_chain *chain) {
    struct sim_world *world = chain->world;
    const uint32_t first = (uint32_t)sim_below(&world->rng, world->plan.nodes);
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        const uint32_t index = (first + i) % world->plan.nodes;
        if (is_connected(chain, index)) {
            sim_trust_file_install(world, &chain->trust, &world->nodes[index]);
            pause_briefly(chain);
        }
    }
}

static void stop(struct sim_chain *chain, uint32_t index, bool is_clean) {
    struct sim_node *node = &chain->world->nodes[index];
    sim_players_expect(chain->players, index, SIM_SERVES_NOTHING);
    if (is_clean) {
        sim_node_leave(chain->world, node);
    } else {
        sim_node_crash(chain->world, node);
    }
    node->epoch++; /* cancels its automatic restart */
    chain->regions[index].is_stopped = true;
}

/* Gives a member the current trust file, reconnects the region, and starts it if it is stopped. */
static void start(struct sim_chain *chain, uint32_t index) {
    struct sim_node *node = &chain->world->nodes[index];
    struct region *region = &chain->regions[index];
    const bool was_stopped = region->is_stopped;
    if (region->role == ROLE_MEMBER) {
        sim_trust_file_install(chain->world, &chain->trust, node);
    }
    region->is_stopped = region->is_isolated = false;
    set_links(chain);
    if (was_stopped) {
        region->has_started = true;
        sim_node_start(chain->world, node);
    }
}

/* The checks of progress. */

static bool is_retired_and_linked(const struct sim_chain *chain, uint32_t index) {
    const struct region *region = &chain->regions[index];
    return region->role == ROLE_RETIRED && !region->is_revoked && !region->is_stopped && !region->is_isolated;
}

/* A node that loads a snapshot asks a second peer to confirm it. If a retired region is the only one, it asks in vain.
 */
static uint64_t time_limit_ms(const struct sim_chain *chain) {
    const bool asks_in_vain = count(chain, is_connected) == 2 && count(chain, is_retired_and_linked) > 0;
    const uint64_t snapshot_ms = SNAPSHOT_MS + (asks_in_vain ? GS_BOOTSTRAP_SECONDS * GS_BOOTSTRAP_SECOND_MS : 0);
    return PROGRESS_MS + (chain->world->plan.retention_ms > 0 ? snapshot_ms : 0);
}

static void await(struct sim_chain *chain, bool (*holds)(struct sim_chain *, const void *), const void *context,
                  const char *failure) {
    struct sim_world *world = chain->world;
    const uint64_t end_ms = world->now_ms + time_limit_ms(chain);
    while (!world->failed && !holds(chain, context)) {
        sim_players_play(chain->players, POLL_MS);
        if (world->now_ms > end_ms) {
            sim_fail(world, "%s", failure);
        }
    }
}

static bool are_ready(struct sim_chain *chain, const void *context) {
    const struct gs_vector *wanted = context;
    for (uint32_t i = 0; i < chain->world->plan.nodes; i++) {
        const struct gs_core *core = chain->world->nodes[i].core;
        if (is_connected(chain, i) &&
            (core == NULL || gs_core_is_catching_up(core) || !gs_vector_covers(gs_core_stored(core), wanted))) {
            return false;
        }
    }
    return true;
}

static void catch_up(struct sim_chain *chain) {
    struct gs_vector wanted = {0};
    for (uint32_t i = 0; i < chain->world->plan.nodes; i++) {
        if (is_connected(chain, i)) {
            sim_disk_raise_heads(&chain->world->nodes[i].disk, &wanted);
        }
    }
    sim_judged(chain->world, SIM_CHECK_CAUGHT_UP);
    await(chain, are_ready, &wanted, "caught-up: a connected member is not ready, or lacks events of another");
    gs_vector_close(&wanted);
}

static bool have_closed(struct sim_chain *chain, const void *context) {
    (void)context;
    for (uint32_t i = 0; i < chain->world->plan.nodes; i++) {
        const struct gs_core *core = chain->world->nodes[i].core;
        if (is_member(chain, i) && (core == NULL || !gs_keepers_are_agreed(core))) {
            return false;
        }
    }
    return sim_all_closed(chain->world);
}

static bool have_ended_drains(struct sim_chain *chain, const void *context) {
    (void)context;
    return sim_drains_done(chain->world);
}

static void back_up(struct sim_chain *chain, uint32_t index) {
    struct sim_node *node = &chain->world->nodes[index];
    if (is_connected(chain, index) && node->backup.count == 0 && sim_chance(&chain->world->rng, 50)) {
        sim_disk_copy(&node->backup, &node->disk);
    }
}

/* Waits for what the last step must lead to, and raises the services to the promise for the new state. */
static void settle(struct sim_chain *chain) {
    struct sim_world *world = chain->world;
    enum sim_service services[REGIONS_MAX];
    const bool is_whole = count(chain, is_away) == 0;
    sim_players_rush(chain->players);
    catch_up(chain);
    /* A closing needs the vote of every trusted key, even of one that has never run (gossip/CLOSING.md). */
    if (is_whole && (!chain->is_unconfirmed || count(chain, is_pending) == 0)) {
        await(chain, have_ended_drains, NULL, "resumed: all members are connected, and a drain does not end");
        await(chain, have_closed, NULL, "resumed: the members do not close an origin, or do not agree");
        for (uint32_t i = 0; i < world->plan.nodes; i++) {
            chain->regions[i].is_drained = false;
        }
        chain->is_unconfirmed = false;
    }
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        services[i] = is_serving(chain, i) ? promise(chain, i) : SIM_SERVES_NOTHING;
        chain->regions[i].has_started = chain->regions[i].has_started && chain->is_unconfirmed;
        back_up(chain, i);
    }
    sim_players_resume(chain->players, services, PROGRESS_MS);
    catch_up(chain);
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        if (is_serving(chain, i)) {
            sim_players_expect(chain->players, i, services[i]);
        }
    }
    sim_check_agreement(world);
    sim_check_stable(world);
    sim_players_play(chain->players, sim_below(&world->rng, 1500));
}

/* True if a connected member has a key that the region's trust file lists. */
static bool can_reach_member(const struct sim_chain *chain, uint32_t index) {
    bool can = false;
    for (uint32_t i = 0; i < chain->world->plan.nodes; i++) {
        can = can || (is_connected(chain, i) && sim_trusts(chain->world, index, i));
    }
    return can;
}

static bool rejects_as_retired(struct sim_chain *chain, const void *context) {
    const struct sim_node *node = context;
    return node->core != NULL && sim_players_deposit(chain->players, node->index) == GS_ERETIRED;
}

/* A node that reloads its log rejects writes for another reason at first. */
static void check_retired(struct sim_chain *chain, uint32_t index) {
    struct sim_world *world = chain->world;
    const struct sim_node *node = &world->nodes[index];
    const uint64_t end_ms = world->now_ms + CONTACT_MS;
    if (!sim_judges(world, SIM_CHECK_RETIRED, can_reach_member(chain, index) ? NULL : "it trusts no running member")) {
        return;
    }
    while (!world->failed && (node->core == NULL || !node->core->mode.retired)) {
        sim_players_play(chain->players, POLL_MS);
        if (world->now_ms > end_ms) {
            sim_fail(world, "retired: node %u does not receive its retirement", index);
        }
    }
    sim_players_expect(chain->players, index, SIM_SERVES_RETIRED);
    await(chain, rejects_as_retired, node, "retired: a retired region does not report that to its clients");
}

/* The steps. Each has a precondition, and an action on one region. */

static bool may_trust(const struct sim_chain *chain, uint32_t index) {
    return index == chain->world->plan.nodes && count(chain, is_member) < MEMBERS_MAX;
}

/* Returns the name of a retired region that has not been added again, or else `unused`. */
static uint32_t choose_name(const struct sim_chain *chain, uint32_t unused) {
    for (uint32_t i = 0; i < unused; i++) {
        bool is_free = chain->regions[i].role == ROLE_RETIRED;
        for (uint32_t j = i + 1; j < unused; j++) {
            is_free = is_free && chain->regions[j].name != chain->regions[i].name;
        }
        if (is_free && sim_chance(&chain->world->rng, 70)) {
            return chain->regions[i].name;
        }
    }
    return unused;
}

static void trust(struct sim_chain *chain, uint32_t index) {
    struct sim_world *world = chain->world;
    struct sim_node *node = &world->nodes[index];
    chain->regions[index] = (struct region){.name = choose_name(chain, index), .is_stopped = true};
    node->index = index;
    node->is_out = true;
    world->plan.nodes++;
    world->added++;
    sim_trust_file_add(&chain->trust, chain->regions[index].name, NULL, &node->keys);
    distribute_trust(chain);
}

static bool may_add(const struct sim_chain *chain, uint32_t index) {
    return may_trust(chain, index) || (index < chain->world->plan.nodes && chain->regions[index].role == ROLE_TRUSTED);
}

static void add(struct sim_chain *chain, uint32_t index) {
    if (index == chain->world->plan.nodes) {
        trust(chain, index);
    }
    if (count(chain, is_away) > 0) {
        chain->is_unconfirmed = true;
        expect_at_most(chain, SIM_SERVES_LOCAL);
    }
    chain->regions[index].role = ROLE_MEMBER;
    chain->world->nodes[index].is_out = false;
    start(chain, index);
}

static bool may_drain(const struct sim_chain *chain, uint32_t index) {
    return is_serving(chain, index) && count(chain, is_serving) == count(chain, is_member);
}

struct draining {
    struct sim_node *node;
    struct gs_drain_request request;
};

static bool has_drained(struct sim_chain *chain, const void *context) {
    const struct draining *draining = context;
    enum gs_drain_stage stage = GS_DRAIN_NONE;
    const int error = sim_drain_request(chain->world, draining->node, &draining->request, &stage);
    if (error != 0) {
        sim_fail(chain->world, "node %u rejects a drain: %s", draining->node->index, gs_error_name(error));
    }
    return stage == GS_DRAIN_DONE;
}

static struct gs_slice name_of(const struct sim_chain *chain, uint32_t index, char name[NAME_SIZE]) {
    return gs_slice_make(name, (size_t)snprintf(name, NAME_SIZE, "region-%u", chain->regions[index].name));
}

static void drain(struct sim_chain *chain, uint32_t index) {
    char name[NAME_SIZE];
    struct draining draining = {.node = &chain->world->nodes[index]};
    avoid_partition(chain, index);
    if (sim_chance(&chain->world->rng, 50)) {
        draining.request.region = name_of(chain, pick(chain, is_serving, index), name);
    }
    sim_players_expect(chain->players, index, SIM_SERVES_NOTHING);
    chain->regions[index].is_drained = true;
    await(chain, has_drained, &draining, "a drain does not finish");
    pause_briefly(chain);
    stop(chain, index, true);
}

static bool may_lose(const struct sim_chain *chain, uint32_t index) {
    return is_serving(chain, index) && is_dispensable(chain, index);
}

static void lose(struct sim_chain *chain, uint32_t index) {
    avoid_partition(chain, index);
    expect_at_most(chain, SIM_SERVES_LOCAL);
    stop(chain, index, false);
}

/* The region keeps running, and keeps serving its players. */
static void isolate(struct sim_chain *chain, uint32_t index) {
    avoid_partition(chain, index);
    expect_at_most(chain, SIM_SERVES_LOCAL);
    chain->regions[index].is_isolated = true;
    set_links(chain);
}

static bool may_revoke(const struct sim_chain *chain, uint32_t index) {
    const struct region *region = &chain->regions[index];
    return index < chain->world->plan.nodes && (region->role == ROLE_TRUSTED || region->has_old_key ||
                                                (region->role == ROLE_RETIRED && !region->is_revoked));
}

static void revoke(struct sim_chain *chain, uint32_t index) {
    struct region *region = &chain->regions[index];
    if (region->has_old_key) {
        sim_trust_file_revoke(&chain->trust, &region->old_key);
        region->has_old_key = false;
    }
    if (region->role != ROLE_MEMBER) {
        sim_trust_file_revoke(&chain->trust, &chain->world->nodes[index].keys.public_key);
        region->is_revoked = true;
        region->role = region->role == ROLE_TRUSTED ? ROLE_WITHDRAWN : region->role;
    }
    distribute_trust(chain);
}

/* The manual has the operator revoke a key directly after its retirement or rotation. */
static void revoke_at_once(struct sim_chain *chain, uint32_t index) {
    if (sim_chance(&chain->world->rng, 50)) {
        pause_briefly(chain);
        note(chain, "and revoke", index);
        revoke(chain, index);
    }
}

static bool may_retire(const struct sim_chain *chain, uint32_t index) {
    return is_dispensable(chain, index) && count(chain, is_member) > MEMBERS_MIN;
}

static bool may_retire_absent(const struct sim_chain *chain, uint32_t index) {
    return may_retire(chain, index) && is_away(chain, index);
}

static bool is_answered(struct sim_chain *chain, const void *context) {
    (void)context;
    return chain->command->owner == NULL;
}

static void order_retirement(struct sim_chain *chain, uint32_t index) {
    struct sim_world *world = chain->world;
    struct gs_command *command = chain->command = gs_command_new(GS_COMMAND_RETIRE);
    command->request.retire.region = name_of(chain, index, gs_arena_alloc(&command->arena, NAME_SIZE));
    command->request.retire.is_stopped = true;
    if (sim_chance(&world->rng, 30)) {
        command->request.retire.heir =
            name_of(chain, pick(chain, is_serving, index), gs_arena_alloc(&command->arena, NAME_SIZE));
    }
    command->owner = (void *)&world->asked;
    sim_node_step(world, &world->nodes[pick(chain, is_serving, index)],
                  &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
    await(chain, is_answered, NULL, "a retirement gets no response");
    if (!world->failed && (command->error != 0 || command->result.retire.problem.code != 0)) {
        sim_fail(world, "a retirement is rejected: %s %s", gs_error_name(command->error),
                 command->result.retire.problem.detail);
    }
    if (!world->failed) {
        gs_command_free(command);
        chain->command = NULL;
    }
}

/* The other regions may pause everything but local play until they have closed an origin. */
static void expect_closing(struct sim_chain *chain) {
    chain->is_unconfirmed = true;
    expect_at_most(chain, SIM_SERVES_LOCAL);
}

static void retire(struct sim_chain *chain, uint32_t index) {
    struct sim_world *world = chain->world;
    const bool was_connected = is_connected(chain, index);
    avoid_partition(chain, index);
    expect_closing(chain);
    if (was_connected) {
        sim_players_expect(chain->players, index, SIM_SERVES_NOTHING);
    }
    chain->regions[index].role = ROLE_RETIRED;
    world->nodes[index].is_out = true;
    sim_items_retired(world);
    sim_homes_forgive(world, &world->nodes[index]);
    if (sim_chance(&world->rng, 20)) { /* as for a stolen key */
        note(chain, "but first revoke", index);
        revoke(chain, index);
        order_retirement(chain, index);
    } else {
        order_retirement(chain, index);
        revoke_at_once(chain, index);
    }
    if (was_connected) {
        check_retired(chain, index);
    }
}

static bool may_rotate(const struct sim_chain *chain, uint32_t index) {
    return may_lose(chain, index) && !chain->regions[index].has_old_key;
}

static void rotate(struct sim_chain *chain, uint32_t index) {
    struct sim_node *node = &chain->world->nodes[index];
    struct region *region = &chain->regions[index];
    struct gs_key_pair keys;
    avoid_partition(chain, index);
    sim_trust_file_add(&chain->trust, region->name, &node->keys, &keys);
    distribute_trust(chain);
    expect_closing(chain);
    stop(chain, index, true);
    pause_briefly(chain);
    region->has_old_key = true;
    region->old_key = node->keys.public_key;
    node->keys = keys;
    start(chain, index);
    revoke_at_once(chain, index);
}

static bool may_return(const struct sim_chain *chain, uint32_t index) {
    const struct region *region = &chain->regions[index];
    return (region->role == ROLE_MEMBER || region->role == ROLE_RETIRED) && (region->is_stopped || region->is_isolated);
}

static void bring_back(struct sim_chain *chain, uint32_t index) {
    const struct region *region = &chain->regions[index];
    if (region->role == ROLE_RETIRED) {
        const bool waits_for_contact = region->is_stopped && can_reach_member(chain, index);
        sim_players_expect(chain->players, index, waits_for_contact ? SIM_SERVES_RETIRED : SIM_SERVES_NOTHING);
        start(chain, index);
        check_retired(chain, index);
        return;
    }
    if (chain->world->plan.retention_ms > 0) { /* a member that began with a snapshot may lack what it has missed */
        sim_players_expect(chain->players, index, SIM_SERVES_NOTHING);
    }
    if (region->is_stopped && !chain->world->nodes[index].has_numbered &&
        (count(chain, is_away) > 1 || count(chain, is_pending) > 0 || chain->has_cut)) {
        expect_closing(chain); /* after a reboot, a region that misses a trusted key begins a new incarnation */
    }
    start(chain, index);
    const uint64_t epoch = chain->world->nodes[index].epoch;
    catch_up(chain);
    if (chain->world->nodes[index].epoch != epoch && chain->world->plan.retention_ms > 0) {
        chain->regions[index].has_started = true; /* it has loaded a snapshot, as a new incarnation */
        expect_closing(chain);
    }
}

/* Uses the region's own backup, that of another region, or an empty disk. */
static void restore(struct sim_chain *chain, uint32_t index) {
    struct sim_world *world = chain->world;
    struct sim_node *node = &world->nodes[index];
    const uint64_t source = sim_chance(&world->rng, 70) ? index : sim_below(&world->rng, world->plan.nodes + 1);
    avoid_partition(chain, index);
    expect_closing(chain);
    stop(chain, index, sim_chance(&world->rng, 50));
    pause_briefly(chain);
    note(chain, world->nodes[source].backup.count > 0 ? "with the backup of" : "with an empty disk from",
         (uint32_t)source);
    sim_disk_copy(&node->disk, &world->nodes[source].backup);
    if (sim_chance(&world->rng, 50)) {
        sim_witness_move(node);
    }
    node->goes_on = false;
    sim_node_disk_changed(node);
    sim_forgive(world, node);
    start(chain, index);
}

static bool may_cut(const struct sim_chain *chain, uint32_t index) {
    return !chain->has_cut && is_connected(chain, index) && count(chain, is_connected) >= 3;
}

static void cut(struct sim_chain *chain, uint32_t index) {
    const uint32_t other = pick(chain, is_connected, index);
    note(chain, "from", other);
    chain->has_cut = true;
    chain->cut[0] = index < other ? index : other;
    chain->cut[1] = index < other ? other : index;
    set_links(chain);
}

static bool may_mend(const struct sim_chain *chain, uint32_t index) {
    return chain->has_cut && index == chain->cut[0];
}

static const struct step {
    const char *name;
    bool (*is_possible)(const struct sim_chain *chain, uint32_t index);
    void (*perform)(struct sim_chain *chain, uint32_t index);
} steps[] = {
    {"trust", may_trust, trust},
    {"add", may_add, add},
    {"drain", may_drain, drain},
    {"lose", may_lose, lose},
    {"isolate", may_lose, isolate},
    {"retire", may_retire, retire},
    {"retire", may_retire_absent, retire},
    {"revoke", may_revoke, revoke},
    {"rotate", may_rotate, rotate},
    {"return", may_return, bring_back},
    {"restore", is_dispensable, restore},
    {"cut", may_cut, cut},
    {"mend", may_mend, mend},
};

static void perform(struct sim_chain *chain, const struct step *step, uint32_t index) {
    pause_briefly(chain);
    note(chain, step->name, index);
    step->perform(chain, index);
    settle(chain);
}

/* Each possible kind of step is equally likely, however many regions it is possible for. */
static void perform_any(struct sim_chain *chain) {
    for (;;) {
        const struct step *step = &steps[sim_below(&chain->world->rng, sizeof steps / sizeof steps[0])];
        uint32_t candidates[REGIONS_MAX];
        uint32_t found = 0;
        for (uint32_t i = 0; i < REGIONS_MAX; i++) {
            if (step->is_possible(chain, i)) {
                candidates[found++] = i;
            }
        }
        if (found > 0) {
            perform(chain, step, candidates[sim_below(&chain->world->rng, found)]);
            return;
        }
    }
}

static void found_cluster(struct sim_chain *chain) {
    struct sim_world *world = chain->world;
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        struct gs_key_pair keys;
        chain->regions[i] = (struct region){.name = i, .role = ROLE_MEMBER};
        sim_trust_file_add(&chain->trust, i, NULL, &keys);
    }
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        sim_trust_file_install(world, &chain->trust, &world->nodes[i]);
    }
    catch_up(chain);
    sim_players_declare(chain->players);
    settle(chain);
}

static bool are_accounted_for(struct sim_chain *chain, const void *context) {
    (void)context;
    return sim_players_are_accounted_for(chain->players, false);
}

void sim_chain_run(struct sim_world *world) {
    struct sim_chain *chain = world->chain = calloc(1, sizeof *chain);
    world->homes = calloc(1, sizeof *world->homes);
    if (chain == NULL || world->homes == NULL) {
        abort();
    }
    *chain = (struct sim_chain){.world = world, .players = sim_players_new(world)};
    world->homes->scripted = true;
    world->healed = true; /* no note is lost, and no installation fails */
    found_cluster(chain);
    const uint64_t length = STEPS_MIN + sim_below(&world->rng, STEPS_MAX - STEPS_MIN + 1);
    for (uint64_t i = 0; i < length && !world->failed; i++) {
        perform_any(chain);
    }
    if (chain->has_cut && !world->failed) {
        perform(chain, &(struct step){.name = "finally mend", .perform = mend}, chain->cut[0]);
    }
    for (uint32_t i = 0; i < world->plan.nodes && !world->failed; i++) {
        if (may_return(chain, i)) {
            perform(chain, &(struct step){.name = "finally return", .perform = bring_back}, i);
        }
    }
    for (uint32_t i = 0; i < world->plan.nodes && !world->failed; i++) {
        if (is_pending(chain, i)) {
            perform(chain, &(struct step){.name = "finally revoke", .perform = revoke}, i);
        }
    }
    sim_players_finish(chain->players);
    await(chain, are_accounted_for, NULL, "accounted: an acknowledged write is neither in the log nor listed as lost");
    if (!world->failed) {
        (void)sim_players_are_accounted_for(chain->players, true);
    }
}

void sim_chain_print(const struct sim_world *world) {
    if (world->chain != NULL) {
        const struct gs_buffer *story = &world->chain->story;
        printf("  retention %llu ms: %.*s\n", (unsigned long long)world->plan.retention_ms, (int)story->length,
               story->length > 0 ? (const char *)story->bytes : "");
    }
}

void sim_chain_close(struct sim_world *world) {
    struct sim_chain *chain = world->chain;
    if (chain != NULL) {
        sim_players_free(chain->players);
        sim_trust_file_close(&chain->trust);
        gs_command_free(chain->command);
        gs_buffer_close(&chain->story);
        free(chain);
        world->chain = NULL;
    }
}
