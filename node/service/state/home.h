/* Homes, for the other routes: the newest state of an aggregate, as its home has it by now; who has decided. */
#ifndef GS_NODE_SERVICE_ROUTES_HOME_H
#define GS_NODE_SERVICE_ROUTES_HOME_H

#include "node/service/context.h"
#include "node/service/request/fault.h"

struct gs_command;

/* Asks the home, if the type has any, and waits for what it has written. The view is the caller's reference; NULL: the
 * fault says why. */
struct gs_view *gs_request_newest_view(struct gs_request *request, struct gs_slice type, struct gs_slice id,
                                       struct gs_fault *fault);
/* The same for who reads the aggregate in another way, or before the core does. 0, or what the fault says. */
int gs_request_await_newest(struct gs_request *request, struct gs_slice type, struct gs_slice id,
                            struct gs_fault *fault);
/* Adds the regions that have decided about the command's writes to the header Home of the answer. */
void gs_request_name_homes(struct gs_request *request, const struct gs_command *command);

#endif
