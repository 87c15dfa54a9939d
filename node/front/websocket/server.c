#include "node/front/websocket/server.h"

#include "node/base/clock.h"
#include "node/front/listen.h"
#include "node/front/websocket/handshake.h"

#include <arpa/inet.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <uv.h>

enum {
    TICK_MS = 1000,         /* between two ticks of one connection */
    TICK_CONNECTIONS = 256, /* that tick together, while all others wait */
    GOODBYE_MS = 1000,      /* for clients to answer */
    FINISH_MS = 5000,       /* before that, for the requests in progress */
    POLL_MS = 5,            /* between checks for the end of requests */
    DRAINED = 256,          /* clients that are written to before others are listened to */
    READ_BYTES = 2048,      /* of one read; libwebsockets allocates as much for each connection */
    SEND_BUFFER = 65536,    /* what the system keeps for a client that does not read */
    ALIVE_S = 60,
    ALIVE_PROBES = 4,
    ALIVE_PROBE_S = 15 /* of TCP: finds out that a silent client is gone */
};

struct gs_stream_server {
    uv_loop_t loop;
    struct lws_context *lws; /* NULL again when it has closed everything */
    struct gs_service *service;
    struct gs_sessions *sessions;
    pthread_t thread;
    bool has_thread;
    atomic_bool stopping;
    bool saying_goodbye;
    uint64_t finish_ms; /* monotonic: when a shutdown stops waiting for requests */
    uint16_t port;
    uv_async_t nudge;  /* by other threads */
    uv_prepare_t work; /* runs before each wait for events */
    uv_timer_t alarm;  /* only ends that wait */
    uv_timer_t tick, end;
    struct gs_websocket *ready, **ready_end; /* who may have something to hear, in order */
    struct gs_buffer scratch;
};

static void notify(void *context) {
    struct gs_stream_server *server = context;
    uv_async_send(&server->nudge);
}

/* Who has something to hear is written to without asking first whether its socket takes it: that would be more calls of
 * the system than the message itself. */
static void wake(void *owner) {
    struct gs_websocket *connection = owner;
    struct gs_stream_server *server = lws_context_user(lws_get_context(connection->wsi));
    if (connection->link == NULL) {
        connection->next = NULL;
        connection->link = server->ready_end;
        *server->ready_end = connection;
        server->ready_end = &connection->next;
    }
}

static void take_out(struct gs_stream_server *server, struct gs_websocket *connection) {
    if (connection->link != NULL) {
        *connection->link = connection->next;
        if (connection->next != NULL) {
            connection->next->link = connection->link;
        } else {
            server->ready_end = connection->link;
        }
        connection->link = NULL;
    }
}

static void write_ready(struct gs_stream_server *server) {
    for (int i = 0; i < DRAINED && server->ready != NULL; i++) {
        struct gs_websocket *connection = server->ready;
        take_out(server, connection);
        enum gs_websocket_written written = gs_websocket_write(connection, &server->scratch);
        if (written == GS_WEBSOCKET_MORE) {
            wake(connection);
        } else if (written == GS_WEBSOCKET_FAILED) {
            connection->close_code = LWS_CLOSE_STATUS_UNEXPECTED_CONDITION;
            connection->close_sent = true; /* nothing may follow a lost message */
            lws_set_timeout(connection->wsi, PENDING_TIMEOUT_CLOSE_SEND, LWS_TO_KILL_ASYNC);
        }
    }
}

static void on_alarm(uv_timer_t *timer) {
    (void)timer;
}

/* All that one round of events has caused is done together: commands reach the core in one batch, and the messages of a
 * connection share a write. */
static void on_work(uv_prepare_t *work) {
    struct gs_stream_server *server = work->data;
    int64_t due_ms = gs_sessions_work(server->sessions);
    write_ready(server);
    due_ms = server->ready != NULL ? 0 : due_ms;
    if (due_ms >= 0) {
        uv_timer_start(&server->alarm, on_alarm, (uint64_t)due_ms, 0);
    }
}

static void tick(void *owner) {
    gs_websocket_tick(owner);
}

