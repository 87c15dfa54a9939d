#include "node/core/show/report.h"

#include "node/core/core.h"
#include "node/core/origins/registry.h"

#include <string.h>

void *gs_report_array(struct gs_report *report, size_t count, size_t size) {
    return memset(gs_arena_alloc(report->arena, count * size), 0, count * size);
}

struct gs_slice gs_report_slice(struct gs_report *report, struct gs_slice bytes) {
    return gs_slice_make(gs_arena_copy(report->arena, bytes.bytes, bytes.length), bytes.length);
}

const char *gs_report_text(struct gs_report *report, const char *text) {
    return text != NULL ? gs_arena_copy(report->arena, text, strlen(text) + 1) : NULL;
}

struct gs_origin_label gs_report_origin(const struct gs_report *report, const gs_origin *origin) {
    struct gs_origin_label label = {""};
    const struct gs_origin_state *state = gs_registry_find(report->core, origin);
    if (state != NULL && state->is_latest) { /* every write passes here, so the usual case avoids formatting */
        memcpy(label.text, state->region, sizeof state->region);
    } else {
        gs_core_write_name(report->core, origin, label.text, sizeof label.text);
    }
    return label;
}

struct gs_named_vector gs_report_vector(struct gs_report *report, const struct gs_vector *vector) {
    struct gs_named_vector named = {.items = gs_report_array(report, vector->count, sizeof *named.items)};
    for (uint32_t i = 0; i < vector->count; i++) {
        const struct gs_head *head = &vector->heads[i];
        const struct gs_origin_state *state = gs_registry_find(report->core, &head->origin);
        if (state == NULL || !state->folded) {
            named.items[named.count++] = (struct gs_named_seq){gs_report_origin(report, &head->origin), head->seq};
        }
    }
    return named;
}

struct gs_named_vector gs_report_context(struct gs_report *report, const struct gs_context *context) {
    struct gs_named_vector named = {.items = gs_report_array(report, context->count, sizeof *named.items)};
    for (uint32_t i = 0; i < context->count; i++) {
        const gs_origin *origin = &context->entries[i].origin;
        uint64_t seq = gs_context_seq(context, origin);
        if (seq > 0) {
            named.items[named.count++] = (struct gs_named_seq){gs_report_origin(report, origin), seq};
        }
    }
    return named;
}
