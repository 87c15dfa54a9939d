/* Detects that a region which the others could suspend is cut off, long before its lease (lease.h) expires.
 *
 * With GS_FENCE_AFTER, the region pings every peer twice a second. It is *isolated* while no member has responded for
 * that period. A peer responds from its event loop, without its store, and ahead of the batches that
 * wait for the link. Other messages do not count, because they do not show that this region reaches their sender.
 *
 * A congested link still delays the pings in its sockets, so the period is extended by the smallest recent round trip,
 * to at most twice its length. A stall of this node counts as at most one second, because the node sends no pings and
 * reads no responses meanwhile. Safety does not depend on this module. */
#ifndef GS_NODE_CORE_CLOSING_ISOLATION_H
#define GS_NODE_CORE_CLOSING_ISOLATION_H

#include <stdbool.h>

struct gs_core;
struct gs_peer_state;

bool gs_isolation_holds(const struct gs_core *core);
/* Call when the peer has responded to a ping, over any path, and its round trip is updated. */
void gs_isolation_note_pong(struct gs_core *core, struct gs_peer_state *peer);
/* Call at least twice a second while this region has declared a period. */
void gs_isolation_tick(struct gs_core *core);

#endif
