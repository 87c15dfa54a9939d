/* Fails a call in which a later operation discards or repeats an earlier one. A function never sees its own changes,
 * so it can save an outdated copy of a state, or remove and pay for one item twice.
 *
 * - A `set` of the whole state must contain the call's earlier changes of that aggregate.
 * - A `set` to the table.copy of a part of a state must not restore a member or an element that the call has changed.
 * - No `set`, `unset` or deletion may replace an operation that has a `once` name. A cap only gets a warning, and an
 *   `unset` may follow a named `set`.
 * - A field or an element may be removed only once, and a stored value may be set to null only once. */
#ifndef GS_NODE_CORE_ACTIONS_DISCARDS_H
#define GS_NODE_CORE_ACTIONS_DISCARDS_H

#include "node/core/actions/run.h"

#define GS_DUPLICATES_ADVICE "test for duplicate ids, because the call still sees what it has removed"

/* Checks the target's last `count` operations, which the running function has just added. With `is_named`, they have a
 * `once` name. Returns 0 or GS_ECHECK. */
int gs_discards_check(struct gs_action_run *run, struct gs_action_target *target, uint32_t count, bool is_named,
                      struct gs_problem *problem);

#endif
