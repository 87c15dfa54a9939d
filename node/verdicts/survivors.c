#include "node/verdicts/survivors.h"

#include "node/history/rollback_canceled.h"
#include "node/history/rollback_planning.h"
#include "node/model/commands/write.h"
#include "node/model/op_properties.h"

enum { PAGE = 128 };

bool gs_delta_precedes(const struct gs_delta *a, const struct gs_delta *b) {
    return a->clock != b->clock ? a->clock < b->clock : gs_origin_compare(&a->origin, &b->origin) < 0;
}

/* True if later changes of the same origin carry its amount, or are placed beside it. An amount under a `once` name is
 * not: it must still count if an event that stays has the same name, as every creation has for `initial`. */
static bool is_built_upon(const struct gs_change *change) {
    if (change->kind == GS_OP_INCREMENT_ONCE) {
        return change->member.length == 0; /* it takes other increments back */
    }
    return gs_op_has(change->kind, GS_OPS_CONTINUED);
}

int gs_survivors_apply_op(struct gs_survivors *survivors, const struct gs_op *op, gs_hlc clock) {
    struct gs_problem problem = {0};
    int error = gs_planning_apply_op(&survivors->replay, op, clock, &problem);
    return error == GS_ENOMEM ? error : 0;
}

/* The reversal is stamped before every event, so that whatever is written later wins. */
static int apply_and_reverse(struct gs_survivors *survivors, const struct gs_delta *delta, struct gs_arena *arena) {
    struct gs_aggregate *before = gs_aggregate_clone(survivors->replay.state, NULL);
    struct gs_problem problem = {0};
    struct gs_op *ops = NULL;
    uint32_t count = 0;
    int error = before == NULL ? GS_ENOMEM : gs_aggregate_apply(survivors->replay.state, delta);
    error = error != 0 ? error : gs_replay_retract(&survivors->replay, delta);
    error = error != 0 ? error : gs_aggregate_inverse(survivors->replay.state, before, arena, &ops, &count, &problem);
    for (uint32_t i = 0; error == 0 && i < count; i++) {
        error = gs_survivors_apply_op(survivors, &ops[i], 1);
    }
    gs_aggregate_free(before);
    return error == GS_ENOMEM ? error : 0;
}

static int exclude(struct gs_survivors *survivors, const struct gs_delta *delta) {
    struct gs_arena arena = {0};
    struct gs_change *changes = gs_arena_alloc(&arena, delta->count * sizeof *changes + 1);
    struct gs_delta part = *delta;
    int error = changes == NULL ? GS_ENOMEM : 0;
    part.changes = changes;
    part.count = 0;
    for (uint32_t i = 0; error == 0 && i < delta->count; i++) {
        if (is_built_upon(&delta->changes[i])) {
            changes[part.count++] = delta->changes[i];
        }
    }
    if (error == 0) {
        error = part.count > 0 ? apply_and_reverse(survivors, &part, &arena)
                               : gs_aggregate_apply(survivors->replay.state, &part);
    }
    gs_arena_close(&arena);
    return error;
}

static int note_aware(struct gs_survivors *survivors, const struct gs_delta *delta) {
    const struct gs_head first = {.origin = delta->origin, .seq = delta->seq};
    return gs_vector_seq(&survivors->aware, &delta->origin) == 0 ? gs_vector_set(&survivors->aware, &first) : 0;
}

static bool is_aware(struct gs_survivors *survivors, const struct gs_delta *delta) {
    return survivors->aware.count > 0 && (gs_vector_seq(&survivors->aware, &delta->origin) != 0 ||
                                          gs_delta_visit_claims(delta, gs_point_reaches_first, &survivors->aware) != 0);
}

