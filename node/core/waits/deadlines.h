/* Finds the commands that cannot meet their client's deadline (gs_command.deadline_mono_ms), before they have any
 * effect. A write that has been applied in part, or is being replayed, is exempt. */
#ifndef GS_NODE_CORE_WAITS_DEADLINES_H
#define GS_NODE_CORE_WAITS_DEADLINES_H

#include "node/model/command.h"

struct gs_core;

/* True if the command is expected to miss its deadline when it waits for another `wait_ms` before it runs. */
bool gs_deadlines_is_missed(const struct gs_core *core, const struct gs_command *command, uint64_t wait_ms);
/* Call when a command enters the wait queue. */
void gs_deadlines_watch(struct gs_core *core, const struct gs_command *command);
/* Returns when gs_waits_shed must next run. */
uint64_t gs_deadlines_next(const struct gs_core *core);

#endif
