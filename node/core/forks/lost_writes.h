/* Classifies the events that a returning region has removed from its log after a suspension (gossip/CLOSING.md). An
 * event is written again only if it needs no home and no rights, and destroys nothing that was written in the meantime.
 * fork_import.c lists the other events, and never applies them. */
#ifndef GS_NODE_CORE_FORKS_LOST_WRITES_H
#define GS_NODE_CORE_FORKS_LOST_WRITES_H

#include "gossip/batch.h"

struct gs_aggregate;
struct gs_core;

/* False for a node's bookkeeping, such as fired timers, expiries and recorded responses, which is simply dropped. */
bool gs_lost_write_is_requested(const struct gs_event *event);
/* Returns a static text that says why the event must not be written again, or NULL. */
const char *gs_lost_write_find_obstacle(const struct gs_core *core, const struct gs_event *event);
/* Merges `ops`, which repeat the changes of an event at `clock`, with `state` or NULL: drops each `set` whose register
 * has a later value. Returns GS_EVERSIONCONFLICT if an op would remove other values than its writer had seen, and else
 * 0. */
int gs_lost_write_merge(const struct gs_core *core, const struct gs_aggregate *state, gs_hlc clock, struct gs_op *ops,
                        uint32_t *count);

#endif
