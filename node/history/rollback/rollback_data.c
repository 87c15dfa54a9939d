/* Reads and writes the `data` of a rollback event. */
#include "node/history/rollback/rollback_plan.h"

#include <globalstate/json.h>

#include <sodium.h>
#include <stdlib.h>

int gs_rollback_event_parse(struct gs_slice id, struct gs_rollback_event *ret_event) {
    char text[2 * GS_ORIGIN_SIZE + 24];
    char *end = NULL;
    if (id.length <= 2 * GS_ORIGIN_SIZE + 1 || id.length >= sizeof text || id.bytes[2 * GS_ORIGIN_SIZE] != '-' ||
        id.bytes[2 * GS_ORIGIN_SIZE + 1] < '1' || id.bytes[2 * GS_ORIGIN_SIZE + 1] > '9') {
        return GS_EINVAL;
    }
    memcpy(text, id.bytes, id.length);
    text[id.length] = '\0';
    ret_event->seq = strtoull(text + 2 * GS_ORIGIN_SIZE + 1, &end, 10);
    bool read = *end == '\0' && sodium_hex2bin(ret_event->origin.bytes, GS_ORIGIN_SIZE, text, 2 * GS_ORIGIN_SIZE, NULL,
                                               NULL, NULL) == 0;
    return read ? 0 : GS_EINVAL;
}

static struct gs_slice read_member(const struct gs_event *event, const char *member) {
    const bool has_data = event->detached.length > 0 && gs_slice_is(event->event_type, GS_ROLLBACK_EVENT_TYPE);
    const struct gs_slice data = has_data ? gs_map_get(event->detached, "data") : (struct gs_slice){0};
    return data.bytes != NULL ? gs_map_get(data, member) : data;
}

struct gs_slice gs_rollback_read_ids(const struct gs_event *event, const char *member) {
    const struct gs_slice ids = read_member(event, member);
    return ids.length > 0 && gs_value_kind(ids) == GS_KIND_ARRAY ? ids : (struct gs_slice){0};
}

bool gs_rollback_has_kept_timers(const struct gs_event *event) {
    return read_member(event, "keptTimers").length > 0;
}

static void write_text(struct gs_buffer *out, const char *text) {
    gs_write_str(out, text, strlen(text));
}

/* Appends `text` as a string, and closes it. */
static void move_text(struct gs_buffer *out, struct gs_buffer *text) {
    gs_write_str(out, text->bytes, text->length);
    gs_buffer_close(text);
}

static void write_path(struct gs_buffer *out, const struct gs_path *path) {
    struct gs_buffer text = {0};
    write_text(out, "path");
    gs_path_write(path, &text);
    move_text(out, &text);
}

static void write_id(struct gs_buffer *out, const gs_origin *origin, uint64_t seq) {
    struct gs_buffer text = {0};
    gs_past_event_id_write(origin, seq, &text);
    move_text(out, &text);
}

void gs_rollback_write_ids(const char *name, const struct gs_rollback_event *ids, uint32_t count,
                           struct gs_buffer *out) {
    write_text(out, name);
    gs_write_array(out, count);
    for (uint32_t i = 0; i < count; i++) {
        write_id(out, &ids[i].origin, ids[i].seq);
    }
}

void gs_rollback_write_seasons(const struct gs_rollback_plan *plan, struct gs_buffer *out) {
    gs_write_array(out, plan->season_count);
    for (uint32_t i = 0; i < plan->season_count; i++) {
        gs_write_map(out, 3);
        write_text(out, "kept");
        write_text(out, plan->seasons[i].is_reset ? "number" : "table");
        write_path(out, &plan->seasons[i].path);
        write_text(out, "season");
        gs_write_uint(out, plan->seasons[i].number);
    }
}

void gs_rollback_write_uncertain(const struct gs_rollback_plan *plan, struct gs_buffer *out) {
    gs_write_array(out, plan->uncertain_count);
    for (uint32_t i = 0; i < plan->uncertain_count; i++) {
        gs_write_map(out, 2);
        write_path(out, &plan->uncertain[i].path);
        write_text(out, "reason");
        write_text(out, plan->uncertain[i].reason);
    }
}

void gs_rollback_write_data(const struct gs_rollback_plan *plan, struct gs_slice reason, struct gs_buffer *out) {
    gs_write_map(out, 1);
    write_text(out, "data");
    gs_write_map(out, 2U + (plan->season_count > 0) + (reason.length > 0) + (plan->confirmed_count > 0) + !plan->picks +
                          (plan->uncertain_count > 0) + plan->keeps_timers);
    write_text(out, "cancels");
    gs_write_array(out, plan->count);
    for (uint32_t i = 0; i < plan->count; i++) {
        write_id(out, &plan->cancelled[i].origin, plan->cancelled[i].seq);
    }
    if (plan->confirmed_count > 0 && !plan->is_repair) {
        gs_rollback_write_ids("confirms", plan->confirmed, plan->confirmed_count, out);
    }
    write_text(out, "fromVersion");
    gs_write_uint(out, plan->current);
    if (plan->season_count > 0) {
        write_text(out, "keptSeasons");
        gs_rollback_write_seasons(plan, out);
    }
    if (plan->keeps_timers) {
        write_text(out, "keptTimers");
        gs_write_bool(out, true);
    }
    if (reason.length > 0) {
        write_text(out, "reason");
        gs_write_str(out, reason.bytes, reason.length);
    }
    if (plan->confirmed_count > 0 && plan->is_repair) {
        gs_rollback_write_ids("repairs", plan->confirmed, plan->confirmed_count, out);
    }
    if (!plan->picks) {
        write_text(out, "toVersion");
        gs_write_uint(out, plan->to_version);
    }
    if (plan->uncertain_count > 0) {
        write_text(out, "uncertain");
        gs_rollback_write_uncertain(plan, out);
    }
}
