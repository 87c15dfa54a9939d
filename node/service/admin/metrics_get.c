/* GET /metrics: the node in the text format of Prometheus. Never waits for the core; needs no token.
 *
 * A function a subject. Names, types and labels stay as they are once published: rules and dashboards ask for them. */
#include "node/base/clock.h"
#include "node/base/system/job_health.h"
#include "node/base/system/output.h"
#include "node/base/system/queue_delay.h"
#include "node/core/cold/cold.h"
#include "node/insight/feed.h"
#include "node/model/render/render.h"
#include "node/service/access/account.h"
#include "node/service/access/provider.h"
#include "node/service/actions/metrics.h"
#include "node/service/admin/health.h"
#include "node/service/diagnosis/storage.h"
#include "node/service/diagnosis/timing.h"
#include "node/service/handlers.h"
#include "node/service/request/metrics.h"
#include "node/service/subscriptions/queues.h"

#include <inttypes.h>
#include <string.h>
#include <sys/resource.h>

struct number {
    const char *name, *type, *help;
    uint64_t value;
};

static void write_numbers(const struct number *numbers, size_t count, struct gs_buffer *out) {
    for (size_t i = 0; i < count; i++) {
        gs_metric_write(out, numbers[i].name, numbers[i].type, numbers[i].help, numbers[i].value);
    }
}

