/* A request's deadline (`Prefer: deadline=MS`), and rejections because of load.
 *
 * The deadline is checked before a request's handler runs. Reads, and writes until they are applied, also keep it while
 * they wait, but the time of their own disk steps does not count. Other requests may have effects in several steps, so
 * they finish once they have begun. So do long polls. */
#ifndef GS_NODE_SERVICE_REQUEST_DEADLINE_H
#define GS_NODE_SERVICE_REQUEST_DEADLINE_H

#include "node/service/request/request.h"

/* Sets request->deadline_ms. An invalid preference is ignored (RFC 7240). */
void gs_deadline_read(struct gs_request *request);
/* Returns the monotonic time at which the request is rejected, or 0 if it has no deadline or must be finished. */
static inline uint64_t gs_deadline_ms(const struct gs_request *request) {
    return request->is_applied || request->response.streamed ? 0 : request->deadline_ms;
}
/* True if the front's queue would take too much of the request's time. A write is then rejected before it is parsed. */
bool gs_deadline_is_at_risk(const struct gs_request *request);
/* Returns 0, or rejects a request whose deadline has passed. */
int gs_deadline_check(struct gs_request *request);
/* Does the same for a routed request whose handler is about to run. */
int gs_deadline_begin_handler(struct gs_request *request);

/* Rejects the request because of load, and returns GS_EOVERLOADED. `detail` may be NULL. */
int gs_request_shed(struct gs_request *request, const char *detail);
/* Marks a fault of the request as load if it is one. Call it once, before the fault is written. */
void gs_request_mark_load(const struct gs_request *request, struct gs_fault *fault);

#endif
