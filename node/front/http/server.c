#include "node/front/http/server.h"

#include "node/front/http/exchange.h"
#include "node/front/http/futex_slots.h"
#include "node/front/http/session.h"
#include "node/front/listen.h"
#include "node/service/request/metrics.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    CIVETWEB_WORKER = 1, /* a thread that serves connections, as init_thread calls it */
    HANDLED = 204        /* CivetWeb need not do anything; the number itself goes nowhere */
};

static int on_connect(const struct mg_connection *connection, void **ret_data) {
    *ret_data = gs_http_session_new(mg_get_user_context_data(connection));
    return 0;
}

static void *on_thread(const struct mg_context *civetweb, int type) {
    const struct gs_http_server *server = mg_get_user_data(civetweb);
    if (type == CIVETWEB_WORKER) {
        gs_service_adopt_thread(server->service);
    }
    return NULL;
}

static int on_request(struct mg_connection *connection) {
    struct gs_http_session *session = mg_get_user_connection_data(connection);
    struct gs_http_server *server = mg_get_user_context_data(connection);
    const struct mg_request_info *info = mg_get_request_info(connection);
    if (gs_ipv6_door_hand_over(&server->ipv6_door, info)) {
        gs_http_session_await(server, session, info);
        return HANDLED;
    }
    if (server->ipv6_only && strchr(info->remote_addr, ':') == NULL) {
        mg_disable_connection_keep_alive(connection); /* somebody has found the port that is for the door */
        return HANDLED;
    }
    gs_http_session_begin(server, session, info);
    bool counted = gs_drain_enter(&server->drain);
    int status = gs_http_exchange_serve(server, connection);
    if (counted) {
        gs_drain_leave(&server->drain);
    }
    gs_http_session_end(server, session);
    return status;
}

/* CivetWeb gives up at a method that it does not know, before it looks at any field: by then it has gone past "HTTP/",
 * which follows the target. An HTTP/2 client that asks nobody first begins with the method PRI. */
static int head_fault(const struct mg_connection *connection) {
    const struct mg_request_info *info = mg_get_request_info(connection);
    if (gs_http_session_head_is_late(mg_get_user_connection_data(connection))) {
        return GS_ETIMEOUT; /* CivetWeb reports an incomplete head as a malformed one */
    }
    if (info == NULL || info->request_uri == NULL || info->http_version == NULL || info->num_headers != 0 ||
        info->http_version != info->request_uri + strlen(info->request_uri) + 1 + strlen("HTTP/")) {
        return GS_EREQUEST;
    }
    return strncmp(info->http_version, "1.", 2) == 0 ? GS_EUNKNOWNMETHOD : GS_EHTTPVERSION;
}

/* CivetWeb could not make sense of the head, or its buffer is full. It closes the connection afterwards. */
static int on_error(struct mg_connection *connection, int status, const char *message) {
    (void)message;
    gs_http_exchange_reject(mg_get_user_context_data(connection), connection,
                            status == 413   ? GS_EHEAD
                            : status == 505 ? GS_EHTTPVERSION
                                            : head_fault(connection));
    return 0;
}

static void on_close(const struct mg_connection *connection) {
    gs_http_session_free(mg_get_user_context_data(connection), mg_get_user_connection_data(connection));
}

static int on_log(const struct mg_connection *connection, const char *message) {
    (void)connection;
    (void)message;
    return 1; /* libraries do not log */
}

enum { NUMBER_SIZE = 16, PORT_SIZE = 32 };

struct options {
    char port[PORT_SIZE];
    char threads[NUMBER_SIZE];
    char request_timeout[NUMBER_SIZE];
    char idle_timeout[NUMBER_SIZE];
    char head[NUMBER_SIZE];
};

static void write_number(char text[NUMBER_SIZE], uint32_t value, uint32_t instead_of_0) {
    snprintf(text, NUMBER_SIZE, "%u", (unsigned)(value != 0 ? value : instead_of_0));
}

static void write_options(const struct gs_http_config *config, const struct sockaddr_in *address,
                          struct options *options) {
    char host[INET_ADDRSTRLEN] = "";
    inet_ntop(AF_INET, &address->sin_addr, host, sizeof host);
    snprintf(options->port, sizeof options->port, "%s:%u", host, (unsigned)ntohs(address->sin_port));
    write_number(options->threads, config->threads, GS_HTTP_THREADS_DEFAULT);
    write_number(options->request_timeout, config->request_timeout_ms, GS_HTTP_REQUEST_TIMEOUT_MS);
    write_number(options->idle_timeout, config->idle_timeout_ms, GS_HTTP_IDLE_TIMEOUT_MS);
    write_number(options->head, GS_HTTP_HEAD_BUFFER, 0);
}

