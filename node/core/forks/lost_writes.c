#include "node/core/forks/lost_writes.h"

#include "node/base/action_type.h"
#include "node/core/closing/lease.h"
#include "node/core/forks/private.h"
#include "node/core/home/home.h"
#include "node/core/log/base.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/erasure.h"
#include "node/core/state/expiry.h"
#include "node/core/state/expiry_races.h"
#include "node/core/timers/timers.h"
#include "node/model/actor.h"
#include "node/model/ban.h"
#include "node/model/event_types.h"
#include "node/model/op_properties.h"

#include <globalstate/expiry.h>
#include <globalstate/fields.h>
#include <globalstate/seasons.h>
#include <globalstate/whole.h>

#include <string.h>

#define LOST "the event was lost in a suspension, and "
static const char needs_rights[] = LOST "needs a home or rights that another region has taken over";

static struct gs_lost_mark *find_mark(const struct gs_core *core, const struct gs_event_change *on) {
    uint8_t key[GS_CELL_KEY_MAX];
    return (struct gs_lost_mark *)gs_table_find(&core->import->marks,
                                                gs_cell_key(on->aggregate_type, on->aggregate_id, key));
}

static bool is_rollback(const struct gs_event *event) {
    return gs_slice_is(event->event_type, GS_ROLLBACK_EVENT_TYPE);
}

static bool is_erasure(const struct gs_event *event) {
    return event->change_count == 2 && gs_slice_is(event->changes[1].aggregate_type, GS_ERASURE_TYPE);
}

/* A subscription's progress has at most two members, and its loss only repeats deliveries. */
static bool is_definition(const struct gs_event_change *change) {
    const struct gs_delta *delta = &change->delta;
    return gs_slice_is(change->aggregate_type, GS_SCHEMA_TYPE) || gs_slice_is(change->aggregate_type, GS_ACTION_TYPE) ||
           (gs_slice_is(change->aggregate_type, GS_SUBSCRIPTION_TYPE) && delta->count > 0 &&
            (delta->count > 2 || delta->changes[0].kind == GS_OP_UNSET));
}

bool gs_lost_write_is_requested(const struct gs_event *event) {
    const struct gs_slice type = event->changes[0].aggregate_type;
    if (!is_rollback(event) && (gs_type_is_internal(type) || gs_home_names(type, &(struct gs_slice){0}))) {
        return is_definition(&event->changes[0]) || gs_slice_is(type, GS_BAN_TYPE) ||
               gs_slice_is(type, GS_ERASED_SUBJECT_TYPE) || gs_slice_is(type, GS_QUARANTINE_TYPE);
    }
    return gs_event_type_has(event->event_type, GS_EVENTS_REQUESTED) && !gs_slice_is(event->actor, GS_TIMER_ACTOR);
}

int gs_lost_write_add(struct gs_core *core, const struct gs_event *event) {
    const bool is_asked = gs_lost_write_is_requested(event);
    const uint32_t count = is_asked || gs_slice_is(event->event_type, GS_EXPIRED_EVENT_TYPE) ? event->change_count : 0;
    for (const struct gs_event_change *on = event->changes; on < event->changes + count; on++) {
        struct gs_lost_mark *mark = find_mark(core, on);
        if (mark == NULL && (mark = gs_arena_alloc(&core->import->arena, sizeof *mark)) != NULL) {
            *mark = (struct gs_lost_mark){0};
            mark->entry.key = gs_cell_key(on->aggregate_type, on->aggregate_id, mark->key);
            mark = gs_table_insert(&core->import->marks, &mark->entry) == 0 ? mark : NULL;
        }
        if (mark == NULL) {
            return GS_ENOMEM;
        }
        mark->rolled_back = is_rollback(event) ? event->clock : mark->rolled_back;
        mark->rescheduled = is_asked && gs_delta_changes_expiry(&on->delta) ? event->clock : mark->rescheduled;
        mark->ended = is_asked ? mark->ended : event->clock;
    }
    return 0;
}

