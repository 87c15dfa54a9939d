/* Determines which events can never arrive in this region, so that no causal token or cursor waits for them. */
#ifndef GS_NODE_CORE_SHOW_ENDS_H
#define GS_NODE_CORE_SHOW_ENDS_H

#include "gossip/vector.h"

struct gs_core;

struct gs_ends {
    /* For each origin that this node or a reachable peer has, the first seq that will never arrive, or UINT64_MAX. An
     * origin has an end if it is closed, or if its key is revoked. Owned. */
    struct gs_vector first_lost;
    /* Every region that could send events has been heard from since this monotonic time, so an origin that existed
     * earlier and is not in `first_lost` is lost. It is 0 if a region is unreachable, and UINT64_MAX if there is none.
     */
    uint64_t heard_mono_ms;
    bool is_retired; /* this region may receive no further events, although other regions have them */
};

/* `*ends` must be zeroed, and the caller closes its vector even after a failure. Returns 0 or GS_ETOOBIG. */
int gs_core_find_ends(const struct gs_core *core, struct gs_ends *ends);

#endif
