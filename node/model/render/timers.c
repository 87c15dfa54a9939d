#include "node/model/render/render.h"

#include <globalstate/json_document.h>
#include <globalstate/timers.h>

static void write_optional(struct gs_buffer *out, const char *name, struct gs_slice text) {
    if (text.length > 0) {
        gs_json_slice(out, name, text);
    } else {
        gs_json_null(out, name);
    }
}

void gs_render_timer(const struct gs_timer_item *item, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_slice(out, "aggregateType", item->type);
    gs_json_slice(out, "aggregateId", item->id);
    gs_json_slice(out, "key", item->timer->key);
    gs_json_slice(out, "action", item->timer->action);
    gs_json_value(out, "args", item->timer->args);
    gs_json_uint(out, "at", item->timer->at_ms);
    gs_json_time(out, "dueAt", item->timer->at_ms);
    write_optional(out, "player", item->timer->player);
    write_optional(out, "home", item->home);
    gs_json_uint(out, "failures", item->failures);
    if (item->error != 0) {
        gs_json_object(out, "lastError");
        gs_json_text(out, "code", gs_error_name(item->error));
        gs_json_slice(out, "detail", item->detail);
        gs_json_end_object(out);
    } else {
        gs_json_null(out, "lastError");
    }
    gs_json_end_object(out);
}

void gs_render_timers(const struct gs_timers_result *result, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_array(out, "items");
    for (uint32_t i = 0; i < result->count; i++) {
        gs_render_timer(&result->items[i], out);
    }
    gs_json_end_array(out);
    gs_json_uint(out, "total", result->total);
    write_optional(out, "next", result->next);
    gs_json_end_object(out);
}