void gs_lost_write_list(const struct gs_core *core, const struct gs_event *event, uint32_t note, const char *reason) {
    for (const struct gs_event_change *on = event->changes; on < event->changes + event->change_count; on++) {
        const struct gs_cell *cell = gs_cell_find(core, on->aggregate_type, on->aggregate_id);
        struct gs_lost_mark *mark = find_mark(core, on);
        for (const struct gs_change *it = on->delta.changes; it < on->delta.changes + on->delta.count; it++) {
            const bool removes = it->kind == GS_OP_UNSET || it->kind == GS_OP_RESET;
            if ((it->kind == GS_OP_SET && (cell == NULL || !cell->listed)) ||
                (removes && (reason != needs_rights || it->path.depth == 0))) {
                mark->blocked = note + 1;
            }
            mark->tail = it->kind == GS_OP_INSERT ? (gs_dot){0} : mark->tail;
        }
    }
}

/* An erasure removes a change's operations, after which the event no longer shows whether it spent anything. */
const char *gs_lost_write_find_obstacle(const struct gs_core *core, const struct gs_event *event, uint32_t note) {
    for (uint32_t i = 0; i < event->change_count && !is_erasure(event); i++) {
        const struct gs_event_change *change = &event->changes[i];
        if (find_mark(core, change)->rolled_back >= event->clock) {
            return is_rollback(event) ? LOST "is a rollback" : LOST "precedes a lost rollback of its aggregate";
        }
        if (change->delta.erases || gs_erasure_has(core, change->aggregate_type, change->aggregate_id)) {
            return LOST "changes an aggregate that has been erased";
        }
        if (gs_home_type_find(core, change->aggregate_type) != NULL || gs_delta_spends(&change->delta)) {
            return needs_rights;
        }
        if (is_definition(change)) {
            return LOST "changes a schema, an action or a subscription";
        }
        if (find_mark(core, change)->blocked == note + 1) {
            return LOST "may build on an earlier listed event of its aggregate";
        }
    }
    return NULL;
}

/* This region's own values come from the lost events before this one, although their timestamps are later. */
static bool is_own(const struct gs_core *core, const gs_origin *origin) {
    const struct gs_origin_state *state = gs_registry_find(core, origin);
    return state != NULL && memcmp(&state->key, &core->config.keys.public_key, sizeof state->key) == 0;
}

/* Returns a checksum of the other regions' values among those that are removed, or 0 if there are none. */
static uint64_t sum_removed(const struct gs_core *core, const struct gs_cleared *removed) {
    uint64_t sum = 0;
    for (uint32_t i = 0; i < removed->dot_count + removed->mark_count; i++) {
        const gs_dot dot = i < removed->mark_count ? (gs_dot){removed->marks[i].origin, removed->marks[i].at}
                                                   : removed->dots[i - removed->mark_count];
        uint64_t factor = 0;
        memcpy(&factor, dot.origin.bytes, sizeof factor);
        sum += is_own(core, &dot.origin) ? 0 : (factor | 1) * dot.at.seq;
    }
    for (uint32_t i = 0; i < removed->child_count; i++) {
        sum += sum_removed(core, &removed->children[i]);
    }
    return sum;
}

static uint64_t sum_change(const struct gs_core *core, const struct gs_change *change) {
    return sum_removed(core, &(struct gs_cleared){.dots = change->dots, .dot_count = change->dot_count}) +
           sum_removed(core, &(struct gs_cleared){.marks = change->marks, .mark_count = change->mark_count}) +
           sum_removed(core, &(struct gs_cleared){.children = change->cleared, .child_count = change->cleared_count});
}

/* Returns false if the op cannot be prepared by itself. Adds the checksum of what it would remove to `*sum`. */
static bool rehearse(const struct gs_core *core, const struct gs_aggregate *state, const struct gs_op *op,
                     uint64_t *sum) {
    const struct gs_stamp stamp = {.origin = core->origins.self->origin, .seq = GS_SEQ_MAX};
    struct gs_arena arena = {0};
    struct gs_delta now = {0};
    const bool is_prepared = gs_aggregate_prepare(state, op, 1, &stamp, "", &arena, &now, &(struct gs_problem){0}) == 0;
    for (uint32_t i = 0; is_prepared && i < now.count; i++) {
        *sum += sum_change(core, &now.changes[i]);
    }
    gs_arena_close(&arena);
    return is_prepared;
}

