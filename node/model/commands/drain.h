/* GS_COMMAND_DRAIN: begins this region's drain, or ends drains (node/core/drain/drain.h). The core responds without
 * waiting for other regions, so the caller repeats the command until the stage is final. */
#ifndef GS_NODE_MODEL_COMMANDS_DRAIN_H
#define GS_NODE_MODEL_COMMANDS_DRAIN_H

#include <globalstate/memory.h>

#include <stdbool.h>
#include <stdint.h>

struct gs_drain_request {
    bool ends;
    struct gs_slice region; /* the region that takes over, or with `ends` the drained one; empty: any */
    struct gs_slice actor;  /* the subject that decided */
    bool has_begun;         /* the previous stage was GS_DRAIN_PENDING */
    bool is_late;           /* the caller no longer waits for the declarations of other members */
};

enum gs_drain_stage {
    GS_DRAIN_NONE,    /* the request has had no effect yet */
    GS_DRAIN_PENDING, /* its event is written, and other regions have to apply it */
    GS_DRAIN_DONE,
    GS_DRAIN_CANCELED /* the drain was recalled while the caller waited */
};

struct gs_drain_report {
    const char *region;
    const char *to; /* the region that acts for it now */
    uint64_t since_ms;
    bool is_returning;
};

struct gs_drain_reports {
    struct gs_drain_report *items;
    uint32_t count;
};

struct gs_drain_result {
    enum gs_drain_stage stage;
    bool is_draining; /* this region has an open drain */
    struct gs_drain_reports drains;
};

#endif
