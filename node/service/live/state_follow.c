#include "node/service/live/state_follow.h"

#include "node/base/clock.h"
#include "node/runtime/gateway/news.h"
#include "node/service/access/caller.h"
#include "node/service/live/feed_follow.h"
#include "node/service/request/event_stream.h"
#include "node/service/request/fields.h"
#include "node/service/request/json_walk.h"

#include <string.h>

enum { CHECK_MS = 1000 };

/* One aggregate, and what its reader has been sent of it. */
struct following {
    struct gs_feed_follow feed;
    struct gs_slice type, id;
    struct gs_fields fields;
    char etag[GS_ETAG_SIZE];
    uint64_t aliases;
    struct gs_buffer shown; /* of the fields that are wanted; unless that is all */
};

static struct gs_view *take_view(const struct following *following, int *ret_error) {
    const struct gs_request *request = following->feed.request;
    uint8_t level = 0;
    return gs_gateway_view_from(request->service->gateway, following->type, following->id, &request->fields, &level,
                                ret_error);
}

static bool is_another(struct following *following, int *ret_error) {
    struct gs_view *view = take_view(following, ret_error);
    bool another = view != NULL && (strcmp(view->etag, following->etag) != 0 || view->aliases != following->aliases);
    gs_view_release(view);
    return another;
}

/* The document, unless only some fields are wanted, and these are as they were. GS_ENOMEM. */
static int write_view(struct following *following, const struct gs_view *view, struct gs_slice cursor,
                      struct gs_buffer *text) {
    struct gs_slice document = view->exists ? view->json : gs_slice_make("null", 4);
    struct gs_buffer cut = {0};
    if (following->fields.count == 0) {
        gs_event_stream_add(text, cursor, "", document);
        return text->failed;
    }
    gs_fields_write_document(&following->fields, following->feed.request->service->gateway, document, &cut);
    struct gs_slice whole = gs_slice_make(cut.bytes, cut.length);
    struct gs_slice state = view->exists ? gs_json_member(whole, "state") : whole;
    struct gs_buffer *shown = &following->shown;
    if (gs_slice_compare(state, gs_slice_make(shown->bytes, shown->length)) != 0) {
        gs_event_stream_add(text, cursor, "", whole);
        shown->length = 0;
        gs_buffer_append(shown, state.bytes, state.length);
    }
    int failed = cut.failed != 0 ? cut.failed : shown->failed;
    gs_buffer_close(&cut);
    return failed != 0 ? failed : text->failed;
}

/* The state, if it is not the one that was sent last. Its cursor is of before it was looked at: who goes on from there
 * misses nothing. */
static int write_state(struct following *following, struct gs_buffer *text, struct gs_fault *fault) {
    struct gs_feed_follow *feed = &following->feed;
    struct gs_buffer cursor = {0};
    int error = 0;
    if (!is_another(following, &error)) {
        return error == 0 ? 0 : gs_fault_set(fault, error);
    }
    error = gs_feed_follow_look(feed, fault);
    if (error == 0) {
        feed->feed.place = (struct gs_feed_place){.position = feed->last + 1};
        feed->knows_cut = false;
        gs_feed_follow_write_cursor(feed, &cursor);
    }
    gs_feed_follow_rest(feed);
    struct gs_view *view = error == 0 ? take_view(following, &error) : NULL;
    if (view != NULL && (strcmp(view->etag, following->etag) != 0 || view->aliases != following->aliases)) {
        memcpy(following->etag, view->etag, GS_ETAG_SIZE);
        following->aliases = view->aliases;
        error = write_view(following, view, gs_slice_make(cursor.bytes, cursor.length), text);
    }
    gs_view_release(view);
    gs_buffer_close(&cursor);
    return error != 0 && fault->problem.code == 0 ? gs_fault_set(fault, error) : error;
}

static void stream(struct following *following, struct gs_buffer *text) {
    struct gs_request *request = following->feed.request;
    struct gs_news *news = gs_gateway_news(request->service->gateway);
    uint64_t quiet_ms = gs_mono_ms();
    bool ok = gs_event_stream_write(request, text);
    while (ok && !gs_news_is_shut(news)) {
        struct gs_fault ignored = {0};
        text->length = 0;
        if (gs_feed_follow_await(&following->feed, CHECK_MS)) {
            ok = write_state(following, text, &ignored) == 0;
        }
        if (!request->service->auth_off && !gs_request_is_authorized(request)) {
            gs_event_stream_end(request);
            return;
        }
        if (ok && text->length > 0) {
            quiet_ms = gs_mono_ms();
            ok = gs_event_stream_write(request, text);
        } else if (ok && gs_mono_ms() - quiet_ms >= GS_EVENT_STREAM_ALIVE_MS) {
            quiet_ms = gs_mono_ms();
            ok = gs_event_stream_alive(request);
        }
    }
}

int gs_state_follow(struct gs_request *request, struct gs_slice type, struct gs_slice id, struct gs_response *response,
                    struct gs_fault *fault) {
    struct following following = {.feed = {.request = request}, .type = type, .id = id};
    struct gs_buffer text = {0};
    int error = gs_fields_read(request, &following.fields, fault);
    error = error == 0 ? gs_follower_enter(request, fault) : error;
    if (error != 0) {
        return error;
    }
    error = gs_feed_follow_open(&following.feed, gs_slice_make("now", 3), "since", fault);
    if (gs_event_stream_last(request).length > 0) {
        following.etag[0] =
            '?'; /* unlike that of any view: the client may show a state that has ended without a trace */
    }
    error = error == 0 ? write_state(&following, &text, fault) : error;
    if (error == 0 && gs_event_stream_begin(request, response)) {
        stream(&following, &text);
    }
    gs_feed_follow_close(&following.feed);
    gs_buffer_close(&following.shown);
    gs_buffer_close(&text);
    gs_follower_leave(request);
    return error;
}
