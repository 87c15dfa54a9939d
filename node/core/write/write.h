/* Executes clients' writes and the node's internal writes. */
#ifndef GS_NODE_CORE_WRITE_WRITE_H
#define GS_NODE_CORE_WRITE_WRITE_H

#include "node/model/command.h"

struct gs_core;
struct gs_update;

/* Takes a client's command, and responds to it or queues it. Returns 0 or a fatal error. */
int gs_write_submit(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Starts the timeouts of a command that the core has created itself. */
void gs_write_begin(struct gs_core *core, struct gs_command *command);
/* Like gs_write_submit, for a command that has waited or that the core has created. */
int gs_write_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Executes as many queued writes as fit in the next group commit. */
int gs_backlog_drain(struct gs_core *core, struct gs_update *update);
/* Allocates empty results for all writes of the command. */
void gs_write_allocate_results(struct gs_command *command);
/* Executes a write that the node itself makes, which needs no response. Returns 0, GS_EBUSY if the node may not write
 * now (writers.h) or the next commit has no space for it, GS_EINVAL if the state does not allow it, or a fatal error.
 */
int gs_write_own(struct gs_core *core, const struct gs_write *write);
/* Calls gs_write_own with an event that applies `ops` to one aggregate. `actor` may be empty. */
int gs_write_own_ops(struct gs_core *core, const char *event_type, struct gs_slice actor, struct gs_slice type,
                     struct gs_slice id, const struct gs_op *ops, uint32_t op_count);
/* The same, for this node's gs.member aggregate. */
int gs_write_own_member(struct gs_core *core, const char *event_type, struct gs_slice actor, const struct gs_op *ops,
                        uint32_t op_count);

#endif
