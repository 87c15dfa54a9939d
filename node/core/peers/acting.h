/* The *acting members*: those that have written an event, and are not drained, suspended or retired.
 *
 * Only they can change game data, so only they are awaited by an expiry, a subscription or an erasure. The answers
 * follow from the applied log. A suspended member stops acting with the closing of its origin, and acts again with the
 * first event of its return. */
#ifndef GS_NODE_CORE_PEERS_ACTING_H
#define GS_NODE_CORE_PEERS_ACTING_H

#include "gossip/trust.h"

struct gs_core;
struct gs_origin_state;

/* Returns the key's latest origin that has an event and is not closed, or NULL. */
const struct gs_origin_state *gs_acting_origin(const struct gs_core *core, const gs_public_key *key);
/* True if the key belongs to an acting member other than this region. */
bool gs_acting_counts(const struct gs_core *core, const struct gs_trust_entry *trusted);
/* Returns the number of acting members other than this region. */
uint32_t gs_acting_count_others(const struct gs_core *core);

#endif
