/* `globalstate serve`: configuration in, node and HTTP server up, until a signal. Shutting down goes in this order:
 * refuse new requests, let the request threads finish (the loop still answers them), say goodbye to peers, close the
 * store. */
#include "gossip/trust.h"
#include "node/backup/timeline.h"
#include "node/base/clock.h"
#include "node/base/id_subjects.h"
#include "node/base/system/crash.h"
#include "node/base/system/log.h"
#include "node/base/system/output.h"
#include "node/base/system/priority.h"
#include "node/base/system/process.h"
#include "node/cli/backend/schema_lint.h"
#include "node/cli/backend/schema_watch.h"
#include "node/cli/command_line.h"
#include "node/cli/commit.h"
#include "node/cli/development.h"
#include "node/cli/files.h"
#include "node/cli/hand_over.h"
#include "node/cli/leftovers.h"
#include "node/cli/own_key.h"
#include "node/cli/start_checks.h"
#include "node/cli/token_keys.h"
#include "node/front/http/server.h"
#include "node/front/websocket/server.h"
#include "node/history/audit_source.h"
#include "node/history/finding.h"
#include "node/model/shard_cluster.h"
#include "node/runtime/config/config.h"
#include "node/runtime/config/setup_report.h"
#include "node/runtime/health/findings.h"
#include "node/runtime/health/former_database.h"
#include "node/runtime/health/notify.h"
#include "node/runtime/health/relatives.h"
#include "node/runtime/loop/node.h"
#include "node/runtime/recovery/shard_settings.h"
#include "node/runtime/recovery/store_cluster.h"
#include "node/script/script.h"
#include "node/service/access/payer.h"
#include "node/service/actions/failures.h"
#include "node/store/audit/audit.h"
#include "node/store/cache_budget.h"
#include "node/store/engine.h"
#include "node/store/layout.h"
#include "node/store/outage.h"
#include "node/store/shared.h"
#include "node/store/store.h"

#include <errno.h>
#include <limits.h>
#include <malloc.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FILES_BESIDE_HTTP = 512 /* gossip, the store, its readers */ };

enum {
    IDEMPOTENCY_RUN_MAX = 25000,     /* keys in a file, about 3 MB */
    IDEMPOTENCY_SPARE_MIN = 1 << 19, /* keys, about 130 MB, while the disk or the database is slow to accept old ones */
    IDEMPOTENCY_SPARE_MAX = 3 << 20,
    IDEMPOTENCY_SPARE_SHARE = 1024 /* bytes of the memory budget for each of them, which takes a quarter of that */
};

#define IDEMPOTENCY_MS (UINT64_C(24) * 3600 * 1000)

#define DAY_MS (UINT64_C(24) * 3600 * 1000)

struct service {
    struct gs_serve_config config;
    char timeline[GS_TIMELINE_MAX + 1];
    bool has_store_timeline;   /* `timeline` was read with the store open */
    struct gs_lineage lineage; /* that of GS_SPLIT until the store is open */
    struct gs_key_pair keys;
    struct gs_trust trust;
    struct gs_token_keys token_keys; /* until the service has copied them */
    struct gs_own_key own_key;       /* only a single region uses its flags */
    uv_loop_t loop;
    uv_signal_t signals[3];
    uv_timer_t beat; /* to the service manager */
    uint64_t watchdog_ms, beat_ms;
    bool said_ready;
    struct gs_development development;
    struct gs_schema_watch schemas;
    bool is_loading; /* the directory of GS_SCHEMAS has not been applied yet */
    struct gs_leftovers leftovers;
    bool has_crashed_timer;
    struct gs_timer_identity crashed_timer;
    uv_work_t http_stop;
    struct gs_lease *lease; /* NULL without GS_STANDBY */
    struct gs_hand_over hand_over;
    struct gs_node *node;
    struct gs_service *api;
    struct gs_http_server *http;
    uint32_t http_descriptors;        /* see gs_http_config */
    struct gs_stream_server *streams; /* NULL: there are none */
    struct gs_log_audit_source audit_source;
    struct gs_audit *audit;
    struct gs_finding_log *finding; /* NULL: history is not searched */
    bool stopping;
    struct gs_priority request_priority;
    int status;
};

