/* What /health says of a node's status; /metrics says the same. */
#ifndef GS_NODE_SERVICE_ROUTES_HEALTH_H
#define GS_NODE_SERVICE_ROUTES_HEALTH_H

#include "node/runtime/gateway/gateway.h"

/* Since the core's thread last turned. From GS_LOOP_STUCK_MS on the node is down. */
enum { GS_LOOP_SLOW_MS = 2000, GS_LOOP_STUCK_MS = 10000 };
uint64_t gs_health_loop_age_ms(const struct gs_node_status *node);

/* Should it get requests? */
bool gs_health_is_ready(const struct gs_node_status *node, uint64_t loop_age_ms);

#endif
