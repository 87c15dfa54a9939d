#include "node/cli/refusals.h"

#include "node/cli/show.h"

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
    ret_refusals->events = gs_show_items(gs_contents_of(value), "events");
    ret_refusals->count = count;
}

bool gs_refusals_next(struct gs_refusals *refusals) {
    while (refusals->next < refusals->count && gs_items_next(&refusals->events)) {
        refusals->event = refusals->next++;
        refusals->problem = gs_map_get(refusals->events.value, "error");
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
    const uint64_t status = gs_show_number(problem, "status");
    return status <= STATUS_MAX ? (long)status : 0;
}

void gs_refusal_explain(struct gs_slice problem, char *ret_text, size_t size) {
    struct gs_items first = gs_show_items(problem, "violations");
    if (!gs_items_next(&first)) {
        gs_show_text(problem, "detail", ret_text, size);
        return;
    }
    const struct gs_slice path = gs_map_text(first.value, "path");
    const struct gs_slice detail = gs_map_text(first.value, "detail");
    snprintf(ret_text, size, "%.*s %.*s", (int)path.length, (const char *)path.bytes, (int)detail.length,
             (const char *)detail.bytes);
}
