#define _GNU_SOURCE /* sem_clockwait */
#include "node/front/http/exchange.h"

#include "node/base/clock.h"
#include "node/front/http/body.h"
#include "node/front/http/response.h"
#include "node/front/http/session.h"

#include <errno.h>
#include <strings.h>

/* The semaphore already orders memory, but ThreadSanitizer does not know sem_clockwait; the atomic tells it. */
static void wake(void *context) {
    struct gs_http_exchange *exchange = context;
    sem_t *woken = &exchange->woken;
    atomic_store_explicit(&exchange->wake_order, true, memory_order_release);
    sem_post(woken);
}

static void await_wake(struct gs_http_exchange *exchange) {
    uint64_t deadline_ms = gs_service_deadline(exchange->request);
    const struct timespec until = {.tv_sec = (time_t)(deadline_ms / 1000),
                                   .tv_nsec = (long)(deadline_ms % 1000) * 1000000};
    while ((deadline_ms != 0 ? sem_clockwait(&exchange->woken, CLOCK_MONOTONIC, &until) : sem_wait(&exchange->woken)) !=
           0) {
        if (errno == ETIMEDOUT) {
            gs_service_expire(exchange->request);
            deadline_ms = 0;
        }
    }
    (void)atomic_load_explicit(&exchange->wake_order, memory_order_acquire);
}

static bool flush(void *context, struct gs_slice part) {
    return gs_http_response_send_part(context, part);
}

static int run(struct gs_http_exchange *exchange, struct gs_caller *caller) {
    struct gs_request *request = exchange->request;
    const struct gs_completion completion = {.wake = wake, .flush = flush, .context = exchange};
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
    (void)run(&exchange, &caller);
}
