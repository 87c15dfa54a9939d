/* Passes the commands in the gateway's queue to the core. */
#include "node/core/log/beat.h"
#include "node/runtime/gateway/gather.h"
#include "node/runtime/loop/node_impl.h"

enum {
    COMMANDS_PER_WAKE = 1024, /* then the links, the store and the timers are served */
};

static void take_commands(struct gs_node *node);

/* Too few writes have arrived in time, so the loop takes those that have. The gathering continues while they are being
 * stored, and ends at the second timeout without a commit. */
static void on_gathered(uv_timer_t *timer) {
    struct gs_node *node = timer->data;
    if (node->gather_timed_out) {
        (void)gs_gateway_gather(node->gateway, false);
        return;
    }
    node->gather_timed_out = true;
    uv_timer_start(timer, on_gathered, GS_GATHER_MS, 0);
    take_commands(node);
}

void gs_node_gather_writes(struct gs_node *node) {
    node->gather_timed_out = false;
    if (!gs_gateway_gather(node->gateway, true)) {
        uv_timer_stop(&node->gather);
    } else if (uv_is_active((uv_handle_t *)&node->gather) == 0) {
        uv_timer_start(&node->gather, on_gathered, GS_GATHER_MS, 0);
    }
}

/* Runs the first command, and as many of the following ones as the core takes in the same step. Returns their total. */
static uint32_t run_commands(struct gs_node *node, struct gs_command *const *commands, uint32_t count) {
    struct gs_command *first = commands[0];
    if (node->core == NULL) {
        first->error = gs_recovery_is_ending(node->recovery) ? GS_ESHUTDOWN : GS_ESTORE;
        gs_gateway_answer(node->gateway, first);
        return 1;
    }
    struct gs_core_event event = {
        .type = GS_CORE_COMMAND, .command = first, .queued = commands + 1, .queued_count = count - 1};
    return 1 + gs_node_step(node, &event);
}

static void take_commands(struct gs_node *node) {
    struct gs_command *commands[COMMANDS_PER_WAKE];
    uint32_t count = gs_gateway_take(node->gateway, commands, COMMANDS_PER_WAKE);
    if (count > 0 && uv_is_active((uv_handle_t *)&node->gather) != 0) {
        uv_timer_start(&node->gather, on_gathered, GS_GATHER_MS, 0);
    }
    for (uint32_t done = 0; done < count;) {
        done += run_commands(node, commands + done, count - done);
    }
    if (count == COMMANDS_PER_WAKE) {
        gs_wake_send(&node->wake);
    }
}

void gs_node_on_wake(uv_poll_t *poll, int status, int events) {
    struct gs_node *node = poll->data;
    (void)status;
    (void)events;
    gs_wake_heard(&node->wake);
    take_commands(node);
    if (node->core != NULL && gs_beat_is_allowed(node->core) &&
        gs_causal_gate_is_awaited(gs_gateway_causal_gate(node->gateway))) {
        gs_node_step(node, &(struct gs_core_event){.type = GS_CORE_TICK});
    }
    if (node->config.is_development) {
        gs_node_poll_controls(node);
    }
}
