/* What the transport tells a core about its dials, in runs with sim_plan.dials.
 *
 * A dial fails if no process listens at the address: the region is down, or the address is the closed one of
 * sim_plan.has_closed_address, such as that of a standby or a retired region. A dial across a cut link stays pending.
 *
 * Two nodes that dial each other can both complete a handshake. One of them then reports its own link as replaced by
 * the other, while it still counts the peer's address as linked (settle_duplicates in
 * gossip/transport_uv_connection.c). What it has sent on the replaced link is lost. */
#ifndef GS_TESTS_SIMULATION_DIALS_H
#define GS_TESTS_SIMULATION_DIALS_H

#include "tests/simulation/world.h"

/* Tells a core that is catching up which dials have failed. Call it before each step, as the runtime does. */
void sim_dials_report(struct sim_world *world, struct sim_node *node);
/* Sometimes gives one of two nodes the link that loses against the one that they are about to get. Either node may be
 * down afterwards. */
void sim_dials_cross(struct sim_world *world, uint32_t a, uint32_t b);

#endif
