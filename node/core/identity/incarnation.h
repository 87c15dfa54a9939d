/* This node's current incarnation. */
#ifndef GS_NODE_CORE_IDENTITY_INCARNATION_H
#define GS_NODE_CORE_IDENTITY_INCARNATION_H

#include "gossip/message.h"

struct gs_core;

/* This node's incarnation according to the note GS_NOTE_SELF, which may differ from the log. */
struct gs_own_incarnation {
    bool has_noted; /* the store has that note */
    gs_incarnation noted;
    gs_instance noted_machine;
    bool must_note;             /* the note has to be written */
    gs_incarnation latest_told; /* the latest incarnation of this key that a peer has reported */
};

/* Ends this node's origin; the next write uses a new incarnation. If events of the old origin are not stored yet, the
 * core is reloaded without them instead. 0, GS_EUNTRUSTED or GS_ENOMEM. */
int gs_core_reincarnate(struct gs_core *core);

#endif