int gs_survivors_adapt(struct gs_survivors *survivors, struct gs_arena *arena, struct gs_delta *delta) {
    if (!is_aware(survivors, delta)) {
        return 0;
    }
    struct gs_vector events = {0};
    struct gs_places earlier = {0}; /* The state lacks what the event itself writes before a removal. */
    struct gs_change *changes = gs_arena_copy(arena, delta->changes, delta->count * sizeof *changes);
    int error = changes == NULL ? GS_ENOMEM : gs_vector_copy(&events, &survivors->replaced);
    error = error != 0 ? error : gs_seen_add_claims(&events, delta);
    for (uint32_t i = 0; error == 0 && i < delta->count; i++) {
        if (gs_op_only_removes(changes[i].kind) && gs_places_overlap(&survivors->attempts.written, &changes[i]) &&
            !gs_places_overlap(&earlier, &changes[i])) {
            error =
                gs_replay_widen_removal(&survivors->replay, &(struct gs_seen){.events = &events}, arena, &changes[i]);
        }
        error = error != 0 ? error : gs_places_add(&earlier, arena, &changes[i]);
    }
    delta->changes = error == 0 ? changes : delta->changes;
    gs_vector_close(&events);
    return error;
}

/* A writer that knew of an excluded change did not see what that had replaced, so its event replaces that too. */
static int include(struct gs_survivors *survivors, const struct gs_delta *delta) {
    bool aware = is_aware(survivors, delta);
    int error = aware ? note_aware(survivors, delta) : 0;
    for (uint32_t i = 0; aware && error == 0 && i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (change->kind == GS_OP_UNSET && gs_places_overlap(&survivors->attempts.written, change)) {
            error = gs_replay_drop_counters(&survivors->replay, &change->path) == GS_ENOMEM ? GS_ENOMEM : 0;
        }
    }
    const struct gs_seen seen = {.events = &survivors->replaced, .is_assumed = !aware};
    error =
        error != 0 ? error : gs_attempts_apply(&survivors->attempts, &survivors->replay, delta, &seen, &(bool){false});
    error = error != 0 ? error : gs_replay_correct_drops(&survivors->replay, delta, false);
    return error == GS_ENOMEM ? error : 0;
}

static bool is_excluded(const struct gs_exclusion *exclusion, const gs_origin *origin, uint64_t seq) {
    for (uint32_t i = 0; i < exclusion->count; i++) {
        const struct gs_event_name *name = &exclusion->violation_set[i]->event;
        if (name->seq == seq && gs_origin_equal(&name->origin, origin)) {
            return true;
        }
    }
    return false;
}

static bool has_grant(const struct gs_delta *delta, const struct gs_change *grant) {
    const struct gs_op place = {.kind = grant->kind, .path = grant->path};
    for (uint32_t i = 0; grant->kind == GS_OP_INCREMENT_ONCE && grant->member.length > 0 && i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (change->kind == grant->kind && gs_slice_compare(change->member, grant->member) == 0 &&
            gs_op_overlaps(&place, change)) {
            return true;
        }
    }
    return false;
}

static int include_without_grants(struct gs_survivors *survivors, const struct gs_delta *delta,
                                  const struct gs_delta *grants) {
    struct gs_arena arena = {0};
    struct gs_change *changes = gs_arena_alloc(&arena, delta->count * sizeof *changes + 1);
    struct gs_delta part = *delta;
    part.changes = changes;
    part.count = 0;
    for (uint32_t i = 0; changes != NULL && i < delta->count; i++) {
        if (!has_grant(grants, &delta->changes[i])) {
            changes[part.count++] = delta->changes[i];
        }
    }
    int error = changes != NULL ? include(survivors, &part) : GS_ENOMEM;
    gs_arena_close(&arena);
    return error;
}

/* True for a rollback that cancels excluded violations and nothing else. */
static bool cancels_excluded(struct gs_survivors *survivors, const struct gs_exclusion *exclusion,
                             const struct gs_event *event) {
    struct gs_slice ids = exclusion->count > 0 ? gs_planning_cancels(event) : (struct gs_slice){0};
    struct gs_reader reader;
    gs_reader_init(&reader, ids.bytes, ids.length);
    uint32_t count = ids.length > 0 ? gs_read_array(&reader, UINT32_MAX) : 0;
    uint32_t excluded = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct gs_rollback_event named;
        excluded += gs_rollback_event_parse(gs_read_str(&reader, SIZE_MAX), &named) == 0 &&
                    is_excluded(exclusion, &named.origin, named.seq);
    }
    survivors->met_rollback = survivors->met_rollback || excluded > 0;
    return count > 0 && excluded == count;
}

