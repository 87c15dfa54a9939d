#include "node/core/state/expiry_races.h"

#include "node/core/cold/cold.h"
#include "node/core/drain/drain.h"
#include "node/core/forks/lost_writes.h"
#include "node/core/forks/merge.h"
#include "node/core/home/home.h"
#include "node/core/origins/merged.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/removal_time.h"
#include "node/core/receive/ack.h"
#include "node/core/replica.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/core/state/cells.h"
#include "node/core/state/expiry.h"
#include "node/core/state/expiry_grants.h"
#include "node/core/state/expiry_restoration.h"
#include "node/core/state/expiry_tombstones.h"
#include "node/core/state/ledger.h"
#include "node/core/state/private.h"
#include "node/core/write/spend.h"
#include "node/core/write/write.h"
#include "node/core/write/writers.h"
#include "node/model/deletion.h"

#include <globalstate/expiry.h>
#include <globalstate/rights.h>

#include <stdlib.h>
#include <string.h>

enum { RETRY_MS = 50 /* for a batch that waits */ };

static bool is_expiry_event(const struct gs_event *event) {
    return gs_event_type_has(event->event_type, GS_EVENTS_EXPIRE);
}

static bool is_replacement(const struct gs_event *event) {
    return gs_slice_is(event->event_type, GS_EXPIRY_REPLACED_EVENT_TYPE);
}

/* Whether the writer of the batch had applied an event of the same aggregate. The dependencies of a batch are exact for
 * that: see gs_group_keep_order. */
static bool had_applied(const struct gs_core *core, const struct gs_batch_head *head, const gs_origin *origin,
                        uint64_t seq) {
    return gs_origin_equal(origin, &head->origin) ||
           seq <= gs_events_witnessed(gs_registry_find(core, &head->origin), head, origin);
}

/* True if this node may remove writes to an aggregate that another region has deleted. The deleting region's clock may
 * be ahead of this node's, but only as far as clocks may differ. A gs.expired event before the time only
 * removes that time, after the aggregate's last field was removed. */
static bool agrees(const struct gs_core *core, const struct gs_cell *cell, const struct gs_event *event,
                   const struct gs_expiry *expiry) {
    uint64_t skew_ms = core->config.max_skew_ms;
    return !cell->expiry_came_late && !expiry->is_left &&
           (expiry->is_announced ||
            (gs_hlc_ms(event->clock) >= expiry->at_ms &&
             gs_expiry_has_passed(core, expiry->at_ms > skew_ms ? expiry->at_ms - skew_ms : 0)));
}

/* A region that catches up on old events leaves the writes of others alone: those regions have dealt with them. */
static bool is_recent(const struct gs_core *core, const struct gs_event *event) {
    return gs_hlc_ms(event->clock) + core->config.max_skew_ms >= core->now_ms;
}

static bool has_homes(const struct gs_core *core, const struct gs_cell *cell) {
    return gs_home_step_of(core, gs_cell_type(cell)) >= GS_HOME_STOPS;
}

static bool is_own(const struct gs_core *core, const gs_origin *origin) {
    const struct gs_origin_state *writer = gs_registry_find(core, origin);
    return writer != NULL && memcmp(&writer->key, &core->config.keys.public_key, sizeof writer->key) == 0;
}

/* A saved tombstone can be newer than the checkpoint, so that the replay has yet to reach its deletion. */
static struct gs_tombstone *find_deletion(const struct gs_core *core, const struct gs_cell *cell) {
    struct gs_tombstone *tombstone = gs_tombstone_find(core, cell);
    const bool is_applied =
        tombstone != NULL && tombstone->end_count > 0 &&
        gs_context_seq(gs_aggregate_context(cell->aggregate), &tombstone->ends[0].origin) >= tombstone->ends[0].seq;
    return is_applied ? tombstone : NULL;
}

static bool announces(const struct gs_delta *delta) {
    return delta->count == 1 && gs_change_announces_expiry(delta->changes);
}

