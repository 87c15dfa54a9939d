/* The in-memory state of one subscription in this region. This header is private to its folder.
 *
 * The durable state is a gs.subscription aggregate with one member for each region that has the subscription. The
 * in-memory state is derived from that aggregate and the events that it names. Changes are stored before a response
 * reports them. If storing fails, the in-memory state is discarded and reloaded, so nothing has to be undone. */
#ifndef GS_NODE_SUBSCRIPTIONS_QUEUE_H
#define GS_NODE_SUBSCRIPTIONS_QUEUE_H

#include "node/history/event_cursor.h"
#include "node/history/pool.h"
#include "node/runtime/gateway/gateway.h"
#include "node/service/subscriptions/paused.h"
#include "node/service/subscriptions/reach.h"
#include "node/service/subscriptions/settings.h"
#include "node/service/subscriptions/shelf.h"
#include "node/service/subscriptions/statement.h"

#include <pthread.h>

enum { GS_QUEUE_SECRET_SIZE = 16 };

/* The unacknowledged events, as /metrics reports them. */
struct gs_queue_lag {
    uint64_t events;
    uint64_t since_ms;                    /* when the oldest unacknowledged event was written, or 0 if there is none */
    bool more;                            /* the log has further records that were not counted */
    bool is_held;                         /* the next unread event waits for other regions to store it */
    uint64_t held_ms;                     /* for how long it had waited */
    char awaited[GS_REGION_NAME_MAX + 1]; /* a region for which it waits */
};

struct gs_queue {
    struct gs_queue *next; /* the registry's lock guards `next`, `users` and `shown` (registry.h) */
    uint32_t users;
    struct gs_queue_shown {
        bool ours;
        struct gs_queue_lag lag;
        uint32_t leased, parked;
        uint64_t gone, gap;
        uint64_t stopped_ms, refused_ms; /* when the gap was found, and when it last made a `take` fail */
        char source[GS_REGION_NAME_MAX + 1];
        uint64_t parked_since_ms, retention_ms;
    } shown; /* a copy of the figures that /metrics reports */

    pthread_mutex_t lock; /* guards all following members */
    char name[GS_ID_BYTES_MAX + 1];
    struct gs_gateway *gateway; /* borrowed */
    const char *region;         /* borrowed */
    struct gs_shelf *shelf;     /* borrowed */
    /* the key for hashing aggregate names, so that clients cannot choose colliding ids whose events delay each other */
    uint8_t secret[GS_QUEUE_SECRET_SIZE];
    bool loaded;
    uint64_t generation; /* gs_history_generation before it was loaded */
    /* false if the subscription was loaded from another region's data, and this region has not stored its own yet */
    bool ours;
    bool written;  /* this process has stored the subscription since it loaded it */
    bool is_stale; /* the stored state names another shard's events (foreign.h), or lacks a new origin (losses.h) */
    uint64_t loaded_hash; /* the hash of this region's stored data of the subscription when it was loaded */
    struct gs_arena arena;
    struct gs_queue_settings settings; /* in the arena */
    struct gs_reach reach;
    struct gs_paused paused;
    struct gs_work work;
    uint64_t stored_position, stored_ms; /* the read position when the subscription was last stored, and that time */
    struct {                             /* counts the matching events that the subscription has not read yet */
        uint64_t position, event;        /* the log record, and the event in it, at which counting continues */
        uint64_t events;
    } ahead;
    uint64_t refused_ms;                 /* as in `shown` */
    char source[GS_REGION_NAME_MAX + 1]; /* the region that most likely has the events of a gap, or "" */
    uint64_t floor;                /* at the last check, retention had removed no matching event after this position */
    uint64_t parked_since_ms;      /* when the oldest parked event was written, as last seen; 0: there is none */
    struct gs_queue_lag lag;       /* the unacknowledged events, as gs_queue_count last counted them */
    struct {                       /* the state when a worker last found no events */
        uint64_t news;             /* the count of change notifications (node/runtime/gateway/news.h) */
        uint64_t due_ms;           /* when an unacknowledged event may next become deliverable */
        uint64_t until_ms;         /* waiting workers do not scan again before this time */
        struct gs_event_name held; /* the last event that was found to wait for other regions */
        uint64_t held_since_ms;
        bool is_held; /* that event is still the next one */
        bool was;
    } quiet;
    struct {              /* the state of the current `take` (expiries.h) */
        bool is_current;  /* its read transaction includes every event that was stored before it began */
        bool has_dropped; /* it has removed a void event */
    } expiries;
    uint64_t scan_end_ms; /* monotonic; when the current scan must pause */

