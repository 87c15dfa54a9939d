#include "node/history/rollback/rollback_replay.h"

#include "node/core/timers/timers.h"

#include <globalstate/expiry.h>

#include <stdlib.h>

enum { STATE_COPIES = 6, WRITER_COPIES = 2 /* in a twin */, WRITERS_ESTIMATED_MAX = 8 };

void gs_replay_free(struct gs_replay *replay) {
    if (replay != NULL) {
        gs_twin_free(replay->without);
        gs_twin_free(replay->with);
        gs_twin_free(replay->undone);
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
        replay->events[i].is_omitted_without = replay->events[i].event->is_omitted;
        replay->events[i].event->is_named = false;
    }
    error = error != 0 ? error : gs_window_begin_twin(window, goal, &replay->with);
    for (uint32_t i = 0; i < window->count; i++) {
        replay->events[i].is_omitted_with = replay->events[i].event->is_omitted;
        replay->events[i].keeps_timers = replay->events[i].event->keeps_timers;
    }
    return error == 0 && has_rollback ? gs_window_begin_twin(window, goal, &replay->undone) : error;
}

static struct gs_slice copy(struct gs_arena *arena, struct gs_slice text) {
    return gs_slice_make(gs_arena_copy(arena, text.bytes, text.length), text.length);
}

/* An erasure has removed the list of a later rollback, which may have canceled the event. */
static bool may_be_canceled(const struct gs_window *window, const struct gs_window_event *event) {
    bool any = false;
    for (const struct gs_window_event *later = window->events; later < event && !any; later++) {
        any = later->is_rollback && !later->is_part && !later->is_complete && later->named_count == 0;
    }
    return any;
}

/* Both twins have a copy of the first state, and one that becomes about as large as the last. A writer's replicas exist
 * only if an event follows an omitted one. */
static void estimate_memory(struct gs_replay *replay) {
    const struct gs_window *window = &replay->window;
    const size_t writers = window->track_count < WRITERS_ESTIMATED_MAX ? window->track_count : WRITERS_ESTIMATED_MAX;
    const size_t base = gs_aggregate_bytes(window->base);
    const size_t now = gs_aggregate_bytes(window->now);
    const size_t replicas = window->count > 1 ? WRITER_COPIES : 0;
    replay->twin_bytes = 2 * base + now + (1 + replicas) * (base < now ? base : now);
    replay->bytes = (STATE_COPIES + WRITER_COPIES * writers) * (base > now ? base : now) + sizeof *replay +
                    2 * replay->memory.used + window->capacity * sizeof *window->events;
}

int gs_replay_load(struct gs_past_schemas *schemas, const struct gs_read_key *key,
                   const struct gs_rollback_event *first, uint64_t last, struct gs_replay **ret_replay) {
    const struct gs_past *past = schemas->past;
    const struct gs_rollback_goal goal = {.events = first, .event_count = 1};
    struct gs_replay *replay = *ret_replay = calloc(1, sizeof *replay);
    struct gs_window *window = &replay->window;
    replay->arena.memory = &replay->memory;
    *window = (struct gs_window){.past = past,
                                 .type = copy(&replay->arena, key->aggregate_type),
                                 .id = copy(&replay->arena, key->aggregate_id),
                                 .last = last,
                                 .traces_all = true,
                                 .arena = &replay->arena,
                                 .problem = &replay->problem};
    int error = gs_window_load(window, &goal);
    error = error == 0 && may_be_canceled(window, gs_window_find(window, first)) ? GS_EGONE : error;
    error = error != 0 ? error : gs_window_reduce(window, schemas);
    if (error != 0) {
        return error;
    }
    estimate_memory(replay);
    replay->events = gs_arena_alloc(&replay->arena, window->count * sizeof *replay->events);
    replay->undoings =
        (const struct gs_window_event **)gs_arena_alloc(&replay->arena, window->track_count * sizeof(void *));
    for (uint32_t i = 0; i < window->count; i++) {
        replay->events[i] = (struct gs_replayed){.event = &window->events[i]};
    }
    qsort(replay->events, window->count, sizeof *replay->events, compare_events);
    return 0;
}

