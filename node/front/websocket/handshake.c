#include "node/front/websocket/handshake.h"

#include "node/service/request/problem.h"

#include <string.h>
#include <strings.h>

enum { HEADERS_MAX = 7, TICKET_MAX = 256 };

static const char path[] = "/stream";

static int reject(struct lws *wsi, const char *shard, const struct gs_fault *fault) {
    static const uint8_t padding[LWS_PRE];
    struct gs_buffer body = {0};
    struct gs_buffer text = {0};
    struct gs_fault_info info = gs_fault_info(fault->problem.code);
    gs_fault_write(fault, NULL, &body);
    gs_buffer_append(&text, padding, sizeof padding);
    gs_buffer_printf(&text, "HTTP/1.1 %d %s\r\nContent-Type: application/problem+json\r\nContent-Length: %zu\r\n",
                     info.status, info.name, body.length);
    if (info.status == 401) {
        gs_buffer_text(&text, "WWW-Authenticate: Bearer\r\n");
    } else if (info.status == 426) {
        gs_buffer_text(&text, "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n");
    } else if (fault->retry_s != 0) {
        gs_buffer_printf(&text, "Retry-After: %u\r\n", (unsigned)fault->retry_s);
    }
    if (shard[0] != '\0') {
        gs_buffer_printf(&text, "Shard: %s\r\n", shard);
    }
    gs_buffer_text(&text, "Connection: close\r\n\r\n");
    gs_buffer_append(&text, body.bytes, body.length);
    if (text.failed == 0) {
        (void)lws_write(wsi, text.bytes + LWS_PRE, text.length - LWS_PRE, LWS_WRITE_HTTP_HEADERS);
    }
    gs_buffer_close(&body);
    gs_buffer_close(&text);
    return -1;
}

int gs_handshake_reject_http(struct lws *wsi, const char *shard) {
    struct gs_fault fault = {0};
    (void)gs_problem_set(
        &fault.problem, GS_EROUTE, NULL,
        "this port serves only WebSocket connections, at /stream (STREAM_ADDR); the REST API is at SERVER_ADDR");
    return reject(wsi, shard, &fault);
}

static bool offers_our_protocol(const char *list) {
    size_t length = 0;
    for (const char *at = list; *(at += strspn(at, ", \t")) != '\0'; at += length) {
        length = strcspn(at, ", \t");
        const struct gs_slice name = gs_slice_make(at, length);
        if (gs_slice_is(name, GS_WEBSOCKET_PROTOCOL) || gs_slice_is(name, GS_WEBSOCKET_PROTOCOL_MSGPACK)) {
            return true;
        }
    }
    return false;
}

/* libwebsockets would accept any version, and close the connection without a response on an unknown subprotocol. */
int gs_handshake_check_protocol(struct lws *wsi, const char *shard, const char *wanted) {
    struct gs_fault fault = {0};
    char text[GS_WEBSOCKET_HEAD_MAX] = "";
    if (strcasecmp(wanted, "websocket") != 0) {
        return gs_handshake_reject_http(wsi, shard);
    }
    if (lws_hdr_copy(wsi, text, sizeof text, WSI_TOKEN_VERSION) <= 0 || strcmp(text, "13") != 0) {
        (void)gs_problem_set(&fault.problem, GS_EUPGRADE, "Sec-WebSocket-Version", "must be 13");
    } else if (lws_hdr_copy(wsi, text, sizeof text, WSI_TOKEN_PROTOCOL) > 0 && !offers_our_protocol(text)) {
        (void)gs_problem_set(&fault.problem, GS_EREQUEST, "Sec-WebSocket-Protocol",
                             "the supported subprotocols are %s, which is the default, and %s", GS_WEBSOCKET_PROTOCOL,
                             GS_WEBSOCKET_PROTOCOL_MSGPACK);
    }
    return fault.problem.code != 0 ? reject(wsi, shard, &fault) : 0;
}

