/* A subscription's events in progress, which were read from the log but are not yet acknowledged.
 *
 *              ┌──────── failed or timed out: retried after a delay ─────────┐
 *              ▼                                                             │
 *     add ─▶ waiting ── choose, lease ─▶ leased by one worker ───────────────┼─▶ done: removed
 *              ▲                                                             │
 *              └───────────────── retry ───── parked ◀── too often ──────────┘
 *
 * Invariants:
 * 1. An event is in at most one lease.
 * 2. Events that changed the same aggregate are delivered in order: each waits until the earlier ones are done, parked,
 *    or in the same lease. An event that has failed before is delivered without its successors.
 * 3. A reported failure applies only to the named event. An expired lease does not identify the failing event, so each
 *    of its events is delivered alone on its last attempt.
 *
 * This module does no I/O. Times are arguments, in Unix milliseconds, because they are stored and another process may
 * read them. Only one thread at a time may use a gs_work. */
#ifndef GS_NODE_SUBSCRIPTIONS_WORK_H
#define GS_NODE_SUBSCRIPTIONS_WORK_H

#include <globalstate/dot.h>
#include <globalstate/error.h>
#include <globalstate/memory.h>

enum {
    GS_WORK_ITEMS_MAX = 10000,  /* the most events that one subscription can have leased or waiting */
    GS_PARKED_MAX = 1000,       /* the most parked events of a subscription; further failed events stay in progress */
    GS_LEASE_ID_SIZE = 25,      /* 24 hex digits and a NUL */
    GS_LEASES_ENDED_KNOWN = 64, /* the number of ended leases for which a repeated "done" succeeds */
    GS_RETRY_PAUSE_MS = 1000,   /* the delay after the first failure, which doubles with each further one */
    GS_RETRY_PAUSE_MS_MAX = 300000 /* the longest delay */
};

struct gs_work_item {
    gs_origin origin;
    uint64_t seq;
    uint64_t position; /* the position of the event's record in this region's log */
    uint32_t event;    /* the event's index in the log record at `position` */
    uint64_t written_ms;
    uint32_t attempts; /* the number of failed attempts */
    bool unanswered;   /* a lease of this event expired without a response from the worker */
    uint64_t due_ms;   /* the earliest time of the next attempt */
    uint32_t lease;    /* the number of the event's lease, or 0 if it is not leased */
    uint64_t *keys;    /* hashes of the aggregates that the event changed; owned */
    uint32_t key_count;
    bool announces_expiry; /* a renewal can make the event void (expiries.h) */
};

struct gs_worker_lease {
    uint32_t number;
    char id[GS_LEASE_ID_SIZE];
    uint64_t until_ms;
};

struct gs_parked {
    gs_origin origin;
    uint64_t seq;
    uint32_t attempts;
    uint64_t parked_ms;
    /* the event's log position and write time; they are not stored, and are 0 until looked up */
    uint64_t position, written_ms;
};

/* A subscription's events in progress, its leases and its parked events. Zero-initialize this struct, and free it with
 * gs_work_close. */
struct gs_work {
    struct gs_work_item *items; /* the events in progress, in log order */
    uint32_t count, capacity;
    struct gs_worker_lease *leases;
    uint32_t lease_count, lease_capacity;
    uint32_t lease_last; /* the number of the newest lease */
    struct gs_parked *parked;
    uint32_t parked_count, parked_capacity;
    bool parked_changed;                                 /* `parked` must be stored again */
    char ended[GS_LEASES_ENDED_KNOWN][GS_LEASE_ID_SIZE]; /* a ring of the leases that workers have ended */
    uint32_t ended_next;
};

void gs_work_close(struct gs_work *work);
/* Discards the events in progress. Parked events stay. */
void gs_work_clear(struct gs_work *work);
void gs_work_item_close(struct gs_work_item *item);

