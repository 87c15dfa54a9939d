/* Single events taken out of the middle: the state as it would be without them, and with all others.
 *
 * The aggregate's events are applied again, starting before the first canceled one. A canceled change is omitted, so
 * the values that it replaced keep their dots. If later changes build on it, as they do on amounts and list positions,
 * it is applied and then reversed by an origin that no region has. A later write also replaces the values that its
 * writer would have seen without the canceled events (rollback_supersede.h).
 *
 * An earlier rollback that is still in effect may have cancelled one of the events already. If it cancelled other
 * events too, the event is not cancelled again. Otherwise it is, except for its changes to lists, and the earlier
 * rollback's amounts of bounded counters are given back: a repetition can then still release `once` names. */
#include "node/history/rollback_attempts.h"
#include "node/history/rollback_canceled.h"
#include "node/history/rollback_causality.h"
#include "node/history/rollback_planning.h"
#include "node/model/commands/write.h"
#include "node/model/op_properties.h"

#include <globalstate/leaderboard.h>
#include <globalstate/rights.h>
#include <globalstate/traits.h>
#include <globalstate/whole.h>

#include <stdlib.h>
#include <string.h>

enum {
    PAGE = 128,
    REWRITE_DISTANCE_MAX = 1024 /* changes that are searched after each unset; more than the ops of a client's event */
};

struct event_set {
    struct gs_rollback_event *events; /* in the plan's arena */
    uint32_t count, capacity;
};

struct picking {
    const struct gs_rollback_goal *goal;
    struct event_set undone_alone;       /* by earlier rollbacks that cancel only events of the goal */
    struct event_set undone_with_others; /* by all other earlier rollbacks */
    struct gs_replay replay;
    struct gs_attempts attempts;
    struct gs_causality causality;
    struct gs_vector deferred; /* of each origin, the first event that is canceled or follows a canceled one */
};

static bool is_picked(const struct gs_rollback_goal *goal, const gs_origin *origin, uint64_t seq) {
    bool found = false;
    for (uint32_t i = 0; i < goal->event_count && !found; i++) {
        found = goal->events[i].seq == seq && gs_origin_equal(&goal->events[i].origin, origin);
    }
    return found;
}

static bool contains(const struct event_set *set, const gs_origin *origin, uint64_t seq) {
    return is_picked(&(struct gs_rollback_goal){.events = set->events, .event_count = set->count}, origin, seq);
}

static bool was_undone(const struct picking *picking, const gs_origin *origin, uint64_t seq) {
    return contains(&picking->undone_alone, origin, seq) || contains(&picking->undone_with_others, origin, seq);
}

static int add_to(struct event_set *set, struct gs_arena *arena, const struct gs_rollback_event *event) {
    int error = gs_arena_grow(arena, &set->events, set->count, &set->capacity, 16, sizeof *set->events);
    if (error == 0) {
        set->events[set->count++] = *event;
    }
    return error;
}

/* If the event is a rollback, counts the selected events and the other events that it cancels. */
static void count_cancelled(const struct gs_rollback_goal *goal, const struct gs_event *event, uint32_t *ret_picked,
                            uint32_t *ret_others) {
    struct gs_slice ids = gs_planning_cancels(event);
    struct gs_rollback_event named;
    struct gs_reader reader;
    gs_reader_init(&reader, ids.bytes, ids.length);
    *ret_picked = *ret_others = 0;
    for (uint32_t left = ids.length > 0 ? gs_read_array(&reader, UINT32_MAX) : 0; left > 0; left--) {
        bool picked = gs_rollback_event_parse(gs_read_str(&reader, SIZE_MAX), &named) == 0 &&
                      is_picked(goal, &named.origin, named.seq);
        *(picked ? ret_picked : ret_others) += 1;
    }
}

