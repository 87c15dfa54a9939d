/* One request with its attempts, over a WebSocket or HTTP. policy.h decides what follows each attempt. */
#include "async.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    ATTEMPT_IDS = 1024, /* a message id is the task's id times this, plus the number of the attempt */
    HEADERS_MAX = 32,
    HTTP_GRACE_MS = 1000, /* libcurl reports timeouts, except while a transfer waits for a connection */
    SILENCE_MIN_MS = 500, /* a shorter attempt that times out says nothing about its WebSocket */
    ANSWER_POLL_MS = 20,
    WEBSOCKET_BODY_MAX = 1 << 20,
    WEBSOCKET_DEPTH_MAX = 24,
    HELPERS_MAX = 32
};

enum state { DELAYED, AWAITS_KEY, AWAITS_LINK, AWAITS_TOKEN, IN_FLIGHT, REJECTED };

struct call {
    struct gs_task task;
    enum state state;
    struct gs_link *link; /* the WebSocket of the attempt in flight; NULL for HTTP */
    int64_t connection, attempt_id;
    uint64_t link_received, token_serial;
    uint32_t attempt_ms; /* the timeout of the attempt in flight */
    uint64_t causal_serial, carried, carried_hash;
    uint64_t helps_with;       /* if not 0, the call only carries the causal token with this serial, in one attempt */
    uint64_t discovery_end_ms; /* the call waits for a discovery until this time at most */
    uint64_t patience_ms;      /* the next attempt waits for a WebSocket until this time at most; 0 before it waits */
    char player[GS_CLIENT_PLAYER_ID_SIZE]; /* selects the shard of an action after a split, or is "" */
    bool fits_websocket, tries_once;
    bool is_own;      /* the library makes the call for a task of its own, so the call does not report lost writes */
    bool needs_turn;  /* an earlier call with the same idempotency key may be in progress */
    int64_t follower; /* the id of the call that waits for this one to end, or 0 */
    struct gs_retry retry;
    struct gs_request request;
    const char *headers[HEADERS_MAX + 1];
    struct gs_text strings, key; /* `request` points into `strings` */
    struct gs_client_response response;
};

static void step(struct gs_async *client, struct gs_task *task);

static void close_call(struct gs_task *task) {
    struct call *call = (struct call *)task;
    free(call->strings.bytes);
    free(call->key.bytes);
    gs_client_response_close(&call->response);
}

static const struct gs_task_kind call_kind = {step, close_call};

/* Writes with the same key take turns, because they could otherwise choose different regions. Returns false if the call
 * has to wait. */
static bool take_turn(struct gs_async *client, struct call *call) {
    if (!call->needs_turn) {
        return true;
    }
    for (struct gs_task *task = call->task.previous; task != NULL; task = task->previous) {
        struct call *other = (struct call *)task;
        if (task->kind == &call_kind && task->client->policy.shared == client->policy.shared &&
            other->retry.key_hash == call->retry.key_hash && !other->retry.reads && !other->retry.repeatable) {
            other->follower = call->task.id;
            return false;
        }
    }
    call->needs_turn = false;
    gs_retry_recall(&client->policy, &call->retry);
    return true;
}

static void end(struct call *call, int error) {
    struct gs_task *follower = gs_task_find(call->task.client, call->follower, &call_kind);
    if (follower != NULL) {
        gs_task_schedule(follower, 0);
    }
    gs_task_end_with(&call->task, error, &call->response, gs_text_or_empty(&call->key));
}

static void add_header(struct gs_text *text, const char *name, const char *value) {
    if (value[0] != '\0' && !text->failed) {
        gs_text_add_quoted(text, text->bytes[text->length - 1] == '{' ? "" : ",", name);
        gs_text_add_quoted(text, ":", value);
    }
}

