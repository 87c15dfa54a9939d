#include "node/core/log/rewinding.h"
#include "node/core/log/base.h"
#include "node/core/log/private.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/members.h"
#include "node/core/peers/peer.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/erasure.h"
#include "node/core/state/foreign.h"
#include "node/core/state/idempotency.h"
#include "node/model/retention.h"
#include "node/model/truncation.h"

enum {
    CANDIDATE_INTERVALS = 20,     /* of checkpoints, between two rewind points */
    CHECK_INTERVALS = 2,          /* between two checks of what the other regions have */
    CANDIDATE_BYTES = 128 * 1024, /* a larger one waits so many times as long */
    ISOLATED_MS = 3000,
    PERIODS = 3 /* in the time for which a type is retained */
};

/* A suspension needs three members. */
static bool limits_retention(const struct gs_core *core) {
    return core->config.retention != NULL && gs_retention_is_bounded(core->config.retention) &&
           gs_members_count_others(core) >= 2;
}

/* Otherwise no suspension is possible, or the store can replay its whole log after one. */
static bool is_needed(const struct gs_core *core) {
    return gs_base_matters(core) && gs_members_count_others(core) >= 2;
}

/* No batch acknowledges an acknowledgment, so the peers' vectors count as well. */
static bool is_replicated(const struct gs_core *core, const gs_origin *origin, uint64_t seq) {
    bool is_found = seq == 0;
    for (uint32_t i = 0; !is_found && i < core->peers.count; i++) {
        is_found = gs_vector_seq(&core->peers.list[i].told, origin) >= seq;
    }
    for (uint32_t i = 0; !is_found && i < core->origins.count; i++) {
        const struct gs_origin_state *other = core->origins.list[i];
        is_found = !gs_key_is_own(core, &other->key) && gs_vector_seq(&other->witnessed, origin) >= seq;
    }
    return is_found;
}

/* The caller has filled `candidate_core`. */
static int take_candidate(struct gs_core *core, uint64_t low, uint64_t position, bool is_attested) {
    struct gs_rewinding *rewinding = &core->keep->rewinding;
    int error = 0;
    rewinding->candidate = (struct gs_rewind_point){.low = low, .position = position, .is_attested = is_attested};
    rewinding->is_confirmed = false;
    gs_vector_close(&rewinding->unconfirmed);
    for (uint32_t i = 0; error == 0 && i < core->origins.applied.count; i++) {
        const struct gs_head *head = &core->origins.applied.heads[i];
        error = gs_key_is_own(core, &gs_registry_find(core, &head->origin)->key)
                    ? gs_vector_set(&rewinding->unconfirmed, head)
                    : 0;
    }
    return error;
}

int gs_rewinding_restore_checkpoint(struct gs_core *core, uint64_t low, uint64_t position, struct gs_slice bytes) {
    struct gs_rewinding *rewinding = &core->keep->rewinding;
    rewinding->wanted_low = low;
    rewinding->wanted_position = position;
    if (core->keep->is_inherited) {
        return 0;
    }
    rewinding->candidate_core.length = 0;
    gs_manifest_write_scope(gs_core_scope(core), &rewinding->candidate_core);
    gs_buffer_append(&rewinding->candidate_core, bytes.bytes, bytes.length);
    return take_candidate(core, low, position, core->base->attested);
}

void gs_rewinding_restore_point(struct gs_core *core, struct gs_slice bytes) {
    struct gs_rewind_point point;
    struct gs_manifest_check check;
    if (!gs_rewind_point_read(bytes, &point)) {
        return;
    }
    /* If all keys have expired, their numbers would begin again, and a rewind would take new ones for old. */
    if (core->keep->idempotency < point.last[GS_KEEP_IDEMPOTENCY]) {
        core->keep->idempotency = point.last[GS_KEEP_IDEMPOTENCY];
        gs_idempotency_continue_after(core, core->keep->idempotency);
    }
    (void)gs_manifest_check_begin(&check, point.core);
    point.core = (struct gs_slice){0};
    if (gs_shard_equal(check.scope, gs_core_scope(core))) {
        core->keep->rewinding.stored = point;
    }
}

static void review_isolation(struct gs_core *core) {
    struct gs_rewinding *rewinding = &core->keep->rewinding;
    const gs_origin *self = &core->origins.self->origin;
    if (is_replicated(core, self, rewinding->probe_seq)) {
        rewinding->probe_seq = gs_vector_seq(&core->origins.applied, self);
        rewinding->probe_mono_ms = core->mono_ms;
    }
    rewinding->is_isolated = core->mono_ms - rewinding->probe_mono_ms >= ISOLATED_MS;
}

