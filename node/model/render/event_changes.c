#include "node/model/render/event_changes.h"

#include <globalstate/json.h>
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

void gs_render_event_data(const struct gs_event *event, struct gs_buffer *out) {
    bool erased = event->has_detached && event->detached.length == 0;
    struct gs_slice data = gs_map_get(event->detached, "data");
    struct gs_slice metadata = gs_map_get(event->detached, "metadata");
    if (data.bytes != NULL) {
        gs_json_value(out, "data", data);
    } else {
        gs_json_object(out, "data");
        gs_json_end_object(out);
    }
    if (metadata.bytes != NULL) {
        gs_json_value(out, "metadata", metadata);
    }
    if (erased) {
        gs_json_bool(out, "dataErased", true);
    }
}
