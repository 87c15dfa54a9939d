/* The breaches that the judge has found and still needs, whichever region wrote them.
 *
 * A breach is open until the sweep has passed its verdict. One that is to be compensated is also a member of an
 * *episode* on each aggregate that it changed: the events that do not count when later events are judged. An episode
 * ends when none of its members is open; from then on the aggregate's own history includes all compensations. */
#ifndef GS_NODE_VERDICTS_BREACHES_H
#define GS_NODE_VERDICTS_BREACHES_H

#include "gossip/batch.h"
#include "node/base/table.h"

enum {
    GS_BREACHES_MAX = 10000,                 /* while there are as many, no more events are judged */
    GS_BREACHES_BYTES_MAX = 8 * 1024 * 1024, /* the same for their findings */
    GS_EPISODE_MAX = 1000                    /* members; a new one replaces the oldest */
};

enum gs_breach_state {
    GS_BREACH_OPEN,
    GS_BREACH_COMPENSATED,
    GS_BREACH_STAYS /* flagged, or given up: the event counts like any other */
};

struct gs_breach {
    struct gs_table_entry entry; /* key: `event` */
    struct gs_event_name {
        gs_origin origin;
        uint64_t seq;
    } event;
    gs_hlc clock;
    uint64_t position; /* of its record */
    uint64_t found_ms; /* wall clock */
    bool compensates;
    bool was_refused; /* this region could not compensate it, and has flagged it */
    enum gs_breach_state state;
    /* What it breaks, as evaluate.h encodes it; owned. Empty once its verdict is known to be in the log. */
    struct gs_buffer findings;
    uint64_t tried_round; /* in which this region last tried to write the verdict */
    uint32_t episodes;    /* of which it is a member */
};

struct gs_episode {
    struct gs_table_entry entry; /* key: `name` */
    struct gs_breach **members;  /* oldest first; the array is owned */
    uint32_t count, capacity;
    uint8_t name[]; /* "type/id" */
};

/* Zero-initialise; gs_breaches_close. */
struct gs_breaches {
    struct gs_breach **items; /* in the order in which they were found; owned */
    uint32_t count, capacity;
    size_t bytes; /* of all findings */
    struct gs_table by_event;
    struct gs_table episodes;
};

/* Adds a copy of `found`, whose event is `event`, and takes its findings on success. 0 or GS_ENOMEM. */
int gs_breaches_add(struct gs_breaches *breaches, struct gs_breach *found, const struct gs_event *event);
struct gs_breach *gs_breaches_find(const struct gs_breaches *breaches, const gs_origin *origin, uint64_t seq);
bool gs_breaches_are_full(const struct gs_breaches *breaches);
/* The verdict is in the log: frees the findings. */
void gs_breaches_mark_decided(struct gs_breaches *breaches, struct gs_breach *breach);
/* The episode that is under way on the aggregate of `change`, or NULL. Borrowed until `breaches` changes. */
const struct gs_episode *gs_breaches_episode(struct gs_breaches *breaches, const struct gs_event_change *change);
/* Frees the episodes that have ended, and the breaches that are neither open nor in an episode. */
void gs_breaches_collect(struct gs_breaches *breaches);
/* Leaves it empty and reusable. */
void gs_breaches_close(struct gs_breaches *breaches);

/* True if both change the same aggregate. */
bool gs_changes_share_aggregate(const struct gs_event_change *a, const struct gs_event_change *b);

#endif
