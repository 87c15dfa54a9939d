#include "node/model/render/event_changes.h"

#include "node/model/event_types.h"

#include <globalstate/expiry.h>
#include <globalstate/json.h>
#include <globalstate/json_document.h>

bool gs_event_announces_expiry(const struct gs_event *event) {
    return event->change_count == 1 && event->changes->delta.count == 1 &&
           gs_change_announces_expiry(event->changes->delta.changes);
}

bool gs_event_reports_announcement(const struct gs_event *event) {
    return gs_event_announces_expiry(event) && gs_slice_is(event->event_type, GS_EXPIRED_EVENT_TYPE);
}

void gs_render_event_ops(const struct gs_merged_runs *merges, const struct gs_event *event,
                         const struct gs_delta *delta, struct gs_buffer *out) {
    struct gs_delta shown = *delta;
    struct gs_buffer changes = {0};
    if (gs_event_type_has(event->event_type, GS_EVENTS_SILENT)) {
        for (uint32_t i = 0; i < delta->count; i++) {
            if (delta->changes[i].kind != GS_OP_UNSET) {
                gs_buffer_append(&changes, &delta->changes[i], sizeof *delta->changes);
            }
        }
        shown.changes = (const struct gs_change *)(void *)changes.bytes;
        shown.count = (uint32_t)(changes.length / sizeof *delta->changes);
    }
    gs_merges_write_delta(merges, &shown, out);
    gs_buffer_close(&changes);
}

void gs_render_event_changes(const struct gs_merged_runs *merges, const struct gs_event *event, struct gs_buffer *out) {
    gs_json_array(out, NULL);
    for (uint32_t i = 0; i < event->change_count; i++) {
        gs_json_object(out, NULL);
        gs_json_slice(out, "aggregateType", event->changes[i].aggregate_type);
        gs_json_slice(out, "aggregateId", event->changes[i].aggregate_id);
        gs_json_name(out, "ops");
        gs_render_event_ops(merges, event, &event->changes[i].delta, out);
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
