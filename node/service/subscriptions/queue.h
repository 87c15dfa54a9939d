/* One subscription of this region, in memory. For this folder.
 *
 * All that it is stands in the log: a gs.subscription aggregate of its name, with a member for each region that has it.
 * Memory is made of that, and of the events that it names. Whenever an answer would say more than is stored, it is
 * stored first; when that fails, memory is dropped and made anew. So there is nothing to undo. */
#ifndef GS_NODE_SUBSCRIPTIONS_QUEUE_H
#define GS_NODE_SUBSCRIPTIONS_QUEUE_H

#include "node/history/past.h"
#include "node/history/pool.h"
#include "node/runtime/gateway/gateway.h"
#include "node/service/subscriptions/backlog.h"
#include "node/service/subscriptions/paused.h"
#include "node/service/subscriptions/reach.h"
#include "node/service/subscriptions/settings.h"
#include "node/service/subscriptions/shelf.h"
#include "node/service/subscriptions/statement.h"

#include <pthread.h>

enum { GS_QUEUE_SECRET_SIZE = 16 };

/* What is not done yet, as /metrics shows it. */
struct gs_queue_lag {
    uint64_t events;
    uint64_t since_ms; /* the oldest of them; 0: there is none */
    bool more;         /* the log goes on behind those that were counted */
};

struct gs_queue {
    struct gs_queue *next; /* these are the registry's, under its lock (registry.h) */
    uint32_t users;
    struct gs_queue_shown {
        bool ours;
        struct gs_queue_lag lag;
        uint32_t leased, parked;
        uint64_t gone;
        uint64_t parked_since_ms, retention_ms;
    } shown; /* for /metrics */

    pthread_mutex_t lock; /* for all that follows */
    char name[GS_ID_BYTES_MAX + 1];
    struct gs_gateway *gateway;           /* borrowed */
    const char *region;                   /* borrowed */
    struct gs_shelf *shelf;               /* borrowed */
    uint8_t secret[GS_QUEUE_SECRET_SIZE]; /* nobody can choose aggregates that hold each other up */
    bool loaded;
    uint64_t generation;  /* of the store that positions are of */
    bool ours;            /* else it is another region's, and becomes ours with the first thing that is stored */
    bool written;         /* this process has stored the region's member since it was loaded */
    uint64_t loaded_hash; /* of that member, when it was loaded */
    struct gs_arena arena;
    struct gs_queue_settings settings; /* in the arena */
    struct gs_reach reach;
    struct gs_paused paused;
    struct gs_work work;
    uint64_t stored_position;      /* of `reach` */
    struct gs_backlog_count ahead; /* from `reach` on */
    uint64_t floor;                /* retention has removed none of its events behind this position, as last seen */
    uint64_t parked_since_ms;      /* when the oldest parked event was written, as last seen; 0: there is none */
    struct gs_queue_lag lag;       /* as last seen */
    struct {                       /* when a worker last found nothing */
        uint64_t news;             /* that had been told (node/runtime/gateway/news.h) */
        uint64_t due_ms;           /* when something under way is due */
        uint64_t until_ms;         /* who only waits does not look again before */
        bool was;
    } quiet;

    /* While somebody looks at the log (gs_queue_look). */
    struct gs_past past;      /* without a reader, nobody does */
    struct gs_shelved *cache; /* taken from `shelf`, or NULL */
    struct gs_command *names;
    struct gs_cursor_log log; /* its id stays known */
    uint64_t read_generation; /* of the store, before the reader was borrowed */
    uint64_t indexed, last;
};

/* NULL when out of memory. */
struct gs_queue *gs_queue_new(struct gs_gateway *gateway, const char *region, struct gs_shelf *shelf,
                              struct gs_slice name);
void gs_queue_free(struct gs_queue *queue);

/* Begins a look at the log, up to what was stored when it was asked for. Errors as gs_history_borrow. */
int gs_queue_look(struct gs_queue *queue);
/* The same without waiting: the newest events may not be seen yet (`last` is more than `indexed`). */
int gs_queue_glance(struct gs_queue *queue);
/* A record of the log, borrowed until the next call or gs_queue_rest. Errors as gs_past_record_load. */
int gs_queue_record(struct gs_queue *queue, uint64_t position, struct gs_past_record **ret_record);
void gs_queue_rest(struct gs_queue *queue);

/* Makes memory of what is stored, unless it is. GS_ENOTFOUND: no region has such a subscription. Where this one has
 * none, it is the one of the region that wrote last, and goes on where that one stands (regions.h); or GS_ENOTFOUND
 * after a deletion with `forget=true`. */
int gs_queue_load(struct gs_queue *queue);
void gs_queue_forget(struct gs_queue *queue);
/* Reads the subscription's aggregate into `document`, from which `*ret_state` borrows. GS_ENOTFOUND, or errors of the
 * gateway; the state is then empty. */
int gs_queue_read_state(const struct gs_queue *queue, struct gs_buffer *document, struct gs_slice *ret_state);

enum gs_queue_part {
    GS_QUEUE_PLACE = 0,
    GS_QUEUE_ALL = 1,
    GS_QUEUE_NOTHING = 2,  /* the subscription is deleted */
    GS_QUEUE_FORGOTTEN = 3 /* it is deleted, and does not continue from another region's position */
};
/* Stores it in the name of `actor`, and waits. An error (`problem` has words for it, if its code is not 0): memory is
 * forgotten. */
int gs_queue_store(struct gs_queue *queue, enum gs_queue_part part, struct gs_slice actor, struct gs_problem *problem);

/* Reads on to the next event that concerns the subscription, which is borrowed until the next look at a record. 0;
 * GS_ENOTFOUND: there is none yet; GS_EBUSY: none so far, ask again. */
int gs_queue_next(struct gs_queue *queue, struct gs_past_record **ret_record);
/* That event is under way now. GS_ENOMEM. */
int gs_queue_meet(struct gs_queue *queue, const struct gs_past_record *record);
/* Where an event that is known by name is, and what it changed. GS_ENOTFOUND: the log no longer has it. */
int gs_queue_describe(struct gs_queue *queue, struct gs_under_way *item);

/* Counts on. Its lag is what is not done, parked events apart. What the log no longer has counts in `gone`. */
int gs_queue_count(struct gs_queue *queue);

#endif
