#define _GNU_SOURCE /* pthread_setname_np */
#include "node/front/http/server.h"

#include "node/base/system/priority.h"
#include "node/front/http/loop.h"
#include "node/service/request/metrics.h"

#include <limits.h>
#include <stdlib.h>

enum { LINGER_MS = 2000 };

static uint32_t or_default(uint32_t value, uint32_t instead_of_0) {
    return value != 0 ? value : instead_of_0;
}

static uint32_t at_most(uint32_t value, uint32_t most) {
    return value < most ? value : most;
}

static int check_config(const struct gs_http_config *config, struct gs_listen *ret_where, struct gs_problem *problem) {
    if (config->threads > GS_HTTP_THREADS_MAX) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "%u HTTP threads are configured; the maximum is %d",
                              (unsigned)config->threads, GS_HTTP_THREADS_MAX);
    }
    int error = gs_listen_parse(config->listen, ret_where, problem);
    if (error == 0 && !gs_service_authenticates(config->service) && !gs_listen_is_loopback(ret_where)) {
        error = gs_problem_set(problem, GS_EINVAL, NULL,
                               "GS_AUTH=off requires a loopback address: listen on 127.0.0.1:%u instead of %s",
                               (unsigned)gs_listen_port(ret_where), config->listen);
    }
    return error;
}

static void write_metrics(void *context, struct gs_buffer *out) {
    struct gs_http_server *server = context;
    gs_metric_write(out, "gs_http_connections", "gauge", "Open HTTP connections.",
                    atomic_load(&server->connection_count));
    gs_metric_write(out, "gs_http_connections_most", "gauge",
                    "Number of HTTP connections above which idle connections are closed.", server->connections_max);
    gs_metric_write(out, "gs_http_idle_ended_total", "counter",
                    "Idle HTTP connections closed to admit other connections.", atomic_load(&server->evicted_count));
    gs_metric_write(out, "gs_http_requests_queued", "gauge",
                    "HTTP requests that wait because GS_HTTP_THREADS requests are in progress.",
                    gs_slots_queued(&server->slots));
    gs_metric_write(out, "gs_http_requests_forwarded_total", "counter", "HTTP requests passed to a CivetWeb worker.",
                    atomic_load(&server->forwarded_count));
}

static void configure(struct gs_http_server *server, const struct gs_http_config *config, uint32_t loop_count) {
    const uint32_t request_ms = or_default(config->request_timeout_ms, GS_HTTP_REQUEST_TIMEOUT_MS);
    server->service = config->service;
    server->websockets = config->websockets;
    server->limits_ms[GS_HTTP_WAIT_FIRST_HEAD] = request_ms;
    server->limits_ms[GS_HTTP_WAIT_NEXT_HEAD] = or_default(config->idle_timeout_ms, GS_HTTP_IDLE_TIMEOUT_MS);
    server->limits_ms[GS_HTTP_WAIT_BODY] = request_ms;
    server->limits_ms[GS_HTTP_WAIT_OUTPUT] = request_ms;
    server->limits_ms[GS_HTTP_WAIT_CLOSE] = LINGER_MS;
    server->connections_max = or_default(config->connections, GS_HTTP_CONNECTIONS_DEFAULT);
    server->descriptors_max = (int)at_most(or_default(config->descriptors, INT_MAX), INT_MAX);
    server->unsent_bytes_max = or_default(config->unsent_bytes, GS_HTTP_UNSENT_BYTES_DEFAULT) / loop_count;
}

static void *run_loop(void *context) {
    struct gs_http_loop *loop = context;
    (void)pthread_setname_np(pthread_self(), "http");
    gs_priority_batch();
    gs_http_loop_run(loop);
    return NULL;
}

/* The first loop starts last, so that no connection is accepted unless all threads run. */
static int start_loops(struct gs_http_server *server, uint32_t loop_count) {
    const uint32_t link_count = server->workers.link_count;
    for (uint32_t i = 0; i < loop_count; i++) {
        const uint32_t first = link_count * i / loop_count;
        if (gs_http_loop_open(&server->loops[i], server, &server->workers.links[first],
                              link_count * (i + 1) / loop_count - first) != 0) {
            return GS_EIO;
        }
        server->loop_count++;
    }
    for (uint32_t i = loop_count; i > 0; i--) {
        struct gs_http_loop *loop = &server->loops[i - 1];
        if (i == 1 && gs_http_acceptor_start(server) != 0) {
            return GS_EIO;
        }
        loop->has_thread = pthread_create(&loop->thread, NULL, run_loop, loop) == 0;
        if (!loop->has_thread) {
            return GS_ENOMEM;
        }
    }
    return 0;
}

static int open_server(struct gs_http_server *server, const struct gs_http_config *config, struct gs_listen *where,
                       struct gs_problem *problem) {
    const uint32_t threads = or_default(config->threads, GS_HTTP_THREADS_DEFAULT);
    const uint32_t loop_count =
        at_most(or_default(config->loops, or_default(uv_available_parallelism() / 2, 1)), GS_HTTP_LOOPS_MAX);
    configure(server, config, loop_count);
    gs_slots_open(&server->slots, threads, server->service);
    gs_service_set_front_metrics(server->service, write_metrics, server);
    server->loops = calloc(loop_count, sizeof *server->loops);
    int error = gs_http_acceptor_listen(&server->acceptor, where, config->listen, problem);
    if (error == GS_EBUSY && config->port_may_vary) {
        where->ipv4.sin_port = where->ipv6.sin6_port = 0;
        error = gs_http_acceptor_listen(&server->acceptor, where, config->listen, problem);
    }
    server->port = gs_listen_port(where);
    if (error == 0) {
        error =
            gs_http_workers_start(&server->workers, server->service, at_most(threads, GS_HTTP_WORKERS_MAX), problem);
    }
    if (error == 0) {
        error = start_loops(server, loop_count);
        if (error != 0) {
            (void)gs_problem_set(problem, error, NULL, "cannot start an event loop for the HTTP server");
        }
    }
    return error;
}

int gs_http_server_start(const struct gs_http_config *config, struct gs_http_server **ret_server,
                         struct gs_problem *problem) {
    struct gs_listen where;
    int error = check_config(config, &where, problem);
    if (error != 0) {
        return error;
    }
    struct gs_http_server *server = calloc(1, sizeof *server);
    error = open_server(server, config, &where, problem);
    if (error != 0) {
        gs_http_server_stop(server);
        return error;
    }
    *ret_server = server;
    return 0;
}

uint16_t gs_http_server_port(const struct gs_http_server *server) {
    return server->port;
}

/* After a failed start, a loop may have no thread. It then runs here, to close its handles. */
static void stop_loops(struct gs_http_server *server) {
    if (server->loop_count == 0 || !server->loops->has_thread) {
        gs_http_acceptor_close(&server->acceptor);
    }
    if (server->loop_count > 0) {
        gs_message_post(&server->loops->stop);
    }
    for (uint32_t i = 0; i < server->loop_count; i++) {
        if (server->loops[i].has_thread) {
            pthread_join(server->loops[i].thread, NULL);
        } else {
            gs_http_loop_run(&server->loops[i]);
        }
    }
    for (uint32_t i = 0; i < server->loop_count; i++) {
        gs_http_loop_close(&server->loops[i]);
    }
}

void gs_http_server_stop(struct gs_http_server *server) {
    if (server == NULL) {
        return;
    }
    stop_loops(server);
    gs_http_workers_stop(&server->workers);
    gs_service_set_front_metrics(server->service, NULL, NULL);
    gs_slots_close(&server->slots);
    free(server->loops);
    free(server);
}
