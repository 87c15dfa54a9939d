/* GS_COMMAND_DRAIN: begins this region's drain, or ends drains (node/core/drain/drain.h). The core responds without
 * waiting for other regions, so the caller repeats the command until the result's stage is GS_DRAIN_DONE or
 * GS_DRAIN_CANCELED. */
#ifndef GS_NODE_MODEL_COMMANDS_DRAIN_H
#define GS_NODE_MODEL_COMMANDS_DRAIN_H

#include <globalstate/memory.h>

#include <stdbool.h>
#include <stdint.h>

struct gs_drain_request {
    bool ends;
    /* The region that takes over or, if `ends` is set, the region whose drain ends. Empty means any region. */
    struct gs_slice region;
    struct gs_slice actor; /* the subject of the operator's token */
    bool has_begun;        /* the caller is repeating a command that returned GS_DRAIN_PENDING */
    bool is_late;          /* the caller no longer waits for other regions to declare their member sets */
};

enum gs_drain_stage {
    GS_DRAIN_NONE,    /* the request has had no effect yet */
    GS_DRAIN_PENDING, /* the request's event is written, but other regions have yet to apply it */
    GS_DRAIN_DONE,
    GS_DRAIN_CANCELED /* the drain was ended while the caller waited for it to complete */
};

struct gs_drain_report {
    const char *region;
    const char *to; /* the region that now acts for the drained region */
    uint64_t since_ms;
    bool is_returning;
};

struct gs_drain_reports {
    struct gs_drain_report *items;
    uint32_t count;
};

struct gs_drain_result {
    enum gs_drain_stage stage;
    bool is_draining; /* this region has begun a drain that has not ended */
    struct gs_drain_reports drains;
};

#endif
