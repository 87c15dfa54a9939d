/* The players of a run with suspensions (suspensions.h), and the history of their writes, which suspension_checks.h
 * validates. Each write's event has the number of its request as the actor. The world owns the history. */
#ifndef GS_TESTS_SIMULATION_SUSPENSION_PLAY_H
#define GS_TESTS_SIMULATION_SUSPENSION_PLAY_H

#include "tests/simulation/isolation_checks.h"
#include "tests/simulation/world.h"

#define SIM_ALARM "alarm" /* the action that sets a timer, and that the timer runs */

enum { SIM_PLAY_MAX = 4096, SIM_PLAY_ID_SIZE = 24 };

enum sim_play_kind {
    SIM_PLAY_DEPOSIT,
    SIM_PLAY_REWARD, /* a grant. This and the previous kind need no home and spend nothing. */
    SIM_PLAY_SPEND,
    SIM_PLAY_DRAW, /* spends a grant */
    SIM_PLAY_LEVEL_UP,
    SIM_PLAY_STORE,   /* the same, with `Stored-In: 2` */
    SIM_PLAY_SIGN_UP, /* under an id that the node chooses */
    SIM_PLAY_ALARM,   /* sets a timer, which increments the field "k" + the request's number */
    SIM_PLAY_KINDS,
    SIM_PLAY_DENY /* a call that reads the hero and rejects; it needs sim_play_define_denial */
};

struct sim_play_request {
    enum sim_play_kind kind;
    uint32_t node;
    char id[SIM_PLAY_ID_SIZE];
    struct gs_command *command; /* owned while the node has it, and otherwise NULL */
    enum { SIM_PLAY_UNCERTAIN, SIM_PLAY_ACKNOWLEDGED, SIM_PLAY_REJECTED } outcome;
    struct gs_head event; /* if it is acknowledged */
    int error;            /* if it is rejected */
    uint64_t sent_ms, ended_ms;
    char why[GS_PROBLEM_DETAIL_MAX];
};

struct sim_play {
    struct sim_play_request requests[SIM_PLAY_MAX];
    uint32_t count;
    uint32_t wait_ms;                                 /* how long a request may wait for other regions */
    uint32_t deadline_ms;                             /* of each request, or 0 */
    uint64_t disk_lost_ms[SIM_SUSPENSION_NODES];      /* when each node last returned without its disk, or 0 */
    struct gs_vector delivered[SIM_SUSPENSION_NODES]; /* owned; what each node's worker has received (workers.h) */
    struct sim_contacts contacts;
};

/* Defines the types and the action at node 0, and waits until all regions have confirmed them. */
void sim_play_open(struct sim_world *world);
/* Defines the action of SIM_PLAY_DENY at node 0. */
void sim_play_define_denial(struct sim_world *world);
/* Call it after the cores are freed. */
void sim_play_close(struct sim_world *world);
/* True if the node's process is running, and not frozen. */
bool sim_play_reaches(const struct sim_world *world, uint32_t node);
/* Sends a request on the hero or the purse `id`. It stays uncertain if the node is not running. */
const struct sim_play_request *sim_play_send(struct sim_world *world, uint32_t node, enum sim_play_kind kind,
                                             const char *id);
/* Sends a random request, or a call of homes.h. Players mostly use the aggregates of their own region. */
void sim_play_send_any(struct sim_world *world, uint32_t node);
/* True if the command was one of these. The caller frees it. */
bool sim_play_answered(struct sim_world *world, const struct gs_command *command);
void sim_play_crashed(struct sim_world *world, const struct sim_node *node);

#endif
