/* Two runs of one key: they notice each other, and the one that began later stops. */
#ifndef GS_NODE_CORE_IDENTITY_INSTANCES_H
#define GS_NODE_CORE_IDENTITY_INSTANCES_H

#include "gossip/message.h"
#include "node/core/core.h"

struct gs_core;
struct gs_peer_state;

#define GS_NOTE_RIVAL "rival"

enum {
    INSTANCES_MAX = 3 * GS_CORE_PEERS_MAX /* runs of peers that are remembered; the oldest news goes first */
};

/* What is known of a run of somebody's process. */
struct gs_instance_seen {
    struct gs_statement statement; /* the newest, with a rival if one was ever named */
    gs_peer link;                  /* 0: none */
    uint64_t replaced_mono_ms;     /* when another link of its key took its link's place; 0: never, or it ended */
    uint64_t news_mono_ms;
};

void gs_instances_open(struct gs_core *core);
/* Tells a peer who we are, which asks it what it holds of us. */
int gs_instances_tell(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update);
int gs_instances_statement(struct gs_core *core, struct gs_peer_state *peer, const struct gs_statement *statement,
                           struct gs_update *update);
/* Sends a pending response to a rival, if the commit that confirms this process as the writer is stored. */
int gs_instances_stored(struct gs_core *core, struct gs_update *update);
void gs_instances_link_down(struct gs_core *core, gs_peer link, bool replaced);
/* True if an instance of `key` other than `asker` seems to be alive. */
bool gs_instances_rival_alive(const struct gs_core *core, const gs_public_key *key, const gs_instance *asker);

#endif
