/* Finds the operations with a `once` name whose effect a later `set`, `unset` or deletion of the same call replaces.
 *
 * The call fails only if a saved copy of the state or of a parent map discards the effect. Any other replacement, such
 * as a cap or a reset, gets a warning. So does a repeated `unset`. */
#ifndef GS_NODE_CORE_ACTIONS_DISCARDS_H
#define GS_NODE_CORE_ACTIONS_DISCARDS_H

#include "node/core/actions/run.h"

/* Records which of the target's last `count` operations have a name: all if `is_named`, and otherwise the grants.
 * Returns 0 or GS_ENOMEM. */
int gs_discards_watch(struct gs_action_run *run, struct gs_action_target *target, uint32_t count, bool is_named);
/* Checks a complete run whose changed aggregates are loaded. Returns 0, GS_ECHECK or GS_ENOMEM. */
int gs_discards_check(struct gs_action_run *run, struct gs_problem *problem);

#endif
