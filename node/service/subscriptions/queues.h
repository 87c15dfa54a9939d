/* Named subscriptions: services that work through the region's feed like a queue.
 *
 *     take ─▶ events, lease ─▶ a worker does its work ─▶ done
 *
 * What is promised
 * 1. Each event that concerns a subscription is given to a worker again and again until one is done with it, or it is
 *    parked, where it stays until somebody has it tried again. Nothing is left out, whatever falls over in between.
 * 2. One worker has an event at a time: a lease holds for its `ackSeconds`, also while the node starts anew.
 * 3. What a worker was told to be done with never comes again in this region.
 * 4. Events of one aggregate are given out in the order of this region's log (work.h has the small print).
 *
 * Where it stands is replicated state, a gs.subscription aggregate, and not a note beside the log: a region that is
 * lost takes nothing with it. Each region writes a member of its own there, so that none overrules another, and gives
 * each event to its own workers. A region that has no such member goes on where the one that wrote last stands; what
 * that one did in its last moments, and nobody heard of, comes again. The feed itself is the log: nothing is copied.
 *
 * The price is an event in the log for each answer with events and for each "done". Any thread may call. */
#ifndef GS_NODE_SUBSCRIPTIONS_QUEUES_H
#define GS_NODE_SUBSCRIPTIONS_QUEUES_H

#include "node/auth/auth.h"
#include "node/model/retention.h"
#include "node/runtime/gateway/gateway.h"

enum {
    GS_QUEUES_MAX = 100,        /* subscriptions of a region */
    GS_QUEUES_LIMITED_MAX = 80, /* those of them that tokens with aggregate patterns have made */
    GS_QUEUE_TAKE_DEFAULT = 100,
    GS_QUEUE_TAKE_MAX = 1000,
    GS_QUEUE_TAKE_BYTES_MAX = 4 * 1024 * 1024, /* an answer ends when it is this long */
    GS_QUEUE_WAIT_MS_MAX = 60000,
    GS_QUEUE_GATHER_MS = 10 /* between two scans for waiting workers, however busy the log is */
};

struct gs_queues;

/* Borrows both. NULL when out of memory. */
struct gs_queues *gs_queues_new(struct gs_gateway *gateway, const char *region);
/* How long the region has its events; borrowed. `queues` may be NULL. */
void gs_queues_set_retention(struct gs_queues *queues, const struct gs_retention *retention);
/* Ends the background thread. NULL is allowed, here and below. */
void gs_queues_end(struct gs_queues *queues);
/* Nobody may be inside any more. */
void gs_queues_free(struct gs_queues *queues);

/* What all calls have in common. */
struct gs_queue_call {
    struct gs_queues *queues;
    struct gs_slice name;           /* valid */
    const struct gs_principal *who; /* may read events */
    struct gs_buffer *out;          /* gets the answer, a JSON document */
    struct gs_problem *problem;     /* says what is wrong, where there is more to say than the error does */
    bool forbidden;                 /* set, with GS_EINVAL: the token may not read all that it is about */
};

/* Errors of all: GS_ENOTFOUND, and those of the gateway, the store and the history pool. */

/* Makes or changes it as `document` says, a canonical value (settings.h). GS_ETOOBIG: there are GS_QUEUES_MAX. */
int gs_queues_put(struct gs_queue_call *call, struct gs_slice document, bool *ret_created);
int gs_queues_show(struct gs_queue_call *call);
/* Deletes it in this region. With `forget`, the next PUT here begins at its `from`, not at another region's position.
 */
int gs_queues_remove(struct gs_queue_call *call, bool forget);
/* All of this region; the call has no name. Those that the token may not read are left out. */
int gs_queues_list(struct gs_queue_call *call);

/* A worker's request for events. Zero-initialize it, set the first members, and keep it for every attempt. */
struct gs_queue_take {
    uint32_t limit; /* 1 to GS_QUEUE_TAKE_MAX */
    /* Called just before events are leased; if it returns true, none are. May be NULL. */
    bool (*has_left)(void *context);
    void *context;

    /* Results of the last attempt. */
    uint32_t count;   /* of leased events */
    bool left;        /* has_left returned true */
    uint64_t news;    /* the count of change notifications before the attempt */
    uint64_t next_ms; /* the wall time at which another attempt is useful even without a notification */
    bool is_repeated;
};
/* One attempt, which does not wait for events. Replaces the contents of call->out. */
int gs_queues_take(struct gs_queue_call *call, struct gs_queue_take *take);

/* `failed` is a canonical array of event ids, or empty. GS_EGONE: the lease has run out. */
int gs_queues_done(struct gs_queue_call *call, struct gs_slice lease, struct gs_slice failed);

int gs_queues_show_parked(struct gs_queue_call *call);
/* `events`: those to try again, a canonical array of event ids; empty: all. */
int gs_queues_retry(struct gs_queue_call *call, struct gs_slice events);

/* For /metrics; never waits for the core. */
void gs_queues_write_metrics(struct gs_queues *queues, struct gs_buffer *out);

#endif
