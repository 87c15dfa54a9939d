/* Updates indexes incrementally, in time proportional to the size of a change. */
#ifndef GS_NODE_CORE_INDEX_FOLLOW_H
#define GS_NODE_CORE_INDEX_FOLLOW_H

#include "node/core/index/indexes.h"

/* As gs_indexes_follow, for a durable aggregate that differs from what the indexes last saw by `delta` at most. NULL:
 * anything may have changed. */
int gs_indexes_follow_delta(struct gs_core *core, struct gs_slice type, struct gs_slice id,
                            const struct gs_aggregate *aggregate, const struct gs_delta *delta);

#endif
