/* Where a request has spent its time. The thread that holds the request ends each period with gs_timing_lap, so the
 * periods add up to the request's duration. */
#ifndef GS_NODE_MODEL_TIMING_H
#define GS_NODE_MODEL_TIMING_H

#include "gossip/batch.h"
#include "gossip/trust.h"

#include <string.h>

/* X(kind, its name in the API). docs/operations/diagnosis.md describes them. */
#define GS_TIMING_KINDS(X)          \
    X(GS_TIMING_QUEUE, "queue")     \
    X(GS_TIMING_LOAD, "load")       \
    X(GS_TIMING_HOME, "home")       \
    X(GS_TIMING_RIGHTS, "rights")   \
    X(GS_TIMING_CAUSAL, "causal")   \
    X(GS_TIMING_LUA, "lua")         \
    X(GS_TIMING_COMMIT, "commit")   \
    X(GS_TIMING_REGIONS, "regions") \
    X(GS_TIMING_WORK, "work")       \
    X(GS_TIMING_CLIENT, "client")

#define GS_TIMING_ENUMERATOR(kind, name) kind,
enum gs_timing_kind {
    GS_TIMING_KINDS(GS_TIMING_ENUMERATOR) GS_TIMING_COUNT,
    GS_TIMING_IDLE = GS_TIMING_COUNT /* a wait that the client has asked for, such as a long poll; it is not reported */
};

struct gs_timing {
    uint64_t (*clock_us)(void); /* monotonic */
    uint64_t mark_us;           /* the start of the current period */
    uint64_t us[GS_TIMING_COUNT + 1];
};

/* Ends the current period, and counts it as `kind`. `timing` may be NULL. */
static inline void gs_timing_lap(struct gs_timing *timing, enum gs_timing_kind kind) {
    if (timing != NULL) {
        const uint64_t now_us = timing->clock_us();
        timing->us[kind] += now_us - timing->mark_us;
        timing->mark_us = now_us;
    }
}

enum { GS_AGGREGATE_NAME_SIZE = 2 * GS_ID_BYTES_MAX + 2 /* "type/id" and a NUL */, GS_AWAITED_REGIONS_MAX = 3 };

/* Writes "type/id". Both names must be valid. */
static inline void gs_aggregate_name_format(struct gs_slice type, struct gs_slice id,
                                            char ret_name[GS_AGGREGATE_NAME_SIZE]) {
    memcpy(ret_name, type.bytes, type.length);
    ret_name[type.length] = '/';
    memcpy(ret_name + type.length + 1, id.bytes, id.length);
    ret_name[type.length + 1 + id.length] = '\0';
}

/* What a command has last awaited from other regions. Unknown names are empty. */
struct gs_awaited {
    char aggregate[GS_AGGREGATE_NAME_SIZE]; /* whose home or rights were missing */
    /* The first region had that home or those rights. The others had not stored the write yet. */
    char regions[GS_AWAITED_REGIONS_MAX][GS_REGION_NAME_MAX + 1];
};

#endif
