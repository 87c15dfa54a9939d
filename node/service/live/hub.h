/* The hub: who has subscribed to what, and what each client hears next.
 *
 *     log ──tail──▶ journal: the changes of each record ──scan──▶ subscriptions that are behind ──▶ messages
 *
 * The hub queues no changes. A change marks the subscriptions that it concerns as behind; a client that can take a
 * message is sent the next change in the log after its progress. So a client that does not read costs what one does
 * that reads, however much happens. With a large backlog it is sent each aggregate once, at its first unsent change.
 *
 * What holds for each subscription
 * 1. All changes before its progress, and up to the versions in `shown`, were sent, or do not concern it.
 * 2. A message's cursor is a place of which 1 holds when the message has arrived.
 * 3. Versions of an aggregate rise from message to message, each by `merged`.
 * 4. Messages are in the order of the first event that each stands for.
 *
 * One thread owns a hub (listener.h). It may wait for the core (views, lists), never for the index. */
#ifndef GS_NODE_STREAM_HUB_H
#define GS_NODE_STREAM_HUB_H

#include "node/service/live/subscription.h"
#include "node/service/live/tail.h"

#include <sys/queue.h>

enum {
    GS_SINGLE_CHANGES_MAX = 100,  /* changes of an aggregate that come one by one to who wants its operations */
    GS_ORDERED_CHANGES_MAX = 16,  /* with a backlog of so many, only neighbouring changes are merged */
    GS_PAST_RECORDS_READ = 200000 /* that a pattern scans from before `recent`; beyond, states are sent anew */
};

struct gs_client {
    struct gs_client *next, **link;       /* of the hub */
    const struct gs_principal *principal; /* borrowed */
    struct gs_account *account;           /* of a player, or NULL; borrowed, and set by the owner */
    struct gs_subscription *subscriptions;
    struct gs_subscription *turn; /* whose it is next; NULL: the first one's */
    uint32_t subscription_count, selector_count;
    struct gs_buffer replies; /* whole messages, each with a NUL after it */
    size_t replied;           /* bytes of them that were handed out */
    enum gs_client_wait {
        GS_WAITS_NOT,
        GS_WAITS_A_MOMENT, /* there is something, but not yet */
        GS_WAITS_FOR_REGIONS
    } waits;
    TAILQ_ENTRY(gs_client) of_waiters; /* unless it is GS_WAITS_NOT */
    void *owner;                       /* whoever called gs_hub_join */
};

struct gs_hub {
    struct gs_tail tail;
    struct gs_journal journal;
    struct gs_recent recent;       /* the newest version of each aggregate that has changed in the log */
    struct gs_recent unlogged;     /* volatile and repaired aggregates; the same secret */
    uint64_t run;                  /* random, not 0: identifies the time in which `unlogged` has missed nothing */
    uint64_t generation;           /* of the store, when the run began */
    struct gs_cursor *scratch;     /* owned; for use within one call */
    struct gs_place *head;         /* the end of what was read */
    struct gs_selector **watchers; /* chains by hash */
    uint32_t watcher_count;
    struct gs_client *clients;
    uint32_t client_count;
    struct gs_hub_views *views; /* views.c */
    uint64_t turns;
    uint64_t turn_news; /* gs_news_count before the last successful turn read the end of the log */
    bool idle;          /* there were no clients: what was written meanwhile need not be read */
    TAILQ_HEAD(, gs_client) waiters[GS_WAITS_FOR_REGIONS + 1]; /* by what they wait for; the hub must not be moved */
    uint32_t waiting;                                          /* clients */
    uint64_t woken_ms;                                         /* when those were woken last */
    uint32_t distant;                  /* clients that wait for other regions: woken rarely, and only after news */
    uint64_t distant_ms, distant_news; /* when that was, and after how many of them */
    uint64_t read_ms;                  /* when a turn last read a record */
    uint64_t hurried_ms;               /* when the index was asked for last */
    uint64_t hurried_for;              /* up to this record */
    void (*wake)(void *owner);         /* the client has something to read now; may be called again and again */
};

/* `wake`, gateway and region are borrowed. GS_ENOMEM. */
int gs_hub_open(struct gs_hub *hub, struct gs_gateway *gateway, const char *region, void (*wake)(void *owner));
void gs_hub_close(struct gs_hub *hub); /* there are no clients any more */

/* Borrows the principal. NULL when out of memory. */
struct gs_client *gs_hub_join(struct gs_hub *hub, const struct gs_principal *principal, void *owner);
void gs_hub_leave(struct gs_hub *hub, struct gs_client *client);

/* Converts a client's message to a canonical value. Any thread may call it. */
int gs_hub_parse(struct gs_slice message, bool packed, struct gs_buffer *out, struct gs_problem *problem);
/* Handles a message, which is MessagePack if `packed`; an invalid one gets an error message. Unless NULL, `limited` is
 * the error with which a `subscribe` is rejected. GS_ENOMEM: end the connection. */
int gs_hub_hear(struct gs_hub *hub, struct gs_client *client, struct gs_slice message, bool packed,
                const struct gs_problem *limited);

/* Borrows another principal. Queues `notice`, then ends each live query that the principal could not begin, with an
 * error message. GS_ENOMEM: end the connection. */
int gs_client_renew(struct gs_client *client, const struct gs_principal *principal, struct gs_slice notice);

/* Reads what has been written; wakes whom it concerns. After how many milliseconds it has to be called again; 0: after
 * the next news. */
uint32_t gs_hub_turn(struct gs_hub *hub);

/* Writes the client's next message. 1: there is one; 0: there is none now, `wake` tells of the next. Else an error:
 * the connection has to end, and its client resumes. */
int gs_hub_next(struct gs_hub *hub, struct gs_client *client, struct gs_buffer *out);

/* The subscription may have something to send from here on, and its client is woken. */
void gs_hub_fall_behind(struct gs_hub *hub, struct gs_subscription *subscription);

/* Is there something that gs_hub_next may say? */
bool gs_client_has_more(const struct gs_client *client);

/* Adds a message of one's own. */
void gs_client_reply(struct gs_client *client, const struct gs_buffer *message);

#endif
