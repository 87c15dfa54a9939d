/* The statistics of actions, as GET /metrics reports them. */
#ifndef GS_NODE_SERVICE_ACTIONS_METRICS_H
#define GS_NODE_SERVICE_ACTIONS_METRICS_H

#include "node/service/request/request.h"

/* Appends the metrics of all stored actions. */
void gs_actions_write_metrics(struct gs_request *request, struct gs_buffer *out);

#endif
