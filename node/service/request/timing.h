/* The timing of one request (node/model/timing.h), and what it has waited for. */
#ifndef GS_NODE_SERVICE_REQUEST_TIMING_H
#define GS_NODE_SERVICE_REQUEST_TIMING_H

#include "node/model/timing.h"

struct gs_command;
struct gs_request;

enum {
    GS_SLOW_REQUEST_US = 50000,
    GS_TIMING_SHOWN_US = 100, /* shorter times are omitted */
    GS_SUBJECT_AGGREGATES_MAX = 3
};

/* The first aggregates of a request, beginning with the one that it has waited for. Unused names are empty. */
struct gs_request_subjects {
    char aggregates[GS_SUBJECT_AGGREGATES_MAX][GS_AGGREGATE_NAME_SIZE];
    char regions[GS_AWAITED_REGIONS_MAX][GS_REGION_NAME_MAX + 1];
};

/* Fills in request->subjects from a finished command, if the request is slow or has waited for another region. */
void gs_request_note_subjects(struct gs_request *request, const struct gs_command *command);

const char *gs_timing_name(int kind);
/* Appends the line of the header Server-Timing. */
void gs_timing_write_header(const struct gs_request *request, struct gs_buffer *out);
/* Writes the member `waits`, with milliseconds by kind. */
void gs_timing_write_json(const uint64_t us[GS_TIMING_COUNT], struct gs_buffer *out);

#endif
