#define _GNU_SOURCE /* sem_clockwait, syscall */
#include "node/front/http/workers.h"

#include "node/base/system/crash.h"
#include "node/base/system/queue_delay.h"
#include "node/front/http/body_fields.h"
#include "node/front/http/framing.h"
#include "node/service/request/text.h"

#include <arpa/inet.h>
#include <civetweb.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <unistd.h>

enum {
    CIVETWEB_WORKER = 1, /* the type of thread, in init_thread */
    HANDLED = 200,       /* tells CivetWeb that the response has been written */
    CONFIRMATION_WAIT_MS = 60000
};

/* A request on a worker's stack. */
struct call {
    struct mg_connection *connection;
    struct gs_request request;
    sem_t woken;
    atomic_bool wake_order;
};

/* The semaphore already orders memory, but ThreadSanitizer does not intercept sem_clockwait; the atomic informs it. */
static void wake(void *context) {
    struct call *call = context;
    sem_t *woken = &call->woken;
    atomic_store_explicit(&call->wake_order, true, memory_order_release);
    sem_post(woken);
}

static void await_wake(struct call *call) {
    const uint64_t deadline_ms = gs_service_deadline(&call->request);
    const struct timespec until = {.tv_sec = (time_t)(deadline_ms / 1000),
                                   .tv_nsec = (long)(deadline_ms % 1000) * 1000000};
    bool has_deadline = deadline_ms != 0;
    while ((has_deadline ? sem_clockwait(&call->woken, CLOCK_MONOTONIC, &until) : sem_wait(&call->woken)) != 0) {
        if (has_deadline && errno == ETIMEDOUT) {
            has_deadline = false;
            gs_service_expire(&call->request);
        }
    }
    (void)atomic_load_explicit(&call->wake_order, memory_order_acquire);
}

static void read_body(struct call *call) {
    struct gs_request *request = &call->request;
    const long long length = mg_get_request_info(call->connection)->content_length;
    if (gs_http_body_fields_check(request, length >= 0, &request->fault) != 0 || length <= 0) {
        return;
    }
    void *bytes = gs_arena_alloc(&request->arena, (size_t)length);
    if (mg_read(call->connection, bytes, (size_t)length) != length) {
        (void)gs_fault_set(&request->fault, GS_ETIMEOUT);
    } else {
        request->body = gs_slice_make(bytes, (size_t)length);
    }
}

/* The loop reuses a link as soon as it has the response, so the whole request must have been read before that. */
static void skip_body(struct mg_connection *connection) {
    char bytes[4096];
    while (mg_get_request_info(connection)->content_length > 0 && mg_read(connection, bytes, sizeof bytes) > 0) {
    }
}

/* No request that can stream is forwarded (lane.h), so a stream is canceled. */
static void run(struct call *call, struct gs_service *service, struct gs_caller *caller) {
    struct gs_request *request = &call->request;
    sem_init(&call->woken, 0, 0);
    enum gs_request_status status =
        gs_service_submit(service, caller, request, (struct gs_completion){.wake = wake, .context = call});
    for (; status != GS_REQUEST_DONE; status = gs_service_resume(request)) {
        if (status == GS_REQUEST_SUSPENDED) {
            await_wake(call);
        } else if (status == GS_REQUEST_NEEDS_BODY) {
            read_body(call);
        } else {
            gs_service_cancel(request);
        }
    }
    sem_destroy(&call->woken);
}

/* False if the link has failed. */
static bool respond(struct call *call, struct gs_http_link *link) {
    struct gs_buffer out = {0};
    gs_http_response_write_head(&call->request, link->client.closes, &link->date, &out);
    gs_content_write(gs_http_response_content(&call->request), &out);
    char fallback[GS_HTTP_FALLBACK_SIZE];
    struct gs_slice response = gs_slice_make(out.bytes, out.length);
    if (call->request.response.streamed) {
        response = gs_http_response_fallback(&call->request, fallback);
        link->client.closes = true;
    }
    gs_service_release(&call->request);
    atomic_store(&link->response_length, response.length);
    const bool written = mg_write(call->connection, response.bytes, response.length) == (int)response.length;
    gs_buffer_close(&out);
    return written;
}