/* The headers that the service reads. libwebsockets hands them out only by copying. */
struct headers {
    struct gs_header list[HEADERS_MAX];
    uint32_t count;
    char values[HEADERS_MAX][GS_WEBSOCKET_HEAD_MAX];
};

static void copy_header(struct lws *wsi, const char *name, enum lws_token_indexes token, struct headers *headers) {
    char *value = headers->values[headers->count];
    if (lws_hdr_copy(wsi, value, GS_WEBSOCKET_HEAD_MAX, token) > 0) {
        headers->list[headers->count++] = (struct gs_header){.name = name, .value = value};
    }
}

/* libwebsockets stores the name of a header that it has no token for as `key`: in lowercase, with a colon. */
static void copy_custom_header(struct lws *wsi, const char *name, const char *key, struct headers *headers) {
    char *value = headers->values[headers->count];
    if (lws_hdr_custom_copy(wsi, value, GS_WEBSOCKET_HEAD_MAX, key, (int)strlen(key)) >= 0) {
        headers->list[headers->count++] = (struct gs_header){.name = name, .value = value};
    }
}

static void copy_headers(struct lws *wsi, struct headers *headers) {
    headers->count = 0;
    copy_header(wsi, "Host", WSI_TOKEN_HOST, headers);
    copy_header(wsi, "Origin", WSI_TOKEN_ORIGIN, headers);
    copy_header(wsi, "Authorization", WSI_TOKEN_HTTP_AUTHORIZATION, headers);
    copy_header(wsi, "X-Forwarded-For", WSI_TOKEN_X_FORWARDED_FOR, headers);
    copy_custom_header(wsi, "Audit-Reason", "audit-reason:", headers);
    copy_custom_header(wsi, "traceparent", "traceparent:", headers);
    copy_custom_header(wsi, "Shard", "shard:", headers);
}

int gs_handshake_admit(struct gs_websocket *connection, struct gs_sessions *sessions, const char *shard,
                       uint16_t port) {
    struct lws *wsi = connection->wsi;
    struct headers headers;
    struct gs_request request;
    char peer[INET6_ADDRSTRLEN] = "";
    char target[sizeof path + 1] = "";
    char argument[TICKET_MAX];
    char query[TICKET_MAX];
    copy_headers(wsi, &headers);
    (void)lws_get_peer_simple(wsi, peer, sizeof peer);
    const struct gs_caller caller = {.peer = peer, .port = port};
    const bool names_shard = lws_get_urlarg_by_name(wsi, "shard=", query, sizeof query) != NULL;
    const struct gs_request_head head = {.method = "GET",
                                         .path = path,
                                         .query = names_shard ? query : NULL,
                                         .headers = headers.list,
                                         .header_count = headers.count};
    gs_request_init(&request, &head, NULL);
    if (lws_hdr_copy(wsi, target, sizeof target, WSI_TOKEN_GET_URI) <= 0 || strcmp(target, path) != 0) {
        (void)gs_fault_set(&request.fault, GS_EROUTE);
    }
    const char *ticket = lws_get_urlarg_by_name(wsi, "ticket=", argument, sizeof argument);
    connection->packed = strcmp(lws_get_protocol(wsi)->name, GS_WEBSOCKET_PROTOCOL_MSGPACK) == 0;
    connection->session =
        gs_session_open(sessions, &caller, &request, gs_slice_make(ticket, ticket != NULL ? strlen(ticket) : 0),
                        connection->packed, connection);
    return connection->session != NULL ? 0 : reject(wsi, shard, &request.fault);
}

int gs_handshake_add_headers(struct lws *wsi, const char *shard, struct lws_process_html_args *head) {
    unsigned char *at = (unsigned char *)head->p;
    if (shard[0] != '\0' &&
        lws_add_http_header_by_name(wsi, (const unsigned char *)"Shard:", (const unsigned char *)shard,
                                    (int)strlen(shard), &at, at + head->max_len) != 0) {
        return -1;
    }
    head->p = (char *)at;
    return 0;
}
