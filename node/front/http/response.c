#include "node/front/http/response.h"

#include "node/base/clock.h"

#include <globalstate/hlc.h>

enum { HEAD_ROOM = 1024 };

static const char *reason(int status) {
    switch (status) {
    case 200:
        return "OK";
    case 201:
        return "Created";
    case 202:
        return "Accepted";
    case 204:
        return "No Content";
    case 207:
        return "Multi-Status";
    case 304:
        return "Not Modified";
    case 400:
        return "Bad Request";
    case 401:
        return "Unauthorized";
    case 403:
        return "Forbidden";
    case 404:
        return "Not Found";
    case 405:
        return "Method Not Allowed";
    case 408:
        return "Request Timeout";
    case 409:
        return "Conflict";
    case 410:
        return "Gone";
    case 411:
        return "Length Required";
    case 412:
        return "Precondition Failed";
    case 413:
        return "Content Too Large";
    case 415:
        return "Unsupported Media Type";
    case 417:
        return "Expectation Failed";
    case 422:
        return "Unprocessable Content";
    case 429:
        return "Too Many Requests";
    case 431:
        return "Request Header Fields Too Large";
    case 501:
        return "Not Implemented";
    case 503:
        return "Service Unavailable";
    case 505:
        return "HTTP Version Not Supported";
    default:
        return "Internal Server Error";
    }
}

/* RFC 9110 section 5.6.7: "Sun, 06 Nov 1994 08:49:37 GMT". libc's gmtime_r has a lock that all threads would share. */
static void write_date(uint64_t wall_ms, struct gs_buffer *out) {
    static const char days[] = "ThuFriSatSunMonTueWed"; /* 1970 began on a Thursday */
    static const char months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";
    char text[25]; /* 1994-11-06T08:49:37.000Z */
    gs_hlc_format(gs_hlc_from_ms(wall_ms), text);
    size_t month = (size_t)((text[5] - '0') * 10 + text[6] - '1');
    gs_buffer_text(out, "Date: ");
    gs_buffer_append(out, days + wall_ms / 86400000 % 7 * 3, 3);
    gs_buffer_text(out, ", ");
    gs_buffer_append(out, text + 8, 2);
    gs_buffer_byte(out, ' ');
    gs_buffer_append(out, months + month * 3, 3);
    gs_buffer_byte(out, ' ');
    gs_buffer_append(out, text, 4);
    gs_buffer_byte(out, ' ');
    gs_buffer_append(out, text + 11, 8);
    gs_buffer_text(out, " GMT\r\n");
}

/* `length`: of the body, or SIZE_MAX for a stream, which ends with the connection. */
static void write_head(const struct gs_http_exchange *exchange, size_t length, struct gs_buffer *out) {
    const struct gs_response *response = &exchange->request->response;
    gs_buffer_text(out, "HTTP/1.1 ");
    gs_buffer_number(out, (uint64_t)response->status);
    gs_buffer_byte(out, ' ');
    gs_buffer_text(out, reason(response->status));
    gs_buffer_text(out, "\r\n");
    write_date(gs_wall_ms(), out);
    if (response->status != 204 && response->status != 304) {
        gs_buffer_text(out, "Content-Type: ");
        gs_buffer_text(out, response->content_type != NULL ? response->content_type : "application/json");
        if (length != SIZE_MAX) {
            gs_buffer_text(out, "\r\nContent-Length: ");
            gs_buffer_number(out, length);
        }
        gs_buffer_text(out, "\r\n");
    }
    gs_response_write_headers(exchange->request, out);
    gs_buffer_text(out, exchange->close ? "Connection: close\r\n\r\n" : "Connection: keep-alive\r\n\r\n");
}

static void write_message(const struct gs_http_exchange *exchange, struct gs_buffer *out) {
    const struct gs_response *response = &exchange->request->response;
    struct gs_slice body = gs_response_body(response);
    if (gs_buffer_reserve(out, HEAD_ROOM + response->headers.length + body.length) != NULL) {
        out->length = 0; /* one allocation for all of it */
    }
    write_head(exchange, body.length, out);
    if (response->status != 204 && response->status != 304 && exchange->request->method != GS_METHOD_HEAD) {
        gs_buffer_append(out, body.bytes, body.length);
    }
}

