/* A region that is new, or has lost its disk, accepts writes before it has received all schemas. Each link therefore
 * begins by announcing the types that have homes, and the region does not write to them until its log confirms that. */
#include "node/core/exchange/update.h"
#include "node/core/home/home.h"
#include "node/core/home/private.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/peer.h"
#include "node/core/replica.h"

bool gs_home_is_only_told(const struct gs_home_type *home) {
    /* A round is declared after its schema. If this node has part of the round and a different schema, its schema is
     * newer. */
    return home->told_round > home->greatest.round ||
           (home->told_round > 0 && home->told_round == home->greatest.round && home->wanted &&
            home->greatest.step < GS_HOME_OWNED);
}

void gs_homes_tell(const struct gs_core *core, const struct gs_peer_state *peer, struct gs_update *update) {
    const struct gs_table *types = &core->homes->types;
    for (struct gs_table_entry *it = gs_table_next(types, NULL); it != NULL; it = gs_table_next(types, it)) {
        const struct gs_home_type *home = (const struct gs_home_type *)it;
        struct gs_buffer message = {0};
        if (home->wanted && home->greatest.step == GS_HOME_OWNED) {
            gs_message_write_owned(&(struct gs_owned_word){.type = it->key, .round = home->greatest.round}, &message);
            gs_update_send(update, peer->id, &message);
        }
    }
}

void gs_homes_told(struct gs_core *core, const struct gs_owned_word *word) {
    struct gs_home_type *home = (struct gs_home_type *)gs_table_find(&core->homes->types, word->type);
    if (home == NULL && core->homes->types.count >= GS_HOME_TOLD_MAX) {
        return;
    }
    home = home != NULL ? home : gs_home_type_add(core, word->type);
    home->told_round = word->round > home->told_round ? word->round : home->told_round;
}
