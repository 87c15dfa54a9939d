/* Dispatches commands to the modules that carry them out, and resumes those that have waited. */
#ifndef GS_NODE_CORE_COMMANDS_H
#define GS_NODE_CORE_COMMANDS_H

struct gs_command;
struct gs_core;
struct gs_core_event;
struct gs_update;

/* Takes ownership of the command and runs it. Its response is added to `update`, or to a later update if the command
 * must wait. Returns 0 or an error that is fatal to the core, like all functions in this header. */
int gs_commands_run(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Runs the command of a GS_CORE_COMMAND event. If it is a write, also runs the writes that are queued directly behind
 * it. Returns 0 or an error that is fatal to the core. */
int gs_commands_run_queue(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update);
/* Handles GS_CORE_LOADED: puts the loaded aggregates into memory, then resumes the commands and batches that waited for
 * them. */
int gs_commands_loaded(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update);
/* Retries GS_LINE_REGIONS and GS_LINE_STORED if they were woken or have reached a deadline. Call it in each step. */
int gs_commands_step(struct gs_core *core, struct gs_update *update);
/* Retries GS_LINE_LOCAL, and the batches that wait for evicted aggregates, if one of them has reached a deadline. */
int gs_commands_tick(struct gs_core *core, struct gs_update *update);
/* Fails every waiting command, and adds those of the runtime to `update`. Afterwards the core may only be freed. */
void gs_commands_abandon(struct gs_core *core, struct gs_update *update);

#endif
