#include "node/model/render/event_changes.h"

#include <globalstate/json_document.h>

void gs_render_event_changes(const struct gs_event *event, struct gs_buffer *out) {
    gs_json_array(out, NULL);
    for (uint32_t i = 0; i < event->change_count; i++) {
        gs_json_object(out, NULL);
        gs_json_slice(out, "aggregateType", event->changes[i].aggregate_type);
        gs_json_slice(out, "aggregateId", event->changes[i].aggregate_id);
        gs_json_name(out, "ops");
        gs_delta_write_json(&event->changes[i].delta, out);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
}