static int make_data_dir(const char *path, struct gs_problem *problem) {
    if (mkdir(path, 0700) != 0 && errno != EEXIST) {
        return gs_problem_set(problem, GS_EIO, "GS_DATA_DIR",
                              "cannot create %s: %s; set GS_DATA_DIR to a writable directory", path, strerror(errno));
    }
    return 0;
}

/* The timeline in the notes counts. GS_TIMELINE sets it for a region that begins empty. */
static int read_timeline(struct service *service, const struct gs_note_place *notes, struct gs_problem *problem) {
    const char *told = service->config.timeline;
    int error = gs_timeline_read(notes, service->timeline, problem);
    error = error != 0 ? error : gs_start_check_timeline(&service->config, service->timeline, problem);
    if (error != 0 || told[0] == '\0' || service->timeline[0] != '\0') {
        return error;
    }
    snprintf(service->timeline, sizeof service->timeline, "%s", told);
    return gs_timeline_write(notes, told, problem);
}

static void set_profile(struct service *service, const struct gs_trust *trust) {
    const struct gs_serve_config *config = &service->config;
    const struct gs_profile profile = {.cluster = gs_shard_cluster(config->cluster, config->shard),
                                       .region = config->region,
                                       .timeline = service->has_store_timeline ? service->timeline : config->timeline,
                                       .lineage = service->lineage,
                                       .key = service->keys.public_key,
                                       .trust = trust};
    if (service->lease != NULL) {
        gs_lease_set_profile(service->lease, &profile);
    }
}

/* Besides successors, the family has the shard that began the log, and empty regions that lack GS_SPLIT. */
static struct gs_family describe_family(const struct service *service) {
    const char *name = service->config.cluster;
    const struct gs_shard_settings own = {.shard = service->config.shard, .lineage = service->lineage};
    const gs_cluster unsharded = gs_cluster_from_name(name);
    const gs_cluster root = gs_shard_log_cluster(name, own.shard, &own.lineage);
    const gs_cluster unsplit = gs_shard_cluster(name, own.shard);
    struct gs_family family = {
        .others = {gs_timeline_cluster(&root, service->timeline), gs_timeline_cluster(&unsplit, service->timeline)}};
    memcpy(family.prefix, unsharded.bytes, sizeof family.prefix);
    gs_relatives_write_label(&own, family.label);
    return family;
}

static int name_links(void *context, const struct gs_note_place *notes, const struct gs_lineage *lineage,
                      gs_cluster *ret_links, struct gs_family *ret_family, struct gs_problem *problem) {
    struct service *service = context;
    const gs_cluster cluster = gs_shard_own_cluster(service->config.cluster, service->config.shard, lineage);
    service->lineage = *lineage;
    int error = service->config.is_single_region ? gs_own_key_bind(&service->own_key, notes->store, problem) : 0;
    error = error != 0 ? error : read_timeline(service, notes, problem);
    service->has_store_timeline = error == 0;
    if (error != 0) {
        return error;
    }
    set_profile(service, &service->trust);
    gs_former_database_record(service->config.data_dir, service->config.database_url);
    *ret_family = describe_family(service);
    *ret_links = gs_timeline_cluster(&cluster, service->timeline);
    if (gs_lineage_is_successor(lineage)) {
        memcpy(ret_links->bytes, ret_family->prefix, sizeof ret_family->prefix);
    }
    return 0;
}

/* The audit log is the last writer to the database. Closing the lease lets a successor begin. */
static void leave_database(void *context) {
    struct service *service = context;
    gs_audit_close(service->audit);
    gs_lease_close(service->lease);
    service->audit = NULL;
    service->lease = NULL;
}

static void on_node_closed(void *context) {
    struct service *service = context;
    service->node = NULL;
    gs_finding_end(service->finding);
    service->finding = NULL;
    for (int i = 0; i < 3; i++) {
        uv_close((uv_handle_t *)&service->signals[i], NULL);
    }
    uv_close((uv_handle_t *)&service->beat, NULL);
}

static void stop_http(uv_work_t *work) {
    struct service *service = work->data;
    gs_service_stop(service->api);
    gs_schema_watch_stop(&service->schemas);
    gs_stream_server_stop(service->streams);
    gs_http_server_stop(service->http);
    gs_stream_server_free(service->streams);
    gs_service_free(service->api);
    gs_finding_stop(service->finding);
    gs_audit_set_source(service->audit, NULL);
}

