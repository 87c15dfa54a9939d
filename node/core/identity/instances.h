/* Detects two processes (*rivals*) that run with the same key. The one that started later stops. */
#ifndef GS_NODE_CORE_IDENTITY_INSTANCES_H
#define GS_NODE_CORE_IDENTITY_INSTANCES_H

#include "gossip/message.h"
#include "node/core/core.h"

struct gs_core;
struct gs_peer_state;

#define GS_NOTE_RIVAL "rival"

enum {
    INSTANCES_MAX = 3 * GS_CORE_PEERS_MAX /* the limit of tracked processes; the least recently updated is dropped */
};

/* The record of one run of a peer's process. */
struct gs_instance_seen {
    struct gs_statement statement; /* its newest statement, with the rival if any statement named one */
    gs_peer link;                  /* the link to that process; 0: none */
    uint64_t replaced_mono_ms;     /* when another link with the same key replaced its link; 0: never, or it ended */
    uint64_t news_mono_ms;
};

void gs_instances_open(struct gs_core *core);
/* Sends this process's statement to a peer, which responds with the events that it has from this key. */
int gs_instances_tell(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update);
int gs_instances_statement(struct gs_core *core, struct gs_peer_state *peer, const struct gs_statement *statement,
                           struct gs_update *update);
/* Sends a pending response to a rival, if the commit that confirms this process as the writer is stored. */
int gs_instances_stored(struct gs_core *core, struct gs_update *update);
void gs_instances_link_down(struct gs_core *core, gs_peer link, bool replaced);
/* True if an instance of `key` other than `asker` seems to be alive. */
bool gs_instances_rival_alive(const struct gs_core *core, const gs_public_key *key, const gs_instance *asker);

#endif
