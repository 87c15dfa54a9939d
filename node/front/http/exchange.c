#include "node/front/http/exchange.h"

#include "node/base/clock.h"
#include "node/front/http/body_fields.h"
#include "node/front/http/link.h"
#include "node/front/http/session.h"
#include "node/front/http/switch.h"
#include "node/front/liveness.h"
#include "node/service/access/budget.h"
#include "node/service/access/player.h"
#include "node/service/request/text.h"

#include <stdlib.h>

enum {
    SPARE_MAX = 256,        /* exchanges that a loop keeps for reuse */
    COPIED_MAX = 4096,      /* bytes of content that are copied behind the head, which is cheaper than sendmsg */
    RENDERED_MAX = 262144,  /* a larger buffer for responses is freed after use */
    PARSED_HERE_MAX = 65536 /* bytes of a body; parsing a larger one would delay the loop's other connections */
};

static struct gs_http_exchange *take_exchange(struct gs_http_loop *loop) {
    struct gs_http_exchange *exchange = loop->spare_exchanges.previous->owner; /* the most recently used one */
    if (exchange != NULL) {
        gs_ring_remove(&exchange->spare);
        loop->spare_count--;
        return exchange;
    }
    exchange = calloc(1, sizeof *exchange);
    gs_ring_init(&exchange->spare, exchange);
    exchange->text.memory = gs_recycler_memory(&exchange->recycler);
    (void)uv_timer_init(&loop->uv, &exchange->timer);
    exchange->timer.data = exchange;
    return exchange;
}

static void free_exchange(uv_handle_t *timer) {
    struct gs_http_exchange *exchange = timer->data;
    gs_recycler_close(&exchange->recycler);
    free(exchange);
}

void gs_http_exchanges_free(struct gs_http_loop *loop) {
    while (loop->spare_count > 0) {
        uv_close((uv_handle_t *)&take_exchange(loop)->timer, free_exchange);
    }
}

/* False if the connection is suspended until it gets the slot. */
static bool acquire_slot(struct gs_http_exchange *exchange) {
    struct gs_http_connection *connection = exchange->connection;
    if (!exchange->has_slot && exchange->lane != GS_HTTP_LANE_MONITORING) {
        exchange->has_slot = true;
        connection->suspended =
            !gs_slots_acquire(&connection->loop->server->slots, &exchange->slot_wait, &connection->wake_up);
        if (connection->suspended && exchange->is_submitted) {
            gs_service_note_queued(&exchange->request);
        }
    }
    return !connection->suspended;
}

static void release_slot(struct gs_http_exchange *exchange) {
    if (exchange->has_slot) {
        exchange->has_slot = false;
        gs_slots_release(&exchange->connection->loop->server->slots);
    }
}

void gs_http_exchange_end(struct gs_http_exchange *exchange) {
    struct gs_http_connection *connection = exchange->connection;
    struct gs_http_loop *loop = connection->loop;
    release_slot(exchange);
    gs_buffer_close(&exchange->text);
    gs_buffer_close(&exchange->body.content);
    connection->exchange = NULL;
    connection->phase = GS_HTTP_PHASE_DISCARD;
    if (loop->spare_count < SPARE_MAX) {
        gs_ring_append(&loop->spare_exchanges, &exchange->spare);
        loop->spare_count++;
    } else {
        uv_close((uv_handle_t *)&exchange->timer, free_exchange);
    }
}

static int parse_head(struct gs_http_exchange *exchange, size_t length, struct gs_fault *fault) {
    struct gs_buffer *text = &exchange->text;
    gs_buffer_reserve(text, length + 1);
    memcpy(text->bytes, exchange->connection->unread.bytes, length);
    text->bytes[length] = '\0';
    gs_http_connection_consume(exchange->connection, length);
    int error = gs_http_head_parse((char *)text->bytes, length, &exchange->head, fault);
    error = error != 0 ? error : gs_http_framing_check(&exchange->head, &exchange->framing, fault);
    if (error == 0 && exchange->framing.length > GS_HTTP_BODY_MAX) {
        error = gs_problem_set(&fault->problem, GS_EBODY, NULL, "the body has %llu bytes; the maximum is %d",
                               (unsigned long long)exchange->framing.length, GS_HTTP_BODY_MAX);
    }
    return error;
}

