/* Rule violations, in problems, backtests and responses to a change of schema. */
#include "node/model/render/render.h"

#include <globalstate/json_document.h>

void gs_render_violations(const struct gs_violations *violations, struct gs_buffer *out) {
    struct gs_buffer path = {0};
    for (uint32_t i = 0; i < violations->count; i++) {
        const struct gs_violation *violation = &violations->items[i];
        path.length = 0;
        gs_path_write(&violation->path, &path);
        gs_json_object(out, NULL);
        gs_json_text(out, "rule", violation->rule);
        gs_json_slice(out, "path", gs_slice_make(path.bytes, path.length));
        gs_json_text(out, "detail", violation->detail);
        gs_json_end_object(out);
    }
    gs_buffer_close(&path);
}

void gs_render_contradictions(const struct gs_contradictions_result *result, struct gs_buffer *out) {
    for (uint32_t i = 0; i < result->count; i++) {
        gs_json_object(out, NULL);
        gs_json_slice(out, "aggregateId", result->items[i].id);
        gs_json_array(out, "violations");
        gs_render_violations(&result->items[i].violations, out);
        gs_json_end_array(out);
        gs_json_end_object(out);
    }
}
