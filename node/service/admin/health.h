/* The node's status, as /health and /metrics report it. */
#ifndef GS_NODE_SERVICE_ROUTES_HEALTH_H
#define GS_NODE_SERVICE_ROUTES_HEALTH_H

#include "node/runtime/gateway/gateway.h"
#include "node/runtime/lease/lease.h"

struct gs_service;

/* Limits for the time since the event loop last completed an iteration. At GS_LOOP_STUCK_MS, the node counts as
 * down. */
enum { GS_LOOP_SLOW_MS = 2000, GS_LOOP_STUCK_MS = 10000 };

struct gs_health {
    struct gs_node_status node;
    bool has_lease;               /* GS_STANDBY is on */
    struct gs_lease_status lease; /* without GS_STANDBY: active and valid */
    uint64_t loop_age_ms;
    bool live;
    bool ready; /* the process should get requests */
    bool degraded;
    bool few_peers; /* the node has fewer links than peer addresses, and fewer than expected peer regions */
};

/* Fills in all members in place: a second copy would take a quarter of a request thread's stack. */
void gs_health_read(const struct gs_service *service, struct gs_health *health);

#endif
