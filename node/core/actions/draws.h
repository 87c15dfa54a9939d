/* Makes the draws of a call for a player final. An outcome that waits or fails must not be worth less to the player
 * than one that is written at once, so three rules apply after the first ctx.random:
 *
 * - While the call waits, it *holds back* the player's other writes, and all writes to the player's own aggregates.
 * - If the call fails, its seed stays for the player's next call of that action, until one succeeds with it. An
 *   action that declares `redraw` is exempt.
 * - The call may grow one aggregate beyond the size limit for players. The player's later draws in that action then
 *   fail, whatever their outcome, until the aggregate is within the limit again.
 *
 * Seeds and overgrown aggregates are recorded in this process's memory, for the newest GS_DRAWS_MAX pairs of a player
 * and an action. Calls without a player and dry runs are not affected. */
#ifndef GS_NODE_CORE_ACTIONS_DRAWS_H
#define GS_NODE_CORE_ACTIONS_DRAWS_H

#include "node/core/actions/run.h"

enum { GS_DRAWS_MAX = 65536 };

/* Returns the seed for the draws of the call's next run. It is valid until the call is settled. */
const uint8_t *gs_draws_seed(struct gs_core *core, struct gs_action_call *call);
/* Call when a run of the command's function has drawn. */
void gs_draws_note(struct gs_command *command);
/* Call after each complete run. Returns 0, GS_ACTION_NEEDS_LOAD, or an error that replaces the run's outcome. */
int gs_draws_admit(struct gs_action_run *run, bool has_drawn, struct gs_write_result *result);
/* The gate (enum gs_gate) that holds back a write command. */
int gs_draws_await(struct gs_core *core, struct gs_command *command);
/* Call when a call begins to wait. */
void gs_draws_hold(struct gs_core *core, struct gs_action_call *call);
/* Call when a call has written, or never will. Further calls have no effect. */
void gs_draws_settle(struct gs_core *core, const struct gs_command *command);
/* Drops what earlier calls have left. */
void gs_draws_forget(struct gs_core *core);
void gs_draws_close(struct gs_core *core);

#endif
