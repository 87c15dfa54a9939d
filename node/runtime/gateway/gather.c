#include "node/runtime/gateway/gather.h"

/* Below this many events, the fixed cost of a commit exceeds the cost of its events. */
enum { EVENTS_ECONOMICAL = 32 };

static uint64_t least(uint64_t first, uint64_t second) {
    return first < second ? first : second;
}

static bool claim_wake(struct gs_gather *gather) {
    bool wakes = !gather->woken && gather->queued > 0 && gather->queued >= gather->wanted;
    gather->woken = gather->woken || wakes;
    return wakes;
}

bool gs_gather_add(struct gs_gather *gather, const struct gs_command *command) {
    bool may_wait = command->kind == GS_COMMAND_WRITE && command->request.write.count > 0;
    uint64_t events = may_wait ? command->request.write.count : GS_GATHER_EVENTS_MAX;
    gather->queued = (uint32_t)least(gather->queued + events, GS_GATHER_EVENTS_MAX);
    return claim_wake(gather);
}

/* With half of the callers in each commit, the fronts serve one half while the store syncs the other. The threshold is
 * always below the number of callers, so that one slow caller does not delay the others. */
bool gs_gather_expect(struct gs_gather *gather, uint64_t callers) {
    uint64_t economical = least(callers * 3 / 4, EVENTS_ECONOMICAL);
    uint64_t wanted = least(callers / 2 > economical ? callers / 2 : economical, GS_GATHER_EVENTS_MAX);
    gather->wanted = callers >= GS_GATHER_CALLERS_MIN ? (uint32_t)wanted : 0;
    return claim_wake(gather);
}

void gs_gather_emptied(struct gs_gather *gather) {
    gather->queued = 0;
    gather->woken = false;
}
