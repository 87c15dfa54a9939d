/* The homes and the indexes of a type. */
#include "node/model/render/render.h"

#include <globalstate/json_document.h>

void gs_render_home(const struct gs_home_request *request, const struct gs_home_result *result, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    if (request->id.length > 0) {
        gs_json_slice(out, "aggregateType", request->type);
        gs_json_slice(out, "aggregateId", request->id);
        gs_json_text(out, "region", result->region);
        if (result->has_record) {
            gs_json_clock(out, "since", result->since);
        } else {
            gs_json_null(out, "since");
        }
    }
    gs_json_bool(out, "agreed", result->is_agreed);
    gs_json_array(out, "missing");
    for (uint32_t i = 0; i < result->missing_count; i++) {
        gs_json_text(out, NULL, result->missing[i]);
    }
    gs_json_end_array(out);
    gs_json_end_object(out);
}

void gs_render_indexes(const struct gs_indexes_result *result, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    for (uint32_t i = 0; i < result->count; i++) {
        const struct gs_index_progress *index = &result->items[i];
        gs_json_key(out, index->field);
        gs_json_object(out, NULL);
        gs_json_bool(out, "ready", index->is_ready);
        gs_json_uint(out, "percent", index->percent);
        if (index->problem != NULL) {
            gs_json_text(out, "problem", index->problem);
        }
        gs_json_end_object(out);
    }
    gs_json_end_object(out);
}
