/* Applies as little of a canceled event to a replay as later events need. The caller reverses what remains visible. */
#ifndef GS_NODE_HISTORY_ROLLBACK_CANCELED_H
#define GS_NODE_HISTORY_ROLLBACK_CANCELED_H

#include "node/history/rollback_bounded.h"

/* Applies the changes on which later ones can rely, then calls gs_replay_retract. `arena` is for temporary memory. 0 or
 * GS_ENOMEM. */
int gs_replay_apply_canceled(struct gs_replay *replay, const struct gs_delta *delta, struct gs_arena *arena);
/* Reverses the list insertions and score increments of a delta that was just applied. An inverse compares values, so it
 * could delete an equal element or overwrite concurrent increments instead. 0 or GS_ENOMEM. */
int gs_replay_retract(struct gs_replay *replay, const struct gs_delta *delta);

#endif
