#include "node/front/websocket/connection.h"

#include "node/base/clock.h"
#include "node/front/liveness.h"
#include "node/front/websocket/backlog.h"
#include "node/front/websocket/handshake.h"

#include <errno.h>
#include <linux/sockios.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum {
    PING_MS = 25000,               /* proxies drop connections that are idle for a minute */
    CONNECTIONS_PER_TURN = 256,    /* then the loop reads again */
    READS_PER_TURN = 64,           /* then their responses are sent; a read can cause a response and a change */
    WRITE_BYTES = 32768,           /* a write ends with the message that exceeds this size */
    SCRATCH_MAX = 4 * WRITE_BYTES, /* a larger buffer is freed after use */
    SEND_BUFFER = 65536,           /* bytes that the kernel keeps for a client that does not read */
    CONTROL_BYTES_MAX = 4096,      /* the limit for unsent pongs; RFC 6455 section 5.5.3 requires only the latest one */
    REPLY_MS = 5000                /* for the client's reply to the close frame */
};

/* The times after which a closing connection rejects the requests that still wait, and sends its close frame. */
struct grace {
    uint32_t reject_ms, close_ms;
};

static const struct grace node_closes = {.reject_ms = 4000, .close_ms = 5000};
static const struct grace client_closes = {.reject_ms = 10000, .close_ms = 45000};

/* All times are monotonic. */
struct gs_websocket {
    struct gs_websockets *all;
    struct gs_session *session;
    int socket;
    int polled_events;
    uv_poll_t poll;
    TAILQ_ENTRY(gs_websocket) of_ready;
    bool is_ready;
    bool is_aborted;

    enum {
        INPUT_OPEN,
        INPUT_PAUSED,  /* the session was full; `unread` and the decoder may hold messages */
        INPUT_INVALID, /* bytes are discarded until the client closes, so that no reset destroys the close frame */
        INPUT_CLOSED   /* the client's close frame has arrived */
    } input;
    struct gs_frame_decoder decoder;
    struct gs_buffer unread;
    bool has_more_input; /* the last read has filled the buffer */
    struct gs_socket_backlog backlog;

    bool is_broken;           /* output is discarded, but the bytes that have arrived can still be read */
    struct gs_buffer control; /* pings and pongs for the next write */
    struct gs_buffer unsent;  /* the part of the last write that the socket did not take */
    size_t unsent_offset;
    uint64_t active_ms; /* the time of the last frame in either direction */
    uint64_t liveness_ms;

    int close_code;           /* 0 while the connection is open */
    const char *close_reason; /* static */
    bool close_sent;
    uint64_t reject_ms, close_ms, abort_ms; /* UINT64_MAX while the connection is open */
};

static uint64_t earlier(uint64_t a, uint64_t b) {
    return a < b ? a : b;
}

void gs_websocket_wake(void *owner) {
    struct gs_websocket *connection = owner;
    if (!connection->is_ready) {
        connection->is_ready = true;
        TAILQ_INSERT_TAIL(&connection->all->ready, connection, of_ready);
    }
}

void gs_websocket_abort(void *owner) {
    struct gs_websocket *connection = owner;
    connection->is_aborted = true;
    gs_session_cancel(connection->session);
    gs_websocket_wake(connection);
}

static void free_connection(uv_handle_t *poll) {
    free(poll->data);
}

static void destroy(struct gs_websocket *connection) {
    struct gs_websockets *all = connection->all;
    gs_session_close(connection->session);
    if (connection->is_ready) {
        TAILQ_REMOVE(&all->ready, connection, of_ready);
    }
    gs_frame_decoder_close(&connection->decoder);
    gs_buffer_close(&connection->unread);
    gs_buffer_close(&connection->control);
    gs_buffer_close(&connection->unsent);
    uv_close((uv_handle_t *)&connection->poll, free_connection);
    (void)recv(connection->socket, all->received, sizeof all->received, 0); /* unread bytes would cause a reset */
    (void)close(connection->socket);
}

