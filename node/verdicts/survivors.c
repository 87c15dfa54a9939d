#include "node/verdicts/survivors.h"

#include "node/history/locate.h"
#include "node/model/commands/write.h"

enum { PAGE = 128, RECENT_EVENTS = 32 };

/* Finds the first version whose event does not precede `window->until`. */
static int find_first(struct gs_window *window, uint64_t earlier_position) {
    struct gs_history_reader *reader = window->past->reader;
    struct gs_versions versions;
    int error = reader->methods->version(reader, window->type, window->id, &window->last);
    const struct gs_history_range range = {.first = 1, .last = window->last, .descending = true};
    window->first = window->last + 1;
    gs_versions_begin(&versions, reader, window->type, window->id, range, PAGE);
    for (const struct gs_history_entry *entry; (entry = gs_versions_next(&versions, &error)) != NULL;) {
        window->first = entry->clock >= window->until->clock ? entry->version : window->first;
        window->last -= entry->version == window->last && entry->clock > window->until->clock;
        versions.range.last = entry->position > earlier_position ? versions.range.last : 0;
    }
    return error;
}

static int build_plain(struct gs_survivors *survivors) {
    const struct gs_window *window = &survivors->window;
    const struct gs_past_point start = {.kind = GS_POINT_VERSION, .version = window->first - 1};
    const struct gs_past_point end = {
        .kind = GS_POINT_BEFORE, .clock = window->until->clock, .origin = window->until->origin};
    struct gs_past_state state = {0};
    int error = gs_past_rebuild(window->past, window->type, window->id, &start, &state, window->problem);
    state.current = start.version;
    error = error != 0 ? error : gs_past_advance(window->past, window->type, window->id, &end, &state, window->problem);
    survivors->plain = state.aggregate;
    return error;
}

static int begin(struct gs_survivors *survivors, const struct gs_past *past, const struct gs_event_change *change,
                 uint64_t earlier_position) {
    struct gs_arena *arena = &survivors->arena;
    struct gs_window *window = &survivors->window;
    *window = (struct gs_window){.past = past,
                                 .type = change->aggregate_type,
                                 .id = change->aggregate_id,
                                 .until = &change->delta,
                                 .arena = arena,
                                 .problem = &survivors->problem};
    window->type.bytes = gs_arena_copy(arena, window->type.bytes, window->type.length);
    window->id.bytes = gs_arena_copy(arena, window->id.bytes, window->id.length);
    survivors->of = (struct gs_event_change){.aggregate_type = window->type, .aggregate_id = window->id};
    struct gs_past_oldest oldest = {0};
    const int error = gs_past_oldest(past, window->type, window->id, &oldest);
    /* A region that returns through a snapshot merges events that precede some of the snapshot's. */
    return error != 0 ? error : oldest.updated > change->delta.clock ? GS_EGONE : find_first(window, earlier_position);
}

static int build_twin(struct gs_survivors *survivors, const struct gs_rollback_goal *goal) {
    int error = gs_window_load(&survivors->window, goal);
    error = error != 0 ? error : gs_window_build_twin(&survivors->window, goal, &survivors->twin, NULL);
    return error == GS_EERASED ? GS_EGONE : error == GS_ENOTFOUND || error == GS_EOVERFLOW ? GS_ETOOBIG : error;
}

int gs_survivors_build(struct gs_survivors *survivors, const struct gs_past *past, const struct gs_event_change *change,
                       const struct gs_episode *episode, uint64_t earlier_position) {
    struct gs_rollback_event *events =
        gs_arena_alloc(&survivors->arena, (episode != NULL ? episode->count : 0) * sizeof *events + 1);
    struct gs_rollback_goal goal = {.events = events};
    const int error = begin(survivors, past, change, earlier_position);
    if (error != 0) {
        return error;
    }
    for (uint32_t i = 0; episode != NULL && i < episode->count; i++) {
        const struct gs_violating_event *member = episode->members[i];
        events[goal.event_count] = (struct gs_rollback_event){member->event.origin, member->event.seq};
        goal.event_count += member->clock <= change->delta.clock;
    }
    return goal.event_count == 0 ? build_plain(survivors) : build_twin(survivors, &goal);
}

