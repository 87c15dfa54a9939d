#include "node/front/websocket/backlog.h"

#include "node/base/clock.h"
#include "node/base/system/queue_delay.h"

enum { IDLE_SHARE = 8 /* a saturated loop is idle for at most this share of the time */ };

static uint64_t idle_ms(uv_loop_t *loop) {
    return uv_metrics_idle_time(loop) / 1000000;
}

bool gs_socket_backlog_report(struct gs_socket_backlog *backlog, uv_loop_t *loop) {
    if (backlog->input <= 0 && backlog->output <= 0) {
        return true;
    }
    const uint64_t now_ms = gs_mono_ms();
    if (backlog->awaits_client && (idle_ms(loop) - backlog->idle_ms) * IDLE_SHARE > now_ms - backlog->since_ms) {
        backlog->input = backlog->output = 0;
        return true;
    }
    gs_queue_delay_note(GS_QUEUE_WEBSOCKET, backlog->since_ms, now_ms);
    return false;
}

void gs_socket_backlog_sample(struct gs_socket_backlog *backlog, uv_loop_t *loop, size_t input, size_t output) {
    if (input > 0 || output > 0) {
        *backlog = (struct gs_socket_backlog){
            .input = (int64_t)input, .output = (int64_t)output, .since_ms = gs_mono_ms(), .idle_ms = idle_ms(loop)};
    }
}
