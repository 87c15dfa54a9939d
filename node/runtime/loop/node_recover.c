/* Recovers a core from the store: at startup, and whenever the current core must be replaced. */
#include "node/base/clock.h"
#include "node/base/system/log.h"
#include "node/core/identity/start.h"
#include "node/core/timers/crashes.h"
#include "node/insight/feed.h"
#include "node/runtime/gateway/news.h"
#include "node/runtime/loop/node_impl.h"
#include "node/runtime/recovery/cut_log.h"
#include "node/runtime/recovery/recovery.h"
#include "node/store/engine.h"
#include "node/store/layout.h"
#include "node/store/outage.h"
#include "node/store/reason.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

enum {
    RETURN_MS = 10000, /* after a cut, the analytics leave the processor to the region's return for so long */
};

/* What was decided about a fork takes some of the log: done before anything is made of it. The store is opened anew. */
static int cut_log(struct gs_node *node, struct gs_store **store, struct gs_problem *problem) {
    struct gs_cut_report report;
    node->notes.store = *store;
    int error = gs_node_store_notes_before_cut(node, problem);
    error = error != 0 ? error
                       : gs_cut_log(&node->notes, &node->cut, &node->unreplicated, &node->config.core,
                                    &node->subject_remover.pass, gs_node_remember, node, &report, problem);
    (*store)->methods->close(*store);
    *store = NULL;
    if (error != 0) {
        return error;
    }
    gs_recovery_record(&node->recovery, GS_ON_LOG_CUT);
    gs_insight_feed_postpone(gs_gateway_insight(node->gateway), gs_mono_ms() + RETURN_MS);
    gs_log(node->cut.is_suspension ? GS_LOG_INFO : GS_LOG_WARNING, node->cut.found ? "disk_found" : "fork_decided",
           "%s: %llu batches were removed from the log, starting at record %llu; this region writes %llu of them "
           "again%s",
           node->cut.found ? "a disk that was presumed lost, or was suspended, is in use again" : "a fork was resolved",
           (unsigned long long)report.ours + report.others, (unsigned long long)report.first,
           (unsigned long long)report.ours,
           report.is_cleared                              ? "; the truncated log is replaced with a snapshot"
           : report.keeps_checkpoint || report.first == 0 ? ""
                                                          : "; all states are rebuilt from the log");
    return gs_store_open(node->config.database_url, store, problem);
}

static void forget_damage(struct gs_node *node) {
    gs_suspicion_forget(&node->suspicion);
    (void)gs_history_pool_met_damage(gs_gateway_history(node->gateway));
    (void)gs_history_pool_met_index_damage(gs_gateway_history(node->gateway));
}

/* The peers have just confirmed that they have the whole log. After a failure they must confirm it again. */
static int clear_log(struct gs_node *node, struct gs_store **store, struct gs_problem *problem) {
    const char *cause = gs_recovery_has(node->recovery, GS_MARK_NEEDS_SNAPSHOT)
                            ? "the log cannot rebuild the damaged checkpoint"
                            : "no region's log still has the events that this region is missing";
    node->notes.store = *store;
    const int error = gs_clear_log(&node->notes);
    if (error == 0) {
        forget_damage(node);
        gs_log(GS_LOG_WARNING, "left_behind",
               "%s, and another region has all of this region's events; the local log was emptied, and the node is "
               "loading a snapshot",
               cause);
    } else {
        gs_log(GS_LOG_ERROR, "left_behind", "%s, and the local log could not be emptied: %s", cause,
               gs_store_reason(*store, error));
        node->config.core.sets_log_aside = error != GS_EUNSUPPORTED;
    }
    gs_recovery_record(&node->recovery, GS_ON_LOG_SET_ASIDE);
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
           "described in docs/operations/runbook.md, \"Peers reject a region's writes\"",
           origin, (unsigned long long)first->seq);
}

static void forget_index(struct gs_node *node, struct gs_store *store) {
    const int error = store->methods->forget_index != NULL ? store->methods->forget_index(store) : GS_EUNSUPPORTED;
    gs_recovery_record(&node->recovery, GS_ON_INDEX_DISCARDED);
    if (error == 0) {
        forget_damage(node);
    }
    gs_log(error == 0 ? GS_LOG_WARNING : GS_LOG_ERROR, "damage_forgotten", "the history index was damaged, and %s",
           error == 0 ? "is being rebuilt from the log" : "could not be rebuilt");
}