static void on_http_stopped(uv_work_t *work, int status) {
    struct service *service = work->data;
    (void)status;
    service->streams = NULL;
    service->http = NULL;
    service->api = NULL;
    gs_node_stop(service->node, on_node_closed, service);
}

static void begin_stop(struct service *service) {
    if (service->stopping) {
        return;
    }
    service->stopping = true;
    gs_notify("STOPPING=1");
    gs_outage_begin_stop();
    gs_hand_over_close(&service->hand_over);
    gs_node_shut(service->node);
    service->http_stop.data = service;
    (void)uv_queue_work(&service->loop, &service->http_stop, stop_http, on_http_stopped);
}

static void on_handed_over(void *context) {
    begin_stop(context);
}

static void begin_hand_over(struct service *service) {
    service->hand_over = (struct gs_hand_over){.lease = service->lease,
                                               .node = service->node,
                                               .service = service->api,
                                               .grace_ms = service->config.handover_grace_ms,
                                               .finished = on_handed_over,
                                               .context = service};
    gs_hand_over_begin(&service->hand_over, &service->loop);
}

static void on_failed(void *context, const char *reason) {
    struct service *service = context;
    gs_log(GS_LOG_ERROR, "failed", "%s", reason);
    service->status = 1;
    begin_stop(service);
}

/* SIGHUP: the trust file again. A bad file changes nothing. */
static void reload_trust(struct service *service) {
    struct gs_trust trust = {0};
    struct gs_problem problem = {0};
    if (service->config.trust_text != NULL) {
        gs_log(GS_LOG_INFO, "trust_unchanged", "the trust list is in GS_TRUST, so only a restart changes it");
        return;
    }
    if (service->own_key.lacks_trust_file && !service->own_key.is_bound &&
        access(service->config.trust_file, F_OK) != 0) {
        return; /* a standby creates the file when it takes over */
    }
    int error = gs_trust_file_read(service->config.trust_file, &trust, &problem);
    if (error == 0) {
        error = gs_start_check_identity(&service->config, &service->keys.public_key, &trust, &problem);
    }
    if (error != 0) {
        gs_log(GS_LOG_ERROR, "trust_refused", "the trust file was not reloaded: %s", problem.detail);
        gs_trust_close(&trust);
        return;
    }
    set_profile(service, &trust);
    struct gs_trust old = service->trust;
    service->trust = trust;
    gs_node_set_trust(service->node, &service->trust);
    gs_trust_close(&old);
    gs_log(GS_LOG_INFO, "trust_read", "trust file reloaded, %u keys", service->trust.count);
    gs_start_warn_of_two_keys(&service->trust);
}

/* SIGHUP: the keys for tokens again. Bad files change nothing. */
static void reload_keys(struct service *service) {
    struct gs_token_keys keys;
    struct gs_problem problem = {0};
    gs_service_reload_provider(service->api);
    int error = gs_token_keys_read(&service->config, &keys, &problem);
    if (error == 0) {
        error = gs_service_set_keys(service->api, &keys.auth, &problem);
    }
    if (error != 0) {
        gs_log(GS_LOG_ERROR, "token_keys_refused", "the token keys were not reloaded: %s", problem.detail);
    } else {
        gs_log(GS_LOG_INFO, "token_keys_read", "token keys reloaded, %u tokens are revoked",
               (unsigned)keys.auth.denied.count);
    }
    gs_token_keys_close(&keys);
}

static void on_signal(uv_signal_t *handle, int number) {
    struct service *service = handle->data;
    if (service->stopping) {
        return; /* the node's parts are closing, or gone */
    }
    if (number == SIGHUP) {
        gs_setup_warnings_forget_files();
        if (service->config.key_file != NULL) {
            gs_secret_warn_if_readable(service->config.key_file);
        }
        reload_trust(service);
        if (service->http != NULL) {
            reload_keys(service);
        }
        return;
    }
    if (service->hand_over.begun_ms != 0) {
        return;
    }
    gs_log(GS_LOG_INFO, "stop", "stopping");
    if (service->lease != NULL && gs_lease_role(service->lease) == GS_ROLE_ACTIVE) {
        begin_hand_over(service);
    } else {
        begin_stop(service);
    }
}

