#include "tests/simulation/splits.h"

#include "node/base/assertion.h"
#include "node/core/recover.h"
#include "node/core/storage.h"
#include "tests/simulation/losses.h"
#include "tests/simulation/standbys.h"

#include <stdlib.h>
#include <string.h>

void sim_split_stop(struct sim_world *world, uint32_t index) {
    struct sim_node *node = &world->nodes[index];
    sim_replaced_exit(world, node);
    sim_node_crash(world, node);
    node->epoch++; /* cancels the automatic restart */
}

static void copy_region(struct sim_world *world, struct sim_node *node, const struct sim_node *from) {
    GS_ASSERT(from->core == NULL);
    sim_disk_copy_exactly(&node->disk, &from->disk);
    sim_disk_note(world, &node->disk, &(struct gs_core_note){.name = GS_NOTE_SELF}); /* ends the incarnation */
    gs_buffer_append(&node->requests, from->requests.bytes, from->requests.length);
    node->epoch = from->epoch;
    node->machine = from->machine;
    node->clock_offset_ms = from->clock_offset_ms;
    node->drift_ppm = from->drift_ppm;
    sim_node_disk_changed(node);
}

struct sim_world *sim_split_become(const struct sim_world *predecessor, struct gs_shard shard, uint64_t now_ms) {
    struct sim_world *world = malloc(sizeof *world);
    struct sim_plan plan = predecessor->plan;
    struct sim_rng rng = {predecessor->rng.state + shard.index};
    GS_ASSERT(world != NULL);
    plan.shard = shard;
    sim_world_open_stopped(world, &plan, now_ms);
    world->rng.state = sim_random(&rng);
    world->healed = predecessor->healed;
    world->copy = predecessor->copy;
    world->nodes[world->copy].keys = predecessor->nodes[world->copy].keys; /* identifies the region that forked */
    world->retiring = predecessor->retiring;
    world->retired = predecessor->retired;
    world->disk_changes = predecessor->disk_changes;
    world->losses = calloc(predecessor->loss_count + 1, sizeof *world->losses);
    GS_ASSERT(world->losses != NULL);
    world->loss_capacity = predecessor->loss_count + 1;
    for (uint32_t i = 0; i < predecessor->loss_count; i++) {
        world->losses[world->loss_count++] = predecessor->losses[i];
    }
    for (uint32_t i = 0; i < plan.nodes; i++) {
        copy_region(world, &world->nodes[i], &predecessor->nodes[i]);
    }
    return world;
}

void sim_split_start(struct sim_world *world, uint32_t index, uint64_t delay_ms) {
    sim_schedule(world, delay_ms,
                 (struct sim_event){.type = SIM_RESTART, .node = index, .epoch = world->nodes[index].epoch});
}

void sim_split_suspend_takeover(struct sim_world *world, bool is_suspended) {
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        if (world->nodes[i].core != NULL) {
            world->nodes[i].core->closings->takeover.resume_mono_ms = is_suspended ? UINT64_MAX : 0;
        }
    }
}
