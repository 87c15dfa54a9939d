/* The response to a request: status, headers and body, independent of the transport. */
#ifndef GS_NODE_SERVICE_RESPONSE_H
#define GS_NODE_SERVICE_RESPONSE_H

#include "node/service/request/fault.h"

struct gs_request;

/* The Content-Security-Policy of every response except a page: a browser runs nothing, loads nothing, and shows it in
 * no frame. */
#define GS_RESPONSE_POLICY "default-src 'none'; frame-ancestors 'none'"

/* Zero-initialize; gs_response_close frees it. */
struct gs_response {
    int status;
    const char *content_type; /* NULL: application/json, if there is a body */
    struct gs_buffer headers; /* further headers, each as "Name: value" and CR LF */
    struct gs_buffer body;    /* owned */
    struct gs_view *view;     /* a reference, or NULL: its tag is the ETag, and its JSON the body if `body` is empty */
    uint8_t cache_level;      /* the level that served the read, for Cache-Status; 0: no such header */
    bool streamed;            /* the head and the body have been handed to the front in parts */
    /* Cache-Control of a response that shared caches may serve, which has nothing specific to the request.
     * NULL: no-store. */
    const char *shared;
    const char *policy; /* Content-Security-Policy of a page; NULL: GS_RESPONSE_POLICY */
};

void gs_response_close(struct gs_response *response);

/* Adds a header. The value must not contain control characters. */
void gs_response_header(struct gs_response *response, const char *name, const char *value);

/* Responds with a view, and takes over the reference. */
void gs_response_view(struct gs_response *response, int status, struct gs_view *view);

/* The bytes to send as the body. */
struct gs_slice gs_response_body(const struct gs_response *response);

/* For fronts: appends all headers of the API (ETag, Causal-Token, Home, RateLimit-*, X-Request-Id and so on) as lines
 * "Name: value" with CR LF. The front adds those of its transport, such as Content-Type and Content-Length. */
void gs_response_write_headers(const struct gs_request *request, struct gs_buffer *out);

#endif
