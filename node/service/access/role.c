#include "node/service/access/role.h"

#include "node/base/clock.h"
#include "node/runtime/lease/lease.h"
#include "node/service/context.h"
#include "node/service/route.h"

#include <string.h>

static bool is_active(const struct gs_service *service) {
    return service->lease == NULL || gs_lease_role(service->lease) == GS_ROLE_ACTIVE;
}

/* Of the routes that need no token, only those below /public read state. */
static bool needs_state(const struct gs_route *route) {
    return route->scopes != 0 || strncmp(route->path, "/public/", strlen("/public/")) == 0;
}

static int await_activation(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_service *service = request->service;
    struct gs_signal *signal = gs_lease_role_signal(service->lease);
    uint64_t seen = gs_signal_count(signal);
    uint64_t deadline_ms = request->begun_us / 1000 + service->handover_grace_ms + GS_ROLE_HOLD_MS;
    enum gs_role role = gs_lease_role(service->lease);
    (void)response;
    if (role == GS_ROLE_ACTIVE) {
        return 0;
    }
    if (role == GS_ROLE_STANDBY || request->woken == GS_WAKE_STOPPING || gs_mono_ms() >= deadline_ms) {
        return gs_fault_set(fault, GS_ESTANDBY);
    }
    gs_step_time_as(request, GS_TIMING_QUEUE);
    return gs_await_signal(request, signal, seen, deadline_ms, await_activation);
}

int gs_role_admit(struct gs_request *request, gs_step_fn next) {
    if (is_active(request->service) || !needs_state(request->route)) {
        return next(request, &request->response, &request->fault);
    }
    gs_step_push(request, next);
    return gs_step_then(request, await_activation);
}

int gs_role_check(const struct gs_request *request, struct gs_fault *fault) {
    return is_active(request->service) ? 0 : gs_fault_set(fault, GS_ESTANDBY);
}

bool gs_role_is_rejection(const struct gs_fault *fault) {
    return fault != NULL && fault->problem.code == GS_ESTANDBY;
}
