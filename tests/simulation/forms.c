/* Runs with mixed versions: some nodes begin at the level of the oldest peer, and are upgraded at a restart, the last
 * ones when everything heals. No node may use a level that a member whose events it has applied lacks
 * (node/core/peers/forms.h). Once all have it, every node may use it. */
#include "node/core/peers/forms.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/peer.h"
#include "node/core/replica.h"
#include "tests/simulation/checks.h"

enum { FORM = GS_FORM_NEWEST + 1 }; /* that of upgraded nodes, which is new even if this version has no gate */

void sim_forms_start(struct sim_world *world, struct sim_node *node) {
    if (world->plan.mixed && world->plan.suspensions) { /* one node is older, until it first restarts */
        node->upgraded = node->index != world->plan.seed % world->plan.nodes || node->epoch > 0;
    } else if (world->plan.mixed) {
        node->upgraded = node->upgraded || world->healed || sim_chance(&world->rng, 40);
    } else if (world->plan.is_newest || world->plan.rights || world->plan.volatiles || world->plan.homes ||
               world->plan.drains) {
        node->upgraded = true; /* also if they ask each other for rights and homes, or send volatile states */
    }
}

void sim_forms_configure(const struct sim_world *world, const struct sim_node *node, struct gs_core_config *config) {
    /* A node without a version declares nothing, and so writes only what a scenario asks for. */
    const bool declares = world->plan.mixed || world->plan.grants || world->plan.suspensions;
    config->version = node->upgraded ? "9.0" : declares ? GS_OLDEST_PEER_NAME : NULL;
    config->reads = node->upgraded ? FORM : GS_FORM_OLDEST_PEER;
}

void sim_forms_greet(struct gs_core *core, const struct gs_core_event *event) {
    struct gs_peer_state *peer = event->type == GS_CORE_PEER_UP ? gs_peer_find(core, event->peer.peer) : NULL;
    if (peer != NULL) {
        peer->admission = (struct gs_admission){.level = GS_FORM_OLDEST_PEER, .oldest = GS_FORM_OLDEST_PEER};
    }
}

void sim_forms_heal(struct sim_world *world) {
    for (uint32_t i = 0; i < world->plan.nodes && world->plan.mixed; i++) {
        if (!world->nodes[i].upgraded) {
            sim_node_crash(world, &world->nodes[i]);
        }
    }
}

void sim_forms_look(struct sim_world *world) {
    for (uint32_t i = 0; i < world->plan.nodes && world->plan.mixed; i++) {
        const struct gs_core *core = world->nodes[i].core;
        if (core == NULL || !gs_forms_may_write(core, FORM)) {
            continue;
        }
        sim_judged(world, SIM_CHECK_FORMS);
        for (uint32_t j = 0; j < world->plan.nodes; j++) {
            const struct gs_core *other = world->nodes[j].core;
            if (other != NULL && other->config.reads < FORM && !sim_is_out(world, j) &&
                gs_joining_has_written(core, &other->config.keys.public_key)) {
                sim_fail(world, "forms: node %u may write what node %u cannot read", i, j);
            }
        }
    }
}

/* A cluster that has lost all that it ever wrote has declared nothing: that comes with the next write. */
static bool is_open(const struct gs_core *core) {
    return core->log.stored.count == 0 || gs_forms_may_write(core, FORM);
}

bool sim_forms_open(const struct sim_world *world) {
    bool open = true;
    for (uint32_t i = 0; i < world->plan.nodes && world->plan.mixed && !sim_has_guest(world); i++) {
        const struct gs_core *core = world->nodes[i].core;
        open = open && (sim_is_out(world, i) || (core != NULL && is_open(core)));
    }
    return open;
}