/* --- before another region's deletion --- */

/* True if the aggregate has an event that the batch's writer had not applied: of this region, or of any. */
static bool misses_writes(const struct gs_core *core, const struct gs_cell *cell, const struct gs_batch_head *head,
                          bool of_any_region) {
    const struct gs_context *context = gs_aggregate_context(cell->aggregate);
    for (uint32_t i = 0; i < context->count; i++) {
        const gs_origin *origin = &context->entries[i].origin;
        if ((of_any_region || is_own(core, origin)) &&
            !had_applied(core, head, origin, gs_context_seq(context, origin))) {
            return true;
        }
    }
    return false;
}

struct effect {
    bool leaves_data; /* false if only rights remain, as when the deletion has missed only an event that spends some */
    bool leaves_time, removes_data;
};

static int count_values(void *total, const struct gs_conflict *conflict) {
    *(size_t *)total += conflict->count;
    return 0;
}

/* A value that has lost a conflict is data too, although no state shows it. */
static bool removes_conflicting_value(const struct gs_aggregate *state, const struct gs_aggregate *rest) {
    size_t before = 0;
    size_t after = 0;
    return gs_aggregate_visit_conflicts(state, count_values, &before) == 0 &&
           gs_aggregate_visit_conflicts(rest, count_values, &after) == 0 && after < before;
}

static struct effect try_deletion(const struct gs_cell *cell, const struct gs_delta *deletion) {
    struct effect effect = {.leaves_data = true};
    struct gs_buffer before = {0};
    struct gs_buffer after = {0};
    struct gs_aggregate *rest = gs_aggregate_clone(cell->aggregate, NULL);
    if (rest != NULL && gs_aggregate_apply(rest, deletion) == 0) {
        effect.leaves_data = gs_aggregate_has_data(rest);
        effect.leaves_time = gs_aggregate_last_expire(rest, &(struct gs_expiry){0});
        effect.removes_data =
            !effect.leaves_data || removes_conflicting_value(cell->aggregate, rest) ||
            (gs_aggregate_write_value(cell->aggregate, &before) == 0 && gs_aggregate_write_value(rest, &after) == 0 &&
             gs_slice_compare(gs_slice_make(before.bytes, before.length), gs_slice_make(after.bytes, after.length)) !=
                 0);
    }
    gs_buffer_close(&before);
    gs_buffer_close(&after);
    gs_aggregate_free(rest);
    return effect;
}

struct rights_search {
    const struct gs_core *core;
    const struct gs_cell *cell;
};

static int can_spend(void *context, const struct gs_rights *rights) {
    const struct rights_search *search = context;
    for (uint32_t i = 0; i < rights->count; i++) {
        if (rights->holders[i].rights > 0 && gs_drain_may_spend(search->core, &rights->holders[i].origin)) {
            return 1;
        }
    }
    return rights->pool > 0 && gs_keeper_is_self(search->core, gs_cell_type(search->cell), gs_cell_id(search->cell));
}

static bool holds_rights(const struct gs_core *core, const struct gs_cell *cell) {
    return gs_aggregate_visit_rights(cell->aggregate, can_spend, &(struct rights_search){core, cell}) > 0;
}

/* Returns the same as gs_write_own. */
static int spend_share(struct gs_core *core, const struct gs_cell *cell) {
    static const char type[] = GS_SPENT_EVENT_TYPE;
    struct gs_arena arena = {0};
    struct gs_write_change change = {
        .aggregate_type = gs_cell_type(cell), .aggregate_id = gs_cell_id(cell), .kind = GS_WRITE_BACK};
    const struct gs_write write = {
        .event_type = gs_slice_make(type, sizeof type - 1), .internal = true, .change_count = 1, .changes = &change};
    int error = gs_spend_share_ops(core, cell, &arena, &change.ops, &change.op_count);
    error = error != 0 ? error : gs_write_own(core, &write);
    gs_arena_close(&arena);
    return error;
}

