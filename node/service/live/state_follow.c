#include "node/service/live/state_follow.h"

#include "node/service/access/player.h"
#include "node/service/live/feed_follow.h"
#include "node/service/request/event_stream.h"
#include "node/service/request/fields.h"
#include "node/service/request/json_walk.h"
#include "node/service/request/text.h"
#include "node/service/request/view.h"

#include <string.h>

/* One aggregate, and what its client has been sent of it. */
struct following {
    struct gs_feed_follow feed;
    struct gs_slice type, id;
    struct gs_fields fields;
    char etag[GS_ETAG_SIZE];
    uint64_t aliases;
    struct gs_buffer shown;  /* the selected fields, if the client has selected any */
    struct gs_buffer cursor; /* for the next state */
};

/* The document, unless only some fields are wanted, and these are as they were. GS_ENOMEM. */
static int write_document(struct following *following, struct gs_slice document, struct gs_slice cursor,
                          struct gs_buffer *text) {
    struct gs_buffer cut = {0};
    if (following->fields.count == 0) {
        gs_event_stream_add(text, cursor, "", document);
        return text->failed;
    }
    gs_fields_write_document(&following->fields, following->feed.feed.request->service->gateway, document, &cut);
    struct gs_slice whole = gs_slice_make(cut.bytes, cut.length);
    struct gs_slice state = !gs_slice_is(document, "null") ? gs_json_member(whole, "state") : whole;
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

static int write_view(struct following *following, const struct gs_view *view, struct gs_slice cursor,
                      struct gs_buffer *text) {
    struct gs_slice document = view->exists ? view->json : gs_slice_make("null", 4);
    struct gs_buffer redacted = {0};
    if (gs_request_is_player(following->feed.feed.request)) {
        gs_player_write_document(document, &redacted);
        document = gs_slice_make(redacted.bytes, redacted.length);
    }
    int error = redacted.failed != 0 ? redacted.failed : write_document(following, document, cursor, text);
    gs_buffer_close(&redacted);
    return error;
}

static bool was_sent(const struct following *following, const struct gs_view *view) {
    return strcmp(view->etag, following->etag) == 0 && view->aliases == following->aliases;
}

static int write_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct following *following = request->state;
    if (was_sent(following, request->view)) {
        return 0;
    }
    memcpy(following->etag, request->view->etag, GS_ETAG_SIZE);
    following->aliases = request->view->aliases;
    int error = write_view(following, request->view, gs_slice_make(following->cursor.bytes, following->cursor.length),
                           &response->body);
    return error != 0 ? gs_fault_set(fault, error) : 0;
}

static int fetch_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct following *following = request->state;
    (void)response, (void)fault;
    return gs_await_view(request, following->type, following->id, &request->fields, write_state);
}

/* A disk step. The cursor is taken before the state that it accompanies, so a client that resumes misses nothing. */
static int take_cursor(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct following *following = request->state;
    struct gs_feed_follow *feed = &following->feed;
    int error = gs_feed_follow_begin_read(feed, fault);
    (void)response;
    if (error == 0) {
        feed->feed.place = (struct gs_feed_place){.position = feed->last + 1};
        feed->knows_cut = false;
        following->cursor.length = 0;
        gs_feed_follow_write_cursor(feed, &following->cursor);
    }
    gs_feed_follow_end_read(feed);
    return error != 0 ? error : gs_step_then(request, fetch_state);
}

static int compare_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct following *following = request->state;
    (void)response, (void)fault;
    return was_sent(following, request->view) ? 0 : gs_feed_follow_await_read(request, take_cursor);
}

/* Appends the state to the response, unless it is the one that was sent last. */
static int poll_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct following *following = request->state;
    (void)response, (void)fault;
    return gs_await_view(request, following->type, following->id, &request->fields, compare_state);
}

static int begin_stream(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_feed_follow_stream(request, poll_state);
}

/* Every state is read in the player's name, so the stream fails as soon as the player may not read it. */
static int end_if_forbidden(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    if (fault->problem.code != GS_EACCESS || !response->streamed) {
        return fault->problem.code;
    }
    response->body.length = 0;
    gs_event_stream_add(&response->body, (struct gs_slice){0}, "end", gs_text_slice("{\"code\":\"forbidden\"}"));
    return gs_await_output(request, NULL);
}

static void close_following(void *state) {
    struct following *following = state;
    gs_feed_follow_close(&following->feed);
    gs_buffer_close(&following->shown);
    gs_buffer_close(&following->cursor);
}

int gs_state_follow(struct gs_request *request, struct gs_slice type, struct gs_slice id, struct gs_fault *fault) {
    struct following *following = gs_step_state(request, sizeof *following, close_following);
    if (following == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    following->type = type;
    following->id = id;
    if (gs_event_stream_last(request).length > 0) {
        following->etag[0] = '?'; /* matches no view: the client may hold a state that has ended without a trace */
    }
    int error = gs_fields_read(request, &following->fields, fault);
    error = error == 0 ? gs_follower_enter(request, fault) : error;
    gs_step_catch(request, end_if_forbidden);
    gs_step_push(request, begin_stream);
    return error != 0 ? error : gs_feed_follow_open(request, gs_slice_make("now", 3), "since", poll_state);
}
