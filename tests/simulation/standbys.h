/* Regions with standbys. The node's disk stands for the database, which all processes of the region share.
 *
 * In a takeover, a successor on another machine recovers a new core from that disk. The replaced process is killed,
 * hands over, or survives with its core and its links. A survivor is paused or cut off from the database. It then
 * continues as if its lease were valid, as on a machine whose clock stood still: it takes links back from its
 * successor, accepts writes and meets the successor's statement. Only the database's epoch stops it.
 *
 * The database can also fail over under a running process, which renews the witness a moment later.
 *
 *   restart   after a takeover with a valid witness, the origin continues (witness.c)
 *   identity  after a restore, no sequence number is used twice (checks.h)
 *   fenced    a replaced process acknowledges no write that it accepted after the takeover
 *   yields    a replaced process never stops its successor */
#ifndef GS_TESTS_SIMULATION_STANDBYS_H
#define GS_TESTS_SIMULATION_STANDBYS_H

#include "tests/simulation/world.h"

bool sim_has_standbys(const struct sim_world *world, const struct sim_node *node);
/* Injects the next fault of this kind. */
void sim_standbys_act(struct sim_world *world);
/* The node's process is being removed. Returns true if it survives; `node->replaced_process` then owns its core. */
bool sim_replaced_survives(const struct sim_node *node);
/* Carries out an event of the type SIM_REPLACED. */
void sim_replaced_act(struct sim_world *world, struct sim_node *node, const struct sim_event *event);
/* Returns true if the node's end of the link belongs to its replaced process. */
bool sim_replaced_has_link(const struct sim_node *node, uint64_t link);
/* Passes a message of such a link, or the end of the link if `message` is NULL, to the replaced process. */
void sim_replaced_receive(struct sim_world *world, const struct sim_node *node, uint64_t link,
                          const struct gs_buffer *message);
/* Ends the node's replaced process, if there is one. */
void sim_replaced_exit(struct sim_world *world, struct sim_node *node);
void sim_replaced_free(struct sim_replaced *process);

#endif
