/* What the clients of aggregates with homes asked and were told (homes.c), for the model that judges it
 * (homes_model.c). A *thing* is a register: it holds the number of the call that wrote it last, or 0. */
#ifndef GS_TESTS_SIMULATION_HOMES_H
#define GS_TESTS_SIMULATION_HOMES_H

#include "tests/simulation/world.h"

#define SIM_THING "thing"

enum { SIM_HOME_CALLS_MAX = 2048, SIM_THINGS = 3 };

enum sim_home_kind {
    SIM_HOME_EARLY, /* a write at a node for which the type has no homes yet: it leaves the register alone */
    SIM_HOME_SET,
    SIM_HOME_SWAP, /* a set, if the first thing holds `value` */
    SIM_HOME_DELETE,
    SIM_HOME_READ, /* of the newest state */
    SIM_HOME_MOVE  /* by hand, to the node `value` */
};

enum sim_home_outcome {
    SIM_HOME_UNKNOWN,
    SIM_HOME_WRITTEN, /* now, or when it was asked before */
    SIM_HOME_SAW,     /* the first thing held `value`; of a swap: it did not */
    SIM_HOME_REFUSED
};

struct sim_home_call {
    struct gs_command *command; /* owned while it is with a core */
    enum sim_home_kind kind;
    uint32_t node;
    uint32_t first, count; /* things, in a circle */
    uint32_t value;
    struct sim_home_batch {
        uint32_t events; /* 0: one on all its things. Else so many, on one thing after another */
        bool atomic;
        bool apart;       /* … or each on a thing of its own, which is none of the three */
        uint32_t ballast; /* bytes of data that each has */
    } batch_of;           /* for scenes: the model does not judge batches */
    uint32_t request;     /* its own number, or that of the call which it repeats under the same key */
    enum sim_home_outcome outcome;
    uint64_t begun_ms, ended_ms;
    gs_origin origin; /* WRITTEN: the event */
    uint64_t seq;
    gs_hash batch;                   /* … and its batch: a forked origin has two events of one number */
    struct gs_head branch;           /* the node's head of the origin that an image forks, at the answer; seq 0: none */
    bool lost;                       /* with the last disk that held it */
    const char *overruled;           /* why the region that decided may have been overruled, or NULL */
    char why[GS_PROBLEM_DETAIL_MAX]; /* it was refused, … */
    bool starved;                    /* … though all that it waited for answered */
};

struct sim_homes {
    bool scripted;  /* nobody calls by chance */
    bool joined;    /* all disks were lost, and a backup came back after the regions had begun anew */
    uint32_t count; /* calls are numbered from 1 to this */
    struct sim_home_call calls[SIM_HOME_CALLS_MAX + 1];
    uint32_t told[SIM_THINGS];       /* what a client was told last that each holds */
    uint64_t loss_ms[SIM_NODES_MAX]; /* when each disk has last lost something; 0: never */
};

/* Node 0 writes the schema, if it can; no other does. */
void sim_homes_declare(struct sim_world *world, struct sim_node *node);
/* Of `wanted` only what a client chooses counts. The call is the world's. */
const struct sim_home_call *sim_homes_call(struct sim_world *world, struct sim_node *node,
                                           const struct sim_home_call *wanted, uint32_t wait_ms);
/* Holds all calls against the node's log, which all agree on. */
void sim_homes_judge(struct sim_world *world, const struct sim_node *node);

#endif
