#include "node/core/peers/peer.h"
#include "node/core/replica.h"

#include <string.h>

struct gs_peer_state *gs_peer_find(struct gs_core *core, gs_peer id) {
    for (uint32_t i = 0; i < core->peers.count; i++) {
        if (core->peers.list[i].id == id) {
            return &core->peers.list[i];
        }
    }
    return NULL;
}

bool gs_key_is_own(const struct gs_core *core, const gs_public_key *key) {
    return gs_key_equal(key, &core->config.keys.public_key);
}

const struct gs_peer_state *gs_peer_find_rejected(const struct gs_core *core, const gs_public_key *key) {
    for (uint32_t i = 0; i < core->peers.rejected_count; i++) {
        if (memcmp(&core->peers.rejected[i].key, key, sizeof *key) == 0) {
            return &core->peers.rejected[i];
        }
    }
    return NULL;
}