/* Records what the event has undone, if it is a rollback that no later one has cancelled. Events come newest first. */
static int note_undone(struct gs_planning *planning, struct picking *picking, const struct gs_event *event) {
    const gs_origin *origin = &planning->record.head.origin;
    struct gs_slice ids = gs_planning_cancels(event);
    if (ids.length == 0 || contains(&picking->undone_alone, origin, event->seq) ||
        contains(&picking->undone_with_others, origin, event->seq)) {
        return 0;
    }
    uint32_t picked = 0;
    uint32_t others = 0;
    count_cancelled(picking->goal, event, &picked, &others);
    struct event_set *set = others == 0 ? &picking->undone_alone : &picking->undone_with_others;
    struct gs_rollback_event named;
    struct gs_reader reader;
    int error = 0;
    gs_reader_init(&reader, ids.bytes, ids.length);
    for (uint32_t left = gs_read_array(&reader, UINT32_MAX); error == 0 && left > 0; left--) {
        bool valid = gs_rollback_event_parse(gs_read_str(&reader, SIZE_MAX), &named) == 0;
        error = valid ? add_to(set, &planning->plan->arena, &named) : 0;
    }
    return error;
}

/* The events of the goal that are to be cancelled. */
static int list_remaining(struct gs_arena *arena, const struct picking *picking, struct event_set *ret_remaining) {
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < picking->goal->event_count; i++) {
        const struct gs_rollback_event *event = &picking->goal->events[i];
        bool is_undone = contains(&picking->undone_with_others, &event->origin, event->seq);
        error = is_undone ? 0 : add_to(ret_remaining, arena, event);
    }
    return error;
}

/* Finds the version of the oldest selected event, and records the rollbacks after it. All selected events must be
 * recent. */
static int find_first(struct gs_planning *planning, struct picking *picking, uint64_t *ret_version) {
    struct gs_history_reader *reader = planning->past->reader;
    uint64_t current = planning->plan->current;
    struct gs_history_range range = {.first = current > GS_ROLLBACK_NAMED_MAX ? current - GS_ROLLBACK_NAMED_MAX + 1 : 1,
                                     .last = current,
                                     .descending = true};
    struct gs_history_entry *entries = malloc(PAGE * sizeof *entries);
    uint32_t left = picking->goal->event_count;
    uint32_t count = PAGE;
    int error = entries == NULL ? GS_ENOMEM : 0;
    while (error == 0 && count == PAGE && left > 0) {
        error = reader->methods->entries(reader, planning->type, planning->id, &range, entries, PAGE, &count);
        for (uint32_t i = 0; error == 0 && i < count && left > 0; i++) {
            struct gs_past_record *record = &planning->record;
            error = gs_past_record_load(planning->past, entries[i].position, record, planning->problem);
            uint64_t seq = record->head.first_seq + entries[i].event;
            if (error == 0 && is_picked(picking->goal, &record->head.origin, seq)) {
                *ret_version = entries[i].version;
                left--;
            } else if (error == 0 && entries[i].event < record->head.count) {
                error = note_undone(planning, picking, &record->events[entries[i].event]);
            }
        }
        range.last = error == 0 && count > 0 ? entries[count - 1].version - 1 : range.last;
    }
    free(entries);
    return error == 0 && left > 0
               ? gs_problem_set(planning->problem, GS_ENOTFOUND, "/events",
                                "%u of these events are not among the last %d events of the aggregate", (unsigned)left,
                                GS_ROLLBACK_NAMED_MAX)
               : error;
}

static int spend(struct picking *picking, const struct gs_op *op) {
    struct gs_reader reader;
    gs_reader_init(&reader, op->value.bytes, op->value.length);
    return gs_replay_add(&picking->replay, &op->path, gs_read_int(&reader));
}