static void finish_loading(struct service *service) {
    const enum gs_schema_load load = service->schemas.first_load;
    if (load == GS_SCHEMAS_FAILED) {
        on_failed(service, "the directory of --schemas could not be applied");
    } else if (load == GS_SCHEMAS_LOADED) {
        service->is_loading = false;
        gs_service_set_loading(service->api, false);
        gs_development_announce(&service->development, &service->config, gs_http_server_port(service->http));
    }
}

/* A single region's new key is for the process that finds the database unused. Any other one would add a second key. */
static bool is_standby_without_key(const struct service *service) {
    struct gs_lease_status lease = {0};
    if (service->lease != NULL && service->own_key.lacks_key_file) {
        gs_lease_get_status(service->lease, &lease);
    }
    return lease.has_stood_by && !service->own_key.is_bound;
}

/* Ready is a node that takes requests, a standby, or one that waits for its database and can be asked why. The watchdog
 * hears from the loop, and from a recovery that the loop waits for: a node whose loop hangs is silent. */
static void on_beat(uv_timer_t *timer) {
    struct service *service = timer->data;
    struct gs_node_status status;
    uint64_t now_ms = gs_mono_ms();
    bool is_standby = service->lease != NULL && gs_lease_role(service->lease) != GS_ROLE_ACTIVE;
    gs_gateway_status(gs_node_gateway(service->node), &status);
    if (!service->stopping && is_standby_without_key(service)) {
        on_failed(service, "another process runs this region, and this standby lacks its key; set GS_KEY to the "
                           "contents of that process's main.key (docs/operations/runbook.md, \"The key is missing\")");
    }
    if (service->is_loading && !service->stopping) {
        finish_loading(service);
    }
    if (!service->said_ready && !service->is_loading && !service->stopping && service->http != NULL &&
        (status.core.started || !status.store_ok || is_standby)) {
        service->said_ready = true;
        gs_notify(is_standby ? "READY=1\nSTATUS=standby" : "READY=1");
    }
    if (service->watchdog_ms > 0 && now_ms - service->beat_ms >= service->watchdog_ms / 4) {
        service->beat_ms = now_ms;
        gs_notify("WATCHDOG=1");
    }
}

static void begin_beats(struct service *service) {
    uint64_t every_ms = 200;
    service->watchdog_ms = gs_notify_watchdog_ms();
    if (service->watchdog_ms > 0 && service->watchdog_ms / 4 < every_ms) {
        every_ms = service->watchdog_ms / 4 + 1;
    }
    uv_timer_init(&service->loop, &service->beat);
    service->beat.data = service;
    if (getenv("NOTIFY_SOCKET") != NULL || service->is_loading ||
        (service->lease != NULL && service->own_key.lacks_key_file)) {
        uv_timer_start(&service->beat, on_beat, 0, every_ms);
    }
}

static void watch_signals(struct service *service) {
    static const int numbers[3] = {SIGINT, SIGTERM, SIGHUP};
    for (int i = 0; i < 3; i++) {
        uv_signal_init(&service->loop, &service->signals[i]);
        service->signals[i].data = service;
        uv_signal_start(&service->signals[i], on_signal, numbers[i]);
    }
}

/* What the node did by itself, for the audit log. */
static void add_audit(struct service *service, const char *action, const char *target) {
    const struct gs_audit_entry entry = {
        .kind = GS_AUDIT_ADMIN,
        .time_ms = gs_wall_ms(),
        .subject = gs_slice_make("globalstate", 11),
        .action = gs_slice_make(action, strlen(action)),
        .target = gs_slice_make(target, strlen(target)),
        .status = 200,
    };
    gs_audit_add(service->audit, &entry);
}

/* Memory that had to be put right is something to look into: it is said here and in the audit log. */
static void on_repaired(void *context, const char *name) {
    char target[300];
    snprintf(target, sizeof target, "/state/%s", name);
    add_audit(context, "repair", target);
    gs_log(GS_LOG_WARNING, "repaired", "the state of %s in memory did not match the log and was rebuilt", name);
}

/* So is a log that was damaged on the disk. */
static void on_healed(void *context, uint64_t position, const char *text) {
    char target[32];
    snprintf(target, sizeof target, "/log/%llu", (unsigned long long)position);
    add_audit(context, "heal", target);
    gs_log(GS_LOG_WARNING, "healed",
           "%s was damaged on disk and has been repaired; it was fetched from another region or found to be intact",
           text);
}

static uint64_t clamp(uint64_t number, uint64_t least, uint64_t most) {
    return number < least ? least : number < most ? number : most;
}

