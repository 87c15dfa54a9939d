/* GET /events?since=CURSOR: everything that this region applied, in the order in which it did, resumable.
 *
 * A cursor is a place between two events of this region's log, which other regions understand, too
 * (node/runtime/gateway/cursor.h): it stays good for as long as the log does, across restarts, and skips or repeats
 * nothing. With actor=SUBJECT only what that subject wrote is shown, with type and id what changed those aggregates.
 * Without `since` the feed begins at the first event, or, where old ones are gone, at the first from which on it is
 * whole; a cursor of before is a 410, unless `type` names one whose events are retained. since=now begins after the
 * last.
 *
 * wait=MS: an answer without events is held back until there is one. Accept: text/event-stream: the answer goes on. */
#include "node/base/clock.h"
#include "node/service/access/caller.h"
#include "node/service/handlers.h"
#include "node/service/live/feed_follow.h"
#include "node/service/request/event_stream.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"

#include <globalstate/json_document.h>

enum { WRITE_BYTES = 65536 /* of an event stream at a time */ };

struct feed_reader {
    struct gs_feed_follow follow;
    struct gs_buffer event; /* of an event stream: the event that is being written */
    uint64_t until_ms;      /* of a long poll; monotonic */
    bool has_waited;
};

/* The members of "cursors", for a client that may stop in the middle of a page. */
struct cursors {
    struct gs_feed_follow *follow;
    struct gs_buffer json;
};

static void add_cursor(void *context) {
    struct cursors *cursors = context;
    gs_buffer_text(&cursors->json, cursors->json.length > 1 ? ",\"" : "\"");
    gs_feed_follow_write_cursor(cursors->follow, &cursors->json);
    gs_buffer_byte(&cursors->json, '"');
}

static int write_page_events(struct gs_feed_follow *follow, struct gs_buffer *out, struct gs_fault *fault) {
    struct cursors cursors = {.follow = follow};
    bool wanted = gs_request_preference(follow->feed.request, "cursors").bytes != NULL;
    follow->feed.after_event = wanted ? add_cursor : NULL;
    follow->feed.context = &cursors;
    gs_buffer_byte(&cursors.json, '[');
    gs_json_array(out, "events");
    int error = gs_feed_write(&follow->feed, follow->last, fault);
    gs_json_end_array(out);
    gs_buffer_byte(&cursors.json, ']');
    follow->feed.after_event = NULL;
    follow->feed.context = NULL;
    if (error == 0 && wanted) {
        gs_json_raw(out, "cursors", gs_slice_make(cursors.json.bytes, cursors.json.length));
    }
    gs_buffer_close(&cursors.json);
    return error;
}

static int write_page(struct gs_feed_follow *follow, struct gs_buffer *out, struct gs_fault *fault) {
    struct gs_buffer cursor = {0};
    out->length = 0;
    gs_json_object(out, NULL);
    int error = write_page_events(follow, out, fault);
    gs_feed_follow_write_cursor(follow, &cursor);
    gs_json_slice(out, "next", gs_slice_make(cursor.bytes, cursor.length));
    gs_json_bool(out, "more", follow->feed.place.position <= follow->last);
    if (follow->has_undone) {
        gs_json_bool(out, "undone", true);
    }
    gs_json_end_object(out);
    gs_buffer_close(&cursor);
    return error != 0 && fault->problem.code == 0 ? gs_fault_set(fault, error) : error;
}

/* A disk step. */
static int read_page(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_feed_follow *follow = request->state;
    int error = gs_feed_follow_begin_read(follow, fault);
    error = error == 0 ? write_page(follow, &response->body, fault) : error;
    gs_feed_follow_end_read(follow);
    return error;
}

static int poll_page(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_feed_follow_await_read(request, read_page);
}

/* Holds an empty page back until there is an event or the time is up. */
static int respond_or_wait(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct feed_reader *reader = request->state;
    int error = reader->has_waited ? gs_follower_authorize(request, fault) : 0;
    response->status = 200;
    if (error != 0 || reader->follow.feed.shown > 0 || request->method != GS_METHOD_GET ||
        gs_mono_ms() >= reader->until_ms) {
        return error;
    }
    error = reader->has_waited ? 0 : gs_follower_enter(request, fault);
    reader->has_waited = true;
    return error != 0 ? error : gs_feed_follow_await_change(request, reader->until_ms, poll_page, respond_or_wait);
}