static void write_core(const struct gs_core_stats *core, struct gs_buffer *out) {
    const struct number numbers[] = {
        {"gs_started", "gauge", "1 when the node accepts writes.", core->started ? 1 : 0},
        {"gs_events_local_total", "counter", "Events accepted from clients.", core->events_local},
        {"gs_checks_failed_total", "counter", "Writes rejected because the check of their type failed with an error.",
         core->checks_failed},
        {"gs_events_remote_total", "counter", "Events applied from peers.", core->events_remote},
        {"gs_commits_total", "counter", "Commits stored.", core->commits},
        {"gs_conflicts_total", "counter", "Conflicts recorded in the conflict ledger.", core->conflicts},
        {"gs_batches_refused_total", "counter", "Batches from peers that were rejected.", core->batches_refused},
        {"gs_batches_duplicate_total", "counter", "Duplicate batches received from peers.", core->batches_duplicate},
        {"gs_batches_held_total", "counter", "Signed batches that were put in quarantine.", core->batches_held},
        {"gs_forks_undecided", "gauge", "Origins whose events are not applied because of an undecided fork.",
         core->forks},
        {"gs_fork_decisions", "gauge", "Forks that have been decided.", core->decisions},
        {"gs_fork_imported_total", "counter", "Events imported again after a fork decision.", core->imported},
        {"gs_fork_import_waiting", "gauge",
         "Events waiting to be imported after a fork decision, including rejected events that will be retried.",
         core->import_waiting},
        {"gs_fork_import_refused", "gauge", "Events that GET /forks lists as rejected, temporarily or permanently.",
         core->import_refused},
        {"gs_incarnations_total", "counter", "New incarnations of this node's log.", core->incarnations},
        {"gs_aggregates", "gauge", "Aggregates, including those evicted from memory.", core->aggregates},
        {"gs_aggregate_bytes", "gauge", "Memory used by the aggregates that are in memory.", core->aggregate_bytes},
        {"gs_volatile_aggregates", "gauge", "Volatile aggregates in memory.", core->volatiles},
        {"gs_volatile_bytes", "gauge", "Memory used by volatile aggregates.", core->volatile_bytes},
        {"gs_volatile_refused_total", "counter",
         "States of volatile aggregates that were received from other regions and rejected.", core->volatiles_refused},
        {"gs_catching_up", "gauge", "1 while the node catches up with its peers after a start, and serves no state.",
         core->catch_up.is_active},
        {"gs_catch_up_missing_events", "gauge", "Events that the starting node must still fetch before it is ready.",
         core->catch_up.missing_events},
        {"gs_catch_up_abandoned_events", "gauge",
         "Events that were missing when the last start stopped waiting for a stalled transfer.",
         core->catch_up.abandoned_events},
        {"gs_draining", "gauge", "1 while this region is drained and rejects writes.", core->is_draining},
        {"gs_drained_regions", "gauge", "Regions that are drained, including this one.", core->drained_regions},
        {"gs_homes_came_total", "counter", "Ownership transfers to this region.", core->homes_came},
        {"gs_homes_went_total", "counter", "Ownership transfers from this region.", core->homes_went},
        {"gs_homes_inherited_total", "counter",
         "Homes taken over from a retired or drained region, or from an earlier incarnation.", core->homes_inherited},
        {"gs_homes_waiting", "gauge", "Requests waiting for a home.",
         (uint64_t)core->waiting[GS_WAIT_HOMES] + core->waiting[GS_WAIT_NEWEST]},
        {"gs_homes_waits_total", "counter", "Write requests that had to wait for a home.", core->homes_waits},
        {"gs_homes_refused_total", "counter", "Requests rejected because a home was unreachable, or busy for too long.",
         core->homes_refused},
        {"gs_timers", "gauge", "Timers of all aggregates, wherever their homes are.", core->timers},
        {"gs_timers_overdue", "gauge", "Timers that are more than a minute overdue.", core->timers_overdue},
        {"gs_timers_fired_total", "counter", "Timers whose action wrote an event in this region.", core->timers_fired},
        {"gs_timers_skipped_total", "counter", "Timers removed because their action was rejected or changed nothing.",
         core->timers_skipped},
        {"gs_timers_failed_total", "counter", "Failed attempts to fire a timer, which are retried.",
         core->timers_failed},
        {"gs_compacted_aggregates_total", "counter", "Times that the CRDT metadata of an aggregate was compacted.",
         core->compacted},
        {"gs_compacted_bytes_total", "counter", "Memory freed by compacting CRDT metadata.", core->compacted_bytes},
        {"gs_uncompacted_aggregates", "gauge", "Aggregates with changes that some region may not have yet.",
         core->unclean},
        {"gs_causal_queue_bytes", "gauge", "Bytes of batches waiting for their causal dependencies.",
         core->causal_bytes},
        {"gs_pull_bytes_total", "counter", "Bytes sent in response to pulls from peers.", core->pull_bytes},
        {"gs_push_bytes_total", "counter", "Bytes pushed to peers.", core->push_bytes},
        {"gs_open_events", "gauge", "Local events that are not in a batch yet.", core->open_events},
        {"gs_members_alive", "gauge", "Other regions that are reachable, directly or through other regions.",
         core->members_alive},
        {"gs_members_suspect", "gauge",
         "Other regions that are suspected to be down, because no probed region has recently received a message from "
         "them.",
         core->members_suspect},
        {"gs_members_dead", "gauge", "Other regions that are considered down, after being suspected for too long.",
         core->members_dead},
        {"gs_members_left", "gauge", "Other regions that shut down cleanly.", core->members_left},
        {"gs_member_distress", "gauge",
         "Local health score of the failure detector, from 0 (healthy) to 8 (its observations are least reliable).",
         core->distress},
        {"gs_member_probes_total", "counter", "Rounds of indirect probes for an unresponsive region.", core->probes},
        {"gs_member_suspicions_total", "counter", "Times that a region became suspected.", core->suspicions},
    };
    write_numbers(numbers, sizeof numbers / sizeof numbers[0], out);
    gs_metric_write_head(out, "gs_homes_wait_seconds_total", "counter",
                         "Total time that writes have waited for homes.");
    gs_buffer_printf(out, "gs_homes_wait_seconds_total %.3f\n", (double)core->homes_waited_ms / 1e3);
    gs_metric_write_head(out, "gs_commands_waiting", "gauge", "Requests and timers that wait in the core, by reason.");
#define WRITE_WAITING(reason, label, line, timing) \
    gs_buffer_printf(out, "gs_commands_waiting{reason=\"%s\"} %" PRIu32 "\n", label, core->waiting[reason]);
    GS_WAIT_REASONS(WRITE_WAITING)
}

static void write_suspension(const struct gs_suspension_stats *suspension, struct gs_buffer *out) {
    const struct number numbers[] = {
        {"gs_suspended_regions", "gauge", "Regions that are suspended and have not returned yet, including this one.",
         suspension->stage > GS_SUSPENSION_VOTING ? 1 : 0},
        {"gs_suspensions", "gauge", "Suspensions in the history of the cluster.", suspension->held},
        {"gs_fenced", "gauge", "1 while this region is fenced and rejects writes that need a home or rights.",
         suspension->is_fenced},
        {"gs_fence_refused_total", "counter", "Requests rejected because this region was fenced.", suspension->refused},
    };
    write_numbers(numbers, sizeof numbers / sizeof numbers[0], out);
    gs_metric_write_head(out, "gs_suspension", "gauge", "1 for the suspension that is proposed or in effect.");
    if (suspension->stage != GS_SUSPENSION_NONE) {
        gs_buffer_printf(out, "gs_suspension{peer=\"%s\",heir=\"%s\",state=\"%s\"} 1\n", suspension->region,
                         suspension->heir, gs_suspension_stage_name(suspension->stage));
    }
}