/* By default, glibc gives threads their own heaps, and each keeps its freed blocks, even large ones. That is faster,
 * but a small budget has no room for them. Beyond eight heaps per processor, threads share heaps and their locks, so on
 * a small machine a preempted background job could stall an event loop. A node has about 55 threads. */
static void fit_allocator(uint64_t budget_bytes) {
    enum {
        SMALL_BUDGET_BYTES = 256 << 20,
        AMPLE_BUDGET_BYTES = 1 << 30,
        LARGE_BLOCK_BYTES = 1 << 20,
        HEAPS_PER_PROCESSOR = 8,
        HEAPS_MIN = 64
    };
    if (budget_bytes > 0 && budget_bytes < SMALL_BUDGET_BYTES) {
        (void)mallopt(M_ARENA_MAX, 1);
        (void)mallopt(M_MMAP_THRESHOLD, LARGE_BLOCK_BYTES);
        (void)mallopt(M_TRIM_THRESHOLD, 2 * LARGE_BLOCK_BYTES);
    } else if ((budget_bytes == 0 || budget_bytes >= AMPLE_BUDGET_BYTES) &&
               sysconf(_SC_NPROCESSORS_ONLN) * HEAPS_PER_PROCESSOR < HEAPS_MIN && getenv("MALLOC_ARENA_MAX") == NULL) {
        (void)mallopt(M_ARENA_MAX, HEAPS_MIN);
    }
}

static int start_node(struct service *service, struct gs_problem *problem) {
    const struct gs_serve_config *config = &service->config;
    const gs_cluster cluster = gs_shard_cluster(config->cluster, config->shard);
    gs_cache_budget_set(config->memory_bytes);
    fit_allocator(config->memory_bytes);
    struct gs_node_config node = {
        .loop = &service->loop,
        .core =
            {
                .cluster = cluster,
                .keys = service->keys,
                .trust = &service->trust,
                .max_skew_ms = config->max_skew_ms,
                .sync_interval_ms = config->sync_interval_ms,
                .verify_interval_ms = config->verify_interval_ms,
                .retention = &config->retention,
                .bootstrap_events = config->bootstrap_events,
                .sets_log_aside = true,
                .heals_log = true,
                .judges = true,
                .bootstrap_rate = config->bootstrap_rate,
                .ack_interval_ms = config->ack_interval_ms,
                .start_wait_ms = config->start_wait_ms,
                .catch_up_timeout_ms = config->catch_up_timeout_ms,
                .awaits_peer = config->awaits_peer,
                .close_after_ms = config->close_after_ms,
                .suspend_after_ms = config->suspend_after_ms,
                .fence_after_ms = config->fence_after_ms,
                .idempotency_ms = IDEMPOTENCY_MS,
                .idempotency_max = (uint32_t)config->requests_in_memory,
                .idempotency_run = (uint32_t)clamp(config->requests_in_memory, 0, IDEMPOTENCY_RUN_MAX),
                .idempotency_spare = (uint32_t)clamp(config->memory_bytes / IDEMPOTENCY_SPARE_SHARE,
                                                     IDEMPOTENCY_SPARE_MIN, IDEMPOTENCY_SPARE_MAX),
                .has_standbys = config->standby,
                .scripts = &gs_script_calls,
                .index_bytes = (size_t)config->index_bytes,
                .version = GS_VERSION,
                .location = config->location,
                .reads = GS_FORM_NEWEST,
                .shard = config->shard,
            },
        .cluster_name = config->cluster,
        .shard = config->shard,
        .lineage = config->lineage,
        .links = gs_timeline_cluster(&cluster, service->timeline),
        .database_url = config->database_url,
        .is_development = config->is_development,
        .lease = service->lease,
        .witness_directory = config->witness_dir,
        .data_directory = config->data_dir,
        .notes_directory = config->notes_directory,
        .gossip_addr = config->gossip_addr,
        .advertise_addr = config->advertise_addr,
        .seeds = config->seeds,
        .seed_count = config->seed_count,
        .accepts_lost_keys = config->accepts_lost_keys,
        .are_timers_off = !config->runs_timers,
        .is_detection_off = !config->detects_violations,
        .crashed_timer = service->has_crashed_timer ? &service->crashed_timer : NULL,
        .cache_bytes = (size_t)config->l1_bytes,
        .memory_bytes = config->is_l1_fixed ? 0 : config->memory_bytes,
        .redis_url = config->redis_url,
        .redis_timeout_ms = (uint32_t)config->redis_timeout_ms,
        .purge_url = config->purge_url,
        .purge_header = config->purge_header,
        .sql_states = config->sql_states,
        .sql_states_interval_ms = config->sql_states_interval_s * 1000,
        .breaker_threshold = config->breaker_threshold,
        .queue_target_ms = config->queue_target_ms,
        .request_priority = service->request_priority,
        .name_links = name_links,
        .failed = on_failed,
        .store_closed = leave_database,
        .repaired = on_repaired,
        .healed = on_healed,
        .context = service,
    };
    return gs_node_start(&node, &service->node, problem);
}

