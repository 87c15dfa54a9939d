/* Updates the analytics (node/insight/feed.h) in the background.
 *
 * Once a second, a job on libuv's thread pool processes what the event loop has queued, and samples the cache
 * statistics. If forecasts and baselines lack events, mainly after startup, the job reads them from the log: at most
 * the newest GS_INSIGHT_RECORDS_MAX records of the last week. That work runs at the lowest priority for at most half of
 * the time. Until it is done, responses state the time from which their data is complete. */
#ifndef GS_NODE_SERVE_INSIGHT_KEEPER_H
#define GS_NODE_SERVE_INSIGHT_KEEPER_H

#include "node/insight/feed.h"
#include "node/runtime/gateway/gateway.h"

#include <uv.h>

struct gs_insight_keeper;

enum { GS_INSIGHT_RECORDS_MAX = 1000000 };

/* Returns NULL when out of memory. */
struct gs_insight_keeper *gs_insight_keeper_new(uv_loop_t *loop, struct gs_gateway *gateway);
/* Waits for an analytics update in progress, frees `keeper`, and calls `closed` on the event loop. If `keeper` is NULL,
 * calls `closed` at once. */
void gs_insight_keeper_close(struct gs_insight_keeper *keeper, void (*closed)(void *context), void *context);

#endif