/* True if a region gives up its share of a bounded counter because an excluded event dropped the counter. */
static bool follows_excluded_drop(const struct gs_survivors *survivors, const struct gs_event *event,
                                  const struct gs_delta *delta) {
    bool is_spent = delta->count > 0 && gs_slice_is(event->event_type, GS_SPENT_EVENT_TYPE);
    return is_spent && gs_places_overlap(&survivors->attempts.unset, &delta->changes[0]);
}

int gs_survivors_apply(struct gs_survivors *survivors, const struct gs_exclusion *exclusion,
                       const struct gs_event *event, const struct gs_delta *delta) {
    if (!is_excluded(exclusion, &delta->origin, delta->seq) && !cancels_excluded(survivors, exclusion, event) &&
        !follows_excluded_drop(survivors, event, delta)) {
        return exclusion->others != NULL && is_excluded(exclusion->others, &delta->origin, delta->seq)
                   ? include_without_grants(survivors, delta, exclusion->grants)
                   : include(survivors, delta);
    }
    int error = note_aware(survivors, delta);
    error = error != 0 ? error : gs_seen_add_claims(&survivors->replaced, delta);
    error = error != 0 ? error : gs_attempts_cancel(&survivors->attempts, &survivors->replay, delta);
    return error != 0 ? error : exclude(survivors, delta);
}

/* The first version whose event has at least `clock`, or one more than `current`. */
static int find_first(const struct gs_past *past, const struct gs_survivors_range *range, gs_hlc clock,
                      uint64_t current, uint64_t *ret_version) {
    struct gs_history_entry entries[PAGE];
    struct gs_history_range versions = {.first = 1, .last = current, .descending = true};
    uint64_t first = current + 1;
    uint32_t count = PAGE;
    int error = 0;
    while (error == 0 && count == PAGE && versions.last > 0) {
        error = past->reader->methods->entries(past->reader, range->of->aggregate_type, range->of->aggregate_id,
                                               &versions, entries, PAGE, &count);
        for (uint32_t i = 0; error == 0 && i < count; i++) {
            first = entries[i].clock >= clock ? entries[i].version : first;
            versions.last = entries[i].position > range->earlier_position ? entries[i].version - 1 : 0;
        }
    }
    *ret_version = first;
    return error;
}

struct replay {
    struct gs_survivors *survivors;
    const struct gs_exclusion *exclusion;
    const struct gs_survivors_range *range;
};

static int replay_event(struct gs_planning *planning, uint64_t version, const struct gs_event *event, void *context) {
    const struct replay *replay = context;
    const struct gs_delta *delta = gs_planning_delta(planning, event);
    (void)version;
    if (replay->range->only_earlier && !gs_delta_precedes(delta, &replay->range->of->delta)) {
        return 0;
    }
    return gs_survivors_apply(replay->survivors, replay->exclusion, event, delta);
}

int gs_survivors_build(struct gs_survivors *survivors, const struct gs_past *past,
                       const struct gs_survivors_range *range, const struct gs_exclusion *exclusion) {
    struct gs_problem problem = {0};
    struct gs_planning planning = {
        .past = past, .type = range->of->aggregate_type, .id = range->of->aggregate_id, .problem = &problem};
    struct replay replay = {.survivors = survivors, .exclusion = exclusion, .range = range};
    gs_hlc clock = range->only_earlier ? range->of->delta.clock : UINT64_MAX;
    for (uint32_t i = 0; i < exclusion->count; i++) {
        clock = exclusion->violation_set[i]->clock < clock ? exclusion->violation_set[i]->clock : clock;
    }
    survivors->replay.arena = &survivors->arena;
    uint64_t current = 0;
    uint64_t first = 0;
    int error = past->reader->methods->version(past->reader, planning.type, planning.id, &current);
    error = error != 0 ? error : find_first(past, range, clock, current, &first);
    error = error != 0 ? error : gs_planning_rebuild(&planning, first - 1, &survivors->replay.state);
    if (error == 0 && first <= current) {
        error = gs_planning_walk(&planning, first, current, replay_event, &replay);
    }
    gs_past_record_close(&planning.record);
    return error;
}

void gs_survivors_close(struct gs_survivors *survivors) {
    gs_aggregate_free(survivors->replay.state);
    gs_attempts_close(&survivors->attempts);
    gs_arena_close(&survivors->arena);
    gs_vector_close(&survivors->aware);
    gs_vector_close(&survivors->replaced);
    *survivors = (struct gs_survivors){0};
}
