/* Writes the core's old idempotency entries (update.requests) to files in the background. */
#ifndef GS_NODE_SERVE_REQUEST_KEEPER_H
#define GS_NODE_SERVE_REQUEST_KEEPER_H

#include "node/runtime/idempotency/old_requests.h"
#include "node/store/shared.h"

#include <uv.h>

struct gs_request_keeper;

/* Creates the background writer of idempotency files, which borrows `requests` and `shared` until it is closed. `kept`
 * runs on the event loop once for each file, with 0 or the write error. Unless `shared` is NULL, each file is also
 * uploaded to the database, with retries until that succeeds. Returns NULL when out of memory. */
struct gs_request_keeper *gs_request_keeper_new(uv_loop_t *loop, struct gs_old_requests *requests,
                                                struct gs_shared *shared, void (*kept)(void *context, int error),
                                                void *context);
/* Writes the idempotency entries to a file in the background, and takes ownership of them. The caller must wait for the
 * `kept` callback before it passes more. */
void gs_request_keeper_put(struct gs_request_keeper *keeper, struct gs_buffer *entries);
/* Suppresses the pending callback, because the core that requested the write no longer exists. */
void gs_request_keeper_forget(struct gs_request_keeper *keeper);
/* Finishes the current write, frees the writer, and calls `closed`. With NULL, it calls `closed` at once. */
void gs_request_keeper_close(struct gs_request_keeper *keeper, void (*closed)(void *context), void *context);

#endif
