/* The records of violations and erasures whose subject is a foreign aggregate (foreign.h). A record's id does not
 * reveal its subject, so every successor keeps all of them. Lists and reads show a record only in the shard of its
 * subject. */
#ifndef GS_NODE_CORE_STATE_FOREIGN_RECORD_H
#define GS_NODE_CORE_STATE_FOREIGN_RECORD_H

#include "node/core/replica.h"

/* True for the types of these records. */
bool gs_record_has_subject(struct gs_slice type);
/* True if the cell holds such a record. Its state must be in memory. */
bool gs_record_is_foreign(const struct gs_core *core, const struct gs_cell *cell);

/* True if the aggregate exists for clients. Its state must be in memory, unless it has expired. */
static inline bool gs_cell_is_visible(const struct gs_core *core, const struct gs_cell *cell) {
    return !cell->expired && gs_aggregate_exists(cell->aggregate) &&
           !(core->config.is_successor && gs_record_is_foreign(core, cell));
}

#endif
