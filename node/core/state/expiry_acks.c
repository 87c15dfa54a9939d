#include "node/core/state/expiry_acks.h"

#include "node/base/assertion.h"
#include "node/core/forks/merge.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/rules/rules.h"
#include "node/core/state/private.h"

#include <globalstate/expiry.h>
#include <globalstate/fields.h>

#include <string.h>

enum {
    SLOTS_MAX = 8,       /* the limit of staggered time slots in which regions take their turns */
    SLOTS_PER_SKEW = 16, /* slots per allowed clock skew, so that the last region is still in time */
};

/* The stable vector ignores a key without events too, even if it is not pending. */
static bool is_awaited(const struct gs_core *core, const struct gs_trust_entry *trusted) {
    return gs_stable_counts(core, trusted) && gs_joining_has_written(core, &trusted->key);
}

bool gs_expiry_is_confirmed(const struct gs_core *core, struct gs_slice type) {
    const struct gs_rules *rules = gs_rules_find(core, type);
    return rules != NULL && rules->confirms_expiry;
}

/* Returns how far the clock of a linked member is behind this node's, up to the allowed skew. */
static uint64_t clock_lag_ms(const struct gs_core *core, const gs_public_key *key) {
    const struct gs_peer_state *peer = gs_members_link(core, key);
    int64_t lag_ms = peer != NULL && peer->clock.count > 0 ? (int64_t)core->config.max_skew_ms : 0;
    for (uint32_t i = 0; lag_ms > 0 && i < peer->clock.count && i < GS_CLOCK_SAMPLES; i++) {
        const int64_t sample_ms = (int64_t)(core->now_ms - core->mono_ms) - peer->clock.ms[i];
        lag_ms = sample_ms < lag_ms ? sample_ms : lag_ms;
    }
    return lag_ms > GS_CLOCK_STEP_MS ? (uint64_t)lag_ms : 0;
}

/* The region that set the time does not wait, and the others follow in the order of their keys. They count from the
 * setter's clock, because an early announcement would make it reject its next heartbeat. */
uint64_t gs_expiry_patience_ms(const struct gs_core *core, const struct gs_expiry *expiry) {
    const struct gs_origin_state *setter = gs_registry_find(core, &expiry->set.origin);
    const gs_public_key *own = &core->config.keys.public_key;
    if (setter != NULL && memcmp(&setter->key, own, sizeof *own) == 0) {
        return 0;
    }
    uint64_t slots = 1;
    for (uint32_t i = 0; i < core->config.trust->count && slots < SLOTS_MAX; i++) {
        const struct gs_trust_entry *entry = &core->config.trust->entries[i];
        bool waits = entry->revoked || (setter != NULL && memcmp(&setter->key, &entry->key, sizeof *own) == 0);
        slots += !waits && memcmp(&entry->key, own, sizeof *own) < 0 ? 1 : 0;
    }
    const uint64_t slot_ms = core->config.max_skew_ms / SLOTS_PER_SKEW;
    const uint64_t turn_ms = slots * (slot_ms < GS_EXPIRY_SLOT_MS ? slot_ms : GS_EXPIRY_SLOT_MS);
    return turn_ms + (setter != NULL && !expiry->is_announced ? clock_lag_ms(core, &setter->key) : 0);
}

/* Returns NULL for this region, and for an unknown one. */
static uint64_t *find_announced(const struct gs_core *core, const gs_origin *origin) {
    const struct gs_origin_state *writer = gs_registry_find(core, origin);
    const struct gs_trust_entry *trusted = writer != NULL ? gs_trust_find_key(core->config.trust, &writer->key) : NULL;
    return trusted != NULL && gs_stable_counts(core, trusted)
               ? &core->expiries->acks.announced_mono_ms[(trusted - core->config.trust->entries) % GS_CORE_PEERS_MAX]
               : NULL;
}

