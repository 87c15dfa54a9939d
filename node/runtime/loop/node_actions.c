/* Carries out the actions of the recovery machine (node/runtime/recovery/machine.h), and reports their completions. */
#include "node/base/assertion.h"
#include "node/base/clock.h"
#include "node/base/system/log.h"
#include "node/core/cold/lost.h"
#include "node/core/cold/redo.h"
#include "node/core/identity/incarnation.h"
#include "node/runtime/loop/node_impl.h"
#include "node/runtime/recovery/store_opener.h"
#include "node/store/migration.h"
#include "node/store/outage.h"

#include <string.h>

enum {
    RELOAD_DELAY_MS = 1000, /* the first delay, which then doubles */
    RELOAD_LAST_MS = 4000,  /* the longest delay */
};

static void report(struct gs_node *node, enum gs_recovery_event event) {
    gs_node_act(node, gs_recovery_step(&node->recovery, event));
}

static void on_timer(uv_timer_t *timer) {
    report(timer->data, GS_ON_TIMER);
}

/* The detector of outages while the node has no store thread. The audit log is read even then. */
static bool lacks_store(void *context) {
    (void)context;
    return true;
}

static void retry_later(struct gs_node *node) {
    gs_outage_watch(lacks_store, node);
    uint64_t ms = node->retry_ms == 0 ? RELOAD_DELAY_MS : node->retry_ms * 2;
    node->retry_ms = ms < RELOAD_LAST_MS ? ms : RELOAD_LAST_MS;
    uv_timer_start(&node->retry, on_timer, node->retry_ms, 0);
}

/* A new core must receive the events of every link from its beginning. */
static void begin_core(struct gs_node *node) {
    node->retry_ms = 0;
    gs_node_drop_links(node);
    gs_transport_redial(node->transport);
    gs_failure_restore(node->core, &node->failure);
    gs_node_step(node, &(struct gs_core_event){.type = GS_CORE_START});
    node->config.core.lost.seq = 0;
}

/* The store's thread and the readers of the history continue. */
static void begin_successor(struct gs_node *node) {
    node->core = node->successor;
    node->successor = NULL;
    gs_book_keeper_begin(node->books, node->core);
    gs_stager_load(node->stager, node->core);
    gs_log(GS_LOG_INFO, "snapshot_taken", "continuing from the installed snapshot");
    begin_core(node);
}

static void on_opened(void *context, struct gs_store *store, int error, const struct gs_problem *why) {
    struct gs_node *node = context;
    struct gs_problem problem = *why;
    const enum gs_recovery_action action = gs_recovery_step(&node->recovery, GS_ON_OPENED);
    if (action != GS_DO_RECOVER) {
        if (store != NULL) {
            store->methods->close(store);
        }
        gs_node_act(node, action);
        return;
    }
    bool is_takeover = node->config.lease != NULL && node->standby.opened_ms == 0;
    error = error != 0 ? error : gs_node_recover_with_lease(node, store, &problem);
    if ((error == GS_ECLUSTER && strcmp(problem.field, "GS_SHARD") == 0) ||
        (error != 0 && strcmp(problem.field, "GS_KEY_FILE") == 0)) {
        gs_node_fail(node, problem.detail);
        return;
    }
    if (error == GS_EBUSY && node->config.lease == NULL && strcmp(problem.field, GS_STORE_TAKEN) == 0) {
        gs_node_fail(node, "another node has taken over this node's store, so this node is stopping");
        return;
    }
    if (error != 0 && gs_node_gives_up_takeover(node, error, &problem)) {
        return;
    }
    if (error != 0) {
        gs_log(GS_LOG_ERROR, "store_away", "the store is still unavailable: %s", problem.detail);
        gs_failure_begin(&node->failure, gs_mono_ms());
        report(node, GS_ON_ATTEMPT_FAILED);
        return;
    }
    if (node->core == NULL) {
        return; /* the log is repaired first */
    }
    if (!is_takeover) {
        gs_log(GS_LOG_INFO, "store_back", "the store is available again; recovery is complete");
    }
    begin_core(node);
}

static void on_closed(void *context) {
    struct gs_node *node = context;
    gs_healer_reset(node->healer);
    gs_sweeper_close(&node->sweeper);
    gs_pruner_close(&node->pruner);
    gs_evacuator_free(node->evacuator);
    node->evacuator = NULL;
    if (!gs_recovery_has(node->recovery, GS_MARK_GRAFT)) {
        gs_graft_free(node->graft);
        node->graft = NULL;
    }
    report(node, gs_stager_has_failed(node->stager) ? GS_ON_CLOSED_UNSTAGED : GS_ON_CLOSED);
}