static int send_on_link(struct gs_async *client, const struct call *call, const struct gs_exchange *exchange) {
    const struct gs_request *request = exchange->request;
    struct gs_text text = {0}, name = {0}, prefer = {0};
    gs_text_add(&text, "{\"request\":{\"id\":");
    gs_text_add_integer(&text, call->attempt_id);
    gs_text_add_quoted(&text, ",\"method\":", request->method);
    gs_text_add_quoted(&text, ",\"path\":", request->path);
    gs_text_add(&text, ",\"headers\":{");
    add_header(&text, "Idempotency-Key", exchange->key);
    add_header(&text, "Idempotency-Region", exchange->region);
    add_header(&text, "Causal-Token", exchange->causal_token);
    for (const char *const *line = request->headers; line != NULL && *line != NULL; line++) {
        if (gs_header_is_prefer(*line)) {
            continue;
        }
        size_t length = strcspn(*line, ":");
        gs_text_clear(&name);
        text.failed = gs_text_append(&name, *line, length) != 0 || text.failed;
        add_header(&text, gs_text_or_empty(&name), *line + length + 1 + strspn(*line + length + 1, " "));
    }
    free(name.bytes);
    gs_exchange_add_preferences(exchange, &prefer);
    gs_text_add_integer(&prefer, gs_exchange_deadline_ms(exchange->timeout_ms));
    text.failed = text.failed || prefer.failed;
    add_header(&text, "Prefer", gs_text_or_empty(&prefer));
    free(prefer.bytes);
    gs_text_add(&text, request->body != NULL ? "},\"body\":" : "}");
    gs_text_add(&text, request->body != NULL ? request->body : "");
    gs_text_add(&text, "}}");
    return gs_link_send(client, call->link, &text);
}

static size_t endpoint_of(const struct gs_async *client, const struct call *call) {
    return client->policy.routing.index * client->policy.region_count +
           (size_t)(call->retry.region - client->policy.regions);
}

static int send_by_http(struct gs_async *client, const struct call *call, const struct gs_exchange *exchange) {
    struct gs_message *message = gs_message_new(GS_MESSAGE_HTTP, call->attempt_id);
    if (message == NULL || gs_transfer_prepare(&message->transfer, exchange) != 0) {
        gs_message_free(message);
        return GS_ENOMEM;
    }
    const struct gs_retry *retry = &call->retry;
    message->endpoint = endpoint_of(client, call);
    /* Long polls and shared questions do not queue. */
    const bool polls = retry->is_polling || (retry->reads && strstr(call->request.path, "wait=") != NULL);
    message->is_limited = !retry->asks_name && !retry->discovers && !(polls && retry->wait_ms > 0);
    message->latest_ms = message->transfer.end_ms - exchange->timeout_ms / 5;
    gs_io_send(client->loop->io, message);
    return 0;
}

static int64_t create(struct gs_async *client, const struct gs_request *request, struct gs_region *region,
                      uint32_t timeout_ms, gs_done_callback *done, void *context);

/* Selects the causal token for this attempt. If the region lacks several, the attempt only carries the first one, and
 * helper calls carry others in parallel. A call repeats this until one token is left, whether or not helpers fail. */
static const char *choose_causal_token(struct gs_async *client, struct call *call) {
    struct gs_region *region = call->retry.region;
    const char *text = "";
    int helpers = 0;
    call->carried = 0;
    call->causal_serial = client->causal.serial;
    const bool carries = !call->retry.discovers && !call->retry.asks_name;
    for (size_t i = 0; i < client->causal.count && helpers < HELPERS_MAX && carries; i++) {
        struct gs_causal_token *token = &client->causal.tokens[i];
        if (token->region == region || (call->helps_with != 0 && token->serial != call->helps_with)) {
            continue;
        }
        if (call->carried == 0) {
            call->carried = token->serial;
            text = token->text;
            continue;
        }
        call->retry.preparing = true;
        if (token->sent_to != region && client->loop->task_count < GS_ASYNC_TASKS_MAX / 2) {
            int64_t id = create(client, &gs_empty_read, region, client->policy.timeout_ms, NULL, NULL);
            struct call *helper = (struct call *)gs_task_find(client, id, &call_kind);
            if (helper != NULL) {
                helper->helps_with = token->serial;
                helper->tries_once = helper->is_own = true;
                gs_task_schedule(&helper->task, 0);
            }
            token->sent_to = region;
            helpers++;
        }
    }
    return text;
}

