#include "tests/simulation/outages.h"

#include "node/core/replica.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/standbys.h"

enum { FREEZE_STEP_MS = 400, FLAP_MS = 1500 /* the mean time between two changes of a region's links */ };

const char *sim_failure_name(enum sim_failure failure) {
    static const char *const names[SIM_FAILURES] = {"recovers",    "is killed",    "stops",          "freezes",
                                                    "is isolated", "is silenced",  "is deaf",        "is mute",
                                                    "flaps",       "loses a link", "loses its store"};
    return names[failure];
}

static bool closes(const struct sim_world *world, const struct sim_outages *outages, uint32_t index, uint32_t other) {
    const enum sim_failure failure = outages->failures[index];
    return failure == SIM_ISOLATED || (failure == SIM_FLAPPING && (outages->flapped[index] >> other & 1) != 0) ||
           (failure == SIM_HALF_CUT && other == (index + 1) % world->plan.nodes);
}

static bool drops(const struct sim_outages *outages, uint32_t from, uint32_t to) {
    return outages->failures[from] == SIM_SILENCED || outages->failures[from] == SIM_MUTE ||
           outages->failures[to] == SIM_SILENCED || outages->failures[to] == SIM_DEAF;
}

static void set_links(struct sim_world *world, const struct sim_outages *outages) {
    for (uint32_t a = 0; a < world->plan.nodes; a++) {
        for (uint32_t b = a + 1; b < world->plan.nodes; b++) {
            const bool is_closed = closes(world, outages, a, b) || closes(world, outages, b, a);
            world->links[a][b].cut[0] = is_closed || drops(outages, a, b);
            world->links[a][b].cut[1] = is_closed || drops(outages, b, a);
            if (is_closed) {
                sim_link_down(world, a, b);
            }
        }
    }
}

static bool has_ended(enum sim_failure failure) {
    return failure == SIM_KILLED || failure == SIM_STOPPED;
}

/* A core that has started during the outage is told again. */
static void set_store(struct sim_world *world, const struct sim_outages *outages, uint32_t index) {
    struct sim_node *node = &world->nodes[index];
    node->is_store_away = outages->failures[index] == SIM_STORELESS;
    if (node->core != NULL && node->core->mode.store_away != node->is_store_away) {
        sim_node_step(world, node,
                      &(struct gs_core_event){.type = node->is_store_away ? GS_CORE_STORE_AWAY : GS_CORE_STORE_BACK});
    }
}

void sim_outage_begin(struct sim_world *world, struct sim_outages *outages, uint32_t index, enum sim_failure failure) {
    struct sim_node *node = &world->nodes[index];
    outages->failures[index] = failure;
    outages->flapped[index] = UINT32_MAX;
    if (failure == SIM_STOPPED) {
        sim_node_leave(world, node);
    }
    if (has_ended(failure)) {
        sim_replaced_exit(world, node);
        sim_node_crash(world, node);
        node->epoch++; /* cancels its automatic restart */
    }
    set_links(world, outages);
    set_store(world, outages, index);
}

void sim_outage_end(struct sim_world *world, struct sim_outages *outages, uint32_t index, enum sim_return disk) {
    struct sim_node *node = &world->nodes[index];
    const bool starts = has_ended(outages->failures[index]);
    outages->failures[index] = SIM_WELL;
    set_links(world, outages);
    set_store(world, outages, index);
    if (starts && disk != SIM_SAME_DISK) {
        sim_disk_copy(&node->disk, disk == SIM_RESTORED_DISK ? &node->backup : &(struct sim_disk){0});
        if (sim_chance(&world->rng, 50)) {
            sim_witness_move(node);
        }
        node->goes_on = false;
        sim_node_disk_changed(node);
        sim_forgive(world, node);
    }
    if (starts) {
        sim_node_start(world, node);
    }
}

void sim_outages_continue(struct sim_world *world, struct sim_outages *outages, uint64_t ms) {
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        struct sim_node *node = &world->nodes[i];
        set_store(world, outages, i);
        if (outages->failures[i] == SIM_FROZEN && node->paused_until_ms <= world->now_ms + ms + 1) {
            node->paused_until_ms = world->now_ms + FREEZE_STEP_MS;
        }
        if (outages->failures[i] == SIM_FLAPPING && sim_below(&world->rng, FLAP_MS) < ms) {
            outages->flapped[i] = sim_chance(&world->rng, 70) ? UINT32_MAX : (uint32_t)sim_random(&world->rng);
            set_links(world, outages);
        }
    }
}
