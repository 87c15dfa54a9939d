#include "node/front/websocket/connection.h"

#include "node/base/clock.h"

#include <globalstate/codec.h>
#include <globalstate/text.h>

#include <stdlib.h>
#include <string.h>

enum {
    PING_MS = 25000,      /* proxies drop connections that are idle for a minute */
    DRAIN_MS = 5000,      /* for the responses of a connection that closes */
    CLOSE_TIMEOUT_S = 10, /* for those, and for the closing handshake */
    CLOSE_TOKEN = 4001,   /* the token is no longer accepted */
    CLOSE_REASON_MAX = 123,
    SCRATCH_MAX = 4 * GS_WEBSOCKET_WRITE_BYTES /* a larger buffer is freed after use */
};

enum opcode { TEXT = 1, BINARY = 2, CLOSE = 8, PING = 9 };

void gs_websocket_free(struct gs_websocket *connection) {
    gs_session_close(connection->session);
    gs_buffer_close(&connection->message);
    free(connection);
}

void gs_websocket_end(struct gs_websocket *connection, int code, const char *reason) {
    if (connection->close_code == 0) {
        connection->close_code = code;
        connection->close_reason = reason;
        connection->closing_since_ms = gs_mono_ms();
        gs_session_end(connection->session);
        lws_set_timeout(connection->wsi, PENDING_TIMEOUT_CLOSE_SEND, CLOSE_TIMEOUT_S);
        lws_callback_on_writable(connection->wsi);
    }
}

static bool stays_open(struct gs_websocket *connection, uint64_t wall_ms) {
    const char *reason = gs_session_check(connection->session, wall_ms);
    if (reason != NULL) {
        gs_websocket_end(connection, CLOSE_TOKEN, reason);
    }
    return connection->close_code == 0;
}

void gs_websocket_tick(struct gs_websocket *connection) {
    uint64_t wall_ms = gs_wall_ms();
    if (!stays_open(connection, wall_ms)) {
        lws_callback_on_writable(connection->wsi); /* the close frame may be overdue */
        return;
    }
    gs_session_tick(connection->session, wall_ms);
    if (gs_mono_ms() - connection->quiet_since_ms >= PING_MS && !connection->ping) {
        connection->ping = true;
        lws_callback_on_writable(connection->wsi);
    }
}

/* The close reason for a message that is not valid UTF-8. */
static const char *encoding_reason(struct gs_slice message) {
    const char *wide = gs_text_wide_encoding(message);
    if (wide == NULL) {
        return "messages must be UTF-8; this one may be Latin-1 or Windows-1252";
    }
    return strstr(wide, "16") != NULL ? "messages must be UTF-8, not UTF-16" : "messages must be UTF-8, not UTF-32";
}

/* A closing connection reads on, so that it receives the client's close frame. */
static void control_flow(struct gs_websocket *connection) {
    bool pauses = connection->close_code == 0 && gs_session_is_full(connection->session);
    if (pauses != connection->paused) {
        connection->paused = pauses;
        lws_rx_flow_control(connection->wsi, !pauses);
        if (!pauses) { /* libwebsockets delivers the input that it has buffered only after an event on a socket */
            lws_callback_on_writable(connection->wsi);
        }
    }
}

static int deliver(struct gs_websocket *connection, struct gs_slice message) {
    if (!connection->packed && !gs_utf8_valid(message.bytes, message.length)) {
        gs_websocket_end(connection, LWS_CLOSE_STATUS_INVALID_PAYLOAD, encoding_reason(message));
        return 0;
    }
    int error = gs_session_receive(connection->session, message);
    if (error == GS_ETOOBIG) {
        gs_websocket_end(connection, LWS_CLOSE_STATUS_MESSAGE_TOO_LARGE,
                         "a message other than a request can have at most 64 KiB");
        return 0;
    }
    control_flow(connection);
    return error;
}

