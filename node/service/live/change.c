#include "node/service/live/change.h"

#include "node/base/local_memory.h"
#include "node/model/event_types.h"
#include "node/model/op_properties.h"
#include "node/runtime/gateway/renames.h"
#include "node/service/access/player.h"
#include "node/service/live/backlog.h"
#include "node/service/request/json_walk.h"

#include <globalstate/attempts.h>
#include <globalstate/expiry.h>
#include <globalstate/json_document.h>
#include <globalstate/timers.h>

static const struct gs_slice no_name = {(const uint8_t *)"gs.nothing", sizeof "gs.nothing" - 1};
static const struct gs_path no_path = {.depth = 1, .names = &no_name};
const struct gs_view_fields gs_change_no_fields = {.paths = &no_path, .count = 1};

/* Returns true if the paths are equal or one is an ancestor of the other. */
static bool meet(struct gs_slice a, struct gs_slice b) {
    struct gs_slice shorter = a.length < b.length ? a : b;
    struct gs_slice longer = a.length < b.length ? b : a;
    return gs_slice_compare(shorter, gs_slice_make(longer.bytes, shorter.length)) == 0 &&
           (shorter.length == longer.length || longer.bytes[shorter.length] == '/');
}

static bool meets_field(const struct gs_live_query *query, const struct gs_path *path, struct gs_buffer *text) {
    text->length = 0;
    gs_path_write(path, text);
    bool met = false;
    for (uint32_t i = 0; i < query->field_count && !met; i++) {
        met = meet(gs_slice_make(text->bytes, text->length), query->fields[i]);
    }
    return met;
}

static bool touches(const struct gs_tail *tail, const struct gs_change_ask *ask, const struct gs_delta *delta) {
    struct gs_buffer text = {0};
    struct gs_arena arena = {0};
    struct gs_schema renames;
    gs_rename_table_find(gs_gateway_renames(tail->gateway), ask->type, &arena, &renames);
    bool touched = delta->erases;
    for (uint32_t i = 0; i < delta->count && !touched; i++) {
        if (gs_change_is_runner_up(&delta->changes[i], delta)) {
            continue;
        }
        struct gs_spellings spellings = {.schema = &renames, .of = &delta->changes[i].path};
        while (!touched && !gs_path_is_timer(spellings.of) && gs_spellings_next(&spellings)) {
            touched = meets_field(ask->query, &spellings.path, &text);
        }
    }
    gs_arena_close(&arena);
    gs_buffer_close(&text);
    return touched;
}

struct listed_event {
    const gs_origin *origin;
    uint64_t seq;
    struct gs_journal_event names;
};

static void write_event(const struct gs_tail *tail, const struct listed_event *event, bool with_actor,
                        struct gs_buffer *out) {
    struct gs_namer namer = gs_past_namer(&tail->past);
    gs_json_object(out, NULL);
    gs_json_open_text(out, "eventId");
    gs_past_shown_id_write(&tail->past, event->origin, event->seq, out);
    gs_json_close_text(out);
    gs_json_slice(out, "eventType", event->names.type);
    if (with_actor) {
        gs_json_slice(out, "actor", event->names.actor);
    }
    gs_json_open_text(out, "region");
    namer.write(namer.context, event->origin, out);
    gs_json_close_text(out);
    gs_json_end_object(out);
}

static bool is_known(const struct gs_live_query *query, const gs_origin *origin, uint64_t seq) {
    const struct gs_origin_progress *heard = gs_live_progress_find(&query->progress, origin);
    return heard != NULL && heard->passed >= seq;
}

bool gs_change_is_known(const struct gs_live_query *query, const struct gs_event_cursor *cursor) {
    return is_known(query, &cursor->record->head.origin, cursor->event->seq);
}

/* Moves the tail's cursor to the event, unless the journal has its names. `journal` may be NULL. */
static int find_event(struct gs_tail *tail, const struct gs_journal *journal, const struct gs_change_ask *ask,
                      const struct gs_history_entry *entry, struct listed_event *ret_event) {
    const struct gs_journal_record *record = journal != NULL ? gs_journal_find(journal, entry->position) : NULL;
    if (record != NULL && record->events != NULL && entry->event < record->event_count &&
        journal->erased == gs_erased_generation(tail->reader->erased)) {
        *ret_event =
            (struct listed_event){&record->origin, record->first_seq + entry->event, record->events[entry->event]};
        return 0;
    }
    struct gs_event_cursor *at = &tail->cursor;
    const int error = gs_tail_check(tail, gs_event_cursor_visit(at, ask->type, ask->id, entry));
    if (error == 0) {
        *ret_event =
            (struct listed_event){&at->record->head.origin, at->event->seq, {at->event->event_type, at->event->actor}};
    }
    return error;
}

