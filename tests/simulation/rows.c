#include "tests/simulation/rows.h"

#include "node/core/log/checkpoint.h"
#include "node/core/storage.h"
#include "tests/simulation/checks.h"

static struct sim_row_damage choose_damage(struct sim_world *world, const struct sim_disk *disk) {
    const struct gs_buffer *newest = &disk->keeps[disk->keep_count - 1]->core;
    const uint32_t at = (uint32_t)sim_below(&world->rng, disk->keep_count);
    const struct gs_keep *keep = disk->keeps[at];
    struct gs_manifest_check manifest;
    (void)gs_manifest_check_begin(&manifest, gs_slice_make(newest->bytes, newest->length));
    if (keep->count == 0 || (manifest.has_manifest && sim_chance(&world->rng, 25))) {
        /* Only a manifest lists the entries. */
        return (struct sim_row_damage){.entries = manifest.has_manifest ? &keep->journals[GS_KEEP_IDEMPOTENCY] : NULL};
    }
    const struct gs_keep_state *state = &keep->states[sim_below(&world->rng, keep->count)];
    return (struct sim_row_damage){.state = state, .first_lost = sim_chance(&world->rng, 50) ? at : 0};
}

/* Makes the checks of node/runtime/recovery/recovery.c. */
static bool recovers(struct sim_world *world, const struct sim_node *node, struct gs_core *core,
                     const struct gs_core *whole) {
    int error = 0;
    for (uint64_t i = core->log.position; error == 0 && i < node->disk.count; i++) {
        struct gs_update update = {0};
        const struct gs_core_event event = {
            .type = GS_CORE_RECOVER,
            .now_ms = sim_node_wall_ms(world, node),
            .mono_ms = world->now_ms,
            .record = gs_slice_make(node->disk.records[i].bytes, node->disk.records[i].length),
        };
        error = gs_core_step(core, &event, &update);
        gs_update_clear(&update);
    }
    return error == 0 && gs_checkpoint_verify(core) == 0 && !gs_checkpoint_lacks_keys(core) &&
           (gs_checkpoint_is_verifiable(core) || gs_checkpoint_census(core) == gs_checkpoint_census(whole));
}

/* The one difference that a start from a truncated log accepts; gs_checkpoint_mismatch has the reason. */
static void ignore_erased_version(struct gs_core *core, const struct gs_core *whole, const struct gs_keep_state *row) {
    struct gs_cell *cell = row != NULL && core->base->position > 0 ? gs_cell_find(core, row->type, row->id) : NULL;
    const struct gs_cell *intact = cell != NULL ? gs_cell_find(whole, row->type, row->id) : NULL;
    if (intact != NULL && intact->erased && cell->erased) {
        cell->version = intact->version;
    }
}

void sim_rows_check(struct sim_world *world, const struct sim_node *node, const struct gs_core *whole) {
    const struct sim_rng rng = world->rng;
    const struct sim_row_damage damage = choose_damage(world, &node->disk);
    struct gs_core *core = sim_node_new_core(world, node);
    if (core != NULL) {
        sim_judged(world, SIM_CHECK_ROWS);
        sim_keep_restore_rows(world, node, core, &damage, true);
        if (recovers(world, node, core, whole)) {
            ignore_erased_version(core, whole, damage.state);
            sim_keep_check(world, node, core, whole);
        }
    }
    gs_core_free(core);
    world->rng = rng;
}
