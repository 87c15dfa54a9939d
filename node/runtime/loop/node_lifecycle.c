/* Creates the parts of a node, and closes them. */
#include "node/base/clock.h"
#include "node/base/system/log.h"
#include "node/core/commands.h"
#include "node/core/compare/compare.h"
#include "node/core/state/cells.h"
#include "node/runtime/loop/node_impl.h"
#include "node/store/removal_clock.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    STATUS_INTERVAL_MS = 100,
};

static void nudge(void *context) {
    gs_wake_send(&((struct gs_node *)context)->wake);
}

static bool is_rebuild_awaited(void *context, uint64_t number) {
    const struct gs_node *node = context;
    return node->core != NULL && gs_compares_await_rebuild(node->core, number);
}

static void on_rebuilt(void *context, uint64_t number, int error, uint64_t version, gs_hlc updated,
                       struct gs_slice state, const gs_hash *leaf) {
    gs_node_step(context, &(struct gs_core_event){.type = GS_CORE_REBUILT,
                                                  .rebuilt = {.number = number,
                                                              .error = error,
                                                              .version = version,
                                                              .updated = updated,
                                                              .state = state,
                                                              .leaf = leaf}});
}

static void on_remembered(void *context, int error) {
    error = error != 0 ? error : gs_node_list_keys(context);
    gs_node_step(context, &(struct gs_core_event){.type = GS_CORE_REMEMBERED, .remembered = error});
}

static void on_handle_closed(uv_handle_t *handle) {
    gs_node_part_closed(handle->data);
}

static void close_handles(struct gs_node *node) {
    uv_handle_t *handles[] = {(uv_handle_t *)&node->wake.poll, (uv_handle_t *)&node->timer,
                              (uv_handle_t *)&node->gather,    (uv_handle_t *)&node->status,
                              (uv_handle_t *)&node->retry,     (uv_handle_t *)&node->grace,
                              (uv_handle_t *)&node->turn};
    for (size_t i = 0; i < sizeof handles / sizeof handles[0]; i++) {
        node->closing++;
        uv_close(handles[i], on_handle_closed);
    }
}

static void init_handles(struct gs_node *node) {
    uv_timer_init(node->config.loop, &node->timer);
    uv_timer_init(node->config.loop, &node->gather);
    uv_timer_init(node->config.loop, &node->status);
    uv_timer_init(node->config.loop, &node->retry);
    uv_timer_init(node->config.loop, &node->grace);
    node->wake.poll.data = node->timer.data = node->status.data = node->retry.data = node->grace.data = node;
    uv_timer_init(node->config.loop, &node->turn);
    node->gather.data = node->turn.data = node;
    node->controls = (struct gs_controls){.lock = PTHREAD_MUTEX_INITIALIZER, .wake = nudge, .context = node};
    gs_signal_init(&node->controls.done);
}

/* The database may not be up yet, as after a power failure. The node rejects requests until it is. */
static void wait_for_store(struct gs_node *node, const struct gs_problem *problem) {
    gs_log(GS_LOG_ERROR, "store_away", "the store is unavailable: %s; waiting for it", problem->detail);
    gs_node_act(node, gs_recovery_step(&node->recovery, GS_ON_ATTEMPT_FAILED));
    uv_timer_start(&node->status, gs_node_on_status, 0, STATUS_INTERVAL_MS);
}

static void on_repaired(void *context) {
    gs_node_step(context, &(struct gs_core_event){.type = GS_CORE_TICK});
}

static bool writers_are_idle(void *context) {
    const struct gs_node *node = context;
    return gs_book_keeper_is_idle(node->books) && !gs_sql_states_is_erasing(node->sql_states);
}

static void open_remover(struct gs_node *node) {
    node->remover = gs_remover_new(&(struct gs_remover_config){.pool = &node->jobs,
                                                               .history = gs_gateway_history(node->gateway),
                                                               .database_url = node->config.database_url,
                                                               .keys = &node->config.core.keys,
                                                               .cluster = &node->config.core.cluster,
                                                               .shard = node->config.core.shard,
                                                               .redis = gs_loader_redis(node->loader),
                                                               .writers_are_idle = writers_are_idle,
                                                               .context = node});
}

