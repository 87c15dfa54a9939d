/* The players of a chain (chain.h). They send every kind of request to every running node. The chain states which
 * requests each node must serve at present, and this module fails the run if a node does not serve one.
 *
 *   undisturbed  A request that a node must serve succeeds at the first attempt, within SIM_REQUEST_MS.
 *   resumed      After a procedure, each kind of request succeeds again in time (sim_players_resume). */
#ifndef GS_TESTS_SIMULATION_CHAIN_PLAYERS_H
#define GS_TESTS_SIMULATION_CHAIN_PLAYERS_H

#include "tests/simulation/world.h"

#define SIM_HERO "hero"   /* a type with homes */
#define SIM_PURSE "purse" /* a type without homes, for bounded counters */

enum { SIM_REQUEST_MS = 3000 };

/* What a node must serve, after the table "When another region is down" in consistency.md. From SIM_SERVES_PLAIN
 * on, each value includes the previous one. */
enum sim_service {
    SIM_SERVES_RETIRED, /* The node must reject every write. */
    SIM_SERVES_NOTHING,
    SIM_SERVES_PLAIN, /* Deposits, grants, and spending the rights that the node has created. */
    /* Sign-ups under ids that the node chooses, writes to those heroes, and spending the grants of an aggregate that
     * only this region uses. */
    SIM_SERVES_LOCAL,
    /* Writes and newest reads of aggregates with any home, sign-ups under given names, spending the rights and grants
     * of all regions, and `Stored-In` for all nodes that serve everything. */
    SIM_SERVES_ALL
};

struct sim_players;

/* Returns a write command whose response clears its `owner`. `ops` is a JSON array. With an empty `id`, the node
 * chooses one. */
struct gs_command *sim_make_write(struct sim_world *world, const char *type, const char *id, const char *ops);

/* All nodes begin with SIM_SERVES_NOTHING. `world` is borrowed. */
struct sim_players *sim_players_new(struct sim_world *world);
/* Call it after the cores are freed, because they borrow the pending commands. */
void sim_players_free(struct sim_players *players);
/* Gives homes to the heroes and to the things of homes.h, and waits until all regions have confirmed that. */
void sim_players_declare(struct sim_players *players);
/* Sets what the node must serve from now on. A pending request is required only if both the old and the new service
 * include it. SIM_SERVES_NOTHING also ends the claim that the node owns its player's hero, rights and grants. */
void sim_players_expect(struct sim_players *players, uint32_t node, enum sim_service service);
enum sim_service sim_players_expected(const struct sim_players *players, uint32_t node);
/* Sends requests more often for a moment, so that some of them coincide with the operator's next action. */
void sim_players_rush(struct sim_players *players);
/* Plays for `ms` of virtual time. */
void sim_players_play(struct sim_players *players, uint64_t ms);
/* Sends each kind of request that `services[node]` includes to each node, and retries it until it succeeds. The run
 * fails if that takes longer than `within_ms`. The nodes must have caught up with each other. */
void sim_players_resume(struct sim_players *players, const enum sim_service *services, uint64_t within_ms);
/* Sends a deposit to a running node, and returns its error or 0. */
int sim_players_deposit(struct sim_players *players, uint32_t node);
/* Sends no more requests, and waits for the responses to the pending ones that are required. */
void sim_players_finish(struct sim_players *players);
/* True if each acknowledged write is in a member's log, or the retired region that wrote it lists it as lost. All
 * members must be running. With `counts`, the writes are added to the tally. */
bool sim_players_are_accounted_for(struct sim_players *players, bool counts);

#endif
