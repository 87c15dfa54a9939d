/* Determines which events of the log several regions have on disk, for workers that must not act on an event that can
 * still be lost. The evidence is that of the header Stored-In (elsewhere.c). In addition, a peer has the events that it
 * has written and sent. The result can shrink, for example after a restart or a vote for a suspension. */
#ifndef GS_NODE_CORE_WAITS_COPIES_H
#define GS_NODE_CORE_WAITS_COPIES_H

#include "gossip/vector.h"

struct gs_core;
struct gs_peer_state;

/* Fills the empty `ret_vector` with the events that this region and at least `regions` - 1 others have stored. If the
 * cluster has fewer regions, all of them suffice. The caller closes the vector. Returns 0 or GS_ENOMEM. */
int gs_copies_vector(const struct gs_core *core, uint32_t regions, struct gs_vector *ret_vector);
/* Call before a link's state is discarded. Its confirmations then still count as a second copy, so that an isolated
 * region delivers what it has acknowledged with `Stored-In: 2`. */
void gs_copies_keep(struct gs_core *core, const struct gs_peer_state *peer);
void gs_copies_close(struct gs_core *core);

#endif
