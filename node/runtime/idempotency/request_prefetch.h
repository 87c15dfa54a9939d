/* Downloads the files of old idempotency keys while the process is a standby. A takeover must have all of them before
 * it accepts writes, and then needs only those of the last few seconds. */
#ifndef GS_NODE_RUNTIME_IDEMPOTENCY_REQUEST_PREFETCH_H
#define GS_NODE_RUNTIME_IDEMPOTENCY_REQUEST_PREFETCH_H

#include "node/base/system/background_pool.h"
#include "node/runtime/idempotency/old_requests.h"

struct gs_request_prefetch;

/* Starts polling the database for new idempotency files, and downloads them into `requests`, which is borrowed until
 * the prefetch or `pool` is stopped. */
struct gs_request_prefetch *gs_request_prefetch_new(struct gs_background_pool *pool, struct gs_old_requests *requests,
                                                    const char *database_url);
/* Ends the polling. After the current download, the prefetch disconnects and frees itself. NULL is allowed. */
void gs_request_prefetch_stop(struct gs_request_prefetch *prefetch);

#endif
