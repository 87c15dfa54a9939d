/* A subscription to the game's events (split_clients.h) that continues in each successor, and the record of all events
 * of all shards. It uses the product's read position and its rule for ownership. Leases and the stored form of a
 * subscription need the service, so integration tests cover them. Failures are reported through cmocka. */
#ifndef GS_TESTS_SIMULATION_SPLIT_FEED_H
#define GS_TESTS_SIMULATION_SPLIT_FEED_H

#include "node/service/subscriptions/reach.h"
#include "tests/simulation/world.h"

/* Zero-initialize it. */
struct sim_feed {
    struct sim_feed_origin *origins; /* owned */
    uint32_t origin_count, origin_capacity;
    uint64_t pending_events; /* that a predecessor wrote and a successor delivered */
    uint64_t new_origins;    /* of successors */
};

/* Delivers up to `most` events from a node's log, and advances the position. Checks that the shard owns each of them,
 * and that no shard has delivered it before. */
void sim_feed_take(struct sim_feed *feed, struct sim_world *world, uint32_t node, struct gs_reach *position,
                   uint32_t most);
/* Records the events on a shard's disks. Checks that only one shard writes under each origin, which makes event ids
 * unique. Call it when a shard has ended, before its successors run. */
void sim_feed_record(struct sim_feed *feed, struct sim_world *world);
/* Checks that each recorded event was delivered, and frees the record. */
void sim_feed_finish(struct sim_feed *feed);

#endif
