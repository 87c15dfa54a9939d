/* Renders the response of a request as HTTP/1.1, for the event loops and for CivetWeb's workers. */
#ifndef GS_NODE_HTTP_RESPONSE_H
#define GS_NODE_HTTP_RESPONSE_H

#include "node/service/request/request.h"

enum { GS_HTTP_FALLBACK_SIZE = 128 };

/* Returns, in `text`, the 503 that replaces a stream, which a worker cannot send. The connection must be closed after
 * it. */
struct gs_slice gs_http_response_fallback(const struct gs_request *request, char text[GS_HTTP_FALLBACK_SIZE]);

/* The Date header of the current second. Each thread has its own; zero-initialize. */
struct gs_http_date {
    uint64_t second;
    size_t length;
    char line[40];
};

/* Appends the status line and the header fields. The head of a stream has no length, so `closes` must be true for
 * it. */
void gs_http_response_write_head(const struct gs_request *request, bool closes, struct gs_http_date *date,
                                 struct gs_buffer *out);

/* The bytes that follow the head, borrowed from the request: none for HEAD, 204 and 304. */
struct gs_content gs_http_response_content(const struct gs_request *request);

#endif
