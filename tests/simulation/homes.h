/* The history of client calls on aggregates with homes (homes.c), which a model validates (homes_model.c). A *thing* is
 * a register that holds the number of the last call that wrote it, or 0. */
#ifndef GS_TESTS_SIMULATION_HOMES_H
#define GS_TESTS_SIMULATION_HOMES_H

#include "tests/simulation/world.h"

#define SIM_THING "thing"

enum { SIM_HOME_CALLS_MAX = 2048, SIM_THINGS = 3 };

enum sim_home_kind {
    SIM_HOME_EARLY, /* a write at a node where the type has no homes yet; it does not change the register */
    SIM_HOME_SET,
    SIM_HOME_SWAP, /* a compare-and-set, which requires that the first register holds `value` */
    SIM_HOME_DELETE,
    SIM_HOME_READ, /* a read of the newest state */
    SIM_HOME_MOVE  /* a manual ownership transfer to the node `value` */
};

enum sim_home_outcome {
    SIM_HOME_UNKNOWN,
    SIM_HOME_WRITTEN, /* this attempt or an earlier one was applied */
    SIM_HOME_SAW,     /* the first register held `value` or, for a swap, a different value */
    SIM_HOME_REFUSED
};

struct sim_home_call {
    struct gs_command *command; /* owned while a core processes it */
    enum sim_home_kind kind;
    uint32_t node;
    uint32_t first, count; /* the range of registers, which wraps around */
    uint32_t value;
    struct sim_home_batch {
        uint32_t events; /* the number of events, on consecutive registers; 0 for one event on all of them */
        bool atomic;
        bool apart;       /* each event uses its own register, outside the SIM_THINGS shared ones */
        uint32_t ballast; /* the bytes of data in each event */
    } batch_of;           /* only for scripted scenarios, because the model does not validate batches */
    uint32_t request;     /* its own number, or that of the call which it repeats under the same key */
    enum sim_home_outcome outcome;
    uint64_t begun_ms, ended_ms;
    gs_origin origin; /* the event's origin, with SIM_HOME_WRITTEN */
    uint64_t seq;
    gs_hash batch; /* the event's batch, because a forked origin can have two events with one number */
    /* At the response, the node's head of the origin that a machine image forks. Its seq is 0 if there is none. */
    struct gs_head branch;
    bool lost;                       /* the last disk that held the event was lost */
    const char *overruled;           /* why the region that decided may have been overruled, or NULL */
    char why[GS_PROBLEM_DETAIL_MAX]; /* the reason why the call was rejected */
    bool starved;                    /* the call was rejected although all regions that it waited for responded */
};

struct sim_homes {
    bool scripted;  /* the simulator makes no random calls */
    bool joined;    /* all disks were lost, and a backup came back after the regions had begun anew */
    uint32_t count; /* calls are numbered from 1 to this */
    struct sim_home_call calls[SIM_HOME_CALLS_MAX + 1];
    uint32_t told[SIM_THINGS];       /* each register's value in the most recent response */
    uint64_t loss_ms[SIM_NODES_MAX]; /* when each disk has last lost something; 0: never */
};

/* Writes the schema if `node` is node 0 and can write. Does nothing for other nodes. */
void sim_homes_declare(struct sim_world *world, struct sim_node *node);
/* Starts a call from the request members of `wanted`, and ignores its other members. `world` owns the result. */
const struct sim_home_call *sim_homes_call(struct sim_world *world, struct sim_node *node,
                                           const struct sim_home_call *wanted, uint32_t wait_ms);
/* Validates all calls against the node's log, on which all nodes must agree. */
void sim_homes_judge(struct sim_world *world, const struct sim_node *node);

#endif
