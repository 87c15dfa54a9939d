#include "node/service/access/trace_context.h"

#include "node/service/request/text.h"

static const char layout[] = "xx-xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx-xxxxxxxxxxxxxxxx-xx";

enum { LENGTH = sizeof layout - 1, TRACE_ID_AT = 3, TRACE_ID_DIGITS = 32, PARENT_ID_AT = 36, PARENT_ID_DIGITS = 16 };

static bool fits_layout(const char *text) {
    for (size_t i = 0; i < LENGTH; i++) {
        const bool is_digit = (text[i] >= '0' && text[i] <= '9') || (text[i] >= 'a' && text[i] <= 'f');
        if (layout[i] == '-' ? text[i] != '-' : !is_digit) {
            return false;
        }
    }
    return true;
}

static bool is_valid(struct gs_slice value) {
    const char *text = (const char *)value.bytes;
    if (value.length < LENGTH || !fits_layout(text) || memcmp(text, "ff", 2) == 0) {
        return false;
    }
    if (value.length > LENGTH && (memcmp(text, "00", 2) == 0 || text[LENGTH] != '-')) {
        return false; /* Only versions after 00 may append fields. */
    }
    return strspn(text + TRACE_ID_AT, "0") < TRACE_ID_DIGITS && strspn(text + PARENT_ID_AT, "0") < PARENT_ID_DIGITS;
}

struct gs_slice gs_request_traceparent(const struct gs_request *request) {
    struct gs_slice value = {0};
    for (uint32_t i = 0; i < request->head.header_count; i++) {
        const struct gs_header *header = &request->head.headers[i];
        if (gs_text_is_name(header->name, "traceparent")) {
            if (value.bytes != NULL) {
                return (struct gs_slice){0};
            }
            value = gs_slice_trim(gs_text_slice(header->value));
        }
    }
    return is_valid(value) ? gs_slice_make(value.bytes, LENGTH) : (struct gs_slice){0};
}
