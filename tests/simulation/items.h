/* The checks on single items of client calls. Each item becomes one event, whose type is "op.CALL.ITEM".
 *
 *   kept   An accepted item is in the final log, unless the last disk that held it was lost or retired.
 *   once   An accepted item is there at most once, and a refused item is not there. One more event is allowed for each
 *          time that the client had to repeat the call at a node that lacked the event of an earlier attempt. */
#ifndef GS_TESTS_SIMULATION_ITEMS_H
#define GS_TESTS_SIMULATION_ITEMS_H

#include "tests/simulation/world.h"

/* The node has written this event to its disk. */
void sim_items_stored(struct sim_world *world, const struct sim_node *node, const struct gs_event *event);
/* The call is repeated at this node from now on: its region was retired. */
void sim_items_moved(struct sim_world *world, struct sim_call *call, const struct sim_node *node);
/* Records that the node has set its log aside, so it may not recognize a retry. This must not lose an accepted item. */
void sim_items_log_shrank(struct sim_world *world, const struct sim_node *node);
/* Works like sim_items_log_shrank, for a fault that may also have destroyed the last copy of an accepted item. */
void sim_items_disk_lost(struct sim_world *world, const struct sim_node *node);
/* Exempts from "kept" the accepted items that only the retired region holds. */
void sim_items_retired(struct sim_world *world);
/* The node's lost disk is back: the items that the node accepted and lost with it must be kept again. */
void sim_items_disk_found(struct sim_world *world, const struct sim_node *node);
/* Validates all items against the final log, which this node holds. Sets their `in_log`. */
void sim_check_items(struct sim_world *world, const struct sim_node *node);

#endif