/* True if this region has applied a deletion that the batch's writer had not, so that the state here is a successor. */
static bool has_concurrent_deletion(const struct gs_core *core, const struct gs_cell *cell,
                                    const struct gs_batch_head *head) {
    const struct gs_tombstone *tombstone = find_deletion(core, cell);
    return tombstone != NULL && !had_applied(core, head, &tombstone->ends[0].origin, tombstone->ends[0].seq);
}

/* True if the state is of the aggregate that the deletion replaces. If it removes nothing, other regions have either
 * overwritten everything, or created the state after a DELETE. A state that may be of the second kind is left to the
 * tombstones of other regions, unless it has a time and rights that only this region can discard. A restart or a full
 * table may have dropped the tombstone of a concurrent deletion. */
static bool is_predecessor(const struct gs_core *core, const struct gs_cell *cell, const struct gs_batch_head *head,
                           const struct effect *effect) {
    const bool is_tracked = !cell->is_restored && core->expiries->tombstones.table.count < GS_TOMBSTONES_MAX;
    return !has_concurrent_deletion(core, cell, head) && !gs_expiry_list_is_replaced(core, cell) &&
           (effect->removes_data || (is_tracked && gs_aggregate_last_expire(cell->aggregate, &(struct gs_expiry){0}) &&
                                     (!cell->was_deleted || holds_rights(core, cell))));
}

/* True if the time belongs to a late renewal of the aggregate's predecessor, which is about to be removed. */
static bool is_late_time(const struct gs_core *core, const struct gs_cell *cell, const struct gs_expiry *expiry) {
    const struct gs_tombstone *tombstone = find_deletion(core, cell);
    struct gs_expiry late;
    return tombstone != NULL && tombstone->late != NULL && gs_aggregate_last_expire(tombstone->late, &late) &&
           gs_dot_compare(&late.set, &expiry->set) == 0;
}

enum preparation { NOTHING, SPENDING, DELETION };

/* The expiry time decides nothing here, because a successor can briefly have that of a late renewal. */
static enum preparation prepare_for_silent(const struct gs_core *core, const struct gs_cell *cell,
                                           const struct gs_batch_head *head, const struct gs_event *event,
                                           const struct gs_delta *delta) {
    const bool may_miss = is_replacement(event) && !has_homes(core, cell) && misses_writes(core, cell, head, true);
    const bool holds = holds_rights(core, cell);
    if (!may_miss && !holds) {
        return NOTHING;
    }
    const struct effect effect = try_deletion(cell, delta);
    if (may_miss && (effect.leaves_data || effect.leaves_time) && is_predecessor(core, cell, head, &effect)) {
        return DELETION;
    }
    return holds && !effect.leaves_data ? SPENDING : NOTHING;
}

static enum preparation prepare_for_reported(const struct gs_core *core, const struct gs_cell *cell,
                                             const struct gs_batch_head *head, const struct gs_event *event,
                                             const struct gs_delta *delta, struct gs_expiry *expiry) {
    if (!gs_expiry_find(cell, expiry) || !agrees(core, cell, event, expiry) ||
        !gs_delta_supersedes(delta, expiry->set) || is_late_time(core, cell, expiry)) {
        return NOTHING;
    }
    const bool of_any_region = is_recent(core, event) && !cell->has_unaware_write;
    const bool deletes =
        !has_homes(core, cell) && misses_writes(core, cell, head, of_any_region) &&
        ((!expiry->is_announced && misses_writes(core, cell, head, false)) || try_deletion(cell, delta).leaves_data);
    return deletes ? DELETION : holds_rights(core, cell) ? SPENDING : NOTHING;
}

/* 0, GS_EBUSY, or a failure of the core. Rights are spent first because the same batch may create the counter again,
 * which would inherit them. A node that will not write again soon holds no batch up. */
