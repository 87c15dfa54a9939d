/* Writes the core's old idempotency entries (update.requests) to files in the background. */
#ifndef GS_NODE_SERVE_REQUEST_KEEPER_H
#define GS_NODE_SERVE_REQUEST_KEEPER_H

#include "node/base/system/background_pool.h"
#include "node/runtime/idempotency/old_requests.h"
#include "node/store/shared.h"

struct gs_request_keeper;

/* Creates the background writer of idempotency files, which lives, and borrows `requests` and `shared`, until `pool` is
 * stopped. `kept` runs on the event loop once for each file, with 0 or the write error. Unless `shared` is NULL, each
 * file is also uploaded to the database, with retries until that succeeds. */
struct gs_request_keeper *gs_request_keeper_new(struct gs_background_pool *pool, struct gs_old_requests *requests,
                                                struct gs_shared *shared, void (*kept)(void *context, int error),
                                                void *context);
/* Writes the idempotency entries to a file in the background, and takes ownership of them. The caller must wait for the
 * `kept` callback before it passes more. */
void gs_request_keeper_put(struct gs_request_keeper *keeper, struct gs_buffer *entries);
/* Suppresses the pending callback, because the core that requested the write no longer exists. */
void gs_request_keeper_forget(struct gs_request_keeper *keeper);

#endif
