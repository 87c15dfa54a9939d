/* Variants of gs_past_rebuild: the state on which a client has based a write, and a state that is already stored. */
#ifndef GS_NODE_HISTORY_REBUILD_H
#define GS_NODE_HISTORY_REBUILD_H

#include "node/history/past.h"

/* As gs_past_rebuild for a version or a cut. It also reads all later events, and passes them to
 * gs_aggregate_note_missed and gs_aggregate_note_rollback. */
int gs_past_rebuild_base(const struct gs_past *past, struct gs_slice type, struct gs_slice id,
                         const struct gs_past_point *point, struct gs_past_state *ret_state,
                         struct gs_problem *problem);

/* Reads the encoded state of exactly this version without a rebuild. The caller closes `ret_kept->state`. Returns false
 * if the store has no such state, if the read fails, or if the aggregate was erased, so that only a rebuild is correct.
 */
bool gs_past_read_kept(const struct gs_past *past, struct gs_slice type, struct gs_slice id, uint64_t version,
                       struct gs_kept_state *ret_kept);

#endif
