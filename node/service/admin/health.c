/* Health: how the node and what it depends on are doing. Never waits for the core; needs no token.
 *
 * /health: everything, 503 only when the node is down. /health/live: is it worth keeping this process? /health/ready:
 * should it get requests? */
#include "node/service/admin/health.h"

#include "node/base/clock.h"
#include "node/model/split_setting.h"
#include "node/service/access/provider.h"
#include "node/service/handlers.h"
#include "node/service/request/query.h"
#include "node/service/subscriptions/queues.h"

#include <globalstate/json_document.h>

#include <string.h>

static uint64_t loop_age_ms(const struct gs_node_status *node) {
    uint64_t now_ms = gs_mono_ms();
    return node->loop_mono_ms != 0 && now_ms > node->loop_mono_ms ? now_ms - node->loop_mono_ms : 0;
}

static bool is_starting(const struct gs_core_stats *core) {
    return !core->started || core->catch_up.is_active;
}

static bool is_node_ready(const struct gs_node_status *node) {
    bool ready = !is_starting(&node->core) && node->store_ok;
    for (uint32_t i = 0; i < node->trouble_count; i++) {
        ready = ready && !node->troubles[i].unready;
    }
    return ready;
}

static bool lacks_redis(const struct gs_node_status *node) {
    return node->has_redis && (!node->redis.connected || node->redis.breaker.state != GS_BREAKER_CLOSED);
}

/* A rolling upgrade is listed as a problem, but whoever waits for "ok" before the next region must get it. */
static bool has_harmful_problem(const struct gs_node_status *node) {
    for (uint32_t i = 0; i < node->trouble_count; i++) {
        if (!node->troubles[i].harmless) {
            return true;
        }
    }
    return false;
}

static void read_lease(const struct gs_service *service, struct gs_health *health) {
    health->has_lease = service->lease != NULL;
    if (health->has_lease) {
        gs_lease_get_status(service->lease, &health->lease);
    } else {
        health->lease = (struct gs_lease_status){.role = GS_ROLE_ACTIVE, .is_valid = true};
    }
}

static bool is_active(const struct gs_health *health) {
    return health->lease.role == GS_ROLE_ACTIVE;
}

/* A standby has this condition too. If the list is full, the node is degraded already. */
static bool add_provider_trouble(const struct gs_service *service, struct gs_node_status *node) {
    bool added = service->provider != NULL && node->trouble_count < GS_TROUBLES_MAX &&
                 gs_provider_get_trouble(service->provider, &node->troubles[node->trouble_count]);
    node->trouble_count += added ? 1 : 0;
    return added;
}

static void add_standby_trouble(const struct gs_service *service, struct gs_node_status *node) {
    if (node->trouble_count < GS_TROUBLES_MAX &&
        gs_lease_get_trouble(service->lease, &node->troubles[node->trouble_count])) {
        node->trouble_count++;
    }
}

/* The lease is read first, so the status is at least as recent as the one with which the process became active. */
void gs_health_read(const struct gs_service *service, struct gs_health *health) {
    const struct gs_node_status *node = &health->node;
    const struct gs_lease_status *lease = &health->lease;
    read_lease(service, health);
    gs_gateway_status(service->gateway, &health->node);
    health->node.core.started = node->core.started && !atomic_load(&service->is_loading);
    const bool has_provider_trouble = add_provider_trouble(service, &health->node);
    health->loop_age_ms = loop_age_ms(node);
    health->live = health->loop_age_ms < GS_LOOP_STUCK_MS || lease->is_recovering;
    if (!is_active(health)) {
        add_standby_trouble(service, &health->node);
        health->ready = health->live && lease->role == GS_ROLE_SUCCESSOR;
        health->few_peers = false;
        health->degraded = !lease->is_eligible || has_provider_trouble;
        return;
    }
    for (enum gs_queue_trouble kind = 0; kind < GS_QUEUE_TROUBLES && node->trouble_count < GS_TROUBLES_MAX; kind++) {
        if (gs_queues_get_trouble(service->queues, kind, &health->node.troubles[node->trouble_count])) {
            health->node.trouble_count++;
        }
    }
    health->ready = health->live && is_node_ready(node) && lease->is_valid && !lease->is_draining;
    health->few_peers = node->peers_alive < node->peers_configured && node->peers_alive < node->peer_count;
    health->degraded = !health->ready || lacks_redis(node) || health->few_peers || has_harmful_problem(node) ||
                       node->loads.is_silent || health->loop_age_ms >= GS_LOOP_SLOW_MS;
}

const char *gs_health_status(const struct gs_health *health) {
    return !health->live ? "down" : health->degraded ? "degraded" : "ok";
}

