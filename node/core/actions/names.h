/* The `once` names of a run: ctx.change with {once = NAME}, and ctx.used. They are the names of named changes
 * (include/globalstate/once.h), so a PATCH and an action recognize each other's.
 *
 * The function itself learns whether a name is used, so the write contains only unused ones. With homes, that knowledge
 * is current whenever the call writes. Without homes, two regions can apply one name, and only the operations under the
 * name merge into one. The call may then contain nothing else. */
#ifndef GS_NODE_CORE_ACTIONS_NAMES_H
#define GS_NODE_CORE_ACTIONS_NAMES_H

#include "node/core/actions/run.h"

struct gs_action_name {
    struct gs_slice name;
    struct gs_slice ops; /* as the function gave them */
};

/* Yields whether an earlier event or this run has used the name. May return GS_ACTION_NEEDS_LOAD. */
int gs_action_name_find(struct gs_action_run *run, struct gs_action_target *target, struct gs_slice name,
                        bool *ret_is_used);
/* Returns GS_ECHECK if this run has used the name for other operations, because skipping these would lose them. */
int gs_action_name_check_repeat(const struct gs_action_target *target, struct gs_action_name named,
                                struct gs_problem *problem);
/* Uses an unused name for the last `op_count` operations of the target. The slices must live as long as the run's
 * arena. */
void gs_action_name_add(struct gs_action_run *run, struct gs_action_target *target, struct gs_action_name named,
                        uint32_t op_count);
/* Returns GS_ECHECK if the run combines a name on an aggregate without a home with any other change. */
int gs_action_names_check(const struct gs_action_run *run, struct gs_problem *problem);
/* Adds the names to the changes of a complete run. */
int gs_action_names_finish(struct gs_action_run *run, struct gs_problem *problem);

#endif
