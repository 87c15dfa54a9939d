/* Membership: what each node makes of the others, against what is so. */
#include "tests/simulation/checks.h"

enum {
    STEADY_MS = 12000, /* time for several rounds of probes of a node that doubts itself as much as it can */
    STEADY_NODES_MAX = 8,
    MEMBERS_SETTLE_MS = 30000
};

static bool is_up(const struct sim_world *world, uint32_t node) {
    return world->nodes[node].core != NULL && !world->nodes[node].is_out &&
           world->nodes[node].paused_until_ms <= world->now_ms;
}

/* Messages go both ways between the two. */
static bool is_good(const struct sim_world *world, uint32_t a, uint32_t b) {
    const struct sim_link *link = a < b ? &world->links[a][b] : &world->links[b][a];
    return link->up && !link->cut[0] && !link->cut[1];
}

static bool can_hear_of(const struct sim_world *world, uint32_t a, uint32_t b) {
    if (!is_up(world, a) || !is_up(world, b)) {
        return false;
    }
    bool can = is_good(world, a, b);
    for (uint32_t i = 0; !can && i < world->plan.nodes; i++) {
        can = i != a && i != b && is_up(world, i) && is_good(world, a, i) && is_good(world, i, b);
    }
    return can;
}

void sim_members_start(struct sim_world *world, const struct sim_node *node) {
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        world->steady_ms[i][node->index] = world->steady_ms[node->index][i] = world->now_ms;
    }
}

/* Returns why a node may doubt a member that it can hear, or NULL. */
static const char *why_unsteady(const struct sim_world *world) {
    const struct sim_plan *plan = &world->plan;
    if (plan->loss_percent > 0 && !world->healed) {
        return "messages are lost";
    }
    if (plan->clones && !world->healed) {
        return "a copy may take a link over";
    }
    if (plan->standbys && !world->healed) {
        return "a replaced process may take a link over";
    }
    if (plan->slow_links) {
        return "slow links";
    }
    return plan->retires ? "a region is retired" : NULL;
}

void sim_check_steady(struct sim_world *world) {
    const struct sim_plan *plan = &world->plan;
    const char *exemption = why_unsteady(world);
    if (world->now_ms >= STEADY_MS && plan->nodes > STEADY_NODES_MAX) {
        (void)sim_judges(world, SIM_CHECK_STEADY, "too many nodes");
    }
    for (uint32_t a = 0; a < plan->nodes && plan->nodes <= STEADY_NODES_MAX; a++) {
        for (uint32_t b = 0; b < plan->nodes; b++) {
            bool direct = is_good(world, a, b);
            bool lost = world->direct[a][b] && !direct; /* from now on it is others who must help */
            world->direct[a][b] = direct;
            if (a != b && exemption != NULL && world->now_ms >= STEADY_MS && can_hear_of(world, a, b)) {
                (void)sim_judges(world, SIM_CHECK_STEADY, exemption);
            }
            if (a == b || exemption != NULL || lost || !can_hear_of(world, a, b)) {
                world->steady_ms[a][b] = world->now_ms;
                continue;
            }
            enum gs_peer_life life;
            enum gs_peer_reach reach;
            gs_core_peer_life(world->nodes[a].core, &world->nodes[b].keys.public_key, &life, &reach);
            if (world->now_ms - world->steady_ms[a][b] >= STEADY_MS && sim_judges(world, SIM_CHECK_STEADY, NULL) &&
                life != GS_PEER_ALIVE) {
                sim_fail(world, "members: node %u can hear of node %u for %d ms and takes it for %s", a, b, STEADY_MS,
                         life == GS_PEER_SUSPECT ? "suspect"
                         : life == GS_PEER_DEAD  ? "dead"
                                                 : "left");
            }
        }
    }
}

/* The first pair that is not as it should be; false if there is none. */
static bool find_stranger(const struct sim_world *world, uint32_t *ret_a, uint32_t *ret_b) {
    for (uint32_t a = 0; a < world->plan.nodes; a++) {
        for (uint32_t b = 0; b < world->plan.nodes; b++) {
            enum gs_peer_life life = GS_PEER_DEAD;
            enum gs_peer_reach reach = GS_REACH_NONE;
            if (world->nodes[a].core != NULL) {
                gs_core_peer_life(world->nodes[a].core, &world->nodes[b].keys.public_key, &life, &reach);
            }
            if (a != b && !sim_is_out(world, a) && !sim_is_out(world, b) &&
                (life != GS_PEER_ALIVE || reach != GS_REACH_DIRECT || !world->nodes[a].knows[b])) {
                *ret_a = a;
                *ret_b = b;
                return true;
            }
        }
    }
    return false;
}

void sim_check_members(struct sim_world *world) {
    uint32_t a = 0;
    uint32_t b = 0;
    if (!sim_judges(world, SIM_CHECK_MEMBERS, world->plan.retires ? "a region is retired" : NULL)) {
        return;
    }
    for (uint64_t waited = 0; !world->failed && find_stranger(world, &a, &b); waited += 500) {
        if (waited >= MEMBERS_SETTLE_MS) {
            sim_fail(world, "members: node %u does not come to know and hear node %u", a, b);
            return;
        }
        sim_run_for(world, 500);
    }
}
