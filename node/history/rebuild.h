/* Rebuilds the state on which a client has based a write. */
#ifndef GS_NODE_HISTORY_REBUILD_H
#define GS_NODE_HISTORY_REBUILD_H

#include "node/history/past.h"

/* As gs_past_rebuild for a version or a cut. It also reads all later events, and passes them to
 * gs_aggregate_note_missed. */
int gs_past_rebuild_base(const struct gs_past *past, struct gs_slice type, struct gs_slice id,
                         const struct gs_past_point *point, struct gs_past_state *ret_state,
                         struct gs_problem *problem);

#endif
