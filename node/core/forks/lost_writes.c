#include "node/core/forks/lost_writes.h"

#include "node/base/action_type.h"
#include "node/core/closing/lease.h"
#include "node/core/home/home.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/state/erasure.h"
#include "node/core/timers/timers.h"
#include "node/model/actor.h"
#include "node/model/ban.h"
#include "node/model/op_properties.h"

#include <globalstate/fields.h>

#include <string.h>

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
    if (gs_type_is_internal(type) || gs_home_names(type, &(struct gs_slice){0})) {
        return is_definition(&event->changes[0]) || gs_slice_is(type, GS_BAN_TYPE) ||
               gs_slice_is(type, GS_ERASED_SUBJECT_TYPE) || gs_slice_is(type, GS_QUARANTINE_TYPE);
    }
    const bool is_by_node = event->actor.length == 0 && !event->idempotency.present && event->event_type.length > 3 &&
                            memcmp(event->event_type.bytes, "gs.", 3) == 0;
    return is_erasure(event) || !(is_by_node || gs_slice_is(event->actor, GS_TIMER_ACTOR));
}

/* An erasure removes a change's operations, after which the event no longer shows whether it spent anything. */
const char *gs_lost_write_find_obstacle(const struct gs_core *core, const struct gs_event *event) {
    for (uint32_t i = 0; i < event->change_count && !is_erasure(event); i++) {
        const struct gs_event_change *change = &event->changes[i];
        if (change->delta.erases || gs_erasure_has(core, change->aggregate_type, change->aggregate_id)) {
            return "the event was lost in a suspension, and changes an aggregate that has been erased";
        }
        if (gs_home_type_find(core, change->aggregate_type) != NULL || gs_delta_spends(&change->delta)) {
            return "the event was lost in a suspension, and needs a home or rights that another region has taken over";
        }
        if (is_definition(change)) {
            return "the event was lost in a suspension, and changes a schema, an action or a subscription";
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

/* An op that cannot be prepared by itself is left to the write, which reports the reason. */
static bool removes_unseen(const struct gs_core *core, const struct gs_aggregate *state, const struct gs_op *op) {
    const struct gs_stamp stamp = {.origin = core->origins.self->origin, .seq = GS_SEQ_MAX};
    struct gs_arena arena = {0};
    struct gs_delta now = {0};
    uint64_t sum = 0;
    const bool is_prepared = gs_aggregate_prepare(state, op, 1, &stamp, "", &arena, &now, &(struct gs_problem){0}) == 0;
    for (uint32_t i = 0; is_prepared && i < now.count; i++) {
        sum += sum_change(core, &now.changes[i]);
    }
    gs_arena_close(&arena);
    return sum != 0 && sum != sum_change(core, op->again);
}

int gs_lost_write_merge(const struct gs_core *core, const struct gs_aggregate *state, gs_hlc clock, struct gs_op *ops,
                        uint32_t *count) {
    uint32_t kept = 0;
    for (uint32_t i = 0; state != NULL && i < *count; i++) {
        gs_origin by;
        if (gs_op_has(ops[i].kind, GS_OPS_REVOKES) && removes_unseen(core, state, &ops[i])) {
            return GS_EVERSIONCONFLICT;
        }
        if (ops[i].kind != GS_OP_SET || gs_aggregate_clock_at(state, &ops[i].path, &by) <= clock || is_own(core, &by)) {
            ops[kept++] = ops[i];
        }
    }
    *count = state != NULL ? kept : *count;
    return 0;
}
