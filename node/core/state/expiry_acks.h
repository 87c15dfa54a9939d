/* Decides when a region may announce an expiry, and when no renewal can arrive any more (expiry.h).
 *
 * A member acknowledges an event with any batch that depends on it, and that batch follows every renewal that the
 * member had accepted. The exception is a region that writes while its merge is paused (forks/merge.h). It sets
 * /merging of its gs.member aggregate first, and no aggregate is deleted meanwhile.
 *
 * Hidden aggregates wait in *rounds*. A round has one version vector for all of its aggregates, so the wait needs
 * neither their states nor any work for each of them. */
#ifndef GS_NODE_CORE_STATE_EXPIRY_ACKS_H
#define GS_NODE_CORE_STATE_EXPIRY_ACKS_H

#include "gossip/trust.h"
#include "gossip/vector.h"
#include "node/core/core.h"
#include "node/core/state/expiry.h"

#define GS_MERGING_FIELD "merging"

struct gs_expiry_acks {
    struct gs_expiry_heap waiting;  /* by round, and then by this region's delay after the round has ended */
    uint64_t ended;                 /* the number of rounds that have ended */
    struct gs_vector running, next; /* owned; the events that the next two rounds wait for */
    struct gs_vector stable;        /* owned; the acknowledged events, as of gs_expiry_acks_refresh */
    uint64_t refresh_mono_ms;       /* when the rounds are next advanced */
    uint64_t announced_mono_ms[GS_CORE_PEERS_MAX]; /* when each trusted key last announced an expiry, or 0 */
    bool must_retract;                             /* this region's /merging may be set */
};

/* True if the type's schema has "expiry":"confirmed". */
bool gs_expiry_is_confirmed(const struct gs_core *core, struct gs_slice type);
/* Returns how long this region leaves an announcement or a deletion to others. */
uint64_t gs_expiry_patience_ms(const struct gs_core *core, const struct gs_expiry *expiry);
/* Records that an announcement of another region has arrived. */
void gs_expiry_note_announcement(struct gs_core *core, const gs_origin *by);
/* True if the region that set the time is announcing other expiries, and so is merely behind. */
bool gs_expiry_setter_is_busy(const struct gs_core *core, const struct gs_expiry *expiry);
bool gs_expiry_member_is_merging(const struct gs_core *core, const gs_public_key *key);
/* True if this region or another one may still merge events that precede its acknowledgments. */
bool gs_expiry_any_member_is_merging(const struct gs_core *core);

/* Reads the members' acknowledgments, and ends the rounds that they cover. Returns 0 or GS_ENOMEM. */
int gs_expiry_acks_refresh(struct gs_core *core);

/* For the remaining functions, the aggregate must be in memory. */
/* Adds the aggregate's events to the round `ended + 2`. Returns 0 or GS_ENOMEM. */
int gs_expiry_acks_add(struct gs_core *core, const struct gs_cell *cell);
/* True if every member had acknowledged all events of the aggregate at the last refresh. */
bool gs_expiry_is_acknowledged(const struct gs_core *core, const struct gs_cell *cell);
/* Returns the region of a member whose acknowledgment is missing, or NULL. */
const char *gs_expiry_find_awaited(const struct gs_core *core, const struct gs_cell *cell, bool only_reachable);

#endif
