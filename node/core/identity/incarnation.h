/* Starts a new incarnation (writer identity) of this node. */
#ifndef GS_NODE_CORE_IDENTITY_INCARNATION_H
#define GS_NODE_CORE_IDENTITY_INCARNATION_H

#include "gossip/message.h"

struct gs_core;

/* Starts a new incarnation, so that this node's next write has a new origin. If events of the old origin are not stored
 * yet, it instead requests a reload of the core without them. Returns 0, GS_EUNTRUSTED or GS_ENOMEM. */
int gs_core_reincarnate(struct gs_core *core);
/* True if the core has requested a reload although no commit has failed. */
bool gs_core_requests_reload(const struct gs_core *core);

#endif
