#include "node/front/websocket/server.h"

#include "node/base/clock.h"
#include "node/base/system/process.h"
#include "node/front/http/listen.h"
#include "node/runtime/gateway/news.h"
#include "node/service/access/address.h"
#include "node/service/access/audit_reason.h"
#include "node/service/access/client.h"
#include "node/service/live/session.h"
#include "node/service/request/problem.h"
#include "node/service/request/text.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <uv.h>

enum {
    TICK_MS = 1000,
    GOODBYE_MS = 1000,   /* for clients to answer */
    DRAINED = 256,       /* clients that are written to before others are listened to */
    REST_MS = 50,        /* without news: the cut of the log is given back */
    SEND_BUFFER = 65536, /* what the system keeps for a client that does not read */
    HEAD_MAX = 16384,
    ALIVE_S = 60,
    ALIVE_PROBES = 4,
    ALIVE_PROBE_S = 15 /* of TCP: finds out that a silent client is gone */
};

static const char protocol_name[] = "globalstate";

struct gs_stream_server {
    uv_loop_t loop;
    struct lws_context *lws; /* NULL again when it has closed everything */
    struct gs_service *http;
    struct gs_hub hub;
    pthread_t thread;
    bool has_thread;
    atomic_bool stopping;
    atomic_bool told; /* there is news */
    bool saying_goodbye;
    uint32_t clients_max;
    uint16_t port;
    uv_async_t nudge; /* by other threads */
    uv_timer_t turn, tick, rest, drain, end;
    struct gs_session *ready, **ready_end; /* who may have something to hear, in order */
    struct gs_buffer scratch;
};

static void on_drain(uv_timer_t *timer);
static void on_turn(uv_timer_t *timer);

static void heard(void *context) {
    struct gs_stream_server *server = context;
    if (!atomic_exchange(&server->told, true)) {
        uv_async_send(&server->nudge);
    }
}

/* Who has something to hear is written to without asking first whether its socket takes it: that would be more calls of
 * the system than the message itself. */
static void wake(void *owner) {
    struct gs_session *session = owner;
    struct gs_stream_server *server = lws_context_user(lws_get_context(session->wsi));
    if (session->link == NULL) {
        session->next = NULL;
        session->link = server->ready_end;
        *server->ready_end = session;
        server->ready_end = &session->next;
    }
    if (!uv_is_active((uv_handle_t *)&server->drain)) {
        uv_timer_start(&server->drain, on_drain, 0, 0);
    }
}

static void take_out(struct gs_stream_server *server, struct gs_session *session) {
    if (session->link != NULL) {
        *session->link = session->next;
        if (session->next != NULL) {
            session->next->link = session->link;
        } else {
            server->ready_end = session->link;
        }
        session->link = NULL;
    }
}

static void turn_soon(struct gs_stream_server *server) {
    if (server->hub.waiting > 0 && !uv_is_active((uv_handle_t *)&server->turn)) {
        uv_timer_start(&server->turn, on_turn, 0, 0);
    }
}

static void on_drain(uv_timer_t *timer) {
    struct gs_stream_server *server = timer->data;
    for (int i = 0; i < DRAINED && server->ready != NULL; i++) {
        struct gs_session *session = server->ready;
        take_out(server, session);
        if (gs_session_write(session, false, &server->scratch) != 0) {
            lws_set_timeout(session->wsi, PENDING_TIMEOUT_CLOSE_SEND, LWS_TO_KILL_ASYNC);
        }
    }
    if (server->ready != NULL) {
        uv_timer_start(timer, on_drain, 0, 0);
    }
    turn_soon(server);
}

static void on_rest(uv_timer_t *timer) {
    struct gs_stream_server *server = timer->data;
    gs_tail_rest(&server->hub.tail);
}

static void on_turn(uv_timer_t *timer) {
    struct gs_stream_server *server = timer->data;
    atomic_store(&server->told, false);
    uint32_t again_ms = gs_hub_turn(&server->hub);
    if (again_ms > 0) {
        uv_timer_start(timer, on_turn, again_ms, 0);
    }
    uv_timer_start(&server->rest, on_rest, REST_MS, 0);
}

static void on_tick(uv_timer_t *timer) {
    struct gs_stream_server *server = timer->data;
    uint64_t wall_ms = gs_wall_ms();
    uint64_t mono_ms = gs_mono_ms();
    for (struct gs_client *client = server->hub.clients; client != NULL; client = client->next) {
        gs_session_tick(client->owner, wall_ms, mono_ms);
    }
}

