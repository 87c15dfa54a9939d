#include "node/store/thread/stall.h"

enum { RUNNABLE_PER_PROCESSOR = 2 /* up to this many threads, a machine is not overloaded */ };

static uint64_t smaller(uint64_t a, uint64_t b) {
    return a < b ? a : b;
}

void gs_stall_begin(struct gs_stall *stall, enum gs_stall_kind kind, size_t bytes) {
    stall->kind = kind;
    stall->blocked_ms = 0;
    stall->sampled = false;
    stall->limit_ms = (kind == GS_STALL_BACKGROUND ? GS_STALL_BACKGROUND_MS : GS_STALL_MS) +
                      bytes / GS_STALL_BYTES_PER_MS + 2 * smaller(stall->commits_ms[0], stall->commits_ms[1]);
}

void gs_stall_end(struct gs_stall *stall, bool answered) {
    if (stall->kind == GS_STALL_COMMIT && answered) {
        stall->commits_ms[1] = stall->commits_ms[0];
        stall->commits_ms[0] = smaller(stall->blocked_ms, GS_STALL_BACKGROUND_MS);
    }
    stall->kind = GS_STALL_UNLIMITED;
    stall->stalled = stall->stalled && !answered;
}

void gs_stall_sample(struct gs_stall *stall, const struct gs_thread_sample *sample, uint64_t now_ms) {
    if (stall->kind == GS_STALL_UNLIMITED) {
        return;
    }
    if (stall->kind == GS_STALL_BACKGROUND && sample->waits != stall->waits) {
        stall->blocked_ms = 0;
    } else if (stall->sampled && !sample->is_runnable) {
        uint64_t slowdown = smaller(sample->load / RUNNABLE_PER_PROCESSOR, GS_STALL_SLOWDOWN_MAX);
        stall->blocked_ms += smaller(now_ms - stall->sampled_ms, GS_STALL_SAMPLE_MS) / (slowdown > 0 ? slowdown : 1);
    }
    stall->sampled = true;
    stall->sampled_ms = now_ms;
    stall->waits = sample->waits;
    stall->stalled = stall->stalled || stall->blocked_ms >= stall->limit_ms;
}
