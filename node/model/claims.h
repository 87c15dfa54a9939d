/* Deduplicates grants for code that adds up the gains of deltas. Regions that accept one `once` name concurrently each
 * log a change, but the counter gains only the greatest amount. */
#ifndef GS_NODE_MODEL_CLAIMS_H
#define GS_NODE_MODEL_CLAIMS_H

#include "node/base/table.h"

#include <globalstate/delta.h>

enum { GS_CLAIMS_MAX = 400000 }; /* beyond this, the oldest grant is dropped, and its duplicate would count */

struct gs_claim;

/* The grants counted so far. A zeroed struct is empty. */
struct gs_claims {
    struct gs_table table;
    struct gs_claim *oldest, *newest; /* owned */
};

/* Records the change, and returns in `ret_gain` what it adds beyond the recorded ones. `counter` is any number that
 * distinguishes the caller's counters. The sum of the results does not depend on the order. 0 or GS_ENOMEM. */
int gs_claims_add(struct gs_claims *claims, uint64_t counter, const struct gs_change *change, int64_t *ret_gain);
void gs_claims_close(struct gs_claims *claims);

#endif
