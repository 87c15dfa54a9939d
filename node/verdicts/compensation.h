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
    /* A log position up to which all records are older than every unresolved violation. Searches of the history stop
     * there. */
    uint64_t earlier_position;
};

/* Builds the write command that reverts a violating event and records the violation. The command borrows nothing, and
 * will fail with GS_EVERSIONCONFLICT if an aggregate has changed since its history was read. Errors that set `problem`:
 * GS_ENOTFOUND (too many events have followed the violating one), GS_EOVERFLOW, GS_ETYPE, GS_EINVAL (it spans shards).
 * Other errors: GS_EGONE, GS_ECORRUPT, GS_EIO, GS_ENOMEM. */
int gs_compensation_command(const struct gs_compensation *compensation, struct gs_command **ret_command,
                            struct gs_problem *problem);

#endif
