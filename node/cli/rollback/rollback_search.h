/* Finds the events that `globalstate rollback` cancels, and divides them into independent groups. */
#ifndef GS_NODE_CLI_ROLLBACK_ROLLBACK_SEARCH_H
#define GS_NODE_CLI_ROLLBACK_ROLLBACK_SEARCH_H

#include "node/base/table.h"
#include "node/cli/http_client.h"
#include "node/cli/shards.h"

struct gs_event_filter {
    uint64_t since_ms, until_ms;              /* both are inclusive; UINT64_MAX means no end */
    const char *event_type, *actor, *subject; /* NULL matches any */
    /* Selects the rollbacks with this reason, or all if it is empty. NULL selects the events of clients. */
    const char *taken_back;
    struct gs_slice aggregate; /* "type/id", or empty for all; it excludes `subject` */
    const char *after;         /* the id of an event of the selected type, at which the search ends; may be NULL */
};

struct gs_found_aggregate {
    struct gs_table_entry entry;       /* the key is "type/id" */
    struct gs_found_aggregate *parent; /* of a disjoint-set forest whose trees are the clusters, and then the groups */
    struct gs_event_group *group;      /* only in a root */
    uint32_t cluster;                  /* only in a root; 0 until it is known */
    uint32_t event_count;
    bool is_erased;
    bool is_binding;          /* an event depends on another one here, or an obstacle was found here (gs_found_hold) */
    struct gs_slice obstacle; /* its detail, which is borrowed until gs_found_hold clears it */
    const struct gs_found_event *blocked; /* an event that stays in effect here, or in this root's tree */
    /* The remaining members belong to the thread that cancels the group. */
    uint64_t request; /* the last request of the group that included it */
    bool is_blocked;
    bool is_changed[2]; /* by the rollback, and in its dry run */
};

/* An increment of a counter. */
struct gs_found_amount {
    const struct gs_found_amount *next;
    const struct gs_found_aggregate *aggregate;
    struct gs_slice path;
    int64_t by;
};

struct gs_found_event {
    const char *id;
    uint64_t ms;       /* of its timestamp */
    uint32_t number;   /* from 1, newest first */
    uint32_t cluster;  /* the least `number` in its cluster */
    bool is_timer_run; /* it depends on the event that set its timer */
    bool has_erased_side;
    uint32_t count;
    struct gs_found_aggregate **aggregates;
    const struct gs_found_amount *amounts; /* known only for a match */
    /* The remaining members belong to the thread that cancels the group. */
    bool is_done;
    bool is_held;               /* it has a `failure`, and this round does not try it again */
    uint8_t rounds;             /* in which it was tried */
    char *failure;              /* why the last attempt failed; owned until the pass ends */
    char tag[GS_HTTP_TAG_SIZE]; /* in the first event of a group, of the preview of the whole group; or empty */
};

/* Events that are connected through their aggregates. No other group refers to these aggregates.
 *
 * A cluster is a part of a group that is connected without the *hubs*, the aggregates with very many events. If players
 * trade with one market, each player's events are a cluster. */
struct gs_event_group {
    struct gs_event_group *next;
    struct gs_shard shard;
    struct gs_found_event **events; /* sorted by `cluster`, and then by `number` */
    uint32_t count, capacity;
};

struct gs_found_shard {
    struct gs_event_group matches;    /* newest first */
    struct gs_event_group dependents; /* those of each round oldest first */
    struct gs_table aggregates;
    char last_rollback[80]; /* the id of the newest one before this run, or empty */
};

/* Zero-initialize it, and free it with gs_found_close. It owns all events, lists and groups. */
struct gs_found_events {
    struct gs_arena arena;
    struct gs_found_shard shards[GS_SHARDS_MAX];
    uint64_t count; /* of the matches */
    uint64_t newest_ms;
    bool is_incomplete; /* a node may lack matching events; the reason was printed */
};

/* Returns the entry of a table, which may be zero-initialized. A new entry has `size` zeroed bytes and a copy of the
 * key, both in `arena`. */
void *gs_rollback_intern(struct gs_table *table, struct gs_arena *arena, struct gs_slice key, size_t size);
/* Returns an integer member of a parsed response, or 0. */
int64_t gs_rollback_integer(struct gs_slice map, const char *name);
/* Adds the matching events of `shards->current`. Omits internal events, and those that changed only erased aggregates.
 * Returns an exit status, and prints the reason if it is not 0. */
int gs_rollback_search(const struct gs_shards *shards, const struct gs_event_filter *filter,
                       struct gs_found_events *found);
/* Receives an event of a parsed response. Returns 0 to continue, 1 to stop, or an error. */
typedef int (*gs_rollback_visit_fn)(void *context, struct gs_slice event);
/* Visits the matching events of `shards->current`, newest first. Returns 0 or an error, and prints nothing. */
int gs_rollback_visit(const struct gs_shards *shards, const struct gs_event_filter *filter, gs_rollback_visit_fn visit,
                      void *context);
/* Appends an event of a parsed response to `list`, unless it changed only erased aggregates. Returns 0 or GS_EFORMAT
 * with a problem. */
int gs_found_add(struct gs_found_events *found, struct gs_shard shard, struct gs_slice shown,
                 struct gs_event_group *list, struct gs_problem *problem);
/* Returns the aggregate that an item of a parsed response names, or NULL if no found event has changed it. */
struct gs_found_aggregate *gs_found_lookup(const struct gs_found_shard *shard, struct gs_slice item);
/* Returns an amount that `event` took from a counter which `cause` had raised, or NULL. */
const struct gs_found_amount *gs_found_spent(const struct gs_found_event *event, const struct gs_found_event *cause);
/* Lists the matches and dependent events that are not done, newest first. */
void gs_found_list_pending(struct gs_found_events *found, struct gs_shard shard, struct gs_event_group *all);
/* Holds back the events on the aggregates that have an `obstacle`, and all that are connected to a held event through
 * binding aggregates. A cause and its dependent events therefore stay in effect together, while a market that only
 * collects fees connects nobody. Returns the number of newly held events. */
int gs_found_hold(struct gs_found_event *const *events, uint32_t count);
/* Divides the pending events of a shard that are not held into groups, which it puts before `*groups`. Earlier groups
 * of the shard become invalid. */
void gs_found_make_groups(struct gs_found_events *found, struct gs_shard shard, struct gs_event_group **groups);
void gs_found_close(struct gs_found_events *found);

#endif
