/* GET /metrics: the node in the text format of Prometheus. Never waits for the core; needs no token.
 *
 * A function a subject. Names, types and labels stay as they are once published: rules and dashboards ask for them. */
#include "node/core/cold/cold.h"
#include "node/http/handlers.h"
#include "node/http/routes/health.h"
#include "node/http/server/metrics.h"
#include "node/insight/feed.h"
#include "node/subscriptions/queues.h"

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
        {"gs_started", "gauge", "1 when writes are taken.", core->started ? 1 : 0},
        {"gs_events_local_total", "counter", "Events accepted from clients.", core->events_local},
        {"gs_checks_failed_total", "counter", "Writes that were refused because the check of their type failed.",
         core->checks_failed},
        {"gs_events_remote_total", "counter", "Events applied from peers.", core->events_remote},
        {"gs_commits_total", "counter", "Commits stored.", core->commits},
        {"gs_conflicts_total", "counter", "Entries of the conflict ledger.", core->conflicts},
        {"gs_batches_refused_total", "counter", "Batches of peers that were refused.", core->batches_refused},
        {"gs_batches_duplicate_total", "counter", "Batches that were there already.", core->batches_duplicate},
        {"gs_batches_held_total", "counter", "Signed batches that must not be applied (yet).", core->batches_held},
        {"gs_forks_undecided", "gauge", "Origins of which nothing is taken for a fork.", core->forks},
        {"gs_fork_decisions", "gauge", "Forks that were decided about.", core->decisions},
        {"gs_fork_imported_total", "counter", "Events written again after a decision.", core->imported},
        {"gs_fork_import_waiting", "gauge",
         "Events that are to be written again, including refused ones that are tried again.", core->import_waiting},
        {"gs_fork_import_refused", "gauge", "Events that GET /forks lists as refused, for now or for good.",
         core->import_refused},
        {"gs_incarnations_total", "counter", "New lives of this node's log.", core->incarnations},
        {"gs_aggregates", "gauge", "Aggregates, in memory or not.", core->aggregates},
        {"gs_aggregate_bytes", "gauge", "Memory of those whose state is in it.", core->aggregate_bytes},
        {"gs_volatile_aggregates", "gauge", "Volatile aggregates in memory.", core->volatiles},
        {"gs_volatile_bytes", "gauge", "Memory of volatile aggregates.", core->volatile_bytes},
        {"gs_volatile_refused_total", "counter",
         "States of volatile aggregates that other regions sent and this one did not take.", core->volatiles_refused},
        {"gs_homes_came_total", "counter", "Aggregates about which this region decides instead of another one.",
         core->homes_came},
        {"gs_homes_went_total", "counter", "Aggregates about which another region decides instead of this one.",
         core->homes_went},
        {"gs_homes_inherited_total", "counter", "Homes taken over from a retired region, or from an earlier life.",
         core->homes_inherited},
        {"gs_homes_waiting", "gauge", "Requests that wait for a home.", core->homes_waiting},
        {"gs_homes_waits_total", "counter", "Writing requests that have waited for a home.", core->homes_waits},
        {"gs_homes_refused_total", "counter", "Requests refused because a home was away, or busy for too long.",
         core->homes_refused},
        {"gs_compacted_aggregates_total", "counter", "Times that bookkeeping of an aggregate went out of memory.",
         core->compacted},
        {"gs_compacted_bytes_total", "counter", "Memory of bookkeeping that went.", core->compacted_bytes},
        {"gs_uncompacted_aggregates", "gauge", "Aggregates whose changes some region may not have yet.", core->unclean},
        {"gs_causal_queue_bytes", "gauge", "Batches that wait for what they depend on.", core->causal_bytes},
        {"gs_pull_bytes_total", "counter", "Sent in answers to pulls.", core->pull_bytes},
        {"gs_push_bytes_total", "counter", "Sent unasked.", core->push_bytes},
        {"gs_open_events", "gauge", "Own events that are in no batch yet.", core->open_events},
        {"gs_members_alive", "gauge", "Other regions that are heard, here or through others.", core->members_alive},
        {"gs_members_suspect", "gauge", "Other regions that nobody asked has heard lately.", core->members_suspect},
        {"gs_members_dead", "gauge", "Other regions that have been suspect for too long.", core->members_dead},
        {"gs_members_left", "gauge", "Other regions that were stopped in good order.", core->members_left},
        {"gs_member_distress", "gauge", "0 to 8: how far this node doubts its own view of others.", core->distress},
        {"gs_member_probes_total", "counter", "Rounds of questions to others about a silent region.", core->probes},
        {"gs_member_suspicions_total", "counter", "Regions that began to be suspected.", core->suspicions},
    };
    write_numbers(numbers, sizeof numbers / sizeof numbers[0], out);
    gs_metric_write_head(out, "gs_homes_wait_seconds_total", "counter", "Time that writes have waited for homes.");
    gs_buffer_printf(out, "gs_homes_wait_seconds_total %.3f\n", (double)core->homes_waited_ms / 1e3);
}

