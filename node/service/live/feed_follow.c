#include "node/service/live/feed_follow.h"

#include "node/base/clock.h"
#include "node/history/locate.h"
#include "node/runtime/gateway/news.h"
#include "node/service/access/causal.h"
#include "node/service/access/shard_guard.h"
#include "node/service/request/event_stream.h"

#include <string.h>

enum { GATHER_MS = 10 /* after a notification, so that one read covers a burst of changes */ };

static int explain_missing_events(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_feed_follow *follow = request->state;
    uint32_t wait_ms = 0;
    (void)response;
    if (fault->problem.code == GS_ETOKENLOST) {
        return gs_problem_set(&fault->problem, GS_EGONE, follow->parameter,
                              "the cursor refers to events that are lost, unless a suspended region returns with them: "
                              "try it again after that return, or read the current states, then resume from \"now\"");
    }
    if (fault->problem.code != GS_EBUSY) {
        return fault->problem.code;
    }
    (void)gs_request_wait_ms(request, "Causal-Wait", &wait_ms, fault);
    fault->has_lag = true;
    return gs_problem_set(&fault->problem, GS_ENOTCAUGHTUP, follow->parameter,
                          "this region is still missing %llu events that the cursor requires, after waiting %u ms",
                          (unsigned long long)fault->lag.events, (unsigned)wait_ms);
}

int gs_feed_follow_open(struct gs_request *request, struct gs_slice since, const char *parameter, gs_step_fn next) {
    struct gs_feed_follow *follow = request->state;
    struct gs_fault *fault = &request->fault;
    follow->feed.request = request;
    follow->feed.look = &follow->look;
    follow->parameter = parameter;
    follow->at_end = gs_slice_is(since, "now");
    follow->cut = gs_arena_alloc(&request->arena, sizeof *follow->cut);
    follow->stored = gs_arena_alloc(&request->arena, sizeof *follow->stored);
    follow->cut->count = 0;
    follow->feed.cut = follow->cut;
    if (since.length == 0 || follow->at_end) {
        return gs_step_then(request, next);
    }
    follow->since = gs_arena_alloc(&request->arena, sizeof *follow->since);
    if (!gs_cursor_parse(since, follow->since)) {
        return gs_problem_set(&fault->problem, GS_EINVAL, parameter, "is not a cursor issued by a node");
    }
    if (gs_cursor_is_foreign(since, gs_gateway_causal_gate(request->service->gateway))) {
        return gs_shard_reject_foreign(parameter, &fault->problem);
    }
    uint32_t wait_ms = 0;
    int error = gs_request_wait_ms(request, "Causal-Wait", &wait_ms, fault);
    gs_step_push(request, next);
    if (error != 0 || !follow->since->has_cut) {
        return error;
    }
    gs_step_catch(request, explain_missing_events);
    return gs_await_causal(request, &follow->since->cut, wait_ms, NULL);
}

void gs_feed_follow_close(struct gs_feed_follow *follow) {
    gs_event_cursor_close(&follow->feed.cursor);
}

void gs_feed_follow_end_read(struct gs_feed_follow *follow) {
    gs_look_close(&follow->look);
    follow->look = (struct gs_look){0};
}

/* Adds the events that precede the log's first complete record. */
static void take_base(struct gs_feed_follow *follow, const struct gs_base *base) {
    for (uint32_t i = 0; i < base->heads.count; i++) {
        const struct gs_head *head = &base->heads.heads[i];
        gs_causal_token_raise(follow->cut, &head->origin, head->seq, gs_cursor_prefix(&head->hash));
    }
    follow->knows_cut = true;
}

/* The position up to which events that the feed shows may have been removed. */
static uint64_t floor_of(const struct gs_feed_follow *follow, const struct gs_base *base) {
    return gs_locate_floor(base, &follow->feed.type, follow->feed.type.length > 0 ? 1 : 0);
}

static int find_place(struct gs_feed_follow *follow, const struct gs_base *base, struct gs_fault *fault) {
    struct gs_feed_place *place = &follow->feed.place;
    if (follow->since == NULL) {
        *place = (struct gs_feed_place){.position = (follow->at_end ? follow->last : floor_of(follow, base)) + 1};
        follow->knows_cut = !follow->at_end;
        return 0;
    }
    follow->has_undone = gs_cursor_rewind(follow->since, &follow->log, follow->look.past.reader);
    int error = gs_cursor_check(follow->since, follow->look.past.reader);
    if (error == GS_EGONE) {
        return gs_problem_set(&fault->problem, error, follow->parameter, "is from another history of a forked region");
    }
    error = error != 0 ? error
                       : gs_cursor_find_above(follow->since, &follow->log, follow->look.past.reader,
                                              floor_of(follow, base), &place->position, &place->event);
    if (error == GS_EINVAL) {
        return gs_problem_set(
            &fault->problem, GS_EINVAL, "since",
            "is past the end of this region's log: the cursor is from another region or from a lost disk");
    }
    if (error != 0) {
        return error == GS_EGONE ? gs_look_feed_gone(base, fault) : gs_fault_set(fault, error);
    }
    follow->knows_cut = follow->since->has_cut;
    if (follow->since->has_cut) {
        *follow->cut = follow->since->cut;
    }
    follow->feed.known = follow->since->has_cut ? &follow->since->cut : NULL;
    return 0;
}

