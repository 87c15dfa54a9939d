#include "node/core/state/expiry_acks.h"

#include "node/base/assertion.h"
#include "node/core/drain/drain.h"
#include "node/core/home/home.h"
#include "node/core/merge/merge.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/acting.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/state/private.h"

#include <globalstate/expiry.h>
#include <globalstate/fields.h>

#include <string.h>

static bool acts(const struct gs_core *core, const struct gs_trust_entry *trusted) {
    const bool is_own = memcmp(&trusted->key, &core->config.keys.public_key, sizeof trusted->key) == 0;
    return is_own ? !gs_drain_is_on(core) : gs_acting_counts(core, trusted);
}

/* A closing may wait for members that do not act. Until then, the later incarnation of the actor's key stands in for
 * the heir, or, if that key has ended, the acting member with the least key. */
const struct gs_origin_state *gs_expiry_find_owner(const struct gs_core *core, const gs_origin *setter) {
    const struct gs_origin_state *actor = gs_drain_actor(core, gs_registry_find(core, setter));
    const struct gs_trust_entry *least = NULL;
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (!acts(core, trusted)) {
            continue;
        }
        if (actor != NULL && memcmp(&actor->key, &trusted->key, sizeof actor->key) == 0) {
            return gs_acting_origin(core, &trusted->key);
        }
        least = least == NULL || memcmp(&trusted->key, &least->key, sizeof least->key) < 0 ? trusted : least;
    }
    return least != NULL ? gs_acting_origin(core, &least->key) : NULL;
}

static bool owns(const struct gs_core *core, const gs_origin *setter) {
    return core->origins.self != NULL && gs_expiry_find_owner(core, setter) == core->origins.self;
}

bool gs_expiry_is_owner(const struct gs_core *core, const struct gs_cell *cell, const struct gs_expiry *expiry) {
    return gs_home_step_of(core, gs_cell_type(cell)) == GS_HOME_OWNED || gs_acting_count_others(core) == 0 ||
           owns(core, &expiry->set.origin);
}

const char *gs_expiry_find_unaware(const struct gs_core *core) {
    const gs_origin *self = &core->origins.self->origin;
    const char *unaware = NULL;
    if (gs_origin_equal(&core->expiries->acks.acknowledged, self)) {
        return NULL;
    }
    /* A catch-up that ended before its first event has shown that members act, but not which. */
    const bool lacks_all = core->stats.catch_up.has_got_nothing &&
                           core->origins.applied.count == (gs_vector_seq(&core->origins.applied, self) > 0 ? 1U : 0U);
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (!gs_acting_counts(core, trusted)) {
            unaware = lacks_all && gs_stable_counts(core, trusted) ? trusted->region : unaware;
            continue;
        }
        if (gs_vector_seq(&gs_acting_origin(core, &trusted->key)->witnessed, self) > 0) {
            core->expiries->acks.acknowledged = *self;
            return NULL;
        }
        unaware = trusted->region;
    }
    return unaware;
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

/* Lists the events that an acting member has acknowledged. None count until it has also acknowledged this origin and
 * every drain and closing, because it may have a deletion by the previous owner. */
static int list_acknowledged(const struct gs_core *core, const gs_public_key *key, struct gs_vector *ret_vector) {
    const int error = gs_stable_shown(core, gs_acting_origin(core, key), ret_vector);
    if (gs_expiry_member_is_merging(core, key) || gs_vector_seq(ret_vector, &core->origins.self->origin) == 0 ||
        gs_vector_lacking(ret_vector, &core->expiries->acks.handovers) > 0) {
        ret_vector->count = 0;
    }
    return error;
}

/* Other regions may have other events under the numbers of a forked origin. */
static int list_stable(const struct gs_core *core, struct gs_vector *stable) {
    gs_vector_copy(stable, &core->log.stored);
    int error = 0;
    stable->count = gs_merge_is_pending(core) ? 0 : stable->count;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        if (core->origins.list[i]->forked) {
            gs_vector_remove(stable, &core->origins.list[i]->origin);
        }
    }
    for (uint32_t i = 0; error == 0 && i < core->config.trust->count; i++) {
        struct gs_vector acknowledged = {0};
        if (gs_acting_counts(core, &core->config.trust->entries[i])) {
            error = list_acknowledged(core, &core->config.trust->entries[i].key, &acknowledged);
            gs_vector_meet(stable, &acknowledged);
        }
        gs_vector_close(&acknowledged);
    }
    return error;
}

/* Moves the aggregates of other owners into the last round, which keeps the order of the heap. */
static void review_owners(struct gs_core *core) {
    struct gs_expiry_acks *acks = &core->expiries->acks;
    bool has_changed = acks->have_homes_changed;
    for (uint32_t i = 0; i < acks->foreign.count && !has_changed; i++) {
        has_changed = owns(core, &acks->foreign.heads[i].origin);
    }
    for (uint32_t i = 0; has_changed && i < acks->waiting.count; i++) {
        acks->waiting.items[i].ms =
            acks->waiting.items[i].ms == UINT64_MAX ? acks->ended + 2 : acks->waiting.items[i].ms;
    }
    acks->foreign.count = has_changed ? 0 : acks->foreign.count;
    acks->have_homes_changed = false;
}

int gs_expiry_acks_refresh(struct gs_core *core) {
    struct gs_expiry_acks *acks = &core->expiries->acks;
    const int error = list_stable(core, &acks->stable);
    acks->refreshed_as = core->origins.self->origin;
    review_owners(core);
    for (int i = 0; i < 2 && acks->waiting.count > 0 && gs_vector_lacking(&acks->stable, &acks->running) == 0; i++) {
        gs_vector_close(&acks->running);
        acks->running = acks->next;
        acks->next = (struct gs_vector){0};
        acks->ended++;
    }
    return error;
}

bool gs_expiry_is_acknowledged(const struct gs_core *core, const struct gs_cell *cell) {
    GS_ASSERT(cell->aggregate != NULL);
    const struct gs_expiry_acks *acks = &core->expiries->acks;
    return gs_origin_equal(&acks->refreshed_as, &core->origins.self->origin) &&
           gs_stable_includes(&acks->stable, gs_aggregate_context(cell->aggregate));
}

const char *gs_expiry_find_awaited(const struct gs_core *core, const struct gs_cell *cell, bool is_reachable) {
    GS_ASSERT(cell->aggregate != NULL);
    const char *awaited = NULL;
    for (uint32_t i = 0; i < core->config.trust->count && awaited == NULL; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        struct gs_vector acknowledged = {0};
        if (gs_acting_counts(core, trusted) && gs_relay_reaches(core, &trusted->key) == is_reachable &&
            (list_acknowledged(core, &trusted->key, &acknowledged) != 0 ||
             !gs_stable_includes(&acknowledged, gs_aggregate_context(cell->aggregate)))) {
            awaited = trusted->region;
        }
        gs_vector_close(&acknowledged);
    }
    return awaited;
}
