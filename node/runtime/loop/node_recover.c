/* Opens the store and recovers a core from it: at startup, and whenever the current core must be replaced. */
#include "node/base/clock.h"
#include "node/base/system/log.h"
#include "node/core/cold/lost.h"
#include "node/core/cold/redo.h"
#include "node/core/identity/incarnation.h"
#include "node/core/identity/start.h"
#include "node/core/timers/crashes.h"
#include "node/insight/feed.h"
#include "node/runtime/gateway/news.h"
#include "node/runtime/loop/node_impl.h"
#include "node/runtime/recovery/cut_log.h"
#include "node/runtime/recovery/recovery.h"
#include "node/runtime/recovery/store_opener.h"
#include "node/store/commit_feed.h"
#include "node/store/engine.h"
#include "node/store/outage.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

enum {
    RELOAD_DELAY_MS = 1000, /* the first delay, which then doubles */
    RELOAD_LAST_MS = 4000,  /* the longest delay */
    RETURN_MS = 10000,      /* after a cut, the analytics leave the processor to the region's return for so long */
};

/* What was decided about a fork takes some of the log: done before anything is made of it. The store is opened anew. */
static int cut_log(struct gs_node *node, struct gs_store **store, struct gs_problem *problem) {
    struct gs_cut_report report;
    node->notes.store = *store;
    int error = gs_node_store_notes_before_cut(node, problem);
    error = error != 0 ? error
                       : gs_cut_log(&node->notes, &node->cut, &node->config.core, &node->subject_remover.pass,
                                    gs_node_remember, node, &report, problem);
    (*store)->methods->close(*store);
    *store = NULL;
    if (error != 0) {
        return error;
    }
    node->has_cut = false;
    gs_insight_feed_postpone(gs_gateway_insight(node->gateway), gs_mono_ms() + RETURN_MS);
    gs_log(GS_LOG_WARNING, node->cut.found ? "disk_found" : "fork_decided",
           "%s: %llu batches were removed from the log, starting at record %llu; this region writes %llu of them "
           "again%s%s",
           node->cut.found ? "a disk that was presumed lost, or was suspended, is in use again" : "a fork was resolved",
           (unsigned long long)report.ours + report.others, (unsigned long long)report.first,
           (unsigned long long)report.ours,
           report.aside[0] != '\0'                        ? "; the incomplete log was moved to "
           : report.keeps_checkpoint || report.first == 0 ? ""
                                                          : "; all states are rebuilt from the log",
           report.aside);
    return gs_store_open(node->config.database_url, store, problem);
}

static void forget_damage(struct gs_node *node) {
    memset(&node->damaged, 0, sizeof node->damaged);
    (void)gs_history_pool_met_damage(gs_gateway_history(node->gateway));
    (void)gs_history_pool_met_index_damage(gs_gateway_history(node->gateway));
}

/* Others cannot help a log that is so far behind (node/core/snapshot/left_behind.c). Without a copy of it, it stays. */
static int set_log_aside(struct gs_node *node, struct gs_store **store, struct gs_problem *problem) {
    char where[GS_STORE_ASIDE_MAX] = "";
    const char *cause = node->needs_snapshot ? "the log cannot rebuild the damaged checkpoint"
                                             : "no region's log still has the events that this region is missing";
    node->notes.store = *store;
    int error = gs_set_log_aside(&node->notes, where);
    if (error == 0) {
        forget_damage(node);
        gs_log(GS_LOG_WARNING, "left_behind",
               "%s, and another region has all of this region's events; the local log was moved to %s, and the node is "
               "loading a snapshot",
               cause, where);
    } else {
        gs_log(GS_LOG_ERROR, "left_behind",
               "%s, and the local log could not be moved aside (%s); move the store aside and start the node with an "
               "empty store",
               cause, (*store)->trouble[0] != '\0' ? (*store)->trouble : gs_error_message(error));
        node->config.core.sets_log_aside = false;
    }
    node->set_aside = false;
    node->repair = GS_REPAIR_NONE;
    (*store)->methods->close(*store);
    *store = NULL;
    return gs_store_open(node->config.database_url, store, problem);
}

static void tell_unwitnessed(struct gs_node *node) {
    if (node->unwitnessed != NULL && node->config.lease == NULL) {
        gs_log(GS_LOG_WARNING, "no_witness",
               "GS_WITNESS_DIR: cannot record the last write in %s, because %s; a restart while another region is "
               "unreachable will begin a new incarnation",
               node->config.witness_directory, node->unwitnessed);
        node->unwitnessed = NULL;
    }
}