/* A connection above the limit serves one health check or one request for metrics. */
static int check_surplus(struct gs_http_exchange *exchange, struct gs_fault *fault) {
    struct gs_http_connection *connection = exchange->connection;
    const struct gs_http_server *server = connection->loop->server;
    connection->surplus = connection->surplus && atomic_load(&server->connection_count) > server->connections_max;
    if (connection->surplus && exchange->lane != GS_HTTP_LANE_MONITORING) {
        return gs_problem_set(&fault->problem, GS_EOVERLOADED, NULL,
                              "all %u connections (GS_HTTP_CONNECTIONS) have a request in progress",
                              (unsigned)server->connections_max);
    }
    return 0;
}

void gs_http_exchange_begin(struct gs_http_connection *connection, size_t length, int fault_code) {
    struct gs_http_exchange *exchange = take_exchange(connection->loop);
    connection->exchange = exchange;
    connection->phase = GS_HTTP_PHASE_SUBMIT;
    exchange->connection = connection;
    exchange->framing = (struct gs_http_framing){0};
    exchange->is_submitted = false;
    exchange->next_probe_ms = 0;
    gs_http_head_clear(&exchange->head);

    struct gs_fault fault; /* large, so it is cleared and copied only after an error */
    fault.problem = (struct gs_problem){0};
    int error = fault_code == 0             ? parse_head(exchange, length, &fault)
                : fault_code == GS_EREQUEST ? gs_http_head_fail(connection->unread, &fault)
                                            : gs_fault_set(&fault, fault_code);
    if (error == 0 && gs_http_expects_switch(exchange)) {
        error = gs_http_switch_protocols(exchange, &fault.problem);
        if (error == 0) {
            return;
        }
    } else if (error == 0) {
        exchange->lane = gs_http_lane_of(&exchange->head);
        error = check_surplus(exchange, &fault);
    }
    const struct gs_request_head head = gs_http_head_for_service(&exchange->head);
    gs_request_init(&exchange->request, &head, exchange->text.memory);
    gs_http_body_init(&exchange->body, &exchange->framing, exchange->text.memory);
    if (error != 0) {
        exchange->request.fault.problem = fault.problem;
        exchange->lane = GS_HTTP_LANE_MONITORING; /* the rejection is immediate, so it needs no slot */
        connection->lingers = error != GS_ETIMEOUT;
    }
    connection->closes = error != 0 || !exchange->framing.keep_alive || connection->surplus;
}

/* Decides what happens to a body that has not been read. A client that expected "100 Continue" may send its body or
 * not, so the start of its next request is unknown. */
static void plan_discard(const struct gs_http_exchange *exchange) {
    struct gs_http_connection *connection = exchange->connection;
    const struct gs_http_framing *framing = &exchange->framing;
    if (gs_http_body_is_complete(&exchange->body)) {
        return;
    }
    if (framing->expects_continue || framing->chunked || framing->length > GS_HTTP_DISCARD_MAX) {
        connection->closes = true;
    }
    connection->lingers = connection->closes;
    connection->skipping = connection->closes ? 0 : exchange->body.missing;
}

static void send_head(struct gs_http_exchange *exchange, struct gs_content content) {
    struct gs_http_connection *connection = exchange->connection;
    struct gs_http_loop *loop = connection->loop;
    struct gs_buffer *rendered = &loop->rendered;
    rendered->length = 0;
    gs_http_response_write_head(&exchange->request, connection->closes, &loop->date, rendered);
    gs_buffer_append(rendered, content.lead.bytes, content.lead.length);
    if (content.rest.length <= COPIED_MAX) {
        gs_buffer_append(rendered, content.rest.bytes, content.rest.length);
        content.rest.length = 0;
    }
    gs_http_connection_send(connection, gs_slice_make(rendered->bytes, rendered->length), content.rest);
    if (rendered->capacity > RENDERED_MAX) {
        gs_buffer_close(rendered);
    }
}