/* The loop ends when nothing is left in it. */
static void finish(struct gs_stream_server *server) {
    uv_handle_t *handles[] = {(uv_handle_t *)&server->nudge, (uv_handle_t *)&server->turn,
                              (uv_handle_t *)&server->tick,  (uv_handle_t *)&server->rest,
                              (uv_handle_t *)&server->drain, (uv_handle_t *)&server->end};
    for (size_t i = 0; i < sizeof handles / sizeof handles[0]; i++) {
        uv_close(handles[i], NULL);
    }
    lws_context_destroy(server->lws);
}

static void on_end(uv_timer_t *timer) {
    finish(timer->data);
}

static void say_goodbye(struct gs_stream_server *server) {
    server->saying_goodbye = true;
    for (struct gs_client *client = server->hub.clients; client != NULL; client = client->next) {
        gs_session_end(client->owner, LWS_CLOSE_STATUS_GOINGAWAY, "shutting_down");
    }
    uv_timer_start(&server->end, on_end, server->hub.client_count == 0 ? 0 : GOODBYE_MS, 0);
}

static void on_nudge(uv_async_t *nudge) {
    struct gs_stream_server *server = nudge->data;
    if (atomic_load(&server->stopping) && !server->saying_goodbye) {
        say_goodbye(server);
    }
    if (atomic_load(&server->told) && !uv_is_active((uv_handle_t *)&server->turn)) { /* else it comes soon */
        on_turn(&server->turn);
    }
}

