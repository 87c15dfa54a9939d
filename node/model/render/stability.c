/* GET /state/{type}/{id}/stability. */
#include "node/model/render/render.h"

#include <globalstate/json_document.h>

void gs_render_stability(const struct gs_stability_result *result, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_slice(out, "aggregateType", result->key.aggregate_type);
    gs_json_slice(out, "aggregateId", result->key.aggregate_id);
    gs_render_vector("vectorClock", result->vector, out);
    gs_json_array(out, "heldBackBy");
    for (uint32_t i = 0; i < result->holder_count; i++) {
        const struct gs_stability_holder *holder = &result->holders[i];
        gs_json_object(out, NULL);
        gs_json_text(out, "region", holder->region.text);
        gs_json_bool(out, "linked", holder->is_linked);
        gs_render_vector("needed", holder->needed, out);
        gs_render_vector("shown", holder->shown, out);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
    gs_json_bool(out, "stable", result->holder_count == 0);
    gs_json_bool(out, "cleaned", result->is_compacted);
    gs_json_uint(out, "undecidedForks", result->undecided_forks);
    gs_json_end_object(out);
}
