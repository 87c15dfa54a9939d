/* The FIFO queue of writes that wait for space in a commit. */
#ifndef GS_NODE_CORE_WRITE_BACKLOG_H
#define GS_NODE_CORE_WRITE_BACKLOG_H

#include "node/model/command.h"

struct gs_core;
struct gs_update;

/* Takes ownership of a write command, and queues it until a commit has space for it. When out of memory, responds to it
 * with an error. */
int gs_backlog_push(struct gs_core *core, struct gs_command *command, struct gs_update *update);
struct gs_command *gs_backlog_pop(struct gs_core *core);
void gs_backlog_unpop(struct gs_core *core, struct gs_command *command);
void gs_backlog_close(struct gs_core *core);

/* Returns a queued command. The oldest has index 0. */
const struct gs_command *gs_backlog_at(const struct gs_core *core, uint32_t index);
/* Returns the number of queued commands. */
uint32_t gs_backlog_count(const struct gs_core *core);

#endif
