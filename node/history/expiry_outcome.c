#include "node/history/expiry_outcome.h"

#include "node/base/assertion.h"
#include "node/history/locate.h"
#include "node/history/rollback/rollback_causality.h"
#include "node/model/deletion.h"
#include "node/model/event_types.h"
#include "node/model/render/event_changes.h"

#include <globalstate/expiry.h>

#include <string.h>

struct walk {
    struct gs_event_cursor cursor;
    struct gs_versions versions;
    uint8_t names[2][GS_ID_BYTES_MAX]; /* copies, because the walk may evict the record that has the originals */
    uint64_t version;                  /* of the cursor's event */
    int error;
};

static void begin(struct walk *walk, const struct gs_past *past, struct gs_slice type, struct gs_slice id,
                  struct gs_history_range range) {
    enum { PAGE = 32 };
    GS_ASSERT(type.length <= GS_ID_BYTES_MAX && id.length <= GS_ID_BYTES_MAX);
    walk->cursor.past = past;
    walk->cursor.cache = past->records;
    type.bytes = memmove(walk->names[0], type.bytes, type.length);
    id.bytes = memmove(walk->names[1], id.bytes, id.length);
    gs_versions_begin(&walk->versions, past->reader, type, id, range, PAGE);
}

static bool step(struct walk *walk) {
    const struct gs_history_entry *entry = gs_versions_next(&walk->versions, &walk->error);
    if (entry != NULL) {
        const bool has_gap =
            walk->version != 0 && entry->version != walk->version + 1 && entry->version + 1 != walk->version;
        walk->version = entry->version;
        walk->error =
            has_gap ? GS_EGONE : gs_event_cursor_visit(&walk->cursor, walk->versions.type, walk->versions.id, entry);
    }
    return entry != NULL && walk->error == 0;
}

static bool is_deletion(const struct gs_event *event) {
    return gs_event_type_has(event->event_type, GS_EVENTS_EXPIRE) && !gs_event_announces_expiry(event);
}

/* A large deletion begins with events that remove only fields and timers. */
static bool is_last_part(const struct gs_delta *delta) {
    const struct gs_change *last = delta->count > 0 ? &delta->changes[delta->count - 1] : NULL;
    return last == NULL || last->path.depth == 0 || gs_change_sets_or_cancels_expiry(last);
}

/* The final state keeps the rights that are discarded for a deletion, but not a late grant that is taken back. */
static bool discards_rights(const struct gs_event *event, const struct gs_delta *delta) {
    return gs_slice_is(event->event_type, GS_SPENT_EVENT_TYPE) && delta->count > 0 &&
           delta->changes[delta->count - 1].kind == GS_OP_UNSET;
}

static struct gs_logged locate(const struct gs_event_cursor *cursor) {
    return (struct gs_logged){cursor->record->head.origin, cursor->event->seq, cursor->record->position};
}

/* True if the walk's event is concurrent with the last deletion by another origin, so that it meets a successor. */
static bool meets_successor(struct walk *walk) {
    const struct gs_logged event = locate(&walk->cursor);
    struct gs_past past = *walk->cursor.past;
    struct gs_causality causality = {.past = &past};
    struct walk back = {0};
    bool is_found = false;
    past.records = NULL; /* so the walk's event stays valid */
    begin(&back, &past, walk->versions.type, walk->versions.id,
          (struct gs_history_range){.first = 1, .last = walk->version, .descending = true});
    while (!is_found && step(&back)) {
        is_found = is_deletion(back.cursor.event) && !gs_origin_equal(&back.cursor.record->head.origin, &event.origin);
    }
    const int result = is_found ? gs_causality_has_seen(&causality, &event, locate(&back.cursor)) : back.error;
    walk->error = result < 0 && result != GS_EGONE ? result : 0;
    gs_causality_close(&causality);
    gs_event_cursor_close(&back.cursor);
    return is_found && result == 0;
}

/* A deletion that leaves data was meant for a predecessor, unless it is a reuse that leaves late writes. */
static bool ends_aggregate(struct walk *walk, const struct gs_aggregate *rest, bool is_later) {
    const bool reuses = is_later && gs_slice_is(walk->cursor.event->event_type, GS_EXPIRY_REPLACED_EVENT_TYPE);
    return !gs_aggregate_has_data(rest) || (reuses && !meets_successor(walk));
}

/* An announcement of another time repeats the report of `at_ms`, unless it was meant for a predecessor. */
static uint64_t find_own_time(struct walk *walk, uint64_t at_ms) {
    const bool announces = gs_event_announces_expiry(walk->cursor.event);
    const uint64_t named_ms = announces ? gs_change_expiry_ms(walk->cursor.change->delta.changes) : at_ms;
    return named_ms == at_ms || at_ms == 0 || meets_successor(walk) ? named_ms : at_ms;
}

