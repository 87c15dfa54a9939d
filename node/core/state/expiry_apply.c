/* Applies the changes of other regions to aggregates that may expire.
 *
 * It also queues the automatic restoration of a renewed aggregate (node/verdicts/postponement.h), which finishes what
 * earlier releases have begun. 0.3 to 0.6 deleted without an announcement, and so did 0.7 while a trusted region had
 * not declared its level. Their deletion and the renewal can still be in different stores after an upgrade. */
#include "node/core/origins/registry.h"
#include "node/core/peers/removal_time.h"
#include "node/core/receive/ack.h"
#include "node/core/replica.h"
#include "node/core/rules/unchecked.h"
#include "node/core/state/private.h"
#include "node/model/event_types.h"

#include <globalstate/expiry.h>

#include <string.h>

/* Returns the last event of an entry of the aggregate's context if the batch's writer had not applied it, or else 0.
 * The dependencies of a batch are exact for that (gs_group_keep_order). */
static uint64_t find_missed(const struct gs_core *core, const struct gs_batch_head *head,
                            const struct gs_context *context, uint32_t index) {
    const gs_origin *origin = &context->entries[index].origin;
    const uint64_t seq = gs_context_seq(context, origin);
    const bool is_missed = !gs_origin_equal(origin, &head->origin) &&
                           seq > gs_events_witnessed(gs_registry_find(core, &head->origin), head, origin);
    return is_missed ? seq : 0;
}

/* A write to an absent aggregate may be a renewal that its deletion has missed, or may precede one. */
static int note_write(struct gs_core *core, const struct gs_cell *cell, const struct gs_batch_head *head,
                      const struct gs_delta *delta) {
    const struct gs_context *context = gs_aggregate_context(cell->aggregate);
    const bool is_absent = cell->expiry == 0 && cell->version > 0 && !cell->erased &&
                           (!gs_aggregate_exists(cell->aggregate) || gs_aggregate_has_only_rights(cell->aggregate));
    int error = 0;
    for (uint32_t i = 0; is_absent && i < context->count && error == 0; i++) {
        const uint64_t seq = find_missed(core, head, context, i);
        error = seq > 0 ? gs_unchecked_notice_deletion(core, delta, &context->entries[i].origin, seq) : 0;
    }
    return error;
}

/* The region of a deletion that has missed a renewal cancels it, once all regions have acknowledged both. */
static int note_deletion(struct gs_core *core, const struct gs_cell *cell, const struct gs_batch_head *head,
                         const struct gs_delta *delta) {
    const struct gs_context *context = gs_aggregate_context(cell->aggregate);
    const gs_public_key *own = &core->config.keys.public_key;
    bool has_missed = false;
    for (uint32_t i = 0; i < context->count && !has_missed; i++) {
        has_missed = find_missed(core, head, context, i) > 0;
    }
    if (has_missed && memcmp(&gs_registry_find(core, &head->origin)->key, own, sizeof *own) == 0) {
        return gs_unchecked_notice_deletion(core, delta, &delta->origin, delta->seq);
    }
    if (has_missed && !core->mode.recovering) {
        gs_ack_schedule(core, 0);
    }
    return 0;
}

int gs_expiry_apply(struct gs_core *core, struct gs_cell *cell, const struct gs_batch_head *head,
                    const struct gs_event *event, const struct gs_delta *delta) {
    const bool was_announced = cell->announced;
    const bool expires = gs_event_type_has(event->event_type, GS_EVENTS_EXPIRE);
    const bool announces = delta->count == 1 && gs_change_announces_expiry(delta->changes);
    /* A region that has lost its disk receives its own declaration. */
    core->expiries->acks.must_retract |= gs_slice_is(event->event_type, GS_MERGE_PENDING_EVENT_TYPE);
    int error = expires ? 0 : note_write(core, cell, head, delta);
    if (!announces && gs_slice_is(event->event_type, GS_EXPIRED_EVENT_TYPE)) {
        error = note_deletion(core, cell, head, delta);
    }
    error = error != 0 ? error : gs_cell_apply(core, cell, event, delta);
    error = error == 0 && expires ? gs_expiry_hide_rights(core, cell) : error;
    if (error != 0 || core->mode.recovering || !cell->expired || cell->expiry == 0) {
        return error;
    }
    if (cell->announced) {
        gs_ack_schedule(core, 0);                                          /* a write may be waiting for it */
    } else if (was_announced || (!announces && gs_expiry_renews(delta))) { /* more renewals are probably on their way */
        return gs_expiry_put(core, cell, gs_removal_time_ms(core) + GS_EXPIRY_PATIENCE_MS);
    }
    return 0;
}
