#include "node/history/rollback/rollback_expiry.h"

#include "node/model/deletion.h"
#include "node/model/event_types.h"

#include <globalstate/expiry.h>

bool gs_window_is_silent(const struct gs_window_event *event) {
    return gs_event_type_has(event->shown.event_type, GS_EVENTS_SILENT);
}

uint64_t gs_rollback_expiry_ms(const struct gs_aggregate *state) {
    struct gs_expiry expiry;
    return gs_aggregate_expiry(state, &expiry) && !expiry.is_left ? expiry.at_ms : 0;
}

/* The entries of the expiry register with which the aggregate ended. NULL if the event removes only what an earlier
 * deletion has left: a late write, or a postponed time, which the first change then unsets. */
static const struct gs_cleared *find_expiry(const struct gs_delta *delta) {
    const bool may_end = delta->count > 0 && !gs_change_sets_or_cancels_expiry(delta->changes);
    const struct gs_change *last = may_end ? &delta->changes[delta->count - 1] : NULL;
    const struct gs_cleared *root =
        last != NULL && last->path.depth == 0 && last->cleared_count > 0 ? last->cleared : NULL;
    for (uint32_t i = 0; root != NULL && i < root->child_count; i++) {
        const struct gs_cleared *field = &root->children[i];
        if (field->type == GS_TYPE_REGISTER && field->dot_count > 0 && gs_slice_is(field->name, GS_EXPIRY_NAME)) {
            return field;
        }
    }
    return NULL;
}

/* Retention may have removed the event that set the time, which the announcement then stands for. */
int gs_window_find_announced(const struct gs_window *window, const struct gs_delta *deletion, uint64_t *ret_ms) {
    const struct gs_cleared *entries = find_expiry(deletion);
    struct gs_event_cursor cursor = {.past = window->past, .cache = window->past->records};
    uint64_t announced_ms = 0;
    uint64_t set_ms = 0;
    gs_hlc latest = 0;
    int error = 0;
    for (uint32_t i = 0; error == 0 && entries != NULL && entries->dot_count > 1 && i < entries->dot_count; i++) {
        const gs_dot *dot = &entries->dots[i];
        error = gs_event_cursor_find(&cursor, &dot->origin, dot->at.seq);
        const bool is_found = error == 0 && gs_event_cursor_select(&cursor, window->type, window->id);
        const struct gs_change *change = is_found ? gs_delta_find_change(&cursor.change->delta, dot->at) : NULL;
        if (change != NULL && gs_change_announces_expiry(change)) {
            announced_ms = gs_change_expiry_ms(change) > announced_ms ? gs_change_expiry_ms(change) : announced_ms;
        } else if (change != NULL && !gs_change_marks_deletion(change) && cursor.change->delta.clock >= latest) {
            latest = cursor.change->delta.clock;
            set_ms = gs_change_expiry_ms(change);
        }
        error = error == GS_ENOTFOUND ? 0 : error;
    }
    gs_event_cursor_close(&cursor);
    if (error == 0) {
        *ret_ms = announced_ms != 0 && latest != 0 ? set_ms : announced_ms;
    }
    return error;
}

/* Finds the oldest deletion for the announced time `at_ms`, or NULL. A predecessor may have had the same time, so
 * the deletions that `announcement` had applied do not count, unless that is NULL. */
static int find_deletion(const struct gs_window *window, uint64_t at_ms, const struct gs_window_event *announcement,
                         const struct gs_window_event **ret_deletion) {
    int error = 0;
    *ret_deletion = NULL;
    for (uint32_t i = window->count; error == 0 && *ret_deletion == NULL && i-- > 0;) {
        uint64_t ms = 0;
        const struct gs_window_event *event = &window->events[i];
        if (event->is_expiry && (announcement == NULL || !gs_window_has_seen(announcement, event))) {
            error = gs_window_find_announced(window, &event->delta, &ms);
        }
        *ret_deletion = ms == at_ms ? event : NULL;
    }
    return error;
}

struct succession {
    const struct gs_window *window;
    const struct gs_window_event *deletion; /* NULL stands for all that are marked */
};

static int follows_deletion(void *context, const gs_origin *origin, gs_point at) {
    const struct succession *of = context;
    const struct gs_window_event *event = gs_window_find(of->window, &(struct gs_rollback_event){*origin, at.seq});
    return event != NULL && gs_event_type_has(event->shown.event_type, GS_EVENTS_WRITE_DATA) &&
           (of->deletion != NULL ? gs_window_has_seen(event, of->deletion) : event->is_successor);
}

/* Sets `is_of_expiry` for the events of the same expiry as `deletion`. Two deletions belong to different expiries if
 * one removes a write that followed the other. A region discards its rights just before it applies a deletion. */
