/* Subscriptions: durable work queues over the region's feed.
 *
 *     take ─▶ events, lease ─▶ a worker processes them ─▶ done
 *
 * Guarantees:
 * 1. Each matching event is redelivered until a worker acknowledges it or it is parked. A parked event stays until a
 *    client requests a retry. Crashes skip no event.
 * 2. Only one worker has an event at a time. A lease lasts for its `ackSeconds`, even across a restart of the node.
 * 3. After the node has confirmed an acknowledgment, this region never delivers the event again.
 * 4. Events of one aggregate are delivered in the order of this region's log (see work.h for details).
 * 5. An event is delivered only when `storedIn` regions have stored it, or all acting members if they are fewer.
 * 6. This region's retention removes no event that is unread, unacknowledged or parked.
 * 7. If the region lacks such an event anyway, the subscription stops with GS_EGONE until gs_queues_resume (losses.h).
 *
 * The position is replicated in a gs.subscription aggregate, so it survives the loss of a region. Each region writes
 * only its own member of that aggregate, and delivers each event to its own workers. A region without a member
 * continues from the region that wrote last, and redelivers events whose acknowledgments were not replicated. Events
 * are read directly from the log, and are not copied.
 *
 * Each response with events and each "done" adds one event to the log. Any thread may call these functions. */
#ifndef GS_NODE_SUBSCRIPTIONS_QUEUES_H
#define GS_NODE_SUBSCRIPTIONS_QUEUES_H

#include "node/auth/auth.h"
#include "node/core/show/trouble.h"
#include "node/model/retention.h"
#include "node/runtime/gateway/gateway.h"

enum {
    GS_QUEUES_MAX = 100,        /* the most subscriptions that a region can have */
    GS_QUEUES_LIMITED_MAX = 80, /* the limit for subscriptions created by tokens with aggregate patterns */
    GS_QUEUE_TAKE_DEFAULT = 100,
    GS_QUEUE_TAKE_MAX = 1000,
    GS_QUEUE_TAKE_BYTES_MAX = 4 * 1024 * 1024, /* a response takes no more events once it has this size */
    GS_QUEUE_WAIT_MS_MAX = 60000,
    GS_QUEUE_GATHER_MS = 10 /* the minimum time between two scans of the log on behalf of waiting workers */
};

struct gs_queues;

/* Creates the region's registry of subscriptions. Borrows `gateway` and `region`. */
struct gs_queues *gs_queues_new(struct gs_gateway *gateway, const char *region);
/* Sets the region's retention settings, which are borrowed. */
void gs_queues_set_retention(struct gs_queues *queues, const struct gs_retention *retention);
/* Tells the background thread that counts the subscriptions' backlogs to stop. */
void gs_queues_end(struct gs_queues *queues);
/* Waits for the background thread, and frees the registry. No other call may be in progress. NULL is allowed. */
void gs_queues_free(struct gs_queues *queues);

/* The arguments and results that all operations on subscriptions share. */
struct gs_queue_call {
    struct gs_queues *queues;
    struct gs_slice name;           /* the subscription's name, already validated */
    const struct gs_principal *who; /* the client, which has permission to read events */
    struct gs_buffer *out;          /* receives the response, a JSON document */
    struct gs_problem *problem;     /* receives the details of an error, if there are any */
    bool forbidden; /* set with GS_EINVAL if the token does not cover all of the subscription's aggregates */
};

/* The following functions can return GS_ENOTFOUND if the subscription does not exist, and any error of running a
 * command, of the store, or of reading the log. */

/* Creates or updates the subscription. `document` holds its settings (settings.h) in the canonical encoding. Returns
 * GS_ETOOBIG if the region already has GS_QUEUES_MAX subscriptions. */
int gs_queues_put(struct gs_queue_call *call, struct gs_slice document, bool *ret_created);
int gs_queues_show(struct gs_queue_call *call);
/* Deletes the subscription in this region. If `forget` is true and the subscription is created here again, it begins at
 * its `from` setting instead of continuing from another region's position. */
int gs_queues_remove(struct gs_queue_call *call, bool forget);
/* Writes to call->out a JSON list of this region's subscriptions that the token may read. call->name is unused. */
int gs_queues_list(struct gs_queue_call *call);

/* A worker's request for events. Zero-initialize it, set `limit`, `arrived_ms` and optionally `has_left` and `context`,
 * and pass the same struct to each gs_queues_take for that request. */
struct gs_queue_take {
    uint32_t limit; /* 1 to GS_QUEUE_TAKE_MAX */
    /* Returns true if the worker has disconnected, in which case no events are leased. It is called just before
     * leasing. May be NULL. */
    bool (*has_left)(void *context);
    void *context;
    uint64_t arrived_ms; /* the monotonic time at which the request arrived */

    /* gs_queues_take sets the following members on each call. */
    uint32_t count;   /* the number of leased events */
    bool left;        /* no events were leased, because the worker had disconnected */
    uint64_t news;    /* the node's count of change notifications before the last gs_queues_take */
    uint64_t next_ms; /* the wall time at which to call gs_queues_take again even if no new event has arrived */
    bool is_repeated;
    bool is_imminent; /* the next event has only just begun to wait for another region's confirmation */
};
/* Makes one attempt to lease events, without waiting for new ones. Replaces the contents of call->out. */
int gs_queues_take(struct gs_queue_call *call, struct gs_queue_take *take);

/* Acknowledges the events of a lease, except those in `lists`: the members `failed`, `released` and `running`, each
 * empty or an array of event ids in the canonical encoding. Returns GS_EGONE if the lease has expired. */
int gs_queues_done(struct gs_queue_call *call, struct gs_slice lease, const struct gs_slice lists[3]);

/* Ends a gap, if there is one, and shows the subscription. Unless `accepts_gap` is true, it continues at the position
 * of the region that delivered last, and returns GS_EGONE if that leaves a gap. */
int gs_queues_resume(struct gs_queue_call *call, bool accepts_gap);

int gs_queues_show_parked(struct gs_queue_call *call);
/* Retries the parked events in `events`, a canonical array of event ids. An empty slice selects all. */
int gs_queues_retry(struct gs_queue_call *call, struct gs_slice events);

/* Appends the subscriptions' metrics to `out` for /metrics. It never waits for the node's state machine. */
void gs_queues_write_metrics(struct gs_queues *queues, struct gs_buffer *out);
enum gs_queue_trouble { GS_QUEUE_STOPPED, GS_QUEUE_WAITS, GS_QUEUE_HOLDS, GS_QUEUE_TROUBLES };
/* Returns true if a subscription has this health condition, and describes the oldest one. It does not wait either. */
bool gs_queues_get_trouble(struct gs_queues *queues, enum gs_queue_trouble kind, struct gs_trouble *ret_trouble);

#endif
