/* Updates indexes incrementally, in time proportional to the size of a change. */
#ifndef GS_NODE_CORE_INDEX_FOLLOW_H
#define GS_NODE_CORE_INDEX_FOLLOW_H

#include "node/core/index/indexes.h"

/* Updates the indexes after a durable aggregate has changed. `delta` must cover every change since the aggregate was
 * last indexed, or be NULL if anything may have changed. */
void gs_indexes_follow_delta(struct gs_core *core, struct gs_slice type, struct gs_slice id,
                             const struct gs_aggregate *aggregate, const struct gs_delta *delta);

#endif
