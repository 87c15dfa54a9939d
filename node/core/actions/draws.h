/* Makes the draws of a call for a player final. An outcome that waits or fails must not be worth less to the player
 * than one that is written at once, so three rules apply after the first ctx.random:
 *
 * - While the call waits, it *holds back* the player's other writes, and all writes to the player's own aggregates.
 * - If the call fails, its seed stays for the player's next call of that action, until one succeeds with it. An
 *   action that declares `redraw` is exempt.
 * - The call may grow one aggregate beyond the size limit for players. The player's later draws in that action then
 *   fail, whatever their outcome, until the aggregate is within the limit again.
 *
 * The *record* of a player and an action has that seed and that aggregate's name. It is the internal aggregate
 * gs.draw/HASH, which replicates, and exists only while it has either. An event of its own changes it, in the commit of
 * the call. The record and the event do not name the player, whose erasure makes the record void.
 *
 * If the node cannot write that event, as before GS_FORM_ANSWERS, the record stays in a slot of this process's memory,
 * until another record needs the slot. Calls without a player, dry runs and repetitions are not affected. */
#ifndef GS_NODE_CORE_ACTIONS_DRAWS_H
#define GS_NODE_CORE_ACTIONS_DRAWS_H

#include "node/core/actions/run.h"

struct gs_update;

/* Sets the call's `progress.draw.seed` for this run. Returns as gs_action_run_load. */
int gs_draws_choose_seed(struct gs_action_run *run);
/* Call when a run of the command's function has drawn. */
void gs_draws_note(struct gs_command *command);
/* Call after each complete run. Returns 0, GS_ACTION_NEEDS_LOAD, or an error that replaces the run's outcome. */
int gs_draws_admit(struct gs_action_run *run, bool has_drawn, struct gs_write_result *result);
/* The gate (enum gs_gate) that holds back a write command. */
int gs_draws_await(struct gs_core *core, struct gs_command *command);
/* Call when a call begins to wait. */
void gs_draws_hold(struct gs_core *core, struct gs_action_call *call);
/* Call when a call has written, or never will. Further calls have no effect. Returns 0 or a fatal error. */
int gs_draws_settle(struct gs_core *core, struct gs_command *command, bool may_write);
/* Settles the calls that this step has ended during a wait. Call it before the step's commit is sealed. */
int gs_draws_step(struct gs_core *core, const struct gs_update *update);
void gs_draws_close(struct gs_core *core);

#endif