static void start_sql_states(struct gs_node *node) {
    const struct gs_sql_states_config config = {.pool = &node->jobs,
                                                .gateway = node->gateway,
                                                .core = &node->core,
                                                .database_url = node->config.database_url,
                                                .types = node->config.sql_states,
                                                .interval_ms = node->config.sql_states_interval_ms};
    gs_sql_states_start(&config, &node->sql_states);
}

int gs_node_start(const struct gs_node_config *config, struct gs_node **ret_node, struct gs_problem *problem) {
    struct gs_node *node = calloc(1, sizeof *node);
    uint8_t secret[16];
    randombytes_buf(secret, sizeof secret);
    node->config = *config;
    node->jobs.loop = config->loop;
    node->memory.bytes = config->memory_bytes;
    node->gateway = gs_gateway_new(config->cache_bytes, secret, nudge, node);
    if (gs_wake_open(&node->wake, config->loop, gs_node_on_wake) != 0) {
        gs_gateway_free(node->gateway);
        free(node);
        return gs_problem_set(problem, GS_EIO, "", "cannot create a handle that wakes the event loop");
    }
    gs_causal_gate_set_shard(gs_gateway_causal_gate(node->gateway), config->shard);
    gs_gateway_set_target(node->gateway, config->queue_target_ms);
    gs_history_pool_set_breaker(gs_gateway_history(node->gateway), config->breaker_threshold);
    init_handles(node);
    node->notes = (struct gs_note_place){.directory = config->notes_directory, .has_standbys = config->lease != NULL};
    node->disk = gs_disk_room_new(&node->jobs, config->database_url, config->notes_directory);
    node->backups = gs_backup_watch_new(&node->jobs, config->data_directory);
    bool books = gs_book_keeper_new(config->database_url, &node->books) == 0;
    char path[4096];
    snprintf(path, sizeof path, "%s.stage", config->notes_directory);
    node->healer = gs_node_new_healer(node);
    node->stager = gs_stager_new(path, &node->config.core.cluster, gs_node_on_installed, node);
    snprintf(path, sizeof path, "%s.requests", config->notes_directory);
    gs_removal_clock_set(0, 0); /* nothing is removed before the core has started */
    struct gs_old_requests *requests =
        gs_old_requests_open(path, config->core.idempotency_ms, config->accepts_lost_keys);
    gs_gateway_set_old_requests(node->gateway, requests);
    gs_node_open_shared(node, requests);
    node->requests =
        requests != NULL ? gs_request_keeper_new(&node->jobs, requests, node->shared.files, on_remembered, node) : NULL;
    gs_node_watch_keys(node, requests);
    node->loader = gs_loader_new(config->loop, gs_node_on_loaded, node);
    randombytes_buf(&node->config.core.run, sizeof node->config.core.run);
    node->config.core.run >>= 1;
    node->config.core.recalls_drains_before_ms = config->lease != NULL ? gs_wall_ms() : UINT64_MAX;
    node->config.core.busy_us = gs_busy_us;
    node->config.core.key_files = requests != NULL ? gs_old_requests_files(requests) : NULL;
    node->config.core.fetch = gs_loader_fetch;
    node->config.core.fetch_context = node->loader;
    node->rebuilder =
        gs_rebuilder_new(&node->jobs, gs_gateway_history(node->gateway), is_rebuild_awaited, on_rebuilt, node);
    gs_warm_list_start(&node->jobs, node->gateway, config->notes_directory);
    node->verifier = gs_verifier_new(&node->jobs, gs_gateway_history(node->gateway), &node->core, on_repaired, node);
    if (!config->is_detection_off) {
        gs_verdicts_start(&node->jobs, node->gateway);
    }
    node->purger = config->purge_url != NULL ? gs_purger_new(config->purge_url, config->purge_header) : NULL;
    bool purger = (config->purge_url != NULL) == (node->purger != NULL);
    gs_node_open_insight(node);
    bool pulse = gs_gateway_start_pulse(node->gateway, &config->request_priority) == 0;
    int error = requests != NULL && books && purger && pulse
                    ? 0
                    : gs_problem_set(problem, GS_ENOMEM, "", "cannot start a thread");
    error = error != 0 ? error : gs_node_open_redis(node, problem);
    if (error == 0) {
        open_remover(node);
        start_sql_states(node);
    }
    error = error != 0 ? error : gs_node_start_transport(node, problem);
    if (error == 0 && config->lease != NULL) {
        error = gs_node_stand_by(node, problem);
    } else if (error == 0 && gs_recovery_step(&node->recovery, GS_ON_START) == GS_DO_RECOVER) {
        error = gs_node_start_store(node, NULL, problem);
    }
    if (error == GS_ESTORE) {
        wait_for_store(node, problem);
        *ret_node = node;
        return 0;
    }
    if (error != 0) {
        gs_node_stop(node, NULL, NULL);
        uv_run(config->loop, UV_RUN_DEFAULT);
        return error;
    }
    gs_node_step(node, &(struct gs_core_event){.type = GS_CORE_START}); /* if there is a core */
    uv_timer_start(&node->status, gs_node_on_status, 0, STATUS_INTERVAL_MS);
    *ret_node = node;
    return 0;
}

