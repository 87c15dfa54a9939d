/* Keeps a call from using a `once` name whose operations a later `set`, `unset` or deletion of that call discards.
 *
 * The value that replaces the field decides. If it has the operation's effect, nothing is lost. Otherwise the call
 * fails, with two exceptions that correct code needs, and that get a warning:
 * - The value has a part of the effect, as with an upper limit.
 * - The call resets the field and also writes something else, as when the tenth stamp becomes a prize. */
#ifndef GS_NODE_CORE_ACTIONS_DISCARDS_H
#define GS_NODE_CORE_ACTIONS_DISCARDS_H

#include "node/core/actions/run.h"

/* Records which of the target's last `count` operations have a name: all if `is_named`, and otherwise the grants.
 * Returns 0 or GS_ENOMEM. */
int gs_discards_watch(struct gs_action_run *run, struct gs_action_target *target, uint32_t count, bool is_named);
/* Checks a complete run whose changed aggregates are loaded. Returns 0, GS_ECHECK or GS_ENOMEM. */
int gs_discards_check(struct gs_action_run *run, struct gs_problem *problem);

#endif
