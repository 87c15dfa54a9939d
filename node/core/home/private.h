/* The state of the modules in home/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_HOME_PRIVATE_H
#define GS_NODE_CORE_HOME_PRIVATE_H

#include "node/core/home/follow.h"
#include "node/core/home/home.h"

/* The state of the module home.h. */
struct gs_homes {
    struct gs_table types; /* those with homes, or that had them */
    bool look;             /* somebody has taken a step, or a schema is another one */
    uint64_t look_mono_ms;
    struct gs_homes_asked asked;
    struct gs_home_moves *moves; /* owned; GS_HOME_MOVES_KEPT, or NULL */
    struct gs_home_ended *ended; /* owned; a ring of GS_HOME_ENDED_MAX, or NULL: what does not fit keeps its home */
    uint32_t ended_head, ended_count;
    struct gs_home_deferred *deferred; /* owned; newest.c */
    uint32_t deferred_count, deferred_capacity;
    uint64_t gift_group; /* the last commit that gives a home away: who wants it back asks again once that is stored */
    uint64_t questions;  /* of the newest state, ever */
    uint64_t latest_since_ms; /* of all who have asked: clients that come here now stand behind them */
    uint64_t came, went, inherited, refused, waits, waited_ms; /* since the start */
};

/* The state of the module follow.h. */
struct gs_follow {
    gs_public_key *spenders; /* owned; gs_cell.spender is an index plus 1, so there are at most UINT8_MAX */
    uint32_t spender_count, spender_capacity;
    struct gs_cell **queue; /* owned array of borrowed cells; each aggregate is in it at most once */
    uint32_t count, capacity;
    uint32_t postponed;     /* the first so many wait … */
    uint64_t retry_mono_ms; /* … until then */
};

#endif
