/* Reverts a counter to a past value, for rollbacks.
 *
 * The inverse identifies what it reverts (once.h): later increments by their origins' points, and later grants by their
 * names. It also restores what was reverted since. Concurrent rollbacks therefore take effect once, and each reverts
 * the increments that its region has applied. Increments that an unset has canceled can no longer be identified, so
 * they are restored as one amount in a reserved series. */
#include "crdt/types/type.h"

/* The sources of the step boundaries for a new line. */
struct ends {
    const struct gs_line *now;
    const struct gs_line *past;
    struct gs_mark marks[4]; /* The tallies' marks, for the line of an origin. */
    uint32_t mark_count;
};

static struct gs_memory *const libc = NULL;

static gs_point behind(gs_point at) {
    return at.index < UINT32_MAX ? (gs_point){.seq = at.seq, .index = at.index + 1} : (gs_point){.seq = at.seq + 1};
}

static void offer(const struct gs_mark *mark, gs_point after, struct gs_mark *nearest, bool *found) {
    if (gs_point_compare(mark->at, after) > 0 && (!*found || gs_point_compare(mark->at, nearest->at) < 0)) {
        *nearest = *mark;
        *found = true;
    }
}

/* Finds the first step end or mark after `after`. */
static bool next_end(const struct ends *ends, gs_point after, struct gs_mark *ret_end) {
    const struct gs_line *lines[] = {ends->now, ends->past};
    bool found = false;
    for (int i = 0; i < 2; i++) {
        const struct gs_step step = gs_line_step(lines[i], behind(after));
        offer(&(struct gs_mark){step.to, step.amount}, after, ret_end, &found);
    }
    for (uint32_t i = 0; i < ends->mark_count; i++) {
        offer(&ends->marks[i], after, ret_end, &found);
    }
    return found;
}

/* Appends a step to an origin's line. Equal neighbors merge, and the total is stored at the end. */
static int push_taken(struct gs_line *line, const struct gs_mark *end, uint32_t turn) {
    struct gs_step *last = line->count > 0 ? &line->steps[line->count - 1] : NULL;
    const struct gs_step step = {.to = end->at, .turn = turn, .amount = end->total};
    if (last && last->turn == turn) {
        *last = step;
        return 0;
    }
    return gs_line_push(line, libc, &step);
}

static int add_line(struct gs_once *made, struct gs_line *line) {
    gs_line_trim(line);
    int error = line->count > 0 ? gs_once_join_line(made, libc, line) : 0;
    gs_line_close(line, libc);
    return error;
}

static const struct gs_tally *find_tally(const struct gs_counter *counter, const gs_origin *origin) {
    for (uint32_t i = 0; i < counter->count; i++) {
        if (gs_origin_equal(&counter->tallies[i].origin, origin)) {
            return gs_tally_alive(&counter->tallies[i]) ? &counter->tallies[i] : NULL;
        }
    }
    return NULL;
}

/* True if the increments of an origin up to `at`, from the end before, did not count in the past. */
static bool was_without(const struct gs_tally *past, const struct gs_line *line, gs_point at) {
    return !past || gs_point_compare(at, past->reset.at) <= 0 || gs_point_compare(at, past->last.at) > 0 ||
           gs_step_is_used(gs_line_step(line, at));
}

/* Computes which of one origin's increments to revert, and which to restore. */
static int lead_origin(const struct gs_counter *now, const struct gs_tally *tally, const struct gs_counter *past,
                       struct gs_once *made) {
    const struct gs_tally *before = find_tally(past, &tally->origin);
    struct ends ends = {.now = gs_once_find(now->once, false, &tally->origin),
                        .past = gs_once_find(past->once, false, &tally->origin),
                        .marks = {tally->last},
                        .mark_count = 1};
    if (before) {
        ends.marks[ends.mark_count++] = before->reset;
        ends.marks[ends.mark_count++] = before->last;
    }
    struct gs_line line = {.id = tally->origin};
    struct gs_mark end = tally->reset;
    int error = push_taken(&line, &end, 0);
    while (error == 0 && next_end(&ends, end.at, &end) && gs_point_compare(end.at, tally->last.at) <= 0) {
        const struct gs_step step = gs_line_step(ends.now, end.at);
        bool same = gs_step_is_used(step) == was_without(before, ends.past, end.at);
        error = push_taken(&line, &end, same ? 0 : gs_turn_next(step.turn));
    }
    int added = add_line(made, &line);
    return error != 0 ? error : added;
}

