#include "websocket.h"

#include "digest.h"
#include "system.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <wslay/wslay.h>

enum { HANDSHAKE_MAX = 16384, READ_MAX = 1 << 18, KEY_LENGTH = 24, ACCEPT_LENGTH = 28 };

struct gs_websocket {
    struct gs_message *owner;
    struct gs_messages *received;
    wslay_event_context_ptr frames;
    bool upgraded, failed;
    char accept[ACCEPT_LENGTH + 1]; /* the expected value of Sec-WebSocket-Accept */
    struct gs_text head;            /* the handshake response, and the frames that arrived with it */
    size_t head_used;
    /* TLS requires a repeated write to use the same buffer, so new frames go to `queued` until `sending` is sent. */
    struct gs_text sending, queued;
    size_t sent, read;
    uint8_t masks[256];
    size_t masks_left;
};

static ssize_t on_read(wslay_event_context_ptr frames, uint8_t *bytes, size_t size, int flags, void *context) {
    struct gs_websocket *socket = context;
    size_t count = socket->head.length - socket->head_used;
    (void)flags;
    if (count > 0) {
        count = count < size ? count : size;
        memcpy(bytes, socket->head.bytes + socket->head_used, count);
        socket->head_used += count;
        return (ssize_t)count;
    }
    CURLcode code = socket->read < READ_MAX ? curl_easy_recv(socket->owner->curl, bytes, size, &count) : CURLE_AGAIN;
    if (code != CURLE_OK || count == 0) {
        wslay_event_set_error(frames, code == CURLE_AGAIN ? WSLAY_ERR_WOULDBLOCK : WSLAY_ERR_CALLBACK_FAILURE);
        return -1;
    }
    socket->read += count;
    return (ssize_t)count;
}

static ssize_t on_write(wslay_event_context_ptr frames, const uint8_t *bytes, size_t size, int flags, void *context) {
    struct gs_websocket *socket = context;
    (void)flags;
    if (socket->queued.length + size > GS_MESSAGE_MAX ||
        gs_text_append(&socket->queued, (const char *)bytes, size) != 0) {
        wslay_event_set_error(frames, WSLAY_ERR_CALLBACK_FAILURE);
        return -1;
    }
    return (ssize_t)size;
}

static int on_mask(wslay_event_context_ptr frames, uint8_t *bytes, size_t size, void *context) {
    struct gs_websocket *socket = context;
    if (socket->masks_left < size) {
        if (!gs_system_random(socket->masks, sizeof socket->masks)) {
            wslay_event_set_error(frames, WSLAY_ERR_CALLBACK_FAILURE);
            return -1;
        }
        socket->masks_left = sizeof socket->masks;
    }
    socket->masks_left -= size;
    memcpy(bytes, socket->masks + socket->masks_left, size);
    return 0;
}

/* After a failure, nothing more is delivered, so that the application never sees a gap. */
static void deliver(struct gs_websocket *socket, enum gs_message_kind kind, const uint8_t *bytes, size_t length) {
    struct gs_message *message = socket->failed ? NULL : gs_message_new(kind, socket->owner->id);
    if (message == NULL || gs_text_append(&message->response.body, (const char *)bytes, length) != 0) {
        gs_message_free(message);
        socket->failed = true;
        return;
    }
    gs_messages_push(socket->received, message);
}

static void on_message(wslay_event_context_ptr frames, const struct wslay_event_on_msg_recv_arg *frame, void *context) {
    struct gs_websocket *socket = context;
    (void)frames;
    if (frame->opcode == WSLAY_CONNECTION_CLOSE) {
        socket->owner->response.status = frame->status_code;
    } else {
        deliver(socket, GS_MESSAGE_TEXT, frame->msg, frame->opcode == WSLAY_TEXT_FRAME ? frame->msg_length : 0);
    }
}

/* Returns the value of a header, which ends at a line break, or "". `name` includes the colon. */
static const char *find_header(const char *head, const char *name) {
    const char *end = strstr(head, "\r\n\r\n");
    for (const char *line = strchr(head, '\n'); line != NULL && end != NULL && line < end;
         line = strchr(line + 1, '\n')) {
        if (curl_strnequal(line + 1, name, strlen(name))) {
            const char *value = line + 1 + strlen(name);
            return value + strspn(value, " \t");
        }
    }
    return "";
}

