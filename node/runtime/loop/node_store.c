/* Turns the completions of the store thread into events of the core. */
#include "node/base/clock.h"
#include "node/base/system/log.h"
#include "node/runtime/loop/node_impl.h"

enum {
    OUTAGE_GRACE_MS = 1000, /* writes wait this long for an unavailable store, or until the breaker opens */
};

static void end_measuring(struct gs_node *node, uint64_t commit, int error) {
    if (commit == node->measured.commit && error == 0) {
        gs_gateway_committed(node->gateway, node->measured.bytes, gs_mono_ms() - node->measured.begun_ms);
    }
    node->measured.commit = commit == node->measured.commit ? 0 : node->measured.commit;
}

static void stop_if_store_failed(struct gs_node *node, int error) {
    if (error == GS_EIO || error == GS_ECORRUPT) {
        char reason[GS_PROBLEM_DETAIL_MAX];
        gs_store_thread_reason(node->store, reason);
        if (reason[0] != '\0') {
            gs_log(GS_LOG_ERROR, "store_failed", "%s", reason);
        }
        gs_node_fail(
            node,
            "the store reported an input/output error; the contents of the disk are unknown, so the node is stopping");
    } else if (error == GS_EBUSY) {
        gs_node_fail(node, "another node has taken over this node's store, so this node is stopping");
    }
}

/* The next core begins a new incarnation, and waits for the events that this one had stored. */
static void remember_loss(struct gs_node *node) {
    gs_node_report_loss(node);
    if (node->core != NULL) {
        gs_origin origin = gs_core_origin(node->core);
        node->config.core.lost.origin = origin;
        node->config.core.lost.seq = gs_vector_seq(gs_core_stored(node->core), &origin);
    }
}

/* A commit of notes or the probe of an idle store has failed for good. */
static void on_failed(void *context, int error) {
    struct gs_node *node = context;
    stop_if_store_failed(node, error);
    if (error != GS_EWENTBACK || gs_recovery_is_ending(node->recovery) ||
        gs_recovery_is_in(node->recovery, GS_PHASE_SWITCHING)) { /* the probe reports it again for the next core */
        return;
    }
    remember_loss(node);
    if (node->core != NULL) {
        gs_node_step(node, &(struct gs_core_event){.type = GS_CORE_STORE_LOST});
    } else {
        gs_node_fail(node, "the store went back during a repair, so the node is stopping; start it again");
    }
}

static void on_committed(void *context) {
    const struct gs_node *node = context;
    gs_last_write_confirm(node->last_write);
}

static void on_appended(void *context, uint64_t tag, int error) {
    struct gs_node *node = context;
    end_measuring(node, tag, error);
    stop_if_store_failed(node, error);
    if (error == GS_EWENTBACK) {
        remember_loss(node);
    }
    gs_node_step(node, &(struct gs_core_event){.type = GS_CORE_STORED, .stored = {.commit = tag, .error = error}});
}

/* Nobody waits for the store any more. */
static void refuse_writes(struct gs_node *node) {
    gs_node_step(node, &(struct gs_core_event){.type = GS_CORE_STORE_AWAY});
}

static void on_grace_over(uv_timer_t *timer) {
    refuse_writes(timer->data);
}

static void on_away(void *context, bool away, bool open, const char *reason) {
    struct gs_node *node = context;
    const enum gs_recovery_action action =
        gs_recovery_step(&node->recovery, away ? GS_ON_STORE_AWAY : GS_ON_STORE_BACK);
    if (action == GS_DO_BEGIN_OUTAGE) {
        gs_log(GS_LOG_ERROR, "store_away",
               "the store is unavailable: %s; reads continue, and writes are rejected until it recovers", reason);
        uv_timer_start(&node->grace, on_grace_over, OUTAGE_GRACE_MS, 0);
    }
    if (action == GS_DO_END_OUTAGE) {
        gs_log(GS_LOG_INFO, "store_back", "the store is available again");
        uv_timer_stop(&node->grace);
        gs_node_step(node, &(struct gs_core_event){.type = GS_CORE_STORE_BACK});
    } else if (open && uv_is_active((uv_handle_t *)&node->grace) != 0) {
        uv_timer_stop(&node->grace);
        refuse_writes(node);
    }
}

static void on_kept(void *context, int error) {
    gs_node_step(context, &(struct gs_core_event){.type = GS_CORE_KEPT, .kept = error});
}

static void on_truncated(void *context, int error, const struct gs_truncated *result, const char *reason) {
    struct gs_node *node = context;
    if (error == GS_EIO) {
        gs_node_fail(
            node,
            "the store reported an input/output error; the contents of the disk are unknown, so the node is stopping");
    } else if (error != 0 && error != GS_ESHUTDOWN) {
        gs_log(GS_LOG_WARNING, "truncation_failed", "old records could not be removed yet: %s",
               reason[0] != '\0' ? reason : gs_error_message(error));
    }
    gs_node_step(node,
                 &(struct gs_core_event){.type = GS_CORE_TRUNCATED, .truncated = {.error = error, .result = result}});
}

static void on_log_read(void *context, uint64_t tag, int error, struct gs_slice records, uint32_t count, bool more) {
    gs_node_step(context,
                 &(struct gs_core_event){
                     .type = GS_CORE_LOG_READ,
                     .log_read = {.peer = tag, .error = error, .more = more, .count = count, .records = records}});
}

struct gs_store_callbacks gs_node_store_callbacks(struct gs_node *node) {
    return (struct gs_store_callbacks){.context = node,
                                       .appended = on_appended,
                                       .committed = on_committed,
                                       .notes_failed = on_failed,
                                       .log_read = on_log_read,
                                       .kept = on_kept,
                                       .truncated = on_truncated,
                                       .away = on_away,
                                       .breaker_threshold = node->config.breaker_threshold,
                                       .notes_directory = node->config.notes_directory};
}
