/* Collects the body of a request from the bytes that follow its head. The functions do no I/O.
 *
 * In the chunked coding (RFC 9112 section 7.1), extensions are skipped, and signs and bare line feeds are errors.
 * The connection must be closed after a body with trailers. */
#ifndef GS_NODE_HTTP_BODY_H
#define GS_NODE_HTTP_BODY_H

#include "node/front/http/framing.h"

enum gs_http_body_part {
    GS_HTTP_BODY_SIZE, /* the size of a chunk */
    GS_HTTP_BODY_BEFORE_EXTENSION,
    GS_HTTP_BODY_EXTENSION,
    GS_HTTP_BODY_QUOTED,  /* a quoted string in a chunk extension */
    GS_HTTP_BODY_ESCAPED, /* the byte after a backslash in a chunk extension's quoted string */
    GS_HTTP_BODY_SIZE_LF,
    GS_HTTP_BODY_DATA,
    GS_HTTP_BODY_DATA_CR,
    GS_HTTP_BODY_DATA_LF,
    GS_HTTP_BODY_LAST_CR,
    GS_HTTP_BODY_LAST_LF,
    GS_HTTP_BODY_COMPLETE
};

struct gs_http_body {
    struct gs_buffer content;    /* owned; grows as the bytes arrive, up to GS_HTTP_BODY_MAX */
    enum gs_http_body_part next; /* what the next byte must be */
    uint64_t missing;            /* the bytes still expected of the current chunk, or of an unchunked body */
    uint32_t digits;             /* the number of digits read of the current chunk's size */
    uint32_t extension_bytes;    /* the total size of all chunk extensions */
    bool chunked;
    bool has_trailers; /* trailers follow the body, and have not been consumed */
};

/* Prepares to read a request body with the length or chunked coding in `framing`. The allocator `memory` is borrowed
 * and may be NULL. The caller must close body->content afterward. */
void gs_http_body_init(struct gs_http_body *body, const struct gs_http_framing *framing, struct gs_memory *memory);

/* Consumes the bytes of `input` that belong to the body. Returns 0, GS_EBODY or GS_EREQUEST. */
int gs_http_body_feed(struct gs_http_body *body, struct gs_slice *input, struct gs_fault *fault);

static inline bool gs_http_body_is_complete(const struct gs_http_body *body) {
    return body->next == GS_HTTP_BODY_COMPLETE;
}

/* Describes in `fault` why a request body is incomplete: its time limit has passed (`late`), or its client has stopped
 * sending. Returns the error code. */
int gs_http_body_fail(const struct gs_http_body *body, bool late, struct gs_fault *fault);

#endif