static bool can_load_snapshot(const struct gs_node *node) {
    const struct gs_core_config *config = &node->config.core;
    const struct gs_trust_entry *self = gs_trust_find_key(config->trust, &config->keys.public_key);
    for (uint32_t i = 0; self != NULL && config->sets_log_aside && i < config->trust->count; i++) {
        if (!config->trust->entries[i].revoked && strcmp(config->trust->entries[i].region, self->region) != 0) {
            return true;
        }
    }
    return false;
}

static void log_invalid_batch(const struct gs_head *first) {
    char origin[2 * GS_ORIGIN_SIZE + 1];
    sodium_bin2hex(origin, sizeof origin, first->origin.bytes, GS_ORIGIN_SIZE);
    gs_log(GS_LOG_ERROR, "rejected",
           "the log has a write that was built on a damaged state; run globalstate salvage --rejected %s:%llu as "
           "described in docs/runbook.md, \"Peers reject a region's writes\"",
           origin, (unsigned long long)first->seq);
}

static void forget_index(struct gs_node *node, struct gs_store *store) {
    const int error = store->methods->forget_index != NULL ? store->methods->forget_index(store) : GS_EUNSUPPORTED;
    node->must_reindex = false;
    if (error == 0) {
        forget_damage(node);
    }
    gs_log(error == 0 ? GS_LOG_WARNING : GS_LOG_ERROR, "damage_forgotten", "the history index was damaged, and %s",
           error == 0 ? "is being rebuilt from the log" : "could not be rebuilt");
}

/* Recovers a core, and sets `needs_snapshot`. The caller frees the core, also after an error. */
static int recover_core(struct gs_node *node, struct gs_store *store, const struct gs_core_config *config,
                        struct gs_core **core, struct gs_problem *problem) {
    struct gs_recovery_report report = {0};
    const struct gs_recovery_notes notes = {.visit = gs_node_visit_notes,
                                            .remember = gs_node_remember,
                                            .context = node,
                                            .has_verifier = !node->has_lost_state,
                                            .may_postpone = !node->has_lost_state && !node->has_failed_redo};
    if (node->repair == GS_REPAIR_FETCHING || node->repair == GS_REPAIR_GRAFTING) {
        return node->repair == GS_REPAIR_FETCHING ? gs_recover_empty(config, &notes, core, problem) : 0;
    }
    if (node->must_reindex) {
        forget_index(node, store);
    }
    int error = gs_node_check_keys(node, store, problem);
    if (error != 0) {
        return error;
    }
    /* A recovery must not miss the lost state: it reads all states, or with a complete log discards them. */
    error = node->keys.is_rebuilding || (node->has_lost_state && store->log_base.position == 0)
                ? store->methods->forget_kept(store)
                : 0;
    if (error != 0) {
        return gs_problem_set(problem, error, NULL, "cannot discard the checkpoint: %s", store->trouble);
    }
    node->has_lost_state = false;
    error = gs_recover_core(store, config, &notes, core, &report, problem);
    node->has_failed_redo = node->has_failed_redo && error != 0;
    /* Without seeds, a region may be the last one, and must be able to start with the states that it has. */
    node->needs_snapshot =
        (report.lacks_states || (report.lacks_keys && node->config.seed_count > 0)) && can_load_snapshot(node);
    if (error == 0 && node->needs_snapshot) {
        return gs_problem_set(problem, GS_ECORRUPT, NULL, "idempotency keys are missing from the checkpoint");
    }
    if (error == 0 && node->repair == GS_REPAIR_GRAFTED) {
        node->repair = GS_REPAIR_NONE;
        forget_damage(node);
    }
    if (report.invalid.seq > 0) {
        log_invalid_batch(&report.invalid);
        gs_problem_set(problem, error, NULL,
                       "a write in the log does not fit its state; see the log event \"rejected\"");
    }
    if (report.lacks_keys) {
        gs_log(GS_LOG_ERROR, "idempotency_lost",
               "idempotency keys are missing from the checkpoint, and the log is truncated; %s",
               node->config.accepts_lost_keys ? "a retry of those requests is applied again"
                                              : "set GS_SEEDS to fetch them from another region, or "
                                                "GS_ACCEPT_LOST_KEYS=on to apply their retries again");
    }
    if (report.lacks_keys && !node->config.accepts_lost_keys) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "see the log event \"idempotency_lost\"");
    }
    if (error == 0 && report.damage[0] != '\0') {
        gs_log(GS_LOG_WARNING, "damage_forgotten",
               "%s; the checkpoint was discarded, and all states were rebuilt from the log", report.damage);
    }
    return error != 0 ? error : gs_node_settle_keys(node, problem);
}