static void on_tick(uv_timer_t *timer) {
    struct gs_stream_server *server = timer->data;
    const uint32_t count = gs_sessions_count(server->sessions);
    const uint32_t turns = count / TICK_CONNECTIONS < TICK_MS ? count / TICK_CONNECTIONS + 1 : TICK_MS;
    gs_sessions_visit(server->sessions, count / turns + 1, tick);
    if (count > 0) {
        uv_timer_start(timer, on_tick, TICK_MS / turns, 0);
    }
}

/* The loop ends when nothing is left in it. */
static void finish(struct gs_stream_server *server) {
    uv_handle_t *handles[] = {(uv_handle_t *)&server->nudge, (uv_handle_t *)&server->work,
                              (uv_handle_t *)&server->alarm, (uv_handle_t *)&server->tick, (uv_handle_t *)&server->end};
    for (size_t i = 0; i < sizeof handles / sizeof handles[0]; i++) {
        uv_close(handles[i], NULL);
    }
    lws_context_destroy(server->lws);
}

static void cancel(void *owner) {
    struct gs_websocket *connection = owner;
    gs_session_cancel(connection->session);
}

/* The core and the disk threads may still hold requests, and would notify a closed handle. */
static void on_end(uv_timer_t *timer) {
    struct gs_stream_server *server = timer->data;
    gs_sessions_visit(server->sessions, UINT32_MAX, cancel);
    if (gs_sessions_busy(server->sessions)) {
        uv_timer_start(timer, on_end, POLL_MS, 0);
    } else {
        finish(server);
    }
}

static void end_for_shutdown(void *owner) {
    gs_websocket_end(owner, LWS_CLOSE_STATUS_GOINGAWAY, "shutting_down");
}

static void await_requests(uv_timer_t *timer) {
    struct gs_stream_server *server = timer->data;
    if (gs_sessions_busy(server->sessions) && gs_mono_ms() < server->finish_ms) {
        uv_timer_start(timer, await_requests, POLL_MS, 0);
    } else {
        uv_timer_start(timer, on_end, gs_sessions_count(server->sessions) == 0 ? 0 : GOODBYE_MS, 0);
    }
}

static void say_goodbye(struct gs_stream_server *server) {
    server->saying_goodbye = true;
    gs_sessions_stop(server->sessions);
    gs_sessions_visit(server->sessions, UINT32_MAX, end_for_shutdown);
    server->finish_ms = gs_mono_ms() + FINISH_MS;
    await_requests(&server->end);
}

static void on_nudge(uv_async_t *nudge) {
    struct gs_stream_server *server = nudge->data;
    if (atomic_load(&server->stopping) && !server->saying_goodbye) {
        say_goodbye(server);
    }
}

/* A client asks for an upgrade. */
static int admit(struct gs_stream_server *server, struct lws *wsi) {
    struct gs_websocket *connection = malloc(sizeof *connection);
    if (connection == NULL) {
        return -1;
    }
    *connection = (struct gs_websocket){.wsi = wsi, .quiet_since_ms = gs_mono_ms()};
    if (gs_handshake_admit(connection, server->sessions, gs_service_shard(server->service), server->port) != 0) {
        gs_websocket_free(connection);
        return -1;
    }
    int size = SEND_BUFFER;
    (void)setsockopt(lws_get_socket_fd(wsi), SOL_SOCKET, SO_SNDBUF, &size, sizeof size);
    lws_set_opaque_user_data(wsi, connection);
    if (uv_is_active((uv_handle_t *)&server->tick) == 0) {
        uv_timer_start(&server->tick, on_tick, TICK_MS, 0);
    }
    return 0;
}

