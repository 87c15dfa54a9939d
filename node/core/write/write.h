/* Executes clients' writes and the node's internal writes. */
#ifndef GS_NODE_CORE_WRITE_WRITE_H
#define GS_NODE_CORE_WRITE_WRITE_H

#include "node/model/command.h"

struct gs_core;
struct gs_update;

/* Starts the timeouts of a command that has just arrived. */
void gs_write_begin(struct gs_core *core, struct gs_command *command);
/* True if the idempotency keys of all the command's writes are already recorded. gs_write_command then responds with
 * the recorded outcome, even while the node accepts no new writes. */
bool gs_write_is_retry(const struct gs_core *core, const struct gs_command *command);
/* Executes or resumes the command, or queues it if it has to wait. */
int gs_write_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Executes as many queued writes as fit in the next group commit. */
int gs_backlog_drain(struct gs_core *core, struct gs_update *update);
/* Allocates empty results for all writes of the command. Returns 0 or GS_ENOMEM. */
int gs_write_allocate_results(struct gs_command *command);
/* Executes a write that the node itself makes, which needs no response. Returns 0, GS_EBUSY if the next commit has no
 * space for it, GS_EINVAL if the state does not allow it, or a fatal error. */
int gs_write_own(struct gs_core *core, const struct gs_write *write);

#endif