static int start_civetweb(struct gs_http_server *server, const struct gs_http_config *config,
                          const struct gs_listen *where, struct gs_problem *problem) {
    struct options texts;
    write_options(config, &where->ipv4, &texts);
    const char *options[] = {
        "listening_ports", texts.port, "num_threads", texts.threads, "connection_queue", "1000", "listen_backlog",
        "4096", "tcp_nodelay", "1", "enable_keep_alive", "yes", "request_timeout_ms", texts.request_timeout,
        "keep_alive_timeout_ms", texts.idle_timeout, "max_request_size", texts.head,
        /* no files, no listings, no realms, no cross-origin answers; targets as they came */
        "enable_directory_listing", "no", "enable_auth_domain_check", "no", "access_control_allow_origin", "",
        "access_control_allow_methods", "", "access_control_allow_headers", "", "decode_url", "no",
        "decode_query_string", "no", "allow_sendfile_call", "no", NULL};
    const struct mg_callbacks callbacks = {
        .init_thread = on_thread,
        .init_connection = on_connect,
        .begin_request = on_request,
        .http_error = on_error,
        .connection_close = on_close,
        .log_message = on_log,
    };
    char text[160] = "";
    struct mg_init_data init = {.callbacks = &callbacks, .user_data = server, .configuration_options = options};
    struct mg_error_data error = {.text = text, .text_buffer_size = sizeof text};
    server->civetweb = mg_start2(&init, &error);
    if (server->civetweb == NULL) {
        return gs_problem_set(problem, GS_EIO, NULL, "cannot serve HTTP on %s with %s threads: %s", config->listen,
                              texts.threads, text[0] != '\0' ? text : "CivetWeb did not start");
    }
    return 0;
}

/* Listens at both doors, CivetWeb's and that for IPv6. */
static int open_doors(struct gs_http_server *server, const struct gs_http_config *config, struct gs_listen *where,
                      struct gs_problem *problem) {
    struct gs_listen_sockets sockets = {-1, -1};
    int error = gs_listen_open(where, config->listen, &sockets, problem);
    if (error != 0) {
        return error;
    }
    server->port = gs_listen_port(where);
    atomic_store(&server->connections.server_port, server->port);
    server->ipv6_only = where->ipv4_hidden;
    if (sockets.ipv6 >= 0) {
        gs_ipv6_door_open(&server->ipv6_door, sockets.ipv6, where->ipv6.sin6_port, where->ipv4.sin_port);
        sockets.ipv6 = -1;
    }
    error = start_civetweb(server, config, where, problem);
    gs_listen_close(&sockets);
    if (error == 0 && server->ipv6_door.path[0] != '\0' && gs_ipv6_door_start(&server->ipv6_door) != 0) {
        error = gs_problem_set(problem, GS_ENOMEM, NULL, "cannot start a thread for the HTTP server");
    }
    return error;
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

static void relieve(void *context) {
    gs_connections_relieve(context);
}

static void write_metrics(void *context, struct gs_buffer *out) {
    struct gs_connections *connections = context;
    gs_metric_write(out, "gs_http_connections", "gauge", "HTTP connections that have a thread.",
                    atomic_load(&connections->count));
    gs_metric_write(out, "gs_http_connections_most", "gauge",
                    "Number of HTTP connections above which idle connections are closed.", connections->most);
    gs_metric_write(out, "gs_http_idle_ended_total", "counter",
                    "Idle HTTP connections closed to free threads for other connections.",
                    atomic_load(&connections->ended));
}

static int open_server(struct gs_http_server *server, const struct gs_http_config *config, struct gs_problem *problem) {
    server->service = config->service;
    server->request_timeout_ms =
        config->request_timeout_ms != 0 ? config->request_timeout_ms : GS_HTTP_REQUEST_TIMEOUT_MS;
    server->idle_timeout_ms = config->idle_timeout_ms != 0 ? config->idle_timeout_ms : GS_HTTP_IDLE_TIMEOUT_MS;
    gs_drain_open(&server->drain);
    gs_connections_open(&server->connections, config->threads != 0 ? config->threads : GS_HTTP_THREADS_DEFAULT);
    gs_service_set_front_metrics(server->service, write_metrics, &server->connections);
    if (gs_watchdog_start(&server->watchdog, relieve, &server->connections) != 0) {
        return gs_problem_set(problem, GS_ENOMEM, NULL, "cannot start a thread for the HTTP server");
    }
    return 0;
}

int gs_http_server_start(const struct gs_http_config *config, struct gs_http_server **ret_server,
                         struct gs_problem *problem) {
    struct gs_listen where;
    int error = check_config(config, &where, problem);
    if (error != 0) {
        return error;
    }
    struct gs_http_server *server = calloc(1, sizeof *server);
    if (server == NULL) {
        return gs_problem_set(problem, GS_ENOMEM, NULL, "out of memory for the HTTP server");
    }
    gs_futex_slots_widen(config->threads != 0 ? config->threads : GS_HTTP_THREADS_DEFAULT);
    mg_init_library(0);
    error = open_server(server, config, problem);
    if (error == 0) {
        error = open_doors(server, config, &where, problem);
    }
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

void gs_http_server_stop(struct gs_http_server *server) {
    if (server == NULL) {
        return;
    }
    if (server->civetweb != NULL) {
        gs_drain_wait(&server->drain);
        mg_stop(server->civetweb);
    }
    mg_exit_library();
    gs_service_set_front_metrics(server->service, NULL, NULL);
    gs_ipv6_door_close(&server->ipv6_door);
    gs_watchdog_stop(&server->watchdog);
    gs_connections_close(&server->connections);
    gs_drain_close(&server->drain);
    free(server);
}