int gs_survivors_build_repaired(struct gs_survivors *survivors, const struct gs_past *past,
                                const struct gs_event_change *change, uint64_t earlier_position) {
    const struct gs_window *window = &survivors->window;
    struct gs_event_cursor cursor = {.past = past, .cache = past->records};
    struct gs_rollback_event rollback = {0};
    struct gs_versions versions;
    const struct gs_history_entry *entry = NULL;
    int error = begin(survivors, past, change, earlier_position);
    const struct gs_history_range range = {.first = 1, .last = window->last, .descending = true};
    gs_versions_begin(&versions, past->reader, window->type, window->id, range, RECENT_EVENTS);
    for (uint32_t left = RECENT_EVENTS;
         left > 0 && rollback.seq == 0 && (entry = gs_versions_next(&versions, &error)) != NULL;) {
        if (entry->clock > change->delta.clock) {
            continue;
        }
        left--;
        error = gs_event_cursor_visit(&cursor, window->type, window->id, entry);
        if (error == 0 && gs_slice_is(cursor.event->event_type, GS_ROLLBACK_EVENT_TYPE) &&
            gs_delta_precedes(&cursor.change->delta, &change->delta)) {
            rollback = (struct gs_rollback_event){cursor.change->delta.origin, cursor.event->seq};
        }
    }
    gs_event_cursor_close(&cursor);
    const struct gs_rollback_goal goal = {.events = &rollback, .event_count = 1, .only_repairs = true};
    return error != 0 ? error : rollback.seq == 0 ? GS_ENOTFOUND : build_twin(survivors, &goal);
}

static int add_next(struct gs_survivors *survivors, const struct gs_sweep *sweep, const struct gs_event *event,
                    const struct gs_delta *delta) {
    const struct gs_sweep_cursor *writer = gs_sweep_find(sweep, &delta->origin);
    const struct gs_window_event *loaded =
        gs_window_find(&survivors->window, &(struct gs_rollback_event){delta->origin, delta->seq});
    struct gs_delta *copy = gs_arena_alloc(&survivors->arena, sizeof *copy);
    gs_dot *seen = gs_arena_alloc(&survivors->arena, sweep->count * sizeof *seen);
    gs_delta_keep(delta, &survivors->arena, copy, &(size_t){0});
    for (uint32_t i = 0; i < sweep->count; i++) {
        const struct gs_sweep_cursor *other = &sweep->cursors[i];
        const uint64_t seq = gs_vector_seq(&writer->seen, &other->origin);
        seen[i] = (gs_dot){.origin = other->origin, .at.seq = seq > other->floor ? seq : other->floor};
    }
    const bool is_traced = loaded != NULL && loaded->seen != NULL; /* the sweep may have passed the event long ago */
    const struct gs_twin_event added = {.delta = copy,
                                        .seen = is_traced ? loaded->seen : seen,
                                        .seen_count = is_traced ? loaded->seen_count : sweep->count,
                                        .is_cleanup = gs_slice_is(event->event_type, GS_SPENT_EVENT_TYPE)};
    const int result = gs_twin_add(survivors->twin, &added);
    survivors->has_next = result >= 0;
    return result == GS_EOVERFLOW ? GS_ETOOBIG : result < 0 ? result : 0;
}

int gs_survivors_peek(struct gs_survivors *survivors, const struct gs_sweep *sweep, const struct gs_event *event,
                      struct gs_delta *delta, const struct gs_aggregate **ret_state) {
    *ret_state = survivors->twin != NULL ? gs_twin_state(survivors->twin) : survivors->plain;
    if (survivors->twin == NULL || *ret_state == NULL) {
        return *ret_state != NULL ? 0 : GS_ENOMEM;
    }
    const int error = add_next(survivors, sweep, event, delta);
    if (error == 0) {
        gs_twin_last_delta(survivors->twin, delta);
    }
    return error;
}

bool gs_survivors_pass(struct gs_survivors *survivors, const struct gs_sweep *sweep, bool is_excluded,
                       const struct gs_event *event, const struct gs_delta *delta) {
    if (survivors->twin == NULL) {
        return !is_excluded && gs_aggregate_apply(survivors->plain, delta) == 0;
    }
    const bool is_added = !delta->erases && !gs_slice_is(event->event_type, GS_ROLLBACK_EVENT_TYPE) &&
                          (survivors->has_next || add_next(survivors, sweep, event, delta) == 0);
    survivors->has_next = false;
    return is_added && (!is_excluded || gs_twin_omit_last(survivors->twin) == 0);
}

void gs_survivors_close(struct gs_survivors *survivors) {
    gs_aggregate_free(survivors->plain);
    gs_twin_free(survivors->twin);
    gs_window_close(&survivors->window);
    gs_arena_close(&survivors->arena);
    *survivors = (struct gs_survivors){0};
}
