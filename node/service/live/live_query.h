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
    /* The remaining members are for players (players.h). Only the first selector that names an aggregate uses them. */
    struct gs_access_loss *loss; /* the reported loss of read access, in the query's arena; or NULL */
    uint64_t sent_state;         /* a hash of the ETag of the volatile state that was sent last */
    uint64_t schema_version;     /* the schema's version at the first unreviewed change of the rules, or 0 */
};

/* A reference-counted position in the feed, which many live queries can share. */
struct gs_live_position {
    uint32_t references;
    uint64_t tick;     /* the position among the hub's unlogged changes (recent.h) */
    uint64_t position; /* the next record */
    size_t length;
    char cursor[];
};
/* Returns a position with one reference, or NULL when out of memory. */
struct gs_live_position *gs_live_position_new(uint64_t tick, uint64_t position, struct gs_slice cursor);
struct gs_live_position *gs_live_position_retain(struct gs_live_position *place);
void gs_live_position_release(struct gs_live_position *place); /* NULL is allowed */

/* The versions that were sent, keyed by the hash of the aggregate's name. Zero-initialize the table, and free it with
 * gs_shown_close. */
struct gs_shown {
    struct gs_shown_item {
        uint64_t hash; /* 0 marks a free slot */
        uint64_t version;
        uint32_t window;    /* the merge window in which it was sent or examined (progress.h); 0: none */
        bool covers_window; /* an earlier connection has sent all its events in that window */
    } * items;
    uint32_t capacity, count;
};
int gs_shown_put(struct gs_shown *shown, const struct gs_shown_item *item); /* returns 0 or GS_ENOMEM */
/* The result is borrowed until the next put; NULL: there is none. */
const struct gs_shown_item *gs_shown_find(const struct gs_shown *shown, uint64_t hash);
void gs_shown_close(struct gs_shown *shown);

enum gs_live_query_step {
    GS_STEP_WAIT,     /* the query waits until the region has the events that `since` covers */
    GS_STEP_RESET,    /* a "reset" is due, then a snapshot */
    GS_STEP_SNAPSHOT, /* pages of states are due */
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
    uint64_t show_hash;   /* equal for queries that get the same texts; 0 for a server without `show` */
    uint64_t fingerprint; /* a hash of all options that select changes, which is the same in every region */
    enum gs_live_query_step step;
    bool is_player; /* players.h explains the next seven members */
    bool is_admitted;
    bool is_revoked;
    bool has_erased;
    bool has_loss;
    bool ends_at_position;
    uint32_t flushed; /* the number of selectors whose last volatile change was sent before the query ends */
    uint32_t rule_changes;
    struct gs_cursor *since;    /* the cursor to resume from, during GS_STEP_WAIT; owned */
    uint64_t doubted_iteration; /* during GS_STEP_WAIT, the hub iteration in which `since` was beyond the log, or 0 */
    bool from_now;              /* its first snapshot has a cursor, and no items */
    /* The notification count at the request (with `from_now`), or at a loss of access to a volatile aggregate. */
    uint64_t now_news;
    uint64_t now_position;  /* the end of the log in the first hub iteration after `now_news`, or 0 if unknown */
    const char *reason;     /* the reason for GS_STEP_RESET */
    bool behind;            /* the query may have unsent changes */
    bool resumed;           /* the query began at a cursor, and has not caught up since */
    bool has_volatile;      /* the client may hold volatile states */
    bool volatile_is_stale; /* changes of those states were missed, so a reset is due after this round */
    uint32_t events_begun;  /* the number of events of which at least one change was sent */
    gs_origin last_origin;  /* the origin of the last such event */
    uint64_t last_seq;      /* the sequence number of the last such event */
    uint64_t round_end;     /* the first record after the current round (catch_up.c); 0: none has begun */
    uint64_t unlogged_due;  /* unlogged changes up to this tick are sent before all others */
    struct gs_live_position
        *place; /* where the query fell behind; NULL once the next three members track its progress */
    struct gs_live_progress progress;     /* the part of the log that was sent */
    uint64_t unlogged_tick;               /* unlogged changes up to this tick were sent */
    struct gs_shown shown;                /* the versions that were sent */
    uint64_t shown_iteration;             /* the hub iteration in which states were sent or `since` was reached, or 0 */
    uint64_t shown_end;                   /* the first record that those states cannot include, or 0 if not yet known */
    uint32_t page_selector;               /* during GS_STEP_SNAPSHOT, the selector whose states are being sent */
    char page_after[GS_ID_BYTES_MAX + 1]; /* the last id of the snapshot's previous page */
};

/* Parses the value of "subscribe" into a live query that the caller owns. Returns GS_EFORBIDDEN if the principal lacks
 * a permission, or GS_EINVAL with the invalid field in `problem`. */
int gs_live_query_read(struct gs_slice value, const struct gs_principal *principal, struct gs_live_query **ret_query,
                       struct gs_problem *problem);
/* Checks the scopes and patterns of another principal, as gs_live_query_read does: GS_EFORBIDDEN. */
int gs_live_query_authorize(const struct gs_live_query *query, const struct gs_principal *principal,
                            struct gs_problem *problem);
void gs_live_query_free(struct gs_live_query *query);

/* Returns false if the query never sends a state, not even to replace many changes. */
bool gs_live_query_takes_states(const struct gs_live_query *query, const struct gs_principal *principal);

bool gs_selector_matches(const struct gs_selector *selector, struct gs_slice type, struct gs_slice id);
static inline uint64_t gs_hash_bit(uint64_t hash) {
    return UINT64_C(1) << (hash >> 58);
}

/* To be called when the selectors have their hashes, before gs_live_query_wants. */
void gs_live_query_sort_selectors(struct gs_live_query *query);
/* Returns true if a selector names the aggregate, and the client may see it. The hashes are those of gs_recent_hash. */
bool gs_live_query_wants(const struct gs_live_query *query, uint64_t hash, uint64_t type_hash, struct gs_slice type,
                         struct gs_slice id);

/* Returns false if the query sends an aggregate's changes separately, unless there are very many. */
static inline bool gs_live_query_merges_all(const struct gs_live_query *query) {
    return query->content == GS_CONTENT_STATE || query->content == GS_CONTENT_VERSIONS;
}

static inline struct gs_view_fields gs_live_query_view_fields(const struct gs_live_query *query) {
    return (struct gs_view_fields){.paths = query->show.paths, .count = query->show.count};
}

/* Records that, in the given hub iteration, the client may have received events that the hub has not read from the log
 * yet. */
static inline void gs_live_query_note_ahead(struct gs_live_query *query, uint64_t iteration) {
    query->shown_iteration = iteration;
    query->shown_end = 0;
}

#endif
