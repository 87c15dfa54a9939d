#include "node/service/access/audit_reason.h"

#include "node/base/clock.h"
#include "node/service/request/text.h"

#include <globalstate/codec.h>

#include <sodium.h>
#include <string.h>

enum { WRITE_SCOPES = GS_SCOPE_STATE_WRITE | GS_SCOPE_EVENTS_WRITE | GS_SCOPE_SYNC_WRITE };

static int reject_length(struct gs_fault *fault) {
    return gs_problem_set(&fault->problem, GS_EINVAL, GS_AUDIT_REASON_HEADER,
                          "the header " GS_AUDIT_REASON_HEADER " must have 1 to %d bytes after percent-decoding",
                          GS_AUDIT_REASON_MAX);
}

static int decode(struct gs_slice value, uint8_t text[GS_AUDIT_REASON_MAX], size_t *ret_length,
                  struct gs_fault *fault) {
    size_t length = 0;
    for (size_t at = 0; at < value.length; length++) {
        if (length == GS_AUDIT_REASON_MAX) {
            return reject_length(fault);
        }
        text[length] = value.bytes[at++];
        if (text[length] != '%') {
            continue;
        }
        if (value.length - at < 2 ||
            sodium_hex2bin(&text[length], 1, (const char *)value.bytes + at, 2, NULL, NULL, NULL) != 0) {
            return gs_problem_set(&fault->problem, GS_EINVAL, GS_AUDIT_REASON_HEADER,
                                  "in the header " GS_AUDIT_REASON_HEADER ", \"%%\" must be followed by two "
                                  "hexadecimal digits; write a percent sign as %%25");
        }
        at += 2;
    }
    if (length == 0) {
        return reject_length(fault);
    }
    if (!gs_utf8_valid(text, length) || memchr(text, '\0', length) != NULL) {
        return gs_problem_set(&fault->problem, GS_EINVAL, GS_AUDIT_REASON_HEADER,
                              "the header " GS_AUDIT_REASON_HEADER " must be UTF-8 text without NUL characters");
    }
    *ret_length = length;
    return 0;
}

static int check_rate(const struct gs_service *service, const struct gs_principal *principal, struct gs_fault *fault) {
    if (gs_principal_has(principal, WRITE_SCOPES)) {
        return 0;
    }
    struct gs_rate_answer answer = gs_rate_limit_take(service->reason_limit, principal->subject, (int64_t)gs_mono_ms());
    if (answer.allowed) {
        return 0;
    }
    fault->retry_s = answer.retry_s;
    return gs_problem_set(&fault->problem, GS_ERATE, GS_AUDIT_REASON_HEADER,
                          "a token without a write scope may send the header " GS_AUDIT_REASON_HEADER
                          " at most %d times per second",
                          GS_AUDIT_REASON_RATE);
}

int gs_audit_reason_accept(const struct gs_service *service, const struct gs_principal *principal,
                           struct gs_slice value, struct gs_arena *arena, struct gs_slice *ret_reason,
                           struct gs_fault *fault) {
    if (value.bytes == NULL) {
        *ret_reason = (struct gs_slice){0};
        return 0;
    }
    uint8_t text[GS_AUDIT_REASON_MAX];
    size_t length = 0;
    int error = decode(value, text, &length, fault);
    error = error != 0 ? error : check_rate(service, principal, fault);
    if (error != 0) {
        return error;
    }
    *ret_reason = gs_text_copy(arena, gs_slice_make(text, length));
    return 0;
}
