/* Lets a front that queues requests take part in the detection of overload. Any thread may call this function. */
#ifndef GS_NODE_SERVICE_LOAD_H
#define GS_NODE_SERVICE_LOAD_H

#include "node/service/service.h"

/* The oldest request in the front's queue arrived at `since_ms` (gs_mono_ms); 0: the queue is empty. */
void gs_service_set_front_queue(struct gs_service *service, uint64_t since_ms);

#endif
