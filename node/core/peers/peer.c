#include "node/core/peers/peer.h"
#include "node/core/replica.h"

struct gs_peer_state *gs_peer_find(struct gs_core *core, gs_peer id) {
    for (uint32_t i = 0; i < core->peers.count; i++) {
        if (core->peers.list[i].id == id) {
            return &core->peers.list[i];
        }
    }
    return NULL;
}
