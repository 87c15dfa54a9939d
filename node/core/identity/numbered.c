#include "node/core/identity/numbered.h"

#include "node/core/identity/private.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/peer.h"
#include "node/core/replica.h"

#include <string.h>

bool gs_numbered_has_more_events(const struct gs_core *core) {
    const gs_origin last = gs_origin_derive(&core->config.keys.public_key, &core->config.numbered.incarnation);
    return core->config.has_numbered && core->config.numbered.stored.seq > gs_vector_seq(&core->origins.applied, &last);
}

bool gs_core_get_numbered(const struct gs_core *core, struct gs_numbered *ret_numbered) {
    bool decided = core->origins.self != NULL && !core->mode.recovering && !core->mode.waiting_for_peers;
    const struct gs_head *sealed = decided ? gs_vector_find(&core->origins.applied, &core->origins.self->origin) : NULL;
    const struct gs_head *stored =
        sealed != NULL ? gs_vector_find(&core->log.stored, &core->origins.self->origin) : NULL;
    if (sealed == NULL) {
        return false;
    }
    *ret_numbered = (struct gs_numbered){.incarnation = core->origins.self->incarnation,
                                         .right_step_ms = gs_clocks_confirmed_offset_ms(core)};
    ret_numbered->first = core->incarnation->has_first ? core->incarnation->first : core->origins.self->incarnation;
    ret_numbered->sealed.seq = sealed->seq;
    ret_numbered->sealed.hash = sealed->hash;
    if (stored != NULL) {
        ret_numbered->stored.seq = stored->seq;
        ret_numbered->stored.hash = stored->hash;
    }
    return true;
}

bool gs_numbered_vouches(const struct gs_core *core, const struct gs_numbered *numbered) {
    const struct gs_head *last =
        core->origins.self != NULL ? gs_vector_find(&core->origins.applied, &core->origins.self->origin) : NULL;
    if (last == NULL ||
        memcmp(&core->origins.self->incarnation, &numbered->incarnation, sizeof numbered->incarnation) != 0) {
        return false;
    }
    return (last->seq == numbered->stored.seq && memcmp(&last->hash, &numbered->stored.hash, sizeof last->hash) == 0) ||
           (last->seq == numbered->sealed.seq && memcmp(&last->hash, &numbered->sealed.hash, sizeof last->hash) == 0);
}