/* Derives Sec-WebSocket-Accept from the key in the handshake request (RFC 6455, section 4.2.2). */
static bool derive_accept(struct gs_websocket *socket, const char *request) {
    static const char base64[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    char text[64];
    uint8_t digest[GS_SHA1_SIZE + 1] = {0}; /* the last Base64 digit reads beyond the hash */
    snprintf(text, sizeof text, "%.*s258EAFA5-E914-47DA-95CA-C5AB0DC85B11", KEY_LENGTH,
             find_header(request, "Sec-WebSocket-Key:"));
    if (!gs_text_sha1(text, digest)) {
        return false;
    }
    for (size_t i = 0; i < ACCEPT_LENGTH - 1; i++) {
        const uint8_t *pair = digest + i * 6 / 8;
        socket->accept[i] = base64[(pair[0] << 8 | pair[1]) >> (10 - i * 6 % 8) & 63];
    }
    socket->accept[ACCEPT_LENGTH - 1] = '=';
    return true;
}

struct gs_websocket *gs_websocket_new(struct gs_message *owner, struct gs_messages *received) {
    static const struct wslay_event_callbacks callbacks = {.recv_callback = on_read,
                                                           .send_callback = on_write,
                                                           .genmask_callback = on_mask,
                                                           .on_msg_recv_callback = on_message};
    struct gs_websocket *socket = calloc(1, sizeof *socket);
    if (socket == NULL || !derive_accept(socket, owner->transfer.body.bytes) ||
        wslay_event_context_client_init(&socket->frames, &callbacks, socket) != 0) {
        free(socket);
        return NULL;
    }
    wslay_event_config_set_max_recv_msg_length(socket->frames, GS_MESSAGE_MAX);
    socket->owner = owner;
    socket->received = received;
    socket->sending = owner->transfer.body;
    owner->transfer.body = (struct gs_text){0};
    return socket;
}

void gs_websocket_free(struct gs_websocket *socket) {
    if (socket != NULL) {
        wslay_event_context_free(socket->frames);
        free(socket->head.bytes);
        free(socket->sending.bytes);
        free(socket->queued.bytes);
        free(socket);
    }
}

bool gs_websocket_send(struct gs_websocket *socket, const struct gs_text *text) {
    struct wslay_event_msg frame = {.opcode = text->length > 0 ? WSLAY_TEXT_FRAME : WSLAY_PING,
                                    .msg = (const uint8_t *)gs_text_or_empty(text),
                                    .msg_length = text->length};
    return wslay_event_queue_msg(socket->frames, &frame) == 0 && wslay_event_send(socket->frames) == 0;
}

static bool flush(struct gs_websocket *socket) {
    while (socket->sent < socket->sending.length || socket->queued.length > 0) {
        if (socket->sent == socket->sending.length) {
            struct gs_text empty = socket->sending;
            gs_text_clear(&empty);
            socket->sending = socket->queued;
            socket->queued = empty;
            socket->sent = 0;
        }
        size_t count = 0;
        CURLcode code = curl_easy_send(socket->owner->curl, socket->sending.bytes + socket->sent,
                                       socket->sending.length - socket->sent, &count);
        if (code != CURLE_OK) {
            return code == CURLE_AGAIN;
        }
        socket->sent += count;
    }
    return true;
}

static bool is_accepted(const struct gs_websocket *socket) {
    const char *value = find_header(socket->head.bytes, "Sec-WebSocket-Accept:");
    return gs_text_starts_with(value, socket->accept) &&
           value[ACCEPT_LENGTH + strspn(value + ACCEPT_LENGTH, " \t")] == '\r';
}

/* Reads the handshake response, with the problem document if the node rejects the handshake. */
static bool read_head(struct gs_websocket *socket) {
    struct gs_client_response *response = &socket->owner->response;
    for (;;) {
        char bytes[4096];
        size_t count = 0;
        CURLcode code = curl_easy_recv(socket->owner->curl, bytes, sizeof bytes, &count);
        if (code != CURLE_OK || count == 0 || socket->head.length > HANDSHAKE_MAX ||
            gs_text_append(&socket->head, bytes, count) != 0) {
            return code == CURLE_AGAIN;
        }
        const char *head = socket->head.bytes;
        const char *end = strstr(head, "\r\n\r\n");
        if (end == NULL) {
            continue;
        }
        size_t used = (size_t)(end - head) + 4;
        long status = gs_text_starts_with(head, "HTTP/1.") ? strtol(head + 8, NULL, 10) : 0;
        if (status == 101) {
            if (!is_accepted(socket)) {
                return false;
            }
            socket->head_used = used;
            socket->upgraded = true;
            deliver(socket, GS_MESSAGE_OPENED, NULL, 0);
            return true;
        }
        response->status = status;
        if (socket->head.length - used >= strtoul(find_header(head, "Content-Length:"), NULL, 10)) {
            gs_text_add(&response->body, head + used);
            return false;
        }
    }
}

bool gs_websocket_run(struct gs_websocket *socket, bool may_read, struct curl_waitfd *ret_wait, bool *ret_more) {
    bool open = flush(socket); /* after a failed write, received responses and the close code are still of use */
    socket->read = 0;
    if (may_read && !socket->upgraded) {
        open = read_head(socket) && open;
    }
    if (may_read && socket->upgraded) {
        open = wslay_event_recv(socket->frames) == 0 && wslay_event_send(socket->frames) == 0 && flush(socket) &&
               wslay_event_get_read_enabled(socket->frames) && open;
    }
    *ret_more = *ret_more || socket->read >= READ_MAX;
    *ret_wait =
        (struct curl_waitfd){.events = (short)((may_read ? CURL_WAIT_POLLIN : 0) |
                                               (socket->sent < socket->sending.length ? CURL_WAIT_POLLOUT : 0))};
    return open && !socket->failed &&
           curl_easy_getinfo(socket->owner->curl, CURLINFO_ACTIVESOCKET, &ret_wait->fd) == CURLE_OK;
}
