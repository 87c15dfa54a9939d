/* The operator's part of a split. Each successor is a simulation of its own, because successors never communicate.
 * Integration tests cover the seal, and the rejection of links between different shards. */
#ifndef GS_TESTS_SIMULATION_SPLITS_H
#define GS_TESTS_SIMULATION_SPLITS_H

#include "tests/simulation/world.h"

/* Kills all processes of a region. It does not restart. */
void sim_split_stop(struct sim_world *world, uint32_t index);

/* Copies the disks of a predecessor whose regions have all stopped, and does to them what `split --become` does. The
 * successor's time begins at `now_ms`, and its nodes are stopped. Free it with sim_sessions_close. */
struct sim_world *sim_split_become(const struct sim_world *predecessor, struct gs_shard shard, uint64_t now_ms);

/* Starts a stopped region after a delay. */
void sim_split_start(struct sim_world *world, uint32_t index, uint64_t delay_ms);

/* Suspends or resumes the background takeover of homes and rights in the running nodes. While it is suspended, every
 * aggregate is in the position of the last one of millions. */
void sim_split_suspend_takeover(struct sim_world *world, bool is_suspended);

#endif
