/* The history of client calls on aggregates with homes (homes.c), which a model validates (homes_model.c). A *thing* is
 * a register that holds the number of the last call that wrote it, or 0. */
#ifndef GS_TESTS_SIMULATION_HOMES_H
#define GS_TESTS_SIMULATION_HOMES_H

#include "tests/simulation/world.h"

#define SIM_THING "thing"

enum { SIM_HOME_CALLS_MAX = 2048, SIM_THINGS = 3 };

enum sim_home_kind {
    SIM_HOME_EARLY, /* a write at a node that has not received the schema; it does not change the register */
    SIM_HOME_SET,
    SIM_HOME_SWAP, /* a compare-and-set, which requires that the first register holds `value` */
    SIM_HOME_DELETE,
    SIM_HOME_READ, /* a read of the newest state */
    SIM_HOME_MOVE  /* a manual ownership transfer to the node `value` */
};

enum sim_home_outcome {
    SIM_HOME_UNKNOWN,
    SIM_HOME_WRITTEN, /* The write was applied, by this attempt or an earlier one. */
    /* The call wrote nothing, but observed its first register. A read found `value` there, and a failed compare-and-set
     * found a different value. */
    SIM_HOME_SAW,
    SIM_HOME_REFUSED
};

struct sim_home_call {
    struct gs_command *command; /* The call's command while a node processes it, and otherwise NULL; owned. */
    enum sim_home_kind kind;
    uint32_t node;
    uint32_t first, count; /* The call uses `count` registers, starting at index `first`, modulo SIM_THINGS. */
    uint32_t value;
    bool borrows; /* the write returns the homes that it obtains */
    /* Makes the call a batch of events. Only scripted scenarios use it, because the model does not validate
     * batches. */
    struct sim_home_batch {
        /* The number of events in the batch, each on the call's next register. With 0, a single event changes all of
         * the call's registers. */
        uint32_t events;
        bool atomic;
        bool apart;       /* each event uses its own register, outside the SIM_THINGS shared ones */
        uint32_t ballast; /* the bytes of data in each event */
    } batch_of;
    /* This call's number or, for a retry with the same idempotency key, the number of the original call. */
    uint32_t request;
    enum sim_home_outcome outcome;
    uint64_t begun_ms, ended_ms;
    gs_origin origin; /* The origin of the written event, if the outcome is SIM_HOME_WRITTEN. */
    uint64_t seq;
    /* The hash of the written event's batch. After a fork, the origin and sequence number alone are ambiguous. */
    gs_hash batch;
    /* Identifies the node's side of a fork that a machine image caused: the forked origin's last event that the node
     * had applied when it responded. Its seq is 0 if there is none. */
    struct gs_head branch;
    bool lost; /* the last disk that held the event was lost */
    /* The reason why the other regions may already have ended the incarnation that decided this call, or NULL. */
    const char *overruled;
    char why[GS_PROBLEM_DETAIL_MAX]; /* the reason why the call was rejected */
    bool is_declined;                /* the call was rejected because its region lags far behind */
    bool starved;                    /* the call was rejected although all regions that it waited for responded */
};

struct sim_homes {
    bool scripted; /* the simulator makes no random calls */
    /* Two unrelated histories were joined: all disks were lost, the regions restarted empty, and then an old backup was
     * restored. */
    bool joined;
    uint32_t count; /* calls are numbered from 1 to this */
    struct sim_home_call calls[SIM_HOME_CALLS_MAX + 1];
    uint32_t told[SIM_THINGS]; /* each register's value in the most recent response */
    /* For the check "home-lag": each node's last stored event at two times, and its count of outgoing transfers. */
    struct sim_home_past {
        struct gs_head older, newer;
        uint64_t newer_ms, went;
    } past[SIM_NODES_MAX + 1];
    uint64_t loss_ms[SIM_NODES_MAX]; /* The time at which each node's disk last lost data, or 0 if it never did. */
};

/* Writes the schema that gives homes to the type SIM_THING. Does nothing unless `node` is node 0 and can write. */
void sim_homes_declare(struct sim_world *world, struct sim_node *node);
/* Starts a client call at `node`, with the `kind`, `first`, `count`, `value`, `batch_of` and `request` of `wanted`.
 * Returns the call's record, which `world` owns. */
const struct sim_home_call *sim_homes_call(struct sim_world *world, struct sim_node *node,
                                           const struct sim_home_call *wanted, uint32_t wait_ms);
/* Returns the node whose region `node` records as the home of a thing, or UINT32_MAX if there is none or it is on loan.
 */
uint32_t sim_homes_holder(struct sim_world *world, uint32_t node, uint32_t thing);
/* Call after each step. Checks that no home in use went to a node that lacks what the holder stored long ago. */
void sim_homes_check_lag(struct sim_world *world, const struct sim_node *node);
/* Validates all calls against the node's log, on which all nodes must agree. */
void sim_homes_judge(struct sim_world *world, const struct sim_node *node);

#endif
