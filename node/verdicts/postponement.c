#include "node/verdicts/postponement.h"

#include "node/core/state/expiry_races.h"
#include "node/history/locate.h"
#include "node/history/rollback_window.h"

#include <globalstate/expiry.h>

enum { PAGE = 64 };

/* False for the events that nodes write to delete an aggregate, or to move and discard its rights. */
static bool is_write(const struct gs_window_event *event) {
    const struct gs_slice type = event->shown.event_type;
    return event->is_rollback || type.length < 3 || memcmp(type.bytes, "gs.", 3) != 0;
}

static bool are_concurrent(const struct gs_window_event *a, const struct gs_window_event *b) {
    return !gs_window_has_seen(a, b) && !gs_window_has_seen(b, a);
}

/* A DELETE also removes the expiry time, but it is no postponement. */
static bool sets_or_cancels_expiry(const struct gs_delta *delta) {
    bool has_op = false;
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (change->kind == GS_OP_UNSET && change->path.depth == 0) {
            return false;
        }
        has_op |= change->path.depth == 1 && gs_slice_is(change->path.names[0], GS_EXPIRY_NAME) &&
                  (change->kind == GS_OP_SET || change->cleared_count > 1 ||
                   (change->cleared_count == 1 && change->cleared->type != GS_TYPE_MAP)); /* the map has the timers */
    }
    return has_op;
}

/* The oldest postponement that is concurrent with `deletion`, or NULL. Events are ordered newest first. */
static const struct gs_window_event *find_postponement(const struct gs_window *window,
                                                       const struct gs_window_event *deletion) {
    for (uint32_t i = window->count; i-- > 0;) {
        const struct gs_window_event *event = &window->events[i];
        if (event->seen != NULL && is_write(event) && are_concurrent(event, deletion) &&
            sets_or_cancels_expiry(&event->delta)) {
            return event;
        }
    }
    return NULL;
}

/* Gets the expiry time from before `event`, or 0. Returns 1 if the aggregate had data then, 0 if not, or an error. */
static int existed_before(const struct gs_window *window, const struct gs_window_event *event, uint64_t *ret_ms) {
    const struct gs_past_point point = {.kind = GS_POINT_VERSION, .version = event->shown.version - 1};
    struct gs_past_state state = {0};
    struct gs_expiry expiry;
    const int error = gs_past_rebuild(window->past, window->type, window->id, &point, &state, window->problem);
    const bool existed =
        error == 0 && gs_aggregate_exists(state.aggregate) && !gs_aggregate_has_only_rights(state.aggregate);
    *ret_ms = existed && gs_aggregate_expiry(state.aggregate, &expiry) ? expiry.at_ms : 0;
    gs_past_state_close(&state);
    return error != 0 ? error : existed;
}

/* Returns 1 if every write that follows a deletion continues the old aggregate, 0 if one may have created a new one,
 * or an error. */
static int is_same_aggregate(const struct gs_window *window, const struct gs_window_event *first) {
    const struct gs_window_event *next_write = NULL;
    for (const struct gs_window_event *deletion = window->events; deletion <= first; deletion++) {
        if (!deletion->is_expiry || !gs_delta_changes_expiry(&deletion->delta)) {
            continue;
        }
        const struct gs_window_event *postponement = find_postponement(window, deletion);
        for (const struct gs_window_event *event = window->events; event < deletion; event++) {
            if (!is_write(event) || !gs_window_has_seen(event, deletion)) {
                continue;
            }
            if (postponement == NULL || !gs_window_has_seen(event, postponement)) {
                return 0;
            }
            next_write = next_write == NULL || event > next_write ? event : next_write;
        }
    }
    return next_write == NULL ? 1 : existed_before(window, next_write, &(uint64_t){0});
}

/* Lists the deletions from `first` on. Returns 1, 0 if a rollback has dealt with one or another region will, or an
 * error. */
static int list_deletions(const struct gs_window *window, const struct gs_window_event *first, struct gs_arena *arena,
                          struct gs_rollback_goal *goal) {
    struct gs_rollback_event *ids = NULL;
    uint32_t count = 0;
    uint32_t capacity = 0;
    for (const struct gs_window_event *event = window->events; event <= first; event++) {
        for (uint32_t i = 0; i < event->named_count; i++) {
            const struct gs_window_event *named = gs_window_find(window, &event->named[i]);
            if (named != NULL && named->is_expiry) {
                return 0;
            }
        }
        if (event->is_expiry && gs_delta_precedes(&event->delta, &first->delta)) {
            return 0;
        }
        /* A region discards its rights just before it applies the deletion. */
        const bool discards = event->is_cleanup && are_concurrent(event, first);
        if (!event->is_expiry && !discards) {
            continue;
        }
        if (gs_arena_grow(arena, &ids, count, &capacity, 4, sizeof *ids) != 0) {
            return GS_ENOMEM;
        }
        ids[count++] = (struct gs_rollback_event){event->delta.origin, event->delta.seq};
    }
    goal->events = ids;
    goal->event_count = count < GS_ROLLBACK_NAMED_MAX ? count : GS_ROLLBACK_NAMED_MAX;
    return count <= GS_ROLLBACK_NAMED_MAX ? 1 : GS_ETOOBIG;
}