static void limit_time(struct gs_websocket *connection, struct grace grace) {
    const uint64_t now_ms = gs_mono_ms();
    connection->reject_ms = earlier(connection->reject_ms, now_ms + grace.reject_ms);
    connection->close_ms = earlier(connection->close_ms, now_ms + grace.close_ms);
    connection->abort_ms = earlier(connection->abort_ms, connection->close_ms + REPLY_MS);
    gs_websocket_wake(connection);
}

static void begin_close(struct gs_websocket *connection, int code, const char *reason, struct grace grace) {
    if (connection->close_code == 0) {
        connection->close_code = code;
        connection->close_reason = reason;
        gs_session_end(connection->session);
    }
    limit_time(connection, grace);
}

void gs_websocket_shut_down(void *owner) {
    begin_close(owner, GS_CLOSE_GOING_AWAY, "shutting_down", node_closes);
}

void gs_websocket_send_elsewhere(void *owner) {
    struct gs_websocket *connection = owner;
    if (gs_session_has_listened(connection->session)) {
        begin_close(connection, GS_CLOSE_GOING_AWAY, "fenced", node_closes);
    }
}

/* A client may close its socket directly after its close frame, which can still be among the unread bytes. */
static void mark_broken(struct gs_websocket *connection) {
    if (!connection->is_broken && connection->session != NULL) {
        gs_session_leave(connection->session);
        limit_time(connection, client_closes);
    }
    connection->is_broken = true;
}

/* Returns the number of bytes that need not be kept. */
static size_t transmit(struct gs_websocket *connection, const uint8_t *bytes, size_t length) {
    const ssize_t sent = connection->is_broken ? 0 : send(connection->socket, bytes, length, MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN && errno != EINTR) {
        mark_broken(connection);
    }
    return connection->is_broken ? length : sent > 0 ? (size_t)sent : 0;
}

static void flush(struct gs_websocket *connection) {
    struct gs_buffer *unsent = &connection->unsent;
    if (unsent->length == 0) {
        return;
    }
    connection->unsent_offset +=
        transmit(connection, unsent->bytes + connection->unsent_offset, unsent->length - connection->unsent_offset);
    if (connection->unsent_offset == unsent->length) {
        connection->unsent_offset = 0;
        gs_buffer_close(unsent);
    }
}

/* Sends the scratch buffer and empties it. Nothing may follow a lost message, so a failed buffer aborts. */
static void send_scratch(struct gs_websocket *connection) {
    struct gs_buffer *scratch = &connection->all->scratch;
    if (scratch->failed == 0 && scratch->length > 0) {
        const size_t sent = transmit(connection, scratch->bytes, scratch->length);
        if (sent < scratch->length) {
            gs_buffer_append(&connection->unsent, scratch->bytes + sent, scratch->length - sent);
        }
        connection->active_ms = uv_now(&connection->all->loop);
    }
    connection->is_aborted = connection->is_aborted || scratch->failed != 0;
    if (scratch->failed != 0 || scratch->capacity > SCRATCH_MAX) {
        gs_buffer_close(scratch);
    }
    scratch->length = 0;
}

static void queue_control(struct gs_websocket *connection, enum gs_opcode opcode, struct gs_slice payload) {
    if (connection->control.length > CONTROL_BYTES_MAX) {
        connection->control.length = 0;
    }
    gs_frame_encode(&connection->all->codec, opcode, payload, &connection->control);
    gs_websocket_wake(connection);
}

static void deliver(struct gs_websocket *connection, struct gs_slice message) {
    if (gs_session_receive(connection->session, message) == GS_ETOOBIG) {
        begin_close(connection, GS_CLOSE_TOO_LARGE, "a message other than a request can have at most 64 KiB",
                    node_closes);
    }
}

