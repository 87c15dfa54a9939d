#include "node/core/peers/acting.h"

#include "node/core/closing/closing.h"
#include "node/core/drain/drain.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/replica.h"

#include <string.h>

const struct gs_origin_state *gs_acting_origin(const struct gs_core *core, const gs_public_key *key) {
    const struct gs_origin_state *found = NULL;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *it = core->origins.list[i];
        if (memcmp(&it->key, key, sizeof *key) == 0 && gs_vector_seq(&core->origins.applied, &it->origin) > 0 &&
            gs_closing_find(core, &it->origin) == NULL &&
            (found == NULL || memcmp(found->incarnation.bytes, it->incarnation.bytes, GS_INCARNATION_SIZE) < 0)) {
            found = it;
        }
    }
    return found;
}

bool gs_acting_counts(const struct gs_core *core, const struct gs_trust_entry *trusted) {
    return gs_stable_counts(core, trusted) && gs_acting_origin(core, &trusted->key) != NULL &&
           gs_drain_of_region(core, trusted->region) == NULL;
}

uint32_t gs_acting_count_others(const struct gs_core *core) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        count += gs_acting_counts(core, &core->config.trust->entries[i]) ? 1 : 0;
    }
    return count;
}
