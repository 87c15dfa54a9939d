/* The state of the modules in timers/. Other folders use timers.h. */
#ifndef GS_NODE_CORE_TIMERS_PRIVATE_H
#define GS_NODE_CORE_TIMERS_PRIVATE_H

#include "node/core/state/cells.h"
#include "node/core/timers/queue.h"
#include "node/core/timers/timers.h"

struct gs_timer;
struct gs_timer_attempt;
struct gs_timer_ticket;

enum {
    GS_TIMER_NAME_MAX = GS_CELL_KEY_MAX + 1 + GS_ID_BYTES_MAX,
    GS_TIMER_DELAY_MIN_MS = 10 /* the delay of a timer that is set for the past */
};

/* The first queue uses the clock of peers/removal_time.h, and the others use the monotonic clock. */
enum gs_timer_queue_kind {
    GS_TIMERS_UPCOMING,  /* their time was still to come when they were set */
    GS_TIMERS_IMMEDIATE, /* their time had already passed then */
    GS_TIMERS_RETRYING,  /* an attempt has failed or was deferred */
    GS_TIMERS_ELSEWHERE, /* their time has come, but another region or an earlier timer goes first */
    GS_TIMER_QUEUES
};

struct gs_timer_failure {
    uint32_t count;
    int error;
    /* The action did not start, because it is missing, its `args` reject the timer's, or the type has no homes. */
    bool awaits_deployment;
    char detail[];
};

/* One timer of the schedule. It is either in a queue or has an attempt. Replacing a timer replaces its entry.
 *
 * An entry with an empty key is a *placeholder* for all timers of an aggregate that has not been loaded since startup.
 */
struct gs_timer_entry {
    struct gs_table_entry entry; /* key: "type/id/key" */
    struct gs_timer_place place;
    struct gs_cell *cell;
    struct gs_timer_attempt *attempt;
    struct gs_timer_failure *failure; /* owned; NULL unless an attempt has failed */
    struct gs_timer_ticket *ticket;   /* owned, or NULL (tickets.h) */
    uint64_t at_ms;
    uint64_t due_ms;    /* later than `at_ms` if that had already passed when the timer was set */
    uint32_t count;     /* the number of timers that the entry stands for */
    uint32_t player;    /* a hash of the player id */
    uint16_t parts;     /* the timers before this one that have set each other without a pause (pace.c) */
    bool may_be_erased; /* the timer is attempted early, because its player may have been erased */
    uint8_t name[];
};

/* What the entry of the timer that a timer has set last inherits. The time identifies it. */
struct gs_timer_successor {
    uint64_t at_ms, not_before_ms;
    uint16_t parts;
};

struct gs_timers {
    struct gs_order entries; /* owns them */
    uint64_t changed_group;  /* the commit with the latest change of a timer */
    struct gs_timer_queue queues[GS_TIMER_QUEUES];
    struct gs_order tickets;      /* by aggregate and time */
    struct gs_timer_queue urgent; /* the urgent tickets */
    uint64_t tickets_taken;
    struct gs_timer_successor successor;
    const struct gs_payer *payer; /* borrowed, or NULL */
    struct gs_buffer crashes;     /* the records of crashes.c */
    bool is_off;                  /* see gs_timers_set_off */
    uint32_t next_queue;          /* the queues take turns */
    /* An owned array of GS_TIMER_ATTEMPTS_MAX, or NULL before the first attempt. Each is in one of the two lists. */
    struct gs_timer_attempt *attempts;
    struct gs_timer_attempt *oldest, *unused;
    uint32_t waiting; /* see gs_timers_waiting_count */
    /* The times of the next pieces of work; 0: none. */
    uint64_t advance_mono_ms; /* an attempt may be able to continue */
    uint64_t review_mono_ms;  /* all postponed timers become due, because a home or an action may have changed */
    /* The earliest times at which work may be repeated. */
    uint64_t resume_mono_ms; /* after this node was found unable to write */
    uint64_t count_mono_ms;  /* counting the overdue timers */
};

static inline struct gs_slice gs_timer_entry_key(const struct gs_timer_entry *entry) {
    const size_t prefix = entry->cell->entry.key.length + 1;
    return gs_slice_make(entry->name + prefix, entry->entry.key.length - prefix);
}

/* Returns the time from which the timer's delay is measured. */
static inline uint64_t gs_timer_entry_since_ms(const struct gs_timer_entry *entry) {
    return entry->failure != NULL ? entry->at_ms : entry->due_ms;
}

static inline uint32_t gs_timer_hash_player(struct gs_slice player) {
    uint32_t hash = 0;
    for (size_t i = 0; i < player.length; i++) {
        hash = (31 * hash) + player.bytes[i];
    }
    return hash;
}

/* True if the timer's player was erased after the timer had been set. Such a timer is hidden, and never runs. */
bool gs_timer_is_erased(const struct gs_core *core, const struct gs_cell *cell, const struct gs_timer *timer);
/* True if one of the aggregate's timers that are due by `at_ms` has failed with `awaits_deployment`. */
bool gs_timers_await_deployment(const struct gs_core *core, const struct gs_cell *cell, uint64_t at_ms);
/* Frees all entries and queues. */
void gs_timers_close_schedule(struct gs_timers *timers);

#endif
