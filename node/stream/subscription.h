/* What a client has asked to hear of, and how far it has heard.
 *
 *     {"id":"s1","aggregates":[{"type":"player","id":"ada"},{"type":"guild","id":"*"},{"type":"world","prefix":"eu-"}],
 *      "content":"state"|"changes"|"none"|"versions","fields":["/hp"],"since":"CURSOR"|"now"}
 *
 * A subscription that has heard everything costs a few hundred bytes. One that has not remembers the place from which
 * it has to catch up, and, while it does so, the versions that it has been shown since. */
#ifndef GS_NODE_STREAM_SUBSCRIPTION_H
#define GS_NODE_STREAM_SUBSCRIPTION_H

#include "node/auth/auth.h"
#include "node/serve/cursor.h"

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
};

/* A place in the feed, which many subscriptions may stand at. */
struct gs_place {
    uint32_t references;
    uint64_t tick;     /* recent.h */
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
    } * items;
    uint32_t capacity, count;
};
int gs_shown_put(struct gs_shown *shown, uint64_t hash, uint64_t version);             /* GS_ENOMEM */
bool gs_shown_get(const struct gs_shown *shown, uint64_t hash, uint64_t *ret_version); /* false: none */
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
    uint32_t selector_count;
    struct gs_slice *fields;
    uint32_t field_count;
    enum gs_subscription_step step;
    struct gs_cursor *since; /* owned; until it has caught up: what it stands for need not be shown again */
    struct gs_slice since_text;
    bool from_now;                        /* its first snapshot has a cursor, and no items */
    const char *reason;                   /* RESET: why */
    bool behind;                          /* there may be something that it has not heard */
    struct gs_place *place;               /* while it is behind: all before it was shown … */
    uint64_t progress;                    /* … and all that changed last up to this tick … */
    struct gs_shown shown;                /* … and these versions */
    uint64_t shown_turn;                  /* the hub's, at which states were shown, or `since` reached; or 0 … */
    uint64_t shown_end;                   /* … and the first record that they surely do not show; 0: not known yet */
    uint32_t page_selector;               /* SNAPSHOT: the selector that is shown, … */
    char page_after[GS_ID_BYTES_MAX + 1]; /* … and the last id of the page before */
};

/* Reads what stands after "subscribe". The client's rights are checked: GS_HTTP_EFORBIDDEN. GS_EINVAL with the field.
 * `ret_subscription` is owned by the caller. */
int gs_subscription_read(struct gs_slice value, const struct gs_principal *principal,
                         struct gs_subscription **ret_subscription, struct gs_problem *problem);
void gs_subscription_free(struct gs_subscription *subscription);

/* False: it is never sent a state, not even in place of many changes. */
bool gs_subscription_takes_states(const struct gs_subscription *subscription, const struct gs_principal *principal);

bool gs_selector_matches(const struct gs_selector *selector, struct gs_slice type, struct gs_slice id);
bool gs_subscription_matches(const struct gs_subscription *subscription, struct gs_slice type, struct gs_slice id);

#endif
