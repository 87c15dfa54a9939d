#include "node/service/live/feed_follow.h"

#include "node/runtime/gateway/news.h"
#include "node/service/access/causal.h"

#include <string.h>
#include <time.h>

enum { GATHER_MS = 10 /* after news: what comes at once is one look */ };

static int await_cut(struct gs_feed_follow *follow, const char *parameter, struct gs_fault *fault) {
    struct gs_request *request = follow->request;
    uint32_t wait_ms = 0;
    int error = gs_request_wait_ms(request, "Causal-Wait", &wait_ms, fault);
    if (error != 0 || !follow->since->has_cut) {
        return error;
    }
    struct gs_causal_gate *gate = gs_gateway_causal_gate(request->service->gateway);
    error = gs_causal_gate_await(gate, &follow->since->cut, wait_ms, request->service->waits_max, &fault->lag);
    if (error == GS_EBUSY && gs_cursor_is_lost(follow->since, request->service->gateway)) {
        return gs_problem_set(&fault->problem, GS_EGONE, parameter,
                              "the cursor refers to events that were lost with a region's disk: read the current "
                              "states, then resume from \"now\"");
    }
    if (error == GS_EBUSY) {
        fault->has_lag = true;
        return gs_problem_set(&fault->problem, GS_ENOTCAUGHTUP, parameter,
                              "this region is still missing %llu events that the cursor requires, after waiting %u ms",
                              (unsigned long long)fault->lag.events, (unsigned)wait_ms);
    }
    return error == 0 ? 0 : gs_fault_set(fault, error);
}

int gs_feed_follow_open(struct gs_feed_follow *follow, struct gs_slice since, const char *parameter,
                        struct gs_fault *fault) {
    struct gs_arena *arena = &follow->request->arena;
    follow->feed.request = follow->request;
    follow->feed.look = &follow->look;
    follow->at_end = gs_slice_is(since, "now");
    follow->cut = gs_arena_alloc(arena, sizeof *follow->cut);
    follow->stored = gs_arena_alloc(arena, sizeof *follow->stored);
    if (follow->cut == NULL || follow->stored == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    follow->cut->count = 0;
    follow->feed.cut = follow->cut;
    if (since.length == 0 || follow->at_end) {
        return 0;
    }
    follow->since = gs_arena_alloc(arena, sizeof *follow->since);
    if (follow->since == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    if (!gs_cursor_parse(since, follow->since)) {
        return gs_problem_set(&fault->problem, GS_EINVAL, parameter, "is not a cursor issued by a node");
    }
    return await_cut(follow, parameter, fault);
}

void gs_feed_follow_close(struct gs_feed_follow *follow) {
    gs_feed_close(&follow->feed);
    gs_feed_follow_rest(follow);
}

void gs_feed_follow_rest(struct gs_feed_follow *follow) {
    gs_look_close(&follow->look);
    follow->look = (struct gs_look){0};
}

/* What the log held before its first record that is whole. */
static void take_base(struct gs_feed_follow *follow, const struct gs_base *base) {
    for (uint32_t i = 0; i < base->heads.count; i++) {
        gs_causal_token_raise(follow->cut, &base->heads.heads[i].origin, base->heads.heads[i].seq);
    }
    follow->knows_cut = true;
}

/* The position up to which events that the feed shows may have been removed. */
static uint64_t floor_of(const struct gs_feed_follow *follow, const struct gs_base *base) {
    return follow->feed.type.length > 0 ? gs_base_floor(base, follow->feed.type) : base->position;
}

static int find_place(struct gs_feed_follow *follow, const struct gs_base *base, struct gs_fault *fault) {
    struct gs_feed_place *place = &follow->feed.place;
    if (follow->since == NULL) {
        *place = (struct gs_feed_place){.position = follow->at_end ? follow->last + 1 : base->position + 1};
        if (!follow->at_end) {
            take_base(follow, base);
        }
        return 0;
    }
    int error = gs_cursor_find_above(follow->since, &follow->log, follow->look.past.reader, floor_of(follow, base),
                                     &place->position, &place->event);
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
    } else if (!follow->placed) {
        error = find_place(follow, &base, fault);
        follow->placed = error == 0;
    } else if (follow->feed.place.position <= floor_of(follow, &base)) {
        error = gs_look_feed_gone(&base, fault);
    }
    follow->feed.skips_gone = follow->feed.place.position <= base.position;
    if (error == 0 && follow->knows_cut && !follow->feed.skips_gone) {
        take_base(follow, &base); /* the cut lacks the records that were skipped */
    }
    gs_base_close(&base);
    return error;
}

int gs_feed_follow_look(struct gs_feed_follow *follow, struct gs_fault *fault) {
    struct gs_service *service = follow->request->service;
    struct gs_buffer text = {0};
    follow->news = gs_news_count(gs_gateway_news(service->gateway));
    gs_causal_gate_write_token(gs_gateway_causal_gate(service->gateway), &text);
    int error = text.failed;
    error = error == 0 ? gs_causal_token_parse(gs_slice_make(text.bytes, text.length), follow->stored) : error;
    gs_buffer_close(&text);
    if (error != 0) {
        return gs_fault_set(fault, error);
    }
    error = gs_look_open(follow->request, &follow->look, fault);
    if (error != 0) {
        return error;
    }
    follow->log = gs_cursor_log_of(service->region, follow->look.past.origins, follow->look.past.origin_count);
    return look(follow, fault);
}

bool gs_feed_follow_await(struct gs_feed_follow *follow, uint32_t ms) {
    static const struct timespec gather = {.tv_nsec = GATHER_MS * 1000000L};
    struct gs_news *news = gs_gateway_news(follow->request->service->gateway);
    if (!gs_news_await(news, follow->news, ms)) {
        return false;
    }
    nanosleep(&gather, NULL);
    follow->news = gs_news_count(news);
    return true;
}

void gs_feed_follow_write_cursor(struct gs_feed_follow *follow, struct gs_buffer *out) {
    char token[GS_CAUSAL_TOKEN_MAX + 1] = "";
    if (!follow->knows_cut && follow->feed.place.position > follow->last) {
        /* At the end the log holds at least what the node said before the look. */
        *follow->cut = *follow->stored;
        follow->knows_cut = true;
    }
    if (follow->knows_cut) {
        gs_causal_token_text(follow->cut, token);
    }
    gs_cursor_write(follow->feed.place.position, follow->feed.place.event, &follow->log,
                    gs_slice_make(token, strlen(token)), out);
}