/* A summary of a change's events. */
struct summary {
    uint32_t known; /* the number of events that the client received in another region */
    bool touched;   /* an event has changed a requested field */
};

/* Names the events, oldest first. Leaves the tail's cursor at the last one, unless a state replaces its contents. */
static int write_events(struct gs_tail *tail, const struct gs_journal *journal, const struct gs_change_ask *ask,
                        const struct gs_history_entry *entries, uint32_t count, struct summary *summary,
                        struct gs_buffer *out) {
    const bool filters = ask->query->field_count > 0;
    gs_json_array(out, NULL);
    for (uint32_t i = count; i-- > 0;) {
        const bool needs_contents = filters || (i == 0 && (ask->view == NULL || ask->is_deleted));
        struct listed_event event;
        int error = find_event(tail, needs_contents ? NULL : journal, ask, &entries[i], &event);
        if (error != 0) {
            return error;
        }
        if (is_known(ask->query, event.origin, event.seq)) {
            summary->known++;
            continue;
        }
        summary->touched = summary->touched || !filters || touches(tail, ask, &tail->cursor.change->delta);
        write_event(tail, &event, !ask->query->is_player, out);
    }
    gs_json_end_array(out);
    return 0;
}

static bool takes_away(const struct gs_delta *delta) {
    bool found = delta->erases;
    for (uint32_t i = 0; i < delta->count && !found; i++) {
        found = delta->changes[i].kind == GS_OP_UNSET;
    }
    return found;
}

/* Writes what the log does not record: whether the aggregate still exists, and a volatile aggregate's version. If the
 * aggregate has changed again, the next change reports that. */
static int write_outcome(struct gs_tail *tail, const struct gs_change_ask *ask, struct gs_buffer *out) {
    bool is_volatile = ask->to == ask->from;
    uint8_t level = 0;
    int error = 0;
    struct gs_view *current = ask->unlogged != NULL ? NULL
                                                    : gs_gateway_view_from(tail->gateway, ask->type, ask->id,
                                                                           &gs_change_no_fields, &level, &error);
    const struct gs_view *view = ask->unlogged != NULL ? ask->unlogged : current;
    if (view == NULL) {
        return GS_EBUSY;
    }
    if (is_volatile) {
        gs_json_slice(out, "aggregateType", ask->type);
        gs_json_slice(out, "aggregateId", ask->id);
        gs_json_uint(out, "version", view->version);
    }
    /* The erasure of a volatile aggregate is in the log, but the aggregate counts its versions separately. */
    if (!view->exists && (is_volatile || view->is_volatile || view->version == ask->to)) {
        gs_json_bool(out, "deleted", true);
    }
    error = !view->is_volatile && view->version < ask->to ? GS_EBUSY : 0;
    gs_view_release(current);
    return error;
}

/* Omits a void announcement and, for a player, the operations that move rights between regions. */
static void write_filtered_ops(const struct gs_tail *tail, const struct gs_change_ask *ask,
                               const struct gs_delta *delta, struct gs_buffer *out) {
    struct gs_arena arena = {0};
    struct gs_change *changes = gs_arena_alloc(&arena, (delta->count + 1) * sizeof *changes);
    struct gs_delta shown = *delta;
    shown.changes = changes;
    shown.count = 0;
    for (uint32_t i = 0; i < delta->count; i++) {
        if (!(ask->query->is_player && gs_op_has(delta->changes[i].kind, GS_OPS_MOVES_RIGHTS | GS_OPS_DRAWS_POOL)) &&
            (ask->is_deleted || !gs_change_announces_expiry(&delta->changes[i]))) {
            changes[shown.count++] = delta->changes[i];
        }
    }
    gs_json_name(out, "ops");
    gs_merges_write_delta(gs_past_merges(&tail->past), &shown, out);
    gs_arena_close(&arena);
}

