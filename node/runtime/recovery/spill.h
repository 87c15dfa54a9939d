/* Keeps a rebuild from the whole log within the memory budget. When the states exceed half of it, the replay
 * pauses, and those whose changes are oldest are written to the store and evicted.
 *
 * They are written without a checkpoint, so no start relies on them. A rebuild that is interrupted begins again, and
 * the first checkpoint after a complete one covers them. */
#ifndef GS_NODE_RUNTIME_RECOVERY_SPILL_H
#define GS_NODE_RUNTIME_RECOVERY_SPILL_H

#include "node/store/store.h"

struct gs_core;

struct gs_spill {
    uint64_t limit;
    uint64_t due_bytes; /* of the states in memory */
    bool has_begun;     /* the store's earlier checkpoint has been discarded */
};

/* For a new core that can load states, and has restored nothing from the store. */
struct gs_spill gs_spill_make(void);
bool gs_spill_is_due(const struct gs_spill *spill, const struct gs_core *core);
/* Frees a quarter of the limit. Call it between two records, outside the store's `replay`. The first call discards the
 * store's checkpoint. If the store rejects a write, as with a full disk, the states stay in memory from then on. `beat`
 * is called regularly. Returns 0 or GS_EIO. */
int gs_spill_run(struct gs_spill *spill, struct gs_core *core, struct gs_store *store, void (*beat)(void *context),
                 void *context);

#endif
