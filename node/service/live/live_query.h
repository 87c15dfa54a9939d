/* A live query: the changes that a client has requested, and the progress of their delivery.
 *
 *     {"id":"s1","aggregates":[{"type":"player","id":"ada"},{"type":"guild","id":"*"},{"type":"world","prefix":"eu-"}],
 *      "content":"state"|"changes"|"none"|"versions","fields":["/hp"],"show":["/hp"],"since":"CURSOR"|"now"}
 *
 * A query that is up to date uses a few hundred bytes. A query that is behind also stores the position from which it
 * must catch up, and the versions that it has sent since. */
#ifndef GS_NODE_SERVICE_LIVE_LIVE_QUERY_H
#define GS_NODE_SERVICE_LIVE_LIVE_QUERY_H

#include "node/auth/auth.h"
#include "node/model/access_loss.h"
#include "node/runtime/gateway/cursor.h"
#include "node/service/live/progress.h"
#include "node/service/request/fields.h"

enum {
    GS_LIVE_QUERY_ID_MAX = 64,
    GS_LIVE_QUERY_AGGREGATES_MAX = 1000, /* the limit for all live queries of one client together */
    GS_LIVE_QUERY_FIELDS_MAX = 64,
    GS_LIVE_QUERIES_MAX = 64 /* the limit for one client */
};

enum gs_live_query_content { GS_CONTENT_STATE, GS_CONTENT_CHANGES, GS_CONTENT_NONE, GS_CONTENT_VERSIONS };

/* One element of a live query's "aggregates" array. */
struct gs_selector {
    struct gs_selector *next, **link; /* the links in a hash chain of gs_hub.watchers */
    struct gs_live_query *query;
    uint64_t hash;
    struct gs_slice type;
    struct gs_slice id; /* the id, or its prefix if `is_prefix` is true */
    bool is_prefix;
    struct gs_follow *follow; /* a reference while the loop publishes views for this selector, or NULL */
    /* The remaining members are used only in a player's query (players.h). If several selectors name one aggregate,
     * only the first uses them. */
    /* the point at which the player lost read access to the aggregate, in the query's arena; or NULL */
    struct gs_access_loss *loss;
    uint64_t sent_state; /* a hash of the ETag of the volatile state that was sent last */
    /* the first new version of the type's schema against which the player's access is not yet checked, or 0 */
    uint64_t schema_version;
};

/* A reference-counted position in the feed, which many live queries can share. */
struct gs_live_position {
    uint32_t references;
    uint64_t tick;     /* the position among the changes that are not in the log, such as volatile ones (recent.h) */
    uint64_t position; /* the position of the next log record */
    size_t length;
    char cursor[];
};
/* Returns a position with one reference. */
struct gs_live_position *gs_live_position_new(uint64_t tick, uint64_t position, struct gs_slice cursor);
struct gs_live_position *gs_live_position_retain(struct gs_live_position *place);
void gs_live_position_release(struct gs_live_position *place); /* NULL is allowed */

/* The aggregate versions that a live query has sent to its client, keyed by the hash of the aggregate's name.
 * Zero-initialize the table, and free it with gs_shown_close. */
struct gs_shown {
    struct gs_shown_item {
        uint64_t hash; /* 0 marks a free slot */
        uint64_t version;
        /* The number of the merge window in which the aggregate was sent or examined, or 0. A merge window is a range
         * of the log in which an aggregate's changes are sent as one (progress.h). */
        uint32_t window;
        /* an earlier connection has sent all of the aggregate's events in the log range that `window` identifies */
        bool covers_window;
    } * items;
    uint32_t capacity, count;
};
void gs_shown_put(struct gs_shown *shown, const struct gs_shown_item *item);
/* Returns the item with this hash, or NULL. The item is valid until the next gs_shown_put. */
const struct gs_shown_item *gs_shown_find(const struct gs_shown *shown, uint64_t hash);
void gs_shown_close(struct gs_shown *shown);

enum gs_live_query_step {
    GS_STEP_WAIT,     /* the query waits until the region has the events that `since` covers */
    GS_STEP_RESET,    /* the query must send a "reset" message, and then the current states */
    GS_STEP_SNAPSHOT, /* the query is sending the current states, page by page */
    GS_STEP_FOLLOW
};