static int write_without_state(struct gs_tail *tail, const struct gs_change_ask *ask, struct gs_buffer *out) {
    if (ask->to == ask->from) {
        return write_outcome(tail, ask, out);
    }
    const bool filters = ask->query->is_player || gs_event_type_has(tail->cursor.event->event_type, GS_EVENTS_EXPIRE);
    const struct gs_delta *delta = &tail->cursor.change->delta;
    int error = gs_event_cursor_write_change(&tail->cursor, ask->ops && !filters, out);
    if (error == 0 && ask->ops && filters) {
        write_filtered_ops(tail, ask, delta, out);
    }
    if (ask->is_deleted) {
        gs_json_bool(out, "deleted", true);
        return error;
    }
    return error == 0 && takes_away(delta) ? write_outcome(tail, ask, out) : error;
}

void gs_change_write_document(struct gs_gateway *gateway, const struct gs_live_query *query, const struct gs_view *view,
                              struct gs_buffer *out) {
    if (query->is_player && query->show.count == 0) {
        gs_player_write_view(view, out);
        return;
    }
    struct gs_slice document = view->json;
    struct gs_buffer redacted = {0};
    if (query->is_player) {
        gs_player_write_view(view, &redacted);
        document = gs_slice_make(redacted.bytes, redacted.length);
    }
    if (query->show.count > 0) {
        gs_fields_write_document(&query->show, gateway, document, out);
    } else {
        gs_buffer_append(out, document.bytes, document.length);
    }
    gs_buffer_close(&redacted);
}

/* The members of the state's document, without its braces. */
static int write_state(const struct gs_tail *tail, const struct gs_change_ask *ask, struct gs_buffer *out) {
    struct gs_slice document = ask->view->json;
    GS_LOCAL_MEMORY(local, 32768);
    struct gs_buffer cut = {.memory = &local.memory};
    if (ask->query->show.count > 0 || ask->query->is_player) {
        gs_change_write_document(tail->gateway, ask->query, ask->view, &cut);
        document = gs_slice_make(cut.bytes, cut.length);
    }
    int error = 0;
    if (ask->is_deleted && ask->view->version > ask->to) { /* the log has the version and the clock */
        const uint8_t *state = gs_json_member(document, "state").bytes;
        error = gs_event_cursor_write_change(&tail->cursor, false, out);
        gs_json_raw(out, "state", gs_slice_make(state, (size_t)(document.bytes + document.length - 1 - state)));
    } else {
        gs_buffer_append(out, document.bytes + 1, document.length - 2);
    }
    gs_buffer_close(&cut);
    return error;
}

/* Writes the members of the state or of the only event, and otherwise only the names. */
static int write_content(struct gs_tail *tail, const struct gs_change_ask *ask, struct gs_buffer *out) {
    int error = 0;
    if (ask->view != NULL && ask->view->json.length > 2) {
        error = write_state(tail, ask, out);
    } else if (ask->view != NULL) { /* a deleted volatile aggregate has no state to send */
        gs_json_slice(out, "aggregateType", ask->type);
        gs_json_slice(out, "aggregateId", ask->id);
    }
    if (ask->view != NULL && !ask->view->exists) {
        gs_json_bool(out, "deleted", true);
    }
    return ask->view != NULL ? error : write_without_state(tail, ask, out);
}

int gs_change_write(struct gs_tail *tail, const struct gs_journal *journal, const struct gs_change_ask *ask,
                    struct gs_buffer *out, bool *ret_wanted) {
    struct gs_history_entry entries[GS_CHANGE_EVENTS_MAX];
    const struct gs_history_range range = {.first = ask->from + 1, .last = ask->to, .descending = true};
    struct gs_buffer events = {0};
    struct summary summary = {.touched = ask->to == ask->from || ask->touches_all};
    uint32_t count = 0;
    int error = gs_backlog_entries(ask, &range, entries, GS_CHANGE_EVENTS_MAX, &count);
    summary.touched = summary.touched || count < ask->to - ask->from; /* unlisted or removed events may match */
    if (error == 0 && count == 0 && (ask->view == NULL || ask->view->version > ask->to) && ask->to != ask->from) {
        error = GS_EGONE;
    }
    error = error == 0 ? write_events(tail, journal, ask, entries, count, &summary, &events) : error;
    *ret_wanted = error == 0 && summary.touched;
    if (*ret_wanted) {
        error = write_content(tail, ask, out);
        gs_json_raw(out, "events", count == 0 ? gs_slice_make("[]", 2) : gs_slice_make(events.bytes, events.length));
        gs_json_uint(out, "merged", ask->to == ask->from ? 1 : ask->skipped + ask->to - ask->from - summary.known);
    }
    gs_buffer_close(&events);
    return error != 0 ? error : out->failed;
}