/* Each event with the cursor after it. */
static int write_events(struct gs_feed_follow *follow, struct gs_buffer *text, struct gs_fault *fault) {
    struct gs_buffer cursor = {0};
    int error = 0;
    while (error == 0 && follow->feed.place.position <= follow->last && text->length < WRITE_BYTES) {
        struct gs_buffer *event = follow->feed.out;
        uint32_t shown = follow->feed.shown;
        event->length = cursor.length = 0;
        follow->feed.limit = shown + 1;
        error = gs_feed_write(&follow->feed, follow->last, fault);
        if (error == 0 && follow->feed.shown == shown) {
            break; /* many records, and nothing in them: others want the reader, too */
        }
        if (error == 0) {
            gs_feed_follow_write_cursor(follow, &cursor);
            gs_event_stream_add(text, gs_slice_make(cursor.bytes, cursor.length), "",
                                gs_slice_make(event->bytes, event->length));
        }
    }
    gs_buffer_close(&cursor);
    return error;
}

/* A disk step. An error ends the stream; the client gets the error when it reconnects. */
static int read_events(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_feed_follow *follow = request->state;
    int error = gs_feed_follow_begin_read(follow, fault);
    error = error == 0 ? write_events(follow, &response->body, fault) : error;
    gs_feed_follow_end_read(follow);
    return error != 0 && fault->problem.code == 0 ? gs_fault_set(fault, error) : error;
}

static int poll_events(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_feed_follow_await_read(request, read_events);
}

/* A disk step, which rejects a bad cursor before the stream begins. "now" means another place after a reconnect, so an
 * id without an event tells the client which place it was. */
static int find_beginning(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_feed_follow *follow = request->state;
    int error = gs_feed_follow_begin_read(follow, fault);
    if (error == 0 && follow->has_undone) {
        gs_event_stream_add(&response->body, (struct gs_slice){0}, "undone", gs_text_slice("{\"undone\":true}"));
    }
    if (error == 0 && follow->at_end) {
        gs_buffer_text(&response->body, "id: ");
        gs_feed_follow_write_cursor(follow, &response->body);
        gs_buffer_text(&response->body, "\n\n");
    }
    gs_feed_follow_end_read(follow);
    return error != 0 ? error : gs_feed_follow_stream(request, poll_events);
}

static int begin_stream(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    int error = gs_follower_enter(request, fault);
    (void)response;
    return error != 0 ? error : gs_feed_follow_await_read(request, find_beginning);
}

static void close_reader(void *state) {
    struct feed_reader *reader = state;
    gs_feed_follow_close(&reader->follow);
    gs_buffer_close(&reader->event);
}

int gs_handle_get_feed(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct feed_reader *reader = gs_step_state(request, sizeof *reader, close_reader);
    struct gs_slice last = gs_event_stream_last(request);
    bool streams = gs_event_stream_is_wanted(request);
    bool resumes = streams && last.length > 0;
    reader->follow.feed = (struct gs_feed){.out = streams ? &reader->event : &response->body,
                                           .limit = (uint32_t)gs_query_uint(request, "limit"),
                                           .actor = gs_query_text(request, "actor"),
                                           .type = gs_query_text(request, "type"),
                                           .id = gs_query_text(request, "id")};
    const uint64_t wait_ms = gs_query_uint(request, "wait");
    reader->until_ms = gs_mono_ms() + wait_ms + (wait_ms > 0 ? 1 : 0); /* the clock's value is rounded down */
    if (reader->follow.feed.id.length > 0 && reader->follow.feed.type.length == 0) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "id", "requires the type parameter");
    }
    gs_step_push(request, streams ? NULL : respond_or_wait);
    return gs_feed_follow_open(request, resumes ? last : gs_query_text(request, "since"),
                               resumes ? "Last-Event-ID" : "since", streams ? begin_stream : poll_page);
}
