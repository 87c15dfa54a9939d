#include "node/service/live/session.h"

#include "node/base/clock.h"
#include "node/runtime/gateway/bans.h"
#include "node/service/access/cors.h"
#include "node/service/request/text.h"
#include "node/store/removal_clock.h"

#include <globalstate/codec.h>
#include <globalstate/json_document.h>
#include <globalstate/text.h>

#include <stdlib.h>
#include <string.h>

enum {
    HEADER_MAX = 16384,
    CLOSE_REASON_MAX = 123,
    AT_ONCE = 16,               /* messages to one client, before others have their turn */
    REPLIES_BYTES_MAX = 262144, /* that a client has not read: it is not listened to until it has */
};

/* The header's value, in `out`. */
static struct gs_slice header(struct lws *wsi, enum lws_token_indexes which, struct gs_buffer *out) {
    int length = lws_hdr_total_length(wsi, which);
    out->length = 0;
    uint8_t *at = length <= 0 || length > HEADER_MAX ? NULL : gs_buffer_reserve(out, (size_t)length + 1);
    if (at == NULL || lws_hdr_copy(wsi, (char *)at, length + 1, which) < 0) {
        return (struct gs_slice){0};
    }
    return gs_slice_make(at, (size_t)length);
}

static bool is_local(struct gs_slice host) {
    static const char *const names[] = {"localhost", "127.0.0.1", "[::1]"};
    for (int i = 0; i < 3; i++) {
        size_t length = strlen(names[i]);
        if (host.length >= length && strncasecmp((const char *)host.bytes, names[i], length) == 0 &&
            (host.length == length || host.bytes[length] == ':')) {
            return true;
        }
    }
    return false;
}

static bool is_local_origin(struct gs_slice origin) {
    struct gs_slice scheme;
    return gs_slice_next(&origin, ':', &scheme) && origin.length > 2 &&
           is_local(gs_slice_make(origin.bytes + 2, origin.length - 2)); /* after "//" */
}

static struct gs_slice without_port(struct gs_slice host) {
    size_t length = host.length;
    while (length > 0 && host.bytes[length - 1] >= '0' && host.bytes[length - 1] <= '9') {
        length--;
    }
    return length > 0 && host.bytes[length - 1] == ':' ? gs_slice_make(host.bytes, length - 1) : host;
}

/* The dashboard comes from this node's other port. */
static bool is_same_host(struct gs_slice origin, struct gs_slice host) {
    struct gs_slice scheme;
    if (!gs_slice_next(&origin, ':', &scheme) || origin.length <= 2 || host.length == 0) {
        return false;
    }
    struct gs_slice from = without_port(gs_slice_make(origin.bytes + 2, origin.length - 2)); /* after "//" */
    struct gs_slice here = without_port(host);
    return from.length == here.length &&
           strncasecmp((const char *)from.bytes, (const char *)here.bytes, here.length) == 0;
}

/* A page of another host may only connect if it is named, as for HTTP requests: browsers ask nobody before. Without
 * tokens this is all that keeps a foreign page out, so that the host has to be this machine, too. */
static int check_origin(const struct gs_session *session, struct gs_buffer *scratch, struct gs_fault *fault) {
    const struct gs_cors *cors = &session->http->cors;
    struct gs_slice host = header(session->wsi, WSI_TOKEN_HOST, scratch);
    if (session->http->auth_off && !is_local(host)) {
        return gs_problem_set(&fault->problem, GS_EFORBIDDEN, "Host",
                              "when authentication is off, the host must be localhost, 127.0.0.1 or [::1]");
    }
    struct gs_buffer page = {0};
    struct gs_slice origin = header(session->wsi, WSI_TOKEN_ORIGIN, &page);
    bool allowed = origin.bytes == NULL || is_local_origin(origin) || is_same_host(origin, host);
    for (uint32_t i = 0; i < cors->count && !allowed; i++) {
        allowed = gs_slice_is(origin, cors->origins[i]);
    }
    gs_buffer_close(&page);
    return allowed ? 0
                   : gs_problem_set(&fault->problem, GS_EFORBIDDEN, "Origin",
                                    "this origin is not listed in GS_CORS_ORIGINS");
}