void gs_expiry_note_announcement(struct gs_core *core, const gs_origin *by) {
    uint64_t *mono_ms = find_announced(core, by);
    if (mono_ms != NULL) {
        *mono_ms = core->mono_ms;
    }
}

bool gs_expiry_setter_is_busy(const struct gs_core *core, const struct gs_expiry *expiry) {
    const uint64_t *mono_ms = find_announced(core, &expiry->set.origin);
    return mono_ms != NULL && *mono_ms != 0 && core->mono_ms < *mono_ms + GS_EXPIRY_SLOT_MS;
}

bool gs_expiry_member_is_merging(const struct gs_core *core, const gs_public_key *key) {
    char id[GS_MEMBER_ID_SIZE];
    const struct gs_slice name = gs_slice_make(GS_MERGING_FIELD, strlen(GS_MERGING_FIELD));
    const struct gs_cell *cell =
        gs_cell_find(core, gs_slice_make(GS_MEMBER_TYPE, strlen(GS_MEMBER_TYPE)), gs_member_id(key, id));
    return cell != NULL && gs_aggregate_field(cell->aggregate, &(struct gs_path){1, &name}, NULL) != 0;
}

bool gs_expiry_any_member_is_merging(const struct gs_core *core) {
    bool is_merging = gs_merge_is_pending(core);
    for (uint32_t i = 0; i < core->config.trust->count && !is_merging; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        is_merging = gs_stable_counts(core, trusted) && gs_expiry_member_is_merging(core, &trusted->key);
    }
    return is_merging;
}

int gs_expiry_acks_refresh(struct gs_core *core) {
    struct gs_expiry_acks *acks = &core->expiries->acks;
    const bool is_merging = gs_expiry_any_member_is_merging(core);
    const int error = is_merging ? 0 : gs_stable_vector(core, &acks->stable);
    if (is_merging || error != 0) {
        acks->stable.count = 0;
    }
    for (int i = 0; i < 2 && acks->waiting.count > 0 && gs_vector_lacking(&acks->stable, &acks->running) == 0; i++) {
        gs_vector_close(&acks->running);
        acks->running = acks->next;
        acks->next = (struct gs_vector){0};
        acks->ended++;
    }
    return error;
}

int gs_expiry_acks_add(struct gs_core *core, const struct gs_cell *cell) {
    GS_ASSERT(cell->aggregate != NULL);
    const struct gs_context *context = gs_aggregate_context(cell->aggregate);
    struct gs_vector *next = &core->expiries->acks.next;
    int error = 0;
    for (uint32_t i = 0; i < context->count && error == 0; i++) {
        const gs_origin *origin = &context->entries[i].origin;
        const struct gs_head head = {.origin = *origin, .seq = gs_context_seq(context, origin)};
        error = gs_vector_seq(next, origin) < head.seq ? gs_vector_set(next, &head) : 0;
    }
    return error;
}

bool gs_expiry_is_acknowledged(const struct gs_core *core, const struct gs_cell *cell) {
    GS_ASSERT(cell->aggregate != NULL);
    return gs_stable_includes(&core->expiries->acks.stable, gs_aggregate_context(cell->aggregate));
}

static bool is_acknowledged_by(const struct gs_core *core, const struct gs_cell *cell, const gs_public_key *key) {
    GS_ASSERT(cell->aggregate != NULL);
    struct gs_vector known = {0};
    const bool is = gs_stable_known(core, key, &known) == 0 &&
                    gs_stable_includes(&known, gs_aggregate_context(cell->aggregate)) &&
                    !gs_expiry_member_is_merging(core, key);
    gs_vector_close(&known);
    return is;
}

const char *gs_expiry_find_awaited(const struct gs_core *core, const struct gs_cell *cell, bool only_reachable) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (is_awaited(core, trusted) && (!only_reachable || gs_relay_reaches(core, &trusted->key)) &&
            !is_acknowledged_by(core, cell, &trusted->key)) {
            return trusted->region;
        }
    }
    return NULL;
}
