#include "node/service/live/state_follow.h"

#include "node/runtime/gateway/news.h"
#include "node/service/access/budget.h"
#include "node/service/access/caller.h"
#include "node/service/access/player.h"
#include "node/service/live/feed_follow.h"
#include "node/service/live/schema_point.h"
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
    uint64_t version;
    bool is_deleted;
    /* For a player. */
    struct gs_player_names player;
    struct gs_news *news; /* NULL: `watch` is not registered */
    struct gs_loss_watch watch;
    uint64_t rules_before_read; /* the watch's `rule_changes` before the current read */
    uint64_t rules_passed;      /* the same before the last successful read */
    struct gs_past_state last;  /* the last readable state of a durable aggregate */
    struct gs_document last_document;
    bool has_last_event; /* the response holds that state */
};

/* Appends the document, unless the client has selected fields and they are unchanged. */
static void write_document(struct following *following, struct gs_slice document, struct gs_slice cursor,
                           struct gs_buffer *text) {
    struct gs_buffer cut = {0};
    if (following->fields.count == 0) {
        gs_event_stream_add(text, cursor, "", document);
        return;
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
    gs_buffer_close(&cut);
}

static void write_view(struct following *following, const struct gs_view *view, struct gs_slice cursor,
                       struct gs_buffer *text) {
    struct gs_slice document = view->exists ? view->json : gs_slice_make("null", 4);
    struct gs_buffer redacted = {0};
    if (view->exists && gs_request_is_player(following->feed.feed.request)) {
        gs_player_write_view(view, &redacted);
        document = gs_slice_make(redacted.bytes, redacted.length);
    }
    write_document(following, document, cursor, text);
    gs_buffer_close(&redacted);
}

static bool was_sent(const struct following *following, const struct gs_view *view) {
    return strcmp(view->etag, following->etag) == 0 && view->aliases == following->aliases;
}

static int end_with(struct gs_request *request, const struct gs_view *last, struct gs_fault *fault) {
    struct following *following = request->state;
    if (last != NULL && gs_request_check_token(request) == GS_TOKEN_VALID &&
        !gs_erased_has(gs_gateway_erased(request->service->gateway), following->type, following->id)) {
        write_view(following, last, (struct gs_slice){0}, &request->response.body);
        following->has_last_event = true;
    }
    if (request->budget.account != NULL &&
        gs_account_admit_size(request->budget.account, request->response.body.length, &fault->problem) != 0) {
        following->has_last_event = false;
    }
    return gs_fault_set(fault, GS_EACCESS);
}

static int end_with_rendered(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response;
    return end_with(request, gs_step_result(request)->result.read.views[0], fault);
}

static int render_last(struct gs_request *request) {
    struct following *following = request->state;
    struct gs_command *read = gs_step_command(request, GS_COMMAND_READ);
    following->last_document = (struct gs_document){.type = following->type,
                                                    .id = following->id,
                                                    .version = following->last.version,
                                                    .updated = following->last.updated,
                                                    .aggregate = following->last.aggregate};
    request->view_key = (struct gs_read_key){.aggregate_type = following->type, .aggregate_id = following->id};
    read->request.read.keys = &request->view_key;
    read->request.read.count = 1;
    read->request.read.earlier = &following->last_document;
    return gs_await_success(request, read, end_with_rendered);
}

/* GS_EGONE if there is no unsent state before the loss. GS_ENOTFOUND if the log does not have it yet. */
static int rebuild_before_loss(struct following *following) {
    const struct gs_loss_record record = gs_news_read_watch(following->news, &following->watch);
    const struct gs_past *past = &following->feed.look.past;
    struct gs_schema_point found = {.version = record.loss.version};
    struct gs_problem problem = {0};
    int error = 0;
    if (!record.is_lost && record.rule_changes == following->rules_passed + 1) {
        error = gs_schema_point_find(past->reader, following->type, following->id, record.schema_version, &found);
    }
    error = error == 0 && found.version <= following->version ? GS_EGONE : error;
    const struct gs_past_point point = {.kind = GS_POINT_VERSION, .version = found.version};
    return error != 0 ? error
                      : gs_past_rebuild(past, following->type, following->id, &point, &following->last, &problem);
}

/* A disk step. A loss is reported before its commit, whose notification causes the next attempt. */
static int rebuild_last(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct following *following = request->state;
    (void)response;
    int error = gs_look_open(request, &following->feed.look, fault);
    error = error == 0 ? rebuild_before_loss(following) : error;
    gs_feed_follow_end_read(&following->feed);
    if (error == GS_ENOTFOUND) {
        return 0;
    }
    return error == 0 ? render_last(request) : end_with(request, NULL, fault);
}

/* Follows each read. If the player has lost access, the last readable state replaces the result of the read. */
static int check_loss(struct gs_request *request, gs_step_fn next, struct gs_fault *fault) {
    struct following *following = request->state;
    const int error = fault->problem.code;
    const struct gs_loss_record record = following->news != NULL && request->response.streamed
                                             ? gs_news_read_watch(following->news, &following->watch)
                                             : (struct gs_loss_record){0};
    if (record.is_lost ? record.loss.version > following->version : error == GS_EACCESS && record.rule_changes > 0) {
        return gs_feed_follow_await_read(request, rebuild_last);
    }
    if (record.is_lost) {
        const struct gs_view *last = record.loss.state;
        return end_with(request, last != NULL && strcmp(last->etag, following->etag) != 0 ? last : NULL, fault);
    }
    if (error != 0) {
        return error;
    }
    following->rules_passed = following->rules_before_read;
    return gs_step_then(request, next);
}

/* `after` runs whatever the result, and calls check_loss. */
static int await_state(struct gs_request *request, gs_step_fn after) {
    struct following *following = request->state;
    if (following->news != NULL) {
        following->rules_before_read = gs_news_read_watch(following->news, &following->watch).rule_changes;
    }
    gs_step_catch(request, after);
    return gs_await_view(request, following->type, following->id, &request->fields, NULL);
}

static int write_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct following *following = request->state;
    if (was_sent(following, request->view)) {
        return 0;
    }
    memcpy(following->etag, request->view->etag, GS_ETAG_SIZE);
    following->aliases = request->view->aliases;
    following->version = request->view->version;
    if (following->is_deleted && !request->view->exists) {
        return 0;
    }
    following->is_deleted = !request->view->exists;
    write_view(following, request->view, gs_slice_make(following->cursor.bytes, following->cursor.length),
               &response->body);
    if (request->budget.account != NULL) {
        return gs_account_admit_size(request->budget.account, response->body.length, &fault->problem);
    }
    return 0;
}