/* Returns GS_ETOOBIG if `last` is only the last part of a large deletion, and otherwise 1, or an error. */
static int check_undivided(const struct gs_past *past, const struct gs_delta *last, uint64_t expiry_ms) {
    struct gs_event_cursor cursor = {.past = past};
    const int error = last->previous != 0 ? gs_event_cursor_find(&cursor, &last->origin, last->previous) : GS_ENOTFOUND;
    const bool is_part = error == 0 && gs_slice_is(cursor.event->event_type, GS_EXPIRED_EVENT_TYPE) &&
                         gs_hlc_ms(cursor.event->clock) >= expiry_ms;
    gs_event_cursor_close(&cursor);
    return is_part ? GS_ETOOBIG : error == 0 || error == GS_ENOTFOUND ? 1 : error;
}

static int decide(const struct gs_window *window, const struct gs_window_event *first,
                  const struct gs_verdict_origin *facts, struct gs_arena *arena, struct gs_rollback_goal *goal) {
    const struct gs_window_event *postponement = find_postponement(window, first);
    const struct gs_origin_name *writer =
        postponement != NULL ? gs_past_origin(window->past, &postponement->delta.origin) : NULL;
    uint64_t expiry_ms = 0;
    int result = writer != NULL ? existed_before(window, first, &expiry_ms) : 0;
    if (result <= 0 || gs_hlc_ms(postponement->delta.clock) > expiry_ms) {
        return result < 0 ? result : 0;
    }
    if (facts[writer - window->past->origins].acknowledged < postponement->delta.seq) {
        return GS_EBUSY;
    }
    result = is_same_aggregate(window, first);
    result = result > 0 ? list_deletions(window, first, arena, goal) : result;
    return result > 0 ? check_undivided(window->past, &first->delta, expiry_ms) : result;
}

/* Returns 1 if an event with an earlier timestamp has arrived after the deletion, and changes the expiry time. This
 * spares most deletions the search for what each writer had seen. */
static int may_be_postponed(const struct gs_event_cursor *deletion, const struct gs_event_change *change,
                            uint64_t last) {
    struct gs_event_cursor cursor = {.past = deletion->past, .cache = deletion->past->records};
    const struct gs_history_range range = {.first = 1, .last = last, .descending = true};
    const struct gs_history_entry *entry = NULL;
    struct gs_versions versions;
    bool found = false;
    int error = 0;
    gs_versions_begin(&versions, cursor.past->reader, change->aggregate_type, change->aggregate_id, range, PAGE);
    while (!found && (entry = gs_versions_next(&versions, &error)) != NULL &&
           entry->position > deletion->record->position) {
        if (entry->clock < change->delta.clock) {
            error = gs_event_cursor_visit(&cursor, change->aggregate_type, change->aggregate_id, entry);
            found = error == 0 && sets_or_cancels_expiry(&cursor.change->delta);
        }
    }
    gs_event_cursor_close(&cursor);
    return error != 0 ? error : found;
}

int gs_postponement_find(const struct gs_event_cursor *cursor, const struct gs_event_change *change,
                         const struct gs_verdict_origin *facts, struct gs_arena *arena, struct gs_rollback_goal *goal) {
    struct gs_history_reader *reader = cursor->past->reader;
    struct gs_arena events = {0};
    struct gs_window window = {.past = cursor->past,
                               .type = change->aggregate_type,
                               .id = change->aggregate_id,
                               .arena = &events,
                               .problem = &(struct gs_problem){0}};
    const struct gs_rollback_event id = {change->delta.origin, change->delta.seq};
    int result = reader->methods->version(reader, window.type, window.id, &window.last);
    result = result != 0 ? result : may_be_postponed(cursor, change, window.last);
    if (result <= 0) {
        return result;
    }
    result = gs_window_load(&window, &(struct gs_rollback_goal){.events = &id, .event_count = 1});
    if (result == 0 && !window.lacks_history) {
        result = decide(&window, gs_window_find(&window, &id), facts, arena, goal);
    } else if (result == 0 && gs_causality_is_exhausted(cursor->past->causality)) {
        result = GS_EOVERLOADED;
    }
    gs_window_close(&window);
    gs_arena_close(&events);
    return result;
}