/* A region whose history is not searched is better than none. */
static void start_finding(struct service *service) {
    struct gs_problem problem = {0};
    struct gs_history_pool *pool = gs_gateway_history(gs_node_gateway(service->node));
    if (gs_finding_start(service->config.data_dir, pool, &service->finding, &problem) != 0) {
        gs_log(GS_LOG_WARNING, "no_finder", "event search is unavailable: %s", problem.detail);
    }
    gs_node_set_finder(service->node, gs_finding_finder(service->finding));
}

static int start_http(struct service *service, struct gs_problem *problem) {
    const struct gs_serve_config *config = &service->config;
    struct gs_http_config http = {.listen = config->server_addr,
                                  .port_may_vary = config->port_may_vary,
                                  .threads = config->http_threads,
                                  .connections = config->http_connections,
                                  .descriptors = service->http_descriptors};
    struct gs_service_config api = {
        .waits_max = gs_http_waits_max(&http),
        .retention = &config->retention,
        .address_rate = config->rate_address,
        .subject_rate = config->rate_subject,
        .player_rate = config->rate_player,
        .player_budgets = config->player_budgets,
        .trusted_proxies = config->trusted_proxies,
        .cors_origins = config->cors_origins,
        .log = (enum gs_access_log_level)config->http_log,
        .auth = service->token_keys.auth,
        .provider = {.url = config->jwks.url,
                     .file = config->jwks.file,
                     .ca_file = config->jwks.ca_file,
                     .refresh_ms = config->jwks.refresh_s * 1000,
                     .data_directory = config->data_dir,
                     .database_url = config->database_url},
        .priority = &service->request_priority,
        .region = config->region,
        .shard = config->shard,
        .has_streams = config->has_streams,
        .version = GS_VERSION,
        .commit = gs_commit,
        .gateway = gs_node_gateway(service->node),
        .controls = gs_node_controls(service->node),
        .lease = service->lease,
        .handover_grace_ms = (uint32_t)config->handover_grace_ms,
        .scripts = &gs_script_calls,
        .analyze = gs_schema_lint_request,
        .audit_ms = config->audit_days * DAY_MS,
        .database_url = config->database_url,
        .data_directory = config->data_dir,
        .setup = gs_setup_report(&service->config),
    };
    int error =
        gs_audit_open(config->database_url, config->data_dir, config->audit_days * DAY_MS, &service->audit, problem);
    api.audit = service->audit;
    if (error == 0) {
        gs_log_audit_source_init(&service->audit_source, gs_gateway_history(api.gateway), &service->keys.public_key);
        gs_audit_set_source(service->audit, &service->audit_source.base);
        gs_node_set_audit(service->node, service->audit);
        start_finding(service);
        api.finding = service->finding;
        error = gs_service_new(&api, &service->api, problem);
    }
    if (error == 0) {
        gs_service_set_loading(service->api, service->is_loading);
        gs_node_set_payer(service->node, gs_service_payer(service->api));
        gs_node_set_observer(service->node, gs_service_observer(service->api));
        gs_node_set_reporter(service->node, gs_service_reporter(service->api));
        http.service = service->api;
    }
    if (error == 0 && api.has_streams) {
        error = gs_stream_server_start(service->api, config->stream_clients, &service->streams, problem);
        http.websockets = error == 0 ? gs_stream_server_handler(service->streams) : http.websockets;
    }
    error = error != 0 ? error : gs_http_server_start(&http, &service->http, problem);
    gs_token_keys_close(&service->token_keys);
    return error;
}