static int precede(struct gs_core *core, struct gs_cell *cell, const struct gs_batch_head *head,
                   const struct gs_event *event, const struct gs_delta *delta) {
    struct gs_expiry expiry = {0};
    const bool is_silent = gs_event_type_has(event->event_type, GS_EVENTS_SILENT);
    const enum preparation needed = cell == NULL || announces(delta) ? NOTHING
                                    : is_silent ? prepare_for_silent(core, cell, head, event, delta)
                                                : prepare_for_reported(core, cell, head, event, delta, &expiry);
    if (needed == NOTHING) {
        return 0;
    }
    if (!gs_writer_may(core, GS_WRITER_EXPIRY)) {
        return (core->mode.waiting_for_peers || core->mode.store_away) && !gs_bootstrap_is_active(core) ? GS_EBUSY : 0;
    }
    /* Other regions remove late writes only for a deletion that is stamped at or after the expiry time (`agrees`). */
    gs_clocks_advance_to(core, expiry.at_ms);
    /* That deletion had no announcement, so a restoration may follow. A silent or earlier deletion would prevent it. */
    if (expiry.is_reported) {
        gs_clocks_advance_to(core, gs_hlc_ms(event->clock) + 1);
    }
    const bool is_confirmed = expiry.is_announced && !expiry.is_reported;
    int error = needed == DELETION ? gs_expiry_delete_late(core, cell, NULL, is_silent || is_confirmed)
                                   : spend_share(core, cell);
    if (error == 0 && needed == DELETION && is_silent && cell->has_tombstone) {
        gs_tombstone_queue(core, gs_tombstone_find(core, cell));
        error = gs_late_grants_add_pools(&gs_tombstone_find(core, cell)->grants, cell);
    }
    return error == GS_EINVAL ? 0 : error;
}

int gs_expiry_precede(struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *events) {
    int error = 0;
    for (uint32_t i = 0; i < head->count && error == 0; i++) {
        for (uint32_t j = 0; is_expiry_event(&events[i]) && j < events[i].change_count && error == 0; j++) {
            const struct gs_event_change *change = &events[i].changes[j];
            struct gs_cell *cell = gs_cell_find(core, change->aggregate_type, change->aggregate_id);
            error = precede(core, cell, head, &events[i], &change->delta);
        }
    }
    if (error == GS_EBUSY) {
        gs_cold_retry_in(core, RETRY_MS);
        return GS_EGAP;
    }
    return error;
}

/* --- after a deletion --- */

/* True if the batch's writer had applied the expiry time, but no later deletion or postponement. A reuse
 * replaces all concurrent writes, whichever time their regions had. */
static bool is_late(const struct gs_core *core, const struct gs_tombstone *tombstone, const struct gs_batch_head *head,
                    const struct gs_delta *delta) {
    const struct gs_tombstone_event *set = is_own(core, &head->origin) ? &tombstone->own_set : &tombstone->set;
    bool late = tombstone->end_count <= GS_TOMBSTONE_ENDS_MAX &&
                (tombstone->replaced != 0 || had_applied(core, head, &set->origin, set->seq));
    for (uint32_t i = 0; late && i < tombstone->end_count; i++) {
        const struct gs_tombstone_event *end = &tombstone->ends[i]; /* a replay may have yet to reach it */
        late = gs_origin_equal(&end->origin, &delta->origin) ? delta->seq <= end->seq
                                                             : !had_applied(core, head, &end->origin, end->seq);
    }
    return late;
}

static int add_late(struct gs_core *core, struct gs_tombstone *tombstone, const struct gs_delta *delta) {
    gs_tombstone_queue(core, tombstone);
    tombstone->late = tombstone->late != NULL ? tombstone->late : gs_aggregate_new(NULL);
    return tombstone->late != NULL ? gs_aggregate_apply(tombstone->late, delta) : GS_ENOMEM;
}

/* Like is_late, for a write of this region with the causal past `past`. A saved tombstone can name a deletion that a
 * return has removed from the log, and no write is late for that. */
