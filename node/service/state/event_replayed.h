/* Determines which `once` increments of a replayed request were skipped. The core stores only the event that belongs to
 * an idempotency key, so this module reads that event from the log. */
#ifndef GS_NODE_SERVICE_EVENT_REPLAYED_H
#define GS_NODE_SERVICE_EVENT_REPLAYED_H

#include "node/service/context.h"

/* Fills in `skipped` of the replayed results that have `once` increments, and continues with `next`. It reads the log
 * only if there are such results. `skipped` stays NULL for an event that is no longer in this region's log. */
int gs_await_replayed_skips(struct gs_request *request, struct gs_command *command, gs_step_fn next);

#endif
