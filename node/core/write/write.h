/* Clients' writes, and the node's own. */
#ifndef GS_NODE_CORE_WRITE_WRITE_H
#define GS_NODE_CORE_WRITE_WRITE_H

#include "node/model/command.h"

struct gs_core;
struct gs_update;

/* A command has come: its time begins. */
void gs_write_begin(const struct gs_core *core, struct gs_command *command);
/* True if the keys of all its writes are known. gs_write_command then replays it, in any condition of the node. */
bool gs_write_is_retry(const struct gs_core *core, const struct gs_command *command);
/* Carries it out, or goes on with it; or puts it where it waits. */
int gs_write_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Carries out waiting writes as far as there is room for them. */
int gs_backlog_drain(struct gs_core *core, struct gs_update *update);
/* Empty results for all writes of the command. 0 or GS_ENOMEM. */
int gs_write_allocate_results(struct gs_command *command);
/* An event of the node's own; nobody is answered. 0; GS_EBUSY: there is no room for it now; GS_EINVAL: the state does
 * not allow it; else a failure of the core. */
int gs_write_own(struct gs_core *core, const struct gs_write *write);

#endif
