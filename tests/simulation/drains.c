#include "tests/simulation/drains.h"

#include "node/core/storage.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/suspension_checks.h"

#include <stdio.h>
#include <string.h>

enum { EVERY_MS = 250 };

void sim_drains_configure(const struct sim_world *world, const struct sim_node *node, struct gs_core_config *config) {
    config->run = node->epoch * (SIM_NODES_MAX + 1) + node->index;
    config->recalls_drains_before_ms =
        !world->plan.drains || (node->epoch + world->plan.seed) % 2 == 0 ? UINT64_MAX : 0;
}

int sim_drain_request(struct sim_world *world, struct sim_node *node, const struct gs_drain_request *request,
                      enum gs_drain_stage *ret_stage) {
    struct gs_problem problem = {0};
    *ret_stage = GS_DRAIN_NONE;
    sim_node_step(world, node, &(struct gs_core_event){.type = GS_CORE_TICK});
    if (node->core == NULL) {
        return GS_ESHUTDOWN;
    }
    bool was_draining = gs_core_is_draining(node->core);
    if (gs_drain_request(node->core, request, ret_stage, &problem) != 0) {
        sim_fail(world, "drain: the core of node %u has failed", node->index);
    }
    world->drains += !was_draining && gs_core_is_draining(node->core) ? 1 : 0;
    sim_tell(world, node->index, "%s \"%.*s\": stage %d, %s", request->ends ? "recalls" : "drains to",
             (int)request->region.length, request->region.length > 0 ? (const char *)request->region.bytes : "",
             (int)*ret_stage, gs_error_name(problem.code));
    sim_node_step(world, node, &(struct gs_core_event){.type = GS_CORE_TICK});
    return problem.code;
}

static void ask(struct sim_world *world, struct sim_node *node, bool ends) {
    struct gs_drain_request request = {.ends = ends, .is_late = sim_chance(&world->rng, 30)};
    enum gs_drain_stage stage;
    char region[32];
    if (sim_chance(&world->rng, 60)) {
        int length = snprintf(region, sizeof region, "region-%u", (unsigned)sim_below(&world->rng, world->plan.nodes));
        request.region = gs_slice_make(region, (size_t)length);
    }
    if (node->core != NULL && node->paused_until_ms <= world->now_ms) {
        (void)sim_drain_request(world, node, &request, &stage);
    }
}

/* A drained region or its actor is the most interesting one to fail. */
static void disturb(struct sim_world *world, struct sim_node *node) {
    if (node->core == NULL || node->core->drains->open_count == 0 || node->paused_until_ms > world->now_ms) {
        return;
    }
    if (sim_chance(&world->rng, 50)) {
        sim_disk_fault(world, node);
    } else if (gs_core_is_draining(node->core)) {
        sim_node_crash(world, node);
    }
}

void sim_drains_act(struct sim_world *world) {
    struct sim_node *node = &world->nodes[sim_below(&world->rng, world->plan.nodes)];
    const uint64_t action = sim_below(&world->rng, 10);
    if (world->healed) {
        if (!sim_drains_done(world)) {
            ask(world, node, true);
        }
    } else if (action < 4) {
        ask(world, node, false);
    } else if (action < 5) {
        for (uint32_t i = 0; i < world->plan.nodes; i++) {
            ask(world, &world->nodes[i], false);
        }
    } else if (action < 7) {
        ask(world, node, true);
    } else if (action < 8) {
        disturb(world, node);
    }
    sim_schedule(world, 1 + sim_below(&world->rng, 2 * (uint64_t)EVERY_MS), (struct sim_event){.type = SIM_DRAIN});
}

/* Why the other regions may have ended the node's incarnation without its having applied that, or NULL. */
static const char *why_overruled(const struct sim_world *world, uint32_t index) {
    const gs_origin life = gs_core_origin(world->nodes[index].core);
    if (sim_is_suspended_without_fence(world, index, &life)) {
        return "a suspended region has no fence";
    }
    return sim_is_out(world, index)                        ? "a region is being retired"
           : sim_is_cloned(world, index) && !world->healed ? "a region runs twice"
           : gs_origin_equal(&life, &world->stale_life)    ? "a replaced incarnation runs again"
                                                           : NULL;
}

static bool may_spend(const struct sim_world *world, const struct gs_core *core, const gs_origin *origin) {
    return core != NULL && gs_homes_may_decide(core) && !sim_is_fenced(world, core) && gs_drain_may_spend(core, origin);
}

static void check_origin(struct sim_world *world, uint32_t first, const gs_origin *origin) {
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        if (i == first || !may_spend(world, world->nodes[i].core, origin)) {
            continue;
        }
        const char *why = why_overruled(world, first);
        if (!sim_judges(world, SIM_CHECK_ONE_ACTOR, why != NULL ? why : why_overruled(world, i))) {
            return;
        }
        sim_fail(world, "one-actor: nodes %u and %u may both spend the rights of %02x%02x", first, i, origin->bytes[0],
                 origin->bytes[1]);
    }
    sim_judged(world, SIM_CHECK_ONE_ACTOR);
}

void sim_drains_check(struct sim_world *world) {
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        const struct gs_core *core = world->nodes[i].core;
        for (uint32_t j = 0; core != NULL && core->drains->open_count > 0 && j < core->origins.count; j++) {
            const struct gs_origin_state *origin = core->origins.list[j];
            if (origin != core->origins.self && may_spend(world, core, &origin->origin)) {
                check_origin(world, i, &origin->origin);
            }
        }
    }
}

bool sim_drains_done(const struct sim_world *world) {
    bool done = true;
    for (uint32_t i = 0; i < world->plan.nodes && done; i++) {
        const struct gs_core *core = world->nodes[i].core;
        done = core == NULL || sim_is_out(world, i) || core->drains->open_count == 0;
    }
    return done;
}
