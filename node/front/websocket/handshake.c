#include "node/front/websocket/handshake.h"

#include "node/service/request/problem.h"
#include "node/service/request/text.h"

#include <openssl/sha.h>
#include <sodium.h>
#include <string.h>

enum { KEY_MAX = 128, ACCEPT_SIZE = sodium_base64_ENCODED_LEN(SHA_DIGEST_LENGTH, sodium_base64_VARIANT_ORIGINAL) };

static const char protocol_json[] = "globalstate";
static const char protocol_packed[] = "globalstate.msgpack";

static int check_version(struct gs_request *request) {
    struct gs_slice version = {0};
    int error = gs_request_header(request, "Sec-WebSocket-Version", &version, &request->fault);
    if (error == 0 && !gs_slice_is(version, "13")) {
        error = gs_problem_set(&request->fault.problem, GS_EUPGRADE, "Sec-WebSocket-Version", "must be 13");
    }
    return error;
}

/* Chooses the first supported subprotocol that the client offers. `ret_name` stays NULL if it offers none. */
static int choose_protocol(struct gs_request *request, const char **ret_name) {
    static const char field[] = "Sec-WebSocket-Protocol";
    bool has_offer = false;
    for (uint32_t i = 0; i < request->head.header_count; i++) {
        struct gs_slice rest = gs_text_slice(request->head.headers[i].value);
        struct gs_slice name;
        while (gs_text_is_name(request->head.headers[i].name, field) && gs_slice_next(&rest, ',', &name)) {
            if (gs_slice_is(name, protocol_json) || gs_slice_is(name, protocol_packed)) {
                *ret_name = gs_slice_is(name, protocol_json) ? protocol_json : protocol_packed;
                return 0;
            }
            has_offer = has_offer || name.length > 0;
        }
    }
    return !has_offer ? 0
                      : gs_problem_set(&request->fault.problem, GS_EREQUEST, field,
                                       "the supported subprotocols are %s, which is the default, and %s", protocol_json,
                                       protocol_packed);
}

static int compute_accept(struct gs_request *request, char ret_accept[ACCEPT_SIZE]) {
    static const char guid[] = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
    uint8_t text[KEY_MAX + sizeof guid];
    uint8_t digest[SHA_DIGEST_LENGTH];
    struct gs_slice key = {0};
    int error = gs_request_header(request, "Sec-WebSocket-Key", &key, &request->fault);
    if (error != 0) {
        return error;
    }
    if (key.length == 0 || key.length > KEY_MAX) {
        return gs_problem_set(&request->fault.problem, GS_EREQUEST, "Sec-WebSocket-Key", "must be 16 bytes in base64");
    }
    memcpy(text, key.bytes, key.length);
    memcpy(text + key.length, guid, sizeof guid);
    if (SHA1(text, key.length + sizeof guid - 1, digest) == NULL) {
        return gs_fault_set(&request->fault, GS_ENOMEM);
    }
    sodium_bin2base64(ret_accept, ACCEPT_SIZE, digest, sizeof digest, sodium_base64_VARIANT_ORIGINAL);
    return 0;
}

static void end_head(const char *shard, struct gs_buffer *out) {
    if (shard[0] != '\0') {
        gs_buffer_printf(out, "Shard: %s\r\n", shard);
    }
    gs_buffer_text(out, "\r\n");
}

static void write_rejection(const struct gs_fault *fault, const char *shard, struct gs_buffer *out) {
    struct gs_buffer body = {0};
    const struct gs_fault_info info = gs_fault_info(fault->problem.code);
    gs_fault_write(fault, NULL, &body);
    gs_buffer_printf(out, "HTTP/1.1 %d %s\r\nContent-Type: application/problem+json\r\nContent-Length: %zu\r\n",
                     info.status, info.name, body.length);
    if (info.status == 401) {
        gs_buffer_text(out, "WWW-Authenticate: Bearer\r\n");
    } else if (info.status == 426) {
        gs_buffer_text(out, "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n");
    } else if (fault->retry_s != 0) {
        gs_buffer_printf(out, "Retry-After: %u\r\n", (unsigned)fault->retry_s);
    }
    gs_buffer_text(out, "Connection: close\r\n");
    end_head(shard, out);
    gs_buffer_append(out, body.bytes, body.length);
    gs_buffer_close(&body);
}

struct gs_session *gs_handshake_respond(struct gs_sessions *sessions, const struct gs_upgrade *upgrade,
                                        const char *shard, void *owner, bool *ret_packed, struct gs_buffer *out) {
    const struct gs_caller caller = {.peer = upgrade->peer, .port = upgrade->port};
    const struct gs_request_head *head = &upgrade->head;
    struct gs_request request;
    struct gs_target target;
    const char *protocol = NULL;
    char accept[ACCEPT_SIZE] = "";
    gs_request_init(&request, head, NULL);
    int error = check_version(&request);
    error = error != 0 ? error : choose_protocol(&request, &protocol);
    error = error != 0 ? error : compute_accept(&request, accept);
    error = error != 0 ? error : gs_target_parse(head->path, head->query, &request.arena, &target, &request.fault);
    const struct gs_slice ticket = error == 0 ? gs_target_parameter(&target, "ticket") : (struct gs_slice){0};
    *ret_packed = protocol == protocol_packed;
    struct gs_session *session = gs_session_open(sessions, &caller, &request, ticket, *ret_packed, owner);
    if (session == NULL) {
        write_rejection(&request.fault, shard, out);
        return NULL;
    }
    gs_buffer_text(out, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n");
    gs_buffer_printf(out, "Sec-WebSocket-Accept: %s\r\n", accept);
    if (protocol != NULL) {
        gs_buffer_printf(out, "Sec-WebSocket-Protocol: %s\r\n", protocol);
    }
    end_head(shard, out);
    return session;
}
