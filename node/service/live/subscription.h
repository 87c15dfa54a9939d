/* What a client has asked to hear of, and how far it has heard.
 *
 *     {"id":"s1","aggregates":[{"type":"player","id":"ada"},{"type":"guild","id":"*"},{"type":"world","prefix":"eu-"}],
 *      "content":"state"|"changes"|"none"|"versions","fields":["/hp"],"show":["/hp"],"since":"CURSOR"|"now"}
 *
 * A subscription that has heard everything costs a few hundred bytes. One that has not remembers the place from which
 * it has to catch up, and, while it does so, the versions that it has been shown since. */
#ifndef GS_NODE_STREAM_SUBSCRIPTION_H
#define GS_NODE_STREAM_SUBSCRIPTION_H

#include "node/auth/auth.h"
#include "node/model/access_loss.h"
#include "node/runtime/gateway/cursor.h"
#include "node/service/live/progress.h"
#include "node/service/request/fields.h"

enum {
    GS_SUBSCRIPTION_ID_MAX = 64,
    GS_SUBSCRIPTION_AGGREGATES_MAX = 1000, /* of one client, over its subscriptions */
    GS_SUBSCRIPTION_FIELDS_MAX = 64,
    GS_SUBSCRIPTIONS_MAX = 64 /* of one client */
};

enum gs_subscription_content { GS_CONTENT_STATE, GS_CONTENT_CHANGES, GS_CONTENT_NONE, GS_CONTENT_VERSIONS };

/* One of "aggregates". */
struct gs_selector {
    struct gs_selector *next, **link; /* in the chain of those who watch the same name (watchers.h) */
    struct gs_subscription *subscription;
    uint64_t hash;
    struct gs_slice type;
    struct gs_slice id; /* or what it begins with */
    bool is_prefix;
    /* For players, in the first selector that names the aggregate (players.h). */
    struct gs_access_loss *loss; /* in the subscription's arena; NULL: none was reported */
    uint64_t sent_state;         /* a hash of the ETag of the volatile state that was sent last */
    uint64_t schema_version;     /* of the first change of the rules that has not been reviewed; 0: none */
};

/* A place in the feed, which many subscriptions may stand at. */
struct gs_place {
    uint32_t references;
    uint64_t tick;     /* of the hub's unlogged changes (recent.h) */
    uint64_t position; /* the next record */
    size_t length;
    char cursor[];
};
/* One reference. NULL when out of memory. */
struct gs_place *gs_place_new(uint64_t tick, uint64_t position, struct gs_slice cursor);
struct gs_place *gs_place_retain(struct gs_place *place);
void gs_place_release(struct gs_place *place); /* NULL is allowed */

/* Versions that were shown, by the hashes of names. Zero-initialise; gs_shown_close. */
struct gs_shown {
    struct gs_shown_item {
        uint64_t hash; /* 0: free */
        uint64_t version;
        uint32_t window;    /* the merge window in which it was sent or examined (progress.h); 0: none */
        bool covers_window; /* an earlier connection has sent all its events in that window */
    } * items;
    uint32_t capacity, count;
};
int gs_shown_put(struct gs_shown *shown, const struct gs_shown_item *item); /* GS_ENOMEM */
/* Borrowed until the next put; NULL: there is none. */
const struct gs_shown_item *gs_shown_find(const struct gs_shown *shown, uint64_t hash);
void gs_shown_close(struct gs_shown *shown);

enum gs_subscription_step {
    GS_STEP_WAIT,     /* until the region has what `since` stands for */
    GS_STEP_RESET,    /* a "reset" is due, then a snapshot */
    GS_STEP_SNAPSHOT, /* pages of states are due */
    GS_STEP_FOLLOW
};