/* The count is stored before the core starts, because the timer may crash the node again at once. */
static void count_crash(struct gs_node *node, struct gs_core *core) {
    const struct gs_timer_identity *timer = node->config.crashed_timer;
    struct gs_slice note = {0};
    if (timer == NULL || core == NULL) {
        return;
    }
    node->config.crashed_timer = NULL;
    int error = gs_timer_crashes_add(core, timer, &note);
    error = error != 0 ? error : gs_note_place_put(&node->notes, GS_NOTE_TIMER_CRASHES, note);
    if (error != 0) {
        gs_log(GS_LOG_ERROR, "note_failed", "cannot store the note " GS_NOTE_TIMER_CRASHES ": %s",
               gs_error_message(error));
    }
    const char *reason = gs_timer_crashes_reason(core, timer);
    if (reason != NULL) {
        gs_log(GS_LOG_ERROR, "timer_disabled", "%s; see lastError in GET /timers", reason);
    }
}

/* Opens the store and makes a core from it. */
static int recover(struct gs_node *node, struct gs_store **ret_store, struct gs_problem *problem) {
    struct gs_store *store = node->opened;
    struct gs_core *core = NULL;
    node->opened = NULL;
    int error = store == NULL ? gs_store_open(node->config.database_url, &store, problem) : 0;
    if (error == 0 && node->has_cut) {
        error = cut_log(node, &store, problem);
    }
    if (error == 0 && node->set_aside) {
        error = set_log_aside(node, &store, problem);
    }
    if (error != 0) {
        return error;
    }
    struct gs_store_witness witness;
    node->notes.store = store;
    error = gs_node_bind_store(node, store, problem);
    error = error != 0 ? error : gs_node_settle_notes(node, problem);
    error = error != 0 ? error : gs_node_settle_shared(node, store, &witness, problem);
    error = error != 0 ? error : gs_node_claim_identity(node, problem);
    if (error != 0) {
        store->methods->close(store);
        return error;
    }
    struct gs_core_config config = node->config.core;
    randombytes_buf(config.seed, sizeof config.seed);
    config.now_ms = gs_wall_ms();
    gs_node_read_evidence(node, &witness, &config);
    node->needs_snapshot = false;
    error = store->damaged ? gs_problem_set(problem, GS_ECORRUPT, NULL, "the newest record of an origin is damaged")
                           : gs_loader_attach(node->loader, store);
    error = error != 0 ? error : recover_core(node, store, &config, &core, problem);
    /* The next checkpoint drops the keys that the recovery has written to files. */
    error = error != 0 ? error : gs_node_push_requests(node, problem);
    if (error != 0) {
        gs_core_free(core);
        core = NULL;
        struct gs_problem cause = *problem;
        char shown[GS_STORE_URL_SHOWN_MAX];
        gs_store_url_shown(node->config.database_url, shown);
        gs_problem_set(problem, error, "DATABASE_URL", "cannot recover from %s: %s", shown, cause.detail);
        if (error != GS_ECORRUPT || (node->config.seed_count == 0 && !node->needs_snapshot) ||
            store->methods->heal == NULL) {
            gs_loader_detach(node->loader);
            store->methods->close(store);
            return error;
        }
        /* A peer may have the damaged records, so the node begins without a core and repairs its log first. */
        snprintf(node->damage, sizeof node->damage, "%s", problem->detail);
    }
    if (core != NULL && node->split.is_tentative) {
        gs_start_yield_to_rival(core);
    }
    count_crash(node, core);
    tell_unwitnessed(node);
    snprintf(node->store_name, sizeof node->store_name, "%s", store->methods->name);
    node->core = core;
    *ret_store = store;
    return 0;
}

static void hurry(void *context) {
    gs_store_thread_hurry(context);
}

