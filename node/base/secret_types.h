/* The internal aggregate types whose contents only the scope `admin` may read. */
#ifndef GS_NODE_BASE_SECRET_TYPES_H
#define GS_NODE_BASE_SECRET_TYPES_H

#include "node/base/action_type.h"

#include <globalstate/memory.h>

/* The type of the aggregates and events that record failed random draws (node/core/actions/draws.h). */
#define GS_DRAW_TYPE "gs.draw"

static inline bool gs_type_is_secret(struct gs_slice type) {
    return gs_slice_is(type, GS_ACTION_TYPE) || gs_slice_is(type, GS_DRAW_TYPE);
}

#endif
