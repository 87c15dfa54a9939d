#include "node/front/http/response.h"

#include "node/base/clock.h"
#include "node/service/request/text.h"
#include "node/service/service.h"

#include <globalstate/hlc.h>

#include <stdio.h>
#include <string.h>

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
    case 421:
        return "Misdirected Request";
    case 422:
        return "Unprocessable Content";
    case 426:
        return "Upgrade Required";
    case 429:
        return "Too Many Requests";
    case 431:
        return "Request Header Fields Too Large";
    case 501:
        return "Not Implemented";
    case 503:
        return "Service Unavailable";
    case 504:
        return "Gateway Timeout";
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
    gs_text_append(out, "Date: ");
    gs_buffer_append(out, days + wall_ms / 86400000 % 7 * 3, 3);
    gs_text_append(out, ", ");
    gs_buffer_append(out, text + 8, 2);
    gs_buffer_byte(out, ' ');
    gs_buffer_append(out, months + month * 3, 3);
    gs_buffer_byte(out, ' ');
    gs_buffer_append(out, text, 4);
    gs_buffer_byte(out, ' ');
    gs_buffer_append(out, text + 11, 8);
    gs_text_append(out, " GMT\r\n");
}

static void append_date(struct gs_http_date *date, struct gs_buffer *out) {
    const uint64_t wall_ms = gs_wall_ms();
    if (date->length != 0 && date->second == wall_ms / 1000) {
        gs_buffer_append(out, date->line, date->length);
        return;
    }
    const size_t start = out->length;
    write_date(wall_ms, out);
    if (out->length - start <= sizeof date->line) {
        date->second = wall_ms / 1000;
        date->length = out->length - start;
        memcpy(date->line, out->bytes + start, date->length);
    }
}

static bool has_content(const struct gs_response *response) {
    return response->status != 204 && response->status != 304;
}

void gs_http_response_write_head(const struct gs_request *request, bool closes, struct gs_http_date *date,
                                 struct gs_buffer *out) {
    const struct gs_response *response = &request->response;
    gs_text_append(out, "HTTP/1.1 ");
    gs_buffer_number(out, (uint64_t)response->status);
    gs_buffer_byte(out, ' ');
    gs_buffer_text(out, reason(response->status));
    gs_text_append(out, "\r\n");
    append_date(date, out);
    if (has_content(response)) {
        gs_text_append(out, "Content-Type: ");
        gs_buffer_text(out, response->content_type != NULL ? response->content_type : "application/json");
        if (!response->streamed) {
            gs_text_append(out, "\r\nContent-Length: ");
            gs_buffer_number(out, gs_response_length(response));
        }
        gs_text_append(out, "\r\n");
    }
    gs_response_write_headers(request, out);
    gs_buffer_text(out, closes ? "Connection: close\r\n\r\n" : "Connection: keep-alive\r\n\r\n");
}

struct gs_content gs_http_response_content(const struct gs_request *request) {
    return has_content(&request->response) && request->method != GS_METHOD_HEAD
               ? gs_response_content(&request->response)
               : (struct gs_content){0};
}

struct gs_slice gs_http_response_fallback(const struct gs_request *request, char text[GS_HTTP_FALLBACK_SIZE]) {
    const char *shard = gs_service_shard(request->service);
    (void)snprintf(text, GS_HTTP_FALLBACK_SIZE,
                   "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nRetry-After: 1\r\n"
                   "Connection: close%s%s\r\n\r\n",
                   shard[0] != '\0' ? "\r\nShard: " : "", shard);
    return gs_text_slice(text);
}
