/* Applies the changes of other regions to aggregates that may expire.
 *
 * It also finishes what earlier releases have begun, because their deletion and a concurrent write can still be in
 * different stores after an upgrade:
 *
 * - 0.3 to 0.6 deleted without an announcement, and so did 0.7 while a trusted region had not declared its level. The
 *   automatic restoration (node/verdicts/postponement.h) cancels such a deletion if it has missed a renewal.
 * - 0.7 and 0.8 reused an id before all regions had acknowledged the expiry. A region whose writes that has missed
 *   deletes them, so that they do not become part of the new aggregate. */
#include "node/core/cold/cold.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/removal_time.h"
#include "node/core/receive/ack.h"
#include "node/core/replica.h"
#include "node/core/rules/unchecked.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/core/state/private.h"
#include "node/core/write/writers.h"
#include "node/model/event_types.h"

#include <globalstate/expiry.h>

#include <string.h>

enum { RETRY_MS = 50 };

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

static bool is_own(const struct gs_core *core, const gs_origin *origin) {
    const struct gs_origin_state *writer = gs_registry_find(core, origin);
    return writer != NULL && memcmp(&writer->key, &core->config.keys.public_key, sizeof writer->key) == 0;
}

static bool misses_writes(const struct gs_core *core, const struct gs_cell *cell, const struct gs_batch_head *head,
                          bool only_own) {
    const struct gs_context *context = gs_aggregate_context(cell->aggregate);
    bool misses = false;
    for (uint32_t i = 0; i < context->count && !misses; i++) {
        misses = find_missed(core, head, context, i) > 0 && (!only_own || is_own(core, &context->entries[i].origin));
    }
    return misses;
}

/* True if the deletion removes a part of the data. It removes nothing of an aggregate that was created again. */
static bool leaves_fragment(const struct gs_cell *cell, const struct gs_delta *deletion) {
    struct gs_buffer before = {0};
    struct gs_buffer after = {0};
    struct gs_aggregate *rest = gs_aggregate_clone(cell->aggregate, NULL);
    gs_aggregate_apply(rest, deletion);
    const bool leaves =
        gs_aggregate_last_expire(cell->aggregate, &(struct gs_expiry){0}) &&
        gs_aggregate_write_value(cell->aggregate, &before) == 0 && gs_aggregate_write_value(rest, &after) == 0 &&
        gs_slice_compare(gs_slice_make(before.bytes, before.length), gs_slice_make(after.bytes, after.length)) != 0;
    gs_buffer_close(&before);
    gs_buffer_close(&after);
    gs_aggregate_free(rest);
    return leaves;
}

/* This code exists only for old data: it reads the events with which releases 0.7 and 0.8 reused an expired id, and
 * runs before a received batch is applied. Both deletions are stored together. A node that will not write again soon
 * holds no batch up. */
int gs_expiry_precede(struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *events) {
    int error = 0;
    for (const struct gs_event *it = events; it < events + head->count && error == 0; it++) {
        const bool reuses = it->change_count == 1 && gs_slice_is(it->event_type, GS_EXPIRY_REPLACED_EVENT_TYPE);
        struct gs_cell *cell =
            reuses ? gs_cell_find(core, it->changes->aggregate_type, it->changes->aggregate_id) : NULL;
        if (cell == NULL || !misses_writes(core, cell, head, true) || !leaves_fragment(cell, &it->changes->delta)) {
            continue;
        }
        if (gs_writer_may(core, GS_WRITER_ERASURES)) {
            error = gs_expiry_delete_as(core, cell, GS_EXPIRY_DELETED_EVENT_TYPE);
        } else if ((core->mode.waiting_for_peers || core->mode.store_away) && !gs_bootstrap_is_active(core)) {
            error = GS_EBUSY;
        }
        error = error == GS_EINVAL ? 0 : error;
    }
    if (error == GS_EBUSY) {
        gs_cold_retry_in(core, RETRY_MS);
    }
    return error == GS_EBUSY ? GS_EGAP : error;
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
    const bool has_missed = misses_writes(core, cell, head, false);
    if (has_missed && is_own(core, &head->origin)) {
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
    if (error == 0 && expires) {
        gs_expiry_hide_rights(core, cell);
    }
    if (error != 0 || core->mode.recovering || !cell->expired || cell->expiry == 0) {
        return error;
    }
    if (cell->announced) {
        gs_ack_schedule(core, 0);                                          /* a write may be waiting for it */
    } else if (was_announced || (!announces && gs_expiry_renews(delta))) { /* more renewals are probably on their way */
        gs_expiry_put(core, cell, gs_removal_time_ms(core) + GS_EXPIRY_PATIENCE_MS);
        return 0;
    }
    return 0;
}
