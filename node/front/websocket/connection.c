#include "node/front/websocket/connection.h"

#include "node/base/clock.h"

#include <globalstate/codec.h>
#include <globalstate/text.h>

#include <stdlib.h>
#include <string.h>

enum {
    MESSAGE_MAX = 65536, /* bytes, from a client */
    PING_MS = 25000,     /* proxies drop connections that are idle for a minute */
    CLOSE_TIMEOUT_S = 5, /* for the closing handshake */
    CLOSE_TOKEN = 4001,  /* the token is no longer accepted */
    CLOSE_REASON_MAX = 123,
    AT_ONCE = 16,         /* messages to one client, before the other clients are served */
    BACKLOG_MAX = 262144, /* bytes of unsent replies, above which reading pauses */
};

void gs_websocket_free(struct gs_websocket *connection) {
    gs_session_close(connection->session);
    gs_buffer_close(&connection->message);
    free(connection);
}

void gs_websocket_end(struct gs_websocket *connection, int code, const char *reason) {
    if (connection->close_code == 0) {
        connection->close_code = code;
        connection->close_reason = reason;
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
        return;
    }
    gs_session_tick(connection->session, wall_ms);
    if (gs_mono_ms() - connection->quiet_since_ms >= PING_MS && !connection->ping) {
        connection->ping = true;
        lws_callback_on_writable(connection->wsi);
    }
}

/* The close reason for a message that is not valid UTF-8. */
static const char *encoding_reason(const struct gs_buffer *message) {
    const char *wide = gs_text_wide_encoding(gs_slice_make(message->bytes, message->length));
    if (wide == NULL) {
        return "messages must be UTF-8; this one may be Latin-1 or Windows-1252";
    }
    return strstr(wide, "16") != NULL ? "messages must be UTF-8, not UTF-16" : "messages must be UTF-8, not UTF-32";
}

int gs_websocket_receive(struct gs_websocket *connection, const void *bytes, size_t length) {
    struct gs_buffer *message = &connection->message;
    connection->quiet_since_ms = gs_mono_ms();
    if (lws_frame_is_binary(connection->wsi)) {
        gs_websocket_end(connection, LWS_CLOSE_STATUS_UNACCEPTABLE_OPCODE, "messages must be text frames");
    } else if (message->length + length > MESSAGE_MAX) {
        gs_websocket_end(connection, LWS_CLOSE_STATUS_MESSAGE_TOO_LARGE, "a message can have at most 64 KiB");
    }
    if (connection->close_code != 0) {
        gs_buffer_close(message);
        return 0;
    }
    gs_buffer_append(message, bytes, length);
    if (!lws_is_final_fragment(connection->wsi) || lws_remaining_packet_payload(connection->wsi) > 0) {
        return message->failed;
    }
    if (!gs_utf8_valid(message->bytes, message->length)) {
        gs_websocket_end(connection, LWS_CLOSE_STATUS_INVALID_PAYLOAD, encoding_reason(message));
        return 0;
    }
    int error = gs_session_receive(connection->session, gs_slice_make(message->bytes, message->length));
    gs_buffer_close(message);
    if (gs_session_backlog(connection->session) > BACKLOG_MAX) {
        connection->paused = true;
        lws_rx_flow_control(connection->wsi, 0);
    }
    return error;
}

/* Writes the close frame once, as raw bytes: on a libuv loop, libwebsockets closes the socket before it has sent its
 * own frame. The client's reply ends the connection, or else the timeout that gs_websocket_end has set. */
static bool write_close(struct gs_websocket *connection) {
    uint8_t frame[LWS_PRE + 4 + CLOSE_REASON_MAX];
    if (connection->close_sent) {
        return true;
    }
    size_t length = strnlen(connection->close_reason, CLOSE_REASON_MAX);
    connection->close_sent = true;
    frame[LWS_PRE] = 0x88; /* FIN and the close opcode */
    frame[LWS_PRE + 1] = (uint8_t)(length + 2);
    frame[LWS_PRE + 2] = (uint8_t)(connection->close_code >> 8);
    frame[LWS_PRE + 3] = (uint8_t)connection->close_code;
    memcpy(frame + LWS_PRE + 4, connection->close_reason, length);
    return lws_write(connection->wsi, frame + LWS_PRE, length + 4, LWS_WRITE_HTTP_HEADERS) >= 0;
}

static bool write_ping(struct gs_websocket *connection) {
    uint8_t ping[LWS_PRE + 1] = {0};
    connection->ping = false;
    return lws_write(connection->wsi, ping + LWS_PRE, 0, LWS_WRITE_PING) >= 0;
}

static bool write_text(struct gs_websocket *connection, const struct gs_buffer *text, struct gs_buffer *scratch) {
    static const uint8_t padding[LWS_PRE];
    scratch->length = 0;
    gs_buffer_append(scratch, padding, sizeof padding);
    gs_buffer_append(scratch, text->bytes, text->length);
    return scratch->failed == 0 &&
           lws_write(connection->wsi, scratch->bytes + LWS_PRE, text->length, LWS_WRITE_TEXT) >= (int)text->length;
}

enum gs_websocket_written gs_websocket_write(struct gs_websocket *connection, bool writable,
                                             struct gs_buffer *scratch) {
    if (!stays_open(connection, gs_wall_ms())) {
        return write_close(connection) ? GS_WEBSOCKET_IDLE : GS_WEBSOCKET_FAILED;
    }
    if (connection->ping && !write_ping(connection)) {
        return GS_WEBSOCKET_FAILED;
    }
    for (int i = 0; i < AT_ONCE; i++) {
        if (!gs_session_has_more(connection->session)) {
            return GS_WEBSOCKET_IDLE;
        }
        if ((i > 0 || !writable) && lws_send_pipe_choked(connection->wsi)) {
            lws_callback_on_writable(connection->wsi);
            return GS_WEBSOCKET_IDLE;
        }
        struct gs_buffer text = {0};
        int found = gs_session_next(connection->session, &text);
        bool sent = found == 1 && write_text(connection, &text, scratch);
        gs_buffer_close(&text);
        if (!sent) {
            return found == 0 ? GS_WEBSOCKET_IDLE : GS_WEBSOCKET_FAILED;
        }
        connection->quiet_since_ms = gs_mono_ms();
        if (connection->paused && gs_session_backlog(connection->session) == 0) {
            connection->paused = false;
            lws_rx_flow_control(connection->wsi, 1);
        }
    }
    return GS_WEBSOCKET_MORE;
}
