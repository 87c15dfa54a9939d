#include "node/history/rollback/rollback_window.h"

#include "node/base/items.h"
#include "node/history/locate.h"
#include "node/model/commands/write.h"
#include "node/model/event_types.h"

#include <globalstate/expiry.h>
#include <globalstate/json.h>

enum { PAGE = 64, BYTES_MAX = 64 * 1024 * 1024 /* of a window's encoded deltas */ };

struct gs_window_track {
    gs_origin origin;
    uint64_t floor;    /* the origin's newest event before the window, or 0 */
    uint64_t wanted;   /* the window must reach back to this event */
    uint32_t *numbers; /* of its events in the window, newest first */
    uint32_t count, capacity;
};

const struct gs_change *gs_delta_find_change(const struct gs_delta *delta, gs_point at) {
    for (uint32_t i = 0; i < delta->count; i++) {
        if (delta->changes[i].index == at.index) {
            return &delta->changes[i];
        }
    }
    return NULL;
}

bool gs_delta_precedes(const struct gs_delta *a, const struct gs_delta *b) {
    return a->clock != b->clock ? a->clock < b->clock : gs_origin_compare(&a->origin, &b->origin) < 0;
}

int gs_delta_keep(const struct gs_delta *delta, struct gs_arena *arena, struct gs_delta *ret_copy, size_t *bytes) {
    struct gs_origin_table table = {0};
    struct gs_buffer encoded = {0};
    struct gs_reader reader;
    (void)gs_origin_table_intern(&table, &delta->origin);
    int error = gs_delta_encode(delta, &table, &encoded);
    *ret_copy = (struct gs_delta){.origin = delta->origin, .seq = delta->seq, .clock = delta->clock};
    *bytes += encoded.length;
    if (error == 0) {
        gs_reader_init(&reader, gs_arena_copy(arena, encoded.bytes, encoded.length), encoded.length);
        error = gs_delta_decode(&reader, &table, arena, ret_copy);
    }
    gs_buffer_close(&encoded);
    gs_origin_table_close(&table);
    return error;
}

static struct gs_window_track *find_track(const struct gs_window *window, const gs_origin *origin) {
    for (uint32_t i = 0; i < window->track_count; i++) {
        if (gs_origin_equal(&window->tracks[i].origin, origin)) {
            return &window->tracks[i];
        }
    }
    return NULL;
}

static struct gs_window_track *obtain_track(struct gs_window *window, const gs_origin *origin, uint64_t floor) {
    struct gs_window_track *track = find_track(window, origin);
    if (track == NULL) {
        gs_arena_grow(window->arena, &window->tracks, window->track_count, &window->track_capacity, 4, sizeof *track);
        track = &window->tracks[window->track_count++];
        *track = (struct gs_window_track){.origin = *origin, .floor = floor, .wanted = UINT64_MAX};
    }
    return track;
}

uint64_t gs_window_floor(const struct gs_window *window, const gs_origin *origin) {
    const struct gs_window_track *track = find_track(window, origin);
    return track != NULL ? track->floor : 0;
}

struct gs_window_event *gs_window_find(const struct gs_window *window, const struct gs_rollback_event *id) {
    const struct gs_window_track *track = find_track(window, &id->origin);
    for (uint32_t low = 0, high = track != NULL ? track->count : 0; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        struct gs_window_event *event = &window->events[track->numbers[middle]];
        if (event->delta.seq == id->seq) {
            return event;
        }
        *(event->delta.seq > id->seq ? &low : &high) = middle + (event->delta.seq > id->seq);
    }
    return NULL;
}

bool gs_window_has_seen(const struct gs_window_event *event, const struct gs_window_event *other) {
    for (uint32_t i = 0; i < event->seen_count; i++) {
        if (gs_origin_equal(&event->seen[i].origin, &other->delta.origin)) {
            return event->seen[i].at.seq >= other->delta.seq;
        }
    }
    return false;
}

/* Returns 1 if the event changed the aggregate, 0 if it did not, GS_EGONE if the log does not have it, or an error. */
static int locate(struct gs_window *window, const struct gs_rollback_event *id) {
    const int error = gs_event_cursor_find(&window->cursor, &id->origin, id->seq);
    return error == 0              ? gs_event_cursor_select(&window->cursor, window->type, window->id)
           : error == GS_ENOTFOUND ? GS_EGONE
                                   : error;
}

/* The causal context of a state can omit retired origins, so an unknown origin may still have events here. */
static int want(struct gs_window *window, const struct gs_rollback_event *id) {
    const int found = find_track(window, &id->origin) != NULL ? 1 : locate(window, id);
    struct gs_window_track *track = found > 0 ? obtain_track(window, &id->origin, id->seq) : NULL;
    if (track != NULL && id->seq < track->wanted) {
        track->wanted = id->seq;
    }
    return found > 0 || found == GS_EGONE ? 0 : found;
}