static void handle_event(struct gs_websocket *connection, const struct gs_frame_event *event) {
    if (event->kind == GS_FRAME_MESSAGE && connection->close_code == 0) {
        deliver(connection, event->payload);
    } else if (event->kind == GS_FRAME_PING) {
        queue_control(connection, GS_OPCODE_PONG, event->payload);
    } else if (event->kind == GS_FRAME_CLOSE) {
        connection->input = INPUT_CLOSED;
        gs_session_leave(connection->session);
        begin_close(connection, event->code, "", client_closes);
    } else if (event->kind == GS_FRAME_INVALID) {
        connection->input = INPUT_INVALID;
        gs_frame_decoder_close(&connection->decoder);
        begin_close(connection, event->code, event->reason, node_closes);
    }
}

/* A closing connection reads on, so that it receives the client's close frame. */
static bool must_pause(const struct gs_websocket *connection) {
    return connection->close_code == 0 && gs_session_is_full(connection->session);
}

static void pause_input(struct gs_websocket *connection, struct gs_slice rest) {
    connection->input = INPUT_PAUSED;
    gs_buffer_append(&connection->unread, rest.bytes, rest.length);
    gs_websocket_wake(connection);
}

static void decode(struct gs_websocket *connection, struct gs_slice bytes) {
    for (bool has_more = true; has_more && connection->input == INPUT_OPEN && !connection->is_aborted;) {
        if (must_pause(connection)) {
            pause_input(connection, bytes);
        } else {
            const size_t length = bytes.length;
            const struct gs_frame_event event = gs_frame_decode(&connection->all->codec, &connection->decoder, &bytes);
            connection->backlog.input -= (int64_t)(length - bytes.length);
            handle_event(connection, &event);
            has_more = event.kind != GS_FRAME_NEEDS_INPUT;
            if (has_more) {
                gs_session_note_input(connection->session, 0);
            }
        }
    }
}

static bool is_reading(const struct gs_websocket *connection) {
    return (connection->input == INPUT_OPEN || connection->input == INPUT_INVALID) && !connection->is_aborted;
}

static void receive(struct gs_websocket *connection) {
    struct gs_websockets *all = connection->all;
    const ssize_t length = recv(connection->socket, all->received, sizeof all->received, 0);
    connection->has_more_input = length == (ssize_t)sizeof all->received;
    if (length > 0) {
        connection->active_ms = uv_now(&all->loop);
        gs_session_note_input(connection->session, (size_t)length);
        decode(connection, gs_slice_make(all->received, (size_t)length));
    } else if (length == 0 || connection->is_broken || (errno != EAGAIN && errno != EINTR)) {
        gs_websocket_abort(connection);
    }
}

static bool serve(struct gs_websocket *connection);

/* A cached read is answered at once, while its socket and its response are in the processor's cache. After a stall, one
 * round of the loop has input from thousands of connections, so the other requests advance in between. */
static void on_socket(uv_poll_t *poll, int status, int events) {
    struct gs_websocket *connection = poll->data;
    struct gs_websockets *all = connection->all;
    if (status != 0 || (events & UV_PRIORITIZED) != 0) {
        mark_broken(connection);
    } else if ((events & UV_READABLE) != 0 && is_reading(connection)) {
        receive(connection);
        all->reads++;
    }
    if ((events & UV_WRITABLE) != 0) {
        gs_websocket_wake(connection);
    }
    if (connection->is_ready) {
        (void)serve(connection);
    }
    if (all->reads >= READS_PER_TURN) { /* the end of the round does what is left */
        (void)gs_sessions_work(all->sessions);
        (void)gs_websockets_serve(all);
    }
}

/* A connection that waits for nothing polls for UV_PRIORITIZED, because libuv reports errors only to an active poll. */
static void update_poll(struct gs_websocket *connection) {
    int events = (is_reading(connection) ? UV_READABLE : 0) | (connection->unsent.length > 0 ? UV_WRITABLE : 0);
    events = connection->is_broken ? 0 : events != 0 ? events : UV_PRIORITIZED;
    if (events != connection->polled_events) {
        connection->polled_events = events;
        (void)uv_poll_start(&connection->poll, events, on_socket);
    }
}

