/* Determines what a rollback over several aggregates covers: the writes of clients, but not the node's own records. */
#ifndef GS_NODE_MODEL_REVOCABLE_H
#define GS_NODE_MODEL_REVOCABLE_H

#include "node/model/event_types.h"
#include "node/model/internal_types.h"

#include <string.h>

static inline bool gs_event_type_is_revocable(struct gs_slice event_type) {
    return gs_event_type_has(event_type, GS_EVENTS_REVOCABLE);
}

static inline bool gs_aggregate_type_is_revocable(struct gs_slice type) {
    const size_t length = strlen(GS_HOME_PREFIX);
    return !gs_type_is_internal(type) && (type.length < length || memcmp(type.bytes, GS_HOME_PREFIX, length) != 0);
}

#endif
