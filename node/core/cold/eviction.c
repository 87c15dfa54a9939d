/* Evicts states from memory, and maintains the metadata that an evicted cell retains. */
#include "node/core/cold/eviction.h"
#include "node/base/assertion.h"
#include "node/base/secret_types.h"
#include "node/core/cold/backpressure.h"
#include "node/core/cold/cold.h"
#include "node/core/cold/private.h"
#include "node/core/digest/digest.h"
#include "node/core/digest/digest_tree.h"
#include "node/core/home/home.h"
#include "node/core/replica.h"
#include "node/core/rules/rules.h"
#include "node/core/state/cells.h"
#include "node/core/state/compact.h"
#include "node/core/state/erasure.h"
#include "node/core/state/expiry.h"
#include "node/core/state/foreign_record.h"
#include "node/core/timers/timers.h"
#include "node/core/waits/waits.h"
#include "node/model/actor.h"

#include <globalstate/expiry.h>
#include <globalstate/parts.h>
#include <globalstate/rights.h>
#include <globalstate/timers.h>

#include <string.h>

enum {
    CANDIDATES_PER_STEP = 512,  /* the number of eviction candidates examined in one step */
    CANDIDATES_IF_STALLED = 16, /* the same between a fruitless attempt and the end of its delay */
    AGAIN_MS = 5,               /* the delay before eviction continues */
    RESCAN_MS = 25              /* the same after all states were examined; a stored checkpoint ends this delay */
};

/* True for the internal types that are never evicted. They have few aggregates, which the core reads without a load. */
static bool is_permanent(struct gs_slice type) {
    static const char own[] = "gs.";
    bool ours = type.length >= sizeof own - 1 && memcmp(type.bytes, own, sizeof own - 1) == 0;
    struct gs_slice homed;
    return ours && !gs_slice_is(type, GS_VIOLATION_TYPE) && !gs_slice_is(type, GS_TURN_TYPE) &&
           !gs_slice_is(type, GS_ERASURE_TYPE) && !gs_slice_is(type, GS_ERASED_SUBJECT_TYPE) &&
           !gs_slice_is(type, GS_DRAW_TYPE) && !gs_home_names(type, &homed);
}

uint64_t gs_cold_warm_bytes(const struct gs_core_stats *stats) {
    return stats->aggregate_bytes + (stats->aggregates - stats->cold) * sizeof(struct gs_warm);
}

uint64_t gs_cold_state_bytes(const struct gs_core *core) {
    return gs_cold_warm_bytes(&core->stats);
}

static struct gs_cell *cell_of(struct gs_evict_entry *entry) {
    return entry == NULL ? NULL : ((struct gs_warm *)((char *)entry - offsetof(struct gs_warm, recent)))->cell;
}

static struct gs_evict *place_of(struct gs_core *core, const struct gs_cell *cell) {
    return cell->is_passing ? &core->cold->passing : &core->cold->recent;
}

void gs_cold_use(struct gs_core *core, struct gs_cell *cell) {
    if (!cell->is_passing) {
        gs_evict_use(&cell->warm->recent);
        return;
    }
    gs_evict_remove(&core->cold->passing, &cell->warm->recent, 0);
    cell->is_passing = false;
    gs_evict_add(&core->cold->recent, &cell->warm->recent, cell->entry.hash, gs_aggregate_bytes(cell->aggregate));
}

void gs_cold_follow(struct gs_core *core, struct gs_cell *cell) {
    size_t bytes = gs_aggregate_bytes(cell->aggregate);
    if (gs_cold_is_off(core) || is_permanent(gs_cell_type(cell))) {
        return;
    }
    if (cell->warm->recent.queue == 0) {
        gs_evict_add(place_of(core, cell), &cell->warm->recent, cell->entry.hash, bytes);
        return;
    }
    if (cell->is_passing && cell->behind) { /* the state was loaded for a read, and is now being written */
        gs_cold_use(core, cell);
        return;
    }
    gs_evict_use(&cell->warm->recent);
}

void gs_cold_forget(struct gs_core *core, struct gs_cell *cell) {
    gs_evict_remove(place_of(core, cell), &cell->warm->recent, 0);
}

void gs_cold_await_rights(struct gs_core *core, bool is_awaited) {
    core->cold->rights_mono_ms = is_awaited ? core->mono_ms : 0;
}

