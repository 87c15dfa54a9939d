#include "node/cli/hand_over.h"

#include "node/base/clock.h"

enum {
    CHECK_MS = 10,
    OVERLAP_MS = 250, /* the successor polls the lease, so it is ready a little after the offer */
    DRAIN_MS = 1000   /* after the grace period, for requests that are in progress */
};

/* True if no request is in progress. A request that waits for another region must not delay the successor. */
static bool drain(struct gs_hand_over *hand_over) {
    bool is_idle = gs_service_drain(hand_over->service);
    gs_node_end_waits(hand_over->node); /* last, because a step that fails begins the shutdown of the service */
    return is_idle;
}

static void on_check(uv_timer_t *timer) {
    struct gs_hand_over *hand_over = timer->data;
    struct gs_lease_status lease;
    uint64_t elapsed_ms = gs_mono_ms() - hand_over->begun_ms;
    gs_lease_get_status(hand_over->lease, &lease);
    if (lease.offer == GS_OFFER_MADE && elapsed_ms >= OVERLAP_MS) {
        gs_lease_drain(hand_over->lease);
    }
    bool is_over = elapsed_ms >= hand_over->grace_ms && lease.offer == GS_OFFER_MADE;
    if (lease.offer == GS_OFFER_NO_STANDBY || (is_over && drain(hand_over)) ||
        elapsed_ms >= hand_over->grace_ms + DRAIN_MS) {
        hand_over->finished(hand_over->context);
    }
}

void gs_hand_over_begin(struct gs_hand_over *hand_over, uv_loop_t *loop) {
    hand_over->begun_ms = gs_mono_ms();
    gs_lease_offer(hand_over->lease);
    uv_timer_init(loop, &hand_over->timer);
    hand_over->timer.data = hand_over;
    uv_timer_start(&hand_over->timer, on_check, CHECK_MS, CHECK_MS);
}

void gs_hand_over_close(struct gs_hand_over *hand_over) {
    if (hand_over->begun_ms != 0) {
        hand_over->begun_ms = 0;
        uv_close((uv_handle_t *)&hand_over->timer, NULL);
    }
}