static int on_event(struct lws *wsi, enum lws_callback_reasons reason, void *user, void *in, size_t length) {
    struct gs_stream_server *server = lws_context_user(lws_get_context(wsi));
    struct gs_websocket *connection = lws_get_opaque_user_data(wsi);
    switch (reason) {
    case LWS_CALLBACK_HTTP:
        return gs_handshake_reject_http(wsi, gs_service_shard(server->service));
    case LWS_CALLBACK_HTTP_CONFIRM_UPGRADE:
        return gs_handshake_check_protocol(wsi, gs_service_shard(server->service), in);
    case LWS_CALLBACK_ADD_HEADERS:
        return gs_handshake_add_headers(wsi, gs_service_shard(server->service), in);
    case LWS_CALLBACK_FILTER_PROTOCOL_CONNECTION:
        return admit(server, wsi);
    case LWS_CALLBACK_RECEIVE:
        return gs_websocket_receive(connection, in, length);
    case LWS_CALLBACK_SERVER_WRITEABLE:
        wake(connection);
        return 0;
    case LWS_CALLBACK_WS_PEER_INITIATED_CLOSE: {
        int result = connection->close_sent ? -1 : 0; /* it answers ours */
        connection->close_code = LWS_CLOSE_STATUS_NORMAL;
        connection->close_sent = true;
        gs_session_cancel(connection->session);
        return result;
    }
    case LWS_CALLBACK_RECEIVE_PONG:
        connection->quiet_since_ms = gs_mono_ms();
        return 0;
    case LWS_CALLBACK_WSI_DESTROY:
        if (connection != NULL) {
            lws_set_opaque_user_data(wsi, NULL);
            take_out(server, connection);
            gs_websocket_free(connection);
        }
        if (server->saying_goodbye && gs_sessions_count(server->sessions) == 0 &&
            uv_is_active((uv_handle_t *)&server->end)) {
            uv_timer_start(&server->end, on_end, 0, 0);
        }
        return 0;
    default:
        return lws_callback_http_dummy(wsi, reason, user, in, length);
    }
}

/* The first one is the default. Without tx_packet_size, libwebsockets would split writes at rx_buffer_size. */
static const struct lws_protocols protocols[] = {
    {.name = GS_WEBSOCKET_PROTOCOL, .callback = on_event, .rx_buffer_size = READ_BYTES, .tx_packet_size = SEND_BUFFER},
    {.name = GS_WEBSOCKET_PROTOCOL_MSGPACK,
     .callback = on_event,
     .rx_buffer_size = READ_BYTES,
     .tx_packet_size = SEND_BUFFER},
    {0}};

static void *serve(void *context) {
    struct gs_stream_server *server = context;
    (void)uv_run(&server->loop, UV_RUN_DEFAULT);
    return NULL;
}

/* By itself libwebsockets hangs up on whoever has not answered a ping for five minutes: on every client that sleeps.
 * One that is gone is found out by TCP. */
static const lws_retry_bo_t patience = {.secs_since_valid_ping = 0, .secs_since_valid_hangup = 0};

/* `host` NULL: every address of both families, by one socket. libwebsockets takes two for the same if only the family
 * differs: it opens one of them, and fails when they are closed. */
static int listen_on(struct gs_stream_server *server, const char *host, bool ipv6, struct gs_problem *problem) {
    const struct lws_context_creation_info info = {
        .vhost_name = "globalstate",
        .iface = host,
        .port = server->port,
        .protocols = protocols,
        .options = LWS_SERVER_OPTION_FAIL_UPON_UNABLE_TO_BIND |
                   (!ipv6          ? LWS_SERVER_OPTION_DISABLE_IPV6
                    : host == NULL ? LWS_SERVER_OPTION_IPV6_V6ONLY_MODIFY
                                   : LWS_SERVER_OPTION_IPV6_V6ONLY_MODIFY | LWS_SERVER_OPTION_IPV6_V6ONLY_VALUE),
        .keepalive_timeout = 5,
        .timeout_secs = 10,
        .retry_and_idle_policy = &patience,
    };
    return lws_create_vhost(server->lws, &info) != NULL
               ? 0
               : gs_problem_set(problem, GS_EIO, NULL, "cannot listen for streams on port %u", server->port);
}

static int open_doors(struct gs_stream_server *server, const char *text, struct gs_problem *problem) {
    struct gs_listen where;
    struct gs_listen_sockets sockets = {-1, -1};
    char host[INET6_ADDRSTRLEN];
    int error = gs_listen_parse(text, &where, problem);
    if (error == 0 && !gs_service_authenticates(server->service) && !gs_listen_is_loopback(&where)) {
        error = gs_problem_set(problem, GS_EINVAL, NULL, "GS_AUTH=off requires a loopback address, not %s", text);
    }
    error = error == 0 ? gs_listen_open(&where, text, &sockets, problem) : error;
    if (error != 0) {
        return error;
    }
    gs_listen_close(&sockets); /* the port is free, and known if it was 0 */
    server->port = gs_listen_port(&where);
    bool ipv6 = where.ipv6.sin6_family != 0;
    if (ipv6 && !where.ipv4_hidden) {
        return listen_on(server, NULL, true, problem);
    }
    const void *address = ipv6 ? (const void *)&where.ipv6.sin6_addr : (const void *)&where.ipv4.sin_addr;
    inet_ntop(ipv6 ? AF_INET6 : AF_INET, address, host, sizeof host);
    bool any = !ipv6 && where.ipv4.sin_addr.s_addr == INADDR_ANY;
    return listen_on(server, any ? NULL : host, ipv6, problem);
}

