#include "node/service/state/event_item.h"

#include "node/model/render/render.h"
#include "node/service/request/text.h"

#include <globalstate/json_document.h>

static void write_aggregate(const struct gs_write_change *change, struct gs_buffer *out) {
    gs_json_slice(out, "aggregateType", change->aggregate_type);
    gs_json_slice(out, "aggregateId", change->aggregate_id);
}

/* The ops as they were sent, without the `once` increments that did not count. */
static void write_counted(struct gs_slice ops, const bool *skipped, struct gs_buffer *out) {
    struct gs_reader reader;
    gs_reader_init(&reader, ops.bytes, ops.length);
    uint32_t count = gs_read_array(&reader, GS_OPS_PER_EVENT_MAX);
    gs_json_array(out, "ops");
    for (uint32_t i = 0; i < count; i++) {
        struct gs_slice op = gs_skip_value(&reader);
        if (!skipped[i]) {
            gs_json_value(out, NULL, op);
        }
    }
    gs_json_end_array(out);
}

/* The members version, vectorClock and ops of one aggregate. */
static void write_change(const struct gs_change_result *result, struct gs_slice ops, struct gs_buffer *out) {
    gs_json_uint(out, "version", result->version);
    if (result->is_purged) {
        gs_json_null(out, "vectorClock");
    } else {
        gs_render_vector("vectorClock", result->vector, out);
    }
    if (result->skipped != NULL) {
        write_counted(ops, result->skipped, out);
    } else if (ops.bytes != NULL) {
        gs_json_value(out, "ops", ops);
    } else {
        gs_json_array(out, "ops");
        gs_json_end_array(out);
    }
}

static void write_changes(const struct gs_event_item *item, const struct gs_write *write,
                          const struct gs_write_result *result, struct gs_buffer *out) {
    gs_json_array(out, "changes");
    for (uint32_t i = 0; i < write->change_count; i++) {
        gs_json_object(out, NULL);
        write_aggregate(&write->changes[i], out);
        write_change(&result->changes[i], item->ops[i], out);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
}

/* Opaque to clients; unique, because an origin numbers its events. No log has those of volatile aggregates: their clock
 * names them. */
static void write_id(const struct gs_write_result *result, struct gs_buffer *out) {
    gs_json_open_text(out, "eventId");
    const bool is_known = result->first_seq > 0;
    gs_buffer_hex(out, is_known ? result->first_origin.bytes : result->origin.bytes, GS_ORIGIN_SIZE);
    gs_buffer_byte(out, '-');
    gs_buffer_number(out, is_known ? result->first_seq : result->is_volatile ? result->clock : result->seq);
    gs_json_close_text(out);
}

void gs_event_item_write(const struct gs_request *request, const struct gs_event_item *item,
                         const struct gs_write *write, const struct gs_write_result *result, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    if (write->changes[0].once.length > 0) {
        gs_json_slice(out, "once", write->changes[0].once);
        gs_json_bool(out, "alreadyApplied", result->already_applied);
    }
    if (result->already_applied) { /* there is no event */
        gs_json_slice(out, "eventType", write->event_type);
        write_aggregate(&write->changes[0], out);
        write_change(&result->changes[0], (struct gs_slice){0}, out);
        gs_json_end_object(out);
        return;
    }
    write_id(result, out);
    gs_json_slice(out, "eventType", write->event_type);
    if (item->several) {
        write_changes(item, write, result, out);
    } else {
        write_aggregate(&write->changes[0], out);
        write_change(&result->changes[0], item->ops[0], out);
    }
    gs_json_text(out, "region", result->region != NULL ? result->region : request->service->region);
    gs_json_uint(out, "seq", result->seq);
    gs_json_clock(out, "timestamp", result->clock);
    gs_json_slice(out, "actor", write->actor);
    if (item->data.bytes != NULL) {
        gs_json_value(out, "data", item->data);
    } else {
        gs_json_object(out, "data");
        gs_json_end_object(out);
    }
    if (item->metadata.bytes != NULL) {
        gs_json_value(out, "metadata", item->metadata);
    }
    if (result->unchanged) {
        gs_json_bool(out, "unchanged", true);
    }
    gs_json_end_object(out);
}