struct gs_subscription {
    struct gs_subscription *next; /* of the same client */
    struct gs_client *client;
    struct gs_arena arena; /* holds what was asked for */
    char id[GS_SUBSCRIPTION_ID_MAX + 1];
    enum gs_subscription_content content;
    struct gs_selector *selectors;
    struct gs_selector **by_hash; /* the same, sorted */
    uint32_t selector_count;
    uint64_t hash_bits; /* gs_hash_bit of each selector: most changes are ruled out by this alone */
    bool has_patterns;
    struct gs_slice *fields;
    uint32_t field_count;
    struct gs_fields show;
    uint64_t show_hash;   /* equal for those who get the same texts; 0 for a server without `show` */
    uint64_t fingerprint; /* of all that decides which changes are sent; the same in every region */
    enum gs_subscription_step step;
    bool is_player; /* players.h has the meaning of the next seven */
    bool is_admitted;
    bool is_revoked;
    bool has_erased;
    bool has_loss;
    bool ends_at_position;
    uint32_t flushed; /* selectors whose last volatile change was sent before the end */
    uint32_t rule_changes;
    struct gs_cursor *since;              /* WAIT: owned */
    uint64_t doubted_turn;                /* WAIT: the hub's turn in which `since` was beyond the log; 0: none */
    bool from_now;                        /* its first snapshot has a cursor, and no items */
    uint64_t now_news;                    /* gs_news_count at the request (from_now), or at a volatile loss */
    uint64_t now_position;                /* the end of the log in the first turn since then; 0: unknown */
    const char *reason;                   /* RESET: why */
    bool behind;                          /* there may be something that it has not heard */
    bool resumed;                         /* it began at a cursor, and has not caught up since */
    bool has_volatile;                    /* the client may hold volatile states … */
    bool volatile_is_stale;               /* … whose changes are unknown: a reset is due after this round */
    uint32_t events_begun;                /* of which a change was sent; the last of them is … */
    gs_origin last_origin;                /* … of this origin … */
    uint64_t last_seq;                    /* … and has this number */
    uint64_t round_end;                   /* the first record after the current round (catch_up.c); 0: none has begun */
    uint64_t unlogged_due;                /* unlogged changes up to this tick go before all others */
    struct gs_place *place;               /* where it fell behind, until it is served; then NULL, and it was sent … */
    struct gs_progress progress;          /* … the log up to here … */
    uint64_t unlogged_tick;               /* … unlogged changes up to this tick … */
    struct gs_shown shown;                /* … and these versions */
    uint64_t shown_turn;                  /* the hub's, at which states were shown, or `since` reached; or 0 … */
    uint64_t shown_end;                   /* … and the first record that they surely do not show; 0: not known yet */
    uint32_t page_selector;               /* SNAPSHOT: the selector that is shown, … */
    char page_after[GS_ID_BYTES_MAX + 1]; /* … and the last id of the page before */
};

/* Reads what stands after "subscribe". The client's rights are checked: GS_EFORBIDDEN. GS_EINVAL with the field.
 * `ret_subscription` is owned by the caller. */
int gs_subscription_read(struct gs_slice value, const struct gs_principal *principal,
                         struct gs_subscription **ret_subscription, struct gs_problem *problem);
/* Checks the scopes and patterns of another principal, as gs_subscription_read does: GS_EFORBIDDEN. */
int gs_subscription_authorize(const struct gs_subscription *subscription, const struct gs_principal *principal,
                              struct gs_problem *problem);
void gs_subscription_free(struct gs_subscription *subscription);

/* False: it is never sent a state, not even in place of many changes. */
bool gs_subscription_takes_states(const struct gs_subscription *subscription, const struct gs_principal *principal);

bool gs_selector_matches(const struct gs_selector *selector, struct gs_slice type, struct gs_slice id);
static inline uint64_t gs_hash_bit(uint64_t hash) {
    return UINT64_C(1) << (hash >> 58);
}

/* To be called when the selectors have their hashes, before gs_subscription_wants. */
void gs_subscription_sort_selectors(struct gs_subscription *subscription);
/* True if a selector names the aggregate, and the client may see it. The hashes are those of gs_recent_hash. */
bool gs_subscription_wants(const struct gs_subscription *subscription, uint64_t hash, uint64_t type_hash,
                           struct gs_slice type, struct gs_slice id);

/* False: the changes of an aggregate come one by one, unless there are very many. */
static inline bool gs_subscription_merges_all(const struct gs_subscription *subscription) {
    return subscription->content == GS_CONTENT_STATE || subscription->content == GS_CONTENT_VERSIONS;
}

static inline struct gs_view_fields gs_subscription_view_fields(const struct gs_subscription *subscription) {
    return (struct gs_view_fields){.paths = subscription->show.paths, .count = subscription->show.count};
}

/* In the hub's turn `turn`, the client may have got events that the hub has not read from the log yet. */
static inline void gs_subscription_note_ahead(struct gs_subscription *subscription, uint64_t turn) {
    subscription->shown_turn = turn;
    subscription->shown_end = 0;
}

#endif
