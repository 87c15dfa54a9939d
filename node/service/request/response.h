/* The response to a request: status, headers and body, independent of the transport. */
#ifndef GS_NODE_SERVICE_RESPONSE_H
#define GS_NODE_SERVICE_RESPONSE_H

#include "node/service/request/fault.h"

struct gs_request;

/* The Content-Security-Policy of every response except an HTML page. It forbids a browser to run scripts, load
 * resources, or show the response in a frame. */
#define GS_RESPONSE_POLICY "default-src 'none'; frame-ancestors 'none'"

/* Zero-initialize; gs_response_close frees it. */
struct gs_response {
    int status;
    const char *content_type; /* NULL: application/json, if there is a body */
    struct gs_buffer headers; /* further headers, each as "Name: value" and CR LF */
    struct gs_buffer body;    /* owned */
    /* an owned reference to a rendered state, or NULL; it supplies the ETag, and the body if `body` is empty */
    struct gs_view *view;
    uint8_t cache_level;     /* the cache level that served the read, for the Cache-Status header; 0 omits the header */
    bool streamed;           /* the response is sent in parts while the request runs (gs_await_output) */
    bool omits_servers_part; /* the body is the view's document without its `servers_part` */
    /* The Cache-Control header of a response that shared caches may serve. Such a response must contain nothing
     * specific to one request. NULL means no-store. */
    const char *shared;
    const char *policy; /* Content-Security-Policy of a page; NULL: GS_RESPONSE_POLICY */
};

void gs_response_close(struct gs_response *response);

/* Adds a header. The value must not contain control characters. */
void gs_response_header(struct gs_response *response, const char *name, const char *value);

/* Responds with `view`, an aggregate's rendered state, and takes over the caller's reference to it. */
void gs_response_view(struct gs_response *response, int status, struct gs_view *view);

/* The body, for a step that shapes it, or a stream. The response must not have `omits_servers_part`. */
struct gs_slice gs_response_body(const struct gs_response *response);

/* The bytes to send as the body: `lead`, which is usually empty, and then `rest`. Both are borrowed. */
struct gs_content {
    struct gs_slice lead, rest;
};
struct gs_content gs_response_content(const struct gs_response *response);
size_t gs_response_length(const struct gs_response *response);
void gs_content_write(struct gs_content content, struct gs_buffer *out);

/* Appends all response headers of the API (ETag, Causal-Token, Home, RateLimit-*, X-Request-Id and so on) as lines
 * "Name: value" with CR LF. The caller adds the headers of its transport, such as Content-Type and Content-Length. */
void gs_response_write_headers(const struct gs_request *request, struct gs_buffer *out);

#endif
