/* Writes what the core remembers of old requests (update.requests) to files, off the loop. */
#ifndef GS_NODE_SERVE_REQUEST_KEEPER_H
#define GS_NODE_SERVE_REQUEST_KEEPER_H

#include "node/runtime/idempotency/old_requests.h"
#include "node/store/shared.h"

#include <uv.h>

struct gs_request_keeper;

/* `requests` and `shared` are borrowed until it is closed. `kept` is called on the loop, once for each run: 0, or why
 * it could not be written. Unless `shared` is NULL, a run is also uploaded, which is retried until it succeeds. NULL
 * when out of memory. */
struct gs_request_keeper *gs_request_keeper_new(uv_loop_t *loop, struct gs_old_requests *requests,
                                                struct gs_shared *shared, void (*kept)(void *context, int error),
                                                void *context);
/* Takes the entries; the next ones once `kept` was called. */
void gs_request_keeper_put(struct gs_request_keeper *keeper, struct gs_buffer *entries);
/* The core that has asked is gone: it is not answered. */
void gs_request_keeper_forget(struct gs_request_keeper *keeper);
/* Finishes what it is at, frees, then calls `closed`. NULL is allowed: `closed` is called at once. */
void gs_request_keeper_close(struct gs_request_keeper *keeper, void (*closed)(void *context), void *context);

#endif
