/* The gateway's functions that control the detection of overload (overload.h). Any thread may call them. */
#ifndef GS_NODE_RUNTIME_GATEWAY_GATEWAY_LOAD_H
#define GS_NODE_RUNTIME_GATEWAY_GATEWAY_LOAD_H

#include <stdbool.h>
#include <stdint.h>

struct gs_gateway;

/* Reports when the oldest request in the HTTP server's queue arrived (CLOCK_MONOTONIC), so that its delay counts toward
 * overload. Pass 0 if the queue is empty. */
void gs_gateway_set_front_queue(struct gs_gateway *gateway, uint64_t since_ms);

/* Reports the oldest requests of the core's queue and of the HTTP server's to node/base/system/queue_delay.h. Returns
 * true while the gateway rejects calls because of overload. */
bool gs_gateway_sample_queues(struct gs_gateway *gateway, uint64_t now_ms);

/* Makes overload detection ignore all request delays during the next `duration_ms`. */
void gs_gateway_excuse_delays(struct gs_gateway *gateway, uint32_t duration_ms);

#endif