static int carry_out(struct gs_planning *planning, struct picking *picking, const struct gs_op *op, gs_hlc clock) {
    struct gs_arena arena = {0};
    struct gs_delta delta;
    const struct gs_stamp stamp = gs_replay_stamp(&picking->replay, clock);
    int error = gs_aggregate_prepare(picking->replay.state, op, 1, &stamp, "", &arena, &delta, planning->problem);
    if (error == GS_ERIGHTS) {
        *planning->problem = (struct gs_problem){0};
        error = gs_replay_drain(&picking->replay, &op->path);
        if (error == 0) {
            error = gs_aggregate_prepare(picking->replay.state, op, 1, &stamp, "", &arena, &delta, planning->problem);
        }
    }
    if (error == GS_EBOUND) {
        *planning->problem = (struct gs_problem){0};
        error = spend(picking, op);
    } else if (error == 0 && delta.count > 0) {
        error = gs_aggregate_apply(picking->replay.state, &delta);
    }
    gs_arena_close(&arena);
    return error;
}

/* Removed increments return as an increment: `to` would replace the member's concurrent scores. */
static int restore_increments(struct gs_planning *planning, struct picking *picking, const struct gs_op *to) {
    uint32_t rank = 0;
    int64_t score = 0;
    int64_t by = 0;
    (void)gs_leaderboard_rank(picking->replay.state, &to->path, to->member, &rank, &score);
    if (!gs_whole_read(to->value, &by) || __builtin_sub_overflow(by, score, &by) || by == 0) {
        return carry_out(planning, picking, to, 1);
    }
    struct gs_buffer value = {0};
    gs_write_int(&value, by);
    const struct gs_op increment = {.kind = GS_OP_SCORE_BY,
                                    .path = to->path,
                                    .member = to->member,
                                    .value = gs_slice_make(value.bytes, value.length)};
    int error = value.failed != 0 ? value.failed : carry_out(planning, picking, &increment, 1);
    gs_buffer_close(&value);
    return error;
}

/* Applies an event and takes its effect back. The stamp is older than any: whatever was written since wins. */
static int apply_and_revert(struct gs_planning *planning, struct picking *picking, const struct gs_delta *delta) {
    struct gs_aggregate *past = gs_aggregate_clone(picking->replay.state, NULL);
    struct gs_arena arena = {0};
    struct gs_op *ops = NULL;
    uint32_t count = 0;
    bool lists_are_undone = contains(&picking->undone_alone, &delta->origin, delta->seq);
    int error = past == NULL       ? GS_ENOMEM
                : lists_are_undone ? gs_aggregate_apply(picking->replay.state, delta)
                                   : gs_replay_apply_canceled(&picking->replay, delta, &arena);
    error = error != 0 ? error : gs_replay_cancel_unsets(&picking->replay, delta);
    if (error == 0) {
        error = gs_planning_invert(planning, picking->replay.state, past, &arena, &ops, &count);
    }
    for (uint32_t i = 0; i < count && error == 0; i++) {
        bool changes_list = gs_op_has(ops[i].kind, GS_OPS_UNDOES_ENTRIES);
        if (ops[i].kind == GS_OP_SCORE_TO && ops[i].reached == 0 && !lists_are_undone) {
            error = restore_increments(planning, picking, &ops[i]);
        } else if (!changes_list || !lists_are_undone) {
            error = carry_out(planning, picking, &ops[i], 1);
        }
    }
    gs_aggregate_free(past);
    gs_arena_close(&arena);
    return error;
}

static int claims_picked(void *context, const gs_origin *origin, gs_point at) {
    return is_picked(context, origin, at.seq);
}

/* True if the change overwrote, removed or was placed next to a canceled change. Renewing presence and trimming a log
 * do not count. */
static bool builds_on(const struct gs_rollback_goal *goal, const struct gs_delta *delta, uint32_t index) {
    const struct gs_delta one = {
        .origin = delta->origin, .seq = delta->seq, .count = 1, .changes = &delta->changes[index]};
    return !gs_op_has(delta->changes[index].kind, GS_OPS_INDEPENDENT) &&
           gs_delta_visit_claims(&one, claims_picked, (void *)goal) != 0;
}

