/* The node's log when it is damaged: what the healer (healer.h) asks of the node, and when it is asked. */
#include "node/base/clock.h"
#include "node/base/system/background.h"
#include "node/base/system/log.h"
#include "node/core/cold/lost.h"
#include "node/runtime/loop/node_impl.h"

#include <string.h>

enum {
    LOOK_AGAIN_MS = 60000,   /* through a log that was whole, whatever else is damaged */
    LOOK_PAUSE_FACTOR = 20,  /* a damaged log is scanned again after that, plus this multiple of a scan's duration */
    QUIET_MS = 30000,        /* damage outside the log and the index is over if no reader has met it for so long */
    REINDEX_FIRST_MS = 5000, /* between two rebuilds of the history index; it doubles up to REINDEX_MS */
    REINDEX_MS = 3600000,
    REINDEXED_RECORDS = 1024, /* a rebuild is over when the index has been less far behind … */
    REINDEXED_MS = 2000,      /* … for so long */
    HEALED_MS = 15000         /* a reader may have met a record before it was healed, and say so late */
};

void gs_node_heal(struct gs_node *node) {
    node->damaged.begun_mono_ms = gs_healer_busy(node->healer) ? node->damaged.begun_mono_ms : gs_mono_ms();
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

/* Somebody met damage. If the log is whole, it is in what is made of it: the index, or a kept state. */
static void note_damage(struct gs_node *node, uint32_t healed, uint32_t left, bool unreadable) {
    uint64_t now_ms = gs_mono_ms();
    node->log_damaged = left;
    node->damaged.looked_mono_ms = now_ms;
    node->damaged.healed_mono_ms = healed > 0 ? now_ms : node->damaged.healed_mono_ms;
    bool late = node->damaged.healed_mono_ms > 0 && now_ms - node->damaged.healed_mono_ms < HEALED_MS;
    node->damaged.unreadable = unreadable;
    node->damaged.links = node->link_count;
    node->damaged.beside = node->damaged.beside || (node->damaged.met && left == 0 && !late);
    node->damaged.index = node->damaged.index && !late;
    node->damaged.met = false;
}

static void on_heal_finished(void *context, uint32_t healed, uint32_t left, int error, const char *reason) {
    struct gs_node *node = context;
    if (error == 0 || error == GS_ECORRUPT) {
        note_damage(node, healed, left, error == GS_ECORRUPT);
        if (left > 0) {
            gs_log(GS_LOG_ERROR, "log_damaged", "%u records of the log are damaged: %s", left, reason);
        }
    } else { /* a scan that has failed proves no damage, and is repeated */
        node->damaged.looked_mono_ms = gs_mono_ms();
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

/* What nobody had, somebody may have who was not there then. */
static bool has_new_link(struct gs_node *node) {
    uint32_t asked = node->damaged.links < node->link_count ? node->damaged.links : node->link_count;
    node->damaged.links = asked;
    return node->link_count > asked;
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

/* The index is rebuilt from the log, so a scan must have found the log intact. */
static void consider_reindex(struct gs_node *node) {
    const uint64_t now_ms = gs_mono_ms();
    if (now_ms < node->reindexing_until_mono_ms && !gs_recovery_has(node->recovery, GS_MARK_REINDEX) &&
        (node->reindexing_until_mono_ms == UINT64_MAX || gs_store_thread_behind(node->store) >= REINDEXED_RECORDS)) {
        node->reindexing_until_mono_ms = now_ms + REINDEXED_MS;
    }
    if (node->damaged.index && node->damaged.beside && node->log_damaged == 0 && !node->damaged.unreadable &&
        gs_recovery_is_store_usable(node->recovery) && !gs_lost_has_state(node->core) &&
        !gs_healer_busy(node->healer) && now_ms - node->reindexed_mono_ms >= node->reindex_pause_ms) {
        node->reindexed_mono_ms = now_ms;
        node->reindex_pause_ms = gs_backoff_ms(node->reindex_pause_ms, REINDEX_FIRST_MS, REINDEX_MS);
        node->reindexing_until_mono_ms = UINT64_MAX;
        gs_node_act(node, gs_recovery_step(&node->recovery, GS_ON_INDEX_DAMAGED));
    }
}

/* A condition must end when its cause has, which only another scan can show. */
static bool is_scan_due(const struct gs_node *node, uint64_t now_ms) {
    const uint64_t looked_ms = node->damaged.looked_mono_ms;
    const uint64_t begun_ms = node->damaged.begun_mono_ms;
    return (node->log_damaged > 0 || node->damaged.met) && !gs_healer_busy(node->healer) &&
           now_ms - looked_ms >= LOOK_AGAIN_MS + (looked_ms > begun_ms ? looked_ms - begun_ms : 0) * LOOK_PAUSE_FACTOR;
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
    bool met = gs_store_thread_met_damage(node->store);
    met = gs_history_pool_met_index_damage(gs_gateway_history(node->gateway)) || met;
    node->damaged.index = node->damaged.index || met;
    met = gs_history_pool_met_damage(gs_gateway_history(node->gateway)) || met;
    const uint64_t now_ms = gs_mono_ms();
    node->damaged.met_mono_ms = met ? now_ms : node->damaged.met_mono_ms;
    const uint64_t quiet_ms = now_ms - node->damaged.met_mono_ms;
    if (!node->damaged.index && quiet_ms >= QUIET_MS && now_ms - node->damaged.looked_mono_ms >= QUIET_MS) {
        node->damaged.beside = false;
    }
    bool known =
        (node->damaged.beside || node->damaged.unreadable) && now_ms - node->damaged.looked_mono_ms < LOOK_AGAIN_MS;
    bool helped = node->log_damaged > 0 && has_new_link(node);
    if (((met && !known) || helped || is_scan_due(node, now_ms)) && node->core != NULL) {
        node->damaged.met = node->damaged.met || met;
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
