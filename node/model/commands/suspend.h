/* GS_COMMAND_SUSPEND: suspends an unreachable region, or lifts this region's fence (node/core/closing/suspension.h).
 * The core responds without waiting for other regions, so the caller repeats the command until the stage is
 * GS_SUSPENSION_SUSPENDED or later. */
#ifndef GS_NODE_MODEL_COMMANDS_SUSPEND_H
#define GS_NODE_MODEL_COMMANDS_SUSPEND_H

#include <globalstate/memory.h>

#include <stdbool.h>
#include <stdint.h>

struct gs_suspend_request {
    struct gs_slice region;
    struct gs_slice actor; /* the subject of the operator's token */
    bool has_begun;        /* the caller is repeating a command that returned a stage, so nothing is proposed again */
    bool is_forced;        /* the operator asserts that no other region is suspended (closing/earlier_votes.h) */
    bool is_stopped;       /* the operator states that the region is stopped, so that it needs no fence */
    bool lifts_fence;      /* instead, this region continues without a lease until a peer grants one */
};

enum gs_suspension_stage {
    GS_SUSPENSION_NONE,
    GS_SUSPENSION_VOTING,    /* it is proposed, and may still be aborted */
    GS_SUSPENSION_CLOSING,   /* it holds, and the region's origins are being closed */
    GS_SUSPENSION_SUSPENDED, /* the heir uses the region's homes and rights */
    GS_SUSPENSION_RETURNING  /* the region responds again, and is catching up */
};

/* The texts are NULL with GS_SUSPENSION_NONE. In a result, they are in the command's arena. */
struct gs_suspension_report {
    enum gs_suspension_stage stage;
    const char *region;
    const char *heir;
    const char *awaited; /* while voting or closing, a region whose vote is missing or that is unreachable, or NULL */
    uint64_t since_ms;   /* the time of the proposal */
    uint64_t lease_ms;   /* while voting, how much longer the lease that this node has granted the region can last */
};

struct gs_suspend_result {
    struct gs_suspension_report suspension;
    bool was_fenced; /* with `lifts_fence` */
};

#endif