/* Reads and throws away at most `limit` bytes of the body; true if that was all of it, as can be said of one whose
 * length is known. */
static bool discard(struct gs_http_exchange *exchange, uint64_t limit, uint32_t timeout_ms) {
    char bytes[8192];
    struct gs_watch watch;
    bool chunked = exchange->framing.chunked;
    uint64_t left = !chunked && exchange->framing.length < limit ? exchange->framing.length : limit;
    int got = 1;
    gs_watch_begin(&exchange->server->watchdog, &watch, exchange->info, timeout_ms);
    while (left > 0 && got > 0) {
        got = mg_read(exchange->connection, bytes, left < sizeof bytes ? (size_t)left : sizeof bytes);
        left -= got > 0 ? (uint64_t)got : 0;
    }
    gs_watch_end(&exchange->server->watchdog, &watch);
    return left == 0 && !chunked && exchange->framing.length <= limit;
}

static void write_all(struct gs_http_exchange *exchange, const void *bytes, size_t length) {
    if (!gs_departure_write(exchange->departure, exchange->connection, bytes, length)) {
        exchange->close = true; /* half an answer: nothing can follow it */
    }
}

/* After the answer: a body that nobody wanted stands between this request and the next. */
static void settle(struct gs_http_exchange *exchange) {
    if (!exchange->close && !exchange->body_read) {
        exchange->close = !discard(exchange, GS_HTTP_DISCARD_MAX, exchange->server->request_timeout_ms);
    } else if (!exchange->body_read) {
        (void)discard(exchange, GS_HTTP_DRAIN_MAX, GS_HTTP_DRAIN_MS);
    }
    if (exchange->close) {
        mg_disable_connection_keep_alive(exchange->connection);
    }
}

void gs_http_response_send(struct gs_http_exchange *exchange) {
    static const char no_memory[] = "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nRetry-After: 1\r\n"
                                    "Connection: close\r\n\r\n";
    const struct gs_response *response = &exchange->request->response;
    /* A client that waits for leave to send a body, and gets an answer instead, may send it or not: nobody knows where
     * its next request begins. */
    if (!exchange->body_read && (exchange->framing.expects_continue || exchange->framing.chunked ||
                                 exchange->framing.length > GS_HTTP_DISCARD_MAX)) {
        exchange->close = true;
    }
    if (response->streamed) {
        exchange->close = true; /* even if the stream ended before its head was sent */
        settle(exchange);
        return;
    }
    struct gs_buffer out = {.memory = exchange->request->memory};
    if (response->body.failed == 0 && response->headers.failed == 0) {
        write_message(exchange, &out);
    }
    if (out.failed == 0 && out.length > 0) {
        write_all(exchange, out.bytes, out.length);
    } else {
        exchange->close = true;
        write_all(exchange, no_memory, sizeof no_memory - 1);
    }
    gs_buffer_close(&out);
    settle(exchange);
}

static bool write_watched(struct gs_http_exchange *exchange, struct gs_slice bytes) {
    struct gs_watch watch;
    gs_watch_begin(&exchange->server->watchdog, &watch, exchange->info, exchange->server->request_timeout_ms);
    bool written = gs_departure_write(exchange->departure, exchange->connection, bytes.bytes, bytes.length);
    gs_watch_end(&exchange->server->watchdog, &watch);
    return written;
}

bool gs_http_response_send_part(struct gs_http_exchange *exchange, struct gs_slice part) {
    bool written = true;
    if (!exchange->head_sent) {
        struct gs_buffer head = {0};
        exchange->head_sent = exchange->close = true;
        write_head(exchange, SIZE_MAX, &head);
        written = head.failed == 0 && write_watched(exchange, gs_slice_make(head.bytes, head.length));
        gs_buffer_close(&head);
    }
    return written && (part.length == 0 || write_watched(exchange, part));
}