static void init_loop(struct gs_stream_server *server) {
    uv_timer_t *timers[] = {&server->alarm, &server->tick, &server->end};
    uv_loop_init(&server->loop);
    uv_async_init(&server->loop, &server->nudge, on_nudge);
    server->nudge.data = server;
    uv_prepare_init(&server->loop, &server->work);
    server->work.data = server;
    uv_prepare_start(&server->work, on_work);
    for (size_t i = 0; i < sizeof timers / sizeof timers[0]; i++) {
        uv_timer_init(&server->loop, timers[i]);
        timers[i]->data = server;
    }
}

static int open_context(struct gs_stream_server *server, struct gs_problem *problem) {
    void *loops[] = {&server->loop}; /* its own one would catch the process's signals */
    const struct lws_context_creation_info info = {
        .port = CONTEXT_PORT_NO_LISTEN,
        .options = LWS_SERVER_OPTION_EXPLICIT_VHOSTS | LWS_SERVER_OPTION_LIBUV,
        .foreign_loops = loops,
        .pcontext = &server->lws,
        /* No limit of files of its own: it would look for each connection among all of them, every time. */
        .max_http_header_data2 = GS_WEBSOCKET_HEAD_MAX,
        .pt_serv_buf_size = GS_WEBSOCKET_HEAD_MAX,
        .ka_time = ALIVE_S,
        .ka_probes = ALIVE_PROBES,
        .ka_interval = ALIVE_PROBE_S,
        .user = server,
    };
    lws_set_log_level(0, NULL); /* libraries do not log */
    server->lws = lws_create_context(&info);
    return server->lws != NULL ? 0
                               : gs_problem_set(problem, GS_EIO, NULL,
                                                "libwebsockets did not start: is libwebsockets-evlib-uv installed?");
}

int gs_stream_server_start(const struct gs_stream_config *config, struct gs_stream_server **ret_server,
                           struct gs_problem *problem) {
    struct gs_stream_server *server = calloc(1, sizeof *server);
    if (server == NULL) {
        return gs_problem_set(problem, GS_ENOMEM, NULL, "out of memory for live streams");
    }
    server->service = config->service;
    server->ready_end = &server->ready;
    init_loop(server);
    const struct gs_sessions_config sessions = {
        .limit = config->clients, .notify = notify, .context = server, .wake = wake};
    server->sessions = gs_sessions_new(config->service, &sessions);
    int error = server->sessions != NULL ? open_context(server, problem)
                                         : gs_problem_set(problem, GS_ENOMEM, NULL, "out of memory for live streams");
    error = error == 0 ? open_doors(server, config->listen, problem) : error;
    if (error == 0) {
        server->has_thread = pthread_create(&server->thread, NULL, serve, server) == 0;
        error =
            server->has_thread ? 0 : gs_problem_set(problem, GS_ENOMEM, NULL, "cannot start a thread for live streams");
    }
    if (error != 0) {
        gs_stream_server_stop(server);
        return error;
    }
    *ret_server = server;
    return 0;
}

uint16_t gs_stream_server_port(const struct gs_stream_server *server) {
    return server->port;
}

void gs_stream_server_stop(struct gs_stream_server *server) {
    if (server == NULL) {
        return;
    }
    if (server->has_thread) {
        atomic_store(&server->stopping, true);
        uv_async_send(&server->nudge);
        pthread_join(server->thread, NULL);
    } else {
        gs_sessions_stop(server->sessions);
        finish(server);
        (void)uv_run(&server->loop, UV_RUN_DEFAULT);
    }
    lws_context_destroy(server->lws);
    (void)uv_loop_close(&server->loop);
    gs_sessions_free(server->sessions);
    gs_buffer_close(&server->scratch);
    free(server);
}