/* Each connection needs a file descriptor. HTTP connections leave some for the store and for other regions. */
static void limit_connections(struct service *service) {
    struct gs_serve_config *config = &service->config;
    const uint64_t allowed = gs_allow_files();
    const uint64_t reserved = allowed / 2 < FILES_BESIDE_HTTP ? allowed / 2 : FILES_BESIDE_HTTP;
    const uint64_t available = allowed - reserved;
    service->http_descriptors = allowed < UINT32_MAX ? (uint32_t)(allowed - reserved / 4) : 0;
    if (available < config->http_connections || available < config->stream_clients) {
        const uint32_t possible = available < config->http_connections ? (uint32_t)available : config->http_connections;
        gs_log(GS_LOG_WARNING, "files",
               "the limit of %llu open files allows %u HTTP connections, and fewer while WebSocket clients are "
               "connected; for GS_HTTP_CONNECTIONS=%u and GS_STREAM_CLIENTS=%u, raise the limit to %llu "
               "(LimitNOFILE=, ulimit -n)",
               (unsigned long long)allowed, possible, config->http_connections, config->stream_clients,
               (unsigned long long)config->http_connections + config->stream_clients + FILES_BESIDE_HTTP);
        config->http_connections = possible;
    }
}

/* With GS_STANDBY, a successor terminates the session that has the lock instead. */
static void expire_idle_locks(const struct gs_serve_config *config) {
    const struct gs_store_engine *engine = gs_store_engine_of(config->database_url, NULL);
    if (!config->standby && engine != NULL && engine->expire_idle_locks != NULL) {
        engine->expire_idle_locks();
    }
}

/* In a region that has standbys, the lease reports the process as unfit instead. */
static int check_cluster(const struct gs_serve_config *config, struct gs_problem *problem) {
    struct gs_shared *shared = NULL;
    struct gs_shared_state state = {0};
    struct gs_problem mismatch = {0};
    const int error = gs_store_cluster_look(config->database_url, "GS_CLUSTER", config->cluster, &mismatch);
    if (error != 0 && config->standby) {
        gs_shared_open(config->database_url, GS_SHARED_OBSERVER, &shared);
    }
    if (shared != NULL) {
        (void)shared->methods->read_state(shared, &state, NULL);
        gs_shared_close(shared);
    }
    return error == 0 || state.in_use ? 0 : gs_problem_set(problem, error, "GS_CLUSTER", "%s", mismatch.detail);
}

static int run(struct service *service, struct gs_problem *problem) {
    limit_connections(service);
    expire_idle_locks(&service->config);
    gs_layout_choose(service->config.sql_layout);
    int error = check_cluster(&service->config, problem);
    if (error == 0 && service->config.standby) {
        const struct gs_shard_settings settings = {.shard = service->config.shard, .lineage = service->config.lineage};
        service->lineage = settings.lineage;
        error = gs_lease_new(service->config.database_url, (uint32_t)service->config.lease_ms, &settings,
                             &service->lease, problem);
        if (error == 0) {
            set_profile(service, &service->trust);
        }
    }
    if (error == 0) {
        error = start_node(service, problem);
    }
    if (error != 0) {
        return error;
    }
    service->is_loading = service->config.schemas != NULL;
    watch_signals(service);
    begin_beats(service);
    error = start_http(service, problem);
    if (error != 0) {
        service->stopping = true;
        gs_node_shut(service->node); /* a thread of the service may be waiting for the loop, which is not running */
        gs_stream_server_free(service->streams);
        gs_service_free(service->api);
        gs_finding_stop(service->finding);
        gs_audit_set_source(service->audit, NULL);
        gs_node_stop(service->node, on_node_closed, service);
        uv_run(&service->loop, UV_RUN_DEFAULT);
        return error;
    }
    gs_log(GS_LOG_INFO, "started", "region %s serves HTTP on %s (port %u), gossip on %s", service->config.region,
           service->config.server_addr, gs_http_server_port(service->http), service->config.gossip_addr);
    if (service->is_loading) {
        gs_schema_watch_start(&service->schemas, &service->config, gs_node_controls(service->node),
                              gs_http_server_port(service->http));
    } else if (service->config.is_development) {
        gs_development_announce(&service->development, &service->config, gs_http_server_port(service->http));
    }
    gs_start_warn_of_settings(&service->config, &service->trust);
    gs_start_warn_of_two_keys(&service->trust);
    /* This comes last, because the active process may choose a standby as its successor at once. */
    if (service->lease != NULL && gs_lease_start(service->lease, problem) != 0) {
        on_failed(service, problem->detail);
    }
    uv_run(&service->loop, UV_RUN_DEFAULT);
    return 0;
}

