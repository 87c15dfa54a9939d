/* Staged launches, and the check `one-launch`: a majority never agrees on its members beside an earlier cluster that
 * it has no event of (node/core/peers/joining.h). */
#include "node/core/peers/joining.h"
#include "node/core/peers/keepers.h"
#include "node/core/replica.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/options.h"

/* Returns a bit for each node whose key is pending at `node`. */
static uint64_t find_pending(const struct sim_world *world, const struct sim_node *node) {
    uint64_t pending = 0;
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        pending |= gs_joining_is_pending(node->core, &world->nodes[i].keys.public_key) ? UINT64_C(1) << i : 0;
    }
    return pending;
}

static void check(struct sim_world *world, const struct sim_node *node) {
    const struct gs_vector *applied = &node->core->origins.applied;
    bool is_related = world->launched.count == 0;
    for (uint32_t i = 0; i < applied->count; i++) {
        is_related = is_related || gs_vector_find(&world->launched, &applied->heads[i].origin) != NULL;
    }
    const uint64_t pending = find_pending(world, node);
    world->latecomers |= pending;
    if (pending != 0) {
        const char *reason = "a majority has empty disks (expected failure empty_majority_begins_anew)";
        const bool is_excused = !is_related && (world->has_lost_disk || world->copy != 0);
        world->is_abandoned =
            !sim_judges(world, SIM_CHECK_ONE_LAUNCH, is_excused ? sim_options_tolerate(&world->plan, reason) : NULL);
        if (!is_related) {
            sim_fail(world, "one-launch: a majority has begun a second cluster");
        }
    }
    for (uint32_t i = 0; i < applied->count; i++) {
        (void)gs_vector_set(&world->launched, &applied->heads[i]);
    }
}

void sim_launch_look(struct sim_world *world) {
    const struct sim_plan *plan = &world->plan;
    if (plan->is_staged && !world->healed && world->now_ms < plan->chaos_ms / 2) {
        sim_set_links(world, &world->nodes[plan->nodes - 1], UINT64_MAX, true);
    }
    for (uint32_t i = 0; (plan->grants || plan->homes) && i < plan->nodes && !world->failed; i++) {
        if (world->nodes[i].core != NULL && gs_keepers_are_agreed(world->nodes[i].core)) {
            check(world, &world->nodes[i]);
        }
    }
}