static int is_below_bound(void *context, const struct gs_rights *rights) {
    (void)context;
    return rights->value < rights->bound;
}

/* True if the change spent more of a bounded counter than exists without the canceled events. */
static bool spends_picked(const struct gs_aggregate *state, const struct gs_change *change) {
    return change->kind == GS_OP_INCREMENT_BC && change->by < 0 &&
           gs_aggregate_visit_rights_below(state, &change->path, is_below_bound, NULL) != 0;
}

static bool is_at_or_below(const struct gs_path *path, const struct gs_path *above) {
    bool is_below = path->depth >= above->depth;
    for (uint32_t i = 0; is_below && i < above->depth; i++) {
        is_below = gs_slice_compare(path->names[i], above->names[i]) == 0;
    }
    return is_below;
}

/* True for an unset whose event then writes the field again. */
static bool precedes_rewrite(const struct gs_delta *delta, uint32_t index) {
    const struct gs_change *unset = &delta->changes[index];
    uint32_t end = delta->count - index > REWRITE_DISTANCE_MAX ? index + REWRITE_DISTANCE_MAX : delta->count;
    for (uint32_t i = index + 1; i < end; i++) {
        if (delta->changes[i].kind != GS_OP_UNSET && is_at_or_below(&delta->changes[i].path, &unset->path)) {
            return true;
        }
    }
    return false;
}

/* An unset also removes the amounts by which canceled events changed the bounded counters at its path. */
static int drop_counters(struct picking *picking, const struct gs_delta *delta, bool before_event) {
    int error = 0;
    for (uint32_t i = 0; i < delta->count && error == 0; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (change->kind == GS_OP_UNSET &&
            (builds_on(picking->goal, delta, i) || gs_places_overlap(&picking->attempts.unset, change)) &&
            precedes_rewrite(delta, i) == before_event) {
            error = before_event ? gs_replay_prepare_drop(&picking->replay, delta, i)
                                 : gs_replay_drop_counters(&picking->replay, &change->path);
        }
    }
    return error;
}

static int copy_emptied_counters(struct picking *picking, const struct gs_delta *delta) {
    const struct gs_aggregate *actual = picking->attempts.actual;
    int error = 0;
    for (uint32_t i = 0; actual != NULL && i < delta->count + delta->attempt_count && error == 0; i++) {
        const struct gs_change *change = i < delta->count ? &delta->changes[i] : &delta->attempts[i - delta->count];
        if (change->kind == GS_OP_UNSET && gs_places_overlap(&picking->attempts.written, change)) {
            error = gs_replay_copy_emptied(&picking->replay, actual, delta, change);
        }
    }
    return error;
}

/* A region that gives up its share asks for nothing, so that is not done once more. */
static int keep_spent(struct picking *picking, const struct gs_delta *delta) {
    bool revived = false;
    int error = gs_attempts_apply(&picking->attempts, &picking->replay, delta, NULL, &revived);
    return error != 0 ? error : gs_replay_correct_drops(&picking->replay, delta, true);
}

/* An event that stays. An earlier rollback and its events neutralize each other, so they remove no restored values
 * unless they build on a canceled event. */
