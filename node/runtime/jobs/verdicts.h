/* Runs the background validation of rules (node/verdicts/) once a second on libuv's thread pool. It sends commands
 * through the gateway, and borrows readers from the history pool. */
#ifndef GS_NODE_SERVE_VERDICTS_H
#define GS_NODE_SERVE_VERDICTS_H

#include "node/base/system/background_pool.h"
#include "node/runtime/gateway/gateway.h"

/* Starts the job, which borrows `gateway` until `pool` is stopped. */
void gs_verdicts_start(struct gs_background_pool *pool, struct gs_gateway *gateway);

#endif
