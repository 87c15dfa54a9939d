/* The hub tracks the live queries of all clients, and selects each client's next message.
 *
 *     log ──tail──▶ journal: the changes of each record ──scan──▶ live queries that are behind ──▶ messages
 *
 * The hub queues no changes. A change marks the matching live queries as behind. When a client can take a message, it
 * receives the next change in the log after its progress. A client that stops reading therefore costs no more than one
 * that reads. With a large backlog, it receives each aggregate once, at its first unsent change.
 *
 * These invariants hold for each live query:
 * 1. All matching changes before its progress, and up to the versions in `shown`, were sent.
 * 2. Invariant 1 holds for a message's cursor once that message has arrived.
 * 3. An aggregate's version increases by `merged` from one message to the next.
 * 4. Messages are ordered by the first event that each covers.
 *
 * One thread owns a hub (listener.h). It may wait for the core (views, lists), but never for the index. */
#ifndef GS_NODE_STREAM_HUB_H
#define GS_NODE_STREAM_HUB_H

#include "node/service/live/backlog.h"
#include "node/service/live/hiding.h"
#include "node/service/live/live_query.h"
#include "node/service/live/tail.h"

#include <sys/queue.h>

enum {
    /* A live query that asks for operations receives up to this many pending changes of an aggregate as separate
     * messages. */
    GS_SINGLE_CHANGES_MAX = 100,
    GS_ORDERED_CHANGES_MAX = 16, /* up to this backlog, only adjacent changes are merged */
    /* A live query with aggregate patterns is reset instead of resumed if it would have to scan more than this many log
     * records that are older than the hub's table of recent changes. */
    GS_PAST_RECORDS_READ = 200000,
    GS_LATE_QUERIES = 64 /* see gs_hub_is_late */
};

struct gs_client {
    struct gs_hub *hub;
    struct gs_client *next, **link;       /* the links in the hub's list of clients */
    const struct gs_principal *principal; /* borrowed */
    struct gs_account *account;           /* a player's account, or NULL; borrowed, and set by the owner */
    struct gs_live_query *queries;
    struct gs_live_query *next_query; /* the live query to serve next, or NULL for the first one */
    uint32_t query_count, selector_count;
    struct gs_buffer replies; /* the queued replies to the client, each followed by a NUL */
    size_t replied;           /* the number of bytes of `replies` that were already returned */
    enum gs_client_wait {
        GS_WAITS_NOT,
        GS_WAITS_A_MOMENT, /* a message is pending, but cannot be built yet */
        GS_WAITS_FOR_REGIONS
    } waits;
    TAILQ_ENTRY(gs_client) of_waiters; /* the link in the hub's `waiters`, unless `waits` is GS_WAITS_NOT */
    void *owner;                       /* the caller's context from gs_hub_join, which is passed to `wake` */
};

/* All that the hub can derive again from the log or from states. It is emptied as a whole for each generation. */
struct gs_hub_caches {
    uint64_t generation; /* gs_history_generation */
    struct gs_journal journal;
    struct gs_backlog backlog;
    struct gs_hiding hiding;
    struct gs_hub_views *views; /* states and change texts (views.c); owned */
};

struct gs_hub {
    struct gs_tail tail;
    struct gs_hub_caches caches;
    struct gs_recent recent;       /* the newest version of each aggregate that has changed in the log */
    struct gs_recent unlogged;     /* changes of volatile and repaired aggregates; it uses the hash key of `recent` */
    uint64_t run;                  /* a random nonzero id for the period in which `unlogged` has missed no change */
    struct gs_cursor *scratch;     /* a temporary cursor for use within one call; owned */
    struct gs_live_position *head; /* the position up to which the hub has read the log */
    struct gs_selector **watchers; /* a chained hash table of the watched selectors */
    uint32_t watcher_count;
    struct gs_client *clients;
    uint32_t client_count;
    uint32_t behind_count; /* the number of live queries that are behind */
    uint64_t iterations;
    /* the count of change notifications just before gs_hub_iterate last read the end of the log successfully */
    uint64_t iteration_news;
    bool idle; /* the hub had no clients, so it can skip the records written meanwhile */
    /* The waiting clients, indexed by gs_client_wait. Because of these lists, the hub must not be moved. */
    TAILQ_HEAD(, gs_client) waiters[GS_WAITS_FOR_REGIONS + 1];
    uint32_t waiting;  /* the number of clients with GS_WAITS_A_MOMENT */
    uint64_t woken_ms; /* when the waiting clients were last woken */
    /* The number of clients that wait for other regions. They are woken rarely, and only after a change
     * notification. */
    uint32_t distant;
    /* the time and the notification count when the clients that wait for other regions were last woken */
    uint64_t distant_ms, distant_news;
    uint64_t read_ms;          /* when the hub last read a record */
    uint64_t hurried_ms;       /* when the hub last requested an update of the history index */
    uint64_t hurried_for;      /* the last log record that the requested update of the history index must cover */
    void (*wake)(void *owner); /* reports that a client has a message to read; calls may be repeated */
};

/* Initializes the hub, which serves all live queries. It calls `wake` when a client has a message to read. `gateway`
 * and `region` are borrowed. */
void gs_hub_open(struct gs_hub *hub, struct gs_gateway *gateway, const char *region, void (*wake)(void *owner));
void gs_hub_close(struct gs_hub *hub); /* all clients must have left */

/* Adds a live stream's client to the hub, and borrows `principal`. */
struct gs_client *gs_hub_join(struct gs_hub *hub, const struct gs_principal *principal, void *owner);
void gs_hub_leave(struct gs_hub *hub, struct gs_client *client);

/* Converts a client's message to a canonical value. Any thread may call it. */
int gs_hub_parse(struct gs_slice message, bool packed, struct gs_buffer *out, struct gs_problem *problem);
/* Handles a client's message, which is MessagePack if `packed` and otherwise JSON. An invalid message gets an error
 * reply. If `limited` is not NULL, a `subscribe` message is rejected with that problem. */
void gs_hub_receive(struct gs_hub *hub, struct gs_client *client, struct gs_slice message, bool packed,
                    const struct gs_problem *limited);

/* Switches the client to the principal of a renewed token, which is borrowed. Queues the message `notice`, then ends
 * each live query that the new token does not permit, with an error message. */
void gs_client_renew(struct gs_client *client, const struct gs_principal *principal, struct gs_slice notice);

/* Reads new records and wakes the affected clients. Returns the milliseconds until the next call is due, or 0 if it is
 * due only after the next change notification. */
uint32_t gs_hub_iterate(struct gs_hub *hub);

/* Writes the client's next message and returns 1. Returns 0 if there is none until the next `wake`. After an error, the
 * connection must be closed, and the client resumes from its cursor. */
int gs_hub_next(struct gs_hub *hub, struct gs_client *client, struct gs_buffer *out);

/* Returns true if so many live queries are behind that a read of the store or the core for each would deepen an
 * overload. The hub then keeps in memory what their messages need: records, views and the names of events. */
static inline bool gs_hub_is_late(const struct gs_hub *hub) {
    return hub->behind_count >= GS_LATE_QUERIES;
}

/* Sets `query->behind`. Only this function may change it. */
void gs_hub_set_behind(struct gs_live_query *query, bool behind);
/* Marks the live query as possibly having unsent changes, and wakes its client. */
void gs_hub_fall_behind(struct gs_hub *hub, struct gs_live_query *query);

/* Returns true if gs_hub_next may have a message for the client. */
bool gs_client_has_more(const struct gs_client *client);

/* Queues a message that the caller has built. */
void gs_client_reply(struct gs_client *client, const struct gs_buffer *message);

#endif