static void keep_text(struct gs_arena *arena, struct gs_slice text, struct gs_slice *ret_copy) {
    *ret_copy = gs_slice_make(gs_arena_copy(arena, text.bytes, text.length), text.length);
}

static void describe(const struct gs_window *window, const struct gs_event *event, const struct gs_event_change *own,
                     struct gs_cancelled *shown) {
    struct gs_arena *arena = window->arena;
    shown->others = gs_arena_alloc(arena, event->change_count * sizeof *shown->others);
    keep_text(arena, event->event_type, &shown->event_type);
    keep_text(arena, event->actor, &shown->actor);
    for (const struct gs_event_change *change = event->changes; change < event->changes + event->change_count;
         change++) {
        struct gs_read_key *other = &shown->others[shown->other_count];
        shown->other_count += change != own;
        if (change != own) {
            keep_text(arena, change->aggregate_type, &other->aggregate_type);
            keep_text(arena, change->aggregate_id, &other->aggregate_id);
        }
    }
}

static void read_named(struct gs_arena *arena, const struct gs_event *event, struct gs_window_event *rollback) {
    static const char *const members[] = {"cancels", "confirms", "repairs"};
    uint32_t capacity = 0;
    rollback->uncertain_count = gs_items_of(gs_rollback_read_ids(event, "uncertain")).left;
    for (int i = 0; i < 3; i++) {
        const struct gs_slice ids = gs_rollback_read_ids(event, members[i]);
        struct gs_reader reader;
        rollback->undone_count = rollback->cancel_count;
        rollback->cancel_count = rollback->named_count;
        gs_reader_init(&reader, ids.bytes, ids.length);
        for (uint32_t left = ids.length > 0 ? gs_read_array(&reader, UINT32_MAX) : 0; left > 0; left--) {
            gs_arena_grow(arena, &rollback->named, rollback->named_count, &capacity, 2, sizeof *rollback->named);
            struct gs_rollback_event *id = &rollback->named[rollback->named_count];
            rollback->named_count += gs_rollback_event_parse(gs_read_str(&reader, SIZE_MAX), id) == 0;
        }
    }
}

static int add_event(struct gs_window *window, const struct gs_history_entry *entry, bool follows_rollbacks) {
    int error = gs_event_cursor_visit(&window->cursor, window->type, window->id, entry);
    if (error != 0) {
        return error;
    }
    const struct gs_event *event = window->cursor.event;
    const struct gs_delta *delta = &window->cursor.change->delta;
    struct gs_window_track *track = obtain_track(window, &delta->origin, 0);
    gs_arena_grow(window->arena, &track->numbers, track->count, &track->capacity, 16, sizeof(uint32_t));
    gs_array_grow(NULL, &window->events, window->count, &window->capacity, 16, sizeof *window->events);
    track->floor = delta->previous;
    track->numbers[track->count++] = window->count;
    struct gs_window_event *added = &window->events[window->count++];
    *added = (struct gs_window_event){
        .shown = {.version = entry->version, .origin = delta->origin, .seq = delta->seq, .clock = delta->clock},
        .position = entry->position,
        .is_rollback = gs_slice_is(event->event_type, GS_ROLLBACK_EVENT_TYPE),
        .is_announcement = delta->count == 1 && gs_change_announces_expiry(delta->changes),
        .is_cleanup = gs_slice_is(event->event_type, GS_SPENT_EVENT_TYPE),
        .is_later = window->until != NULL && !gs_delta_precedes(delta, window->until)};
    added->is_expiry = gs_event_type_has(event->event_type, GS_EVENTS_EXPIRE) && !added->is_announcement;
    added->has_kept_timers = gs_rollback_has_kept_timers(event);
    added->is_part = added->is_rollback && !event->has_detached;
    error = gs_delta_keep(delta, window->arena, &added->delta, &window->bytes);
    if (error == 0) {
        describe(window, event, window->cursor.change, &added->shown);
    }
    if (error == 0 && !added->is_later) {
        read_named(window->arena, event, added);
    }
    /* A rollback to a version names no event if it only corrects the results of earlier rollbacks. */
    added->is_complete =
        gs_rollback_read_ids(event, "cancels").length > 0 && added->named_count == 0 && !added->is_later;
    for (uint32_t i = 0; error == 0 && follows_rollbacks && i < added->named_count; i++) {
        error = want(window, &added->named[i]);
    }
    return error;
}

static bool is_full(const struct gs_window *window) {
    return window->count == GS_ROLLBACK_WINDOW_MAX || window->bytes > BYTES_MAX;
}

static bool can_grow(const struct gs_window *window) {
    return window->last - window->count > window->oldest && !is_full(window);
}

