/* Downloads the files of old idempotency keys while the process is a standby. A takeover must have all of them before
 * it accepts writes, and then needs only those of the last few seconds. */
#ifndef GS_NODE_RUNTIME_IDEMPOTENCY_REQUEST_PREFETCH_H
#define GS_NODE_RUNTIME_IDEMPOTENCY_REQUEST_PREFETCH_H

#include "node/runtime/idempotency/old_requests.h"

#include <uv.h>

struct gs_request_prefetch;

/* Starts polling the database for new idempotency files, and downloads them into `requests`, which is borrowed until
 * the prefetch is closed. Returns NULL when out of memory. */
struct gs_request_prefetch *gs_request_prefetch_new(uv_loop_t *loop, struct gs_old_requests *requests,
                                                    const char *database_url);
/* Ends the polling, and disconnects after the current download. NULL is allowed. */
void gs_request_prefetch_stop(struct gs_request_prefetch *prefetch);
/* Waits for the current download, frees `prefetch`, and calls `closed`. If `prefetch` is NULL, calls `closed` at
 * once. */
void gs_request_prefetch_close(struct gs_request_prefetch *prefetch, void (*closed)(void *context), void *context);

#endif
