#include "node/history/rollback_bounded.h"

#include "node/model/op_properties.h"

#include <globalstate/error.h>
#include <globalstate/rights.h>
#include <globalstate/schema.h>

#include <string.h>

struct gs_replayed_unset {
    struct gs_path path;
    bool cancelled;
};

struct gs_stamp gs_replay_stamp(struct gs_replay *replay, gs_hlc clock) {
    struct gs_stamp stamp = {.seq = 1, .clock = clock};
    replay->stamps++;
    memcpy(stamp.origin.bytes, &replay->stamps, sizeof replay->stamps);
    return stamp;
}

uint64_t gs_replay_stamp_number(const gs_origin *origin) {
    uint64_t halves[2];
    memcpy(halves, origin->bytes, sizeof halves);
    return halves[1] == 0 ? halves[0] : 0;
}

int gs_replay_add(struct gs_replay *replay, const struct gs_path *path, int64_t by) {
    const struct gs_stamp stamp = gs_replay_stamp(replay, 1);
    const struct gs_change change = {.kind = GS_OP_INCREMENT_BC, .path = *path, .bound = INT64_MAX, .by = by};
    const struct gs_delta delta = {
        .origin = stamp.origin, .seq = stamp.seq, .clock = stamp.clock, .count = 1, .changes = &change};
    return gs_aggregate_apply(replay->state, &delta);
}

struct balance {
    struct gs_path path;
    int64_t rights; /* the value less the bound */
    bool present;   /* it is visible, and has not been dropped */
};

/* The visible counters at and below a path; one at the path itself comes first. */
struct balances {
    struct gs_arena arena;
    struct balance *list;
    uint32_t count;
    uint32_t capacity;
};

static int add_balance(void *context, const struct gs_rights *rights) {
    struct balances *all = context;
    struct balance balance = {.present = !rights->is_unset};
    if (__builtin_sub_overflow(rights->value, rights->bound, &balance.rights) || balance.rights == INT64_MIN) {
        return GS_EOVERFLOW;
    }
    if (gs_path_copy(&rights->path, &all->arena, &balance.path) != 0 ||
        gs_arena_grow(&all->arena, &all->list, all->count, &all->capacity, 8, sizeof balance) != 0) {
        return GS_ENOMEM;
    }
    all->list[all->count++] = balance;
    return 0;
}

int gs_replay_drain(struct gs_replay *replay, const struct gs_path *path) {
    struct balances all = {0};
    int error = gs_aggregate_visit_rights_below(replay->state, path, add_balance, &all);
    for (uint32_t i = 0; i < all.count && error == 0; i++) {
        error = gs_replay_add(replay, &all.list[i].path, -all.list[i].rights);
    }
    gs_arena_close(&all.arena);
    return error;
}

/* Zero for a counter that is not visible. */
static int read_balance(const struct gs_aggregate *state, const struct gs_path *path, struct balance *ret_balance) {
    struct balances all = {0};
    int error = gs_aggregate_visit_rights_below(state, path, add_balance, &all);
    bool found = all.count > 0 && all.list[0].path.depth == path->depth;
    *ret_balance = found ? all.list[0] : (struct balance){0};
    ret_balance->path = *path;
    gs_arena_close(&all.arena);
    return error;
}

/* Takes the counter's presence away, and leaves its rights. */
static int drop(struct gs_replay *replay, const struct gs_path *path) {
    const struct gs_op op = {
        .kind = GS_OP_UNSET, .path = *path, .type = GS_TYPE_BOUNDED_COUNTER, .leaves_rights = true};
    const struct gs_stamp stamp = gs_replay_stamp(replay, 1);
    struct gs_arena arena = {0};
    struct gs_problem problem = {0};
    struct gs_delta delta;
    int error = gs_aggregate_prepare(replay->state, &op, 1, &stamp, "", &arena, &delta, &problem);
    error = error == 0 && delta.count > 0 ? gs_aggregate_apply(replay->state, &delta) : error;
    gs_arena_close(&arena);
    return error;
}

