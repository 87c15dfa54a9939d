/* Runs the background validation of rules (node/verdicts/) once a second on libuv's thread pool. It sends commands
 * through the gateway, and borrows readers from the history pool. */
#ifndef GS_NODE_SERVE_VERDICTS_H
#define GS_NODE_SERVE_VERDICTS_H

#include "node/runtime/gateway/gateway.h"

#include <uv.h>

struct gs_verdicts;

/* `gateway` is borrowed. Returns NULL when out of memory. */
struct gs_verdicts *gs_verdicts_new(uv_loop_t *loop, struct gs_gateway *gateway);
/* Waits for a background validation in progress, frees `verdicts`, and calls `closed` on the event loop. If `verdicts`
 * is NULL, calls `closed` at once. */
void gs_verdicts_close(struct gs_verdicts *verdicts, void (*closed)(void *context), void *context);

#endif
