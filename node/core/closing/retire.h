/* Retires a region permanently at an operator's request. */
#ifndef GS_NODE_CORE_CLOSING_RETIRE_H
#define GS_NODE_CORE_CLOSING_RETIRE_H

#include "gossip/trust.h"
#include "node/model/command.h"

struct gs_core;
struct gs_update;

/* Returns why a closing of the member's origins could lose acknowledged writes, as a static clause that follows the
 * region's name. Returns NULL if the region is drained, or if it responds and all of its writes arrive. */
const char *gs_retire_find_risk(const struct gs_core *core, const struct gs_trust_entry *member);
int gs_retire_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);

#endif