int gs_replay_drop_counters(struct gs_replay *replay, const struct gs_path *path) {
    struct balances all = {0};
    int error = gs_replay_drain(replay, path);
    error = error != 0 ? error : gs_aggregate_visit_rights_below(replay->state, path, add_balance, &all);
    for (uint32_t i = 0; i < all.count && error == 0; i++) {
        error = drop(replay, &all.list[i].path);
    }
    gs_arena_close(&all.arena);
    return error;
}

/* Adds to a counter without reviving it if it was dropped. */
static int refund(struct gs_replay *replay, const struct gs_path *path, int64_t by) {
    struct balance before;
    int error = read_balance(replay->state, path, &before);
    error = error != 0 ? error : gs_replay_add(replay, path, by);
    return error != 0 || before.present ? error : drop(replay, path);
}

/* A dropped counter that has given up more than it had ends at its bound, and is gone. */
static int raise_to_bound(struct gs_replay *replay, const struct gs_path *path) {
    struct balance before;
    struct balance visible = {0};
    int error = read_balance(replay->state, path, &before);
    error = error != 0 ? error : gs_replay_add(replay, path, 0); /* only a visible counter can be read */
    error = error != 0 ? error : read_balance(replay->state, path, &visible);
    error = error == 0 && visible.rights < 0 ? gs_replay_add(replay, path, -visible.rights) : error;
    return error != 0 || (before.present && visible.rights >= 0) ? error : drop(replay, path);
}

static bool is_within(const struct gs_path *path, const struct gs_path *outer) {
    bool within = outer->depth <= path->depth;
    for (uint32_t i = 0; within && i < outer->depth; i++) {
        within = gs_slice_compare(path->names[i], outer->names[i]) == 0;
    }
    return within;
}

int gs_replay_prepare_drop(struct gs_replay *replay, const struct gs_delta *delta, uint32_t index) {
    const struct gs_path *path = &delta->changes[index].path;
    int error = gs_replay_drop_counters(replay, path);
    for (uint32_t i = 0; i < index && error == 0; i++) {
        const struct gs_change *change = &delta->changes[i];
        const bool is_amount = gs_op_has(change->kind, GS_OPS_CHANGES_SHARE | GS_OPS_FILLS_POOL);
        if (is_amount && change->by > INT64_MIN && is_within(&change->path, path)) {
            error = refund(replay, &change->path, -change->by);
        }
    }
    return error;
}

/* True if the counter consists only of what the delta wrote after `unset`. */
static bool was_emptied(const struct balance *counter, const struct gs_delta *delta, const struct gs_change *unset) {
    int64_t left = counter->rights;
    bool is_rewritten = false;
    for (uint32_t i = delta->count; i > 0 && delta->changes[i - 1].index >= unset->index; i--) {
        const struct gs_change *change = &delta->changes[i - 1];
        if (gs_op_has(change->kind, GS_OPS_CHANGES_SHARE | GS_OPS_FILLS_POOL) &&
            change->path.depth == counter->path.depth && is_within(&change->path, &counter->path)) {
            const int64_t by = gs_op_has(change->kind, GS_OPS_FILLS_POOL) ? gs_change_gain(change) : change->by;
            if (__builtin_sub_overflow(left, by, &left)) {
                return false;
            }
            is_rewritten = true;
        }
    }
    return left == 0 && (is_rewritten || !counter->present);
}

static int write_balance(struct gs_replay *replay, const struct balance *wanted) {
    struct balance visible = {0};
    int64_t by = 0;
    int error = gs_replay_add(replay, &wanted->path, 0); /* only a visible counter can be read */
    error = error != 0 ? error : read_balance(replay->state, &wanted->path, &visible);
    error = error == 0 && __builtin_sub_overflow(wanted->rights, visible.rights, &by) ? GS_EOVERFLOW : error;
    error = error != 0 ? error : gs_replay_add(replay, &wanted->path, by);
    return error != 0 || wanted->present ? error : drop(replay, &wanted->path);
}