/* Handles the input that no event of the socket will announce. Returns true if there was any. */
static bool resume_input(struct gs_websocket *connection) {
    if (connection->input == INPUT_PAUSED && !must_pause(connection)) {
        struct gs_buffer unread = connection->unread;
        connection->unread = (struct gs_buffer){0};
        connection->input = INPUT_OPEN;
        decode(connection, gs_slice_make(unread.bytes, unread.length));
        gs_buffer_close(&unread);
        return true;
    }
    if (connection->is_broken && is_reading(connection)) {
        receive(connection);
        return true;
    }
    return false;
}

static void check_token(struct gs_websocket *connection, uint64_t wall_ms) {
    const char *reason = connection->close_code == 0 ? gs_session_check(connection->session, wall_ms) : NULL;
    if (reason != NULL) {
        begin_close(connection, GS_CLOSE_TOKEN, reason, node_closes);
    }
}

/* All frames of one iteration share one system call. */
static void send_frames(struct gs_websocket *connection) {
    struct gs_frame_codec *codec = &connection->all->codec;
    struct gs_buffer *out = &connection->all->scratch;
    struct gs_slice message = {0};
    int found = 1;
    check_token(connection, gs_machine_ms());
    if (connection->control.length > 0) {
        gs_buffer_append(out, connection->control.bytes, connection->control.length);
        gs_buffer_close(&connection->control);
    }
    if (gs_session_take_ping(connection->session)) {
        gs_frame_encode(codec, GS_OPCODE_PING, (struct gs_slice){0}, out);
    }
    while (out->length < WRITE_BYTES && (found = gs_session_next(connection->session, &message)) == 1) {
        gs_frame_encode(codec, connection->decoder.binary ? GS_OPCODE_BINARY : GS_OPCODE_TEXT, message, out);
        connection->backlog.output -= (int64_t)message.length;
    }
    if (found < 0) {
        out->failed = found;
    } else if (connection->close_code != 0 &&
               (gs_session_is_idle(connection->session) || gs_mono_ms() >= connection->close_ms)) {
        gs_frame_encode_close(codec, connection->close_code, connection->close_reason, out);
        gs_session_cancel(connection->session);
        connection->close_sent = true;
    } else if (found == 1) {
        gs_websocket_wake(connection);
    }
    send_scratch(connection);
}

static bool kernel_has_unsent(const struct gs_websocket *connection) {
    int bytes = 0;
    return ioctl(connection->socket, SIOCOUTQNSD, &bytes) == 0 && bytes > 0;
}

/* Call after the connection has been served. */
static void measure_backlog(struct gs_websocket *connection) {
    struct gs_socket_backlog *backlog = &connection->backlog;
    const size_t output = gs_session_response_bytes(connection->session);
    backlog->output = output > 0 ? backlog->output : 0; /* the queue's size includes its own headers */
    if (connection->close_code == 0 && !connection->is_broken &&
        gs_socket_backlog_report(backlog, &connection->all->loop)) {
        int bytes = 0;
        if (connection->has_more_input || connection->input == INPUT_PAUSED) {
            (void)ioctl(connection->socket, SIOCINQ, &bytes); /* after a failure, the sample is only smaller */
        }
        gs_socket_backlog_sample(backlog, &connection->all->loop, connection->unread.length + (size_t)bytes, output);
    }
    backlog->awaits_client = connection->unsent.length > 0 || gs_session_is_throttled(connection->session);
}