    /* The remaining members are valid during a read transaction (gs_queue_begin_read). */
    struct gs_past past;      /* the context for reading history; past.reader is NULL outside a transaction */
    struct gs_shelved *cache; /* the cache of decoded log records, taken from `shelf`; or NULL */
    struct gs_event_cursor cursor;
    struct gs_command *names;
    struct gs_cursor_log log; /* identifies this region's log in cursors; its id stays valid after the transaction */
    uint64_t indexed, last;
};

struct gs_queue *gs_queue_new(struct gs_gateway *gateway, const char *region, struct gs_shelf *shelf,
                              struct gs_slice name);
void gs_queue_free(struct gs_queue *queue);

/* Begins a read transaction that includes everything stored before the call. Returns the errors of
 * gs_history_borrow. */
int gs_queue_begin_read(struct gs_queue *queue);
/* Begins a read transaction without waiting for the log's index to catch up. If queue->last then exceeds
 * queue->indexed, the newest events are not visible yet. */
int gs_queue_begin_read_now(struct gs_queue *queue);
/* These move queue->cursor like gs_event_cursor_seek and gs_event_cursor_find, and request a repair of damage. */
int gs_queue_seek(struct gs_queue *queue, uint64_t position, uint32_t number);
int gs_queue_find(struct gs_queue *queue, const gs_origin *origin, uint64_t seq);
/* Appends the event at queue->cursor as the feed shows it to `who`. */
int gs_queue_write_event(const struct gs_queue *queue, const struct gs_principal *who, struct gs_buffer *out);
void gs_queue_end_read(struct gs_queue *queue);

/* Loads the stored state, unless it is already loaded. If this region does not have the subscription, it continues from
 * the state of the region that wrote last (regions.h). Returns GS_ENOTFOUND if no region has the subscription, or after
 * a deletion with `forget=true`. */
int gs_queue_load(struct gs_queue *queue);
void gs_queue_unload(struct gs_queue *queue);
/* Reads the aggregate that stores the subscription into `document`, and points `*ret_state` to its state. On failure,
 * returns GS_ENOTFOUND or the error of the read, and the state is empty. */
int gs_queue_read_state(const struct gs_queue *queue, struct gs_buffer *document, struct gs_slice *ret_state);

enum gs_queue_part {
    GS_QUEUE_PLACE = 0,
    GS_QUEUE_ALL = 1,
    GS_QUEUE_NOTHING = 2, /* the subscription is deleted */
    /* the subscription is deleted; if it is created again, it does not continue from another region's position */
    GS_QUEUE_FORGOTTEN = 3
};
/* Stores the subscription on behalf of `actor`, and waits for the commit. An error discards the in-memory state.
 * Only a deletion may be stored during a gap. `problem` describes the error if its code is not 0. */
int gs_queue_store(struct gs_queue *queue, enum gs_queue_part part, struct gs_slice actor, struct gs_problem *problem);

/* Advances to the next matching event, and leaves queue->cursor there. Returns 0, GS_ENOTFOUND at the end of the log,
 * or GS_EBUSY if the caller must call again to continue the search. */
int gs_queue_next(struct gs_queue *queue);
/* Determines whether the setting `storedIn` holds the event back. It needs a read transaction, and uses the
 * confirmations that had arrived when that began. */
int gs_queue_check_held(struct gs_queue *queue, const gs_origin *origin, uint64_t seq, bool *ret_held);
/* Adds the event that gs_queue_next has found to the events in progress. */
void gs_queue_meet(struct gs_queue *queue);
/* Looks up an event by its id, and fills in its position and the aggregates that it changed. Returns GS_ENOTFOUND if
 * the log no longer has it. */
int gs_queue_describe(struct gs_queue *queue, struct gs_work_item *item);

/* Updates queue->lag, the count of unacknowledged events that are not parked. One call scans the log for a limited
 * time, and sets lag.more if records remain. Missing events are added to reach.gap. */
int gs_queue_count(struct gs_queue *queue);

#endif
