/* Simulates the two sources of rollbacks: the product's rule validator, and clients that request a rollback and
 * retry after a version conflict, as the service does. They work on aggregates of the type SIM_THING, in a simulation
 * from sessions.h. Failures are reported through cmocka. */
#ifndef GS_TESTS_SIMULATION_ROLLBACKS_H
#define GS_TESTS_SIMULATION_ROLLBACKS_H

#include "tests/simulation/world.h"

struct gs_validator;
struct gs_rollback_plan;

enum { SIM_ROLLBACK_ATTEMPTS = 5 };

enum sim_rollback_outcome {
    SIM_ROLLBACK_RUNNING,
    SIM_ROLLBACK_WRITTEN,
    SIM_ROLLBACK_NOTHING_TO_DO,
    SIM_ROLLBACK_REJECTED, /* The rollback was rejected, and sim_rollback.error has the reason. */
    SIM_ROLLBACK_LOST      /* The node that was handling the rollback crashed. */
};

/* A simulated client that rolls back one event. The test sets the members from `node` to `is_impatient`, and zeroes the
 * rest. */
struct sim_rollback {
    uint32_t node;
    const char *id;
    struct gs_head event; /* The origin and sequence number of the event to roll back. */
    uint64_t to_version;  /* The version to roll back to, if `event` is zeroed. */
    uint64_t due_ms;      /* The virtual time of the client's next action. */
    uint32_t plan_ms;     /* The delay between planning a rollback and sending its write. */
    bool is_impatient;    /* The client does not wait for other regions, as with the header `Wait: 0`. */

    enum sim_rollback_outcome outcome;
    int error;
    uint32_t attempts;
    uint64_t ended_ms;
    bool is_writing; /* The node's core is processing the client's write. */
    bool is_sent;
    uint64_t epoch;
    struct gs_command *command;    /* The client's current command; owned. */
    struct gs_rollback_plan *plan; /* The plan of the current rollback attempt; owned. */
};

/* Performs the rollback client's next action, if it is due. Returns false once the client has finished and freed its
 * resources. */
bool sim_rollback_step(struct sim_world *world, struct sim_rollback *rollback);
/* Steps all clients every millisecond until they have ended. */
void sim_rollbacks_run(struct sim_world *world, struct sim_rollback *rollbacks, uint32_t count);

/* The rule validator of one node. That node must not crash. */
struct sim_compensator {
    uint32_t node;
    struct gs_validator *judge;
    struct gs_command *command; /* the validator's last command, or NULL between rounds */
    uint64_t round_ms;          /* The virtual time at which the next validation round begins. */
};

/* Performs the work that is due. Returns true while the core is processing a write of the validator. */
bool sim_compensator_step(struct sim_world *world, struct sim_compensator *compensator);
/* Waits for the response to the last command, and frees the validator. */
void sim_compensator_close(struct sim_world *world, struct sim_compensator *compensator);

/* The newest event in a node's log that changes the aggregate. */
struct gs_head sim_rollbacks_find_last(struct sim_world *world, uint32_t node, const char *id);
/* The number of rollbacks and compensations in a node's log that change the aggregate. */
uint32_t sim_rollbacks_count(struct sim_world *world, uint32_t node, const char *id);

#endif
