/* Derives from the applied log which events the other regions have applied. */
#ifndef GS_NODE_CORE_ORIGINS_STABLE_H
#define GS_NODE_CORE_ORIGINS_STABLE_H

#include "gossip/trust.h"
#include "gossip/vector.h"

struct gs_context;
struct gs_core;
struct gs_origin_state;

/* Computes the version vector of the events that the region with this key is known to have applied. It is derived from
 * that region's batches in the log, so the region need not be connected. */
int gs_stable_known(const struct gs_core *core, const gs_public_key *key, struct gs_vector *ret_vector);
/* True if the key belongs to another member: it is not this node's, and is not revoked, retired or replaced. Once such
 * a member has written an event, events become stable only after it has applied them. */
bool gs_stable_counts(const struct gs_core *core, const struct gs_trust_entry *trusted);
/* Computes the version vector of the events that every member has applied. */
int gs_stable_vector(const struct gs_core *core, struct gs_vector *ret_vector);
/* True if this node has an event that was written with the trusted key. */
bool gs_stable_is_heard(const struct gs_core *core, const struct gs_trust_entry *trusted);
/* True if more events of the origin may arrive from peers. False for this node's own origin, for a closed (permanently
 * ended) origin whose events are all stored here, and if the trust file admits no more of its events. */
bool gs_stable_may_write(const struct gs_core *core, const struct gs_origin_state *origin);
/* Computes the events that an origin has provably applied: its own stored events, and the dependencies of its last
 * batch. The caller closes `ret_vector`. */
int gs_stable_shown(const struct gs_core *core, const struct gs_origin_state *origin, struct gs_vector *ret_vector);
/* The same for the latest incarnation of a key. The vector stays empty if the key has no event. */
int gs_stable_shown_by(const struct gs_core *core, const gs_public_key *key, struct gs_vector *ret_vector);
/* Computes the version vector of the events that every origin which may still write has applied. Each incarnation of a
 * region must have applied them itself. `*ret_known` is false while no event has arrived from some member, which may
 * nevertheless be writing. The caller closes `ret_vector`. */
int gs_stable_everywhere(const struct gs_core *core, struct gs_vector *ret_vector, bool *ret_known);
/* True if the vector `stable` has all events of an aggregate's causal context. */
bool gs_stable_includes(const struct gs_vector *stable, const struct gs_context *context);

#endif
