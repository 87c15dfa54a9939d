/* Helpers for routes that read an aggregate's newest state from its home, or report which home decided a write. */
#ifndef GS_NODE_SERVICE_ROUTES_HOME_H
#define GS_NODE_SERVICE_ROUTES_HOME_H

#include "node/service/context.h"
#include "node/service/request/fault.h"

struct gs_command;

/* Asks the aggregate's home, if its type has homes, and waits for what the home has written. Continues with `next` when
 * request->view is that state. */
int gs_await_newest_view(struct gs_request *request, struct gs_slice type, struct gs_slice id, gs_step_fn next);
/* Waits like gs_await_newest_view, for a use case that then reads the aggregate in another way. */
int gs_await_newest(struct gs_request *request, struct gs_slice type, struct gs_slice id, gs_step_fn next);
/* Adds the regions that decided the command's writes to the response header Home. */
void gs_request_name_homes(struct gs_request *request, const struct gs_command *command);

#endif
