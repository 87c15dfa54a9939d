/* Lets a protocol handler (front) report how long its queued requests have waited, so that the service can detect
 * overload. Any thread may call this function. */
#ifndef GS_NODE_SERVICE_OVERLOAD_H
#define GS_NODE_SERVICE_OVERLOAD_H

#include "node/service/service.h"

/* Reports, for overload detection, when the oldest request in the protocol handler's queue arrived. `since_ms` is a
 * gs_mono_ms time, or 0 if the queue is empty. */
void gs_service_set_front_queue(struct gs_service *service, uint64_t since_ms);

#endif
