#include "node/core/closing/failover.h"

#include "node/core/closing/failure.h"
#include "node/core/closing/lease.h"
#include "node/core/closing/suspension.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/replica.h"

enum gs_failover gs_failover_find(const struct gs_core *core, struct gs_slice region) {
    const struct gs_origin_state *latest = NULL;
    const struct gs_origin_state *last = NULL; /* the latest origin that has an applied event */
    const struct gs_trust_entry *member = NULL;
    bool is_closed = true;
    bool has_witness = false; /* without another peer, this region may be the one that is cut off */
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (gs_slice_is(region, origin->region)) {
            latest = origin->is_latest ? origin : latest;
            last = gs_registry_is_present(core, origin) ? origin : last;
            is_closed &= origin->closed != 0 || gs_vector_seq(&core->origins.applied, &origin->origin) == 0;
        }
    }
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (gs_stable_counts(core, trusted)) {
            member = gs_slice_is(region, trusted->region) ? trusted : member;
            has_witness = has_witness || gs_failure_peer_works(core, &trusted->key);
        }
    }
    if (latest == NULL || core->origins.self == NULL || gs_slice_is(region, core->origins.self->region)) {
        return GS_FAILOVER_NONE;
    }
    const gs_origin *self = &core->origins.self->origin;
    /* Two operators can start two suspensions of one region, but only one driver closes its last origin. */
    if (is_closed && last != NULL && gs_closing_inherits(core, &last->origin, self) &&
        (member == NULL || gs_suspension_may_close(core, &(struct gs_past){0}, self, &member->key))) {
        return GS_FAILOVER_HEIR;
    }
    const bool is_pending = member == NULL ? gs_closing_is_retired(core, &latest->key)
                                           : gs_suspension_excludes(core, &member->key) ||
                                                 (has_witness && !gs_failure_peer_works(core, &member->key) &&
                                                  gs_peer_lease_declared_ms(core, &member->key) > 0);
    return is_pending ? GS_FAILOVER_PENDING : GS_FAILOVER_NONE;
}

bool gs_failover_is_expected(const struct gs_core *core) {
    bool is_expected = gs_suspensions_open_count(core) > 0;
    for (uint32_t i = 0; !is_expected && i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        is_expected = gs_stable_counts(core, trusted) && gs_peer_lease_declared_ms(core, &trusted->key) > 0;
    }
    return is_expected;
}
