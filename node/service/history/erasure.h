/* The 410 response for a request whose path names an erased aggregate. */
#ifndef GS_NODE_SERVICE_HISTORY_ERASURE_H
#define GS_NODE_SERVICE_HISTORY_ERASURE_H

#include "node/service/context.h"

/* Returns GS_EERASED if the aggregate in the request's path is erased, and otherwise 0. A handler calls this when it
 * finds no state. The earlier gs_route_check_erased is not enough: it skips players and public routes, and the erasure
 * may have arrived since. */
int gs_request_check_erased(const struct gs_request *request, struct gs_fault *fault);

/* Returns GS_EERASED if the aggregate in the request's path is erased, and otherwise 0. It runs before the handler, and
 * skips the routes that perform or report an erasure. It also skips players, because a player who may not read the
 * aggregate must get 403. */
int gs_route_check_erased(const struct gs_request *request, struct gs_fault *fault);

#endif
