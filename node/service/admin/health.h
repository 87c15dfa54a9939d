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
    struct gs_lease_status lease; /* without GS_STANDBY, it always shows an active process with a valid lease */
    uint64_t loop_age_ms;
    bool live;
    bool ready; /* the process should get requests */
    bool degraded;
    bool few_peers; /* fewer peers are connected than both the configured addresses and the expected peer regions */
};

/* Reads the node's current status into `health`. It writes in place, because a temporary copy would take a quarter of a
 * request thread's stack. */
void gs_health_read(const struct gs_service *service, struct gs_health *health);
/* Returns "ok", "degraded" or "down". */
const char *gs_health_status(const struct gs_health *health);
/* Writes the members `problems` and `notices` of GET /health. */
void gs_health_write_conditions(const struct gs_node_status *node, struct gs_buffer *out);
/* Returns the start of the region's last verified backup, or 0. */
uint64_t gs_health_backup_ms(const struct gs_health *health);

#endif
