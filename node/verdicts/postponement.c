#include "node/verdicts/postponement.h"

#include "node/history/locate.h"
#include "node/history/rollback/rollback_expiry.h"
#include "node/model/deletion.h"
#include "node/model/event_types.h"
#include "node/model/import.h"

#include <globalstate/expiry.h>
#include <globalstate/fields.h>

enum { PAGE = 64 };

/* False for the events that nodes write to delete an aggregate, or to move and discard its rights. */
static bool is_write(struct gs_slice event_type) {
    return gs_event_type_has(event_type, GS_EVENTS_WRITE_DATA);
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
        has_op |= gs_change_sets_or_cancels_expiry(change);
    }
    return has_op;
}

/* True if the write that sets or cancels the expiry time was accepted before `deadline_ms`. A write that replaces a
 * time has found the aggregate alive, whatever its timestamp says: another region's clock or a late timer can advance
 * it. */
static bool is_in_time(const struct gs_delta *delta, uint64_t deadline_ms) {
    bool replaces = false;
    for (uint32_t i = 0; i < delta->count && !replaces; i++) {
        const struct gs_change *change = &delta->changes[i];
        replaces = gs_change_sets_or_cancels_expiry(change) && (change->kind != GS_OP_SET || change->dot_count > 0);
    }
    return replaces || gs_hlc_ms(delta->clock) <= deadline_ms;
}

/* The oldest postponement that is concurrent with `deletion`, or NULL. Events are ordered newest first. */
static const struct gs_window_event *find_postponement(const struct gs_window *window,
                                                       const struct gs_window_event *deletion) {
    const bool is_copy = gs_past_is_copy(window->past, &deletion->delta.origin, deletion->delta.seq);
    for (uint32_t i = window->count; i-- > 0;) {
        const struct gs_window_event *event = &window->events[i];
        if ((event->seen != NULL || is_copy) && is_write(event->shown.event_type) && are_concurrent(event, deletion) &&
            sets_or_cancels_expiry(&event->delta)) {
            return event;
        }
    }
    return NULL;
}

static int rebuild_before(const struct gs_window *window, const struct gs_window_event *event,
                          struct gs_past_state *ret_state) {
    const struct gs_past_point point = {.kind = GS_POINT_VERSION, .version = event->shown.version - 1};
    return gs_past_rebuild(window->past, window->type, window->id, &point, ret_state, window->problem);
}

/* Finds the oldest write that has seen a deletion. Returns 1, 0 if a write took the aggregate for expired, or GS_EGUARD
 * if one found it absent although its region had both `first` and its postponement. */
static int find_next_write(const struct gs_window *window, const struct gs_window_event *first,
                           const struct gs_window_event **ret_write) {
    const struct gs_window_event *earliest = find_postponement(window, first);
    int result = 1;
    for (const struct gs_window_event *deletion = window->events; result != 0 && deletion <= first; deletion++) {
        if (!deletion->is_expiry || !gs_delta_changes_expiry(&deletion->delta)) {
            continue;
        }
        const struct gs_window_event *postponement = find_postponement(window, deletion);
        for (const struct gs_window_event *event = window->events; result != 0 && event < deletion; event++) {
            if (!is_write(event->shown.event_type) || !gs_window_has_seen(event, deletion)) {
                continue;
            }
            if (postponement == NULL || !gs_window_has_seen(event, postponement)) {
                result = gs_window_has_seen(event, first) && gs_window_has_seen(event, earliest) ? GS_EGUARD : 0;
            }
            *ret_write = *ret_write == NULL || event > *ret_write ? event : *ret_write;
        }
    }
    return result;
}

/* A PUT, and a `set` of a counter or collection, are logged as differences from what their writer saw. Restored
 * amounts and elements would be added to the values that such a write has stored. */
static bool may_replace_deleted(const struct gs_window_event *write, const struct gs_aggregate *old,
                                const struct gs_aggregate *left) {
    const struct gs_slice name = write->shown.event_type;
    bool replaces = gs_slice_is(name, "state.put") || gs_slice_is(name, "state.import") || gs_is_admin_import(name);
    for (uint32_t i = 0; !replaces && i < write->delta.count; i++) {
        const struct gs_change *change = &write->delta.changes[i];
        const int type = change->path.depth > 0 && change->kind != GS_OP_SET && change->kind != GS_OP_UNSET
                             ? gs_aggregate_field(old, &change->path, NULL)
                             : 0;
        replaces = (type == GS_TYPE_COUNTER || type == GS_TYPE_BOUNDED_COUNTER || type == GS_TYPE_LIST ||
                    type == GS_TYPE_LOG || type == GS_TYPE_LEADERBOARD) &&
                   gs_aggregate_field(left, &change->path, NULL) == 0;
    }
    return replaces;
}

/* `old` is the state before the deletion `first`. Returns 1 if the later writes continue that state, 0 if they belong
 * to a new aggregate, GS_EGUARD if they rule a restoration out, or an error. */
static int check_later_writes(const struct gs_window *window, const struct gs_window_event *first,
                              const struct gs_aggregate *old) {
    const struct gs_window_event *next = NULL;
    struct gs_past_state left = {0};
    int result = find_next_write(window, first, &next);
    if (result <= 0 || next == NULL) {
        return result;
    }
    const int error = rebuild_before(window, next, &left);
    result = error != 0 ? error : gs_aggregate_has_data(left.aggregate) ? 1 : GS_EGUARD;
    for (const struct gs_window_event *event = window->events; result > 0 && event <= next; event++) {
        const bool follows = is_write(event->shown.event_type) && gs_window_has_seen(event, first);
        result = follows && may_replace_deleted(event, old, left.aggregate) ? GS_EGUARD : 1;
    }
    gs_past_state_close(&left);
    return result;
}

