/* Mending: an aggregate in memory gives way to what the log makes of it. Nothing else ever does that; in particular no
 * state of a peer. */
#include "node/core/compare/compare.h"
#include "node/core/digest/digest.h"
#include "node/core/digest/digest_tree.h"
#include "node/core/exchange/update.h"
#include "node/core/log/keeping.h"
#include "node/core/receive/held.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/foreign.h"

#include <string.h>

/* The hash of what the cell holds; of a cold one, that of what it held. */
static void hash_cell(const struct gs_core *core, const struct gs_cell *cell, gs_hash *ret_hash) {
    if (cell->aggregate != NULL) {
        gs_digest_leaf_of(gs_digest_flushed_tree(core), cell->entry.key, cell->aggregate, ret_hash);
        return;
    }
    struct gs_digest_leaf leaf = {.hash = {{0}}};
    gs_digest_path path = gs_digest_path_of(gs_digest_flushed_tree(core)->key, cell->entry.key);
    (void)gs_digest_tree_find(gs_digest_flushed_tree(core), &path, &leaf);
    *ret_hash = leaf.hash;
}

/* True if both have the same canonical form. */
static bool compare(const struct gs_core *core, const struct gs_cell *cell, const struct gs_aggregate *other) {
    gs_hash a, b;
    hash_cell(core, cell, &a);
    gs_digest_leaf_of(gs_digest_flushed_tree(core), cell->entry.key, other, &b);
    return memcmp(a.bytes, b.bytes, GS_HASH_SIZE) == 0;
}

enum gs_mended gs_mend(struct gs_core *core, const struct gs_rebuild_slot *slot, const struct gs_core_event *event,
                       struct gs_update *update) {
    const struct gs_slice name = gs_slice_make(slot->name, strlen(slot->name));
    const struct gs_slice state = event->rebuilt.state;
    const uint64_t version = event->rebuilt.version;
    struct gs_slice type, id;
    struct gs_aggregate *aggregate = NULL;
    struct gs_cell *cell = NULL;
    if (event->rebuilt.error != 0 || !gs_name_split(name, &type, &id)) {
        return GS_MENDED_FAILED;
    }
    cell = gs_cell_find(core, type, id);
    if (cell != NULL && cell->erased) {
        return GS_MENDED_WAS_RIGHT;
    }
    /* A state that lacks old events may also have new ones, so a lower version does not show that it has no more. */
    if (cell != NULL && (cell->version > version || cell->last_group > slot->stored_group || cell->has_redo_list)) {
        return GS_MENDED_BUSY; /* what was read of the log is not all that memory has */
    }
    if (cell == NULL && (version == 0 || gs_core_is_foreign(core, type, id))) {
        return GS_MENDED_WAS_RIGHT;
    }
    if (gs_aggregate_decode(state.bytes, state.length, NULL, &aggregate) != 0) {
        return GS_MENDED_FAILED;
    }
    cell = cell != NULL ? cell : gs_cell_get(core, type, id);
    if (cell == NULL) {
        gs_aggregate_free(aggregate);
        return GS_MENDED_FAILED;
    }
    if (compare(core, cell, aggregate) && cell->version == version) {
        gs_aggregate_free(aggregate);
        return GS_MENDED_WAS_RIGHT;
    }
    core->stats.verify_repaired++;
    cell->updated = event->rebuilt.updated;
    int error = gs_cell_replace(core, cell, aggregate, version, update);
    gs_keep_flush(core);
    gs_held_revalidate(core);
    if (error == 0) {
        gs_update_repaired(update, name);
    }
    return error == 0 ? GS_MENDED_REPAIRED : GS_MENDED_FAILED;
}