static bool is_merged_late(const struct gs_core *core, const struct gs_tombstone *tombstone,
                           const struct gs_vector *past) {
    bool late = tombstone->end_count > 0 && tombstone->end_count <= GS_TOMBSTONE_ENDS_MAX &&
                gs_vector_seq(&core->origins.applied, &tombstone->ends[0].origin) >= tombstone->ends[0].seq &&
                (tombstone->replaced != 0 || gs_vector_seq(past, &tombstone->own_set.origin) >= tombstone->own_set.seq);
    for (uint32_t i = 0; late && i < tombstone->end_count; i++) {
        late = gs_vector_seq(past, &tombstone->ends[i].origin) < tombstone->ends[i].seq;
    }
    return late;
}

int gs_expiry_recall_merged(struct gs_core *core, const struct gs_vector *past, const struct gs_event_change *change) {
    const struct gs_cell *cell = gs_cell_find(core, change->aggregate_type, change->aggregate_id);
    struct gs_tombstone *tombstone = cell != NULL ? gs_tombstone_find(core, cell) : NULL;
    return tombstone != NULL && is_merged_late(core, tombstone, past) ? add_late(core, tombstone, &change->delta) : 0;
}

bool gs_expiry_is_replaced_since(const struct gs_core *core, const struct gs_cell *cell, const struct gs_vector *past) {
    const struct gs_tombstone *tombstone = gs_tombstone_find(core, cell);
    return tombstone != NULL && is_merged_late(core, tombstone, past) && tombstone->replaced != 0;
}

bool gs_expiry_has_late_writes(const struct gs_core *core) {
    return core->expiries->tombstones.queued != NULL;
}

static bool is_merged_copy(const struct gs_core *core, const gs_origin *origin, uint64_t seq) {
    gs_origin original = *origin;
    return gs_merged_find_original(core, &original, &seq) == 0 && !gs_origin_equal(&original, origin);
}

/* True if a returning region decides by itself whether its write stays in an aggregate that was created again. The
 * postponement that keeps the write may arrive much later, and nothing is restored in such an aggregate. */
static bool is_left_to_merge(const struct gs_core *core, const struct gs_tombstone *tombstone,
                             const struct gs_delta *delta) {
    const struct gs_aggregate *state = tombstone->cell->aggregate;
    return tombstone->replaced == 0 && tombstone->late == NULL && gs_aggregate_has_data(state) &&
           !is_own(core, &delta->origin) && is_merged_copy(core, &delta->origin, delta->seq);
}

/* A change to an aggregate that has a tombstone. 0 or GS_ENOMEM. */
static int collect_late(struct gs_core *core, struct gs_tombstone *tombstone, const struct gs_batch_head *head,
                        const struct gs_event *event, const struct gs_delta *delta) {
    bool late = is_late(core, tombstone, head, delta);
    const bool is_replaced = late && tombstone->replaced != 0; /* so even a renewal is removed */
    bool ends = gs_delta_changes_expiry(delta) && !(is_replaced && gs_expiry_renews(delta));
    if (ends) {
        gs_tombstone_add_end(core, tombstone, delta);
    }
    if (late || is_expiry_event(event) || gs_slice_is(event->event_type, GS_SPENT_EVENT_TYPE)) {
        gs_late_grants_note_spent(&tombstone->grants, delta, late);
    }
    if (is_expiry_event(event)) { /* what another region has removed needs no second deletion */
        return tombstone->late != NULL ? gs_aggregate_apply(tombstone->late, delta) : 0;
    }
    if (late && ends && !is_replaced) { /* the writes before a postponement stay with it */
        gs_tombstone_clear_late(tombstone);
        gs_late_grants_clear(&tombstone->grants);
    }
    if (!late || ends || is_left_to_merge(core, tombstone, delta)) {
        return 0;
    }
    if (core->mode.recovering && gs_merge_is_pending(core) && is_own(core, &head->origin)) {
        return 0; /* gs_expiry_recall_merged has them all, in their order */
    }
    const int error = add_late(core, tombstone, delta);
    return error == 0 ? gs_late_grants_before(&tombstone->grants, tombstone->cell, delta) : error;
}

