/* An answer: status line, head and body leave in one write (CivetWeb's helpers make ten). */
#ifndef GS_NODE_HTTP_RESPONSE_H
#define GS_NODE_HTTP_RESPONSE_H

#include "node/front/http/request.h"

/* For whoever shows an answer in a browser: it is what it says it is, runs and loads nothing, is in nobody's frame, and
 * its address is told to no other page. */
#define GS_HTTP_POLICY "default-src 'none'; frame-ancestors 'none'"
#define GS_HTTP_SECURITY_HEADERS_BUT_POLICY "X-Content-Type-Options: nosniff\r\nReferrer-Policy: no-referrer\r\n"
#define GS_HTTP_SECURITY_HEADERS "Content-Security-Policy: " GS_HTTP_POLICY "\r\n" GS_HTTP_SECURITY_HEADERS_BUT_POLICY

/* Zero-initialise; gs_http_response_close frees. */
struct gs_http_response {
    int status;
    const char *content_type; /* NULL: application/json, if there is a body */
    struct gs_buffer headers; /* further lines, each with its CR LF */
    struct gs_buffer body;    /* owned */
    struct gs_view *view;     /* a reference, or NULL: its tag is the ETag, and its JSON the body if that is empty */
    uint8_t cache_level;      /* gs_command.level, for Cache-Status; 0: nothing is said */
    bool sent;                /* the handler has written it all */
    /* Cache-Control of an answer that caches may give to anybody: then nothing in it is of this request. NULL: no-store
     */
    const char *shared;
    const char *policy; /* Content-Security-Policy of a page; NULL: GS_HTTP_POLICY */
};

void gs_http_response_close(struct gs_http_response *response);

/* Adds "Name: value". The value must not hold control characters. */
void gs_http_response_header(struct gs_http_response *response, const char *name, const char *value);

/* Answers with a view, taking the reference. */
void gs_http_response_view(struct gs_http_response *response, int status, struct gs_view *view);

/* What is sent as the body, as things are. */
struct gs_slice gs_http_response_body(const struct gs_http_response *response);

/* Appends the header field Date. */
void gs_http_date_write(uint64_t wall_ms, struct gs_buffer *out);

/* Writes the answer, and, if the connection is to be closed, reads what the client still sends for a bounded while, so
 * that a reset does not take the answer away from it. */
void gs_http_response_send(struct gs_http_request *request, struct gs_http_response *response);

#endif
