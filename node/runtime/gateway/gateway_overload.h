/* The gateway's functions that control the detection of overload (overload.h). Any thread may call them. */
#ifndef GS_NODE_RUNTIME_GATEWAY_GATEWAY_OVERLOAD_H
#define GS_NODE_RUNTIME_GATEWAY_GATEWAY_OVERLOAD_H

#include <stdbool.h>
#include <stdint.h>

struct gs_gateway;

/* Reports when the oldest request in the HTTP server's queue arrived (CLOCK_MONOTONIC), so that its delay counts toward
 * overload. Pass 0 if the queue is empty. */
void gs_gateway_set_front_queue(struct gs_gateway *gateway, uint64_t since_ms);

/* Reports the oldest requests of the core's queue and of the HTTP server's to node/base/system/queue_delay.h. Returns
 * true while the node rejects requests because of overload. */
bool gs_gateway_sample_queues(struct gs_gateway *gateway, uint64_t now_ms);

/* Publishes how long the core expects a new write to take. `has_fault`: the region cannot serve writes for another
 * reason than overload, so its clients should use another region. */
void gs_gateway_set_outlook(struct gs_gateway *gateway, uint64_t write_ms, bool has_fault);
/* True unless new writes are being rejected, or would wait long. */
bool gs_gateway_has_room(struct gs_gateway *gateway);
/* Counts a request that is shed. Returns the milliseconds after which to retry it, or 0 if the region has a fault. */
uint32_t gs_gateway_note_rejection(struct gs_gateway *gateway);

/* Makes overload detection ignore all request delays during the next `duration_ms`. */
void gs_gateway_excuse_delays(struct gs_gateway *gateway, uint32_t duration_ms);

#endif
