/* The node's log when it is damaged: what the healer (healer.h) asks of the node, and when it is asked. */
#include "node/base/clock.h"
#include "node/base/system/log.h"
#include "node/core/cold/lost.h"
#include "node/runtime/loop/node_impl.h"

#include <string.h>

enum {
    REINDEXED_RECORDS = 1024, /* a rebuild is over when the index has been less far behind … */
    REINDEXED_MS = 2000,      /* … for so long */
};

void gs_node_heal(struct gs_node *node) {
    if (!gs_healer_busy(node->healer)) {
        gs_suspicion_begin_scan(&node->suspicion, gs_mono_ms());
    }
    gs_healer_begin(node->healer, node->store, node->config.core.trust, node->core == NULL, gs_mono_ms());
    if (!gs_healer_busy(node->healer)) {
        gs_recovery_record(&node->recovery, GS_ON_SCAN_REJECTED);
    }
}

static uint32_t list_links(void *context, uint64_t *ret_links, uint32_t max) {
    const struct gs_node *node = context;
    uint32_t count = node->link_count < max ? node->link_count : max;
    memcpy(ret_links, node->links, count * sizeof *ret_links);
    return count;
}

static void send_question(void *context, uint64_t link, struct gs_slice message) {
    struct gs_node *node = context;
    (void)gs_transport_send(node->transport, link, GS_LANE_CONTROL, message.bytes,
                            message.length); /* unanswered, another is asked */
}

static void on_liar(void *context, uint64_t link) {
    struct gs_node *node = context;
    char address[GS_TRANSPORT_ADDRESS_MAX + 1];
    gs_transport_address(node->transport, link, address);
    gs_log(GS_LOG_WARNING, "peer_lied", "%s sent records without a valid signature of their origin", address);
    (void)gs_transport_drop(node->transport, link);
}

static void on_healed_record(void *context, uint64_t position, const char *text) {
    struct gs_node *node = context;
    node->log_healed++;
    node->config.healed(node->config.context, position, text);
}

static void on_heal_finished(void *context, uint32_t healed, uint32_t left, int error, const char *reason) {
    struct gs_node *node = context;
    gs_suspicion_end_scan(&node->suspicion, healed, left, error, node->link_count, gs_mono_ms());
    if (left > 0 && (error == 0 || error == GS_ECORRUPT)) {
        gs_log(GS_LOG_ERROR, "log_damaged", "%u records of the log are damaged: %s", left, reason);
    }
    const enum gs_recovery_event event = left > 0     ? GS_ON_LOG_DAMAGED
                                         : healed > 0 ? GS_ON_LOG_HEALED
                                                      : GS_ON_LOG_INTACT;
    const enum gs_recovery_action action = gs_recovery_step(&node->recovery, event);
    if (action == GS_DO_REPORT_SCAN) {
        gs_node_step(node,
                     &(struct gs_core_event){.type = GS_CORE_HEALED, .healed = {.records = healed, .left = left}});
    } else {
        gs_node_act(node, action);
    }
}

/* Reports the end of a stage of the repair, or else only the poll. */
static enum gs_recovery_action poll_repair(struct gs_node *node) {
    enum gs_recovery_event event = GS_ON_POLL;
    int error = 0;
    if (gs_recovery_is_in(node->recovery, GS_PHASE_EVACUATING) && gs_evacuator_is_done(node->evacuator)) {
        event = GS_ON_EVACUATED;
    } else if (gs_recovery_is_in(node->recovery, GS_PHASE_GRAFTING) && gs_graft_is_done(node->graft, &error)) {
        gs_log(error == 0 ? GS_LOG_WARNING : GS_LOG_ERROR, "damage_forgotten", "%s%s",
               error == 0 ? "a snapshot has replaced the damaged checkpoint, and the log was retained"
                          : "a snapshot could not replace the damaged checkpoint: ",
               error == 0 ? "" : gs_error_message(error));
        event = error == 0 ? GS_ON_GRAFTED : error == GS_ESTORE ? GS_ON_GRAFT_INTERRUPTED : GS_ON_GRAFT_FAILED;
    }
    return gs_recovery_step(&node->recovery, event);
}

static void consider_reindex(struct gs_node *node) {
    const uint64_t now_ms = gs_mono_ms();
    if (now_ms < node->reindexing_until_mono_ms && !gs_recovery_has(node->recovery, GS_MARK_REINDEX) &&
        (node->reindexing_until_mono_ms == UINT64_MAX || gs_store_thread_behind(node->store) >= REINDEXED_RECORDS)) {
        node->reindexing_until_mono_ms = now_ms + REINDEXED_MS;
    }
    if (gs_recovery_is_store_usable(node->recovery) && !gs_lost_has_state(node->core) &&
        !gs_healer_busy(node->healer) && gs_suspicion_take_reindex(&node->suspicion, now_ms)) {
        node->reindexing_until_mono_ms = UINT64_MAX;
        gs_node_act(node, gs_recovery_step(&node->recovery, GS_ON_INDEX_DAMAGED));
    }
}

void gs_node_look_after_log(struct gs_node *node) {
    if (node->store == NULL || gs_recovery_is_ending(node->recovery)) {
        return;
    }
    const enum gs_recovery_action action = poll_repair(node);
    if (action != GS_DO_NOTHING) {
        gs_node_act(node, action);
        return;
    }
    struct gs_history_pool *history = gs_gateway_history(node->gateway);
    const bool has_thread_met = gs_store_thread_met_damage(node->store);
    struct gs_suspicion_poll poll = {
        .has_core = node->core != NULL, .is_scanning = gs_healer_busy(node->healer), .links = node->link_count};
    poll.met_index_damage = gs_history_pool_met_index_damage(history) || has_thread_met;
    poll.met_other_damage = gs_history_pool_met_damage(history);
    if (gs_suspicion_poll(&node->suspicion, poll, gs_mono_ms())) {
        gs_node_heal(node);
    }
    gs_healer_tick(node->healer, gs_mono_ms());
    if (node->store != NULL) {
        consider_reindex(node);
    }
}

struct gs_healer *gs_node_new_healer(struct gs_node *node) {
    const struct gs_healer_config config = {.cluster = &node->config.core.cluster,
                                            .links = list_links,
                                            .send = send_question,
                                            .liar = on_liar,
                                            .healed = on_healed_record,
                                            .finished = on_heal_finished,
                                            .context = node};
    return gs_healer_new(&config);
}