int gs_replay_copy_emptied(struct gs_replay *replay, const struct gs_aggregate *actual, const struct gs_delta *delta,
                           const struct gs_change *unset) {
    struct balances all = {0};
    int error = gs_aggregate_visit_rights_below(replay->state, &unset->path, add_balance, &all);
    error = error != 0 ? error : gs_aggregate_visit_rights_below(actual, &unset->path, add_balance, &all);
    for (uint32_t i = 0; i < all.count && error == 0; i++) {
        struct balance wanted = {0};
        struct balance replayed = {0};
        error = read_balance(actual, &all.list[i].path, &wanted);
        error = error != 0 ? error : read_balance(replay->state, &wanted.path, &replayed);
        const bool differs = wanted.rights != replayed.rights || wanted.present != replayed.present;
        error = error == 0 && differs && was_emptied(&wanted, delta, unset) ? write_balance(replay, &wanted) : error;
    }
    gs_arena_close(&all.arena);
    return error;
}

/* True if the change gives up a share of a counter that a later change of the delta unsets. */
static bool is_dropped_share(const struct gs_delta *delta, uint32_t index) {
    const struct gs_change *change = &delta->changes[index];
    bool dropped = false;
    for (uint32_t i = index + 1; change->kind == GS_OP_INCREMENT_BC && change->by < 0 && i < delta->count && !dropped;
         i++) {
        dropped = delta->changes[i].kind == GS_OP_UNSET && is_within(&change->path, &delta->changes[i].path);
    }
    return dropped;
}

static int add_unsets(struct gs_replay *replay, const struct gs_delta *delta, bool cancelled) {
    for (uint32_t i = 0; i < delta->count && (cancelled || replay->unset_count > 0); i++) {
        struct gs_replayed_unset unset = {.cancelled = cancelled};
        if (delta->changes[i].kind != GS_OP_UNSET) {
            continue;
        }
        if (gs_path_copy(&delta->changes[i].path, replay->arena, &unset.path) != 0 ||
            gs_arena_grow(replay->arena, &replay->unsets, replay->unset_count, &replay->unset_capacity, 4,
                          sizeof unset) != 0) {
            return GS_ENOMEM;
        }
        replay->unsets[replay->unset_count++] = unset;
    }
    return 0;
}

static int finish_drops(struct gs_replay *replay, const struct gs_path *path) {
    struct balances all = {0};
    int error = gs_aggregate_visit_rights_below(replay->state, path, add_balance, &all);
    for (uint32_t i = 0; i < all.count && error == 0; i++) {
        error = all.list[i].present ? 0 : refund(replay, &all.list[i].path, -all.list[i].rights);
    }
    gs_arena_close(&all.arena);
    return error;
}

int gs_replay_cancel_unsets(struct gs_replay *replay, const struct gs_delta *delta) {
    int error = 0;
    for (uint32_t i = 0; i < delta->count && error == 0; i++) {
        error = delta->changes[i].kind == GS_OP_UNSET ? finish_drops(replay, &delta->changes[i].path) : 0;
    }
    return error != 0 ? error : add_unsets(replay, delta, true);
}

/* The last unset at or above a counter is why regions give up their shares of it. */
static bool is_cancelled(const struct gs_replay *replay, const struct gs_path *path) {
    for (uint32_t i = replay->unset_count; i > 0; i--) {
        if (is_within(path, &replay->unsets[i - 1].path)) {
            return replay->unsets[i - 1].cancelled;
        }
    }
    return false;
}

int gs_replay_correct_drops(struct gs_replay *replay, const struct gs_delta *delta, bool is_spent) {
    int error = 0;
    for (uint32_t i = 0; i < delta->count && error == 0; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (is_dropped_share(delta, i)) {
            error = is_spent && is_cancelled(replay, &change->path) ? refund(replay, &change->path, -change->by)
                                                                    : raise_to_bound(replay, &change->path);
        }
    }
    return error != 0 || is_spent ? error : add_unsets(replay, delta, false);
}

int gs_replay_give_back(struct gs_replay *replay, const struct gs_delta *delta) {
    int error = 0;
    for (uint32_t i = 0; i < delta->count && error == 0; i++) {
        const struct gs_change *change = &delta->changes[i];
        bool is_amount = gs_op_has(change->kind, GS_OPS_CHANGES_SHARE);
        if (is_amount && change->by > INT64_MIN && !is_dropped_share(delta, i)) {
            error = refund(replay, &change->path, -change->by);
        }
    }
    return error;
}