static int keep(struct gs_planning *planning, struct picking *picking, const struct gs_delta *delta, bool is_rollback,
                bool *ret_builds) {
    static const struct gs_seen nothing = {.events = NULL};
    const bool is_undone = was_undone(picking, &delta->origin, delta->seq);
    const struct gs_seen *seen = NULL;
    struct gs_delta staying = *delta;
    bool builds = false;
    staying.attempt_count = is_undone ? 0 : delta->attempt_count;
    for (uint32_t i = 0; i < delta->count && !builds; i++) {
        builds = builds_on(picking->goal, delta, i);
    }
    int error = gs_places_overlap_delta(&picking->attempts.written, &staying)
                    ? gs_causality_find(&picking->causality, planning->past->reader, &planning->record, delta, &seen)
                    : 0;
    const bool removes = seen != NULL && (builds || !(is_undone || is_rollback));
    seen = seen != NULL && !removes ? &nothing : seen;
    error = error != 0 || !is_undone ? error : gs_attempts_note_undone(&picking->attempts, &picking->replay, delta);
    error = error != 0 || !removes ? error : drop_counters(picking, delta, true);
    error = error != 0 ? error : gs_attempts_apply(&picking->attempts, &picking->replay, &staying, seen, ret_builds);
    for (uint32_t i = 0; i < delta->count && error == 0 && !*ret_builds; i++) {
        *ret_builds = builds || spends_picked(picking->replay.state, &delta->changes[i]);
    }
    error = error != 0 || !removes ? error : drop_counters(picking, delta, false);
    error = error != 0 ? error : gs_replay_correct_drops(&picking->replay, delta, false);
    error = error != 0 || !removes || is_undone || is_rollback ? error : copy_emptied_counters(picking, delta);
    return error != 0 || seen == NULL
               ? error
               : gs_causality_add(&picking->causality, &planning->record, delta, &picking->replay, false);
}

static int replay(struct gs_planning *planning, uint64_t version, const struct gs_event *event, void *context) {
    struct picking *picking = context;
    struct gs_rollback_plan *plan = planning->plan;
    const struct gs_delta *delta = gs_planning_delta(planning, event);
    if (is_picked(picking->goal, &planning->record.head.origin, event->seq)) {
        int error = gs_attempts_cancel(&picking->attempts, &picking->replay, delta);
        error = error != 0 ? error : gs_planning_note_seasons(planning, delta);
        error = error != 0 ? error : apply_and_revert(planning, picking, delta);
        error = error != 0 ? error
                           : gs_causality_add(&picking->causality, &planning->record, delta, &picking->replay, true);
        return error != 0 ? error : gs_planning_name(planning, version, event, &plan->cancelled[plan->count++]);
    }
    bool builds = false;
    uint32_t picked = 0;
    uint32_t others = 0;
    count_cancelled(picking->goal, event, &picked, &others);
    plan->repeats = plan->repeats || picked > 0;
    bool is_spent = gs_slice_is(event->event_type, GS_SPENT_EVENT_TYPE);
    int error = is_spent ? keep_spent(picking, delta) : keep(planning, picking, delta, picked + others > 0, &builds);
    /* An earlier rollback of only selected events has already reverted them. Reverting twice is harmless, except for
     * amounts of bounded counters, which are therefore returned. */
    error = error == 0 && picked > 0 && others == 0 ? gs_replay_give_back(&picking->replay, delta) : error;
    return error != 0 || !builds
               ? error
               : gs_planning_name(planning, version, event, &plan->dependents[plan->dependent_count++]);
}

static int replay_concurrent(struct gs_planning *planning, uint64_t version, const struct gs_event *event,
                             void *context) {
    struct picking *picking = context;
    const struct gs_delta *delta = gs_planning_delta(planning, event);
    const struct gs_seen *seen = NULL;
    if (gs_vector_seq(&picking->deferred, &delta->origin) != 0) {
        return 0;
    }
    const bool is_canceled = is_picked(picking->goal, &delta->origin, delta->seq);
    int error = is_canceled
                    ? gs_causality_add(&picking->causality, &planning->record, delta, &picking->replay, true)
                    : gs_causality_find(&picking->causality, planning->past->reader, &planning->record, delta, &seen);
    if (error != 0) {
        return error;
    }
    if (is_canceled || seen != NULL || gs_delta_visit_claims(delta, gs_point_reaches_first, &picking->deferred) != 0) {
        return gs_vector_set(&picking->deferred, &(struct gs_head){.origin = delta->origin, .seq = delta->seq});
    }
    return replay(planning, version, event, picking);
}

