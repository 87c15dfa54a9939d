/* Simulates regions with standbys. The node's disk stands for the database, which all processes of the region share.
 *
 * In a takeover, a successor on another machine recovers a new core from that disk. The replaced process is killed,
 * hands over, or survives with its core and its peer connections. A survivor is paused or cut off from the database. It
 * then continues as if its lease were valid, as on a machine whose clock stood still: it displaces its successor's
 * connections, accepts writes, and learns of the successor from peers. Only the database stops it, by rejecting commits
 * with an outdated lease epoch.
 *
 * The database can also fail over under a running process. A moment later, that process renews the witness, the row
 * that proves the log complete. The checks are:
 *
 *   restart   after a takeover with a valid witness, the origin continues (witness.c)
 *   identity  after a restore, no sequence number is used twice (checks.h)
 *   fenced    a replaced process acknowledges no write that it accepted after the takeover
 *   yields    a replaced process never stops its successor */
#ifndef GS_TESTS_SIMULATION_STANDBYS_H
#define GS_TESTS_SIMULATION_STANDBYS_H

#include "tests/simulation/world.h"

bool sim_has_standbys(const struct sim_world *world, const struct sim_node *node);
/* Replaces the process of a node that has standbys. The successor starts within two seconds. */
void sim_standby_take_over(struct sim_world *world, struct sim_node *node);
/* Injects a standby takeover or a database failover at a random node, if it has standbys, and schedules the next
 * fault. */
void sim_standbys_act(struct sim_world *world);
/* Call this when removing the node's active process. Returns true if the process keeps running after a standby has
 * replaced it; `node->replaced_process` then owns its core. */
bool sim_replaced_survives(const struct sim_node *node);
/* Handles a SIM_REPLACED event: a timer or network input for a process that still runs after a standby has replaced
 * it. */
void sim_replaced_act(struct sim_world *world, struct sim_node *node, const struct sim_event *event);
/* Returns true if the peer connection `link` belongs to the node's former process, which a standby has replaced. */
bool sim_replaced_has_link(const struct sim_node *node, uint64_t link);
/* Delivers a message from the peer connection `link` to the node's former process, which a standby has replaced. A NULL
 * `message` reports that the connection has closed. */
void sim_replaced_receive(struct sim_world *world, const struct sim_node *node, uint64_t link,
                          const struct gs_buffer *message);
/* Ends the node's former process, if it still runs after a standby has replaced it. */
void sim_replaced_exit(struct sim_world *world, struct sim_node *node);
void sim_replaced_free(struct sim_replaced *process);

#endif
