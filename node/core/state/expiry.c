#include "node/core/state/expiry.h"

#include "node/base/assertion.h"
#include "node/base/time_slice.h"
#include "node/core/cold/cold.h"
#include "node/core/exchange/update.h"
#include "node/core/home/home.h"
#include "node/core/merge/merge.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/acting.h"
#include "node/core/peers/members.h"
#include "node/core/peers/relay.h"
#include "node/core/peers/removal_time.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/private.h"
#include "node/core/timers/dropped.h"
#include "node/core/timers/timers.h"
#include "node/core/waits/waits.h"
#include "node/core/write/prepare.h"
#include "node/core/write/write.h"
#include "node/core/write/writers.h"
#include "node/model/event_types.h"

#include <globalstate/expiry.h>
#include <globalstate/fields.h>

#include <stdlib.h>
#include <string.h>

enum {
    PER_TICK = 256,      /* the limit of deletions in one tick, so that a mass expiry does not block requests */
    RETRY_MS = 20,       /* the retry delay if the open group is full */
    LOADING_MS = 50,     /* the retry delay while a state is being loaded */
    BUSY_MS = 250,       /* the retry delay while this node accepts no writes */
    ELSEWHERE_MS = 1000, /* the retry delay if another region is the home */
    START_MS = 5000,     /* the wait after a start for postponements that other regions wrote meanwhile */
    REJECTED_MS = 60000, /* the retry delay if the state unexpectedly rejects the deletion */
    TIMERS_MS = 100,     /* the first retry delay while an earlier timer has not run */
    BACKLOG_MS = 60000,  /* the longest pause between checks whether the owner is still reachable */
    ACKS_MS = 100,       /* the interval at which waiting aggregates are compared with the acknowledgments */
};

bool gs_expiry_needs_acks(const struct gs_core *core, struct gs_slice type) {
    return gs_home_step_of(core, type) != GS_HOME_OWNED && gs_acting_count_others(core) > 0;
}

void gs_expiry_start(struct gs_core *core) {
    core->expiries->not_before_mono_ms = core->mono_ms + START_MS;
    core->expiries->started_mono_ms = core->mono_ms;
    core->expiries->acks.must_retract = true;
}

bool gs_expiry_awaits_peers(const struct gs_core *core) {
    if (core->mono_ms >= core->expiries->started_mono_ms + START_MS) {
        return false;
    }
    bool awaits = core->peers.count == 0 && gs_elsewhere_regions(core) > 1;
    for (uint32_t i = 0; i < core->peers.count && !awaits; i++) {
        awaits = !core->peers.list[i].heard || !gs_vector_covers(&core->origins.applied, &core->peers.list[i].told);
    }
    return awaits;
}

/* Deletes in parts an aggregate that is too large for one event. The timers and fields go first, so the expiry time
 * remains until the end, and only the last event reports the expiry. Returns 0 or a failure of the core. */
static int delete_parts(struct gs_core *core, const struct gs_cell *cell, const struct gs_write *whole) {
    struct gs_arena arena = {0};
    struct gs_buffer names = {0};
    struct gs_reader reader;
    gs_aggregate_names(cell->aggregate, &(struct gs_path){0}, &names);
    gs_reader_init(&reader, names.bytes, names.length);
    reader.nodes_left = UINT32_MAX;
    uint32_t count = gs_read_array(&reader, UINT32_MAX);
    struct gs_slice *paths = gs_arena_alloc(&arena, (count + (size_t)1) * sizeof *paths);
    struct gs_op *ops = gs_arena_alloc(&arena, (count + (size_t)1) * sizeof *ops);
    paths[0] = gs_slice_make(GS_EXPIRY_NAME, strlen(GS_EXPIRY_NAME));
    ops[0] = (struct gs_op){.kind = GS_OP_UNSET, .path = {.depth = 1, .names = paths}, .type = GS_TYPE_MAP};
    for (uint32_t i = 1; i <= count; i++) {
        paths[i] = gs_read_str(&reader, SIZE_MAX);
        ops[i] = (struct gs_op){.kind = GS_OP_UNSET, .path = {.depth = 1, .names = &paths[i]}, .leaves_rights = true};
    }
    const struct gs_write_change fields = {.aggregate_type = gs_cell_type(cell),
                                           .aggregate_id = gs_cell_id(cell),
                                           .kind = GS_WRITE_BACK,
                                           .ops = ops,
                                           .op_count = count + 1};
    struct gs_write parts = *whole;
    parts.event_type = gs_slice_make(GS_EXPIRY_DELETED_EVENT_TYPE, strlen(GS_EXPIRY_DELETED_EVENT_TYPE));
    parts.changes = &fields;
    int error = gs_write_parts(core, &parts, true);
    gs_buffer_close(&names);
    gs_arena_close(&arena);
    return error == GS_EBUSY || error == GS_ETOOBIG ? 0 : error;
}