/* Notes what arrives after the expiry time: that time itself, or a write whose region did not know it. */
static void note_latecomer(const struct gs_core *core, struct gs_cell *cell, const struct gs_batch_head *head,
                           const struct gs_delta *delta, const struct gs_expiry *before) {
    struct gs_expiry now;
    if (cell->expiry == 0 || !gs_expiry_find(cell, &now) || !gs_expiry_has_passed(core, now.at_ms)) {
        return;
    }
    if (before == NULL || gs_dot_compare(&before->set, &now.set) != 0) {
        cell->expiry_came_late = cell->expiry_came_late || before == NULL || !gs_delta_supersedes(delta, before->set);
    } else if (!had_applied(core, head, &now.set.origin, now.set.at.seq)) {
        cell->has_unaware_write = true;
    }
}

/* Records a conflict when the second of two concurrent events arrives: a renewal, and a deletion that reuses the id. */
static int note_replaced_renewal(struct gs_core *core, struct gs_cell *cell, const struct gs_batch_head *head,
                                 const struct gs_event *event, const struct gs_delta *delta) {
    struct gs_tombstone *tombstone = find_deletion(core, cell);
    if (tombstone == NULL) {
        return 0;
    }
    if (tombstone->replaced != 0) {
        const struct gs_delta deletion = {
            .origin = tombstone->ends[0].origin, .seq = tombstone->ends[0].seq, .clock = tombstone->replaced};
        return gs_expiry_renews(delta) && is_late(core, tombstone, head, delta)
                   ? gs_ledger_replaced(core, cell, &deletion, delta)
                   : 0;
    }
    if (!is_replacement(event)) {
        return 0;
    }
    const struct gs_delta renewal = {
        .origin = tombstone->set.origin, .seq = tombstone->set.seq, .clock = tombstone->set_clock};
    tombstone->replaced = delta->clock;
    core->expiries->tombstones.has_changed = true;
    return had_applied(core, head, &renewal.origin, renewal.seq) ? 0 : gs_ledger_replaced(core, cell, delta, &renewal);
}

/* Applies any change other than an announcement. */
static int apply_tracked(struct gs_core *core, struct gs_cell *cell, const struct gs_batch_head *head,
                         const struct gs_event *event, const struct gs_delta *delta) {
    struct gs_expiry before;
    bool had_expiry = cell->expiry != 0 && gs_expiry_find(cell, &before);
    bool expires = is_expiry_event(event);
    const bool is_merged = gs_lost_write_is_awaited(core, gs_cell_type(cell), gs_cell_id(cell));
    /* No clock is checked during a replay, but a pending merge needs the tombstone after a restart too. */
    const bool is_awaited = is_merged && had_expiry && !before.is_left && gs_hlc_ms(event->clock) >= before.at_ms;
    const bool is_silent = expires && gs_event_type_has(event->event_type, GS_EVENTS_SILENT);
    bool buries = expires && (had_expiry || (is_silent && gs_aggregate_last_expire(cell->aggregate, &before))) &&
                  gs_delta_supersedes(delta, before.set) && !is_late_time(core, cell, &before);
    if (buries && !is_silent) {
        buries = is_awaited ? core->mode.recovering || agrees(core, cell, event, &before)
                            : agrees(core, cell, event, &before) && is_recent(core, event);
    }
    buries = buries && !(is_silent && has_concurrent_deletion(core, cell, head));
    int error = is_merged ? gs_tombstone_prepare(core, cell, had_expiry ? &before : NULL, delta) : 0;
    error = error != 0 ? error : note_replaced_renewal(core, cell, head, event, delta);
    struct gs_tombstone *tombstone = cell->erased || delta->erases ? NULL : find_deletion(core, cell);
    error = error == 0 && tombstone != NULL ? collect_late(core, tombstone, head, event, delta) : error;
    if (error == 0 && !expires) {
        error = gs_restoration_note_write(core, cell, head, delta);
    } else if (error == 0 && !is_silent && misses_writes(core, cell, head, true)) {
        error = gs_restoration_note_deletion(core, delta, is_own(core, &head->origin), buries);
    }
    error = error != 0 ? error : gs_cell_apply(core, cell, event, delta);
    error = error == 0 && tombstone != NULL ? gs_late_grants_after(&tombstone->grants, cell) : error;
    if (error != 0) {
        return error;
    }
    note_latecomer(core, cell, head, delta, had_expiry ? &before : NULL);
    /* The removal of late writes from a successor must not replace the tombstone of its predecessor. */
    const bool may_leave_successor = is_silent && !is_replacement(event) && gs_aggregate_has_data(cell->aggregate);
    error = buries && !may_leave_successor && cell->expiry == 0
                ? gs_tombstone_add(core, cell, &before, delta, is_replacement(event))
                : 0;
    return error == 0 && expires ? gs_expiry_hide_rights(core, cell) : error;
}