static int lead_series(const struct gs_once *now, const struct gs_once *past, const gs_origin *id,
                       struct gs_once *made) {
    const struct ends ends = {.now = gs_once_find(now, true, id), .past = gs_once_find(past, true, id)};
    struct gs_line line = {.id = *id, .series = true};
    struct gs_mark end = {.total = 0};
    int error = 0;
    while (error == 0 && next_end(&ends, end.at, &end)) {
        const struct gs_step step = gs_line_step(ends.now, end.at);
        const struct gs_step wanted = gs_line_step(ends.past, end.at);
        struct gs_step next = {.to = end.at};
        if (gs_step_is_used(step) != gs_step_is_used(wanted)) {
            next.turn = gs_turn_next(step.turn);
            next.amount = gs_step_is_used(wanted) ? wanted.amount : step.amount;
        }
        error = gs_line_push(&line, libc, &next);
    }
    int added = add_line(made, &line);
    return error != 0 ? error : added;
}

static int lead_all_series(const struct gs_once *now, const struct gs_once *past, struct gs_once *made) {
    const struct gs_once *sides[] = {now, past};
    int error = 0;
    for (int i = 0; i < 2; i++) {
        for (uint32_t j = 0; sides[i] && j < sides[i]->count && sides[i]->lines[j].series && error == 0; j++) {
            const gs_origin *id = &sides[i]->lines[j].id;
            error = i > 0 && gs_once_find(now, true, id) ? 0 : lead_series(now, past, id, made);
        }
    }
    return error;
}

/* Restores unidentifiable increments as one amount at the first unused position. */
static int restore(const struct gs_once *after, gs_wide missing, struct gs_once *made) {
    const struct gs_line *line = gs_once_find(after, true, &gs_once_restored);
    uint64_t used = line ? gs_line_last_place(line) : 0;
    if (missing != gs_wide_clamp(missing) || used >= GS_PLACE_MAX) {
        return GS_EOVERFLOW;
    }
    struct gs_step steps[2] = {{.to.seq = used}, {.to.seq = used + 1, .turn = 1, .amount = (int64_t)missing}};
    bool first = used == 0;
    const struct gs_line place = {.id = gs_once_restored, .series = true, .count = 2U - first, .steps = &steps[first]};
    return gs_once_join_line(made, libc, &place);
}

/* `left` holds the counter's lines just before the inverse is applied. */
static int lead(const struct gs_counter *now, bool alive, const struct gs_once *left, const struct gs_counter *past,
                gs_wide sum, struct gs_once *made) {
    bool stays = false;
    bool on = false;
    int error = 0;
    for (uint32_t i = 0; alive && i < now->count && error == 0; i++) {
        if (gs_tally_alive(&now->tallies[i])) {
            stays = true;
            error = lead_origin(now, &now->tallies[i], past, made);
        }
    }
    error = error != 0 ? error : lead_all_series(left, past->once, made);
    struct gs_once after = {0};
    error = error != 0 ? error : gs_once_join(&after, libc, left);
    error = error != 0 ? error : gs_once_join(&after, libc, made);
    if (error == 0) {
        gs_wide there = alive ? gs_counter_sum(now) : gs_once_added(left, &on);
        gs_once_added(&after, &on);
        gs_wide missing = sum - there - gs_once_effect(made);
        error = missing != 0 || (!stays && !on) ? restore(&after, missing, made) : 0;
    }
    gs_once_close(&after, libc);
    return error;
}

static int push_op(const struct gs_once *made, gs_wide by, const struct gs_path *path, struct gs_op_list *list) {
    int error = gs_op_list_push_integer(list, GS_OP_INCREMENT_ONCE, path, gs_wide_clamp(by));
    if (error == 0) {
        struct gs_op *op = &list->ops[list->count - 1];
        op->once = gs_once_copy(made, list->arena);
        error = op->once ? 0 : GS_ENOMEM;
    }
    return error;
}

int gs_counter_invert(const union gs_store *now, bool alive, const union gs_store *past, const struct gs_path *path,
                      struct gs_op_list *list) {
    return gs_counter_invert_to(now, alive, &past->counter, gs_counter_sum(&past->counter), path, list);
}

int gs_counter_invert_to(const union gs_store *now, bool alive, const struct gs_counter *past, gs_wide sum,
                         const struct gs_path *path, struct gs_op_list *list) {
    static const struct gs_counter nothing;
    const struct gs_counter *counter = now ? &now->counter : &nothing;
    struct gs_once left = {0};
    struct gs_once made = {0};
    int error = gs_once_join(&left, libc, counter->once);
    if (error == 0 && !alive) { /* The counter is absent, or an unset precedes this op. */
        const struct gs_once *taken = gs_once_collect(counter->once, &(size_t){SIZE_MAX}, list->arena, &error);
        error = error != 0 ? error : gs_once_join(&left, libc, taken);
    }
    error = error != 0 ? error : lead(counter, alive, &left, past, sum, &made);
    if (error == 0 && made.count > 0) {
        gs_wide by = sum - (alive ? gs_counter_sum(counter) : 0);
        error = push_op(&made, by, path, list);
    }
    gs_once_close(&left, libc);
    gs_once_close(&made, libc);
    return error;
}
