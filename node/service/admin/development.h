/* POST /dev/clock and POST /dev/seed. Only a development node has these routes, so the OpenAPI document and gs_routes
 * do not list them. */
#ifndef GS_NODE_SERVICE_ADMIN_DEVELOPMENT_H
#define GS_NODE_SERVICE_ADMIN_DEVELOPMENT_H

#include "node/service/route.h"

enum { GS_DEVELOPMENT_ROUTES = 2 };

extern const struct gs_route gs_development_routes[GS_DEVELOPMENT_ROUTES];

static inline bool gs_route_is_development(const struct gs_route *route) {
    return (uintptr_t)route - (uintptr_t)gs_development_routes < sizeof gs_development_routes;
}

/* Runs the call of an action, `next`, once changed files are loaded. If it fails, its detail names a rejected file. */
int gs_development_await_reload(struct gs_request *request, gs_step_fn next);

#endif
