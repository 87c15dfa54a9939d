/* Runs the judge (node/verdicts/judge.h) in the node: a round every second on libuv's thread pool, whose commands go
 * through the gateway and whose readers come from the history pool. */
#ifndef GS_NODE_SERVE_VERDICTS_H
#define GS_NODE_SERVE_VERDICTS_H

#include "node/runtime/gateway/gateway.h"

#include <uv.h>

struct gs_verdicts;

/* `gateway` is borrowed. NULL when out of memory. */
struct gs_verdicts *gs_verdicts_new(uv_loop_t *loop, struct gs_gateway *gateway);
/* Waits for the round under way; then `closed` is called on the loop, and it is gone. NULL: at once. */
void gs_verdicts_close(struct gs_verdicts *verdicts, void (*closed)(void *context), void *context);

#endif
