/* Compensating a breach: one event of type gs.rollback has the verdicts, and leads every aggregate that the breach
 * changed to the state without it.
 *
 * Regions compensate their own breaches at the same time, and wait for each other only where node/core/turns requires
 * it. So amounts and list elements are reversed only by the region that wrote them, while a value that several breaches
 * overwrote goes back to what it is without all of them: any order of the compensations gives the same state. */
#ifndef GS_NODE_VERDICTS_COMPENSATION_H
#define GS_NODE_VERDICTS_COMPENSATION_H

#include "node/history/past.h"
#include "node/verdicts/breaches.h"

struct gs_compensation {
    const struct gs_past *past;
    struct gs_breaches *breaches;
    struct gs_breach *breach;
    const struct gs_event *event; /* of the breach */
    uint64_t earlier_position;    /* the records up to this one precede every breach */
};

/* The write command, which borrows nothing, and fails with GS_EVERSIONCONFLICT if an aggregate has changed since
 * `past`. GS_ENOTFOUND (the event is too far back), GS_EOVERFLOW and GS_ETYPE with the problem; GS_EGONE, GS_ECORRUPT,
 * GS_EIO, GS_ENOMEM. */
int gs_compensation_command(const struct gs_compensation *compensation, struct gs_command **ret_command,
                            struct gs_problem *problem);

#endif