static void on_discovered(void *context, int error, const struct gs_reply *reply) {
    (void)reply;
    struct gs_async *root = context;
    root->policy.layout.needs_discovery = error != 0 && root->policy.layout.held.length > 0;
    if (!root->policy.layout.needs_discovery) { /* otherwise the waiting calls try again after a pause */
        gs_calls_wake(root);
    }
}

/* With a `region`, the discovery makes only one attempt. */
static int64_t start_discovery(struct gs_async *root, struct gs_region *region, gs_done_callback *done, void *context) {
    int64_t id = create(root, &gs_discovery_request, region, root->policy.timeout_ms, done, context);
    struct call *call = (struct call *)gs_task_find(root, id, &call_kind);
    if (call != NULL) {
        call->retry.discovers = true;
        call->tries_once = region != NULL;
        gs_task_schedule(&call->task, 0);
    }
    return id;
}

int64_t gs_async_discover_shards(struct gs_async *client, gs_done_callback *done, void *context) {
    return start_discovery(client->loop->root, NULL, done, context);
}

void gs_call_discover(struct gs_async *client, const struct gs_region *region) {
    struct gs_async *root = client->loop->root;
    struct gs_link *link = &root->links[region - client->policy.regions];
    if (gs_task_find(root, link->discovery, &call_kind) == NULL) {
        link->discovery = start_discovery(root, link->region, on_discovered, root);
    }
}

static void move(struct call *call, struct gs_async *to) {
    gs_retry_move(&call->retry, &call->task.client->policy, &to->policy);
    call->task.client = to;
}

/* Moves the call to a successor if its shard was split. Returns false, and schedules the call, if it cannot proceed. */
static bool find_shard(struct gs_async *client, struct call *call) {
    enum { PAUSE_MS = 250 };
    const struct gs_layout *layout = &client->policy.shared->layout;
    const bool holds_tokens = layout->held.length > 0; /* the call must not be sent without them */
    if (layout->needs_discovery && (holds_tokens || gs_system_ms() < call->discovery_end_ms)) {
        const uint64_t again_ms = gs_system_ms() + PAUSE_MS;
        gs_retry_choose(&client->policy, &call->retry);
        gs_call_discover(client, call->retry.region);
        call->state = AWAITS_LINK;
        gs_task_schedule(&call->task, holds_tokens ? again_ms : call->discovery_end_ms);
        return false;
    }
    if (!gs_policy_is_retired(&client->policy)) {
        return true;
    }
    int shard = gs_policy_follow(&client->policy, &call->request, gs_text_or_empty(&call->key), call->player);
    if (shard < 0) {
        gs_routing_reject(shard, &call->response);
        call->state = REJECTED;
        gs_task_schedule(&call->task, 0);
        return false;
    }
    move(call, &client->loop->shards[shard]);
    return true;
}

/* One call at a time asks for a region's heir. Returns false, and schedules the call, if it has to wait. */
static bool share_question(struct gs_async *client, struct call *call) {
    struct gs_retry *retry = &call->retry;
    if (!retry->asks_heir || retry->is_asking) {
        return true;
    }
    struct gs_link *link = &client->links[retry->pinned - client->policy.regions];
    const struct call *asker = (struct call *)gs_task_find(client, link->asker, &call_kind);
    const bool is_answered = gs_retry_shares_answer(retry);
    if (!is_answered && (asker == NULL || !asker->retry.is_asking)) {
        link->asker = call->task.id;
        retry->is_asking = true;
    } else if (retry->asks_heir) {
        const uint64_t due_ms =
            gs_system_ms() + (is_answered ? gs_policy_backoff_ms(&client->policy, retry->attempts++) : ANSWER_POLL_MS);
        call->state = DELAYED;
        gs_task_schedule(&call->task, due_ms < retry->end_ms ? due_ms : retry->end_ms);
        return false;
    }
    return true;
}

static void ask_for_room(struct gs_async *client) {
    int64_t id = create(client, &gs_empty_read, client->policy.load.candidate, GS_QUESTION_MS, NULL, NULL);
    struct call *call = (struct call *)gs_task_find(client, id, &call_kind);
    client->policy.load.candidate = NULL;
    if (call != NULL) {
        call->retry.asks_room = call->is_own = true;
        call->fits_websocket = false;
        gs_task_schedule(&call->task, 0);
    }
}