static void write_checks(const struct gs_node_status *node, struct gs_buffer *out) {
    const struct gs_core_stats *core = &node->core;
    const struct number numbers[] = {
        {"gs_clock_wrong", "gauge", "1 while this machine's clock is wrong, and writes are refused for it.",
         core->clock_wrong ? 1 : 0},
        {"gs_quarantine_batches", "gauge", "Signed batches that are held in quarantine.", core->held},
        {"gs_forked_origins", "gauge", "Origins that are known to have signed two histories.", core->forks},
        {"gs_conflict_ledger_entries", "gauge", "Entries that the conflict ledger holds.", core->conflicts_known},
        {"gs_verify_runs_total", "counter", "Comparisons of digests with a peer that came to an end.",
         core->verify_runs},
        {"gs_verify_differing_total", "counter", "Aggregates that were found to differ.", core->verify_differing},
        {"gs_verify_repaired_total", "counter", "Aggregates replaced by what the log makes of them.",
         core->verify_repaired},
    };
    write_numbers(numbers, sizeof numbers / sizeof numbers[0], out);
}

/* One metric, a line for each peer. */
static void write_peers(const struct gs_node_status *node, const char *name, const char *help,
                        double (*value)(const struct gs_peer_lag *peer), bool linked_only, struct gs_buffer *out) {
    gs_metric_write_head(out, name, "gauge", help);
    for (uint32_t i = 0; i < node->peer_count; i++) {
        if (node->peers[i].linked || !linked_only) {
            gs_buffer_printf(out, "%s{peer=\"%s\"} %.15g\n", name, node->peers[i].region, value(&node->peers[i]));
        }
    }
}

static double alive_of(const struct gs_peer_lag *peer) {
    return peer->life == GS_PEER_ALIVE ? 1 : 0;
}

static double round_trip_of(const struct gs_peer_lag *peer) {
    return (double)peer->round_trip_ms / 1e3;
}

static double events_of(const struct gs_peer_lag *peer) {
    return (double)peer->events;
}

static double bytes_of(const struct gs_peer_lag *peer) {
    return (double)peer->bytes;
}

static double age_of(const struct gs_peer_lag *peer) {
    return (double)peer->age_ms / 1e3;
}

static void write_lags(const struct gs_node_status *node, struct gs_buffer *out) {
    if (node->peer_count == 0) {
        return;
    }
    write_peers(node, "gs_peer_up", "1 when the region is alive.", alive_of, false, out);
    write_peers(node, "gs_peer_round_trip_seconds", "Of the link to the region.", round_trip_of, true, out);
    write_peers(node, "gs_peer_lag_events", "Events stored here that the region lacks.", events_of, false, out);
    write_peers(node, "gs_peer_lag_bytes", "Bytes of this region's log that the region lacks.", bytes_of, false, out);
    write_peers(node, "gs_peer_lag_seconds", "How old the oldest of these is.", age_of, false, out);
}

