/* Compensates a violating event. One gs.rollback event creates the violation records, and reverts the event in every
 * aggregate that it changed.
 *
 * A compensation is planned like any other rollback, but leaves `once` names used. */
#ifndef GS_NODE_VERDICTS_COMPENSATION_H
#define GS_NODE_VERDICTS_COMPENSATION_H

#include "node/history/event_cursor.h"
#include "node/history/rollback/rollback_plan.h"
#include "node/verdicts/violation_set.h"

/* Builds the write command that reverts the cursor's event and records the violation. The command borrows nothing, and
 * will fail with GS_EVERSIONCONFLICT if an aggregate has changed since its history was read. Errors that set `problem`:
 * GS_ENOTFOUND (too many events have followed the violating one), GS_EOVERFLOW, GS_ETYPE, GS_EBOUND, GS_EINVAL (it
 * spans shards). Other errors: GS_EGONE, GS_ECORRUPT, GS_EIO, GS_ENOMEM. */
int gs_compensation_command(const struct gs_event_cursor *cursor, const struct gs_violating_event *violating,
                            struct gs_command **ret_command, struct gs_problem *problem);

/* The functions below also serve repair.h and duplicate.h. */

/* Plans a rollback of the aggregate of `of`, in the command's arena. Both results are set after an error too. The plan
 * has no states, and needs no closing. */
int gs_compensation_plan(struct gs_command *command, const struct gs_past *past, const struct gs_event_change *of,
                         const struct gs_rollback_goal *goal, struct gs_rollback_plan *ret_plan,
                         struct gs_write_change *ret_change, struct gs_problem *problem);
/* Makes `write` a rollback with the data of `plan`, and lets the command wait for rights. */
void gs_compensation_describe(struct gs_command *command, struct gs_write *write, const struct gs_rollback_plan *plan,
                              struct gs_slice reason);
/* Copies `problem` into `ret_refusal`, or describes `error` there if `problem` is not set. */
void gs_compensation_refuse(struct gs_problem *ret_refusal, int error, const struct gs_problem *problem);
/* True if the same write may succeed later. */
bool gs_compensation_is_transient(int error);

#endif