int gs_websocket_receive(struct gs_websocket *connection, const void *bytes, size_t length) {
    struct gs_buffer *message = &connection->message;
    const size_t remaining = lws_remaining_packet_payload(connection->wsi);
    connection->quiet_since_ms = gs_mono_ms();
    if ((lws_frame_is_binary(connection->wsi) != 0) != connection->packed) {
        gs_websocket_end(connection, LWS_CLOSE_STATUS_UNACCEPTABLE_OPCODE,
                         connection->packed ? "messages must be binary frames" : "messages must be text frames");
    } else if (remaining > GS_SESSION_REQUEST_MAX || message->length + length + remaining > GS_SESSION_REQUEST_MAX) {
        gs_websocket_end(connection, LWS_CLOSE_STATUS_MESSAGE_TOO_LARGE,
                         "the message is too large: the body of a request can have at most 1 MiB");
    }
    if (connection->close_code != 0) {
        gs_buffer_close(message);
        return 0;
    }
    const bool is_last = lws_is_final_fragment(connection->wsi) && remaining == 0;
    if (is_last && message->length == 0) {
        return deliver(connection, gs_slice_make(bytes, length));
    }
    gs_buffer_append(message, bytes, length);
    if (!is_last || message->failed != 0) {
        return message->failed;
    }
    int error = deliver(connection, gs_slice_make(message->bytes, message->length));
    gs_buffer_close(message);
    return error;
}

/* RFC 6455 section 5.2. Frames are built here because libwebsockets makes a system call for each one. */
static void add_frame(struct gs_buffer *out, enum opcode opcode, struct gs_slice payload) {
    const size_t length_size = payload.length < 126 ? 0 : payload.length <= UINT16_MAX ? 2 : 8;
    gs_buffer_byte(out, (uint8_t)(0x80 | opcode));
    gs_buffer_byte(out, length_size == 0 ? (uint8_t)payload.length : length_size == 2 ? 126 : 127);
    for (size_t i = length_size; i > 0; i--) {
        gs_buffer_byte(out, (uint8_t)((uint64_t)payload.length >> (8 * (i - 1))));
    }
    gs_buffer_append(out, payload.bytes, payload.length);
}

/* On a libuv loop, libwebsockets would close the socket before it has sent its own close frame. The client's reply ends
 * the connection, or else the timeout that gs_websocket_end has set. */
static void add_close(struct gs_websocket *connection, struct gs_buffer *out) {
    uint8_t payload[2 + CLOSE_REASON_MAX] = {(uint8_t)(connection->close_code >> 8), (uint8_t)connection->close_code};
    size_t length = strnlen(connection->close_reason, CLOSE_REASON_MAX);
    memcpy(payload + 2, connection->close_reason, length);
    add_frame(out, CLOSE, gs_slice_make(payload, length + 2));
    connection->close_sent = true;
    gs_session_cancel(connection->session);
}

/* Like gs_session_next: 1 if there may be more. */
static int add_frames(struct gs_websocket *connection, struct gs_buffer *out) {
    struct gs_slice message = {0};
    int found = 1;
    if (connection->ping) {
        connection->ping = false;
        add_frame(out, PING, message);
    }
    while (found == 1 && out->length < GS_WEBSOCKET_WRITE_BYTES) {
        found = gs_session_next(connection->session, &message);
        if (found == 1) {
            add_frame(out, connection->packed ? BINARY : TEXT, message);
            connection->quiet_since_ms = gs_mono_ms();
        }
    }
    if (connection->close_code != 0 &&
        (gs_session_is_idle(connection->session) || gs_mono_ms() - connection->closing_since_ms >= DRAIN_MS)) {
        add_close(connection, out);
        return 0;
    }
    return found;
}

/* libwebsockets buffers the part of a write that the socket does not take. No more is written until that has gone. */
enum gs_websocket_written gs_websocket_write(struct gs_websocket *connection, struct gs_buffer *scratch) {
    int found = 0;
    (void)stays_open(connection, gs_wall_ms());
    if (connection->close_sent) {
        return GS_WEBSOCKET_IDLE;
    }
    scratch->length = 0;
    (void)gs_buffer_reserve(scratch, LWS_PRE);
    if (lws_partial_buffered(connection->wsi)) {
        lws_callback_on_writable(connection->wsi);
    } else {
        found = add_frames(connection, scratch);
    }
    bool failed = found < 0 || scratch->failed != 0 ||
                  (scratch->length > LWS_PRE && lws_write(connection->wsi, scratch->bytes + LWS_PRE,
                                                          scratch->length - LWS_PRE, LWS_WRITE_HTTP_HEADERS) < 0);
    if (scratch->failed != 0 || scratch->capacity > SCRATCH_MAX) {
        gs_buffer_close(scratch);
    }
    if (failed) {
        return GS_WEBSOCKET_FAILED;
    }
    control_flow(connection);
    return found == 1 ? GS_WEBSOCKET_MORE : GS_WEBSOCKET_IDLE;
}