/* The priority is raised first, because the event loop shares a lock with the threads that write the log. */
static int prepare_process(struct service *service, struct gs_problem *problem) {
    gs_id_subjects_trust(service->config.trusts_id_subjects);
    int error = gs_priority_raise(service->config.realtime && !service->config.only_checks, &service->request_priority,
                                  problem);
    if (gs_output_start() != 0) {
        return gs_problem_set(problem, GS_ENOMEM, NULL, "cannot start the threads that write the log");
    }
    if (error != 0 || !service->config.is_development) {
        return error;
    }
    error = gs_script_probe_lua(problem); /* the other checks need the key, which the next step writes */
    return error != 0 ? error : gs_development_prepare(&service->development, &service->config, problem);
}

static void watch_crashes(struct service *service) {
    const struct gs_serve_config *config = &service->config;
    const struct gs_crash_config crash = {.version = GS_VERSION,
                                          .commit = gs_commit,
                                          .region = config->region,
                                          .data_directory = config->data_dir,
                                          .shard = config->shard.count > 0 ? (int)config->shard.index : -1};
    service->has_crashed_timer = gs_crash_watch(&crash, &service->crashed_timer);
}

static void report_rejections(const struct gs_serve_config *config, const struct gs_problem *first) {
    (void)gs_output_start();
    gs_log(GS_LOG_ERROR, "refused", "%s: %s%s", first->field, first->detail, config->advice);
    for (size_t at = sizeof *first; at < config->rejected.length; at += sizeof *first) {
        struct gs_problem problem;
        memcpy(&problem, config->rejected.bytes + at, sizeof problem);
        gs_log(GS_LOG_ERROR, "refused", "%s: %s", problem.field, problem.detail);
    }
}

static int start(struct service *service, struct gs_problem *problem) {
    watch_crashes(service);
    gs_leftovers_look(&service->leftovers, service->config.data_dir, service->config.database_url);
    int error = make_data_dir(service->config.data_dir, problem);
    /* The copy in the data directory names the links until the store is open. */
    (void)gs_timeline_read(&(struct gs_note_place){.directory = service->config.notes_directory}, service->timeline,
                           NULL);
    if (error == 0 && uv_loop_init(&service->loop) != 0) {
        error = gs_problem_set(problem, GS_EIO, "", "cannot create an event loop");
    } else if (error == 0) {
        error = run(service, problem);
        uv_loop_close(&service->loop);
    }
    leave_database(service); /* unless the node has done so */
    if (error != 0) {
        gs_leftovers_remove(&service->leftovers);
    }
    return error;
}

int gs_cli_serve(int argc, char **argv) {
    struct service service = {0};
    struct gs_problem problem = {0};
    gs_setup_warnings_begin(false);
    int error = gs_serve_config_read(argc, argv, &service.config, &problem);
    if (error == 1) {
        return 0;
    }
    if (error != 0) {
        report_rejections(&service.config, &problem);
        gs_serve_config_close(&service.config);
        return 2;
    }
    signal(SIGPIPE, SIG_IGN);
    if (prepare_process(&service, &problem) != 0) {
        gs_log(GS_LOG_ERROR, "failed", "%s", problem.detail);
        gs_development_close(&service.development);
        gs_serve_config_close(&service.config);
        return 1;
    }
    service.own_key = (struct gs_own_key){.config = &service.config, .pair = &service.keys, .trust = &service.trust};
    error = gs_start_check(&(struct gs_start){.key = &service.own_key, .token_keys = &service.token_keys}, &problem);
    error = error != 0 || service.config.only_checks ? error : start(&service, &problem);
    if (error != 0) {
        gs_log(GS_LOG_ERROR, "failed", "%s%s", problem.detail,
               service.config.is_single_region ? gs_own_key_advise(&service.own_key, error) : "");
        service.status = 1;
    }
    sodium_memzero(&service.keys, sizeof service.keys);
    gs_token_keys_close(&service.token_keys);
    gs_development_close(&service.development);
    gs_trust_close(&service.trust);
    gs_serve_config_close(&service.config);
    return service.status;
}
