#include "node/core/timers/skip.h"

#include "node/core/peers/removal_time.h"
#include "node/core/replica.h"
#include "node/core/state/expiry.h"
#include "node/core/timers/attempt.h"
#include "node/core/timers/private.h"
#include "node/core/timers/tickets.h"
#include "node/core/volatile/volatile.h"
#include "node/core/waits/waits.h"

bool gs_skip_begin(struct gs_core *core) {
    gs_timer_queue_expedite(&core->timers->queues[GS_TIMERS_RETRYING]);
    return gs_elsewhere_regions(core) <= 1 && core->peers.count == 0;
}

/* An attempt without an entry has written its event, and waits only for the commit. A timer that is behind another one
 * becomes due when that one has run. */
static bool has_due_timer(const struct gs_core *core) {
    const struct gs_timers *timers = core->timers;
    const struct gs_timer_queue *elsewhere = &timers->queues[GS_TIMERS_ELSEWHERE];
    bool found = timers->queues[GS_TIMERS_IMMEDIATE].count > 0 ||
                 gs_timer_queue_due_ms(&timers->queues[GS_TIMERS_RETRYING]) <= core->mono_ms;
    for (const struct gs_timer_attempt *attempt = timers->oldest; attempt != NULL && !found; attempt = attempt->next) {
        found = attempt->entry != NULL;
    }
    for (uint32_t i = 0; i < elsewhere->count && !found; i++) {
        const void *entry = (const char *)elsewhere->slots[i].place - offsetof(struct gs_timer_entry, place);
        const struct gs_timer_ticket *ticket = ((const struct gs_timer_entry *)entry)->ticket;
        found = ticket == NULL || !ticket->is_behind;
    }
    return found;
}

uint64_t gs_skip_next_ms(struct gs_core *core) {
    gs_timer_queue_expedite(&core->timers->queues[GS_TIMERS_IMMEDIATE]);
    if (has_due_timer(core)) {
        return 0;
    }
    const uint64_t timer_ms = gs_timer_queue_due_ms(&core->timers->queues[GS_TIMERS_UPCOMING]);
    const uint64_t expiry_ms = gs_expiry_hasten(core);
    return timer_ms < expiry_ms ? timer_ms : expiry_ms;
}

void gs_skip_to(struct gs_core *core, uint64_t ms) {
    gs_removal_time_expect(core, ms);
    gs_volatile_age(core, ms - core->now_ms);
}

bool gs_skip_is_stored(const struct gs_core *core, uint64_t *commit) {
    const uint64_t newest = core->log.open.number - (gs_group_is_empty(core) ? 1 : 0);
    *commit = newest < *commit ? newest : *commit;
    return core->log.stored_group >= *commit;
}
