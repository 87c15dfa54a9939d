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

/* All strings point into the parsed text. */
struct gs_http_head {
    const char *method; /* NULL if the request line was rejected */
    const char *path;   /* begins with "/", even if the target was an absolute URI */
    const char *query;  /* without "?"; may be NULL */
    bool is_1_0;        /* otherwise HTTP/1.1 */
    uint32_t header_count;
    struct gs_header headers[GS_HTTP_HEADERS_MAX];
};

enum gs_http_scan { GS_HTTP_SCAN_INCOMPLETE, GS_HTTP_SCAN_COMPLETE, GS_HTTP_SCAN_MALFORMED };

/* Searches `bytes` for the end of a head. *scanned is the number of bytes that earlier calls have examined, and 0 at
 * first. After GS_HTTP_SCAN_COMPLETE, it is the length of the head. */
enum gs_http_scan gs_http_head_scan(struct gs_slice bytes, size_t *scanned);

/* Sets the fault for `bytes` after GS_HTTP_SCAN_MALFORMED. Other bytes, or none, stand for a head whose client has
 * stopped sending. Returns the code. */
int gs_http_head_fail(struct gs_slice bytes, struct gs_fault *fault);

/* Parses a complete head in place. `text` has `length` bytes and a terminating NUL. Returns 0, or the code in `fault`.
 * `head` is valid in both cases and has the parts that precede the error. */
int gs_http_head_parse(char *text, size_t length, struct gs_http_head *head, struct gs_fault *fault);

/* The head as the service takes it; borrows from `head`. */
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