static void write_head(const struct gs_request *request, const struct gs_health *health, const char *status,
                       struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_text(out, "status", status);
    gs_json_text(out, "region", request->service->region);
    gs_json_text(out, "version", request->service->version);
    if (request->service->shard.count != 0) {
        gs_json_object(out, "shard");
        gs_json_uint(out, "index", request->service->shard.index);
        gs_json_uint(out, "count", request->service->shard.count);
        if (gs_lineage_is_successor(&health->node.lineage)) {
            char setting[GS_SPLIT_SETTING_SIZE];
            gs_split_setting_format(&health->node.lineage, setting);
            gs_json_text(out, "split", setting);
        }
        gs_json_end_object(out);
    }
    if (health->has_lease) {
        gs_json_text(out, "role", is_active(health) ? "active" : "standby");
    }
}

static void write_store(const struct gs_node_status *node, struct gs_buffer *out) {
    gs_json_object(out, "store");
    gs_json_text(out, "status", node->store_ok ? "ok" : "down");
    gs_json_slice(out, "engine", gs_slice_make(node->store_name, strnlen(node->store_name, sizeof node->store_name)));
    gs_json_text(out, "breaker", gs_breaker_name(node->store_breaker.state));
    gs_json_uint(out, "failures", node->store_breaker.failures);
    gs_json_text(out, "historyBreaker", gs_breaker_name(node->history_breaker.state));
    gs_json_text(out, "loadBreaker", gs_breaker_name(node->loads.is_silent ? GS_BREAKER_OPEN : GS_BREAKER_CLOSED));
    gs_json_end_object(out);
}

static void write_core(const struct gs_health *health, struct gs_buffer *out) {
    const struct gs_node_status *node = &health->node;
    gs_json_object(out, "core");
    gs_json_text(out, "status",
                 !health->live              ? "down"
                 : !is_active(health)       ? "off"
                 : is_starting(&node->core) ? "starting"
                                            : "ok");
    gs_json_uint(out, "lastTurnMs", health->loop_age_ms);
    gs_json_uint(out, "missingEvents", node->core.catch_up.missing_events);
    gs_json_uint(out, "aggregates", node->core.aggregates);
    gs_json_uint(out, "residentBytes", node->resident_bytes);
    gs_json_end_object(out);
}

static void write_gossip(const struct gs_health *health, struct gs_buffer *out) {
    const struct gs_node_status *node = &health->node;
    gs_json_object(out, "gossip");
    gs_json_text(out, "status", health->few_peers ? "degraded" : "ok");
    gs_json_uint(out, "peersAlive", node->peers_alive);
    gs_json_uint(out, "peersConfigured", node->peers_configured);
    gs_json_uint(out, "handshakesFailed", node->handshakes_failed);
    gs_json_uint(out, "bytesIn", node->bytes_in);
    gs_json_uint(out, "bytesOut", node->bytes_out);
    gs_json_end_object(out);
}

static void write_clock(const struct gs_node_status *node, struct gs_buffer *out) {
    const struct gs_core_stats *core = &node->core;
    bool suspect = core->held > 0;
    for (uint32_t i = 0; i < node->trouble_count; i++) {
        suspect = suspect || strncmp(node->troubles[i].code, "clock_", strlen("clock_")) == 0;
    }
    gs_json_object(out, "clock");
    gs_json_text(out, "status", core->clock_wrong ? "wrong" : suspect ? "suspect" : "ok");
    gs_json_int(out, "aheadMs", core->clock_ahead_ms);
    gs_json_uint(out, "batchesHeld", core->batches_held);
    gs_json_end_object(out);
}

/* Without Redis there is nothing that could be wrong with it: states come from the store. */
static void write_cache(const struct gs_node_status *node, struct gs_buffer *out) {
    uint64_t hits = node->cache_hits + node->reads_from[1];
    uint64_t all = hits + node->reads_from[2] + node->reads_from[3];
    gs_json_object(out, "cache");
    gs_json_text(out, "status", !node->has_redis ? "off" : lacks_redis(node) ? "degraded" : "ok");
    if (node->has_redis) {
        gs_json_object(out, "redis");
        gs_json_text(out, "breaker", gs_breaker_name(node->redis.breaker.state));
        gs_json_decimal(out, "roundTripMs", (double)node->redis.round_trip_us / 1e3, 3);
        gs_json_text(out, "reason", lacks_redis(node) && node->redis.reason[0] != '\0' ? node->redis.reason : NULL);
        gs_json_end_object(out);
    }
    gs_json_decimal(out, "hitRate", all > 0 ? (double)hits / (double)all : 1, 4);
    gs_json_end_object(out);
}

static void write_stream(bool has_streams, struct gs_buffer *out) {
    gs_json_object(out, "stream");
    gs_json_text(out, "status", has_streams ? "ok" : "off");
    gs_json_end_object(out);
}