/* Applies the rules for an opening WebSocket and for the region's name, for which one call at a time asks. `ready_ms`
 * is the result of gs_link_prepare. Returns the time until which the call has to wait, or 0. */
static uint64_t await_link(struct gs_async *client, struct call *call, struct gs_link *link, uint64_t ready_ms) {
    struct gs_retry *retry = &call->retry;
    const uint64_t now = gs_system_ms();
    call->patience_ms =
        call->patience_ms != 0 || now >= retry->end_ms ? call->patience_ms : now + (retry->end_ms - now) / 4;
    const bool waits = ready_ms != 0 && ready_ms != GS_NEVER && now < call->patience_ms;
    const bool is_opening = waits && link->state != GS_LINK_OPEN;
    const struct call *namer = (struct call *)gs_task_find(client, link->namer, &call_kind);
    if (waits && now < ready_ms) {
        return ready_ms < call->patience_ms ? ready_ms : call->patience_ms;
    }
    if (ready_ms != 0 && !retry->asks_heir && namer != NULL && namer->state == IN_FLIGHT && namer->retry.asks_name &&
        namer->retry.region == retry->region) {
        return now + ANSWER_POLL_MS;
    }
    if (is_opening && link->tested == link->id && !retry->asks_heir) {
        return call->patience_ms;
    }
    gs_retry_name_region(retry);
    if ((is_opening || retry->asks_name) && !retry->asks_heir && !retry->asks_room) {
        retry->preparing = retry->asks_name = true;
        link->namer = call->task.id;
        link->tested = link->id;
    }
    call->patience_ms = retry->asks_name ? call->patience_ms : 0;
    return 0;
}

/* Starts an attempt, or waits for its turn or the region's WebSocket. Runs no callback. Error: GS_ENOMEM. */
static int attempt(struct gs_async *client, struct call *call) {
    if (!take_turn(client, call)) {
        call->state = AWAITS_KEY;
        gs_task_schedule(&call->task, call->retry.end_ms);
        return 0;
    }
    if (!call->retry.discovers && !find_shard(client, call)) {
        return 0;
    }
    client = call->task.client;
    if (!call->is_own && gs_retry_takes_loss(&client->policy, &call->retry, &call->request, &call->response)) {
        client->causal.reported = client->causal.serial;
        call->state = REJECTED;
        gs_task_schedule(&call->task, 0);
        return 0;
    }
    uint32_t delay_ms = 0;
    if (gs_retry_is_held(&client->policy, &call->retry, &delay_ms)) {
        call->state = delay_ms > 0 ? DELAYED : REJECTED;
        gs_task_schedule(&call->task, delay_ms > 0 ? gs_system_ms() + delay_ms : 0);
        return 0;
    }
    if (!share_question(client, call)) {
        return 0;
    }
    uint32_t timeout_ms = gs_retry_choose(&client->policy, &call->retry);
    struct gs_link *link = &client->links[call->retry.region - client->policy.regions];
    uint64_t ready_ms = call->fits_websocket ? gs_link_prepare(client, link) : GS_NEVER;
    const uint64_t now = gs_system_ms(), due_ms = await_link(client, call, link, ready_ms);
    if (due_ms != 0) {
        call->state = AWAITS_LINK;
        gs_task_schedule(&call->task, due_ms);
        return 0;
    }
    const char *causal_token = choose_causal_token(client, call);
    call->carried_hash = call->carried != 0 ? gs_text_hash(causal_token, strlen(causal_token)) : 0;
    const struct gs_exchange exchange = {.url = call->retry.region->url.bytes,
                                         .request = call->retry.preparing ? &gs_empty_read : &call->request,
                                         .token = gs_text_or_empty(&client->loop->token),
                                         .causal_token = causal_token,
                                         .key = call->retry.preparing ? "" : gs_text_or_empty(&call->key),
                                         .shard = client->policy.routing.name,
                                         .region = call->retry.name,
                                         .timeout_ms = timeout_ms,
                                         .asks_room = call->retry.asks_room,
                                         .follows_unknown = call->retry.uncertain};
    call->attempt_ms = timeout_ms;
    call->attempt_id = call->task.id * ATTEMPT_IDS + (call->attempt_id + 1) % ATTEMPT_IDS;
    call->token_serial = client->loop->token_serial;
    call->link = ready_ms == 0 ? link : NULL;
    call->connection = link->id;
    call->link_received = link->received_count;
    int error = call->link != NULL ? send_on_link(client, call, &exchange) : send_by_http(client, call, &exchange);
    if (error == 0) {
        call->state = IN_FLIGHT;
        gs_task_schedule(&call->task, now + timeout_ms + (call->link != NULL ? 0 : HTTP_GRACE_MS));
    }
    return error;
}

