/* Repairs the results of rollbacks and expiries that were concurrent with other events.
 *
 * A rollback obeys its law for the events that its region had applied. Once every region has acknowledged it, no
 * concurrent event can still arrive. If there was one, or if the rollback removed a bounded counter, its region plans
 * again. It writes any difference as one more rollback, a *repair*. That undoes the second of two equal rollbacks from
 * both sides of a partition.
 *
 * An unannounced expiry is rolled back if it was concurrent with a postponement (postponement.h). */
#ifndef GS_NODE_VERDICTS_REPAIR_H
#define GS_NODE_VERDICTS_REPAIR_H

#include "node/history/rollback/rollback_causality.h"
#include "node/model/verdicts.h"

/* Zero it before use, and free it with gs_repairs_close. */
struct gs_repairs {
    struct gs_vector checked; /* for each origin, the event up to which its rollbacks need no more work */
    struct gs_head rollback;  /* the one that is being checked */
    uint32_t change;          /* the first of its aggregates that is not checked yet */
    uint32_t failures;        /* of that aggregate's repair */
    bool is_restoration;      /* that repair cancels a deletion */
    bool is_behind;           /* more rollbacks can be checked at once */
    /* Shared by all plans, because the aggregates of one partition would each search its batches again. */
    struct gs_causality causality;
};

/* Checks the rollbacks that are due, and returns the next write, which the caller owns; or NULL. `facts->origins`
 * describes `past->origins`. After an error, a later call repeats the work. */
struct gs_command *gs_repairs_next(struct gs_repairs *repairs, const struct gs_past *past,
                                   const struct gs_verdict_exchange *facts);
/* Takes the result of that write. Returns false if the next attempt must wait for another round. */
bool gs_repairs_answer(struct gs_repairs *repairs, int error);
void gs_repairs_close(struct gs_repairs *repairs);

#endif
