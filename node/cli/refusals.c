#include "node/cli/refusals.h"

#include <globalstate/json.h>

#include <stdio.h>

enum { ANSWER_DEPTH = 24, STATUS_MAX = 599 };

void gs_refusals_open(struct gs_refusals *ret_refusals, const struct gs_http_answer *answer, uint32_t count) {
    *ret_refusals = (struct gs_refusals){0};
    struct gs_buffer *value = &ret_refusals->answer;
    if (answer->status != 207 ||
        gs_json_parse((const char *)answer->body.bytes, answer->body.length, ANSWER_DEPTH, value, NULL) != 0) {
        return;
    }
    struct gs_slice events = gs_map_get(gs_slice_make(value->bytes, value->length), "events");
    gs_reader_init(&ret_refusals->reader, events.bytes, events.length);
    ret_refusals->reader.nodes_left = UINT32_MAX;
    uint32_t answered = gs_read_array(&ret_refusals->reader, UINT32_MAX);
    ret_refusals->count = answered < count ? answered : count;
}

bool gs_refusals_next(struct gs_refusals *refusals) {
    while (refusals->next < refusals->count) {
        refusals->event = refusals->next++;
        refusals->problem = gs_map_get(gs_skip_value(&refusals->reader), "error");
        if (refusals->problem.length > 0) {
            return true;
        }
    }
    return false;
}

void gs_refusals_close(struct gs_refusals *refusals) {
    gs_buffer_close(&refusals->answer);
}

long gs_refusal_status(struct gs_slice problem) {
    struct gs_slice status = gs_map_get(problem, "status");
    struct gs_reader reader;
    gs_reader_init(&reader, status.bytes, status.length);
    return (long)gs_read_u32(&reader, STATUS_MAX);
}

void gs_refusal_explain(struct gs_slice problem, char *ret_text, size_t size) {
    struct gs_slice detail = gs_map_text(problem, "detail");
    struct gs_slice violations = gs_map_get(problem, "violations");
    struct gs_reader reader;
    gs_reader_init(&reader, violations.bytes, violations.length);
    if (gs_value_kind(violations) == GS_KIND_ARRAY && gs_read_array(&reader, UINT32_MAX) > 0) {
        struct gs_slice first = gs_skip_value(&reader);
        struct gs_slice path = gs_map_text(first, "path");
        detail = gs_map_text(first, "detail");
        snprintf(ret_text, size, "%.*s %.*s", (int)path.length, (const char *)path.bytes, (int)detail.length,
                 (const char *)detail.bytes);
        return;
    }
    snprintf(ret_text, size, "%.*s", (int)detail.length, (const char *)detail.bytes);
}
