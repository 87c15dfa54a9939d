/* Scrubbing: see digest.h. A cell is hashed because it has changed, so a pass only walks those whose last change was
 * long ago: to compare regions that have just been filled costs no pass at all. */
#include "node/core/digest/digest.h"
#include "node/core/digest/digest_tree.h"
#include "node/core/digest/private.h"
#include "node/core/replica.h"

#include <globalstate/parts.h>

#include <string.h>

bool gs_scrub_busy(const struct gs_core *core) {
    return core->digest->scrub_last != 0;
}

int gs_scrub_tick(struct gs_core *core, struct gs_update *update) {
    (void)update;
    struct gs_digest *digest = core->digest;
    if (core->mono_ms - digest->looked[1].mono_ms >= GS_SCRUB_FRESH_MS / 2) {
        digest->looked[0] = digest->looked[1];
        digest->looked[1].mono_ms = core->mono_ms;
        digest->looked[1].changes = digest->changes;
    }
    return 0;
}

uint64_t gs_scrub_begin(struct gs_core *core) {
    struct gs_digest *digest = core->digest;
    uint64_t old = digest->looked[0].changes; /* what has changed since was hashed since */
    bool fresh = digest->scrubbed_mono_ms != 0 && core->mono_ms - digest->scrubbed_mono_ms < GS_SCRUB_FRESH_MS;
    if (!gs_scrub_busy(core) && (fresh || old == 0)) {
        return digest->scrub_passes;
    }
    if (!gs_scrub_busy(core)) {
        digest->scrubbed_mono_ms = core->mono_ms;
        digest->scrub = digest->oldest;
        digest->scrub_last = old;
    }
    return digest->scrub_passes + 1;
}

/* Memory that is not what it was hashed as has changed by itself: from now on the tree says so. GS_EBUSY: the next step
 * goes on with its parts. */
static int check_cell(struct gs_core *core, struct gs_cell *cell, size_t *spent) {
    struct gs_digest_tree *tree = &core->digest->tree;
    gs_digest_path path = gs_digest_path_of(tree->key, cell->entry.key);
    struct gs_digest_leaf leaf;
    gs_hash hash;
    if (cell->dirty || cell->aggregate == NULL) { /* what is on the disk has a hash of its own */
        return 0;
    }
    gs_aggregate_doubt(cell->aggregate, core->digest->doubted != cell ? UINT32_MAX : 0);
    int error = gs_cell_refresh(core, cell, GS_PARTS_STEP_BYTES, spent);
    core->digest->doubted = error == GS_EBUSY ? cell : NULL;
    if (error != 0) {
        return error;
    }
    gs_digest_hash_cell(core, tree, cell, &hash);
    if (gs_digest_tree_find(tree, &path, &leaf) && memcmp(leaf.hash.bytes, hash.bytes, GS_HASH_SIZE) == 0) {
        return 0;
    }
    gs_digest_tree_set(tree, &path, cell->entry.key, &hash);
    return 0;
}

void gs_scrub_step(struct gs_core *core) {
    struct gs_digest *digest = core->digest;
    if (!gs_scrub_busy(core)) {
        return;
    }
    size_t spent = 0;
    size_t bytes = 0;
    while (bytes < GS_STEP_BYTES && digest->scrub != NULL && digest->scrub->warm->changed <= digest->scrub_last) {
        struct gs_cell *cell = digest->scrub;
        if (check_cell(core, cell, &spent) == GS_EBUSY) {
            return;
        }
        bytes += (size_t)gs_digest_cost_kib(cell) * 1024;
        digest->scrub = cell->warm->changed_newer;
    }
    if (digest->scrub == NULL || digest->scrub->warm->changed > digest->scrub_last) {
        digest->scrub = NULL;
        digest->scrub_last = 0;
        digest->scrub_passes++;
    }
}

uint64_t gs_scrub_deadline(const struct gs_core *core) {
    return gs_scrub_busy(core) ? core->mono_ms + 1 : UINT64_MAX;
}