static void write_lease(const struct gs_health *health, struct gs_buffer *out) {
    const struct gs_lease_status *lease = &health->lease;
    bool is_ok = is_active(health) ? lease->is_valid : lease->is_eligible;
    gs_json_object(out, "lease");
    gs_json_text(out, "status", is_ok ? "ok" : "down");
    gs_json_text(out, "holder", lease->holder[0] != '\0' ? lease->holder : NULL);
    gs_json_uint(out, "epoch", lease->epoch);
    gs_json_uint(out, "standbys", lease->standbys);
    gs_json_end_object(out);
}

static void write_checks(const struct gs_health *health, bool has_streams, struct gs_buffer *out) {
    const struct gs_node_status *node = &health->node;
    gs_json_object(out, "checks");
    write_store(node, out);
    write_core(health, out);
    write_cache(node, out);
    write_gossip(health, out);
    write_clock(node, out);
    write_stream(has_streams, out);
    if (health->has_lease) {
        write_lease(health, out);
    }
    gs_json_end_object(out);
}

/* What is wrong, since when, and the way out. */
static void write_condition(const struct gs_trouble *trouble, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_text(out, "code", trouble->code);
    gs_json_text(out, "region", trouble->region[0] != '\0' ? trouble->region : NULL);
    gs_json_time(out, "since", trouble->since_ms);
    gs_json_text(out, "detail", trouble->detail);
    gs_json_text(out, "remedy", trouble->remedy);
    gs_json_end_object(out);
}

static void write_problems(const struct gs_node_status *node, bool unready_only, struct gs_buffer *out) {
    gs_json_array(out, "problems");
    for (uint32_t i = 0; i < node->trouble_count; i++) {
        if (!node->troubles[i].is_notice && (!unready_only || node->troubles[i].unready)) {
            write_condition(&node->troubles[i], out);
        }
    }
    gs_json_end_array(out);
}

static void write_notices(const struct gs_node_status *node, struct gs_buffer *out) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < node->trouble_count; i++) {
        if (node->troubles[i].is_notice) {
            if (count++ == 0) {
                gs_json_array(out, "notices");
            }
            write_condition(&node->troubles[i], out);
        }
    }
    if (count > 0) {
        gs_json_end_array(out);
    }
}

void gs_health_write_conditions(const struct gs_node_status *node, struct gs_buffer *out) {
    write_problems(node, false, out);
    write_notices(node, out);
}

uint64_t gs_health_backup_ms(const struct gs_health *health) {
    return health->lease.backup_ms > health->node.backup_ms ? health->lease.backup_ms : health->node.backup_ms;
}

int gs_handle_get_health(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_health health;
    (void)fault;
    gs_health_read(request->service, &health);
    write_head(request, &health, gs_health_status(&health), &response->body);
    write_checks(&health, request->service->has_streams, &response->body);
    gs_health_write_conditions(&health.node, &response->body);
    gs_json_end_object(&response->body);
    response->status = health.live ? 200 : 503;
    return 0;
}

int gs_handle_get_health_live(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_health health;
    (void)fault;
    gs_health_read(request->service, &health);
    write_head(request, &health, health.live ? "ok" : "down", &response->body);
    gs_json_end_object(&response->body);
    response->status = health.live ? 200 : 503;
    return 0;
}

static const char *readiness(const struct gs_health *health) {
    const struct gs_core_stats *core = &health->node.core;
    if (health->ready || !health->live) {
        return health->ready ? "ok" : "down";
    }
    if (!is_active(health) || health->lease.is_draining) {
        return is_active(health) ? "shutting_down" : "standby";
    }
    return is_starting(core) ? "starting" : core->clock_wrong ? "clock_wrong" : core->is_draining ? "draining" : "down";
}

int gs_handle_get_health_ready(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_health health;
    (void)fault;
    gs_health_read(request->service, &health);
    bool can_take_over = !is_active(&health) && health.live && health.lease.is_eligible;
    const bool is_fenced =
        health.ready && health.node.core.suspension.is_fenced && gs_query_is(request, "players", "true");
    for (uint32_t i = 0; is_fenced && i < health.node.trouble_count; i++) {
        struct gs_trouble *trouble = &health.node.troubles[i];
        trouble->unready = trouble->unready || strcmp(trouble->code, "fenced") == 0;
    }
    health.ready = health.ready && !is_fenced;
    write_head(request, &health, is_fenced ? "draining" : readiness(&health), &response->body);
    write_problems(&health.node, true, &response->body);
    gs_json_end_object(&response->body);
    response->status = health.ready || (can_take_over && gs_query_is(request, "standby", "true")) ? 200 : 503;
    return 0;
}