/* The event that reports an expiry also lists the timers that it drops. Only the home has to account for them. */
static int write_event(struct gs_core *core, struct gs_cell *cell, const char *type, struct gs_write_change change) {
    struct gs_buffer data = {0};
    const bool has_timers = (cell->may_have_timers || cell->announced) && strcmp(type, GS_EXPIRED_EVENT_TYPE) == 0 &&
                            gs_home_is_here(core, gs_cell_type(cell), gs_cell_id(cell));
    const uint32_t timers = has_timers ? gs_timers_write_expired(cell->aggregate, &data) : 0;
    change.aggregate_type = gs_cell_type(cell);
    change.aggregate_id = gs_cell_id(cell);
    change.leaves_shares = true;
    const struct gs_write write = {.event_type = gs_slice_make(type, strlen(type)),
                                   .detached = gs_slice_make(data.bytes, data.length),
                                   .internal = true,
                                   .change_count = 1,
                                   .changes = &change};
    const int error = gs_write_own(core, &write);
    const int failed = error == GS_EBUSY && change.kind == GS_WRITE_DELETE ? delete_parts(core, cell, &write) : 0;
    core->stats.timers_skipped += error == 0 ? timers : 0;
    gs_buffer_close(&data);
    return failed != 0 ? failed : error;
}

int gs_expiry_announce(struct gs_core *core, struct gs_cell *cell) {
    struct gs_expiry expiry = {0};
    struct gs_buffer value = {0};
    const bool has_expiry = gs_aggregate_expiry(cell->aggregate, &expiry);
    GS_ASSERT(has_expiry && cell->expired);
    const struct gs_op op = gs_expiry_announcement(expiry.at_ms, false, &value);
    const struct gs_write_change change = {.kind = GS_WRITE_BACK, .ops = &op, .op_count = 1};
    const int error = write_event(core, cell, GS_EXPIRY_ANNOUNCED_EVENT_TYPE, change);
    gs_buffer_close(&value);
    return error;
}

int gs_expiry_delete_as(struct gs_core *core, struct gs_cell *cell, const char *event_type) {
    const int error = write_event(core, cell, event_type, (struct gs_write_change){.kind = GS_WRITE_DELETE});
    if (error == 0) {
        gs_expiry_hide_rights(core, cell);
    }
    return error;
}

/* Up to release 0.8, the announcement itself could report the expiry. */
int gs_expiry_delete(struct gs_core *core, struct gs_cell *cell) {
    struct gs_expiry expiry;
    const bool is_reported = gs_expiry_find(cell, &expiry) && expiry.is_reported;
    return gs_expiry_delete_as(core, cell, is_reported ? GS_EXPIRY_DELETED_EVENT_TYPE : GS_EXPIRED_EVENT_TYPE);
}

int gs_expiry_declare_merge(struct gs_core *core) {
    static const struct gs_slice name = {(const uint8_t *)GS_MERGING_FIELD, sizeof GS_MERGING_FIELD - 1};
    static const uint8_t yes[] = {0xc3}; /* true, in MessagePack */
    const gs_public_key *own = &core->config.keys.public_key;
    const bool is_pending = gs_merge_is_pending(core);
    if (!(is_pending || core->expiries->acks.must_retract) || !gs_writer_may(core, GS_WRITER_ACKS)) {
        return 0;
    }
    const bool is_declared = gs_expiry_member_is_merging(core, own);
    core->expiries->acks.must_retract = is_declared || is_pending;
    if (is_declared == is_pending) {
        return 0;
    }
    const struct gs_op op = {.kind = is_pending ? GS_OP_SET : GS_OP_UNSET, .path = {1, &name}, .value = {yes, 1}};
    const int error = gs_write_own_member(core, GS_MERGE_PENDING_EVENT_TYPE, (struct gs_slice){0}, &op, 1);
    return error == GS_EBUSY ? 0 : error;
}

/* An aggregate without a home is hidden during any outage, so it waits for timers only for a limited time. */
static bool awaits_timers(const struct gs_core *core, const struct gs_cell *cell, bool has_home, uint64_t late_ms) {
    return gs_timers_delay_expiry(core, cell,
                                  has_home || late_ms < GS_TIMER_OVERDUE_MS ||
                                      core->mono_ms < core->expiries->started_mono_ms + GS_TIMER_OVERDUE_MS);
}

