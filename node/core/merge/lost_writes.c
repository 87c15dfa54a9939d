#include "node/core/merge/lost_writes.h"

#include "node/base/action_type.h"
#include "node/core/closing/lease.h"
#include "node/core/home/home.h"
#include "node/core/merge/private.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/erasure.h"
#include "node/core/state/expiry.h"
#include "node/core/timers/timers.h"
#include "node/model/actor.h"
#include "node/model/ban.h"
#include "node/model/event_types.h"

#include <globalstate/expiry.h>

#include <string.h>

#define LOST "the event was lost in a suspension, and "

struct gs_lost_mark *gs_lost_write_find_mark(const struct gs_core *core, const struct gs_event_change *change) {
    uint8_t key[GS_CELL_KEY_MAX];
    return (struct gs_lost_mark *)gs_table_find(&core->lost_marks->table,
                                                gs_cell_key(change->aggregate_type, change->aggregate_id, key));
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

bool gs_lost_write_is_candidate(const struct gs_event *event) {
    return event->change_count > 0 &&
           (gs_lost_write_is_requested(event) || gs_event_type_has(event->event_type, GS_EVENTS_EXPIRE));
}

/* A version that an interrupted return has skipped must be skipped again. */
static bool needs_mark(const struct gs_event *event) {
    return gs_lost_write_is_candidate(event) || gs_slice_is(event->event_type, GS_SKIP_EVENT_TYPE);
}

void gs_lost_write_add(struct gs_core *core, const struct gs_event *event) {
    const uint32_t count = needs_mark(event) ? event->change_count : 0;
    memcpy(core->lost_marks->table.secret, core->cells.table.secret, sizeof core->cells.table.secret);
    for (uint32_t i = 0; i < count; i++) {
        const struct gs_event_change *on = &event->changes[i];
        struct gs_lost_mark *mark = gs_lost_write_find_mark(core, on);
        if (mark == NULL) {
            mark = gs_arena_alloc(&core->lost_marks->arena, sizeof *mark);
            *mark = (struct gs_lost_mark){.writer = on->delta.origin};
            mark->entry.key = gs_cell_key(on->aggregate_type, on->aggregate_id, mark->key);
            gs_table_insert(&core->lost_marks->table, &mark->entry);
        }
        for (const struct gs_change *it = on->delta.changes; it < on->delta.changes + on->delta.count; it++) {
            mark->is_renewed |= it->path.depth == 1 && gs_slice_is(it->path.names[0], GS_EXPIRY_NAME);
        }
        if (is_rollback(event) && event->clock > mark->rolled_back) {
            mark->rolled_back = event->clock;
        }
    }
}

/* An erasure removes a change's operations, after which the event no longer shows whether it spent anything. */
const char *gs_lost_write_find_obstacle(const struct gs_core *core, const struct gs_event *event) {
    for (uint32_t i = 0; i < event->change_count && !is_erasure(event); i++) {
        const struct gs_event_change *change = &event->changes[i];
        if (gs_lost_write_find_mark(core, change)->rolled_back >= event->clock) {
            return is_rollback(event) ? LOST "is a rollback" : LOST "precedes a lost rollback of its aggregate";
        }
        if (change->delta.erases || gs_erasure_has(core, change->aggregate_type, change->aggregate_id)) {
            return LOST "changes an aggregate that has been erased";
        }
        if (gs_home_type_find(core, change->aggregate_type) != NULL || gs_delta_spends(&change->delta)) {
            return LOST "needs a home or rights that another region has taken over";
        }
        if (is_definition(change)) {
            return LOST "changes a schema, an action or a subscription";
        }
    }
    return NULL;
}

const char *gs_lost_write_explain(const struct gs_core *core, const struct gs_event *event) {
    const char *obstacle = gs_lost_write_find_obstacle(core, event);
    return obstacle != NULL ? obstacle
                            : LOST
               "was not merged: it may build on another lost event, or its aggregate may have expired";
}
