/* Finds the evicted aggregates that a call reads, at a cost that is proportional to their number.
 *
 * An ordinary run ends at an evicted aggregate, and starts over after the load. A *scout* is a run that pauses there
 * instead, and continues. Other writes happen during its pauses, so its reads are not consistent, and its outcome is
 * discarded. The ordinary run that follows finds the aggregates in memory. */
#ifndef GS_NODE_CORE_ACTIONS_SCOUT_H
#define GS_NODE_CORE_ACTIONS_SCOUT_H

#include "node/core/actions/run.h"

/* Starts or continues the call's scout. Returns the key of the aggregate for whose load it has paused, which is valid
 * until the next call, or NULL if it has ended. */
const struct gs_read_key *gs_scout_advance(struct gs_core *core, struct gs_command *command);
/* Frees the call's scout, if it has one. */
void gs_scout_end(struct gs_core *core, struct gs_action_call *call);

#endif
