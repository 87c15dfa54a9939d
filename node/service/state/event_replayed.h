/* What counted in the events of a replayed request. The core remembers only which event a key became, so the event is
 * read from the log. */
#ifndef GS_NODE_SERVICE_EVENT_REPLAYED_H
#define GS_NODE_SERVICE_EVENT_REPLAYED_H

#include "node/service/context.h"

/* Fills in `skipped` of the replayed results that have `once` increments; reads nothing if there are none. An event
 * that is no longer in this region's log leaves it NULL. 0, or an error of the history with `fault` filled in. */
int gs_replayed_find_skipped(struct gs_request *request, struct gs_command *command, struct gs_fault *fault);

#endif
