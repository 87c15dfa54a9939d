/* What /health and /metrics show of the node, several times a second. */
#include "node/base/clock.h"
#include "node/base/system/process.h"
#include "node/base/system/queue_delay.h"
#include "node/core/show/ends.h"
#include "node/runtime/gateway/gateway_overload.h"
#include "node/runtime/gateway/news.h"
#include "node/runtime/loop/node_impl.h"

#include <string.h>

/* When the number of comparisons last grew. */
static void note_verify(struct gs_node *node, uint64_t runs, uint64_t now_ms) {
    if (runs > node->verify_runs) {
        node->verify_runs = runs;
        node->verified_ms = now_ms;
    }
}

/* After an error, the gate keeps the earlier ends. Live queries check their cursors after a change notification. */
static void publish_ends(struct gs_node *node) {
    struct gs_ends ends = {0};
    if (gs_core_find_ends(node->core, &ends) != 0) {
        gs_vector_close(&ends.first_lost);
    } else if (gs_causal_gate_set_ends(gs_gateway_causal_gate(node->gateway), &ends)) {
        gs_news_tell(gs_gateway_news(node->gateway));
    }
}

static void publish_outlook(struct gs_node *node, const struct gs_node_status *status) {
    const struct gs_core_stats *core = &status->core;
    const bool has_fault = node->core == NULL || !status->store_ok || core->is_store_slow ||
                           core->suspension.is_fenced || core->is_draining || core->catch_up.is_active;
    gs_gateway_set_outlook(node->gateway, has_fault ? 0 : core->commit_ms + core->backlog_ms, has_fault);
    gs_queue_delay_note(GS_QUEUE_STORE, status->loop_mono_ms - core->commit_ms, status->loop_mono_ms);
}

void gs_node_on_status(uv_timer_t *timer) {
    struct gs_node *node = timer->data;
    const bool was_stopping = gs_recovery_is_ending(node->recovery);
    bool probe_ok = node->store == NULL || gs_store_thread_check(node->store);
    if (gs_recovery_is_ending(node->recovery) && !was_stopping) {
        return; /* the store has failed */
    }
    struct gs_node_status status = {.store_ok = probe_ok && gs_recovery_is_store_usable(node->recovery),
                                    .loop_mono_ms = gs_mono_ms(),
                                    .resident_bytes = gs_resident_bytes(),
                                    .memory_budget_bytes = node->memory.bytes};
    struct gs_transport_stats links = {0};
    if (node->core != NULL) {
        gs_failure_set_probe(node->core, !probe_ok);
        gs_core_get_stats(node->core, &status.core);
        status.has_foreign_states = gs_pruner_is_pending(&node->pruner, node->core);
        status.peers_alive = status.core.peers;
        status.peer_count = gs_core_peer_lags(node->core, status.peers, GS_NODE_PEERS_SHOWN);
        gs_node_share_room(node, &status.core, status.resident_bytes);
        note_verify(node, status.core.verify_runs, status.loop_mono_ms);
        gs_book_keeper_look(node->books, node->core);
        publish_ends(node);
    }
    if (node->config.core.is_successor) {
        status.lineage = node->config.lineage;
    }
    gs_transport_stats_read(node->transport, &links);
    status.verified_ago_ms = node->verified_ms > 0 ? status.loop_mono_ms - node->verified_ms : UINT64_MAX;
    memcpy(status.store_name, node->store_name, sizeof status.store_name);
    status.store_behind = node->store != NULL ? gs_store_thread_behind(node->store) : 0;
    gs_history_pool_breaker(gs_gateway_history(node->gateway), &status.history_breaker);
    if (node->store != NULL) {
        gs_store_thread_breaker(node->store, &status.store_breaker);
        status.commits = gs_durations_read(gs_store_thread_commits(node->store));
    }
    if (!gs_recovery_has_core(node->recovery) && !gs_recovery_is_in(node->recovery, GS_PHASE_HEALING)) {
        status.store_breaker.state = GS_BREAKER_OPEN; /* there is no store to write to until it is read again */
    }
    gs_disk_room_look(node->disk, &status.disk_free, &status.disk_size);
    status.backup_ms = gs_backup_watch_made_ms(node->backups);
    gs_loader_get_stats(node->loader, &status.loads);
    status.has_redis = gs_loader_redis(node->loader) != NULL;
    if (status.has_redis) {
        gs_redis_get_stats(gs_loader_redis(node->loader), &status.redis);
    }
    status.peers_configured = node->config.seed_count;
    status.bytes_in = links.bytes_in;
    status.bytes_out = links.bytes_out;
    status.handshakes_failed = links.handshake_failed;
    status.links_established = links.established;
    status.frames_refused = links.closed_bad_frame;
    status.store_went_back = node->store_went_back;
    status.log_healed = node->log_healed;
    status.log_damaged = node->suspicion.records;
    status.log_unreadable = node->suspicion.findings.is_unreadable;
    status.history_damaged = node->suspicion.findings.is_beside_log;
    status.snapshot_chunks = node->snapshot_chunks + status.core.snapshot_chunks;
    status.snapshots_refused = node->snapshots_refused + status.core.snapshots_refused;
    publish_outlook(node, &status);
    if (gs_node_add_lease_status(node, &status)) {
        gs_troubles_look(node, &status);
    }
    gs_gateway_set_status(node->gateway, &status);
    gs_node_ask_reports(node, &status);
    gs_node_follow_status(node, &status);
    gs_node_look_after_log(node);
    if (status.store_ok && node->store != NULL && node->core != NULL && !gs_recovery_is_ending(node->recovery)) {
        gs_sweeper_tick(&node->sweeper, node->store, status.loads.rebuilt);
        gs_verifier_tick(node->verifier);
        gs_subject_remover_tick(&node->subject_remover, node->store, node->core);
        gs_pruner_tick(&node->pruner, node->store, node->core);
    }
}
