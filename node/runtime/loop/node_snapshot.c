/* The core that comes next when a snapshot is installed is made of the states' summaries in memory, while the store
 * is given the states. If that fails, it is read from the store, as at any start. */
#include "node/base/clock.h"
#include "node/base/system/log.h"
#include "node/core/cold/lost.h"
#include "node/core/snapshot/confirmation.h"
#include "node/runtime/idempotency/foreign_requests.h"
#include "node/runtime/loop/node_impl.h"
#include "node/runtime/recovery/recovery.h"

#include <sodium.h>

static void make_successor(struct gs_node *node, const struct gs_core_install *install) {
    struct gs_core_config config = node->config.core;
    struct gs_problem problem = {0};
    const struct gs_recovery_notes notes = {
        .visit = gs_node_visit_early_notes, .remember = gs_node_remember, .context = node};
    randombytes_buf(config.seed, sizeof config.seed);
    config.now_ms = gs_wall_ms();
    gs_foreign_requests_reclaim(node->keys.repair.requests, &install->heads);
    int error =
        gs_recover_installed(&config, &notes, install, gs_stager_staged(node->stager), &node->successor, &problem);
    (void)gs_node_list_keys(node); /* the next file is listed with all others */
    if (error != 0) {
        gs_log(GS_LOG_WARNING, "snapshot_again", "reloading the snapshot from the store: %s", problem.detail);
    }
}

static int do_nothing(struct gs_store *store, void *context) {
    (void)store, (void)context;
    return 0;
}

static void on_staged(void *context, int error) {
    struct gs_node *node = context;
    (void)error;
    gs_recovery_record(&node->recovery, GS_ON_SNAPSHOT_STAGED);
    gs_node_step(node, &(struct gs_core_event){.type = GS_CORE_INSTALLED}); /* the core then requests a reload */
}

/* The store's thread writes the stage, so the graft begins after a call that follows those writes. */
static void prepare_graft(struct gs_node *node, struct gs_update *update) {
    struct gs_core_install *install = update->install;
    update->install = NULL;
    (void)gs_stager_carry_out(node->stager, node->store, update);
    node->graft = gs_graft_new(install, gs_stager_path(node->stager), gs_stager_staged(node->stager), node->transport);
    if (gs_store_thread_call(node->store, do_nothing, on_staged, node) != 0) {
        gs_node_fail(
            node, "the store's queue is full; the node is stopping, and repairs its checkpoint after its next start");
    }
}

void gs_node_carry_out_snapshot(struct gs_node *node, struct gs_update *update) {
    const struct gs_core_install *install = update->install;
    gs_stager_follow(node->stager, node->core);
    if (install != NULL) {
        const char *region = gs_bootstrap_confirmed_by(node->core);
        if (region != NULL) {
            gs_log(GS_LOG_INFO, "snapshot_confirmed", "%s has confirmed the snapshot", region);
        } else {
            gs_log(GS_LOG_INFO, "snapshot_unconfirmed", "only its sender has signed the snapshot");
        }
        gs_stager_take_staged(node->stager, node->core);
    }
    if (install != NULL && gs_recovery_has(node->recovery, GS_MARK_FETCH)) {
        prepare_graft(node, update);
        return;
    }
    if (gs_stager_carry_out(node->stager, node->store, update)) {
        make_successor(node, install);
    }
    if (gs_stager_has_failed(node->stager)) {
        gs_lost_request_reload(node->core);
    }
}

void gs_node_on_installed(void *context, int error) {
    struct gs_node *node = context;
    if (error == 0) {
        gs_recovery_record(&node->recovery, GS_ON_SNAPSHOT_INSTALLED);
    }
    /* The notes of the jobs may not be on the disk yet. */
    if (error != 0) {
        gs_core_free(node->successor);
        node->successor = NULL;
    } else if (node->successor != NULL) {
        gs_core_hand_on_jobs(node->core, node->successor);
    }
    gs_node_step(node, &(struct gs_core_event){.type = GS_CORE_INSTALLED, .installed = error});
}
