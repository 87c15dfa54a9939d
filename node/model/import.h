/* Identifies the events of an administrator's import, or of a migration that skips rules. They copy a state and are not
 * game actions. The schema rules about how a state may change (`transitions`, `maxGain` and the Lua check) therefore do
 * not apply, and the imported amounts do not count as gains. */
#ifndef GS_NODE_MODEL_IMPORT_H
#define GS_NODE_MODEL_IMPORT_H

#include <globalstate/memory.h>

#define GS_IMPORT_EVENT_TYPE "gs.import"

static inline bool gs_is_admin_import(struct gs_slice event_type) {
    return gs_slice_is(event_type, GS_IMPORT_EVENT_TYPE);
}

#endif
