/* Begins a new incarnation of this node. */
#include "node/core/identity/incarnation.h"
#include "node/base/rng.h"
#include "node/core/identity/private.h"
#include "node/core/log/lag.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/clocks.h"
#include "node/core/replica.h"

#include <string.h>

static uint64_t incarnation_ms(const gs_incarnation *incarnation) {
    uint64_t ms = 0;
    for (int i = 0; i < 6; i++) {
        ms = ms << 8 | incarnation->bytes[i];
    }
    return ms;
}

bool gs_core_requests_reload(const struct gs_core *core) {
    return core->mode.must_reload;
}

int gs_core_reincarnate(struct gs_core *core) {
    if (core->origins.self != NULL &&
        (core->log.writer.count > 0 || core->log.flight.own_count > 0 || core->log.open.own_count > 0)) {
        core->mode.must_reload = true; /* the old incarnation has unstored events, so reload without them */
        return 0;
    }
    uint64_t ms = gs_clocks_now(core);
    const struct gs_trust_entry *trusted = gs_trust_find_key(core->config.trust, &core->config.keys.public_key);
    if (trusted == NULL) {
        return GS_EUNTRUSTED;
    }
    /* The new incarnation must be later than all others of this region, whatever their keys are. */
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *other = core->origins.list[i];
        bool ours = memcmp(&other->key, &core->config.keys.public_key, sizeof other->key) == 0 ||
                    strcmp(other->region, trusted->region) == 0;
        if (ours && ms <= incarnation_ms(&other->incarnation)) {
            ms = incarnation_ms(&other->incarnation) + 1;
        }
    }
    if (ms <= incarnation_ms(&core->incarnation->latest_told)) {
        ms = incarnation_ms(&core->incarnation->latest_told) + 1;
    }
    uint8_t random[6];
    gs_rng_bytes(&core->rng, random, sizeof random);
    gs_incarnation incarnation = gs_incarnation_make(ms, random);
    gs_origin origin = gs_origin_derive(&core->config.keys.public_key, &incarnation);
    struct gs_origin_state *self = gs_registry_add(core, &origin, &incarnation, trusted);
    if (self == NULL) {
        return GS_ENOMEM;
    }
    gs_registry_begin_incarnation(core, self);
    core->incarnation->must_note = true;
    gs_lag_begin_incarnation(core); /* the entries have the old incarnation's sequence numbers */
    gs_clocks_settle(core);
    core->stats.incarnations++;
    gs_group_begin_incarnation(core);
    return 0;
}
