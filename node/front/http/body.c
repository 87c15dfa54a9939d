#include "node/front/http/body.h"

enum { SIZE_DIGITS_MAX = 32, SIZE_BITS_MAX = 60, EXTENSIONS_MAX = 16384 };

static const char bad_size[] = "a chunk does not begin with a hexadecimal size and CR LF";
static const char bad_end[] = "a chunk does not end in CR LF after the number of bytes that it declares";

void gs_http_body_init(struct gs_http_body *body, const struct gs_http_framing *framing, struct gs_memory *memory) {
    *body = (struct gs_http_body){.content.memory = memory, .chunked = framing->chunked, .missing = framing->length};
    body->next = framing->chunked ? GS_HTTP_BODY_SIZE : framing->length > 0 ? GS_HTTP_BODY_DATA : GS_HTTP_BODY_COMPLETE;
}

static int fail_chunks(int code, const char *cause, struct gs_fault *fault) {
    return gs_problem_set(&fault->problem, code, "Transfer-Encoding", "%s", cause);
}

static int hex_digit(uint8_t byte) {
    const int letter = byte | ' ';
    return byte >= '0' && byte <= '9' ? byte - '0' : letter >= 'a' && letter <= 'f' ? letter - 'a' + 10 : -1;
}

/* This function and the next three take one byte. They return NULL, or the reason why the byte is not allowed. */
static const char *take_extension_start(struct gs_http_body *body, uint8_t byte) {
    body->next = byte == ';' ? GS_HTTP_BODY_EXTENSION : GS_HTTP_BODY_BEFORE_EXTENSION;
    return byte == ';' || byte == ' ' || byte == '\t' ? NULL : bad_size;
}

static const char *take_extension_byte(struct gs_http_body *body, uint8_t byte) {
    if (++body->extension_bytes > EXTENSIONS_MAX) {
        return "the chunk extensions exceed 16 KiB";
    }
    if (body->next == GS_HTTP_BODY_BEFORE_EXTENSION) {
        return take_extension_start(body, byte);
    }
    if (body->next == GS_HTTP_BODY_EXTENSION && byte == '\r') {
        body->next = GS_HTTP_BODY_SIZE_LF;
    } else if ((byte < ' ' && byte != '\t') || byte == 0x7f) {
        return "a chunk extension has a control character or an unclosed quote";
    } else if (byte == '"' || body->next == GS_HTTP_BODY_ESCAPED) {
        body->next = body->next == GS_HTTP_BODY_QUOTED ? GS_HTTP_BODY_EXTENSION : GS_HTTP_BODY_QUOTED;
    } else if (byte == '\\' && body->next == GS_HTTP_BODY_QUOTED) {
        body->next = GS_HTTP_BODY_ESCAPED;
    }
    return NULL;
}

static const char *take_size_byte(struct gs_http_body *body, uint8_t byte) {
    const int digit = hex_digit(byte);
    if (digit < 0) {
        body->next = GS_HTTP_BODY_SIZE_LF;
        return body->digits == 0 ? bad_size : byte == '\r' ? NULL : take_extension_start(body, byte);
    }
    body->missing = body->missing * 16 + (uint64_t)digit;
    return ++body->digits <= SIZE_DIGITS_MAX && body->missing >> SIZE_BITS_MAX == 0
               ? NULL
               : "a chunk size has too many digits";
}

static const char *take_delimiter(struct gs_http_body *body, uint8_t byte) {
    switch (body->next) {
    case GS_HTTP_BODY_SIZE:
        return take_size_byte(body, byte);
    case GS_HTTP_BODY_SIZE_LF:
        body->digits = 0;
        body->next = body->missing > 0 ? GS_HTTP_BODY_DATA : GS_HTTP_BODY_LAST_CR;
        return byte == '\n' ? NULL : bad_size;
    case GS_HTTP_BODY_DATA_CR:
        body->next = GS_HTTP_BODY_DATA_LF;
        return byte == '\r' ? NULL : bad_end;
    case GS_HTTP_BODY_DATA_LF:
        body->next = GS_HTTP_BODY_SIZE;
        return byte == '\n' ? NULL : bad_end;
    case GS_HTTP_BODY_LAST_CR:
        body->has_trailers = byte != '\r';
        body->next = body->has_trailers ? GS_HTTP_BODY_COMPLETE : GS_HTTP_BODY_LAST_LF;
        return NULL;
    case GS_HTTP_BODY_LAST_LF:
        body->has_trailers = byte != '\n';
        body->next = GS_HTTP_BODY_COMPLETE;
        return NULL;
    default:
        return take_extension_byte(body, byte);
    }
}

/* Returns the number of bytes taken. */
static size_t take_data(struct gs_http_body *body, struct gs_slice input) {
    const size_t length = input.length < body->missing ? input.length : (size_t)body->missing;
    gs_buffer_append(&body->content, input.bytes, length);
    body->missing -= length;
    if (body->missing == 0) {
        body->next = body->chunked ? GS_HTTP_BODY_DATA_CR : GS_HTTP_BODY_COMPLETE;
    }
    return length;
}

int gs_http_body_feed(struct gs_http_body *body, struct gs_slice *input, struct gs_fault *fault) {
    while (input->length > 0 && !gs_http_body_is_complete(body)) {
        size_t taken = 1;
        if (body->next != GS_HTTP_BODY_DATA) {
            const char *cause = take_delimiter(body, input->bytes[0]);
            if (cause != NULL) {
                return fail_chunks(GS_EREQUEST, cause, fault);
            }
        } else if (body->missing > GS_HTTP_BODY_MAX - body->content.length) {
            return gs_problem_set(&fault->problem, GS_EBODY, NULL, "the body has more than %d bytes", GS_HTTP_BODY_MAX);
        } else {
            taken = take_data(body, *input);
        }
        *input = gs_slice_make(input->bytes + taken, input->length - taken);
    }
    return 0;
}

int gs_http_body_fail(const struct gs_http_body *body, bool late, struct gs_fault *fault) {
    if (body->chunked) {
        return fail_chunks(late ? GS_ETIMEOUT : GS_EREQUEST, "the last chunk of the body did not arrive", fault);
    }
    return gs_problem_set(&fault->problem, GS_ETIMEOUT, NULL, "only %zu of %zu bytes of the body arrived",
                          body->content.length, body->content.length + (size_t)body->missing);
}
