/* The state of the modules in home/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_HOME_PRIVATE_H
#define GS_NODE_CORE_HOME_PRIVATE_H

#include "node/core/home/follow.h"
#include "node/core/home/home.h"

/* The state of the module home.h. */
struct gs_homes {
    struct gs_table types; /* the types that have or once had homes */
    bool look;             /* a member has declared a step, or a schema has changed */
    uint64_t look_mono_ms;
    struct gs_homes_asked asked;
    struct gs_home_moves *moves; /* an owned array of GS_HOME_MOVES_KEPT entries, or NULL */
    /* An owned ring of GS_HOME_ENDED_MAX entries, or NULL. An aggregate that does not fit retains its home. */
    struct gs_home_ended *ended;
    uint32_t ended_head, ended_count;
    struct gs_home_deferred *deferred; /* owned; peers' queries that wait for a home record (newest.c) */
    uint32_t deferred_count, deferred_capacity;
    /* The last commit group that transfers a home away. A write that needs the home back repeats its request once that
     * group is stored. */
    uint64_t transfer_commit;
    uint64_t questions;       /* the total number of queries for the newest state */
    uint64_t latest_since_ms; /* the latest arrival time in any peer's request; new local writes queue behind it */
    uint64_t came, went, inherited, refused, waits, waited_ms; /* statistics since the node started */
};

/* The state of the module follow.h. */
struct gs_follow {
    gs_public_key *spenders; /* owned; gs_cell.spender is an index plus 1, so there are at most UINT8_MAX */
    uint32_t spender_count, spender_capacity;
    struct gs_cell **queue; /* owned array of borrowed cells; each aggregate is in it at most once */
    uint32_t count, capacity;
    uint32_t postponed;     /* the number of entries at the front of the queue that are postponed */
    uint64_t retry_mono_ms; /* when the postponed entries are retried */
};

#endif
