/* The requests and the background work for revisions, whose records backend.h describes. */
#ifndef GS_NODE_CORE_ACTIONS_REVISIONS_H
#define GS_NODE_CORE_ACTIONS_REVISIONS_H

#include "node/model/command.h"

struct gs_core;
struct gs_update;

/* Runs GS_COMMAND_BACKEND. */
void gs_revisions_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Runs its query GS_BACKEND_PLAN, and returns the command's error (plan.c). */
int gs_revisions_plan(struct gs_core *core, struct gs_command *command);
/* Trims the history, and deletes the parts that it no longer needs (sweep.c). Returns 0 or a fatal error. */
int gs_revisions_tick(struct gs_core *core, struct gs_update *update);

#endif
