#include "tests/simulation/dials.h"

#include "node/core/peers/members.h"
#include "tests/simulation/standbys.h"

#include <string.h>

enum { CROSSED_PERCENT = 30 };

static bool is_linked(struct sim_world *world, uint32_t a, uint32_t b) {
    const struct sim_link *link = sim_link_between(world, a, b);
    return (link->up && !sim_replaced_has_link(&world->nodes[a], link->id)) || link->is_crossing;
}

/* As gs_transport_count_unreachable: the count is 0 while any dial is pending. */
static uint32_t count_unreachable(struct sim_world *world, const struct sim_node *node) {
    uint32_t count = world->plan.has_closed_address ? 1 : 0;
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        /* The transport reports the end of a link before it dials again. */
        if (!node->knows[i] || is_linked(world, node->index, i) ||
            (world->nodes[i].core == NULL && gs_members_link(node->core, &world->nodes[i].keys.public_key) != NULL)) {
            continue;
        }
        if (world->nodes[i].core != NULL) {
            return 0;
        }
        count++;
    }
    return count;
}

void sim_dials_report(struct sim_world *world, struct sim_node *node) {
    if (world->plan.dials && gs_core_is_catching_up(node->core)) {
        gs_core_set_unreachable(node->core, count_unreachable(world, node));
    }
}

void sim_dials_cross(struct sim_world *world, uint32_t a, uint32_t b) {
    if (!world->plan.dials || !world->nodes[a].knows[b] || !world->nodes[b].knows[a] ||
        !sim_chance(&world->rng, CROSSED_PERCENT)) {
        return;
    }
    const bool a_stays =
        memcmp(&world->nodes[a].keys.public_key, &world->nodes[b].keys.public_key, sizeof(gs_public_key)) < 0;
    struct sim_node *node = &world->nodes[a_stays ? b : a];
    const struct sim_node *other = &world->nodes[a_stays ? a : b];
    struct sim_link *link = sim_link_between(world, a, b);
    const gs_peer id = ++world->links_made;
    sim_tell(world, node->index, "has a dial that crosses with that of node %u", other->index);
    link->is_crossing = true;
    sim_node_step(
        world, node,
        &(struct gs_core_event){.type = GS_CORE_PEER_UP, .peer = {.peer = id, .key = other->keys.public_key}});
    sim_node_step(world, node,
                  &(struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = id, .replaced = true}});
    link->is_crossing = false;
}
