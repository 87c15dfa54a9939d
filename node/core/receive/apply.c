#include "node/core/receive/apply.h"
#include "node/core/closing/closing.h"
#include "node/core/cold/backpressure.h"
#include "node/core/log/priors.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/witness.h"
#include "node/core/receive/held.h"
#include "node/core/receive/private.h"
#include "node/core/replica.h"
#include "node/core/rules/duplicates.h"
#include "node/core/state/cells.h"
#include "node/core/state/expiry.h"
#include "node/core/state/foreign.h"
#include "node/core/state/idempotency.h"
#include "node/core/state/ledger.h"
#include "node/core/write/new_id.h"
#include "node/model/erasure.h"

struct claims {
    const struct gs_core *core;
    const struct gs_origin_state *origin;
    const struct gs_batch_head *head;
    const struct gs_context *seen; /* of the aggregate */
};

/* A dot that an origin has seen in an aggregate is here too, since its deps are. One that is not was never in this
 * aggregate (or not yet: then the batch waits): in the context it would pass for an event of its origin here, and the
 * `previous` of that origin's next one would be refused. */
static int check_claim(void *context, const gs_origin *origin, gs_point at) {
    const struct claims *claims = context;
    if (gs_origin_equal(origin, &claims->head->origin)) {
        return 0; /* the decoder has checked that it lies in its own past */
    }
    if (!gs_context_contains(claims->seen, &(gs_dot){.origin = *origin, .at = at})) {
        return GS_EOVERCLAIM;
    }
    return at.seq <= gs_events_witnessed(claims->origin, claims->head, origin) ? 0 : GS_EOVERCLAIM;
}

static int check_change(struct gs_core *core, struct claims *claims, const struct gs_event_change *change,
                        uint64_t seq) {
    if (change->delta.erases && gs_erasure_is_forbidden(change->aggregate_type)) {
        return GS_EFORMAT;
    }
    if (gs_change_is_foreign(core, change)) {
        return 0; /* its owner validates it */
    }
    struct gs_cell *cell = gs_cell_get(core, change->aggregate_type, change->aggregate_id);
    if (cell->warm->check_round != core->validation->round) {
        cell->warm->check_round = core->validation->round;
        cell->warm->check_seq = gs_context_seq(gs_aggregate_context(cell->aggregate), &claims->head->origin);
    }
    if (cell->erased || change->delta.erases || cell->warm->check_seq == GS_CHECK_SEQ_ERASED) {
        cell->warm->check_seq = GS_CHECK_SEQ_ERASED; /* there is no context to check against, and nothing to protect */
        return 0;
    }
    if (change->delta.previous != cell->warm->check_seq) {
        return GS_EOVERCLAIM;
    }
    cell->warm->check_seq = seq;
    claims->seen = gs_aggregate_context(cell->aggregate);
    return gs_delta_visit_claims(&change->delta, check_claim, claims);
}

/* A batch that is not applied leaves no aggregates behind. */
static void discard_new(struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *events) {
    for (uint32_t i = 0; i < head->count; i++) {
        for (uint32_t j = 0; j < events[i].change_count; j++) {
            const struct gs_event_change *change = &events[i].changes[j];
            struct gs_cell *cell = gs_cell_find(core, change->aggregate_type, change->aggregate_id);
            if (cell != NULL && cell->version == 0) {
                gs_cell_discard(core, cell);
            }
        }
    }
}

int gs_events_check(struct gs_core *core, const struct gs_origin_state *origin, const struct gs_batch_head *head,
                    const struct gs_event *events) {
    struct claims claims = {.core = core, .origin = origin, .head = head};
    if (head->clock_first <= origin->clock_last) {
        return GS_EFORMAT; /* last writers win by clock: an origin must not write before what it wrote */
    }
    core->validation->round++;
    for (uint32_t i = 0; i < head->count; i++) {
        for (uint32_t j = 0; j < events[i].change_count; j++) {
            int error = check_change(core, &claims, &events[i].changes[j], events[i].seq);
            if (error != 0) {
                discard_new(core, head, events);
                return error;
            }
        }
    }
    int error = gs_rights_check(core, head, events);
    error = error != 0 ? error : gs_closing_check(core, origin, head, events);
    if (error == GS_ECLOSING) {
        gs_closing_overtaken(core, origin, head, events);
    }
    if (error != 0) {
        discard_new(core, head, events);
    }
    return error;
}

int gs_events_admit(struct gs_core *core, const struct gs_origin_state *origin, const struct gs_batch_head *head,
                    const struct gs_event *events) {
    int error = gs_events_check(core, origin, head, events);
    bool may_pass = error != 0 && gs_held_releasable(error);
    return may_pass && gs_held_is_released(core, &head->hash) ? 0 : error;
}

/* `first` is the entry of an earlier event with the same key, or NULL. */
static void note_key(struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *event,
                     const struct gs_idempotency_entry *first, const uint64_t *versions) {
    const bool is_same = first != NULL && gs_new_id_same_request(event, first->request);
    if (first != NULL) {
        gs_ledger_duplicate(core, &head->origin, event, first, is_same);
    }
    if (first == NULL || gs_duplicates_notice(core, &head->origin, event, first)) {
        gs_idempotency_add(core, event, &head->origin, versions);
    }
}

static int apply_event(struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *event,
                       bool may_cross) {
    uint64_t versions[GS_EVENT_AGGREGATES_MAX];
    for (uint32_t i = 0; i < event->change_count; i++) {
        const struct gs_event_change *change = &event->changes[i];
        if (gs_change_is_foreign(core, change)) {
            gs_priors_note_unknown(core);
            versions[i] = 0;
            continue;
        }
        struct gs_cell *cell = gs_cell_get(core, change->aggregate_type, change->aggregate_id);
        const size_t written_bytes = cell->is_passing ? 0 : cell->warm->counted_bytes;
        int error = gs_expiry_apply(core, cell, head, event, &change->delta);
        if (error != 0) {
            return error;
        }
        /* A PUT or DELETE may have had a Base-Version, and then conflicts with earlier writes of its own origin. */
        bool may_have_base =
            gs_slice_is(event->event_type, "state.put") || gs_slice_is(event->event_type, "state.delete");
        gs_ledger_meet(core, cell, &change->delta, may_have_base && cell->version > 1);
        gs_cell_recount(core, cell); /* the search for conflicts unpacks fields */
        if (cell->warm->counted_bytes > written_bytes) {
            gs_backpressure_charge(core, cell->warm->counted_bytes - written_bytes);
        }
        versions[i] = cell->version;
    }
    gs_closing_apply(core, &head->origin, event);
    if (!event->idempotency.present) {
        return 0;
    }
    struct gs_arena arena = {0};
    const struct gs_idempotency_entry *first = gs_idempotency_find(core, &event->idempotency);
    first = first == NULL && may_cross ? gs_idempotency_find_stored(core, &event->idempotency, &arena) : first;
    note_key(core, head, event, first, versions);
    gs_arena_close(&arena);
    return 0;
}

int gs_events_apply(struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *events) {
    gs_witness_note(core, gs_registry_find(core, &head->origin), head);
    const bool may_cross = gs_idempotency_may_cross(core, head);
    for (uint32_t i = 0; i < head->count; i++) {
        int error = apply_event(core, head, &events[i], may_cross);
        if (error != 0) {
            return error;
        }
    }
    return 0;
}
