/* Classifies the events that a returning region has removed from its log after a suspension (gossip/CLOSING.md). */
#ifndef GS_NODE_CORE_MERGE_LOST_WRITES_H
#define GS_NODE_CORE_MERGE_LOST_WRITES_H

#include "gossip/batch.h"

struct gs_cell;
struct gs_core;

/* False for a node's bookkeeping, such as fired timers, expiries and recorded responses, which is never listed. */
bool gs_lost_write_is_requested(const struct gs_event *event);
/* True for a requested event, and for an event of an expiry, which an earlier release may have merged. */
bool gs_lost_write_is_candidate(const struct gs_event *event);
/* Call it for all lost events before the functions below. */
void gs_lost_write_add(struct gs_core *core, const struct gs_event *event);
/* Returns what is known about an aggregate, or NULL if no such event changes it. */
struct gs_lost_mark *gs_lost_write_find_mark(const struct gs_core *core, const struct gs_event_change *change);
/* Returns a static text that says why a candidate cannot be merged, whatever becomes of the others; or NULL. */
const char *gs_lost_write_find_obstacle(const struct gs_core *core, const struct gs_event *event);
/* Returns a static text that says why an event is listed. */
const char *gs_lost_write_explain(const struct gs_core *core, const struct gs_event *event);

/* Call it for every event that is applied to `cell`. */
void gs_lost_write_notice(struct gs_core *core, const struct gs_cell *cell, const struct gs_event *event);
/* Returns the origin of the aggregate's first event that may still be merged, or NULL. */
const gs_origin *gs_lost_write_find_writer(const struct gs_core *core, const struct gs_cell *cell);
/* True if an event that may still be merged changes the aggregate. */
bool gs_lost_write_is_awaited(const struct gs_core *core, struct gs_slice type, struct gs_slice id);

#endif
