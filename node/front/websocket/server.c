#define _GNU_SOURCE /* pthread_setname_np */
#include "node/front/websocket/server.h"

#include "node/base/clock.h"
#include "node/base/system/queue_delay.h"
#include "node/base/system/wake.h"
#include "node/front/websocket/arrivals.h"
#include "node/front/websocket/connection.h"

#include <stdatomic.h>
#include <stdlib.h>

enum {
    TICK_MS = 1000,                /* between two ticks of one connection */
    TICK_CONNECTIONS = 256,        /* the connections that tick together, while all others wait */
    HANDSHAKES_PER_ITERATION = 32, /* then the open connections are served */
    FINISH_MS = 6000,              /* during a shutdown, for the requests in progress */
    REPLY_MS = 1000,               /* the further time for clients to respond to the close frame */
    POLL_MS = 5                    /* between checks for the end of a shutdown */
};

struct gs_stream_server {
    struct gs_websockets all;
    struct gs_arrivals arrivals;
    const struct gs_service *service;
    bool is_fenced; /* at the last tick */
    pthread_t thread;
    bool has_thread;
    atomic_bool must_stop;
    atomic_bool is_notified; /* `wake` has been signaled, and the loop has not run since */
    struct gs_wake wake;
    uv_prepare_t work; /* runs before each wait for events */
    uv_timer_t alarm;  /* only ends that wait */
    uv_timer_t tick;
    uv_timer_t shutdown;
    struct gs_queue_probe probe;
    uint64_t abort_ms; /* monotonic: when a shutdown stops waiting for clients; 0 before the shutdown */
};

static void notify(void *context) {
    struct gs_stream_server *server = context;
    if (!atomic_exchange(&server->is_notified, true)) {
        gs_wake_send(&server->wake);
    }
}

static void on_alarm(uv_timer_t *timer) {
    (void)timer;
}

/* All that one round of events has caused is done together: commands reach the core in one batch, and the messages of a
 * connection share a write. */
static void on_work(uv_prepare_t *work) {
    struct gs_stream_server *server = work->data;
    int64_t due_ms = gs_sessions_work(server->all.sessions);
    due_ms = gs_websockets_serve(&server->all) ? 0 : due_ms;
    if (due_ms >= 0) {
        uv_timer_start(&server->alarm, on_alarm, (uint64_t)due_ms, 0);
    }
}

static void on_tick(uv_timer_t *timer) {
    struct gs_stream_server *server = timer->data;
    const uint32_t count = gs_sessions_count(server->all.sessions);
    const uint32_t turns = count / TICK_CONNECTIONS < TICK_MS ? count / TICK_CONNECTIONS + 1 : TICK_MS;
    const bool was_fenced = server->is_fenced;
    server->is_fenced = gs_service_is_fenced(server->service);
    if (server->is_fenced && !was_fenced) { /* only once, because a client may have no other region */
        gs_sessions_visit(server->all.sessions, UINT32_MAX, gs_websocket_send_elsewhere);
    }
    gs_sessions_visit(server->all.sessions, count / turns + 1, gs_websocket_tick);
    if (count > 0) {
        uv_timer_start(timer, on_tick, TICK_MS / turns, 0);
    }
}

static void open_connections(struct gs_stream_server *server, uint32_t limit) {
    for (uint32_t i = 0; i < limit; i++) {
        struct gs_upgrade *upgrade = gs_arrivals_take(&server->arrivals);
        if (upgrade == NULL) {
            return;
        }
        gs_websocket_open(&server->all, upgrade);
        free(upgrade);
        if (uv_is_active((uv_handle_t *)&server->tick) == 0) {
            uv_timer_start(&server->tick, on_tick, TICK_MS, 0);
        }
    }
    notify(server);
}

/* The loop ends when it has no handles. */
static void close_handles(struct gs_stream_server *server) {
    uv_handle_t *handles[] = {(uv_handle_t *)&server->wake.poll, (uv_handle_t *)&server->work,
                              (uv_handle_t *)&server->alarm, (uv_handle_t *)&server->tick,
                              (uv_handle_t *)&server->shutdown};
    for (size_t i = 0; i < sizeof handles / sizeof handles[0]; i++) {
        uv_close(handles[i], NULL);
    }
    gs_queue_probe_close(&server->probe);
}

/* The loop runs until the core and the disk threads have returned every request. */
static void advance_shutdown(uv_timer_t *timer) {
    struct gs_stream_server *server = timer->data;
    struct gs_sessions *sessions = server->all.sessions;
    const uint64_t now_ms = gs_mono_ms();
    if (!gs_sessions_busy(sessions) && gs_sessions_count(sessions) == 0) {
        close_handles(server);
    } else if (now_ms >= server->abort_ms) {
        gs_sessions_visit(sessions, UINT32_MAX, gs_websocket_abort);
    } else if (!gs_sessions_busy(sessions) && now_ms + REPLY_MS < server->abort_ms) {
        server->abort_ms = now_ms + REPLY_MS;
    }
}

