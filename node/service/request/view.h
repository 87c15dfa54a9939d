/* The current view of an aggregate, for steps. */
#ifndef GS_NODE_SERVICE_VIEW_H
#define GS_NODE_SERVICE_VIEW_H

#include "node/service/request/request.h"

/* Continues with `next` when request->view is the aggregate's view, which may say that it does not exist. `fields`
 * limits what the core renders of a large aggregate; NULL: everything. `type`, `id` and the fields' paths must outlive
 * the wait. A cached view takes no suspension and no allocation. A loop may repeat the call: its memory is reused.
 * Fails with GS_EACCESS for a player who may not read the aggregate. */
int gs_await_view(struct gs_request *request, struct gs_slice type, struct gs_slice id,
                  const struct gs_view_fields *fields, gs_step_fn next);

/* Replaces request->view, and takes over the reference. `level` is the cache level that had the view. */
void gs_request_set_view(struct gs_request *request, struct gs_view *view, uint8_t level);
/* Hands the reference in request->view over to the caller. */
struct gs_view *gs_request_take_view(struct gs_request *request);

#endif
