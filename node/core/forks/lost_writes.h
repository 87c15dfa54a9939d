/* Classifies the events that a returning region has removed from its log after a suspension (gossip/CLOSING.md). An
 * event is written again only if it needs no home and no rights, and has the effect that it would have had after a
 * partition. fork_import.c lists the other events, and never applies them. Reasons are static texts. */
#ifndef GS_NODE_CORE_FORKS_LOST_WRITES_H
#define GS_NODE_CORE_FORKS_LOST_WRITES_H

#include "gossip/batch.h"

struct gs_aggregate;
struct gs_cell;
struct gs_core;

/* False for a node's bookkeeping, such as fired timers, expiries and recorded responses, which is simply dropped. */
bool gs_lost_write_is_requested(const struct gs_event *event);
/* Call it for all lost events, in order, before the functions below. Returns 0 or GS_ENOMEM. */
int gs_lost_write_add(struct gs_core *core, const struct gs_event *event);
/* Call it for every event that is applied to `cell`. */
void gs_lost_write_notice(const struct gs_core *core, const struct gs_cell *cell, const struct gs_event *event);
/* Records that the event is listed, so that the later events of its note that build on it are listed too. */
void gs_lost_write_list(const struct gs_core *core, const struct gs_event *event, uint32_t note, const char *reason);
/* Returns the reason why the event must not be written again, or NULL. */
const char *gs_lost_write_find_obstacle(const struct gs_core *core, const struct gs_event *event, uint32_t note);
/* Merges `ops`, which repeat the change `on`, with `state` or NULL: drops each `set` whose register has a later value,
 * and gives insertions and appends their original places. Returns the reason why that is impossible, or NULL. */
const char *gs_lost_write_merge(const struct gs_core *core, const struct gs_aggregate *state,
                                const struct gs_event_change *on, struct gs_op *ops, uint32_t *count);

#endif