static void evaluate(struct gs_async *client, struct call *call, enum gs_sent sent) {
    uint32_t delay_ms = 0;
    int result = gs_retry_evaluate(&client->policy, &call->retry, sent, &call->response, &delay_ms);
    if (client->policy.load.candidate != NULL) {
        ask_for_room(client);
    }
    if (result == 0 && gs_retry_drops_key(&client->policy, &call->retry, &call->response)) {
        call->request.key = "";
        result = gs_retry_begin(&client->policy, &call->retry, &call->request, call->retry.wait_ms,
                                client->policy.timeout_ms, &call->key);
        result = result == 0 ? GS_RETRY : result;
    }
    if (result == GS_RETRY && !call->tries_once) {
        if (call->retry.asks_name && gs_policy_is_final(call->response.status, call->retry.code)) {
            gs_client_response_clear(&call->response); /* it must not become the result of the call */
        }
        call->state = DELAYED;
        gs_task_schedule(&call->task, delay_ms > 0 ? gs_system_ms() + delay_ms : 0);
    } else {
        end(call, result == GS_RETRY ? GS_ENOANSWER : result);
    }
}

/* Follows the split that call->response reveals, and records its causal token for the shard that issued it. */
static int observe(struct gs_async *client, struct call *call) {
    struct gs_loop *loop = client->loop;
    uint32_t count = gs_split_revealed(&client->policy, &call->retry, &call->response);
    loop->root->policy.layout.needs_discovery &= !call->retry.discovers || call->response.status >= 400;
    int error = count > 0 ? gs_async_grow(loop, count) : 0;
    if (call->retry.reads && !call->retry.discovers && !gs_policy_is_auto(&client->policy)) {
        error = gs_routing_check_read(&client->policy.routing, &call->response);
    }
    for (uint32_t i = 0; i < loop->shard_count && error == 0 && !call->retry.discovers; i++) {
        struct gs_async *shard = &loop->shards[i];
        if (gs_split_owns_token(&shard->policy, &client->policy, &call->response)) {
            const struct gs_region *region = gs_policy_same_region(&shard->policy, &client->policy, call->retry.region);
            error = gs_causal_record(&shard->causal, region, shard == client ? call->causal_serial : 0,
                                     shard == client ? call->carried : 0, &call->response);
        }
    }
    return error;
}

/* Replaces the request with a read of the response's location. */
static void read_location(struct call *call) {
    free(call->strings.bytes);
    call->strings = call->response.location;
    call->response.location = (struct gs_text){0};
    call->request = (struct gs_request){.method = "GET", .path = call->strings.bytes};
    move(call, call->task.client->loop->root);
    call->state = DELAYED;
    gs_task_schedule(&call->task, 0);
}

/* Returns true if the attempt's causal token covers lost writes. Out of memory, the next attempt finds that again. */
static bool repair_causal_token(struct gs_async *client, struct call *call) {
    struct gs_text rest = {0};
    if (gs_retry_finds_loss(&call->retry, &call->response, call->carried_hash, &rest) &&
        gs_causal_repair(&client->causal, call->carried_hash, rest.bytes) == 1) {
        gs_text_set(&client->policy.loss, call->response.body.bytes);
    }
    free(rest.bytes);
    return call->retry.is_repaired;
}

