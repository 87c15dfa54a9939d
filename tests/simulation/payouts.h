/* A worker that pays for each event of a hero or a purse (suspension_play.h), and deduplicates by the event's id. Its
 * subscription has the default settings, and the product's own read position (node/service/subscriptions/reach.h).
 * Unlike those of workers.h, it reads the records on its region's disk, so it can miss events. */
#ifndef GS_TESTS_SIMULATION_PAYOUTS_H
#define GS_TESTS_SIMULATION_PAYOUTS_H

#include "node/service/subscriptions/reach.h"
#include "tests/simulation/world.h"

/* Zero it, except for `node`. All members are owned. */
struct sim_payer {
    uint32_t node;
    struct gs_buffer cursor; /* the stored position, which stays before a gap; empty at first */
    struct gs_reach reach;   /* the position in memory; it is loaded again if it is zeroed, or the node has restarted */
    uint64_t epoch;          /* of the node, when the position was loaded */
    struct gs_buffer paid;   /* a struct gs_head for each event */
    struct gs_vector waived; /* the events up to the end of the last gap that the operator has accepted */
    uint64_t accepted_gaps, paid_elsewhere;
};

/* True if the node is running, and its service would accept requests. */
bool sim_is_serving(const struct sim_world *world, uint32_t node);
/* Pays for what the subscription delivers at present. At a gap, the operator moves the worker to another region until
 * its own can resume, and accepts the gap only if all regions have it. */
void sim_payer_work(struct sim_world *world, struct sim_payer *payer, bool has_operator);
/* Compares the payments with the final log. All nodes must agree. */
void sim_payer_check(struct sim_world *world, const struct sim_payer *payer);
void sim_payer_close(struct sim_payer *payer);

#endif
