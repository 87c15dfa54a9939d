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
    /* The process's newest signed statement of its identity. A statement that names a rival (another process with the
     * same key) is preferred. */
    struct gs_statement statement;
    gs_peer link; /* the link to that process; 0: none */
    /* When a new link with the same key replaced the link to this process; 0 if the link is up, or closed without being
     * replaced. */
    uint64_t replaced_mono_ms;
    uint64_t news_mono_ms;
};

void gs_instances_open(struct gs_core *core);
/* Sends a peer the signed statement that identifies this process. The peer responds by reporting which of this region's
 * events it has. */
void gs_instances_tell(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update);
void gs_instances_statement(struct gs_core *core, struct gs_peer_state *peer, const struct gs_statement *statement,
                            struct gs_update *update);
/* Call after each stored commit. Sends the pending message that stops a rival (a later process with this node's key),
 * once a commit has proved that this process may still write to the store. */
void gs_instances_stored(struct gs_core *core, struct gs_update *update);
void gs_instances_link_down(struct gs_core *core, gs_peer link, bool replaced);
/* True if a process other than `asker` seems to be running with the region key `key`. */
bool gs_instances_rival_alive(const struct gs_core *core, const gs_public_key *key, const gs_instance *asker);

#endif