/* Handles call->response. */
static void handle_response(struct gs_async *client, struct call *call) {
    const struct gs_client_response *response = &call->response;
    gs_retry_note_name(&call->retry, &call->response);
    if (repair_causal_token(client, call)) {
        evaluate(client, call, GS_SENT_RESPONDED);
        return;
    }
    if (observe(client, call) != 0) {
        evaluate(client, call, GS_SENT_MAYBE);
    } else if (gs_split_is_misrouted(&client->policy, &call->retry, response)) {
        if (!gs_policy_is_retired(&client->policy)) {
            gs_call_discover(client, call->retry.region);
        }
        gs_split_discard(&call->response);
        evaluate(client, call, GS_SENT_NOT);
    } else if (gs_split_needs_read(&client->policy, &call->retry, response)) {
        read_location(call);
    } else if (response->status == 401 && !call->retry.asks_name && gs_async_renew(client, call->token_serial)) {
        /* The delay limits the request rate if every new token is invalid too. */
        uint64_t retry_ms = gs_system_ms() + gs_policy_backoff_ms(&client->policy, call->retry.attempts++);
        call->state = call->token_serial != client->loop->token_serial ? DELAYED : AWAITS_TOKEN;
        gs_task_schedule(&call->task, call->state == DELAYED ? retry_ms : call->retry.end_ms);
    } else if (call->retry.preparing && !call->retry.asks_name && response->status < 400) {
        gs_client_response_clear(&call->response);
        call->state = DELAYED;
        gs_task_schedule(&call->task, 0);
    } else {
        evaluate(client, call, GS_SENT_RESPONDED);
    }
}

/* Returns NULL if the message belongs to an earlier attempt or to a canceled call. */
static struct call *find_attempt(struct gs_async *client, int64_t id) {
    struct call *call = (struct call *)gs_task_find(client, id / ATTEMPT_IDS, &call_kind);
    return call != NULL && call->state == IN_FLIGHT && call->attempt_id == id && !call->task.canceled ? call : NULL;
}

void gs_call_receive_http(struct gs_async *root, struct gs_message *message) {
    struct call *call = find_attempt(root, message->id);
    if (call == NULL) {
        return;
    }
    struct gs_async *client = call->task.client;
    struct gs_client_response earlier = call->response;
    call->response = message->response;
    message->response = earlier;
    if (message->transfer.sent == GS_SENT_RESPONDED) {
        handle_response(client, call);
    } else {
        call->retry.region_handled = message->curl == NULL; /* the request has only waited in the queue */
        evaluate(client, call, message->transfer.sent);
    }
}

void gs_call_receive_response(struct gs_async *client, struct gs_json_part envelope) {
    struct call *call = find_attempt(client, gs_json_integer(gs_json_at(envelope, "/id"), 0));
    if (call == NULL || call->task.client != client) {
        return;
    }
    struct gs_client_response *response = &call->response;
    struct gs_json_part body = gs_json_at(envelope, "/body");
    struct gs_text value = {0};
    gs_client_response_clear(response);
    response->status = (long)gs_json_integer(gs_json_at(envelope, "/status"), 0);
    bool readable = response->status >= 200 && gs_text_append(&response->body, body.at, body.length) == 0;
    for (struct gs_json_items items = gs_json_items(gs_json_at(envelope, "/headers")); gs_json_next(&items);) {
        gs_text_clear(&value);
        gs_json_decode(items.value, &value);
        readable =
            readable && !value.failed &&
            gs_client_response_add_header(response, items.name.at, items.name.length, value.bytes, value.length) == 0;
    }
    free(value.bytes);
    if (readable) {
        handle_response(client, call);
    } else {
        evaluate(client, call, GS_SENT_MAYBE);
    }
}

static bool lost_link(const struct call *call) {
    return call->state == IN_FLIGHT && call->link != NULL && call->link->id != call->connection;
}

void gs_calls_wake(struct gs_async *client) {
    for (struct gs_task *task = client->loop->first; task != NULL; task = task->next) {
        const struct call *call = (struct call *)task;
        if (task->kind == &call_kind &&
            (call->state == AWAITS_LINK || lost_link(call) ||
             (call->state == AWAITS_TOKEN && call->token_serial != client->loop->token_serial))) {
            gs_task_schedule(task, 0);
        }
    }
}