/* From the header, or for a ticket. */
static int find_token(struct gs_session *session, struct gs_buffer *scratch, struct gs_fault *fault) {
    static const char scheme[] = "bearer ";
    struct gs_buffer token = {0};
    char ticket[GS_TICKET_SIZE * 2];
    const char *given = lws_get_urlarg_by_name(session->wsi, "ticket=", ticket, sizeof ticket);
    struct gs_slice value = header(session->wsi, WSI_TOKEN_HTTP_AUTHORIZATION, scratch);
    if (given != NULL) {
        if (!gs_tickets_take(session->http->tickets, gs_text_slice(given), &token)) {
            return gs_problem_set(&fault->problem, GS_ETOKEN, "ticket",
                                  "the ticket is unknown, already used or expired");
        }
    } else if (value.length >= sizeof scheme - 1 &&
               strncasecmp((const char *)value.bytes, scheme, sizeof scheme - 1) == 0) {
        value = gs_slice_trim(gs_slice_make(value.bytes + sizeof scheme - 1, value.length - (sizeof scheme - 1)));
        gs_buffer_append(&token, value.bytes, value.length);
    }
    session->token = gs_slice_make(token.bytes, token.length);
    return token.failed != 0 ? gs_fault_set(fault, GS_ENOMEM) : 0;
}

int gs_session_admit(struct gs_session *session, struct gs_principal *ret_principal, struct gs_fault *fault) {
    struct gs_buffer scratch = {0};
    int64_t now_s = (int64_t)(gs_wall_ms() / 1000);
    int error = check_origin(session, &scratch, fault);
    error = error == 0 ? find_token(session, &scratch, fault) : error;
    gs_buffer_close(&scratch);
    if (error != 0) {
        return error;
    }
    error = gs_keyring_authenticate(&session->http->keyring, session->token, now_s, ret_principal, &session->keys_seen);
    if (error != 0) {
        return gs_keyring_fault(error, fault);
    }
    struct gs_bans *bans = gs_gateway_bans(session->http->gateway);
    session->bans_seen = gs_bans_generation(bans);
    session->banned_until_ms = session->http->auth_off ? 0 : gs_bans_until(bans, ret_principal->subject);
    if (session->banned_until_ms > gs_removal_clock_ms()) {
        gs_principal_close(ret_principal);
        return gs_fault_set(fault, GS_EBANNED);
    }
    return 0;
}

void gs_session_close(struct gs_session *session) {
    if (session->client != NULL) {
        gs_hub_leave(session->hub, session->client);
    }
    free((void *)(uintptr_t)session->token.bytes);
    gs_buffer_close(&session->message);
    free(session);
}

void gs_session_end(struct gs_session *session, int code, const char *reason) {
    if (session->close_code == 0) {
        session->close_code = code;
        session->close_reason = reason;
        lws_set_timeout(session->wsi, PENDING_TIMEOUT_CLOSE_SEND, GS_STREAM_END_S);
        lws_callback_on_writable(session->wsi);
    }
}

/* With other keys, or another list of tokens that are refused. */
static bool is_still_known(struct gs_session *session, uint64_t wall_ms) {
    struct gs_principal principal = {0};
    int error = gs_keyring_authenticate(&session->http->keyring, session->token, (int64_t)(wall_ms / 1000), &principal,
                                        &session->keys_seen);
    gs_principal_close(&principal);
    return error == 0 || error == GS_ENOMEM;
}

bool gs_session_check(struct gs_session *session, uint64_t wall_ms) {
    struct gs_bans *bans = gs_gateway_bans(session->http->gateway);
    const struct gs_principal *principal = &session->client->principal;
    if (session->http->auth_off) {
        return session->close_code == 0;
    }
    unsigned generation = gs_bans_generation(bans);
    if (session->bans_seen != generation) {
        session->banned_until_ms = gs_bans_until(bans, principal->subject);
        session->bans_seen = generation;
    }
    if (session->banned_until_ms != 0 && session->banned_until_ms > gs_removal_clock_cap(wall_ms)) {
        gs_session_end(session, GS_CLOSE_TOKEN, "banned");
    } else if ((int64_t)(wall_ms / 1000) >= principal->expires_s) {
        gs_session_end(session, GS_CLOSE_TOKEN, "token_expired");
    } else if (session->keys_seen != atomic_load(&session->http->keyring.generation) &&
               !is_still_known(session, wall_ms)) {
        gs_session_end(session, GS_CLOSE_TOKEN, "unauthorized");
    }
    return session->close_code == 0;
}

static void notify(struct gs_session *session) {
    struct gs_buffer notice = {0};
    gs_json_object(&notice, NULL);
    gs_json_object(&notice, "notice");
    gs_json_text(&notice, "code", "token_expires");
    gs_json_time(&notice, "at", (uint64_t)session->client->principal.expires_s * 1000);
    gs_json_end_object(&notice);
    gs_json_end_object(&notice);
    gs_client_reply(session->client, &notice);
    gs_buffer_close(&notice);
    session->notified = true;
    lws_callback_on_writable(session->wsi);
}

