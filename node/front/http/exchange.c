#define _GNU_SOURCE /* sem_clockwait */
#include "node/front/http/exchange.h"

#include "node/base/clock.h"
#include "node/front/http/body.h"
#include "node/front/http/response.h"
#include "node/front/http/session.h"

#include <strings.h>

/* The semaphore already orders memory, but ThreadSanitizer does not know sem_clockwait; the atomic tells it. */
static void wake(void *context) {
    struct gs_http_exchange *exchange = context;
    sem_t *woken = &exchange->woken;
    atomic_store_explicit(&exchange->wake_order, true, memory_order_release);
    sem_post(woken);
}

static bool woken_before(struct gs_http_exchange *exchange, uint64_t mono_ms) {
    const struct timespec until = {.tv_sec = (time_t)(mono_ms / 1000), .tv_nsec = (long)(mono_ms % 1000) * 1000000};
    return sem_clockwait(&exchange->woken, CLOCK_MONOTONIC, &until) == 0;
}

/* Watches the deadline and the client of a cancellable wait. True if the request was woken; false if this function has
 * ended the wait, so that the wake-up is about to come. */
static bool supervise(struct gs_http_exchange *exchange) {
    const uint64_t deadline_ms = gs_service_deadline(exchange->request);
    const enum gs_departure_check check = exchange->head_sent ? GS_DEPARTURE_STREAMING : GS_DEPARTURE_PERIODIC;
    uint64_t until_ms = 0;
    do {
        const uint64_t now_ms = gs_mono_ms();
        if (now_ms >= exchange->check_ms) {
            if (exchange->check_ms != 0 && gs_departure_has_left(exchange->departure, exchange->connection, check)) {
                gs_service_cancel(exchange->request);
                return false;
            }
            exchange->check_ms = now_ms + GS_DEPARTURE_CHECK_MS;
        }
        if (deadline_ms != 0 && now_ms >= deadline_ms) {
            gs_service_expire(exchange->request);
            return false;
        }
        until_ms = deadline_ms != 0 && deadline_ms < exchange->check_ms ? deadline_ms : exchange->check_ms;
    } while (!woken_before(exchange, until_ms));
    return true;
}

static void await_wake(struct gs_http_exchange *exchange) {
    bool woken = gs_service_is_cancellable(exchange->request) && supervise(exchange);
    while (!woken) {
        woken = sem_wait(&exchange->woken) == 0;
    }
    (void)atomic_load_explicit(&exchange->wake_order, memory_order_acquire);
}

static bool has_left(void *context) {
    struct gs_http_exchange *exchange = context;
    return gs_departure_has_left(exchange->departure, exchange->connection, GS_DEPARTURE_FINAL);
}

static int run(struct gs_http_exchange *exchange, struct gs_caller *caller) {
    struct gs_request *request = exchange->request;
    const struct gs_completion completion = {.wake = wake, .has_left = has_left, .context = exchange};
    sem_init(&exchange->woken, 0, 0);
    enum gs_request_status status = gs_service_submit(exchange->server->service, caller, request, completion);
    for (; status != GS_REQUEST_DONE; status = gs_service_resume(request)) {
        if (status == GS_REQUEST_SUSPENDED) {
            await_wake(exchange);
        } else if (status == GS_REQUEST_NEEDS_BODY) {
            (void)gs_http_body_read(exchange, &request->fault);
        } else if (!gs_http_response_send_part(exchange, gs_response_body(&request->response))) {
            gs_service_cancel(request);
        }
    }
    sem_destroy(&exchange->woken);
    int http_status = request->response.status;
    gs_http_response_send(exchange);
    gs_service_release(request);
    return http_status;
}

/* CivetWeb closes after a Connection header that does not name keep-alive, whatever else it says. The fields are its
 * own, and it looks at them again when the request is answered. */
static void keep_alive(const struct mg_request_info *info) {
    for (int i = 0; i < info->num_headers; i++) {
        if (strcasecmp(info->http_headers[i].name, "Connection") == 0) {
            ((struct mg_header *)&info->http_headers[i])->value = "keep-alive";
        }
    }
}

/* Leaves a fault in the request if the message is malformed. */
static void check_framing(struct gs_http_exchange *exchange, struct gs_fault *fault) {
    const struct gs_http_framing *framing = &exchange->framing;
    if (gs_http_framing_check(exchange->info, &exchange->framing, fault) != 0) {
        exchange->body_read = true; /* its end is in doubt, so none of it is worth reading */
        return;
    }
    exchange->body_read = framing->length == 0 && !framing->chunked;
    if (framing->length > GS_HTTP_BODY_MAX) {
        (void)gs_problem_set(&fault->problem, GS_EBODY, NULL, "the body has %llu bytes; the maximum is %d",
                             (unsigned long long)framing->length, GS_HTTP_BODY_MAX);
        return;
    }
    exchange->close = !framing->keep_alive;
    if (framing->keep_alive) {
        keep_alive(exchange->info);
    }
}

int gs_http_exchange_serve(struct gs_http_server *server, struct mg_connection *connection) {
    const struct mg_request_info *info = mg_get_request_info(connection);
    struct gs_http_session *session = mg_get_user_connection_data(connection);
    struct gs_header headers[MG_MAX_HEADERS];
    for (int i = 0; i < info->num_headers; i++) {
        headers[i] = (struct gs_header){.name = info->http_headers[i].name, .value = info->http_headers[i].value};
    }
    const struct gs_request_head head = {.method = info->request_method,
                                         .path = info->local_uri_raw,
                                         .query = info->query_string,
                                         .headers = headers,
                                         .header_count = (uint32_t)info->num_headers,
                                         .audit_path = info->local_uri};
    struct gs_request request;
    struct gs_http_exchange exchange = {
        .server = server, .connection = connection, .info = info, .close = true, .request = &request};
    gs_request_init(&request, &head, session != NULL ? gs_recycler_memory(&session->connection.recycler) : NULL);
    check_framing(&exchange, &request.fault);
    struct gs_caller single = {0}; /* there was no memory for a session */
    struct gs_departure departure = {0};
    exchange.departure = session != NULL ? &session->departure : &departure;
    struct gs_caller *caller = session != NULL ? &session->caller : &single;
    caller->peer = info->remote_addr;
    caller->port = (uint16_t)info->server_port;
    caller->may_block = true;
    int status = run(&exchange, caller);
    gs_caller_close(&single);
    return status;
}

void gs_http_exchange_reject(struct gs_http_server *server, struct mg_connection *connection, int code) {
    struct gs_request request;
    struct gs_caller caller = {.peer = ""};
    struct gs_http_exchange exchange = {
        .server = server, .connection = connection, .close = true, .body_read = true, .request = &request};
    gs_request_init(&request, &(struct gs_request_head){0}, NULL);
    gs_fault_set(&request.fault, code);
    struct gs_departure departure = {0};
    exchange.departure = &departure;
    (void)run(&exchange, &caller);
}
