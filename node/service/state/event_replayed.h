/* When a retry gets the stored result for its idempotency key, this module determines which `once` increments the
 * original write skipped. The stored result only identifies the event, so the module reads that event from the log. */
#ifndef GS_NODE_SERVICE_EVENT_REPLAYED_H
#define GS_NODE_SERVICE_EVENT_REPLAYED_H

#include "node/service/context.h"

/* For each write of the command that was an idempotent retry, records in its result's `skipped` which `once` increments
 * the original write skipped, and adds the missing versions of other shards' aggregates. Then continues with `next`.
 * The log is read only in these two cases. `skipped` stays NULL if the original event is no longer in this region's
 * log. */
int gs_await_replayed_skips(struct gs_request *request, struct gs_command *command, gs_step_fn next);

#endif