static const char *why_reload(const struct gs_node *node) {
    const struct gs_recovery state = node->recovery;
    if (gs_recovery_has(state, GS_MARK_CUT)) {
        return node->cut.found ? "a disk that was presumed lost, or was suspended, is in use again, and the events "
                                 "that only it has are being written again or listed"
                               : "a fork resolution removes part of the log";
    }
    const bool is_damaged = gs_recovery_has(state, GS_MARK_REREAD) || gs_recovery_is_replacing_checkpoint(state);
    return gs_stager_has_failed(node->stager)        ? "a snapshot could not be stored"
           : is_damaged                              ? "the checkpoint is damaged"
           : gs_recovery_has(state, GS_MARK_REDO)    ? "a checkpointed state cannot be brought up to date"
           : gs_recovery_has(state, GS_MARK_REINDEX) ? "the history index is damaged"
           : gs_recovery_has(state, GS_MARK_SET_ASIDE)
               ? "the other regions no longer retain the events that this region is missing"
           : gs_recovery_has(state, GS_MARK_INSTALLED) ? "a snapshot was installed"
           : node->config.core.lost.seq > 0            ? "the store went back"
           : node->core == NULL                        ? "the log was repaired"
           : gs_core_requests_reload(node->core)       ? "this region's incarnation has ended during a write"
                                                       : "a commit failed";
}

/* Also discards everything that was derived from the core. */
static void discard_core(struct gs_node *node) {
    node->measured.commit = 0;
    uv_timer_stop(&node->timer);
    uv_timer_stop(&node->grace);
    if (node->core != NULL) {
        struct gs_core_stats stats;
        gs_core_get_stats(node->core, &stats);
        node->snapshot_chunks += stats.snapshot_chunks;
        node->snapshots_refused += stats.snapshots_refused;
        node->failure = gs_failure_save(node->core);
    }
    gs_node_end_generation(node);
    gs_core_free(node->core);
    node->core = NULL;
    gs_node_drop_links(node);
}

static void close_store(struct gs_node *node) {
    gs_remover_detach(node->remover);
    gs_history_pool_detach(gs_gateway_history(node->gateway)); /* the next generation gets no reader of this store */
    discard_core(node);
    gs_core_free(node->successor);
    node->successor = NULL;
    gs_loader_detach(node->loader);
    gs_store_thread_stop(node->store, on_closed, node);
    node->store = NULL;
}

static void evacuate(struct gs_node *node) {
    node->evacuator = gs_evacuator_new(node->store, node->transport);
    gs_node_drop_links(node); /* a peer sends its vector when a link begins */
}

/* The store may have been unavailable at the start. A standby is checked before it takes the lease. */
static const char *unchecked_cluster(const struct gs_node *node) {
    return node->store_name[0] == '\0' && node->config.lease == NULL ? node->config.cluster_name : NULL;
}

void gs_node_act(struct gs_node *node, enum gs_recovery_action action) {
    switch (action) {
    case GS_DO_RETRY_NOW:
        uv_timer_start(&node->retry, on_timer, 0, 0);
        break;
    case GS_DO_RETRY_LATER:
        retry_later(node);
        break;
    case GS_DO_OPEN_STORE:
        gs_store_open_later(node->config.loop, node->config.database_url, unchecked_cluster(node), on_opened, node);
        break;
    case GS_DO_EVACUATE:
        evacuate(node);
        break;
    case GS_DO_RELOAD:
        gs_log(gs_recovery_has(node->recovery, GS_MARK_CUT) && node->cut.is_suspension ? GS_LOG_INFO : GS_LOG_WARNING,
               "reload", "%s; recovering from the store", why_reload(node));
        close_store(node);
        break;
    case GS_DO_DISCARD_CORE:
        close_store(node);
        break;
    case GS_DO_SWITCH:
        gs_log(GS_LOG_WARNING, "reload", "%s; recovering from memory", why_reload(node));
        discard_core(node);
        gs_loader_forget(node->loader);
        uv_timer_start(&node->retry, on_timer, 0, 0);
        break;
    case GS_DO_BEGIN_SUCCESSOR:
        begin_successor(node);
        break;
    case GS_DO_REJECT_SCAN:
        gs_node_step(node, &(struct gs_core_event){.type = GS_CORE_HEALED, .healed = {.refused = true}});
        break;
    case GS_DO_END_CORE:
        gs_lost_request_reload(node->core);
        gs_node_step(node, &(struct gs_core_event){.type = GS_CORE_TICK});
        break;
    case GS_DO_GIVE_UP:
        gs_node_fail(node, node->damage);
        break;
    case GS_DO_CONTINUE_STOP:
        gs_node_part_closed(node);
        break;
    default:
        GS_ASSERT(action == GS_DO_NOTHING);
    }
}

void gs_node_end_core(struct gs_node *node) {
    if (node->core != NULL && gs_lost_is_reloading(node->core) && gs_lost_has_state(node->core)) {
        gs_recovery_record(&node->recovery, GS_ON_STATE_LOST);
    }
    if (node->core != NULL && gs_redo_has_failed(node->core)) {
        gs_recovery_record(&node->recovery, GS_ON_REDO_FAILED);
    }
    report(node, node->successor != NULL ? GS_ON_CORE_SUPERSEDED : GS_ON_CORE_ENDED);
}
