/* Applies batches from the causal queue and the quarantine once nothing blocks them any more. */
#include "node/core/closing/suspension.h"
#include "node/core/cold/cold.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/members.h"
#include "node/core/receive/causal.h"
#include "node/core/receive/held.h"
#include "node/core/receive/private.h"
#include "node/core/receive/remote.h"
#include "node/core/replica.h"

#include <string.h>

/* True if the origin's first waiting batch can be applied now. This runs after every applied batch, and parsing a batch
 * hashes it, so the dependency that was missing last time is checked first. */
static bool is_ready(const struct gs_core *core, const struct gs_origin_state *origin) {
    struct gs_waiting *first = origin->waiting;
    uint64_t seq = gs_vector_seq(&core->origins.applied, &origin->origin);
    if (first->is_cold && first->arrivals == gs_cold_arrival_count(core)) {
        return false;
    }
    if (first->first_seq > seq + 1 ||
        gs_vector_seq(&core->origins.applied, &first->blocker.origin) < first->blocker.seq) {
        return false;
    }
    struct gs_batch_head head;
    bool parsed = gs_record_parse_head(gs_slice_make(first->record, first->length), NULL, &head) == 0;
    return !parsed || first->last_seq <= seq || gs_causal_unblocked(core, &head, &first->blocker);
}

/* Applies the first waiting batches of one origin as far as they go; `*ret_moved` if any was. */
static int drain_origin(struct gs_core *core, struct gs_origin_state *origin, bool *ret_moved) {
    while (origin->waiting != NULL && is_ready(core, origin)) {
        struct gs_waiting *first = origin->waiting;
        int error = gs_remote_apply_waiting(core, origin, gs_slice_make(first->record, first->length));
        if (error == GS_ENOMEM) {
            return error;
        }
        if (error == GS_EGAP) {
            first->is_cold = true;
            first->arrivals = gs_cold_arrival_count(core);
            gs_causal_note_delay(core, origin);
            return 0;
        }
        gs_causal_pop(core, origin);
        if (error != 0) {
            gs_causal_clear(core, origin); /* what follows cannot continue a chain that is broken here */
            return 0;
        }
        *ret_moved = true;
    }
    return 0;
}

int gs_causal_drain(struct gs_core *core) {
    bool moved = core->stats.causal_bytes > 0;
    while (moved) {
        moved = false;
        for (uint32_t i = 0; i < core->origins.count; i++) {
            int error = drain_origin(core, core->origins.list[i], &moved);
            if (error != 0) {
                return error;
            }
        }
    }
    return 0;
}

int gs_causal_retry(struct gs_core *core) {
    gs_cold_note_batches_retried(core);
    return gs_causal_drain(core);
}

/* True if the batch's timestamp is no longer in the future, or a later batch endorses it (peers/clocks.h). */
static bool is_due(const struct gs_core *core, const struct gs_held *held) {
    const struct gs_origin_state *origin = held->reason == GS_ESKEW ? gs_registry_find(core, &held->origin) : NULL;
    return origin != NULL && (gs_hlc_ms(held->clock_last) <= gs_clocks_now(core) + core->config.max_skew_ms ||
                              gs_clocks_is_endorsed(core, origin, held->last_seq));
}

/* True if another attempt may end otherwise than the last one. */
static bool is_worth_trying(const struct gs_core *core, const struct gs_held *held) {
    struct gs_batch_head head;
    if (held->must_revalidate || is_due(core, held) || held->reason == GS_ECLOSING ||
        (held->reason == GS_EOVERSPENT && held->rights_moves != core->quarantine->rights_moves)) {
        return true;
    }
    return core->quarantine->look_at_releases && gs_held_releasable(held->reason) && gs_held_read_head(held, &head) &&
           gs_held_is_released(core, &head.hash);
}

/* True if the batch is invalid, and its region continues as a later incarnation whose log does not have it. Only a
 * vector with that incarnation is certain to be newer than the batch. */
static bool is_withdrawn(const struct gs_core *core, const struct gs_origin_state *origin, const struct gs_held *held) {
    const bool is_invalid = held->reason == GS_EOVERCLAIM;
    const struct gs_peer_state *author = is_invalid ? gs_members_link(core, &origin->key) : NULL;
    if (author == NULL || gs_vector_seq(&author->told, &held->origin) >= held->first_seq) {
        return false;
    }
    for (uint32_t i = 0; i < author->told.count; i++) {
        const struct gs_origin_state *other = gs_registry_find(core, &author->told.heads[i].origin);
        if (other != NULL && memcmp(&other->key, &origin->key, sizeof other->key) == 0 &&
            memcmp(other->incarnation.bytes, origin->incarnation.bytes, GS_INCARNATION_SIZE) > 0) {
            return true;
        }
    }
    return false;
}

/* The next batch of a closed origin is beyond the final event, and a suspended region removes that itself. */
static bool is_abandoned(const struct gs_core *core, const struct gs_held *held) {
    const struct gs_closed *closed = gs_closing_find(core, &held->origin);
    return closed != NULL && gs_suspension_closes(core, &closed->by, &closed->of);
}

int gs_held_retry(struct gs_core *core) {
    bool moved = false;
    bool waits = false; /* the batch waits for a state to load */
    struct gs_held **link = &core->quarantine->oldest;
    while (*link != NULL) {
        struct gs_held *held = *link;
        struct gs_origin_state *origin = gs_registry_find(core, &held->origin);
        bool gone = origin == NULL || origin->forked || !gs_held_is_next(core, held) ||
                    is_withdrawn(core, origin, held) || is_abandoned(core, held);
        int error = gone ? 0 : GS_EBUSY;
        if (!gone && is_worth_trying(core, held)) {
            error = gs_remote_apply_held(core, origin, held);
            held->rights_moves = error == GS_EGAP ? held->rights_moves : core->quarantine->rights_moves;
            held->must_revalidate = held->must_revalidate && error == GS_EGAP;
            waits = waits || error == GS_EGAP;
            moved = moved || error == 0;
        }
        if (error == GS_ENOMEM) {
            return error;
        }
        if (error == 0) {
            gs_held_remove(core, link);
        } else {
            link = &held->next;
        }
    }
    core->quarantine->look_at_releases = core->quarantine->look_at_releases && waits;
    return moved ? gs_causal_drain(core) : 0;
}

int gs_held_tick(struct gs_core *core, struct gs_update *update) {
    (void)update;
    return core->stats.held > 0 ? gs_held_retry(core) : 0;
}
