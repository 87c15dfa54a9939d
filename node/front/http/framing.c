#include "node/front/http/framing.h"

#include "node/service/request/text.h"

static bool is_named(const struct gs_header *header, const char *name) {
    return gs_text_is_name(header->name, name);
}

/* The only value of a header; its bytes are NULL if it is absent. */
static int header_single(const struct gs_http_head *head, const char *name, struct gs_slice *ret_value,
                         struct gs_fault *fault) {
    struct gs_slice value = {0};
    for (uint32_t i = 0; i < head->header_count; i++) {
        if (!is_named(&head->headers[i], name)) {
            continue;
        }
        if (value.bytes != NULL) {
            return gs_problem_set(&fault->problem, GS_EREQUEST, name, "the header appears more than once");
        }
        value = gs_slice_trim(gs_text_slice(head->headers[i].value));
    }
    *ret_value = value;
    return 0;
}

static int check_host(const struct gs_http_head *head, struct gs_fault *fault) {
    struct gs_slice host = {0};
    int error = header_single(head, "Host", &host, fault);
    if (error == 0 && host.bytes == NULL && !head->is_1_0) {
        error = gs_problem_set(&fault->problem, GS_EREQUEST, "Host", "the header is missing");
    }
    return error;
}

static int check_length(const struct gs_http_head *head, struct gs_http_framing *framing, struct gs_fault *fault) {
    struct gs_slice length;
    struct gs_slice encoding;
    int error = header_single(head, "Content-Length", &length, fault);
    if (error == 0) {
        error = header_single(head, "Transfer-Encoding", &encoding, fault);
    }
    if (error != 0) {
        return error;
    }
    if (encoding.bytes != NULL) {
        if (length.bytes != NULL || !gs_slice_is_nocase(encoding, "chunked")) {
            return gs_problem_set(&fault->problem, GS_EREQUEST, "Transfer-Encoding",
                                  length.bytes != NULL ? "cannot be combined with Content-Length"
                                                       : "only chunked is supported");
        }
        if (head->is_1_0) {
            return gs_problem_set(&fault->problem, GS_EREQUEST, "Transfer-Encoding", "is not supported in HTTP/1.0");
        }
        framing->chunked = true;
        return 0;
    }
    if (length.bytes != NULL) {
        framing->has_length = true;
        if (!gs_digits_parse(length, &framing->length)) {
            return gs_problem_set(&fault->problem, GS_EREQUEST, "Content-Length", "is not a valid length");
        }
    }
    return 0;
}

/* An HTTP/1.0 client cannot read an interim response (RFC 9110 section 10.1.1). */
static int check_expect(const struct gs_http_head *head, struct gs_http_framing *framing, struct gs_fault *fault) {
    struct gs_slice expect;
    int error = header_single(head, "Expect", &expect, fault);
    if (error == 0 && expect.length > 0 && !head->is_1_0) {
        framing->expects_continue = gs_slice_is_nocase(expect, "100-continue");
        if (!framing->expects_continue) {
            error = gs_problem_set(&fault->problem, GS_EEXPECT, "Expect", "not 100-continue");
        }
    }
    return error;
}

/* The connection is closed after a request for another protocol, unless that is HTTP/2. */
static bool asks_for_http2(const struct gs_http_head *head) {
    struct gs_slice upgrade = {0};
    struct gs_fault ignored = {0};
    return header_single(head, "Upgrade", &upgrade, &ignored) == 0 && gs_slice_is_nocase(upgrade, "h2c");
}

/* RFC 9112 section 9.3: an HTTP/1.1 connection is kept unless "close" is said. Java's client says "Upgrade,
 * HTTP2-Settings" each time: what it would like beside that changes nothing. */
static bool wants_keep_alive(const struct gs_http_head *head) {
    bool keep = false;
    bool close = false;
    for (uint32_t i = 0; i < head->header_count; i++) {
        if (!is_named(&head->headers[i], "Connection")) {
            continue;
        }
        struct gs_slice rest = gs_text_slice(head->headers[i].value);
        struct gs_slice option;
        while (gs_slice_next(&rest, ',', &option)) {
            keep = keep || gs_slice_is_nocase(option, "keep-alive");
            close = close || gs_slice_is_nocase(option, "close") ||
                    (gs_slice_is_nocase(option, "upgrade") && !asks_for_http2(head));
        }
    }
    return !close && (keep || !head->is_1_0);
}

int gs_http_framing_check(const struct gs_http_head *head, struct gs_http_framing *ret_framing,
                          struct gs_fault *fault) {
    struct gs_http_framing framing = {0};
    int error = check_host(head, fault);
    if (error == 0) {
        error = check_length(head, &framing, fault);
    }
    if (error == 0) {
        error = check_expect(head, &framing, fault);
    }
    if (error != 0) {
        return error;
    }
    framing.keep_alive = wants_keep_alive(head);
    *ret_framing = framing;
    return 0;
}

static bool concerns_connection(const struct gs_header *header) {
    return is_named(header, "Connection") || is_named(header, "Upgrade") || is_named(header, "Expect");
}

static void forward_query(const char *query, struct gs_buffer *out) {
    gs_buffer_byte(out, '?');
    for (const uint8_t *at = (const uint8_t *)query; *at != '\0'; at++) {
        if (*at < 0x80) {
            gs_buffer_byte(out, *at);
        } else {
            gs_buffer_printf(out, "%%%02X", *at);
        }
    }
}

void gs_http_framing_forward(const struct gs_http_head *head, struct gs_slice body, struct gs_buffer *out) {
    gs_buffer_text(out, head->method);
    gs_buffer_byte(out, ' ');
    gs_buffer_text(out, head->path);
    if (head->query != NULL) {
        forward_query(head->query, out);
    }
    gs_buffer_text(out, " HTTP/1.1\r\n");
    for (uint32_t i = 0; i < head->header_count; i++) {
        if (!concerns_connection(&head->headers[i])) {
            gs_buffer_text(out, head->headers[i].name);
            gs_buffer_text(out, ": ");
            gs_buffer_text(out, head->headers[i].value);
            gs_buffer_text(out, "\r\n");
        }
    }
    gs_buffer_text(out, "\r\n");
    gs_buffer_append(out, body.bytes, body.length);
}