/* Lists the deletions from `first` on. Returns 1, 0 if a rollback has dealt with one, another region will, or one
 * followed an announcement, GS_EGUARD if they are too many, or GS_ENOMEM. */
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
        if (gs_window_is_silent(event) || (event->is_expiry && gs_delta_precedes(&event->delta, &first->delta))) {
            return 0;
        }
        /* A region discards its rights just before it applies the deletion. */
        const bool discards = event->is_cleanup && are_concurrent(event, first);
        if (!event->is_expiry && !discards) {
            continue;
        }
        gs_arena_grow(arena, &ids, count, &capacity, 4, sizeof *ids);
        ids[count++] = (struct gs_rollback_event){event->delta.origin, event->delta.seq};
    }
    goal->events = ids;
    goal->event_count = count < GS_ROLLBACK_NAMED_MAX ? count : GS_ROLLBACK_NAMED_MAX;
    return count <= GS_ROLLBACK_NAMED_MAX ? 1 : GS_EGUARD;
}

/* Returns GS_EGUARD if `last` is only the last part of a large deletion, and otherwise 1, or an error. */
static int check_undivided(const struct gs_past *past, const struct gs_delta *last, uint64_t expiry_ms) {
    struct gs_event_cursor cursor = {.past = past};
    const int error = last->previous != 0 ? gs_event_cursor_find(&cursor, &last->origin, last->previous) : GS_ENOTFOUND;
    const bool is_part = error == 0 && gs_slice_is(cursor.event->event_type, GS_EXPIRED_EVENT_TYPE) &&
                         gs_hlc_ms(cursor.event->clock) >= expiry_ms;
    gs_event_cursor_close(&cursor);
    return is_part ? GS_EGUARD : error == 0 || error == GS_ENOTFOUND ? 1 : error;
}

/* Finds the time at which `first` took the aggregate for expired. If the postponement precedes it in the log, `old` no
 * longer shows that time. Returns false if there is nothing to restore, as after another region's later deletion. */
static bool find_expiry(const struct gs_window *window, const struct gs_window_event *first,
                        const struct gs_window_event *postponement, const struct gs_aggregate *old, uint64_t *ret_ms) {
    struct gs_expiry expiry = {.at_ms = gs_hlc_ms(first->delta.clock)};
    bool found = gs_aggregate_has_data(old) && (postponement > first || gs_aggregate_expiry(old, &expiry));
    for (const struct gs_window_event *event = first + 1;
         postponement > first && event < window->events + window->count; event++) {
        found = found && !(event->is_expiry && are_concurrent(event, first));
    }
    *ret_ms = expiry.at_ms;
    return found;
}

static int decide(const struct gs_window *window, const struct gs_window_event *first,
                  const struct gs_verdict_origin *facts, struct gs_arena *arena, struct gs_rollback_goal *goal) {
    const struct gs_window_event *postponement = find_postponement(window, first);
    const struct gs_origin_name *writer =
        postponement != NULL ? gs_past_origin(window->past, &postponement->delta.origin) : NULL;
    struct gs_past_state old = {0};
    uint64_t expiry_ms = 0;
    int result = writer != NULL ? rebuild_before(window, first, &old) : 0;
    if (writer != NULL && result == 0 && find_expiry(window, first, postponement, old.aggregate, &expiry_ms) &&
        is_in_time(&postponement->delta, expiry_ms)) {
        result = facts[writer - window->past->origins].acknowledged < postponement->delta.seq
                     ? GS_EBUSY
                     : list_deletions(window, first, arena, goal);
        result = result > 0 ? check_later_writes(window, first, old.aggregate) : result;
        result = result > 0 ? check_undivided(window->past, &first->delta, expiry_ms) : result;
    }
    gs_past_state_close(&old);
    return result;
}

/* Returns 1 if the first write that changes the expiry time after the deletion can be a postponement. A write that
 * creates the aggregate again cannot, which spares most deletions the search for what each writer had seen. */
static int may_be_postponed(const struct gs_event_cursor *deletion, const struct gs_event_change *change,
                            uint64_t last) {
    struct gs_event_cursor cursor = {.past = deletion->past, .cache = deletion->past->records};
    const struct gs_slice type = change->aggregate_type;
    const struct gs_slice id = change->aggregate_id;
    const struct gs_history_entry *entry = NULL;
    struct gs_versions versions;
    uint64_t before = 0;
    bool found = false;
    int error = gs_locate_before(cursor.past->reader, type, id, deletion->record->position + 1, 0, last, &before);
    const struct gs_history_range range = {.first = before + 1, .last = last};
    gs_versions_begin(&versions, cursor.past->reader, type, id, range, PAGE);
    while (!found && before < last && (entry = gs_versions_next(&versions, &error)) != NULL) {
        error = gs_event_cursor_visit(&cursor, type, id, entry);
        found = error == 0 && is_write(cursor.event->event_type) && sets_or_cancels_expiry(&cursor.change->delta);
    }
    found = found && is_in_time(&cursor.change->delta, gs_hlc_ms(change->delta.clock));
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
    uint64_t announced_ms = 0;
    if (change->delta.count == 1 && gs_change_announces_expiry(change->delta.changes)) {
        return 0;
    }
    int result = reader->methods->version(reader, window.type, window.id, &window.last);
    result = result != 0 ? result : gs_window_find_announced(&window, &change->delta, &announced_ms);
    if (result == 0 && announced_ms == 0) {
        result = gs_past_is_copy(cursor->past, &id.origin, id.seq) ? gs_delta_changes_expiry(&change->delta)
                                                                   : may_be_postponed(cursor, change, window.last);
    }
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
