/* Worlds of mixed versions: some nodes begin as older members, which declare nothing and read no form, and are upgraded
 * at a restart, the last ones when everything heals. Nobody may write a form that a live member cannot read
 * (node/core/peers/forms.h); once all can, everybody may. */
#include "node/core/peers/forms.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/peer.h"
#include "node/core/replica.h"
#include "tests/simulation/checks.h"

enum { FORM = GS_FORM_NEWEST }; /* one that newer nodes read */

bool sim_forms_has_0_6;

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
    if (world->plan.grants && !node->upgraded) { /* it draws by the fixed rule */
        config->version = "0.2";
        config->reads = GS_FORM_CONFIRMATIONS;
        return;
    }
    if (world->plan.suspensions && !node->upgraded) {
        config->version = "0.4";
        config->reads = GS_FORM_RELAYS;
        config->suspend_after_ms = 0;
        return;
    }
    if (sim_forms_has_0_6 && node->index == 0) {
        config->version = "0.6";
        config->reads = GS_FORM_REDRAWS;
        return;
    }
    config->version = node->upgraded ? "9.0" : NULL;
    config->reads = node->upgraded ? FORM : GS_FORM_BASE;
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
            if (!world->nodes[j].upgraded && !sim_is_out(world, j)) {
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