struct gs_live_query {
    struct gs_live_query *next; /* the client's next live query */
    struct gs_client *client;
    struct gs_arena arena; /* holds the parsed request */
    char id[GS_LIVE_QUERY_ID_MAX + 1];
    enum gs_live_query_content content;
    struct gs_selector *selectors;
    struct gs_selector **by_hash; /* the selectors, sorted by hash */
    uint32_t selector_count;
    uint64_t hash_bits; /* the union of the selectors' gs_hash_bit, which rules out most changes quickly */
    bool has_patterns;
    struct gs_slice *fields;
    uint32_t field_count;
    struct gs_fields show;
    /* A hash of `show` and of whether the client is a player. Queries with equal hashes can share cached messages. It
     * is 0 for a game server's query without `show`. */
    uint64_t show_hash;
    uint64_t fingerprint; /* a hash of all options that select changes, which is the same in every region */
    enum gs_live_query_step step;
    bool is_player; /* the client is a player; the next seven members track its read access (players.h) */
    bool is_admitted;
    bool is_revoked;
    bool has_erased;
    bool has_loss;
    bool ends_at_position;
    /* the number of selectors whose pending volatile change has been handled, while a loss of access ends the query */
    uint32_t flushed;
    uint32_t rule_changes;
    struct gs_cursor *since; /* the cursor to resume from, during GS_STEP_WAIT; owned */
    /* during GS_STEP_WAIT, the iteration of the stream loop (hub.h) that found `since` beyond the log's end, or 0 */
    uint64_t doubted_iteration;
    /* the iteration in which the query resumed from another region's cursor, or 0; older views can lack what it knows
     */
    uint64_t moved_iteration;
    bool from_now; /* the client sent "since":"now", so the first snapshot has a cursor but no states */
    /* The node's count of change notifications (gs_news_count) when the client subscribed, or when the player lost
     * access to a volatile aggregate. It is used to find where the log ended at that moment. */
    uint64_t now_news;
    /* the last log record before a `from_now` query starts, or before an `ends_at_position` query ends; 0 if unknown */
    uint64_t now_position;
    const char *reason; /* the reason for GS_STEP_RESET */
    bool behind;        /* the query may have unsent changes */
    bool resumed;       /* the query began at a cursor, and has not caught up since */
    bool has_volatile;  /* the client may hold volatile states */
    /* volatile changes were missed, so the query is reset once it has sent the log up to `round_end` */
    bool volatile_is_stale;
    uint64_t served_iteration; /* the hub's iteration in which the query last fell behind or sent a message */
    uint32_t unindexed;    /* the changes since it last caught up that needed a lookup in the store (gs_scan_index) */
    uint32_t events_begun; /* the number of events of which at least one change was sent */
    gs_origin last_origin; /* the origin of the last event that `events_begun` has counted */
    uint64_t last_seq;     /* the sequence number of the last event that `events_begun` has counted */
    /* The log position at which a query that is catching up next sends its pending volatile changes, so that a busy log
     * cannot delay them forever. It is 0 until catching up begins. */
    uint64_t round_end;
    /* changes that are not in the log are sent first if their sequence number (tick, recent.h) is at most this */
    uint64_t unlogged_due;
    struct gs_live_position
        *place; /* where the query fell behind; NULL once the next three members track its progress */
    struct gs_live_progress progress; /* the part of the log that was sent */
    /* the sequence number (tick, recent.h) up to which the changes that are not in the log were sent */
    uint64_t unlogged_tick;
    struct gs_shown shown; /* the aggregate versions that were sent to the client */
    /* the last iteration of the stream loop (hub.h) in which the client may have got ahead of the loop's log position,
     * or 0 */
    uint64_t shown_iteration;
    /* the first log record that is certainly newer than all states sent to the client, or 0 if not yet known */
    uint64_t shown_end;
    uint32_t page_selector;               /* during GS_STEP_SNAPSHOT, the selector whose states are being sent */
    char page_after[GS_ID_BYTES_MAX + 1]; /* the last id of the snapshot's previous page */
};

/* Parses the value of "subscribe" into a live query that the caller owns. Returns GS_EFORBIDDEN if the principal lacks
 * a permission, or GS_EINVAL with the invalid field in `problem`. */
int gs_live_query_read(struct gs_slice value, const struct gs_principal *principal, struct gs_live_query **ret_query,
                       struct gs_problem *problem);
/* Checks that the scopes and aggregate patterns of `principal` permit an existing query. Returns 0 or GS_EFORBIDDEN. */
int gs_live_query_authorize(const struct gs_live_query *query, const struct gs_principal *principal,
                            struct gs_problem *problem);
void gs_live_query_free(struct gs_live_query *query);

/* Returns true if the query may send whole states to this client, whether as its normal content or in place of a long
 * backlog of changes. */
bool gs_live_query_takes_states(const struct gs_live_query *query, const struct gs_principal *principal);

bool gs_selector_matches(const struct gs_selector *selector, struct gs_slice type, struct gs_slice id);
static inline uint64_t gs_hash_bit(uint64_t hash) {
    return UINT64_C(1) << (hash >> 58);
}

/* Sorts the selectors by hash for gs_live_query_wants. Call it after their hashes have been set. */
void gs_live_query_sort_selectors(struct gs_live_query *query);
/* Returns true if a selector names the aggregate, and the client may see it. The hashes are those of gs_recent_hash. */
bool gs_live_query_wants(const struct gs_live_query *query, uint64_t hash, uint64_t type_hash, struct gs_slice type,
                         struct gs_slice id);

/* Returns true if the query may merge any number of an aggregate's pending changes into one message. Other queries send
 * each change separately, unless there are very many. */
static inline bool gs_live_query_merges_all(const struct gs_live_query *query) {
    return query->content == GS_CONTENT_STATE || query->content == GS_CONTENT_VERSIONS;
}

static inline struct gs_view_fields gs_live_query_view_fields(const struct gs_live_query *query) {
    return (struct gs_view_fields){.paths = query->show.paths, .count = query->show.count};
}

/* Records that the client may have received events that the stream loop (hub.h) has not read from the log yet.
 * `iteration` is the loop's current iteration. */
static inline void gs_live_query_note_ahead(struct gs_live_query *query, uint64_t iteration) {
    query->shown_iteration = iteration;
    query->shown_end = 0;
}

#endif