void gs_rewinding_review(struct gs_core *core) {
    struct gs_rewinding *rewinding = &core->keep->rewinding;
    struct gs_vector *unconfirmed = &rewinding->unconfirmed;
    if (core->mono_ms < rewinding->check_mono_ms || core->keep->under_way || core->origins.self == NULL) {
        return;
    }
    rewinding->check_mono_ms = core->mono_ms + CHECK_INTERVALS * core->config.keep.interval_ms;
    if (gs_members_count_others(core) == 0) {
        rewinding->is_isolated = false;
        return;
    }
    review_isolation(core);
    while (unconfirmed->count > 0 && is_replicated(core, &unconfirmed->heads[unconfirmed->count - 1].origin,
                                                   unconfirmed->heads[unconfirmed->count - 1].seq)) {
        unconfirmed->count--;
    }
    rewinding->is_confirmed = rewinding->candidate.position > 0 && unconfirmed->count == 0;
}

bool gs_rewinding_needs_checkpoint(const struct gs_core *core) {
    const struct gs_rewinding *rewinding = &core->keep->rewinding;
    const bool is_behind = rewinding->stored.position < rewinding->wanted_position ||
                           rewinding->stored.low < rewinding->wanted_low ||
                           (rewinding->stored.position > 0 && !rewinding->stored.is_attested);
    return is_behind && (rewinding->is_confirmed || rewinding->candidate.position == 0) &&
           (limits_retention(core) || (gs_erasures_are_held(core) && is_needed(core)));
}

bool gs_rewinding_precedes(const struct gs_core *core, const struct gs_cell *cell) {
    return core->keep->rewinding.stored.position < cell->kept_position && is_needed(core);
}

static bool has_entered_next_period(const struct gs_core *core, const struct gs_cell *cell) {
    const uint64_t period_ms = gs_retention_ms(core->config.retention, gs_cell_type(cell)) / PERIODS + 1;
    return cell->behind &&
           cell->warm->behind_updated * (uint64_t)1000 / period_ms < gs_hlc_ms(cell->updated) / period_ms;
}

bool gs_rewinding_pins(const struct gs_core *core, const struct gs_cell *cell) {
    const struct gs_rewinding *rewinding = &core->keep->rewinding;
    const struct gs_rewind_point *point = rewinding->is_confirmed ? &rewinding->candidate : &rewinding->stored;
    return cell->kept_position > 0 && ((rewinding->is_isolated && cell->kept_position <= point->position) ||
                                       (limits_retention(core) && has_entered_next_period(core, cell)));
}

void gs_rewinding_note_journals(struct gs_core *core) {
    core->keep->rewinding.candidate.last[GS_KEEP_IDEMPOTENCY] = core->keep->idempotency;
    core->keep->rewinding.candidate.last[GS_KEEP_LEDGER] = core->keep->ledger;
}

int gs_rewinding_add(struct gs_core *core, struct gs_keep *keep, bool is_attested) {
    struct gs_rewinding *rewinding = &core->keep->rewinding;
    if (keep->count > 0 || core->keep->is_inherited) {
        rewinding->wanted_low = keep->low;
        rewinding->wanted_position = keep->position;
    }
    rewinding->sent = rewinding->stored;
    if (rewinding->is_confirmed) {
        struct gs_rewind_point point = rewinding->sent = rewinding->candidate;
        point.core = gs_slice_make(rewinding->candidate_core.bytes, rewinding->candidate_core.length);
        gs_rewind_point_write(&point, &keep->rewind_point);
    }
    rewinding->is_candidate_sent = rewinding->is_confirmed || rewinding->candidate.position == 0;
    if (!rewinding->is_candidate_sent) {
        return 0;
    }
    const uint64_t intervals = CANDIDATE_INTERVALS * (1 + keep->core.length / CANDIDATE_BYTES);
    rewinding->check_mono_ms = core->mono_ms + intervals * core->config.keep.interval_ms;
    rewinding->candidate_core.length = 0;
    gs_buffer_append(&rewinding->candidate_core, keep->core.bytes, keep->core.length);
    const int error = take_candidate(core, keep->low, keep->position, is_attested);
    gs_rewinding_note_journals(core);
    return error;
}

void gs_rewinding_done(struct gs_core *core, int error) {
    struct gs_rewinding *rewinding = &core->keep->rewinding;
    if (rewinding->is_candidate_sent && error == 0) {
        rewinding->stored = rewinding->sent;
    } else if (rewinding->is_candidate_sent) {
        rewinding->candidate.position = 0;
    }
    rewinding->is_candidate_sent = false;
}

void gs_rewinding_limit(const struct gs_core *core, struct gs_truncation *truncation) {
    const struct gs_rewind_point *point = &core->keep->rewinding.stored;
    const uint64_t low = point->is_attested ? point->low : 0;
    if (limits_retention(core)) {
        truncation->low = low < truncation->low ? low : truncation->low;
        truncation->rewind_position = point->position;
    }
}
