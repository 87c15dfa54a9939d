/* Updates the analytics (node/insight/feed.h) in the background.
 *
 * Once a second, a job on libuv's thread pool processes what the event loop has queued, and samples the cache
 * statistics. If forecasts and baselines lack events, mainly after startup, the job reads them from the log: at most
 * the newest GS_INSIGHT_RECORDS_MAX records of the last week. That work runs at the lowest priority for at most half of
 * the time, and waits while the region catches up or returns from a suspension. Until it is done, responses state the
 * time from which their data is complete. */
#ifndef GS_NODE_SERVE_INSIGHT_KEEPER_H
#define GS_NODE_SERVE_INSIGHT_KEEPER_H

#include "node/base/system/background_pool.h"
#include "node/insight/feed.h"
#include "node/runtime/gateway/gateway.h"

enum { GS_INSIGHT_RECORDS_MAX = 1000000 };

/* Starts the job, which borrows `gateway` until `pool` is stopped. */
void gs_insight_keeper_start(struct gs_background_pool *pool, struct gs_gateway *gateway);

#endif
