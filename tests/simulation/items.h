/* Checks the individual writes ("items") of client calls. Each item becomes one event of the type "op.CALL.ITEM".
 * - kept: An accepted item is in the final log, unless the last disk that held it was lost or retired.
 * - once: An accepted item is in the final log at most once, and a rejected item is absent. One more event is allowed
 *   for each retry at a node that lacked the event of an earlier attempt. */
#ifndef GS_TESTS_SIMULATION_ITEMS_H
#define GS_TESTS_SIMULATION_ITEMS_H

#include "tests/simulation/world.h"

/* Records that the node has written this event to its disk. */
void sim_items_stored(struct sim_world *world, const struct sim_node *node, const struct gs_event *event);
/* Records that a client now retries `call` at `node`, because its original region was retired. Writes of the call that
 * `node` lacks may then be applied once more. */
void sim_items_moved(struct sim_world *world, struct sim_call *call, const struct sim_node *node);
/* Records that the node has archived and emptied its log, so it may apply a retried write again. Every accepted write
 * must still reach the final log. */
void sim_items_log_shrank(struct sim_world *world, const struct sim_node *node);
/* Records that the node's disk has lost data. The node may then apply a retried write again, and accepted writes that
 * no disk holds any more may be missing from the final log. */
void sim_items_disk_lost(struct sim_world *world, const struct sim_node *node);
/* Allows accepted writes that only the retired region holds to be missing from the final log (the check "kept"). */
void sim_items_retired(struct sim_world *world);
/* Records that the node's lost disk was recovered. The writes on it that the node had accepted are again required in
 * the final log. */
void sim_items_disk_found(struct sim_world *world, const struct sim_node *node);
/* Checks that no client write is lost or duplicated in the final log, which `node` holds. Sets each write's `in_log` to
 * the number of its events. */
void sim_check_items(struct sim_world *world, const struct sim_node *node);

#endif