int gs_replay_begin(struct gs_replay *replay, const struct gs_rollback_event *first, struct gs_named_test named) {
    int error = begin_twins(replay, &(struct gs_rollback_goal){.events = first, .event_count = 1}, named);
    for (const struct gs_window_event *end = gs_window_find(&replay->window, first);
         error == 0 && gs_replay_peek(replay) != end;) {
        error = gs_replay_pass(replay, GS_ROLE_NONE);
    }
    return error;
}

static bool is_affected(enum gs_role role) {
    return role == GS_ROLE_NAMED || role == GS_ROLE_DEPENDENT;
}

static int add(struct gs_twin *twin, const struct gs_window_event *event, bool is_omitted, bool keeps_timers) {
    const struct gs_twin_event added = gs_window_make_twin_event(event, is_omitted, keeps_timers);
    const int result = twin != NULL ? gs_twin_add(twin, &added) : 0;
    return result < 0 ? result : 0;
}

static bool is_switched_off(const struct gs_replayed *passed) {
    return is_affected(passed->role) && !passed->event->is_pinned;
}

static bool is_missing_with(const struct gs_replayed *passed) {
    return passed->is_omitted_with && (!is_switched_off(passed) || passed->event->is_rollback);
}

static int rebuild_undone(struct gs_replay *replay) {
    int error = 0;
    gs_twin_rewind(replay->undone);
    for (const struct gs_replayed *each = replay->events; error == 0 && each < replay->events + replay->next; each++) {
        error = add(replay->undone, each->event, is_missing_with(each) || each->is_undone, each->keeps_timers);
    }
    replay->is_undone_stale = false;
    return error;
}

int gs_replay_find_lack(struct gs_replay *replay, const struct gs_schema *schema, struct gs_arena *arena,
                        struct gs_lack *ret_lack) {
    const struct gs_window_event *event = gs_replay_peek(replay);
    const bool is_skipped = gs_slice_is(event->shown.event_type, GS_TIMER_SKIPPED_EVENT_TYPE);
    const struct gs_twin_question question = {.event = gs_window_make_twin_event(event, false, false),
                                              .schema = schema,
                                              .is_timer_run = gs_slice_is(event->shown.actor, GS_TIMER_ACTOR),
                                              .timer_action =
                                                  is_skipped ? (struct gs_slice){0} : event->shown.event_type};
    struct gs_twin *reference = replay->with;
    for (uint32_t i = 0; i < replay->undoing_count; i++) {
        reference = gs_window_has_seen(event, replay->undoings[i]) ? replay->undone : reference;
    }
    const int error = reference == replay->undone && replay->is_undone_stale ? rebuild_undone(replay) : 0;
    return error != 0 ? error : gs_twin_find_lack(replay->without, reference, &question, arena, ret_lack);
}

/* Returns true if the rollback is in effect, and has canceled an affected event. */
static bool note_undoing(struct gs_replay *replay, const struct gs_window_event *rollback) {
    bool undoes = false;
    bool undoes_unrelated = false;
    for (uint32_t i = 0; !rollback->is_canceled && i < rollback->cancel_count; i++) {
        const struct gs_replayed key = {.event = gs_window_find(&replay->window, &rollback->named[i])};
        struct gs_replayed *undone =
            key.event != NULL ? bsearch(&key, replay->events, replay->next, sizeof key, compare_events) : NULL;
        if (undone != NULL && is_affected(undone->role)) {
            undoes = undone->is_undone = true;
        } else if (undone != NULL && i < rollback->undone_count) {
            undoes_unrelated = true;
        }
    }
    /* The twin already lacks the unrelated events, so the rollback's operations would undo them twice. */
    replay->is_undone_stale |= undoes && undoes_unrelated;
    bool is_first = undoes;
    for (uint32_t i = 0; is_first && i < replay->undoing_count; i++) {
        is_first = !gs_origin_equal(&replay->undoings[i]->delta.origin, &rollback->delta.origin);
    }
    if (is_first) {
        replay->undoings[replay->undoing_count++] = rollback;
    }
    return undoes;
}