/* Handles an attempt that timed out or lost its WebSocket. */
static void fail_attempt(struct gs_async *client, struct call *call) {
    bool lost = lost_link(call);
    gs_client_response_clear(&call->response);
    strncat(call->response.error, lost ? "the WebSocket closed before the response" : "the request timed out",
            sizeof call->response.error - 1);
    if (!lost && call->link != NULL && call->link->received_count == call->link_received &&
        call->attempt_ms > SILENCE_MIN_MS) {
        gs_link_close(client, call->link, true);
    }
    call->retry.region_handled = lost_link(call);
    evaluate(client, call, GS_SENT_MAYBE);
}

static void step(struct gs_async *client, struct gs_task *task) {
    struct call *call = (struct call *)task;
    bool in_flight = call->state == IN_FLIGHT, expired = gs_system_ms() >= call->retry.end_ms;
    /* Without memory for this message, the transfer runs until its timeout, and its result is ignored. */
    struct gs_message *abort =
        in_flight && call->link == NULL ? gs_message_new(GS_MESSAGE_ABORT, call->attempt_id) : NULL;
    if (abort != NULL) {
        abort->endpoint = endpoint_of(client, call);
        gs_io_send(client->loop->io, abort);
    }
    if (task->canceled) {
        gs_retry_abandon(&client->policy, &call->retry, in_flight);
        gs_client_response_clear(&call->response);
        end(call, GS_ECANCELED);
    } else if (call->state == REJECTED) {
        end(call, call->retry.uncertain ? gs_retry_abandon(&client->policy, &call->retry, false) : 0);
    } else if (in_flight) {
        fail_attempt(client, call);
    } else if (expired && (call->state == AWAITS_KEY || !take_turn(client, call))) {
        end(call, GS_EUNCERTAIN);
    } else if (expired && call->response.status >= 400) {
        call->retry.region_handled = true;
        evaluate(client, call, GS_SENT_RESPONDED);
    } else if (expired) {
        end(call, gs_retry_abandon(&client->policy, &call->retry, false));
    } else if (attempt(client, call) != 0) {
        int error = gs_retry_abandon(&task->client->policy, &call->retry, false); /* the call may have moved */
        end(call, error == GS_EUNCERTAIN ? GS_EUNCERTAIN : GS_ENOMEM);
    }
}

/* The node cannot attribute a malformed WebSocket message to a request, so unusual bodies use HTTP. */
static bool fits_websocket(const struct gs_request *request) {
    const char *method = request->method, *path = request->path;
    size_t length = strcspn(path, "?"), slashes = 0;
    for (size_t i = 0; i < length; i++) {
        slashes += path[i] == '/';
    }
    bool gets = strcmp(method, "GET") == 0, posts = strcmp(method, "POST") == 0;
    bool changes = strcmp(method, "PATCH") == 0 || strcmp(method, "PUT") == 0 || strcmp(method, "DELETE") == 0;
    /* Only closing its connection cancels a waiting `take`, which would otherwise lease events to a stopped worker. */
    bool served = gs_request_is_take_or_done(request) ? gs_request_wait_ms(request) == 0
                                                      : posts && length == 7 && gs_text_starts_with(path, "/events");
    if (gs_text_starts_with(path, "/state/")) {
        served = slashes == 2   ? gets || posts
                 : slashes == 3 ? gets || changes
                                : gets && slashes == 4 && gs_text_starts_with(path + length - 8, "/entries");
    }
    served = served || gs_request_is_action(request);
    return served && (request->body == NULL || (strlen(request->body) <= WEBSOCKET_BODY_MAX &&
                                                gs_json_is_valid(request->body, WEBSOCKET_DEPTH_MAX)));
}

