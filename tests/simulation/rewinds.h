/* Takes a simulated disk's checkpoint back when the end of its log is removed, with the node's own plan
 * (node/history/rewind.h). The next start compares the result with a replay of the whole log. */
#ifndef GS_TESTS_SIMULATION_REWINDS_H
#define GS_TESTS_SIMULATION_REWINDS_H

#include "tests/simulation/world.h"

/* Returns the disk's rewind point, or an empty slice. */
struct gs_slice sim_rewind_point(const struct sim_disk *disk);

/* Prepares the checkpoints for a log that ends at `after`. Returns false if the node must discard them. */
bool sim_rewind(struct sim_world *world, struct sim_node *node, uint64_t after, bool is_suspension);

#endif
