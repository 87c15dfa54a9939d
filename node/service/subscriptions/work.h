/* The events of a subscription that are under way: met in the log, and not done yet.
 *
 *              ┌───── failed, or no answer in time: again after a pause ─────┐
 *              ▼                                                             │
 *     add ─▶ waiting ── choose, lease ─▶ leased by one worker ───────────────┼─▶ done: forgotten
 *              ▲                                                             │
 *              └───────────────── retry ───── parked ◀── too often ──────────┘
 *
 * What always holds
 * 1. An event is in one lease at most.
 * 2. Events that changed the same aggregate are given out in their order: one waits until those before it are done,
 *    parked, or in the same lease. Whatever has failed before goes without its successors.
 * 3. Who names an event as failed speaks of that one. A lease that ends without a word may have many innocent events in
 *    it, so each of these has its last attempt alone.
 *
 * Pure: time is an argument, in milliseconds since 1970, because it is stored and read by another process. One thread
 * at a time. */
#ifndef GS_NODE_SUBSCRIPTIONS_WORK_H
#define GS_NODE_SUBSCRIPTIONS_WORK_H

#include <globalstate/dot.h>
#include <globalstate/error.h>
#include <globalstate/memory.h>

enum {
    GS_UNDER_WAY_MAX = 10000,      /* events of one subscription, leased or waiting */
    GS_PARKED_MAX = 1000,          /* beyond, what fails stays under way */
    GS_LEASE_ID_SIZE = 25,         /* 24 hex digits and a NUL */
    GS_LEASES_ENDED_KNOWN = 64,    /* whose workers may ask again whether they were heard */
    GS_RETRY_PAUSE_MS = 1000,      /* after the first failure; doubles with each … */
    GS_RETRY_PAUSE_MS_MAX = 300000 /* … up to this */
};

struct gs_under_way {
    gs_origin origin;
    uint64_t seq;
    uint64_t position; /* of its record in this region's log */
    uint32_t event;    /* its number there */
    uint64_t written_ms;
    uint32_t attempts; /* that have failed */
    bool unanswered;   /* one of them ended without a word */
    uint64_t due_ms;   /* not before */
    uint32_t lease;    /* its number; 0: nobody has it */
    uint64_t *keys;    /* hashes of the aggregates that it changed; owned */
    uint32_t key_count;
};

struct gs_lease {
    uint32_t number;
    char id[GS_LEASE_ID_SIZE];
    uint64_t until_ms;
};

struct gs_parked {
    gs_origin origin;
    uint64_t seq;
    uint32_t attempts;
    uint64_t parked_ms;
    uint64_t position, written_ms; /* as of an event under way; 0 until they are looked up, and not stored */
};

/* Zero-initialise; gs_work_close frees. */
struct gs_work {
    struct gs_under_way *items; /* as the log has them */
    uint32_t count, capacity;
    struct gs_lease *leases;
    uint32_t lease_count, lease_capacity;
    uint32_t lease_last; /* number */
    struct gs_parked *parked;
    uint32_t parked_count, parked_capacity;
    bool parked_changed;                                 /* for who stores it */
    char ended[GS_LEASES_ENDED_KNOWN][GS_LEASE_ID_SIZE]; /* by a worker; a ring */
    uint32_t ended_next;
};

void gs_work_close(struct gs_work *work);
/* Forgets what is under way, and nothing else. */
void gs_work_clear(struct gs_work *work);
void gs_work_item_close(struct gs_under_way *item);

/* Puts an event in its place; takes `keys`. GS_ENOMEM: nothing has changed, `keys` is the caller's. */
int gs_work_add(struct gs_work *work, const struct gs_under_way *item);
/* NULL: it is not under way. */
struct gs_under_way *gs_work_find(const struct gs_work *work, const gs_origin *origin, uint64_t seq);

/* How often a subscription tries. */
struct gs_work_rules {
    uint32_t retries; /* after the first attempt */
};

/* Ends the leases that have run out. True: something has changed. */
bool gs_work_expire(struct gs_work *work, const struct gs_work_rules *rules, uint64_t now_ms);

/* Chooses events for one worker. Events are offered in their order, all of them, from the first one under way on. */
struct gs_choice {
    uint64_t now_ms;
    uint32_t limit;
    uint32_t retries;
    uint32_t *chosen; /* indexes of items; room for `limit` */
    uint32_t count;
    bool full; /* no more are wanted */
    /* Its own: a set of the aggregates whose later events have to wait. gs_choice_close frees. */
    uint64_t *held;
    uint32_t held_count, held_capacity;
};
/* GS_ENOMEM. */
int gs_choice_offer(struct gs_choice *choice, const struct gs_work *work, uint32_t index);
/* The same for the event that gs_work_add has just inserted. It need not be the last one: events that were under way in
 * another region can come later in this region's log. */
int gs_choice_offer_added(struct gs_choice *choice, const struct gs_work *work, uint64_t position, uint32_t event);
void gs_choice_close(struct gs_choice *choice);

/* Gives what was chosen to one worker. `id` becomes the lease's. GS_ENOMEM: nothing has changed. */
int gs_work_lease(struct gs_work *work, const struct gs_choice *choice, const char id[GS_LEASE_ID_SIZE],
                  uint64_t until_ms);

/* An event, as workers name it. */
struct gs_event_name {
    gs_origin origin;
    uint64_t seq;
};

/* The worker is done with its lease, but for `failed`. GS_EGONE: there is no such lease: it has run out, and others
 * have its events. GS_EINVAL: `*ret_wrong` of the failed ones is not in it. In both cases nothing has changed. A lease
 * that was ended before: 0, and `ret_again` is true. GS_ENOMEM. */
int gs_work_done(struct gs_work *work, const struct gs_work_rules *rules, const char *id,
                 const struct gs_event_name *failed, uint32_t failed_count, uint64_t now_ms, uint32_t *ret_wrong,
                 bool *ret_again);

/* Appends a parked event; the caller observes GS_PARKED_MAX. GS_ENOMEM. */
int gs_work_add_parked(struct gs_work *work, const struct gs_parked *parked);
/* Removes the origin's events after `seq`, whether they are in progress or parked. */
void gs_work_drop_after(struct gs_work *work, const gs_origin *origin, uint64_t seq);

/* Takes a parked event out. False: it is not parked. */
bool gs_work_unpark(struct gs_work *work, const gs_origin *origin, uint64_t seq);

/* When something may be due that is not now, or UINT64_MAX. */
uint64_t gs_work_next_ms(const struct gs_work *work, uint64_t now_ms);
uint32_t gs_work_leased(const struct gs_work *work);

#endif