int gs_replay_pass(struct gs_replay *replay, enum gs_role role) {
    struct gs_replayed *next = &replay->events[replay->next];
    const struct gs_window_event *event = next->event;
    next->role = role;
    next->event->is_watched = is_affected(role);
    next->event->is_restored = next->is_omitted_with && !next->is_omitted_without;
    const bool is_off = is_switched_off(next);
    const bool keeps_timers = next->keeps_timers && !is_off;
    const bool is_omitted_with = is_missing_with(next);
    const bool undoes = event->is_complete && note_undoing(replay, event);
    replay->next++;
    int error = add(replay->without, event, next->is_omitted_without || is_off, keeps_timers);
    error = error != 0 ? error : add(replay->with, event, is_omitted_with, keeps_timers);
    return error != 0 || replay->is_undone_stale ? error
                                                 : add(replay->undone, event, is_omitted_with && !undoes, keeps_timers);
}

/* An event that support has canceled by itself counts in `with`, which can then break a rule in the same way. */
static void find_broken_rules(struct gs_replay *replay, const struct gs_schema *schema,
                              const struct gs_aggregate *result, struct gs_violations *violations) {
    const struct gs_aggregate *with = gs_twin_state(replay->with);
    gs_rollback_compare_rules(schema, with, result, violations);
    if (violations->count == 0 && replay->undoing_count != 0) {
        gs_rollback_compare_rules(schema, replay->window.now, result, violations);
    }
}

int gs_replay_finish(struct gs_replay *replay, const struct gs_schema *schema, bool follows, bool keeps_timers,
                     const struct gs_aggregate **ret_result, struct gs_violations *violations) {
    const struct gs_rollback_goal goal = {.event_count = 1, .keeps_timers = keeps_timers};
    bool differs = keeps_timers; /* from `without` */
    bool changes = false;
    int error = 0;
    for (const struct gs_replayed *each = replay->events; each < replay->events + replay->window.count; each++) {
        each->event->is_named = each->role == GS_ROLE_NAMED || (follows && each->role == GS_ROLE_DEPENDENT);
        changes |= each->event->is_named;
        differs |= is_affected(each->role) && (!each->event->is_named || each->keeps_timers);
    }
    if (differs) {
        gs_twin_free(replay->without);
        replay->without = NULL;
        error = gs_window_build_twin(&replay->window, &goal, &replay->without, NULL);
    }
    *ret_result = error == 0 ? gs_twin_state(replay->without) : NULL;
    if (error == 0 && schema != NULL && changes) {
        find_broken_rules(replay, schema, *ret_result, violations);
    }
    return error;
}

int gs_replay_visit_places(struct gs_replay *replay, gs_twin_place_fn visit, void *context) {
    const struct gs_window *window = &replay->window;
    bool stays_expired = gs_aggregate_exists(window->now) && !gs_aggregate_is_visible(window->now);
    for (uint32_t i = 0; stays_expired && i < window->count; i++) {
        stays_expired = !(window->events[i].is_announcement && window->events[i].is_watched);
    }
    return gs_twin_visit_places(replay->without, stays_expired ? window->now : NULL, visit, context);
}

static int compare_clocks(const void *key, const void *item) {
    const gs_hlc left = *(const gs_hlc *)key;
    const gs_hlc right = ((const struct gs_replayed *)item)->event->delta.clock;
    return (left > right) - (left < right);
}

enum gs_role gs_replay_find_role(const struct gs_replay *replay, gs_hlc clock) {
    const struct gs_replayed *found =
        bsearch(&clock, replay->events, replay->window.count, sizeof *replay->events, compare_clocks);
    return found != NULL ? found->role : GS_ROLE_NONE;
}
