/* What machines remember of the processes that ran on them (node/core/identity/numbered.h). The death of a process
 * keeps it, that of a machine loses it; a disk that was put back finds a note that is ahead of it, and a copy on
 * another machine none.
 *
 * The check "restart": a node whose process died, and nothing else, goes on with the life that it had, whoever is away.
 * Where disks are lost, too, other regions may be closing that life already.
 */
#include "node/core/closing/closing.h"
#include "node/core/core.h"
#include "node/core/identity/numbered.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/peer.h"
#include "node/core/storage.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/options.h"
#include "tests/simulation/standbys.h"

#include <string.h>

static bool has_database(const struct sim_world *world) {
    return (world->plan.options & SIM_OPTION_DATABASE) != 0;
}

/* Each machine has a data directory of its own. */
static uint64_t directory_of(const struct sim_node *node) {
    return (uint64_t)node->machine + 1;
}

void sim_witness_configure(const struct sim_world *world, const struct sim_node *node, struct gs_core_config *config) {
    config->has_numbered = node->has_numbered;
    config->numbered = node->numbered;
    config->witness = node->witness;
    config->has_standbys = sim_has_standbys(world, node);
    config->has_server = has_database(world);
    config->last_write = node->last_write;
    config->last_write.directory = has_database(world) ? directory_of(node) : 0;
    config->machine.bytes[0] = (uint8_t)(sim_region_of(world, node->index) + 1);
    config->machine.bytes[1] = node->machine;
}

void sim_witness_note(const struct sim_world *world, struct sim_node *node, bool commits) {
    struct gs_numbered numbered;
    if (sim_has_standbys(world, node)) {
        if ((commits || world->now_ms >= node->reconnects_ms) && gs_core_get_numbered(node->core, &numbered)) {
            node->witness =
                (struct gs_store_witness){.state = GS_STORE_WITNESS_VALID, .origin = gs_core_origin(node->core)};
        }
        return;
    }
    /* As in node/runtime: batches that are sealed behind a commit on its way are noted with their own. */
    if ((commits || !node->core->log.in_flight) && gs_core_get_numbered(node->core, &numbered)) {
        node->numbered = numbered;
        node->has_numbered = true;
        if (has_database(world)) {
            node->witness = (struct gs_store_witness){
                .state = GS_STORE_WITNESS_VALID, .origin = gs_core_origin(node->core), .directory = directory_of(node)};
            node->last_write = (struct gs_last_write){.first = numbered.first,
                                                      .incarnation = numbered.incarnation,
                                                      .seq = numbered.stored.seq,
                                                      .hash = numbered.stored.hash};
        }
    }
}

/* There is a life of its key that seems later, since its clock was behind when this one began: it gives way. */
static bool is_overtaken(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *other = core->origins.list[i];
        if (memcmp(&other->key, &core->origins.self->key, sizeof other->key) == 0 &&
            memcmp(other->incarnation.bytes, core->origins.self->incarnation.bytes, GS_INCARNATION_SIZE) > 0) {
            return true;
        }
    }
    return false;
}

/* Its life is to go on, as far as the core can know now. A member that lies may cost it one. */
static bool is_sound(const struct sim_world *world, const struct gs_core *core) {
    struct gs_numbered numbered;
    const bool may_rejoin = world->aside > 0 || (world->plan.asides && world->plan.suspensions);
    return !sim_has_guest(world) && !world->plan.clones && !world->plan.wiped_disks && !may_rejoin &&
           !world->plan.wrong_clocks && !core->mode.waiting_for_peers && !core->decisions->must_cut &&
           !core->left_behind->must_set_aside && !core->mode.retired && core->decisions->count == 0 &&
           !is_overtaken(core) && !core->origins.self->forked && !gs_closing_begun(core, &core->origins.self->origin) &&
           gs_core_get_numbered(core, &numbered) && numbered.stored.seq > 0;
}

void sim_witness_die(struct sim_world *world, struct sim_node *node, bool with_machine) {
    node->has_numbered = node->has_numbered && !with_machine;
    /* The database of a region with standbys runs on another machine, which is rarely lost at the same time. */
    if (node->witness.state == GS_STORE_WITNESS_VALID && with_machine && node->epoch % 4 == 0) {
        node->witness.state = GS_STORE_WITNESS_VOID;
    }
    if (node->witness.directory != 0 && with_machine && node->epoch % 2 == 1) {
        sim_witness_move(node);
    }
    if (node->witness.directory != 0 && node->witness.state == GS_STORE_WITNESS_VALID && node->epoch % 5 == 2) {
        node->witness.state = GS_STORE_WITNESS_RESTARTED;
    }
    bool has_evidence = node->has_numbered || node->witness.state == GS_STORE_WITNESS_VALID;
    node->goes_on = has_evidence && is_sound(world, node->core);
    if (has_evidence && !node->goes_on) {
        (void)sim_judges(world, SIM_CHECK_RESTART, "its life may end for another reason");
    }
    node->life = gs_core_origin(node->core);
}

void sim_witness_move(struct sim_node *node) {
    node->has_numbered = false;
    node->last_write = (struct gs_last_write){0};
    node->machine++;
}

/* A peer has reported a later incarnation of the node's key, which its restored disk lacks (see is_overtaken). */
static bool was_overtaken(const struct gs_core *core, const gs_origin *life) {
    const struct gs_origin_state *old = gs_registry_find(core, life);
    return old != NULL && memcmp(core->incarnation->latest_told.bytes, old->incarnation.bytes, GS_INCARNATION_SIZE) > 0;
}

void sim_witness_look(struct sim_world *world) {
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        struct sim_node *node = &world->nodes[i];
        if (!node->goes_on || node->core == NULL || !node->core->stats.started) {
            continue;
        }
        gs_origin life = gs_core_origin(node->core);
        if (!gs_origin_equal(&life, &node->life) && !gs_closing_begun(node->core, &node->life) &&
            !was_overtaken(node->core, &node->life)) {
            sim_fail(world, "restart: node %u has begun another life, and nothing but its process had died", i);
        }
        node->goes_on = false;
        sim_judged(world, SIM_CHECK_RESTART);
        world->restarts++;
    }
}
