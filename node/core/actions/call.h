/* Turns the call of an action (node/model/commands/call.h) into an ordinary write, which node/core/write executes.
 *
 * The changes of a run may be written only before any other write. A call that has to wait keeps them, because they
 * determine what it waits for, and runs again with the same seed when the wait is over. */
#ifndef GS_NODE_CORE_ACTIONS_CALL_H
#define GS_NODE_CORE_ACTIONS_CALL_H

#include "node/model/command.h"
#include "node/model/commands/call.h"

struct gs_action_run;
struct gs_call_observer;
struct gs_write_result;
struct gs_core;
struct gs_script_pause;
struct gs_update;

/* Accepts a call that has just arrived, and draws its seed. */
void gs_calls_begin(struct gs_core *core, struct gs_command *command);
/* True if the command is a call whose idempotency key belongs to an earlier call that has no response yet. */
bool gs_calls_is_duplicate(struct gs_core *core, struct gs_command *command);
/* The gate (enum gs_gate) that runs the function. It passes if the run has produced changes to write. */
int gs_calls_run(struct gs_core *core, struct gs_command *command);
/* Runs the function for a scout (scout.h). Returns true if it has paused at `run->missing`. */
bool gs_calls_scout(struct gs_action_run *run, struct gs_script_pause *pause);
/* Drops what the latest run produced, if the command is a call. */
void gs_calls_discard(struct gs_core *core, struct gs_command *command);

/* True if calls have used their share of this step. Further calls are postponed, so that other work is not delayed. */
bool gs_calls_are_paused(const struct gs_core *core);
/* Returns the problem of a finished call for a summary of its last error. The detail of a violated rule then also names
 * the aggregate. The result points to `buffer` or into `result`. */
const struct gs_problem *gs_call_locate_problem(const struct gs_write_result *result, struct gs_problem *buffer);

/* Sets who receives the output and the failures of calls. `observer` is borrowed. */
void gs_calls_set_observer(struct gs_core *core, const struct gs_call_observer *observer);
/* Completes and counts the calls among the update's responses. Call it at the end of each step. */
void gs_calls_answered(struct gs_core *core, const struct gs_update *update);
void gs_calls_close(struct gs_core *core);

#endif