/* The caller frees the core, also after an error. */
static int recover_core(struct gs_node *node, struct gs_store *store, const struct gs_core_config *config,
                        struct gs_core **core, struct gs_problem *problem) {
    struct gs_recovery_report report = {0};
    const bool has_lost_state = gs_recovery_has(node->recovery, GS_MARK_REREAD);
    const struct gs_recovery_notes notes = {.visit = gs_node_visit_notes,
                                            .remember = gs_node_remember,
                                            .context = node,
                                            .has_verifier = !has_lost_state,
                                            .may_postpone =
                                                !has_lost_state && !gs_recovery_has(node->recovery, GS_MARK_REDO)};
    if (gs_recovery_has(node->recovery, GS_MARK_FETCH)) {
        return gs_recover_empty(config, &notes, core, problem);
    }
    if (gs_recovery_has(node->recovery, GS_MARK_GRAFT)) {
        return 0;
    }
    if (gs_recovery_has(node->recovery, GS_MARK_REINDEX)) {
        forget_index(node, store);
    }
    int error = gs_node_check_keys(node, store, problem);
    if (error != 0) {
        return error;
    }
    /* A recovery must not miss the lost state: it reads all states, or with a complete log discards them. */
    error = node->keys.is_rebuilding || (has_lost_state && store->log_base.position == 0)
                ? store->methods->forget_kept(store)
                : 0;
    if (error != 0) {
        return gs_problem_set(problem, error, NULL, "cannot discard the checkpoint: %s", store->trouble);
    }
    gs_recovery_record(&node->recovery, GS_ON_REPLAY_BEGUN);
    error = gs_recover_core(store, config, &notes, core, &report, problem);
    /* Without seeds, a region may be the last one, and must be able to start with the states that it has. */
    const bool needs_snapshot =
        (report.lacks_states || (report.lacks_keys && node->config.seed_count > 0)) && can_load_snapshot(node);
    if (needs_snapshot) {
        gs_recovery_record(&node->recovery, GS_ON_STATES_MISSING);
    }
    if (error == 0 && gs_recovery_step(&node->recovery, GS_ON_REPLAYED) == GS_DO_FORGET_DAMAGE) {
        forget_damage(node);
    }
    if (error == 0 && needs_snapshot) {
        return gs_problem_set(problem, GS_ECORRUPT, NULL, "idempotency keys are missing from the checkpoint");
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
    gs_timer_crashes_add(core, timer, &note);
    int error = gs_note_place_put(&node->notes, GS_NOTE_TIMER_CRASHES, note);
    if (error != 0) {
        gs_log(GS_LOG_ERROR, "note_failed", "cannot store the note " GS_NOTE_TIMER_CRASHES ": %s",
               gs_error_message(error));
    }
    const char *reason = gs_timer_crashes_reason(core, timer);
    if (reason != NULL) {
        gs_log(GS_LOG_ERROR, "timer_disabled", "%s; see lastError in GET /timers", reason);
    }
}

static void warn_of_setup(const char *text) {
    gs_log(GS_LOG_WARNING, "database_setup", "%s", text);
}

static void report_setup(const struct gs_node *node, struct gs_store *store) {
    const struct gs_store_engine *engine = gs_store_engine_of(node->config.database_url, NULL);
    if (engine->check_setup != NULL) {
        engine->check_setup(store, warn_of_setup);
    }
    if (engine->is_compact != NULL && gs_layout_contradicts(engine->is_compact(store) ? "compact" : "plain")) {
        gs_log(GS_LOG_WARNING, "layout_unchanged",
               GS_LAYOUT_SETTING "=%s applies only to a new database, and this one keeps the %s", gs_layout_chosen(),
               engine->is_compact(store) ? "compact layout, whose events cannot be published"
                                         : "plain layout; globalstate compact converts it");
    }
}

/* Takes `store`, or opens one if that is NULL, and makes a core from it. */
static int recover(struct gs_node *node, struct gs_store *store, struct gs_store **ret_store,
                   struct gs_problem *problem) {
    struct gs_core *core = NULL;
    int error = store == NULL ? gs_store_open(node->config.database_url, &store, problem) : 0;
    if (error == 0 && gs_recovery_has(node->recovery, GS_MARK_CUT)) {
        error = cut_log(node, &store, problem);
    }
    if (error == 0 && gs_recovery_has(node->recovery, GS_MARK_SET_ASIDE)) {
        error = clear_log(node, &store, problem);
    }
    if (error != 0) {
        return error;
    }
    report_setup(node, store);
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
    gs_recovery_record(&node->recovery, GS_ON_STORE_ACCEPTED);
    error = store->damaged ? gs_problem_set(problem, GS_ECORRUPT, NULL, "the newest record of an origin is damaged")
                           : gs_loader_attach(node->loader, store);
    error = error != 0 ? error : recover_core(node, store, &config, &core, problem);
    error = error != 0 || core == NULL ? error : gs_node_check_owner(node, core, &witness, problem);
    /* The next checkpoint drops the keys that the recovery has written to files. */
    error = error != 0 ? error : gs_node_push_requests(node, problem);
    if (error != 0) {
        gs_core_free(core);
        core = NULL;
        struct gs_problem cause = *problem;
        char shown[GS_STORE_URL_SHOWN_MAX];
        gs_store_url_shown(node->config.database_url, shown);
        gs_problem_set(problem, error, "DATABASE_URL", "cannot recover from %s: %s", shown, cause.detail);
        if (error != GS_ECORRUPT ||
            (node->config.seed_count == 0 && !gs_recovery_has(node->recovery, GS_MARK_NEEDS_SNAPSHOT)) ||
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

int gs_node_start_store(struct gs_node *node, struct gs_store *opened, struct gs_problem *problem) {
    struct gs_store *store = NULL;
    /* Requests that queue up during the recovery would otherwise reach the new core before it has caught up. */
    gs_gateway_set_catching_up(node->gateway, node->config.core.catch_up_timeout_ms > 0);
    gs_outage_unwatch(node);
    gs_gateway_set_recovering(node->gateway, true);
    int error = recover(node, opened, &store, problem);
    gs_gateway_set_recovering(node->gateway, false);
    gs_gateway_set_catching_up(node->gateway, node->config.core.catch_up_timeout_ms > 0 && node->core != NULL);
    if (error != 0) {
        return error;
    }
    gs_subject_remover_reset(&node->subject_remover);
    node->subject_remover.pass.erased = gs_gateway_erased(node->gateway);
    node->subject_remover.pass.notes_directory = node->config.notes_directory;
    node->subject_remover.pass.database_url = node->config.database_url;
    store->feed = gs_news_commits(gs_gateway_news(node->gateway));
    struct gs_store_callbacks callbacks = gs_node_store_callbacks(node);
    struct gs_history_pool *history = gs_gateway_history(node->gateway);
    error = node->core != NULL && !gs_recovery_has(node->recovery, GS_MARK_FETCH)
                ? gs_history_pool_attach(history, store)
                : 0;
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
        gs_recovery_record(&node->recovery, GS_ON_RECOVERED);
        (void)gs_node_list_keys(node); /* the next file is listed with all others */
        gs_history_pool_set_hurry(history, hurry, node->store);
        gs_book_keeper_begin(node->books, node->core);
        gs_stager_load(node->stager, node->core);
    } else if (gs_recovery_step(&node->recovery, GS_ON_REPAIR_NEEDED) == GS_DO_GRAFT) {
        gs_graft_begin(node->graft, node->store);
        gs_node_drop_links(node); /* a peer sends its vector when a link begins */
        gs_transport_redial(node->transport);
    } else {
        gs_log(GS_LOG_ERROR, "log_damaged", "%s; fetching %s from other regions before starting", node->damage,
               gs_recovery_has(node->recovery, GS_MARK_NEEDS_SNAPSHOT) ? "the data" : "the damaged records");
        gs_node_heal(node);
    }
    return 0;
}
