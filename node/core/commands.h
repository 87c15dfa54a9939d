/* Dispatches commands to the modules that carry them out, and resumes the work that waited for evicted states. */
#ifndef GS_NODE_CORE_COMMANDS_H
#define GS_NODE_CORE_COMMANDS_H

struct gs_command;
struct gs_core;
struct gs_core_event;
struct gs_update;

/* Takes the command, and responds in this or a later update. All functions here return 0 or a failure of the core. */
int gs_commands_run(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Runs the command of a GS_CORE_COMMAND event. If it is a write, also runs the writes that are queued directly behind
 * it. 0 or a failure of the core. */
int gs_commands_run_queue(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update);
/* GS_CORE_LOADED: installs the loaded states, then resumes the commands and batches that waited for them. */
int gs_commands_loaded(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update);
/* Retries those commands and batches when the delay of gs_cold_retry_in, or that after a failed load, has passed. */
int gs_commands_tick(struct gs_core *core, struct gs_update *update);

#endif
