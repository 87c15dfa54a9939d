#include "node/front/http/loop.h"

#include "node/front/http/exchange.h"
#include "node/front/http/link.h"
#include "node/front/http/session.h"

enum { TICK_MS = 100 /* the shortest time between two checks for expired waits */ };

/* Expires the waits of one kind that began at or before `begun_ms`. A wait that begins during the call is not among
 * them, so a client cannot keep the function running. */
static void expire_waits(struct gs_http_loop *loop, enum gs_http_wait wait, uint64_t begun_ms,
                         void (*end)(struct gs_http_connection *connection)) {
    struct gs_ring expired;
    struct gs_http_connection *connection = NULL;
    gs_ring_init(&expired, NULL);
    while ((connection = gs_ring_first(&loop->waiting[wait])) != NULL && connection->wait_since_ms <= begun_ms) {
        gs_ring_remove(&connection->wait);
        gs_ring_append(&expired, &connection->wait);
    }
    while ((connection = gs_ring_first(&expired)) != NULL) {
        gs_ring_remove(&connection->wait);
        end(connection);
    }
}

static void on_tick(uv_timer_t *tick) {
    struct gs_http_loop *loop = tick->data;
    const uint64_t now_ms = uv_now(&loop->uv);
    const bool gives_up = loop->stopping && now_ms - loop->stopping_since_ms >= GS_HTTP_DRAIN_MS;
    for (enum gs_http_wait wait = 0; wait < GS_HTTP_WAIT_KINDS; wait++) {
        if (gives_up) {
            expire_waits(loop, wait, now_ms, gs_http_session_abort);
        } else if (now_ms >= loop->server->limits_ms[wait]) {
            expire_waits(loop, wait, now_ms - loop->server->limits_ms[wait], gs_http_session_expire);
        }
    }
}

static void on_stop(void *context) {
    struct gs_http_loop *loop = context;
    loop->stopping = true;
    loop->stopping_since_ms = uv_now(&loop->uv);
    if (loop == loop->server->loops) {
        gs_http_acceptor_stop(&loop->server->acceptor);
        for (uint32_t i = 1; i < loop->server->loop_count; i++) {
            gs_message_post(&loop[i].stop);
        }
    }
    expire_waits(loop, GS_HTTP_WAIT_FIRST_HEAD, UINT64_MAX, gs_http_session_expire);
    expire_waits(loop, GS_HTTP_WAIT_NEXT_HEAD, UINT64_MAX, gs_http_session_expire);
}

static uint64_t waiting_since_ms(const struct gs_http_loop *loop, enum gs_http_wait wait) {
    const struct gs_http_connection *first = gs_ring_first(&loop->waiting[wait]);
    return first != NULL ? first->wait_since_ms : UINT64_MAX;
}

/* Brings the timer forward to the first expiry. A timer that has become too early is left to run. */
static void schedule_tick(struct gs_http_loop *loop) {
    uint64_t due_ms = loop->stopping ? 0 : UINT64_MAX;
    for (enum gs_http_wait wait = 0; wait < GS_HTTP_WAIT_KINDS; wait++) {
        const uint64_t since_ms = waiting_since_ms(loop, wait);
        if (since_ms != UINT64_MAX && since_ms + loop->server->limits_ms[wait] < due_ms) {
            due_ms = since_ms + loop->server->limits_ms[wait];
        }
    }
    const uint64_t now_ms = uv_now(&loop->uv);
    const uint64_t delay_ms = due_ms > now_ms + TICK_MS ? due_ms - now_ms : TICK_MS;
    if (due_ms != UINT64_MAX &&
        (uv_is_active((uv_handle_t *)&loop->tick) == 0 || delay_ms < uv_timer_get_due_in(&loop->tick))) {
        (void)uv_timer_start(&loop->tick, on_tick, delay_ms, 0);
    }
}

static void before_poll(uv_prepare_t *prepare) {
    struct gs_http_loop *loop = prepare->data;
    const uint64_t fresh_ms = waiting_since_ms(loop, GS_HTTP_WAIT_FIRST_HEAD);
    const uint64_t used_ms = waiting_since_ms(loop, GS_HTTP_WAIT_NEXT_HEAD);
    atomic_store_explicit(&loop->idle_since_ms, fresh_ms < used_ms ? fresh_ms : used_ms, memory_order_relaxed);
    schedule_tick(loop);
    if (loop->stopping && atomic_load(&loop->connection_count) == 0) {
        gs_http_links_stop(loop);
        gs_http_exchanges_free(loop);
        gs_queue_probe_close(&loop->probe);
        uv_close((uv_handle_t *)&loop->mailbox.poll, NULL);
        uv_close((uv_handle_t *)&loop->tick, NULL);
        uv_close((uv_handle_t *)&loop->before_poll, NULL);
    }
}

int gs_http_loop_open(struct gs_http_loop *loop, struct gs_http_server *server, struct gs_http_link *links,
                      uint32_t link_count) {
    if (uv_loop_init(&loop->uv) != 0) {
        return GS_EIO;
    }
    if (gs_mailbox_open(&loop->mailbox, &loop->uv) != 0) {
        (void)uv_loop_close(&loop->uv);
        return GS_EIO;
    }
    loop->server = server;
    loop->stop = (struct gs_message){.mailbox = &loop->mailbox, .deliver = on_stop, .context = loop};
    atomic_store(&loop->idle_since_ms, UINT64_MAX);
    for (int wait = 0; wait < GS_HTTP_WAIT_KINDS; wait++) {
        gs_ring_init(&loop->waiting[wait], NULL);
    }
    gs_ring_init(&loop->spare_exchanges, NULL);
    gs_http_links_start(loop, links, link_count);
    gs_queue_probe_open(&loop->probe, GS_QUEUE_HTTP, &loop->uv);
    (void)uv_timer_init(&loop->uv, &loop->tick);
    (void)uv_prepare_init(&loop->uv, &loop->before_poll);
    loop->tick.data = loop->before_poll.data = loop;
    (void)uv_prepare_start(&loop->before_poll, before_poll);
    return 0;
}

void gs_http_loop_run(struct gs_http_loop *loop) {
    (void)uv_run(&loop->uv, UV_RUN_DEFAULT);
}

void gs_http_loop_close(struct gs_http_loop *loop) {
    (void)uv_loop_close(&loop->uv);
    gs_mailbox_close(&loop->mailbox);
    gs_buffer_close(&loop->rendered);
}
