#include "node/core/closing/earlier_votes.h"

#include "node/core/closing/private.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/replica.h"

#include <string.h>

static bool has_events(const struct gs_core *core, const struct gs_origin_state *origin, const gs_public_key *key) {
    return memcmp(&origin->key, key, sizeof *key) == 0 && gs_vector_seq(&core->origins.applied, &origin->origin) > 0;
}

bool gs_origin_is_superseded(const struct gs_core *core, const gs_origin *origin) {
    const struct gs_origin_state *state = gs_registry_find(core, origin);
    for (uint32_t i = 0; state != NULL && state->closed == 0 && i < core->origins.count; i++) {
        const struct gs_origin_state *other = core->origins.list[i];
        if (has_events(core, other, &state->key) &&
            memcmp(other->incarnation.bytes, state->incarnation.bytes, GS_INCARNATION_SIZE) > 0) {
            return true;
        }
    }
    return false;
}

static bool has_unclosed_origin(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (origin != core->origins.self && origin->closed == 0 &&
            has_events(core, origin, &core->config.keys.public_key)) {
            return true;
        }
    }
    return false;
}

static bool has_acknowledged(const struct gs_core *core, const gs_public_key *key) {
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (has_events(core, origin, key) && gs_vector_seq(&origin->witnessed, &core->origins.self->origin) > 0) {
            return true;
        }
    }
    return false;
}

static bool is_acknowledged(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (gs_stable_counts(core, trusted) && !has_acknowledged(core, &trusted->key)) {
            return false;
        }
    }
    return true;
}

bool gs_earlier_votes_are_known(const struct gs_core *core) {
    const gs_origin *self = &core->origins.self->origin;
    return !has_unclosed_origin(core) || (!gs_origin_is_superseded(core, self) &&
                                          (gs_origin_equal(&core->closings->waived_by, self) || is_acknowledged(core)));
}

void gs_earlier_votes_waive(struct gs_core *core) {
    core->closings->waived_by = core->origins.self->origin;
}