static int check(const struct gs_request *request) {
    if (request->method == NULL || request->method[0] == '\0' ||
        request->method[strspn(request->method, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")] != '\0' || request->path == NULL ||
        request->path[0] != '/' || !gs_text_is_printable(request->path) || strchr(request->path, ' ') != NULL ||
        !gs_text_is_printable(request->key)) {
        return GS_EINVAL;
    }
    for (size_t i = 0; request->headers != NULL && request->headers[i] != NULL; i++) {
        if (i == HEADERS_MAX || !gs_text_is_printable(request->headers[i]) ||
            strchr(request->headers[i], ':') == NULL) {
            return GS_EINVAL;
        }
    }
    return request->body != NULL && strlen(request->body) > GS_ASYNC_BODY_MAX ? GS_ETOOBIG : 0;
}

static int copy_request(struct call *call, const struct gs_request *request) {
    const char **strings[HEADERS_MAX + 3] = {&call->request.method, &call->request.path, &call->request.body};
    size_t offsets[HEADERS_MAX + 3], count = 3;
    call->request = (struct gs_request){request->method, request->path, request->body, NULL, call->headers};
    for (size_t i = 0; request->headers != NULL && i < HEADERS_MAX && request->headers[i] != NULL; i++) {
        call->headers[i] = request->headers[i];
        strings[count++] = &call->headers[i];
    }
    for (size_t i = 0; i < count; i++) {
        offsets[i] = call->strings.length;
        gs_text_append(&call->strings, *strings[i], *strings[i] != NULL ? strlen(*strings[i]) + 1 : 0);
    }
    for (size_t i = 0; i < count && !call->strings.failed; i++) {
        *strings[i] = *strings[i] != NULL ? call->strings.bytes + offsets[i] : NULL;
    }
    return call->strings.failed ? GS_ENOMEM : 0;
}

/* Adds a call that is not scheduled yet. */
static int64_t create(struct gs_async *client, const struct gs_request *request, struct gs_region *region,
                      uint32_t timeout_ms, gs_done_callback *done, void *context) {
    struct call *call = calloc(1, sizeof *call);
    if (call == NULL) {
        return GS_ENOMEM;
    }
    int error = copy_request(call, request);
    if (error == 0) {
        error =
            gs_retry_begin(&client->policy, &call->retry, request, gs_request_wait_ms(request), timeout_ms, &call->key);
    }
    call->retry.pinned = region != NULL ? region : call->retry.pinned;
    call->discovery_end_ms = call->retry.end_ms - timeout_ms / 2;
    call->needs_turn =
        request->key != NULL && call->retry.key_hash != 0 && !call->retry.reads && !call->retry.repeatable;
    call->fits_websocket = !client->loop->http_only && fits_websocket(request);
    return gs_task_start(client, &call->task, &call_kind, error, done, context);
}

static int64_t start(struct gs_async *client, const struct gs_request *request, const char *player, bool is_own,
                     struct gs_region *region, uint32_t timeout_ms, gs_done_callback *done, void *context) {
    int error = client->loop->task_count < GS_ASYNC_TASKS_MAX ? check(request) : GS_EBUSY;
    if (error != 0) {
        return error;
    }
    int shard = gs_route_request(&client->policy.routing, request);
    if (shard < 0) {
        return gs_task_reject(client, shard, done, context);
    }
    client = client->policy.routing.routes ? &client->loop->shards[shard] : client;
    int64_t id = create(client, request, region, timeout_ms, done, context);
    struct gs_task *task = gs_task_find(client, id, &call_kind);
    if (task != NULL) {
        ((struct call *)task)->is_own = is_own;
        snprintf(((struct call *)task)->player, GS_CLIENT_PLAYER_ID_SIZE, "%s", player);
    }
    /* The call starts now, unless it would overtake calls that are waiting for the next poll. */
    if (task != NULL && (client->loop->due_ms == 0 || attempt(client, (struct call *)task) != 0)) {
        gs_task_schedule(task, 0);
    }
    return id;
}

int64_t gs_call_start(struct gs_async *client, const struct gs_request *request, bool is_own, struct gs_region *region,
                      uint32_t timeout_ms, gs_done_callback *done, void *context) {
    return start(client, request, "", is_own, region, timeout_ms, done, context);
}

int64_t gs_call_start_action(struct gs_async *client, const struct gs_request *request, const char *player,
                             gs_done_callback *done, void *context) {
    return start(client, request, player, false, NULL, client->policy.timeout_ms, done, context);
}