void gs_session_tick(struct gs_session *session, uint64_t wall_ms, uint64_t mono_ms) {
    if (!gs_session_check(session, wall_ms)) {
        return;
    }
    int64_t left_s = session->client->principal.expires_s - (int64_t)(wall_ms / 1000);
    if (!session->http->auth_off && !session->notified && left_s <= GS_STREAM_NOTICE_S) {
        notify(session);
    }
    if (mono_ms - session->quiet_since_ms >= GS_STREAM_PING_MS && !session->ping) {
        session->ping = true;
        lws_callback_on_writable(session->wsi);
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

int gs_session_receive(struct gs_session *session, const void *bytes, size_t length) {
    struct gs_buffer *message = &session->message;
    session->quiet_since_ms = gs_mono_ms();
    if (lws_frame_is_binary(session->wsi)) {
        gs_session_end(session, LWS_CLOSE_STATUS_UNACCEPTABLE_OPCODE, "messages must be text frames");
    } else if (message->length + length > GS_STREAM_MESSAGE_MAX) {
        gs_session_end(session, LWS_CLOSE_STATUS_MESSAGE_TOO_LARGE, "a message can have at most 64 KiB");
    }
    if (session->close_code != 0) {
        gs_buffer_close(message);
        return 0;
    }
    gs_buffer_append(message, bytes, length);
    if (!lws_is_final_fragment(session->wsi) || lws_remaining_packet_payload(session->wsi) > 0) {
        return message->failed;
    }
    if (!gs_utf8_valid(message->bytes, message->length)) {
        gs_session_end(session, LWS_CLOSE_STATUS_INVALID_PAYLOAD, encoding_reason(message));
        return 0;
    }
    int error = gs_hub_hear(session->hub, session->client, gs_slice_make(message->bytes, message->length));
    gs_buffer_close(message);
    if (session->client->replies.length > REPLIES_BYTES_MAX) {
        session->deaf = true;
        lws_rx_flow_control(session->wsi, 0);
    }
    return error;
}

/* Once. Written as it is: where libuv is its loop, libwebsockets closes before it has sent a frame of its own. The
 * client's answer ends the connection, or the time that gs_session_end has set. */
static int write_close(struct gs_session *session) {
    uint8_t frame[LWS_PRE + 4 + CLOSE_REASON_MAX];
    size_t length = strlen(session->close_reason);
    length = length < CLOSE_REASON_MAX ? length : CLOSE_REASON_MAX;
    if (session->close_sent) {
        return 0;
    }
    session->close_sent = true;
    frame[LWS_PRE] = 0x88; /* the last frame of a message, and a close */
    frame[LWS_PRE + 1] = (uint8_t)(length + 2);
    frame[LWS_PRE + 2] = (uint8_t)(session->close_code >> 8);
    frame[LWS_PRE + 3] = (uint8_t)session->close_code;
    memcpy(frame + LWS_PRE + 4, session->close_reason, length);
    return lws_write(session->wsi, frame + LWS_PRE, length + 4, LWS_WRITE_HTTP_HEADERS) < 0 ? -1 : 0;
}

static int write_ping(struct gs_session *session) {
    uint8_t ping[LWS_PRE + 1] = {0};
    session->ping = false;
    return lws_write(session->wsi, ping + LWS_PRE, 0, LWS_WRITE_PING) < 0 ? -1 : 0;
}

int gs_session_write(struct gs_session *session, bool writable, struct gs_buffer *scratch) {
    static const uint8_t room[LWS_PRE];
    uint64_t wall_ms = gs_wall_ms();
    if (!gs_session_check(session, wall_ms)) {
        return write_close(session);
    }
    if (session->ping && write_ping(session) != 0) {
        return -1;
    }
    for (int i = 0; i < AT_ONCE; i++) {
        if (!gs_client_has_more(session->client)) {
            return 0;
        }
        if ((i > 0 || !writable) && lws_send_pipe_choked(session->wsi)) {
            lws_callback_on_writable(session->wsi);
            return 0;
        }
        struct gs_buffer text = {0};
        int error = gs_hub_next(session->hub, session->client, &text);
        if (error != 1) {
            gs_buffer_close(&text);
            return error;
        }
        scratch->length = 0;
        gs_buffer_append(scratch, room, sizeof room);
        gs_buffer_append(scratch, text.bytes, text.length);
        size_t length = text.length;
        gs_buffer_close(&text);
        if (scratch->failed != 0 ||
            lws_write(session->wsi, scratch->bytes + LWS_PRE, length, LWS_WRITE_TEXT) < (int)length) {
            return -1;
        }
        session->quiet_since_ms = gs_mono_ms();
        if (session->deaf && session->client->replies.length == 0) {
            session->deaf = false;
            lws_rx_flow_control(session->wsi, 1);
        }
    }
    session->hub->wake(session);
    return 0;
}
