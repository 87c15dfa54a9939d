/* The ways in which a region fails and recovers in a run with suspensions (suspensions.h). */
#ifndef GS_TESTS_SIMULATION_OUTAGES_H
#define GS_TESTS_SIMULATION_OUTAGES_H

#include "tests/simulation/world.h"

enum sim_failure {
    SIM_WELL,
    SIM_KILLED,
    SIM_STOPPED, /* It shuts down in an orderly way. */
    SIM_FROZEN,
    SIM_ISOLATED,  /* Its links close. */
    SIM_SILENCED,  /* Its links stay open, and deliver nothing. */
    SIM_DEAF,      /* It receives nothing. */
    SIM_MUTE,      /* Nothing that it sends arrives. */
    SIM_FLAPPING,  /* Each of its links fails and recovers at random. */
    SIM_HALF_CUT,  /* Its link to the next region closes. */
    SIM_STORELESS, /* Its process runs, but its store completes no commit. */
    SIM_FAILURES
};

enum sim_return { SIM_SAME_DISK, SIM_EMPTY_DISK, SIM_RESTORED_DISK };

struct sim_outages {
    enum sim_failure failures[SIM_SUSPENSION_NODES];
    uint32_t flapped[SIM_SUSPENSION_NODES]; /* the set of nodes to which a flapping region has no link at present */
};

const char *sim_failure_name(enum sim_failure failure);
void sim_outage_begin(struct sim_world *world, struct sim_outages *outages, uint32_t index, enum sim_failure failure);
/* `disk` applies only to a region whose process has ended. A frozen process resumes at its `paused_until_ms`. */
void sim_outage_end(struct sim_world *world, struct sim_outages *outages, uint32_t index, enum sim_return disk);
/* Keeps freezes and flapping going for the next `ms`, which is at most 100. */
void sim_outages_continue(struct sim_world *world, struct sim_outages *outages, uint64_t ms);

#endif