static bool serve(struct gs_http_workers *workers, struct gs_http_link *link, struct mg_connection *connection) {
    const struct mg_request_info *info = mg_get_request_info(connection);
    struct gs_header headers[MG_MAX_HEADERS];
    for (int i = 0; i < info->num_headers; i++) {
        headers[i] = (struct gs_header){.name = info->http_headers[i].name, .value = info->http_headers[i].value};
    }
    const struct gs_request_head head = {.method = info->request_method,
                                         .path = info->local_uri_raw,
                                         .query = info->query_string,
                                         .headers = headers,
                                         .header_count = (uint32_t)info->num_headers};
    struct call call = {.connection = connection};
    (void)atomic_load(&link->response_length); /* makes link->client visible */
    link->caller.peer = link->client.peer;
    link->caller.port = link->client.port;
    link->caller.may_block = true;
    gs_request_init(&call.request, &head, NULL);
    gs_queue_delay_note(GS_QUEUE_HTTP, link->client.begun_us / 1000, call.request.begun_us / 1000);
    call.request.begun_us = link->client.begun_us;
    run(&call, workers->service, &link->caller);
    skip_body(connection);
    return respond(&call, link);
}

/* NULL if another program has connected before the listening socket was closed. */
static struct gs_http_link *find_link(struct gs_http_workers *workers, const struct mg_request_info *info) {
    for (int i = 0; i < GS_HTTP_WORKERS_MAX && strcmp(info->remote_addr, "127.0.0.1") == 0; i++) {
        if (atomic_load(&workers->links[i].local_port) == (unsigned)info->remote_port) {
            return &workers->links[i];
        }
    }
    return NULL;
}

/* The first request on a link only confirms that a worker has taken the connection. A worker waits for
 * the next request here, because CivetWeb's own wait would wake it every two seconds. */
static int on_request(struct mg_connection *connection) {
    struct gs_http_workers *workers = mg_get_user_context_data(connection);
    struct gs_http_link *link = find_link(workers, mg_get_request_info(connection));
    if (link == NULL || (link->is_confirmed && !serve(workers, link, connection))) {
        mg_disable_connection_keep_alive(connection);
        return HANDLED;
    }
    if (!link->is_confirmed) {
        link->is_confirmed = true;
        (void)mg_write(connection, "\n", 1);
    }
    while (sem_wait(&link->has_input) != 0) {
    }
    return HANDLED;
}

/* CivetWeb closes a connection when a signal handler interrupts its poll. Faults must still reach their handlers. */
static void block_signals(void) {
    const sigset_t signals = gs_crash_blockable_signals();
    (void)pthread_sigmask(SIG_BLOCK, &signals, NULL);
}

static void *on_thread(const struct mg_context *civetweb, int type) {
    const struct gs_http_workers *workers = mg_get_user_data(civetweb);
    if (type == CIVETWEB_WORKER) {
        block_signals();
        gs_service_adopt_thread(workers->service);
    }
    return NULL;
}

static int on_log(const struct mg_connection *connection, const char *message) {
    (void)connection, (void)message;
    return 1; /* libraries do not log */
}

static int start_civetweb(struct gs_http_workers *workers, uint32_t count, struct gs_problem *problem) {
    char threads[16];
    char head_size[16];
    (void)snprintf(threads, sizeof threads, "%u", (unsigned)count);
    (void)snprintf(head_size, sizeof head_size, "%d", GS_HTTP_FORWARDED_HEAD_MAX);
    const char *options[] = {"listening_ports", "127.0.0.1:0", "num_threads", threads, "tcp_nodelay", "1",
                             "max_request_size", head_size, "request_timeout_ms", "30000", "enable_keep_alive", "yes",
                             /* a negative time is no limit */
                             "keep_alive_timeout_ms", "-1000",
                             /* the service decodes the target */
                             "decode_url", "no", "decode_query_string", "no", "enable_auth_domain_check", "no", NULL};
    const struct mg_callbacks callbacks = {
        .init_thread = on_thread, .begin_request = on_request, .log_message = on_log};
    char text[160] = "";
    struct mg_init_data init = {.callbacks = &callbacks, .user_data = workers, .configuration_options = options};
    struct mg_error_data error = {.text = text, .text_buffer_size = sizeof text};
    workers->civetweb = mg_start2(&init, &error);
    if (workers->civetweb == NULL) {
        return gs_problem_set(problem, GS_EIO, NULL, "cannot start %s HTTP workers on 127.0.0.1: %s", threads,
                              text[0] != '\0' ? text : "CivetWeb did not start");
    }
    return 0;
}