static void count_unsent(struct gs_http_exchange *exchange) {
    struct gs_http_connection *connection = exchange->connection;
    gs_unsent_set(&connection->unsent, exchange->request.budget.account, connection->output.length);
}

static void respond(struct gs_http_exchange *exchange) {
    struct gs_http_connection *connection = exchange->connection;
    const bool streamed = exchange->request.response.streamed;
    connection->closes =
        connection->closes || streamed || connection->loop->stopping || gs_budget_closes_connection(&exchange->request);
    plan_discard(exchange);
    if (!streamed) {
        send_head(exchange, gs_http_response_content(&exchange->request));
        count_unsent(exchange);
    }
    gs_service_release(&exchange->request);
    gs_http_exchange_end(exchange);
}

static void send_part(struct gs_http_exchange *exchange) {
    struct gs_http_connection *connection = exchange->connection;
    const struct gs_slice part = gs_response_body(&exchange->request.response);
    if (connection->streaming) {
        gs_http_connection_send(connection, part, (struct gs_slice){0});
        return;
    }
    connection->streaming = connection->closes = true;
    exchange->next_probe_ms = 0;
    send_head(exchange, (struct gs_content){.rest = part});
}

static void ask_for_body(struct gs_http_exchange *exchange) {
    const struct gs_http_framing *framing = &exchange->framing;
    struct gs_request *request = &exchange->request;
    if (gs_http_body_fields_check(request, framing->has_length || framing->chunked, &request->fault) != 0) {
        return;
    }
    exchange->connection->phase = GS_HTTP_PHASE_BODY;
    if (framing->expects_continue && !gs_http_body_is_complete(&exchange->body)) {
        gs_http_connection_send(exchange->connection, gs_text_slice("HTTP/1.1 100 Continue\r\n\r\n"),
                                (struct gs_slice){0});
    }
}

static bool follow(struct gs_http_exchange *exchange, enum gs_request_status status) {
    exchange->connection->phase = GS_HTTP_PHASE_RESUME;
    switch (status) {
    case GS_REQUEST_DONE:
        respond(exchange);
        break;
    case GS_REQUEST_SUSPENDED:
        exchange->connection->suspended = true;
        break;
    case GS_REQUEST_NEEDS_BODY:
        ask_for_body(exchange);
        break;
    case GS_REQUEST_HAS_OUTPUT:
        send_part(exchange);
        count_unsent(exchange);
        break;
    }
    return true;
}

static void wake(void *context) {
    struct gs_http_connection *connection = context;
    gs_message_post(&connection->wake_up);
}

/* This runs on the core's thread. The loop does not access the slot until `wake`, which follows on that thread. */
static void on_awaiting_copies(void *context) {
    const struct gs_http_connection *connection = context;
    release_slot(connection->exchange);
}

static bool has_left(void *context) {
    struct gs_http_connection *connection = context;
    return gs_departure_has_left(&connection->departure, connection->socket);
}

/* A worker must not wait for a client, so CivetWeb gets only requests that have arrived completely. */
static bool can_forward(const struct gs_http_exchange *exchange) {
    const struct gs_http_framing *framing = &exchange->framing;
    return exchange->lane == GS_HTTP_LANE_CIVETWEB && !framing->chunked && !framing->expects_continue &&
           framing->length <= exchange->connection->unread.length && exchange->connection->loop->open_link_count > 0;
}

bool gs_http_exchange_submit(struct gs_http_exchange *exchange) {
    struct gs_http_connection *connection = exchange->connection;
    if (connection->broken) {
        gs_http_exchange_end(exchange);
        return true;
    }
    if (!acquire_slot(exchange)) {
        return true;
    }
    if (can_forward(exchange)) {
        gs_http_link_forward(connection);
        return true;
    }
    const struct gs_completion completion = {
        .wake = wake, .has_left = has_left, .awaits_copies = on_awaiting_copies, .context = connection};
    exchange->is_submitted = true;
    return follow(exchange, gs_service_submit(connection->loop->server->service, &connection->caller,
                                              &exchange->request, completion));
}

