/* A member whose key signs two histories: some batches that all may take, then two branches, one of which it shows to
 * half of the nodes and the other to the other half, while these cannot see each other. Clients write on both sides all
 * the while, so honest batches come to depend on either branch. Some time later an operator decides (decisions.c). In
 * the end all must agree, with every acknowledged write once. Of the forked region's own events none may be there more
 * often than operators have named different regions to import them. */
#ifndef GS_TESTS_SIMULATION_FORKER_H
#define GS_TESTS_SIMULATION_FORKER_H

#include "tests/simulation/world.h"
#include "tests/support/batches.h"

enum { SIM_FORK_BATCHES_MAX = 12 };

/* One of its histories. */
struct sim_branch {
    struct test_author author;
    struct gs_aggregate *states[SIM_AGGREGATES]; /* as it thinks they are; owned */
    uint64_t last_seq[SIM_AGGREGATES];
    struct gs_buffer records[SIM_FORK_BATCHES_MAX]; /* in order; owned */
    uint32_t count;
};

struct sim_forker {
    struct sim_branch branches[2];
    uint32_t common;    /* batches that both have */
    uint32_t side;      /* nodes that are shown branch 1: a set */
    uint32_t number;    /* of its next event */
    uint64_t part_ms;   /* until then the sides do not see each other */
    uint64_t decide_ms; /* not before */
    bool apart;         /* the sides are cut off from each other */
};

void sim_forker_open(struct sim_world *world);
void sim_forker_act(struct sim_world *world);
/* Of the forker's events none is there twice. */
void sim_forker_check(struct sim_world *world);
void sim_forker_close(struct sim_world *world);

#endif
