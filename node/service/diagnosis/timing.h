/* Reports where requests spend their time: in the header Server-Timing, in one metric, in a list of slow requests and
 * in rankings of aggregates. Memory is bounded, and any thread may call. */
#ifndef GS_NODE_SERVICE_DIAGNOSIS_TIMING_H
#define GS_NODE_SERVICE_DIAGNOSIS_TIMING_H

#include "node/service/request/request.h"

struct gs_timings;

struct gs_timings *gs_timings_new(void);
void gs_timings_free(struct gs_timings *timings);

/* Counts a request whose response was sent at `now_us`. */
void gs_timings_count(struct gs_timings *timings, struct gs_request *request, uint64_t now_us);
/* Counts a request's read of an aggregate, whose names must be valid. */
void gs_timings_count_read(const struct gs_request *request, struct gs_slice type, struct gs_slice id);
/* Copies the total time of each kind since the start. */
void gs_timings_read(const struct gs_timings *timings, uint64_t ret_us[GS_TIMING_COUNT]);
void gs_timings_write_metrics(const struct gs_timings *timings, struct gs_buffer *out);

#endif