/* Takes a ready connection. Returns true if it has passed input to the session. */
static bool serve(struct gs_websocket *connection) {
    TAILQ_REMOVE(&connection->all->ready, connection, of_ready);
    connection->is_ready = false;
    flush(connection);
    if (connection->unsent.length == 0 && !connection->close_sent && !connection->is_aborted) {
        send_frames(connection);
    }
    gs_session_note_unsent(connection->session, connection->unsent.length);
    const bool has_sent_all = connection->close_sent && connection->unsent.length == 0;
    if (has_sent_all && connection->input == INPUT_CLOSED && kernel_has_unsent(connection)) {
        connection->input = INPUT_INVALID; /* a ping or pong to a closed socket would discard those responses */
    }
    if (connection->is_aborted || (has_sent_all && connection->input == INPUT_CLOSED)) {
        destroy(connection);
        return false;
    }
    if (has_sent_all && connection->input == INPUT_INVALID) {
        (void)shutdown(connection->socket, SHUT_WR);
    }
    const bool has_resumed = resume_input(connection);
    if (has_resumed && connection->is_broken) {
        gs_websocket_wake(connection);
    }
    measure_backlog(connection);
    update_poll(connection);
    return has_resumed;
}

bool gs_websockets_serve(struct gs_websockets *all) {
    bool has_resumed = false;
    all->reads = 0;
    for (int i = 0; i < CONNECTIONS_PER_TURN && !TAILQ_EMPTY(&all->ready); i++) {
        has_resumed = serve(TAILQ_FIRST(&all->ready)) || has_resumed;
    }
    return has_resumed || !TAILQ_EMPTY(&all->ready);
}

/* Without the reset, the kernel would keep the socket and its unsent bytes for minutes. */
static void give_up(struct gs_websocket *connection) {
    const struct linger reset = {.l_onoff = 1};
    (void)setsockopt(connection->socket, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    gs_websocket_abort(connection);
}

void gs_websocket_tick(void *owner) {
    struct gs_websocket *connection = owner;
    const uint64_t now_ms = gs_mono_ms();
    const uint64_t wall_ms = gs_machine_ms();
    check_token(connection, wall_ms);
    if (gs_liveness_is_dead(connection->socket, now_ms, &connection->liveness_ms)) {
        give_up(connection);
    } else if (now_ms >= connection->abort_ms) {
        gs_websocket_abort(connection);
    } else if (now_ms >= connection->reject_ms) {
        gs_session_reject_waiting(connection->session);
        gs_websocket_wake(connection);
    } else if (connection->close_code == 0) {
        gs_session_tick(connection->session, wall_ms);
        if (connection->input == INPUT_PAUSED) {
            gs_websocket_wake(connection);
        }
        if (uv_now(&connection->all->loop) - connection->active_ms >= PING_MS && connection->unsent.length == 0) {
            queue_control(connection, GS_OPCODE_PING, (struct gs_slice){0});
        }
    }
}

void gs_websocket_replace(void *owner) {
    struct gs_websocket *connection = owner;
    if (connection->unsent.length == 0 && !connection->close_sent) {
        gs_frame_encode_close(&connection->all->codec, GS_CLOSE_REPLACED, "replaced", &connection->unsent);
        flush(connection);
    }
    destroy(connection);
}

void gs_websocket_open(struct gs_websockets *all, const struct gs_upgrade *upgrade) {
    const int send_buffer = SEND_BUFFER;
    struct gs_websocket *connection = calloc(1, sizeof *connection);
    if (uv_poll_init(&all->loop, &connection->poll, upgrade->socket) != 0) {
        (void)close(upgrade->socket);
        free(connection);
        return;
    }
    connection->all = all;
    connection->socket = upgrade->socket;
    connection->poll.data = connection;
    connection->reject_ms = connection->close_ms = connection->abort_ms = UINT64_MAX;
    connection->session = gs_handshake_respond(all->sessions, upgrade, all->shard, connection,
                                               &connection->decoder.binary, &all->scratch);
    send_scratch(connection);
    if (connection->session == NULL) {
        destroy(connection);
        return;
    }
    connection->decoder.message_max = gs_session_message_max(connection->session);
    (void)setsockopt(connection->socket, SOL_SOCKET, SO_SNDBUF, &send_buffer, sizeof send_buffer);
    decode(connection, upgrade->unread);
    gs_websocket_wake(connection);
}
