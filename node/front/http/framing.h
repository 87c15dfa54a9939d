/* Framing: where the body of a request ends, and whether the connection continues after it (RFC 9112 sections 6, 9).
 *
 * If a proxy and a server disagree on the end of a request, one client's bytes can become the head of another client's
 * request (request smuggling). So a request with a repeated or malformed length, or with both a length and a transfer
 * coding, is rejected, and its connection is closed. */
#ifndef GS_NODE_HTTP_FRAMING_H
#define GS_NODE_HTTP_FRAMING_H

#include "node/front/http/head.h"

enum {
    GS_HTTP_BODY_MAX = 1024 * 1024,                   /* bytes */
    GS_HTTP_FORWARDED_HEAD_MAX = 3 * GS_HTTP_HEAD_MAX /* bytes of a head after percent-encoding */
};

struct gs_http_framing {
    bool has_length;
    uint64_t length; /* of the body */
    bool chunked;    /* `has_length` is false */
    bool keep_alive; /* as the client requests it */
    bool expects_continue;
};

/* 0, or a fault code with the fault filled in; the connection must then be closed. */
int gs_http_framing_check(const struct gs_http_head *head, struct gs_http_framing *ret_framing, struct gs_fault *fault);

/* Appends a checked request that is not chunked, in the form in which CivetWeb receives it: as HTTP/1.1, with a query
 * in ASCII, and without the header fields that could make CivetWeb close the connection. */
void gs_http_framing_forward(const struct gs_http_head *head, struct gs_slice body, struct gs_buffer *out);

#endif