/* Requests the evicted states at the top of the heap. */
static void ask_for_due(struct gs_core *core) {
    const struct gs_expiry_heap *overdue = &core->expiries->overdue;
    for (uint32_t i = 0; core->stats.cold > 0 && i < overdue->count && i < 2 * PER_TICK; i++) {
        if (overdue->items[i].ms <= gs_removal_time_ms(core)) {
            gs_cold_ask(core, overdue->items[i].cell);
        }
    }
}

/* Live queries show an expiry from its announcement on, so that does not wait for an unreachable owner. */
static bool is_left_to_owner(const struct gs_core *core, const struct gs_expiry *expiry, uint64_t late_ms) {
    const struct gs_origin_state *owner = gs_expiry_find_owner(core, &expiry->set.origin);
    return late_ms < GS_EXPIRY_PATIENCE_MS || (owner != NULL && gs_relay_reaches(core, &owner->key));
}

/* Takes a hidden aggregate to its next stage if that is this region's task, or schedules it again. Returns 0, GS_EBUSY,
 * or a failure of the core. */
static int advance_one(struct gs_core *core, struct gs_cell *cell) {
    struct gs_expiry expiry;
    int home = gs_home_load(core, gs_cell_type(cell), gs_cell_id(cell));
    if (cell->aggregate == NULL || home != 0) { /* it is being loaded; an unreadable one must not block others */
        bool unreadable =
            cell->unreadable || (home != 0 && gs_home_record(core, gs_cell_type(cell), gs_cell_id(cell))->unreadable);
        gs_expiry_put(core, cell, gs_removal_time_ms(core) + (unreadable ? REJECTED_MS : LOADING_MS));
        return 0;
    }
    if (!gs_expiry_find(cell, &expiry) ||
        (!cell->announced && (expiry.is_announced || !gs_expiry_has_passed(core, expiry.at_ms)))) {
        return gs_expiry_review(core, cell);
    }
    if (!gs_home_is_here(core, gs_cell_type(cell), gs_cell_id(cell))) { /* only the home deletes it */
        gs_expiry_put(core, cell, gs_removal_time_ms(core) + ELSEWHERE_MS);
        return 0;
    }
    const bool is_owner = gs_expiry_is_owner(core, cell, &expiry);
    const bool is_new = !expiry.is_left && !expiry.is_announced;
    const uint64_t now_ms = gs_removal_time_ms(core);
    const uint64_t late_ms = now_ms - expiry.at_ms;
    if (is_new && !is_owner && is_left_to_owner(core, &expiry, late_ms)) {
        const uint64_t pause_ms = late_ms < GS_EXPIRY_PATIENCE_MS ? GS_EXPIRY_PATIENCE_MS - late_ms : late_ms;
        gs_expiry_put(core, cell, now_ms + (pause_ms < BACKLOG_MS ? pause_ms : BACKLOG_MS));
        return 0;
    }
    if (is_new && awaits_timers(core, cell, gs_home_step_of(core, gs_cell_type(cell)) == GS_HOME_OWNED, late_ms)) {
        gs_expiry_put(core, cell, now_ms + (late_ms < ELSEWHERE_MS ? TIMERS_MS : ELSEWHERE_MS));
        return 0;
    }
    const bool needs_acks = expiry.is_announced || gs_expiry_needs_acks(core, gs_cell_type(cell));
    if (needs_acks && !is_new && !(is_owner && gs_expiry_is_acknowledged(core, cell))) {
        const struct gs_head setter = {.origin = expiry.set.origin, .seq = 1};
        const int error = is_owner ? 0 : gs_vector_set(&core->expiries->acks.foreign, &setter);
        return error != 0 ? error : gs_expiry_await_acks(core, cell, &expiry);
    }
    const int error = needs_acks && is_new ? gs_expiry_announce(core, cell) : gs_expiry_delete(core, cell);
    if (error != 0 && error != GS_EINVAL) {
        return error;
    }
    if (cell->expiry != 0 && !cell->awaits_acks) {
        gs_expiry_put(core, cell, gs_removal_time_ms(core) + REJECTED_MS);
    }
    return 0;
}