static int replay_deferred(struct gs_planning *planning, uint64_t version, const struct gs_event *event,
                           void *context) {
    struct picking *picking = context;
    return gs_point_reaches_first(&picking->deferred, &planning->record.head.origin, (gs_point){.seq = event->seq})
               ? replay(planning, version, event, picking)
               : 0;
}

/* Concurrent events come first, so that a reversal cannot restore an amount that one of them removes. */
static int replay_all(struct gs_planning *planning, struct picking *picking, uint64_t first) {
    int error = gs_planning_walk(planning, first, planning->plan->current, replay_concurrent, picking);
    gs_causality_close(&picking->causality);
    error = error != 0 ? error : gs_planning_walk(planning, first, planning->plan->current, replay_deferred, picking);
    gs_causality_close(&picking->causality);
    gs_vector_close(&picking->deferred);
    return error;
}

static int build_target(struct gs_planning *planning, const struct gs_rollback_goal *goal, bool may_widen);

/* Applies the part of `op` that concerns the values that the canceled events wrote. */
static int apply_to_values(struct gs_planning *planning, struct picking *picking, const struct gs_op *op) {
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < picking->attempts.values.count; i++) {
        const struct gs_op *place = &picking->attempts.values.items[i];
        const struct gs_change written = {
            .kind = place->kind, .path = place->path, .member = place->member, .value = place->value};
        const struct gs_op part = op->kind == GS_OP_UNSET ? gs_change_removal(&written) : *op;
        if (gs_op_overlaps(op, &written) && gs_op_is_idempotent((int)op->kind) &&
            carry_out(planning, picking, &part, 1) == GS_ENOMEM) {
            error = GS_ENOMEM;
        }
    }
    return error;
}

static int add_once(struct event_set *set, struct gs_arena *arena, const struct gs_rollback_event *event) {
    return contains(set, &event->origin, event->seq) ? 0 : add_to(set, arena, event);
}

struct widening {
    const struct gs_places *values;
    struct event_set canceled; /* by the goal, and by the rollbacks that are in effect */
    uint32_t found;            /* of those */
    struct event_set omitted;  /* those events and rollbacks, as far as they concern `values` */
};

/* Events come newest first. */
static int widen(struct gs_planning *planning, uint64_t version, const struct gs_event *event, void *context) {
    struct widening *widening = context;
    struct gs_arena *arena = &planning->plan->arena;
    struct gs_rollback_event named = {.origin = planning->record.head.origin, .seq = event->seq};
    const bool is_canceled = contains(&widening->canceled, &named.origin, named.seq);
    const struct gs_slice ids = is_canceled ? (struct gs_slice){0} : gs_planning_cancels(event);
    const bool matters = (is_canceled || ids.length > 0) &&
                         gs_places_overlap_delta(widening->values, gs_planning_delta(planning, event));
    struct gs_reader reader;
    (void)version;
    widening->found += is_canceled;
    int error = matters ? add_once(&widening->omitted, arena, &named) : 0;
    gs_reader_init(&reader, ids.bytes, ids.length);
    for (uint32_t left = ids.length > 0 ? gs_read_array(&reader, UINT32_MAX) : 0; error == 0 && left > 0; left--) {
        if (gs_rollback_event_parse(gs_read_str(&reader, SIZE_MAX), &named) == 0) {
            error = add_once(&widening->canceled, arena, &named);
            error = error == 0 && matters ? add_once(&widening->omitted, arena, &named) : error;
        }
    }
    return error;
}

static int list_omitted(struct gs_planning *planning, const struct picking *picking, struct event_set *ret_omitted) {
    struct widening widening = {.values = &picking->attempts.values};
    const uint64_t current = planning->plan->current;
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < picking->goal->event_count; i++) {
        error = add_to(&widening.canceled, &planning->plan->arena, &picking->goal->events[i]);
        error = error != 0 ? error : add_to(&widening.omitted, &planning->plan->arena, &picking->goal->events[i]);
    }
    for (uint64_t back = 0;
         error == 0 && back < current && back < GS_ROLLBACK_NAMED_MAX && widening.found < widening.canceled.count;
         back++) {
        error = gs_planning_walk(planning, current - back, current - back, widen, &widening);
    }
    *ret_omitted = widening.omitted;
    return error;
}