static int after_fetch(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response;
    return check_loss(request, write_state, fault);
}

static int fetch_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return await_state(request, after_fetch);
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
    feed->placed = false; /* a state depends on no position, so the stream continues in any log */
    gs_feed_follow_end_read(feed);
    return error != 0 ? error : gs_step_then(request, fetch_state);
}

static int compare_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct following *following = request->state;
    (void)response, (void)fault;
    return was_sent(following, request->view) ? 0 : gs_feed_follow_await_read(request, take_cursor);
}

static int after_poll(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response;
    return check_loss(request, compare_state, fault);
}

/* Appends the state to the response, unless it is the one that was sent last. */
static int poll_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct following *following = request->state;
    (void)fault;
    if (response->streamed && request->budget.account != NULL && gs_account_defers_changes(request->budget.account)) {
        following->feed.news--; /* so that the stream polls again without a further change */
        return gs_await_timer(request, GS_BUDGET_RECHECK_MS, NULL);
    }
    return await_state(request, after_poll);
}

static int begin_stream(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_feed_follow_stream(request, poll_state);
}

/* Every state is read in the player's name, so the stream fails as soon as the player may not read it, or as soon as it
 * exceeds the player's budget. */
static int end_with_reason(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const bool is_too_large = fault->problem.code == GS_ETOOBIG;
    if ((fault->problem.code != GS_EACCESS && !is_too_large) || !response->streamed) {
        return fault->problem.code;
    }
    const struct following *following = request->state;
    response->body.length = following->has_last_event && !is_too_large ? response->body.length : 0;
    gs_event_stream_add(&response->body, (struct gs_slice){0}, "end",
                        gs_text_slice(is_too_large ? "{\"code\":\"too_large\"}" : "{\"code\":\"forbidden\"}"));
    return gs_await_output(request, NULL);
}

static void close_following(void *state) {
    struct following *following = state;
    if (following->news != NULL) {
        gs_news_unwatch_loss(following->news, &following->watch);
    }
    gs_past_state_close(&following->last);
    gs_feed_follow_close(&following->feed);
    gs_buffer_close(&following->shown);
    gs_buffer_close(&following->cursor);
}

int gs_state_follow(struct gs_request *request, struct gs_slice type, struct gs_slice id, struct gs_fault *fault) {
    struct following *following = gs_step_state(request, sizeof *following, close_following);
    following->type = type;
    following->id = id;
    if (gs_request_is_player(request)) {
        following->player = request->principal->player_names;
        following->watch = (struct gs_loss_watch){.type = type, .id = id, .player = gs_player_id(&following->player)};
        following->news = gs_gateway_news(request->service->gateway);
        gs_news_watch_loss(following->news, &following->watch);
    }
    if (gs_event_stream_last(request).length > 0) {
        following->etag[0] = '?'; /* matches no view: the client may hold a state that has ended without a trace */
    }
    int error = gs_fields_read(request, &following->fields, fault);
    error = error == 0 ? gs_follower_enter(request, fault) : error;
    gs_step_catch(request, end_with_reason);
    gs_step_push(request, begin_stream);
    return error != 0 ? error : gs_feed_follow_open(request, gs_slice_make("now", 3), "since", poll_state);
}