static void write_node(const struct gs_node_status *node, struct gs_buffer *out) {
    const struct number numbers[] = {
        {"gs_store_up", "gauge", "1 when the store answers.", node->store_ok ? 1 : 0},
        {"gs_store_went_back_total", "counter", "Times that the store had lost writes which it had acknowledged.",
         node->store_went_back},
        {"gs_store_records_behind", "gauge", "Records stored that history readers and SQL do not see yet.",
         node->store_behind},
        {"gs_peers_alive", "gauge", "Peers linked.", node->peers_alive},
        {"gs_peers_configured", "gauge", "Peers this node is told to reach.", node->peers_configured},
        {"gs_gossip_received_bytes_total", "counter", "From peers.", node->bytes_in},
        {"gs_gossip_sent_bytes_total", "counter", "To peers.", node->bytes_out},
        {"gs_handshakes_failed_total", "counter", "Links that did not come about.", node->handshakes_failed},
        {"gs_links_established_total", "counter", "Links that came about.", node->links_established},
        {"gs_frames_refused_total", "counter", "Frames of peers that did not verify; each ended its link.",
         node->frames_refused},
        {"gs_core_calls_waiting", "gauge", "Requests that wait for the core or the disk.", node->calls_waiting},
        {"gs_core_calls_refused_total", "counter", "Requests refused because others waited too long.",
         node->calls_refused},
        {"gs_snapshot_chunks_total", "counter", "Chunks of snapshots taken over.", node->snapshot_chunks},
        {"gs_snapshots_refused_total", "counter", "Snapshots that were not what their sender had signed.",
         node->snapshots_refused},
        {"gs_log_healed_total", "counter", "Damaged records of the log that were put right.", node->log_healed},
        {"gs_log_damaged", "gauge", "Records of the log that are known to be damaged.", node->log_damaged},
        {"gs_resident_bytes", "gauge", "Memory of the process.", node->resident_bytes},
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
    write_level("gs_cache_hits_total", "counter", "Of l1: reads that were answered from it; of the others: states.",
                hits, node->has_redis, out);
    write_level("gs_cache_misses_total", "counter", "What the level did not have, and was asked for.", misses,
                node->has_redis, out);
    write_level("gs_cache_bytes", "gauge", "What the level holds; of l2: all that its Redis holds.", bytes,
                node->has_redis, out);
    write_level("gs_cache_evictions_total", "counter",
                "What had to make room; of l2: all that its Redis has ever let go.", evictions, node->has_redis, out);
}

static void write_caches(const struct gs_node_status *node, struct gs_buffer *out) {
    const struct number numbers[] = {
        {"gs_view_cache_hits_total", "counter", "Reads answered from the cache.", node->cache_hits},
        {"gs_view_cache_misses_total", "counter", "Reads that asked the core.", node->cache_misses},
        {"gs_view_cache_bytes", "gauge", "Views in the cache.", node->cache_bytes},
        {"gs_index_bytes", "gauge", "What the indexes of types take.", node->core.index_bytes},
        {"gs_cold_aggregates", "gauge", "Aggregates whose state is not in memory.", node->core.cold},
        {"gs_cold_loads_total", "counter", "States that came back into memory.", node->core.cold_loaded},
        {"gs_cold_loads_blocking_total", "counter", "Those of them for which everything else had to wait.",
         node->core.cold_fetched},
        {"gs_cold_loads_failed_total", "counter", "States that could not be read.", node->core.cold_failed},
        {"gs_cold_loads_rebuilt_total", "counter", "States that had to be made again from the log.",
         node->loads.rebuilt},
    };
    write_numbers(numbers, sizeof numbers / sizeof numbers[0], out);
    write_levels(node, out);
    const struct number refused = {"gs_redis_puts_refused_total", "counter",
                                   "Writes that Redis refused, for example because it is full or a replica.",
                                   node->redis.refused};
    write_numbers(&refused, node->has_redis ? 1 : 0, out);
}

/* The problems that /health explains, for alerts. */
static void write_problems(const struct gs_node_status *node, struct gs_buffer *out) {
    gs_metric_write_head(out, "gs_problem", "gauge",
                         "1 while /health names this problem, of this other region if it has one.");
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

/* In seconds, as Prometheus has it. */
static void write_seconds(const char *name, const char *help, double ms, struct gs_buffer *out) {
    gs_metric_write_head(out, name, "gauge", help);
    gs_buffer_printf(out, "%s %.3f\n", name, ms / 1e3);
}

/* As /health/ready says it, and what it looks at. */
static void write_readiness(const struct gs_node_status *node, struct gs_buffer *out) {
    uint64_t loop_age_ms = gs_health_loop_age_ms(node);
    gs_metric_write(out, "gs_ready", "gauge", "1 while /health/ready answers that the node should get requests.",
                    gs_health_is_ready(node, loop_age_ms) ? 1 : 0);
    write_seconds("gs_core_turn_age_seconds", "Since the core's thread last turned: from 10 on, the node is down.",
                  (double)loop_age_ms, out);
    write_seconds("gs_clock_ahead_seconds",
                  "How far this machine's clock is ahead of what most regions have; negative: behind.",
                  (double)node->core.clock_ahead_ms, out);
}

static void write_waits(const struct gs_node_status *node, struct gs_buffer *out) {
    write_seconds("gs_core_wait_seconds", "How long the oldest call has waited for the core or the disk.",
                  (double)node->oldest_call_ms, out);
    write_seconds("gs_processor_wait_seconds", "What a thread of this node waits for a processor.",
                  (double)node->processor_wait_ms, out);
    if (node->verified_ago_ms != UINT64_MAX) {
        write_seconds("gs_verify_age_seconds", "Since a comparison with a peer last came to an end; absent before.",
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
    gs_metric_write_head(out, "gs_breaker_state", "gauge", "Of circuit breakers: 0 closed, 1 half-open, 2 open.");
    for (size_t i = 0; i < count; i++) {
        gs_buffer_printf(out, "gs_breaker_state{%s=\"%s\"} %u\n", rows[i].label, rows[i].value,
                         level_of(rows[i].breaker));
    }
    gs_buffer_printf(out, "gs_breaker_state{path=\"load\"} %d\n", node->loads.is_silent ? 2 : 0);
    gs_metric_write_head(out, "gs_breaker_opened_total", "counter",
                         "How often they opened since the store was last read.");
    for (size_t i = 0; i < count; i++) {
        gs_buffer_printf(out, "gs_breaker_opened_total{%s=\"%s\"} %" PRIu64 "\n", rows[i].label, rows[i].value,
                         rows[i].breaker->opened);
    }
}

static void write_disk(const struct gs_node_status *node, struct gs_buffer *out) {
    gs_metric_write_head(out, "gs_store_commit_seconds", "histogram", "What the store took for a commit.");
    gs_metric_write_durations(out, "gs_store_commit_seconds", "", &node->commits);
    if (node->disk_size > 0) {
        gs_metric_write(out, "gs_disk_free_bytes", "gauge",
                        "Room that the node has on the disk of its log, or of its data folder with PostgreSQL.",
                        node->disk_free);
        gs_metric_write(out, "gs_disk_size_bytes", "gauge", "All that this disk holds.", node->disk_size);
    }
}

static void write_process(const struct gs_http_context *context, struct gs_buffer *out) {
    struct rusage usage = {0};
    struct gs_connections *connections = (struct gs_connections *)(uintptr_t)&context->connections;
    getrusage(RUSAGE_SELF, &usage);
    gs_metric_write_head(out, "process_cpu_seconds_total", "counter", "CPU time.");
    gs_buffer_printf(out, "process_cpu_seconds_total %.3f\n",
                     (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
                         (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6);
    gs_metric_write_head(out, "process_start_time_seconds", "gauge", "When the process began to serve, since 1970.");
    gs_buffer_printf(out, "process_start_time_seconds %.3f\n", (double)context->started_ms / 1e3);
    const struct number numbers[] = {
        {"gs_http_connections", "gauge", "Connections that have a thread.", atomic_load(&connections->count)},
        {"gs_http_connections_most", "gauge", "More than these, and idle ones end.", connections->most},
        {"gs_http_idle_ended_total", "counter", "Idle connections ended for others.", atomic_load(&connections->ended)},
    };
    write_numbers(numbers, sizeof numbers / sizeof numbers[0], out);
}

static void write_names(const struct gs_http_context *context, const struct gs_node_status *node,
                        struct gs_buffer *out) {
    gs_metric_write_head(out, "gs_info", "gauge", "This node.");
    gs_buffer_printf(out, "gs_info{region=\"%s\",store=\"%s\",version=\"%s\"} 1\n", context->region, node->store_name,
                     context->version);
    gs_metric_write_head(out, "gs_build_info", "gauge",
                         "The program, and the commit of the sources it was built from.");
    gs_buffer_printf(out, "gs_build_info{version=\"%s\",commit=\"%s\"} 1\n", context->version, context->commit);
}

int gs_handle_get_metrics(struct gs_http_request *request, struct gs_http_response *response,
                          struct gs_http_fault *fault) {
    struct gs_node_status node;
    struct gs_buffer *out = &response->body;
    (void)fault;
    gs_gateway_status(request->context->gateway, &node);
    write_names(request->context, &node, out);
    write_readiness(&node, out);
    write_core(&node.core, out);
    write_checks(&node, out);
    write_problems(&node, out);
    write_lags(&node, out);
    write_node(&node, out);
    write_caches(&node, out);
    gs_metric_write(out, "gs_anomalies_total", "counter",
                    "Who gained or changed far more than is usual, in this region: GET /analytics/state names them.",
                    gs_insight_feed_alarms(gs_gateway_insight(request->context->gateway)));
    write_waits(&node, out);
    write_breakers(&node, out);
    write_disk(&node, out);
    gs_queues_write_metrics(request->context->queues, out);
    write_process(request->context, out);
    gs_metrics_write(&request->context->metrics, out);
    response->status = 200;
    response->content_type = "text/plain; version=0.0.4; charset=utf-8";
    return 0;
}
