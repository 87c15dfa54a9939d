#include "node/core/timers/tickets.h"

#include "gossip/bytes.h"
#include "node/core/replica.h"
#include "node/core/state/expiry.h"
#include "node/core/timers/attempt.h"
#include "node/core/timers/private.h"
#include "node/model/timer_removal.h"

#include <globalstate/expiry.h>

#include <stdlib.h>

static struct gs_timer_ticket *of_cell(struct gs_table_entry *found, const struct gs_cell *cell) {
    struct gs_timer_ticket *ticket = (struct gs_timer_ticket *)found;
    return ticket != NULL && ticket->timer->cell == cell ? ticket : NULL;
}

static struct gs_timer_ticket *first_of(const struct gs_core *core, const struct gs_cell *cell,
                                        struct gs_order_place *ret_place) {
    uint8_t prefix[8];
    gs_put_be(prefix, (uintptr_t)cell, 8);
    return of_cell(gs_order_from(&core->timers->tickets, gs_slice_make(prefix, sizeof prefix), ret_place), cell);
}

void gs_timer_ticket_take(struct gs_core *core, struct gs_timer_entry *entry) {
    if (entry->ticket == NULL) {
        struct gs_timer_ticket *ticket = calloc(1, sizeof *ticket);
        gs_put_be(ticket->key, (uintptr_t)entry->cell, 8);
        gs_put_be(ticket->key + 8, entry->at_ms, 8);
        gs_put_be(ticket->key + 16, core->timers->tickets_taken++, 8);
        ticket->entry.key = gs_slice_make(ticket->key, sizeof ticket->key);
        ticket->timer = entry;
        ticket->expected_mono_ms = core->mono_ms + GS_TIMER_EXPECTED_MS;
        gs_order_insert(&core->timers->tickets, &ticket->entry);
        entry->ticket = ticket;
    }
    entry->ticket->is_behind = false;
    gs_timer_queue_put(&core->timers->urgent, (struct gs_timer_slot){entry->due_ms, 0, &entry->ticket->urgent});
}

void gs_timer_ticket_drop(struct gs_core *core, struct gs_timer_entry *entry) {
    struct gs_order *tickets = &core->timers->tickets;
    struct gs_order_place place;
    if (entry->ticket == NULL) {
        return;
    }
    gs_timer_queue_remove(&entry->ticket->urgent);
    gs_order_remove(tickets, entry->ticket->entry.key);
    free(entry->ticket);
    entry->ticket = NULL;
    struct gs_timer_ticket *next = first_of(core, entry->cell, &place);
    const uint64_t at_ms = next != NULL ? next->timer->at_ms : 0;
    while (next != NULL && next->is_behind && next->timer->at_ms == at_ms) {
        next->is_behind = false;
        gs_timer_queue_hasten(&next->timer->place);
        next = of_cell(gs_order_next(tickets, &place), entry->cell);
    }
}

bool gs_timer_ticket_is_behind(const struct gs_core *core, const struct gs_timer_entry *entry) {
    struct gs_order_place place;
    const struct gs_timer_ticket *first = first_of(core, entry->cell, &place);
    return first != NULL && first->timer->at_ms < entry->at_ms;
}

/* A timer that was set for the past does not precede what had expired by then. Its own aggregate had not. */
bool gs_timer_precedes_expiry(const struct gs_timer_entry *entry, const struct gs_cell *cell) {
    const uint64_t expiry_ms = gs_expiry_at(cell);
    return expiry_ms != 0 && gs_aggregate_is_visible(cell->aggregate) &&
           (cell == entry->cell ? entry->at_ms : entry->due_ms) <= expiry_ms;
}

bool gs_timers_write_precedes_expiry(const struct gs_core *core, const struct gs_write *write,
                                     const struct gs_cell *cell) {
    if (gs_slice_is(write->event_type, GS_TIMER_DELETED_EVENT_TYPE)) {
        return gs_timers_delay_expiry(core, cell, false);
    }
    const struct gs_timer_attempt *attempt = gs_slice_is(write->actor, GS_TIMER_ACTOR) ? core->timers->oldest : NULL;
    while (attempt != NULL && attempt->write != write) {
        attempt = attempt->next;
    }
    return attempt != NULL && attempt->entry != NULL && gs_timer_precedes_expiry(attempt->entry, cell);
}

bool gs_timers_delay_expiry(const struct gs_core *core, const struct gs_cell *cell, bool counts_others) {
    const struct gs_timers *timers = core->timers;
    const uint64_t expiry_ms = gs_expiry_at(cell);
    struct gs_order_place place;
    const struct gs_timer_ticket *first = first_of(core, cell, &place);
    return (first != NULL && first->timer->at_ms <= expiry_ms) ||
           (counts_others && gs_timer_queue_due_ms(&timers->urgent) <= expiry_ms) ||
           ((counts_others || cell->may_have_timers) &&
            gs_timer_queue_due_ms(&timers->queues[GS_TIMERS_UPCOMING]) <= expiry_ms) ||
           gs_timers_await_deployment(core, cell, expiry_ms);
}
