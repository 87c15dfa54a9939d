#include "node/core/timers/pace.h"

#include "node/core/replica.h"
#include "node/core/state/expiry.h"
#include "node/core/timers/private.h"
#include "node/model/commands/call.h"
#include "node/model/payer.h"

enum {
    FAST_PARTS = 1000,           /* of a job that is divided among timers, before its pauses grow */
    DELAY_MAX_MS = 1000,         /* a smaller time, except for 0 and 1, is presumably a delay */
    EXPIRING_MS = 2 * 60 * 1000, /* twice the longest pause */
    DOUBLINGS_MAX = 5,           /* of GS_TIMER_DELAY_MIN_MS */
    PERIOD_MIN_MS = 20           /* of a recurring timer that catches up with the present */
};

void gs_timers_set_payer(struct gs_core *core, const struct gs_payer *payer) {
    core->timers->payer = payer;
}

static bool has_payer(const struct gs_core *core, struct gs_slice player) {
    return player.length > 0 && core->timers->payer != NULL && core->timers->payer->charge != NULL;
}

uint64_t gs_timer_pace(struct gs_core *core, const struct gs_timer_attempt *attempt, struct gs_slice player,
                       const struct gs_cell *cell, uint64_t at_ms) {
    const struct gs_timer_entry *parent = attempt->entry;
    if (parent == NULL) { /* a scout can outlast the timer, and its changes are discarded */
        return at_ms;
    }
    const struct gs_payer *payer = core->timers->payer;
    const uint64_t now_ms = core->now_ms;
    /* A longer pause could let the aggregate expire before the job ends. */
    const uint64_t expiry_ms = cell != NULL && cell->aggregate != NULL ? gs_expiry_at(cell) : 0;
    const bool may_pause = expiry_ms == 0 || expiry_ms > now_ms + EXPIRING_MS;
    const uint64_t debt_ms = may_pause && has_payer(core, player) ? payer->debt_ms(payer->context, player) : 0;
    const bool catches_up = at_ms < now_ms && at_ms >= parent->at_ms + PERIOD_MIN_MS;
    uint16_t parts = 0;
    if (at_ms < now_ms + GS_TIMER_DELAY_MIN_MS && !catches_up) {
        parts = at_ms > 1 && at_ms < DELAY_MAX_MS && parent->parts < FAST_PARTS ? FAST_PARTS : parent->parts;
        const int doublings = may_pause && parts > FAST_PARTS ? parts - FAST_PARTS : 0;
        /* Without the outage, the successor would have preceded the expiry too. */
        at_ms = (parent->cell->expired ? parent->due_ms : now_ms) + (uint64_t)(GS_TIMER_DELAY_MIN_MS << doublings);
        parts = parts < FAST_PARTS + DOUBLINGS_MAX ? (uint16_t)(parts + 1) : parts;
    }
    if (debt_ms > 0 && at_ms < now_ms + debt_ms) {
        at_ms = now_ms + debt_ms;
    }
    core->timers->successor = (struct gs_timer_successor){at_ms, parent->due_ms, parts};
    return at_ms;
}

static void add_time(struct gs_meter *meter, uint64_t busy_us) {
    ((struct gs_timer_meter *)meter)->busy_us += busy_us;
}

static void ignore_views(struct gs_meter *meter, int64_t bytes) {
    (void)meter, (void)bytes;
}

void gs_timer_begin_charge(struct gs_timer_attempt *attempt, struct gs_command *command) {
    static const struct gs_meter_methods methods = {.charge = add_time, .hold = ignore_views};
    attempt->meter = (struct gs_timer_meter){.meter = {&methods}};
    command->meter = command->request.write.call->player.length > 0 ? &attempt->meter.meter : NULL;
}

void gs_timer_charge(const struct gs_core *core, struct gs_timer_attempt *attempt, const struct gs_command *command) {
    const struct gs_slice player = command->request.write.call->player;
    if (has_payer(core, player)) {
        core->timers->payer->charge(core->timers->payer->context, player, attempt->meter.busy_us, command);
    }
}
