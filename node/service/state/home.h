/* Helpers for routes that read an aggregate's newest state from its home, or report which home decided a write. */
#ifndef GS_NODE_SERVICE_ROUTES_HOME_H
#define GS_NODE_SERVICE_ROUTES_HOME_H

#include "node/service/context.h"
#include "node/service/request/fault.h"

struct gs_command;

/* Loads the aggregate's newest state into request->view, and continues with `next`. If the type has homes, it first
 * contacts the aggregate's home, and waits until this region has the home's writes. */
int gs_await_newest_view(struct gs_request *request, struct gs_slice type, struct gs_slice id, gs_step_fn next);
/* Waits until this region has the writes of the aggregate's home, if its type has homes, and continues with `next`. It
 * is for handlers that then read the aggregate themselves, and may leave request->view unchanged. */
int gs_await_newest(struct gs_request *request, struct gs_slice type, struct gs_slice id, gs_step_fn next);
/* Adds the home regions that accepted or rejected the command's writes to the response header Home. */
void gs_request_name_homes(struct gs_request *request, const struct gs_command *command);

#endif