/* An earlier rollback may have restored a value that is canceled now, canceled its predecessor, or missed one
 * that had not arrived. Such values are taken from a replay without that rollback and its events, if the history still
 * allows one. */
static int recompute_values(struct gs_planning *planning, struct picking *picking) {
    struct gs_rollback_plan plan = {.current = planning->plan->current};
    struct gs_problem problem = {0};
    struct gs_planning wider = {
        .past = planning->past, .type = planning->type, .id = planning->id, .plan = &plan, .problem = &problem};
    struct event_set omitted = {0};
    int error = list_omitted(&wider, picking, &omitted);
    if (error == 0 && omitted.count > picking->goal->event_count) {
        error = build_target(&wider, &(struct gs_rollback_goal){.events = omitted.events, .event_count = omitted.count},
                             false);
        error = error != 0 ? error
                           : gs_planning_invert(&wider, picking->replay.state, plan.target, &plan.arena, &plan.ops,
                                                &plan.op_count);
    }
    for (uint32_t i = 0; error == 0 && i < plan.op_count; i++) {
        error = apply_to_values(&wider, picking, &plan.ops[i]);
    }
    gs_past_record_close(&wider.record);
    gs_rollback_plan_close(&plan);
    return error == GS_ENOTFOUND || error == GS_EGONE || error == GS_ETYPE || error == GS_EOVERFLOW ? 0 : error;
}

static int build_target(struct gs_planning *planning, const struct gs_rollback_goal *goal, bool may_widen) {
    struct gs_rollback_plan *plan = planning->plan;
    struct picking picking = {.goal = goal};
    struct event_set events = {0};
    uint64_t first = 0;
    plan->picks = true;
    plan->cancelled = gs_arena_alloc(&plan->arena, goal->event_count * sizeof *plan->cancelled);
    plan->dependents = gs_arena_alloc(&plan->arena, GS_ROLLBACK_NAMED_MAX * sizeof *plan->dependents);
    int error = plan->cancelled == NULL || plan->dependents == NULL ? GS_ENOMEM : 0;
    error = error == 0 ? find_first(planning, &picking, &first) : error;
    error = error == 0 ? list_remaining(&plan->arena, &picking, &events) : error;
    const struct gs_rollback_goal remaining = {.events = events.events, .event_count = events.count};
    picking.goal = &remaining;
    error = error == 0 ? gs_planning_rebuild(planning, first - 1, &plan->target) : error;
    picking.replay = (struct gs_replay){.state = plan->target, .arena = &plan->arena};
    error = error == 0 ? replay_all(planning, &picking, first) : error;
    if (error == 0 && may_widen && picking.attempts.values.count > 0 &&
        picking.undone_alone.count + picking.undone_with_others.count > 0) {
        error = recompute_values(planning, &picking);
    }
    gs_attempts_close(&picking.attempts);
    return error;
}

int gs_planning_pick(struct gs_planning *planning, const struct gs_rollback_goal *goal) {
    struct gs_rollback_plan *plan = planning->plan;
    int error = gs_planning_rebuild(planning, plan->current, &plan->before);
    error = error == 0 ? build_target(planning, goal, true) : error;
    return error == 0
               ? gs_planning_invert(planning, plan->before, plan->target, &plan->arena, &plan->ops, &plan->op_count)
               : error;
}

int gs_planning_apply_op(struct gs_replay *replay, const struct gs_op *op, gs_hlc clock, struct gs_problem *problem) {
    struct gs_planning planning = {.problem = problem};
    struct picking picking = {.replay = *replay};
    int error = carry_out(&planning, &picking, op, clock);
    *replay = picking.replay;
    return error;
}
