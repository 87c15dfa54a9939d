/* GET /cluster and GET /peers. */
#include "node/model/render/render.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

static const char *state_of(enum gs_peer_life life) {
    static const char *const names[] = {
        [GS_PEER_ALIVE] = "alive", [GS_PEER_SUSPECT] = "suspect", [GS_PEER_DEAD] = "dead", [GS_PEER_LEFT] = "left"};
    return names[life];
}

static const char *reach_of(enum gs_peer_reach reach) {
    static const char *const names[] = {[GS_REACH_DIRECT] = "direct",
                                        [GS_REACH_ONE_WAY] = "oneWay",
                                        [GS_REACH_INDIRECT] = "indirect",
                                        [GS_REACH_NONE] = "none"};
    return names[reach];
}

static void write_optional(const char *name, bool is_known, uint64_t value, struct gs_buffer *out) {
    if (is_known) {
        gs_json_uint(out, name, value);
    } else {
        gs_json_null(out, name);
    }
}

void gs_render_peer(const struct gs_peer_report *peer, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_text(out, "region", peer->region);
    gs_json_text(out, "address", peer->address);
    gs_json_text(out, "state", state_of(peer->life));
    write_optional("roundTripMs", peer->is_linked, peer->round_trip_ms, out);
    gs_json_bool(out, "retired", peer->is_retired);
    gs_json_bool(out, "suspended", peer->is_suspended);
    gs_json_text(out, "reach", reach_of(peer->reach));
    gs_json_text(out, "via", peer->via);
    write_optional("silentMs", peer->was_heard, peer->silent_ms, out);
    gs_json_array(out, "addresses");
    for (uint32_t i = 0; i < peer->address_count; i++) {
        gs_json_text(out, NULL, peer->addresses[i]);
    }
    gs_json_end_array(out);
    gs_json_text(out, "version", peer->version);
    gs_json_text(out, "notice", peer->notice);
    gs_json_text(out, "location", peer->location);
    gs_json_object(out, "lag");
    gs_json_uint(out, "events", peer->lag_events);
    gs_json_uint(out, "bytes", peer->lag_bytes);
    gs_json_decimal(out, "seconds", (double)peer->lag_ms / 1000, 3);
    gs_json_end_object(out);
    gs_render_vector("vector", peer->vector, out);
    gs_json_end_object(out);
}

static void write_peers(const struct gs_status_result *result, struct gs_buffer *out) {
    gs_json_array(out, "peers");
    for (uint32_t i = 0; i < result->peer_count; i++) {
        gs_render_peer(&result->peers[i], out);
    }
    gs_json_end_array(out);
}

void gs_render_peers(const struct gs_status_result *result, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    write_peers(result, out);
    gs_json_end_object(out);
}

/* Maps the names in vectors to origins. Regions rename an earlier incarnation at different times. */
static void write_origins(const struct gs_status_result *result, struct gs_buffer *out) {
    gs_json_object(out, "origins");
    for (uint32_t i = 0; i < result->origin_count; i++) {
        if (!result->origins[i].is_closed) {
            gs_json_hex(out, result->origins[i].label.text, result->origins[i].origin.bytes, GS_ORIGIN_SIZE);
        }
    }
    gs_json_end_object(out);
    gs_json_array(out, "closed");
    for (uint32_t i = 0; i < result->origin_count; i++) {
        if (result->origins[i].is_closed) {
            gs_json_hex(out, NULL, result->origins[i].origin.bytes, GS_ORIGIN_SIZE);
        }
    }
    gs_json_end_array(out);
}

static void write_log(const struct gs_status_result *result, struct gs_buffer *out) {
    gs_json_object(out, "log");
    gs_json_uint(out, "gone", result->log_base);
    gs_json_array(out, "acknowledged");
    for (uint32_t i = 0; i < result->acknowledged_count; i++) {
        const struct gs_acknowledged *region = &result->acknowledged[i];
        gs_json_object(out, NULL);
        gs_json_text(out, "region", region->region);
        gs_json_bool(out, "heard", region->was_heard);
        gs_json_uint(out, "lacks", region->lacks);
        gs_render_vector("vector", region->vector, out);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
    gs_json_end_object(out);
}

void gs_render_drain(const struct gs_drain_report *drain, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_text(out, "region", drain->region);
    gs_json_text(out, "to", drain->to);
    gs_json_time(out, "since", drain->since_ms);
    gs_json_bool(out, "returning", drain->is_returning);
    gs_json_end_object(out);
}

void gs_render_drains(const struct gs_drain_reports *drains, struct gs_buffer *out) {
    gs_json_array(out, "drains");
    for (uint32_t i = 0; i < drains->count; i++) {
        gs_render_drain(&drains->items[i], out);
    }
    gs_json_end_array(out);
}

const char *gs_suspension_stage_name(enum gs_suspension_stage stage) {
    static const char *const names[] = {[GS_SUSPENSION_NONE] = "none",
                                        [GS_SUSPENSION_VOTING] = "voting",
                                        [GS_SUSPENSION_CLOSING] = "closing",
                                        [GS_SUSPENSION_SUSPENDED] = "suspended",
                                        [GS_SUSPENSION_RETURNING] = "returning"};
    return names[stage];
}

void gs_render_suspension(const char *name, const struct gs_suspension_report *suspension, struct gs_buffer *out) {
    if (suspension->stage == GS_SUSPENSION_NONE) {
        gs_json_null(out, name);
        return;
    }
    gs_json_object(out, name);
    gs_json_text(out, "region", suspension->region);
    gs_json_text(out, "state", gs_suspension_stage_name(suspension->stage));
    gs_json_text(out, "heir", suspension->heir);
    gs_json_text(out, "awaiting", suspension->awaited);
    gs_json_time(out, "since", suspension->since_ms);
    gs_json_end_object(out);
}

void gs_render_status(const struct gs_status_result *result, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_text(out, "region", result->region);
    gs_json_hex(out, "origin", result->origin.bytes, GS_ORIGIN_SIZE);
    gs_json_bool(out, "started", result->is_started);
    gs_json_bool(out, "retired", result->is_retired);
    gs_json_bool(out, "membersAgreed", result->members_agreed);
    gs_json_bool(out, "draining", result->is_draining);
    gs_render_drains(&result->drains, out);
    gs_json_bool(out, "fenced", result->is_fenced);
    gs_json_uint(out, "suspendAfterMs", result->suspend_after_ms);
    gs_render_suspension("suspension", &result->suspension, out);
    gs_json_text(out, "location", result->location);
    gs_render_vector("vector", result->vector, out);
    write_origins(result, out);
    gs_render_vector("stable", result->stable, out);
    gs_json_object(out, "counters");
    for (uint32_t i = 0; i < result->counter_count; i++) {
        gs_json_uint(out, result->counters[i].name, result->counters[i].value);
    }
    gs_json_end_object(out);
    write_log(result, out);
    write_peers(result, out);
    gs_json_end_object(out);
}