/* Instead of an upgrade; the connection is closed. */
static int answer(struct lws *wsi, const struct gs_fault *fault) {
    struct gs_buffer body = {0};
    struct gs_buffer text = {0};
    uint8_t room[LWS_PRE] = {0};
    struct gs_fault_info info = gs_fault_info(fault->problem.code);
    gs_fault_write(fault, NULL, &body);
    gs_buffer_append(&text, room, sizeof room);
    gs_buffer_printf(&text,
                     "HTTP/1.1 %d %s\r\nContent-Type: application/problem+json\r\nContent-Length: %zu\r\n"
                     "%sConnection: close\r\n\r\n",
                     info.status, info.name, body.length,
                     info.status == 401   ? "WWW-Authenticate: Bearer\r\n"
                     : info.status == 426 ? "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                                          : "");
    gs_buffer_append(&text, body.bytes, body.length);
    if (text.failed == 0) {
        (void)lws_write(wsi, text.bytes + LWS_PRE, text.length - LWS_PRE, LWS_WRITE_HTTP_HEADERS);
    }
    gs_buffer_close(&body);
    gs_buffer_close(&text);
    return -1;
}

static int refuse_request(struct lws *wsi) {
    struct gs_fault fault = {0};
    (void)gs_problem_set(
        &fault.problem, GS_EROUTE, NULL,
        "this port serves only WebSocket connections, at /stream (STREAM_ADDR); the REST API is at SERVER_ADDR");
    return answer(wsi, &fault);
}

static int check_path(struct lws *wsi, struct gs_fault *fault) {
    char path[16] = "";
    return lws_hdr_copy(wsi, path, sizeof path, WSI_TOKEN_GET_URI) > 0 && strcmp(path, "/stream") == 0
               ? 0
               : gs_fault_set(fault, GS_EROUTE);
}

static bool offers_our_protocol(const char *list) {
    size_t length = 0;
    for (const char *at = list; *(at += strspn(at, ", \t")) != '\0'; at += length) {
        length = strcspn(at, ", \t");
        if (length == strlen(protocol_name) && memcmp(at, protocol_name, length) == 0) {
            return true;
        }
    }
    return false;
}

/* libwebsockets would accept any version, and hang up without an answer on an unknown subprotocol. */
static int confirm_upgrade(struct lws *wsi, const char *wanted) {
    struct gs_fault fault = {0};
    char text[HEAD_MAX] = "";
    if (strcasecmp(wanted, "websocket") != 0) {
        return refuse_request(wsi);
    }
    if (lws_hdr_copy(wsi, text, sizeof text, WSI_TOKEN_VERSION) <= 0 || strcmp(text, "13") != 0) {
        (void)gs_problem_set(&fault.problem, GS_EUPGRADE, "Sec-WebSocket-Version", "must be 13");
    } else if (lws_hdr_copy(wsi, text, sizeof text, WSI_TOKEN_PROTOCOL) > 0 && !offers_our_protocol(text)) {
        (void)gs_problem_set(&fault.problem, GS_EREQUEST, "Sec-WebSocket-Protocol",
                             "the only supported subprotocol is %s, and it is optional", protocol_name);
    }
    return fault.problem.code != 0 ? answer(wsi, &fault) : 0;
}

static int read_reason(const struct gs_session *session, const struct gs_principal *principal, struct gs_arena *arena,
                       struct gs_slice *ret_reason, struct gs_fault *fault) {
    static const char name[] = "audit-reason:"; /* as libwebsockets stores the name of a header that it does not know */
    char text[HEAD_MAX];
    int length = lws_hdr_custom_copy(session->wsi, text, sizeof text, name, sizeof name - 1);
    struct gs_slice value = length >= 0 ? gs_slice_trim(gs_slice_make(text, (size_t)length)) : (struct gs_slice){0};
    return gs_audit_reason_accept(session->http, principal, value, arena, ret_reason, fault);
}

/* Who is let in becomes a client of the hub. */
static int let_in(struct gs_stream_server *server, struct gs_session *session, struct gs_arena *arena,
                  struct gs_slice *ret_reason, struct gs_fault *fault) {
    struct gs_principal principal = {0};
    int error = check_path(session->wsi, fault);
    error = error == 0 ? gs_session_admit(session, &principal, fault) : error;
    error = error == 0 ? read_reason(session, &principal, arena, ret_reason, fault) : error;
    if (error == 0 && (server->hub.client_count >= server->clients_max || server->saying_goodbye)) {
        error = gs_problem_set(&fault->problem, GS_EOVERLOADED, NULL, "the limit of %u connected clients is reached",
                               (unsigned)server->clients_max);
    }
    if (error == 0) {
        session->client = gs_hub_join(&server->hub, &principal, session);
        error = session->client == NULL ? gs_fault_set(fault, GS_ENOMEM) : 0;
    }
    gs_principal_close(&principal);
    return error;
}

/* Who was let in, or not, is in the audit log, as reads and refusals over HTTP are. */
static void note_in_audit(const struct gs_stream_server *server, const struct gs_session *session,
                          struct gs_slice reason, const struct gs_fault *fault) {
    static const char action[] = "GET /stream";
    struct gs_fault_info info = gs_fault_info(fault->problem.code);
    char address[INET6_ADDRSTRLEN] = "";
    bool refused = fault->problem.code != 0;
    char forwarded[HEAD_MAX];
    (void)lws_get_peer_simple(session->wsi, address, sizeof address);
    bool is_forwarded = lws_hdr_copy(session->wsi, forwarded, sizeof forwarded, WSI_TOKEN_X_FORWARDED_FOR) > 0;
    struct in6_addr client =
        gs_client_address_behind(&server->http->trusted_proxies, address, is_forwarded ? forwarded : NULL);
    gs_client_address_text(&client, address);
    const struct gs_audit_entry entry = {
        .kind = refused ? GS_AUDIT_REFUSAL : GS_AUDIT_READ,
        .time_ms = gs_wall_ms(),
        .subject = session->client != NULL ? session->client->principal.subject : (struct gs_slice){0},
        .address = gs_slice_make(address, strlen(address)),
        .action = gs_slice_make(action, sizeof action - 1),
        .target = gs_slice_make("/stream", 7),
        .status = refused ? info.status : 101,
        .code = refused ? gs_slice_make(info.name, strlen(info.name)) : (struct gs_slice){0},
        .reason = reason,
    };
    gs_audit_add(server->http->audit, &entry);
}

/* A client asks for an upgrade. */
static int admit(struct gs_stream_server *server, struct lws *wsi) {
    struct gs_fault fault = {0};
    struct gs_session *session = calloc(1, sizeof *session);
    if (session == NULL) {
        return -1;
    }
    *session =
        (struct gs_session){.wsi = wsi, .http = server->http, .hub = &server->hub, .quiet_since_ms = gs_mono_ms()};
    struct gs_arena arena = {0};
    struct gs_slice reason = {0};
    int error = let_in(server, session, &arena, &reason, &fault);
    note_in_audit(server, session, reason, &fault);
    gs_arena_close(&arena);
    if (error != 0) {
        gs_session_close(session);
        return answer(wsi, &fault);
    }
    int size = SEND_BUFFER;
    (void)setsockopt(lws_get_socket_fd(wsi), SOL_SOCKET, SO_SNDBUF, &size, sizeof size);
    lws_set_opaque_user_data(wsi, session);
    return 0;
}

static int on_event(struct lws *wsi, enum lws_callback_reasons reason, void *user, void *in, size_t length) {
    struct gs_stream_server *server = lws_context_user(lws_get_context(wsi));
    struct gs_session *session = lws_get_opaque_user_data(wsi);
    int result = 0;
    switch (reason) {
    case LWS_CALLBACK_HTTP:
        return refuse_request(wsi);
    case LWS_CALLBACK_HTTP_CONFIRM_UPGRADE:
        return confirm_upgrade(wsi, in);
    case LWS_CALLBACK_FILTER_PROTOCOL_CONNECTION:
        return admit(server, wsi);
    case LWS_CALLBACK_RECEIVE:
        result = gs_session_receive(session, in, length);
        break;
    case LWS_CALLBACK_SERVER_WRITEABLE:
        result = gs_session_write(session, true, &server->scratch);
        break;
    case LWS_CALLBACK_WS_PEER_INITIATED_CLOSE:
        result = session->close_code != 0 ? -1 : 0; /* it answers ours */
        session->close_code = LWS_CLOSE_STATUS_NORMAL;
        session->close_sent = true;
        return result;
    case LWS_CALLBACK_RECEIVE_PONG:
        session->quiet_since_ms = gs_mono_ms();
        return 0;
    case LWS_CALLBACK_WSI_DESTROY:
        if (session != NULL) {
            lws_set_opaque_user_data(wsi, NULL);
            take_out(server, session);
            gs_session_close(session);
        }
        if (server->saying_goodbye && server->hub.client_count == 0 && uv_is_active((uv_handle_t *)&server->end)) {
            uv_timer_start(&server->end, on_end, 0, 0);
        }
        return 0;
    default:
        return lws_callback_http_dummy(wsi, reason, user, in, length);
    }
    turn_soon(server);
    return result;
}

static const struct lws_protocols protocols[] = {{.name = protocol_name, .callback = on_event}, {0}};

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
    if (error == 0 && server->http->auth_off && !gs_listen_is_loopback(&where)) {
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
    uv_timer_t *timers[] = {&server->turn, &server->tick, &server->rest, &server->drain, &server->end};
    uv_loop_init(&server->loop);
    uv_async_init(&server->loop, &server->nudge, on_nudge);
    server->nudge.data = server;
    for (size_t i = 0; i < sizeof timers / sizeof timers[0]; i++) {
        uv_timer_init(&server->loop, timers[i]);
        timers[i]->data = server;
    }
    uv_timer_start(&server->tick, on_tick, TICK_MS, TICK_MS);
}

static int open_context(struct gs_stream_server *server, struct gs_problem *problem) {
    void *loops[] = {&server->loop}; /* its own one would catch the process's signals */
    const struct lws_context_creation_info info = {
        .port = CONTEXT_PORT_NO_LISTEN,
        .options = LWS_SERVER_OPTION_EXPLICIT_VHOSTS | LWS_SERVER_OPTION_LIBUV,
        .foreign_loops = loops,
        .pcontext = &server->lws,
        /* No limit of files of its own: it would look for each connection among all of them, every time. */
        .max_http_header_data2 = HEAD_MAX,
        .pt_serv_buf_size = HEAD_MAX,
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
    server->http = config->http;
    server->clients_max = config->clients;
    server->ready_end = &server->ready;
    init_loop(server);
    int error = gs_hub_open(&server->hub, config->http->gateway, config->http->region, wake);
    error = error == 0 ? open_context(server, problem)
                       : gs_problem_set(problem, error, NULL, "out of memory for live streams");
    error = error == 0 ? open_doors(server, config->listen, problem) : error;
    if (error == 0) {
        gs_news_listen(gs_gateway_news(config->http->gateway), heard, server);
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
        gs_news_listen(gs_gateway_news(server->http->gateway), NULL, NULL);
        atomic_store(&server->stopping, true);
        uv_async_send(&server->nudge);
        pthread_join(server->thread, NULL);
    } else {
        finish(server);
        (void)uv_run(&server->loop, UV_RUN_DEFAULT);
    }
    lws_context_destroy(server->lws);
    (void)uv_loop_close(&server->loop);
    gs_hub_close(&server->hub);
    gs_buffer_close(&server->scratch);
    free(server);
}
