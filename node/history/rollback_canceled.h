/* While a rollback replays an aggregate's history, this module applies only those parts of a canceled event on which
 * later events depend. The caller reverses any effect that remains visible. */
#ifndef GS_NODE_HISTORY_ROLLBACK_CANCELED_H
#define GS_NODE_HISTORY_ROLLBACK_CANCELED_H

#include "node/history/rollback_bounded.h"

/* Applies the changes of a canceled event on which later events can depend, such as counter amounts, list positions and
 * seasons. It then calls gs_replay_retract for them. `arena` is for temporary memory. Returns 0 or GS_ENOMEM. */
int gs_replay_apply_canceled(struct gs_replay *replay, const struct gs_delta *delta, struct gs_arena *arena);
/* Reverses exactly the list insertions and score increments of a delta that was just applied to the replay. Undoing
 * them by comparing states could delete another, equal element or overwrite concurrent increments. Returns 0 or
 * GS_ENOMEM. */
int gs_replay_retract(struct gs_replay *replay, const struct gs_delta *delta);

#endif
