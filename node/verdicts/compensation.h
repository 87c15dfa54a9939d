/* Compensates a violating event. One gs.rollback event creates the violation records, and reverts the event in every
 * aggregate that it changed.
 *
 * Regions compensate their own violations concurrently, and wait for each other only where node/core/turns requires it.
 * Amounts and list elements are therefore reverted only by the region that wrote them, while a value that several
 * violations overwrote returns to its value without all of them. Any order of compensations gives the same state. */
#ifndef GS_NODE_VERDICTS_COMPENSATION_H
#define GS_NODE_VERDICTS_COMPENSATION_H

#include "node/history/past.h"
#include "node/verdicts/violation_set.h"

struct gs_compensation {
    const struct gs_past *past;
    struct gs_violation_set *violation_set;
    struct gs_violating_event *violating;
    const struct gs_event *event; /* The violating event. */
    uint64_t earlier_position;    /* The records up to this position precede every violation. */
};

/* The write command, which borrows nothing, and fails with GS_EVERSIONCONFLICT if an aggregate has changed since
 * `past`. GS_ENOTFOUND (the event is too far back), GS_EOVERFLOW and GS_ETYPE with the problem; GS_EGONE, GS_ECORRUPT,
 * GS_EIO, GS_ENOMEM. */
int gs_compensation_command(const struct gs_compensation *compensation, struct gs_command **ret_command,
                            struct gs_problem *problem);

#endif
