/* The load of the last hour, for GET /analytics/load. A thread samples the node's counters every ten seconds. */
#ifndef GS_NODE_SERVICE_DIAGNOSIS_TIMELINE_H
#define GS_NODE_SERVICE_DIAGNOSIS_TIMELINE_H

struct gs_service;
struct gs_timeline;

/* Borrows the service, which must have its timings. Returns NULL without memory or a thread. */
struct gs_timeline *gs_timeline_new(const struct gs_service *service);
void gs_timeline_free(struct gs_timeline *timeline);

#endif