int gs_node_start_store(struct gs_node *node, struct gs_problem *problem) {
    struct gs_store *store = NULL;
    /* Requests that queue up during the recovery would otherwise reach the new core before it has caught up. */
    gs_gateway_set_catching_up(node->gateway, node->config.core.catch_up_timeout_ms > 0);
    gs_outage_unwatch(node);
    gs_gateway_set_recovering(node->gateway, true);
    int error = recover(node, &store, problem);
    gs_gateway_set_recovering(node->gateway, false);
    gs_gateway_set_catching_up(node->gateway, node->config.core.catch_up_timeout_ms > 0 && node->core != NULL);
    if (error != 0) {
        return error;
    }
    gs_subject_remover_reset(&node->subject_remover);
    node->subject_remover.pass.erased = gs_gateway_erased(node->gateway);
    node->subject_remover.pass.notes_directory = node->config.notes_directory;
    node->subject_remover.pass.database_url = node->config.database_url;
    node->shares_commits = gs_store_engine_of(node->config.database_url, NULL)->is_server;
    store->feed = gs_news_commits(gs_gateway_news(node->gateway));
    gs_commit_feed_reset(store->feed);
    struct gs_store_callbacks callbacks = gs_node_store_callbacks(node);
    struct gs_history_pool *history = gs_gateway_history(node->gateway);
    error = node->core != NULL && node->repair != GS_REPAIR_FETCHING ? gs_history_pool_attach(history, store) : 0;
    if (error == 0) {
        error = gs_store_thread_start(node->config.loop, store, &callbacks, &node->store);
    }
    if (error != 0) {
        gs_history_pool_detach(history);
        gs_loader_detach(node->loader);
        store->methods->close(store);
        gs_core_free(node->core);
        node->core = NULL;
        return gs_problem_set(problem, error, "DATABASE_URL",
                              "cannot start the store thread or open the event history");
    }
    if (node->core != NULL) {
        (void)gs_node_list_keys(node); /* the next file is listed with all others */
        gs_history_pool_set_hurry(history, hurry, node->store);
        gs_book_keeper_begin(node->books, node->core);
        gs_stager_load(node->stager, node->core);
    } else if (node->repair == GS_REPAIR_GRAFTING) {
        gs_graft_begin(node->graft, node->store);
        gs_node_drop_links(node); /* a peer sends its vector when a link begins */
        gs_transport_redial(node->transport);
    } else {
        gs_log(GS_LOG_ERROR, "log_damaged", "%s; fetching %s from other regions before starting", node->damage,
               node->needs_snapshot ? "the data" : "the damaged records");
        node->reloading = true;
        gs_node_heal(node);
    }
    return 0;
}

void gs_node_begin(struct gs_node *node) {
    node->reloading = false;
    node->retry_ms = 0;
    gs_node_drop_links(node);
    gs_transport_redial(node->transport);
    gs_failure_restore(node->core, &node->failure);
    gs_node_step(node, &(struct gs_core_event){.type = GS_CORE_START});
    node->config.core.lost.seq = 0;
}

static void on_retry(uv_timer_t *timer);

/* The detector of outages while the node has no store thread. The audit log is read even then. */
static bool lacks_store(void *context) {
    (void)context;
    return true;
}

void gs_node_retry_later(struct gs_node *node) {
    gs_outage_watch(lacks_store, node);
    uint64_t ms = node->retry_ms == 0 ? RELOAD_DELAY_MS : node->retry_ms * 2;
    node->retry_ms = ms < RELOAD_LAST_MS ? ms : RELOAD_LAST_MS;
    uv_timer_start(&node->retry, on_retry, node->retry_ms, 0);
}

void gs_node_retry_now(struct gs_node *node) {
    uv_timer_start(&node->retry, on_retry, 0, 0);
}

static void on_opened(void *context, struct gs_store *store, int error, const struct gs_problem *why) {
    struct gs_node *node = context;
    struct gs_problem problem = *why;
    node->store_opening = false;
    if (node->stopping) {
        if (store != NULL) {
            store->methods->close(store);
        }
        if (node->closing > 0) {
            gs_node_part_closed(node);
        }
        return;
    }
    bool is_takeover = node->config.lease != NULL && node->standby.opened_ms == 0;
    node->opened = store;
    error = error != 0 ? error : gs_node_recover_with_lease(node, &problem);
    if ((error == GS_ECLUSTER && strcmp(problem.field, "GS_SHARD") == 0) ||
        (error != 0 && strcmp(problem.field, "GS_KEY_FILE") == 0)) {
        gs_node_fail(node, problem.detail);
        return;
    }
    if (error != 0 && gs_node_gives_up_takeover(node, error, &problem)) {
        return;
    }
    if (error != 0) {
        gs_log(GS_LOG_ERROR, "store_away", "the store is still unavailable: %s", problem.detail);
        gs_failure_begin(&node->failure, gs_mono_ms());
        gs_node_retry_later(node);
        return;
    }
    if (node->core == NULL) {
        return; /* the log is repaired first */
    }
    if (!is_takeover) {
        gs_log(GS_LOG_INFO, "store_back", "the store is available again; recovery is complete");
    }
    gs_node_begin(node);
}

