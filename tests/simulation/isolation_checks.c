#include "tests/simulation/isolation_checks.h"

#include "node/core/closing/isolation.h"
#include "node/core/closing/lease.h"
#include "node/core/closing/suspension.h"
#include "tests/simulation/standbys.h"
#include "tests/simulation/suspension_play.h"

enum {
    ROUND_MS = 800,  /* the interval of pings, a round trip, and the interval of the watch */
    TRANSIT_MS = 400 /* the way of a response that has left, and the round trip that extends the period */
};

/* A frozen process responds to earlier pings when it resumes. */
static bool may_respond(struct sim_world *world, uint32_t peer, uint32_t node) {
    const struct sim_link *link = sim_link_between(world, node, peer);
    const bool has_pings = world->nodes[peer].paused_until_ms >= world->now_ms || !link->cut[node > peer];
    return link->up && !link->cut[peer > node] && has_pings;
}

static bool works(struct sim_world *world, uint32_t node, uint32_t peer) {
    const struct sim_link *link = sim_link_between(world, node, peer);
    return link->up && !link->cut[0] && !link->cut[1] && link->slow_ms == 0 && sim_play_reaches(world, node) &&
           sim_play_reaches(world, peer) && !sim_replaced_has_link(&world->nodes[node], link->id) &&
           !sim_replaced_has_link(&world->nodes[peer], link->id);
}

/* The others cannot suspend such a region without an operator. */
static bool needs_no_response(const struct sim_world *world, const struct sim_node *node) {
    return !sim_play_reaches(world, node->index) || gs_peer_lease_period_ms(node->core) == 0 ||
           (world->plan.nodes == 3 && gs_suspension_holds_other(node->core, &node->keys.public_key));
}

static void update_contacts(struct sim_world *world, uint32_t node) {
    struct sim_contacts *contacts = &world->play->contacts;
    bool is_possible = needs_no_response(world, &world->nodes[node]);
    bool is_late = false; /* a response that a frozen process has delayed can double the period */
    for (uint32_t peer = 0; peer < world->plan.nodes; peer++) {
        is_late = is_late || world->nodes[peer].paused_until_ms >= world->now_ms;
        if (peer == node) {
            continue;
        }
        const uint64_t link = works(world, node, peer) ? sim_link_between(world, node, peer)->id : 0;
        if (link != contacts->pairs[node][peer].link) {
            contacts->pairs[node][peer].link = link;
            contacts->pairs[node][peer].since_ms = world->now_ms;
        } else if (link != 0 && world->now_ms >= contacts->pairs[node][peer].since_ms + ROUND_MS) {
            contacts->certain_ms[node] = world->now_ms;
        }
        is_possible = is_possible || may_respond(world, peer, node);
    }
    const uint64_t possible_ms = world->now_ms + (is_late ? world->plan.fence_after_ms : 0);
    if (is_possible && possible_ms > contacts->possible_ms[node]) {
        contacts->possible_ms[node] = possible_ms;
    }
}

void sim_isolation_watch(struct sim_world *world) {
    for (uint32_t node = 0; world->plan.fence_after_ms > 0 && node < world->plan.nodes; node++) {
        update_contacts(world, node);
        const uint64_t since_ms = world->now_ms - world->play->contacts.certain_ms[node];
        if (sim_play_reaches(world, node) && since_ms + ROUND_MS < world->plan.fence_after_ms &&
            sim_judges(world, SIM_CHECK_SPARED, world->plan.loss_percent > 0 ? "links lose messages" : NULL) &&
            gs_isolation_holds(world->nodes[node].core)) {
            sim_fail(world, "spared: node %u is isolated, although it had a peer %llu ms ago", node,
                     (unsigned long long)since_ms);
        }
    }
}

void sim_check_stopped(struct sim_world *world, uint32_t node, uint64_t sent_ms, bool is_acknowledged) {
    if (world->plan.fence_after_ms == 0) {
        return;
    }
    update_contacts(world, node);
    const uint64_t possible_ms = world->play->contacts.possible_ms[node];
    if (sent_ms > possible_ms + TRANSIT_MS + world->plan.fence_after_ms && sim_judges(world, SIM_CHECK_STOPPED, NULL) &&
        is_acknowledged) {
        sim_fail(world, "stopped: node %u accepts a write %llu ms after it was cut off", node,
                 (unsigned long long)(sent_ms - possible_ms));
    }
}