/* Applies the events of the walk until the aggregate is deleted. */
static void follow(struct walk *walk, uint64_t version, struct gs_expiry_outcome *outcome) {
    struct gs_aggregate *rest = NULL; /* what remains after the parts of the current deletion */
    uint64_t own_ms = gs_aggregate_announced_ms(outcome->state); /* the time of the expiry that is followed */
    bool was_void = false;
    while (outcome->deletion == 0 && step(walk)) {
        const struct gs_event *event = walk->cursor.event;
        const struct gs_delta *delta = &walk->cursor.change->delta;
        const bool deletes = is_deletion(event);
        const bool is_later = walk->version > version;
        if (deletes && rest == NULL) {
            rest = gs_aggregate_clone(outcome->state, NULL);
        }
        if (!discards_rights(event, delta)) {
            if (rest != NULL) {
                gs_aggregate_apply(rest, delta);
            }
            if (!deletes) {
                gs_aggregate_apply(outcome->state, delta);
            }
        }
        if (deletes && !is_last_part(delta)) {
            continue;
        }
        if (deletes && ends_aggregate(walk, rest, is_later)) {
            const bool is_silent = gs_event_type_has(event->event_type, GS_EVENTS_SILENT);
            outcome->is_void &= gs_aggregate_announced_ms(outcome->state) != 0 || (is_later && !is_silent);
            outcome->deletion = walk->version;
        } else if (deletes) {
            gs_aggregate_free(outcome->state);
            outcome->state = rest;
            rest = NULL;
        }
        const uint64_t at_ms = gs_aggregate_announced_ms(outcome->state);
        own_ms = is_later ? own_ms : find_own_time(walk, at_ms);
        if (outcome->deletion == 0 && walk->version >= version && gs_aggregate_has_data(outcome->state)) {
            outcome->is_void = at_ms == 0 || at_ms != own_ms;
        }
        outcome->reinstatement = was_void && deletes && !outcome->is_void ? walk->version : outcome->reinstatement;
        was_void = outcome->is_void || (was_void && !deletes);
    }
    gs_aggregate_free(rest);
}

int gs_expiry_outcome_find(const struct gs_past *past, struct gs_slice type, struct gs_slice id, uint64_t version,
                           bool is_visible, struct gs_expiry_outcome *ret_outcome) {
    struct walk walk = {0};
    struct gs_past_point written = {.kind = GS_POINT_VERSION, .version = version};
    struct gs_past_state start = {0};
    bool expires = false;
    begin(&walk, past, type, id, (struct gs_history_range){.first = 1, .last = version, .descending = true});
    type = walk.versions.type;
    id = walk.versions.id;
    while ((expires || !is_visible || walk.version == 0) && step(&walk) &&
           !gs_event_type_has(walk.cursor.event->event_type, GS_EVENTS_WRITE_DATA)) {
        expires = expires || gs_event_type_has(walk.cursor.event->event_type, GS_EVENTS_EXPIRE);
        written.version = walk.version - 1;
    }
    if (walk.error == 0 && (expires || !is_visible)) {
        walk.error = gs_past_rebuild(past, type, id, &written, &start, &(struct gs_problem){0});
    }
    struct gs_expiry_outcome outcome = {.state = start.aggregate};
    expires = outcome.state != NULL && (expires || gs_aggregate_announced_ms(outcome.state) != 0);
    if (expires) {
        begin(&walk, past, type, id, (struct gs_history_range){.first = written.version + 1, .last = start.current});
        walk.version = written.version;
        follow(&walk, version, &outcome);
        start.aggregate = outcome.state;
    }
    if (expires && walk.error == 0 && !outcome.is_void && gs_aggregate_has_data(outcome.state)) {
        start.aggregate = NULL;
    } else {
        outcome.state = NULL;
    }
    gs_past_state_close(&start);
    gs_event_cursor_close(&walk.cursor);
    if (walk.error == 0 || walk.error == GS_EGONE) {
        *ret_outcome = outcome;
    }
    return walk.error == GS_EGONE ? 0 : walk.error;
}

/* An announcement is void if the aggregate is alive and no deletion has followed. This needs no state from before the
 * announcement, which retention may have removed. */
