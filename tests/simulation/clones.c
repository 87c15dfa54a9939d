/* A region's disk is copied while it runs, and the copy is started beside it: with the same key and address, with
 * clients of its own, under the same faults as all. The world has one node more until it heals; then an operator
 * switches the copy off. Of an *image* the machine's memory is copied, too (witness.c): it cannot know that it is a
 * copy, and goes on under the same origin, which is a fork for the operator to decide (decisions.c).
 *
 * Each of the two may be hidden from some regions at first, so that they do not hear of each other at once. */
#include "tests/simulation/checks.h"

enum { ORIGINAL = 1, LOOK_MS = 80 };

bool sim_is_cloned(const struct sim_world *world, uint32_t node) {
    return world->copy != 0 && (node == ORIGINAL || node == world->copy);
}

uint32_t sim_region_of(const struct sim_world *world, uint32_t node) {
    return sim_is_cloned(world, node) ? ORIGINAL : node;
}

static gs_origin life_of(const struct sim_node *node) {
    return node->core != NULL ? gs_core_origin(node->core) : node->life;
}

static void start_copy(struct sim_world *world) {
    const struct sim_node *original = &world->nodes[ORIGINAL];
    world->copy = world->plan.nodes++;
    struct sim_node *copy = &world->nodes[world->copy];
    *copy = (struct sim_node){.index = world->copy,
                              .keys = original->keys,
                              .clock_offset_ms = original->clock_offset_ms,
                              .machine = original->machine,
                              .has_numbered = original->has_numbered,
                              .numbered = original->numbered};
    if (!world->plan.images) {
        sim_witness_move(copy);
    } else {
        world->image_life = life_of(original);
    }
    sim_tell(world, copy->index, "is a copy of node %d", ORIGINAL);
    sim_disk_copy(&copy->disk, &original->disk);
    sim_node_disk_changed(copy);
    if (world->plan.partitions) {
        uint64_t side = sim_random(&world->rng);
        sim_set_links(world, original, side, true);
        sim_set_links(world, copy, ~side, true);
    }
    sim_node_start(world, copy);
}

void sim_clone_heal(struct sim_world *world) {
    struct sim_node *copy = &world->nodes[world->copy];
    if (world->copy == 0) {
        return;
    }
    sim_node_crash(world, copy);
    copy->epoch++; /* it is not started again */
    sim_disk_clear(&copy->disk);
    world->plan.nodes--;
    sim_forgive(world, copy);
    sim_node_close(copy);
    world->stale_life = life_of(&world->nodes[ORIGINAL]);
}

void sim_clone_act(struct sim_world *world) {
    if (world->copy == 0 && !world->healed) {
        start_copy(world);
    }
    if (world->plan.images) {
        sim_decide_any(world);
        sim_schedule(world, 1 + sim_below(&world->rng, LOOK_MS), (struct sim_event){.type = SIM_CLONE});
    }
}
