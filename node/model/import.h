/* Identifies an administrator's import. Such an event copies a state instead of playing the game, so the rules about
 * how a state may change (`transitions`, `maxGain` and the check) do not apply, and its amounts are not gains. */
#ifndef GS_NODE_MODEL_IMPORT_H
#define GS_NODE_MODEL_IMPORT_H

#include <globalstate/memory.h>

#define GS_IMPORT_EVENT_TYPE "gs.import"

static inline bool gs_is_admin_import(struct gs_slice event_type) {
    return gs_slice_is(event_type, GS_IMPORT_EVENT_TYPE);
}

#endif
