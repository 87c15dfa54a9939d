/* What counted in the events of a replayed request. The core remembers only which event a key became, so the event is
 * read from the log. */
#ifndef GS_NODE_SERVICE_EVENT_REPLAYED_H
#define GS_NODE_SERVICE_EVENT_REPLAYED_H

#include "node/service/context.h"

/* Fills in `skipped` of the replayed results that have `once` increments, and continues with `next`. It reads the log
 * only if there are such results. `skipped` stays NULL for an event that is no longer in this region's log. */
int gs_await_replayed_skips(struct gs_request *request, struct gs_command *command, gs_step_fn next);

#endif