/* Connects a link and requests its confirmation. False, with errno, on failure. */
static bool connect_link(struct gs_http_workers *workers, const struct sockaddr_in *address) {
    static const char greeting[] = "GET / HTTP/1.1\r\n\r\n";
    const int on = 1;
    struct gs_http_link *link = &workers->links[workers->link_count];
    struct sockaddr_in local = {0};
    socklen_t size = sizeof local;
    link->socket = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (link->socket < 0) {
        return false;
    }
    sem_init(&link->has_input, 0, 0);
    workers->link_count++;
    if (setsockopt(link->socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
        connect(link->socket, (const struct sockaddr *)address, sizeof *address) != 0 ||
        getsockname(link->socket, (struct sockaddr *)&local, &size) != 0) {
        return false;
    }
    atomic_store(&link->local_port, ntohs(local.sin_port));
    return send(link->socket, greeting, strlen(greeting), MSG_NOSIGNAL) == (ssize_t)strlen(greeting);
}

static bool await_confirmation(const struct gs_http_link *link) {
    struct pollfd entry = {.fd = link->socket, .events = POLLIN};
    char byte = 0;
    int ready = 0;
    do {
        errno = ETIMEDOUT;
        ready = poll(&entry, 1, CONFIRMATION_WAIT_MS);
    } while (ready < 0 && errno == EINTR);
    return ready > 0 && recv(link->socket, &byte, 1, 0) == 1;
}

/* CivetWeb has no function that returns its listening socket. */
static int find_listener(const struct sockaddr_in *address) {
    const long limit = sysconf(_SC_OPEN_MAX);
    for (int descriptor = 0; descriptor < limit; descriptor++) {
        struct sockaddr_in local = {0};
        socklen_t size = sizeof local;
        int listens = 0;
        socklen_t option_size = sizeof listens;
        if (getsockname(descriptor, (struct sockaddr *)&local, &size) == 0 && local.sin_family == AF_INET &&
            local.sin_port == address->sin_port && local.sin_addr.s_addr == address->sin_addr.s_addr &&
            getsockopt(descriptor, SOL_SOCKET, SO_ACCEPTCONN, &listens, &option_size) == 0 && listens != 0) {
            return descriptor;
        }
    }
    return -1;
}

/* CivetWeb keeps polling the descriptor, so an eventfd takes the socket's place. The shutdown ends the listening. The
 * system call is made directly, because ThreadSanitizer cannot see that CivetWeb closes the descriptor only after
 * mg_stop. */
static bool close_listener(struct gs_http_workers *workers, const struct sockaddr_in *address) {
    const int descriptor = find_listener(address);
    workers->listener = fcntl(descriptor, F_DUPFD_CLOEXEC, 0);
    workers->listener_substitute = workers->listener >= 0 ? eventfd(0, EFD_CLOEXEC) : -1;
    return workers->listener_substitute >= 0 &&
           syscall(SYS_dup3, workers->listener_substitute, descriptor, O_CLOEXEC) >= 0 &&
           shutdown(workers->listener, SHUT_RDWR) == 0;
}

/* Ends CivetWeb's poll, for which mg_stop would wait up to two seconds. The poll may still be waiting on the socket. */
static void interrupt_poll(const struct gs_http_workers *workers) {
    if (workers->listener_substitute >= 0) {
        (void)eventfd_write(workers->listener_substitute, 1);
        (void)close(workers->listener_substitute);
    }
    if (workers->listener >= 0) {
        (void)shutdown(workers->listener, SHUT_RDWR);
        (void)close(workers->listener);
    }
}

static bool connect_links(struct gs_http_workers *workers, uint32_t count) {
    struct mg_server_port port = {0};
    bool ok = mg_get_server_ports(workers->civetweb, 1, &port) == 1;
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons((uint16_t)port.port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    for (uint32_t i = 0; ok && i < count; i++) {
        ok = connect_link(workers, &address);
    }
    for (uint32_t i = 0; ok && i < count; i++) {
        ok = await_confirmation(&workers->links[i]);
    }
    return ok && close_listener(workers, &address);
}

int gs_http_workers_start(struct gs_http_workers *workers, struct gs_service *service, uint32_t count,
                          struct gs_problem *problem) {
    workers->service = service;
    workers->listener = workers->listener_substitute = -1;
    (void)mg_init_library(0);
    int error = start_civetweb(workers, count, problem);
    if (error == 0 && !connect_links(workers, count)) {
        error = gs_problem_set(problem, GS_EIO, NULL, "cannot connect to the HTTP workers on 127.0.0.1: %s",
                               strerror(errno));
    }
    return error;
}

void gs_http_workers_stop(struct gs_http_workers *workers) {
    if (workers->service == NULL) {
        return;
    }
    for (uint32_t i = 0; i < workers->link_count; i++) {
        /* A reset leaves no port in the state TIME_WAIT. */
        (void)setsockopt(workers->links[i].socket, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1},
                         sizeof(struct linger));
        (void)close(workers->links[i].socket);
        sem_post(&workers->links[i].has_input);
    }
    interrupt_poll(workers);
    if (workers->civetweb != NULL) {
        mg_stop(workers->civetweb);
    }
    (void)mg_exit_library();
    for (uint32_t i = 0; i < workers->link_count; i++) {
        gs_caller_close(&workers->links[i].caller);
        sem_destroy(&workers->links[i].has_input);
    }
}
