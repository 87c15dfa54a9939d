/* Keeps late timers in order with each other and with expiries.
 *
 * A timer has a *ticket* from when it leaves the queue GS_TIMERS_UPCOMING until it is removed, or until its action
 * fails. A ticket delays the later timers of its aggregate, and the deletion of that aggregate on expiry. While the
 * ticket is *urgent*, it also delays later expiries of other aggregates, because the action might use them.
 *
 * A timer that awaits a deployment (private.h) has no ticket, and delays only the deletion of its own aggregate. */
#ifndef GS_NODE_CORE_TIMERS_TICKETS_H
#define GS_NODE_CORE_TIMERS_TICKETS_H

#include "node/base/table.h"
#include "node/core/timers/queue.h"

struct gs_cell;
struct gs_core;
struct gs_timer_entry;

struct gs_timer_ticket {
    struct gs_table_entry entry; /* key: `key` */
    uint8_t key[3 * 8];          /* the cell's address, the timer's time and a serial number, as big-endian numbers */
    struct gs_timer_entry *timer;
    struct gs_timer_place urgent;
    uint64_t expected_mono_ms; /* until then, another region is expected to fire the timer */
    bool is_behind;            /* the timer waits in GS_TIMERS_ELSEWHERE for an earlier one of its aggregate */
};

enum { GS_TIMER_EXPECTED_MS = 5000 /* the time that a reachable home needs to fire a timer, and to report that */ };

/* Gives the timer a ticket if it has none, and makes the ticket urgent. */
void gs_timer_ticket_take(struct gs_core *core, struct gs_timer_entry *entry);
/* Drops the timer's ticket, if it has one, and makes the timers due that have waited for it. */
void gs_timer_ticket_drop(struct gs_core *core, struct gs_timer_entry *entry);
/* True if an earlier timer of the same aggregate has a ticket. */
bool gs_timer_ticket_is_behind(const struct gs_core *core, const struct gs_timer_entry *entry);
/* True if the timer is due no later than the aggregate expires. The aggregate must be in memory. */
bool gs_timer_precedes_expiry(const struct gs_timer_entry *entry, const struct gs_cell *cell);

#endif
