/* Moves the delivery of a writing region's events into or out of this region's subscription. This header is private to
 * its folder.
 *
 * A position is kept for each origin. An origin that a subscription begins to deliver resumes at the position of the
 * region that delivered it most recently, together with the events that were in progress or parked there. Every region
 * has delivered or listed all events before its stored position, so no choice of region skips an event. If no region
 * has delivered the origin, it resumes at its paused position (paused.h).
 *
 * The queue must be reading the log (gs_queue_begin_read). After an error, the caller discards the queue's memory. */
#ifndef GS_NODE_SUBSCRIPTIONS_REGIONS_H
#define GS_NODE_SUBSCRIPTIONS_REGIONS_H

#include "node/service/subscriptions/queue.h"

/* Records the current read position as the point at which delivery begins for regions that are added to the `regions`
 * setting later. Call it after the position was set from the `from` setting. */
void gs_queue_regions_restart(struct gs_queue *queue);

/* Selects the regions whose positions count. */
struct gs_queue_sources {
    struct gs_slice from; /* their `from` setting, or empty for any */
    bool has_same_filter;
};

/* Applies a change of the subscription's `regions` setting: pauses the events of removed regions, and resumes those of
 * added ones. `before` holds the old settings, or is NULL if no region was delivered. `state` is the subscription's
 * aggregate, which has each region's position to resume from. Returns 0, GS_EIO or GS_ECORRUPT. */
int gs_queue_regions_change(struct gs_queue *queue, const struct gs_queue_settings *before, struct gs_slice state,
                            struct gs_queue_sources wanted);

#endif
