/* Keeps an insight (node/insight/feed.h) up to date while nobody looks at it.
 *
 * Once a second a round on libuv's thread pool reads what the loop has queued and notes how the caches did. Where
 * events are missing, after a start above all, it reads them from the log: of the last week, for forecasts and for what
 * is usual, the newest GS_INSIGHT_RECORDS_MAX records, at most half of the time and with the least claim to a
 * processor. Until that is done, answers say since when they are whole. */
#ifndef GS_NODE_SERVE_INSIGHT_KEEPER_H
#define GS_NODE_SERVE_INSIGHT_KEEPER_H

#include "node/insight/feed.h"
#include "node/runtime/gateway/gateway.h"

#include <uv.h>

struct gs_insight_keeper;

enum { GS_INSIGHT_RECORDS_MAX = 1000000 };

/* NULL when out of memory. */
struct gs_insight_keeper *gs_insight_keeper_new(uv_loop_t *loop, struct gs_gateway *gateway);
/* Waits for the round under way; then `closed` is called on the loop, and it is gone. NULL: at once. */
void gs_insight_keeper_close(struct gs_insight_keeper *keeper, void (*closed)(void *context), void *context);

#endif
