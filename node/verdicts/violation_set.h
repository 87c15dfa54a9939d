/* The violating events, from any region, that the validator has found and still needs.
 *
 * A violation is open until the sweep has passed its violation record. One that is to be compensated is also a member
 * of an *episode* on each aggregate that it changed: the events that are excluded when later events are validated. An
 * episode ends when none of its members is open; from then on the aggregate's own history includes all
 * compensations. */
#ifndef GS_NODE_VERDICTS_VIOLATION_SET_H
#define GS_NODE_VERDICTS_VIOLATION_SET_H

#include "gossip/batch.h"
#include "node/base/table.h"

enum {
    GS_VIOLATION_SET_MAX = 10000,                 /* Validation pauses while the set has this many violations. */
    GS_VIOLATION_SET_BYTES_MAX = 8 * 1024 * 1024, /* Validation also pauses at this total size of findings. */
    GS_EPISODE_MAX = 1000 /* The limit on an episode's members. A new one replaces the oldest. */
};

enum gs_violation_state {
    GS_VIOLATION_OPEN,
    GS_VIOLATION_COMPENSATED,
    GS_VIOLATION_STAYS /* flagged, or given up: the event counts like any other */
};

struct gs_violating_event {
    struct gs_table_entry entry; /* key: `event` */
    struct gs_event_name {
        gs_origin origin;
        uint64_t seq;
    } event;
    gs_hlc clock;
    uint64_t position; /* The log position of the event's record. */
    uint64_t found_ms; /* wall clock */
    bool compensates;
    bool was_rejected; /* this region could not compensate it, and has flagged it */
    enum gs_violation_state state;
    /* The broken rules, as evaluate.h encodes them; owned. It is empty once the violation record is known to be in the
     * log. */
    struct gs_buffer findings;
    uint64_t tried_round; /* The last round in which this region tried to write the violation record. */
    uint32_t episodes;    /* The number of episodes that contain this violation. */
};

struct gs_episode {
    struct gs_table_entry entry;         /* key: `name` */
    struct gs_violating_event **members; /* oldest first; the array is owned */
    uint32_t count, capacity;
    uint8_t name[]; /* "type/id" */
};

/* Zero-initialize this struct, and free it with gs_violation_set_close. */
struct gs_violation_set {
    struct gs_violating_event **items; /* in the order in which they were found; owned */
    uint32_t count, capacity;
    size_t bytes; /* The total size of all findings. */
    struct gs_table by_event;
    struct gs_table episodes;
};

/* Adds a copy of `found`, whose event is `event`, and takes its findings on success. 0 or GS_ENOMEM. */
int gs_violation_set_add(struct gs_violation_set *violation_set, struct gs_violating_event *found,
                         const struct gs_event *event);
struct gs_violating_event *gs_violation_set_find(const struct gs_violation_set *violation_set, const gs_origin *origin,
                                                 uint64_t seq);
bool gs_violation_set_is_full(const struct gs_violation_set *violation_set);
/* Frees the findings, once the violation record is in the log. */
void gs_violation_set_mark_decided(struct gs_violation_set *violation_set, struct gs_violating_event *violating);
/* The episode that is under way on the aggregate of `change`, or NULL. Borrowed until `violation_set` changes. */
const struct gs_episode *gs_violation_set_episode(struct gs_violation_set *violation_set,
                                                  const struct gs_event_change *change);
/* Frees the episodes that have ended, and the violations that are neither open nor in an episode. */
void gs_violation_set_collect(struct gs_violation_set *violation_set);
/* Leaves it empty and reusable. */
void gs_violation_set_close(struct gs_violation_set *violation_set);

/* True if both change the same aggregate. */
bool gs_changes_share_aggregate(const struct gs_event_change *a, const struct gs_event_change *b);

#endif
