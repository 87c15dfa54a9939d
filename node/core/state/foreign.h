/* After a split, the log and the store also have aggregates of other shards (node/model/ownership.h). The core never
 * has a cell for one, so nothing that is derived from cells includes them. */
#ifndef GS_NODE_CORE_STATE_FOREIGN_H
#define GS_NODE_CORE_STATE_FOREIGN_H

#include "node/core/replica.h"
#include "node/model/ownership.h"

/* Returns the part of the log's aggregates that the core holds. A zeroed shard means all of them. */
static inline struct gs_shard gs_core_scope(const struct gs_core *core) {
    return core->config.is_successor ? core->config.shard : (struct gs_shard){0};
}

static inline bool gs_core_is_foreign(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    return core->config.is_successor && gs_is_foreign(core->config.shard, type, id);
}

static inline bool gs_change_is_foreign(const struct gs_core *core, const struct gs_event_change *change) {
    return gs_core_is_foreign(core, change->aggregate_type, change->aggregate_id);
}

#endif
