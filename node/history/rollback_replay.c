#include "node/history/rollback_replay.h"

#include "node/core/timers/timers.h"

#include <globalstate/timers.h>

#include <stdlib.h>

enum { STATE_COPIES = 8 /* the states of the window, and the replicas of two twins with one writer */ };

void gs_replay_free(struct gs_replay *replay) {
    if (replay != NULL) {
        gs_twin_free(replay->without);
        gs_twin_free(replay->with);
        gs_twin_free(replay->real);
        gs_window_close(&replay->window);
        gs_arena_close(&replay->arena);
        free(replay);
    }
}

static int compare_events(const void *a, const void *b) {
    const struct gs_delta *left = &((const struct gs_replayed *)a)->event->delta;
    const struct gs_delta *right = &((const struct gs_replayed *)b)->event->delta;
    return gs_delta_precedes(left, right)   ? -1
           : gs_delta_precedes(right, left) ? 1
                                            : (left->seq > right->seq) - (left->seq < right->seq);
}

/* Canceling a rollback restores its earlier events, so only a named rollback counts from the beginning. */
static int begin_twins(struct gs_replay *replay, const struct gs_rollback_goal *goal, struct gs_named_test named) {
    struct gs_window *window = &replay->window;
    bool has_rollback = false;
    for (struct gs_window_event *event = window->events; event < window->events + window->count; event++) {
        event->is_named = event->is_rollback && named.is_named(named.context, &event->delta);
        has_rollback |= event->is_rollback;
    }
    int error = gs_window_begin_twin(window, goal, &replay->without);
    for (uint32_t i = 0; i < window->count; i++) {
        struct gs_window_event *event = &window->events[i];
        replay->events[i] = (struct gs_replayed){.event = event, .is_omitted_without = event->is_omitted};
        event->is_named = false;
    }
    error = error != 0 ? error : gs_window_begin_twin(window, goal, &replay->with);
    for (uint32_t i = 0; i < window->count; i++) {
        replay->events[i].is_omitted_with = window->events[i].is_omitted;
        replay->events[i].keeps_timers = window->events[i].keeps_timers;
    }
    qsort(replay->events, window->count, sizeof *replay->events, compare_events);
    return error == 0 && has_rollback ? gs_window_begin_twin(window, goal, &replay->real) : error;
}

static struct gs_slice copy(struct gs_arena *arena, struct gs_slice text) {
    return gs_slice_make(gs_arena_copy(arena, text.bytes, text.length), text.length);
}

int gs_replay_open(struct gs_past_schemas *schemas, const struct gs_read_key *key,
                   const struct gs_rollback_event *first, struct gs_named_test named, struct gs_replay **ret_replay) {
    const struct gs_past *past = schemas->past;
    const struct gs_rollback_goal goal = {.events = first, .event_count = 1};
    struct gs_replay *replay = *ret_replay = calloc(1, sizeof *replay);
    if (replay == NULL) {
        return GS_ENOMEM;
    }
    struct gs_window *window = &replay->window;
    *window = (struct gs_window){.past = past,
                                 .type = copy(&replay->arena, key->aggregate_type),
                                 .id = copy(&replay->arena, key->aggregate_id),
                                 .traces_all = true,
                                 .arena = &replay->arena,
                                 .problem = &replay->problem};
    int error = window->type.bytes == NULL || window->id.bytes == NULL
                    ? GS_ENOMEM
                    : past->reader->methods->version(past->reader, window->type, window->id, &window->last);
    error = error != 0 ? error : gs_window_load(window, &goal);
    error = error != 0 ? error : gs_window_reduce(window, schemas);
    if (error != 0) {
        return error;
    }
    replay->bytes = STATE_COPIES * gs_aggregate_bytes(window->now) + window->bytes +
                    (size_t)window->count * (sizeof *window->events + 3 * sizeof(struct gs_change));
    replay->events = gs_arena_alloc(&replay->arena, window->count * sizeof *replay->events);
    replay->undoings =
        (const struct gs_window_event **)gs_arena_alloc(&replay->arena, window->track_count * sizeof(void *));
    error = replay->events != NULL && replay->undoings != NULL ? begin_twins(replay, &goal, named) : GS_ENOMEM;
    for (const struct gs_window_event *end = gs_window_find(window, first);
         error == 0 && gs_replay_peek(replay) != end;) {
        error = gs_replay_pass(replay, GS_ROLE_NONE);
    }
    return error;
}