/* Inserts an event in log order, and takes ownership of its `keys`. */
void gs_work_add(struct gs_work *work, const struct gs_work_item *item);
/* Returns NULL if the event is not in progress. */
struct gs_work_item *gs_work_find(const struct gs_work *work, const gs_origin *origin, uint64_t seq);

/* Removes and frees one of the events in progress. */
void gs_work_remove(struct gs_work *work, struct gs_work_item *item);

/* The retry policy of a subscription. */
struct gs_work_rules {
    uint32_t retries;  /* the number of attempts after the first */
    uint64_t lease_ms; /* the duration of a renewed lease */
};

/* Ends the leases that have expired. Returns true if anything has changed. */
bool gs_work_expire(struct gs_work *work, const struct gs_work_rules *rules, uint64_t now_ms);

/* A selection of events for one worker's lease. The caller builds it by passing every event in progress to
 * gs_choice_offer, in log order. */
struct gs_choice {
    uint64_t now_ms;
    uint32_t limit;
    uint32_t retries;
    uint32_t *chosen; /* indexes into gs_work.items; the array has `limit` elements */
    uint32_t count;
    bool full; /* the selection accepts no more events */
    /* The internal set of aggregates whose later events must wait. gs_choice_close frees it. */
    uint64_t *blocked;
    uint32_t blocked_count, blocked_capacity;
};
/* True if gs_choice_offer would select the event. */
bool gs_choice_takes(const struct gs_choice *choice, const struct gs_work_item *item);
/* Selects the event at `index` if it can be delivered now. */
void gs_choice_offer(struct gs_choice *choice, const struct gs_work *work, uint32_t index);
/* Calls gs_choice_offer for the event that gs_work_add has just inserted, which `position` and `event` identify. It
 * need not be last in work->items, because events taken over from another region can come later in this region's
 * log. */
void gs_choice_offer_added(struct gs_choice *choice, const struct gs_work *work, uint64_t position, uint32_t event);
void gs_choice_close(struct gs_choice *choice);

/* Creates a lease with this `id` for the selected events. */
void gs_work_lease(struct gs_work *work, const struct gs_choice *choice, const char id[GS_LEASE_ID_SIZE],
                   uint64_t until_ms);

/* What a worker reports about an event that it has not completed. */
enum gs_work_outcome { GS_OUTCOME_FAILED, GS_OUTCOME_RELEASED, GS_OUTCOME_RUNNING, GS_OUTCOME_COUNT };

/* The id by which workers refer to an event. */
struct gs_event_name {
    gs_origin origin;
    uint64_t seq;
    enum gs_work_outcome outcome; /* only for gs_work_done */
};

/* Acknowledges the events of a lease, except those in `names`. A released event waits again, and uses no attempt.
 * Running events stay in the lease, which is then renewed. If a worker has already ended the lease, returns 0 and sets
 * `ret_again`. Returns GS_EGONE if the lease has expired, or GS_EINVAL if names[*ret_wrong] is not in the lease;
 * neither error changes anything. */
int gs_work_done(struct gs_work *work, const struct gs_work_rules *rules, const char *id,
                 const struct gs_event_name *names, uint32_t count, uint64_t now_ms, uint32_t *ret_wrong,
                 bool *ret_again);

/* Appends an event to the parked list. The caller must ensure that the list stays within GS_PARKED_MAX. */
void gs_work_add_parked(struct gs_work *work, const struct gs_parked *parked);
/* Removes the origin's events after `seq`, whether they are in progress or parked. */
void gs_work_drop_after(struct gs_work *work, const gs_origin *origin, uint64_t seq);

/* Removes an event from the parked list. Returns false if it is not parked. */
bool gs_work_unpark(struct gs_work *work, const gs_origin *origin, uint64_t seq);

/* Returns the next time after `now_ms` at which an event may become due, or UINT64_MAX. */
uint64_t gs_work_next_ms(const struct gs_work *work, uint64_t now_ms);
uint32_t gs_work_leased(const struct gs_work *work);

#endif
