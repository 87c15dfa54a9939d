#include "node/history/rollback_canceled.h"

#include "node/history/rollback_supersede.h"
#include "node/model/op_properties.h"

#include <globalstate/error.h>
#include <globalstate/traits.h>

static int delete_inserted(struct gs_replay *replay, const struct gs_delta *delta, const struct gs_change *insert) {
    const uint32_t count = gs_change_last_index(insert) - insert->index + 1;
    gs_dot *dots = gs_arena_alloc(replay->arena, count * sizeof *dots);
    for (uint32_t i = 0; dots != NULL && i < count; i++) {
        dots[i] = (gs_dot){.origin = delta->origin, .at = {delta->seq, insert->index + i}};
    }
    const struct gs_change removal = {.kind = GS_OP_DELETE, .path = insert->path, .dots = dots, .dot_count = count};
    return dots != NULL ? gs_replay_remove(replay, &removal) : GS_ENOMEM;
}

static int add_score(struct gs_replay *replay, const struct gs_change *place, int64_t by) {
    const struct gs_stamp stamp = gs_replay_stamp(replay, 1);
    const struct gs_change change = {.kind = GS_OP_SCORE_BY,
                                     .path = place->path,
                                     .member = place->member,
                                     .season = place->season,
                                     .by = by,
                                     .fresh = true};
    const struct gs_delta delta = {
        .origin = stamp.origin, .seq = stamp.seq, .clock = stamp.clock, .count = 1, .changes = &change};
    return gs_aggregate_apply(replay->state, &delta);
}

int gs_replay_retract(struct gs_replay *replay, const struct gs_delta *delta) {
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (change->kind == GS_OP_INSERT) {
            error = delete_inserted(replay, delta, change);
        } else if (change->kind == GS_OP_SCORE_BY && change->by > INT64_MIN) {
            error = add_score(replay, change, -change->by);
        }
    }
    return error;
}

/* The part of an unset that concerns amounts. NULL when out of memory. */
static const struct gs_cleared *keep_amounts(const struct gs_cleared *cleared, uint32_t count, struct gs_arena *arena) {
    struct gs_cleared *copy = gs_arena_copy(arena, cleared, count * sizeof *copy);
    for (uint32_t i = 0; copy != NULL && i < count; i++) {
        if (copy[i].type != GS_TYPE_BOUNDED_COUNTER) {
            copy[i].dot_count = copy[i].presence_count = 0;
        }
        if (copy[i].child_count > 0) {
            copy[i].children = keep_amounts(copy[i].children, copy[i].child_count, arena);
            copy = copy[i].children != NULL ? copy : NULL;
        }
    }
    return copy;
}

/* True if later changes can rely on the change: they continue its amount, its list position or its season. */
static bool must_be_applied(const struct gs_change *change) {
    const int type = gs_change_type(change);
    return type == GS_TYPE_COUNTER || type == GS_TYPE_BOUNDED_COUNTER ||
           gs_op_has(change->kind, GS_OPS_CONTINUED | GS_OPS_SETS_BASELINE) ||
           (gs_op_names_member((int)change->kind) && change->mark_count > 0);
}

int gs_replay_apply_canceled(struct gs_replay *replay, const struct gs_delta *delta, struct gs_arena *arena) {
    struct gs_change *changes = gs_arena_alloc(arena, ((size_t)delta->count + 1) * sizeof *changes);
    struct gs_delta part = *delta;
    part.changes = changes;
    part.count = 0;
    for (uint32_t i = 0; changes != NULL && i < delta->count; i++) {
        struct gs_change change = delta->changes[i];
        if (change.kind == GS_OP_UNSET && change.cleared_count > 0) {
            change.cleared = keep_amounts(change.cleared, change.cleared_count, arena);
            if (change.cleared == NULL) {
                return GS_ENOMEM;
            }
        }
        if (gs_op_names_member((int)change.kind) && change.mark_count > 0) {
            change.kind = GS_OP_REMOVE_MEMBER;
            change.dot_count = 0;
        }
        if (must_be_applied(&change)) {
            changes[part.count++] = change;
        }
    }
    int error = changes == NULL ? GS_ENOMEM : gs_aggregate_apply(replay->state, &part);
    return error != 0 ? error : gs_replay_retract(replay, &part);
}
