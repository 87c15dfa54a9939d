#include "node/runtime/gateway/overload.h"

static bool is_late(const struct gs_admission *admission, uint64_t processor_ms, uint64_t front_ms, int64_t now_ms) {
    const uint64_t limit_ms = gs_admission_limit_ms(admission);
    return limit_ms > 0 && (processor_ms > admission->target_ms || front_ms > limit_ms ||
                            gs_admission_oldest_ms(admission, now_ms) > limit_ms);
}

bool gs_overload_sample(struct gs_overload *overload, const struct gs_admission *admission, uint64_t processor_ms,
                        uint64_t front_ms, int64_t now_ms) {
    /* Two samples that are far apart can belong to two stalls. */
    if (!overload->is_late || now_ms - overload->sampled_ms >= GS_OVERLOAD_INTERVAL_MS) {
        overload->late_since_ms = now_ms;
    }
    overload->sampled_ms = now_ms;
    overload->is_late = now_ms >= overload->excused_until_ms && is_late(admission, processor_ms, front_ms, now_ms);
    if (!overload->is_late || admission->waiting < GS_ADMISSION_ALWAYS) {
        return false;
    }
    const bool begins =
        now_ms - overload->late_since_ms >= GS_OVERLOAD_INTERVAL_MS && admission->waiting >= GS_OVERLOAD_CALLS_MIN;
    if (!begins && now_ms >= overload->until_ms) {
        return false;
    }
    overload->until_ms = now_ms + GS_OVERLOAD_HOLD_MS;
    return true;
}