static int look(struct gs_feed_follow *follow, struct gs_fault *fault) {
    struct gs_base base = {0};
    uint64_t last = 0;
    struct gs_history_reader *reader = follow->look.past.reader;
    int error = reader->methods->extent(reader, &last, &follow->last);
    error = error == 0 ? reader->methods->base(reader, &base) : error;
    if (error != 0) {
        error = gs_fault_set(fault, error);
    } else if (follow->placed && gs_history_went_back(follow->look.pool, follow->generation)) {
        error = gs_problem_set(&fault->problem, GS_ESTORE, NULL, "the log has lost events; repeat the request");
    } else if (!follow->placed) {
        error = find_place(follow, &base, fault);
        follow->placed = error == 0;
    } else if (follow->feed.place.position <= floor_of(follow, &base)) {
        error = gs_look_feed_gone(&base, fault);
    }
    if (error == 0 && follow->knows_cut && follow->feed.place.position > base.position) {
        take_base(follow, &base); /* the cut lacks the records that were skipped */
    }
    gs_base_close(&base);
    return error;
}

int gs_feed_follow_await_read(struct gs_request *request, gs_step_fn step) {
    struct gs_feed_follow *follow = request->state;
    struct gs_gateway *gateway = request->service->gateway;
    follow->news = gs_news_count(gs_gateway_news(gateway));
    follow->generation = follow->placed ? follow->generation : gs_history_generation(gs_gateway_history(gateway));
    gs_causal_gate_copy_token(gs_gateway_causal_gate(gateway), follow->stored);
    return gs_await_look(request, step);
}

int gs_feed_follow_begin_read(struct gs_feed_follow *follow, struct gs_fault *fault) {
    struct gs_request *request = follow->feed.request;
    int error = gs_look_open(request, &follow->look, fault);
    if (error != 0) {
        return error;
    }
    follow->log = gs_cursor_log_of(request->service->region, follow->look.past.origins, follow->look.past.origin_count,
                                   request->service->gateway);
    return look(follow, fault);
}

static int poll_changes(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_feed_follow *follow = request->state;
    (void)response, (void)fault;
    if (request->woken == GS_WAKE_STOPPING) {
        return 0;
    }
    follow->news = gs_news_count(gs_gateway_news(request->service->gateway));
    gs_step_push(request, follow->after);
    return gs_step_then(request, follow->poll);
}

static int end_wait(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_feed_follow *follow = request->state;
    (void)response, (void)fault;
    if (request->woken == GS_WAKE_SIGNAL) {
        return gs_await_timer(request, GATHER_MS, poll_changes);
    }
    return request->woken == GS_WAKE_STOPPING ? 0 : gs_step_then(request, follow->after);
}

int gs_feed_follow_await_change(struct gs_request *request, uint64_t until_ms, gs_step_fn poll, gs_step_fn after) {
    struct gs_feed_follow *follow = request->state;
    const uint64_t check_ms = gs_mono_ms() + GS_TOKEN_CHECK_MS;
    follow->poll = poll;
    follow->after = after;
    if (follow->placed && follow->feed.place.position <= follow->last) { /* the last read has stopped at a limit */
        return gs_await_timer(request, 0, poll_changes);
    }
    return gs_await_signal(request, gs_news_signal(gs_gateway_news(request->service->gateway)), follow->news,
                           until_ms < check_ms ? until_ms : check_ms, end_wait);
}

static int send_events(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int await_events(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_feed_follow *follow = request->state;
    (void)response, (void)fault;
    return gs_feed_follow_await_change(request, UINT64_MAX, follow->poll, send_events);
}

static int send_events(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_feed_follow *follow = request->state;
    (void)response, (void)fault;
    return gs_event_stream_send(request, &follow->sent_ms, await_events);
}

int gs_feed_follow_stream(struct gs_request *request, gs_step_fn poll) {
    struct gs_feed_follow *follow = request->state;
    follow->poll = poll;
    return gs_step_then(request, send_events);
}

void gs_feed_follow_write_cursor(struct gs_feed_follow *follow, struct gs_buffer *out) {
    char token[GS_CAUSAL_TOKEN_MAX + 1] = "";
    if (!follow->knows_cut && follow->feed.place.position > follow->last) {
        /* At its end, the log has at least the events that the node had stored before this read. */
        *follow->cut = *follow->stored;
        follow->knows_cut = true;
    }
    if (follow->knows_cut) {
        gs_causal_token_text(follow->cut, token);
    }
    gs_cursor_write(follow->feed.place.position, follow->feed.place.event, &follow->log,
                    gs_slice_make(token, strlen(token)), out);
}
