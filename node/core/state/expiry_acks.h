/* Decides which region ends an expired aggregate, and when no renewal can arrive any more (expiry.h).
 *
 * The *owner* is the aggregate's home, or else the origin that set the time, or the one that acts for it. Only the
 * owner deletes, after every acting member (peers/acting.h) has acknowledged all events of the aggregate. All of them
 * then agree on the time that wins, and so on the owner.
 *
 * A member acknowledges an event with any batch of its latest origin that depends on it. That batch follows every
 * renewal that the member had accepted. The exception is a region that writes while its merge is paused
 * (merge/merge.h). It sets /merging of its gs.member aggregate first, and no aggregate is deleted meanwhile.
 *
 * An owner may not know of a new origin, so such an origin changes an expiring aggregate only after an acting member
 * has acknowledged it. That member has either passed on the announcement by then, or shows the new origin to the owner
 * with its own acknowledgment. A merge begins with such an exchange too.
 *
 * Hidden aggregates wait in *rounds*. A round has one version vector for all of its aggregates, so the wait needs
 * neither their states nor any work for each of them. Those of other owners wait until an owner may have changed. */
#ifndef GS_NODE_CORE_STATE_EXPIRY_ACKS_H
#define GS_NODE_CORE_STATE_EXPIRY_ACKS_H

#include "gossip/trust.h"
#include "gossip/vector.h"
#include "node/core/core.h"
#include "node/core/state/expiry.h"

#define GS_MERGING_FIELD "merging"

struct gs_origin_state;

struct gs_expiry_acks {
    struct gs_expiry_heap waiting;  /* by round; UINT64_MAX for the aggregates of other owners */
    uint64_t ended;                 /* the number of rounds that have ended */
    struct gs_vector running, next; /* owned; the events that the next two rounds wait for */
    struct gs_vector stable;        /* owned; the acknowledged events, as of gs_expiry_acks_refresh */
    struct gs_vector foreign;       /* owned; origins whose expiries another region was last found to own */
    struct gs_vector handovers;     /* owned; the events of drains and closings */
    gs_origin acknowledged;         /* the last origin of this region that an acting member has acknowledged */
    gs_origin refreshed_as;         /* this region's origin at the last refresh; `stable` holds for no later one */
    uint64_t refresh_mono_ms;       /* when the rounds are next advanced */
    bool have_homes_changed;        /* a type may have got homes since the last refresh */
    bool must_retract;              /* this region's /merging may be set */
};

/* Returns the owner of the aggregates without homes whose time `setter` has set, or NULL if no member acts. */
const struct gs_origin_state *gs_expiry_find_owner(const struct gs_core *core, const gs_origin *setter);
/* Returns NULL if this origin may change aggregates with an expiry time, and otherwise a region that it waits for. */
const char *gs_expiry_find_unaware(const struct gs_core *core);
bool gs_expiry_member_is_merging(const struct gs_core *core, const gs_public_key *key);
/* True if this region or another one may still merge events that precede its acknowledgments. */
bool gs_expiry_any_member_is_merging(const struct gs_core *core);

/* Reads the members' acknowledgments, and ends the rounds that they cover. */
int gs_expiry_acks_refresh(struct gs_core *core);

/* For the remaining functions, the aggregate must be in memory. */
/* True if this region owns the expiry of an aggregate that has no home elsewhere. */
bool gs_expiry_is_owner(const struct gs_core *core, const struct gs_cell *cell, const struct gs_expiry *expiry);
/* True if every acting member had acknowledged all events of the aggregate at the last refresh. */
bool gs_expiry_is_acknowledged(const struct gs_core *core, const struct gs_cell *cell);
/* Returns the region of an acting member whose acknowledgment is missing, or NULL. */
const char *gs_expiry_find_awaited(const struct gs_core *core, const struct gs_cell *cell, bool is_reachable);

#endif
