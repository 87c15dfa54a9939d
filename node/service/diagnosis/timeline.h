/* The load of the last hour, for GET /analytics/load. A thread samples the node's counters every ten seconds. */
#ifndef GS_NODE_SERVICE_DIAGNOSIS_TIMELINE_H
#define GS_NODE_SERVICE_DIAGNOSIS_TIMELINE_H

#include <stdint.h>

struct gs_route;
struct gs_service;
struct gs_timeline;

/* Borrows the service, which must have its timings. Returns NULL if its thread cannot start. */
struct gs_timeline *gs_timeline_new(const struct gs_service *service);
void gs_timeline_free(struct gs_timeline *timeline);

/* Records a request's duration, of which each interval keeps the longest. Any thread may call it. */
void gs_timeline_count(struct gs_timeline *timeline, const struct gs_route *route, uint64_t duration_us);

#endif