int gs_expiry_apply(struct gs_core *core, struct gs_cell *cell, const struct gs_batch_head *head,
                    const struct gs_event *event, const struct gs_delta *delta) {
    const bool was_announced = cell->announced;
    /* A region that has lost its disk receives its own declaration. */
    core->expiries->acks.must_retract |= gs_slice_is(event->event_type, GS_MERGE_PENDING_EVENT_TYPE);
    const int error =
        announces(delta) ? gs_cell_apply(core, cell, event, delta) : apply_tracked(core, cell, head, event, delta);
    if (error != 0 || core->mode.recovering || !cell->expired || cell->expiry == 0) {
        return error;
    }
    if (announces(delta)) {
        gs_expiry_note_announcement(core, &head->origin);
    }
    if (cell->announced) {
        gs_ack_schedule(core, 0); /* a write may be waiting for it */
    } else if (was_announced ||
               (!announces(delta) && gs_expiry_renews(delta))) { /* further renewals are probably on their way */
        return gs_expiry_put(core, cell, gs_removal_time_ms(core) + GS_EXPIRY_SLOT_MS);
    }
    return 0;
}

/* 0, GS_EBUSY, or a failure of the core. Rights are left to their holders. */
static int delete_late(struct gs_core *core, struct gs_tombstone *tombstone) {
    struct gs_aggregate *late = tombstone->late;
    if (gs_merge_blocks(core)) {
        return GS_EBUSY; /* a later event of the merge may postpone the expiry */
    }
    if (tombstone->cell->erased) {
        gs_late_grants_clear(&tombstone->grants);
        return 0;
    }
    if (!gs_writer_may(core, GS_WRITER_EXPIRY)) {
        return core->mode.waiting_for_peers || core->mode.store_away ? GS_EBUSY : 0;
    }
    const bool needs_state =
        late != NULL || gs_keeper_is_self(core, gs_cell_type(tombstone->cell), gs_cell_id(tombstone->cell));
    int error = needs_state ? gs_cold_fetch(core, tombstone->cell) : 0;
    if (error != 0) {
        return error == GS_ENOMEM ? error : 0;
    }
    if (late != NULL && (gs_aggregate_has_data(late) || gs_aggregate_last_expire(late, &(struct gs_expiry){0}))) {
        error = gs_expiry_delete_late(core, tombstone->cell, late, tombstone->replaced != 0);
    }
    if (error != 0 && error != GS_EINVAL) {
        return error;
    }
    return gs_late_grants_spend(core, &tombstone->grants, tombstone->cell);
}

int gs_tombstones_step(struct gs_core *core) {
    struct gs_tombstones *all = &core->expiries->tombstones;
    gs_tombstones_retry(core);
    while (all->queued != NULL) {
        struct gs_tombstone *first = all->queued;
        int error = delete_late(core, first);
        if (error != 0) {
            return error == GS_EBUSY ? 0 : error; /* the step that stores the open group goes on */
        }
        gs_tombstones_dequeue(core);
    }
    return gs_tombstones_prune(core);
}
