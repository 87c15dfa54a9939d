/* Deduplicates grants for code that sums a counter's gains from events. Regions that accept the same `once` name
 * concurrently each log a change, but the counter gains only the greatest amount. */
#ifndef GS_NODE_MODEL_CLAIMS_H
#define GS_NODE_MODEL_CLAIMS_H

#include "node/base/table.h"

#include <globalstate/delta.h>

/* The limit on tracked grants. Beyond it, the oldest is dropped, so a duplicate of that grant would count again. */
enum { GS_CLAIMS_MAX = 400000 };

struct gs_claim;

/* The grants counted so far. A zeroed struct is empty. */
struct gs_claims {
    struct gs_table table;
    struct gs_claim *oldest, *newest; /* the ends of the linked list of grants; owned */
};

/* Sets `*ret_gain` to the amount that `change` adds to a counter, and records the change if it is a grant. A repeated
 * grant adds only what exceeds its greatest earlier amount, so the total does not depend on the order of calls.
 * `counter` is any number that distinguishes the caller's counters. */
void gs_claims_add(struct gs_claims *claims, uint64_t counter, const struct gs_change *change, int64_t *ret_gain);
void gs_claims_close(struct gs_claims *claims);

#endif