struct gs_gateway *gs_node_gateway(struct gs_node *node) {
    return node->gateway;
}

void gs_node_end_waits(struct gs_node *node) {
    gs_node_step(node, &(struct gs_core_event){.type = GS_CORE_SHUT});
}

void gs_node_set_payer(struct gs_node *node, struct gs_payer payer) {
    node->payer = payer;
}

void gs_node_set_observer(struct gs_node *node, struct gs_call_observer observer) {
    node->observer = observer;
}

void gs_node_set_finder(struct gs_node *node, struct gs_finder *finder) {
    node->subject_remover.pass.finder = finder;
    gs_healer_set_finder(node->healer, finder);
}

void gs_node_set_audit(struct gs_node *node, struct gs_audit *audit) {
    node->subject_remover.pass.audit = audit;
}

void gs_node_shut(struct gs_node *node) {
    node->observer = (struct gs_call_observer){0};
    node->payer = (struct gs_payer){0};
    node->reporter = (struct gs_peer_reporter){0};
    gs_gateway_shut(node->gateway);
    gs_node_end_waits(node);
}

/* A background job may still wait for a load or a commit, and the node cannot stop before that job does. */
static void abandon_commands(struct gs_node *node) {
    struct gs_update update = {0};
    gs_commands_abandon(node->core, &update);
    for (uint32_t i = 0; i < update.answer_count; i++) {
        gs_gateway_answer(node->gateway, update.answers[i]);
    }
    gs_update_clear(&update);
}

void gs_node_stop(struct gs_node *node, void (*closed)(void *context), void *context) {
    if (!gs_recovery_is_ending(node->recovery)) { /* one that failed does not leave: it is missed */
        gs_node_step(node, &(struct gs_core_event){.type = GS_CORE_LEAVE});
    }
    node->closed = closed;
    node->closed_context = context;
    node->closing = gs_recovery_step(&node->recovery, GS_ON_STOP) == GS_DO_AWAIT_THREAD ? 2 : 1;
    if (node->core != NULL) {
        abandon_commands(node);
        gs_cells_abandon(node->core);
    }
    gs_core_free(node->core);
    gs_core_free(node->successor);
    node->core = node->successor = NULL;
    gs_last_run_free(node->last_run); /* before the store, so that the next process finds it unlocked */
    node->last_run = NULL;
    gs_troubles_close(&node->troubles);
    close_handles(node);
    gs_node_leave_lease(node, on_handle_closed);
    gs_transport_close(node->transport, gs_node_transport_closed, node);
    gs_history_pool_detach(gs_gateway_history(node->gateway));
    if (node->loader != NULL) {
        gs_loader_detach(node->loader);
    }
    gs_remover_detach(node->remover);
    node->closing++;
    gs_loader_close(node->loader, gs_node_part_closed, node);
    if (node->store != NULL) {
        node->closing++;
        gs_store_thread_stop(node->store, gs_node_part_closed, node);
    }
    node->closing++;
    gs_background_pool_stop(&node->jobs, gs_node_part_closed, node);
    gs_node_part_closed(node);
}

void gs_node_set_trust(struct gs_node *node, const struct gs_trust *trust) {
    node->config.core.trust = trust;
    struct gs_core *cores[] = {node->core, node->successor};
    for (int i = 0; i < 2; i++) {
        if (cores[i] != NULL) {
            gs_core_set_trust(cores[i], trust);
        }
    }
    gs_transport_set_trust(node->transport, trust);
}
