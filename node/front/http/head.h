/* Finds and parses the head of a request: the request line and the header fields (RFC 9112 sections 2, 3 and 5).
 *
 * The parser rejects everything that two parsers could read differently: folded lines, whitespace around a field name,
 * a bare CR or LF, and control characters. A tab in a field value becomes a space, because CivetWeb rejects tabs.
 * tests/fuzz/fuzz_head.c checks that CivetWeb reads every accepted head in the same way. The detail of each fault names
 * its cause. The functions do no I/O and allocate nothing. */
#ifndef GS_NODE_FRONT_HTTP_HEAD_H
#define GS_NODE_FRONT_HTTP_HEAD_H

#include "node/service/request/request.h"

enum {
    GS_HTTP_HEAD_MAX = 16384,    /* bytes of the request line and the header fields */
    GS_HTTP_HEAD_BUFFER = 32768, /* a head that does not end within this many bytes is malformed */
    GS_HTTP_HEADERS_MAX = 63
};

/* A parsed request line with its header fields. All strings point into the parsed text. */
struct gs_http_head {
    const char *method; /* NULL if the request line was rejected */
    const char *path;   /* begins with "/", even if the target was an absolute URI */
    const char *query;  /* without "?"; may be NULL */
    bool is_1_0;        /* true for HTTP/1.0, false for HTTP/1.1 */
    uint32_t header_count;
    struct gs_header headers[GS_HTTP_HEADERS_MAX];
};

enum gs_http_scan { GS_HTTP_SCAN_INCOMPLETE, GS_HTTP_SCAN_COMPLETE, GS_HTTP_SCAN_MALFORMED };

/* Searches `bytes` for the end of a request's head (its request line and headers). `*scanned` is the number of bytes
 * that earlier calls have examined, and 0 at first. After GS_HTTP_SCAN_COMPLETE, it is the length of the head. */
enum gs_http_scan gs_http_head_scan(struct gs_slice bytes, size_t *scanned);

/* Describes in `fault` why gs_http_head_scan found the request head in `bytes` malformed. If `bytes` is empty or not
 * malformed, reports that the client stopped sending before the end of the headers. Returns the error code. */
int gs_http_head_fail(struct gs_slice bytes, struct gs_fault *fault);

/* Parses a complete head in place. `text` has `length` bytes and a terminating NUL. Returns 0, or the code in `fault`.
 * `head` is valid in both cases and has the parts that precede the error. */
int gs_http_head_parse(char *text, size_t length, struct gs_http_head *head, struct gs_fault *fault);

/* Converts a parsed request line and its headers to the struct that the service layer uses. The result borrows from
 * `head`. */
static inline struct gs_request_head gs_http_head_for_service(const struct gs_http_head *head) {
    return (struct gs_request_head){.method = head->method,
                                    .path = head->path,
                                    .query = head->query,
                                    .headers = head->headers,
                                    .header_count = head->header_count};
}

static inline void gs_http_head_clear(struct gs_http_head *head) {
    head->method = head->path = head->query = NULL;
    head->is_1_0 = false;
    head->header_count = 0;
}

#endif