/* An announced expiry needs no pause after a start, because it waits for acknowledgments. */
static bool is_due(const struct gs_core *core) {
    const struct gs_expiries *expiries = core->expiries;
    const struct gs_due *first = expiries->overdue.count > 0 ? expiries->overdue.items : NULL;
    return first != NULL && first->ms <= gs_removal_time_ms(core) &&
           (first->cell->announced || core->mono_ms >= expiries->not_before_mono_ms);
}

static void pause_for(struct gs_core *core, uint64_t ms) {
    uint64_t *until_mono_ms = &core->expiries->not_before_mono_ms;
    *until_mono_ms = *until_mono_ms > core->mono_ms + ms ? *until_mono_ms : core->mono_ms + ms;
}

int gs_expiry_tick(struct gs_core *core, struct gs_update *update) {
    (void)update;
    struct gs_expiries *expiries = core->expiries;
    expiries->started_mono_ms = core->mode.waiting_for_peers ? core->mono_ms : expiries->started_mono_ms;
    if (expiries->acks.waiting.count > 0 && core->mono_ms >= expiries->acks.refresh_mono_ms) {
        expiries->acks.refresh_mono_ms = core->mono_ms + ACKS_MS;
        if (gs_expiry_acks_refresh(core) != 0) {
            return GS_ENOMEM;
        }
        gs_expiry_release(core, GS_EXPIRY_HIDE_PER_STEP);
    }
    if (!is_due(core)) {
        return 0;
    }
    if (!gs_writer_may(core, GS_WRITER_EXPIRY)) {
        pause_for(core, core->mode.waiting_for_peers ? START_MS : BUSY_MS);
        return 0;
    }
    ask_for_due(core);
    int error = 0;
    struct gs_time_slice slice = {.clock_us = core->config.busy_us};
    for (int i = 0; error == 0 && i < PER_TICK && is_due(core) && gs_time_slice_continues(&slice); i++) {
        error = advance_one(core, expiries->overdue.items[0].cell);
    }
    if (error == GS_EBUSY) {
        pause_for(core, RETRY_MS);
        return 0;
    }
    return error;
}

/* When the first of the heap is due, monotonic, and no earlier than `not_before_mono_ms`. */
static uint64_t first_due(const struct gs_core *core, const struct gs_expiry_heap *heap, uint64_t not_before_mono_ms) {
    if (heap->count == 0) {
        return UINT64_MAX;
    }
    uint64_t due = heap->items[0].ms;
    uint64_t now_ms = gs_removal_time_ms(core);
    uint64_t next = core->mono_ms + (due > now_ms ? due - now_ms : 0);
    if (due > now_ms && gs_removal_time_is_paused(core)) {
        next = core->mono_ms + BUSY_MS;
    }
    return next > not_before_mono_ms ? next : not_before_mono_ms;
}

uint64_t gs_expiry_hasten(struct gs_core *core) {
    struct gs_expiries *expiries = core->expiries;
    const uint64_t now_ms = gs_removal_time_ms(core);
    const struct gs_due *first = expiries->overdue.count > 0 ? expiries->overdue.items : NULL;
    expiries->not_before_mono_ms = 0;
    if (first != NULL && first->ms <= now_ms + ELSEWHERE_MS &&
        (first->cell->aggregate == NULL || !gs_timers_delay_expiry(core, first->cell, true))) {
        gs_expiry_put(core, first->cell, now_ms);
        return now_ms;
    }
    return expiries->upcoming.count > 0 ? expiries->upcoming.items[0].ms : UINT64_MAX;
}

uint64_t gs_expiry_deadline(const struct gs_core *core) {
    const struct gs_expiries *expiries = core->expiries;
    uint64_t hiding = first_due(core, &expiries->upcoming, 0);
    uint64_t deleting = first_due(core, &expiries->overdue, expiries->not_before_mono_ms);
    if (expiries->acks.waiting.count > 0 && expiries->acks.refresh_mono_ms < deleting) {
        deleting = expiries->acks.refresh_mono_ms > core->mono_ms ? expiries->acks.refresh_mono_ms : core->mono_ms;
    }
    return hiding < deleting ? hiding : deleting;
}

void gs_expiry_close(struct gs_core *core) {
    free(core->expiries->upcoming.items);
    free(core->expiries->overdue.items);
    free(core->expiries->acks.waiting.items);
    gs_vector_close(&core->expiries->acks.running);
    gs_vector_close(&core->expiries->acks.next);
    gs_vector_close(&core->expiries->acks.stable);
    gs_vector_close(&core->expiries->acks.foreign);
    gs_vector_close(&core->expiries->acks.handovers);
    gs_buffer_close(&core->expiries->list);
    *core->expiries = (struct gs_expiries){0};
}
