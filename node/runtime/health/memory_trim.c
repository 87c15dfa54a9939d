#include "node/runtime/health/memory_trim.h"

enum { GROWTH_SHARE = 8, GROWTH_BYTES_MIN = 32 * 1024 * 1024, FIRST_DELAY_MS = 5000, ATTEMPTS_MAX = 6 };

bool gs_memory_trim_is_due(struct gs_memory_trim *trim, uint64_t resident, uint64_t cached, uint64_t now_ms) {
    const uint64_t rest = resident > cached ? resident - cached : 0;
    const uint64_t in_use = rest < trim->in_use ? rest : trim->in_use;
    if (rest - in_use <= GROWTH_BYTES_MIN || rest - in_use <= resident / GROWTH_SHARE) {
        *trim = (struct gs_memory_trim){.in_use = in_use};
        return false;
    }
    if (trim->due_ms == 0) {
        trim->due_ms = now_ms + FIRST_DELAY_MS;
    }
    if (now_ms < trim->due_ms) {
        return false;
    }
    trim->attempts++;
    trim->due_ms = now_ms + ((uint64_t)FIRST_DELAY_MS << trim->attempts);
    if (trim->attempts == ATTEMPTS_MAX) {
        *trim = (struct gs_memory_trim){.in_use = rest};
    }
    return true;
}
