/* The state of the modules in home/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_HOME_PRIVATE_H
#define GS_NODE_CORE_HOME_PRIVATE_H

#include "node/core/home/follow.h"
#include "node/core/home/home.h"

struct gs_trust_entry;

/* True if a switch to homes needs the confirmation of this other member. */
bool gs_homes_await(const struct gs_core *core, const struct gs_trust_entry *trusted);

/* The state of the module home.h. */
struct gs_homes {
    struct gs_table types; /* the types that have or once had homes */
    bool look; /* a tick is due at once, for example because a schema or a member's declaration has changed */
    uint64_t look_mono_ms;
    struct gs_homes_asked asked;
    /* The recent moves of homes to and from this region: an owned array of GS_HOME_MOVES_KEPT entries, or NULL. */
    struct gs_home_moves *moves;
    /* The queue of deleted or never created aggregates whose homes this region will release: an owned ring of
     * GS_HOME_ENDED_MAX entries, or NULL. An aggregate that does not fit in the queue retains its home. */
    struct gs_home_ended *ended;
    uint32_t ended_head, ended_count;
    struct gs_home_deferred *deferred; /* owned; peers' queries that wait for a home record (newest.c) */
    uint32_t deferred_count, deferred_capacity;
    /* The number of the last commit that transfers a home to another region. A write that needs the home back repeats
     * its request once that commit is stored. */
    uint64_t transfer_commit;
    uint64_t questions; /* counts this node's queries to home regions for an aggregate's newest state */
    /* The latest timestamp in any peer's request for a home. Older writes get homes first, so new local writes take a
     * later timestamp than this. */
    uint64_t latest_since_ms;
    /* Statistics since startup: the homes received, transferred away and inherited; the commands rejected with
     * GS_EHOME; and the writes that waited for a home, with their total waiting time. */
    uint64_t came, went, inherited, refused, waits, waited_ms;
};

/* The state of the module follow.h. */
struct gs_follow {
    /* The keys of the regions that last spent from some aggregate; owned. gs_cell.spender is an index into this array
     * plus 1, so there are at most UINT8_MAX. */
    gs_public_key *spenders;
    uint32_t spender_count, spender_capacity;
    /* The aggregates whose home records may have to move, each at most once. The array is owned, and its entries are
     * borrowed. */
    struct gs_cell **queue;
    uint32_t count, capacity;
    uint32_t postponed;     /* the number of entries at the front of the queue that are postponed */
    uint64_t retry_mono_ms; /* when the postponed entries are retried */
};

#endif