static void write_checks(const struct gs_node_status *node, struct gs_buffer *out) {
    const struct gs_core_stats *core = &node->core;
    const struct number numbers[] = {
        {"gs_clock_wrong", "gauge", "1 while writes are rejected because this machine's clock is wrong.",
         core->clock_wrong ? 1 : 0},
        {"gs_quarantine_batches", "gauge", "Signed batches in quarantine.", core->held},
        {"gs_forked_origins", "gauge", "Origins that are known to have signed two histories.", core->forks},
        {"gs_split_cleanup_pending", "gauge", "1 after a split, until the stored states of other shards are deleted.",
         node->has_foreign_states ? 1 : 0},
        {"gs_conflict_ledger_entries", "gauge", "Entries in the conflict ledger.", core->conflicts_known},
        {"gs_verify_runs_total", "counter", "Finished digest comparisons with a peer.", core->verify_runs},
        {"gs_verify_differing_total", "counter", "Aggregates found to differ from a peer's.", core->verify_differing},
        {"gs_verify_repaired_total", "counter", "Aggregates repaired by rebuilding them from the log.",
         core->verify_repaired},
    };
    write_numbers(numbers, sizeof numbers / sizeof numbers[0], out);
}

/* Each metric has a line for each peer. */
static void write_lags(const struct gs_node_status *node, struct gs_buffer *out) {
    static const struct {
        const char *name, *help;
        bool linked_only;
    } gauges[] = {
        {"gs_peer_up", "1 when the peer region is reachable.", false},
        {"gs_peer_round_trip_seconds", "Round-trip time of the link to the peer region.", true},
        {"gs_peer_lag_events", "Replication lag: events stored in this region that the peer region does not have.",
         false},
        {"gs_peer_lag_bytes", "Replication lag: bytes of this region's log that the peer region does not have.", false},
        {"gs_peer_lag_seconds", "Replication lag: age of the oldest event that the peer region does not have.", false},
    };
    for (size_t i = 0; node->peer_count > 0 && i < sizeof gauges / sizeof gauges[0]; i++) {
        gs_metric_write_head(out, gauges[i].name, "gauge", gauges[i].help);
        for (const struct gs_peer_lag *peer = node->peers; peer < node->peers + node->peer_count; peer++) {
            const double values[] = {peer->life == GS_PEER_ALIVE ? 1 : 0, (double)peer->round_trip_ms / 1e3,
                                     (double)peer->events, (double)peer->bytes, (double)peer->age_ms / 1e3};
            if (peer->linked || !gauges[i].linked_only) {
                gs_buffer_printf(out, "%s{peer=\"%s\"} %.15g\n", gauges[i].name, peer->region, values[i]);
            }
        }
    }
}