/* True if the state is completely stored, and the requests that waited for it have had time to use it. */
static bool may_evict(const struct gs_core *core, const struct gs_cell *cell) {
    const struct gs_cold *cold = core->cold;
    bool others =
        gs_waits_count(core, GS_LINE_LOCAL) > 0 || cold->batches_wait || gs_waits_count(core, GS_LINE_BACKLOG) > 0;
    bool for_rights =
        cell->has_rights && cold->rights_mono_ms != 0 && cell->warm->loaded_mono_ms >= cold->rights_mono_ms;
    uint64_t stay = others || for_rights ? GS_COLD_WAITED_MS : GS_COLD_STAY_MS;
    bool awaited = cell->warm->loaded_mono_ms != 0 && core->mono_ms - cell->warm->loaded_mono_ms < stay;
    /* A cell with a pending load stays, even if it was fetched meanwhile: the load would deliver an outdated state. */
    return !cell->asked && !cell->behind && !cell->dirty && cell->warm->kept_version == cell->version &&
           cell->version > 0 && cell->warm->kept_in <= cold->written && cell->last_group <= core->log.stored_group &&
           !awaited;
}

static int mark_rights(void *context, const struct gs_rights *rights) {
    struct gs_keep_marks *marks = context;
    marks->has_rights = true;
    marks->leaves_rights = marks->leaves_rights || rights->is_unset;
    return 0;
}

static void evict_cell(struct gs_core *core, struct gs_cell *cell) {
    struct gs_keep_marks marks = {0};
    if (gs_aggregate_visit_rights(cell->aggregate, mark_rights, &marks) != 0) {
        return; /* a later step retries */
    }
    cell->has_rights = marks.has_rights;
    cell->leaves_rights = marks.leaves_rights;
    gs_cell_drop_view(core, cell);
    gs_compact_forget(core, cell);
    gs_digest_leaves(core, cell);
    gs_evict_remove(place_of(core, cell), &cell->warm->recent, cell->is_passing ? 0 : cell->entry.hash);
    core->stats.aggregate_bytes -= cell->warm->counted_bytes;
    gs_backpressure_relieve(core, cell->is_passing ? 0 : cell->warm->counted_bytes);
    cell->is_passing = false;
    core->stats.cold++;
    core->stats.cold_left++;
    gs_cell_cool(cell);
}

static size_t count_queued(const struct gs_evict *recent) {
    return recent->small.count + recent->main.count;
}

/* Evicts states until they use at most `room` bytes, and examines at most `looks` of them. Returns true if more work
 * remains. */
static bool make_room(struct gs_core *core, struct gs_evict *recent, size_t room, size_t looks) {
    looks = looks < count_queued(recent) ? looks : count_queued(recent);
    for (; core->stats.aggregate_bytes > room && looks > 0; looks--) {
        struct gs_cell *cell = cell_of(gs_evict_next(recent, room));
        if (may_evict(core, cell)) {
            evict_cell(core, cell);
        } else {
            core->cold->is_pressed = core->cold->is_pressed || cell->behind;
            if (cell->dirty && !cell->behind) { /* no checkpoint is going to hash it */
                gs_digest_expedite(core, cell);
            }
            gs_evict_spare(recent, &cell->warm->recent);
        }
    }
    return core->stats.aggregate_bytes > room && count_queued(recent) > 0;
}

void gs_cold_evict(struct gs_core *core) {
    struct gs_cold *cold = core->cold;
    const bool waits = cold->is_stalled && core->mono_ms < cold->again_mono_ms;
    const uint32_t candidates = waits ? CANDIDATES_IF_STALLED : CANDIDATES_PER_STEP;
    const bool was_pressed = waits && cold->is_pressed;
    cold->is_pressed = false;
    if (gs_cold_is_off(core) || core->stats.aggregate_bytes <= cold->spare) {
        cold->again_mono_ms = 0;
        return;
    }
    const uint64_t evicted = core->stats.cold_left;
    (void)make_room(core, &cold->passing, cold->spare, candidates);
    const bool examines_all = count_queued(&cold->passing) <= candidates && count_queued(&cold->recent) <= candidates;
    bool more = make_room(core, &cold->recent, cold->room, candidates);
    cold->is_pressed = cold->is_pressed || (more && was_pressed);
    cold->is_stalled = more && (examines_all || core->stats.cold_left - evicted < (waits ? candidates / 2 : 1));
    if (!waits || !cold->is_stalled) {
        cold->again_mono_ms = more ? core->mono_ms + (examines_all ? RESCAN_MS : AGAIN_MS) : 0;
    }
}

