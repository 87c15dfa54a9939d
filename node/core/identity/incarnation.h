/* This node's current incarnation. */
#ifndef GS_NODE_CORE_IDENTITY_INCARNATION_H
#define GS_NODE_CORE_IDENTITY_INCARNATION_H

#include "gossip/message.h"

struct gs_core;

/* Ends this node's origin; the next write uses a new incarnation. If events of the old origin are not stored yet, the
 * core is reloaded without them instead. 0, GS_EUNTRUSTED or GS_ENOMEM. */
int gs_core_reincarnate(struct gs_core *core);

#endif