/* Puts an insertion next to the element on which it hung. Returns false if the list lacks that element. */
static bool place(const struct gs_core *core, const struct gs_aggregate *state, struct gs_lost_mark *mark,
                  const struct gs_delta *delta, struct gs_op *op) {
    const struct gs_list_anchor *anchor = op->again->anchor != NULL ? op->again->anchor : &(struct gs_list_anchor){0};
    const bool continues = anchor->side == GS_LIST_AFTER && gs_dot_compare(&anchor->dot, &mark->tail) == 0;
    op->position = continues ? mark->position : anchor->side == GS_LIST_AFTER;
    const gs_dot *base = anchor->side != GS_LIST_START ? &anchor->dot : NULL;
    op->ids = mark->base = continues ? mark->base
                           : base    ? gs_arena_copy(&core->import->arena, base, sizeof *base)
                                     : NULL;
    mark->tail = (gs_dot){delta->origin, {delta->seq, gs_change_last_index(op->again)}};
    mark->position =
        op->ids != NULL && op->position == 0 ? 0 : op->position + mark->tail.at.index - op->again->index + 1;
    return continues || anchor->side == GS_LIST_START ||
           (op->ids != NULL && state != NULL && rehearse(core, state, op, &(uint64_t){0}));
}

const char *gs_lost_write_merge(const struct gs_core *core, const struct gs_aggregate *state,
                                const struct gs_event_change *on, struct gs_op *ops, uint32_t *count) {
    const struct gs_cell *cell = gs_cell_find(core, on->aggregate_type, on->aggregate_id);
    const gs_hlc clock = on->delta.clock;
    struct gs_lost_mark *mark = find_mark(core, on);
    struct gs_expiry expiry;
    uint32_t kept = 0;
    /* A deletion that came with a snapshot was not noticed, and may have been one on expiry. */
    if (state != NULL &&
        (mark->expired > clock || (!cell->listed && cell->updated > gs_hlc_observe(clock, mark->applied)) ||
         (gs_aggregate_expiry(state, &expiry) && expiry.at_ms > gs_hlc_ms(clock) &&
          gs_expiry_has_passed(core, expiry.at_ms)))) {
        return LOST "changes an aggregate that has expired or was deleted since";
    }
    /* A snapshot does not show whether other regions have postponed the expiry, or created the aggregate again. */
    mark->updated = mark->updated != 0 ? mark->updated : cell != NULL ? cell->updated : 1;
    if (gs_base_position(core) > 0 && mark->updated > clock &&
        (mark->ended > clock || gs_expiry_has_passed(core, gs_expiry_list_find(core, cell, false)))) {
        return LOST "changes an aggregate that may have expired and been created again";
    }
    for (struct gs_op *op = ops; op < ops + *count; op++) {
        const struct gs_season season = {.path = op->path, .number = op->again->season};
        gs_origin by;
        uint64_t sum = 0;
        int64_t at_ms = 0;
        if (state != NULL && op->member.length > 0 && op->kind != GS_OP_STRIKE && gs_season_is_over(&season, state)) {
            return LOST "changes a season that has ended";
        }
        if (mark->rescheduled > clock && op->path.depth == 1 && gs_slice_is(op->path.names[0], GS_EXPIRY_NAME) &&
            gs_whole_read(op->value, &at_ms) && gs_expiry_has_passed(core, (uint64_t)at_ms)) {
            return LOST "sets an expiry time that has passed, and that a later event replaced";
        }
        if (state != NULL && op->again->kind == GS_OP_GRANT && op->initial > op->bound &&
            gs_aggregate_field(state, &op->path, NULL) != 0) {
            return LOST "creates a bounded counter that was created since";
        }
        if (op->kind == GS_OP_INSERT && !place(core, state, mark, &on->delta, op)) {
            return LOST "inserts next to a list element that is gone or was lost too";
        }
        if (state != NULL && gs_op_has(op->kind, GS_OPS_REVOKES) && rehearse(core, state, op, &sum) && sum != 0 &&
            sum != sum_change(core, op->again)) {
            return LOST "would remove values that were written since";
        }
        op->placed = op->kind == GS_OP_APPEND && op->placed == 0 ? clock : op->placed;
        if (state == NULL || op->kind != GS_OP_SET || gs_aggregate_clock_at(state, &op->path, &by) <= clock ||
            is_own(core, &by)) {
            ops[kept++] = *op;
        }
    }
    *count = kept;
    return NULL;
}