static void write_node(const struct gs_node_status *node, struct gs_buffer *out) {
    const struct number numbers[] = {
        {"gs_store_up", "gauge", "1 when the store is available.", node->store_ok ? 1 : 0},
        {"gs_store_went_back_total", "counter", "Times that the store lost writes that it had acknowledged.",
         node->store_went_back},
        {"gs_store_records_behind", "gauge", "Stored records that are not yet visible to history reads and SQL.",
         node->store_behind},
        {"gs_peers_alive", "gauge", "Connected peers.", node->peers_alive},
        {"gs_peers_configured", "gauge", "Configured peers.", node->peers_configured},
        {"gs_gossip_received_bytes_total", "counter", "Bytes received from peers.", node->bytes_in},
        {"gs_gossip_sent_bytes_total", "counter", "Bytes sent to peers.", node->bytes_out},
        {"gs_handshakes_failed_total", "counter", "Peer handshakes that failed.", node->handshakes_failed},
        {"gs_links_established_total", "counter", "Peer links that were established.", node->links_established},
        {"gs_frames_refused_total", "counter", "Frames from peers that failed verification; each closed its link.",
         node->frames_refused},
        {"gs_core_calls_waiting", "gauge", "Requests waiting for the core thread or the disk.", node->calls_waiting},
        {"gs_core_calls_refused_total", "counter", "Requests rejected because queued requests had waited too long.",
         node->calls_refused},
        {"gs_requests_shed_total", "counter", "Rejections that were marked as load, including missed deadlines.",
         node->requests_shed},
        {"gs_snapshot_chunks_total", "counter", "Snapshot chunks received from peers.", node->snapshot_chunks},
        {"gs_snapshots_refused_total", "counter",
         "Snapshots rejected because they did not match their sender's signature.", node->snapshots_refused},
        {"gs_log_healed_total", "counter", "Damaged log records that were repaired.", node->log_healed},
        {"gs_log_damaged", "gauge", "Log records that are known to be damaged.", node->log_damaged},
        {"gs_resident_bytes", "gauge", "Resident memory of the process.", node->resident_bytes},
        {"gs_memory_budget_bytes", "gauge", "Memory budget of the process; 0 if only GS_L1_BYTES is set.",
         node->memory_budget_bytes},
    };
    write_numbers(numbers, sizeof numbers / sizeof numbers[0], out);
}

static void write_level(const char *name, const char *type, const char *help, const uint64_t values[3], bool has_redis,
                        struct gs_buffer *out) {
    gs_metric_write_head(out, name, type, help);
    for (int i = 0; i < 3; i++) {
        if (values[i] != UINT64_MAX && (i != 1 || has_redis)) {
            gs_buffer_printf(out, "%s{level=\"l%d\"} %" PRIu64 "\n", name, i + 1, values[i]);
        }
    }
}

/* l1: this process; l2: Redis, if there is one; l3: the store. What one level does not have is asked of the next. */
static void write_levels(const struct gs_node_status *node, struct gs_buffer *out) {
    const struct gs_redis_stats *redis = &node->redis;
    const struct gs_core_stats *core = &node->core;
    const uint64_t hits[] = {node->cache_hits + node->reads_from[1], redis->hits, node->loads.from_store};
    const uint64_t misses[] = {node->reads_from[2] + node->reads_from[3],
                               redis->misses + redis->away + redis->timed_out, node->loads.rebuilt};
    const uint64_t bytes[] = {node->cache_bytes + gs_cold_warm_bytes(core), redis->memory_bytes, UINT64_MAX};
    const uint64_t evictions[] = {node->views_evicted + core->cold_left, redis->evictions, UINT64_MAX};
    write_level("gs_cache_hits_total", "counter",
                "Cache hits by level: reads served for l1, states loaded for the other levels.", hits, node->has_redis,
                out);
    write_level("gs_cache_misses_total", "counter", "Cache misses by level.", misses, node->has_redis, out);
    write_level("gs_cache_bytes", "gauge", "Bytes held by each cache level; for l2, the total for the Redis server.",
                bytes, node->has_redis, out);
    write_level("gs_cache_evictions_total", "counter",
                "Cache evictions by level; for l2, the total for the Redis server.", evictions, node->has_redis, out);
}

static void write_caches(const struct gs_node_status *node, struct gs_buffer *out) {
    const struct number numbers[] = {
        {"gs_view_cache_hits_total", "counter", "Reads served from the view cache.", node->cache_hits},
        {"gs_view_cache_misses_total", "counter", "Reads that missed the view cache and went to the core thread.",
         node->cache_misses},
        {"gs_view_cache_bytes", "gauge", "Bytes in the view cache.", node->cache_bytes},
        {"gs_index_bytes", "gauge", "Memory used by field indexes.", node->core.index_bytes},
        {"gs_cold_aggregates", "gauge", "Aggregates whose state is evicted from memory.", node->core.cold},
        {"gs_cold_loads_total", "counter", "Evicted states that were loaded into memory again.",
         node->core.cold_loaded},
        {"gs_cold_loads_blocking_total", "counter", "Loads of evicted states that blocked the core thread.",
         node->core.cold_fetched},
        {"gs_cold_loads_failed_total", "counter", "Evicted states that could not be loaded.", node->core.cold_failed},
        {"gs_cold_loads_rebuilt_total", "counter", "Evicted states that had to be rebuilt from the log.",
         node->loads.rebuilt},
    };
    write_numbers(numbers, sizeof numbers / sizeof numbers[0], out);
    write_levels(node, out);
    const struct number refused = {"gs_redis_puts_refused_total", "counter",
                                   "Writes that Redis rejected, for example because it is full or is a replica.",
                                   node->redis.refused};
    write_numbers(&refused, node->has_redis ? 1 : 0, out);
}

