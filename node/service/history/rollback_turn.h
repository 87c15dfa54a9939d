/* Rollbacks that would count twice if two regions carried them out at once take turns.
 *
 * What leads a counter, a set or a register back counts once by itself, however many regions do it. What is taken from
 * a bounded counter, or put back into a list, does not. So whoever is about to do that says so in the log first, waits
 * until the regions in reach have it, and lets the one with the least name go before. A region that is out of reach is
 * not waited for: then both count. */
#ifndef GS_NODE_SERVICE_ROLLBACK_TURN_H
#define GS_NODE_SERVICE_ROLLBACK_TURN_H

#include "node/history/rollback_plan.h"
#include "node/service/context.h"

struct gs_turn {
    bool taken;
    char id[33]; /* of the aggregate in which regions say so; … */
};

/* True if two regions would do what the plan does twice. */
bool gs_turn_is_needed(const struct gs_rollback_plan *plan);
/* Waits for our turn to change the aggregate, for a few seconds at most: what others have done meanwhile is here then.
 * 0, or a fault: nothing was said, or it is not known. */
int gs_turn_take(struct gs_request *request, struct gs_slice type, struct gs_slice id, struct gs_turn *turn,
                 struct gs_fault *fault);
/* Others may go on. Does nothing to one that was not taken. */
void gs_turn_end(struct gs_request *request, struct gs_turn *turn);

#endif
