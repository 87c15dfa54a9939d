/* The violating events, from any region, that the validator has found and still needs.
 *
 * A violation is open until the validator's scan of the log reaches its violation record. An *episode* is the set of
 * violating events on one aggregate that are to be compensated (reverted). Later events are validated against the state
 * without them. An episode ends when none of its members is open; from then on the aggregate's own history includes all
 * compensations. */
#ifndef GS_NODE_VERDICTS_VIOLATION_SET_H
#define GS_NODE_VERDICTS_VIOLATION_SET_H

#include "gossip/batch.h"
#include "node/base/table.h"

enum {
    /* The limit on open violations that are to be compensated. Validation pauses while the set has a tenth more
     * violations of any kind. */
    GS_VIOLATION_SET_MAX = 100000,
    /* Validation pauses while the encoded descriptions of the set's violations take this many bytes. */
    GS_VIOLATION_SET_BYTES_MAX = 8 * 1024 * 1024
};

enum gs_violation_state {
    GS_VIOLATION_OPEN,
    GS_VIOLATION_COMPENSATED,
    /* The event stays in effect: it was only flagged, or the validator has stopped waiting for its violation record. */
    GS_VIOLATION_STAYS
};

struct gs_violating_event {
    struct gs_table_entry entry; /* The hash table entry, whose key is `event`. */
    struct gs_event_name {
        gs_origin origin;
        uint64_t seq;
    } event;
    gs_hlc clock;
    uint64_t position; /* The log position of the event's record. */
    uint64_t found_ms; /* The wall-clock time at which the violation was found. */
    bool compensates;
    bool is_excess;   /* The event is only flagged, because the set had no room for another compensation. */
    bool is_reopened; /* It is compensated, and open only while the events that a late one precedes are validated. */
    bool is_adopted;  /* Its writer has not recorded it in time, so this region flags it. */
    enum gs_violation_state state;
    /* The broken rules, as evaluate.h encodes them; owned. It is empty once the violation record is known to be in the
     * log. */
    struct gs_buffer findings;
    uint64_t tried_round; /* The last validation round in which this region tried to write the violation record. */
    uint32_t episodes; /* The number of episodes (per-aggregate lists of events to revert) that contain this event. */
};

struct gs_episode {
    struct gs_table_entry entry; /* The hash table entry, whose key is `name`. */
    /* The violating events to revert on this aggregate, oldest first. Only the array is owned. */
    struct gs_violating_event **members;
    uint32_t count, capacity;
    uint64_t resolutions; /* The set's number when resolved members were last removed. */
    uint8_t name[];       /* The aggregate's name, as "type/id". */
};

/* The violating events that the validator tracks. Zero it before use, and free it with gs_violation_set_close. */
struct gs_violation_set {
    struct gs_violating_event **items; /* The violating events, in the order in which they were found; owned. */
    uint32_t count, capacity;
    size_t bytes; /* The total size of the `findings` buffers of all items. */
    struct gs_table by_event;
    struct gs_table episodes;
    uint64_t resolutions; /* How often a member of an episode has left the open state. */
    uint32_t pending;     /* The number of open violations that are to be compensated. */
    uint32_t limit;       /* If it is not 0, it replaces GS_VIOLATION_SET_MAX. Closing the set retains it. */
};

/* Adds a copy of `found`, which describes the violating `event`, to the set. If the set is at its limit of pending
 * compensations, the violation is changed to an excess one. On success, the set takes ownership of
 * `found->findings`. */
void gs_violation_set_add(struct gs_violation_set *violation_set, struct gs_violating_event *found,
                          const struct gs_event *event);
struct gs_violating_event *gs_violation_set_find(const struct gs_violation_set *violation_set, const gs_origin *origin,
                                                 uint64_t seq);
bool gs_violation_set_is_full(const struct gs_violation_set *violation_set);
/* Frees `violating->findings`, the list of broken rules. Call it once the event's violation record is in the log. */
void gs_violation_set_mark_decided(struct gs_violation_set *violation_set, struct gs_violating_event *violating);
/* Sets a state other than GS_VIOLATION_OPEN. */
void gs_violation_set_resolve(struct gs_violation_set *violation_set, struct gs_violating_event *violating,
                              enum gs_violation_state state);
/* True if the event of `change` is in the episode of its aggregate. */
bool gs_violation_set_reverts(struct gs_violation_set *violation_set, const struct gs_event_change *change);
/* Returns the current episode (the list of violating events to revert) of the aggregate of `change`, or NULL if it has
 * none. The result is valid until `violation_set` changes. */
const struct gs_episode *gs_violation_set_episode(struct gs_violation_set *violation_set,
                                                  const struct gs_event_change *change);
/* Frees each episode (an aggregate's list of events to revert) whose violations are all resolved. Then frees the
 * resolved violations that are in no episode. */
void gs_violation_set_collect(struct gs_violation_set *violation_set);
/* Frees the contents of the set, and leaves it empty and reusable. */
void gs_violation_set_close(struct gs_violation_set *violation_set);

/* True if both change the same aggregate. */
bool gs_changes_share_aggregate(const struct gs_event_change *a, const struct gs_event_change *b);

#endif