static void on_retry(uv_timer_t *timer) {
    struct gs_node *node = timer->data;
    if (node->stopping) {
        return;
    }
    node->store_opening = gs_store_open_later(node->config.loop, node->config.database_url, on_opened, node) == 0;
    if (!node->store_opening) {
        gs_node_retry_later(node);
    }
}

static void on_store_closed_for_reload(void *context) {
    struct gs_node *node = context;
    node->store_closing = false;
    gs_healer_reset(node->healer);
    gs_sweeper_close(&node->sweeper);
    gs_pruner_close(&node->pruner);
    gs_evacuator_free(node->evacuator);
    node->evacuator = NULL;
    if (node->repair != GS_REPAIR_GRAFTING) {
        gs_graft_free(node->graft);
        node->graft = NULL;
    }
    if (node->closing > 0) {
        gs_node_part_closed(node);
    } else if (!node->stopping && !gs_stager_has_failed(node->stager) &&
               (node->installed || node->set_aside || node->must_reindex || node->repair != GS_REPAIR_NONE)) {
        node->installed = false;
        gs_node_retry_now(node); /* nothing is wrong with the store */
    } else if (!node->stopping) {
        gs_node_retry_later(node);
    }
}

static const char *why_reload(const struct gs_node *node) {
    return node->has_cut
               ? (node->cut.found ? "a disk that was presumed lost, or was suspended, is in use again, and the "
                                    "events that only it has are being written again or listed"
                                  : "a fork resolution removes part of the log")
           : gs_stager_has_failed(node->stager)                     ? "a snapshot could not be stored"
           : node->has_lost_state || node->repair != GS_REPAIR_NONE ? "the checkpoint is damaged"
           : node->has_failed_redo ? "a checkpointed state cannot be brought up to date"
           : node->must_reindex    ? "the history index is damaged"
           : node->set_aside       ? "the other regions no longer retain the events that this region is missing"
           : node->installed       ? "a snapshot was installed"
           : node->core == NULL    ? "the log was repaired"
           : gs_core_requests_reload(node->core) ? "this region's incarnation has ended during a write"
                                                 : "a commit failed";
}

/* After a failed commit, the node discards its core and recovers as at a start. A stopping node only discards the core,
 * whose state must not be used any more. */
void gs_node_reload(struct gs_node *node) {
    node->has_lost_state = node->core != NULL && gs_lost_is_reloading(node->core) && gs_lost_has_state(node->core);
    node->has_failed_redo = node->has_failed_redo || (node->core != NULL && gs_redo_has_failed(node->core));
    if (!node->stopping) {
        gs_log(GS_LOG_WARNING, "reload", "%s; recovering from %s", why_reload(node),
               node->installed && node->successor != NULL ? "memory" : "the store");
    }
    gs_rewriter_give_up(&node->rewriter, node->gateway, GS_ESTORE);
    node->core_waits = node->heal_refused = false;
    node->measured.commit = 0;
    node->reloading = true;
    node->store_away = false;
    uv_timer_stop(&node->timer);
    uv_timer_stop(&node->grace);
    if (node->core != NULL) {
        struct gs_core_stats stats;
        gs_core_get_stats(node->core, &stats);
        node->snapshot_chunks += stats.snapshot_chunks;
        node->snapshots_refused += stats.snapshots_refused;
        node->failure = gs_failure_save(node->core);
    }
    gs_core_free(node->core);
    node->core = NULL;
    gs_view_cache_clear(gs_gateway_cache(node->gateway));
    gs_rebuilder_forget(node->rebuilder);
    gs_request_keeper_forget(node->requests);
    gs_node_drop_links(node);
    if (gs_node_has_successor(node)) {
        return;
    }
    node->store_closing = true;
    gs_remover_detach(node->remover);
    gs_history_pool_detach(gs_gateway_history(node->gateway));
    gs_loader_detach(node->loader);
    gs_store_thread_stop(node->store, on_store_closed_for_reload, node);
    node->store = NULL;
}