/* The problems that /health explains, for alerts. */
static void write_problems(const struct gs_node_status *node, struct gs_buffer *out) {
    gs_metric_write_head(out, "gs_problem", "gauge",
                         "1 while /health reports this health condition, for the named peer region if there is one.");
    for (uint32_t i = 0; i < node->trouble_count; i++) {
        const struct gs_trouble *trouble = &node->troubles[i];
        bool known = false; /* two seeds may be wrong in the same way */
        for (uint32_t j = 0; j < i; j++) {
            known = known || (strcmp(trouble->code, node->troubles[j].code) == 0 &&
                              strcmp(trouble->region, node->troubles[j].region) == 0);
        }
        if (!known) {
            gs_buffer_printf(out, "gs_problem{code=\"%s\",peer=\"%s\"} 1\n", trouble->code, trouble->region);
        }
    }
}

static void write_failing_jobs(const struct gs_node_status *node, struct gs_buffer *out) {
    gs_metric_write_head(out, "gs_job_failing", "gauge", "1 while the named background job keeps failing.");
    for (enum gs_job_id job = 0; job < GS_JOB_IDS; job++) {
        bool is_failing = false;
        for (uint32_t i = 0; i < node->trouble_count; i++) {
            is_failing |= node->troubles[i].number == job && strcmp(node->troubles[i].code, "job_failing") == 0;
        }
        gs_buffer_printf(out, "gs_job_failing{name=\"%s\"} %d\n", gs_job_health_name(job), is_failing ? 1 : 0);
    }
}

/* In seconds, as Prometheus has it. */
static void write_seconds(const char *name, const char *help, double ms, struct gs_buffer *out) {
    gs_metric_write_head(out, name, "gauge", help);
    gs_buffer_printf(out, "%s %.3f\n", name, ms / 1e3);
}

static void write_lease(const struct gs_lease_status *lease, struct gs_buffer *out) {
    const struct number numbers[] = {
        {"gs_active", "gauge", "1 in the active process of a region with GS_STANDBY, and 0 in a standby.",
         lease->role == GS_ROLE_ACTIVE ? 1 : 0},
        {"gs_standbys", "gauge", "Standbys of this region that could take over.", lease->standbys},
        {"gs_takeovers_total", "counter", "Takeovers by this process, including hand-overs to it.", lease->takeovers},
    };
    write_numbers(numbers, sizeof numbers / sizeof numbers[0], out);
}

/* As /health/ready says it, and what it looks at. */
static void write_readiness(const struct gs_health *health, struct gs_buffer *out) {
    const struct gs_node_status *node = &health->node;
    if (health->has_lease) {
        write_lease(&health->lease, out);
    }
    gs_metric_write(out, "gs_ready", "gauge", "1 while /health/ready reports that the node is ready for requests.",
                    health->ready ? 1 : 0);
    write_seconds(
        "gs_core_turn_age_seconds",
        "Time since the last iteration of the core thread's event loop; at 10 or more, the node is considered down.",
        (double)health->loop_age_ms, out);
    write_seconds("gs_clock_ahead_seconds",
                  "Offset of this machine's clock from the clocks of most regions; negative if it is behind.",
                  (double)node->core.clock_ahead_ms, out);
}

static void write_waits(const struct gs_node_status *node, struct gs_buffer *out) {
    write_seconds("gs_core_wait_seconds", "Time that the oldest request has waited for the core thread or the disk.",
                  (double)node->oldest_call_ms, out);
    uint64_t longest_ms = 0;
    gs_metric_write_head(out, "gs_queue_wait_seconds", "gauge", "Longest recent wait in each of the node's queues.");
    for (enum gs_queue queue = 0; queue < GS_QUEUE_COUNT; queue++) {
        const uint64_t ms = gs_queue_delay_ms(queue, gs_mono_ms());
        gs_buffer_printf(out, "gs_queue_wait_seconds{queue=\"%s\"} %.3f\n", gs_queue_name(queue), (double)ms / 1e3);
        longest_ms = queue < GS_REQUEST_QUEUE_COUNT && ms > longest_ms ? ms : longest_ms;
    }
    write_seconds("gs_queue_delay_seconds",
                  "Longest recent wait of an HTTP or WebSocket request in one queue, including its socket.",
                  (double)longest_ms, out);
    write_seconds("gs_processor_wait_seconds", "Time that a runnable thread of this node waits for a CPU.",
                  (double)node->processor_wait_ms, out);
    if (node->verified_ago_ms != UINT64_MAX) {
        write_seconds("gs_verify_age_seconds",
                      "Time since the last digest comparison with a peer finished; absent before the first.",
                      (double)node->verified_ago_ms, out);
    }
}

