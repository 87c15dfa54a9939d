#include "node/core/peers/admission.h"

#include "node/core/exchange/update.h"
#include "node/core/peers/forms.h"
#include "node/core/peers/peer.h"
#include "node/core/replica.h"

bool gs_admission_rejects(const struct gs_core *core, const struct gs_peer_state *peer) {
    return core->config.version != NULL &&
           (peer->admission.level < GS_FORM_OLDEST_PEER || peer->admission.oldest > core->config.reads);
}

void gs_admission_announce(const struct gs_core *core, const struct gs_peer_state *peer, struct gs_update *update) {
    struct gs_buffer message = {0};
    if (core->config.version == NULL) {
        return;
    }
    gs_message_write_levels(core->config.reads, GS_FORM_OLDEST_PEER, &message);
    gs_update_send(update, peer->id, &message);
}