int gs_replay_find_lack(struct gs_replay *replay, const struct gs_schema *schema, struct gs_arena *arena,
                        struct gs_lack *ret_lack) {
    const struct gs_window_event *event = gs_replay_peek(replay);
    const bool is_timer = gs_slice_is(event->shown.actor, GS_TIMER_ACTOR);
    const struct gs_twin_question question = {.delta = &event->delta,
                                              .schema = schema,
                                              .timer_action =
                                                  is_timer ? event->shown.event_type : (struct gs_slice){0}};
    struct gs_twin *reference = replay->with;
    for (uint32_t i = 0; i < replay->undoing_count; i++) {
        reference = gs_window_has_seen(event, replay->undoings[i]) ? replay->real : reference;
    }
    return gs_twin_find_lack(replay->without, reference, &question, arena, ret_lack);
}

static bool is_affected(enum gs_role role) {
    return role == GS_ROLE_NAMED || role == GS_ROLE_DEPENDENT;
}

static void note_undoing(struct gs_replay *replay, const struct gs_window_event *rollback) {
    bool undoes = false;
    for (uint32_t i = 0; i < rollback->cancel_count && !undoes; i++) {
        const struct gs_replayed key = {.event = gs_window_find(&replay->window, &rollback->named[i])};
        const struct gs_replayed *undone =
            key.event != NULL ? bsearch(&key, replay->events, replay->next, sizeof key, compare_events) : NULL;
        undoes = undone != NULL && is_affected(undone->role);
    }
    for (uint32_t i = 0; undoes && i < replay->undoing_count; i++) {
        undoes = !gs_origin_equal(&replay->undoings[i]->delta.origin, &rollback->delta.origin);
    }
    if (undoes) {
        replay->undoings[replay->undoing_count++] = rollback;
    }
}

static int add(struct gs_twin *twin, const struct gs_window_event *event, bool is_omitted, bool keeps_timers) {
    const struct gs_twin_event added = gs_window_make_twin_event(event, is_omitted, keeps_timers);
    const int result = twin != NULL ? gs_twin_add(twin, &added) : 0;
    return result < 0 ? result : 0;
}

int gs_replay_pass(struct gs_replay *replay, enum gs_role role) {
    struct gs_replayed *next = &replay->events[replay->next];
    const struct gs_window_event *event = next->event;
    const bool is_off = is_affected(role) && !event->is_pinned;
    const bool keeps_timers = next->keeps_timers && !is_off;
    if (event->is_complete) {
        note_undoing(replay, event);
    }
    next->role = role;
    replay->next++;
    int error = add(replay->without, event, next->is_omitted_without || is_off, keeps_timers);
    error = error != 0
                ? error
                : add(replay->with, event, next->is_omitted_with && (!is_off || event->is_rollback), keeps_timers);
    return error != 0 ? error : add(replay->real, event, false, false);
}

int gs_replay_find_broken_rules(struct gs_replay *replay, const struct gs_schema *schema, bool follows,
                                struct gs_violations *violations) {
    struct gs_rollback_goal goal = {0};
    bool has_dependents = false;
    int error = 0;
    for (const struct gs_replayed *each = replay->events; each < replay->events + replay->window.count; each++) {
        each->event->is_named = each->role == GS_ROLE_NAMED;
        goal.event_count += each->event->is_named;
        has_dependents |= each->role == GS_ROLE_DEPENDENT;
    }
    if (schema == NULL || (goal.event_count == 0 && !(follows && has_dependents))) {
        return 0;
    }
    if (has_dependents && !follows) {
        gs_twin_free(replay->without);
        replay->without = NULL;
        error = gs_window_build_twin(&replay->window, &goal, &replay->without, NULL);
    }
    const struct gs_aggregate *before = error == 0 ? gs_twin_state(replay->with) : NULL;
    const struct gs_aggregate *after = before != NULL ? gs_twin_state(replay->without) : NULL;
    return after != NULL ? gs_rollback_compare_rules(schema, before, after, violations)
           : error != 0  ? error
                         : GS_ENOMEM;
}

static int compare_clocks(const void *key, const void *item) {
    const gs_hlc left = *(const gs_hlc *)key;
    const gs_hlc right = ((const struct gs_replayed *)item)->event->delta.clock;
    return (left > right) - (left < right);
}

const struct gs_replayed *gs_replay_find_setter(const struct gs_replay *replay, struct gs_slice key) {
    const gs_hlc clock = gs_aggregate_timer_clock(replay->window.now, key);
    return bsearch(&clock, replay->events, replay->window.count, sizeof *replay->events, compare_clocks);
}