/* 0 closed, 1 half-open, 2 open: more is worse. */
static unsigned level_of(const struct gs_breaker *breaker) {
    return breaker->state == GS_BREAKER_CLOSED ? 0 : breaker->state == GS_BREAKER_HALF_OPEN ? 1 : 2;
}

/* `dependency`: one a program that this one depends on, as /health has it. `path`: the store's, by what waits. */
static void write_breakers(const struct gs_node_status *node, struct gs_buffer *out) {
    const struct {
        const char *label, *value;
        const struct gs_breaker *breaker;
    } rows[] = {
        {"dependency", "store", &node->store_breaker},
        {"path", "write", &node->store_breaker},
        {"path", "history", &node->history_breaker},
        {"dependency", "redis", &node->redis.breaker},
    };
    size_t count = sizeof rows / sizeof rows[0] - (node->has_redis ? 0 : 1);
    gs_metric_write_head(out, "gs_breaker_state", "gauge", "Circuit breaker state: 0 closed, 1 half-open, 2 open.");
    for (size_t i = 0; i < count; i++) {
        gs_buffer_printf(out, "gs_breaker_state{%s=\"%s\"} %u\n", rows[i].label, rows[i].value,
                         level_of(rows[i].breaker));
    }
    gs_buffer_printf(out, "gs_breaker_state{path=\"load\"} %d\n", node->loads.is_silent ? 2 : 0);
    gs_metric_write_head(
        out, "gs_breaker_opened_total", "counter",
        "Times that each circuit breaker has opened since the node last loaded its state from the store.");
    for (size_t i = 0; i < count; i++) {
        gs_buffer_printf(out, "gs_breaker_opened_total{%s=\"%s\"} %" PRIu64 "\n", rows[i].label, rows[i].value,
                         rows[i].breaker->opened);
    }
}

static void write_disk(const struct gs_node_status *node, struct gs_buffer *out) {
    gs_metric_write_head(out, "gs_store_commit_seconds", "histogram", "Commit latency of the store.");
    gs_metric_write_durations(out, "gs_store_commit_seconds", "", &node->commits);
    if (node->disk_size > 0) {
        gs_metric_write(
            out, "gs_disk_free_bytes", "gauge",
            "Free space available to the node on the disk of its log, or of its data directory with PostgreSQL.",
            node->disk_free);
        gs_metric_write(out, "gs_disk_size_bytes", "gauge",
                        "Total size of the disk of the log, or of the data directory with PostgreSQL.",
                        node->disk_size);
    }
}

static void write_backup(const struct gs_health *health, struct gs_buffer *out) {
    const uint64_t made_ms = gs_health_backup_ms(health);
    const uint64_t now_ms = gs_wall_ms();
    if (made_ms != 0) {
        write_seconds("gs_backup_age_seconds",
                      "Time since the start of the region's last verified backup; absent before the first.",
                      now_ms > made_ms ? (double)(now_ms - made_ms) : 0, out);
    }
}

static void write_provider(const struct gs_provider *provider, struct gs_buffer *out) {
    struct gs_provider_status status;
    gs_provider_get_status(provider, &status);
    const uint64_t fetched_ms = status.fetcher.fetched_ms;
    const uint64_t now_ms = gs_wall_ms();
    const struct number numbers[] = {
        {"gs_jwks_keys", "gauge", "Keys of the identity provider that can verify tokens.", status.keys},
        {"gs_jwks_fetches_total", "counter", "Successful fetches of the identity provider's keys.",
         status.fetcher.successes},
        {"gs_jwks_fetch_failures_total", "counter", "Failed fetches of the identity provider's keys.",
         status.fetcher.failures},
        {"gs_jwks_verifications_total", "counter",
         "Valid signatures of the identity provider that were verified because they were not cached.", status.verified},
    };
    write_numbers(numbers, sizeof numbers / sizeof numbers[0], out);
    if (fetched_ms != 0) {
        write_seconds("gs_jwks_age_seconds",
                      "Time since the identity provider's keys were fetched; absent before the first fetch.",
                      now_ms > fetched_ms ? (double)(now_ms - fetched_ms) : 0, out);
    }
}

