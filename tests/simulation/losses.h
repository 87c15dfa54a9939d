/* Tracks the batches that each disk has lost, so that checks exempt only the node and the batches that a fault
 * affected. A copy of a region (clones.c) counts as the region. */
#ifndef GS_TESTS_SIMULATION_LOSSES_H
#define GS_TESTS_SIMULATION_LOSSES_H

#include "tests/simulation/world.h"

enum sim_loss_cause {
    SIM_LOSS_FAULT,    /* the disk was wiped, restored, replaced or switched off, or lost acknowledged writes */
    SIM_LOSS_CUT,      /* the node cut a branch out of its log, after a decision about a fork */
    SIM_LOSS_SET_ASIDE /* The node archived and emptied its log to start from a snapshot. */
};

/* A disk no longer holds the events of `origin` in (after, last]. */
struct sim_loss {
    enum sim_loss_cause cause;
    uint32_t region;
    gs_origin origin;
    uint64_t after, last;
    gs_origin life; /* The origin under which the region was writing at the time of the loss. */
    /* The id of the newest connection between nodes at the time of the loss. Later connections have greater ids. */
    uint64_t links_made;
};

/* Records what the node's disk has lost since the last call. */
void sim_losses_record(struct sim_world *world, struct sim_node *node, enum sim_loss_cause cause);
/* Returns the latest loss of the event by the region, or NULL. It is valid until another loss is recorded. */
const struct sim_loss *sim_loss_find(const struct sim_world *world, uint32_t region, const gs_origin *origin,
                                     uint64_t seq);
/* Returns a description of the loss's cause, which a check reports as its reason for skipping an affected case. */
const char *sim_loss_reason(const struct sim_loss *loss);
/* Returns true if a disk of the region holds the event, as a record or as part of a stored state. */
bool sim_region_holds(const struct sim_world *world, uint32_t region, const gs_origin *origin, uint64_t seq);

#endif
