/* The 410 response for a request whose path names an erased aggregate. */
#ifndef GS_NODE_SERVICE_HISTORY_ERASURE_H
#define GS_NODE_SERVICE_HISTORY_ERASURE_H

#include "node/service/context.h"

/* Returns GS_EERASED if the aggregate in the path is erased, and otherwise 0. For a handler that has found no state:
 * the erasure may have arrived after the router's check, and that check skips players and public routes. */
int gs_request_check_erased(const struct gs_request *request, struct gs_fault *fault);

/* The router's check, for every route with an aggregate in its path, except those of the erasure itself. A player is
 * not checked here, because the access rules come first: a player who may not read the aggregate gets 403. */
int gs_route_check_erased(const struct gs_request *request, struct gs_fault *fault);

#endif