static int judge_by_present(struct walk *walk, uint64_t version, bool *ret_is_void) {
    const struct gs_past *past = walk->cursor.past;
    struct gs_aggregate *state = NULL;
    bool is_deleted = false;
    begin(walk, past, walk->versions.type, walk->versions.id,
          (struct gs_history_range){.first = version + 1, .last = UINT64_MAX});
    walk->version = version;
    while (!is_deleted && step(walk)) {
        is_deleted = is_deletion(walk->cursor.event);
    }
    if (walk->error != 0 || is_deleted) {
        return walk->error;
    }
    struct gs_aggregate_log log = {.reader = past->reader,
                                   .records = &past->reader->publishing->records,
                                   .type = walk->versions.type,
                                   .id = walk->versions.id};
    const int error = gs_aggregate_log_rebuild(&log, walk->version, &state);
    *ret_is_void = error == 0 && gs_aggregate_has_data(state) && gs_aggregate_is_visible(state);
    gs_aggregate_free(state);
    return error == GS_EIO ? error : 0;
}

/* Most announcements are in effect when they arrive, and no write follows them, which needs no rebuild. */
int gs_expiry_is_void(const struct gs_event_cursor *cursor, bool *ret_is_void) {
    const struct gs_event_change *change = cursor->event->changes;
    struct gs_expiry_outcome outcome = {0};
    struct gs_version_vector vector = {0};
    struct gs_buffer ops = {0};
    struct walk walk = {0};
    uint64_t version = 0;
    enum gs_correction correction = GS_CORRECTION_NONE;
    walk.error =
        gs_event_announces_expiry(cursor->event) ? gs_event_cursor_version(cursor, change, &version, &vector) : 0;
    if (walk.error == 0 && version > 0) {
        const gs_dot announcement = {change->delta.origin, {change->delta.seq, change->delta.changes->index}};
        walk.error = gs_event_cursor_write_ops(cursor, change, &ops, &correction);
        bool is_in_doubt =
            gs_event_reports_announcement(cursor->event) ? correction != GS_CORRECTION_NONE : vector.count > 1;
        begin(&walk, cursor->past, change->aggregate_type, change->aggregate_id,
              (struct gs_history_range){.first = version + 1, .last = UINT64_MAX});
        while (!is_in_doubt && step(&walk) &&
               !(is_deletion(walk.cursor.event) && gs_delta_supersedes(&walk.cursor.change->delta, announcement))) {
            is_in_doubt = gs_delta_changes_expiry(&walk.cursor.change->delta);
        }
        if (walk.error == 0 && is_in_doubt) {
            walk.error = judge_by_present(&walk, version, &outcome.is_void);
        }
        if (walk.error == 0 && is_in_doubt && !outcome.is_void) {
            walk.error =
                gs_expiry_outcome_find(cursor->past, walk.versions.type, walk.versions.id, version, false, &outcome);
        }
    }
    *ret_is_void = outcome.is_void;
    gs_aggregate_free(outcome.state);
    gs_buffer_close(&ops);
    gs_version_vector_close(&vector);
    gs_event_cursor_close(&walk.cursor);
    return walk.error == GS_EGONE ? 0 : walk.error;
}

int gs_expiry_corrects_copy(const struct gs_event_cursor *cursor, bool *ret_corrects) {
    struct gs_buffer ops = {0};
    enum gs_correction correction = GS_CORRECTION_NONE;
    const bool is_silent = gs_event_type_has(cursor->event->event_type, GS_EVENTS_SILENT);
    const int error = is_silent ? gs_event_cursor_write_ops(cursor, cursor->event->changes, &ops, &correction) : 0;
    gs_buffer_close(&ops);
    *ret_corrects = correction != GS_CORRECTION_NONE;
    return error;
}

int gs_expiry_seek_reinstated(struct gs_event_cursor *cursor) {
    const struct gs_event_change *change = cursor->event->changes;
    struct gs_expiry_outcome outcome = {0};
    struct walk walk = {0};
    uint64_t deletion = 0;
    bool is_found = false;
    if (!gs_event_type_has(cursor->event->event_type, GS_EVENTS_SILENT)) {
        return GS_ENOTFOUND;
    }
    walk.error = gs_event_cursor_version(cursor, change, &deletion, NULL);
    begin(&walk, cursor->past, change->aggregate_type, change->aggregate_id,
          (struct gs_history_range){.first = 1, .last = deletion, .descending = true});
    while (!is_found && step(&walk)) {
        is_found = gs_event_reports_announcement(walk.cursor.event);
    }
    const uint64_t position = is_found ? walk.cursor.record->position : 0;
    int error = walk.error == GS_EGONE ? 0 : walk.error;
    if (is_found) {
        error =
            gs_expiry_outcome_find(cursor->past, walk.versions.type, walk.versions.id, walk.version, false, &outcome);
    }
    if (error == 0) {
        error = !outcome.is_void && outcome.reinstatement == deletion
                    ? gs_event_cursor_seek(cursor, position, walk.cursor.number)
                    : GS_ENOTFOUND;
    }
    gs_aggregate_free(outcome.state);
    gs_event_cursor_close(&walk.cursor);
    return error;
}
