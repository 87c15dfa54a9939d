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
#include "node/runtime/gateway/news.h"
#include "node/service/access/caller.h"
#include "node/service/handlers.h"
#include "node/service/live/feed_follow.h"
#include "node/service/request/event_stream.h"
#include "node/service/request/query.h"

#include <globalstate/json_document.h>

enum { CHECK_MS = 1000 /* how often a token is looked at */, WRITE_BYTES = 65536 };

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
    bool wanted = gs_request_prefers(follow->request, "cursors");
    follow->feed.after_event = wanted ? add_cursor : NULL;
    follow->feed.context = &cursors;
    gs_buffer_byte(&cursors.json, '[');
    gs_json_array(out, "events");
    int error = gs_feed_write(&follow->feed, follow->last, fault);
    gs_json_end_array(out);
    gs_buffer_byte(&cursors.json, ']');
    follow->feed.after_event = NULL;
    follow->feed.context = NULL;
    error = error == 0 ? cursors.json.failed : error;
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
    gs_json_end_object(out);
    error = error == 0 ? cursor.failed : error;
    gs_buffer_close(&cursor);
    return error != 0 && fault->problem.code == 0 ? gs_fault_set(fault, error) : error;
}

static int look_once(struct gs_feed_follow *follow, struct gs_buffer *out, struct gs_fault *fault) {
    int error = gs_feed_follow_look(follow, fault);
    error = error == 0 ? write_page(follow, out, fault) : error;
    gs_feed_follow_rest(follow);
    return error;
}

/* Until there is something, or the time is up. */
static int wait_for_events(struct gs_feed_follow *follow, uint64_t until_ms, struct gs_buffer *out,
                           struct gs_fault *fault) {
    struct gs_news *news = gs_gateway_news(follow->request->service->gateway);
    int error = gs_follower_enter(follow->request, fault);
    if (error != 0) {
        return error;
    }
    for (uint64_t now = gs_mono_ms(); error == 0 && follow->feed.shown == 0 && now < until_ms && !gs_news_is_shut(news);
         now = gs_mono_ms()) {
        uint64_t left = until_ms - now;
        bool more = follow->feed.place.position <= follow->last; /* a look ends after so many records */
        if (more || gs_feed_follow_await(follow, left < CHECK_MS ? (uint32_t)left : CHECK_MS)) {
            error = look_once(follow, out, fault);
        }
        if (error == 0 && !follow->request->service->auth_off && !gs_request_is_authorized(follow->request)) {
            error = gs_fault_set(fault, GS_ETOKEN);
        }
    }
    gs_follower_leave(follow->request);
    return error;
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
            error = cursor.failed;
        }
    }
    gs_buffer_close(&cursor);
    return error;
}

/* The past may be long, and the token end before it does: the caller says so. */
static bool may_go_on(struct gs_request *request) {
    return !gs_news_is_shut(gs_gateway_news(request->service->gateway)) &&
           (request->service->auth_off || gs_request_is_authorized(request));
}

/* False: the client is gone, or what comes next cannot be told: it connects again, and hears why. */
static bool send_events(struct gs_feed_follow *follow) {
    struct gs_fault ignored = {0};
    struct gs_buffer text = {0};
    bool more = true;
    bool ok = true;
    while (ok && more && may_go_on(follow->request)) {
        text.length = 0;
        ok = gs_feed_follow_look(follow, &ignored) == 0 && write_events(follow, &text, &ignored) == 0;
        more = follow->feed.place.position <= follow->last;
        gs_feed_follow_rest(follow);
        ok = ok && (text.length == 0 || gs_event_stream_write(follow->request, &text));
    }
    gs_buffer_close(&text);
    return ok;
}

static void stream(struct gs_feed_follow *follow) {
    struct gs_request *request = follow->request;
    uint64_t quiet_ms = gs_mono_ms();
    bool ok = send_events(follow);
    while (ok) {
        uint32_t shown = follow->feed.shown;
        if (gs_feed_follow_await(follow, CHECK_MS)) {
            ok = send_events(follow);
        } else if (gs_news_is_shut(gs_gateway_news(request->service->gateway))) {
            return;
        }
        if (!request->service->auth_off && !gs_request_is_authorized(request)) {
            gs_event_stream_end(request);
            return;
        }
        if (shown != follow->feed.shown) {
            quiet_ms = gs_mono_ms();
        } else if (ok && gs_mono_ms() - quiet_ms >= GS_EVENT_STREAM_ALIVE_MS) {
            quiet_ms = gs_mono_ms();
            ok = gs_event_stream_alive(request);
        }
    }
}

/* "now" is another place after a lost connection: an id without an event tells the client which one it was. */
static int write_beginning(struct gs_feed_follow *follow, struct gs_buffer *text, struct gs_fault *fault) {
    gs_buffer_text(text, "id: ");
    gs_feed_follow_write_cursor(follow, text);
    gs_buffer_text(text, "\n\n");
    return text->failed != 0 ? gs_fault_set(fault, text->failed) : 0;
}

/* What is wrong with the cursor is said before the answer begins. */
static int begin_stream(struct gs_feed_follow *follow, struct gs_response *response, struct gs_fault *fault) {
    int error = gs_follower_enter(follow->request, fault);
    if (error != 0) {
        return error;
    }
    struct gs_buffer text = {0};
    error = gs_feed_follow_look(follow, fault);
    error = error == 0 && follow->at_end ? write_beginning(follow, &text, fault) : error;
    gs_feed_follow_rest(follow);
    if (error == 0 && gs_event_stream_begin(follow->request, response) &&
        (text.length == 0 || gs_event_stream_write(follow->request, &text))) {
        stream(follow);
    }
    gs_buffer_close(&text);
    gs_follower_leave(follow->request);
    return error;
}

int gs_handle_get_feed(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_feed_follow follow = {.request = request,
                                    .feed = {.out = &response->body,
                                             .limit = (uint32_t)gs_query_uint(request, "limit"),
                                             .actor = gs_query_text(request, "actor"),
                                             .type = gs_query_text(request, "type"),
                                             .id = gs_query_text(request, "id")}};
    struct gs_slice last = gs_event_stream_last(request);
    bool streams = gs_event_stream_is_wanted(request);
    uint64_t until_ms = gs_mono_ms() + gs_query_uint(request, "wait");
    bool resumes = streams && last.length > 0;
    if (follow.feed.id.length > 0 && follow.feed.type.length == 0) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "id", "requires the type parameter");
    }
    int error = gs_feed_follow_open(&follow, resumes ? last : gs_query_text(request, "since"),
                                    resumes ? "Last-Event-ID" : "since", fault);
    if (error == 0 && streams) {
        error = begin_stream(&follow, response, fault);
    } else if (error == 0) {
        error = look_once(&follow, &response->body, fault);
        bool waits = error == 0 && follow.feed.shown == 0 && request->method == GS_METHOD_GET;
        error = waits && gs_mono_ms() < until_ms ? wait_for_events(&follow, until_ms, &response->body, fault) : error;
        response->status = 200;
    }
    gs_feed_follow_close(&follow);
    return error;
}
