/* The newest state of an aggregate: as its home has it by now. */
#ifndef GS_NODE_HTTP_ROUTES_HOME_H
#define GS_NODE_HTTP_ROUTES_HOME_H

#include "node/http/server/fault.h"
#include "node/http/server/request.h"

/* Asks the home, if the type has any, and waits for what it has written. The view is the caller's reference; NULL: the
 * fault says why. */
struct gs_view *gs_http_newest_view(struct gs_http_request *request, struct gs_slice type, struct gs_slice id,
                                    struct gs_http_fault *fault);
/* The same for a write that looks at the aggregate before the core does. 0, or what the fault says. */
int gs_http_await_newest(struct gs_http_request *request, struct gs_slice type, struct gs_slice id,
                         struct gs_http_fault *fault);

#endif