static void begin_shutdown(struct gs_stream_server *server) {
    gs_sessions_stop(server->all.sessions);
    gs_arrivals_stop(&server->arrivals);
    open_connections(server, UINT32_MAX); /* rejects them */
    gs_sessions_visit(server->all.sessions, UINT32_MAX, gs_websocket_shut_down);
    server->abort_ms = gs_mono_ms() + FINISH_MS + REPLY_MS;
    uv_timer_start(&server->shutdown, advance_shutdown, 0, POLL_MS);
}

static void on_wake(uv_poll_t *poll, int status, int events) {
    struct gs_stream_server *server = poll->data;
    (void)status, (void)events;
    gs_wake_heard(&server->wake);
    atomic_store(&server->is_notified, false);
    open_connections(server, HANDSHAKES_PER_ITERATION);
    if (atomic_load(&server->must_stop) && server->abort_ms == 0) {
        begin_shutdown(server);
    }
}

static int accept_upgrade(void *context, const struct gs_upgrade *upgrade, struct gs_problem *problem) {
    struct gs_stream_server *server = context;
    const int error = gs_arrivals_add(&server->arrivals, upgrade, problem);
    if (error == 0) {
        notify(server);
    }
    return error;
}

struct gs_upgrade_handler gs_stream_server_handler(struct gs_stream_server *server) {
    return (struct gs_upgrade_handler){.accept = accept_upgrade, .context = server};
}

static void *run_loop(void *context) {
    struct gs_stream_server *server = context;
    (void)pthread_setname_np(pthread_self(), "websocket");
    (void)uv_run(&server->all.loop, UV_RUN_DEFAULT);
    return NULL;
}

static bool open_loop(struct gs_stream_server *server) {
    uv_loop_t *loop = &server->all.loop;
    uv_timer_t *timers[] = {&server->alarm, &server->tick, &server->shutdown};
    if (uv_loop_init(loop) != 0) {
        return false;
    }
    if (gs_wake_open(&server->wake, loop, on_wake) != 0) {
        (void)uv_loop_close(loop);
        return false;
    }
    (void)uv_loop_configure(loop, UV_METRICS_IDLE_TIME); /* always 0 */
    gs_queue_probe_open(&server->probe, GS_QUEUE_WEBSOCKET, loop);
    uv_prepare_init(loop, &server->work);
    server->wake.poll.data = server->work.data = server;
    uv_prepare_start(&server->work, on_work);
    for (size_t i = 0; i < sizeof timers / sizeof timers[0]; i++) {
        uv_timer_init(loop, timers[i]);
        timers[i]->data = server;
    }
    return true;
}

int gs_stream_server_start(struct gs_service *service, uint32_t clients, struct gs_stream_server **ret_server,
                           struct gs_problem *problem) {
    struct gs_stream_server *server = calloc(1, sizeof *server);
    if (!open_loop(server)) {
        free(server);
        return gs_problem_set(problem, GS_EIO, NULL, "cannot create an event loop for live streams");
    }
    const struct gs_sessions_config sessions = {.limit = clients,
                                                .notify = notify,
                                                .context = server,
                                                .wake = gs_websocket_wake,
                                                .replace = gs_websocket_replace};
    gs_arrivals_open(&server->arrivals);
    TAILQ_INIT(&server->all.ready);
    server->service = service;
    server->all.shard = gs_service_shard(service);
    server->all.sessions = gs_sessions_new(service, &sessions);
    server->has_thread = server->all.sessions != NULL && pthread_create(&server->thread, NULL, run_loop, server) == 0;
    if (!server->has_thread) {
        close_handles(server);
        (void)uv_run(&server->all.loop, UV_RUN_DEFAULT);
        gs_stream_server_free(server);
        return gs_problem_set(problem, GS_ENOMEM, NULL, "cannot start a thread for live streams");
    }
    *ret_server = server;
    return 0;
}

void gs_stream_server_stop(struct gs_stream_server *server) {
    if (server != NULL && server->has_thread) {
        atomic_store(&server->must_stop, true);
        notify(server);
        pthread_join(server->thread, NULL);
        server->has_thread = false;
    }
}

void gs_stream_server_free(struct gs_stream_server *server) {
    if (server == NULL) {
        return;
    }
    gs_stream_server_stop(server);
    gs_sessions_free(server->all.sessions);
    (void)uv_loop_close(&server->all.loop);
    gs_wake_end(&server->wake);
    gs_arrivals_close(&server->arrivals);
    gs_frame_codec_close(&server->all.codec);
    gs_buffer_close(&server->all.scratch);
    free(server);
}