static void write_tokens(const struct gs_service *service, struct gs_buffer *out) {
    gs_metric_write_head(out, "gs_tokens_rejected_total", "counter", "Invalid tokens, by reason.");
    for (enum gs_token_flaw flaw = GS_FLAW_NONE + 1; flaw < GS_FLAW_COUNT; flaw++) {
        gs_buffer_printf(out, "gs_tokens_rejected_total{reason=\"%s\"} %" PRIu64 "\n", gs_token_flaw_name(flaw),
                         atomic_load(&service->token_reports.rejected[flaw]));
    }
    if (service->provider != NULL) {
        write_provider(service->provider, out);
    }
}

static void write_process(const struct gs_service *service, struct gs_buffer *out) {
    struct rusage usage = {0};
    getrusage(RUSAGE_SELF, &usage);
    gs_metric_write_head(out, "process_cpu_seconds_total", "counter", "User and system CPU time of the process.");
    gs_buffer_printf(out, "process_cpu_seconds_total %.3f\n",
                     (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
                         (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6);
    gs_metric_write_head(out, "process_start_time_seconds", "gauge",
                         "Time at which the process began to serve, in seconds since 1970.");
    gs_buffer_printf(out, "process_start_time_seconds %.3f\n", (double)service->started_ms / 1e3);
    gs_metric_write(out, "gs_log_lines_dropped_total", "counter",
                    "Lines of log output that were dropped because stderr or stdout was full or not writable.",
                    gs_output_dropped_lines());
    if (service->write_front_metrics != NULL) {
        service->write_front_metrics(service->front_metrics_context, out);
    }
}

static void write_names(const struct gs_service *service, const struct gs_node_status *node, struct gs_buffer *out) {
    gs_metric_write_head(out, "gs_info", "gauge", "Region, store and version of this node.");
    gs_buffer_printf(out, "gs_info{region=\"%s\",store=\"%s\",version=\"%s\"} 1\n", service->region, node->store_name,
                     service->version);
    gs_metric_write_head(out, "gs_build_info", "gauge",
                         "Version of the program, and the commit that it was built from.");
    gs_buffer_printf(out, "gs_build_info{version=\"%s\",commit=\"%s\"} 1\n", service->version, service->commit);
    if (service->shard.count != 0) {
        gs_metric_write(out, "gs_shard", "gauge", "Number of the shard that this node serves, starting at 0.",
                        service->shard.index);
        gs_metric_write(out, "gs_shards", "gauge", "Number of shards of the deployment.", service->shard.count);
    }
}

int gs_handle_get_metrics(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_health health;
    const struct gs_node_status *node = &health.node;
    struct gs_buffer *out = &response->body;
    (void)fault;
    gs_health_read(request->service, &health);
    write_names(request->service, node, out);
    write_readiness(&health, out);
    write_core(&node->core, out);
    write_suspension(&node->core.suspension, out);
    write_checks(node, out);
    write_problems(node, out);
    write_failing_jobs(node, out);
    write_lags(node, out);
    write_node(node, out);
    write_caches(node, out);
    gs_metric_write(
        out, "gs_anomalies_total", "counter",
        "Anomalies detected in this region: unusually large gains or change rates. GET /analytics/state lists them.",
        gs_insight_feed_alarms(gs_gateway_insight(request->service->gateway)));
    write_waits(node, out);
    write_breakers(node, out);
    write_disk(node, out);
    write_backup(&health, out);
    gs_queues_write_metrics(request->service->queues, out);
    gs_actions_write_metrics(request, out);
    write_tokens(request->service, out);
    gs_accounts_write_metrics(request->service->accounts, out);
    write_process(request->service, out);
    gs_metrics_write(&request->service->metrics, out);
    gs_timings_write_metrics(request->service->timings, out);
    gs_storage_write_metrics(request->service->storage, out);
    response->status = 200;
    response->content_type = "text/plain; version=0.0.4; charset=utf-8";
    return 0;
}