void gs_cold_evict_kept(struct gs_core *core, const struct gs_keep *keep, size_t largest_bytes) {
    for (uint32_t i = 0; i < keep->count; i++) {
        struct gs_cell *cell = gs_cell_find(core, keep->states[i].type, keep->states[i].id);
        if (cell->warm->recent.queue != 0 && cell->warm->counted_bytes <= largest_bytes && may_evict(core, cell)) {
            evict_cell(core, cell);
        }
    }
}

/* Returns what a listed cell has retained of its marks, without the leaf and the timers. */
static struct gs_keep_marks retained_marks(const struct gs_core *core, const struct gs_cell *cell) {
    GS_ASSERT(cell->listed);
    return (struct gs_keep_marks){.known = true,
                                  .exists = true,
                                  .has_rights = cell->has_rights,
                                  .leaves_rights = cell->leaves_rights,
                                  .ends_ms = gs_expiry_upcoming_ms(core, cell)};
}

void gs_cold_mark(struct gs_core *core, struct gs_cell *cell, struct gs_keep_marks *ret_marks) {
    if (cell->aggregate == NULL) {
        *ret_marks = retained_marks(core, cell);
    } else {
        *ret_marks = (struct gs_keep_marks){
            .known = true, .exists = gs_aggregate_exists(cell->aggregate), .ends_ms = gs_expiry_at(cell)};
        (void)gs_aggregate_visit_rights(cell->aggregate, mark_rights, ret_marks);
    }
    gs_digest_current_leaf(core, cell, &ret_marks->leaf);
    gs_timers_mark(core, cell, ret_marks);
    ret_marks->has_expired = cell->expired && cell->expiry == 0;
    ret_marks->silent_versions = cell->silent_versions;
    ret_marks->has_fingerprint = cell->has_fingerprint;
}

static int mark_timer(void *context, const struct gs_timer *timer) {
    struct gs_keep_marks *marks = context;
    if (gs_id_valid(timer->key)) {
        marks->timer_ms = marks->timer_count == 0 || timer->at_ms < marks->timer_ms ? timer->at_ms : marks->timer_ms;
        marks->timer_count++;
    }
    return 0;
}

void gs_cold_mark_unattached(const struct gs_core *core, const struct gs_cell *cell, struct gs_keep_marks *ret_marks) {
    const struct gs_aggregate *aggregate = cell->aggregate;
    /* An erasure needs a checkpoint of this region. Whether an expiry has left the rights is not part of the state. */
    const bool must_read = gs_aggregate_is_erased(aggregate) || gs_aggregate_has_only_rights(aggregate);
    *ret_marks = (struct gs_keep_marks){.known = !must_read,
                                        .exists = gs_aggregate_exists(aggregate),
                                        .has_fingerprint = gs_aggregate_has_fingerprint(aggregate),
                                        .ends_ms = gs_expiry_at(cell)};
    (void)gs_aggregate_visit_rights(aggregate, mark_rights, ret_marks);
    (void)gs_aggregate_visit_timers(aggregate, mark_timer, ret_marks);
    gs_digest_leaf_of(gs_digest_flushed_tree(core), cell->entry.key, aggregate, &ret_marks->leaf);
}

bool gs_cold_may_begin(const struct gs_core *core, const struct gs_keep_state *state) {
    /* Only a record's state tells whether its subject is foreign. */
    const bool is_needed = core->config.is_successor && gs_record_has_subject(state->type);
    return !gs_cold_is_off(core) && state->marks.known && !is_permanent(state->type) && !is_needed;
}

void gs_cold_restore(struct gs_core *core, struct gs_cell *cell, const struct gs_keep_state *state) {
    const struct gs_keep_marks *marks = &state->marks;
    cell->has_rights = marks->has_rights;
    cell->leaves_rights = marks->leaves_rights;
    core->stats.cold++;
    gs_digest_restored(core, cell, &marks->leaf);
    if (marks->has_fingerprint) {
        gs_fingerprinted_add(core, cell);
    }
    if (!marks->exists) {
        gs_erasure_restore(core, cell, &marks->leaf);
    } else if (marks->has_expired) {
        gs_expiry_hide_rights(core, cell);
    } else {
        gs_cells_list_restored(core, cell);
    }
    gs_timers_restore(core, cell, marks);
    if (marks->ends_ms > 0) {
        gs_expiry_put(core, cell, marks->ends_ms);
    }
}
