/* An entry of GET /conflicts. */
#include "node/model/render/render.h"

#include <globalstate/aggregate.h>
#include <globalstate/codec.h>
#include <globalstate/json_document.h>

struct window {
    gs_hlc from, to; /* 0: none of the values keeps a clock */
};

static void write_name(const struct gs_origins_result *origins, const gs_origin *origin, struct gs_buffer *out) {
    for (uint32_t i = 0; i < origins->count; i++) {
        if (gs_origin_equal(&origins->names[i].origin, origin)) {
            gs_buffer_text(out, origins->names[i].name);
            return;
        }
    }
    gs_buffer_printf(out, "unknown~%02x%02x", origin->bytes[0], origin->bytes[1]);
}

static void write_clock(const struct gs_origins_result *origins, struct gs_reader *reader, struct gs_buffer *out) {
    if (gs_peek_kind(reader) == GS_KIND_NIL) {
        gs_read_nil(reader);
        gs_json_null(out, "vectorClock");
        return;
    }
    gs_json_object(out, "vectorClock");
    for (uint32_t left = gs_read_array(reader, UINT32_MAX); left > 0; left--) {
        gs_origin origin;
        gs_read_array_exact(reader, 2);
        gs_read_bin_exact(reader, origin.bytes, GS_ORIGIN_SIZE);
        gs_json_open_text(out, NULL);
        write_name(origins, &origin, out);
        gs_json_close_key(out);
        gs_json_uint(out, NULL, gs_read_uint(reader));
    }
    gs_json_end_object(out);
}

static void write_value(const struct gs_origins_result *origins, struct gs_reader *reader, struct window *window,
                        struct gs_buffer *out) {
    gs_origin origin;
    gs_read_array_exact(reader, GS_LEDGER_VALUE_MEMBERS);
    gs_read_bin_exact(reader, origin.bytes, GS_ORIGIN_SIZE);
    uint64_t seq = gs_read_uint(reader);
    gs_hlc clock = gs_read_uint(reader);
    uint64_t type = gs_read_uint(reader);
    struct gs_slice value = gs_skip_value(reader);
    uint64_t size = gs_read_uint(reader);
    gs_json_object(out, NULL);
    gs_json_value(out, "value", value);
    if (size == 0) {
        gs_json_text(out, "type", gs_type_name((int)type));
    } else if (size > GS_LEDGER_VALUE_MAX) {
        gs_json_uint(out, "valueBytes", size);
    }
    gs_json_open_text(out, "region");
    write_name(origins, &origin, out);
    gs_json_close_text(out);
    gs_json_uint(out, "seq", seq);
    if (clock != 0) {
        gs_json_clock(out, "timestamp", clock);
        window->from = window->from == 0 || clock < window->from ? clock : window->from;
        window->to = gs_hlc_observe(window->to, clock);
    }
    write_clock(origins, reader, out);
    gs_json_end_object(out);
}

void gs_render_conflict(const struct gs_conflict_item *entry, const struct gs_conflicts_result *page,
                        struct gs_buffer *out) {
    struct gs_reader reader;
    struct window window = {0};
    gs_reader_init(&reader, entry->record.bytes, entry->record.length);
    gs_json_object(out, NULL);
    gs_json_slice(out, "aggregateType", entry->type);
    gs_json_slice(out, "aggregateId", entry->id);
    gs_read_array_exact(&reader, 5);
    gs_json_slice(out, "path", gs_read_str(&reader, SIZE_MAX));
    uint64_t type = gs_read_uint(&reader);
    struct gs_slice rule = gs_read_str(&reader, SIZE_MAX);
    gs_hlc updated = gs_read_uint(&reader);
    uint32_t count = gs_read_array(&reader, UINT32_MAX);
    gs_json_text(out, "type", type == GS_LEDGER_EVENT ? "event" : gs_type_name((int)type));
    gs_json_slice(out, "rule", rule);
    gs_json_name(out, "winner");
    for (uint32_t i = 0; i < count; i++) {
        if (i == 1) {
            gs_json_array(out, "losers");
        }
        write_value(&page->origins, &reader, &window, out);
    }
    gs_json_end_array(out);
    if (window.to == 0) {
        window = (struct window){.from = updated, .to = updated};
    }
    gs_json_clock(out, "detectedAt", window.to);
    gs_json_object(out, "window");
    gs_json_uint(out, "ms", gs_hlc_ms(window.to) - gs_hlc_ms(window.from));
    gs_json_clock(out, "from", window.from);
    gs_json_clock(out, "to", window.to);
    gs_json_end_object(out);
    gs_json_uint(out, "number", entry->number);
    gs_json_text(out, "recordedBy", page->region);
    gs_json_end_object(out);
}
