/* The internal aggregate types whose contents need more than a read scope. */
#ifndef GS_NODE_BASE_SECRET_TYPES_H
#define GS_NODE_BASE_SECRET_TYPES_H

#include "node/base/action_type.h"

#include <globalstate/memory.h>

/* The type of the aggregates and events that record failed random draws (node/core/actions/draws.h). */
#define GS_DRAW_TYPE "gs.draw"

/* The state of a ban has its reason, which needs the scope `audit:read`. */
#define GS_BAN_TYPE "gs.ban"

/* True if the type needs the scope `admin`. */
static inline bool gs_type_is_secret(struct gs_slice type) {
    return gs_slice_is(type, GS_ACTION_TYPE) || gs_slice_is(type, GS_DRAW_TYPE);
}

/* True if a report for operators must not quote the type's values. */
static inline bool gs_type_is_confidential(struct gs_slice type) {
    return gs_type_is_secret(type) || gs_slice_is(type, GS_BAN_TYPE);
}

#endif
