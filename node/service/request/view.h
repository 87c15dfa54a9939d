/* Lets a route handler read an aggregate's view: its current state, rendered as JSON. */
#ifndef GS_NODE_SERVICE_VIEW_H
#define GS_NODE_SERVICE_VIEW_H

#include "node/service/request/request.h"

/* Loads the aggregate's rendered state into request->view, and continues with `next`. A missing aggregate also has a
 * view, whose `exists` is false. `fields` limits what is rendered of a large aggregate; NULL selects everything.
 * `type`, `id` and the fields' paths must outlive the wait. A cache hit neither waits nor allocates, and repeated calls
 * do not accumulate memory. Fails with GS_EACCESS for a player who may not read the aggregate. */
int gs_await_view(struct gs_request *request, struct gs_slice type, struct gs_slice id,
                  const struct gs_view_fields *fields, gs_step_fn next);

/* Lists up to `limit` aggregates of `type` whose ids follow `after`. `next` finds them in gs_step_result, which is a
 * gs_step_loop_command, so `after` must not point into the previous page. */
int gs_await_views(struct gs_request *request, const char *type, struct gs_slice after, uint32_t limit,
                   gs_step_fn next);

/* Replaces request->view, and takes over the reference. `level` is the cache level that had the view. */
void gs_request_set_view(struct gs_request *request, struct gs_view *view, uint8_t level);
/* Hands the reference in request->view over to the caller. */
struct gs_view *gs_request_take_view(struct gs_request *request);

#endif