static bool must_grow(const struct gs_window *window) {
    bool is_short = window->first != 0 && window->last - window->count >= window->first;
    for (uint32_t i = 0; i < window->track_count; i++) {
        is_short = is_short || window->tracks[i].floor >= window->tracks[i].wanted;
    }
    return is_short && can_grow(window);
}

static int grow(struct gs_window *window, bool follows_rollbacks) {
    struct gs_history_range range = {.first = 1, .last = window->last - window->count, .descending = true};
    struct gs_versions versions;
    int error = 0;
    gs_versions_begin(&versions, window->past->reader, window->type, window->id, range, PAGE);
    for (; error == 0 && must_grow(window); range.last--) {
        const struct gs_history_entry *entry = gs_versions_next(&versions, &error);
        if (entry != NULL && entry->version == range.last) {
            error = add_event(window, entry, follows_rollbacks);
        } else if (error == 0) {
            window->oldest = range.last;
        }
    }
    return error;
}

/* The number of events up to the oldest one that the twin can omit. */
static uint32_t count_affected(const struct gs_window *window) {
    uint32_t count = 0;
    bool names_expiry = false;
    for (uint32_t i = 0; i < window->count; i++) {
        const struct gs_window_event *event = &window->events[i];
        names_expiry |= event->is_named && (event->is_expiry || event->is_announcement);
        const bool may_be_duplicate = names_expiry && (event->is_expiry || event->is_cleanup);
        count = (event->is_named || event->is_rollback || may_be_duplicate) && i >= count ? i + 1 : count;
        for (uint32_t j = 0; j < event->named_count; j++) {
            const struct gs_window_event *named = gs_window_find(window, &event->named[j]);
            count = named != NULL && named >= window->events + count ? (uint32_t)(named - window->events) + 1 : count;
            names_expiry |= named != NULL && named->is_expiry;
        }
    }
    return count;
}

static struct gs_logged place_of(const struct gs_window_event *event) {
    return (struct gs_logged){.origin = event->delta.origin, .seq = event->delta.seq, .position = event->position};
}

/* Grows the window until the writer of `event` had applied everything before it. */
static int add_concurrent(struct gs_window *window, struct gs_logged event) {
    int result = 0;
    for (uint32_t i = 0; result >= 0 && i < window->track_count;) {
        struct gs_window_track *track = &window->tracks[i];
        const struct gs_logged floor = {.origin = track->origin, .seq = track->floor};
        result = floor.seq == 0 ? 1 : gs_causality_has_seen(&window->causality, &event, floor);
        if (result == 0 && can_grow(window)) {
            track->wanted = floor.seq < track->wanted ? floor.seq : track->wanted;
            result = grow(window, true);
        } else {
            window->lacks_history |= result == 0;
            i++;
        }
    }
    return result < 0 ? result : 0;
}

/* The number of a track's events that are among the newest `affected`. */
static uint32_t count_within(const struct gs_window_track *track, uint32_t affected) {
    uint32_t count = 0;
    while (count < track->count && track->numbers[count] < affected) {
        count++;
    }
    return count;
}

/* Finds how far the newest `count` events of `writer` had seen the track number `other`. */
static int find_seen(struct gs_window *window, const struct gs_window_track *writer, uint32_t count, uint32_t other,
                     gs_dot *rows) {
    const struct gs_window_track *track = &window->tracks[other];
    gs_dot seen = {.origin = track->origin};
    int result = 0;
    for (uint32_t unseen = track->count; result >= 0 && count-- > 0;) {
        struct gs_window_event *event = &window->events[writer->numbers[count]];
        const struct gs_logged place = place_of(event);
        for (result = 1; result > 0 && unseen > 0; unseen -= result > 0) {
            const struct gs_window_event *next = &window->events[track->numbers[unseen - 1]];
            const bool is_earlier = next >= event && next->delta.clock <= event->delta.clock;
            result = is_earlier ? gs_causality_has_seen(&window->causality, &place, place_of(next)) : 0;
            seen.at.seq = result > 0 ? next->delta.seq : seen.at.seq;
        }
        gs_dot *row = rows + (size_t)writer->numbers[count] * window->track_count;
        row[other] = seen;
        event->seen = row;
        event->seen_count = window->track_count;
    }
    return result < 0 ? result : 0;
}