/* A request with a large body keeps its slot while the rest arrives, which bounds the memory for such bodies. */
static bool await_body(struct gs_http_exchange *exchange) {
    if (exchange->body.content.length <= GS_HTTP_SMALL_BODY_MAX) {
        release_slot(exchange);
    } else if (!acquire_slot(exchange)) {
        gs_http_connection_end_wait(exchange->connection);
        return true;
    }
    gs_http_connection_await(exchange->connection, GS_HTTP_WAIT_BODY);
    return false;
}

bool gs_http_exchange_read_body(struct gs_http_exchange *exchange) {
    struct gs_http_connection *connection = exchange->connection;
    struct gs_request *request = &exchange->request;
    struct gs_http_body *body = &exchange->body;
    int error = gs_http_body_feed(body, &connection->unread, &request->fault);
    if (error == 0 && request->budget.account != NULL &&
        !gs_http_body_is_complete(body)) { /* chunks announce no size */
        error = gs_player_check_size(body->content.length, &request->fault.problem);
    }
    if (error == 0 && !gs_http_body_is_complete(body)) {
        if (!connection->late && !connection->ended) {
            return await_body(exchange);
        }
        error = gs_http_body_fail(body, connection->late, &request->fault);
    }
    gs_http_connection_end_wait(connection);
    if (error != 0 || body->has_trailers) {
        connection->closes = connection->lingers = true;
    }
    if (error == 0 && !acquire_slot(exchange)) {
        return true;
    }
    request->body = gs_slice_make(body->content.bytes, body->content.length);
    return follow(exchange, error == 0 && request->body.length > PARSED_HERE_MAX ? gs_service_resume_on_pool(request)
                                                                                 : gs_service_resume(request));
}

bool gs_http_exchange_resume(struct gs_http_exchange *exchange) {
    (void)uv_timer_stop(&exchange->timer);
    if (exchange->connection->broken) {
        gs_service_cancel(&exchange->request);
    }
    return follow(exchange, gs_service_resume(&exchange->request));
}

static void probe(struct gs_http_connection *connection) {
    if (gs_http_connection_has_output(connection)) {
        return; /* the unsent bytes serve as a probe */
    }
    if (connection->streaming) {
        gs_http_connection_send(connection, gs_text_slice(GS_DEPARTURE_STREAM_PROBE), (struct gs_slice){0});
    } else {
        gs_departure_probe(&connection->departure, connection->socket);
    }
}

static void on_timer(uv_timer_t *timer) {
    const struct gs_http_exchange *exchange = timer->data;
    gs_http_session_advance(exchange->connection);
}

void gs_http_exchange_supervise(struct gs_http_exchange *exchange) {
    struct gs_http_connection *connection = exchange->connection;
    struct gs_request *request = &exchange->request;
    if (!exchange->is_submitted || !gs_service_is_cancellable(request)) {
        return;
    }
    const uint64_t now_ms = gs_mono_ms();
    uint64_t next_ms = gs_service_deadline(request) != 0 ? gs_service_deadline(request) : UINT64_MAX;
    if (connection->ended && !connection->broken && now_ms >= exchange->next_probe_ms) {
        exchange->next_probe_ms = now_ms + GS_DEPARTURE_PROBE_EVERY_MS;
        probe(connection);
    }
    if (connection->streaming && gs_liveness_is_dead(connection->socket, now_ms, &connection->liveness_ms)) {
        gs_http_connection_break(connection);
    }
    if (connection->broken) {
        gs_service_cancel(request);
    } else if (now_ms >= next_ms) {
        gs_service_expire(request);
    } else {
        next_ms = connection->ended && exchange->next_probe_ms < next_ms ? exchange->next_probe_ms : next_ms;
        next_ms = connection->streaming && connection->liveness_ms < next_ms ? connection->liveness_ms : next_ms;
        if (next_ms != UINT64_MAX) {
            (void)uv_timer_start(&exchange->timer, on_timer, next_ms - now_ms, 0);
        }
    }
}
