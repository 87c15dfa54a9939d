/* Derives from the applied log which events the other regions have applied. */
#ifndef GS_NODE_CORE_ORIGINS_STABLE_H
#define GS_NODE_CORE_ORIGINS_STABLE_H

#include "gossip/trust.h"
#include "gossip/vector.h"

struct gs_core;
struct gs_origin_state;

/* Computes a lower bound of what the key's region has applied. It comes from that region's batches, so it needs no
 * link. */
int gs_stable_known(const struct gs_core *core, const gs_public_key *key, struct gs_vector *ret_vector);
/* True if the key belongs to another region that counts for stability once it has written an event. */
bool gs_stable_counts(const struct gs_core *core, const struct gs_trust_entry *trusted);
/* Computes the version vector of the events that every member has applied. */
int gs_stable_vector(const struct gs_core *core, struct gs_vector *ret_vector);
/* True if this node has an event that was written with the trusted key. */
bool gs_stable_is_heard(const struct gs_core *core, const struct gs_trust_entry *trusted);
/* True if more events of the origin may arrive. False for this node's origin, and for a closed one whose events are all
 * here. */
bool gs_stable_may_write(const struct gs_core *core, const struct gs_origin_state *origin);
/* Computes the events that an origin has provably applied: its own stored events, and the dependencies of its last
 * batch. The caller closes `ret_vector`. Returns 0 or GS_ENOMEM. */
int gs_stable_shown(const struct gs_core *core, const struct gs_origin_state *origin, struct gs_vector *ret_vector);
/* Computes the events applied by every origin that may still write. A later incarnation does not count for an earlier
 * one. `*ret_known` is false while nothing has arrived from some trusted key, whose region may nevertheless be writing.
 * The caller closes `ret_vector`. Returns 0 or GS_ENOMEM. */
int gs_stable_everywhere(const struct gs_core *core, struct gs_vector *ret_vector, bool *ret_known);

#endif