static int trace_causality(struct gs_window *window) {
    uint32_t affected = 0;
    int error = 0;
    for (uint32_t next; error == 0 && (next = count_affected(window)) > affected;) {
        affected = next;
        for (uint32_t i = 0; error == 0 && i < window->track_count; i++) {
            const uint32_t count = count_within(&window->tracks[i], affected);
            error =
                count > 0 ? add_concurrent(window, place_of(&window->events[window->tracks[i].numbers[count - 1]])) : 0;
        }
    }
    affected = window->traces_all ? window->count : affected;
    gs_dot *rows = gs_arena_alloc(window->arena, (size_t)affected * window->track_count * sizeof *rows + 1);
    for (uint32_t i = 0; error == 0 && i < window->track_count; i++) {
        const uint32_t count = count_within(&window->tracks[i], affected);
        for (uint32_t j = 0; error == 0 && j < window->track_count; j++) {
            error = find_seen(window, &window->tracks[i], count, j, rows);
        }
    }
    window->lacks_history |= window->causality.has_assumed;
    return error;
}

/* A rollback of several aggregates also lists events that changed only the others. */
static int check_complete(struct gs_window *window, struct gs_window_event *rollback) {
    int missing = 0;
    for (uint32_t i = 0; missing == 0 && i < rollback->named_count; i++) {
        const struct gs_rollback_event *id = &rollback->named[i];
        if (gs_window_find(window, id) != NULL) {
            rollback->is_complete = true;
        } else if (rollback->shown.other_count == 0) {
            missing = 1;
        } else if (gs_window_floor(window, &id->origin) >= id->seq) {
            missing = locate(window, id);
        }
    }
    rollback->is_complete &= missing == 0;
    return missing < 0 && missing != GS_EGONE ? missing : 0;
}

static int mark_named(struct gs_window *window, const struct gs_rollback_goal *goal) {
    uint32_t missing = 0;
    int error = 0;
    bool is_short = window->first != 0 && window->last - window->count >= window->first;
    for (uint32_t i = 0; i < goal->event_count; i++) {
        struct gs_window_event *event = gs_window_find(window, &goal->events[i]);
        if (event != NULL) {
            event->is_named = true;
        } else if (missing++ == 0 && !can_grow(window) && !is_full(window)) {
            const int found = locate(window, &goal->events[i]);
            is_short = found > 0;
            error = found == GS_EGONE ? gs_rollback_check_removed(window->past, &goal->events[i], window->problem) : 0;
        }
    }
    if (is_short) {
        return is_full(window) ? gs_problem_set(window->problem, GS_ETOOBIG, "/toVersion",
                                                "is too far back: roll back in several steps")
                               : gs_past_follows(1, window->oldest + 1, window->problem);
    }
    return missing == 0 || error != 0
               ? error
               : gs_problem_set(window->problem, GS_ENOTFOUND, "/events",
                                "%u of these events are not among the last %d events of the aggregate",
                                (unsigned)missing, is_full(window) ? (int)window->count : GS_ROLLBACK_WINDOW_MAX);
}

int gs_window_load(struct gs_window *window, const struct gs_rollback_goal *goal) {
    const struct gs_past_point head = {.kind = GS_POINT_VERSION, .version = window->last};
    struct gs_past_state now = {0};
    struct gs_past_oldest oldest = {0};
    int error = gs_past_oldest(window->past, window->type, window->id, &oldest);
    error = error != 0 ? error : gs_past_rebuild(window->past, window->type, window->id, &head, &now, window->problem);
    window->now = now.aggregate;
    if (error != 0 || gs_aggregate_is_erased(window->now)) {
        return error != 0 ? error : GS_EERASED;
    }
    window->oldest = oldest.version;
    struct gs_causality *shared = window->past->causality;
    if (shared != NULL) {
        window->causality = *shared;
        window->causality.has_assumed = false;
        window->causality.bytes_read = 0;
    }
    window->causality.past = window->past;
    window->cursor =
        (struct gs_event_cursor){.past = window->past, .cache = window->past->records, .problem = window->problem};
    const struct gs_context *context = gs_aggregate_context(window->now);
    for (uint32_t i = 0; i < context->count; i++) {
        const gs_origin *origin = &context->entries[i].origin;
        obtain_track(window, origin, gs_context_seq(context, origin));
    }
    for (uint32_t i = 0; error == 0 && i < goal->event_count; i++) {
        error = want(window, &goal->events[i]);
    }
    error = error != 0 ? error : grow(window, goal->event_count > 0);
    error = error != 0 ? error : mark_named(window, goal);
    error = error != 0 || goal->event_count == 0 ? error : trace_causality(window);
    for (uint32_t i = 0; error == 0 && i < window->count; i++) {
        error = check_complete(window, &window->events[i]);
    }
    gs_event_cursor_close(&window->cursor);
    if (shared != NULL) {
        *shared = window->causality;
        window->causality = (struct gs_causality){0};
    }
    gs_causality_close(&window->causality);
    return error;
}

void gs_window_close(struct gs_window *window) {
    gs_aggregate_free(window->now);
    gs_aggregate_free(window->base);
    gs_memory_free(NULL, window->events, window->capacity * sizeof *window->events);
    *window = (struct gs_window){0};
}
