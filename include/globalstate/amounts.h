/* Amounts that enter or leave a counter without a client's increment: see "Converted and removed amounts" in
 * crdt/SEMANTICS.md. */
#ifndef GLOBALSTATE_AMOUNTS_H
#define GLOBALSTATE_AMOUNTS_H

#include <globalstate/delta.h>

/* True if the change gives a new counter the number of the register that it replaces. */
bool gs_change_is_conversion(const struct gs_change *change);

/* True if one of a delta's attempts only states how much the next change removes from a counter. */
static inline bool gs_attempt_is_amount(const struct gs_change *attempt) {
    return attempt->kind == GS_OP_INCREMENT;
}

/* Removes those attempts, in a copy of the array in `arena`. Returns 0 or GS_ENOMEM. */
int gs_delta_omit_amounts(struct gs_delta *delta, struct gs_arena *arena);

/* Makes a delta that removes amounts state at least one. That tells it from a delta of release 0.8 or earlier, whose
 * marks may give a wrong amount. Returns 0 or GS_ENOMEM. */
int gs_delta_state_first_amount(struct gs_delta *delta, struct gs_arena *arena);

/* If the delta states an amount, puts increments before each `unset`, which take its counters to 0. The result is in
 * `arena`, and is only for display. Returns 0 or GS_ENOMEM. */
int gs_delta_show_amounts(struct gs_delta *delta, struct gs_arena *arena);

#endif
