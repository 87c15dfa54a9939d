/* Decides which events of a window are canceled, and passes the window to a twin. */
#include "node/history/past_schema.h"
#include "node/history/rollback/rollback_expiry.h"
#include "node/model/commands/write.h"

#include <globalstate/traits.h>

enum { RETRACED_EVENTS_MAX = 200000 /* in the twins of all earlier rollbacks together */ };

static int find_schema(void *context, const struct gs_delta *delta, const struct gs_schema **ret_schema) {
    const struct gs_window *window = context;
    return gs_past_read_schema(window->past, window->type, delta, window->arena, ret_schema, window->problem);
}

static bool is_included(const struct gs_window_event *event, const struct gs_window_event *viewpoint) {
    return !event->is_later && (viewpoint == NULL || gs_window_has_seen(viewpoint, event));
}

/* A part counts as the rollback that it prepared does, and not at all if that was never written. */
static bool is_part_omitted(const struct gs_window *window, const struct gs_window_event *part) {
    for (const struct gs_window_event *next = part; next-- > window->events;) {
        if (next->is_rollback && gs_origin_equal(&next->delta.origin, &part->delta.origin)) {
            return next->is_omitted;
        }
    }
    return true;
}

/* Decides for the goal, or else for an earlier rollback, the `viewpoint`, with the events that it had applied. A
 * rollback follows its events, so one pass from the newest event is enough. */
static void choose_omitted(struct gs_window *window, const struct gs_rollback_goal *goal,
                           const struct gs_window_event *viewpoint) {
    for (uint32_t i = 0; i < window->count; i++) {
        window->events[i].is_canceled = window->events[i].is_pinned = window->events[i].keeps_timers = false;
    }
    for (uint32_t i = 0; i < window->count; i++) {
        struct gs_window_event *event = &window->events[i];
        event->is_named = goal->event_count == 0 ? !event->is_complete : event->is_named;
        const bool is_off = event->is_canceled || (event->is_named && !goal->only_repairs && viewpoint == NULL) ||
                            !is_included(event, viewpoint);
        event->keeps_timers |= goal->keeps_timers && event->is_named && !event->is_canceled && viewpoint == NULL;
        event->is_omitted =
            !event->is_pinned && (is_off || event->is_complete || (event->is_part && is_part_omitted(window, event)));
        for (uint32_t j = 0; !is_off && j < event->cancel_count; j++) {
            struct gs_window_event *canceled = gs_window_find(window, &event->named[j]);
            if (canceled != NULL) {
                canceled->is_canceled = true;
                canceled->keeps_timers |= event->has_kept_timers && j < event->undone_count;
                canceled->is_pinned |= !event->is_complete && j < event->undone_count;
            }
            if (canceled != NULL && canceled->is_expiry && event->is_complete) {
                gs_window_cancel_duplicates(window, event, canceled);
            }
        }
    }
}

static bool changes_list(const struct gs_delta *delta) {
    bool any = false;
    for (uint32_t i = 0; i < delta->count && !any; i++) {
        any = delta->changes[i].kind == GS_OP_INSERT || delta->changes[i].kind == GS_OP_DELETE;
    }
    return any;
}

struct gs_twin_event gs_window_make_twin_event(const struct gs_window_event *event, bool is_omitted,
                                               bool keeps_timers) {
    return (struct gs_twin_event){.delta = &event->delta,
                                  .seen = event->seen,
                                  .seen_count = event->seen_count,
                                  .is_omitted = is_omitted,
                                  .is_watched = is_omitted ? event->is_watched : event->is_restored,
                                  .is_rollback = event->is_rollback && (!is_omitted || changes_list(&event->delta)),
                                  .keeps_timers = keeps_timers,
                                  .may_have_base = gs_slice_is(event->shown.event_type, "state.put") ||
                                                   gs_slice_is(event->shown.event_type, "state.delete"),
                                  .is_cleanup = event->is_cleanup};
}

static int add_events(struct gs_window *window, const struct gs_window_event *viewpoint, struct gs_twin *twin,
                      bool *depends) {
    int result = 0;
    for (uint32_t i = window->count; result >= 0 && i-- > 0;) {
        const struct gs_window_event *event = &window->events[i];
        struct gs_twin_event added = gs_window_make_twin_event(event, event->is_omitted, event->keeps_timers);
        added.is_exact = event == viewpoint;
        result = is_included(event, viewpoint) ? gs_twin_add(twin, &added) : 0;
        window->lacks_history |= viewpoint == NULL && event->is_rollback && !event->is_omitted;
        if (depends != NULL) {
            depends[i] = result > 0;
        }
    }
    return result < 0 ? result : 0;
}

int gs_window_make_base(const struct gs_window *window, struct gs_aggregate **ret_base) {
    const struct gs_past_point start = {.kind = GS_POINT_VERSION, .version = window->last - window->count};
    struct gs_past_state state = {0};
    if (window->base != NULL) {
        *ret_base = gs_aggregate_clone(window->base, NULL);
        return 0;
    }
    const int error = gs_past_rebuild(window->past, window->type, window->id, &start, &state, window->problem);
    *ret_base = state.aggregate;
    return error;
}

int gs_window_begin_twin(struct gs_window *window, const struct gs_rollback_goal *goal, struct gs_twin **ret_twin) {
    struct gs_aggregate *base = NULL;
    int error = gs_window_make_base(window, &base);
    if (error != 0) {
        gs_aggregate_free(base);
        return error;
    }
    struct gs_twin *twin = gs_twin_new(base, find_schema, window);
    *ret_twin = twin;
    /* Only the twin of an earlier rollback shows which list elements that rollback restored. */
    uint64_t retraced = 0;
    for (uint32_t i = goal->event_count > 0 ? window->count : 0; error == 0 && i-- > 0;) {
        const struct gs_window_event *event = &window->events[i];
        if (event->is_complete && changes_list(&event->delta) && (retraced += window->count) <= RETRACED_EVENTS_MAX) {
            choose_omitted(window, goal, event);
            error = add_events(window, event, twin, NULL);
            gs_twin_rewind(twin);
        }
    }
    choose_omitted(window, goal, NULL);
    if (retraced > RETRACED_EVENTS_MAX) {
        gs_twin_doubt(twin, &(struct gs_path){0}, "equal_elements");
    }
    return error;
}

int gs_window_build_twin(struct gs_window *window, const struct gs_rollback_goal *goal, struct gs_twin **ret_twin,
                         bool *depends) {
    int error = gs_window_begin_twin(window, goal, ret_twin);
    error = error != 0 ? error : add_events(window, NULL, *ret_twin, depends);
    if (error == 0 && window->lacks_history) {
        gs_twin_doubt(*ret_twin, &(struct gs_path){0}, "missing_history");
    }
    return error;
}