static void mark_expiry(struct gs_window *window, const struct gs_window_event *deletion) {
    struct gs_window_event *const end = window->events + window->count;
    if (deletion->is_of_expiry) {
        return;
    }
    for (struct gs_window_event *event = window->events; event < end; event++) {
        event->is_of_expiry = event->is_successor = false;
    }
    for (uint32_t i = window->count; i-- > 0;) {
        struct gs_window_event *event = &window->events[i];
        if (event->is_cleanup) {
            event->is_of_expiry = event->seen != NULL && !event->is_successor && !gs_window_has_seen(deletion, event);
        } else if (event->is_expiry && event->seen != NULL &&
                   gs_delta_visit_claims(&event->delta, follows_deletion, &(struct succession){window, NULL}) == 0 &&
                   gs_delta_visit_claims(&deletion->delta, follows_deletion, &(struct succession){window, event}) ==
                       0) {
            event->is_of_expiry = true;
            for (struct gs_window_event *later = window->events; later < event; later++) {
                later->is_successor |= gs_window_has_seen(later, event);
            }
        }
    }
}

/* For a deletion of the type gs.expired, which has removed `expiry`. */
static bool is_duplicate(const struct gs_window_event *event, const struct gs_window_event *rollback,
                         const struct gs_cleared *expiry) {
    if (expiry == NULL || !event->is_expiry || event->seen == NULL) {
        return false;
    }
    const struct gs_cleared *other = find_expiry(&event->delta);
    return other != NULL ? gs_dot_compare(other->dots, expiry->dots) == 0 : !gs_window_has_seen(event, rollback);
}

void gs_window_cancel_duplicates(struct gs_window *window, const struct gs_window_event *rollback,
                                 const struct gs_window_event *deletion) {
    const struct gs_cleared *expiry = find_expiry(&deletion->delta);
    const bool is_silent = gs_window_is_silent(deletion);
    if (is_silent) {
        mark_expiry(window, deletion);
    }
    for (struct gs_window_event *event = window->events; event < window->events + window->count; event++) {
        if ((is_silent ? event->is_of_expiry : is_duplicate(event, rollback, expiry)) &&
            !gs_window_has_seen(rollback, event)) {
            event->is_canceled = event->is_omitted = true;
        }
    }
}

static int resolve_named(struct gs_window *window, const struct gs_window_event *named, uint64_t hiding_ms,
                         struct gs_expiry_effect *effect) {
    const struct gs_window_event *deletion = NULL;
    uint64_t announced_ms = 0;
    int error = 0;
    if (named->is_announcement) {
        error = find_deletion(window, gs_change_expiry_ms(named->delta.changes), named, &deletion);
        effect->stays_expired &= deletion != NULL || gs_change_expiry_ms(named->delta.changes) != hiding_ms;
    } else if (named->is_expiry) {
        error = gs_window_find_announced(window, &named->delta, &announced_ms);
        deletion = announced_ms != 0 || gs_window_is_silent(named) ? named : NULL;
    }
    if (deletion != NULL) {
        mark_expiry(window, deletion);
        for (uint32_t i = 0; i < window->count; i++) {
            window->events[i].is_named |= window->events[i].is_of_expiry;
        }
    }
    return error;
}

static void assume_deleted(struct gs_aggregate **state) {
    struct gs_aggregate *hidden = *state;
    gs_deletion_predict(hidden, NULL, state);
    gs_aggregate_free(hidden);
}

/* The aggregate is absent in the versions from its gs.expired event on, unless that announcement has proved void. */
static int resolve_version(struct gs_window *window, uint64_t hiding_ms, struct gs_expiry_effect *effect) {
    const struct gs_window_event *deletion = NULL;
    struct gs_expiry expiry = {0};
    int error = gs_window_make_base(window, &window->base);
    const uint64_t at_ms = error == 0 ? gs_aggregate_announced_ms(window->base) : 0;
    const bool is_reported = at_ms != 0 && gs_aggregate_expiry(window->base, &expiry) && expiry.is_reported;
    error = is_reported ? find_deletion(window, at_ms, NULL, &deletion) : error;
    effect->stays_expired = is_reported && (deletion != NULL || at_ms == hiding_ms);
    if (error == 0 && effect->stays_expired) {
        assume_deleted(&window->base);
    }
    return error;
}

int gs_window_resolve_expiry(struct gs_window *window, const struct gs_rollback_goal *goal,
                             struct gs_expiry_effect *ret_effect) {
    const uint64_t hiding_ms = gs_aggregate_announced_ms(window->now);
    struct gs_expiry_effect effect = {.is_hidden = hiding_ms != 0, .stays_expired = hiding_ms != 0};
    int error = goal->event_count == 0 ? resolve_version(window, hiding_ms, &effect) : 0;
    for (uint32_t i = 0; error == 0 && i < goal->event_count; i++) {
        error = resolve_named(window, gs_window_find(window, &goal->events[i]), hiding_ms, &effect);
    }
    if (error == 0 && effect.is_hidden) {
        assume_deleted(&window->now);
    }
    if (error == 0) {
        *ret_effect = effect;
    }
    return error;
}
